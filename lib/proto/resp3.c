/* SPDX-License-Identifier: MIT */
/* resp3.c - see resp3.h. */
#include "proto/resp3.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

static const uint64_t most_length = UINT32_MAX; /* the reader's limits are far lower */

/* Does the line that begins here pass as it is? That of an array does if it is seen not to be a null. */
static bool passes(const char *from, const char *end)
{
    if (*from == '*')
        return end - from > 1 && from[1] >= '1' && from[1] <= '9';
    return *from == '$' || *from == ':' || *from == '+' || *from == '-';
}

/* A byte of a line that tells a length. False: it does not belong there. */
static bool read_length(struct rli_resp3 *at, char byte)
{
    if (at->ended)
        return byte == '\n';
    if (byte >= '0' && byte <= '9' && (!at->none || (!at->digits && byte == '1'))) { /* nothing is negative but -1 */
        at->digits = true;
        at->length = at->length * 10 + (uint64_t)(byte - '0');
        return at->length <= most_length;
    }
    if (byte == '-' && !at->digits && !at->none) {
        at->none = true;
        return true;
    }
    at->ended = byte == '\r' && at->digits;
    return at->ended;
}

static void begin_line(struct rli_resp3 *at, char type, bool passing)
{
    at->type = type;
    at->passing = passing;
    at->none = at->digits = type == '_'; /* a null without a length */
    at->ended = false;
    at->length = 0;
}

/* The string that a line announced. */
static void expect_string(struct rli_resp3 *at)
{
    at->string = at->none ? 0 : at->length + 2;
}

/* Each of these three passes as much of its part as has come, and returns where that ends. */
static const char *pass_length(struct rli_resp3 *at, const char *from, const char *end)
{
    for (; from < end; from++) {
        if (!read_length(at, *from)) {
            at->broken = true;
            break;
        }
        if (*from == '\n') {
            if (at->type == '$')
                expect_string(at);
            at->type = 0;
            return from + 1;
        }
    }
    return from;
}

static const char *pass_text(struct rli_resp3 *at, const char *from, const char *end)
{
    const char *stop = memchr(from, '\n', (size_t)(end - from));

    if (!stop)
        return end;
    at->type = 0;
    return stop + 1;
}

static const char *pass_string(struct rli_resp3 *at, const char *from, const char *end)
{
    size_t run = (size_t)(end - from) < at->string ? (size_t)(end - from) : (size_t)at->string;

    at->string -= run;
    return from + run;
}

/* Goes on with what passes as it is; ends where something else begins. */
static const char *pass(struct rli_resp3 *at, const char *from, const char *end)
{
    while (from < end && !at->broken) {
        if (!at->type && !at->string) {
            if (!passes(from, end))
                break;
            begin_line(at, *from++, true);
        }
        if (at->type == '$' || at->type == '*')
            from = pass_length(at, from, end);
        else if (at->type)
            from = pass_text(at, from, end);
        from = pass_string(at, from, end);
    }
    return from;
}

/* The line that has ended, as RESP2 has it. */
static size_t rewrite(struct rli_resp3 *at)
{
    char type = at->type;
    int size;

    at->type = 0;
    if (at->none)
        return (size_t)snprintf(at->text, sizeof at->text, "$-1\r\n");
    if (type == '=') {
        at->broken = at->length < 4;
        at->length -= 4;
        at->skip = 4;
        expect_string(at);
        size = snprintf(at->text, sizeof at->text, "$%" PRIu64 "\r\n", at->length);
    } else if (type == '>') {
        size = snprintf(at->text, sizeof at->text, "*%" PRIu64 "\r\n*-1\r\n", at->length + 1);
    } else {
        size = snprintf(at->text, sizeof at->text, "*%" PRIu64 "\r\n", type == '%' ? 2 * at->length : at->length);
    }
    return at->broken ? 0 : (size_t)size;
}

size_t rli_resp3_next(struct rli_resp3 *at, const char **in, const char *end, const char **ret)
{
    const char *from = *in;

    while (from < end && at->skip > 0) {
        from++;
        at->skip--;
    }
    *ret = from;
    if (!at->type || at->passing)
        from = pass(at, from, end);
    *in = from;
    if (from > *ret)
        return (size_t)(from - *ret);
    for (; from < end && !at->broken; from++) {
        if (!at->type) {
            at->broken = !memchr("*>~%=_", *from, 6);
            begin_line(at, *from, false);
        } else if (!read_length(at, *from)) {
            at->broken = true;
        } else if (*from == '\n') {
            *in = from + 1;
            *ret = at->text;
            return rewrite(at);
        }
    }
    *in = from;
    return 0;
}
