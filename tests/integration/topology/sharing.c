/* SPDX-License-Identifier: MIT */
/* sharing.c - read locks and permits through a failover and a slot migration, to a server whose clock is a minute ahead or behind. */
#include "common.h"

#define NAME "{b}doc" /* the first primary has it */

enum { SKEW_MS = 60000, TTL_MS = 4000 };
enum mode { WRITER, READER, PERMIT };

static rl_request request_in(enum mode mode, int64_t ttl_ms, int64_t wait_ms)
{
    rl_request request = request_for(NAME, ttl_ms, wait_ms);

    request.shared = mode == READER;
    request.permits = mode == PERMIT ? 2 : 0;
    return request;
}

struct waiter {
    rl_client *client;
    rl_request request;
    pthread_t thread;
    rl_lock *lock;
    atomic_bool done;
};

static void *wait_for_lock(void *arg)
{
    struct waiter *waiter = arg;

    if (rl_acquire_with(waiter->client, &waiter->request, NULL, &waiter->lock) != RL_OK)
        waiter->lock = NULL;
    waiter->done = true;
    return NULL;
}

static void start_waiter(struct waiter *waiter, rl_client *client, rl_request request)
{
    *waiter = (struct waiter){.client = client, .request = request};
    ts_equal(pthread_create(&waiter->thread, NULL, wait_for_lock, waiter), 0);
}

static rl_lock *served(struct waiter *waiter)
{
    ts_equal(pthread_join(waiter->thread, NULL), 0);
    ts_check(waiter->lock, "the waiter got no lock");
    return waiter->lock;
}

/* ---- Failover ---------------------------------------------------------------------------------------------------------------- */

/* Two permits and a reader are held, the first permit without renewal. A replica whose clock is ahead finds all their lines expired.
 * A waiter for a permit, and a writer after it, must each get in only when those in its way have no time left (SG1, SG3, SG6). */
static void fail_over(bool cluster, bool ahead)
{
    int replica = cluster ? 3 : 1;
    ts_deployment *d =
        start_deployment(cluster, (ts_deployment_options){.replicas = 1, .skew_ms = SKEW_MS, .skewed_member = ahead ? replica : 0});
    rl_lock *held[3];
    struct waiter permit, writer;

    vouch_for(d->url, NULL);
    rl_client *holder = strict_up_to(d->url, 400, TTL_MS), *contender = strict_up_to(d->url, 400, TTL_MS);
    for (int i = 0; i < 3; i++) {
        rl_request request = request_in(i < 2 ? PERMIT : READER, TTL_MS, PATIENCE_MS);
        request.renew = 1;
        held[i] = must_acquire_with(holder, request);
    }
    start_waiter(&permit, contender, request_in(PERMIT, TTL_MS, 3L * PATIENCE_MS));
    ts_equal(rl_lock_stop_renewing(held[0]), RL_OK);
    ts_check(ts_failover(d, first_primary(d)) == d->members[replica].server, "another replica was promoted");

    rl_lock *second = served(&permit);
    for (int i = 0; i < 2; i++)
        if (rl_lock_permit(held[i]) == rl_lock_permit(second))
            ts_check(rl_lock_remaining_ms(held[i]) <= 0 && rl_lock_fence(second) > rl_lock_fence(held[i]),
                     "two holders of a permit");
    int64_t highest = rl_lock_fence(second);
    (void)rl_release(second);

    start_waiter(&writer, contender, request_in(WRITER, TTL_MS, 3L * PATIENCE_MS));
    for (int i = 0; i < 3; i++) {
        ts_sleep_ms(200);
        bool written = writer.done;
        ts_check(!written || rl_lock_remaining_ms(held[i]) <= 0, "a writer beside holder %d", i);
        highest = rl_lock_fence(held[i]) > highest ? rl_lock_fence(held[i]) : highest;
        (void)rl_release(held[i]);
    }
    ts_check(rl_lock_fence(served(&writer)) > highest, "the writer's fencing token is not the highest");
    (void)rl_release(writer.lock);
    rl_client_free(holder);
    rl_client_free(contender);
}

static void shared_failover_to_a_clock_ahead(bool cluster)
{
    fail_over(cluster, true);
}

static void shared_failover_to_a_clock_behind(bool cluster)
{
    fail_over(cluster, false);
}

/* ---- Migration --------------------------------------------------------------------------------------------------------------- */

struct search {
    const rl_lock *lock;
    int64_t left_ms;
};

static void note_holder(const rl_node_result *holder, void *user_data)
{
    struct search *search = user_data;

    if (strcmp(holder->holder_token, rl_lock_token(search->lock)) == 0)
        search->left_ms = holder->holder_left_ms;
}

static void check_line(rl_client *client, const rl_lock *lock, int64_t ttl_ms)
{
    struct search search = {.lock = lock};
    uint64_t cursor = 0;

    WAIT_UNTIL(rl_find_holders(client, 0, NAME, strlen(NAME), &cursor, note_holder, &search, NULL) == RL_OK);
    ts_between(search.left_ms, rl_lock_remaining_ms(lock), ttl_ms + ts_held_up_ms());
    ts_check(search.left_ms > 0, "the line has ended");
}

/* The slot moves key by key to a server whose clock is ahead, and back. No grace period covers that, so each line has to keep its
 * remaining time (HL2). Waiters keep waiting, and are woken on the new server. */
static void shared_migration(bool cluster)
{
    ts_deployment *d = start_deployment(cluster, (ts_deployment_options){.skew_ms = SKEW_MS, .skewed_member = 1});
    ts_server *route[] = {first_primary(d), d->members[1].server, first_primary(d)};
    int slot = ts_key_slot("rl:" NAME);
    struct waiter waiter;

    vouch_for(d->url, NULL);
    rl_client *holder = strict_up_to(d->url, 2000, 10L * SKEW_MS), *contender = strict_up_to(d->url, 2000, 10L * SKEW_MS);
    rl_lock *reader = must_acquire_with(holder, request_in(READER, 10L * SKEW_MS, PATIENCE_MS));
    for (int i = 0; i < 2; i++) {
        rl_lock *brief = must_acquire_with(holder, request_in(PERMIT, SKEW_MS - 1000, PATIENCE_MS));
        rl_lock *lasting = must_acquire_with(holder, request_in(PERMIT, 2L * SKEW_MS, PATIENCE_MS));
        int permit = rl_lock_permit(lasting);
        int64_t fence = rl_lock_fence(lasting);
        start_waiter(&waiter, contender, request_in(PERMIT, SKEW_MS, PATIENCE_MS));
        WAIT_UNTIL(ts_exists(route[i], "rl:redlatch-queue:" NAME));
        ts_migration_begin(d, slot, route[i], route[i + 1]);
        ts_migrate_key(d, "rl:" NAME, route[i], route[i + 1]);
        ts_migration_finish(d, slot, route[i], route[i + 1]);
        check_line(holder, brief, SKEW_MS);
        check_line(holder, lasting, 2L * SKEW_MS);
        check_line(holder, reader, 10L * SKEW_MS);
        ts_check(!waiter.done, "a third holder of two permits");
        ts_equal(rl_release(lasting), RL_OK);
        ts_equal(rl_lock_permit(served(&waiter)), permit);
        ts_check(rl_lock_fence(waiter.lock) > fence, "the fencing token has not risen");
        ts_equal(rl_extend(brief, SKEW_MS, NULL), RL_OK);
        ts_equal(rl_release(brief), RL_OK);
        ts_equal(rl_release(waiter.lock), RL_OK);
    }
    ts_equal(rl_release(reader), RL_OK);
    rl_client_free(holder);
    rl_client_free(contender);
}

const struct topology_case sharing_cases[] = {
    CASE(shared_failover_to_a_clock_ahead, SENTINEL | QUICK),
    CASE(shared_failover_to_a_clock_ahead, CLUSTER),
    CASE(shared_failover_to_a_clock_behind, BOTH),
    CASE(shared_migration, CLUSTER | QUICK),
    {0},
};
