/* SPDX-License-Identifier: MIT */
/* test_leftovers.c - what a command leaves running when no --leftover is given, and nested runs among those processes. */
#define MAX_TTL "1h"
#include "tool.h"

/* Scripts run in an empty directory. `await CONDITION` polls for it, and `./work` runs until there is a file `go`. */
static void script_prints(const char *script, const char *expected)
{
    static const char frame[] = "cd $1; echo 'touch began; until [ -e go ]; do sleep 0.02; done' >work; chmod +x work\n"
                                "await() { local end=$((SECONDS + 60)); until eval \"$1\" >/dev/null 2>&1; do\n"
                                "    ((SECONDS < end)) || { echo \"never: $1\"; return 1; }; sleep 0.02; done; }\n"
                                "rival() { $TOOL run -qn $1 true; echo rival $?; }\n"
                                "export -f await; (eval \"$0\") >printed 2>&1; touch go; cat printed";
    char directory[64];

    ts_make_dir(directory, sizeof directory);
    output_of((const char *[]){"bash", "-c", frame, script, directory, NULL});
    ts_check(strcmp(output, expected) == 0, "printed:\n%s\ninstead of:\n%s", output, expected);
}

/* Also in a process group of its own, and where the command has left our session. */
static void background_work_keeps_the_lock(void **state)
{
    (void)state;
    script_prints("for shell in sh 'bash -m' 'setsid sh'; do rm -f go said\n"
                  "  $TOOL run work $shell -c './work & exit 3' 2>said & await 'grep -E \"waiting for .* [(]pid [0-9]+\" said'\n"
                  "  rival work; touch go; wait $!; echo $? $(grep -c waiting said); rival work\n"
                  "done",
                  "rival 75\n3 1\nrival 0\nrival 75\n3 1\nrival 0\nrival 75\n3 1\nrival 0\n");
}

/* No signal tells the tool that the process has called setsid. */
static void work_that_becomes_a_daemon_is_left(void **state)
{
    (void)state;
    script_prints(
        "{ $TOOL run late bash -c '{ await \"[ -e detach ]\"; exec setsid ./work; } & echo $! >pid' 2>said; touch ended; } &\n"
        "await 'grep waiting said'; touch detach; await '[ -e ended ]'; rival late; kill $(<pid) && echo alive",
        "rival 0\nalive\n");
}

static void a_stop_ends_the_background_work(void **state)
{
    (void)state;
    script_prints("$TOOL run stop sh -c './work & echo $! >pid' 2>said & await 'grep waiting said'\n"
                  "kill $!; wait $! 2>/dev/null; echo $?; kill -0 $(<pid) 2>/dev/null; echo $?; rival stop",
                  "143\n1\nrival 0\n");
}

static void leave_releases_at_once(void **state)
{
    (void)state;
    script_prints("{ $TOOL run --leftover leave left sh -c './work & echo $! >pid'; touch ended; } &\n"
                  "await '[ -e ended ]'; rival left; kill $(<pid) && echo alive",
                  "rival 0\nalive\n");
}

static void a_reentered_run_leaves_the_waiting(void **state)
{
    (void)state;
    script_prints("$TOOL run inner sh -c '$TOOL run --reenter -c inner \"./work &\"; touch returned' 2>said &\n"
                  "await '[ -e returned ] && grep waiting said'; rival inner; touch go; wait; grep -c waiting said",
                  "rival 75\n1\n");
}

/* The enclosing run would take that work for a daemon. */
static void a_reentered_run_in_another_session_waits(void **state)
{
    (void)state;
    script_prints("for run in \"setsid $TOOL run --reenter apart\" \"$TOOL run --reenter apart setsid\"; do rm -f go said ended\n"
                  "  ($TOOL run apart sh -c \"$run sh -c './work &'; true\" 2>said; touch ended) &\n"
                  "  await '[ -e ended ] || grep waiting said'; rival apart; touch go; wait\n"
                  "done",
                  "rival 75\nrival 75\n");
}

static void a_leader_stops_what_is_left(void **state)
{
    (void)state;
    script_prints("for how in env setsid; do rm -f began\n"
                  "  timeout 60 $TOOL elect lead bash -c \"$how ./work & echo \\$! >pid; await '[ -e began ]'; exit 3\" 2>said\n"
                  "  echo $? $(grep -c -e '--leftover wait' said); kill $(<pid) 2>/dev/null && echo alive\n"
                  "done",
                  "3 0\n3 1\n");
}

static void a_daemon_that_has_reentered_keeps_the_lock(void **state)
{
    (void)state;
    script_prints("$TOOL run daemon bash -c 'setsid $TOOL run --reenter daemon ./work & await \"[ -e began ]\"' 2>said &\n"
                  "await 'grep waiting said'; rival daemon; touch go; wait; rival daemon",
                  "rival 75\nrival 0\n");
}

/* The second run would exit with 64 if it took the hold for an enclosing run, and would report a deadlock if it took it for its own. */
static void an_ended_run_encloses_nothing(void **state)
{
    (void)state;
    script_prints("$TOOL run --at-least 10m held sh -c 'export -p | grep REDLATCH_H >variables'; . ./variables\n"
                  "$TOOL run -qn --reenter held echo ran; echo $?\n"
                  "$TOOL run -q -w 3s --break-deadlock --status-fd 1 held echo ran | cut -d ' ' -f 1",
                  "75\nbusy\n");
}

/* The server refuses the hold, so the keeper lives on and retries it. Reads still work, and show its lock. */
static void nor_does_one_that_is_setting_its_hold(void **state)
{
    (void)state;
    script_prints("cli() { redis-cli -u $REDLATCH_URLS \"$@\"; }; export -f cli\n"
                  "$TOOL run -q -t 5m --at-least 10m ending bash -c 'export -p | grep REDLATCH_H >variables\n"
                  "    cli acl log reset; cli acl setuser default -pexpire' >/dev/null &\n"
                  "await '[ -s variables ] && cli acl log | grep -ix pexpire'\n"
                  ". ./variables; $TOOL run -qn --reenter ending echo ran; cli acl setuser default +@all; wait",
                  "OK\n");
}

/* The first worker ends at the stop signal, and the second only at SIGKILL. */
static void a_crash_stops_the_work_but_no_daemon(void **state)
{
    (void)state;
    script_prints(
        "for status in 129 192; do rm -f began deaf; touch stopped\n"
        "  timeout 60 $TOOL run -g 3s crash bash -c 'setsid ./work & echo $! >daemon; await \"[ -e began ]\"\n"
        "    (trap \"rm stopped; exit\" TERM; rm began; ./work & wait) & await \"[ -e began ]\"\n"
        "    (trap \"\" TERM; touch deaf; exec ./work) & await \"[ -e deaf ]\"; exit $0' $status 2>said\n"
        "  echo $? $(grep -c 'means a crash' said) $(ls stopped 2>/dev/null); rival crash; kill $(<daemon) && echo alive\n"
        "done",
        "129 1\nrival 0\nalive\n192 1\nrival 0\nalive\n");
}

static void other_failures_keep_their_work(void **state)
{
    (void)state;
    script_prints("for end in '128' '193' '137 --leftover=wait'; do set -- $end; rm -f done\n"
                  "  $TOOL run -q $2 failed sh -c \"(sleep 1; touch done) & exit $1\"; echo $? $(ls done)\n"
                  "done",
                  "128 done\n193 done\n137 done\n");
}

/* The enclosing script goes on, and exits with 0. */
static void a_reentered_run_stops_the_work_of_its_crash(void **state)
{
    (void)state;
    script_prints("timeout 60 $TOOL run -q within sh -c '$TOOL run -q --reenter -c within \"./work & exit 137\"; echo $?'; echo $?",
                  "137\n0\n");
}

/* The report takes longer than the 0.2 s that a stop leaves. */
static void a_crash_leaves_time_for_its_report(void **state)
{
    (void)state;
    script_prints("$TOOL run -q report sh -c '(sleep 0.4; : >written) & exit 139'; echo $? $(ls written)", "139 written\n");
}

static void the_wait_for_a_report_is_no_time_out(void **state)
{
    (void)state;
    script_prints(
        "for how in '' --leftover=wait; do $TOOL run -q $how --max-time 4s limited sh -c './work & exit 139'; echo $?; done",
        "139\n124\n");
}

TOOL_MAIN(3, "leftovers", ts_test(background_work_keeps_the_lock), ts_test(work_that_becomes_a_daemon_is_left),
          ts_test(a_stop_ends_the_background_work), ts_test(leave_releases_at_once), ts_test(a_reentered_run_leaves_the_waiting),
          ts_test(a_reentered_run_in_another_session_waits), ts_test(a_leader_stops_what_is_left),
          ts_test(a_daemon_that_has_reentered_keeps_the_lock), ts_test(an_ended_run_encloses_nothing),
          ts_test(nor_does_one_that_is_setting_its_hold), ts_test(a_crash_stops_the_work_but_no_daemon),
          ts_test(other_failures_keep_their_work), ts_test(a_reentered_run_stops_the_work_of_its_crash),
          ts_test(a_crash_leaves_time_for_its_report), ts_test(the_wait_for_a_report_is_no_time_out))
