/* SPDX-License-Identifier: MIT */
/* native.h - releases a lock with the server's own compare-and-delete, followed by EXISTS of its queue (S6.6). */
#ifndef RLI_NATIVE_H
#define RLI_NATIVE_H

#include "conn/pipeline.h"

/* Decides whether a release goes without its script. `script` holds that call, or gets it from `bytes` unless that is NULL. The
 * first release on a connection keeps its script, and is preceded by a trial of the command. */
bool rli_native_choose(struct rli_node *node, const char *bytes, struct rli_command *script, rli_instant now);
/* Writes both commands, and sets request->end to the end of the first. False: out of memory, and nothing was written. */
bool rli_native_write(struct rli_node *node, struct rli_request *request, const struct rli_command *script);

/* Takes the reply if it is the first of the two. */
bool rli_native_takes_first_reply(struct rli_node *node, const struct rli_reply *reply);
/* Takes the second reply, and sets request->has_waiters. False: nothing was deleted, and only the script can tell why. */
bool rli_native_has_deleted(const struct rli_node *node, struct rli_request *request, const struct rli_reply *exists);

#endif
