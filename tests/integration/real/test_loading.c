/* SPDX-License-Identifier: MIT */
/* test_loading.c - S2.5: a connection loads a script once, ahead of its first call. A call that met NOSCRIPT instead would take
 * another round trip, and later requests could overtake it. */
#include "real.h"

static void forget_scripts(ts_server *server)
{
    ts_ok(server, "SCRIPT FLUSH");
    ts_ok(server, "CONFIG RESETSTAT");
}

static rl_lock *read_lock(rl_client *client, const char *name)
{
    rl_request request;
    rl_lock *lock = NULL;

    rl_request_init(&request);
    request.name = name;
    request.name_len = strlen(name);
    request.ttl_ms = LONG;
    request.shared = 1;
    ts_equal(rl_acquire_with(client, &request, NULL, &lock), RL_OK);
    return lock;
}

static void use_many_scripts(rl_client *client)
{
    rl_request request;
    rl_lock *lock = taken(client, "job", LONG);

    ts_equal(rl_fenced_set(client, "data", strlen("data"), lock, "x", 1, NULL), RL_OK);
    ts_equal(rl_extend(lock, LONG, NULL), RL_OK);
    ts_equal(rl_release(lock), RL_OK);
    ts_equal(rl_release(read_lock(client, "job")), RL_OK);
    rl_request_init(&request);
    request.ttl_ms = LONG;
    ts_equal(rl_acquire_all(client, (const char *[]){"a", "b"}, NULL, 2, &request, NULL, &lock), RL_OK);
    ts_equal(rl_release(lock), RL_OK);
}

static void each_script_is_loaded_once(void **)
{
    rl_options options = options_with(SOON, SOON);

    options.fence = RL_FENCE_QUORUM;
    forget_scripts(P1);
    rl_client *client = client_with(ts_server_url(P1), &options);

    use_many_scripts(client);
    int64_t loads = ts_calls(P1, "script|load");

    use_many_scripts(client);
    ts_equal(ts_calls(P1, "script|load"), loads);
    assert_null(ts_info(P1, "errorstat_NOSCRIPT"));
    rl_client_free(client);
}

static bool is_topped_up(void *lock)
{
    ts_equal(rl_extend(lock, LONG, NULL), RL_OK);
    return ts_exists(P3, "rl:job");
}

static void a_reader_tops_up_a_server_that_has_lost_its_scripts(void **)
{
    rl_client *client = patient(p.urls);

    warm_up(client);
    rl_lock *lock = read_lock(client, "job");

    ts_await_key(&p, "rl:job", true);
    ts_ok(P3, "CLIENT KILL TYPE normal SKIPME yes");
    ts_ok(P3, "CLIENT KILL TYPE pubsub"); /* The check may have made it a subscriber. */
    ts_del(P3, "rl:job");
    forget_scripts(P3);
    assert_true(ts_eventually(SOON, is_topped_up, lock));
    assert_null(ts_info(P3, "errorstat_NOSCRIPT"));
    ts_equal(rl_release(lock), RL_OK);
    rl_client_free(client);
}

/* Without SCRIPT LOAD, the first read lock brings the text, so that those behind it need not be sent twice. */
static void a_connection_that_cannot_load_sends_the_long_script_once(void **)
{
    for (uint32_t as_proxy = 0; as_proxy < 2; as_proxy++) {
        ts_proxy *proxy = ts_proxy_to(P1);
        rl_options options = options_with(SOON, SOON);

        options.proxy = as_proxy;
        ts_proxy_answer(proxy, "SCRIPT LOAD", -1, "-NOPERM this user has no permissions\r\n");
        rl_client *client = client_with(ts_proxy_url(proxy), &options);

        ts_equal(rl_release(taken(client, "job", LONG)), RL_OK);
        forget_scripts(P1);
        rl_lock *first = read_lock(client, "job");

        ts_equal(ts_calls(P1, "evalsha"), 0);
        ts_equal(rl_release(read_lock(client, "job")), RL_OK);
        ts_equal(rl_release(first), RL_OK);
        ts_equal(ts_calls(P1, "evalsha"), 3);
        ts_equal(ts_proxy_requests(proxy, "SCRIPT LOAD"), as_proxy ? 0 : 2);
        rl_client_free(client);
        ts_proxy_stop(proxy);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        REAL_TEST(each_script_is_loaded_once),
        REAL_TEST(a_reader_tops_up_a_server_that_has_lost_its_scripts),
        REAL_TEST(a_connection_that_cannot_load_sends_the_long_script_once),
    };
    return REAL_RUN("loading", tests);
}
