/* SPDX-License-Identifier: MIT */
/* test_moved.c - servers that come and go, and names that lead elsewhere: what is needed is tried in time, and no oftener than is good.
 */
#include "real.h"
#include "resolver.h"

#include "hostile.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

/* ---- An imported lock ------------------------------------------------------------------------------------------------------------------ */

/* Its release stays owed, too, although nobody here knows when its lease ends. */
static void an_imported_lock_is_owed_its_release(void **state)
{
    (void)state;
    for (int imported = 0; imported < 2; imported++) {
        ts_proxy *proxy = ts_proxy_to(P1);
        rl_client *first = patient(ts_server_url(P1)), *client = hasty(ts_proxy_url(proxy), 500 * (int64_t)ts_slowness());
        rl_lock *lock = taken(imported ? first : client, "imported", 10 * LONG), *same = lock;
        if (imported) {
            ts_equal(rl_lock_import(client, "imported", strlen("imported"), rl_lock_token(lock), 0, &same), RL_OK);
            rl_lock_free(lock);
            warm_up(client);
        }
        ts_proxy_refuse(proxy, true);
        ts_proxy_reset(proxy);
        ts_equal(rl_release(same), RL_E_NO_QUORUM);
        ts_check(ts_exists(P1, "rl:imported"), "it was released after all");
        ts_proxy_refuse(proxy, false);
        rl_lock *other = NULL;
        ts_equal(take(client, "other", LONG, SOON, NULL, &other), RL_OK);
        ts_equal(rl_release(other), RL_OK);
        ts_check(ts_wait_released(P1, "rl:imported", SOON), "%s: its key is still there", imported ? "imported" : "its own");
        rl_client_free(client);
        rl_client_free(first);
        ts_proxy_stop(proxy);
    }
}

/* ---- No quorum without it ----------------------------------------------------------------------------------------------------------------- */

/* How long single attempts, or one that waits, take until the lock is held. */
static int64_t until_held(rl_client *client, bool waits)
{
    int64_t began = ts_mono_ms();
    rl_lock *lock = NULL;
    while (take(client, "needed", LONG, waits ? SOON : 0, NULL, &lock) != RL_OK) {
        ts_in_time(ts_mono_ms() - began < 4 * SOON * ts_slowness() + ts_held_up_ms(), "no majority although there is one");
        ts_sleep_ms(5);
    }
    int64_t took = ts_mono_ms() - began;
    ts_equal(rl_release(lock), RL_OK);
    return took;
}

/* Cycles of which the third node knows nothing, until it has just been called in vain once more: it is not to be called for a second
 * now, but where it is needed. */
static void away_for(rl_client *client, ts_proxy *third, int64_t ms)
{
    int64_t until = ts_mono_ms() + ms;
    int calls = 0;

    do {
        rl_lock *lock = NULL;
        if (ts_mono_ms() < until)
            calls = ts_proxy_seen(third).connections;
        if (take(client, "needed", LONG, 0, NULL, &lock) == RL_OK)
            ts_equal(rl_release(lock), RL_OK);
        ts_sleep_ms(10);
    } while (ts_proxy_seen(third).connections == calls || ts_mono_ms() < until);
}

/* One node was away, and is back; another stands still, which takes a node timeout to see. The best of a few tries. */
static void one_is_back_and_another_goes(bool waits)
{
    enum { TRIES = 3, AWAY_MS = 1500, TIMEOUT = 250 };
    int64_t best = INT64_MAX;
    char urls[256];

    ts_time_limit(120);
    for (int i = 0; i < TRIES; i++) {
        ts_proxy *third = ts_proxy_to(P3);
        rl_options options = options_with(TIMEOUT * (int64_t)ts_slowness(), 300);
        snprintf(urls, sizeof urls, "%s,%s,%s", ts_server_url(P1), ts_server_url(P2), ts_proxy_url(third));
        rl_client *client = client_with(urls, &options);
        warm_up(client);
        ts_server_kill(P3);
        away_for(client, third, AWAY_MS);
        ts_server_restart(P3);
        ts_server_pause(P2);
        int64_t took = until_held(client, waits);
        printf("held after %lld ms\n", (long long)took);
        best = took < best ? took : best;
        ts_server_resume(P2);
        rl_client_free(client);
        ts_proxy_stop(third);
    }
    ts_in_time(best < (TIMEOUT + 350) * (int64_t)ts_slowness() + ts_held_up_ms(),
               "the node that is back was tried only after %lld ms", (long long)best);
}

static void a_single_attempt_finds_who_is_back(void **state)
{
    (void)state;
    one_is_back_and_another_goes(false);
}

static void a_wait_finds_who_is_back(void **state)
{
    (void)state;
    one_is_back_and_another_goes(true);
}

static void *wait_in_vain(void *client)
{
    rl_lock *lock = NULL;
    int rc = rl_acquire(client, "storm", LONG, LONG, &lock);
    return (void *)(intptr_t)rc;
}

/* However many wait, a node that turns everybody away is called ten times a second at most. */
static void waiters_call_no_more_often(void **state)
{
    (void)state;
    enum { WAITERS = 20, SECONDS = 3 };
    static const ts_step closes[] = {TS_RESET, TS_END};
    ts_hostile *at[3];
    char urls[256];
    pthread_t threads[WAITERS];
    size_t length = 0;
    for (int i = 0; i < 3; i++) {
        at[i] = ts_hostile_start(closes);
        length += (size_t)snprintf(urls + length, sizeof urls - length, "%s%s", i ? "," : "", ts_hostile_url(at[i]));
    }
    rl_client *client = patient(urls);
    int64_t began = ts_mono_ms();
    for (int i = 0; i < WAITERS; i++)
        ts_equal(pthread_create(&threads[i], NULL, wait_in_vain, client), 0);
    ts_sleep_ms(SECONDS * 1000);
    int64_t took = ts_mono_ms() - began;
    int calls[3];
    for (int i = 0; i < 3; i++)
        calls[i] = ts_hostile_connections(at[i]);
    rl_client_stop(client);
    for (int i = 0; i < WAITERS; i++) {
        void *rc;
        ts_equal(pthread_join(threads[i], &rc), 0);
        ts_equal((intptr_t)rc, RL_CANCELED);
    }
    rl_client_free(client);
    printf("%d, %d, %d connections in %lld ms\n", calls[0], calls[1], calls[2], (long long)took);
    for (int i = 0; i < 3; i++) {
        ts_hostile_stop(at[i]);
        ts_check(calls[i] <= took / 100 + 3, "%d connections in %lld ms", calls[i], (long long)took);
    }
}

/* ---- A name that leads elsewhere ---------------------------------------------------------------------------------------------------------------- */

/* The name of the master leads to it again soon after a fail-over: but only a new connection sees that. */
static void a_replica_is_left_for_the_master(void **state)
{
    (void)state;
    char port[16];
    snprintf(port, sizeof port, "%d", ts_server_port(P1));
    const char *args[] = {"--replicaof", "127.0.0.1", port, NULL};
    ts_server *replica = ts_server_start(args);
    ts_proxy *name = ts_proxy_to(replica);
    rl_report *report = new_report();
    rl_client *client = hasty(ts_proxy_url(name), 1000 * (int64_t)ts_slowness());
    rl_lock *lock = NULL;

    ts_time_limit(60);
    while (refused(client, "moved", LONG, 0, report) != RL_E_NO_QUORUM || !strstr(said(report, 0).text, "READONLY"))
        ts_sleep_ms(10);
    for (int i = 0; i < 20; i++) { /* it goes on being asked, and is not called without pause */
        (void)refused(client, "moved", LONG, 0, report);
        ts_sleep_ms(50);
    }
    int calls = ts_proxy_seen(name).connections;
    ts_proxy_target(name, ts_server_port(P1));
    int64_t began = ts_mono_ms();
    while (take(client, "moved", LONG, 0, report, &lock) != RL_OK) {
        ts_in_time(ts_mono_ms() - began < 2 * SOON * ts_slowness() + ts_held_up_ms(), "still %s \"%s\"",
                   rl_strstatus(RL_E_NO_QUORUM), said(report, 0).text);
        ts_sleep_ms(10);
    }
    printf("%d connections to the replica in a second; held %lld ms after the name had moved\n", calls,
           (long long)(ts_mono_ms() - began));
    ts_between(calls, 1, 5);
    ts_equal(rl_release(lock), RL_OK);
    rl_client_free(client);
    rl_report_free(report);
    ts_proxy_stop(name);
    ts_server_stop(replica);
}

/* A client that only renews asks nothing else: it finds the master, too, before its lease ends. */
static void renewals_find_the_master(void **state)
{
    (void)state;
    int64_t ttl = 6000 * (int64_t)ts_slowness();
    char port[16];
    snprintf(port, sizeof port, "%d", ts_server_port(P1));
    const char *args[] = {"--replicaof", "127.0.0.1", port, NULL};
    ts_server *replica = ts_server_start(args);
    ts_proxy *name = ts_proxy_to(P1);
    rl_client *client = hasty(ts_proxy_url(name), 1000 * (int64_t)ts_slowness());
    rl_request request;
    rl_lock *lock = NULL;

    ts_time_limit(60);
    rl_request_init(&request);
    request.name = "renewed";
    request.name_len = strlen(request.name);
    request.ttl_ms = ttl;
    request.wait_ms = SOON;
    request.renew = 1;
    ts_equal(rl_acquire_with(client, &request, NULL, &lock), RL_OK);
    while (!ts_exists(replica, "rl:renewed"))
        ts_sleep_ms(10);
    int calls = ts_proxy_seen(name).connections;
    ts_proxy_target(name, ts_server_port(replica));
    ts_proxy_reset(name);
    while (ts_proxy_seen(name).connections == calls)
        ts_sleep_ms(10);
    ts_proxy_target(name, ts_server_port(P1));
    int64_t least = ttl, left;
    while ((left = rl_lock_remaining_ms(lock)) > 0 && left < ttl * 9 / 10) {
        least = left;
        ts_sleep_ms(10);
    }
    printf("renewed with %lld of %lld ms left\n", (long long)least, (long long)ttl);
    ts_check(left > 0, "lost: reason %d", rl_lock_lost_reason(lock));
    ts_equal(rl_release(lock), RL_OK);
    rl_client_free(client);
    ts_proxy_stop(name);
    ts_server_stop(replica);
}

/* Who accepts on 127.0.0.2, and says nothing. */
static int listen_silently(int port)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons((uint16_t)port)};
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0), on = 1;

    inet_pton(AF_INET, "127.0.0.2", &address.sin_addr);
    ts_check(fd >= 0 && setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) == 0 &&
                 bind(fd, (const struct sockaddr *)&address, sizeof address) == 0 && listen(fd, 64) == 0,
             "no listener on 127.0.0.2:%d: %s", port, strerror(errno));
    return fd;
}

/* A silent address takes half of the time, while another is left; the second time the one that worked comes first. */
static void the_silent_address_of_two(void **state)
{
    (void)state;
    int64_t timeout = 2000 * (int64_t)ts_slowness();
    int fd = listen_silently(ts_server_port(P1));
    char url[64];
    ts_time_limit(60);
    snprintf(url, sizeof url, "redis://p1.two.test:%d", ts_server_port(P1));
    rl_client *client = hasty(url, timeout);

    int64_t began = ts_mono_ms();
    ts_equal(rl_release(taken(client, "silent", LONG)), RL_OK);
    int64_t first = ts_mono_ms() - began;
    ts_sleep_ms(50);
    ts_command(P1, "CLIENT KILL TYPE normal SKIPME yes");
    began = ts_mono_ms();
    ts_equal(rl_release(taken(client, "silent", LONG)), RL_OK);
    int64_t second = ts_mono_ms() - began;
    rl_client_free(client);
    close(fd);
    printf("the first time %lld ms, the second %lld ms\n", (long long)first, (long long)second);
    ts_in_time(second < timeout / 4, "the second time it took %lld ms", (long long)second);
}

/* ---- A server that stands still --------------------------------------------------------------------------------------------------------------- */

/* It is used again as soon as it goes on: what was tried meanwhile does not stand in the way. */
static void a_stopped_server_goes_on(const char *urls, int stopped)
{
    rl_client *client = hasty(urls, 250 * (int64_t)ts_slowness());
    rl_lock *lock = NULL;
    ts_time_limit(60);
    for (int64_t pause = 300; pause <= 2700; pause *= 3) {
        ts_equal(rl_release(taken(client, "stands", LONG)), RL_OK);
        for (int i = 0; i < stopped; i++)
            ts_server_pause(p.at[i]);
        for (int64_t end = ts_mono_ms() + pause * ts_slowness(); ts_mono_ms() < end; ts_sleep_ms(20))
            ts_check(refused(client, "stands", LONG, 0, NULL) != RL_OK, "a lock of nobody");
        for (int i = 0; i < stopped; i++)
            ts_server_resume(p.at[i]);
        int64_t began = ts_mono_ms();
        while (take(client, "stands", LONG, SOON, NULL, &lock) != RL_OK)
            ts_in_time(ts_mono_ms() - began < 4 * SOON * ts_slowness() + ts_held_up_ms(), "never again");
        printf("N = %d: stood still for %lld ms, held %lld ms after that\n", stopped > 1 ? 3 : 1, (long long)pause,
               (long long)(ts_mono_ms() - began));
        ts_in_time(ts_mono_ms() - began < 2000 * (int64_t)ts_slowness() + ts_held_up_ms(), "held only after %lld ms",
                   (long long)(ts_mono_ms() - began));
        ts_equal(rl_release(lock), RL_OK);
        check_gone("rl:stands");
    }
    rl_client_free(client);
}

static void one_stopped_server_goes_on(void **state)
{
    (void)state;
    a_stopped_server_goes_on(ts_server_url(P1), 1);
}

static void two_of_three_stopped_servers_go_on(void **state)
{
    (void)state;
    a_stopped_server_goes_on(p.urls, 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        REAL_TEST(an_imported_lock_is_owed_its_release),
        REAL_TEST(a_single_attempt_finds_who_is_back),
        REAL_TEST(a_wait_finds_who_is_back),
        REAL_TEST(waiters_call_no_more_often),
        REAL_TEST(a_replica_is_left_for_the_master),
        REAL_TEST(renewals_find_the_master),
        REAL_TEST(the_silent_address_of_two),
        REAL_TEST(one_stopped_server_goes_on),
        REAL_TEST(two_of_three_stopped_servers_go_on),
    };
    return REAL_RUN("moved", tests);
}
