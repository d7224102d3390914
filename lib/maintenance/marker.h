/* SPDX-License-Identifier: MIT */
/* marker.h - saves canaries behind a marker, and restores them where the marker is found (M1). */
#ifndef RLI_MARKER_H
#define RLI_MARKER_H

#include "maintenance/server.h"

enum { RLI_MARKER_MS = 30000, RLI_MARKER_DIGITS = 32 };

#define RLI_OUTDATED_CANARY "%s: %s is missing or from an earlier run, so the server may already have lost locks"

struct rli_saved_canary {
    uint32_t db;
    char key[RLI_MAX_OWN_KEY];
    char marker[RLI_MARKER_DIGITS + 1];
    struct rli_canary canary;
};

/* Does the canary name this run of the server, as a client with the tool's `trust` sees it? */
bool rli_canary_is_current(const struct rli_maintenance *m, const struct rli_canary *canary, const struct rli_server_info *info);
/* Returns the Sentinels' epoch that the canary names, or -1. */
int64_t rli_canary_epoch(const struct rli_canary *canary);
/* Writes the ids that a canary names on this server, with the epoch unless that is -1. */
void rli_name_run(const struct rli_server_info *info, int64_t epoch, char ret[RLI_MAX_CANARY]);
void rli_marker_key(const char *canary_key, char ret[RLI_MAX_OWN_KEY]);

/* Writes a marker for each of the keys, and reads their canaries, in one transaction. With `pause` that also stops all writes. It
 * succeeds only if every canary is current, and the server still has the ids in `info`, which it then updates. */
bool rli_save_canaries(struct rli_server *server, struct rli_server_info *info, struct rli_saved_canary *saved, uint32_t count,
                       bool pause);
bool rli_restore_canary(struct rli_server *server, const struct rli_server_info *info, const struct rli_saved_canary *saved,
                        int64_t epoch);
/* Returns "", or a remark for a message that a grace period from before the maintenance may go on. */
const char *rli_earlier_grace_note(const struct rli_canary *canary);

#endif
