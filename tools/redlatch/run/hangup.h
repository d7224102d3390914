/* SPDX-License-Identifier: MIT */
/* hangup.h - ends a suspended job whose terminal has closed.
 *
 * The keeper is the parent of the command, also while that waits for the lock. So their job's group is never orphaned, and the kernel
 * would leave it asleep for good. */
#ifndef TOOL_HANGUP_H
#define TOOL_HANGUP_H

#include "run.h"

/* For the keeper. `command` is its child, or 0 once that has ended. */
void hangup_watch(const struct run *run, pid_t command);

/* Sends HUP and CONT to the job if that is due. Every wait has to call it regularly. It does nothing before hangup_watch. */
void hangup_check(void);

#endif
