/* SPDX-License-Identifier: MIT */
/* backlog.h - the acquisitions that wait in the client until their connections have room for another request (FC2).
 *
 * Nothing of theirs has been built or routed yet, so releases and renewals never wait behind them, and one that leaves the backlog
 * has nothing to undo. They are served in order, but lock names take turns, and each shard of a cluster has an order of its own. */
#ifndef RLI_BACKLOG_H
#define RLI_BACKLOG_H

#include "engine/op.h"

/* Tells the machine which of the operation's connections have no room, and whether others wait for them already. */
void rli_backlog_describe(const struct rli_op *op, struct rli_input *in, rli_instant now);

/* Adds the operation, which gets RLI_RESUME when it is its turn. An `urgent` one goes ahead of the others for its name, also if it is in
 * the backlog already. Returns false if out of memory. */
RLI_COLD bool rli_backlog_add(struct rli_op *op, bool urgent, rli_instant now);

RLI_COLD void rli_backlog_remove(struct rli_op *op);

/* A request has been answered or lost, which may have made room. */
static inline void rli_backlog_wake(struct rli_backlog *backlog)
{
    backlog->due = RLI_GONE;
}

#endif
