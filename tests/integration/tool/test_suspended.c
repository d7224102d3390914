/* SPDX-License-Identifier: MIT */
/* test_suspended.c - `run` and `elect` that are suspended, before or after their command has started. */
#define MAX_TTL "1h"
#include "tool.h"

#include <fcntl.h>
#include <sys/ioctl.h>

#define RIVAL "0123456789abcdef0123456789abcdef"

static int exec_job(int out, void *arguments)
{
    setpgid(0, 0);
    (void)signal(SIGTSTP, SIG_DFL);
    return exec_tool(out, arguments);
}

/* In a process group of its own, as a shell starts it. */
#define start_job(...) ((struct tool){.child = ts_child_start(exec_job, (const char *[]){TOOL, __VA_ARGS__, NULL})})

static bool has_waiter(void *unused)
{
    (void)unused;
    return ts_command_int(server, "ZCARD {rl:job}:queue") == 1;
}

static void await_waiter(void)
{
    ts_check(ts_eventually(SOON, has_waiter, NULL), "nobody waits");
}

static void hold(void)
{
    ts_set_px(server, "rl:job", RIVAL, 600000);
}

static void unlock(void)
{
    static const char token[] = "REDLATCH_TOKEN=" RIVAL;

    ts_equal(run_with((const char *[]){"env", token, TOOL, "unlock", "job", NULL}), 0);
}

static void suspend(const struct tool *job, int number)
{
    siginfo_t info = {0};

    kill(-job->child.pid, number);
    ts_equal(waitid(P_PID, (id_t)job->child.pid, &info, WSTOPPED | WEXITED | WNOWAIT), 0);
    ts_equal(info.si_code, CLD_STOPPED);
}

/* The job, which has -v, waits behind the rival and is suspended. It then gets the lock, and gives it back. */
static void let_it_miss_its_turn(struct tool *job, int number)
{
    await_waiter();
    suspend(job, number);
    unlock();
    await_text(job, "acquired");
    ts_check(ts_wait_released(server, "rl:job", SOON), "a suspended job keeps the lock");
}

static void check_waiting_again(const char *command, int number)
{
    hold();
    struct tool job = start_job(command, "-v", "-t", "5m", "-c", "job", "exit 3");
    let_it_miss_its_turn(&job, number);
    ts_equal(run_tool("run", "-n", "job", "true"), 0);
    hold();
    kill(-job.child.pid, SIGCONT);
    await_waiter();
    unlock();
    ts_equal(end_of(&job), 3);
}

static void a_waiter_gives_the_lock_back(void **state)
{
    (void)state;
    check_waiting_again("run", SIGTSTP);
    check_waiting_again("run", SIGSTOP);
}

static void a_standby_gives_the_lock_back(void **state)
{
    (void)state;
    check_waiting_again("elect", SIGTSTP);
    check_waiting_again("elect", SIGSTOP);
}

static void sleep_until(int64_t at)
{
    while (ts_mono_ms() < at)
        ts_sleep_ms(20);
}

static void the_wait_counts_from_its_start(void **state)
{
    enum { WAIT_MS = 10000 };

    (void)state;
    hold();
    struct tool job = start_job("run", "-v", "-t", "5m", "-w", "10s", "job", "true");
    let_it_miss_its_turn(&job, SIGTSTP);
    hold();
    sleep_until(ts_mono_ms() + WAIT_MS);
    int64_t resumed = ts_mono_ms();
    kill(-job.child.pid, SIGCONT);
    ts_equal(end_of(&job), 75);
    ts_took(ts_mono_ms() - resumed, 0, WAIT_MS - 1);
    unlock();
}

/* A first wait would give up after 10 s of outage. The enclosing run, whose name is the same, has other servers. */
static void check_outage_after_resuming(bool reenter)
{
    ts_server *elsewhere = ts_server_start(NULL);

    hold();
    struct tool job = reenter ? start_job("run", "--urls", ts_server_url(elsewhere), "-t", "5m", "job", TOOL, "run", MAX_TTL_FLAG,
                                          "--urls", ts_server_url(server), "--reenter", "-v", "-t", "5m", "-c", "job", "exit 3")
                              : start_job("run", "-v", "-t", "5m", "-c", "job", "exit 3");
    let_it_miss_its_turn(&job, SIGTSTP);
    ts_server_pause(server);
    kill(-job.child.pid, SIGCONT);
    await_text(&job, "retrying");
    sleep_until(ts_mono_ms() + 13000);
    ts_server_resume(server);
    ts_equal(end_of(&job), 3);
    ts_server_stop(elsewhere);
}

static void an_endless_wait_outlasts_an_outage_after_resuming(void **state)
{
    (void)state;
    check_outage_after_resuming(false);
}

static void so_does_one_that_could_not_reenter(void **state)
{
    (void)state;
    check_outage_after_resuming(true);
}

static struct tool start_every_behind_a_reader(const char *period)
{
    char path[300];

    (void)snprintf(path, sizeof path, "%s/token", ts_server_dir(server));
    ts_equal(run_tool("lock", "--shared", "-t", "10m", "--token-file", path, "job"), 0);
    struct tool job = start_job("run", "-v", "-t", "5m", "--every", period, "-c", "job", "exit 3");
    await_waiter();
    suspend(&job, SIGTSTP);
    ts_equal(run_tool("unlock", "--token-file", path, "job"), 0);
    await_text(&job, "acquired");
    ts_check(ts_wait_released(server, "rl:job", SOON), "a suspended job keeps the lock");
    return job;
}

static void every_runs_if_it_is_resumed_in_time(void **state)
{
    (void)state;
    struct tool job = start_every_behind_a_reader("10m");
    kill(-job.child.pid, SIGCONT);
    ts_equal(end_of(&job), 3);
    ts_check(ts_del(server, "rl:job"), "no hold");
}

/* The period gives a retry time of 10 s. */
static void every_gives_up_after_its_retry_time(void **state)
{
    (void)state;
    struct tool job = start_every_behind_a_reader("40s");
    sleep_until(ts_mono_ms() + 10000);
    kill(-job.child.pid, SIGCONT);
    await_text(&job, "not run");
    ts_equal(end_of(&job), 75);
    ts_check(!ts_exists(server, "rl:job"), "it has left a hold");
}

/* With 16 s of retries from the moment it is resumed, it could outlast another host's hold. */
static void every_retries_only_for_the_rest_of_that_time(void **state)
{
    int64_t began = ts_mono_ms();

    (void)state;
    struct tool job = start_every_behind_a_reader("64s");
    ts_equal(run_tool("lock", "--shared", "-t", "10m", "job"), 0);
    sleep_until(began + 10000);
    int64_t resumed = ts_mono_ms();
    kill(-job.child.pid, SIGCONT);
    ts_equal(end_of(&job), 75);
    ts_took(ts_mono_ms() - resumed, 0, 15999);
    ts_del(server, "rl:job");
}

static void a_suspended_job_can_be_killed(void **state)
{
    (void)state;
    for (int i = 0; i < 2; i++) {
        int number = i ? SIGKILL : SIGTERM;

        hold();
        struct tool job = start_job("run", "-v", "-t", "5m", "job", "sleep", "600");
        let_it_miss_its_turn(&job, SIGTSTP);
        kill(i ? job.child.pid : -job.child.pid, number); /* SIGTERM as from the shell's kill %1 */
        kill(-job.child.pid, SIGCONT);
        for (char text[256]; read(job.child.in, text, sizeof text) > 0;) /* until the keeper is gone too */
            continue;
        ts_equal(end_of(&job), -number);
        ts_check(!ts_exists(server, "rl:job"), "the lock is held");
    }
}

/* Ctrl-Z has also stopped the process that is to become the command. */
static void it_is_enough_to_continue_the_tool(void **state)
{
    (void)state;
    hold();
    struct tool job = start_job("run", "-v", "-t", "5m", "-c", "job", "exit 3");
    let_it_miss_its_turn(&job, SIGTSTP);
    kill(job.child.pid, SIGCONT);
    ts_equal(end_of(&job), 3);
}

static void a_command_that_has_started_keeps_its_lock(void **state)
{
    (void)state;
    struct tool job = start_job("run", "-t", "6s", "-c", "job", "echo ready; exec sleep 600");
    await_text(&job, "ready");
    suspend(&job, SIGTSTP);
    ts_equal(run_tool("run", "-t", "6s", "-w", "7s", "job", "true"), 75);
    kill(-job.child.pid, SIGCONT);
    kill(job.child.pid, SIGTERM);
    ts_equal(end_of(&job), -SIGTERM);
}

/* Runs the script under `run` as a job of a shell that passes no hangup on, stops it, and closes the terminal. Returns its group. */
static pid_t stop_and_hang_up(const char *script, int number)
{
    struct tool terminal = start_on_terminal("sh", "-c", "set -m; \"$@\"; echo stopped; exec sleep 600", "sh", TOOL, "run", "-v",
                                             "-t", "6s", "--leftover", "wait", "-c", "job", script);

    await_text(&terminal, "ready");
    if (strchr(script, '&'))
        await_text(&terminal, "left processes running");
    pid_t group = child_of(terminal.child.pid);
    ts_check(group > 1 && kill(-group, number) == 0, "there is no job");
    await_text(&terminal, "stopped");
    ts_check(dup2(STDERR_FILENO, terminal.child.in) >= 0, "dup2: errno %d", errno);
    ts_equal(end_of(&terminal), -SIGHUP);
    return group;
}

static void a_hangup_ends_a_suspended_job(void **state)
{
    static const char *const scripts[] = {"echo ready; exec sleep 600", "sleep 600 & echo ready"};

    (void)state;
    for (size_t i = 0; i < sizeof scripts / sizeof *scripts; i++) {
        pid_t group = stop_and_hang_up(scripts[i], SIGTSTP);
        bool freed = ts_wait_absent(server, "rl:job", SOON);

        if (!freed)
            kill(-group, SIGKILL);
        ts_check(freed, "it keeps its lock: %s", scripts[i]);
    }
}

static void a_hangup_leaves_a_paused_job_alone(void **state)
{
    (void)state;
    pid_t group = stop_and_hang_up("echo ready; exec sleep 600", SIGSTOP);
    int rival = run_tool("run", "-t", "6s", "-w", "7s", "job", "true");

    kill(-group, SIGKILL);
    ts_equal(rival, 75);
    ts_check(ts_wait_absent(server, "rl:job", SOON), "the lock has outlived the job");
}

static void hang_up_waiter(const char *command, bool gets_its_turn)
{
    hold();
    struct tool terminal = start_on_terminal("sh", "-c", "set -m; \"$@\"; echo stopped; exec sleep 600", "sh", "env", "TREE=waiter",
                                             TOOL, command, "-v", "-t", "6s", "job", "true");
    await_waiter();
    pid_t group = child_of(terminal.child.pid);
    ts_check(group > 1 && kill(-group, SIGTSTP) == 0, "there is no job");
    await_text(&terminal, "stopped");
    if (gets_its_turn) {
        unlock();
        await_text(&terminal, "acquired");
    }
    ts_check(dup2(STDERR_FILENO, terminal.child.in) >= 0, "dup2: errno %d", errno);
    ts_equal(end_of(&terminal), -SIGHUP);
    for (int64_t end = ts_mono_ms() + SOON; count_tree("waiter") && !ts_is_past(end);)
        ts_sleep_ms(10);
    ts_check(!signal_tree("waiter", SIGKILL), "%s has outlived its terminal", command);
    ts_del(server, "rl:job");
}

static void a_hangup_ends_a_suspended_waiter(void **state)
{
    (void)state;
    hang_up_waiter("run", false);
    hang_up_waiter("elect", false);
    hang_up_waiter("run", true);
}

/* Without CAP_SYS_ADMIN, /dev/tty cannot be opened while the terminal is in exclusive mode. */
static void a_busy_terminal_is_no_hangup(void **state)
{
    static const char shell[] = "set -m; [ $(id -u) != 0 ] || set -- setpriv --bounding-set -sys_admin \"$@\"\n"
                                "\"$@\"; echo stopped; exec sleep 600";

    (void)state;
    struct tool terminal =
        start_on_terminal("sh", "-c", shell, "sh", TOOL, "run", "-t", "6s", "-c", "job", "echo ready; exec sleep 600");
    await_text(&terminal, "ready");
    pid_t group = child_of(terminal.child.pid);
    ts_check(group > 1 && kill(-group, SIGTSTP) == 0, "there is no job");
    await_text(&terminal, "stopped");
    int other_end = ioctl(terminal.child.in, TIOCGPTPEER, O_RDWR | O_NOCTTY | O_CLOEXEC);
    ts_check(other_end >= 0 && ioctl(other_end, TIOCEXCL) == 0, "ioctl: errno %d", errno);
    int rival = run_tool("run", "-t", "6s", "-w", "4s", "job", "true");

    kill(-group, SIGKILL);
    kill(terminal.child.pid, SIGKILL);
    close(other_end);
    ts_equal(end_of(&terminal), -SIGKILL);
    ts_equal(rival, 75);
    ts_check(ts_wait_absent(server, "rl:job", SOON), "the lock has outlived the job");
}

TOOL_MAIN(4, "suspended", ts_test(a_hangup_ends_a_suspended_waiter), ts_test(a_busy_terminal_is_no_hangup),
          ts_test(an_endless_wait_outlasts_an_outage_after_resuming), ts_test(so_does_one_that_could_not_reenter),
          ts_test(a_hangup_ends_a_suspended_job), ts_test(a_hangup_leaves_a_paused_job_alone),
          ts_test(the_wait_counts_from_its_start), ts_test(every_gives_up_after_its_retry_time),
          ts_test(every_retries_only_for_the_rest_of_that_time), ts_test(a_command_that_has_started_keeps_its_lock),
          ts_test(a_waiter_gives_the_lock_back), ts_test(a_standby_gives_the_lock_back),
          ts_test(every_runs_if_it_is_resumed_in_time), ts_test(a_suspended_job_can_be_killed),
          ts_test(it_is_enough_to_continue_the_tool))
