/* SPDX-License-Identifier: MIT */
/* test_cases.c - what users of other lock commands have run into: each test is one of their complaints, and `redlatch run` has to do better. */
#define MAX_TTL "1h"
#include "tool.h"

/* ---- Waiting ------------------------------------------------------------------------------------------------------------------------ */

/* Case X9: whoever is woken in vain goes on waiting, and its time does not begin anew. */
static void woken_in_vain(void **state)
{
    (void)state;
    ts_set_px(server, "rl:woken", "somebody else's", 0);
    struct tool tool = start("run", "-w", "2h", "woken", "echo", "done");
    int64_t end = ts_mono_ms() + SOON;
    while (!ts_exists(server, "{rl:woken}:queue") && !ts_is_past(end))
        ts_sleep_ms(2);
    for (int i = 0; i < 100; i++)
        ts_check(
            ts_command_int(server, "EVAL %s 0",
                           "local n = 0 for _, c in ipairs(redis.call('PUBSUB', 'CHANNELS')) do n = n + redis.call('PUBLISH', c, "
                           "'go 1') end return n") > 0,
            "nobody listens");
    ts_equal(waitpid(tool.child.pid, NULL, WNOHANG), 0);
    ts_del(server, "rl:woken");
    await_text(&tool, "done");
    ts_equal(end_of(&tool), 0);
}

/* Case X12, and a nested run of the same name, which would wait for itself. */
static void nested(void **state)
{
    (void)state;
    output_of((const char *[]){TOOL, "run", "outer", "sh", "-c",
                               "$TOOL run inner sh -c 'echo $REDLATCH_NAME; $TOOL run outer true'; "
                               "echo $? $REDLATCH_NAME",
                               NULL});
    ts_check(!strncmp(output, "inner\n", 6) && strstr(output, "which would wait for itself\n64 outer\n"), "%s", output);
}

static void says_who_is_waited_for(void **state)
{
    (void)state;
    ts_set_px(server, "rl:told", "0123456789abcdef0123456789abcdef:web-3:812", 0);
    struct tool terminal = start_on_terminal(TOOL, "run", "told", "true");
    await_text(&terminal, " for told: held by web-3:812");
    ts_del(server, "rl:told");
    ts_equal(end_of(&terminal), 0);
}

/* ---- Ends --------------------------------------------------------------------------------------------------------------------------- */

/* Case X8: the whole machine is gone, as far as the servers can tell. */
static void all_killed(void **state)
{
    (void)state;
    struct tool tool = start("run", "-t", "4s", "all", WORKING("all", "work"));
    await_text(&tool, "ready");
    pid_t keeper = child_of(tool.child.pid);
    kill(tool.child.pid, SIGSTOP); /* or it would act */
    kill(keeper, SIGKILL);
    kill(tool.child.pid, SIGKILL); /* case X13: the command itself dies with its keeper, its detached daemons would not */
    check_ends_before_its_lease("all");
    ts_equal(end_of(&tool), -SIGKILL);
    ts_equal(run_tool("run", "-w", "10s", "all", "true"), 0); /* free when the lease has ended */
}

/* Case X5 */
static void a_server_restarts(void **state)
{
    (void)state;
    ts_servers three;
    ts_servers_start(&three, 3, NULL);
    struct tool tool = start("run", "-t", "3s", "--urls", three.urls, "restart", "sh", "-c", "echo ready; exec sleep 600");
    await_text(&tool, "ready");
    ts_server_restart(three.at[1]);
    ts_check(ts_wait_present(three.at[1], "rl:restart", SOON), "it is not put back");
    ts_equal(waitpid(tool.child.pid, NULL, WNOHANG), 0);
    kill(tool.child.pid, SIGTERM);
    ts_equal(end_of(&tool), -SIGTERM);
    ts_servers_stop(&three);
}

/* Case X15: a terminal without a shell. */
static void typed_without_a_shell(void **state)
{
    (void)state;
    struct tool terminal = start_on_terminal(TOOL, "run", "typed", "sh", "-c", "echo ready; exec sleep 600");
    await_text(&terminal, "ready");
    ts_equal(write(terminal.child.in, "\x03", 1), 1);
    ts_equal(end_of(&terminal), -SIGINT);
    ts_check(!ts_exists(server, "rl:typed"), "not released");
}

/* Case X20 */
static void with_timeout(void **state)
{
    (void)state;
    ts_equal(run_tool("run", "timeout", "timeout", "0.1", "sleep", "600"), 124);
    struct tool tool = start_program("timeout", "1", TOOL, "run", "timeout", "sleep", "600");
    ts_equal(end_of(&tool), 124);
    ts_check(!ts_exists(server, "rl:timeout"), "not released");
}

/* As in a container. Ending it ends all, so it has nobody above it to pass signals on to. */
static void as_process_one(void **state)
{
    (void)state;
    if (system("unshare --pid --fork --mount-proc true 2>/dev/null") != 0)
        skip(); /* not allowed here */
    struct tool tool = start_program("unshare", "--pid", "--fork", "--mount-proc", TOOL, "run", "one", "sh", "-c",
                                     "trap 'exit 5' TERM; (setsid sleep 0.1 &); echo ready $PPID; while :; do sleep 0.05; done");
    await_text(&tool, "ready 2\n");
    kill(child_of(tool.child.pid), SIGTERM);
    ts_equal(end_of(&tool), 5);
    ts_check(!ts_exists(server, "rl:one"), "not released");
}

static void other_commands_end_as_process_one(void **state)
{
    (void)state;
    if (system("unshare --pid --fork true 2>/dev/null") != 0)
        skip(); /* not allowed here */
    ts_equal(run_tool("lock", "-t", "1m", "first"), 0);
    struct tool waiter = start_on_terminal("unshare", "--pid", "--kill-child", TOOL, "wait", "first");
    struct tool observer = start_program("unshare", "--pid", "--kill-child", TOOL, "elect", "--observe", "vacant");
    await_text(&waiter, "waiting");
    await_text(&observer, "\n");
    kill(child_of(waiter.child.pid), SIGTERM);
    kill(child_of(observer.child.pid), SIGINT);
    ts_equal(end_of(&waiter), 128 + SIGTERM);
    ts_equal(end_of(&observer), 128 + SIGINT);
}

static void the_status_may_share_an_output(void **state)
{
    (void)state;
    says("hi\nended code=0\n", "run", "--status-fd", "1", "output", "echo", "hi");
    says("hi\nended code=0\n", "run", "--status-fd", "2", "-c", "output", "echo hi >&2");
}

/* ---- What is left -------------------------------------------------------------------------------------------------------------------- */

/* Case X11 */
static void what_the_command_leaves(void **state)
{
    (void)state;
    static const char daemon[] = "rm -f up; (TREE=daemon setsid sh -c 'echo ready; : >up; exec sleep 600' &)\n"
                                 "while [ ! -e up ]; do sleep 0.01; done; exit 3";
    struct tool tool = start("run", "daemon", "sh", "-c", daemon);
    await_text(&tool, "ready");
    ts_equal(end_of(&tool), 3);
    ts_equal(count_tree("daemon"), 1);
    ts_check(!ts_exists(server, "rl:daemon"), "the daemon keeps the lock");
    tool = start("run", "--leftover", "wait", "daemon", "sh", "-c", "(setsid sh -c 'echo ready; sleep 0.2' &); exit 3");
    await_text(&tool, "ready");
    ts_equal(end_of(&tool), 3);
    tool = start("run", "--leftover", "kill", "daemon", "sh", "-c", daemon);
    await_text(&tool, "ready");
    ts_equal(end_of(&tool), 3);
    ts_equal(count_tree("daemon"), 1); /* the first one */
    signal_tree("daemon", SIGKILL);
}

/* A fleet whose clocks differ: the second machine must not run the job again. */
static void at_least(void **state)
{
    (void)state;
    ts_equal(run_tool("run", "--at-least", "10m", "least", "true"), 0);
    ts_between(ts_pttl(server, "rl:least"), 500000, 600000);
    ts_equal(run_tool("run", "-n", "--exit-busy", "0", "least", "false"), 0);
    ts_del(server, "rl:least");
    ts_equal(run_tool("run", "--at-least", "10m", "least", "/no/such/program"), 127);
    ts_check(!ts_exists(server, "rl:least"), "kept closed for a command that did not run"); /* case X19 */
}

static void tells_a_program(void **state)
{
    (void)state;
    static const struct {
        const char *command, *words;
    } cases[] = {{"$TOOL run --status-fd 9 told sh -c 'exit 75'", "ended code=75\n"},
                 {"$TOOL run --status-fd 9 told sh -c 'kill -9 $$'", "ended signal=9\n"},
                 {"$TOOL run --status-fd 9 told /no/such/program", "not-executed code=127\n"},
                 {"$TOOL run --status-fd 9 -n taken true", "busy holder=\"web-3:812\" left_ms=-1\n"},
                 {"$TOOL run --status-fd 9 -n --urls unix:///no/such told true", "failed\n"},
                 {"$TOOL run --status-fd 9 told sh -c 'echo >&9' 2>/dev/null", "ended code=2\n"}}; /* it is not the command's */
    ts_set_px(server, "rl:taken", "0123456789abcdef0123456789abcdef:web-3:812", 0);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        char line[200];
        snprintf(line, sizeof line, "{ %s 2>/dev/null; } 9>&1", cases[i].command);
        output_of((const char *[]){"sh", "-c", line, NULL});
        ts_check(strcmp(output, cases[i].words) == 0, "%s: %s", cases[i].command, output);
    }
    ts_del(server, "rl:taken");
}

/* ---- Shells --------------------------------------------------------------------------------------------------------------------------- */

static void from_each_shell(void **state)
{
    (void)state;
    static const char *const shells[] = {"sh", "bash", "dash"};
    for (size_t i = 0; i < 3; i++) {
        output_of((const char *[]){shells[i], "-c",
                                   "exec 2>/dev/null\n" /* a shell tells there of its jobs */
                                   "$TOOL run shell sh -c 'exit 3'; echo $?\n"
                                   "$TOOL run shell sh -c 'echo ready >&2; exec sleep 600' 2>fifo & pid=$!\n"
                                   "read line <fifo; kill $pid; wait $pid; echo $?\n"
                                   "echo piped | $TOOL run shell cat\n"
                                   "$TOOL run -n shell true && echo free",
                                   NULL});
        ts_check(strcmp(output, "3\n143\npiped\nfree\n") == 0, "%s: %s", shells[i], output);
    }
}

static bool queue_has_reached(void *length)
{
    return ts_command_int(server, "ZCARD {rl:count}:queue") >= *(int *)length;
}

/* 200 contend, and no update of the file is lost. They gather behind a holder a few at a time, because 200 processes that start together
 * starve the other tests for seconds. The last few arrive while the lock changes hands. */
static void two_hundred(void **state)
{
    enum { COUNT = 200, BATCH = 5 };
    static struct tool tools[COUNT];

    (void)state;
    struct tool holder =
        start("run", "-t", "2m", "--node-timeout", "10s", "-c", "count", "echo 0 >count; echo ready; exec sleep 600");
    await_text(&holder, "ready");
    for (int i = 0; i < COUNT; i++) {
        if (i % BATCH == 0)
            ts_check(ts_eventually(SOON, queue_has_reached, &i), "fewer than %d are waiting", i);
        tools[i] =
            start("run", "-w", "10m", "-t", "2m", "--node-timeout", "10s", "-c", "count", "read n <count; echo $((n + 1)) >count");
    }
    kill(holder.child.pid, SIGTERM);
    ts_equal(end_of(&holder), -SIGTERM);
    for (int i = 0; i < COUNT; i++) {
        ts_check(read(tools[i].child.in, tools[i].text, sizeof tools[i].text - 1) == 0, "it says: %s", tools[i].text);
        ts_equal(end_of(&tools[i]), 0);
    }
    assert_string_equal(output_of((const char *[]){"cat", "count", NULL}), "200\n");
}

static int start_in_directory(void **state)
{
    char path[64];
    ts_make_dir(path, sizeof path);
    return chdir(path) || system("mkfifo fifo") || start_server(state);
}

int main(void)
{
    const struct CMUnitTest tests[] = {ts_test(woken_in_vain),
                                       ts_test(nested),
                                       ts_test(says_who_is_waited_for),
                                       ts_test(all_killed),
                                       ts_test(a_server_restarts),
                                       ts_test(typed_without_a_shell),
                                       ts_test(with_timeout),
                                       ts_test(as_process_one),
                                       ts_test(other_commands_end_as_process_one),
                                       ts_test(the_status_may_share_an_output),
                                       ts_test(at_least),
                                       ts_test(tells_a_program),
                                       ts_test(what_the_command_leaves),
                                       ts_test(from_each_shell),
                                       ts_test(two_hundred)};
    ts_need_server();
    return ts_run_spread(4, "cases", tests, sizeof tests / sizeof *tests, start_in_directory, stop_server);
}
