/* SPDX-License-Identifier: MIT */
/* redlatch_options.h - a client's URLs and settings, and grace periods.
 *
 * This header is part of redlatch.h, whose general rules hold here as well. */
#include "redlatch.h"

#ifndef REDLATCH_OPTIONS_H
#define REDLATCH_OPTIONS_H

#ifdef __cplusplus
extern "C" {
#endif

/* ---- URLs ---------------------------------------------------------------------------------------
 * rl_client_new takes a list with one URL for each node. Commas, semicolons, blanks or line breaks
 * separate them, and quotes and a trailing separator are accepted. A node is a server, a primary
 * behind Sentinel, or a cluster:
 *     redis://[[user]:password@]host[:port][/db][?query]
 *     unix://[[user]:password@]/path[?query]
 *     redis+sentinel://[[user]:password@]hosts/service[/db][?query]
 *     redis+cluster://[[user]:password@]hosts[/db][?query]
 * In these, rediss instead of redis means TLS, which a build without it refuses with
 * RL_E_UNSUPPORTED. valkey and valkeys may replace redis and rediss. tcp:// means redis://, and
 * redis+unix://, valkey+unix:// and redis+socket:// mean unix://. The letter case of a scheme does
 * not matter.
 *
 * The default port is 6379, or 26379 for a Sentinel, and the default db is 0. A host name consists
 * of letters, digits, '-', '_' and '.'. An IPv6 address, and nothing else, stands in brackets, a
 * link-local one with its zone: [fe80::1%25eth0]. A host has at most 255 bytes, and a path 107.
 *
 * User, password, host and path may have %xx escapes. In a user name or password, percent-encode
 * everything but letters, digits and "-._~". In a path or query, encode ',', '%' and '@', and for
 * lite also '?', '#' and ';'. A URL is refused if its password looks like an address or a query.
 *
 * A list with the same host and port, or the same path, twice is refused. Under two different names
 * a server can get two votes, which rl_client_check looks for.
 *
 * In a Sentinel or Cluster URL, hosts is host[:port][,...], with up to 16 hosts. The user and the
 * password are for the data servers. They are sent only to announced primaries and a Cluster URL's
 * hosts, never to an address from MOVED or ASK. Neither form works with the option proxy.
 *
 * List every Sentinel, or give their number, at most 16, as ?sentinels=N. The hosts are then only
 * seeds, as a cluster's are. Without that number, calls fail at once with RL_E_NO_QUORUM if the URL
 * lists one or two Sentinels that know of more.
 *
 * A cluster's db needs Valkey 9. On a cluster, a prefix or name may contain braces only if they
 * form a hash tag.
 *
 * A query may have these parameters:
 *     db, database, virtual_host             select the database
 *     user or username, password             log in; write '@' as %40 here
 *     sentinel_username, sentinel_password   log in to the Sentinels
 *     sentinel_tls=true or false             for Sentinels that differ from the data servers
 *     sentinels=N                            the number of Sentinels
 *     ssl=true, tls=true                     the same as rediss://
 *     ssl_ca_certs, ssl_ca_path              rl_tls.ca_file and ca_dir
 *     ssl_certfile, ssl_keyfile              rl_tls.cert_file and key_file
 *     ssl_cert_reqs=none, skip_verify=true   RL_TLS_VERIFY_NONE
 *     ssl_check_hostname=false               RL_TLS_VERIFY_CHAIN
 *     trust=cache                            RL_TRUST_CACHE
 *     trust=all                              no grace periods, for tests on throwaway servers
 * Other clients' parameters for pools, timeouts, retries and the protocol are ignored. Any other
 * parameter is refused, since it might select other keys or servers.
 *
 * All TLS URLs of a client must agree on their TLS parameters, with each other and with
 * rl_options.tls. A query cannot weaken verification if rl_options.require_verify is set.
 *
 * A trust is refused unless every URL has it, and also if rl_options.trust asks for another one.
 * Unlike RL_TRUST_ALL in the options, trust=all keeps the default of max_ttl_ms. */

enum { RL_MAX_PASSWORD = 65536 }; /* the most bytes of a user name or password */
enum { RL_MAX_INPUT = 1048576 };  /* a list of URLs is shorter, so it fits a buffer of this size */

/* What to think of a server that may have lost its data, and so would grant held locks again. */
enum rl_trust {
    /* The same as RL_TRUST_AUTO. */
    RL_TRUST_DEFAULT = 0,
    /* There is no grace period, so a server that loses data can grant a held lock. */
    RL_TRUST_ALL = 1,
    /* Once a client notices a restart, flush, eviction, failover or large clock step, the server
     * has a grace period: it grants no new lock for max_ttl_ms. A new server has one too, since it
     * looks like one that was flushed. rl_client_vouch ends a grace period early.
     *
     * A server on which a loss cannot be noticed has no vote, and gives RL_E_AUTH. That is one that
     * refuses INFO, TIME or the key redlatch-trust, or shows no run id. It is also one that shows
     * neither the policy noeviction nor a count of evictions, except under RL_TRUST_CACHE. The
     * option proxy accepts a server without INFO.
     *
     * Nor does a replica have a vote, even if it accepts writes, or a server with a plain URL that
     * other clients are seen to reach through Sentinel. */
    RL_TRUST_AUTO = 2,
    /* As RL_TRUST_AUTO, but a backup over the network, or a first replica, starts a grace period
     * too. */
    RL_TRUST_STRICT = 3,
    /* As RL_TRUST_AUTO, but evictions start no grace period, so an evicted lock can get a second
     * holder. This is for a server that evicts all the time, and would otherwise grant nothing.
     * Prefer a server with the policy noeviction. */
    RL_TRUST_CACHE = 4
};

/* Whether a lock comes with a fencing token (rl_lock_fence), and who makes it. All clients of a
 * lock must use the same kind, and a token protects only if the resource checks it. redlatch(7),
 * FENCING, has the guarantees of each kind. */
enum rl_fence {
    /* Nothing is chosen here, so the default applies. */
    RL_FENCE_DEFAULT = 0,
    /* The lock has no token. */
    RL_FENCE_NONE = 1,
    /* A quorum agrees on the token. That takes one round trip, or two after a disagreement. */
    RL_FENCE_QUORUM = 2,
    /* One server, fence_node, makes the token once the lock is granted, so it must be up. That
     * takes one round trip, or two with several servers. See "The designated server" in
     * redlatch_fence.h. */
    RL_FENCE_NODE = 3
};

/* How acquisitions wait for a lock. */
enum rl_queue {
    /* In the options this is RL_QUEUE_ON, or RL_QUEUE_OFF with an empty prefix. A request follows
     * the options. */
    RL_QUEUE_DEFAULT = 0,
    /* Waiters poll at random intervals, and a release wakes nobody. */
    RL_QUEUE_OFF = 1,
    /* Waiters line up in order of arrival, and each is woken by the one before it. Where a server
     * cannot do that, they poll. Only the options can switch the queue on; a request cannot. */
    RL_QUEUE_ON = 2
};

/* How much of a server's certificate is checked. */
enum rl_tls_verify {
    /* It must come from a trusted authority, be valid now, and be for the URL's host, which must
     * be a DNS name or address among its subject's alternative names. */
    RL_TLS_VERIFY_FULL = 0,
    /* It may be for any host, so whoever has one of that authority can pose as the server. */
    RL_TLS_VERIFY_CHAIN = 1,
    /* Nothing is checked, so whoever is on the path can read and change everything. For tests. */
    RL_TLS_VERIFY_NONE = 2
};

/* How rediss:// URLs are secured. A field that is 0 or NULL has its default, so set size and zero
 * the rest, as in rl_tls tls = {.size = sizeof tls, .ca_file = "/etc/redis/ca.crt"}. */
typedef struct rl_tls {
    /* The sizeof this struct, by the growth rule of redlatch.h. */
    size_t size;
    /* A PEM file of the authorities to trust. By default, those of the system are trusted. */
    const char *ca_file;
    /* The same, as a directory that `openssl rehash` has prepared. */
    const char *ca_dir;
    /* A PEM file with the client's certificate and those between it and its authority, for a server
     * that asks for one. By default there is none. */
    const char *cert_file;
    /* That certificate's private key, in PEM without a password. By default it is in cert_file. */
    const char *key_file;
    /* The name to send (SNI) and to verify. The default is the URL's host. */
    const char *server_name;
    /* Your own SSL_CTX, for example for revocation lists or keys in hardware. It replaces the files
     * and min_version, but `verify` still applies. It must come from the same libssl. The client
     * keeps a reference to it, and does not change it. */
    void *ssl_ctx;
    /* An enum rl_tls_verify. The default is RL_TLS_VERIFY_FULL. */
    uint32_t verify;
    /* The lowest version to accept: 12 for TLS 1.2, or 13 for TLS 1.3. The default is the system's
     * minimum, but at least TLS 1.2. */
    uint32_t min_version;
} rl_tls;

/* Where a connect callback is to connect. It lives until the callback returns. */
typedef struct rl_endpoint {
    size_t size;        /* the library's sizeof this struct, which can grow */
    size_t node;        /* the URL's index in the list, from 0 */
    const char *host;   /* a name or an address, without brackets; NULL for a unix socket */
    const char *path;   /* the unix socket's path, or NULL */
    int64_t timeout_ms; /* node_timeout_ms; a descriptor that comes later is closed */
    uint32_t port;      /* 0 for a unix socket */
    uint32_t sentinel;  /* 1 for a Sentinel: send it neither SELECT nor a data server's password */
} rl_endpoint;

/* Opens a connection for the library. Both the blocking and the async API call it for every connect
 * and reconnect. redlatch_hiredis.h turns a hiredis context into its result.
 *
 * It runs on a thread of its own with signals blocked, so it may block. It must be thread-safe, and
 * must not call the library. A server has at most one call running, and counts as down while that
 * hangs.
 *
 * The connection must be idle, without an unread reply, MULTI, a subscription or tracking. It may
 * speak RESP2 or RESP3, but with the option proxy only RESP2. For a rediss:// URL, send nothing on
 * it, since the library does TLS and AUTH.
 *
 * The library owns the descriptor, and renames the connection to client_name. It sets
 * close-on-exec, non-blocking mode and TCP_NODELAY. It also sets keep-alive and path_timeout_ms,
 * unless the socket has its own. The callback's AUTH and SELECT stay in effect, unless the URL or
 * rl_client_set_credentials asks for others. All clients of a lock must select the same database.
 *
 * With Sentinel or Cluster, the library checks a discovered host's address only after the callback
 * returns. That is too late for a password that the callback sends.
 *
 * to: where to connect, and nowhere else.
 * connect_data: that of the options.
 *
 * Returns a connected stream socket, or a negative errno, which appears in the report. */
typedef int rl_connect_cb(const rl_endpoint *to, void *connect_data);

/* How a client behaves. Fill it with rl_options_init, and then change what you need.
 *
 * All clients of a lock must agree on the servers and databases, quorum, prefix, trust, max_ttl_ms,
 * fence, and the server that fence_node means. docs/two-holders.md and docs/fencing.md say why. */
typedef struct rl_options {
    /* rl_options_init sets this, by the growth rule of redlatch.h. */
    size_t size;

    /* A lock's key is this prefix followed by its name. It has at most RL_MAX_PREFIX (128) bytes,
     * and is copied. The default is "rl:", and "" shares keys with other Redlock clients.
     *
     * One prefix must not start with another on the same server. Rate limiters use "rl:" too, and
     * resetting their keys deletes locks, so choose another prefix on a shared server. */
    const char *prefix;

    /* The name that CLIENT LIST shows, by default "redlatch". It has 1 to 64 printable ASCII
     * characters without spaces, and is copied. */
    const char *client_name;

    /* The time for one server to be looked up, to be connected to and to answer one request: 1 to
     * 600,000, by default 250. Waits, renewals and elections can give a slow server longer. See
     * "Slow servers" in redlatch_options.h, and rl_acquire_with for the limits. */
    int64_t node_timeout_ms;

    /* Extra time to undo a failed attempt: 0 to 600,000, by default 250. That attempt's keys can
     * stay for one ttl if the process exits first. If the replies decide between RL_BUSY and an
     * error, they may also use the rest of the call's time. Its total limit stays the same. */
    int64_t cleanup_timeout_ms;

    /* The shortest pause between two attempts of a waiter that polls: 1 to retry_max_ms, by default
     * 5. */
    int64_t retry_min_ms;

    /* The longest such pause: retry_min_ms to 600,000, by default 200. Each pause is uniformly
     * random, below a bound that doubles from 20 ms to this value. It is cut short when the
     * holder's lease ends. While overloaded servers keep answering too late, the bound doubles
     * further, up to 6,400. */
    int64_t retry_max_ms;

    /* A new lock with less time left than this gives RL_E_TOO_SLOW. It is from 1, the default, to
     * RL_MAX_TTL_MS. */
    int64_t min_validity_ms;

    /* The allowance for clock drift, in parts per million: 0 to 500,000, by default 10,000 (1 %).
     * The holder stops ttl * drift + 2 ms early. It must cover the rate error of both clocks, and
     * forward steps of a server's clock within a lease. If clocks diverge by more, a lock can have
     * two holders. */
    uint32_t drift_ppm;

    /* How many servers must agree, from a majority to all. The default, 0, is a majority. With a
     * quorum of Q among N servers, 2Q - N - 1 of them may forget keys at once. */
    uint32_t quorum;

    /* The source of fencing tokens for requests that choose none, as an enum rl_fence. The default
     * is RL_FENCE_NONE. */
    uint32_t fence;

    /* The server that makes the tokens under RL_FENCE_NODE, as an index into the URLs. The default
     * is 0, the first. All clients of a prefix should mean the same server, wherever it is in their
     * lists, and the servers record which one it is. A client that means another one still gets
     * rising tokens, but only while every server is up, and its rl_client_check fails. */
    uint32_t fence_node;

    /* One script call renews up to this many locks: 1 to 64. The default, 0, means 64, or 1 with
     * the option proxy. It falls to 1 if a server refuses several keys in a call (CROSSSLOT). */
    uint32_t renew_batch;

    /* Whether waiters queue or poll, as an enum rl_queue. By default they queue, unless the prefix
     * is empty. The redlatch tool queues even then. */
    uint32_t queue;

    /* A TCP connection is closed if sent data stays unacknowledged for this long
     * (TCP_USER_TIMEOUT). It must be longer than any round trip, and is at most 600,000. The
     * default is 1,000, which 0 also means. Keep-alive probes start after 15 idle seconds. */
    int64_t path_timeout_ms;

    /* A released lock is reserved this long for the next waiter, so a paused waiter holds up the
     * others no longer: 10 to 600,000. The default, 0, means 1,000, or four node timeouts if that
     * is longer. */
    int64_t reserve_ms;

    /* A queued waiter polls this often, in case nobody wakes it: 20 to 600,000. The default, 0,
     * means 5,000. The first waiter checks a new holder sooner. */
    int64_t check_ms;

    /* After its holder has died or lost it, a lock stays closed this much longer, so that the last
     * writes can land. It is from 0, the default, to RL_MAX_TTL_MS, and counts towards max_ttl_ms.
     * A release opens the lock at once, even after a loss. `redlatch run` and `elect` release once
     * they have stopped their command. */
    int64_t lock_delay_ms;

    /* The settings for rediss:// URLs. The default, NULL, gives each of them its default. The call
     * that makes the client reads the files. */
    const rl_tls *tls;

    /* What counts as a data loss, as an enum rl_trust. The default is RL_TRUST_AUTO. It must be the
     * same in all clients of a prefix, whichever names they lock. With RL_TRUST_CACHE an evicted
     * lock can get two holders, and with RL_TRUST_ALL any lock that a server loses. */
    uint32_t trust;

    /* Set this to 1 if the URLs lead to a server without INFO, or to a proxy like twemproxy, which
     * ends the connection at a command without a key. The default is 0.
     *
     * The client then sends no command without a key, except AUTH and SELECT. So waiters poll, and
     * rl_client_check learns nothing of the servers. Clients notice an empty server, but no older
     * snapshot, eviction, replica or clock step. The names of rl_acquire_all need a common {tag},
     * unless the prefix has one. */
    uint32_t proxy;

    /* The longest ttl plus lock delay that any client of the prefix asks for, and so the length of
     * a grace period. A longer request is refused, so use renewal for long work. It is at most
     * RL_MAX_TTL_MS. The default, 0, means RL_DEFAULT_MAX_TTL_MS (30 s), or no limit where these
     * options or the request say RL_TRUST_ALL.
     *
     * Raise it in every client before any of them uses a longer ttl. Lower it only when no client
     * has a longer lease, not even by default, or a data loss can give a lock two holders. An
     * election's lease_ms must fit into it too, and does not shrink by itself. */
    int64_t max_ttl_ms;

    /* The kinds of locks that redlatch_stats.h counts apart, such as "orders,mail". There are at
     * most 16 names, each of up to 32 letters, digits, '-', '_' and '.'. The list is copied. The
     * default is NULL. */
    const char *groups;

    /* The argument of connect and connect_free. */
    void *connect_data;

    /* A callback that makes each connection. With NULL, the default, the library looks up names and
     * connects by itself. */
    rl_connect_cb *connect;

    /* A function that frees connect_data, or NULL, the default. It is called once, when the client
     * is freed and no connect callback is running. Freeing a client does not wait for a callback,
     * so this may run later, on the callback's thread. It must not call the library. It is not
     * called if making the client fails. */
    void (*connect_free)(void *connect_data);

    /* With 1, a URL's query that would weaken RL_TLS_VERIFY_FULL is ignored. The default is 0.
     * `verify = full` in a config file sets this, but a file whose own URLs have such a query is
     * refused. */
    uint32_t require_verify;

    /* This must be 0. */
    uint32_t reserved2;

    /* Translates addresses behind NAT or a tunnel, as in
     * "10.0.0.1:6379=gateway:7001,10.0.0.2:6379=gateway:7002". Wherever a Sentinel or Cluster URL,
     * or one of its servers, names an address on the left, the client connects to the target on the
     * right. A target is trusted like a host of the URL. The map has at most 512 entries, with no
     * address twice on one side, and is copied. The default, NULL, maps nothing. */
    const char *address_map;

    /* How long a name's fencing counter stays on a server after its last use, counted from when
     * that server's clock has reached the counter. The default, 0, means a day, and the most is
     * RL_MAX_TTL_MS. A counter always stays for at least twice the ttl, and the client that used
     * the name last decides.
     *
     * A short time saves memory. But tokens can fall if a clock steps back by more, or if a server
     * whose clock is further behind takes over. `redlatch status` shows a token only while its
     * counter stays, even if the lock is renewed. */
    int64_t fence_retention_ms;
} rl_options;

/* Fills the options with their defaults. Call the macro, which passes the sizeof that you compile
 * with. The function writes exactly `size` bytes, and nothing for a size of 0 or a NULL pointer.
 * Thread-safe. */
RL_API void rl_options_init_sized(rl_options *options, size_t size);
#define rl_options_init(options) rl_options_init_sized((options), sizeof *(options))

/* Ends the servers' grace periods, by vouching that no lock is held on them. That is for new
 * servers, or after a restart of all of them. If a lock is held all the same, it may then be
 * granted twice. Other clients notice the vouch with their next attempt.
 *
 * report: (may be NULL) what each server answered.
 *
 * Returns
 *   RL_OK         A quorum is trusted from now on.
 *   RL_E_NO_QUORUM, RL_E_AUTH  Too few servers answered, or they refused, have no vote or keep
 *                 evicting keys.
 *   RL_E_INVALID  The client is NULL, or has RL_TRUST_ALL and so trusts them anyway.
 *   RL_E_NO_MEMORY, RL_E_FORKED  See enum rl_status.
 *
 * Blocks for at most node_timeout_ms, in a cluster for each shard. Any thread may call it. */
RL_API RL_CHECK int rl_client_vouch(rl_client *client, rl_report *report);

/* ---- Slow servers -------------------------------------------------------------------------------
 * Try-locks, acquisitions with fail_fast, extensions, releases, inspections and fenced writes give
 * a server node_timeout_ms for a request. If they time out, raise that. A new client's first lock
 * takes three round trips, or five with Sentinel or Cluster. A connection's first read lock or
 * permit can take one more, since it brings a long script.
 *
 * Renewals, a leader's term and a waiting acquisition with renew adapt to a slower server, so they
 * need a longer ttl and wait instead. A waiting acquisition without renew adapts only if
 * node_timeout_ms has its default value, and takes any other as a fixed limit. With a ttl of 10 s,
 * for example, the default allows up to 1 s for an attempt, but a setting of 300 allows only 300 ms
 * for each reply.
 *
 * If a host name has several addresses, each silent one takes half the timeout, so two can make the
 * first lock fail. Of the seeds of a URL with ?sentinels=N, up to eight addresses each are tried at
 * once.
 *
 * A client waits longer on a silent connection that carries only renewals. Any other call makes it
 * replace the overdue connection, and the renewal has to start again. If a server stalls while a
 * client connects, that client's waiters poll instead of being woken, until it is next idle or
 * reconnects.
 *
 * A server near its limit can stay saturated after a stall. A longer ttl, or RL_FENCE_QUORUM
 * instead of RL_FENCE_NODE, can help it recover. Waiting acquisitions back off from slow servers.
 * If you retry try-locks yourself, back off too.
 *
 * A TLS handshake that has timed out gets longer each time, up to 16 s more than node_timeout_ms. A
 * server that needs longer for one handshake with each of its clients does not recover. Behind a
 * proxy that has accepted connections without answering, a client can take as long to reconnect.
 *
 * A client that is never idle can mistake a rise of the round trip for overload. At 1,000 try-locks
 * a second and the default timeout, a rise from 10 to 100 ms fails over half of them, until the
 * client is idle or the delay ends. Read locks and permits fail first. */

/* ---- Inside another program ---------------------------------------------------------------------
 * A blocking client starts a thread for renew, on_event, elections, or a failed release or
 * acquisition that may leave a key. Name lookups and connect callbacks get their own. All of them
 * block every signal. The client's thread inherits the CPU affinity and scheduling policy of the
 * caller that starts it. Beside a busy SCHED_FIFO caller it never runs, and renewed locks are lost.
 *
 * The library does not use descriptors 0 to 2 for itself. If one is closed, it gets a read-only
 * /dev/null, which is closed on exec. Replace that with dup2.
 *
 * If your program uses OpenSSL before redlatch does, OpenSSL shuts down in an exit handler. A
 * release in a later handler or in a global's destructor then cannot reconnect, and a renewal can
 * crash the process. So free TLS clients before exit, or make
 * OPENSSL_init_ssl(OPENSSL_INIT_NO_ATEXIT, NULL) your first call of OpenSSL.
 *
 * Where a fiber library hooks poll, as libco and acl do, two fibers that share a blocking client
 * can hang their thread forever. With libco, use the async API, or a client for each fiber. In
 * acl's fibers, a blocking call can abort the process and the async API hangs, so call from an
 * ordinary thread.
 *
 * ThreadSanitizer reports false races in a library that was built without it, so compile the
 * library with your program's flags. Under libfaketime 0.9.10, waits can hang. */

#ifdef __cplusplus
}
#endif
#endif
