/* SPDX-License-Identifier: MIT */
/* slot_map.c - slot maps, and the vote that combines the maps of several sources.
 *
 * Votes are counted per slot, because whole maps differ while slots move. The count walks all maps in step, from one
 * range boundary to the next, so its cost follows the number of ranges and not the number of slots. */
#include "discovery/slot_map.h"

#include "os/port.h"

#include <assert.h>
#include <string.h>

void rli_slot_map_clear(struct rli_slot_map *map)
{
    if (map->by_id)
        memset(map->by_id, 0, 2 * sizeof *map->by_id * map->primary_room);
    map->primary_count = map->range_count = 0;
    map->list_digest = 0;
    map->self = NULL;
}

void rli_slot_map_free(struct rli_slot_map *map)
{
    rli_free(map->primaries);
    rli_free(map->by_id);
    rli_free(map->ranges);
    *map = (struct rli_slot_map){0};
}

static bool same_address(const struct rli_primary *a, const struct rli_primary *b)
{
    return a->port == b->port && strcmp(a->host, b->host) == 0;
}

bool rli_same_primary(const struct rli_primary *a, const struct rli_primary *b)
{
    if (a->id[0] || b->id[0])
        return strcmp(a->id, b->id) == 0;
    return a->epoch == b->epoch && (same_address(a, b) || (a->run[0] && strcmp(a->run, b->run) == 0));
}

/* FNV-1a, with a final mix so that the sum of several digests depends on all their bits. */
static uint64_t digest_of(const char *id)
{
    uint64_t digest = UINT64_C(0xcbf29ce484222325);

    for (; *id; id++)
        digest = (digest ^ (unsigned char)*id) * UINT64_C(0x100000001b3);
    digest = (digest ^ digest >> 32) * UINT64_C(0x9e3779b97f4a7c15);
    return digest ^ digest >> 32;
}

/* The primary's entry in the hash table, or the free one that it would get. The table must exist. */
static uint16_t *entry_of(const struct rli_slot_map *map, const struct rli_primary *primary)
{
    uint32_t mask = 2 * map->primary_room - 1, at = (uint32_t)digest_of(primary->id) & mask;

    while (map->by_id[at] && !rli_same_primary(&map->primaries[map->by_id[at] - 1], primary))
        at = (at + 1) & mask;
    return &map->by_id[at];
}

int rli_slot_map_find(const struct rli_slot_map *map, const struct rli_primary *primary)
{
    return map->primary_count ? *entry_of(map, primary) - 1 : -1;
}

const struct rli_slot_range *rli_slot_map_range(const struct rli_slot_map *map, uint32_t slot)
{
    uint32_t low = 0, high = map->range_count;

    while (low < high) {
        uint32_t middle = (low + high) / 2;
        if (slot < map->ranges[middle].first)
            high = middle;
        else if (slot > map->ranges[middle].last)
            low = middle + 1;
        else
            return &map->ranges[middle];
    }
    return NULL;
}

/* Returns the array with room for one more item, or NULL. */
static void *make_room(void *array, uint32_t count, uint32_t *room, size_t item_size)
{
    uint32_t doubled = *room ? 2 * *room : 1;

    if (count < *room)
        return array;
    array = rli_realloc(array, doubled * item_size);
    if (array)
        *room = doubled;
    return array;
}

/* Returns false if there is no memory for one more primary. */
static bool make_room_for_primary(struct rli_slot_map *map)
{
    uint32_t room = map->primary_room;

    if (map->primary_count < room)
        return true;
    struct rli_primary *primaries = make_room(map->primaries, map->primary_count, &room, sizeof *primaries);
    if (!primaries)
        return false;
    map->primaries = primaries;
    uint16_t *by_id = rli_calloc(2 * sizeof *by_id * room);
    if (!by_id)
        return false;
    rli_free(map->by_id);
    map->by_id = by_id;
    map->primary_room = room;
    for (uint32_t i = 0; i < map->primary_count; i++)
        *entry_of(map, &primaries[i]) = (uint16_t)(i + 1);
    return true;
}

enum rli_added rli_slot_map_add(struct rli_slot_map *map, uint32_t first, uint32_t last, const struct rli_primary *primary,
                                bool confirmed)
{
    int index = rli_slot_map_find(map, primary);
    struct rli_slot_range *ranges = map->ranges, *previous = map->range_count ? &ranges[map->range_count - 1] : NULL;

    assert(first <= last && last < RLI_SLOTS && !map->self);
    if (previous && previous->last + 1U == first && previous->primary == index && previous->confirmed == confirmed) {
        previous->last = (uint16_t)last;
        return RLI_ADDED;
    }
    if (map->range_count == RLI_SLOTS || (index < 0 && map->primary_count == RLI_MAX_PRIMARIES))
        return RLI_ADD_TOO_MANY;
    ranges = make_room(ranges, map->range_count, &map->range_room, sizeof *ranges);
    if (!ranges)
        return RLI_ADD_NO_MEMORY;
    map->ranges = ranges;
    if (index < 0) {
        if (!make_room_for_primary(map))
            return RLI_ADD_NO_MEMORY;
        index = (int)map->primary_count++;
        map->primaries[index] = *primary;
        *entry_of(map, primary) = (uint16_t)(index + 1);
        map->list_digest += digest_of(primary->id);
    }
    ranges[map->range_count++] = (struct rli_slot_range){(uint16_t)first, (uint16_t)last, (uint8_t)index, confirmed};
    return RLI_ADDED;
}

/* ---- The vote ---- */

struct vote {
    const struct rli_slot_map *voters[RLI_MAX_ANSWERS];
    uint16_t next_range[RLI_MAX_ANSWERS]; /* each voter's first range that does not end before the current slot */
    uint32_t count, sources;
    bool cluster;
};

/* A server that was asked at two addresses has one vote. */
static bool has_voted(const struct vote *vote, const struct rli_primary *source)
{
    for (uint32_t i = 0; i < vote->count; i++)
        if (rli_same_primary(vote->voters[i]->self, source))
            return true;
    return false;
}

static void admit_voters(struct vote *vote, const struct rli_slot_map *const *answers, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        const struct rli_slot_map *answer = answers[i];
        if (vote->cluster && answer->primary_count > vote->sources)
            vote->sources = answer->primary_count;
        if (!vote->cluster || (answer->self && !has_voted(vote, answer->self)))
            vote->voters[vote->count++] = answer;
    }
}

/* Keeps the largest group of voters that list the same primaries. Across different lists, a replaced primary and its successor
 * could both vote for one shard, and two majorities would no longer have to share a server. */
static void keep_largest_group(struct vote *vote)
{
    uint64_t digest = 0;
    uint32_t largest = 0, kept = 0;

    for (uint32_t i = 0; i + largest < vote->count; i++) {
        uint32_t size = 0;
        for (uint32_t k = i; k < vote->count; k++)
            size += vote->voters[k]->list_digest == vote->voters[i]->list_digest;
        if (size > largest) {
            largest = size;
            digest = vote->voters[i]->list_digest;
        }
    }
    for (uint32_t i = 0; i < vote->count; i++)
        if (vote->voters[i]->list_digest == digest)
            vote->voters[kept++] = vote->voters[i];
    vote->count = kept;
}

/* Moves every voter to the slot. Returns the last slot up to which no voter's choice changes. */
static uint32_t advance(struct vote *vote, uint32_t slot)
{
    uint32_t last = RLI_SLOTS - 1;

    for (uint32_t i = 0; i < vote->count; i++) {
        const struct rli_slot_map *map = vote->voters[i];
        while (vote->next_range[i] < map->range_count && map->ranges[vote->next_range[i]].last < slot)
            vote->next_range[i]++;
        if (vote->next_range[i] == map->range_count)
            continue;
        const struct rli_slot_range *range = &map->ranges[vote->next_range[i]];
        uint32_t end = range->first > slot ? range->first - 1U : range->last;
        last = end < last ? end : last;
    }
    return last;
}

/* The primary that a voter names for the current slot, or NULL. */
static const struct rli_primary *choice(const struct vote *vote, uint32_t voter, uint32_t slot)
{
    const struct rli_slot_map *map = vote->voters[voter];
    uint32_t next = vote->next_range[voter];

    return next < map->range_count && map->ranges[next].first <= slot ? &map->primaries[map->ranges[next].primary] : NULL;
}

/* The only choice that more than half of the voters can have made (Boyer-Moore), or NULL. */
static const struct rli_primary *front_runner(const struct vote *vote, uint32_t slot)
{
    const struct rli_primary *leader = NULL;
    uint32_t lead = 0;

    for (uint32_t i = 0; i < vote->count; i++) {
        const struct rli_primary *named = choice(vote, i, slot);
        if (!named)
            continue;
        if (!lead)
            leader = named;
        lead = rli_same_primary(leader, named) ? lead + 1 : lead - 1;
    }
    return leader;
}

struct support {
    const struct rli_primary *entry; /* the entry whose address the client will use */
    uint32_t votes, others;          /* others: the votes without the primary's own */
};

/* The address at which a primary has itself answered is the best one; any address is better than none. */
static struct support count_support(const struct vote *vote, uint32_t slot, const struct rli_primary *candidate)
{
    struct support support = {.entry = candidate};
    const struct rli_primary *own = NULL;

    for (uint32_t i = 0; i < vote->count; i++) {
        const struct rli_primary *named = choice(vote, i, slot), *self = vote->voters[i]->self;
        bool is_candidate = self && rli_same_primary(self, candidate);
        own = is_candidate ? self : own;
        if (!named || !rli_same_primary(named, candidate))
            continue;
        support.votes++;
        support.others += !is_candidate;
        if (!support.entry->port)
            support.entry = named;
    }
    if (own)
        support.entry = own;
    return support;
}

static uint32_t votes_for_address(const struct vote *vote, const struct rli_primary *primary)
{
    uint32_t votes = 0;

    for (uint32_t i = 0; i < vote->count; i++) {
        const struct rli_primary *named = choice(vote, i, 0);
        votes += named && named->epoch == primary->epoch && same_address(named, primary);
    }
    return votes;
}

static bool is_numeric(const char *host)
{
    return strchr(host, ':') || !host[strspn(host, "0123456789.")];
}

/* Sentinels may spell one server differently. It gets the address that most of them give; in a tie, a numeric one needs no resolver.
 * Its run id is known only if they agree on it. Returns the number of votes for that address. */
static uint32_t choose_address(const struct vote *vote, const struct rli_primary *candidate, struct rli_primary *ret)
{
    const char *run = "";
    bool agree = true;
    uint32_t most = 0;

    *ret = *candidate;
    for (uint32_t i = 0; i < vote->count; i++) {
        const struct rli_primary *named = choice(vote, i, 0);
        if (!named || !rli_same_primary(named, candidate))
            continue;
        uint32_t votes = votes_for_address(vote, named);
        if (votes > most || (votes == most && is_numeric(named->host) && !is_numeric(ret->host))) {
            most = votes;
            *ret = *named;
        }
        agree &= !run[0] || !named->run[0] || strcmp(run, named->run) == 0;
        run = named->run[0] ? named->run : run;
    }
    run = agree ? run : "";
    memcpy(ret->run, run, strlen(run) + 1);
    return most;
}

bool rli_slot_map_tally(struct rli_slot_map *ret, const struct rli_slot_map *const *answers, uint32_t count, uint32_t sentinels,
                        struct rli_tally *ret_tally)
{
    struct vote vote = {.sources = sentinels, .cluster = sentinels == 0};

    assert(count <= RLI_MAX_ANSWERS);
    rli_slot_map_clear(ret);
    admit_voters(&vote, answers, count);
    *ret_tally = (struct rli_tally){.sources = vote.sources, .voters = vote.count};
    if (vote.cluster)
        keep_largest_group(&vote);
    ret_tally->unanimous = vote.count == ret_tally->voters;

    uint32_t majority = vote.sources / 2 + 1;
    uint32_t to_confirm = vote.cluster && vote.sources <= 2 ? vote.sources - 1 : majority;

    for (uint32_t slot = 0, last; slot < RLI_SLOTS; slot = last + 1) {
        last = advance(&vote, slot);
        const struct rli_primary *candidate = front_runner(&vote, slot);
        if (!candidate)
            continue;
        struct support support = count_support(&vote, slot, candidate);
        ret_tally->unanimous &= support.votes == vote.count;
        if (support.votes < majority)
            continue;
        struct rli_primary chosen;
        if (!vote.cluster) {
            ret_tally->mixed = choose_address(&vote, candidate, &chosen) < majority;
            support.entry = &chosen;
        }
        bool confirmed = support.others >= to_confirm;
        enum rli_added added = rli_slot_map_add(ret, slot, last, support.entry, confirmed);
        if (added == RLI_ADD_NO_MEMORY) {
            rli_slot_map_clear(ret);
            ret_tally->served = ret_tally->confirmed = 0;
            return false;
        }
        if (added == RLI_ADDED) {
            ret_tally->served += last - slot + 1;
            ret_tally->confirmed += confirmed ? last - slot + 1 : 0;
        }
    }
    return true;
}
