/* SPDX-License-Identifier: MIT */
/* native.h - releases locks with the server's own compare-and-delete, followed by one EXISTS of their queues (S6.6). */
#ifndef RLI_NATIVE_H
#define RLI_NATIVE_H

#include "conn/pipeline.h"

/* Decides whether a release goes without its script. `script` holds that call, or gets it from `bytes` unless that is NULL. The
 * first release on a connection keeps its script, and is preceded by a trial of the command. */
bool rli_native_choose(struct rli_node *node, const char *bytes, struct rli_command *script, rli_instant now);
/* Writes the command, adds the queue to the EXISTS of the node's batch, and sets request->end to the end of the former. False: out of
 * memory, and nothing was written. */
bool rli_native_write(struct rli_node *node, struct rli_request *request, const struct rli_command *script);

/* The oldest request is a native release. Takes the reply, unless it is the last of their batch, which is that to EXISTS. */
bool rli_native_takes_reply(struct rli_node *node, const struct rli_reply *reply);
/* Takes that last reply, and sets has_waiters in the requests of the batch, of which all but `first` are still owed. `ret` gets a
 * reply for each, whose type is RLI_ERROR if nothing was deleted: only the script can tell why. */
void rli_native_split(struct rli_node *node, struct rli_request *first, const struct rli_reply *exists, struct rli_reply *ret);

#endif
