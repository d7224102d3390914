/* SPDX-License-Identifier: MIT */
/* enclosing.h - tells a nested command which locks the enclosing ones hold.
 *
 * REDLATCH_HELD has an entry "<digits>:<fencing token>:<ttl in ms>:<holder id>:<keeper's id>" for each run, separated by spaces. The
 * digits are the first eight of the token, so the rest stays hard to guess. A missing field is unknown. The environment outlives
 * a run, so a lock does not count once all its keepers have ended.
 *
 * REDLATCH_HOLDERS has an entry "<holder id>:<escaped name>" for each, which is what deadlock detection needs.
 *
 * REDLATCH_LEADERS has an entry "<escaped label>:<escaped name>" for each enclosing `elect`, which has no token to pass on. */
#ifndef TOOL_ENCLOSING_H
#define TOOL_ENCLOSING_H

#include "holders.h"

#include <sys/types.h>

struct enclosing {
    int64_t fence, ttl_ms; /* 0 = not known */
};

/* Adds a lock to the environment. Returns false if out of memory. */
bool enclosing_add(const char *token, int64_t fence, int64_t ttl_ms, uint64_t holder, pid_t keeper);

/* The same for REDLATCH_HOLDERS. */
bool enclosing_add_holder(uint64_t holder, const char *name);

/* The same for REDLATCH_LEADERS. */
bool enclosing_add_leader(const char *label, const char *name);

/* Has an enclosing run taken this name, on whatever servers and with whatever prefix? */
bool enclosing_has_name(const char *name);

/* Is this holder of the name an enclosing `elect`? */
bool enclosing_leads(const struct holder *holder, const char *name);

/* Warns if an enclosing `run` or `elect` holds the name in any mode. Call it before a wait for all of its holders. */
void enclosing_warn_of_wait(rl_client *client, const char *name);

/* Makes the enclosing runs' locks count as the request's own in deadlock detection. Returns the memory that the request then refers to,
 * which the caller frees, or NULL if there are none or there is no memory. */
void *enclosing_declare(rl_request *request);

/* Was this process started under a `redlatch run`? */
bool enclosing_exists(void);

/* Is this holder an enclosing run that has not ended? ret may be NULL. */
bool enclosing_is(const struct holder *holder, struct enclosing *ret);

/* Is it an enclosing run in our session? It then waits for what we leave running there. */
bool enclosing_shares_session(const struct holder *holder);

/* Does the holder's lock satisfy the request? A permit is never re-entered, since its number must have one user. */
bool enclosing_covers(const struct holder *holder, const rl_request *request);

/* Would a request that was refused wait until an enclosing run has ended? That is so if such runs hold what it needs, or if it is queued
 * behind a waiter who waits for them. `queued` says whether the caller itself is among the waiters. `met` is what the
 * refusal has told of a holder, which may save an inspection. */
bool enclosing_blocks(rl_client *client, const rl_request *request, const struct holder *met, bool queued);

#endif
