/* SPDX-License-Identifier: MIT */
/* state_file.c - writes and reads the state file's text. */
#include "maintenance/state_file.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

_Static_assert(160 + RLI_MAX_KEYSPACES * (RLI_MARKER_DIGITS + RLI_MAX_CANARY + 2) < RLI_MAX_STATE, "room for every line");

void rli_state_format(const struct rli_stop_state *state, char ret[RLI_MAX_STATE])
{
    int length = snprintf(ret, RLI_MAX_STATE, RLI_STATE_MAGIC "%s %lld %lld", state->replid, (long long)state->wall_offset,
                          (long long)state->paused_until);

    if (state->had_replicas || state->aof_size)
        length +=
            snprintf(ret + length, RLI_MAX_STATE - (size_t)length, " %d %lld", state->had_replicas, (long long)state->aof_size);
    ret[length++] = '\n';
    ret[length] = '\0';
    for (const struct rli_saved_canary *saved = state->saved; saved < state->saved + state->count; saved++)
        length += snprintf(ret + length, RLI_MAX_STATE - (size_t)length, "%s %.*s\n", saved->marker, (int)saved->canary.length,
                           saved->canary.text);
}

/* Copies exactly so many hex digits, and skips the space behind them. */
static bool read_hex(const char **at, size_t digits, char *ret)
{
    if (strspn(*at, "0123456789abcdef") != digits || (*at)[digits] != ' ')
        return false;
    memcpy(ret, *at, digits);
    ret[digits] = '\0';
    *at += digits + 1;
    return true;
}

static bool read_fields(const char *at, struct rli_stop_state *ret)
{
    char *end;

    if (strncmp(at, RLI_STATE_MAGIC, strlen(RLI_STATE_MAGIC)) != 0)
        return false;
    at += strlen(RLI_STATE_MAGIC);
    if (!read_hex(&at, RLI_ID - 1, ret->replid))
        return false;
    ret->wall_offset = strtoll(at, &end, 10);
    ret->paused_until = strtoll(end, &end, 10);
    ret->had_replicas = *end == ' ' && strtoll(end, &end, 10);
    ret->aof_size = *end == ' ' ? strtoll(end, &end, 10) : 0;
    for (at = end; at[0] == '\n' && at[1] && ret->count < RLI_MAX_KEYSPACES; ret->count++) {
        struct rli_saved_canary *saved = &ret->saved[ret->count];

        at++;
        if (!read_hex(&at, RLI_MARKER_DIGITS, saved->marker))
            return false;
        saved->canary = rli_canary_read(at, strcspn(at, "\n"));
        at += saved->canary.length;
        if (rli_canary_born(&saved->canary) < 0)
            return false;
    }
    return ret->count > 0;
}

bool rli_state_parse(const char *text, struct rli_stop_state *ret)
{
    char again[RLI_MAX_STATE] = "";

    ret->count = 0;
    if (read_fields(text, ret))
        rli_state_format(ret, again);
    if (!*text || strcmp(text, again) != 0)
        ret->count = 0;
    return ret->count > 0;
}
