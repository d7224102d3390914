/* SPDX-License-Identifier: MIT */
/* maintenance.h - the interface of maintenance/, which proves that a restart or a failover has lost nothing, and then restores the
 * canary (M1 to M7). Its functions block, and drive the client's connections themselves.
 *
 * Each returns RL_OK, RL_BUSY if a grace period applies, or an error. It says why through `say`. */
#ifndef RLI_MAINTENANCE_H
#define RLI_MAINTENANCE_H

#include "redlatch.h"

#include <stdbool.h>

struct rli_poll;
struct rli_voter;

enum { RLI_MAX_KEYSPACES = 32, RLI_MAX_STATE = 8192 };
#define RLI_STATE_MAGIC "redlatch-state-1 " /* A state file begins with this. */

/* Each database and prefix in use has a canary of its own. */
struct rli_keyspace {
    uint32_t db;
    const char *prefix;
};

struct rli_maintenance {
    /* The caller of api/maintenance.h sets these. */
    uint32_t version; /* This is the RL_VERSION_NUMBER that it was built with. */
    void (*say)(const char *line);
    struct rli_keyspace keyspaces[RLI_MAX_KEYSPACES]; /* The first is the client's own, and is filled in. */
    uint32_t keyspace_count;
    char state[RLI_MAX_STATE];        /* This text of the state file is pre-stop's result, and post-start's input. */
    const char *group;                /* Behind a plain URL, these are the servers' own addresses, with commas between them. */
    int (*fail_over)(void *argument); /* It returns 0 if it has started a failover. */
    void *argument;

    bool needs_poll; /* A result of post-start: only a client that polls the cluster can start the grace period (T3). */

    /* The rest is private. */
    struct rli_poll *poll;
    struct rli_voter *voter;
    char why[512]; /* This is why the last step has failed. */
    int status;    /* This goes with `why`: RL_E_AUTH for a refusal, RL_E_NO_QUORUM for another failed command, or RL_BUSY. */
};

int rli_before_stop(struct rli_maintenance *m);
int rli_after_start(struct rli_maintenance *m);
/* Calls m->fail_over exactly once, unless it returns RL_E_INVALID. */
int rli_around_failover(struct rli_maintenance *m);

#endif
