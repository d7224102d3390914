/* SPDX-License-Identifier: MIT */
/* test_graph.c - the text of wait-for edges, and the search for a deadlock among them (N5, N6). */
#include "../unit.h"

#include "deadlock/graph.h"

#include <string.h>

static struct rli_edge edge_of(uint64_t wait, uint32_t held_mode, uint64_t wanted_key, uint32_t wanted_mode)
{
    return (struct rli_edge){.wait = wait,
                             .holder = wait,
                             .held_mode = held_mode,
                             .wanted_mode = wanted_mode,
                             .wanted_count = 1,
                             .wanted_keys = {wanted_key}};
}

static void put(struct rli_graph *graph, uint64_t key, struct rli_edge edge)
{
    char text[RLI_EDGE_TEXT + 1];
    size_t length = rli_edge_write(&edge, text);

    text[length] = '\n';
    rli_graph_merge(graph, key, text, length + 1);
}

static void the_longest_edge_is_read_back(void **state)
{
    (void)state;
    struct rli_edge edge = edge_of(UINT64_MAX, RLI_EDGE_PERMIT + RL_MAX_PERMITS - 1, 1, RLI_EDGE_READER), read;
    char text[RLI_EDGE_TEXT + 8], again[RLI_EDGE_TEXT];

    edge.version = edge.probe = edge.writer = UINT64_MAX;
    edge.gives_up = edge.deadlocked = true;
    edge.wanted_count = RL_MAX_NAMES;
    memset(edge.held_name, 'h', sizeof edge.held_name - 1);
    memset(edge.wanted_name, ' ', sizeof edge.wanted_name - 1);
    memset(edge.label, '~', sizeof edge.label - 1);
    memset(edge.owner, 'o', sizeof edge.owner - 1);
    size_t length = rli_edge_write(&edge, text);

    memcpy(text + length, "\tlater", sizeof "\tlater");
    assert_true(rli_edge_read(text, strlen(text), &read));
    assert_int_equal(rli_edge_write(&read, again), length);
    assert_memory_equal(again, text, length);
}

static bool is_printable(const char *text)
{
    while (*text >= ' ' && *text <= '~')
        text++;
    return !*text;
}

static void a_damaged_edge_is_refused_or_harmless(void **state)
{
    (void)state;
    struct rli_edge edge = edge_of(1, RLI_EDGE_EXCLUSIVE, 2, RLI_EDGE_EXCLUSIVE), read;
    char text[RLI_EDGE_TEXT];

    strcpy(edge.held_name, "held");
    strcpy(edge.wanted_name, "wanted");
    strcpy(edge.label, "label");
    size_t length = rli_edge_write(&edge, text);

    for (size_t at = 0; at < length; at++) {
        char kept = text[at];
        assert_false(rli_edge_read(text, at, &read));
        for (int byte = 0; byte < 256; byte++) {
            text[at] = (char)byte;
            if (rli_edge_read(text, length, &read))
                assert_true(is_printable(read.held_name) && is_printable(read.wanted_name) && is_printable(read.label));
        }
        text[at] = kept;
    }
}

static void the_later_version_counts(void **state)
{
    (void)state;
    static const uint64_t versions[] = {2, 3, 1};
    struct rli_edge edge = edge_of(1, RLI_EDGE_EXCLUSIVE, 2, RLI_EDGE_EXCLUSIVE);
    struct rli_graph graph = {0};

    for (int i = 0; i < 3; i++) {
        edge.probe = edge.version = versions[i];
        put(&graph, 1, edge);
    }
    assert_int_equal(graph.count, 1);
    assert_int_equal(graph.edges[0].probe, 3);
    rli_graph_free(&graph);
}

static void a_ring_is_found_up_to_the_limit(void **state)
{
    (void)state;
    for (uint32_t size = 1; size <= RLI_GRAPH_EDGES + 1; size++) {
        const struct rli_edge *cycle[RLI_GRAPH_EDGES];
        struct rli_graph graph = {0};

        for (uint32_t i = 0; i < size; i++)
            put(&graph, i, edge_of(i, RLI_EDGE_EXCLUSIVE, (i + 1) % size, RLI_EDGE_READER));
        uint64_t deadlock = rli_graph_deadlock(&graph, size / 2);

        assert_int_equal(__builtin_popcountll(deadlock), size <= RLI_GRAPH_EDGES ? size : 0);
        if (deadlock)
            assert_int_equal(rli_graph_cycle(&graph, deadlock, size / 2, cycle), size);
        for (uint32_t i = 0; deadlock && i < size; i++)
            assert_int_equal(cycle[i]->wait, (size / 2 + i) % size);
        rli_graph_free(&graph);
    }
}

static bool can_finish(const struct rli_graph *graph, const struct rli_edge *waiter, uint64_t holding)
{
    uint32_t free_permits = waiter->wanted_mode >= RLI_EDGE_PERMIT ? (2U << (waiter->wanted_mode - RLI_EDGE_PERMIT)) - 1 : 1;

    for (uint32_t i = 0; i < graph->count; i++) {
        const struct rli_edge *held = &graph->edges[i];
        if (!(holding & rli_edge_bit(i)) || held->key != waiter->wanted_keys[0])
            continue;
        if (held->held_mode == RLI_EDGE_EXCLUSIVE || waiter->wanted_mode == RLI_EDGE_EXCLUSIVE)
            return false;
        if (held->held_mode >= RLI_EDGE_PERMIT && waiter->wanted_mode >= RLI_EDGE_PERMIT)
            free_permits &= ~(1U << (held->held_mode - RLI_EDGE_PERMIT));
    }
    return free_permits != 0;
}

/* Lets every waiter finish that can, and returns those that are left. */
static uint64_t stuck_in(const struct rli_graph *graph)
{
    uint64_t holding = rli_edge_bit(graph->count) - 1;

    for (uint32_t round = 0; round < graph->count; round++)
        for (uint32_t i = 0; i < graph->count; i++)
            if (can_finish(graph, &graph->edges[i], holding))
                holding &= ~rli_edge_bit(i);
    return holding;
}

static void the_search_agrees_with_running_the_waiters(void **state)
{
    (void)state;
    uint64_t seed = 1;

    for (int round = 0; round < 3000; round++) {
        struct rli_graph graph = {0};
        uint64_t found = 0;

        for (uint64_t i = 0, count = 1 + random_of(&seed) % 7; i < count; i++) {
            uint64_t bits = random_of(&seed);
            put(&graph, bits & 3, edge_of(i, bits >> 2 & 3, bits >> 4 & 3, bits >> 6 & 3));
        }
        for (uint32_t i = 0; i < graph.count; i++) {
            uint64_t deadlock = rli_graph_deadlock(&graph, i);
            for (uint32_t j = 0; j < graph.count; j++)
                assert_true(!(deadlock & rli_edge_bit(j)) || rli_graph_deadlock(&graph, j) == deadlock);
            found |= deadlock;
        }
        assert_int_equal(found & ~stuck_in(&graph), 0);
        assert_int_equal(found != 0, stuck_in(&graph) != 0);
        rli_graph_free(&graph);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_longest_edge_is_read_back),
        cmocka_unit_test(a_damaged_edge_is_refused_or_harmless),
        cmocka_unit_test(the_later_version_counts),
        cmocka_unit_test(a_ring_is_found_up_to_the_limit),
        cmocka_unit_test(the_search_agrees_with_running_the_waiters),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
