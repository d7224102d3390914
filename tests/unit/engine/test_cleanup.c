/* SPDX-License-Identifier: MIT */
/* test_cleanup.c - which keys the engine must assume that an attempt has left behind (S3.1, S3.4). */
#include "../servers.h"

enum { TTL = 10000 };

static void begin_connected(void)
{
    begin(3);
    assert_int_equal(let_go(hold("warm", TTL)), RL_OK);
}

/* A key on one of three servers keeps others out only if a second server is down. The blocking API then starts its thread. */
static void a_stray_key_blocks_beside_a_failed_server(void **state)
{
    (void)state;
    begin_connected();
    net.servers[0].refuses = true;
    cut(0);
    net.servers[1].deaf = true;
    struct rli_op *op = start_acquire("a", TTL, 0);

    pass(2 * net.client->env.terms.node_timeout);
    assert_true(rli_acquire_op_may_block(op, op->status));
    assert_int_equal(take(op, NULL), RL_E_NO_QUORUM);
    end();
}

/* A write of the same token can be lost before the denial only on another connection of the voter, so the test sets the mark itself. */
static void a_denial_does_not_cover_a_lost_write(void **state)
{
    struct server *third = &net.servers[2];

    (void)state;
    for (int adrift = 0; adrift < 2; adrift++) {
        begin_connected();
        third->says = "-NOPERM No permissions to access a key\r\n";
        third->mute = true;
        rl_lock *lock = hold("a", TTL);

        lock->adrift = adrift ? rli_bit(2) : 0;
        third->mute = false;
        settle();
        assert_int_equal(let_go(lock), RL_OK);
        assert_int_equal(rli_debts_any(&net.client->engine.debts[2]), adrift);
        end();
    }
}

/* S4.17: the first server refuses and the second grants. The third is still connecting, so the attempt is abandoned. The first
 * server does not read the release yet. */
static struct rli_op *abandon_split(int64_t cleanup_timeout_ms)
{
    rl_options options = test_options();

    options.cleanup_timeout_ms = cleanup_timeout_ms;
    begin_with(3, &options);
    net.servers[2].mute = true;
    assert_int_equal(let_go(hold("other", TTL)), RL_OK);
    hold_by_other(&net.servers[0], "a", TTL * MS);
    net.servers[1].deaf = true;
    struct rli_op *op = start_acquire("a", TTL, 0);

    settle();
    net.servers[0].deaf = true;
    net.servers[1].deaf = false;
    settle();
    return op;
}

static void end_with_the_lock(struct rli_op *op)
{
    rl_lock *lock = NULL;

    for (int ms = 0; ms < 1000 && !is_over(op); ms++)
        pass(MS);
    assert_int_equal(take(op, &lock), RL_OK);
    assert_int_equal(let_go(lock), RL_OK);
    end();
}

static const int64_t cleanup_timeouts_ms[] = {0, 10, 250, 5000};

static void a_silent_cleanup_leaves_time_for_the_full_attempt(void **state)
{
    (void)state;
    for (size_t i = 0; i < sizeof cleanup_timeouts_ms / sizeof *cleanup_timeouts_ms; i++) {
        for (int connects_ms = 0; connects_ms <= 150; connects_ms += 50) {
            struct rli_op *op = abandon_split(cleanup_timeouts_ms[i]);

            pass(connects_ms * MS);
            net.servers[2].mute = false;
            end_with_the_lock(op);
        }
    }
}

/* The third server never connects, so the full attempt needs the first, where the rival has let go. */
static void a_late_cleanup_is_awaited_beside_a_dead_host(void **state)
{
    (void)state;
    for (size_t i = 0; i < sizeof cleanup_timeouts_ms / sizeof *cleanup_timeouts_ms; i++) {
        struct rli_op *op = abandon_split(cleanup_timeouts_ms[i]);

        pass(200 * MS);
        lose_keys(&net.servers[0]);
        net.servers[0].deaf = false;
        end_with_the_lock(op);
    }
}

/* The first server keeps its stray key, so the full attempt needs the second, which is late. */
static void a_late_cleanup_is_awaited_beside_a_stray_key(void **state)
{
    (void)state;
    for (size_t i = 0; i < sizeof cleanup_timeouts_ms / sizeof *cleanup_timeouts_ms; i++) {
        struct rli_op *op = abandon_split(cleanup_timeouts_ms[i]);

        net.servers[0].deaf = net.servers[2].mute = false;
        net.servers[1].deaf = true;
        pass(200 * MS);
        net.servers[1].deaf = false;
        end_with_the_lock(op);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_stray_key_blocks_beside_a_failed_server),
        cmocka_unit_test(a_denial_does_not_cover_a_lost_write),
        cmocka_unit_test(a_silent_cleanup_leaves_time_for_the_full_attempt),
        cmocka_unit_test(a_late_cleanup_is_awaited_beside_a_dead_host),
        cmocka_unit_test(a_late_cleanup_is_awaited_beside_a_stray_key),
    };

    return cmocka_run_group_tests_name("cleanup", tests, NULL, NULL);
}
