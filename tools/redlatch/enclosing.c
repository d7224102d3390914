/* SPDX-License-Identifier: MIT */
/* enclosing.c - reads and writes REDLATCH_HELD. */
#include "enclosing.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define HELD_VARIABLE "REDLATCH_HELD"
enum { HELD_DIGITS = 8 };

static const char *entries(void)
{
    const char *held = getenv(HELD_VARIABLE);
    return held ? held : "";
}

bool enclosing_add(const char *token, int64_t fence, int64_t ttl_ms)
{
    char *all;

    if (asprintf(&all, "%.*s:%lld:%lld %s", HELD_DIGITS, token, (long long)fence, (long long)ttl_ms, entries()) < 0)
        return false;
    bool added = setenv(HELD_VARIABLE, all, 1) == 0; /* NOLINT(concurrency-mt-unsafe): the command's process has one thread */
    free(all);
    return added;
}

bool enclosing_exists(void)
{
    return *entries() != '\0';
}

/* Version 0.2 truncates a long variable, so a fencing token counts only if a colon follows it. */
static struct enclosing read_numbers(const char *text)
{
    char *end;

    if (*text != ':')
        return (struct enclosing){0};
    int64_t fence = strtoll(text + 1, &end, 10);
    return *end == ':' ? (struct enclosing){fence, strtoll(end + 1, NULL, 10)} : (struct enclosing){0};
}

bool enclosing_is(const struct holder *holder, struct enclosing *ret)
{
    for (const char *at = entries(); *at; at += strspn(at, " ")) {
        if (strcspn(at, ": ") == HELD_DIGITS && strncmp(at, holder->token, HELD_DIGITS) == 0) {
            if (ret)
                *ret = read_numbers(at + HELD_DIGITS);
            return true;
        }
        at += strcspn(at, " ");
    }
    return false;
}

const struct holder *enclosing_among(const struct holder *holders, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (enclosing_is(&holders[i], NULL))
            return &holders[i];
    return NULL;
}

bool enclosing_covers(const struct holder *holder, const rl_request *request)
{
    return !request->permits && (holder->mode == MODE_EXCLUSIVE || (holder->mode == MODE_SHARED && request->shared));
}
