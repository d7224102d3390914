/* SPDX-License-Identifier: MIT */
/* watch.h - `redlatch status --watch`. */
#ifndef TOOL_WATCH_H
#define TOOL_WATCH_H

#include <redlatch.h>

/* Shows the locks that match the pattern until the user quits. Returns the exit status. */
int watch_locks(rl_client *client, const char *pattern, rl_report *report);

#endif
