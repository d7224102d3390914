/* SPDX-License-Identifier: MIT */
/* node_state.h - the state of a node, and of its parts. The monitor, the dialer, the subscription and the output buffer
 * each have one writer, which tests/tree/layers.py checks. */
#ifndef RLI_NODE_STATE_H
#define RLI_NODE_STATE_H

#include "conn/channel.h"
#include "conn/ghosts.h"
#include "conn/out.h"
#include "conn/request.h"
#include "core/flow.h"
#include "os/hot.h"
#include "os/sock_scope.h"
#include "proto/codec.h"

enum rli_node_state {
    RLI_NODE_OFF,
    RLI_NODE_RESOLVING,
    RLI_NODE_CONNECTING,
    RLI_NODE_GREETING, /* handshake sent, its answers awaited */
    RLI_NODE_READY,
    RLI_NODE_DRAINING, /* given up: what was written may still be read by the server */
    RLI_NODE_UNROUTED  /* for life: it has no server, and holds a voter's requests until they have a route */
};

enum rli_want { RLI_WANT_RESOLVE = 1, RLI_WANT_CONNECT = 2, RLI_WANT_SHUTDOWN = 4, RLI_WANT_CLOSE = 8 };

enum { RLI_MAX_WAITING = 65536 };
enum { RLI_MAX_CONNECTIONS = 576 }; /* of a client; bounds the poll set */

struct rli_pool {             /* what the nodes of a client share */
    struct rli_node *dirty;   /* those with wishes or bytes for the driver, by rising index */
    bool has_idle_deadline;   /* a connection may have one, so a call runs the nodes' timers first */
    rli_instant stop_at;      /* a holder whose renewal fails must stop then (S11.11); past or 0: none fails */
    rli_instant last_request; /* when the last one was made that is no renewal */
    rli_instant last_active;  /* when the client last made a request or looked at its timers */
    rli_instant idle_since;   /* while it reads what may have arrived at any time since then; else 0 */
};

struct rli_link { /* the driver's part of a node (io/) */
    int fd;       /* -1 = none */
    int held;     /* a descriptor that a thread is inside a system call with, without the mutex: it closes it; -1 = none */
    bool connecting;
    struct rli_tls *tls;       /* NULL: bytes go as they are */
    uint32_t serial;           /* of the connections there were: descriptors come again, this does not */
    struct rli_lookup *lookup; /* in flight, or ended when nobody waited for it; never more than one */
    rli_instant asked;         /* when it began */
    rli_instant wanted;        /* when the node's attempt that waits for one did */
    struct rli_dial *dial;     /* a call of the connect callback whose result was not taken; never more than one */
    uint32_t watched;          /* the serial of the connection that the driver waits on, 0 = none ... */
    bool watched_write;        /* ... and whether also for it to become writable */
    bool reassigned;           /* the node has another server: the last one's look-up and TLS ticket are void */
    uint32_t lent;             /* the serial of the connection that may be waited on by reading; 0 = none yet */
    uint32_t keeper_watched;   /* the serial of the connection whose end wakes the resting keeper; 0 = none */
};

struct rli_batch { /* the last requests of the output, which can be merged (batch.h) */
    enum rli_batch_kind kind;
    uint32_t count;
    struct rli_request *first;
    uint64_t start, end; /* in the connection's stream */
    bool is_native;      /* They are releases without a script, and share only an EXISTS (native.h), ... */
    size_t queues_size;  /* ... whose arguments take so many bytes. */
};

enum rli_native_state { RLI_NATIVE_UNTRIED, RLI_NATIVE_TRYING, RLI_NATIVE_ALLOWED, RLI_NATIVE_REFUSED }; /* native.h */

struct rli_pending_write { /* A write of the canary that waits for a poll (T3). */
    bool waits;
    rli_instant since;
    struct rli_canary old;
};

struct rli_connection { /* zeroed when it ends */
    struct rli_codec *codec;
    struct rli_greeting greeting;
    struct rli_peer self;
    struct rli_flow flow;
    struct rli_batch batch;
    enum rli_native_state native;
    uint32_t native_replies; /* The oldest requests are native releases, of which so many have been answered, ... */
    uint64_t deleted;        /* ... these with 1. */
    uint32_t scripts_called; /* a bit for each, apart from those that the handshake loads */
    bool refuses_batches;    /* its server has found the keys of one in different slots */
    uint64_t written, gone;  /* bytes of its stream: appended, and taken by the socket */
    rli_instant heard;       /* last bytes in */
    rli_instant used;        /* last bytes in or out */
    bool dialing;            /* connecting: the connect callback is awaited */
    bool securing;           /* connected, but TLS has not got to the end of its handshake */
    bool overfull;           /* too much is unsent: to be given up at the next tick */
    bool asked;              /* it was sent a request ... */
    bool useful;             /* ... and has answered one */
    bool outdated;           /* the credentials have changed since it was made ... */
    bool logging_in;         /* ... and AUTH was sent */
    bool hushed;             /* greeted without HELLO, to which there was no answer before */
    rli_instant leave_by;    /* misplaced, and nothing that it grants counts: ended then, whatever is owed; else 0 */
    bool only_primary;       /* it lacks an id, and its cluster has no other primary */
    rli_instant greeted;     /* when the handshake was sent */
    bool misplaced;          /* its server says that the master is elsewhere: to be ended once nothing is owed */
    bool forbidden;          /* T8 allows none of the addresses */
    bool suspended;          /* the handshake of a provisional node is answered, and waits for rli_node_confirm */
    uint64_t synced_to;      /* the end of the last sync in the stream (sync.h) */
    int64_t syncs_sent;
    enum { RLI_SYNC_BY_DEFAULT, RLI_SYNC_BY_SCRIPT, RLI_SYNC_BY_TIME } sync_by; /* the latter two: the other has failed */
    const struct rli_request *to_sync; /* the next flush ends with a sync for this one; NULL: with none */
    rli_instant write_deadline;        /* misplaced for refusing writes: ended then, unless it executes one (S11.12); else 0 */
    rli_instant idle_deadline;         /* its canary cannot be replaced: ended once idle from then on (S11.13); else 0 */
    uint64_t canary_moved_at;          /* the length of the stream when the canary got another key */
    struct rli_pending_write pending;
};

enum { RLI_MOST_CHECKS = 8, RLI_INLINE_SYNCS = 8 };

struct rli_sync { /* A node's syncs form a ring, in the order of their use (sync.h). */
    struct rli_request request;
    struct rli_sync *next;
    bool allocated;
};

struct rli_barrier {
    bool due;     /* The next flush ends with a check (barrier.h). */
    uint64_t end; /* The last check ends here in the connection's stream. */
    struct rli_request times[RLI_MOST_CHECKS], gets[RLI_MOST_CHECKS], stats[RLI_MOST_CHECKS], info, policy;
    struct rli_request look; /* It reads the count of evictions for a query. */
};

struct rli_dialer { /* dialer.h */
    struct rli_address addresses[RLI_MAX_ADDRESSES];
    struct rli_address worked; /* A handshake has last succeeded here. Its size is 0 if there is no such address. */
    uint32_t address_count;
    uint32_t address;         /* the index of the present one */
    uint32_t addresses_tried; /* So many have failed in this attempt. */
    rli_span backoff;         /* the last pause; 0: the server has answered since the last failure, and in time if it is needed */
    rli_instant backoff_until;
    rli_instant eager_at; /* The node's share of attempts is used up until then, at least. */
};

struct rli_subscription {              /* subscription.h */
    char channel[RLI_MAX_CHANNEL + 1]; /* of the connection; "" = it has none */
    struct rli_request request;
    bool listening;              /* SUBSCRIBE was written. */
    bool fails_to_push;          /* A connection that listened has broken, and no wake-up has arrived since. */
    bool skips_hello;            /* The next handshake does without HELLO. */
    rli_span time_without_hello; /* Such a connection lasts only this long, since the server may only have been busy. */
};

struct rli_node {
    struct rli_env *env;
    const struct rli_sink *sink;
    void *owner; /* of the sink's `ready` */
    struct rli_pool *pool;
    struct rli_node *next_dirty;
    rl_stats_node_values *counts; /* its voter's */
    const struct rli_url *url;
    uint32_t index;  /* among the client's connections */
    uint32_t voter;  /* the index of its voter, which is what the sink is told */
    uint32_t serial; /* tells apart the servers that reuse a node; 0 for a standalone server or none */
    struct rli_assignment assigned;
    bool sentinel;               /* its server is a Sentinel, which has credentials of its own */
    bool provisional;            /* no majority has named its server yet, so its handshake stops before the verdict on the canary */
    enum rli_scope source_scope; /* of the source that announced its address (T8) */
    const char *canary_key;
    const struct rli_url *origin;      /* its voter's URL, if that does not list the node's host; else NULL */
    const struct rli_url_host *target; /* from the address map: where it connects instead of the URL's host; or NULL */
    const char *named_id;              /* of a primary: the run id or cluster node id that its server must have, or ""; else NULL */
    struct rli_parser *parser;         /* of a source: reads its answers */
    struct rli_link link;
    enum rli_node_state state;
    uint32_t want; /* mask of enum rli_want: for the driver, who clears what it did */
    struct rli_out out;
    struct rli_connection conn;
    struct rli_queue waiting;   /* for a connection, or deferred until the canary was read; in order */
    struct rli_queue owed;      /* written, in order */
    struct rli_queue unsynced;  /* answered, and held until the next sync is (sync.h) */
    struct rli_queue unchecked; /* answered, and held until the next check is (barrier.h) */
    struct rli_sync syncs[RLI_INLINE_SYNCS], *last_sync;
    struct rli_ghosts ghosts;
    struct rli_monitor monitor;
    struct rli_barrier barrier;
    struct rli_request enrolment;
    struct rli_subscription subscription;
    struct rli_request login, login_end;
    struct rli_request native_trial;
    struct rli_request introductions[2];
    struct rli_request loads[RLI_SCRIPTS];
    bool unwanted;   /* the server has refused those: this client does not try them again */
    bool has_worked; /* An earlier connection has answered a request, so the URL is right about TLS. */
    bool dirty;      /* it is in the pool's list */

    rli_instant begun;           /* when the last attempt to connect began */
    rli_instant step_begun;      /* when its present step did */
    rli_instant expires;         /* of resolving, connecting and greeting together; of draining */
    rli_instant address_expires; /* of connecting and greeting at this address */
    rli_instant sweep_at;        /* when to look through all that waits: not all deadlines are in its order */
    rli_instant retry_at;        /* connecting: the local backlog was full */
    rli_instant loading_since;   /* RLI_NEVER: its last answer was not that it is loading */
    bool reconnecting;           /* its last connection was in use when it ended */
    bool dropped;                /* the peer closed the last connection, and there is no new one yet (R4) */
    bool granted;                /* time in which nobody drove was granted to this step of connecting already */
    bool needed;                 /* without this node, which is slow or out of reach, there is no quorum: set by its voter */
    struct rli_latency latency;

    struct rli_dialer dialer;
    struct rli_failure failure;
    int told; /* to the log: it is up (1), down (-1) */
};

/* These two give the address to connect to. */
static inline const char *rli_node_host(const struct rli_node *node)
{
    return node->target ? node->target->host : node->url->host;
}

static inline uint16_t rli_node_port(const struct rli_node *node)
{
    return node->target ? node->target->port : node->url->port;
}

static inline size_t rli_node_unsent(const struct rli_node *node)
{
    return rli_out_unsent(&node->out);
}

/* Returns the connection's shortest round trip, or 0. */
static inline rli_span rli_node_distance(const struct rli_node *node)
{
    return node->conn.flow.distance;
}

/* Returns its latest round trip, or 0. */
static inline rli_span rli_node_round_trip(const struct rli_node *node)
{
    return node->conn.flow.round_trip;
}

/* Is the peer surely one server of Redis 6.2 or later, and no proxy? Both HELLO and CLIENT INFO must have shown that. */
static inline bool rli_node_is_direct(const struct rli_node *node)
{
    return node->conn.greeting.version >= 602 && node->conn.self.id && !node->env->proxy;
}

#endif
