/* SPDX-License-Identifier: MIT */
/* lease.h - what the keeper holds while the command runs: a lock, or the leadership of an election. */
#ifndef TOOL_LEASE_H
#define TOOL_LEASE_H

#include "inspect/enclosing.h"
#include "run.h"

#include <redlatch_election.h>

struct lease {
    rl_client *client;
    rl_lock *lock;         /* `run` */
    rl_election *election; /* `elect` */
    int64_t fence;         /* of the lock; or the term */
    bool reentered;        /* `run --reenter` holds nothing: it works under `outer` */
    struct holder outer;
    struct enclosing outer_run;
};

/* Waits for it. The first call makes the client, which later terms reuse until servers_close, and fits a default ttl to
 * its settings. Returns true, or false with *ret_end: how to end. */
bool lease_take(struct run *run, struct lease *ret_lease, struct end_message *ret_end);

/* The values for the command's environment. */
struct grant lease_grant(const struct run *run, const struct lease *lease);

/* So long the command may run. */
int64_t lease_remaining_ms(const struct lease *lease);

/* Whether the leader is asked to stop. */
bool lease_must_stop(const struct lease *lease);

/* Gives it back, or leaves the lock closed for keep_ms, and frees all but the client. Returns false if the lease had ended before. */
bool lease_end(const struct run *run, struct lease *lease, int64_t keep_ms);

/* The part of elections (term.c). */
int term_take(const struct run *run, struct lease *lease); /* returns 0, or the exit status after it has said why */
int term_end(const struct lease *lease);                   /* returns as rl_release */

#endif
