/* SPDX-License-Identifier: MIT */
/* cancel.h - signals that end a command of ours. */
#ifndef TOOL_CANCEL_H
#define TOOL_CANCEL_H

#include <redlatch.h>

/* From now on INT, TERM, HUP and QUIT end the client's waiting for a lock, which leaves nothing of it on the servers. */
void cancel_on_signal(rl_client *client);

/* The signal that came, or 0. */
int cancel_signal(void);

/* Dies by a signal: a shell looks whether a command died by ^C. Returns what to exit with where that does not work (process 1). */
int die_by(int number);

#endif
