/* SPDX-License-Identifier: MIT */
/* detector.h - finds deadlocks among owners that wait, in any processes (N5 to N8).
 *
 * The detector watches acquisitions from outside: it never touches a lock, and all that it can do to an acquisition is cancel it.
 * Its records on the servers are hints. All calls need the client's mutex, or the loop's thread. */
#ifndef RLI_DETECTOR_H
#define RLI_DETECTOR_H

#include "deadlock/graph.h"
#include "engine/engine.h"

struct rli_detector {     /* of a client; all 0 until the first wait */
    struct rli_task task; /* first: the engine knows only this */
    struct rli_engine *engine;
    struct rli_heap timers; /* of the waits */
    size_t waits;
    int64_t calls;         /* that one pass of every wait takes */
    rli_instant next_call; /* The rate limit allows none before this. */
};

struct rli_wait;

/* Calls rli_wait_add_lock for each lock that the owner holds. Most waits end before it is needed. */
typedef void rli_list_locks_fn(struct rli_wait *wait, void *owner);
void rli_wait_add_lock(struct rli_wait *wait, rl_lock *lock);

/* Watches an acquisition that is about to start. Returns NULL if it cannot wait long enough to matter, or if out of memory. If it
 * is chosen to break a cycle, it ends with RL_E_DEADLOCK. */
struct rli_wait *rli_wait_begin(struct rli_detector *detector, struct rli_op *op, const rl_request *request,
                                rli_list_locks_fn *list_locks, void *owner);

/* Returns the text of a cycle that was found since the last call, or NULL. The text lives until the wait goes on or ends. */
const char *rli_wait_take_cycle(struct rli_wait *wait);

/* Frees the wait after its acquisition has finished. Returns true if that has left requests to be flushed. */
bool rli_wait_end(struct rli_wait *wait);

void rli_detector_free(struct rli_detector *detector); /* No wait may be left. */

/* An operation that reads the edges from the holders of one name into `graph`. Returns NULL if out of memory. */
struct rli_op *rli_op_new_waits(struct rli_engine *engine, const void *name, size_t name_len, struct rli_graph *graph);

#endif
