/* SPDX-License-Identifier: MIT */
/* map_parser.c - turns the elements of a topology reply into a slot map.
 *
 *     CLUSTER SLOTS                       [[first, last, [host, port, id, ...], replicas...], ...]
 *     SENTINEL MASTER                     [field, value, field, value, ...]
 *     SENTINEL GET-MASTER-ADDR-BY-NAME    [host, port]
 *     SENTINEL SENTINELS                  [[field, value, ...], ...]
 *
 * Replicas, metadata and unknown fields are skipped. After the first fault the rest of the reply is ignored. */
#include "discovery/map_parser.h"

#include "core/digits.h"
#include "proto/reply.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

static void fail(struct rli_map_parser *parser, enum rli_map_status status)
{
    if (parser->status == RLI_MAP_OK)
        parser->status = status;
}

static bool text_is(const struct rli_element *element, const char *word)
{
    return (size_t)element->number == strlen(word) && memcmp(element->text, word, strlen(word)) == 0;
}

/* Copies a text of letters, digits and the given punctuation. */
static bool copy_text(char *to, size_t max, const struct rli_element *element, const char *punctuation)
{
    size_t length = (size_t)element->number;

    if (element->type != RLI_ELEMENT_TEXT || length > max)
        return false;
    for (size_t i = 0; i < length; i++) {
        char c = element->text[i];
        bool alphanumeric = (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
        if (!alphanumeric && (!c || !strchr(punctuation, c)))
            return false;
    }
    memcpy(to, element->text, length);
    to[length] = '\0';
    return true;
}

/* No '/' passes, so a host is never a path (T8). */
static void read_host(struct rli_map_parser *parser, const struct rli_element *element)
{
    char *host = parser->primary.host;

    if (element->type == RLI_ELEMENT_NULL || (element->type == RLI_ELEMENT_TEXT && element->number == 0)) {
        size_t length = strnlen(parser->source.host, RLI_MAX_HOST);
        memcpy(host, parser->source.host, length);
        host[length] = '\0';
    } else if (element->type == RLI_ELEMENT_TEXT && text_is(element, "?")) {
        host[0] = '\0';
    } else if (!copy_text(host, RLI_MAX_HOST, element, "-_.:%")) {
        fail(parser, RLI_MAP_BAD_ADDRESS);
    }
}

/* An integer, or a text of at most 18 digits. Returns -1 for anything else. */
static int64_t read_number(const struct rli_element *element)
{
    if (element->type == RLI_ELEMENT_INTEGER)
        return element->number;
    if (element->type != RLI_ELEMENT_TEXT || element->number < 1 || element->number > 18)
        return -1;
    return rli_decimal(element->text, (size_t)element->number, INT64_MAX);
}

static void read_port(struct rli_map_parser *parser, const struct rli_element *element)
{
    int64_t port = read_number(element);

    if (port < 0 || port > UINT16_MAX)
        fail(parser, RLI_MAP_BAD_ADDRESS);
    else
        parser->primary.port = (uint16_t)port;
}

static void add_range(struct rli_map_parser *parser)
{
    struct rli_slot_map *map = parser->map;

    if (!parser->primary.host[0])
        parser->primary.port = 0;
    enum rli_added added = rli_slot_map_add(map, parser->first, parser->last, &parser->primary, false);
    if (added != RLI_ADDED)
        fail(parser, added == RLI_ADD_NO_MEMORY ? RLI_MAP_NO_MEMORY : RLI_MAP_TOO_MANY);
}

/* ---- CLUSTER SLOTS ---- */

enum { FIRST_SLOT, LAST_SLOT, PRIMARY }; /* the items of a range */
enum { HOST, PORT, NODE_ID };            /* the items of a server */

static void require_array(struct rli_map_parser *parser, const struct rli_element *element, int64_t min_length)
{
    if (element->type != RLI_ELEMENT_ARRAY || element->number < min_length)
        fail(parser, RLI_MAP_MALFORMED);
}

static void read_range_item(struct rli_map_parser *parser, const struct rli_element *element)
{
    parser->item = element->index;
    if (element->index == PRIMARY)
        require_array(parser, element, NODE_ID + 1);
    if (element->index >= PRIMARY)
        return;
    if (element->type != RLI_ELEMENT_INTEGER)
        fail(parser, RLI_MAP_MALFORMED);
    else if (element->number < (element->index == FIRST_SLOT ? 0 : parser->first) || element->number >= RLI_SLOTS)
        fail(parser, RLI_MAP_BAD_RANGE);
    else if (element->index == FIRST_SLOT)
        parser->first = (uint16_t)element->number;
    else
        parser->last = (uint16_t)element->number;
}

static void read_primary_item(struct rli_map_parser *parser, const struct rli_element *element)
{
    if (element->index == HOST) {
        read_host(parser, element);
    } else if (element->index == PORT) {
        read_port(parser, element);
    } else if (element->index == NODE_ID) {
        if (copy_text(parser->primary.id, RLI_NODE_ID, element, "-_") && parser->primary.id[0])
            add_range(parser);
        else
            fail(parser, RLI_MAP_MALFORMED);
    }
}

static void read_cluster_element(struct rli_map_parser *parser, const struct rli_element *element)
{
    if (element->depth == 1)
        require_array(parser, element, PRIMARY + 1);
    else if (element->depth == 2)
        read_range_item(parser, element);
    else if (element->depth == 3 && parser->item == PRIMARY)
        read_primary_item(parser, element);
}

static int by_first_slot(const void *a, const void *b)
{
    return ((const struct rli_slot_range *)a)->first - ((const struct rli_slot_range *)b)->first;
}

/* The reply does not mark the server that sends it, so the server is recognized by the address at which it was asked.
 * If several primaries share that address, it identifies none of them. */
static const struct rli_primary *find_self(const struct rli_map_parser *parser)
{
    const struct rli_primary *self = NULL;

    for (uint32_t i = 0; i < parser->map->primary_count; i++) {
        const struct rli_primary *primary = &parser->map->primaries[i];
        if (primary->port != parser->source.port || strcasecmp(primary->host, parser->source.host) != 0)
            continue;
        if (self)
            return NULL;
        self = primary;
    }
    return self;
}

static void finish_cluster(struct rli_map_parser *parser)
{
    struct rli_slot_map *map = parser->map;

    if (map->range_count > 1) /* Redis 6 lists the ranges by node */
        qsort(map->ranges, map->range_count, sizeof *map->ranges, by_first_slot);
    for (uint32_t i = 1; i < map->range_count; i++)
        if (map->ranges[i].first <= map->ranges[i - 1].last)
            fail(parser, RLI_MAP_OVERLAP);
    map->self = find_self(parser);
}

/* ---- The replies of a Sentinel ---- */

enum {
    FIELD_IP,
    FIELD_PORT,
    FIELD_RUN,
    FIELD_FLAGS,
    FIELD_FAILOVER,
    FIELD_EPOCH,
    FIELD_OTHERS,
    FIELD_DOWN_AFTER,
    FIELD_HELLO,
    FIELD_UNKNOWN
};
enum { REQUIRED_FIELDS = 1 << FIELD_IP | 1 << FIELD_PORT | 1 << FIELD_EPOCH };
enum { THREE_HELLOS_MS = 6000 };

static bool text_contains(const struct rli_element *element, const char *word)
{
    return element->type == RLI_ELEMENT_TEXT && memmem(element->text, (size_t)element->number, word, strlen(word));
}

static void read_field_name(struct rli_map_parser *parser, const struct rli_element *element)
{
    static const char *const names[FIELD_UNKNOWN] = {"ip",
                                                     "port",
                                                     "runid",
                                                     "flags",
                                                     "failover-state",
                                                     "config-epoch",
                                                     "num-other-sentinels",
                                                     "down-after-milliseconds",
                                                     "last-hello-message"};

    if (element->type != RLI_ELEMENT_TEXT) {
        fail(parser, RLI_MAP_MALFORMED);
        return;
    }
    parser->item = 0;
    while (parser->item < FIELD_UNKNOWN && !text_is(element, names[parser->item]))
        parser->item++;
}

static void read_field_value(struct rli_map_parser *parser, const struct rli_element *element)
{
    if (parser->item == FIELD_UNKNOWN)
        return;
    int64_t number = read_number(element);
    bool repeated = parser->seen & 1U << parser->item;

    parser->seen |= 1U << parser->item;
    if (repeated || ((parser->item == FIELD_EPOCH || parser->item == FIELD_OTHERS) && number < 0))
        fail(parser, RLI_MAP_MALFORMED);
    else if (parser->item == FIELD_IP)
        read_host(parser, element);
    else if (parser->item == FIELD_PORT)
        read_port(parser, element);
    else if (parser->item == FIELD_RUN) /* An id of another form counts as unknown. */
        (void)copy_text(parser->list ? parser->primary.id : parser->primary.run, RLI_NODE_ID, element, "-_");
    else if (parser->item == FIELD_FLAGS)
        parser->down = text_contains(element, "s_down");
    else if (parser->item == FIELD_FAILOVER)
        parser->promoting = text_contains(element, "reconf") || text_contains(element, "update_config");
    else if (parser->item == FIELD_DOWN_AFTER)
        parser->down_after_ms = number;
    else if (parser->item == FIELD_EPOCH)
        parser->primary.epoch = (uint64_t)number;
    else if (parser->item == FIELD_OTHERS)
        parser->other_sentinels = number < UINT16_MAX ? (uint32_t)number : UINT16_MAX;
    else
        parser->silent_ms = number;
}

static void read_field(struct rli_map_parser *parser, const struct rli_element *element)
{
    if (element->index % 2 == 0)
        read_field_name(parser, element);
    else
        read_field_value(parser, element);
}

static void finish_primary(struct rli_map_parser *parser)
{
    parser->first = 0;
    parser->last = RLI_SLOTS - 1;
    if ((parser->seen & REQUIRED_FIELDS) == REQUIRED_FIELDS)
        add_range(parser);
    else
        fail(parser, RLI_MAP_MALFORMED);
}

/* Adds the Sentinel whose fields have been read, if it has an address and an id, and gets ready for the next. */
static void finish_known_sentinel(struct rli_map_parser *parser)
{
    struct rli_sentinel_list *list = parser->list;
    struct rli_known_sentinel *oldest = list->known;
    struct rli_known_sentinel found = {
        .server = parser->primary, .silent_ms = parser->silent_ms, .down = parser->down || parser->silent_ms > THREE_HELLOS_MS};

    parser->primary = (struct rli_primary){.source_scope = parser->source.scope};
    parser->seen = 0;
    parser->silent_ms = 0;
    parser->down = false;
    if (!found.server.host[0] || !found.server.port || !found.server.id[0])
        return;
    if (list->count < RLI_MAX_KNOWN_SENTINELS) {
        list->known[list->count++] = found;
        return;
    }
    for (uint32_t i = 1; i < list->count; i++)
        if (list->known[i].silent_ms > oldest->silent_ms)
            oldest = &list->known[i];
    if (found.silent_ms < oldest->silent_ms)
        *oldest = found;
}

/* The codec may take so short a reply without the parser. Either way it has joined the two texts by ':'. */
static void finish_address(struct rli_map_parser *parser, const struct rli_reply *reply)
{
    const char *colon = reply->elements == 2 ? strrchr(reply->text, ':') : NULL;

    if (!colon) {
        fail(parser, RLI_MAP_MALFORMED);
        return;
    }
    read_host(parser, &(struct rli_element){.type = RLI_ELEMENT_TEXT, .number = colon - reply->text, .text = reply->text});
    read_port(parser, &(struct rli_element){.type = RLI_ELEMENT_TEXT, .number = (int64_t)strlen(colon + 1), .text = colon + 1});
    parser->last = RLI_SLOTS - 1;
    add_range(parser);
}

static void read_sentinel_element(struct rli_map_parser *parser, const struct rli_element *element)
{
    if (parser->list && element->depth == 1) {
        require_array(parser, element, 0);
        finish_known_sentinel(parser);
    } else if (parser->command != RLI_SENTINEL_ADDRESS && element->depth == (parser->list ? 2U : 1U)) {
        read_field(parser, element);
    }
}

/* ---- Any reply ---- */

static void on_element(struct rli_parser *base, const struct rli_element *element)
{
    struct rli_map_parser *parser = (struct rli_map_parser *)base;

    if (element->type == RLI_ELEMENT_DISCARD) {
        rli_map_parser_begin(parser, parser->command, parser->source, parser->map);
        return;
    }
    parser->started |= element->depth == 0;
    if (element->depth == 0 || !parser->started || parser->status != RLI_MAP_OK)
        return;
    if (parser->command == RLI_CLUSTER_SLOTS)
        read_cluster_element(parser, element);
    else
        read_sentinel_element(parser, element);
}

void rli_map_parser_begin(struct rli_map_parser *parser, enum rli_map_command command, struct rli_map_source source,
                          struct rli_slot_map *map)
{
    *parser = (struct rli_map_parser){
        .base = {on_element}, .map = map, .source = source, .command = command, .primary.source_scope = source.scope};
    rli_slot_map_clear(map);
}

enum rli_map_status rli_map_parser_end(struct rli_map_parser *parser, const struct rli_reply *reply)
{
    if (reply->type == RLI_ERROR)
        parser->status = RLI_MAP_REFUSED;
    else if (reply->type == RLI_ARRAY && parser->command == RLI_SENTINEL_ADDRESS)
        finish_address(parser, reply);
    else if (reply->type != RLI_ARRAY || (reply->elements > 0 && !parser->started))
        parser->status = RLI_MAP_MALFORMED;
    else if (parser->status == RLI_MAP_OK && parser->command == RLI_CLUSTER_SLOTS)
        finish_cluster(parser);
    else if (parser->status == RLI_MAP_OK && parser->list)
        finish_known_sentinel(parser);
    else if (parser->status == RLI_MAP_OK)
        finish_primary(parser);
    if (parser->status != RLI_MAP_OK)
        rli_slot_map_clear(parser->map);
    return parser->status;
}

const char *rli_map_status_text(enum rli_map_status status)
{
    static const char *const texts[] = {
        [RLI_MAP_OK] = "valid topology reply",
        [RLI_MAP_REFUSED] = "topology request refused",
        [RLI_MAP_MALFORMED] = "malformed topology reply",
        [RLI_MAP_BAD_RANGE] = "topology reply has a reversed or out-of-bounds slot range",
        [RLI_MAP_OVERLAP] = "topology reply has overlapping slot ranges",
        [RLI_MAP_BAD_ADDRESS] = "topology reply has an invalid host or port",
        [RLI_MAP_TOO_MANY] = "topology reply lists more than 256 primaries",
        [RLI_MAP_NO_MEMORY] = "out of memory for the topology reply",
    };

    return texts[status];
}
