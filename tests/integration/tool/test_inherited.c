/* SPDX-License-Identifier: MIT */
/* test_inherited.c - whatever state `run` and `elect` start in, the job runs only under the lock, and the status tells the truth.
 *
 * Each case is one such state, and goes through the whole table of what can happen to the lock. */
#include "proxy.h"
#include "tool.h"

#include <fcntl.h>
#include <sys/resource.h>
#include <sysexits.h>

#define AWAIT(condition)                                                                                                           \
    for (int64_t end_ = ts_mono_ms() + (int64_t)SOON * ts_slowness(); !(condition); ts_sleep_ms(200))                              \
    ts_check(!ts_is_past(end_), "%s: waited in vain for %s", name, #condition)

enum state { ALL_CLOSED, OUTPUT_CLOSED, FEW_DESCRIPTORS, FULL_LOG, OUTAGE };
enum fate { FREE, HELD, UNREACHABLE, LOST, LOST_AT_RELEASE, TOOL_KILLED, NO_PROGRAM };
enum { TTL_MS = 6000, FIRST_RETRIES_MS = 10000, OWN_EXIT_LOST = 9 };

static const struct row {
    const char *command;
    enum fate fate;
    int status;          /* as end_of */
    const char *message; /* A log that was full has this once it is read again. */
} rows[] = {
    {"run", FREE, 0, "left processes running"},
    {"run", HELD, EX_TEMPFAIL, "held by"},
    {"run", UNREACHABLE, EX_UNAVAILABLE, "missing"},
    {"run", LOST, OWN_EXIT_LOST, "the lock was lost"},
    {"run", LOST_AT_RELEASE, OWN_EXIT_LOST, "the lock was lost"},
    {"run", TOOL_KILLED, -SIGKILL, ""},
    {"run", NO_PROGRAM, 127, "No such file"},
    {"elect", FREE, 0, "left processes running"},
    {"elect", HELD, -SIGTERM, ""},
    {"elect", UNREACHABLE, -SIGTERM, ""},
    {"elect", LOST, 79, "the lock was lost"},
};

/* The job's first process ends at once. It leaves a worker that ignores SIGTERM, and writes its journal until it is told to end. */
static const char job[] = "ulimit -Sn 64; trap '' TERM; (until [ -e $TREE.done ]; do echo work >>$TREE; sleep 0.5; done) &";
static const char rival[] = "0123456789abcdef0123456789abcdef:rival";

static enum state inherited;
static rlim_t descriptors;
static char name[32], key[40];

/* ---- The start ------------------------------------------------------------------------------- */

static void fill_pipe(int fd)
{
    char page[4096];

    memset(page, '\n', sizeof page);
    fcntl(fd, F_SETPIPE_SZ, (int)sizeof page);
    fcntl(fd, F_SETFL, O_NONBLOCK);
    while (write(fd, page, sizeof page) > 0)
        continue;
    fcntl(fd, F_SETFL, 0);
}

static int exec_in_state(int out, void *arguments)
{
    dup2(out, STDOUT_FILENO);
    dup2(out, STDERR_FILENO);
    if (inherited == FULL_LOG)
        fill_pipe(out);
    for (int fd = inherited == ALL_CLOSED ? 0 : inherited == OUTPUT_CLOSED ? 1 : 3; fd < 64; fd++)
        close(fd);
    if (inherited == FEW_DESCRIPTORS)
        setrlimit(RLIMIT_NOFILE, &(struct rlimit){descriptors, 64});
    return exec_arguments(arguments);
}

/* One fewer makes the tool refuse. A candidate would wait for ever with too few, so the search goes downwards. */
static void find_fewest_descriptors(const char *command)
{
    for (descriptors = 16; descriptors > 0; descriptors--) {
        const char *arguments[] = {TOOL, command, "--trust=all", "--ttl=60s", "--node-timeout=5s", "probe", "true", NULL};
        struct tool tool = {.child = ts_child_start(exec_in_state, arguments)};

        if (end_of(&tool) != 0)
            break;
    }
    ts_between((int64_t)++descriptors, 4, 16);
}

/* The long paths make a message as long as the grant for which the job's process waits. */
static struct tool start_row(const struct row *row)
{
    char urls[600], mark[40];
    bool runs = !strcmp(row->command, "run"), is_refused = row->fate == HELD || row->fate == UNREACHABLE;
    const char *option = !runs ? "--once" : is_refused && inherited != OUTAGE ? "--wait=2s" : "--exit-lost=9";
    const char *program = row->fate == NO_PROGRAM ? "./missing" : "env";

    snprintf(mark, sizeof mark, "TREE=%s", name);
    snprintf(urls, sizeof urls, "%s", ts_server_url(server));
    for (int i = 0, at = 0; row->fate == UNREACHABLE && i < 5; i++)
        at += snprintf(urls + at, sizeof urls - (size_t)at, "unix://%s/missing%030d ", ts_server_dir(server), i);
    const char *arguments[] = {
        TOOL, row->command, "-v", "--urls", urls, "--trust=all", "--ttl=6s", "--grace=200ms", "--leftover=wait", option,
        name, program,      mark, "sh",     "-c", job,           NULL};
    return (struct tool){.child = ts_child_start(exec_in_state, arguments)};
}

/* ---- What happens to the lock ---------------------------------------------------------------- */

static bool has_run(void)
{
    return access(name, F_OK) == 0;
}

static void end_job(void)
{
    char path[40];

    snprintf(path, sizeof path, "%s.done", name);
    ts_equal(close(creat(path, 0600)), 0);
}

static bool is_queued(void)
{
    return ts_command_int(server, "ZCARD {%s}:queue", key) > 0;
}

static void while_the_job_runs(enum fate fate, const struct tool *tool)
{
    AWAIT(has_run());
    ts_check(ts_exists(server, key), "%s runs without its lock", name);
    if (fate == FREE && inherited == FULL_LOG) /* A blocked thread would let the lease end. */
        ts_sleep_ms(TTL_MS);
    if (fate == LOST || fate == LOST_AT_RELEASE)
        ts_ok(server, "SET %s %s KEEPTTL", key, rival);
    if (fate == TOOL_KILLED)
        kill(tool->child.pid, SIGKILL);
    if (fate == LOST || fate == TOOL_KILLED)
        check_ends_before_its_lease(name);
    end_job();
}

/* The wait has seen the holder, so it must outlast the time for which the first outage is retried. */
static void pass_a_second_outage(const struct tool *tool)
{
    AWAIT(is_queued());
    ts_sleep_ms(1500); /* Events come at most once a second. */
    ts_check(!has_run(), "%s runs beside the holder", name);
    ts_server_kill(server);
    ts_sleep_ms(FIRST_RETRIES_MS);
    ts_server_restart(server);
    ts_del(server, key);
    while_the_job_runs(FREE, tool);
}

/* Nothing but the exit may wait for the log, so it is read only when the keeper is gone. */
static void read_log(struct tool *tool, const char *message)
{
    char byte, text[4096] = "";
    size_t length = 0;

    AWAIT(!child_of(tool->child.pid));
    while (read(tool->child.in, &byte, 1) == 1)
        if ((length || byte != '\n') && length < sizeof text - 1)
            text[length++] = byte;
    ts_in_time(!strstr(text, "is not responding"), "the front has acted for the keeper: %s", text);
    ts_check(strstr(text, message), "%s ended without \"%s\", but: %s", name, message, text);
}

static void check_row(const struct row *row)
{
    bool elects = !strcmp(row->command, "elect"), is_refused = row->fate == HELD || row->fate == UNREACHABLE;
    int expected = row->status;

    if (inherited == FEW_DESCRIPTORS && row->fate == FREE)
        find_fewest_descriptors(row->command);
    if (row->fate == HELD)
        ts_set_px(server, key, rival, 600000);
    if (inherited == OUTAGE) {
        ts_save(server);
        ts_server_kill(server);
    }
    struct tool tool = start_row(row);
    if (inherited == OUTAGE) {
        await_text(&tool, "retrying");
        ts_server_restart(server);
    }
    if (inherited == OUTAGE && row->fate == HELD && !elects) {
        pass_a_second_outage(&tool);
        expected = 0;
    } else if (is_refused || row->fate == NO_PROGRAM) {
        ts_sleep_ms(2000); /* time for a message, and for a job that wrongly starts */
        if (elects)
            kill(tool.child.pid, SIGTERM);
    } else {
        while_the_job_runs(row->fate, &tool);
    }
    if (inherited == FULL_LOG && *row->message)
        read_log(&tool, row->message);
    ts_check(!is_refused || !expected || !has_run(), "%s has run without the lock", name);
    int status = end_of(&tool);
    ts_check(status == expected, "%s exits with %d instead of %d: %s", name, status, expected, tool.text);
    ts_check(expected || !ts_exists(server, key), "%s is not released", name);
    await_no_tree(name);
}

static void check_rows(enum state state, const char *command)
{
    inherited = state;
    ts_equal(chdir(ts_server_dir(server)), 0);
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        snprintf(name, sizeof name, "state%d-row%zu", (int)state, i);
        snprintf(key, sizeof key, "rl:%s", name);
        if (!strcmp(rows[i].command, command))
            check_row(&rows[i]);
    }
}

#define CASES(suffix, which)                                                                                                       \
    static void run_##suffix(void **state)                                                                                         \
    {                                                                                                                              \
        (void)state;                                                                                                               \
        check_rows(which, "run");                                                                                                  \
    }                                                                                                                              \
    static void elect_##suffix(void **state)                                                                                       \
    {                                                                                                                              \
        (void)state;                                                                                                               \
        check_rows(which, "elect");                                                                                                \
    }

CASES(with_all_streams_closed, ALL_CLOSED)
CASES(with_output_closed, OUTPUT_CLOSED)
CASES(with_few_descriptors, FEW_DESCRIPTORS)
CASES(with_a_full_log, FULL_LOG)
CASES(in_an_outage, OUTAGE)

static void closed_streams_stay_closed(void **state)
{
    (void)state;
    output_of((const char *[]){"sh", "-c",
                               "$TOOL lock -q --trust all -t 1m closed >&-; echo $?\n"
                               "$TOOL run -q --status-fd 1 closed true >&-; echo $?\n"
                               "$TOOL run --trust all -w 10s closed test ! -e /proc/self/fd/1 >&-; echo $?",
                               NULL});
    assert_string_equal(output, "71\n64\n0\n");
}

/* With the default trust, the servers that end the first outage show only their grace period. The third stays down. */
static void a_grace_period_counts_as_seen_held(void **state)
{
    ts_servers all;

    (void)state;
    ts_servers_start(&all, 3, NULL);
    ts_equal(run_tool("trust", "--urls", all.urls, "--vouch", "-y"), 0);
    for (int i = 0; i < 3; i++) {
        ts_save(all.at[i]);
        ts_server_kill(all.at[i]);
    }
    struct tool tool = start("run", "--urls", all.urls, "grace", "true");
    await_text(&tool, "retrying");
    for (int i = 0; i < 2; i++)
        ts_server_restart(all.at[i]);
    AWAIT(ts_calls(all.at[0], "time") && ts_calls(all.at[1], "time"));
    ts_sleep_ms(3000); /* Events come at most once a second. */
    ts_server_kill(all.at[0]);
    ts_sleep_ms(FIRST_RETRIES_MS);
    kill(tool.child.pid, SIGTERM);
    ts_equal(end_of(&tool), -SIGTERM);
    ts_servers_stop(&all);
}

/* The first attempt times out. The wait then adapts to the slow server, which an inspection does not. */
static void a_slow_server_shows_the_holder(void **state)
{
    ts_server *slow = ts_server_start(NULL);
    ts_proxy *proxy = ts_proxy_to(slow);

    (void)state;
    ts_set_px(slow, "rl:slow", rival, 600000);
    ts_proxy_delay(proxy, TS_DOWN, 300);
    struct tool tool = start("run", "--urls", ts_proxy_url(proxy), "--trust=all", "--node-timeout=200ms", "slow", "true");
    AWAIT(ts_calls(slow, "zadd"));
    ts_sleep_ms(3000); /* Events come at most once a second. */
    ts_proxy_stop(proxy);
    ts_sleep_ms(FIRST_RETRIES_MS);
    kill(tool.child.pid, SIGTERM);
    ts_equal(end_of(&tool), -SIGTERM);
    ts_server_stop(slow);
}

/* As if another thread had taken the reserved descriptors, or the system had none left. The front is gone, and cannot help. */
static void the_keeper_kills_without_descriptors(void **state)
{
    (void)state;
    /* NOLINTNEXTLINE(bugprone-suspicious-missing-comma): WRITER joins literals */
    struct tool tool = start("run", "--trust=all", "--ttl=6s", "--grace=200ms", "none", WRITER("none"));
    await_text(&tool, "ready");
    ts_equal(prlimit(child_of(tool.child.pid), RLIMIT_NOFILE, &(struct rlimit){3, 3}, NULL), 0);
    kill(tool.child.pid, SIGKILL);
    check_ends_before_its_lease("none");
    ts_equal(end_of(&tool), -SIGKILL);
}

TOOL_MAIN(6, "inherited", ts_test(run_in_an_outage), ts_test(run_with_a_full_log), ts_test(run_with_all_streams_closed),
          ts_test(run_with_output_closed), ts_test(run_with_few_descriptors), ts_test(a_grace_period_counts_as_seen_held),
          ts_test(closed_streams_stay_closed), ts_test(elect_with_all_streams_closed), ts_test(elect_with_output_closed),
          ts_test(elect_with_few_descriptors), ts_test(elect_in_an_outage), ts_test(elect_with_a_full_log),
          ts_test(the_keeper_kills_without_descriptors), ts_test(a_slow_server_shows_the_holder))
