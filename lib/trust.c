/* SPDX-License-Identifier: MIT */
/* trust.c - see trust.h. */
#include "trust.h"

#include <stdio.h>
#include <string.h>

static const char mark[] = "v1:";
enum { MARK_LEN = sizeof mark - 1, MOST_DIGITS = 15 };

struct rli_canary rli_canary_read(const char *text, size_t length)
{
    struct rli_canary canary = {.length = (uint8_t)(length < RLI_MAX_CANARY ? length : RLI_MAX_CANARY)};

    memcpy(canary.text, text, canary.length);
    return canary;
}

bool rli_canary_is(const struct rli_canary *canary, const char *text, size_t length)
{
    return canary->length && canary->length == length && memcmp(canary->text, text, length) == 0;
}

/* The number that ends at *end, which is where it begins then; -1 = there is none. */
static int64_t read_back(const struct rli_canary *canary, size_t *end)
{
    int64_t number = 0, unit = 1;

    for (int i = 0; i < MOST_DIGITS && *end && canary->text[*end - 1] >= '0' && canary->text[*end - 1] <= '9'; i++, unit *= 10)
        number += unit * (canary->text[--*end] - '0');
    return unit > 1 ? number : -1;
}

/* ":<born>" or ":<servers>+<born>", with the colon at *end. Returns born; -1 = it is neither. */
static int64_t read_born(const struct rli_canary *canary, size_t *end, int64_t *ret_servers)
{
    *end = canary->length;
    int64_t born = read_back(canary, end);

    *ret_servers = 0;
    if (*end && canary->text[*end - 1] == '+') {
        --*end;
        *ret_servers = read_back(canary, end);
    }
    return *ret_servers >= 0 && *end && canary->text[--*end] == ':' ? born : -1;
}

bool rli_canary_is_vouched(const struct rli_canary *canary)
{
    return read_born(canary, &(size_t){0}, &(int64_t){0}) == 0;
}

int64_t rli_canary_found_new(const struct rli_canary *canary, uint32_t nodes)
{
    size_t end;
    int64_t servers, born = read_born(canary, &end, &servers);

    return born > 0 && servers >= nodes ? born : 0;
}

/* A client may know only one of the two ids, or care only for the first. */
static bool names_run(const char *ids, size_t length, const char *run, size_t run_len)
{
    if (length < run_len)
        return false;
    if (memcmp(ids, run, run_len) == 0)
        return length == run_len || ids[run_len] == ':';
    return length > run_len && ids[length - run_len - 1] == ':' && memcmp(ids + length - run_len, run, run_len) == 0;
}

bool rli_canary_fits(const struct rli_canary *canary, const char *run, int64_t time, rli_span *ret_age)
{
    size_t end, from = MARK_LEN + RLI_CANARY_DIGITS + 1, run_len = strlen(run);
    int64_t servers, born = read_born(canary, &end, &servers);

    if (born < 0 || end < from || memcmp(canary->text, mark, MARK_LEN) != 0 || canary->text[from - 1] != ':')
        return false;
    if (run_len && !names_run(canary->text + from, end - from, run, run_len))
        return false;
    if (born > time) /* the clock was put back: it would say so for ever */
        return false;
    *ret_age = born ? rli_from_ms(time - born) : RLI_NEVER;
    return true;
}

void rli_canary_begin(struct rli_canary *ret, const unsigned char random[RLI_CANARY_DIGITS / 2], const char *run)
{
    static const char digits[] = "0123456789abcdef";
    size_t run_len = strlen(run), at = MARK_LEN;

    memcpy(ret->text, mark, MARK_LEN);
    for (size_t i = 0; i < RLI_CANARY_DIGITS / 2; i++) {
        ret->text[at++] = digits[random[i] >> 4];
        ret->text[at++] = digits[random[i] & 15];
    }
    ret->text[at++] = ':';
    memcpy(ret->text + at, run, run_len);
    at += run_len;
    ret->text[at++] = ':';
    ret->length = (uint8_t)at;
}

void rli_canary_mark_new(struct rli_canary *begun, uint32_t nodes)
{
    begun->length += (uint8_t)snprintf(begun->text + begun->length, RLI_MAX_CANARY - begun->length, "%u+", nodes);
}

/* So long by our clock for that span of the server's to have passed: rounded up, whichever of the two is fast. */
static rli_span stretched(const struct rli_terms *terms, rli_span span)
{
    int64_t rate = 1000000 - (int64_t)terms->drift_ppm;
    return rli_from_ms((rli_to_ms_ceil(span) * 1000000 + rate - 1) / rate);
}

rli_span rli_grace_left(const struct rli_memory *memory, const struct rli_terms *terms, rli_span life, rli_instant now)
{
    rli_span missing;

    if (memory->age == RLI_NEVER)
        return 0;
    missing = rli_max(life, terms->longest) + RLI_MS - memory->age;
    return missing <= 0 ? 0 : rli_max(rli_until(rli_add(memory->at, stretched(terms, missing)), now), 0);
}
