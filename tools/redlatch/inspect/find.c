/* SPDX-License-Identifier: MIT */
/* find.c - see find.h. */
#include "find.h"

#include "common/cause.h"
#include "terminal/say.h"

#include <stdlib.h>
#include <string.h>

void names_add(const void *text, size_t length, void *user_data)
{
    struct names *names = user_data;
    bool full = (names->count & (names->count - 1)) == 0; /* there is room for the next power of two */
    struct name *at = full ? realloc(names->at, (names->count ? 2 * names->count : 1) * sizeof *at) : names->at;
    char *copy = malloc(length);

    names->at = at ? at : names->at;
    if (!at || !copy) {
        names->incomplete = true;
        free(copy);
        return;
    }
    memcpy(copy, text, length);
    at[names->count++] = (struct name){.text = copy, .length = length, .fresh = true};
}

static int compare(const void *a, const void *b)
{
    const struct name *one = a, *other = b;
    int order = memcmp(one->text, other->text, one->length < other->length ? one->length : other->length);

    return order ? order : (one->length > other->length) - (one->length < other->length);
}

void names_sort(struct names *names)
{
    size_t kept = 0;

    if (names->count)
        qsort(names->at, names->count, sizeof *names->at, compare);
    for (size_t i = 0; i < names->count; i++) {
        struct name name = names->at[i], *same = kept && compare(&names->at[kept - 1], &name) == 0 ? &names->at[kept - 1] : NULL;

        if (!same) {
            names->at[kept++] = name;
            continue;
        }
        same->rank = name.rank > same->rank ? name.rank : same->rank;
        same->fresh = same->fresh || name.fresh;
        free(name.text);
    }
    names->count = kept;
}

void names_drop_stale(struct names *names)
{
    size_t kept = 0;

    for (size_t i = 0; i < names->count; i++) {
        if (names->at[i].fresh) {
            names->at[i].fresh = false;
            names->at[kept++] = names->at[i];
        } else {
            free(names->at[i].text);
        }
    }
    names->count = kept;
}

/* A lock is on most servers: so it is found, unless most fail. */
int find_names(rl_client *client, const char *pattern, rl_report *report, struct names *ret)
{
    size_t node = 0, failed = 0;
    int code = 0;

    do {
        rl_node_result result = {.size = sizeof result};
        uint64_t cursor = 0;
        int rc;
        do
            rc = rl_find_locks(client, node, pattern, &cursor, names_add, ret, report);
        while (rc == RL_OK && cursor);
        if (rc) {
            failed++;
            code = say_failure("locks may be missing", rc, report);
        } else if (rl_report_node(report, node, &result) == RL_OK && *result.text) {
            say("locks may be missing: %s: %s", result.node, result.text);
        }
    } while (++node < rl_report_count(report));
    names_sort(ret);
    if (ret->incomplete)
        return say("out of memory; locks may be missing"), EXIT_SYSTEM;
    return failed > node / 2 ? code : 0;
}

void names_free(struct names *names)
{
    for (size_t i = 0; i < names->count; i++)
        free(names->at[i].text);
    free(names->at);
}
