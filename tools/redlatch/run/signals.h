/* SPDX-License-Identifier: MIT */
/* signals.h - what a signal means to `run` and `elect`. redlatch(1) has the table. */
#ifndef TOOL_SIGNALS_H
#define TOOL_SIGNALS_H

#include "run.h"

/* Ends the keeper's wait for the lock. Nobody sends it to a whole service, as they do SIGUSR1, and it is not queued. */
enum { CANCEL_SIGNAL = SIGURG };

/* The signals that are passed on. What our caller ignores stays ignored, also by the command (nohup). */
sigset_t signals_passed_on(const struct run *run);

/* Whether we had a controlling terminal at the start, and have lost it. */
bool signals_terminal_is_gone(const struct run *run);

/* Classifies a signal that has just been received. */
struct signal_message signals_classify(const struct run *run, const siginfo_t *info);

/* For the command's process, which waits in the caller's process group: forgets the signals that did not end that wait. */
void signals_discard_pending(const struct run *run);

#endif
