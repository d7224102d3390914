/* SPDX-License-Identifier: MIT */
/* permits.h - which permit of a semaphore an acquisition asks for next (SG2). Pure.
 *
 * Each permit is a majority lock of its own. A refusal has a bitmap of the permits that are taken on its server, and the search goes on
 * with one that a quorum may still grant. The bitmaps are hints, and are forgotten when a new search begins. */
#ifndef RLI_PERMITS_H
#define RLI_PERMITS_H

#include "core/quorum.h"

struct rli_permits {
    uint32_t *taken;   /* the latest bitmap of each server; the caller provides rli_permits_size bytes before the first refusal */
    uint32_t known;    /* the servers whose bitmaps are of this search */
    uint32_t taken_on; /* the servers that have refused this attempt only because its permit was taken */
    uint16_t count;    /* set before RLI_START; 0: the lock is no permit */
    uint16_t current;  /* of this attempt */
    uint16_t reserved; /* for our entry, as far as we were told */
    uint16_t next;     /* 1 + the permit with which the search goes on; 0: the next attempt begins a new search */
    uint16_t refusals; /* attempts of this search that were refused; it ends after `count` */
    bool refused;      /* A server has refused this attempt. */
    bool at_once;      /* The next attempt follows without a pause, and counts as the same. */
};

size_t rli_permits_size(const struct rli_permits *permits, const struct rli_terms *terms);

/* Sets `current` for a new attempt. A new search begins at `start`, modulo the count. */
void rli_permits_choose(struct rli_permits *permits, uint64_t start);

/* The queue has reserved this permit, so a new search begins. */
void rli_permits_reserve(struct rli_permits *permits, uint16_t permit);

void rli_permits_note_refusal(struct rli_permits *permits, uint32_t node, const struct rli_answer *refusal);

/* Returns true if the refusals of a failed attempt lead to another permit. The `unavailable` servers grant none. An attempt that no
 * server has refused leaves the search where it is. */
bool rli_permits_advance(struct rli_permits *permits, const struct rli_terms *terms, uint32_t unavailable);

#endif
