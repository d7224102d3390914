/* SPDX-License-Identifier: MIT */
/* census.h - with ?sentinels=N, tells the sources apart by their Sentinels' ids, and decides which of them vote (T14). Private to
 * topology/. Each function takes the first of the sources, and the number of the poll. */
#ifndef RLI_CENSUS_H
#define RLI_CENSUS_H

#include "discovery/source.h"

struct rli_census {
    uint32_t ids;      /* So many different Sentinels have answered. */
    uint32_t possible; /* This also counts those whose answers are expected soon. */
};

struct rli_census rli_census_take(const struct rli_source *first, uint64_t poll, rli_instant started);

/* Takes note of the id that a source has just answered under. Returns false if that Sentinel is not known to be one of ours. */
bool rli_census_admit(const struct rli_source *first, struct rli_source *source, uint64_t poll);

/* Stores the answers that count, at most `sentinels`, and returns their number. */
uint32_t rli_census_votes(const struct rli_source *first, uint64_t poll, uint32_t sentinels, const struct rli_slot_map **ret);

/* Says why Sentinels that have answered have no vote. Returns false if they all have one. */
bool rli_census_explain(const struct rli_source *first, uint64_t poll, uint32_t sentinels, char *text, size_t size);

#endif
