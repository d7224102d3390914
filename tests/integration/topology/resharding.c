/* SPDX-License-Identifier: MIT */
/* resharding.c - slots that move, shards that come and go, and each shard's canary (T6, T10, T11). */
#include "common.h"

enum { HOUR_MS = 3600000 }; /* as a ttl: a lock that is granted has met no grace period */

/* ---- Every script on a migrating slot -------------------------------------------------------------------------------------- */

enum place { ON_SOURCE, ON_TARGET, ABSENT, PLACES };
enum { LOCK_KEY, COUNTER_KEY, QUEUE_KEY, KEYS };

struct migration {
    ts_deployment *d;
    rl_client *holder, *other;
    char name[32], partner[32], keys[KEYS][64];
};

static int acquire_both(rl_client *client, const struct migration *m, int64_t wait_ms, rl_lock **ret_lock)
{
    rl_request request = request_for("", HOUR_MS, wait_ms);
    return rl_acquire_all(client, (const char *const[]){m->name, m->partner}, NULL, 2, &request, NULL, ret_lock);
}

/* Each way to take the lock: fenced, plain, from the queue, and with another name. */
static void try_every_acquisition(const struct migration *m, bool is_held)
{
    for (int way = 0; way < 4; way++) {
        rl_request request = request_for(m->name, HOUR_MS, way == 2 ? 50 : 0);
        rl_lock *lock = NULL;
        request.fence = way == 1 ? RL_FENCE_NONE : RL_FENCE_QUORUM;
        int rc = way == 3 ? acquire_both(m->other, m, 0, &lock) : rl_acquire_with(m->other, &request, NULL, &lock);
        ts_check(rc != RL_OK || !is_held, "%s has two holders (way %d)", m->name, way);
        ts_check(rc == RL_OK || rc == RL_BUSY || rc == RL_E_NO_QUORUM, "%s: %s (way %d)", m->name, rl_strstatus(rc), way);
        if (lock != NULL) {
            rl_release(lock);
        }
    }
}

/* A call may be refused while the slot is split, but may not mistake a key on the other side for a missing one. */
static void use_held_lock(const struct migration *m, rl_lock *lock)
{
    char buffer[RL_LEADER_BUFFER];
    rl_leader leader = {.size = sizeof leader};
    size_t len = strlen(m->name);
    int rc = rl_inspect(m->other, m->name, len, NULL);
    ts_check(rc == RL_BUSY || rc == RL_E_NO_QUORUM, "rl_inspect(%s): %s", m->name, rl_strstatus(rc));
    rc = rl_leader_ask(m->other, m->name, len, buffer, &leader, NULL);
    ts_check(rc == RL_OK || rc == RL_E_NO_QUORUM, "rl_leader_ask(%s): %s", m->name, rl_strstatus(rc));
    rc = rl_fenced_set(m->holder, m->name, len, lock, "v", 1, NULL);
    ts_check(rc == RL_OK || rc == RL_E_NO_QUORUM, "rl_fenced_set(%s): %s", m->name, rl_strstatus(rc));
    rc = rl_extend(lock, HOUR_MS, NULL);
    ts_check(rc == RL_OK || rc == RL_E_NO_QUORUM, "rl_extend(%s): %s", m->name, rl_strstatus(rc));
    rc = rl_release(lock);
    ts_check(rc == RL_OK || rc == RL_E_NO_QUORUM, "rl_release(%s): %s", m->name, rl_strstatus(rc));
}

/* A blocking client without a thread sends its pending releases during later calls. */
static bool is_free_again(const struct migration *m)
{
    bool is_free = rl_inspect(m->other, m->name, strlen(m->name), NULL) == RL_OK;
    return rl_inspect(m->holder, m->name, strlen(m->name), NULL) == RL_OK && is_free;
}

static void migrate_with(struct migration *m, const enum place places[KEYS], bool several)
{
    ts_server *source = ts_primary_of(m->d, m->name);
    ts_server *target = m->d->members[(ts_member_of(m->d, source) - m->d->members + 1) % 3].server;
    int slot = ts_key_slot(m->name);
    /* A counter ahead of the clock: the next token is only higher if the counter moves with the slot. */
    int64_t counter = ts_info_int(source, "server_time_usec") + (int64_t)HOUR_MS * 1000;
    ts_command(source, "SET %s %lld", m->keys[COUNTER_KEY], (long long)counter);
    rl_lock *lock = NULL;
    if (places[LOCK_KEY] != ABSENT && several) {
        ts_equal(acquire_both(m->holder, m, PATIENCE_MS, &lock), RL_OK);
    } else if (places[LOCK_KEY] != ABSENT) {
        lock = must_acquire(m->holder, m->name, HOUR_MS);
    }
    int64_t last_fence = places[COUNTER_KEY] == ABSENT ? 0 : lock != NULL ? rl_lock_fence(lock) : counter;
    ts_command(source, "ZADD %s 1 %s", m->keys[QUEUE_KEY], "1 rl:redlatch-wake:0123456789abcdef\n1000");
    for (int key = 0; key < KEYS; key++) {
        if (places[key] == ABSENT) {
            ts_del(source, m->keys[key]);
        }
    }
    ts_migration_begin(m->d, slot, source, target);
    for (int key = 0; key < KEYS; key++) {
        if (places[key] == ON_TARGET) {
            ts_migrate_key(m->d, m->keys[key], source, target);
        }
    }

    try_every_acquisition(m, lock != NULL);
    if (lock != NULL) {
        use_held_lock(m, lock);
    }
    ts_migration_finish(m->d, slot, source, target);
    WAIT_UNTIL(is_free_again(m));
    lock = must_acquire(m->other, m->name, HOUR_MS);
    ts_check(rl_lock_fence(lock) > last_fence, "the fencing token of %s fell", m->name);
    rl_lock_free(lock);
}

static void sweep_placements(bool several)
{
    struct migration m = {.d = start_deployment(true, (ts_deployment_options){0})};
    vouch_for(m.d->url, NULL);
    m.holder = strict_up_to(m.d->url, 150, HOUR_MS);
    m.other = strict_up_to(m.d->url, 150, HOUR_MS);
    for (int i = 0; i < PLACES * PLACES * PLACES; i++) {
        const enum place places[KEYS] = {(enum place)(i % PLACES), (enum place)(i / PLACES % PLACES),
                                         (enum place)(i / PLACES / PLACES)};
        snprintf(m.name, sizeof m.name, "{t%d}a", i);
        snprintf(m.partner, sizeof m.partner, "{t%d}b", i);
        snprintf(m.keys[LOCK_KEY], sizeof m.keys[0], "rl:%s", m.name);
        snprintf(m.keys[COUNTER_KEY], sizeof m.keys[0], "rl:redlatch-fence:%s", m.name);
        snprintf(m.keys[QUEUE_KEY], sizeof m.keys[0], "rl:redlatch-queue:%s", m.name);
        migrate_with(&m, places, several);
    }
    rl_client_free(m.holder);
    rl_client_free(m.other);
}

static void scripts_on_a_migrating_slot(bool cluster)
{
    (void)cluster;
    sweep_placements(false);
}

static void multi_lock_scripts_on_a_migrating_slot(bool cluster)
{
    (void)cluster;
    sweep_placements(true);
}

/* ---- The canary's slot ----------------------------------------------------------------------------------------------------- */

/* Only the names in the slot that is stuck have to wait. */
static void canary_slot_left_migrating(bool cluster)
{
    enum { TTL_MS = 9000 };
    ts_deployment *d = start_deployment(cluster, (ts_deployment_options){0});
    ts_server *source = first_primary(d), *target = d->members[1].server;
    char canary[64], inside_name[64];
    vouch_for(d->url, NULL);
    find_canary(source, canary);
    snprintf(inside_name, sizeof inside_name, "%sx", strchr(canary, '{'));
    rl_client *earlier = strict_up_to(d->url, 500, TTL_MS), *later = strict_up_to(d->url, 500, TTL_MS);
    rl_lock *lock = must_acquire_renewed(earlier, "{b}held", TTL_MS);
    ts_migration_begin(d, ts_key_slot(canary), source, target);
    ts_migrate_key(d, canary, source, target);

    rl_lock_free(must_acquire(earlier, "{b}x", 1000));
    rl_lock_free(must_acquire(later, "{b}y", 1000));
    must_be_refused(later, "{b}held", 1000, 0);
    ts_equal(refused(later, inside_name, 1000, 0, NULL), RL_E_NO_QUORUM);
    uint64_t renewals = renewals_of(earlier);
    WAIT_UNTIL(renewals_of(earlier) > renewals);

    ts_migration_finish(d, ts_key_slot(canary), source, target);
    rl_lock_free(must_acquire(later, inside_name, 1000));
    rl_lock_free(lock);
    rl_client_free(earlier);
    rl_client_free(later);
}

/* T11: a busy client carries the canary's age over to its new key. That takes a second at most, which a busy machine may use up. */
static void canary_slot_moves_under_a_busy_client(bool cluster)
{
    ts_deployment *d = start_deployment(cluster, (ts_deployment_options){0});
    rl_client *client = strict_up_to(d->url, SOON, HOUR_MS);
    int rc = RL_BUSY;
    for (int round = 0; rc != RL_OK; round++) {
        char canary[64];
        vouch_for(d->url, NULL);
        find_canary(first_primary(d), canary);
        int64_t start = ts_pressure_ms();
        cycle(client, "{b}x", HOUR_MS);
        ts_move_slot(d, ts_key_slot(canary), d->members[1].server);
        rc = refused(client, "{b}y", HOUR_MS, 2000, NULL);
        ts_check(rc == RL_OK || (round < 3 && ts_pressure_ms() - start > 500), "after the move: %s", rl_strstatus(rc));
    }
    rl_client_free(client);
}

static void found_nothing(const void *name, size_t length, void *unused)
{
    (void)unused;
    ts_fail("found %.*s", (int)length, (const char *)name);
}

static void found_nobody(const rl_node_result *holder, void *unused)
{
    (void)unused;
    ts_fail("found %s", holder->holder_id);
}

/* T10: each client's first call after the move asks for the canary's old key, which shows no loss of data. */
static void canary_slot_moves_before_an_inspection(bool cluster)
{
    enum { FIND_LOCKS, FIND_HOLDERS, BREAK, ASK_LEADER, INSPECT, CALLS };
    ts_deployment *d = start_deployment(cluster, (ts_deployment_options){0});
    rl_client *clients[CALLS];
    char canary[64], buffer[RL_LEADER_BUFFER];
    rl_leader leader = {.size = sizeof leader};
    uint64_t cursor = 0;
    vouch_for(d->url, NULL);
    find_canary(first_primary(d), canary);
    int64_t newest_began = 0;
    for (int i = 0; i < CALLS; i++) {
        newest_began = ts_mono_ms();
        clients[i] = strict_up_to(d->url, SOON, HOUR_MS);
        cycle(clients[i], "{b}x", HOUR_MS);
    }
    rl_lock *lock = must_acquire(clients[BREAK], "{b}held", HOUR_MS);
    ts_move_slot(d, ts_key_slot(canary), d->members[1].server);

    /* After 750 ms the call also polls (T2). If the poll shows the move first, the canary is not copied, and a grace period is due. */
    int rc = rl_inspect(clients[INSPECT], "{b}x", 4, NULL);
    if (rc == RL_BUSY && ts_mono_ms() - newest_began >= 750)
        vouch_for(d->url, NULL);
    else
        ts_equal(rc, RL_OK);
    do {
        ts_equal(rl_find_locks(clients[FIND_LOCKS], 0, "*x", &cursor, found_nothing, NULL, NULL), RL_OK);
    } while (cursor != 0);
    ts_equal(rl_find_holders(clients[FIND_HOLDERS], 0, "{b}x", 4, &cursor, found_nobody, NULL, NULL), RL_OK);
    ts_equal(rl_break(clients[BREAK], "{b}held", 7, rl_lock_holder_id(lock) ^ 1, NULL), RL_LOST);
    ts_equal(rl_leader_ask(clients[ASK_LEADER], "{b}x", 4, buffer, &leader, NULL), RL_BUSY); /* Nobody leads. */
    rl_lock_free(lock);
    for (int i = 0; i < CALLS; i++) {
        rl_client_free(clients[i]);
    }
}

/* T11: what an idle client once read of the old canary says nothing about a later FLUSHALL. */
static void canary_slot_moves_and_the_shard_is_flushed(bool cluster)
{
    ts_deployment *d = start_deployment(cluster, (ts_deployment_options){0});
    char canary[64];
    vouch_for(d->url, NULL);
    find_canary(first_primary(d), canary);
    rl_client *idle = strict_up_to(d->url, SOON, HOUR_MS), *holder = strict_up_to(d->url, SOON, HOUR_MS);
    cycle(idle, "{b}x", HOUR_MS);
    ts_move_slot(d, ts_key_slot(canary), d->members[1].server);
    vouch_for(d->url, NULL);
    rl_lock *lock = must_acquire(holder, "{b}x", HOUR_MS);
    ts_sleep_ms(1100);
    ts_command(first_primary(d), "FLUSHALL");
    must_be_refused(idle, "{b}x", HOUR_MS, 1500);
    rl_lock_free(lock);
    rl_client_free(idle);
    rl_client_free(holder);
}

/* ---- Shards ---------------------------------------------------------------------------------------------------------------- */

static void shard_added_and_removed(bool cluster)
{
    enum { TTL_MS = 9000 };
    ts_deployment *d = start_deployment(cluster, (ts_deployment_options){0});
    vouch_for(d->url, NULL);
    rl_client *holder = strict_up_to(d->url, 1000, TTL_MS), *other = strict_up_to(d->url, 1000, TTL_MS);
    rl_lock *lock = must_acquire_renewed(holder, "{b}held", TTL_MS);
    for (int i = 0; i < 3; i++) {
        char name[32];
        ts_name_on(d, d->members[i].server, "rl:", "n", 0, name);
        cycle(holder, name, TTL_MS);
        cycle(other, name, TTL_MS);
    }
    int descriptors = ts_fd_count();

    ts_server *added = ts_add_shard(d);
    ts_move_slot(d, ts_key_slot("b"), added);
    must_be_refused(other, "{b}held", TTL_MS, 0);
    cycle(other, "{b}x", TTL_MS);
    assert_true(ts_exists(added, "rl:{b}held"));
    must_be_refused(other, "{b}held", TTL_MS, 0);

    ts_remove_shard(d, added);
    uint64_t renewals = renewals_of(holder);
    WAIT_UNTIL(renewals_of(holder) > renewals + 1 || rl_lock_remaining_ms(lock) <= 0);
    must_be_refused(other, "{b}held", TTL_MS, 0);
    ts_equal(rl_release(lock), RL_OK);
    cycle(other, "{b}held", TTL_MS);
    WAIT_UNTIL(ts_fd_count() <= descriptors);
    rl_client_free(holder);
    rl_client_free(other);
}

/* With the default trust, only that shard has a grace period. */
static void one_shard_restarts_empty(bool cluster)
{
    enum { TTL_MS = 15000 };
    ts_deployment *d = start_deployment(cluster, (ts_deployment_options){0});
    rl_options options = strict_options(SOON);
    options.max_ttl_ms = HOUR_MS;
    options.trust = RL_TRUST_DEFAULT;
    rl_client *holder = client_with(d->url, &options), *other = client_with(d->url, &options);
    char elsewhere[32], canary[64];
    ts_name_on(d, d->members[1].server, "rl:", "n", 0, elsewhere);
    rl_lock *lock = must_acquire_renewed(holder, "{b}held", TTL_MS);
    for (int i = 0; i < 3; i++) {
        find_canary(d->members[i].server, canary);
    }
    ts_server_kill(first_primary(d));
    ts_deployment_recover(d);

    must_be_refused(other, "{b}held", TTL_MS, 0);
    must_be_refused(other, "{b}free", TTL_MS, 1500);
    rl_lock_free(must_acquire(other, elsewhere, HOUR_MS));
    WAIT_UNTIL(ts_holds(first_primary(d), "rl:{b}held", rl_lock_token(lock)));
    uint64_t renewals = renewals_of(holder);
    WAIT_UNTIL(renewals_of(holder) > renewals || rl_lock_remaining_ms(lock) <= 0);
    ts_equal(rl_release(lock), RL_OK);
    rl_client_free(holder);
    rl_client_free(other);
}

static void hash_tag_in_the_prefix(bool cluster)
{
    ts_deployment *d = start_deployment(cluster, (ts_deployment_options){0});
    rl_options options = strict_options(SOON);
    options.prefix = "{b}:";
    vouch_for(d->url, options.prefix);
    rl_client *holder = client_with(d->url, &options), *other = client_with(d->url, &options);
    rl_request request = request_for("", LONG, PATIENCE_MS);
    rl_lock *lock = NULL;
    ts_equal(rl_acquire_all(holder, (const char *const[]){"x", "y"}, NULL, 2, &request, NULL, &lock), RL_OK);
    assert_true(ts_exists(first_primary(d), "{b}:redlatch-trust"));
    ts_equal(ts_dbsize(d->members[1].server) + ts_dbsize(d->members[2].server), 0);

    ts_move_slot(d, ts_key_slot("b"), d->members[2].server);
    must_be_refused(other, "y", LONG, 0);
    WAIT_UNTIL(rl_extend(lock, LONG, NULL) == RL_OK);
    ts_equal(rl_release(lock), RL_OK);
    rl_client_free(other);
    options.max_ttl_ms = 1000; /* Nobody holds a lock any more, so a short grace period will do. */
    other = client_with(d->url, &options);
    rl_lock_free(must_acquire(other, "y", 1000));
    ts_equal(ts_dbsize(first_primary(d)), 0);
    rl_client_free(holder);
    rl_client_free(other);
}

/* The limit that docs/failover.md states: a slot that leaves a shard during its grace period loses that protection. The slots
 * that stay keep it. */
static void slot_leaves_during_a_grace_period(bool cluster)
{
    ts_deployment *d = start_deployment(cluster, (ts_deployment_options){.replicas = 1, .routed = true});
    ts_server *old = first_primary(d), *replica = ts_replica_of(d, old, 0);
    char staying[32];
    ts_name_on(d, old, "rl:", "n", 0, staying);
    vouch_for(d->url, NULL);
    ts_await_replicas(d, old);
    ts_cut(d, ts_host(d, old), ts_host(d, replica));
    rl_client *holder = strict_up_to(d->url, 1000, HOUR_MS), *other = strict_up_to(d->url, 1000, HOUR_MS);
    rl_lock *moving_lock = must_acquire(holder, "{b}x", HOUR_MS), *staying_lock = must_acquire(holder, staying, HOUR_MS);
    ts_failover_begin(d, old, "FORCE");
    ts_await_new_primary(d, old, 0);
    ts_server_kill(old);
    must_be_refused(other, "{b}x", HOUR_MS, 1500);

    ts_move_slot(d, ts_key_slot("b"), d->members[1].server);
    must_be_refused(other, staying, HOUR_MS, 500);
    printf("in the slot that moved: %s\n", rl_strstatus(refused(other, "{b}x", HOUR_MS, 1500, NULL)));
    rl_lock_free(moving_lock);
    rl_lock_free(staying_lock);
    rl_client_free(holder);
    rl_client_free(other);
}

const struct topology_case resharding_cases[] = {
    CASE(scripts_on_a_migrating_slot, CLUSTER),
    CASE(multi_lock_scripts_on_a_migrating_slot, CLUSTER),
    CASE(shard_added_and_removed, CLUSTER),
    CASE(one_shard_restarts_empty, CLUSTER),
    CASE(canary_slot_left_migrating, CLUSTER),
    CASE(canary_slot_moves_under_a_busy_client, CLUSTER),
    CASE(canary_slot_moves_before_an_inspection, CLUSTER | QUICK),
    CASE(canary_slot_moves_and_the_shard_is_flushed, CLUSTER | QUICK),
    CASE(hash_tag_in_the_prefix, CLUSTER),
    CASE(slot_leaves_during_a_grace_period, CLUSTER),
    {0},
};
