/* SPDX-License-Identifier: MIT */
/* test_overload.c - bursts on real servers (FC1, FC2). The order of events decides each case, not their times. */
#include "event.h"

#include "redlatch_stats.h"

enum { BURST = 10000, LEAST_WINDOW = 512, MOST_WINDOW = 8192, READERS = 400, PATIENT = 4 * SOON };

static uint64_t backlog_of(rl_async *async)
{
    rl_stats_values values = {.size = sizeof values};
    rl_stats *stats;

    ts_equal(rl_stats_new(&stats), RL_OK);
    ts_equal(rl_async_stats(async, stats), RL_OK);
    ts_equal(rl_stats_get(stats, &values), RL_OK);
    rl_stats_free(stats);
    return values.backlog;
}

static void a_burst_waits_in_the_client_and_nothing_else_does(void **state)
{
    struct call *calls = calloc(BURST, sizeof *calls), extension = {0}, releasing = {0};
    ts_proxy *proxy = ts_proxy_to(P1);
    struct loop loop;
    char name[32];

    (void)state;
    loop_start(&loop, ts_proxy_url(proxy), PATIENT);
    rl_lock *extended = hold_lock(&loop, "extended", LONG), *released = hold_lock(&loop, "released", LONG);

    ts_server_pause(P1);
    for (int i = 0; i < BURST; i++) {
        snprintf(name, sizeof name, "burst%d", i);
        start_acquire(loop.async, name, 10L * LONG, RL_FOREVER, &calls[i]);
    }
    int window = BURST - (int)backlog_of(loop.async); /* It grows with the round trip, and so on a busy machine. */

    assert_in_range(window, LEAST_WINDOW, MOST_WINDOW);
    cancel(calls[BURST - 1].op);
    ts_equal(backlog_of(loop.async), BURST - window - 1);
    start_extend(extended, LONG, &extension);
    start_release(released, &releasing);
    AWAIT(&loop, ts_proxy_requests(proxy, "SET") == 2 + window);
    ts_server_resume(P1);
    AWAIT(&loop, calls[BURST - 2].times);
    ts_check(extension.times && extension.status == RL_OK && extension.order < calls[window].order, "the extension has waited");
    ts_check(releasing.times && releasing.status == RL_OK && releasing.order < calls[window].order, "the release has waited");
    for (int i = 0; i < BURST - 1; i++) {
        ts_check(calls[i].status == RL_OK && (i == 0 || calls[i].order > calls[i - 1].order), "request %d", i);
        rl_lock_free(calls[i].lock);
    }
    ts_equal(calls[BURST - 1].status, RL_CANCELED);
    ts_equal(ts_proxy_requests(proxy, "SET"), 2 + BURST - 1);
    ts_equal(backlog_of(loop.async), 0);
    rl_lock_free(extended);
    loop_end(&loop);
    ts_proxy_stop(proxy);
    free(calls);
}

static void start_shared(rl_async *async, uint32_t permits, struct call *call)
{
    rl_request request = {.size = sizeof request, .name = "doc", .name_len = 3, .ttl_ms = 10L * LONG, .wait_ms = RL_FOREVER};

    request.shared = !permits;
    request.permits = permits;
    ts_equal(rl_async_acquire(async, &request, on_acquired, call, &call->op), RL_OK);
}

static bool all_have_ended(const struct call *calls)
{
    for (int i = 0; i < READERS; i++)
        if (!calls[i].times)
            return false;
    return true;
}

static void a_busy_name_starves_no_other(void **state)
{
    (void)state;
    for (int round = 0, repeats = 0; round < 4;) {
        struct call *calls = calloc(READERS, sizeof *calls);
        struct loop loop;
        loop_start(&loop, round < 2 ? ts_server_url(P1) : p.urls, PATIENT);
        rl_lock *writer = hold_lock(&loop, "doc", LONG);
        for (int i = 0; i < READERS; i++)
            start_shared(loop.async, round % 2 ? READERS : 0, &calls[i]);
        struct call other = acquire(&loop, "other", LONG, 0);
        ts_equal(other.status, RL_OK);
        /* After a round trip of over 10 ms, the window has room for all readers. Such a round shows nothing, and is repeated. */
        if (backlog_of(loop.async) > 0)
            round++;
        else
            ts_in_time(++repeats <= 4, "the other name has waited for the whole burst");
        start_release(other.lock, NULL);
        start_release(writer, NULL);
        AWAIT(&loop, all_have_ended(calls));
        for (int i = 0; i < READERS; i++) {
            ts_equal(calls[i].status, RL_OK);
            rl_lock_free(calls[i].lock);
        }
        loop_end(&loop);
        for (int i = 0; i < p.count; i++)
            ts_command(p.at[i], "DEL rl:doc");
        free(calls);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        REAL_TEST(a_burst_waits_in_the_client_and_nothing_else_does),
        REAL_TEST(a_busy_name_starves_no_other),
    };
    return REAL_RUN("event-overload", tests);
}
