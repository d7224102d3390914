/* SPDX-License-Identifier: MIT */
/* loss_cause.h - says through rl_last_error why a lock or a term was lost. The client's mutex must be held. */
#ifndef RLI_LOSS_CAUSE_H
#define RLI_LOSS_CAUSE_H

#include "api/client.h"

/* This function notes the cause for rli_conclude, if the lock is known to be lost. */
RLI_COLD void rli_cause_loss(const rl_lock *lock);

/* These functions set rl_last_error for an event that is being handed out, if it is a loss or a failure. */
void rli_explain_lock_event(const rl_lock *lock, const rl_event *event);
void rli_explain_event(const struct rli_client *client, const rl_election *election, const rl_election_event *event);

#endif
