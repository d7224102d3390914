/* SPDX-License-Identifier: MIT */
/* placeholder.h - shows later clients that a cluster is not new (T13). Private to topology/. */
#ifndef RLI_PLACEHOLDER_H
#define RLI_PLACEHOLDER_H

#include "discovery/shard.h"
#include "discovery/sources.h"

/* Covers the shards that this client is not using, each at most once per poll. */
void rli_placeholders_spread(struct rli_sources *sources, struct rli_shard *const *shards, uint32_t count, rli_instant now);
/* Covers the shards on which an acquisition has waited in vain for a failed shard. The client is closing. */
void rli_placeholders_leave(struct rli_sources *sources, struct rli_shard *const *shards, uint32_t count, rli_instant now);

#endif
