/* SPDX-License-Identifier: MIT */
/* test_flow.c - a connection's window follows the time that its server takes to answer (FC1). */
#include "../unit.h"

#include "core/flow.h"

static const struct rli_terms terms = {.node_timeout = 240 * RLI_MS};
static const rli_instant start = 5000 * RLI_MS;

/* Fills the window `times` times at a server that needs `cost` for each request, and returns how long the last filling took. */
static rli_span fill(struct rli_flow *flow, rli_span round_trip, rli_span cost, int times)
{
    rli_span took = 0;

    for (int i = 0; i < times; i++) {
        uint32_t window = rli_flow_window(flow, start);
        for (uint32_t load = 1; load <= window; load++) {
            took = round_trip + load * cost;
            rli_flow_adapt(flow, &terms, load, took, start);
        }
    }
    return took;
}

static void a_full_window_is_answered_within_the_target(void **state)
{
    (void)state;
    for (rli_span cost = 50000; cost <= 500000; cost *= 3) {
        struct rli_flow flow = {.round_trip = RLI_MS};
        assert_in_range(fill(&flow, RLI_MS, cost, 5), 30 * RLI_MS, 41 * RLI_MS);
    }
}

static void the_window_has_limits(void **state)
{
    struct rli_flow flow = {.round_trip = 3 * RLI_MS};

    (void)state;
    fill(&flow, 3 * RLI_MS, 1, 5);
    assert_int_equal(rli_flow_window(&flow, start), 3000);
    fill(&flow, RLI_MS / 10, 1, 1);
    assert_int_equal(rli_flow_window(&flow, start), 1024);
    fill(&flow, RLI_MS, 100 * RLI_MS, 1);
    assert_int_equal(rli_flow_window(&flow, start), RLI_MIN_WINDOW);
}

static void distance_is_no_congestion(void **state)
{
    struct rli_flow flow = {.round_trip = 70 * RLI_MS};

    (void)state;
    fill(&flow, 70 * RLI_MS, 1000, 10);
    assert_int_equal(rli_flow_window(&flow, start), RLI_MAX_WINDOW);
}

static void a_stall_is_forgotten(void **state)
{
    struct rli_flow flow = {.round_trip = RLI_MS};

    (void)state;
    rli_flow_adapt(&flow, &terms, 100, 5000 * RLI_MS, start);
    assert_int_equal(rli_flow_window(&flow, start + 999 * RLI_MS), RLI_MIN_WINDOW);
    assert_int_equal(rli_flow_window(&flow, start + 1000 * RLI_MS), RLI_INITIAL_WINDOW);
    fill(&flow, RLI_MS, 1000, 2);
    assert_true(rli_flow_window(&flow, start) >= RLI_INITIAL_WINDOW);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_full_window_is_answered_within_the_target),
        cmocka_unit_test(the_window_has_limits),
        cmocka_unit_test(distance_is_no_congestion),
        cmocka_unit_test(a_stall_is_forgotten),
    };
    return cmocka_run_group_tests_name("flow", tests, NULL, NULL);
}
