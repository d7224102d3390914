/* SPDX-License-Identifier: MIT */
/* loss_cause.c - see loss_cause.h. */
#include "api/loss_cause.h"

#include "api/last_error.h"
#include "os/port.h"

/* The advice comes before the servers' answers, which may be too long for the line. */
void rli_blame_renewal(const struct rli_client *client)
{
    rli_cause_results(client, client->engine.keep.failure.results);
    rli_cause_prefix(client->engine.keep.failure.denied ? "renewal was denied"
                                                        : "renewal failed for too long (to outlast this, " RLI_LONGER_TTL ")");
}

void rli_cause_loss(const rl_lock *lock)
{
    const struct rli_client *client = rli_client_of(lock);

    if (lock->lost == RL_LOST_EXPIRED && lock->failing)
        rli_blame_renewal(client);
    else if (lock->lost == RL_LOST_EXPIRED)
        rli_cause_text("it expired before it was extended or renewed (" RLI_LONGER_TTL ")");
    else if (lock->lost)
        rli_cause_prefix(rl_strreason(lock->lost));
}

void rli_explain_lock_event(const rl_lock *lock, const rl_event *event)
{
    if (event->kind != RL_EVENT_LOST)
        return;
    rli_cause_loss(lock);
    (void)rli_conclude(RL_LOST);
}
