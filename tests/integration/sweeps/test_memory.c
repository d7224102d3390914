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
    bool sharing; /* read locks and permits instead of the exclusive lock */
    bool nesting; /* an owner instead */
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

static void count_holder(const rl_node_result *holder, void *count)
{
    ts_check(*holder->holder_id && *holder->holder_token, "a holder without an id or a token");
    ++*(int *)count;
}

/* A reader and a permit hold one name together. On one server, a listing that succeeds has each of them. */
static void share(const struct run *run, struct session *session)
{
    rl_lock *locks[2];
    int held = 0, listed = 0, rc;
    uint64_t cursor = 0;
    rl_request request;

    rl_request_init(&request);
    request.name = "job";
    request.name_len = 3;
    request.ttl_ms = LONG;
    for (int i = 0; i < 2; i++) {
        request.shared = i == 0;
        request.permits = i == 0 ? 0 : 1;
        rc = session_acquire_with(session, &request, &locks[held]);
        check_right(run, i == 0 ? "read lock" : "permit", rc);
        ts_check((locks[held] != NULL) == (rc == RL_OK), "a handle with %s", rl_strstatus(rc));
        held += rc == RL_OK;
    }
    /* A refusal needs memory for the search. On several servers it also leaves the queue, or else keeps its place for reserve_ms. */
    if (held == 2 && run->nodes == 1) {
        rl_lock *second;

        rc = session_acquire_with(session, &request, &second);
        ts_check(rc != RL_OK, "allocation %d: the permit has two holders", run->fail_at);
        check_right(run, "refused permit", rc == RL_BUSY ? RL_OK : rc);
    }
    if (!run->event) {
        rc = rl_find_holders(session->client, 0, "job", 3, &cursor, count_holder, &listed, NULL);
        check_right(run, "holders", rc);
        ts_check(rc != RL_OK || run->nodes > 1 || listed >= held, "allocation %d: %d of %d holders", run->fail_at, listed, held);
    }
    while (held-- > 0) {
        rc = session_extend(session, locks[held], LONG);
        check_right(run, "extend", rc);
        rc = session_release(session, locks[held]);
        check_right(run, "release", rc);
    }
}

static void ignore_event(rl_lock *lock, const rl_event *event, void *event_data)
{
    (void)lock, (void)event, (void)event_data;
}

/* An owner takes a lock, re-enters it with an on_event, and takes another one, for which it would wait. */
static void nest(const struct run *run, struct session *session)
{
    static const char *const names[] = {"job", "job", "sub"};
    rl_lock *locks[3];
    int held = 0;
    rl_request request;

    rl_request_init(&request);
    request.name_len = 3;
    request.ttl_ms = LONG;
    request.owner = 1;
    request.fail_fast = 1;
    for (int i = 0; i < 3; i++) {
        request.name = names[i];
        request.on_event = i == 1 ? ignore_event : NULL;
        request.wait_ms = i == 2 ? LONG : 0;
        int rc = session_acquire_with(session, &request, &locks[held]);
        check_right(run, "acquire", rc);
        ts_check((locks[held] != NULL) == (rc == RL_OK), "a handle with %s", rl_strstatus(rc));
        held += rc == RL_OK;
    }
    for (int i = 0; i < held; i++) {
        int rc = session_release(session, locks[i]);
        check_right(run, "release", rc);
    }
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
        (run->nesting ? nest : run->sharing ? share : use)(run, &session);
    if (rc == RL_OK && run->event && !run->sharing && !run->nesting)
        release_during_extension(run, &session);
    bool failed = heap.failures > 0;
    heap.fail_at = 0;
    if (rc == RL_OK)
        use_again(run, &session);
    session_end(&session);
    heap.counting = false;
    ts_check(heap.blocks == 0, "%s N = %d, allocation %d%s: %d blocks leaked", run->event ? "event" : "blocking", run->nodes,
             run->fail_at, run->fail_on ? " and on" : "", (int)heap.blocks);
    ts_check(all_released_within(SOON), "%s N = %d, allocation %d%s: %d keys are left", run->event ? "event" : "blocking",
             run->nodes, run->fail_at, run->fail_on ? " and on" : "", keys_on_servers());
    return failed;
}

static void sweep_run(struct run run)
{
    run_once(&run); /* without a failure; what libevent keeps for good is there after it */
    int allocations = heap.allocations;
    ts_time_limit(100);
    for (run.fail_at = 1; run_once(&run); run.fail_at++)
        ;
    printf("%s, N = %d, %s: %d allocations without a failure, %d swept\n", run.event ? "event" : "blocking", run.nodes,
           run.fail_on ? "all from the n-th on" : "the n-th alone", allocations, run.fail_at - 1);
    ts_check(run.fail_at > allocations / 2, "only %d of %d", run.fail_at, allocations);
}

static void sweep(bool event, int nodes, bool fail_on)
{
    sweep_run((struct run){.event = event, .nodes = nodes, .fail_on = fail_on});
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

/* On several servers only one allocation fails: with no memory left to give a reservation back, it stays for reserve_ms. */
static void readers_and_permits(void **state)
{
    (void)state;
    sweep_run((struct run){.nodes = 1, .fail_on = true, .sharing = true});
    sweep_run((struct run){.nodes = 3, .sharing = true});
    sweep_run((struct run){.event = true, .nodes = 3, .sharing = true});
}

static void owners(void **state)
{
    (void)state;
    sweep_run((struct run){.nodes = 1, .nesting = true});
    sweep_run((struct run){.event = true, .nodes = 1, .nesting = true});
}

int main(void)
{
    heap_watch_libevent();
    const struct CMUnitTest tests[] = {
        REAL_TEST(blocking_one_fails), REAL_TEST(blocking_all_fail),   REAL_TEST(event_one_fails),
        REAL_TEST(event_all_fail),     REAL_TEST(readers_and_permits), REAL_TEST(owners),
    };
    return REAL_RUN("sweeps-memory", tests);
}
