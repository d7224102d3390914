/* SPDX-License-Identifier: MIT */
/* place.c - how an acquisition waits in the queue of its lock (place.h; semantics S4.4 to S4.11). */
#include "acquire_parts.h"

static const rli_span shunned_for = 1000 * RLI_MS;

static rli_span up_to(struct rli_acquire *m, rli_span most)
{
    return (rli_span)(rli_pause_random(&m->pause) % (uint64_t)(most + 1));
}

bool rli_place_wins(const struct rli_acquire *m)
{
    return m->terms->nodes == 1 && !m->fence && !m->place.several;
}

/* Where the lock may be given to us, that may have happened just now: it is released, behind the place (D6). */
void rli_place_leave(struct rli_acquire *m, struct rli_actions *out)
{
    if (m->place.taken && m->place.direct)
        out->clean |= rli_bit(m->place.node);
    out->leave |= m->place.taken;
    out->keep = false;
    m->place.taken = m->place.admitted = m->place.doubts = false;
}

/* Our turn is of no use, and whoever took another place at once would be as far. Each turn ends at last: another waiter may reach a node that we
 * do not. Of several names one was reserved for us: if it is held all the same, on other nodes, its queue is of no use now; and if another one is
 * reserved for somebody else, that one perhaps wants ours. */
static bool is_in_vain(const struct rli_place *place, rli_instant now)
{
    bool of_no_use = place->several && (place->passed_on || place->name == place->waited_for);

    return place->admitted && (now >= place->until || of_no_use);
}

/* Asks for our place: the lock, if it is free and our turn. While there is no verdict yet half of the time is left for votes. */
static void ask(struct rli_acquire *m, bool due, rli_instant now, struct rli_actions *out)
{
    rli_instant half = rli_add(now, rli_until(m->deadline, now) / 2);

    m->state = RLI_ACQUIRE_PLACING;
    m->wake = rli_min(rli_add(now, m->terms->node_timeout), m->verdict == RLI_UNDECIDED ? half : m->deadline);
    m->place.go = m->place.looks = m->place.doubts = false;
    rli_ballot_open(&m->ballot, rli_bit(m->place.node));
    out->send = rli_bit(m->place.node);
    out->kind = rli_place_wins(m) ? RLI_WAIT : RLI_PLACE;
    out->due = due;
}

/* The node that keeps the queue now; -1 = there is none. */
static int find_node(const struct rli_acquire *m, rli_instant now)
{
    const struct rli_place *p = &m->place;
    uint32_t able = p->queueable & ~(now < p->shunned_until ? p->shunned : 0);

    if (p->several && !p->name) /* nobody has said which one is held */
        return -1;

    for (uint32_t i = 0; p->wanted && i < m->terms->nodes; i++) {
        uint32_t node = (p->home + i) % m->terms->nodes;
        if (able & rli_bit(node))
            return (int)node;
    }
    return -1;
}

/* Not one of several names, which would keep others from it while we wait for another (D11). Not on a node in grace, nor on one that took over for a
 * while: the others are back in the first queue. */
static bool turn_lasts(const struct rli_acquire *m, rli_instant now)
{
    int node = find_node(m, now);
    return !m->place.several && !(m->ballot.grace & rli_bit(m->place.node)) && (node < 0 || (uint32_t)node == m->place.node);
}

void rli_place_claim(struct rli_acquire *m, struct rli_actions *out)
{
    struct rli_place *p = &m->place;

    out->admitted = true;
    out->insists = p->admitted && p->rivals && rli_count(p->vacant | rli_bit(p->node)) >= m->terms->quorum;
    p->vacant = 0;
    p->rivals = false;
}

/* Where the lock was reserved for us, it stays so. */
void rli_place_failed(struct rli_acquire *m, bool hopeful, rli_instant now, struct rli_actions *out)
{
    struct rli_place *p = &m->place;

    if (p->doubts && hopeful && p->name == p->waited_for) {
        out->keep = !p->several;
        m->cut_short = true; /* the look before it says more */
        return;
    }
    p->in_vain = is_in_vain(p, now);
    out->keep = p->admitted && !p->in_vain && hopeful && turn_lasts(m, now);
    if (out->keep)
        out->clean |= rli_bit(p->node);
    else
        rli_place_leave(m, out);
}

void rli_place_cleaned(struct rli_acquire *m, rli_instant now, const struct rli_input *in, struct rli_actions *out)
{
    struct rli_place *p = &m->place;
    int outcome = in->answer->outcome;
    bool taken = outcome == RL_NODE_HELD_BY_OTHER, sleeps = m->state == RLI_ACQUIRE_SLEEPING;

    if (!p->admitted || (!sleeps && m->state != RLI_ACQUIRE_CLEANING))
        return;
    if (taken && in->node == p->node) { /* no longer reserved for us, so no release would wake us */
        p->admitted = false;
        if (sleeps && now < rli_acquire_latest_start(m))
            (void)rli_place_take(m, now, out);
    } else if (taken ? !in->answer->holder_len : outcome == RL_NODE_YES || outcome == RL_NODE_ABSENT) {
        p->vacant |= rli_bit(in->node);
        p->rivals |= taken;
    }
}

/* Of several names, another one may have been in the way on that node. */
bool rli_place_is_unused(const struct rli_acquire *m)
{
    return m->place.doubts || (m->place.several && !(m->ballot.yes & rli_bit(m->place.node)));
}

/* One place is enough for all of a client. The others need no more than their deadline. */
static void line_up(struct rli_acquire *m, rli_instant now, struct rli_actions *out)
{
    m->verdict = RL_BUSY;
    m->cut_short = false;
    m->state = RLI_ACQUIRE_LINED_UP;
    m->wake = rli_acquire_latest_start(m);
    if (m->wake <= now)
        rli_acquire_finish(m, RL_BUSY, out);
    else
        out->line_up = true;
}

bool rli_place_take(struct rli_acquire *m, rli_instant now, struct rli_actions *out)
{
    int node = find_node(m, now);

    if (m->place.doubts) { /* we have it still */
        ask(m, false, now, out);
        return true;
    }
    if (node < 0) /* nor is there a place to stand in line for */
        return false;
    if (m->place.behind) {
        line_up(m, now, out);
        return true;
    }
    m->place.node = (uint32_t)node;
    m->place.taken = true;
    m->place.waited_for = m->place.name;
    out->fresh_place = true;
    out->fresh_token = rli_place_wins(m);
    ask(m, false, now, out);
    return true;
}

/* Who looks when its time has come may overtake those before it who did not. */
void rli_place_look(struct rli_acquire *m, rli_instant now, struct rli_actions *out)
{
    ask(m, now >= m->place.look_at, now, out);
    m->place.looks = true;
}

void rli_place_turn(struct rli_acquire *m, rli_instant now, struct rli_actions *out)
{
    if (rli_place_wins(m)) {
        ask(m, true, now, out);
        return;
    }
    m->place.admitted = true;
    m->place.followed = 0;
    m->place.rivals = false;
    m->place.until = rli_add(now, m->terms->check + up_to(m, m->terms->check / 2));
    rli_acquire_begin(m, now, out);
}

/* The first looks when the holder's lease has ended, each one behind it a little later: those before it shall have had their chance. */
static rli_instant next_look(struct rli_acquire *m, const struct rli_answer *answer, rli_instant now)
{
    const struct rli_terms *t = m->terms;
    rli_span stagger = rli_min(answer->rank, 8) * (t->reserve / 4);
    rli_span free_in = rli_add(answer->holder_left, 2 * RLI_MS + up_to(m, 3 * RLI_MS));

    return rli_add(now, stagger + rli_min(free_in, t->check + up_to(m, 10 * RLI_MS)));
}

/* The last look is as late as the last attempt would be. */
void rli_place_stand(struct rli_acquire *m, rli_instant now, const struct rli_answer *answer, struct rli_actions *out)
{
    bool may_be_stale = m->terms->nodes > 1 && answer->rank == 0 && answer->holder_len;
    bool began_here = m->verdict == RLI_UNDECIDED; /* no other node has said that it is held */

    m->verdict = RL_BUSY;
    m->cut_short = false;
    m->state = RLI_ACQUIRE_QUEUED;
    m->repeated = 0;
    m->place.asked = answer->sent;
    m->place.look_at = next_look(m, answer, now);
    if (may_be_stale && began_here)
        m->place.look_at = rli_min(m->place.look_at, rli_add(now, m->terms->reserve / 4));
    m->wake = rli_min(m->place.look_at, rli_acquire_latest_start(m));
    if (m->place.go && now < m->deadline) {
        rli_place_turn(m, now, out);
    } else if (may_be_stale && m->place.looks && now < m->deadline) {
        m->place.doubts = true;
        rli_acquire_begin(m, now, out);
    } else if (m->wake <= now) {
        rli_acquire_finish(m, RL_BUSY, out);
    }
}

/* What may have come of the request is taken back, and another node is asked; without one, votes tell what there is to be told. A single node
 * whose connection died under the request is asked once more: whoever tried at random now would lose its turn (S4.4). */
void rli_place_refused(struct rli_acquire *m, rli_instant now, struct rli_actions *out)
{
    const struct rli_ballot *b = &m->ballot;
    struct rli_place *p = &m->place;
    bool undecided = m->verdict == RLI_UNDECIDED;

    rli_place_leave(m, out);
    if (rli_place_wins(m))
        out->clean |= b->yes | b->unknown;
    if (m->terms->nodes == 1 && b->died & ~m->repeated) {
        m->repeated |= b->died;
    } else {
        p->shunned = rli_bit(p->node) | (now < p->shunned_until ? p->shunned : 0);
        p->shunned_until = rli_add(now, shunned_for);
    }
    if (now >= (undecided ? m->deadline : rli_acquire_latest_start(m)))
        rli_acquire_finish(m, undecided ? rli_ballot_verdict(b, m->terms) : m->verdict, out);
    else if (!rli_place_take(m, now, out))
        rli_acquire_begin(m, now, out);
}

/* The next place is as good: its age is that of the call. What may be reserved for the old one is in the way of the new one. */
void rli_place_lost(struct rli_acquire *m, rli_instant now, struct rli_actions *out)
{
    if (m->state == RLI_ACQUIRE_PLACING) /* the answer will tell */
        return;
    rli_place_leave(m, out);
    if (m->state == RLI_ACQUIRE_QUEUED && !rli_place_take(m, now, out))
        rli_acquire_begin(m, now, out);
}

/* A place of our own is as good as if we had taken it when we came: it has our age. */
void rli_place_called(struct rli_acquire *m, rli_instant now, bool alone, struct rli_actions *out)
{
    if (m->state != RLI_ACQUIRE_LINED_UP)
        return;
    if (now >= m->wake)
        rli_acquire_finish(m, RL_BUSY, out);
    else if (alone || !rli_place_take(m, now, out))
        rli_acquire_begin(m, now, out);
}

/* The lock is ours already. That happened after the last request that found us waiting, so it holds from the sending of that one (S4.12). If too
 * little of that is left, it is asked for once more. */
static bool is_given(struct rli_acquire *m, rli_instant now, struct rli_actions *out)
{
    rli_span lease = rli_min(m->ttl, m->terms->reserve);
    rli_instant until = rli_confirmed(m->terms, m->place.asked, lease);

    if (rli_until(until, now) < rli_max(m->terms->min_validity, lease / 2))
        return false;
    m->e[m->place.node] = until;
    rli_acquire_finish(m, RL_OK, out);
    return true;
}

/* In our turn: what was in our way may be gone. But two that have their turns on different nodes would call each other like this without end. */
bool rli_place_follows(struct rli_acquire *m)
{
    static const uint32_t often_enough = 4;

    return m->place.admitted && m->place.followed++ < often_enough;
}

/* Hints, all of them but "yours", which nobody else can say (S4.5, D1). While we cannot follow, only "go" is remembered: it may come before the answer
 * to the request that caused it, and the others are older than that answer. */
void rli_place_told(struct rli_acquire *m, rli_instant now, enum rli_word word, struct rli_actions *out)
{
    bool queued = m->state == RLI_ACQUIRE_QUEUED;

    if (word == RLI_YOURS && queued && is_given(m, now, out))
        return;
    if (word == RLI_YOURS)
        word = RLI_GO;
    if (word == RLI_GO && queued) {
        rli_place_turn(m, now, out);
    } else if (word == RLI_GO && m->state == RLI_ACQUIRE_SLEEPING && rli_place_follows(m)) {
        rli_acquire_begin(m, now, out);
    } else if (word == RLI_GO) {
        m->place.go = true;
    } else if (word == RLI_LOOK && queued) {
        ask(m, false, now, out);
    } else if (word == RLI_NEXT && queued) {
        m->place.look_at = rli_min(m->place.look_at, rli_add(now, m->terms->reserve + 2 * RLI_MS + up_to(m, 6 * RLI_MS)));
        m->wake = rli_min(m->wake, m->place.look_at);
    }
}
