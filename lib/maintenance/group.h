/* SPDX-License-Identifier: MIT */
/* group.h - lists the servers that can take a primary's place, and reads their INFO (M5, M7). */
#ifndef RLI_GROUP_H
#define RLI_GROUP_H

#include "maintenance/server.h"

/* Each adds those servers to the group that it does not have yet. */
bool rli_group_add_listed(struct rli_group *group, struct rli_maintenance *m);   /* These are in m->group. */
bool rli_group_add_replicas(struct rli_group *group, struct rli_maintenance *m); /* A Sentinel names these. */
/* These are the replicas of that cluster node and of the group's first member, and all primaries without slots. */
bool rli_group_add_shard(struct rli_group *group, struct rli_server *server, const struct rli_primary *primary);

/* Opens a connection to a member. */
bool rli_member_open(struct rli_server *server, struct rli_maintenance *m, const struct rli_primary *address);
/* These fill `info` of one member, or of all. */
void rli_member_read(struct rli_member *member, struct rli_maintenance *m);
void rli_group_read(struct rli_group *group, struct rli_maintenance *m);
bool rli_exchange(struct rli_maintenance *m, struct rli_exchange *exchange);

#endif
