/* SPDX-License-Identifier: MIT */
/* lock_types.c - the lock types that this build has. */
#include "lock/type.h"
#include "os/modules.h"

extern const struct rli_lock_type rli_multi, rli_shared;

const struct rli_lock_type *const rli_lock_types[RLI_LOCK_TYPES] = {
    [RLI_MUTEX] = &rli_mutex,
    [RLI_MULTI] = RL_WITH_MULTI ? &rli_multi : NULL,
    [RLI_SHARED] = RL_WITH_SHARED ? &rli_shared : NULL,
};
