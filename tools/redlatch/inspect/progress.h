/* SPDX-License-Identifier: MIT */
/* progress.h - tells of a wait for a lock, once it has lasted for a second.
 *
 * In the foreground of a terminal, one line is kept current. Elsewhere on a terminal the holder is named once, and a log is only told of a
 * grace period. */
#ifndef TOOL_PROGRESS_H
#define TOOL_PROGRESS_H

#include "holders.h"

#include <redlatch.h>

/* Starts a thread, which uses the client and the name until progress_stop. Without a thread, the wait is silent. */
void progress_start(rl_client *client, const char *name, const struct holder *holder);

/* Tells what the last attempt came to, whom it has met, and what is left of the grace period that refused it, or -1 if none did. */
void progress_update(int status, const struct holder *holder, int64_t grace_ms);

/* Removes the line. It may be called without progress_start. */
void progress_stop(void);

#endif
