/* SPDX-License-Identifier: MIT */
/* flow.h - the congestion window of one connection (FC1): how many unanswered requests for locks it may carry.
 *
 * The window is sized so that the server answers a full one in a fraction of the node timeout. It is measured in the weights of the
 * requests, where a plain SET weighs 1. These functions do no I/O and read no clock. */
#ifndef RLI_FLOW_H
#define RLI_FLOW_H

#include "core/quorum.h"

enum { RLI_MIN_WINDOW = 64, RLI_INITIAL_WINDOW = 512, RLI_MAX_INITIAL_WINDOW = 8192, RLI_MAX_WINDOW = 32768 };

/* A script on a holder list may take the server a hundred times as long as a SET. */
enum { RLI_HOLDER_LIST_WEIGHT = 32 };

struct rli_flow {        /* A new connection has it zeroed. */
    rli_span round_trip; /* without queueing; 0 until it is known */
    rli_span distance;   /* the shortest round trip so far, which a busy server does not lengthen */
    rli_instant expires; /* The window is forgotten then, so that neither a stall nor a fast moment has a lasting effect. */
    uint32_t window;
};

/* The handshake, or a request that had the connection to itself, was answered after `took`. */
static inline void rli_flow_note_round_trip(struct rli_flow *flow, rli_span took)
{
    flow->round_trip = took;
    flow->distance = flow->distance ? rli_min(flow->distance, took) : took;
}

/* A request that waits for room loses a round trip, and a distant server leaves it time for only a few. So the initial window grows
 * with the distance, to what a server that needs 10 us for each request answers in that time. */
static inline uint32_t rli_flow_window(const struct rli_flow *flow, rli_instant now)
{
    if (flow->window && now < flow->expires)
        return flow->window;
    return (uint32_t)rli_min(rli_max(flow->distance / (RLI_MS / 100), RLI_INITIAL_WINDOW), RLI_MAX_INITIAL_WINDOW);
}

/* Returns how long a request may take before the connection counts as congested. */
rli_span rli_flow_target(const struct rli_flow *flow, const struct rli_terms *terms);

/* A request that shared the connection with others was answered after `took`. `load` is the weight that was unanswered once it had
 * been written. */
RLI_COLD void rli_flow_adapt(struct rli_flow *flow, const struct rli_terms *terms, uint32_t load, rli_span took, rli_instant now);

#endif
