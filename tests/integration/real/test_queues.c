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
static _Atomic int64_t served_at_ms;

static int acquire(rl_client *client, size_t count, rl_lock **ret)
{
    static const char *const names[] = {"job", "another"};
    int64_t ttl_ms = (int64_t)LONG * ts_slowness();
    rl_request request;

    if (count == 1)
        return rl_acquire(client, "job", ttl_ms, ttl_ms / 2, ret);
    rl_request_init(&request);
    request.ttl_ms = ttl_ms;
    request.wait_ms = ttl_ms / 2;
    return rl_acquire_all(client, names, NULL, count, &request, NULL, ret);
}

/* A waiter for several names can lose every turn to those of other queues (S4.14), and a slow machine may not serve them all within its
 * wait. It then asks again, but only if the lock is still changing hands. */
static bool await_turn(const struct party *party, rl_lock **ret)
{
    int rc;

    do
        rc = acquire(party->client, party->names, ret);
    while ((rc == RL_BUSY || rc == RL_E_NO_QUORUM) && party->names > 1 && ts_mono_ms() - served_at_ms < SOON);
    if (rc != RL_OK)
        (void)fprintf(stderr, "ERROR: a waiter gave up after %d turns in all: %s\n", (int)served, rl_last_error());
    return rc == RL_OK;
}

static void *take_turns(void *arg)
{
    struct party *party = arg;
    rl_lock *lock;

    for (int i = 0; i < TURNS && await_turn(party, &lock); i++) {
        served_at_ms = ts_mono_ms();
        overlaps += ++holders != 1;
        ts_sleep_ms(1);
        holders--;
        served += rl_release(lock) == RL_OK;
    }
    return NULL;
}

/* A client whose user may queue on that server only. */
static rl_client *queueing_on(int server, enum rl_fence fence)
{
    char urls[256];
    rl_options options = options_with(SOON, SOON);

    for (int i = 0, length = 0; i < 3; i++) {
        ts_command(p.at[i], "ACL SETUSER on-%d on >pw ~* &* +@all %s", server, i == server ? "+zrank" : "-zrank");
        length += snprintf(urls + length, sizeof urls - (size_t)length, "%sredis://on-%d:pw@127.0.0.1:%d", i ? "," : "", server,
                           ts_server_port(p.at[i]));
    }
    options.fence = fence;
    options.check_ms = options.reserve_ms = 20 * LONG; /* nothing ends by itself */
    return client_with(urls, &options);
}

/* Each party has its queue on another server, so a release reserves the lock for three waiters. */
static void all_are_served(enum rl_fence fence, size_t names)
{
    static struct party parties[3];
    rl_client *holder = queueing_on(0, fence);
    rl_lock *lock = taken_everywhere(holder, "job", 3);
    int queues = 0;

    served = 0;
    for (int i = 0; i < 3; i++) {
        parties[i] = (struct party){.client = queueing_on(i, fence), .names = names};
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

/* These do not insist: a turn of theirs ends when only reservations are in the way. */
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
    ts_check(ts_wait_released(p.at[home], "{rl:job}:queue", SOON), "a place is left");
}

/* ---- Single waiters, with the default reserve_ms and check_ms ------------------------------------------------ */

struct waiter {
    pthread_t thread;
    rl_client *client;
    int64_t wait_ms, ended_ms;
    int rc;
};

static void *wait_once(void *arg)
{
    struct waiter *w = arg;
    rl_lock *lock;

    w->rc = rl_acquire(w->client, "job", LONG, w->wait_ms, &lock);
    w->ended_ms = ts_mono_ms();
    if (w->rc == RL_OK)
        (void)rl_release(lock);
    return NULL;
}

static void waiter_start(struct waiter *w, const char *urls, int64_t wait_ms)
{
    rl_options options = options_with(500, 300);

    options.reserve_ms = 1000;
    *w = (struct waiter){.client = client_with(urls, &options), .wait_ms = wait_ms};
    (void)!rl_client_check(w->client, NULL);
    ts_equal(pthread_create(&w->thread, NULL, wait_once, w), 0);
}

/* Returns when it got the lock. */
static int64_t waiter_join(struct waiter *w)
{
    pthread_join(w->thread, NULL);
    rl_client_free(w->client);
    ts_equal(w->rc, RL_OK);
    return w->ended_ms;
}

/* The server on which so many wait. */
static int await_queue(int64_t length)
{
    int server = 0;

    for (int64_t end = ts_mono_ms() + SOON; ts_command_int(p.at[server], "ZCARD {rl:job}:queue") != length; ts_sleep_ms(1)) {
        ts_check(!ts_is_past(end), "no queue of %d", (int)length);
        server = (server + 1) % 3;
    }
    return server;
}

/* Where the waiters of "job" queue. */
static int queue_server(void)
{
    struct waiter w;

    for (int i = 0; i < 3; i++)
        hold(p.at[i], "rl:job", 0);
    waiter_start(&w, p.urls, LONG);
    int server = await_queue(1);
    rl_client_stop(w.client);
    pthread_join(w.thread, NULL);
    rl_client_free(w.client);
    for (int i = 0; i < 3; i++)
        ts_del(p.at[i], "rl:job");
    return server;
}

/* S4.13: neither the order of the URLs nor the addresses in them matter. */
static void all_choose_the_same_server(void **state)
{
    struct waiter w[3];
    struct net net;
    char turned[256];

    (void)state;
    net_start(&net);
    snprintf(turned, sizeof turned, "%s,%s,%s", ts_server_url(P2), ts_server_url(P3), ts_server_url(P1));
    rl_client *holder = patient(p.urls);
    rl_lock *lock = taken_everywhere(holder, "job", 3);
    waiter_start(&w[0], p.urls, LONG);
    waiter_start(&w[1], turned, LONG);
    waiter_start(&w[2], net.urls, LONG);
    await_queue(3);
    ts_equal(rl_release(lock), RL_OK);
    for (int i = 0; i < 3; i++)
        waiter_join(&w[i]);
    rl_client_free(holder);
    net_stop(&net);
}

/* S4.13: both waits end before check_ms, and the second waiter is not the one that watches the holder. */
static void the_queues_server_hangs(void **state)
{
    struct waiter w[2];
    int server = 0;

    (void)state;
    rl_client *holder = hasty(p.urls, 1000);
    rl_lock *lock = taken_everywhere(holder, "job", 3);
    for (int i = 0; i < 2; i++) {
        waiter_start(&w[i], p.urls, 4000);
        server = await_queue(i + 1);
    }
    ts_server_pause(p.at[server]);
    ts_equal(rl_release(lock), RL_OK);
    for (int i = 0; i < 2; i++)
        waiter_join(&w[i]);
    ts_server_resume(p.at[server]);
    rl_client_free(holder);
}

/* S4.13: the queue's server keeps a key for long, with the holder's token or another, while the lease on the others ends. */
static void the_quorums_lease_counts(void **state)
{
    enum { LEASE = 900 }; /* just after one of the first waiter's own looks */
    int server = queue_server();
    struct waiter w;

    (void)state;
    for (int same = 0; same < 2; same++) {
        int64_t began = ts_mono_ms();
        for (int i = 0; i < 3; i++)
            ts_set_px(p.at[i], "rl:job", i == server && !same ? "stale" : foreign, i == server ? LONG : LEASE);
        waiter_start(&w, p.urls, LONG);
        ts_took(waiter_join(&w) - began, LEASE - 10, LEASE + slack());
    }
}

/* S4.13: a client finds out once, and not with each acquisition, that the queue's server has a stale key. */
static void a_stale_key_is_remembered(void **state)
{
    int server = queue_server();
    rl_client *client = patient(p.urls);
    rl_lock *lock;

    (void)state;
    warm_up(client);
    for (int i = 0; i < 3; i++)
        hold(p.at[i], "rl:job", i == server ? LONG : 100);
    for (int i = 0; i < 20; i++) {
        ts_equal(rl_acquire(client, "job", LONG, LONG, &lock), RL_OK);
        ts_equal(rl_release(lock), RL_OK);
    }
    ts_between(ts_calls(p.at[server], "zadd"), 0, 3);
    rl_client_free(client);
}

static int64_t all_scripts(void)
{
    return releases(P1) + releases(P2) + releases(P3);
}

/* S4.13: a waiter whose turn it is on a server without the holder's key goes where the release will wake it, and does not poll. */
static void waiters_follow_the_holder(void **state)
{
    int server = queue_server();
    struct waiter w[2];
    rl_client *holder = patient(p.urls);

    (void)state;
    rl_lock *lock = taken_everywhere(holder, "job", 3);
    ts_del(p.at[server], "rl:job");
    for (int i = 0; i < 2; i++)
        waiter_start(&w[i], p.urls, LONG);
    ts_check(await_queue(2) != server, "they wait where the holder is not");
    int64_t scripts = all_scripts(), began = ts_mono_ms();
    ts_sleep_ms(1000);
    scripts = all_scripts() - scripts;
    ts_between(scripts * 1000 / (ts_mono_ms() - began), 0, 49);
    ts_equal(rl_release(lock), RL_OK);
    for (int i = 0; i < 2; i++)
        waiter_join(&w[i]);
    rl_client_free(holder);
}

/* S4.15: thousands of dead waiters, some of which polled, and a client that hears every channel. The holder releases, or dies with them. */
static void dead_waiters_delay_nobody(void **state)
{
    static const char bury[] = "for i = 1, 5000 do redis.call('ZADD', KEYS[1], i, "
                               "i .. ' rl:redlatch-wake:dead\\n1000' .. (i % 100 == 0 and ' @1' or '')) end";
    enum { LEASE = 400 };
    rl_client *holder = patient(ts_server_url(P1));
    ts_conn *monitor = ts_conn_tcp(ts_server_port(P1));
    redisReply *reply;
    struct waiter w;

    (void)state;
    assert_true(ts_conn_command(monitor, "PSUBSCRIBE *"));
    ts_equal(ts_conn_read(monitor, SOON, &reply), TS_CONN_REPLY);
    freeReplyObject(reply);
    for (int dies = 0; dies < 2; dies++) {
        rl_lock *lock = taken(holder, "job", dies ? LEASE : LONG);
        int64_t free_at = ts_mono_ms() + LEASE;
        waiter_start(&w, ts_server_url(P1), LONG);
        (void)ts_wait_present(P1, "{rl:job}:queue", dies ? LEASE : SOON);
        ts_command(P1, "EVAL %s 1 {rl:job}:queue", bury);
        if (dies) {
            rl_lock_free(lock);
        } else {
            free_at = ts_mono_ms();
            ts_equal(rl_release(lock), RL_OK);
        }
        ts_took(waiter_join(&w) - free_at, -LEASE, 500 + ts_held_up_ms());
    }
    ts_conn_close(monitor);
    rl_client_free(holder);
}

/* S4.15: waiters that poll count as alive for a while after their last poll, so the lock is reserved for them. */
static void nor_do_pollers_that_have_just_died(void **state)
{
    static const char pollers[] = "local time = redis.call('TIME') redis.call('ZREMRANGEBYSCORE', KEYS[1], 1, 3) for i = 1, 3 do "
                                  "redis.call('ZADD', KEYS[1], i, string.format('%d rl:redlatch-wake:dead\\n1000 @%.0f', i, "
                                  "time[1] * 1000000 + time[2] + i * ARGV[1] * 1000)) end";
    rl_client *holder = patient(ts_server_url(P1));
    rl_lock *lock = taken(holder, "job", LONG);
    struct waiter w;

    (void)state;
    ts_command(P1, "EVAL %s 1 {rl:job}:queue %d", pollers, LONG);
    waiter_start(&w, ts_server_url(P1), LONG);
    await_queue(4);
    ts_command(P1, "EVAL %s 1 {rl:job}:queue 100", pollers); /* their last polls */
    int64_t free_at = ts_mono_ms();
    ts_equal(rl_release(lock), RL_OK);
    ts_took(waiter_join(&w) - free_at, 0, 500 + ts_held_up_ms());
    rl_client_free(holder);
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
        REAL_TEST(all_choose_the_same_server),
        REAL_TEST(the_queues_server_hangs),
        REAL_TEST(the_quorums_lease_counts),
        REAL_TEST(a_stale_key_is_remembered),
        REAL_TEST(waiters_follow_the_holder),
        REAL_TEST(dead_waiters_delay_nobody),
        REAL_TEST(nor_do_pollers_that_have_just_died),
        REAL_TEST(who_gives_up_hears_who_holds),
        REAL_TEST(who_reaches_no_quorum_does_not_queue),
    };
    return REAL_RUN_SPREAD(3, "queues", tests);
}
