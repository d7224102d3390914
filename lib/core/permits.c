/* SPDX-License-Identifier: MIT */
/* permits.c - see permits.h. */
#include "core/permits.h"

static size_t words_per_server(const struct rli_permits *p)
{
    return (p->count + 31U) / 32;
}

size_t rli_permits_size(const struct rli_permits *permits, const struct rli_terms *terms)
{
    return terms->nodes * words_per_server(permits) * sizeof *permits->taken;
}

void rli_permits_choose(struct rli_permits *permits, uint64_t start)
{
    if (!permits->next)
        permits->known = permits->refusals = 0;
    permits->current = (uint16_t)(permits->next ? permits->next - 1U : start % permits->count);
    permits->taken_on = 0;
    permits->refused = permits->at_once = false;
}

void rli_permits_reserve(struct rli_permits *permits, uint16_t permit)
{
    permits->reserved = permit;
    permits->next = 0;
}

void rli_permits_note_refusal(struct rli_permits *permits, uint32_t node, const struct rli_answer *refusal)
{
    size_t words = words_per_server(permits);
    uint32_t beyond = refusal->taken_words ? 0 : UINT32_MAX;

    for (size_t i = 0; i < words; i++)
        permits->taken[node * words + i] = i < refusal->taken_words ? (uint32_t)refusal->taken[i] : beyond;
    permits->known |= rli_bit(node);
    permits->taken_on |= refusal->taken_words ? rli_bit(node) : 0;
    permits->refused = true;
}

static uint32_t servers_that_refuse(const struct rli_permits *p, uint32_t nodes, uint32_t permit)
{
    uint32_t found = 0;

    for (uint32_t i = 0; i < nodes; i++)
        if (p->known & rli_bit(i) && p->taken[i * words_per_server(p) + permit / 32] & rli_bit(permit % 32))
            found |= rli_bit(i);
    return found;
}

/* The best permit is free on the most servers. Among equals it is the nearest, which keeps contenders apart. */
bool rli_permits_advance(struct rli_permits *permits, const struct rli_terms *terms, uint32_t unavailable)
{
    uint32_t fewest = terms->nodes - terms->quorum + 1;

    if (!permits->refused)
        return false;
    permits->next = 0;
    permits->refusals++;
    for (uint32_t step = 1; step < permits->count && permits->refusals < permits->count; step++) {
        uint32_t permit = (permits->current + step) % permits->count;
        uint32_t against = servers_that_refuse(permits, terms->nodes, permit) | unavailable;

        if (permits->known & ~against && rli_count(against) < fewest) {
            fewest = rli_count(against);
            permits->next = (uint16_t)(permit + 1);
        }
    }
    return permits->next != 0;
}
