/* SPDX-License-Identifier: MIT */
/* test_sharing.c - the tool with read locks and permits, and `run --reenter`. */
#define MAX_TTL "1h"
#include "tool.h"

#include "deployment.h"

#define HEX "3123456789abcdef0123456789abcdef"
#define READER "0123456789abcdef0123456789abcdef/r:web-1"
#define PERMIT "1123456789abcdef0123456789abcdef/2:web-2"
#define STALE "2123456789abcdef0123456789abcdef/r:stale"

static void set_variable(const char *name, const char *value)
{
    ts_equal(setenv(name, value, 1), 0); /* NOLINT(concurrency-mt-unsafe): no other thread reads the environment */
}

/* Runs a script in which $TOOL is the tool, and compares its standard output. */
static void script_prints(const char *script, const char *expected)
{
    output_of((const char *[]){"bash", "-c", "bash -c \"$0\" 2>/dev/null", script, NULL});
    ts_check(strcmp(output, expected) == 0, "printed:\n%s\ninstead of:\n%s", output, expected);
}

static void wrong_modes_are_refused(void **state)
{
    (void)state;
    says("redlatch: run: --shared and --permits cannot be combined\n", "run", "--shared", "--permits", "2", "job", "true");
    ts_equal(output_end, 64);
    says("redlatch: run: option '--shared' takes no value\n", "run", "--shared=1", "job", "true");
    ts_equal(output_end, 64);
    says("redlatch: break: expected --id ID, as shown by 'redlatch status', and one NAME\n", "break", "-y", "--id", "", "job");
    ts_equal(output_end, 64);
    ts_equal(run_tool("lock", "-t", "5s", "job", "--permits", "2", "--shared"), 64);
    ts_equal(run_tool("run", "--permits", "0", "job", "true"), 64);
    ts_equal(run_tool("run", "--permits", "1025", "job", "true"), 64);
    ts_equal(run_tool("elect", "--shared", "job", "true"), 64);
    ts_equal(run_tool("run", "--permits", "1024", "job", "true"), 0);
    script_prints("for mode in / /x /rr /1024 /12345 /1r; do\n"
                  "  REDLATCH_TOKEN=0123456789abcdef0123456789abcdef$mode:a $TOOL unlock job; echo -n \"$? \"\n"
                  "done",
                  "64 64 64 64 64 64 ");
}

static void the_command_gets_its_permit(void **state)
{
    (void)state;
    script_prints("show='echo ${REDLATCH_PERMIT-unset}'\n"
                  "$TOOL run --permits 2 -c pool \"$show; $TOOL run --permits 2 -c pool '$show'\" | sort\n"
                  "$TOOL run --permits 1 pool $TOOL run -c other \"$show\"\n"
                  "$TOOL run --permits 1 pool $TOOL run --shared -c pool \"$show\"",
                  "0\n1\nunset\nunset\n");
}

/* Two permits and a reader are taken, listed, extended and removed one by one, on the servers of REDLATCH_URLS. */
static void check_holders(void)
{
    script_prints(
        "list() { $TOOL status mixed | awk '/^  (reader|permit)/ { print $1, $(NF - 3), ($(NF - 2) > 600) }' | sort; }\n"
        "a=$($TOOL lock -t 10m --permits 2 --label a mixed)\n"
        "b=$($TOOL lock -t 10m --permits 2 --label b --fence quorum mixed)\n"
        "c=$($TOOL lock -t 10m --shared --label c mixed)\n"
        "$TOOL run -n --permits 2 mixed true; echo third $?\n"
        "$TOOL run -n --shared mixed true; echo reader $?\n"
        "$TOOL elect --show mixed\n"
        "$TOOL run -n -t 10m mixed true 2>&1 | sed 's/ (.*//'\n"
        "REDLATCH_TOKEN=$b $TOOL extend -t 20m mixed; echo extend $?; list\n"
        "$TOOL status mixed | sed -n 's/   id .*renewed//p'\n"
        "id=$($TOOL status mixed | awk '$1 == \"permit\" && $5 == \"a\" { print $4 }')\n"
        "$TOOL break -y --id $id mixed; echo break $?\n"
        "$TOOL break -y --id $id mixed; echo again $?\n"
        "REDLATCH_TOKEN=$a $TOOL extend -t 1m mixed; echo broken $?; list\n"
        "REDLATCH_TOKEN=\"${c^^} \" $TOOL unlock mixed; echo unlock $?; list\n"
        "$TOOL wait -w 30ms mixed; echo wait $?\n"
        "$TOOL wait mixed & REDLATCH_TOKEN=$b $TOOL unlock mixed; wait $!; echo free $?",
        "third 75\nreader 0\nvacant\nredlatch: mixed: held by c and 2 more\nextend 0\npermit a 0\npermit b 1\nreader c 0\n"
        "mixed   held by b   1 reader   2 permits\nbreak 0\nagain 79\nbroken 79\npermit b 1\nreader c 0\nunlock 0\npermit b 1\n"
        "wait 75\nfree 0\n");
}

/* For each outer and inner mode: the inner status without --reenter and with it, and how many hold the name inside. */
static void check_reentry(void)
{
    script_prints("export count='$TOOL status --json pair | grep -o mode | wc -l'\n"
                  "for outer in '' --shared '--permits 1'; do\n"
                  "  $TOOL run $outer -c pair 'for inner in \"\" --shared \"--permits 1\"; do\n"
                  "    $TOOL run $inner pair true; echo -n \"$? \"\n"
                  "    inside=$($TOOL run --reenter $inner -c pair \"$count\"); echo -n \"$?:$inside, \"\n"
                  "  done'; echo $?\n"
                  "done",
                  "64 0:1, 64 0:1, 64 64:, 0\n"
                  "64 64:, 0 0:1, 0 0:2, 0\n"
                  "64 64:, 0 0:2, 64 64:, 0\n");
}

static void holders_are_managed_one_by_one(void **state)
{
    (void)state;
    check_holders();
}

static void reentry_for_each_pair_of_modes(void **state)
{
    (void)state;
    check_reentry();
}

static void check_both_on(const char *urls)
{
    set_variable("REDLATCH_URLS", urls);
    output_of((const char *[]){TOOL, "trust", "--vouch", "--yes", "--node-timeout", "10s", NULL});
    ts_check(output_end == 0, "%s", output);
    check_holders();
    check_reentry();
}

static int restore_urls(void **state)
{
    set_variable("REDLATCH_URLS", ts_server_url(server));
    return ts_teardown(state);
}

static void behind_sentinel(void **state)
{
    (void)state;
    ts_deployment *d = ts_sentinel_start(&(ts_deployment_options){.replicas = 1});
    check_both_on(d->url);
    ts_deployment_stop(d);
}

static void on_a_cluster(void **state)
{
    (void)state;
    ts_deployment *d = ts_cluster_start(&(ts_deployment_options){0});
    check_both_on(d->url);
    ts_deployment_stop(d);
}

/* Each server names another holder as the last one, and one holder is on a minority. */
static void on_a_majority(void **state)
{
    ts_servers three;
    (void)state;
    ts_servers_start(&three, 3, NULL);
    check_both_on(three.urls);
    ts_set_px(three.at[0], "rl:job", "*shared\n600000 r " READER "\n500000 2 " PERMIT, 600000);
    ts_set_px(three.at[1], "rl:job", "*shared\n400000 r " READER "\n500000 2 " PERMIT, 500000);
    ts_set_px(three.at[2], "rl:job", "*shared\n900000 r " STALE, 900000);
    script_prints("$TOOL status --json job | python3 -c 'import json, sys\n"
                  "lock, = json.load(sys.stdin)[\"locks\"]\n"
                  "print(lock[\"state\"], lock[\"holder\"], lock[\"id\"] == lock[\"holders\"][1][\"id\"])\n"
                  "for h in lock[\"holders\"]: print(h[\"mode\"], h[\"permit\"], h[\"holder\"], round(h[\"left_ms\"] / 1e5))'\n"
                  "$TOOL status job | grep -c 0123456789abcdef\n"
                  "for held in 01234567 21234567; do\n"
                  "  REDLATCH_HELD=$held $TOOL run --shared --reenter --label own -c job 'echo $REDLATCH_LABEL'\n"
                  "done",
                  "held web-1 True\npermit 2 web-2 5\nshared -1 web-1 6\n0\nweb-1\nown\n");
    ts_servers_stop(&three);
}

/* The list takes several pages, and the enclosing run is not the holder that rl_inspect names. */
static void many_holders(void **state)
{
    (void)state;
    ts_command(server, "EVAL %s 0",
               "local list = '*shared' for i = 1, 200 do list = list .. string.format('\\n600000 r %032x/r:reader-%d', i, i) end "
               "redis.call('SET', 'rl:crowd', list, 'PX', 600000)");
    script_prints("$TOOL status crowd | grep '^  reader' | sort -u | wc -l\n"
                  "$TOOL status --all 'crow*' | sed 's/ .*renewed//'\n"
                  "$TOOL run --shared crowd $TOOL run -w 5s crowd true; echo $?",
                  "200\ncrowd   200 readers\n64\n");
    struct tool table = start_on_terminal(TOOL, "status", "--all", "crowd");
    await_text(&table, " and 199 more");
    ts_equal(end_of(&table), 0);
}

/* The holder whose lease ends last need not be in the way at all. */
static void a_refusal_names_its_cause(void **state)
{
    (void)state;
    ts_set_px(server, "rl:why",
              "*shared\n600000 r " READER "\n500000 0 " HEX "/0:first\n550000 1 " HEX "/1:second\n400000 2 " PERMIT, 600000);
    script_prints("try() { $TOOL run -n -t 10m \"$@\" why true 2>&1 | sed 's/ ([0-9.]* s left)//'; }\n"
                  "try --permits 2\n"
                  "$TOOL run why true & trap \"kill $!\" EXIT\n"
                  "until $TOOL status why | grep -q '1 wait'; do sleep 0.01; done\n"
                  "try --shared",
                  "redlatch: why: held by first and 3 more\nredlatch: why: held by web-1 and 3 more; 1 waiting\n");
}

/* A nested run is refused only if its wait could not end before the enclosing run does. */
static void a_nested_permit_waits_for_other_clients(void **state)
{
    (void)state;
    script_prints("export REDLATCH_TOKEN=$($TOOL lock -t 10m --permits 2 nest)\n"
                  "export free=\"until $TOOL status nest | grep -q '1 wait'; do sleep 0.01; done; "
                  "REDLATCH_TOKEN=$REDLATCH_TOKEN $TOOL unlock nest\"\n"
                  "$TOOL run --shared nest $TOOL run --permits 2 nest $TOOL run -n --permits 2 nest true; echo $?\n"
                  "$TOOL run --permits 2 -c nest 'timeout 60 sh -c \"$free\" & $TOOL run --permits 2 nest echo ran; wait'\n"
                  "$TOOL run --permits 2 nest $TOOL run --permits 2 nest $TOOL run --permits 2 nest true; echo $?",
                  "75\nran\n64\n");
}

/* The writer waits for the enclosing run. That shows at once, or only when the other client's permit is gone. */
static void a_nested_run_behind_a_writer_is_refused(void **state)
{
    (void)state;
    script_prints("config=$(mktemp); trap 'rm $config' EXIT; echo 'check_ms = 100' >$config; export config\n"
                  "export other=$($TOOL lock -t 10m --permits 2 jam)\n"
                  "$TOOL run --permits 2 jam bash -c '\n"
                  "  await() { until $TOOL status jam | grep -q \"$1 wait\"; do sleep 0.01; done; }\n"
                  "  REDLATCH_HELD= $TOOL run jam true & writer=$!; await 1\n"
                  "  $TOOL run --config $config --permits 2 jam true & inner=$!; await 2\n"
                  "  REDLATCH_TOKEN=$other $TOOL unlock jam; wait $inner; echo $?\n"
                  "  for mode in --shared --permits=2; do $TOOL run $mode jam true; echo $?; done\n"
                  "  kill $writer'",
                  "64\n64\n64\n");
}

static void reentry_through_a_run_of_another_name(void **state)
{
    (void)state;
    script_prints("export show='echo $REDLATCH_NAME $REDLATCH_LABEL $REDLATCH_TTL_MS $REDLATCH_FENCE $REDLATCH_TOKEN'\n"
                  "$TOOL run -t 40s --label outer --export-token -c a 'sh -c \"$show\"\n"
                  "  $TOOL run --permits 2 b $TOOL run --reenter a $TOOL run --reenter --export-token -c a \"$show\"\n"
                  "  $TOOL run --reenter --status-fd 1 -c a \"exit 3\"; echo $?; $TOOL status -q a; echo $?' |\n"
                  "  uniq -c | sed -E 's/^ *//; s/ [1-9][0-9]* [0-9a-f]{32}:outer$/ FENCE TOKEN/'",
                  "2 a outer 40000 FENCE TOKEN\n1 ended code=3\n1 3\n1 0\n");
}

/* Without an enclosing holder the flag changes nothing, even if the environment is left from one. */
static void reentry_needs_the_lock(void **state)
{
    (void)state;
    script_prints("held=$($TOOL run --reenter -c gone '$TOOL status -q gone && echo $REDLATCH_HELD'); echo $?\n"
                  "token=$($TOOL lock -t 1m gone)\n"
                  "REDLATCH_HELD=$held $TOOL run -n --reenter gone echo ran; echo $?",
                  "0\n75\n");
}

static void a_loss_ends_the_reentered_command(void **state)
{
    (void)state;
    /* NOLINTNEXTLINE(bugprone-suspicious-missing-comma): STUBBORN joins two literals */
    struct tool tool = start("run", "--shared", "-t", "3s", "lost", TOOL, "run", "--shared", "--reenter", "lost", STUBBORN("lost"));
    await_text(&tool, "ready");
    ts_set_px(server, "rl:lost", "another", 600000);
    ts_equal(end_of(&tool), 79);
    ts_equal(count_tree("lost"), 0);
}

#define with_own_servers(function)                                                                                                 \
    {                                                                                                                              \
#function, function, ts_setup_named, restore_urls, (void *)(uintptr_t) #function                                           \
    }
TOOL_MAIN(3, "sharing", with_own_servers(on_a_cluster), with_own_servers(behind_sentinel), with_own_servers(on_a_majority),
          ts_test(wrong_modes_are_refused), ts_test(the_command_gets_its_permit), ts_test(holders_are_managed_one_by_one),
          ts_test(reentry_for_each_pair_of_modes), ts_test(many_holders), ts_test(a_refusal_names_its_cause),
          ts_test(reentry_through_a_run_of_another_name), ts_test(reentry_needs_the_lock),
          ts_test(a_loss_ends_the_reentered_command), ts_test(a_nested_permit_waits_for_other_clients),
          ts_test(a_nested_run_behind_a_writer_is_refused))
