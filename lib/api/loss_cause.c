/* SPDX-License-Identifier: MIT */
/* loss_cause.c - see loss_cause.h. */
#include "api/loss_cause.h"

#include "api/last_error.h"
#include "os/port.h"

#include <string.h>

/* No ttl outlasts a full disk or a disabled command, unlike the errors of a failover. */
static bool needs_repair(const struct rli_result *results)
{
    for (const struct rli_result *result = results; result < results + RL_MAX_NODES; result++)
        if (result->hint == RL_HINT_SCRIPT_COMMAND || (result->text && strstr(result->text, "MISCONF")))
            return true;
    return false;
}

/* The advice comes before the servers' answers, which may be too long for the line. */
void rli_blame_renewal(const struct rli_client *client)
{
    const struct rli_renewal_failure *failure = &client->engine.keep.failure;

    rli_cause_results(client, failure->results);
    if (failure->denied)
        rli_cause_prefix("renewal was denied");
    else if (failure->bare_majority)
        rli_cause_prefix("renewal failed for too long (the lock was on a bare majority of the servers, and one of those failed)");
    else if (needs_repair(failure->results))
        rli_cause_prefix("renewal was refused");
    else
        rli_cause_prefix("renewal failed for too long (to outlast this, " RLI_LONGER_TTL ")");
}

void rli_cause_loss(const rl_lock *lock)
{
    const struct rli_client *client = rli_client_of(lock);

    if (lock->lost == RL_LOST_EXPIRED && lock->failing)
        rli_blame_renewal(client);
    else if (lock->lost == RL_LOST_EXPIRED)
        rli_cause_expiry(lock->ttl);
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
