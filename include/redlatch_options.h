/* SPDX-License-Identifier: MIT */
/* redlatch_options.h - the settings of a client.
 *
 * This header is part of redlatch.h, whose general rules hold here as well. */
#include "redlatch.h"

#ifndef REDLATCH_OPTIONS_H
#define REDLATCH_OPTIONS_H

#ifdef __cplusplus
extern "C" {
#endif

/* Whether a lock comes with a fencing token (rl_lock_fence), and who makes it. All clients of a lock must use the same kind. A token
 * protects only if the resource checks it. redlatch(7), FENCING, has the guarantees of each kind. */
enum rl_fence {
    RL_FENCE_DEFAULT = 0, /* not set */
    RL_FENCE_NONE = 1,
    RL_FENCE_QUORUM = 2, /* a quorum of the nodes agrees on it; one round trip, or two after nodes have disagreed */
    /* One node (fence_node), which must be up, makes it once the lock is granted: one round trip, or two with several nodes.
     * While it is down, a rival's failing attempt can give RL_BUSY, although nobody holds the lock. */
    RL_FENCE_NODE = 3
};

/* How rediss:// URLs are to be secured; NULL in the options, like 0 and NULL in each field, means the default: the certificate must come
 * from an authority that this system trusts, be valid now, and be for the URL's host (a DNS name or address among its subject's
 * alternative names). Set size, and zero the rest: rl_tls tls = {.size = sizeof tls, .ca_file = "/etc/redis/ca.crt"}. */
enum rl_tls_verify {
    RL_TLS_VERIFY_FULL = 0,
    RL_TLS_VERIFY_CHAIN = 1, /* for any host: whoever has a certificate of that authority may pose as the server */
    RL_TLS_VERIFY_NONE = 2   /* nothing is checked: whoever is on the path may read and change everything. For tests */
};
typedef struct rl_tls {
    size_t size;             /* growth rule as above */
    const char *ca_file;     /* PEM, of the authorities to trust instead of the system's */
    const char *ca_dir;      /* the same, as a directory that `openssl rehash` prepared */
    const char *cert_file;   /* PEM: our certificate, and those between it and its authority, for a server that asks for one */
    const char *key_file;    /* PEM, without a password: its key; NULL: it is in cert_file */
    const char *server_name; /* the name to ask for and to check, instead of the URL's host */
    void *ssl_ctx;   /* a SSL_CTX of the caller's in place of the files and min_version (revocation lists, keys in hardware); of
                                the same libssl; it is referenced, and not changed. `verify` holds for it, too */
    uint32_t verify; /* enum rl_tls_verify */
    uint32_t min_version; /* 0 = the system's minimum, but at least TLS 1.2; 12 = TLS 1.2; 13 = TLS 1.3 */
} rl_tls;

/* How waiting acquisitions wait. */
enum rl_queue {
    RL_QUEUE_DEFAULT = 0, /* options: RL_QUEUE_ON, but RL_QUEUE_OFF with an empty prefix; request: as the options say */
    RL_QUEUE_OFF = 1,     /* they try again at random intervals; releases tell nobody */
    RL_QUEUE_ON = 2 /* in order of arrival, woken by the one before; where a server cannot do that, as RL_QUEUE_OFF. In a request it
                             changes nothing: only the options switch it on */
};

/* What to think of a server that may have lost its data. It would grant locks again that are held. */
enum rl_trust {
    RL_TRUST_DEFAULT = 0, /* the same as RL_TRUST_AUTO */
    RL_TRUST_ALL = 1,     /* no grace period: a server that loses data can grant a held lock */
    /* Once a client notices a restart, flush, eviction, failover or large clock step, the server has a grace period: it grants no new
     * lock for max_ttl_ms. A new server has one too, since it looks like one that was flushed; rl_client_vouch ends it.
     * A server on which a loss cannot be noticed has no vote. It refuses INFO, TIME or the key redlatch-trust, shows no run id, or
     * shows neither the policy noeviction nor a count of evictions (which RL_TRUST_CACHE does not need). That gives RL_E_AUTH.
     * Nor does a replica have a vote, even if it accepts writes, or a server with a plain URL that other clients are seen to reach
     * through Sentinel. The option `proxy` accepts a server without INFO. */
    RL_TRUST_AUTO = 2,
    RL_TRUST_STRICT = 3, /* as RL_TRUST_AUTO, but a backup over the network or a first replica starts a grace period too */
    /* As RL_TRUST_AUTO, except that evictions start no grace period, so an evicted lock can get a second holder. This is for a server
     * that evicts all the time, and would otherwise grant nothing. Prefer a server with the policy noeviction. Since 2.1 */
    RL_TRUST_CACHE = 4
};

/* Where a connect callback is to connect. It lives until the callback returns. */
typedef struct rl_endpoint {
    size_t size;        /* growth rule as above, but written by the library */
    size_t node;        /* the URL's index in the list, from 0 */
    const char *host;   /* a name or an address, without brackets; NULL for a unix socket */
    const char *path;   /* of the unix socket, or NULL */
    int64_t timeout_ms; /* node_timeout_ms; a descriptor that comes later is closed */
    uint32_t port;      /* 0 for a unix socket */
    uint32_t sentinel;  /* 1 = this is a Sentinel: send it neither the data servers' password nor SELECT */
} rl_endpoint;

/* Opens a connection for the library, for every connect and reconnect of either API. redlatch_hiredis.h turns a hiredis context
 * into a return value. The callback must connect to exactly `to`. It runs on a thread of its own with signals blocked, so it may block; it must
 * be thread-safe, and must not call the library. A server has at most one call running: while that hangs, the server counts as down.
 *
 * The library owns the descriptor. It sets close-on-exec, non-blocking mode and TCP_NODELAY, and keep-alive and path_timeout_ms unless
 * the socket has its own. The connection must be idle: no unread reply, MULTI, subscription or tracking. The callback's AUTH and SELECT
 * stay in effect unless the URL or rl_client_set_credentials asks for others; all clients of a lock must select the same database. The
 * connection is renamed to client_name. It may speak RESP2 or RESP3, but with `proxy` only RESP2. For a rediss:// URL, return a
 * connection on which nothing was sent: the library does TLS and AUTH.
 *
 * With Sentinel or Cluster, the library checks a discovered host's address only after the callback returns. That is too late for a password
 * that the callback sends.
 *
 * Returns a connected stream socket, or a negative errno, which appears in the report. */
typedef int rl_connect_cb(const rl_endpoint *to, void *connect_data);

/* How a client behaves. Fill it with rl_options_init, then change what you need. All clients of a lock must agree on the servers
 * and databases, quorum, prefix, trust, max_ttl_ms, fence and fence_node's server. docs/two-holders.md and docs/fencing.md say why. */
typedef struct rl_options {
    size_t size;
    const char *prefix;         /* "rl:"; put before every name to make the key; at most RL_MAX_PREFIX bytes; "" shares keys
                                   with other Redlock clients; copied. Rate limiters use "rl:" too, and resetting their keys
                                   deletes locks, so choose another on a shared server */
    const char *client_name;    /* "redlatch"; shown by CLIENT LIST; printable ASCII without spaces, 1 to 64; copied */
    int64_t node_timeout_ms;    /* 250; 1 .. 600000; for one node to be looked up, connected to and to answer one request.
                                   Waits, renewals and elections can give a slow node longer; rl_acquire_with has the limits */
    int64_t cleanup_timeout_ms; /* 250; 0 .. 600000; extra time to undo a failed attempt */
    int64_t retry_min_ms;       /* 5; 1 .. retry_max; a pause between attempts is uniform in [min, bound], */
    int64_t retry_max_ms;       /* 200; .. 600000; where bound doubles from 20 up to max; never beyond the holder's lease.
                                   While overloaded servers keep answering too late, it doubles further, up to 6400 */
    int64_t min_validity_ms;    /* 1; 1 .. RL_MAX_TTL_MS; less than this left on success is RL_E_TOO_SLOW */
    uint32_t drift_ppm;         /* 10000 (1 %); 0 .. 500000; the lease is taken to be ttl * drift + 2 ms shorter. Must cover the
                                   rate error of both clocks and forward steps of a server's clock within a lease */
    uint32_t quorum;            /* 0 = majority; N/2 + 1 .. N. With Q of N, 2Q - N - 1 nodes may forget keys at once */
    uint32_t fence;             /* enum rl_fence; for requests that set none; RL_FENCE_DEFAULT = RL_FENCE_NONE */
    uint32_t fence_node;        /* with RL_FENCE_NODE: the node that makes the token, by its place in the URLs, from 0.
                                   All clients of a prefix should mean the same server, wherever it is in their lists. The servers record
                                   which one it is. A client that means another one still gets rising tokens, but only while every server is
                                   up, and its rl_client_check fails */
    uint32_t renew_batch;    /* 0 = 64; 1 .. 64; at most so many locks are renewed by one script call. If a server or proxy accepts
                             only one key a call (CROSSSLOT), the client notices it and uses 1 */
    uint32_t queue;          /* enum rl_queue */
    int64_t path_timeout_ms; /* 1000 (also for 0); .. 600000; a TCP connection is closed if the server's system does not
                                acknowledge what was sent for so long. Must be longer than any round trip. */
    int64_t reserve_ms;      /* 0 = the longer of 1000 and 4 * node_timeout_ms; 10 .. 600000; a released lock is kept for the next
                                waiter for so long: a paused one holds up the others for no longer */
    int64_t check_ms;        /* 0 = 5000; 20 .. 600000; a waiter looks by itself this often, in case nobody wakes it */
    int64_t
        lock_delay_ms; /* 0 .. RL_MAX_TTL_MS; after its holder lost it or died, a lock stays closed for this much longer, so that
                                the holder's last writes can arrive. A release opens it at once. It counts
                                towards max_ttl_ms */
    const rl_tls *tls; /* NULL; for rediss:// URLs. Its files are read by the call that makes the client */
    uint32_t trust;    /* enum rl_trust; the same in all clients of a prefix */
    uint32_t proxy;    /* 1 = the URLs lead to a proxy like twemproxy, which ends the connection at commands without a key: none is
                          sent but AUTH and SELECT. So waiters poll, and rl_client_check learns nothing of the servers. Trust sees
                          a server that is empty, but no older snapshot, eviction, replica or step of a clock */
    /* The longest ttl, with its lock delay, that any client of the prefix asks for. A grace period lasts this long, and a longer
     * request is refused, so use renewal for long work. 0 (default) is RL_DEFAULT_MAX_TTL_MS, but no limit where these options or the
     * request say RL_TRUST_ALL. Raise it in every client before any of them uses a longer ttl. Lower it only when no client
     * has a longer lease, not even by default. */
    int64_t max_ttl_ms;
    const char *
        groups; /* NULL; kinds of locks that are to be counted apart (redlatch_stats.h): "orders,mail"; at most 16 names of letters,
                           digits, '-', '_' and '.', up to 32 each. Copied */
    void *connect_data;     /* passed to connect and connect_free */
    rl_connect_cb *connect; /* NULL: the library looks up names and connects */
    /* NULL, or called once, when the client is freed and no connect callback is running. Freeing a client does not wait for a callback, so
     * this may run later, on the callback's thread. It must not call the library. Not called if making the client failed. */
    void (*connect_free)(void *connect_data);
    /* 0 (default) = a URL's query may weaken RL_TLS_VERIFY_FULL; otherwise such a query is ignored. `verify = full` in a config file sets
     * this. */
    uint32_t require_verify;
    uint32_t reserved2; /* 0 */
    /* For NAT and tunnels: "10.0.0.1:6379=gateway:7001,10.0.0.2:6379=gateway:7002" connects to the right address wherever a Sentinel or
     * Cluster URL, or one of its servers, names the left one. NULL (default) maps nothing. At most 512 entries, with no address twice on
     * one side. A target is trusted like a host of the URL. Copied. */
    const char *address_map;
    /* How long a name's fencing counter stays on a server after its last use, counted from when that server's clock has reached the
     * counter. A short time saves memory, but tokens can fall if a clock steps back by more, or a server whose clock is further behind
     * takes over. 0 (default) is a day. At most RL_MAX_TTL_MS; a counter always stays for at least twice the ttl. */
    int64_t fence_retention_ms;
} rl_options;

/* Writes the defaults into exactly `size` bytes at the pointer (a size of 0, or a NULL pointer, writes nothing). Call the macros:
 * they pass the sizeof of the header you compile with. Thread-safe. */
RL_API void rl_options_init_sized(rl_options *options, size_t size);
#define rl_options_init(options) rl_options_init_sized((options), sizeof *(options))

/* ---- Slow servers ----------------------------------------------------------------------------------------------------------------
 * Try-locks, acquisitions with fail_fast, extensions, releases, inspections and fenced writes give a server node_timeout_ms for a request.
 * If they time out, raise that. A new client's first lock takes three round trips, or five with Sentinel or Cluster.
 *
 * Renewals, a leader's term and a waiting acquisition with renew adapt to a slower server, so they need a longer ttl and wait instead.
 * A waiting acquisition without renew adapts only if node_timeout_ms has its default value, and takes any other as a fixed limit. With a
 * ttl of 10 s, for example, the default allows up to 1 s for an attempt, but a setting of 300 allows only 300 ms for each reply.
 *
 * If a host name has several addresses, each silent one takes half the timeout, so two can make the first lock fail. Of the seeds of a URL
 * with ?sentinels=N, up to eight addresses each are tried at once.
 *
 * A client waits longer on a silent connection that carries only renewals. Any other call makes it replace the overdue connection, and the
 * renewal has to start again. If a server stalls while a client connects, that client's waiters poll instead of being woken, until it is
 * next idle or reconnects.
 *
 * A server near its limit can stay saturated after a stall. A longer ttl, or RL_FENCE_QUORUM instead of RL_FENCE_NODE, can help it recover.
 * Waiting acquisitions back off from slow servers; if you retry try-locks yourself, back off too.
 *
 * A client that is never idle can mistake a rise of the round trip for overload. At 1,000 try-locks a second and the default timeout, a rise
 * from 10 to 100 ms fails over half of them, until the client is idle or the delay ends. Read locks and permits fail first. */

/* ---- Inside another program ------------------------------------------------------------------------------------------------------
 * A blocking client starts a thread for renew, on_event, elections, or a failed release or acquisition that may leave a key. Name lookups
 * and connect callbacks get their own. All of them block every signal. The client's thread inherits the CPU affinity and scheduling policy
 * of the caller that starts it. Beside a busy SCHED_FIFO caller it never runs, and renewed locks are lost.
 *
 * The library does not use descriptors 0 to 2 for itself. If one is closed, it gets a read-only /dev/null, which is closed on exec. Replace
 * that with dup2.
 *
 * If your program uses OpenSSL before redlatch does, OpenSSL shuts down in an exit handler. A release in a later handler or in a global's
 * destructor then cannot reconnect, and a renewal can crash the process. So free TLS clients before exit, or make
 * OPENSSL_init_ssl(OPENSSL_INIT_NO_ATEXIT, NULL) your first call of OpenSSL.
 *
 * Where a fiber library hooks poll, as libco and acl do, two fibers that share a blocking client can hang their thread forever. With libco,
 * use the async API, or a client for each fiber. In acl's fibers, a blocking call can abort the process and the async API hangs, so call
 * from an ordinary thread.
 *
 * ThreadSanitizer reports false races in a library that was built without it, so compile the library with your program's flags. Under
 * libfaketime 0.9.10, waits can hang. */

#ifdef __cplusplus
}
#endif
#endif
