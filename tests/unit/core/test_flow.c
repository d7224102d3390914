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
    fill(&flow, 70 * RLI_MS, 100, 15);
    assert_int_equal(rli_flow_window(&flow, start), RLI_MAX_WINDOW);
}

/* The target must leave time for the answer, however distant the server is. */
static void the_target_stays_below_the_node_timeout(void **state)
{
    struct rli_flow flow = {.round_trip = 160 * RLI_MS};

    (void)state;
    assert_in_range(fill(&flow, 160 * RLI_MS, 100000, 30), 170 * RLI_MS, 181 * RLI_MS);
}

static void one_fast_answer_at_most_quadruples_the_load(void **state)
{
    struct rli_flow flow = {.round_trip = 10 * RLI_MS};

    (void)state;
    rli_flow_adapt(&flow, &terms, 500, 5 * RLI_MS, start);
    assert_in_range(rli_flow_window(&flow, start), 1990, 2000);
    rli_flow_adapt(&flow, &terms, 2, 5 * RLI_MS, start); /* A light load says nothing against the window. */
    assert_in_range(rli_flow_window(&flow, start), 1990, 2000);
}

static void the_initial_window_grows_with_the_distance(void **state)
{
    static const int windows[][2] = {{1, RLI_INITIAL_WINDOW}, {30, 3000}, {80, 8000}, {200, RLI_MAX_INITIAL_WINDOW}};

    (void)state;
    for (size_t i = 0; i < sizeof windows / sizeof *windows; i++) {
        struct rli_flow flow = {0};
        rli_flow_note_round_trip(&flow, windows[i][0] * RLI_MS);
        assert_int_equal(rli_flow_window(&flow, start), windows[i][1]);
    }
}

/* A slow handshake is forgotten at the first fast answer, and a later slow answer changes nothing. */
static void a_busy_server_is_not_distant(void **state)
{
    struct rli_flow flow = {0};

    (void)state;
    rli_flow_note_round_trip(&flow, 100 * RLI_MS);
    rli_flow_adapt(&flow, &terms, 2, RLI_MS, start);
    assert_int_equal(rli_flow_target(&flow, &terms), 40 * RLI_MS);
    rli_flow_note_round_trip(&flow, 100 * RLI_MS);
    assert_int_equal(rli_flow_window(&flow, start + 1000 * RLI_MS), RLI_INITIAL_WINDOW);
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
        cmocka_unit_test(the_target_stays_below_the_node_timeout),
        cmocka_unit_test(one_fast_answer_at_most_quadruples_the_load),
        cmocka_unit_test(the_initial_window_grows_with_the_distance),
        cmocka_unit_test(a_busy_server_is_not_distant),
        cmocka_unit_test(a_stall_is_forgotten),
    };
    return cmocka_run_group_tests_name("flow", tests, NULL, NULL);
}
