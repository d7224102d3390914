/* SPDX-License-Identifier: MIT */
/* owners.h - which locks each owner of a client holds, and what that means for its next request (N1, N3, N4).
 *
 * An owner exists while it holds a lock or has a request under way. All calls need the client's mutex. */
#ifndef RLI_OWNERS_H
#define RLI_OWNERS_H

#include "engine/engine.h"

struct rli_owner_entry { /* of the hash table: an owner, or one name of a lock that it holds */
    struct rli_hash_entry chain;
    struct rli_owner *owner;
    struct rli_hold *hold; /* NULL in the owner's own entry */
    uint32_t hash;
};

/* A lock of an owner, which all handles for it share. */
struct rli_hold {
    struct rli_owner *owner;
    struct rli_hold *next, **link; /* among those of its owner */
    rl_lock *lock;                 /* NULL until it is acquired */
    rl_lock *handles;              /* the newest first */
    const rl_lock *extender;       /* async API: the handle whose extension is lock->extending, or was last */
    uint32_t count;
    struct rli_owner_entry names[];
};

struct rli_owner {
    struct rli_owner_entry entry;
    uint64_t id;
    bool is_thread; /* Threads are numbered apart from the caller's owners. */
    struct rli_hold *holds;
    struct rli_acquisition *acquisition; /* the one under way, or NULL */
};

/* Finds or makes the owner with that rl_request.owner. Returns NULL if out of memory. */
struct rli_owner *rli_owner_get(struct rli_hash_table *owners, uint64_t id);
void rli_owner_free_if_unused(struct rli_hash_table *owners, struct rli_owner *owner);

/* Makes room for a lock on that many names, so that adding it cannot fail. Returns NULL if out of memory. */
struct rli_hold *rli_hold_new(struct rli_owner *owner, uint32_t count);
void rli_hold_add(struct rli_hash_table *owners, struct rli_hold *hold, rl_lock *lock);
void rli_hold_free(struct rli_hash_table *owners, struct rli_hold *hold); /* whether or not it was added */

struct rli_verdict {
    int status;            /* RL_OK, or the result of the request */
    int fault;             /* with RL_E_INVALID */
    struct rli_hold *hold; /* the lock to re-enter, or the one in the way; NULL: ask the servers */
};

/* Judges a request for these names by the locks that its owner holds. */
struct rli_verdict rli_owner_judge(struct rli_hash_table *owners, struct rli_engine *engine, const struct rli_owner *owner,
                                   const rl_request *request, const struct rli_name *names, uint32_t count);

#endif
