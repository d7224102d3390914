/* SPDX-License-Identifier: MIT */
/* test_owed.c - many releases at once in bad moments: one of the connections has just been cut; a server refuses writes for a while. */
#include "event.h"

static int ended; /* callbacks so far */

static void count_it(struct call *call)
{
    (void)call;
    ended++;
}

/* Takes so many locks, few at a time: none is to time out. `calls` are ready for the next use then. */
static rl_lock **hold_many(struct loop *loop, struct call *calls, int count)
{
    enum { AT_ONCE = 100 };
    rl_lock **locks = calloc((size_t)count, sizeof(rl_lock *));
    assert_non_null(locks);
    for (int from = 0; from < count; from += AT_ONCE) {
        ended = 0;
        for (int i = from; i < from + AT_ONCE; i++) {
            char name[32];
            snprintf(name, sizeof name, "owed-%d", i);
            calls[i] = (struct call){.then = count_it};
            start_acquire(loop->async, name, LONG * 10, SOON, &calls[i]);
        }
        AWAIT(loop, ended == AT_ONCE);
        for (int i = from; i < from + AT_ONCE; i++) {
            ts_check(calls[i].status == RL_OK, "%d: %s", i, rl_strstatus(calls[i].status));
            locks[i] = calls[i].lock;
            calls[i] = (struct call){.then = count_it};
        }
    }
    ended = 0;
    run_for(loop, 100); /* the third node has answered, too */
    return locks;
}

/* All of them within one callback, as it were, that has more to do: the loop does not turn before. From then on the servers have the
 * timeout; only if they need longer may releases fail. */
static void release_at_once(struct loop *loop, rl_lock **locks, struct call *calls, int count, int64_t busy_ms, int64_t timeout)
{
    int failed = 0, last = 0;
    int64_t began = ts_mono_ms();

    for (int i = 0; i < count; i++)
        start_release(locks[i], &calls[i]);
    ts_sleep_ms(busy_ms);
    AWAIT(loop, ended == count);
    int64_t took = ts_mono_ms() - began;
    printf("%d released in %lld ms\n", count, (long long)took);
    for (int i = 0; i < count; i++)
        if (calls[i].status != RL_OK) {
            failed++;
            last = i;
        }
    ts_check(failed == 0 || took >= busy_ms + timeout, "%d of %d releases failed: %s; outcomes %d %d %d", failed, count,
             rl_strstatus(calls[last].status), calls[last].outcomes[0], calls[last].outcomes[1], calls[last].outcomes[2]);
}

static struct call *calls_new(int count)
{
    struct call *calls = calloc((size_t)count, sizeof *calls);
    assert_non_null(calls);
    return calls;
}

/* Deadlines that passed while the loop itself was busy are no time-outs of the servers. */
static void one_connection_is_cut(void **state)
{
    (void)state;
    int count = ts_slowness() > 1 ? 2000 : 20000;
    int64_t timeout = 3000 * (int64_t)ts_slowness();
    struct call *calls = calls_new(count);
    struct loop loop;

    ts_time_limit(60);
    loop_start(&loop, p.urls, timeout);
    rl_lock **locks = hold_many(&loop, calls, count);
    ts_command(P3, "CLIENT KILL TYPE normal SKIPME yes");
    release_at_once(&loop, locks, calls, count, timeout + 200, timeout);
    await_empty(&loop);
    loop_end(&loop);
    free(locks);
    free(calls);
}

/* Scripts that the library sent to that server within so many ms. */
static int64_t scripts_within(struct loop *loop, ts_server *server, int64_t ms)
{
    int64_t before = releases(server);
    run_for(loop, ms);
    return releases(server) - before;
}

/* A server that refuses writes is asked now and then whether its trouble is over, however much it is owed; then it gets all of it. */
static void a_server_refuses_writes(void **state)
{
    (void)state;
    int count = ts_slowness() > 1 ? 500 : 2000;
    struct call *calls = calls_new(count);
    struct loop loop;

    ts_time_limit(60);
    loop_start(&loop, p.urls, 4 * SOON);
    rl_lock **locks = hold_many(&loop, calls, count);
    ts_command(P3, "CONFIG SET min-replicas-to-write 1");
    release_at_once(&loop, locks, calls, count, 0, 4 * SOON);
    int64_t scripts, end = ts_mono_ms() + SOON;
    do /* at first each is tried once */
        scripts = scripts_within(&loop, P3, 2000);
    while (scripts > 20 && !ts_is_past(end));
    printf("%d owed releases: %lld scripts in two seconds of trouble\n", count, (long long)scripts);
    ts_equal(ts_dbsize(P3), count);
    ts_command(P3, "CONFIG SET min-replicas-to-write 0");
    int64_t began = ts_mono_ms();
    await_empty(&loop);
    printf("all delivered %lld ms after the trouble\n", (long long)(ts_mono_ms() - began));
    loop_end(&loop);
    free(locks);
    free(calls);
    ts_check(scripts <= 20, "%lld scripts in two seconds", (long long)scripts);
}

int main(void)
{
    const struct CMUnitTest tests[] = {REAL_TEST(one_connection_is_cut), REAL_TEST(a_server_refuses_writes)};
    return REAL_RUN("event-owed", tests);
}
