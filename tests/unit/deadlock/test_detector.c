/* SPDX-License-Identifier: MIT */
/* test_detector.c - the rate of the deadlock detector's calls, in virtual time. */
#include "../servers.h"

#include "deadlock/detector.h"

enum { WAITS = 10000, CALLS_PER_SECOND = 1000, BURST = 51, LONG = 600000 };

static void list_lock(struct rli_wait *wait, void *lock)
{
    rli_wait_add_lock(wait, lock);
}

static uint64_t calls_during(rli_span span)
{
    const uint64_t *answered = &node_of(0)->counts->requests[RL_NODE_YES], before = *answered;

    pass(span);
    return *answered - before;
}

/* The detector only watches an acquisition, so one can stand for all. The server has no edges to tell. */
static void ten_thousand_waits_keep_to_the_rate(void **state)
{
    static struct rli_wait *waits[WAITS];
    struct rli_detector detector = {0};
    rl_options options = test_options();
    rl_request request;

    (void)state;
    options.queue = RL_QUEUE_OFF;
    options.retry_min_ms = options.retry_max_ms = LONG;
    begin_with(1, &options);
    rl_lock *held = hold("held", LONG);

    hold_by_other(&net.servers[0], "wanted", LONG * MS);
    struct rli_op *op = start_acquire("wanted", LONG, RL_FOREVER);

    settle();
    net.servers[0].says = "$0\r\n\r\n";
    rl_request_init(&request);
    request.wait_ms = RL_FOREVER;
    for (int i = 0; i < WAITS; i++)
        waits[i] = rli_wait_begin(&detector, op, &request, list_lock, held);
    assert_int_equal(calls_during(999 * MS), 0);
    assert_in_range(calls_during(MS), 1, BURST);
    for (int second = 0; second < 5; second++)
        assert_int_equal(calls_during(1000 * MS), CALLS_PER_SECOND);
    rli_op_cancel(op, fake.now);
    for (int i = 0; i < WAITS; i++)
        rli_wait_end(waits[i]);
    assert_in_range(calls_during(0), 0, BURST);
    assert_int_equal(take(op, NULL), RL_CANCELED);
    drop(held);
    rli_detector_free(&detector);
    end();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(ten_thousand_waits_keep_to_the_rate),
    };
    return cmocka_run_group_tests_name("detector", tests, NULL, NULL);
}
