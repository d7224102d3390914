/* SPDX-License-Identifier: MIT */
/* modules.c - the tables through which the core reaches the features that a URL or a request selects.
 *
 * The entry of a module that is left out is NULL. api/client.c refuses whatever would need it, and nothing else refers to the
 * module, so the linker drops it. */
#include "os/modules.h"

#include "api/nested.h"

#define DECLARE_TOPOLOGY(kind, name, port) extern const struct rli_topology rli_##name;
RLI_TOPOLOGIES(DECLARE_TOPOLOGY)
extern const struct rli_lock_type rli_multi, rli_shared;
extern const struct rli_owner_calls rli_nested;

#define TOPOLOGY_OF_KIND(kind, name, port) [RLI_URL_##kind] = RL_WITH_##kind ? &rli_##name : NULL,
const struct rli_topology *const rli_topologies[] = {[RLI_URL_STANDALONE] = &rli_standalone, RLI_TOPOLOGIES(TOPOLOGY_OF_KIND)};

const struct rli_lock_type *const rli_lock_types[RLI_LOCK_TYPES] = {
    [RLI_MUTEX] = &rli_mutex,
    [RLI_MULTI] = RL_WITH_MULTI ? &rli_multi : NULL,
    [RLI_SHARED] = RL_WITH_SHARED ? &rli_shared : NULL,
};

const struct rli_owner_calls *const rli_owner_calls = RL_WITH_OWNERS ? &rli_nested : NULL;
