/* SPDX-License-Identifier: MIT */
/* quorum.c - see quorum.h. */
#include "core/quorum.h"

#include "redlatch.h"

#include <assert.h>

rli_span rli_drift(const struct rli_terms *terms, rli_span ttl)
{
    /* (ttl in ms) * ppm is the drift in nanoseconds; rounded up to the next whole millisecond of ttl. */
    return rli_to_ms_ceil(ttl) * (int64_t)terms->drift_ppm + 2 * RLI_MS;
}

rli_instant rli_confirmed(const struct rli_terms *terms, rli_instant sent, rli_span ttl)
{
    return rli_add(sent, ttl - rli_drift(terms, ttl));
}

/* Nodes are asked at the same instant, so most values are equal, and one of the first few is it. */
int64_t rli_kth_largest(const int64_t *values, uint32_t n, uint32_t k)
{
    assert(k >= 1 && k <= n && n <= RL_MAX_NODES);
    for (uint32_t i = 0; i < n - 1; i++) {
        uint32_t larger = 0, equal = 0;
        if (i && values[i] == values[i - 1])
            continue;
        for (uint32_t j = 0; j < n; j++) {
            larger += values[j] > values[i];
            equal += values[j] == values[i];
        }
        if (larger < k && k <= larger + equal)
            return values[i];
    }
    return values[n - 1];
}

rli_instant rli_valid_until(const struct rli_terms *terms, const rli_instant *e)
{
    return rli_kth_largest(e, terms->nodes, terms->quorum);
}

uint32_t rli_holding(const struct rli_terms *terms, const rli_instant *e, rli_instant now)
{
    uint32_t mask = 0;
    for (uint32_t i = 0; i < terms->nodes; i++)
        if (e[i] > now)
            mask |= rli_bit(i);
    return mask;
}

/* ---- Ballots ------------------------------------------------------------------------------------------------------------------------- */

void rli_ballot_open(struct rli_ballot *ballot, uint32_t nodes)
{
    *ballot = (struct rli_ballot){.open = nodes};
}

bool rli_ballot_count(struct rli_ballot *ballot, uint32_t node, const struct rli_answer *answer)
{
    uint32_t bit = rli_bit(node);

    if (!(ballot->open & bit))
        return false;
    ballot->open &= ~bit;
    if (answer->at != RLI_GONE && answer->sent != RLI_GONE)
        ballot->slowest = rli_max(ballot->slowest, rli_until(answer->at, answer->sent));
    switch (answer->outcome) {
    case RL_NODE_YES:
        ballot->yes |= bit;
        return true;
    case RL_NODE_GRACE:
        ballot->grace |= bit;
        ballot->outdated |= answer->outdated ? bit : 0;
        ballot->unknown |= answer->unknown ? bit : 0;
        ballot->other |= bit;
        return true;
    case RL_NODE_HELD_BY_OTHER:
        ballot->other |= bit;
        return true;
    case RL_NODE_ABSENT:
        ballot->absent |= bit;
        return true;
    default:
        break;
    }
    ballot->failed |= bit;
    if (answer->denied)
        ballot->denied |= bit;
    if (answer->cross_slot || answer->evicts)
        ballot->apart |= bit;
    if (answer->misrouted)
        ballot->misrouted |= bit;
    if (answer->unknown)
        ballot->unknown |= bit;
    if (answer->died)
        ballot->died |= bit;
    return true;
}

void rli_ballot_close(struct rli_ballot *ballot, uint32_t unsent)
{
    ballot->failed |= ballot->open;
    ballot->unknown |= ballot->open & ~unsent;
    ballot->open = 0;
}

int rli_ballot_failure(const struct rli_ballot *ballot)
{
    if (ballot->failed && ballot->denied == ballot->failed)
        return RL_E_AUTH;
    return ballot->failed && ballot->apart == ballot->failed ? RL_E_UNSUPPORTED : RL_E_NO_QUORUM;
}

int rli_ballot_verdict(const struct rli_ballot *ballot, const struct rli_terms *terms)
{
    if (rli_count(ballot->yes) >= terms->quorum)
        return RL_OK;
    if (rli_count(ballot->yes | ballot->open) >= terms->quorum)
        return RLI_UNDECIDED;
    if (rli_count(ballot->failed) > terms->nodes - terms->quorum)
        return rli_ballot_failure(ballot);
    /* The open votes decide whether this is an outage, unless a node has seen a holder. */
    if (!(ballot->other & ~ballot->grace) && ballot->grace &&
        rli_count(ballot->failed | ballot->open) > terms->nodes - terms->quorum)
        return RLI_UNDECIDED;
    return RL_BUSY;
}
