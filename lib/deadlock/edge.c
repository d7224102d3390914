/* SPDX-License-Identifier: MIT */
/* edge.c - the text of an edge. Its fields are separated by tabs, and numbers are hexadecimal:
 *     wait, holder, version, probe, writer, held mode, wanted mode, flags, held name, wanted name, label, wanted keys[, owner]
 * The ids have 16 digits, as has each wanted key. */
#include "deadlock/edge.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

enum { GIVES_UP = 1, DEADLOCKED = 2, ID_DIGITS = 16 };

size_t rli_edge_write(const struct rli_edge *edge, char text[RLI_EDGE_TEXT])
{
    int length = snprintf(
        text, RLI_EDGE_TEXT, "%016" PRIx64 "\t%016" PRIx64 "\t%" PRIx64 "\t%" PRIx64 "\t%" PRIx64 "\t%x\t%x\t%x\t%s\t%s\t%s\t",
        edge->wait, edge->holder, edge->version, edge->probe, edge->writer, edge->held_mode, edge->wanted_mode,
        (edge->gives_up ? GIVES_UP : 0U) | (edge->deadlocked ? DEADLOCKED : 0U), edge->held_name, edge->wanted_name, edge->label);

    _Static_assert(8 * (ID_DIGITS + 1) + 2 * RLI_EDGE_NAME + RL_MAX_LABEL + 1 + RL_MAX_NAMES * ID_DIGITS + RLI_EDGE_OWNER <
                       RLI_EDGE_TEXT,
                   "it fits");
    for (uint32_t i = 0; i < edge->wanted_count; i++)
        length += snprintf(text + length, (size_t)(RLI_EDGE_TEXT - length), "%016" PRIx64, edge->wanted_keys[i]);
    if (*edge->owner)
        length += snprintf(text + length, (size_t)(RLI_EDGE_TEXT - length), "\t%s", edge->owner);
    return (size_t)length;
}

struct reader {
    const char *at, *end;
    bool failed;
};

/* Returns the next field's length, and moves behind it. */
static size_t next_field(struct reader *reader, const char **ret_field)
{
    const char *tab = memchr(reader->at, '\t', (size_t)(reader->end - reader->at));

    *ret_field = reader->at;
    reader->at = tab ? tab + 1 : reader->end;
    return (size_t)((tab ? tab : reader->end) - *ret_field);
}

static uint64_t hex_value(struct reader *reader, const char *digits, size_t length)
{
    uint64_t value = 0;

    reader->failed |= length == 0 || length > ID_DIGITS;
    for (size_t i = 0; i < length; i++) {
        bool is_letter = digits[i] >= 'a' && digits[i] <= 'f';
        reader->failed |= !is_letter && (digits[i] < '0' || digits[i] > '9');
        value = value << 4 | (uint64_t)(is_letter ? digits[i] - 'a' + 10 : digits[i] & 15);
    }
    return value;
}

static uint64_t read_number(struct reader *reader)
{
    const char *field;
    size_t length = next_field(reader, &field);

    return hex_value(reader, field, length);
}

static uint32_t read_mode(struct reader *reader)
{
    uint64_t mode = read_number(reader);

    reader->failed |= mode >= RLI_EDGE_PERMIT + RL_MAX_PERMITS;
    return (uint32_t)mode;
}

static void read_text(struct reader *reader, char *to, size_t room)
{
    const char *field;
    size_t length = next_field(reader, &field);

    reader->failed |= length >= room;
    for (size_t i = 0; i < length && !reader->failed; i++) {
        reader->failed = field[i] < ' ' || field[i] > '~';
        to[i] = field[i];
    }
}

bool rli_edge_read(const char *line, size_t length, struct rli_edge *ret)
{
    struct reader reader = {.at = line, .end = line + length};
    const char *keys;

    *ret = (struct rli_edge){.wait = read_number(&reader)};
    ret->holder = read_number(&reader);
    ret->version = read_number(&reader);
    ret->probe = read_number(&reader);
    ret->writer = read_number(&reader);
    ret->held_mode = read_mode(&reader);
    ret->wanted_mode = read_mode(&reader);
    uint64_t flags = read_number(&reader);
    ret->gives_up = flags & GIVES_UP;
    ret->deadlocked = flags & DEADLOCKED;
    read_text(&reader, ret->held_name, sizeof ret->held_name);
    read_text(&reader, ret->wanted_name, sizeof ret->wanted_name);
    read_text(&reader, ret->label, sizeof ret->label);
    length = next_field(&reader, &keys);
    if (length == 0 || length % ID_DIGITS || length / ID_DIGITS > RL_MAX_NAMES)
        return false;
    for (; length; length -= ID_DIGITS, keys += ID_DIGITS)
        ret->wanted_keys[ret->wanted_count++] = hex_value(&reader, keys, ID_DIGITS);
    read_text(&reader, ret->owner, sizeof ret->owner);
    return !reader.failed;
}
