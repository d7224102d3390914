/* SPDX-License-Identifier: MIT */
/* test_slots.c - the pure parts of Sentinel and Cluster support: hash slots, the parser of topology replies (T9), the vote
 * per slot (T1, T3), and the check of announced addresses (T8). Nothing here opens a socket. */
#include "../fake_port.h"

#include "discovery/map_parser.h"
#include "os/sock_scope.h"
#include "proto/codec.h"
#include "proto/hash_slot.h"

#include <arpa/inet.h>
#include <netdb.h>
#include <sys/un.h>
#include <unistd.h>

#define COUNT(array) (sizeof(array) / sizeof *(array))

/* ---- Hash slots ---- */

static uint16_t slot_of(const char *key)
{
    return rli_hash_slot(key, strlen(key));
}

static void hash_slots_follow_the_specification(void **state)
{
    (void)state;
    assert_int_equal(slot_of("123456789"), 0x31c3);
    assert_int_equal(slot_of("foo"), 12182);
    assert_int_equal(slot_of(""), 0);
    assert_int_equal(slot_of("a{foo}b{bar}"), slot_of("foo"));
    assert_int_equal(slot_of("}{foo}"), slot_of("foo"));
    assert_int_equal(slot_of("a{{foo}}"), slot_of("{foo"));
    assert_int_not_equal(slot_of("{}{foo}"), slot_of("foo"));

    static const char *const stray[] = {"{", "}", "a{}", "{}{foo}", "}{", "a{b"}, *const fine[] = {"", "a", "{a}", "}{a}{"};
    for (size_t i = 0; i < COUNT(stray); i++)
        assert_true(rli_has_stray_brace(stray[i], strlen(stray[i])));
    for (size_t i = 0; i < COUNT(fine); i++)
        assert_false(rli_has_stray_brace(fine[i], strlen(fine[i])));
}

static void hash_slots_match_a_bitwise_crc(void **state)
{
    uint64_t seed = 1;

    (void)state;
    for (int round = 0; round < 2000; round++) {
        char key[40];
        size_t length = random_of(&seed) % sizeof key;
        unsigned crc = 0;
        for (size_t i = 0; i < length; i++) {
            unsigned char byte = (unsigned char)random_of(&seed);
            byte = byte == '{' ? 0 : byte;
            key[i] = (char)byte;
            crc ^= (unsigned)byte << 8;
            for (int bit = 0; bit < 8; bit++)
                crc = (crc & 0x8000 ? crc << 1 ^ 0x1021 : crc << 1) & 0xffff;
        }
        assert_int_equal(rli_hash_slot(key, length), crc % RLI_SLOTS);
    }
}

/* ---- The parser ---- */

enum { VIOLATION = -1, INCOMPLETE = -2 };

static struct rli_slot_map map;
static struct rli_map_parser parser;

/* Reads a reply as a connection does, in pieces of `step` bytes. The source is source:7000. */
static int parse_in_steps(enum rli_map_command command, const char *bytes, size_t size, size_t step)
{
    struct rli_codec *codec = rli_codec_new();
    struct rli_reply reply;
    int result = INCOMPLETE;

    if (!codec)
        return RLI_MAP_NO_MEMORY;
    rli_codec_speak_resp3(codec);
    rli_map_parser_begin(&parser, command, (struct rli_map_source){"source", 7000, RLI_SCOPE_HOST}, &map);
    for (size_t at = 0; at < size && result == INCOMPLETE; at += step) {
        const char *piece = bytes + at;
        size_t length = size - at < step ? size - at : step;
        assert_true(rli_codec_feed(codec, piece, length));
        for (enum rli_next next;
             result == INCOMPLETE && (next = rli_codec_next_map(codec, &parser.base, &reply)) != RLI_NEXT_NONE;) {
            if (next == RLI_NEXT_VIOLATION)
                result = VIOLATION;
            else if (reply.type != RLI_PUSH)
                result = (int)rli_map_parser_end(&parser, &reply);
        }
    }
    rli_codec_free(codec);
    return result;
}

/* A short notation: '|' ends a line. The result must not depend on how the bytes arrive. */
static int parse(enum rli_map_command command, const char *text)
{
    char bytes[1024], *end = bytes;

    for (const char *c = text; *c; c++)
        end = *c == '|' ? stpcpy(end, "\r\n") : mempcpy(end, c, 1);
    int bytewise = parse_in_steps(command, bytes, (size_t)(end - bytes), 1);
    int whole = parse_in_steps(command, bytes, (size_t)(end - bytes), sizeof bytes);
    assert_int_equal(bytewise, whole);
    return whole;
}

static void assert_owner(uint32_t slot, const char *id, const char *host, uint16_t port)
{
    const struct rli_primary *owner = rli_slot_map_owner(&map, slot);

    assert_non_null(owner);
    assert_string_equal(owner->id, id);
    assert_string_equal(owner->host, host);
    assert_int_equal(owner->port, port);
    assert_int_equal(owner->source_scope, RLI_SCOPE_HOST);
}

static int begin_case(void **state)
{
    (void)state;
    fake_begin();
    return 0;
}

static int end_case(void **state)
{
    (void)state;
    rli_slot_map_free(&map);
    return fake.live != 0;
}

static void cluster_slots_is_read_in_every_version(void **state)
{
    static const char *const replies[] = {
        /* Redis 6: unordered, without metadata */
        "*2|*4|:100|:16383|*3|$3|::1|:7001|$1|b|*3|$1|r|:1|$1|r|*3|:0|:98|*3|$6|source|:7000|$1|a|",
        /* RESP2 with metadata; an empty host */
        "*2|*3|:0|:98|*4|$0||:7000|$1|a|*0|*4|:100|:16383|*4|$3|::1|:7001|$1|b|*2|$8|hostname|$1|x|*4|$1|r|:1|$1|r|*0|",
        /* RESP3 behind a push; a null host; two ranges that touch */
        (">3|$7|message|$1|c|$1|m|*3|*3|:0|:9|*4|_|:7000|$1|a|%0|*3|:10|:98|*4|_|:7000|$1|a|%0|"
         "*3|:100|:16383|*4|$3|::1|:7001|$1|b|%1|$2|ip|$1|x|"),
    };

    (void)state;
    for (size_t i = 0; i < COUNT(replies); i++) {
        assert_int_equal(parse(RLI_CLUSTER_SLOTS, replies[i]), RLI_MAP_OK);
        assert_int_equal(map.primary_count, 2);
        assert_int_equal(map.range_count, 2);
        assert_owner(0, "a", "source", 7000);
        assert_owner(98, "a", "source", 7000);
        assert_null(rli_slot_map_owner(&map, 99));
        assert_owner(100, "b", "::1", 7001);
        assert_owner(16383, "b", "::1", 7001);
        assert_ptr_equal(map.self, rli_slot_map_owner(&map, 0));
    }
}

static void a_source_is_no_primary_unless_it_lists_itself(void **state)
{
    (void)state;
    assert_int_equal(parse(RLI_CLUSTER_SLOTS, "*0|"), RLI_MAP_OK);
    assert_true(!map.self && !map.range_count);
    assert_int_equal(parse(RLI_CLUSTER_SLOTS, "*1|*4|:0|:1|*3|$6|source|:7001|$1|a|*3|$6|source|:7000|$1|b|"), RLI_MAP_OK);
    assert_null(map.self);
    assert_int_equal(parse(RLI_CLUSTER_SLOTS, "*2|*3|:0|:0|*3|_|:7000|$1|a|*3|:1|:1|*3|_|:7000|$1|b|"), RLI_MAP_OK);
    assert_null(map.self);
    assert_int_equal(parse(RLI_CLUSTER_SLOTS, "*1|*3|:0|:1|*3|$1|?|:7000|$1|a|"), RLI_MAP_OK);
    assert_owner(0, "a", "", 0);
    assert_null(map.self);
    /* The URL may spell a host name in another case than the cluster does. */
    assert_int_equal(parse(RLI_CLUSTER_SLOTS, "*1|*3|:0|:1|*3|$6|SOURCE|:7000|$1|a|"), RLI_MAP_OK);
    assert_non_null(map.self);
}

static void sentinel_master_is_read(void **state)
{
    static const char *const heads[] = {"*12|", "%6|"};
    char text[300];

    (void)state;
    for (size_t i = 0; i < COUNT(heads); i++) {
        snprintf(text, sizeof text,
                 "%s$4|name|$2|ip|$2|ip|$8|10.0.0.7|$4|port|$4|6380|$3|new|*1|$4|port|$12|config-epoch|$2|41|"
                 "$19|num-other-sentinels|$1|2|",
                 heads[i]);
        assert_int_equal(parse(RLI_SENTINEL_MASTER, text), RLI_MAP_OK);
        assert_owner(0, "", "10.0.0.7", 6380);
        assert_owner(16383, "", "10.0.0.7", 6380);
        assert_int_equal(map.primaries->epoch, 41);
        assert_int_equal(parser.other_sentinels, 2);
    }
}

static void bad_replies_are_named_and_leave_no_map(void **state)
{
    static const struct {
        enum rli_map_command command;
        int result;
        const char *text;
    } cases[] = {
        {RLI_CLUSTER_SLOTS, RLI_MAP_REFUSED, "-ERR This instance has cluster support disabled|"},
        {RLI_CLUSTER_SLOTS, RLI_MAP_MALFORMED, "+OK|"},
        {RLI_CLUSTER_SLOTS, RLI_MAP_MALFORMED, "_|"},
        {RLI_CLUSTER_SLOTS, RLI_MAP_MALFORMED, "*2|:1|:2|"},
        {RLI_CLUSTER_SLOTS, RLI_MAP_MALFORMED, ">1|*0|*2|$1|a|$1|b|"},
        {RLI_CLUSTER_SLOTS, RLI_MAP_MALFORMED, "*1|*2|:0|:1|"},
        {RLI_CLUSTER_SLOTS, RLI_MAP_MALFORMED, "*1|*3|:0|:1|:2|"},
        {RLI_CLUSTER_SLOTS, RLI_MAP_MALFORMED, "*1|*3|$1|0|:1|*3|$1|h|:1|$1|a|"},
        {RLI_CLUSTER_SLOTS, RLI_MAP_MALFORMED, "*1|*3|:0|:1|*2|$1|h|:1|"},
        {RLI_CLUSTER_SLOTS, RLI_MAP_MALFORMED, "*1|*3|:0|:1|*3|$1|h|:1|$0||"},
        {RLI_CLUSTER_SLOTS, RLI_MAP_MALFORMED, "*1|*3|:0|:1|*3|$1|h|:1|$41|01234567890123456789012345678901234567890|"},
        {RLI_CLUSTER_SLOTS, RLI_MAP_BAD_RANGE, "*1|*3|:5|:4|*3|$1|h|:1|$1|a|"},
        {RLI_CLUSTER_SLOTS, RLI_MAP_BAD_RANGE, "*1|*3|:-1|:4|*3|$1|h|:1|$1|a|"},
        {RLI_CLUSTER_SLOTS, RLI_MAP_BAD_RANGE, "*1|*3|:0|:16384|*3|$1|h|:1|$1|a|"},
        {RLI_CLUSTER_SLOTS, RLI_MAP_OVERLAP, "*2|*3|:5|:9|*3|$1|h|:1|$1|a|*3|:0|:5|*3|$1|h|:2|$1|b|"},
        {RLI_CLUSTER_SLOTS, RLI_MAP_BAD_ADDRESS, "*1|*3|:0|:1|*3|$6|/tmp/s|:1|$1|a|"},
        {RLI_CLUSTER_SLOTS, RLI_MAP_BAD_ADDRESS, "*1|*3|:0|:1|*3|$3|a\nb|:1|$1|a|"},
        {RLI_CLUSTER_SLOTS, RLI_MAP_BAD_ADDRESS, "*1|*3|:0|:1|*3|$1|h|:65536|$1|a|"},
        {RLI_CLUSTER_SLOTS, VIOLATION, "*16385|"},
        {RLI_CLUSTER_SLOTS, VIOLATION, "*1|*1025|"},
        {RLI_CLUSTER_SLOTS, VIOLATION, "*1|*1|*1|*1|*1|:1|"},
        {RLI_SENTINEL_MASTER, RLI_MAP_REFUSED, "-ERR No such master with that name|"},
        {RLI_SENTINEL_MASTER, RLI_MAP_MALFORMED, "*0|"},
        {RLI_SENTINEL_MASTER, RLI_MAP_MALFORMED, "*4|$2|ip|$1|h|$4|port|$1|1|"},
        {RLI_SENTINEL_MASTER, RLI_MAP_MALFORMED, "*6|$2|ip|$1|h|$4|port|$1|1|$12|config-epoch|$2|-1|"},
        {RLI_SENTINEL_MASTER, RLI_MAP_MALFORMED, "*8|$2|ip|$1|h|$4|port|$1|1|$12|config-epoch|$1|1|$2|ip|$1|g|"},
        {RLI_SENTINEL_MASTER, RLI_MAP_BAD_ADDRESS, "*6|$2|ip|$2|/s|$4|port|$1|1|$12|config-epoch|$1|1|"},
        {RLI_SENTINEL_MASTER, RLI_MAP_BAD_ADDRESS, "*6|$2|ip|$1|h|$4|port|$1|x|$12|config-epoch|$1|1|"},
    };

    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++) {
        int result = parse(cases[i].command, cases[i].text);
        if (result != cases[i].result)
            fail_msg("%s: %d", cases[i].text, result);
        assert_true(!map.range_count && !map.primary_count && !map.self);
    }
}

/* Slot i belongs to primary i % primaries, which has a replica with a name of `padding` bytes. */
static int parse_fragmented(uint32_t ranges, uint32_t primaries, int padding)
{
    char *bytes = NULL;
    size_t size = 0;
    FILE *out = open_memstream(&bytes, &size);

    assert_non_null(out);
    fprintf(out, "*%u\r\n", ranges);
    for (uint32_t i = 0; i < ranges; i++)
        fprintf(out, "*4\r\n:%u\r\n:%u\r\n*3\r\n$1\r\nh\r\n:%u\r\n$5\r\n%05u\r\n*1\r\n$%d\r\n%*s\r\n", i, i, 1 + i % primaries,
                i % primaries, padding, padding, "");
    assert_int_equal(fclose(out), 0);
    int result = parse_in_steps(RLI_CLUSTER_SLOTS, bytes, size, 16384);
    free(bytes);
    return result;
}

static void large_replies_are_read_up_to_the_limits(void **state)
{
    (void)state;
    assert_int_equal(parse_fragmented(RLI_SLOTS, RLI_MAX_PRIMARIES, 150), RLI_MAP_OK);
    assert_owner(255, "00255", "h", 256);
    assert_owner(16383, "00255", "h", 256);
    assert_int_equal(parse_fragmented(RLI_SLOTS, 1, 0), RLI_MAP_OK);
    assert_int_equal(map.range_count, 1);
    assert_int_equal(parse_fragmented(257, 257, 0), RLI_MAP_TOO_MANY);
    assert_int_equal(parse_fragmented(10000, 10000, 0), RLI_MAP_TOO_MANY);
    assert_int_equal(parse_fragmented(RLI_SLOTS, 2, 250), VIOLATION);
    assert_true(map.primary_room <= RLI_MAX_PRIMARIES && map.range_room <= RLI_SLOTS);
}

static void the_parser_survives_each_failed_allocation(void **state)
{
    int result = RLI_MAP_NO_MEMORY;

    (void)state;
    for (uint64_t call = 1; result == RLI_MAP_NO_MEMORY; call++) {
        rli_slot_map_free(&map);
        fake.fail_at = fake.calls + call;
        result = parse_fragmented(9, 5, 0);
        assert_int_equal(map.range_count, result == RLI_MAP_OK ? 9 : 0);
    }
    assert_int_equal(result, RLI_MAP_OK);
    assert_true(fake.calls < fake.fail_at);
}

/* ---- The vote ---- */

enum { BLOCKS = 8, BLOCK = RLI_SLOTS / BLOCKS, MAX_VIEWS = 9 };

/* A view is written "self:owners", with a letter or '-' for each block of slots. */
static void build_view(struct rli_slot_map *view, const char *text, bool cluster)
{
    struct rli_primary primary = {.host = "h"};

    for (uint32_t block = 0; block < BLOCKS; block++) {
        char owner = text[2 + block];
        primary.id[0] = (char)(cluster ? owner : 0);
        primary.port = (uint16_t)(owner | 0x20); /* behind Sentinel, 'A' is 'a' in a later epoch */
        primary.epoch = owner < 'a';
        if (owner != '-')
            assert_int_equal(rli_slot_map_add(view, block * BLOCK, block * BLOCK + BLOCK - 1, &primary, false), RLI_ADDED);
    }
    primary.id[0] = text[0];
    int self = cluster ? rli_slot_map_find(view, &primary) : -1;
    view->self = self < 0 ? NULL : &view->primaries[self];
}

static struct rli_tally tally;

/* Returns the owner of each block: a capital if it is confirmed, '-' for nobody. */
static const char *vote(uint32_t sentinels, const char *const *texts)
{
    static char owners[BLOCKS + 1];
    struct rli_slot_map views[MAX_VIEWS] = {0};
    const struct rli_slot_map *answers[MAX_VIEWS];
    uint32_t count = 0;

    for (; texts[count]; count++) {
        build_view(&views[count], texts[count], sentinels == 0);
        answers[count] = &views[count];
    }
    assert_true(rli_slot_map_tally(&map, answers, count, sentinels, &tally));
    for (uint32_t block = 0; block < BLOCKS; block++) {
        const struct rli_slot_range *range = rli_slot_map_range(&map, block * BLOCK);
        assert_ptr_equal(range, rli_slot_map_range(&map, block * BLOCK + BLOCK - 1));
        owners[block] = (char)(range ? map.primaries[range->primary].port - (range->confirmed ? 0x20 : 0) : '-');
    }
    while (count)
        rli_slot_map_free(&views[--count]);
    return owners;
}

#define VOTE(sentinels, ...) vote(sentinels, (const char *const[]){__VA_ARGS__, NULL})

static void sentinels_need_a_majority_of_the_url(void **state)
{
    (void)state;
    assert_string_equal(VOTE(1, "-:aaaaaaaa"), "AAAAAAAA");
    assert_string_equal(VOTE(3, "-:aaaaaaaa"), "--------");
    assert_string_equal(VOTE(4, "-:aaaaaaaa", "-:aaaaaaaa"), "--------");
    assert_string_equal(VOTE(3, "-:aaaaaaaa", "-:AAAAAAAA"), "--------");
    assert_string_equal(VOTE(3, "-:aaaaaaaa", "-:bbbbbbbb", "-:bbbbbbbb"), "BBBBBBBB");
    assert_true(tally.sources == 3 && tally.voters == 3 && tally.served == RLI_SLOTS && !tally.unanimous);
}

static void a_cluster_votes_per_slot(void **state)
{
    (void)state;
    assert_string_equal(VOTE(0, "a:aaaaaaaa"), "AAAAAAAA");
    assert_string_equal(VOTE(0, "a:aaaabbbb"), "--------");
    assert_string_equal(VOTE(0, "a:aaaabbbb", "b:aaaabbbb"), "AAAABBBB");
    assert_true(tally.unanimous && tally.confirmed == RLI_SLOTS);
    /* No two answers are alike. */
    assert_string_equal(VOTE(0, "a:aaabbbcc", "b:aabbbbcc", "c:aaabbccc"), "AAaBBbCC");
    /* A primary cannot confirm itself (T3). */
    assert_string_equal(VOTE(0, "a:aaabbbcc", "b:aaabbbcc"), "aaabbbCC");
    /* A replica has no vote, a server that was asked twice has one, and the longest list sets the majority. */
    assert_string_equal(VOTE(0, "a:aaabbbcc", "r:aaabbbcc"), "--------");
    assert_string_equal(VOTE(0, "a:aaabbbcc", "a:aaabbbcc"), "--------");
    assert_string_equal(VOTE(0, "a:aaabbbcc", "b:aaabbbcc", "r:aaabbbcd"), "--------");
    /* x has replaced a, which has not noticed. */
    assert_string_equal(VOTE(0, "a:aaabbbcc", "x:xxxbbbcc", "b:xxxbbbcc", "c:xxxbbbcc"), "XXXBBBCC");
    /* Also y has replaced b. Neither b and y together confirm x, nor does b's outdated vote keep a in place. */
    assert_string_equal(VOTE(0, "b:xxxbbbcc", "y:xxxyyycc"), "--------");
    assert_string_equal(VOTE(0, "a:aaayyycc", "b:aaabbbcc"), "--------");
}

static uint32_t listed_in(const char *text)
{
    uint32_t listed = 0;

    for (const char *c = text + 2; *c; c++)
        listed |= *c == '-' ? 0 : 1U << (*c - 'a');
    return listed;
}

/* Counts one block by the rule's words. */
static char expected_owner(char texts[][BLOCKS + 3], uint32_t count, uint32_t block)
{
    uint32_t sources = 0, voted = 0, list = 0, group[256] = {0}, votes[8] = {0}, others[8] = {0};
    bool is_voter[MAX_VIEWS];

    for (uint32_t i = 0; i < count; i++) {
        uint32_t listed = listed_in(texts[i]), self = 1U << (texts[i][0] - 'a'), length = (uint32_t)__builtin_popcount(listed);
        sources = length > sources ? length : sources;
        is_voter[i] = listed & ~voted & self;
        voted |= listed & self;
        group[listed] += is_voter[i];
    }
    for (uint32_t i = 0; i < count; i++)
        if (is_voter[i] && group[listed_in(texts[i])] > group[list])
            list = listed_in(texts[i]);
    for (uint32_t i = 0; i < count; i++) {
        char owner = texts[i][2 + block];
        if (is_voter[i] && listed_in(texts[i]) == list && owner != '-') {
            votes[owner - 'a']++;
            others[owner - 'a'] += owner != texts[i][0];
        }
    }
    for (int owner = 0; owner < 8; owner++)
        if (2 * votes[owner] > sources)
            return (char)(owner + (2 * others[owner] > sources || others[owner] == sources - 1 ? 'A' : 'a'));
    return '-';
}

static void random_votes_match_a_plain_count(void **state)
{
    uint64_t seed = 28;
    uint32_t served = 0, unserved = 0;

    (void)state;
    for (int round = 0; round < 3000; round++) {
        char texts[MAX_VIEWS][BLOCKS + 3] = {""};
        const char *list[MAX_VIEWS + 1] = {NULL};
        uint32_t count = 1 + (uint32_t)random_of(&seed) % MAX_VIEWS, shards = 1 + (uint32_t)random_of(&seed) % 6;
        for (uint32_t i = 0; i < count; i++) {
            texts[i][0] = (char)('a' + random_of(&seed) % (shards + 1));
            texts[i][1] = ':';
            for (uint32_t block = 0; block < BLOCKS; block++)
                texts[i][2 + block] =
                    (char)(random_of(&seed) % 16 ? 'a' + (int)(block % shards) : "abcdefg-"[random_of(&seed) % 8]);
            list[i] = texts[i];
        }
        const char *owners = vote(0, list);
        uint32_t blocks = 0;
        for (uint32_t block = 0; block < BLOCKS; block++) {
            assert_int_equal(owners[block], expected_owner(texts, count, block));
            blocks += owners[block] != '-';
        }
        assert_int_equal(tally.served, blocks * BLOCK);
        served += blocks;
        unserved += BLOCKS - blocks;
    }
    assert_true(served > 3000 && unserved > 3000);
}

static void a_primary_is_reached_where_it_has_answered(void **state)
{
    struct rli_slot_map views[3] = {0};
    const struct rli_slot_map *answers[] = {&views[0], &views[1], &views[2]};

    (void)state;
    build_view(&views[0], "b:aaabbbcc", true);
    build_view(&views[1], "c:aaabbbcc", true);
    build_view(&views[2], "a:aaabbbcc", true);
    views[0].primaries[0].port = 0;
    views[1].primaries[0].port = 1;
    assert_true(rli_slot_map_tally(&map, answers, 2, 0, &tally));
    assert_int_equal(rli_slot_map_owner(&map, 0)->port, 1);
    assert_true(rli_slot_map_tally(&map, answers, 3, 0, &tally));
    assert_int_equal(rli_slot_map_owner(&map, 0)->port, 'a');

    rli_slot_map_free(&map);
    fake.fail_at = fake.calls + 3;
    assert_false(rli_slot_map_tally(&map, answers, 3, 0, &tally));
    assert_true(!map.range_count && !tally.served);
    for (size_t i = 0; i < COUNT(views); i++)
        rli_slot_map_free(&views[i]);
}

/* ---- Announced addresses ---- */

static void local_addresses_are_accepted_only_from_their_own_scope(void **state)
{
    static const char *const hosts[][10] = {
        [RLI_SCOPE_GLOBAL] = {"10.0.0.1", "192.0.2.1", "169.255.0.1", "128.0.0.1", "240.0.0.1", "2001:db8::1", "::ffff:10.0.0.1"},
        [RLI_SCOPE_HOST] = {"127.0.0.1", "127.9.9.9", "0.0.0.0", "0x7f.1", "2130706433", "::1", "::", "::ffff:127.0.0.1"},
        [RLI_SCOPE_LINK] = {"169.254.1.2", "fe80::1", "febf::1", "::ffff:169.254.1.2"},
        [RLI_SCOPE_NONE] = {"224.0.0.1", "255.255.255.255", "ff02::1"},
    };
    const struct addrinfo numeric = {.ai_flags = AI_NUMERICHOST, .ai_socktype = SOCK_STREAM};
    const struct sockaddr_un path = {.sun_family = AF_UNIX, .sun_path = "/s"};
    struct rli_address address = {.size = sizeof path};

    (void)state;
    memcpy(address.bytes, &path, sizeof path);
    assert_int_equal(rli_address_scope(&address), RLI_SCOPE_NONE);
    for (enum rli_scope scope = RLI_SCOPE_GLOBAL; scope <= RLI_SCOPE_NONE; scope++) {
        for (const char *const *host = hosts[scope]; *host; host++) {
            struct addrinfo *found;
            assert_int_equal(getaddrinfo(*host, NULL, &numeric, &found), 0);
            address.size = found->ai_addrlen;
            memcpy(address.bytes, found->ai_addr, found->ai_addrlen);
            freeaddrinfo(found);
            if (rli_address_scope(&address) != scope)
                fail_msg("%s is in scope %d", *host, rli_address_scope(&address));
            assert_int_equal(rli_scope_allows(RLI_SCOPE_GLOBAL, &address), scope == RLI_SCOPE_GLOBAL);
            assert_int_equal(rli_scope_allows(RLI_SCOPE_HOST, &address), scope == RLI_SCOPE_GLOBAL || scope == RLI_SCOPE_HOST);
            assert_int_equal(rli_scope_allows(RLI_SCOPE_LINK, &address), scope == RLI_SCOPE_GLOBAL || scope == RLI_SCOPE_LINK);
            assert_int_equal(rli_scope_allows(RLI_SCOPE_NONE, &address), scope == RLI_SCOPE_GLOBAL);
        }
    }
}

static bool is_own(const char *host, const char *numeric, bool listed)
{
    struct rli_address address = {.size = sizeof(struct sockaddr_in)};
    struct sockaddr_in peer = {.sin_family = AF_INET};

    assert_int_equal(inet_pton(AF_INET, numeric, &peer.sin_addr), 1);
    memcpy(address.bytes, &peer, sizeof peer);
    return rli_is_own_name(host, &address, listed);
}

static void only_the_machines_own_name_may_be_loopback(void **state)
{
    char own[256] = "";

    (void)state;
    assert_true(is_own("db.test", "127.0.1.1", true));
    assert_true(is_own("db.test", "127.0.0.1", true));
    assert_false(is_own("db.test", "169.254.1.2", true));
    assert_false(is_own("not-this-machine.test", "127.0.1.1", false));
    assert_false(is_own("localhost", "127.0.0.1", true));
    assert_false(is_own("127.0.1.1", "127.0.1.1", true));
    assert_int_equal(gethostname(own, sizeof own - 1), 0);
    assert_int_equal(is_own(own, "127.0.1.1", false), is_own(own, "127.0.1.1", true)); /* The machine may be called localhost. */
    assert_false(is_own(own, "127.0.0.1", false));
}

static void the_sentinels_heard_from_last_are_kept(void **state)
{
    static struct rli_sentinel_list list;
    struct rli_codec *reader = rli_codec_new();
    struct rli_reply reply;
    char text[200];

    (void)state;
    rli_map_parser_begin(&parser, RLI_SENTINEL_SENTINELS, (struct rli_map_source){.host = "h"}, &map);
    parser.list = &list;
    assert_true(rli_codec_feed(reader, "*90\r\n", 5));
    for (int i = 0; i < 90; i++) {
        int age = 10 + i * 7 % 90;
        int length =
            snprintf(text, sizeof text, "*8\r\n+ip\r\n+a\r\n+port\r\n+%d\r\n+runid\r\n+id%d\r\n+last-hello-message\r\n+%d\r\n", age,
                     i, age * 300);
        assert_true(rli_codec_feed(reader, text, (size_t)length));
    }
    assert_int_equal(rli_codec_next_map(reader, &parser.base, &reply), RLI_NEXT_REPLY);
    assert_int_equal(rli_map_parser_end(&parser, &reply), RLI_MAP_OK);
    assert_int_equal(list.count, RLI_MAX_KNOWN_SENTINELS);
    for (uint32_t i = 0; i < list.count; i++) {
        assert_in_range(list.known[i].server.port, 10, 10 + RLI_MAX_KNOWN_SENTINELS - 1);
        assert_int_equal(list.known[i].down, list.known[i].server.port > 20);
    }
    rli_codec_free(reader);
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, begin_case, end_case)

int main(void)
{
    const struct CMUnitTest tests[] = {
        CASE(hash_slots_follow_the_specification),
        CASE(hash_slots_match_a_bitwise_crc),
        CASE(cluster_slots_is_read_in_every_version),
        CASE(a_source_is_no_primary_unless_it_lists_itself),
        CASE(sentinel_master_is_read),
        CASE(the_sentinels_heard_from_last_are_kept),
        CASE(only_the_machines_own_name_may_be_loopback),
        CASE(bad_replies_are_named_and_leave_no_map),
        CASE(large_replies_are_read_up_to_the_limits),
        CASE(the_parser_survives_each_failed_allocation),
        CASE(sentinels_need_a_majority_of_the_url),
        CASE(a_cluster_votes_per_slot),
        CASE(random_votes_match_a_plain_count),
        CASE(a_primary_is_reached_where_it_has_answered),
        CASE(local_addresses_are_accepted_only_from_their_own_scope),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
