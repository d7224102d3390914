/* SPDX-License-Identifier: MIT */
/* test_queues.c - waiters that see their servers differently. That may cost them their order, but a free lock is still taken (S4.5). */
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

/* Each order of the URLs has its queue on another server, so a release reserves the lock for three waiters. */
static void all_are_served(enum rl_fence fence, size_t names)
{
    static struct party parties[3];
    rl_client *holder = beginning_with(0, fence);
    rl_lock *lock = taken_everywhere(holder, "job", 3);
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

/* These do not insist: a turn of theirs ends with its first try. */
static void with_several_names(void **state)
{
    (void)state;
    all_are_served(RL_FENCE_NONE, 2);
}

/* S4.10: the holder's release does not reach the server with the queue. */
static void a_key_is_left_at_the_queue(void **state)
{
    (void)state;
    rl_options options = options_with(SOON, SOON);
    options.check_ms = 50;
    struct party party = {.client = client_with(p.urls, &options), .names = 1};
    int home = 0;

    served = 0;
    for (int i = 0; i < 3; i++)
        hold(p.at[i], "rl:job", 0);
    ts_equal(pthread_create(party.threads, NULL, take_turns, &party), 0);
    for (int64_t end = ts_mono_ms() + SOON; !ts_wait_present(p.at[home], "{rl:job}:queue", 10); home = (home + 1) % 3)
        ts_check(!ts_is_past(end), "it does not queue");
    ts_del(p.at[(home + 1) % 3], "rl:job");
    ts_del(p.at[(home + 2) % 3], "rl:job");
    pthread_join(party.threads[0], NULL);
    rl_client_free(party.client);
    ts_equal(served, TURNS);
    ts_check(ts_holds(p.at[home], "rl:job", foreign), "the other's key was touched");
    ts_check(ts_wait_absent(p.at[home], "{rl:job}:queue", SOON), "a place is left");
}

/* S11.8: the last look ends in a vote, which names nobody. */
static void who_gives_up_hears_who_holds(void **state)
{
    (void)state;
    rl_client *client = patient(p.urls);
    rl_lock *lock = taken_everywhere(client, "job", 3);
    rl_report *report = new_report();
    bool named = false;

    ts_equal(refused(client, "job", LONG, 100, report), RL_BUSY);
    for (int i = 0; i < 3; i++)
        named |= said(report, i).holder_left_ms > 0;
    assert_true(named);
    ts_equal(rl_release(lock), RL_OK);
    rl_report_free(report);
    rl_client_free(client);
}

/* S4.11: each of its turns would keep those out who can win, and it would come back as the oldest. */
static void who_reaches_no_quorum_does_not_queue(void **state)
{
    (void)state;
    rl_client *client = patient(p.urls);

    hold(P1, "rl:job", 0);
    ts_server_kill(P2);
    ts_server_kill(P3);
    for (int i = 0; i < 3; i++) { /* it learns that they are away, and that another wants the lock */
        ts_check(refused(client, "job", LONG, 0, NULL) != RL_OK, "granted");
        ts_equal(rl_client_check(client, NULL), RL_E_NO_QUORUM);
    }
    int64_t places = ts_calls(P1, "zadd");
    ts_check(refused(client, "job", LONG, 200, NULL) != RL_OK, "granted");
    rl_client_free(client);
    ts_equal(ts_calls(P1, "zadd"), places);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        REAL_TEST(waiters_get_on),
        REAL_TEST(with_a_fence),
        REAL_TEST(with_several_names),
        REAL_TEST(a_key_is_left_at_the_queue),
        REAL_TEST(who_gives_up_hears_who_holds),
        REAL_TEST(who_reaches_no_quorum_does_not_queue),
    };
    return REAL_RUN("queues", tests);
}
