/* SPDX-License-Identifier: MIT */
/* topologies.c - the topologies that this build has. */
#include "os/modules.h"
#include "topology/topology.h"

#define DECLARE_TOPOLOGY(kind, name, port) extern const struct rli_topology rli_##name;
RLI_TOPOLOGIES(DECLARE_TOPOLOGY)

#define TOPOLOGY_OF_KIND(kind, name, port) [RLI_URL_##kind] = RL_WITH_##kind ? &rli_##name : NULL,
const struct rli_topology *const rli_topologies[] = {[RLI_URL_STANDALONE] = &rli_standalone, RLI_TOPOLOGIES(TOPOLOGY_OF_KIND)};
