/* SPDX-License-Identifier: MIT */
/* progress.h - tells of a wait for a lock, once it has lasted for a second.
 *
 * In the foreground of a terminal, one line is kept current. Elsewhere on a terminal the holder is named once, and a log is only told of a
 * grace period. */
#ifndef TOOL_PROGRESS_H
#define TOOL_PROGRESS_H

#include "look.h"

#include <redlatch.h>

/* Starts a thread, which uses the client and the name until progress_stop. Without a thread, the wait is silent. */
void progress_start(rl_client *client, const char *name, const struct holder *holder);

/* Tells what the last attempt came to, whom it has met, and the longest grace period that refused it. */
void progress_update(int status, const struct holder *holder, struct grace grace);

/* Removes the line. It may be called without progress_start. */
void progress_stop(void);

#endif
