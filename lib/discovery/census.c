/* SPDX-License-Identifier: MIT */
/* census.c - counts discovered Sentinels. tests/model/replacement.pml shows what each rule of the vote is needed for. */
#include "discovery/census.h"

#include <stdio.h>
#include <string.h>

static bool same_id(const struct rli_source *a, const struct rli_source *b)
{
    return a->id[0] && strcmp(a->id, b->id) == 0;
}

/* A Sentinel that has answered at several addresses counts at the first. */
static bool counts(const struct rli_source *first, const struct rli_source *source, uint64_t poll)
{
    if (source->answered_in != poll)
        return false;
    while (first->answered_in != poll || !same_id(first, source))
        first = first->next;
    return first == source;
}

/* A source that has failed lately, or still owes an earlier poll its answer, is not worth waiting for. */
static bool is_expected(const struct rli_source *source, uint64_t poll, rli_instant started)
{
    return source->named_in == poll && source->done_in != poll && source->asked >= started && !source->node->dialer.backoff;
}

struct rli_census rli_census_take(const struct rli_source *first, uint64_t poll, rli_instant started)
{
    struct rli_census census = {0};

    for (const struct rli_source *source = first; source; source = source->next) {
        bool adds = is_expected(source, poll, started), earlier = true;

        for (const struct rli_source *other = first; other && adds; other = other->next) {
            earlier &= other != source;
            adds = !same_id(other, source) || !(other->answered_in == poll || (earlier && is_expected(other, poll, started)));
        }
        census.ids += counts(first, source, poll);
        census.possible += adds;
    }
    census.possible += census.ids;
    return census;
}

static bool is_listed_by_any(const struct rli_source *first, const char *id)
{
    for (const struct rli_source *source = first; source; source = source->next)
        for (uint32_t i = 0; source->listed_in && i < source->queries->others.count; i++)
            if (strcmp(source->queries->others.known[i].server.id, id) == 0)
                return true;
    return false;
}

/* The address of a Sentinel that is gone may pass to one of another deployment, with the same service name. */
bool rli_census_admit(const struct rli_source *first, struct rli_source *source, uint64_t poll)
{
    const struct rli_sentinel_queries *queries = source->queries;

    source->member = false;
    if (!source->listed && source->id[0] && strcmp(source->id, queries->id) != 0) {
        source->listed_in = 0;
        if (!is_listed_by_any(first, queries->id))
            return false;
    }
    memcpy(source->id, queries->id, sizeof source->id);
    if (queries->listed)
        source->listed_in = poll;
    while (first && !(first->member && same_id(first, source)))
        first = first->next;
    source->member = !first;
    return true;
}

/* A new Sentinel starts with the primary of its configuration file. With one that is cut off, it could form a majority for a former
 * primary. So it votes only once it has heard from all others. */
uint32_t rli_census_votes(const struct rli_source *first, uint64_t poll, uint32_t sentinels, const struct rli_slot_map **ret)
{
    uint32_t ids = rli_census_take(first, poll, RLI_NEVER).ids, votes = 0;

    for (const struct rli_source *source = first; source && ids <= sentinels; source = source->next)
        if (counts(first, source, poll) && rli_sentinel_has_heard(source->queries, sentinels))
            ret[votes++] = &source->answer;
    return votes;
}

bool rli_census_explain(const struct rli_source *first, uint64_t poll, uint32_t sentinels, char *text, size_t size)
{
    const struct rli_slot_map *answers[RLI_MAX_URL_HOSTS];
    uint32_t ids = rli_census_take(first, poll, RLI_NEVER).ids, votes = rli_census_votes(first, poll, sentinels, answers);

    if (ids > sentinels)
        snprintf(text, size, "%u Sentinels answered, but the URL says sentinels=%u: stop the others, or correct it in all clients",
                 ids, sentinels);
    else
        snprintf(text, size, "%u of %u Sentinels answered, but %u cannot vote before having heard from all others", ids, sentinels,
                 ids - votes);
    return votes < ids;
}
