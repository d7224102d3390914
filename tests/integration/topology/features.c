/* SPDX-License-Identifier: MIT */
/* features.c - the library's features behind Sentinel and in a cluster: at rest, through a failover and through a slot's move. */
#include "common.h"

#include <redlatch_hiredis.h>
#include <sys/socket.h>

/* The leases leave room for a failover that a busy machine makes many seconds longer. */
enum { NAME_COUNT = 30, RENEWED_TTL_MS = 24000, LEADER_LEASE_MS = 36000 };

/* ---- At rest --------------------------------------------------------------------------------------------------------------- */

static void mark_found(const void *name, size_t name_len, void *user_data)
{
    char text[16];
    snprintf(text, sizeof text, "%.*s", (int)name_len, (const char *)name);
    *(uint64_t *)user_data |= UINT64_C(1) << strtoul(text + 1, NULL, 10);
}

static void check_locks_on_every_shard(const ts_deployment *d, rl_client *client, rl_client *other)
{
    rl_lock *locks[NAME_COUNT];
    rl_report *report = new_report();
    char name[16], key[24];
    for (int i = 0; i < NAME_COUNT; i++) {
        snprintf(name, sizeof name, "n%d", i);
        snprintf(key, sizeof key, "rl:%s", name);
        locks[i] = taken(client, name, LONG);
        assert_true(ts_holds(ts_primary_of(d, key), key, rl_lock_token(locks[i])));
        ts_equal(refused(other, name, LONG, 0, NULL), RL_BUSY);
        ts_equal(rl_inspect(other, name, strlen(name), report), RL_BUSY);
        ts_equal(rl_report_count(report), 1);
        ts_equal(said(report, 0).fence, rl_lock_fence(locks[i]));
    }
    uint64_t found = 0, cursor = 0;
    do {
        ts_equal(rl_find_locks(other, 0, "n*", &cursor, mark_found, &found, NULL), RL_OK);
    } while (cursor != 0);
    ts_equal(found, (UINT64_C(1) << NAME_COUNT) - 1);
    for (int i = 0; i < NAME_COUNT; i++) {
        ts_equal(rl_extend(locks[i], LONG, NULL), RL_OK);
        ts_equal(rl_release(locks[i]), RL_OK);
    }
    rl_report_free(report);
}

static void check_multi_locks(const ts_deployment *d, rl_client *client, rl_client *other)
{
    rl_request request = request_for("", LONG, 0);
    rl_lock *lock = NULL;
    ts_equal(rl_acquire_all(client, (const char *const[]){"{t}a", "{t}b"}, NULL, 2, &request, NULL, &lock), RL_OK);
    ts_equal(refused(other, "{t}b", LONG, 0, NULL), RL_BUSY);
    ts_equal(rl_extend(lock, LONG, NULL), RL_OK);
    ts_equal(rl_release(lock), RL_OK);
    ts_equal(rl_acquire_all(client, (const char *const[]){"a", "b"}, NULL, 2, &request, NULL, &lock),
             d->cluster ? RL_E_UNSUPPORTED : RL_OK);
    rl_lock_free(lock);
}

static void check_fenced_writes(const ts_deployment *d, rl_client *client, rl_client *other)
{
    rl_lock *stale = taken(client, "writer", LONG), *imported = NULL;
    ts_equal(rl_fenced_set(client, "data", 4, stale, "old", 3, NULL), RL_OK);
    ts_equal(rl_lock_import(other, "writer", 6, rl_lock_token(stale), rl_lock_fence(stale), &imported), RL_OK);
    ts_equal(rl_extend(imported, LONG, NULL), RL_OK);
    ts_equal(rl_release_after(imported, 20, NULL), RL_OK);
    rl_lock *current = must_acquire(other, "writer", LONG);
    assert_true(rl_lock_fence(current) > rl_lock_fence(stale));
    ts_equal(rl_fenced_begin(other, "data", 4, current, NULL), RL_OK);
    ts_equal(rl_fenced_set(client, "data", 4, stale, "late", 4, NULL), RL_LOST);
    assert_true(ts_holds(ts_primary_of(d, "data"), "data", "old"));
    ts_equal(rl_release(current), RL_OK);
    rl_lock_free(stale);
}

static int use_in_child(int out, void *arg)
{
    void *const *parents = arg;
    rl_lock *lock = NULL;
    (void)out;
    ts_equal(rl_acquire(parents[0], "child", LONG, 0, &lock), RL_E_FORKED);
    rl_client *own = strict_client(parents[1], SOON);
    cycle(own, "child", LONG);
    rl_client_free(own);
    return 0;
}

/* Uses the default trust on servers that are vouched for, so no call waits. */
static void blocking_api(ts_deployment *d)
{
    rl_options options = strict_options(SOON);
    options.trust = RL_TRUST_DEFAULT;
    rl_client *client = client_with(d->url, &options), *other = client_with(d->url, &options);
    ts_equal(rl_client_check(client, NULL), RL_OK);
    check_locks_on_every_shard(d, client, other);
    check_multi_locks(d, client, other);
    check_fenced_writes(d, client, other);
    vouch_for(d->url, NULL);
    ts_equal(ts_fork(use_in_child, (void *[]){client, d->url}, NULL, 0, NULL), 0);
    cycle(client, "child", LONG);
    rl_client_free(client);
    rl_client_free(other);
}

/* The servers wake each waiter: none looks by itself within the test's time. */
static void async_queue(ts_deployment *d)
{
    enum { WAITERS = 3 };
    rl_options options = strict_options(SOON);
    options.max_ttl_ms = 600000;
    options.check_ms = 600000;
    struct loop loop;
    struct call calls[WAITERS] = {0};
    rl_async *waiters[WAITERS];
    base_start(&loop);
    loop.async = async_with(&loop, d->url, &options);
    rl_lock *lock = hold_lock(&loop, "queued", 600000);
    ts_server *primary = ts_primary_of(d, "rl:queued");
    for (int i = 0; i < WAITERS; i++) {
        waiters[i] = async_with(&loop, d->url, &options);
        start_acquire(waiters[i], "queued", 600000, RL_FOREVER, &calls[i]);
        AWAIT(&loop, ts_command_int(primary, "ZCARD {rl:queued}:queue") == i + 1);
    }
    for (int i = 0; i < WAITERS; i++) {
        int64_t fence = rl_lock_fence(lock);
        ts_equal(calls[i].times, 0);
        ts_equal(release(&loop, lock), RL_OK);
        AWAIT(&loop, calls[i].times);
        ts_equal(calls[i].status, RL_OK);
        lock = calls[i].lock;
        assert_true(rl_lock_fence(lock) > fence);
    }
    ts_equal(extend(&loop, lock, LONG), RL_OK);
    ts_equal(release(&loop, lock), RL_OK);
    for (int i = 0; i < WAITERS; i++) {
        rl_async_free(waiters[i]);
    }
    loop_end(&loop);
}

static void async_concurrency(ts_deployment *d)
{
    rl_options options = strict_options(SOON);
    struct loop loop;
    struct call calls[NAME_COUNT] = {0}, several = {0}, inspection = {0}, vouch = {0};
    rl_request request = request_for("", LONG, 0);
    base_start(&loop);
    loop.async = async_with(&loop, d->url, &options);
    for (int i = 0; i < NAME_COUNT; i++) {
        char name[16];
        snprintf(name, sizeof name, "n%d", i);
        start_acquire(loop.async, name, LONG, 0, &calls[i]);
    }
    ts_equal(
        rl_async_acquire_all(loop.async, (const char *const[]){"{t}a", "{t}b"}, NULL, 2, &request, on_acquired, &several, NULL),
        RL_OK);
    AWAIT(&loop, several.times);
    ts_equal(several.status, RL_OK);
    ts_equal(rl_async_inspect(loop.async, "{t}b", 4, on_done, &inspection, NULL), RL_OK);
    AWAIT(&loop, inspection.times);
    ts_equal(inspection.status, RL_BUSY);
    ts_equal(release(&loop, several.lock), RL_OK);
    for (int i = 0; i < NAME_COUNT; i++) {
        AWAIT(&loop, calls[i].times);
        ts_equal(calls[i].status, RL_OK);
        ts_equal(release(&loop, calls[i].lock), RL_OK);
    }
    ts_equal(rl_async_vouch(loop.async, on_done, &vouch, NULL), RL_OK);
    AWAIT(&loop, vouch.times);
    ts_equal(vouch.status, RL_OK);
    loop_end(&loop);
}

static void both_apis(bool cluster)
{
    ts_deployment *d =
        start_deployment(cluster, (ts_deployment_options){.password = "data", .sentinel_password = cluster ? NULL : "watch"});
    blocking_api(d);
    async_concurrency(d);
    async_queue(d);
}

/* ---- Through a change of primary ------------------------------------------------------------------------------------------- */

/* Gives the keys with the hash tag {b} another primary, which knows none of the library's scripts. */
static ts_server *change_primary(ts_deployment *d, bool by_move)
{
    ts_server *next = by_move ? d->members[1].server : ts_replica_of(d, first_primary(d), 0);
    ts_command(next, "SCRIPT FLUSH");
    if (by_move) {
        ts_move_slot(d, ts_key_slot("b"), next);
    } else {
        assert_ptr_equal(ts_failover(d, first_primary(d)), next);
    }
    return next;
}

static void await_renewal_on(ts_server *primary, const char *key, const rl_lock *lock)
{
    int64_t lowest = INT64_MAX, left = 0;
    for (; (left = ts_pttl(primary, key)) <= lowest || left < 0; ts_sleep_ms(50)) {
        ts_check(rl_lock_remaining_ms(lock) > 0, "%s was lost", key);
        lowest = left;
    }
}

struct waiter {
    rl_client *client;
    rl_lock *lock;
    atomic_bool done;
    int status;
};

static void *wait_for_lock(void *arg)
{
    struct waiter *waiter = arg;
    waiter->status = rl_acquire(waiter->client, "{b}held", RENEWED_TTL_MS, 3 * (int64_t)PATIENCE_MS, &waiter->lock);
    waiter->done = true;
    return NULL;
}

static void check_holder_and_waiter(bool cluster, bool by_move)
{
    ts_deployment *d = start_deployment(cluster, (ts_deployment_options){.replicas = !by_move});
    vouch_for(d->url, NULL);
    rl_client *holder = strict_up_to(d->url, 1000, RENEWED_TTL_MS);
    rl_lock *lock = must_acquire_renewed(holder, "{b}held", RENEWED_TTL_MS), *several = NULL;
    rl_request request = request_for("", RENEWED_TTL_MS, PATIENCE_MS);
    request.renew = 1;
    ts_equal(rl_acquire_all(holder, (const char *const[]){"{b}1", "{b}2"}, NULL, 2, &request, NULL, &several), RL_OK);
    static struct waiter waiter;
    pthread_t thread;
    waiter.client = strict_up_to(d->url, 1000, RENEWED_TTL_MS);
    ts_equal(pthread_create(&thread, NULL, wait_for_lock, &waiter), 0);
    WAIT_UNTIL(ts_exists(first_primary(d), "rl:redlatch-queue:{b}held"));

    ts_server *next = change_primary(d, by_move);
    await_renewal_on(next, "rl:{b}held", lock);
    await_renewal_on(next, "rl:{b}2", several);
    WAIT_UNTIL(ts_reply(next, "PUBSUB CHANNELS rl:redlatch-wake:*")->elements > 0 && ts_exists(next, "rl:redlatch-queue:{b}held"));
    await_renewal_on(next, "rl:{b}held", lock);
    ts_check(!waiter.done, "two holders, or the waiter gave up: %s", rl_strstatus(waiter.status));
    int64_t fence = rl_lock_fence(lock);
    ts_equal(rl_release(lock), RL_OK);
    ts_equal(rl_release(several), RL_OK);
    pthread_join(thread, NULL);
    ts_equal(waiter.status, RL_OK);
    assert_true(rl_lock_fence(waiter.lock) > fence);
    assert_true(ts_holds(next, "rl:{b}held", rl_lock_token(waiter.lock)));
    ts_equal(rl_release(waiter.lock), RL_OK);
    rl_client_free(waiter.client);
    rl_client_free(holder);
}

static void holder_and_waiter_through_a_failover(bool cluster)
{
    check_holder_and_waiter(cluster, false);
}

static void holder_and_waiter_through_a_move(bool cluster)
{
    check_holder_and_waiter(cluster, true);
}

/* The new primary never received these keys, so the holder has to write them again (G4). */
static void async_renewal_restores_lost_keys(bool cluster)
{
    enum { LOCKS = 5 };
    ts_deployment *d = start_deployment(cluster, (ts_deployment_options){.replicas = 1, .routed = true});
    ts_server *old = first_primary(d), *replica = ts_replica_of(d, old, 0);
    rl_options options = strict_options(1000);
    struct loop loop;
    struct call calls[LOCKS] = {0};
    char names[LOCKS][32];
    vouch_for(d->url, NULL);
    ts_await_replicas(d, old);
    ts_cut(d, ts_host(d, old), ts_host(d, replica));
    base_start(&loop);
    loop.async = async_with(&loop, d->url, &options);
    for (int i = 0; i < LOCKS; i++) {
        ts_name_on(d, old, "rl:", "n", i, names[i]);
        rl_request request = request_for(names[i], RENEWED_TTL_MS, PATIENCE_MS);
        request.renew = 1;
        ts_equal(rl_async_acquire(loop.async, &request, on_acquired, &calls[i], NULL), RL_OK);
        AWAIT(&loop, calls[i].times);
        ts_equal(calls[i].status, RL_OK);
    }
    if (cluster) {
        ts_failover_begin(d, old, "TAKEOVER");
    } else {
        announce_primary(d, replica, 1);
    }
    ts_server_kill(old);
    run_for(&loop, RENEWED_TTL_MS + 1000);
    for (int i = 0; i < LOCKS; i++) {
        char key[40];
        snprintf(key, sizeof key, "rl:%.31s", names[i]);
        assert_true(ts_holds(replica, key, rl_lock_token(calls[i].lock)));
        ts_equal(release(&loop, calls[i].lock), RL_OK);
    }
    loop_end(&loop);
}

static rl_election *new_candidate(rl_client *client)
{
    rl_election_options options;
    rl_election *election = NULL;
    rl_election_options_init(&options);
    options.name = "{b}office";
    options.name_len = strlen(options.name);
    options.lease_ms = LEADER_LEASE_MS;
    ts_equal(rl_election_new(client, &options, &election), RL_OK);
    return election;
}

static bool has_event(rl_election *election, int kind)
{
    rl_election_event event = {.size = sizeof event};
    return rl_election_next(election, 0, &event) == RL_OK && event.kind == kind;
}

static void check_leader(bool cluster, bool by_move)
{
    ts_deployment *d = start_deployment(cluster, (ts_deployment_options){.replicas = !by_move});
    vouch_for(d->url, NULL);
    rl_client *clients[] = {strict_up_to(d->url, 1000, LEADER_LEASE_MS), strict_up_to(d->url, 1000, LEADER_LEASE_MS)};
    rl_election *leader = new_candidate(clients[0]), *follower = new_candidate(clients[1]);
    WAIT_UNTIL(has_event(leader, RL_ELECTION_LEADING));
    WAIT_UNTIL(has_event(follower, RL_ELECTION_LEADER_SEEN));
    int64_t term = rl_election_term(leader);

    ts_server *next = change_primary(d, by_move);
    WAIT_UNTIL(ts_calls(next, "pexpire") > 0 && ts_pttl(next, "rl:{b}office") > LEADER_LEASE_MS - 1000 &&
               rl_election_remaining_ms(leader) > LEADER_LEASE_MS - 2000);
    ts_equal(rl_election_proclaim(leader, "checkpoint", 10), RL_OK);
    WAIT_UNTIL(strstr(ts_command(next, "GET rl:redlatch-leader:{b}office"), "checkpoint") != NULL);
    ts_equal(rl_election_term(leader), term);
    ts_equal(rl_election_check(leader), RL_OK);
    ts_equal(rl_election_role(follower), RL_ROLE_CANDIDATE);

    ts_equal(rl_election_campaign(leader, 0), RL_OK);
    ts_equal(rl_election_resign(leader, SOON), RL_OK);
    ts_equal(rl_election_stopped(leader, term), RL_OK);
    WAIT_UNTIL(has_event(follower, RL_ELECTION_LEADING));
    assert_true(rl_election_term(follower) > term);
    const rl_leader *previous = rl_election_previous(follower);
    assert_non_null(previous);
    ts_equal(previous->value_len, 10);
    assert_memory_equal(previous->value, "checkpoint", 10);
    rl_election_free(leader);
    rl_election_free(follower);
    rl_client_free(clients[0]);
    rl_client_free(clients[1]);
}

static void leader_through_a_failover(bool cluster)
{
    check_leader(cluster, false);
}

static void leader_through_a_move(bool cluster)
{
    check_leader(cluster, true);
}

/* T7: a release that the old primary never received goes to the new one, without a further call (S6.7). */
static void check_pending_release(bool cluster, bool by_move)
{
    ts_deployment *d = start_deployment(cluster, (ts_deployment_options){.replicas = !by_move, .routed = true});
    vouch_for(d->url, NULL);
    connect_from_far(true, true);
    rl_client *client = strict_up_to(d->url, 400, 600000);
    rl_lock *lock = must_acquire(client, "{b}x", 600000);
    ts_cut(d, TS_FAR_CLIENTS, ts_host(d, first_primary(d)));
    ts_equal(rl_release(lock), RL_E_NO_QUORUM);
    ts_server *next = change_primary(d, by_move);
    WAIT_UNTIL(!ts_exists(next, "rl:{b}x"));
    assert_true(ts_calls(next, "del") > 0); /* It had the key. */
    rl_client_free(client);
}

static void pending_release_through_a_failover(bool cluster)
{
    check_pending_release(cluster, false);
}

static void pending_release_through_a_move(bool cluster)
{
    check_pending_release(cluster, true);
}

/* ---- As voters of a Redlock majority --------------------------------------------------------------------------------------- */

/* The first voter's primary dies and is replaced, and no call fails. */
static void check_majority(ts_deployment *failing, const char *second_url, const char *third_url)
{
    char urls[3 * sizeof failing->url];
    snprintf(urls, sizeof urls, "%s,%s,%s", failing->url, second_url, third_url);
    vouch_for(failing->url, NULL);
    vouch_for(second_url, NULL);
    vouch_for(third_url, NULL);
    rl_client *client = strict_client(urls, SOON), *other = strict_client(urls, SOON);
    rl_lock *held = must_acquire_renewed(client, "{b}held", RENEWED_TTL_MS);
    ts_await_replicas(failing, first_primary(failing));
    ts_server_kill(first_primary(failing));
    int64_t fence = 0;
    for (int rounds_after = 0; rounds_after < 30; ts_sleep_ms(100)) {
        rl_lock *lock = taken(client, "{b}x", LONG);
        assert_true(rl_lock_fence(lock) > fence);
        fence = rl_lock_fence(lock);
        must_be_refused(other, "{b}held", RENEWED_TTL_MS, 0);
        ts_equal(rl_release(lock), RL_OK);
        rounds_after += ts_primary_at(failing, 0) != first_primary(failing);
    }
    ts_equal(rl_release(held), RL_OK);
    rl_client_free(client);
    rl_client_free(other);
}

static void majority_of_three_services(bool cluster)
{
    ts_deployment *second = start_deployment(cluster, (ts_deployment_options){0});
    ts_deployment *third = start_deployment(cluster, (ts_deployment_options){0});
    check_majority(start_deployment(cluster, (ts_deployment_options){.replicas = 1, .detection_ms = 2000}), second->url,
                   third->url);
}

static void majority_of_mixed_voters(bool cluster)
{
    ts_deployment *other_kind = start_deployment(!cluster, (ts_deployment_options){0});
    const char *plain = ts_server_url(ts_server_start(NULL));
    check_majority(start_deployment(cluster, (ts_deployment_options){.replicas = 1, .detection_ms = 2000}), plain, other_kind->url);
}

/* ---- Limits that apply to each shard ---------------------------------------------------------------------------------------- */

/* The shards are visited in the order of their ids. Each answers in time, but all together take longer than a node timeout. */
static void vouch_on_slow_shards(bool cluster)
{
    enum { STEP_MS = 1500 };
    ts_deployment *d = start_deployment(cluster, (ts_deployment_options){0});
    rl_client *client = strict_client(d->url, 2 * (int64_t)STEP_MS);
    WAIT_UNTIL(rl_client_vouch(client, NULL) == RL_OK);
    for (int i = 0; i < 3; i++) {
        int turn = 0;
        for (int k = 0; k < 3; k++) {
            turn += strcmp(d->members[k].id, d->members[i].id) <= 0;
        }
        if (strcmp(ts_command(d->members[i].server, "CLIENT PAUSE %d WRITE", turn * STEP_MS), "OK") != 0) {
            puts("this server cannot pause writes alone");
            break;
        }
    }
    ts_equal(rl_client_vouch(client, NULL), RL_OK);
    rl_client_free(client);
}

/* R4: the locks of healthy shards, which are due first, do not use up the number of locks that a restarted one gets back at once. */
static void restart_beside_many_locks(bool cluster)
{
    enum { MANY = 16500, TTL_MS = 3600000 };
    ts_deployment *d = start_deployment(cluster, (ts_deployment_options){0});
    ts_server *restarted = d->members[1].server;
    static rl_lock *locks[MANY + 1];
    char name[32], key[40];
    vouch_for(d->url, NULL);
    rl_client *client = strict_up_to(d->url, SOON, 2 * (int64_t)TTL_MS);
    for (int i = 0; i < MANY; i++) {
        snprintf(name, sizeof name, "{b}%d", i);
        locks[i] = must_acquire_renewed(client, name, TTL_MS);
    }
    ts_name_on(d, restarted, "rl:", "n", 0, name);
    snprintf(key, sizeof key, "rl:%s", name);
    locks[MANY] = must_acquire_renewed(client, name, 2 * (int64_t)TTL_MS);
    ts_server_kill(restarted);
    ts_deployment_recover(d);
    WAIT_UNTIL(ts_holds(restarted, key, rl_lock_token(locks[MANY])));
    for (int i = 0; i <= MANY; i++) {
        rl_lock_free(locks[i]);
    }
    rl_client_free(client);
}

/* ---- With a connect callback ----------------------------------------------------------------------------------------------- */

struct dialer {
    const ts_deployment *d;
    const char *source_path; /* NULL, or the unix socket behind the name source.test */
    bool resp3;
    atomic_int mistakes;
    atomic_uint members; /* a mask of those that were dialed */
};

/* Bypasses hiredis, which cannot parse the reply before 1.0. The first '+' starts the reply to PING. */
static void switch_to_resp3(int fd)
{
    static const char commands[] = "HELLO 3\r\nPING\r\n";
    char byte = 0;
    char rest[sizeof "PONG\r\n" - 1];
    (void)send(fd, commands, sizeof commands - 1, MSG_NOSIGNAL);
    while (byte != '+') {
        if (recv(fd, &byte, 1, 0) != 1) {
            return;
        }
    }
    (void)recv(fd, rest, sizeof rest, MSG_WAITALL);
}

/* Knows the data servers' password, and resolves every name to loopback. */
static int dial(const rl_endpoint *to, void *data)
{
    struct dialer *dialer = data;
    bool local = dialer->source_path != NULL && strcmp(to->host, "source.test") == 0;
    redisContext *context = local ? redisConnectUnix(dialer->source_path) : redisConnect("127.0.0.1", (int)to->port);
    for (int i = 0; i < dialer->d->count; i++) {
        if (dialer->d->members[i].port == (int)to->port) {
            dialer->members |= 1U << i;
            dialer->mistakes += dialer->d->members[i].sentinel != to->sentinel || to->node != 0;
        }
    }
    if (!to->sentinel && dialer->d->options.password != NULL && context != NULL && context->err == 0) {
        freeReplyObject(redisCommand(context, "AUTH %s", dialer->d->options.password));
    }
    int fd = rl_hiredis_detach(context);
    if (dialer->resp3 && fd >= 0) {
        switch_to_resp3(fd);
    }
    return fd;
}

static rl_options dialing(struct dialer *dialer)
{
    rl_options options = options_with(SOON, 300);
    options.connect = dial;
    options.connect_data = dialer;
    return options;
}

static void session_cycle_on(struct session *session, ts_server *primary)
{
    for (bool there = false; !there;) { /* an old primary may serve for another second */
        rl_lock *lock = NULL;
        ts_equal(session_acquire(session, "{b}dialed", 2000, PATIENCE_MS, &lock), RL_OK);
        there = ts_holds(primary, "rl:{b}dialed", rl_lock_token(lock));
        (void)session_release(session, lock);
    }
}

/* The URL has no password, and a name that only the callback knows. Its peer shows that the source is local (T8). */
static void connect_callback_through_a_failover(bool cluster)
{
    ts_deployment *d = start_deployment(cluster, (ts_deployment_options){.replicas = 1, .sentinels = 1, .password = "data"});
    static struct dialer dialers[2];
    struct session sessions[2];
    char url[128];
    if (cluster) {
        snprintf(url, sizeof url, "redis+cluster://source.test:%d", d->members[1].port);
    } else {
        snprintf(url, sizeof url, "redis+sentinel://source.test:%d/" TS_SERVICE, ts_member_of(d, ts_sentinel_at(d, 0))->port);
    }
    for (int async = 0; async < 2; async++) {
        rl_options options = dialing(&dialers[async]);
        dialers[async].d = d;
        dialers[async].resp3 = async;
        session_begin(&sessions[async], async);
        ts_equal(session_new(&sessions[async], url, &options), RL_OK);
        session_cycle_on(&sessions[async], first_primary(d));
    }
    ts_server *promoted = change_primary(d, false);
    for (int async = 0; async < 2; async++) {
        session_cycle_on(&sessions[async], promoted);
        assert_true(dialers[async].members & 1U << (ts_member_of(d, promoted) - d->members));
        ts_equal(dialers[async].mistakes, 0);
        session_end(&sessions[async]);
    }
}

/* T8: a source that does not count as local announces a name, which the callback resolves to loopback. */
static void connect_callback_to_a_forbidden_address(bool cluster)
{
    static const char *const args[] = {"--unixsocket", "source.sock", NULL};
    ts_deployment *d = start_deployment(cluster, (ts_deployment_options){.shards = 1, .args = args});
    static struct dialer dialer;
    char path[256], url[128];
    rl_lock *lock = NULL;
    if (strcmp(ts_command(first_primary(d), "CONFIG SET cluster-announce-hostname primary.test"), "OK") != 0) {
        puts("this server cannot announce names");
        return;
    }
    ts_command(first_primary(d), "CONFIG SET cluster-preferred-endpoint-type hostname");
    snprintf(path, sizeof path, "%s/source.sock", ts_server_dir(first_primary(d)));
    snprintf(url, sizeof url, "redis+cluster://source.test:%d", d->members[0].port);
    dialer.d = d;
    dialer.source_path = path;
    rl_options options = dialing(&dialer);
    rl_client *client = client_with(url, &options);
    ts_equal(rl_acquire(client, "job", LONG, 0, &lock), RL_E_NO_QUORUM);
    ts_check(strstr(rl_last_error(), "on this machine the name resolves to a loopback") != NULL, "%s", rl_last_error());
    rl_client_free(client);
}

const struct topology_case feature_cases[] = {
    CASE(connect_callback_through_a_failover, BOTH),
    CASE(connect_callback_to_a_forbidden_address, CLUSTER),
    CASE(holder_and_waiter_through_a_failover, BOTH),
    CASE(holder_and_waiter_through_a_move, CLUSTER),
    CASE(async_renewal_restores_lost_keys, BOTH),
    CASE(leader_through_a_failover, BOTH),
    CASE(leader_through_a_move, CLUSTER),
    CASE(pending_release_through_a_failover, BOTH),
    CASE(pending_release_through_a_move, CLUSTER),
    CASE(majority_of_three_services, SENTINEL),
    CASE(majority_of_mixed_voters, BOTH),
    CASE(vouch_on_slow_shards, CLUSTER),
    CASE(restart_beside_many_locks, CLUSTER),
    CASE(both_apis, SENTINEL | QUICK),
    CASE(both_apis, CLUSTER),
    {0},
};
