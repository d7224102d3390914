/* SPDX-License-Identifier: MIT */
/* holder_watch.c - a waiter cannot rely on being woken: the queue's server may hang or lack the holder's key, and a holder may
 * release without a message (S4.13). So every waiter checks the lock on a timer, and some also poll between two checks. */
#include "core/holder_watch.h"

#include "core/digits.h"

/* One of several names is reserved for us. We keep it for a moment, and twice as long each time that was not enough (D11). */
void rli_watch_keep_reserved(struct rli_lock_waiter *w, const struct rli_attempt *a, rli_instant now)
{
    if (!w->settings.multi || now < w->multi.keep_until)
        return;
    w->multi.patience = rli_min(rli_max(2 * w->multi.patience, rli_head_start(a->terms)), a->ttl);
    w->multi.keep_until = rli_add(now, w->multi.patience);
}

/* A lease that ends early without waking the first waiter was released by a client that does not know the queue. */
void rli_watch_on_holder_gone(struct rli_lock_waiter *w, const struct rli_attempt *a, rli_instant now, struct rli_actions *out)
{
    bool expected_message = w->holder.we_are_next && w->holder.id && !w->entry.polls;

    w->holder.we_are_next = false;
    if (expected_message && now < w->holder.lease_end) {
        w->contention.pollers = true;
        out->unqueued = true;
        rli_watch_keep_reserved(w, a, now);
    }
}

/* Records an answer that found us waiting. The first waiter rechecks one holder at growing intervals, from check_ms / 20 on. */
void rli_watch_holder(struct rli_lock_waiter *w, const struct rli_attempt *a, const struct rli_answer *answer, rli_instant now,
                      struct rli_actions *out)
{
    const struct rli_terms *t = a->terms;
    uint16_t holder = rli_holder_hash(answer);
    bool first = answer->rank == 0, became_first = first && !w->holder.we_are_next;
    bool changed = holder != w->holder.id || became_first || !w->holder.since;

    if (first && holder && holder != w->holder.id)
        rli_watch_on_holder_gone(w, a, now, out);
    if (changed) {
        w->holder.since = now;
        w->survey.current = false;
    }
    if (changed || now >= w->holder.recheck_at)
        w->holder.recheck_at = rli_add(now, rli_min(rli_max(2 * rli_until(now, w->holder.since), t->check / 20), t->check));
    w->holder.id = holder;
    w->holder.we_are_next = first && !w->entry.go_pending;
    w->holder.lease_end = rli_add(answer->sent, answer->holder_left);
    w->entry.prompted &= answer->rank > 0 && !answer->holder_len;
}

/* Are only waiters in the way of a reader (`permits` is 0) or of a permit? A holder list is described as "*<holders> <mode> ...",
 * and readers may be among the holders of a semaphore. */
bool rli_watch_finds_room(const struct rli_answer *answer, uint32_t permits)
{
    uint64_t holders = 0;

    if (!answer->rank || !answer->holder || !answer->holder_len || *answer->holder != '*')
        return false;
    const char *end = answer->holder + answer->holder_len, *at = rli_read_decimal(answer->holder + 1, end, UINT64_MAX, &holders);

    return at && (!permits || holders < permits || (end - at > 1 && at[1] == 'r'));
}

/* The first waiter checks when the holder's lease has ended, and those behind it once it has had its chance. They do not wait for
 * each other, since any number of them may have died with the holder. */
static rli_span check_interval(struct rli_backoff *backoff, const struct rli_terms *t, const struct rli_answer *answer)
{
    rli_span stagger = answer->rank ? rli_head_start(t) + (rli_min(answer->rank, 8) - 1) * (rli_head_start(t) / 16) : 0;
    rli_span free_in = rli_add(answer->holder_left, 2 * RLI_MS + rli_backoff_jitter(backoff, 3 * RLI_MS));

    return stagger + rli_min(free_in, t->check + rli_backoff_jitter(backoff, 10 * RLI_MS));
}

/* Returns RLI_NEVER for a waiter that can count on being woken. The others poll less often the longer a holder stays. */
static rli_span poll_interval(const struct rli_lock_waiter *w, struct rli_backoff *backoff, const struct rli_terms *t, int64_t rank,
                              rli_instant now)
{
    rli_span steady = rli_until(now, w->holder.since) / 4, pause;

    if (w->entry.polls)
        pause = rli_max(steady, t->retry_min) * rli_min(rank + 1, 32);
    else if (w->holder.we_are_next && w->holder.id && w->contention.pollers) /* Pollers free the lock for only a round trip. */
        pause = rli_max(steady, t->retry_min / 4);
    else
        return RLI_NEVER;
    pause = rli_min(pause, rli_longest_poll(t));
    return pause - rli_backoff_jitter(backoff, pause / 2);
}

/* Sets the time of the next check, and returns that of the next look, which may be an earlier poll. `wait` is the caller's. */
rli_instant rli_watch_plan(struct rli_lock_waiter *w, struct rli_backoff *backoff, const struct rli_attempt *a, rli_span wait,
                           const struct rli_answer *answer, rli_instant now)
{
    const struct rli_terms *t = a->terms;
    rli_instant at = rli_add(now, check_interval(backoff, t, answer));
    rli_span pause = poll_interval(w, backoff, t, answer->rank, now), left = rli_until(a->deadline, now);

    w->entry.check_at = w->holder.we_are_next ? rli_min(at, w->holder.recheck_at) : at;
    if (w->entry.has_room && !w->behind)
        pause = rli_min(pause, RLI_DEAD_WAITER_POLL);
    /* Look when another waiter's reservation ends. It may be for a dead poller (S4.15) or a silent waiter, and so may the next
     * ones. A short wait would be over before its check (S4.19). */
    if (w->entry.prompted || (!answer->holder_len && wait < 2 * t->reserve))
        pause = rli_min(pause, rli_add(answer->holder_left, 2 * RLI_MS));
    if (answer->sent < w->multi.keep_until) /* The look renews the names that are reserved for us (D11). */
        pause = rli_min(pause, rli_min(t->reserve / 2, rli_max(rli_until(w->multi.keep_until, now), 0)));
    if (t->nodes > 1 && wait != RLI_NEVER && left > 3 * t->node_timeout) /* This leaves time to move if the server hangs. */
        pause = rli_min(pause, left / 2);
    return rli_min(w->entry.check_at, rli_add(now, pause));
}
