/* SPDX-License-Identifier: MIT */
/* failover.h - starts the failover of a shard in which readiness.c has found no obstacle. */
#ifndef TOOL_FAILOVER_H
#define TOOL_FAILOVER_H

#include "shard.h"

enum failover_result {
    FAILOVER_REFUSED = -1, /* Nothing has changed, and the shard has an obstacle that says why. */
    FAILOVER_STARTED,      /* The request was accepted or not answered, or another had come first. */
    FAILOVER_UNCERTAIN     /* None was asked for, but the primary stays paused. */
};

enum failover_result failover_start(struct shard *shard);

#endif
