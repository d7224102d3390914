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

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_stray_key_blocks_beside_a_failed_server),
        cmocka_unit_test(a_denial_does_not_cover_a_lost_write),
    };

    return cmocka_run_group_tests_name("cleanup", tests, NULL, NULL);
}
