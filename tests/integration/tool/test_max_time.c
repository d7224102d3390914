/* SPDX-License-Identifier: MIT */
/* test_max_time.c - `redlatch run --max-time` stops a command that hangs, and holds the lock until all of it is gone. */
/* NOLINTBEGIN(bugprone-suspicious-missing-comma): WRITER joins literals */
#define MAX_TTL "1h"
#include "tool.h"

static void a_command_that_is_in_time_keeps_its_status(void **state)
{
    (void)state;
    says("ended code=3\n", "run", "--max-time", "1h", "--status-fd", "1", "-c", "quick", "exit 3");
    says("ended code=3\n", "run", "--max-time", "0", "--status-fd", "1", "-c", "quick", "sleep 0.1; exit 3");
    ts_equal(run_tool("run", "--max-time", "soon", "quick", "true"), 64);
}

/* The lease is long, so no renewal wakes the tool. */
static void it_counts_from_the_start_of_the_command(void **state)
{
    (void)state;
    int64_t begun = ts_now_ms();
    ts_set_px(server, "rl:counts", "somebody else's", 1500);
    says("redlatch: counts: stopping the command: it has reached --max-time\ntimed-out\n", "run", "-t", "1h", "--max-time", "1s",
         "--status-fd", "1", "counts", "sleep", "30");
    ts_equal(output_end, 124);
    ts_took(ts_now_ms() - begun, 2490, 5000 + ts_held_up_ms());
    ts_check(!ts_exists(server, "rl:counts"), "not released");
}

static void it_sends_the_stop_signal_and_keeps_at_least(void **state)
{
    (void)state;
    struct tool tool = start("run", "--max-time", "3s", "-s", "USR1", "--at-least", "10m", "-c", "least",
                             "trap 'echo cleans up; exit 0' USR1; while :; do sleep 1; done");
    await_text(&tool, "cleans up");
    ts_equal(end_of(&tool), 124);
    ts_between(ts_pttl(server, "rl:least"), 500000, 600000);
}

static void it_kills_before_it_releases(void **state)
{
    (void)state;
    int64_t begun = ts_now_ms();
    struct tool tool = start("run", "--max-time", "3s", "-g", "1s", "kills", WRITER("kills"));
    await_text(&tool, "ready");
    check_ends_before_its_lease("kills");
    ts_took(ts_now_ms() - begun, 4000, 6000 + ts_held_up_ms());
    ts_equal(end_of(&tool), 124);
}

/* The command itself ends at once. */
static void it_limits_the_wait_for_leftovers(void **state)
{
    (void)state;
    struct tool tool = start("run", "--max-time", "3s", "-g", "1s", "--leftover", "wait", "left", WORKING("left", "work &"));
    await_text(&tool, "ready");
    check_ends_before_its_lease("left");
    ts_equal(end_of(&tool), 124);
}

static void a_loss_during_the_stop_timeout_counts(void **state)
{
    (void)state;
    struct tool tool = start("run", "--max-time", "3s", "-t", "12s", "-g", "5s", "lost", WORKING("lost", "work"));
    await_text(&tool, "--max-time");
    ts_set_px(server, "rl:lost", "somebody else's", 0);
    ts_equal(end_of(&tool), 79);
}

/* Nobody reads the pipe, so the tool's own message cannot be written either. */
static void a_full_stderr_does_not_hold_it_up(void **state)
{
    (void)state;
    struct tool tool = start("run", "--max-time", "1s", "-c", "full", "yes >&2");
    ts_equal(end_of(&tool), 124);
    ts_check(!ts_exists(server, "rl:full"), "not released");
}

TOOL_MAIN(6, "max_time", ts_test(it_counts_from_the_start_of_the_command), ts_test(a_full_stderr_does_not_hold_it_up),
          ts_test(it_sends_the_stop_signal_and_keeps_at_least), ts_test(it_kills_before_it_releases),
          ts_test(it_limits_the_wait_for_leftovers), ts_test(a_loss_during_the_stop_timeout_counts),
          ts_test(a_command_that_is_in_time_keeps_its_status))
/* NOLINTEND(bugprone-suspicious-missing-comma) */
