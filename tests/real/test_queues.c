/* SPDX-License-Identifier: MIT */
/* test_queues.c - one lock with queues on several servers, because its clients list the URLs in different orders. A release reserves it for another
 * waiter on each server. That may cost them their order, but not the lock (S4.10). */
#include "real.h"

#include <stdatomic.h>

enum { THREADS = 3 /* of a client */, TURNS = 10 /* of a thread */ };

struct party {
    rl_client *client;
    size_t names;
    pthread_t threads[THREADS];
};

static atomic_int holders, overlaps, served;

static int acquire(rl_client *client, size_t count, rl_lock **ret)
{
    static const char *const names[] = {"job", "another"};
    rl_request request;

    if (count == 1)
        return rl_acquire(client, "job", LONG, LONG / 2, ret);
    rl_request_init(&request);
    request.ttl_ms = LONG;
    request.wait_ms = LONG / 2;
    return rl_acquire_all(client, names, NULL, count, &request, NULL, ret);
}

static void *take_turns(void *arg)
{
    struct party *party = arg;
    rl_lock *lock;

    for (int i = 0; i < TURNS && acquire(party->client, party->names, &lock) == RL_OK; i++) {
        overlaps += ++holders != 1;
        ts_sleep_ms(1);
        holders--;
        served += rl_release(lock) == RL_OK;
    }
    return NULL;
}

static rl_client *beginning_with(int first, enum rl_fence fence)
{
    char urls[256];
    rl_options options = options_with(SOON, SOON);

    snprintf(urls, sizeof urls, "%s,%s,%s", ts_server_url(p.at[first]), ts_server_url(p.at[(first + 1) % 3]),
             ts_server_url(p.at[(first + 2) % 3]));
    options.fence = fence;
    options.check_ms = options.reserve_ms = 20 * LONG; /* nothing ends by itself */
    return client_with(urls, &options);
}

/* The lock on all servers, so that whoever comes has to queue. */
static rl_lock *held_everywhere(rl_client *client)
{
    ts_equal(rl_client_check(client, NULL), RL_OK);
    rl_lock *lock = taken(client, "job", LONG);
    for (int i = 0; i < 3; i++)
        ts_check(ts_wait_present(p.at[i], "rl:job", SOON), "no holder on P%d", i + 1);
    return lock;
}

static void all_are_served(enum rl_fence fence, size_t names)
{
    static struct party parties[3];
    rl_client *holder = beginning_with(0, fence);
    rl_lock *lock = held_everywhere(holder);
    int queues = 0;

    served = 0;
    for (int i = 0; i < 3; i++) {
        parties[i] = (struct party){.client = beginning_with(i, fence), .names = names};
        for (int k = 0; k < THREADS; k++)
            ts_equal(pthread_create(&parties[i].threads[k], NULL, take_turns, &parties[i]), 0);
    }
    for (int i = 0; i < 3; i++)
        queues += ts_wait_present(p.at[i], "{rl:job}:queue", SOON);
    ts_equal(rl_release(lock), RL_OK);
    for (int i = 0; i < 3; i++) {
        for (int k = 0; k < THREADS; k++)
            pthread_join(parties[i].threads[k], NULL);
        rl_client_free(parties[i].client);
    }
    rl_client_free(holder);
    ts_equal(queues, 3);
    ts_equal(overlaps, 0);
    ts_equal(served, 3 * THREADS * TURNS);
}

static void waiters_get_on(void **state)
{
    (void)state;
    all_are_served(RL_FENCE_NONE, 1);
}

static void with_a_fence(void **state)
{
    (void)state;
    all_are_served(RL_FENCE_QUORUM, 1);
}

static void with_several_names(void **state)
{
    (void)state;
    all_are_served(RL_FENCE_NONE, 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        REAL_TEST(waiters_get_on),
        REAL_TEST(with_a_fence),
        REAL_TEST(with_several_names),
    };
    return REAL_RUN("queues", tests);
}
