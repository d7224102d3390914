/* SPDX-License-Identifier: MIT */
/* graph.c - collects edges, and searches them for a strongly connected component whose members block each other. */
#include "deadlock/graph.h"

#include "os/port.h"

#include <string.h>

/* ---- Collecting ------------------------------------------------------------------------------ */

static bool contains(const uint64_t *keys, uint32_t count, uint64_t key)
{
    for (uint32_t i = 0; i < count; i++)
        if (keys[i] == key)
            return true;
    return false;
}

void rli_graph_follow(struct rli_graph *graph, const struct rli_edge *edge)
{
    for (uint32_t i = 0; i < edge->wanted_count && graph->key_count < RLI_GRAPH_KEYS; i++)
        if (!contains(graph->keys, graph->key_count, edge->wanted_keys[i]))
            graph->keys[graph->key_count++] = edge->wanted_keys[i];
}

static void add(struct rli_graph *graph, const struct rli_edge *edge)
{
    for (struct rli_edge *known = graph->edges; known && known < graph->edges + graph->count; known++)
        if (known->wait == edge->wait && known->holder == edge->holder && known->key == edge->key) {
            if (known->version < edge->version)
                *known = *edge;
            return;
        }
    struct rli_edge *edges = graph->count < RLI_GRAPH_EDGES ? rli_realloc(graph->edges, (graph->count + 1) * sizeof *edges) : NULL;

    if (!edges)
        return;
    graph->edges = edges;
    edges[graph->count++] = *edge;
    rli_graph_follow(graph, edge);
}

void rli_graph_merge(struct rli_graph *graph, uint64_t key, const char *reply, size_t length)
{
    const char *end = reply + length;
    struct rli_edge edge;

    for (const char *newline; (newline = memchr(reply, '\n', (size_t)(end - reply))); reply = newline + 1)
        if (rli_edge_read(reply, (size_t)(newline - reply), &edge)) {
            edge.key = key;
            add(graph, &edge);
        }
}

void rli_graph_free(struct rli_graph *graph)
{
    rli_free(graph->edges);
    *graph = (struct rli_graph){0};
}

/* ---- Searching ------------------------------------------------------------------------------- */

static uint32_t lowest(uint64_t set)
{
    return (uint32_t)__builtin_ctzll(set);
}

/* Returns the edges of `among` that keep the waiter out for as long as they hold their locks. A writer waits for every holder, and
 * so does whoever is queued behind one. Permits block a request only if they are all that it could get. */
static uint64_t blockers(const struct rli_graph *graph, const struct rli_edge *waiter, uint64_t among)
{
    bool waits_for_all = waiter->wanted_mode == RLI_EDGE_EXCLUSIVE || waiter->writer;
    uint64_t found = 0, permits = 0, numbers = 0;

    for (; among; among &= among - 1) {
        uint32_t i = lowest(among), mode = graph->edges[i].held_mode;
        if (!contains(waiter->wanted_keys, waiter->wanted_count, graph->edges[i].key))
            continue;
        if (waits_for_all || mode == RLI_EDGE_EXCLUSIVE) {
            found |= rli_edge_bit(i);
        } else if (mode >= RLI_EDGE_PERMIT && mode <= waiter->wanted_mode && mode - RLI_EDGE_PERMIT < RLI_GRAPH_EDGES) {
            permits |= rli_edge_bit(i);
            numbers |= rli_edge_bit(mode - RLI_EDGE_PERMIT);
        }
    }
    bool all_permits = RLI_EDGE_PERMIT + (uint32_t)__builtin_popcountll(numbers) > waiter->wanted_mode;

    return all_permits ? found | permits : found;
}

static uint64_t edges_of(const struct rli_graph *graph, uint64_t wait)
{
    uint64_t found = 0;

    for (uint32_t i = 0; i < graph->count; i++)
        if (graph->edges[i].wait == wait)
            found |= rli_edge_bit(i);
    return found;
}

/* Returns the edges of `among` that lie on a cycle through one of `own`. */
static uint64_t component(const struct rli_graph *graph, uint64_t own, uint64_t among)
{
    uint64_t waits_for[RLI_GRAPH_EDGES] = {0}, reached = 0, reaching = 0;

    for (uint32_t i = 0; i < graph->count; i++)
        if (among & rli_edge_bit(i))
            waits_for[i] = blockers(graph, &graph->edges[i], among);
    for (uint32_t round = 0; round < graph->count; round++)
        for (uint32_t i = 0; i < graph->count; i++) {
            if ((own | reached) & rli_edge_bit(i))
                reached |= waits_for[i];
            if (waits_for[i] & (own | reaching))
                reaching |= rli_edge_bit(i);
        }
    return reached & reaching;
}

/* Leaving an edge out may free a permit, so the search is repeated until nothing changes. */
uint64_t rli_graph_deadlock(const struct rli_graph *graph, uint64_t wait)
{
    uint64_t own = edges_of(graph, wait), among = 0, found = own ? UINT64_MAX >> (RLI_GRAPH_EDGES - graph->count) : 0;

    while (found != among) {
        among = found;
        found = component(graph, own, among);
    }
    return found;
}

/* The search is breadth-first and against the direction of waiting, so each edge learns its successor. */
uint32_t rli_graph_cycle(const struct rli_graph *graph, uint64_t deadlock, uint64_t wait,
                         const struct rli_edge *ret[RLI_GRAPH_EDGES])
{
    uint32_t first = lowest(edges_of(graph, wait) & deadlock), successor[RLI_GRAPH_EDGES] = {0}, length = 0;

    for (uint64_t level = rli_edge_bit(first), unseen = deadlock; level && unseen & rli_edge_bit(first);) {
        uint64_t next = 0;
        for (uint64_t left = unseen; left; left &= left - 1) {
            uint64_t known = blockers(graph, &graph->edges[lowest(left)], deadlock) & level;
            if (!known)
                continue;
            successor[lowest(left)] = lowest(known);
            next |= rli_edge_bit(lowest(left));
        }
        unseen &= ~next;
        level = next;
    }
    for (uint32_t i = first; length < RLI_GRAPH_EDGES && (length == 0 || i != first); i = successor[i])
        ret[length++] = &graph->edges[i];
    return length;
}
