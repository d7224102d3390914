/* SPDX-License-Identifier: MIT */
/* deployment.h - real Sentinel services and real clusters on loopback, and the faults that they meet.
 *
 * Every member is a ts_server: kill, pause, restart and query it with server.h. Those commands reach it directly, whatever links
 * are cut. A Sentinel service starts in about 0.3 s, a cluster in 2.2 s (its nodes refuse writes for their first two seconds), so
 * share one among the cases of a program and call ts_deployment_reset between them.
 *
 *     ts_deployment *d = ts_sentinel_start(&(ts_deployment_options){.replicas = 1});
 *     rl_client_new(d->url, ...);
 *     ts_server *promoted = ts_failover(d, ts_primary_of(d, "rl:name"));
 */
#ifndef TS_DEPLOYMENT_H
#define TS_DEPLOYMENT_H

#include "router.h"
#include "server.h"

#define TS_SERVICE "locks"
enum { TS_SLOTS = 16384, TS_MAX_MEMBERS = TS_MAX_HOSTS - 2 };

/* The strings must outlive the deployment. */
typedef struct ts_deployment_options {
    int replicas;                  /* of each primary */
    int shards;                    /* of a cluster, with equal ranges of slots in their order; 0 = 3 */
    int sentinels;                 /* 0 = 3 */
    int64_t detection_ms;          /* down-after-milliseconds or cluster-node-timeout; 0 = 60 s, so only forced failovers happen */
    bool discovered;               /* `url` has ?sentinels=, and only the first Sentinel as its host */
    bool unvouched;                /* The servers stay empty at the start and after a reset, and so have a grace period. */
    bool routed;                   /* all traffic passes a ts_router, so that links can be cut */
    const char *password;          /* of the data servers; it is part of `url`, so use only letters and digits */
    const char *sentinel_password; /* likewise */
    const char *tls_cert, *tls_key, *tls_ca; /* files; with them every announced port speaks TLS, and `url` is rediss+... */
    bool mutual_tls;                         /* clients need a certificate */
    const char *const *args;                 /* more arguments for the data servers, NULL-terminated */
    int64_t skew_ms;                         /* by so much the clock of one member is ahead ... */
    int skewed_member;                       /* ... its index in `members`. The program must depend on test_clock */
} ts_deployment_options;

typedef struct ts_member {
    ts_server *server;
    int port;     /* the one it announces; not ts_server_port if the deployment is routed or has TLS */
    char url[96]; /* a plain URL of that port, with the password */
    char id[41];  /* its cluster node id or Sentinel id */
    bool sentinel;
    bool promoted;          /* by ts_failover */
    int own_port, bus_port; /* where it really listens for what comes to `port`; the bus port that it announces */
    int guards[5], guard_count;
} ts_member;

typedef struct ts_deployment {
    char url[768]; /* redis+sentinel://... with all Sentinels, or redis+cluster://... with the first primaries */
    bool cluster;
    ts_deployment_options options;        /* with the defaults filled in */
    ts_router *router;                    /* NULL unless routed */
    int sentinel_members[TS_MAX_MEMBERS]; /* the index in `members` of each running Sentinel */
    int count;
    ts_member members[TS_MAX_MEMBERS]; /* the first primaries, their replicas, the Sentinels, and what was added later */
} ts_deployment;

ts_deployment *ts_sentinel_start(const ts_deployment_options *options);
ts_deployment *ts_cluster_start(const ts_deployment_options *options);
void ts_deployment_stop(ts_deployment *d); /* NULL is fine */

/* Heals all links, resumes members, restarts dead ones empty, and waits until they agree and every replica has caught up. */
void ts_deployment_recover(ts_deployment *d);
/* The same; it also empties the data servers, vouches for them as at the start, and resets all counters. Slots stay where they are,
 * and promoted replicas promoted. */
void ts_deployment_reset(ts_deployment *d);
/* Writes a vouched canary on each primary, for a prefix without a hash tag. Unless a deployment is `unvouched`, it starts with this for
 * "rl:". Never call this after the fault under test. */
void ts_deployment_vouch(ts_deployment *d, const char *prefix);

/* ---- Who is who ------------------------------------------------------------------------------------------------------------ */

const ts_member *ts_member_of(const ts_deployment *d, const ts_server *server);
ts_server *ts_sentinel_at(const ts_deployment *d, int i);
int ts_key_slot(const char *key); /* as the servers compute it, with hash tags */

/* The primary of a slot according to one Sentinel or cluster node, or NULL. A Sentinel ignores the slot. */
ts_server *ts_named_by(const ts_deployment *d, ts_server *source, int slot);
/* The primary that most of the running Sentinels, or of the running cluster nodes, name. */
ts_server *ts_primary_at(const ts_deployment *d, int slot);
ts_server *ts_primary_of(const ts_deployment *d, const char *key);
/* The i-th running server that is configured to replicate this one, or NULL. */
ts_server *ts_replica_of(const ts_deployment *d, const ts_server *primary, int i);
/* Writes the n-th name of the form STEM0, STEM1 ... whose key (the prefix and the name) this primary owns. */
void ts_name_on(const ts_deployment *d, const ts_server *primary, const char *prefix, const char *stem, int n, char ret_name[32]);

/* ---- Failovers ------------------------------------------------------------------------------------------------------------- */

void ts_await_replicas(ts_deployment *d, ts_server *primary); /* until its running replicas have all that it has now */
/* SENTINEL FAILOVER on the last Sentinel, or CLUSTER FAILOVER on the first replica. mode: for a cluster, NULL, "FORCE" or
 * "TAKEOVER". Behind Sentinel the old primary goes on accepting writes for about ten seconds. */
void ts_failover_begin(ts_deployment *d, ts_server *primary, const char *mode);
/* Waits until most sources name another primary than `old` for the slot, and returns it. */
ts_server *ts_await_new_primary(ts_deployment *d, const ts_server *old, int slot);
/* A planned failover from start to end: the replicas catch up, one is promoted, and all running sources name it. */
ts_server *ts_failover(ts_deployment *d, ts_server *primary);

/* Starts a Sentinel with a new id and port. It monitors `primary` in epoch 0, and knows no other Sentinel. */
ts_server *ts_add_sentinel(ts_deployment *d, ts_server *primary);
/* Kills the i-th Sentinel for good, and adds another in its place. */
ts_server *ts_replace_sentinel(ts_deployment *d, int i, ts_server *primary);
/* Kills the i-th Sentinel and starts it with a new file, as Helm charts do. It keeps its id and address, monitors `primary` in
 * epoch 0, and has the others in known-sentinel lines. `more` is appended to the file. */
void ts_recreate_sentinel(ts_deployment *d, int i, ts_server *primary, const char *more);
/* Has this Sentinel had a hello message from the other, so long after its start that any client can tell (T14)? */
bool ts_has_heard(const ts_deployment *d, ts_server *sentinel, const ts_server *other);
/* Waits until this Sentinel has heard from all others, and they have heard from it. */
void ts_await_sentinel(ts_deployment *d, ts_server *sentinel);
void ts_await_sentinels(ts_deployment *d); /* the same for all; a `discovered` deployment starts with this, which takes 4 s */

/* ---- Partitions, if routed ------------------------------------------------------------------------------------------------- */

/* Clients connect from 127.0.0.1. Those of a process or thread that has called ts_become_far_client (far_client.h) do not. */
enum { TS_CLIENTS = 1, TS_FAR_CLIENTS = 2 };
ts_hosts ts_host(const ts_deployment *d, const ts_server *server);
void ts_cut(ts_deployment *d, ts_hosts some, ts_hosts others); /* both directions; for one, use ts_router_block(d->router, ...) */
void ts_isolate(ts_deployment *d, ts_hosts some);              /* cuts them off from all other members; clients reach both sides */
void ts_heal(ts_deployment *d);

/* ---- Resharding ------------------------------------------------------------------------------------------------------------ */

/* The running node that names itself. Right after a move, ts_primary_at may still name the previous owner. */
ts_server *ts_slot_owner(const ts_deployment *d, int slot);
/* A migration key by key, in its three steps. */
void ts_migration_begin(ts_deployment *d, int slot, ts_server *from, ts_server *to);
void ts_migrate_key(ts_deployment *d, const char *key, ts_server *from, ts_server *to); /* no effect if there is no such key */
void ts_migration_finish(ts_deployment *d, int slot, ts_server *from, ts_server *to);   /* also moves the remaining keys */
/* All steps, from the slot's present owner; no effect if that is `to`. */
void ts_move_slot(ts_deployment *d, int slot, ts_server *to);
/* The atomic migration of Redis 8.4 and Valkey 9. false if the servers do not have it. */
bool ts_move_slot_atomically(ts_deployment *d, int slot, ts_server *to);
ts_server *ts_add_shard(ts_deployment *d);                  /* a primary without slots or replicas, known to all */
void ts_remove_shard(ts_deployment *d, ts_server *primary); /* moves its slots to another; all forget it; it is killed */

#endif
