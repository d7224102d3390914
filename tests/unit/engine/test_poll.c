/* SPDX-License-Identifier: MIT */
/* test_poll.c - what the engine is told of a request that has waited in vain for the Sentinels to name a primary. */
#include "../servers.h"

#include "discovery/discovery.h"

static const struct rli_sink *engine_sink;
static int lost_errno;

static void note_loss(struct rli_request *request, const struct rli_answer *why, rli_instant now)
{
    if (request->creates)
        lost_errno = why->sys_errno;
    engine_sink->lost(request, why, now);
}

/* The test is the driver of this client's only Sentinel, and returns its node. */
static struct rli_node *begin_with_sentinel(void)
{
    static struct rli_sink spy;
    rl_options options = test_options();
    size_t at;

    fake_begin();
    memset(&net, 0, sizeof net);
    net.client = fake_calloc(sizeof *net.client);
    assert_int_equal(rli_client_init(net.client, "redis+sentinel://10.0.0.1/service", &options, &at), RL_OK);
    engine_sink = net.client->engine.servers.sink;
    spy = *engine_sink;
    spy.lost = note_loss;
    net.client->engine.servers.sink = &spy;
    return ((struct rli_discovery *)net.client->engine.voters[0].state)->sources.first->node;
}

/* An acquisition keeps its verdict RL_BUSY only if the attempt that its deadline has cut short fails with ETIMEDOUT (S4.2). */
static void a_timeout_is_not_blamed_on_an_earlier_poll(void **state)
{
    (void)state;
    struct rli_node *sentinel = begin_with_sentinel();
    struct rli_op *op = start_acquire("a", 10000, 0);

    rli_node_failed(sentinel, ECONNREFUSED, fake.now);
    pass(0);
    assert_int_equal(take(op, NULL), RL_E_NO_QUORUM);
    assert_int_equal(lost_errno, ECONNREFUSED);

    pass(40 * MS);
    op = start_acquire("a", 10000, 0); /* The next poll starts later, gets no answer, and so outlasts this attempt. */
    pass(250 * MS);
    assert_int_equal(take(op, NULL), RL_E_NO_QUORUM);
    assert_int_equal(lost_errno, ETIMEDOUT);
    end();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_timeout_is_not_blamed_on_an_earlier_poll),
    };
    return cmocka_run_group_tests_name("poll", tests, NULL, NULL);
}
