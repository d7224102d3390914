/* SPDX-License-Identifier: MIT */
/* snapshot.h - a copy of what a client has counted, in the caller's hands. */
#ifndef RLI_SNAPSHOT_H
#define RLI_SNAPSHOT_H

#include "api/client.h"

enum { RLI_SHOWN_ELECTIONS = 16 };

struct rl_stats {
    rl_stats_values values;
    uint32_t nodes, groups, elections;
    struct rli_node_stats {
        rl_stats_node_values values;
        char name[RLI_ENDPOINT];
    } node[RL_MAX_NODES];
    struct {
        rl_stats_group_values values;
        char name[RLI_GROUP_NAME + 1];
    } group[RL_MAX_GROUPS];
    struct {
        rl_stats_election_values values;
        char name[RLI_ENDPOINT];
    } election[RLI_SHOWN_ELECTIONS];
};

/* Under the client's mutex. */
void rli_snapshot_take(struct rl_stats *stats, const struct rli_client *client, rli_instant now);

#endif
