/* SPDX-License-Identifier: MIT */
/* debts.c - see debts.h. */
#include "engine/debts.h"

#include "engine/round.h"
#include "proto/answer.h"
#include "redlatch.h"

#include <errno.h>

static const rli_span backoff_first = 100 * RLI_MS, backoff_most = 800 * RLI_MS, memory_retry = 100 * RLI_MS;
static const rli_span route_retry = 25 * RLI_MS;

static struct rli_debt *debt_due(struct rli_timer *timer)
{
    return (struct rli_debt *)(void *)((char *)timer - offsetof(struct rli_debt, due));
}

static struct rli_debt *debt_ending(struct rli_timer *timer)
{
    return (struct rli_debt *)(void *)((char *)timer - offsetof(struct rli_debt, ends));
}

static void spare(struct rli_debts *debts, struct rli_debt *debt)
{
    if (debt < debts->first || debt >= debts->first + RLI_FIRST_DEBTS) {
        rli_free(debt);
        return;
    }
    debt->next_spare = debts->spare;
    debts->spare = debt;
}

/* It is no longer owed; the lock may go with it. */
static void drop(struct rli_debts *debts, struct rli_debt *debt)
{
    rl_lock *lock = debt->lock;

    rli_heap_set(&debts->due, &debt->due, RLI_NEVER);
    rli_heap_set(&debts->ends, &debt->ends, RLI_NEVER);
    spare(debts, debt);
    rli_lock_unref(lock);
}

bool rli_debts_init(struct rli_debts *debts, struct rli_voter *voter)
{
    *debts = (struct rli_debts){.voter = voter, .held_until = RLI_GONE};
    for (uint32_t i = 0; i < RLI_FIRST_DEBTS; i++)
        spare(debts, &debts->first[i]);
    return rli_heap_reserve(&debts->due, RLI_FIRST_DEBTS) && rli_heap_reserve(&debts->ends, RLI_FIRST_DEBTS);
}

void rli_debts_free(struct rli_debts *debts)
{
    while (debts->due.count)
        drop(debts, debt_due(debts->due.entries[0].timer));
    rli_heap_free(&debts->due);
    rli_heap_free(&debts->ends);
}

static struct rli_debt *new_debt(struct rli_debts *debts)
{
    struct rli_debt *debt = debts->spare;
    size_t count = debts->due.count + 1;

    if (debt) {
        debts->spare = debt->next_spare;
        return debt;
    }
    if (count > RLI_MAX_DEBTS || !rli_heap_reserve(&debts->due, count) || !rli_heap_reserve(&debts->ends, count))
        return NULL;
    return rli_calloc(sizeof *debt);
}

/* There is always one to be let go: the first ones lie here. */
static struct rli_debt *make_room(struct rli_debts *debts)
{
    struct rli_debt *debt = debt_ending(debts->ends.entries[0].timer);

    rli_lock_unref(debt->lock);
    return debt;
}

void rli_debts_add(struct rli_debts *debts, rl_lock *lock, rli_instant due, bool again)
{
    struct rli_debt *debt;

    rli_lock_ref(lock);
    debt = new_debt(debts);
    if (!debt)
        debt = make_room(debts);
    debt->lock = lock;
    debt->again = again;
    rli_heap_set(&debts->due, &debt->due, due);
    rli_heap_set(&debts->ends, &debt->ends, rli_min(lock->free_by, RLI_NEVER - 1));
}

void rli_debts_hurry(struct rli_debts *debts, rli_instant now)
{
    for (size_t i = 0; i < debts->ends.count; i++) { /* not in the order of the heap that it changes */
        struct rli_debt *debt = debt_ending(debts->ends.entries[i].timer);
        if (!debt->again && debts->due.entries[debt->due.place - 1].at > now)
            rli_heap_set(&debts->due, &debt->due, now);
    }
    rli_debts_deliver(debts, now);
}

void rli_debts_trouble(struct rli_debts *debts, rli_instant now)
{
    rli_span fifth;

    if (now < debts->held_until) /* an answer to what was sent before */
        return;
    debts->backoff = debts->backoff ? rli_min(debts->backoff * 2, backoff_most) : backoff_first;
    fifth = debts->backoff / 5; /* +- 20 % */
    debts->held_until =
        rli_add(now, debts->backoff - fifth + (int64_t)(rli_env_random(debts->voter->servers->env) % (uint64_t)(2 * fifth + 1)));
}

void rli_debts_ended(struct rli_debts *debts, bool well, rli_instant now)
{
    debts->under_way--;
    if (!well)
        return;
    debts->backoff = 0;
    debts->held_until = RLI_GONE;
    rli_debts_deliver(debts, now);
}

/* Has the end of its lease made the release superfluous? Not while the node may come to a SET of ours at any time. */
static bool is_superfluous(const struct rli_debts *debts, const struct rli_debt *debt, rli_instant now)
{
    const struct rli_ghosts *ghosts = rli_node_ghosts(rli_route(debts->voter, debt->lock));
    return !debt->again && debt->lock->free_by <= now && !ghosts->lost_count && !ghosts->blind;
}

static bool send(struct rli_debts *debts, struct rli_debt *debt, rli_instant now)
{
    struct rli_request *request = debts->make(debts->owner, debts->voter->index, debt->lock, debt->again, now);

    if (!request)
        return false;
    debts->under_way++;
    if (rli_node_send(request->route, request, NULL, 0, now))
        return true;
    struct rli_answer why = rli_answer_lost(RL_NODE_NOT_ASKED, ENOMEM);
    debts->voter->servers->sink->lost(request, &why, now); /* ends it; the lock is kept by the debt */
    return false;
}

/* Even what a lost connection brings to the server at the last moment is over by then. */
static rli_instant over_at(const struct rli_debts *debts, const struct rli_debt *debt)
{
    const rl_lock *lock = debt->lock;
    return rli_node_ghosts(rli_route(debts->voter, lock))->lost_count || debt->again
               ? rli_add(lock->free_by, 2 * (lock->ttl + rli_lock_delay(lock)))
               : lock->free_by;
}

/* With one connection, all debts wait for it together. With several, each waits for its own. */
static enum rli_node_state state_of(const struct rli_debts *debts)
{
    return debts->voter->only ? rli_node_state(debts->voter->only) : RLI_NODE_READY;
}

/* Returns true if the debt's server cannot take it now: it is then put off, or dropped if its lease has ended. */
static bool awaits_route(struct rli_debts *debts, struct rli_debt *debt, rli_instant now)
{
    struct rli_node *route = rli_route(debts->voter, debt->lock);

    if (debts->voter->only || (rli_node_state(route) == RLI_NODE_READY && !rli_node_out_of_reach(route, now)))
        return false;
    if (over_at(debts, debt) <= now) {
        drop(debts, debt);
        return true;
    }
    rli_voter_call(debts->voter, route, now);
    rli_heap_set(&debts->due, &debt->due, rli_max(rli_add(now, route_retry), rli_node_backs_off_until(route)));
    return true;
}

void rli_debts_deliver(struct rli_debts *debts, rli_instant now)
{
    struct rli_timer *first;

    while (state_of(debts) == RLI_NODE_READY && debts->held_until <= now &&
           debts->under_way < (debts->backoff ? 1 : RLI_DEBTS_WINDOW) && (first = rli_heap_expired(&debts->due, now))) {
        struct rli_debt *debt = debt_due(first);
        if (awaits_route(debts, debt, now))
            continue;
        if (is_superfluous(debts, debt, now) || send(debts, debt, now))
            drop(debts, debt);
        else
            rli_heap_set(&debts->due, &debt->due, rli_add(now, memory_retry));
    }
}

rli_instant rli_debts_deadline(const struct rli_debts *debts)
{
    rli_instant due = rli_heap_due(&debts->due);

    if (due == RLI_NEVER)
        return RLI_NEVER;
    switch (state_of(debts)) {
    case RLI_NODE_OFF:
        return rli_max(due, rli_node_backs_off_until(rli_voter_node(debts->voter)));
    case RLI_NODE_READY:
        return debts->under_way < (debts->backoff ? 1 : RLI_DEBTS_WINDOW) ? rli_max(due, debts->held_until) : RLI_NEVER;
    default:
        return RLI_NEVER; /* the node says when it is ready */
    }
}

/* Releases whose leases have ended by themselves need no connection. */
static void drop_superfluous(struct rli_debts *debts, rli_instant now)
{
    struct rli_timer *first;

    while ((first = rli_heap_expired(&debts->ends, now))) {
        struct rli_debt *debt = debt_ending(first);
        rli_instant over = over_at(debts, debt);
        if (over <= now)
            drop(debts, debt);
        else
            rli_heap_set(&debts->ends, &debt->ends, over);
    }
}

void rli_debts_tick(struct rli_debts *debts, rli_instant now)
{
    if (now < rli_debts_deadline(debts))
        return;
    if (state_of(debts) == RLI_NODE_OFF)
        drop_superfluous(debts, now);
    if (rli_heap_due(&debts->due) <= now && debts->voter->only)
        rli_node_call(debts->voter->only, now);
    rli_debts_deliver(debts, now);
}
