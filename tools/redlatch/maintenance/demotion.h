/* SPDX-License-Identifier: MIT */
/* demotion.h - makes sure that the old primary of the tool's own failover acknowledges no more writes, or says that it may. */
#ifndef TOOL_DEMOTION_H
#define TOOL_DEMOTION_H

#include "shard.h"

/* Has the tool the commands for it? It can do without CONFIG REWRITE. Otherwise the reason is in m->why. */
bool demotion_is_permitted(struct shard *shard);
/* Is that server a primary, and a former replica that has not restarted? Otherwise the reason is in m->why. */
bool demotion_confirm(struct shard *shard, const struct rli_primary *successor);
/* These are `cannot_wait`, `must_retry` and `demote` of struct rli_maintenance. */
bool demotion_cannot_wait(struct rli_maintenance *m, const struct rli_primary *successor);
bool demotion_must_retry(struct rli_maintenance *m);
bool demotion_run(struct rli_maintenance *m, struct rli_primary successor);
/* Says in which state the old primary is left, unless it became a replica in time. */
void demotion_report(struct shard *shard);

/* result.c: this is `check_result` of struct rli_maintenance. It warns of what is missing, and may set shard->incomplete. */
void result_check(struct rli_maintenance *m, const struct rli_primary *successor);

#endif
