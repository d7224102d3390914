/* SPDX-License-Identifier: MIT */
/* raw_ring.h - the limit of a contended lock: hand-written clients that pass it around in a fixed order, a thread each.
 *
 * A turn has only the unavoidable steps: SET NX on every server until a majority has granted it, the hold, and a release script on
 * every server. The last server's script also publishes one message, which starts the next client's turn. There is no queue, and
 * nothing recovers from a client that dies.
 */
#ifndef BENCH_RAW_RING_H
#define BENCH_RAW_RING_H

#include "nodes.h"

struct ring_rate {
    double hand_offs; /* per second */
    double hold_us;   /* the mean time that a sleep of hold_ms really took */
};

/* Runs a ring of `clients` for about `length` nanoseconds; hold_ms is at least 1. Any failure ends the program. */
struct ring_rate raw_ring_run(const struct nodes *nodes, int clients, int hold_ms, int64_t length);

#endif
