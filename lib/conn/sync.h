/* SPDX-License-Identifier: MIT */
/* sync.h - holds a reply back until a later one shows that each reply has gone to its own request (D29).
 *
 * Replies are matched by position, so one too many or too few gives a request the answer to another. Where no canary check follows
 * a grant, the write ends with a command whose reply looks like no other: TIME, or a script that returns a serial number. */
#ifndef RLI_SYNC_H
#define RLI_SYNC_H

#include "conn/pipeline.h"

/* The next flush ends with a sync for this request, unless it has one behind it. */
static inline void rli_sync_want(struct rli_node *node, const struct rli_request *request)
{
    if (node->conn.synced_to >= request->end)
        return;
    node->conn.to_sync = request;
    rli_node_mark_dirty(node);
}

void rli_sync_send(struct rli_node *node, rli_instant now); /* only if one is wanted */
/* Holds an answered request. The sink's `proved` or `lost` ends it. */
void rli_sync_hold_back(struct rli_node *node, struct rli_request *request);
/* Takes the reply to a sync. False: it is the reply to something else. */
bool rli_sync_answered(struct rli_node *node, const struct rli_request *sync, const struct rli_reply *reply, rli_instant now);

#endif
