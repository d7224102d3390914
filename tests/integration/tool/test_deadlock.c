/* SPDX-License-Identifier: MIT */
/* test_deadlock.c - nested runs that wait for each other. */
#include "tool.h"

/* In the script, `cross A B OPTION...` holds A, and asks for B once another run holds that. $dir/A gets its messages and exit status. */
static void script_prints(const char *script, const char *expected)
{
    static const char prelude[] =
        "export dir=$(mktemp -d); trap 'rm -r $dir' EXIT\n"
        "cross() {\n"
        "  $TOOL run --label \"${label:-on $1}\" $mode \"$1\" bash -c 'touch \"$dir/$0.held\"; until [ -e "
        "\"$dir/$1.held\" ]; do sleep 0.02; done\n"
        "    $TOOL run \"${@:2}\" \"$1\" true' \"$@\" >\"$dir/$1\" 2>&1; echo $? >>\"$dir/$1\"\n"
        "}\n"
        "await() { until \"${@:2}\" | grep -q \"$1\"; do sleep 0.05; done; }\n"
        "tidy() { sed -E 's/\\([0-9a-f]{16}\\) //g'; }\n"
        "eval \"$0\"";

    output_of((const char *[]){"timeout", "50", "bash", "-c", prelude, script, NULL});
    ts_check(strcmp(output, expected) == 0, "printed:\n%s\ninstead of:\n%s", output, expected);
}

static void one_of_two_gives_up(void **state)
{
    (void)state;
    script_prints("cross a b --break-deadlock & cross b a --break-deadlock; wait; tail -qn1 $dir/[ab] | sort", "0\n75\n");
}

static void only_a_run_with_the_option_gives_up(void **state)
{
    (void)state;
    script_prints(
        "cross 'c \\x41' d & mode=--shared cross d 'c \\x41' --break-deadlock --status-fd 1; wait\n"
        "cat \"$dir/c \\\\x41\" $dir/d | tidy",
        "0\nredlatch: c \\x41: deadlock, giving up: on d holds d and waits for c \\x41; on c \\x41 holds c \\x41 and waits for d\n"
        "deadlock\n75\n");
}

static void by_default_both_report_and_status_marks_the_cycle(void **state)
{
    (void)state;
    script_prints(
        "cross e f -w 40s & cross f e -w 40s &\n"
        "await deadlock cat $dir/e 2>/dev/null; await deadlock cat $dir/f; cat $dir/[ef] | tidy\n"
        "await DEADLOCK $TOOL status f; await DEADLOCK $TOOL status e; $TOOL status --all '[ef]' | grep -o 'holder waits.*'\n"
        "$TOOL status --json e | grep -o '\"waits_for[^}]*' | tr -d ' '\n"
        "$TOOL break -y --id $($TOOL status e | grep -oE '[0-9a-f]{16}' | head -1) e; wait",
        "redlatch: f: deadlock, still waiting (see --break-deadlock): on e holds e and waits for f; on f holds f and waits for e\n"
        "redlatch: e: deadlock, still waiting (see --break-deadlock): on f holds f and waits for e; on e holds e and waits for f\n"
        "holder waits for f (DEADLOCK)\nholder waits for e (DEADLOCK)\n"
        "\"waits_for\":\"f\",\"deadlocked\":1\n");
}

/* The second name is too long for the record of a wait, which has room for 95 bytes, with three for each that is not ASCII. */
static void json_has_the_awaited_name_as_it_was_given(void **state)
{
    (void)state;
    script_prints("label=ascii short='1%41\\ä' long=$(printf 'ä%.0s' {1..20})\n"
                  "cross \"$short\" $long -w 40s & cross $long \"$short\" -w 40s &\n"
                  "for name in $long \"$short\"; do\n"
                  "  await DEADLOCK $TOOL status \"$name\"; $TOOL status --json \"$name\" | grep -o '\"waits_for[^,]*'\n"
                  "done\n"
                  "$TOOL break -y --id $($TOOL status $long | grep -oE '[0-9a-f]{16}' | head -1) $long; wait",
                  "\"waits_for\":\"1%41\\\\ä\"\n\"waits_for\":\"äääääääääääääää\"\n");
}

/* The environment is left from a run of g that has ended. Another client holds g now, and waits for nothing. */
static void a_former_enclosing_run_closes_no_cycle(void **state)
{
    (void)state;
    script_prints(
        "stale=$($TOOL run -c g 'echo \"$REDLATCH_HOLDERS\"'); token=$($TOOL lock -t 30s g); touch $dir/g.held\n"
        "cross h g --break-deadlock & await 'waits for g$' $TOOL status h\n"
        "REDLATCH_HOLDERS=\"x 0123456789abcdef: 0123456789abcdef:redlatch-trust $stale\" $TOOL run -q -w 4s h true; echo $?\n"
        "REDLATCH_TOKEN=$token $TOOL unlock g; wait; cat $dir/h",
        "75\n0\n");
}

TOOL_MAIN(4, "tool_deadlock", ts_test(one_of_two_gives_up), ts_test(only_a_run_with_the_option_gives_up),
          ts_test(by_default_both_report_and_status_marks_the_cycle), ts_test(json_has_the_awaited_name_as_it_was_given),
          ts_test(a_former_enclosing_run_closes_no_cycle))
