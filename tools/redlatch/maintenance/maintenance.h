/* SPDX-License-Identifier: MIT */
/* maintenance.h - what pre-stop, post-start and handover share. Only they use a private entry of the library. */
#ifndef TOOL_MAINTENANCE_H
#define TOOL_MAINTENANCE_H

#include "maintenance/entry.h"

enum { EXIT_GRACE_PERIOD = 1 };

/* Runs a step with the tool's client, and returns the exit status. */
int maintenance_run(rl_client *client, enum rli_maintenance_step step, struct rli_maintenance *m);
/* Makes signals wait, so that no server is left paused without a word, or delivers them. */
void defer_signals(bool defer);

#endif
