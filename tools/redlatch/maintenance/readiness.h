/* SPDX-License-Identifier: MIT */
/* readiness.h - finds what would make a handover of a surveyed shard fail, and changes nothing. The proof does not rely on it. */
#ifndef TOOL_READINESS_H
#define TOOL_READINESS_H

#include "shard.h"

/* Checks that there is a replica to promote, and that the proof would accept whichever is chosen. Returns for how many
 * milliseconds it is worth trying again, or 0. */
int64_t check_replicas(struct shard *shard);
/* Checks what the proof needs and, if `own_failover`, what failover.c needs. It must follow check_replicas. */
void check_permissions_and_settings(struct shard *shard, bool own_failover);
/* Does the reply to SENTINEL MASTER show a failover that is under way, or has happened since the survey? */
bool shows_failover(const struct shard *shard);

#endif
