/* SPDX-License-Identifier: MIT */
/* held.h - the handles of a blocking client, in a hash table by key, so that a busy lock can be recognised as the client's own.
 *
 * A handle on one name is linked into its bucket directly. A handle on several names has one small entry for each. The table only serves
 * messages, so it never fails: without memory it stays smaller, or leaves a name out. Under the client's mutex. */
#ifndef RLI_HELD_H
#define RLI_HELD_H

#include "lock/lock.h"

struct rli_held { /* all 0: empty */
    struct rli_hash_table single, several;
};

void rli_held_add(struct rli_held *held, rl_lock *lock);
void rli_held_remove(struct rli_held *held, rl_lock *lock);

/* Has the calling thread taken this lock, which may be NULL? */
RLI_COLD bool rli_held_by_this_thread(const rl_lock *lock);

/* Returns a handle on that key that is valid at `now`, or NULL. Of several readers, it prefers one of the calling thread.
 * *ret_compared: how many handles were looked at. */
RLI_COLD const rl_lock *rli_held_contains(const struct rli_held *held, const char *key, size_t key_len, rli_instant now,
                                          size_t *ret_compared);

/* No handle may be left. */
void rli_held_free(struct rli_held *held);

#endif
