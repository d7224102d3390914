/* SPDX-License-Identifier: MIT */
/* flow.h - the congestion window of one connection (FC1): how many unanswered requests for locks it may carry.
 *
 * The window is sized so that the server answers a full one in a fraction of the node timeout. It is measured in the weights of the
 * requests, where a plain SET weighs 1. These functions do no I/O and read no clock. */
#ifndef RLI_FLOW_H
#define RLI_FLOW_H

#include "core/quorum.h"

enum { RLI_MIN_WINDOW = 64, RLI_INITIAL_WINDOW = 512, RLI_MAX_WINDOW = 8192 };

/* A script on a holder list may take the server a hundred times as long as a SET. */
enum { RLI_HOLDER_LIST_WEIGHT = 32 };

struct rli_flow {        /* A new connection has it zeroed. */
    rli_span round_trip; /* without queueing; 0 until it is known */
    rli_instant expires; /* The window is forgotten then, so that neither a stall nor a fast moment has a lasting effect. */
    uint32_t window;
};

static inline uint32_t rli_flow_window(const struct rli_flow *flow, rli_instant now)
{
    return flow->window && now < flow->expires ? flow->window : RLI_INITIAL_WINDOW;
}

/* Returns how long a request may take before the connection counts as congested. */
rli_span rli_flow_target(const struct rli_flow *flow, const struct rli_terms *terms);

/* A request that shared the connection with others was answered after `took`. `load` is the weight that was unanswered once it had
 * been written. */
RLI_COLD void rli_flow_adapt(struct rli_flow *flow, const struct rli_terms *terms, uint32_t load, rli_span took, rli_instant now);

#endif
