/* SPDX-License-Identifier: MIT */
/* entry.h - the entry to maintenance/ for the command line tool of the same version.
 *
 * This is no public API: the proofs hold only together with the tool's handling of the state file. */
#ifndef RLI_MAINTENANCE_ENTRY_H
#define RLI_MAINTENANCE_ENTRY_H

#include "maintenance/maintenance.h"

enum rli_maintenance_step { RLI_PRE_STOP, RLI_POST_START, RLI_HANDOVER };

/* The client must have one URL, and serve nothing else. Returns as maintenance/maintenance.h says, RL_E_INVALID for unsuitable
 * settings, or RL_E_UNSUPPORTED for another version. */
RL_API int rli_maintain(rl_client *client, enum rli_maintenance_step step, struct rli_maintenance *m);

#endif
