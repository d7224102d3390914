/* SPDX-License-Identifier: MIT */
/* state_file.h - the text that pre-stop leaves for post-start. Only this version of the format is read; anything else is no proof.
 *
 *     redlatch-state-1 <replication id> <clock offset in ns> <end of the pause in ns>[ <had replicas> <size of the AOF>]
 *     <marker> <canary>          one line for each keyspace
 *
 * The part in brackets is left out if both numbers are 0. */
#ifndef RLI_STATE_FILE_H
#define RLI_STATE_FILE_H

#include "maintenance/marker.h"

struct rli_stop_state {
    char replid[RLI_ID];
    rli_span wall_offset;
    rli_instant paused_until;
    bool had_replicas;
    int64_t aof_size;
    struct rli_saved_canary saved[RLI_MAX_KEYSPACES]; /* The text has neither their keys nor their databases. */
    uint32_t count;
};

void rli_state_format(const struct rli_stop_state *state, char ret[RLI_MAX_STATE]);
/* Accepts exactly the texts that rli_state_format writes. Otherwise it returns false, and ret->count is 0. */
bool rli_state_parse(const char *text, struct rli_stop_state *ret);

#endif
