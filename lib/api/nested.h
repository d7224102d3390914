/* SPDX-License-Identifier: MIT */
/* nested.h - acquisitions that have an owner, and their handles, for both APIs (N1 to N4). deadlock/nested.c implements this.
 *
 * An owner's lock is acquired like any other, but its handle stays in the library. The caller gets an alias (lock.h) for each
 * acquisition, and the end of the last alias ends the lock. All calls need the client's mutex, or the loop's thread. */
#ifndef RLI_NESTED_H
#define RLI_NESTED_H

#include "api/client.h"
#include "redlatch_async.h"

struct rli_acquisition {
    struct rli_client *client;
    struct rli_owner *owner;
    struct rli_hold *hold; /* the lock that is re-entered, or room for a new one; NULL if the request fails at once */
    rl_lock *alias;
    struct rli_wait *wait; /* NULL: deadlocks are not looked for */
    bool is_local;         /* The servers are not asked, and `status` is the result. */
    int status;
    char held[96];         /* if it is local: the name of the owner's lock, for messages */
    rl_event_cb *on_event; /* of the request */
    void *event_data;
    bool may_touch;
    rl_acquire_cb *callback; /* async API */
    void *user_data;
};

struct rli_owner_calls {
    /* Begins an acquisition for request->owner; names may be NULL. Returns RL_OK, RL_E_NO_MEMORY, or RL_E_INVALID with *ret_fault. */
    int (*begin)(struct rli_client *client, const rl_request *request, const struct rli_names *names,
                 struct rli_acquisition **ret_acquisition, int *ret_fault);

    /* Has the detector watch the operation, which is about to start, if the owner holds anything. */
    void (*watch)(struct rli_acquisition *acquisition, struct rli_op *op, const rl_request *request);

    /* For a request of this owner that is waiting: returns the text of a cycle that it has not been told of, or NULL. */
    const char *(*take_cycle)(struct rli_client *client, uint64_t owner);

    /* Ends and frees the acquisition. status and *lock are what the operation came to; without one, RL_OK or why it was not wanted, and NULL. Returns
     * the caller's status, sets *lock to the caller's handle or NULL, and adds the cause of a failure to the report unless that is NULL. */
    int (*end)(struct rli_acquisition *acquisition, int status, rl_report *report, rl_lock **lock);

    /* Does the alias share its lock with another one? */
    bool (*is_shared)(const rl_lock *alias);

    /* Did its request have touch_within_ms? Any thread, without the mutex. */
    bool (*may_touch)(const rl_lock *alias);

    /* As rli_prepare_extend, for an alias. Only a lock's oldest handle sets the ttl of its renewal (N3). */
    int (*prepare_extend)(rl_lock *alias, int64_t ttl_ms, struct rli_op **ret_op);

    /* Async API: returns the running extension of the alias's lock if it was begun through this alias, or else NULL. */
    struct rli_op *(*extension)(const rl_lock *alias);

    /* Ends an alias. Returns the handle of its lock if it was the last, which the caller has to end. Otherwise returns NULL, and
     * *ret_status is the result of a release. */
    rl_lock *(*end_alias)(rl_lock *alias, int *ret_status);

    /* Ends the alias only if it is the last, and then returns the handle of its lock, which nobody can re-enter any more. */
    rl_lock *(*end_alias_if_last)(rl_lock *alias);
};

#define RLI_OTHER_HANDLES "the lock was re-entered, and has other handles"

/* As rli_prepare_extend, for any handle. */
static inline int rli_handle_prepare_extend(rl_lock *handle, int64_t ttl_ms, struct rli_op **ret_op)
{
    return rli_is_alias(handle) ? rli_owner_calls->prepare_extend(handle, ttl_ms, ret_op)
                                : rli_prepare_extend(handle, ttl_ms, ret_op);
}

#endif
