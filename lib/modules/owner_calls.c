/* SPDX-License-Identifier: MIT */
/* owner_calls.c - re-entry and deadlock detection, if this build has them. */
#include "api/nested.h"
#include "os/modules.h"

extern const struct rli_owner_calls rli_nested;

const struct rli_owner_calls *const rli_owner_calls = RL_WITH_OWNERS ? &rli_nested : NULL;
