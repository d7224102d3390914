/* SPDX-License-Identifier: MIT */
/* batch.h - merges script calls that are adjacent in a connection's output into one call (S6.5, S8.9). */
#ifndef RLI_BATCH_H
#define RLI_BATCH_H

#include "conn/pipeline.h"

void rli_batch_merge(struct rli_node *node);

/* Ends the run of requests that can be merged. The caller is about to send the output, or to note a position in it. */
static inline void rli_batch_end(struct rli_node *node)
{
    if (node->conn.batch.count > 1)
        rli_batch_merge(node);
    node->conn.batch.count = 0;
}

/* The request is about to be written. It continues the run, or ends it and may begin the next. */
void rli_batch_prepare(struct rli_node *node, struct rli_request *request);
/* The request has been written, and is the last of those that are owed a reply. */
void rli_batch_add(struct rli_node *node, const struct rli_request *request);

/* Takes the reply to a merged call of `count` requests apart. `ret` gets a reply for each request, whose type is RLI_ERROR if the
 * request was not executed or needs a detailed reply: it is then to be sent again by itself. */
void rli_batch_split(enum rli_batch_kind kind, uint32_t count, const struct rli_reply *reply, struct rli_reply *ret);

#endif
