/* SPDX-License-Identifier: MIT */
/* loss_cause.c - see loss_cause.h. */
#include "api/loss_cause.h"

#include "api/last_error.h"
#include "election/elect.h"
#include "os/port.h"

#define LONGER_TTL "use a longer ttl, and set max_ttl_ms to it in all clients"

/* The advice comes before the servers' answers, which may be too long for the line. */
static void blame_renewal(const struct rli_client *client)
{
    rli_cause_results(client, client->engine.keep.failure.results);
    rli_cause_prefix(client->engine.keep.failure.denied ? "renewal was denied"
                                                        : "renewal failed for too long (to outlast this, " LONGER_TTL ")");
}

void rli_cause_loss(const rl_lock *lock)
{
    const struct rli_client *client = rli_client_of(lock);

    if (lock->lost == RL_LOST_EXPIRED && lock->failing)
        blame_renewal(client);
    else if (lock->lost == RL_LOST_EXPIRED)
        rli_cause_text("it expired before it was extended or renewed (" LONGER_TTL ")");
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

void rli_explain_event(const struct rli_client *client, const rl_election *election, const rl_election_event *event)
{
    if (event->kind == RL_ELECTION_FAILED) {
        rli_cause_results(client, election->refusal->results);
        (void)rli_conclude(event->status);
    } else if (event->status) {
        rli_cause_text(event->kind == RL_ELECTION_FREE ? "the leader's lock was not released" : "the leader's record was not read");
        (void)rli_conclude(event->status);
    } else if (event->kind == RL_ELECTION_STOP && event->reason == RL_STOP_NOT_RENEWED) {
        if (rli_renewal_failure_status(&client->engine.keep.failure, rli_now()) == RL_OK)
            rli_cause_text("it was not renewed in time (" LONGER_TTL ")");
        else
            blame_renewal(client);
        (void)rli_conclude(RL_LOST);
    }
}
