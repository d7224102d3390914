/* SPDX-License-Identifier: MIT */
/* test_memory.c - every n-th allocation fails, and every one from the n-th on: those of the library, of hiredis and of libevent, on both
 * fronts. Each call says so truthfully, nothing leaks, no key is left behind. */
#include "session.h"

#include "heap.h"

/* ---- One run ----------------------------------------------------------------------------------------------------------------- */

struct run {
    bool event;
    int nodes;
    int fail_at;
    bool fail_on;
};

static const char *urls_of(const struct run *run)
{
    return run->nodes == 1 ? ts_server_url(P1) : p.urls;
}

/* Nobody else wants the lock and it is not lost: all that may go wrong is memory, here or on the way to a node. */
static bool is_right(int status)
{
    return status == RL_OK || status == RL_E_NO_MEMORY || status == RL_E_NO_QUORUM;
}

#define check_right(run, call, status)                                                                                             \
    ts_check(is_right(status) && ((status) == RL_OK || heap.failures), "%s N = %d, allocation %d%s: %s: %s",                       \
             (run)->event ? "event" : "blocking", (run)->nodes, (run)->fail_at, (run)->fail_on ? " and on" : "", call,             \
             rl_strstatus(status))

static void use(const struct run *run, struct session *session)
{
    rl_lock *lock;
    int rc;
    if (!run->event) {
        rc = rl_client_check(session->client, NULL);
        check_right(run, "check", rc);
    }
    rc = session_acquire(session, "job", LONG, 0, &lock);
    check_right(run, "acquire", rc);
    ts_check((lock != NULL) == (rc == RL_OK), "a handle with %s", rl_strstatus(rc));
    if (!lock)
        return;
    rc = session_extend(session, lock, LONG);
    check_right(run, "extend", rc);
    rc = session_release(session, lock);
    check_right(run, "release", rc);
    ts_check(!run->event || rc != RL_E_NO_MEMORY, "a release of the event front ran out of memory");
}

/* A release that finds no operation to be used again: the loop's, while an extension runs. It cannot run out of memory. */
static void release_during_extension(const struct run *run, struct session *session)
{
    struct call extension = {0}, end = {0};
    rl_lock *lock;
    int rc = session_acquire(session, "job", LONG, 0, &lock);
    check_right(run, "acquire", rc);
    if (!lock)
        return;
    rc = try_extend(lock, LONG, &extension);
    check_right(run, "extend", rc);
    start_release(lock, &end);
    AWAIT(&session->loop, end.times && (rc != RL_OK || extension.times));
    check_right(run, "release", end.status);
    ts_check(end.status != RL_E_NO_MEMORY, "a release of the event front ran out of memory");
    ts_check(rc != RL_OK || extension.status == RL_CANCELED, "extend: %s", rl_strstatus(extension.status));
    ts_equal(end.times, 1);
}

/* With memory again, everything works as before. */
static void use_again(const struct run *run, struct session *session)
{
    rl_lock *lock;
    int rc = session_acquire(session, "job", LONG, SOON, &lock);
    ts_check(rc == RL_OK, "allocation %d: afterwards: %s", run->fail_at, rl_strstatus(rc));
    ts_equal(session_release(session, lock), RL_OK);
}

/* Returns whether there was an allocation to fail. */
static bool run_once(const struct run *run)
{
    rl_options options = options_with(SOON, 300);
    struct session session;
    heap.blocks = 0;
    heap.counting = true;
    session_begin(&session, run->event); /* the base keeps some of what libevent allocates for the client */
    heap.allocations = heap.failures = 0;
    heap.fail_at = run->fail_at;
    heap.keep_failing = run->fail_on;
    int rc = session_new(&session, urls_of(run), &options);
    check_right(run, "new", rc);
    ts_check(rc != RL_E_NO_QUORUM, "new: %s", rl_strstatus(rc));
    if (rc == RL_OK)
        use(run, &session);
    if (rc == RL_OK && run->event)
        release_during_extension(run, &session);
    bool failed = heap.failures > 0;
    heap.fail_at = 0;
    if (rc == RL_OK)
        use_again(run, &session);
    session_end(&session);
    heap.counting = false;
    ts_check(heap.blocks == 0, "%s N = %d, allocation %d%s: %d blocks leaked", run->event ? "event" : "blocking", run->nodes,
             run->fail_at, run->fail_on ? " and on" : "", (int)heap.blocks);
    ts_check(ts_eventually(SOON, servers_empty, NULL), "%s N = %d, allocation %d%s: %d keys are left",
             run->event ? "event" : "blocking", run->nodes, run->fail_at, run->fail_on ? " and on" : "", keys_on_servers());
    return failed;
}

static void sweep(bool event, int nodes, bool fail_on)
{
    struct run run = {event, nodes, 0, fail_on};
    run_once(&run); /* without a failure; what libevent keeps for good is there after it */
    int allocations = heap.allocations;
    ts_time_limit(100);
    for (run.fail_at = 1; run_once(&run); run.fail_at++)
        ;
    printf("%s, N = %d, %s: %d allocations without a failure, %d swept\n", event ? "event" : "blocking", nodes,
           fail_on ? "all from the n-th on" : "the n-th alone", allocations, run.fail_at - 1);
    ts_check(run.fail_at > allocations / 2, "only %d of %d", run.fail_at, allocations);
}

static void blocking_one_fails(void **state)
{
    (void)state;
    sweep(false, 1, false);
    sweep(false, 3, false);
}

static void blocking_all_fail(void **state)
{
    (void)state;
    sweep(false, 1, true);
    sweep(false, 3, true);
}

static void event_one_fails(void **state)
{
    (void)state;
    sweep(true, 1, false);
    sweep(true, 3, false);
}

static void event_all_fail(void **state)
{
    (void)state;
    sweep(true, 1, true);
    sweep(true, 3, true);
}

int main(void)
{
    heap_watch_libevent();
    const struct CMUnitTest tests[] = {
        REAL_TEST(blocking_one_fails),
        REAL_TEST(blocking_all_fail),
        REAL_TEST(event_one_fails),
        REAL_TEST(event_all_fail),
    };
    return REAL_RUN("sweeps-memory", tests);
}
