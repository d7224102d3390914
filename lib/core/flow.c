/* SPDX-License-Identifier: MIT */
/* flow.c - sizes a connection's window from the time that the server takes to answer. */
#include "core/flow.h"

static const rli_span window_lasts = 1000 * RLI_MS;

/* A distant server needs a target above its round trip, or the window could never grow. */
rli_span rli_flow_target(const struct rli_flow *flow, const struct rli_terms *terms)
{
    return rli_min(rli_max(terms->node_timeout / 6, flow->round_trip / 2 * 3), terms->node_timeout / 4 * 3);
}

/* No server answers more than about one request a microsecond. A window beyond that in a round trip gains nothing, and its
 * operations no longer fit into the client's cache. */
static int64_t largest_window(const struct rli_flow *flow)
{
    return rli_min(rli_max(flow->round_trip / (RLI_MS / 1000), (int64_t)2 * RLI_INITIAL_WINDOW), RLI_MAX_WINDOW);
}

/* The server has answered `load` in `took`, so it answers load * target / took within the target. A slow answer shrinks the window to
 * that at once. A fast one grows it to at most four times the load that was tried. */
void rli_flow_adapt(struct rli_flow *flow, const struct rli_terms *terms, uint32_t load, rli_span took, rli_instant now)
{
    rli_flow_note_round_trip(flow, rli_min(flow->round_trip, took));
    rli_span target = rli_flow_target(flow, terms);
    int64_t fits = load * target / rli_max(took, target / 4 + 1);
    int64_t window = took > target ? fits : rli_max(fits, rli_flow_window(flow, now));

    flow->window = (uint32_t)rli_min(rli_max(window, RLI_MIN_WINDOW), largest_window(flow));
    flow->expires = rli_add(now, window_lasts);
}
