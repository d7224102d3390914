/* SPDX-License-Identifier: MIT */
/* test_busy.c - how a client that is never idle treats a server that refuses writes (S11.12, S11.13), in virtual time. */
#include "../servers.h"

enum { TTL = 1000, STEP = 10, MOST_CALLS = 256 };

static const char read_only[] = "-READONLY You can't write against a read only replica.\r\n";
static const char loading[] = "-LOADING Redis is loading the dataset in memory\r\n";
static const char other_canary[] = "v1:0123456789abcdef:run-9:0";

static struct server *const server = &net.servers[0];
static struct rli_op *calls[MOST_CALLS];
static int serial, granted;

static void begin_known(uint32_t trust)
{
    rl_options options = test_options();

    options.trust = trust;
    options.max_ttl_ms = TTL;
    begin_with(1, &options);
    vouch_for_all();
    assert_int_equal(let_go(hold("z", TTL)), RL_OK);
    pass(TTL * MS);
    memset(calls, 0, sizeof calls);
    serial = granted = 0;
}

/* The server has few places for connections, so those that have ended make room. Its next_id counts them all. */
static void forget_closed_connections(void)
{
    int kept = 0;

    for (int i = 0; i < server->conn_count; i++)
        if (server->conns[i].open || server->conns[i].joined)
            server->conns[kept++] = server->conns[i];
    server->conn_count = kept;
}

static void collect_calls(void)
{
    for (int i = 0; i < MOST_CALLS; i++) {
        rl_lock *lock = NULL;

        if (!calls[i] || !is_over(calls[i]))
            continue;
        (void)take(calls[i], &lock);
        calls[i] = NULL;
        granted += lock != NULL;
        if (lock)
            calls[i] = start_release(lock);
    }
}

static void start_call(void)
{
    char name[16];
    int i = 0;

    while (calls[i])
        assert_true(++i < MOST_CALLS);
    (void)snprintf(name, sizeof name, "job%d", serial++);
    calls[i] = start_acquire(name, TTL, 0);
}

/* Each call is sent before the last one's reply is read. */
static void stay_busy(int ms)
{
    for (; ms > 0; ms -= STEP) {
        (void)serve(server);
        fake.now += STEP * MS;
        rli_engine_tick(&net.client->engine, fake.now);
        collect_calls();
        start_call();
        (void)move_up(0);
        (void)move_down(0);
        forget_closed_connections();
        (void)take_wishes(0);
        (void)move_up(0);
    }
}

/* Each call is answered before the next. */
static void call_in_turn(int ms)
{
    for (; ms > 0; ms -= STEP) {
        start_call();
        pass(STEP * MS);
        collect_calls();
        forget_closed_connections();
    }
}

static void finish(void)
{
    for (int round = 0; round < 3; round++) {
        forget_closed_connections();
        pass(TTL * MS);
        collect_calls();
    }
    end();
}

/* ---- Leaving a connection that is never idle ------------------------------------------------- */

static void a_busy_client_leaves_a_refusing_server(void **state)
{
    (void)state;
    for (int trusts_all = 0; trusts_all < 2; trusts_all++) {
        begin_known(trusts_all ? RL_TRUST_ALL : RL_TRUST_AUTO);
        stay_busy(100);
        server->says = read_only;
        stay_busy(240);
        assert_int_equal(server->next_id, 1);
        stay_busy(80);
        assert_int_equal(server->next_id, 2);
        assert_int_equal(server->conn_count, 1);
        finish();
    }
}

static void a_long_node_timeout_does_not_keep_it_there(void **state)
{
    (void)state;
    begin_known(RL_TRUST_ALL);
    net.client->env.terms.node_timeout = 5000 * MS;
    server->says = read_only;
    stay_busy(490);
    assert_int_equal(server->next_id, 1);
    stay_busy(80);
    assert_int_equal(server->next_id, 2);
    finish();
}

/* Behind a proxy, only one of several backends may refuse. */
static void a_server_that_also_grants_is_kept(void **state)
{
    (void)state;
    begin_known(RL_TRUST_AUTO);
    for (int i = 0; i < 10; i++) {
        server->says = read_only;
        stay_busy(100);
        server->says = NULL;
        stay_busy(100);
    }
    assert_int_equal(server->next_id, 1);
    assert_true(granted >= 90);
    finish();
}

/* The connection has outlived its refusal, and is to be closed at an idle moment that never comes. */
static void a_kept_connection_records_a_later_flush(void **state)
{
    (void)state;
    begin_known(RL_TRUST_AUTO);
    server->says = read_only;
    stay_busy(50);
    server->says = NULL;
    stay_busy(100);
    lose_keys(server);
    stay_busy(50);
    granted = 0;
    stay_busy(TTL - 100);
    assert_int_equal(granted, 0);
    stay_busy(200);
    assert_true(granted > 0);
    assert_int_equal(server->next_id, 1);
    finish();
}

static void locks_return_one_grace_period_after_loading(void **state)
{
    (void)state;
    for (int loads_ms = 600; loads_ms < 1500; loads_ms += 100) {
        begin_known(RL_TRUST_AUTO);
        restart(0, false);
        server->says = server->says_of_canary = loading;
        stay_busy(loads_ms);
        server->says = server->says_of_canary = NULL;
        stay_busy(TTL);
        assert_int_equal(granted, 0);
        stay_busy(400);
        assert_true(granted > 0);
        finish();
    }
}

/* ---- Connecting to a replica that has its primary's canary ----------------------------------- */

static void demote(void)
{
    put_key(server, "redlatch-trust", other_canary, sizeof other_canary - 1, 1000000 * MS);
    server->says = server->says_of_enrolment = read_only;
}

static int connections_in(int ms)
{
    int before = server->next_id;

    call_in_turn(ms);
    return server->next_id - before;
}

static void a_replica_gets_a_few_connections_at_once_and_then_two_a_second(void **state)
{
    (void)state;
    begin_known(RL_TRUST_AUTO);
    for (int failover = 0; failover < 2; failover++) {
        demote();
        assert_in_range(connections_in(100), 5, 7);
        assert_in_range(connections_in(5000), 9, 10);
        server->says = server->says_of_enrolment = NULL;
        granted = 0;
        call_in_turn(TTL + 600);
        assert_true(granted > 0);
    }
    finish();
}

/* A blocking client runs no timer between its calls. */
static void the_first_call_after_a_pause_has_a_new_connection(void **state)
{
    (void)state;
    for (int has_timers = 0; has_timers < 2; has_timers++) {
        begin_known(RL_TRUST_AUTO);
        demote();
        call_in_turn(200);
        int before = server->next_id;

        if (has_timers)
            pass(500 * MS);
        else
            fake.now += 500 * MS;
        assert_true(has_timers == (node_of(0)->state == RLI_NODE_OFF));
        rl_request request = {.size = sizeof request, .name = "a", .name_len = 1, .ttl_ms = TTL};
        rl_lock *lock = rli_client_lock(net.client, &request, NULL);
        struct rli_op *op = rli_op_new_acquire(&net.client->engine, lock, &request);
        int ends = 0;

        rli_lock_unref(lock);
        op->owner = &ends;
        op->done = op_done;
        rli_op_start_call(op, fake.now);
        assert_int_equal(node_of(0)->state, RLI_NODE_CONNECTING);
        pass(STEP * MS);
        assert_int_equal(take(op, NULL), RL_E_NO_QUORUM);
        assert_true(server->next_id > before);
        finish();
    }
}

static void a_replica_that_is_promoted_keeps_its_connection(void **state)
{
    (void)state;
    begin_known(RL_TRUST_AUTO);
    demote();
    call_in_turn(200);
    server->says = server->says_of_enrolment = NULL;
    assert_int_equal(connections_in(TTL + 200), 0);
    assert_true(granted > 0);
    finish();
}

static void another_canary_leads_to_a_connection_at_once(void **state)
{
    static const char newer[] = "v1:fedcba9876543210:run-8:0";

    (void)state;
    begin_known(RL_TRUST_AUTO);
    demote();
    call_in_turn(200);
    put_key(server, "redlatch-trust", newer, sizeof newer - 1, 1000000 * MS);
    assert_int_equal(connections_in(3 * STEP), 1);
    finish();
}

static rl_lock *hold_renewed(const char *name, int64_t ttl_ms)
{
    rl_request request = {.size = sizeof request, .name = name, .name_len = strlen(name), .ttl_ms = ttl_ms, .renew = 1};
    rl_lock *lock = rli_client_lock(net.client, &request, NULL);
    struct rli_op *op = start(rli_op_new_acquire(&net.client->engine, lock, &request));

    rli_lock_unref(lock);
    settle();
    assert_int_equal(take(op, &lock), RL_OK);
    rli_keep_start(&net.client->engine.keep, lock, fake.now);
    return lock;
}

/* Their leases end one after another, so for four seconds some holder is always about to stop. */
static void holders_that_must_stop_get_ten_connections_a_second(void **state)
{
    enum { HOLDERS = 10 };
    rl_lock *locks[HOLDERS];

    (void)state;
    begin_known(RL_TRUST_AUTO);
    for (int i = 0; i < HOLDERS; i++)
        locks[i] = hold_renewed((char[]){'k', (char)('0' + i), '\0'}, 3000 + 400 * i);
    demote();
    call_in_turn(1500);
    assert_in_range(connections_in(1000), 1, 3);
    call_in_turn(500);
    assert_in_range(connections_in(3000), 20, 30);
    for (int i = 0; i < HOLDERS; i++)
        drop(locks[i]);
    finish();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_busy_client_leaves_a_refusing_server),
        cmocka_unit_test(a_long_node_timeout_does_not_keep_it_there),
        cmocka_unit_test(a_server_that_also_grants_is_kept),
        cmocka_unit_test(a_kept_connection_records_a_later_flush),
        cmocka_unit_test(locks_return_one_grace_period_after_loading),
        cmocka_unit_test(a_replica_gets_a_few_connections_at_once_and_then_two_a_second),
        cmocka_unit_test(the_first_call_after_a_pause_has_a_new_connection),
        cmocka_unit_test(a_replica_that_is_promoted_keeps_its_connection),
        cmocka_unit_test(another_canary_leads_to_a_connection_at_once),
        cmocka_unit_test(holders_that_must_stop_get_ten_connections_a_second),
    };
    return cmocka_run_group_tests_name("busy", tests, NULL, NULL);
}
