/* SPDX-License-Identifier: MIT */
/* elect.c - see elect.h. */
#include "elect.h"

#include "note.h"

static const rli_instant at_once = 0;

/* Operations are looked at when the client's deadlines are (rli_elections_due). */
static void op_done(struct rli_op *op)
{
    (void)op;
}

static bool has_ended(const struct rli_op *op)
{
    return op && op->finished;
}

/* ---- Beginning and end ------------------------------------------------------------------------------------------------------------ */

rl_election *rli_election_new(struct rli_engine *engine, const struct rli_term *rules, rli_span retry, rl_lock *wanted)
{
    rl_election *e = rli_calloc(sizeof *e);

    if (!e || pthread_mutex_init(&e->mutex, NULL) != 0) {
        rli_free(e);
        return NULL;
    }
    e->engine = engine;
    e->rules = *rules;
    e->wanted = wanted;
    e->terms = engine->env->terms;
    e->terms.retry_min = retry / 2;
    e->terms.retry_max = retry;
    /* When a leader dies, so may have the first in the queue: the one behind looks soon after it. */
    e->terms.reserve = rli_min(e->terms.reserve, wanted->ttl / 64);
    e->waits_until = RLI_NEVER;
    e->link = &engine->elections;
    e->next = engine->elections;
    if (e->next)
        e->next->link = &e->next;
    engine->elections = e;
    return e;
}

static void end_op(struct rli_op **op, rli_instant now)
{
    if (!*op)
        return;
    if (!(*op)->finished)
        rli_op_cancel(*op, now);
    if (!(*op)->finished) /* a release cannot be cancelled: what is under way goes on without it */
        rli_op_abort(*op, now);
    (void)rli_op_hand_over(*op, true, now); /* a lock won meanwhile is given back */
    rli_op_free(*op);
    *op = NULL;
}

/* A lock that nobody works for is given back without a word. */
static void forfeit(rl_election *e, rli_instant now)
{
    rli_keep_end(&e->engine->keep, e->lock);
    rli_op_owe_release(e->engine, e->lock, now);
    rli_lock_unref(e->lock);
    e->lock = NULL;
}

void rli_election_end(rl_election *e, rli_instant now)
{
    if (!e->link)
        return;
    pthread_mutex_lock(&e->mutex);
    end_op(&e->standing, now);
    end_op(&e->leaving, now);
    end_op(&e->herald.saying, now);
    end_op(&e->herald.asking, now);
    if (e->lock && e->term.told == RLI_TERM_WON)
        forfeit(e, now);
    *e->link = e->next;
    if (e->next)
        e->next->link = e->link;
    e->link = NULL;
    pthread_mutex_unlock(&e->mutex);
}

void rli_election_free(rl_election *e)
{
    if (e->lock && !e->lock->env->closed) /* else nobody keeps it any more */
        rli_keep_end(&e->engine->keep, e->lock);
    if (e->lock)
        rli_lock_unref(e->lock);
    rli_lock_unref(e->wanted);
    pthread_mutex_destroy(&e->mutex);
    rli_free(e);
}

/* ---- The term ------------------------------------------------------------------------------------------------------------------------ */

static rli_instant valid_until(const rl_election *e)
{
    return rli_lock_valid_until(e->lock);
}

/* By the lock's own account: once that has said that it is over, it stays so (S11.7). */
static enum rli_step look(rl_election *e, rli_instant now)
{
    bool held = rli_lock_tell(e->lock, 1, now) > 0;

    if (e->stopped && *e->stopped && !e->term.reason)
        rli_term_resign(&e->term, RLI_NEVER, now);
    return rli_term_look(&e->term, held ? valid_until(e) : RLI_GONE, now);
}

static bool in_term(const rl_election *e)
{
    return e->lock && !e->term.confirmed;
}

static int role_of(rl_election *e, rli_instant now)
{
    enum rli_step step = in_term(e) ? look(e, now) : RLI_TERM_LOST;

    if (step == RLI_TERM_LEADS)
        return RL_ROLE_LEADER;
    if ((step == RLI_TERM_STOPS || step == RLI_TERM_ABORTS) && e->term.told != RLI_TERM_WON)
        return RL_ROLE_STOPPING;
    return e->campaigns && !e->failed ? RL_ROLE_CANDIDATE : RL_ROLE_FOLLOWER;
}

struct rli_standing rli_election_look(rl_election *e, bool touch, rli_instant now)
{
    struct rli_standing standing = {.step = RLI_TERM_LOST};

    pthread_mutex_lock(&e->mutex);
    standing.role = role_of(e, now);
    if (standing.role >= RL_ROLE_LEADER) {
        standing.step = e->term.step;
        standing.term = e->term.number;
        standing.left = rli_max(rli_lock_tell(e->lock, RLI_MS, now), 0);
    }
    if (touch && standing.role == RL_ROLE_LEADER)
        e->term.touched = now;
    pthread_mutex_unlock(&e->mutex);
    return standing;
}

/* For so long that every other candidate has looked once. */
static void rest(rl_election *e, rli_instant now)
{
    rli_span more = (rli_span)(rli_env_random(e->engine->env) % (uint64_t)(e->terms.retry_min + 1));
    e->rests_until = rli_add(now, e->terms.retry_max + more);
}

/* What there is to tell; 0 = nothing. */
static int news(const rl_election *e)
{
    if (e->failed && !e->told_failed)
        return RL_ELECTION_FAILED;
    if (!e->lock || e->term.told == RLI_TERM_LOST)
        return rli_herald_news(e);
    if (e->term.confirmed && e->term.step != RLI_TERM_LOST)
        return e->leaving ? 0 : RL_ELECTION_FREE;
    if (e->term.told == RLI_TERM_WON && e->herald.asking)
        return 0;
    int event = rli_term_news(&e->term, e->lock->failing);
    return event ? event : rli_herald_news(e);
}

bool rli_election_in_office(const rl_election *e)
{
    return e->leaving || (e->lock && e->term.told != RLI_TERM_LOST);
}

/* A step of the term is told. */
static void tell_step(rl_election *e, rl_election_event *event, rli_instant now)
{
    int kind = event->kind;

    if (kind == RL_ELECTION_FREE)
        e->term.step = RLI_TERM_LOST;
    rli_term_tell(&e->term, e->lock->failing, now);
    event->term = e->term.number;
    event->reason = kind >= RL_ELECTION_STOP ? e->term.reason : 0;
    event->remaining_ms = rli_to_ms_floor(rli_max(rli_until(valid_until(e), now), 0));
    if (kind == RL_ELECTION_STOP)
        event->deadline_ms = rli_to_ms_floor(rli_term_left(&e->term, valid_until(e), now));
    if (kind == RL_ELECTION_LEADING) {
        rli_keep_start(&e->engine->keep, e->lock, now);
        rli_herald_begin(e, now);
        event->leader = rli_herald_predecessor(e);
        event->status = e->herald.status;
    }
    if (e->term.told == RLI_TERM_LOST) {
        event->status = kind == RL_ELECTION_FREE ? e->freed : RL_OK;
        e->tries_at = now;  /* no handicap after a term of our own */
        if (e->term.reason) /* others first */
            rest(e, now);
    }
}

bool rli_election_take(rl_election *e, rl_election_event *ret, rli_instant now)
{
    rl_log_record *record;
    int kind;

    pthread_mutex_lock(&e->mutex);
    e->called = false;
    if (in_term(e))
        look(e, now);
    kind = news(e);
    *ret = (rl_election_event){.size = sizeof *ret, .kind = kind};
    if (kind == RL_ELECTION_FAILED) {
        e->told_failed = true;
        ret->status = e->failed;
    } else if (kind >= RL_ELECTION_LEADER_SEEN) {
        rli_herald_tell(e, ret, now);
    } else if (kind) {
        tell_step(e, ret, now);
    }
    ret->role = role_of(e, now);
    if (kind && (record = rli_note(e->lock && kind < RL_ELECTION_LEADER_SEEN ? e->lock : e->wanted, RL_LOG_ELECTION, now)))
        record->step = (uint32_t)kind;
    pthread_mutex_unlock(&e->mutex);
    return kind;
}

/* ---- Standing -------------------------------------------------------------------------------------------------------------------------- */

static bool may_stand(const rl_election *e)
{
    bool free = !e->lock || e->term.told == RLI_TERM_LOST;
    return free && !e->standing && !e->leaving && e->attended && e->campaigns && !e->failed && !e->withdrawn;
}

static rli_instant stands_at(const rl_election *e)
{
    return rli_herald_waits(e) ? rli_max(e->rests_until, e->tries_at) : e->rests_until;
}

/* Each attempt has a token of its own (S10.9): the operation makes a new lock after the one that is wanted. */
static void stand(rl_election *e, rli_instant now)
{
    int64_t wait_ms = rli_herald_waits(e) ? e->terms.retry_min / 2 / RLI_MS : RL_FOREVER; /* as long as several try at once */
    const rl_request request = {.ttl_ms = e->wanted->ttl / RLI_MS, .wait_ms = wait_ms, .renew = 1};
    bool kept = e->wanted->kept || rli_keep_ask(&e->engine->keep, e->wanted, &request);

    e->standing = kept ? rli_op_new_acquire(e->engine, e->wanted, &request) : NULL;
    if (!e->standing) { /* out of memory */
        rest(e, now);
        return;
    }
    rli_herald_wait(e, now);
    e->followed = 0;
    e->standing->machine.acquire.terms = &e->terms;
    e->standing->done = op_done;
    rli_op_start(e->standing, now);
}

/* A look right behind each attempt costs no round trip of its own. If the attempt wins, it shows what the last leader has said. */
static bool is_to_follow(const rl_election *e)
{
    const struct rli_op *op = e->standing;
    return op && !op->finished && op->machine.acquire.state == RLI_ACQUIRE_VOTING && op->attempts != e->followed;
}

/* Won or not. The term begins when the application takes it, and so does the renewal: whoever does not come does not lead. */
static void decided(rl_election *e, rli_instant now)
{
    struct rli_op *op = e->standing;
    int status = rli_op_hand_over(op, !e->campaigns || e->withdrawn, now);

    e->standing = NULL;
    if (status == RL_OK) {
        if (e->lock)
            rli_lock_unref(e->lock);
        e->lock = rli_lock_ref(op->lock);
        e->term = e->rules;
        e->term.number = rl_lock_fence(e->lock);
        e->herald.recalling = false;
        rli_herald_recall(e, now);
    } else if (status == RL_E_AUTH || status == RL_E_UNSUPPORTED) {
        e->failed = status;
        e->told_failed = false;
    } else if (status != RL_CANCELED) { /* somebody was faster, or it cannot be had */
        rest(e, now);
        e->tries_at = RLI_NEVER;
        e->herald.asks_at = now;
    }
    rli_op_free(op);
}

static void withdraw(rl_election *e, rli_instant now)
{
    if (e->standing && !e->standing->finished)
        rli_op_cancel(e->standing, now);
}

void rli_election_resign(rl_election *e, rli_span within, rli_instant now)
{
    pthread_mutex_lock(&e->mutex);
    if (in_term(e) && look(e, now) < RLI_TERM_LOST) {
        rli_term_resign(&e->term, within, now);
    } else {
        withdraw(e, now);
        rest(e, now);
    }
    pthread_mutex_unlock(&e->mutex);
}

void rli_election_campaign(rl_election *e, bool on, rli_instant now)
{
    pthread_mutex_lock(&e->mutex);
    e->campaigns = on;
    if (on)
        e->failed = 0;
    else if (in_term(e) && e->term.told == RLI_TERM_WON) /* to its user it is a candidate still */
        rli_term_resign(&e->term, 0, now);
    else
        withdraw(e, now);
    pthread_mutex_unlock(&e->mutex);
}

int rli_election_proclaim(rl_election *e, const void *value, size_t length, rli_instant now)
{
    int rc = RL_LOST;

    pthread_mutex_lock(&e->mutex);
    if (in_term(e) && e->term.told != RLI_TERM_WON && look(e, now) < RLI_TERM_ABORTS) {
        rli_herald_proclaim(e, value, length, now);
        rc = RL_OK;
    }
    pthread_mutex_unlock(&e->mutex);
    return rc;
}

/* Only now anything is released (S10.3). Also what is lost already: the key may live a little longer than the lease. */
int rli_election_stopped(rl_election *e, int64_t term, rli_instant now)
{
    int rc = RL_E_INVALID;

    pthread_mutex_lock(&e->mutex);
    if (e->lock && e->term.number == term && e->term.told != RLI_TERM_WON) {
        rc = e->term.confirmed || look(e, now) != RLI_TERM_LOST ? RL_OK : RL_LOST;
        if (!e->term.confirmed) {
            e->term.confirmed = true;
            e->freed = RL_E_NO_MEMORY;
            e->leaving = rli_op_new_release(e->engine, e->lock, false);
            if (e->leaving) {
                e->leaving->done = op_done;
                rli_op_start(e->leaving, now);
            } else {
                rli_op_owe_release(e->engine, e->lock, now);
            }
        }
    }
    pthread_mutex_unlock(&e->mutex);
    return rc;
}

/* ---- Deadlines -------------------------------------------------------------------------------------------------------------------------- */

static bool is_stopped(const rl_election *e)
{
    return e->stopped && *e->stopped && !e->withdrawn;
}

/* It was won, but nobody came in time to lead, or wants to any more. */
static bool is_forfeited(const rl_election *e)
{
    return e->lock && e->term.told == RLI_TERM_WON && e->term.step != RLI_TERM_WON;
}

/* What has been decided, and what time has brought. */
static void tick(rl_election *e, rli_instant now)
{
    if (is_stopped(e)) {
        e->withdrawn = true;
        e->waits_until = now; /* whoever waits is to look */
        withdraw(e, now);
    }
    if (has_ended(e->standing))
        decided(e, now);
    if (has_ended(e->leaving)) {
        e->freed = e->leaving->status;
        rli_op_free(e->leaving);
        e->leaving = NULL;
    }
    if (in_term(e) && look(e, now) >= RLI_TERM_ABORTS && e->lock->renewing)
        rli_keep_stop(&e->engine->keep, e->lock, now);
    if (is_forfeited(e)) {
        forfeit(e, now);
        if (e->term.reason == RL_STOP_RESIGNED)
            rest(e, now);
        else
            e->attended = e->engine->env->on_loop;
    }
    if (may_stand(e) && now >= stands_at(e))
        stand(e, now);
    if (is_to_follow(e)) {
        e->followed = e->standing->attempts;
        rli_herald_ask(e, now);
    }
    rli_herald_tick(e, now);
}

static rli_instant due(rl_election *e)
{
    rli_instant at = e->waits_until;

    if (is_stopped(e) || has_ended(e->standing) || has_ended(e->leaving) || is_forfeited(e) || is_to_follow(e) ||
        (!e->called && news(e)))
        return at_once;
    if (in_term(e))
        at = rli_min(at, rli_term_due(&e->term, valid_until(e)));
    if (may_stand(e))
        at = rli_min(at, stands_at(e));
    return rli_max(rli_min(at, rli_herald_due(e)), at_once);
}

void rli_elections_tick(const struct rli_engine *engine, rli_instant now)
{
    for (rl_election *e = engine->elections; e; e = e->next) {
        bool calls;
        pthread_mutex_lock(&e->mutex);
        tick(e, now);
        calls = now >= e->waits_until || (!e->called && news(e));
        if (calls) {
            e->called = true;
            e->waits_until = RLI_NEVER;
        }
        pthread_mutex_unlock(&e->mutex);
        if (calls && e->call)
            e->call(e);
    }
}

rli_instant rli_elections_due(const struct rli_engine *engine)
{
    rli_instant at = RLI_NEVER;

    for (rl_election *e = engine->elections; e; e = e->next) {
        pthread_mutex_lock(&e->mutex);
        at = rli_min(at, due(e));
        pthread_mutex_unlock(&e->mutex);
    }
    return at;
}

void rli_elections_end(const struct rli_engine *engine, rli_instant now)
{
    while (engine->elections)
        rli_election_end(engine->elections, now);
}

bool rli_elections_call(const struct rli_engine *engine)
{
    for (const rl_election *e = engine->elections; e; e = e->next)
        if (e->called)
            return true;
    return false;
}

rl_election *rli_elections_take(const struct rli_engine *engine, rl_election_event *ret, rli_instant now)
{
    for (rl_election *e = engine->elections; e; e = e->next)
        if (e->called && rli_election_take(e, ret, now))
            return e;
    return NULL;
}

bool rli_elections_at_work(const struct rli_engine *engine)
{
    for (const rl_election *e = engine->elections; e; e = e->next)
        if (e->standing || e->leaving || e->herald.saying || e->herald.asking)
            return true;
    return false;
}
