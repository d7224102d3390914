/* SPDX-License-Identifier: MIT */
/* find.h - the names of the locks on all servers. */
#ifndef TOOL_FIND_H
#define TOOL_FIND_H

#include <redlatch.h>

#include <stdbool.h>

struct names {
    struct name {
        char *text;
        size_t length;
        int rank;   /* for the caller; a name that is found again keeps it, unless it is negative */
        bool fresh; /* found since the last names_drop_stale */
    } * at;
    size_t count;
    bool incomplete; /* there was no memory for one */
};

/* Finds those that match the pattern: sorted, each once. Returns 0; or the exit status if some may be missing, after it has said why. */
int find_names(rl_client *client, const char *pattern, rl_report *report, struct names *ret);

/* The parts of a search that goes on step by step. names_add is an rl_found_cb, and names_sort also merges equal names. */
void names_add(const void *text, size_t length, void *user_data);
void names_sort(struct names *names);
void names_drop_stale(struct names *names);

void names_free(struct names *names);

#endif
