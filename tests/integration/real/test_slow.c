/* SPDX-License-Identifier: MIT */
/* test_slow.c - the blocking API with default options, on a server whose replies take longer than the node timeout (S11.9). */
#include "real.h"

enum { DELAY_MS = 400 };

static void check_says_slow(void)
{
    const char *error = rl_last_error();

    ts_check(strstr(error, "the server is slow") && strstr(error, " ms") && strstr(error, "raise node_timeout_ms") &&
                 !strstr(error, "unreachable"),
             "%s", error);
}

static void a_wait_succeeds_and_bounded_calls_say_why_not(void **state)
{
    ts_proxy *proxy = ts_proxy_to(P1);
    rl_client *client = NULL;
    rl_lock *lock = NULL, *other = NULL;

    (void)state;
    ts_proxy_delay(proxy, TS_DOWN, DELAY_MS);
    ts_equal(rl_client_new(ts_proxy_url(proxy), NULL, &client, NULL), RL_OK);
    ts_equal(rl_acquire(client, "try", LONG, 0, &other), RL_E_NO_QUORUM);
    check_says_slow();
    ts_equal(rl_acquire(client, "job", LONG, 60000, &lock), RL_OK);
    ts_check(rl_lock_remaining_ms(lock) <= LONG - LONG / 100 - DELAY_MS, "the lease does not count from sending");
    ts_proxy_delay(proxy, TS_DOWN, 60000); /* However long this process is held up, the reply comes too late. */
    ts_equal(rl_extend(lock, LONG, NULL), RL_E_NO_QUORUM);
    check_says_slow();
    ts_equal(rl_release(lock), RL_E_NO_QUORUM);
    check_says_slow();
    rl_client_free(client);
    ts_proxy_stop(proxy);
}

/* The reply comes after the two node timeouts at which a call would replace the connection. */
static void a_renewal_keeps_its_slow_connection(void **state)
{
    ts_proxy *proxy = ts_proxy_to(P1);
    rl_client *client = NULL;
    rl_lock *lock = NULL;

    (void)state;
    ts_equal(rl_client_new(ts_proxy_url(proxy), NULL, &client, NULL), RL_OK);
    ts_equal(rl_acquire_renewed(client, "job", 10000, 60000, &lock), RL_OK);
    int64_t first_end = ts_mono_ms() + rl_lock_remaining_ms(lock);
    int connections = ts_proxy_seen(proxy).connections;

    ts_proxy_delay(proxy, TS_DOWN, 2L * DELAY_MS);
    while (ts_mono_ms() + rl_lock_remaining_ms(lock) < first_end + 2000) {
        ts_check(rl_lock_remaining_ms(lock) > 0, "the lock is lost");
        ts_sleep_ms(20);
    }
    ts_equal(ts_proxy_seen(proxy).connections, connections);
    rl_lock_free(lock);
    rl_client_free(client);
    ts_proxy_stop(proxy);
}

/* A timeout that was raised to just below the delay no longer adapts. */
static void the_advised_timeout_works(void **state)
{
    static const char before[] = "node_timeout_ms = ";
    ts_proxy *proxy = ts_proxy_to(P1);
    rl_lock *lock = NULL;

    (void)state;
    ts_proxy_delay(proxy, TS_DOWN, DELAY_MS);
    for (int64_t wait_ms = 0; wait_ms <= 3000; wait_ms += 3000) {
        rl_options options = options_with(DELAY_MS - 100, 0);
        rl_client *client = client_with(ts_proxy_url(proxy), &options);

        ts_in_time(rl_acquire(client, "first", 60000, wait_ms, &lock) == RL_E_NO_QUORUM, "the late reply was read in time");
        const char *advice = strstr(rl_last_error(), before);

        ts_check(advice, "%s", rl_last_error());
        options.node_timeout_ms = strtol(advice + strlen(before), NULL, 10);
        rl_client_free(client);
        client = client_with(ts_proxy_url(proxy), &options);
        ts_in_time(rl_acquire(client, "second", 60000, 0, &lock) == RL_OK, "%s", rl_last_error());
        ts_equal(rl_release(lock), RL_OK);
        rl_client_free(client);
    }
    ts_proxy_stop(proxy);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        REAL_TEST(a_wait_succeeds_and_bounded_calls_say_why_not),
        REAL_TEST(the_advised_timeout_works),
        REAL_TEST(a_renewal_keeps_its_slow_connection),
    };

    return REAL_RUN_SPREAD(2, "slow", tests);
}
