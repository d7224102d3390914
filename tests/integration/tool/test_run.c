/* SPDX-License-Identifier: MIT */
/* test_run.c - `redlatch run`: it ends as the command does, passes on signals, and no process of the command outlives the lease, whatever
 * dies, stops or hangs. */
#include "proxy.h"
#include "tool.h"

/* ---- How it ends ----------------------------------------------------------------------------------------------------------------- */

/* Cases X6, X19 */
static void ends_as_the_command(void **state)
{
    (void)state;
    ts_equal(run_tool("run", "ends", "true"), 0);
    ts_equal(run_tool("run", "ends", "--", "sh", "-c", "exit 7"), 7);
    ts_equal(run_tool("run", "-c", "ends", "exit 8"), 8);
    ts_equal(run_tool("run", "ends", "sh", "-c", "kill -KILL $$"), -SIGKILL);
    ts_equal(run_tool("run", "ends", "sh", "-c", "kill -TERM $$"), -SIGTERM);
    ts_equal(run_tool("run", "ends", "/no/such/program"), 127);
    ts_equal(run_tool("run", "ends", "/"), 126);
    ts_check(!ts_exists(server, "rl:ends"), "not released");
}

/* Cases X7, X16 */
static void tells_failures_apart(void **state)
{
    (void)state;
    ts_set_px(server, "rl:taken", "somebody else's", 0);
    ts_equal(run_tool("run", "-n", "taken", "false"), 75);
    ts_equal(run_tool("run", "-w", "100ms", "taken", "false"), 75);
    ts_equal(run_tool("run", "-n", "--exit-busy", "0", "taken", "false"), 0);
    ts_equal(run_tool("run", "taken"), 64);
    ts_equal(run_tool("run", "--no-such", "taken", "true"), 64);
    ts_equal(run_tool("run", "-t", "600000000000000000000", "taken", "true"), 64);
    ts_equal(run_tool("run", "-t", "10s", "-g", "5s", "taken", "true"), 64);
    ts_equal(run_tool("run", "--urls", "http://x", "taken", "true"), 78);
    ts_equal(run_tool("run", "-n", "--urls", "unix:///no/such/socket", "taken", "true"), 69);
    ts_command(server, "ACL SETUSER poor on >word ~* +@connection");
    char path[64], file[96], urls[96];
    ts_make_dir(path, sizeof path);
    snprintf(file, sizeof file, "%s/urls", path);
    snprintf(urls, sizeof urls, "redis://poor:word@127.0.0.1:%d", ts_server_port(server));
    FILE *out = fopen(file, "w");
    fprintf(out, "# the servers\n%s # of the locks\n", urls);
    fclose(out);
    ts_equal(run_tool("run", "--urls-file", file, "taken", "true"), 77);
    out = fopen(file, "w");
    fprintf(out, "urls = %s\nprefix = other:\n", ts_server_url(server));
    fclose(out);
    ts_vouch(server, "other:");
    ts_equal(run_tool("run", "-n", "--set", file, "taken", "true"), 0); /* with another prefix it is another lock */
    ts_equal(run_tool("run", "--set", "no-such-set", "taken", "true"), 78);
    struct tool tool = start("run", "--urls", urls, "taken", "true");
    await_text(&tool, "password");
    ts_check(!strstr(tool.text, "word@"), "the password is repeated: %s", tool.text);
    ts_equal(end_of(&tool), 78);
    ts_del(server, "rl:taken");
}

/* ---- Signals ---------------------------------------------------------------------------------------------------------------------- */

/* Case X1 */
static void passes_signals_on(void **state)
{
    (void)state;
    static const int numbers[] = {SIGTERM, SIGINT, SIGHUP, SIGQUIT, SIGUSR1, SIGUSR2};
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++) {
        struct tool tool = start("run", "signal", "sh", "-c", "echo ready; exec sleep 600");
        await_text(&tool, "ready");
        kill(tool.child.pid, numbers[i]);
        ts_equal(end_of(&tool), -numbers[i]);
        ts_check(!ts_exists(server, "rl:signal"), "not released");
    }
    struct tool tool = start("run", "signal", "sh", "-c", "trap 'exit 3' TERM; echo ready; while :; do sleep 0.1; done");
    await_text(&tool, "ready");
    kill(tool.child.pid, SIGTERM);
    ts_equal(end_of(&tool), 3);
}

/* Case X3 */
static void ends_what_a_shell_leaves(void **state)
{
    (void)state;
    struct tool tool = start("run", "left", "env", "TREE=left", "sh", "-c", "echo ready; sleep 600; :");
    await_text(&tool, "ready");
    kill(tool.child.pid, SIGTERM); /* the shell dies of it, and does not tell its child */
    ts_equal(end_of(&tool), -SIGTERM);
    ts_equal(count_tree("left"), 0);
    ts_check(!ts_exists(server, "rl:left"), "not released");
}

/* Case X2 */
static void ends_while_it_waits(void **state)
{
    (void)state;
    ts_set_px(server, "rl:waits", "somebody else's", 0);
    struct tool tool = start("run", "waits", "sh", "-c", "echo ready");
    int64_t end = ts_mono_ms() + SOON;
    while (!ts_exists(server, "{rl:waits}:queue") && !ts_is_past(end))
        ts_sleep_ms(2);
    ts_check(ts_exists(server, "{rl:waits}:queue"), "it does not wait in the queue");
    kill(tool.child.pid, SIGTERM);
    ts_equal(end_of(&tool), -SIGTERM);
    ts_check(!ts_exists(server, "{rl:waits}:queue"), "it has not left the queue");
    ts_del(server, "rl:waits");
    ts_equal(run_tool("run", "-w", "10s", "waits", "true"), 0);
}

static void keeps_what_was_ignored(void **state)
{
    (void)state;
    struct tool tool = start_program("sh", "-c", "trap '' HUP; exec \"$0\" run ignores sh -c 'echo ready; sleep 600; :'", TOOL);
    await_text(&tool, "ready");
    kill(tool.child.pid, SIGHUP);
    kill(child_of(child_of(tool.child.pid)), SIGHUP);
    ts_sleep_ms(50); /* time for a fault to show */
    ts_equal(waitpid(tool.child.pid, NULL, WNOHANG), 0);
    kill(tool.child.pid, SIGTERM);
    ts_equal(end_of(&tool), -SIGTERM);
}

/* ---- Whatever dies, stops or hangs --------------------------------------------------------------------------------------------------- */

/* Case X13 */
static void front_killed(void **state)
{
    (void)state;
    struct tool tool = start("run", "-t", "4s", "front", WRITER("front"));
    await_text(&tool, "ready");
    ts_check(count_tree("front") >= 2, "the tree is not there");
    kill(tool.child.pid, SIGKILL);
    check_ends_before_its_lease("front");
    ts_equal(end_of(&tool), -SIGKILL);
}

/* Case X13 */
static void keeper_killed(void **state)
{
    (void)state;
    struct tool tool = start("run", "keeper", STUBBORN("keeper"));
    await_text(&tool, "ready");
    kill(child_of(tool.child.pid), SIGKILL);
    ts_equal(end_of(&tool), 70);
    ts_equal(count_tree("keeper"), 0);
    ts_check(ts_exists(server, "rl:keeper"), "the lease has ended before the command");
    ts_del(server, "rl:keeper");
}

static void keeper_stopped(void **state)
{
    (void)state;
    struct tool tool = start("run", "-t", "12s", "stopped", WRITER("stopped"));
    await_text(&tool, "ready");
    kill(child_of(tool.child.pid), SIGSTOP);
    check_ends_before_its_lease("stopped");
    ts_equal(end_of(&tool), 79);
}

/* Case X4 */
static void servers_gone(void **state)
{
    (void)state;
    ts_proxy *proxy = ts_proxy_to(server);
    struct tool tool = start("run", "-t", "12s", "--urls", ts_proxy_url(proxy), "gone", WRITER("gone"));
    await_text(&tool, "ready");
    ts_proxy_drop(proxy, TS_BOTH, true);
    check_ends_before_its_lease("gone");
    ts_equal(end_of(&tool), 79);
}

static void lock_deleted(void **state)
{
    (void)state;
    struct tool tool = start("run", "-t", "3s", "deleted", STUBBORN("deleted"));
    await_text(&tool, "ready");
    ts_set_px(server, "rl:deleted", "somebody else's", 0);
    ts_equal(end_of(&tool), 79);
    ts_equal(count_tree("deleted"), 0);
    ts_del(server, "rl:deleted");
}

/* ---- Terminals and pipes -------------------------------------------------------------------------------------------------------------- */

static void expect(struct tool *terminal, const char *typed, const char *text)
{
    terminal->length = 0;
    terminal->text[0] = '\0';
    ts_equal(write(terminal->child.in, typed, strlen(typed)), (int64_t)strlen(typed));
    await_text(terminal, text);
}

static bool shell_has(const struct tool *terminal, int64_t until)
{
    while (tcgetpgrp(terminal->child.in) != terminal->child.pid && ts_mono_ms() < until)
        ts_sleep_ms(2);
    return tcgetpgrp(terminal->child.in) == terminal->child.pid;
}

/* ^C until the shell has the terminal again: one that comes while it is still passing it on is lost, also without redlatch. */
static void interrupt(struct tool *terminal)
{
    int64_t end = ts_mono_ms() + SOON;
    while (shell_has(terminal, 0) && !ts_is_past(end))
        ts_sleep_ms(2);
    do
        ts_equal(write(terminal->child.in, "\x03", 1), 1);
    while (!shell_has(terminal, ts_mono_ms() + 1000) && !ts_is_past(end));
}

/* A shell with job control, on a terminal of its own. Cases X10, X14 */
static void on_a_terminal(void **state)
{
    (void)state;
    setenv("PS1", "> ", 1);
    struct tool terminal = start_on_terminal("bash", "--norc", "--noprofile", "-i");
    expect(&terminal, "$TOOL run -t 2s terminal sh -c 'echo be''gun; read line; echo li''ne=$line; sleep 600; :'\n", "begun");
    expect(&terminal, "hello\n", "line=hello");
    expect(&terminal, "\x1a", "Stopped");
    for (int64_t end = ts_mono_ms() + 4000; ts_mono_ms() < end; ts_sleep_ms(20))
        ts_check(ts_exists(server, "rl:terminal"), "the lock of a stopped command was not renewed");
    expect(&terminal, "fg\n", "run -t");
    interrupt(&terminal);
    expect(&terminal, "echo code=$?\n", "code=130");
    ts_check(!ts_exists(server, "rl:terminal"), "not released");
    expect(&terminal, "exit\n", "exit");
    waitpid(terminal.child.pid, NULL, 0);
    close(terminal.child.in);
}

/* Case X10 */
static void in_a_pipe(void **state)
{
    (void)state;
    struct tool tool = start_program(
        "bash", "-c", "echo through | \"$0\" run pipe cat; \"$0\" run pipe yes | head -n 1; echo ${PIPESTATUS[0]}", TOOL);
    await_text(&tool, "through\ny\n141\n");
    ts_equal(end_of(&tool), 0);
}

TOOL_MAIN(5, "run", ts_test(ends_as_the_command), ts_test(tells_failures_apart), ts_test(passes_signals_on),
          ts_test(ends_what_a_shell_leaves), ts_test(ends_while_it_waits), ts_test(keeps_what_was_ignored), ts_test(front_killed),
          ts_test(keeper_killed), ts_test(keeper_stopped), ts_test(servers_gone), ts_test(lock_deleted), ts_test(on_a_terminal),
          ts_test(in_a_pipe))
