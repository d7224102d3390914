/* SPDX-License-Identifier: MIT */
/* fuzz_map.c - any bytes as a series of replies to CLUSTER SLOTS or SENTINEL MASTER. Every map that is accepted is well formed,
 * and so is their majority. The first byte selects the command and the size of the pieces in which the rest arrives. */
#include "fuzz.h"

#include "discovery/map_parser.h"
#include "proto/codec.h"

enum { MAX_REPLIES = 5 };

static void check_map(const struct rli_slot_map *map)
{
    MUST(map->primary_count <= RLI_MAX_PRIMARIES && map->primary_count <= map->range_count);
    for (uint32_t i = 0; i < map->range_count; i++) {
        const struct rli_slot_range *range = &map->ranges[i];
        MUST(range->first <= range->last && range->last < RLI_SLOTS && range->primary < map->primary_count);
        MUST(i == 0 || range[-1].last < range->first);
        MUST(rli_slot_map_range(map, range->first) == range && rli_slot_map_range(map, range->last) == range);
    }
    for (uint32_t i = 0; i < map->primary_count; i++) {
        const struct rli_primary *primary = &map->primaries[i];
        MUST(rli_slot_map_find(map, primary) == (int)i);
        MUST(!strpbrk(primary->host, "/?@ \r\n") && (primary->host[0] || !primary->port));
    }
}

static void check_majority(const struct rli_slot_map *const *answers, uint32_t count, uint32_t sentinels)
{
    struct rli_slot_map map = {0};
    struct rli_tally tally;

    MUST(rli_slot_map_tally(&map, answers, count, sentinels, &tally));
    check_map(&map);
    for (uint32_t i = 0; i < map.range_count; i++) {
        uint32_t votes = 0;
        for (uint32_t k = 0; k < count; k++) {
            const struct rli_primary *named = rli_slot_map_owner(answers[k], map.ranges[i].last);
            votes += named && rli_same_primary(named, &map.primaries[map.ranges[i].primary]);
        }
        MUST(2 * votes > tally.sources);
    }
    rli_slot_map_free(&map);
}

/* Reads the bytes as the replies to a Sentinel's queries. */
static void check_queries(const uint8_t *data, size_t size)
{
    for (enum rli_map_command command = RLI_SENTINEL_ADDRESS; command <= RLI_SENTINEL_SENTINELS; command++) {
        struct rli_codec *codec = rli_codec_new();
        struct rli_sentinel_list list = {0};
        struct rli_slot_map map = {0};
        struct rli_map_parser parser;
        struct rli_reply reply;

        MUST(codec);
        rli_map_parser_begin(&parser, command, (struct rli_map_source){"h", 1, 0}, &map);
        parser.list = command == RLI_SENTINEL_SENTINELS ? &list : NULL;
        if (rli_codec_feed(codec, (const char *)data, size) && rli_codec_next_map(codec, &parser.base, &reply) == RLI_NEXT_REPLY)
            MUST(rli_map_parser_end(&parser, &reply) == RLI_MAP_OK || !map.range_count);
        MUST(list.count <= RLI_MAX_KNOWN_SENTINELS && map.primary_count <= 1);
        for (uint32_t i = 0; i < list.count; i++)
            MUST(list.known[i].server.port && list.known[i].server.id[0] && !strchr(list.known[i].server.host, '/'));
        rli_slot_map_free(&map);
        rli_codec_free(codec);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (!size)
        return 0;
    enum rli_map_command command = data[0] & 1 ? RLI_SENTINEL_MASTER : RLI_CLUSTER_SLOTS;
    size_t step = 1 + data[0] / 2;
    struct rli_slot_map maps[MAX_REPLIES + 1] = {0};
    const struct rli_slot_map *answers[MAX_REPLIES];
    struct rli_codec *codec = rli_codec_new();
    struct rli_map_parser parser;
    enum rli_next next = RLI_NEXT_NONE;
    struct rli_reply reply;
    uint32_t count = 0;

    MUST(codec);
    check_queries(data + 1, size - 1);
    rli_codec_speak_resp3(codec);
    rli_map_parser_begin(&parser, command, (struct rli_map_source){"h", 1, 0}, maps);
    for (size_t at = 1; at < size && next == RLI_NEXT_NONE; at += step) {
        if (!rli_codec_feed(codec, (const char *)data + at, size - at < step ? size - at : step))
            break;
        while (count < MAX_REPLIES && (next = rli_codec_next_map(codec, &parser.base, &reply)) == RLI_NEXT_REPLY) {
            if (reply.type == RLI_PUSH)
                continue;
            MUST(rli_map_parser_end(&parser, &reply) == RLI_MAP_OK || !maps[count].range_count);
            check_map(&maps[count]);
            answers[count] = &maps[count];
            count++;
            rli_map_parser_begin(&parser, command, (struct rli_map_source){"h", (uint16_t)(1 + count), 0}, &maps[count]);
        }
    }
    check_majority(answers, count, command == RLI_SENTINEL_MASTER ? 3 : 0);
    for (uint32_t i = 0; i <= MAX_REPLIES; i++)
        rli_slot_map_free(&maps[i]);
    rli_codec_free(codec);
    return 0;
}
