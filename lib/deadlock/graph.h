/* SPDX-License-Identifier: MIT */
/* graph.h - the part of the wait-for graph that one waiter has read, and the deadlock in it (N6). No I/O and no clock.
 *
 * A set of edges is a mask of their indexes. Edges are only ever left out, which can hide a deadlock but cannot feign one. */
#ifndef RLI_GRAPH_H
#define RLI_GRAPH_H

#include "deadlock/edge.h"

enum { RLI_GRAPH_EDGES = 64, RLI_GRAPH_KEYS = 64 };

struct rli_graph { /* all 0: empty */
    struct rli_edge *edges;
    uint32_t count;
    uint32_t key_count;
    uint64_t keys[RLI_GRAPH_KEYS]; /* the locks that somebody waits for, in the order in which they were found */
};

/* Adds the keys that the edge waits for. */
void rli_graph_follow(struct rli_graph *graph, const struct rli_edge *edge);

/* Adds the edges in one server's reply about `key`, and follows them. Of two versions of an edge, the later one stays. */
void rli_graph_merge(struct rli_graph *graph, uint64_t key, const char *reply, size_t length);

/* Returns the edges of the deadlock that this wait is in: each is blocked by others of them, and all wait for each other. Every
 * member finds the same set. Returns 0 if there is none. */
uint64_t rli_graph_deadlock(const struct rli_graph *graph, uint64_t wait);

/* Lists a shortest cycle within that set, beginning with an edge of this wait. Returns its length. */
uint32_t rli_graph_cycle(const struct rli_graph *graph, uint64_t deadlock, uint64_t wait,
                         const struct rli_edge *ret[RLI_GRAPH_EDGES]);

void rli_graph_free(struct rli_graph *graph); /* It is empty afterwards. */

static inline uint64_t rli_edge_bit(uint32_t index)
{
    return UINT64_C(1) << index;
}

#endif
