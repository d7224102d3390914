/* SPDX-License-Identifier: MIT */
/* redlatch.h - distributed locks over the Redis servers you already run: types, and the blocking front.
 *
 * One server, or a majority of N independent ones (Redlock: https://redis.io/docs/latest/develop/use/patterns/distributed-locks/).
 * Times are milliseconds in int64_t, measured on CLOCK_BOOTTIME. Results are `int`: 0 held or done, > 0 a normal outcome, < 0 a
 * failure, so `if (rc)` always means "do not start the work". Outputs come last and are called ret_.... They are written only on
 * success; but where a function says so, a pointer to an object is set to NULL on failure.
 *
 * Threads: any number may use one rl_client. An rl_lock belongs to one thread at a time. Only the calls that say "any thread" may be
 * made by others: rl_lock_remaining_ms, rl_lock_touch, and those that tell of a loss.
 * fork(): in a child every call on an inherited object returns RL_E_FORKED, or does nothing. The child makes its own clients and leaves
 * the inherited ones alone; their memory is not freed.
 * Signals: the library installs no handler, raises no signal (also no SIGPIPE), and continues after EINTR. No call is a cancellation
 * point.
 */
#ifndef REDLATCH_H
#define REDLATCH_H

#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

/* The version of this header; rl_version() is that of the library that runs. In #if use the number: major * 10000 + minor * 100 + patch.
 * GNU readline also defines RL_VERSION_MAJOR and _MINOR; if both headers are included, readline's stay. Since 0.2. */
#define RL_VERSION_NUMBER 300
#ifndef RL_VERSION_MAJOR
#define RL_VERSION_MAJOR 0
#define RL_VERSION_MINOR 3
#define RL_VERSION_PATCH 0
#endif

#if defined(__GNUC__)
#define RL_API __attribute__((visibility("default")))
#define RL_CHECK __attribute__((warn_unused_result))
#else
#define RL_API
#define RL_CHECK
#endif

/* Result of a call. The numbers are part of the ABI and are never reused. RL_E_INVALID and RL_E_FORKED always mean that
 * nothing was sent, changed or consumed. */
enum rl_status {
    RL_OK = 0,             /* held, or done */
    RL_BUSY = 1,           /* held by another, contended, or the servers are in a grace period (enum rl_trust): try later */
    RL_LOST = 2,           /* the lease is over: stop working on what it protects */
    RL_CANCELED = 3,       /* rl_client_stop, rl_cancel_set or rl_op_cancel was called, or the rl_async was freed */
    RL_E_INVALID = -1,     /* a wrong argument: fix the call (rl_find_fault says what is wrong) */
    RL_E_NO_MEMORY = -2,   /* out of memory, or neither getrandom(2) nor /dev/urandom gives random bytes (rl_client_new: or
                              out of descriptors; other calls report those as RL_E_NO_QUORUM) */
    RL_E_NO_QUORUM = -3,   /* too few servers agreed: they failed, refused or did not answer. See the report */
    RL_E_TOO_SLOW = -4,    /* the servers agreed, but too late for this lease: use a longer ttl, or nearer servers */
    RL_E_AUTH = -5,        /* the servers refused our credentials or commands: fix the URL or the ACL */
    RL_E_UNSUPPORTED = -6, /* this build or these servers cannot do that (rediss:// in a build without TLS, a field of a
                              newer header that is not 0, two URLs that lead to one server, another hiredis) */
    RL_E_CLOSED = -7,      /* the client of this handle was freed */
    RL_E_FORKED = -8       /* the object was inherited over fork() */
};

#define RL_FOREVER (-1) /* a wait_ms without end */
#define RL_MIN_TTL_MS 10
#define RL_MAX_TTL_MS INT64_C(31536000000) /* 365 days */
enum { RL_MAX_NODES = 32, RL_MAX_NAME = 512, RL_MAX_LABEL = 64, RL_MAX_PREFIX = 128 };

enum { RL_MAX_NAMES = 32 };                    /* of rl_acquire_all */
enum { RL_MAX_PERMITS = 1024 };                /* of a semaphore; also the most holders of one name. Since 0.3 */
enum { RL_MAX_VALUE = 1048576 };               /* bytes of rl_fenced_set */
enum { RL_MAX_PASSWORD = 65536 };              /* bytes of a user name or password. Since 0.3 */
enum { RL_MAX_INPUT = 1048576 };               /* a URL list is shorter; a buffer of this size takes any valid one. Since 0.3 */
#define RL_MAX_FENCE INT64_C(9007199254740992) /* 2^53: fencing tokens are smaller */

typedef struct rl_client rl_client; /* a set of nodes with its options */
typedef struct rl_lock rl_lock;     /* a lease; keeps its client's memory alive */
typedef struct rl_cancel rl_cancel; /* ends acquisitions that wait */
typedef struct rl_report rl_report; /* what every node answered to one call; the caller's, reusable */

/* ---- Options ---------------------------------------------------------------------------------------------------------------
 * Growth rule of both structs: `size` is the sizeof that the caller was compiled with. The library gives defaults for fields
 * beyond a shorter one, and refuses a longer one (RL_E_UNSUPPORTED) if any byte it does not know is not 0. */

/* Whether a lock comes with a fencing token (rl_lock_fence), and who makes it. All clients of a lock must use the same kind. A token
 * protects only if the resource checks it. redlatch(7), FENCING, has the guarantees of each kind. */
enum rl_fence {
    RL_FENCE_DEFAULT = 0, /* not set */
    RL_FENCE_NONE = 1,
    RL_FENCE_QUORUM = 2, /* a quorum of the nodes agrees on it; one round trip, or two after nodes have disagreed */
    RL_FENCE_NODE =
        3 /* one node (fence_node) makes it after a quorum has granted the lock: two round trips; that node must be up */
};

/* How rediss:// URLs are to be secured; NULL in the options, like 0 and NULL in each field, means the default: the certificate must come
 * from an authority that this system trusts, be valid now, and be for the URL's host (a DNS name or address among its subject's
 * alternative names). Set size, and zero the rest: rl_tls tls = {.size = sizeof tls, .ca_file = "/etc/redis/ca.crt"}. Since 0.2. */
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
    RL_TRUST_DEFAULT = 0, /* RL_TRUST_AUTO */
    RL_TRUST_ALL = 1,     /* no server ever loses data (or it is restarted only when no lock is held) */
    /* A server that was restarted or lost its data grants no new lock until all that it may have forgotten have ended: its grace period. But if
     * none of the servers knows anything, they are new. A new client can then take a lock that is held; its holder gets RL_LOST. */
    RL_TRUST_AUTO = 2,
    RL_TRUST_STRICT = 3 /* the same, and new servers wait, too */
};

/* Where a connect callback is to connect. It lives until the callback returns. Since 0.3. */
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
 * Returns a connected stream socket, or a negative errno, which appears in the report. Since 0.3. */
typedef int rl_connect_cb(const rl_endpoint *to, void *connect_data);

/* How a client behaves. Fill it with rl_options_init, then change what you need. All clients of the same locks must agree on
 * the nodes, quorum and prefix, or they do not exclude each other. */
typedef struct rl_options {
    size_t size;
    const char *prefix;         /* "rl:"; put before every name to make the key; at most RL_MAX_PREFIX bytes; "" shares keys
                                   with other Redlock clients; copied */
    const char *client_name;    /* "redlatch"; shown by CLIENT LIST; printable ASCII without spaces, at most 64; copied */
    int64_t node_timeout_ms;    /* 250; 1 .. 600000; for one node to be looked up, connected to and to answer one request */
    int64_t cleanup_timeout_ms; /* 250; 0 .. 600000; extra time to undo a failed attempt */
    int64_t retry_min_ms;       /* 5; 1 .. retry_max; a pause between attempts is uniform in [min, bound], */
    int64_t retry_max_ms;       /* 200; .. 600000; where bound doubles from 20 up to max; never beyond the holder's lease */
    int64_t min_validity_ms;    /* 1; 1 .. RL_MAX_TTL_MS; less than this left on success is RL_E_TOO_SLOW */
    uint32_t drift_ppm;         /* 10000 (1 %); 0 .. 500000; the lease is taken to be ttl * drift + 2 ms shorter. Must cover the
                                   rate error of both clocks and forward steps of a server's clock within a lease */
    uint32_t quorum;            /* 0 = majority; N/2 + 1 .. N. With Q of N, 2Q - N - 1 nodes may forget keys at once */
    uint32_t fence;             /* enum rl_fence; for requests that set none; RL_FENCE_DEFAULT = RL_FENCE_NONE */
    uint32_t fence_node;        /* with RL_FENCE_NODE: the node that makes the token, by its place in the URLs, from 0.
                                   All clients of a prefix should mean the same server, wherever it is in their lists. The servers record
                                   which one it is. A client that means another one still gets rising tokens, but only while every server is
                                   up, and its rl_client_check fails. Clients of 0.1 and 0.2 do not read the record */
    uint32_t renew_batch;    /* 0 = 64; 1 .. 64; at most so many locks are renewed by one script call. If a server or proxy accepts
                             only one key a call (CROSSSLOT), the client notices it and uses 1 */
    uint32_t queue;          /* enum rl_queue. Since 0.2 */
    int64_t path_timeout_ms; /* 1000 (also for 0); .. 600000; a TCP connection is closed if the server's system does not
                                acknowledge what was sent for so long. Must be longer than any round trip.
                                Since 0.2 */
    int64_t reserve_ms;      /* 0 = the longer of 1000 and 4 * node_timeout_ms; 10 .. 600000; a released lock is kept for the next
                                waiter for so long: a paused one holds up the others for no longer. With one server, a lock whose ttl
                                is no longer may be handed over by the release itself, with at least half of its ttl left. Since 0.2 */
    int64_t check_ms;        /* 0 = 5000; 20 .. 600000; a waiter looks by itself this often, in case nobody wakes it. Since 0.2 */
    int64_t
        lock_delay_ms; /* 0 .. RL_MAX_TTL_MS; after its holder lost it or died, a lock stays closed for this much longer, so that
                                the holder's last writes can arrive. A release opens it at once. Since 0.2 */
    const rl_tls *tls; /* NULL; for rediss:// URLs. Its files are read by the call that makes the client. Since 0.2 */
    uint32_t trust;    /* enum rl_trust; all clients of a lock alike. Since 0.2 */
    uint32_t proxy;    /* 1 = the URLs lead to a proxy like twemproxy, which ends the connection at commands without a key: none is
                          sent but AUTH and SELECT. So waiters poll, and rl_client_check learns nothing of the servers. Trust sees
                          a server that is empty, but no older snapshot and no step of a clock. Since 0.2 */
    int64_t
        max_ttl_ms; /* 0: no client asks for a longer ttl of a lock than this one; else the longest that any asks for, lock_delay_ms
                           included: so long is a server's grace period, and longer requests are refused. Since 0.2 */
    const char *
        groups; /* NULL; kinds of locks that are to be counted apart (redlatch_stats.h): "orders,mail"; at most 16 names of letters,
                           digits, '-', '_' and '.', up to 32 each. Copied. Since 0.2 */
    void *connect_data;     /* passed to connect and connect_free. Since 0.3 */
    rl_connect_cb *connect; /* NULL: the library looks up names and connects. Since 0.3 */
    /* NULL, or called once, when the client is freed and no connect callback is running. Freeing a client does not wait for a callback, so
     * this may run later, on the callback's thread. It must not call the library. Not called if making the client failed. Since 0.3. */
    void (*connect_free)(void *connect_data);
    /* 0 (default) = a URL's query may weaken RL_TLS_VERIFY_FULL; otherwise such a query is ignored. `verify = full` in a config file sets
     * this. Since 0.3. */
    uint32_t require_verify;
    uint32_t reserved2; /* 0 */
} rl_options;

/* What becomes of a lock while it is held. The numbers are part of the ABI. */
enum rl_lost_reason {
    RL_LOST_NOT = 0,         /* it was not lost: it is held, or was released */
    RL_LOST_EXPIRED = 1,     /* the lease ran out: it was not renewed, or not in time, or this process was stopped for too long */
    RL_LOST_TAKEN_OVER = 2,  /* too few nodes keep our token: another has taken its place */
    RL_LOST_QUORUM_GONE = 3, /* too few nodes keep it: keys were deleted or evicted, servers restarted without their data */
    RL_LOST_HOLD_CAP = 4,    /* it was held for max_hold_ms */
    RL_LOST_NOT_TOUCHED = 5  /* rl_lock_touch was not called within touch_within_ms */
};
enum rl_event_kind {
    RL_EVENT_JEOPARDY = 1,  /* renewal is failing; the lock is still held, for remaining_ms unless it recovers */
    RL_EVENT_RECOVERED = 2, /* it was renewed after all */
    RL_EVENT_LOST = 3,      /* stop working. Exactly once, and the last event of a lock */
    RL_EVENT_WAITING = 4    /* a blocking call has not got the lock yet, and goes on waiting for it; lock is NULL. Since 0.2 */
};
typedef struct rl_event {
    size_t size;          /* growth rule as below, but written by the library */
    int64_t remaining_ms; /* as rl_lock_remaining_ms at this moment */
    int32_t kind;         /* enum rl_event_kind */
    int32_t reason;       /* enum rl_lost_reason: of the loss; in jeopardy, of the loss that threatens */
    /* Of RL_EVENT_WAITING. Since 0.2. */
    const rl_report *report; /* what the servers said last, and who holds the lock; until the callback returns */
    int64_t waited_ms;       /* since the call began */
    int32_t status;          /* what the last attempt came to: RL_BUSY, RL_E_NO_QUORUM ... */
    uint32_t reserved;       /* 0 */
} rl_event;
typedef void rl_event_cb(rl_lock *lock, const rl_event *event, void *event_data);

/* One acquisition in full. Fill it with rl_request_init, then set name, name_len and ttl_ms. */
typedef struct rl_request {
    size_t size;
    const void *name;   /* any bytes. The library's own "redlatch-..." names are reserved, and with an empty prefix also {x}:fence
                           and the like (redlatch(7), KEYS). Borrowed for the call */
    size_t name_len;    /* 1 .. RL_MAX_NAME */
    int64_t ttl_ms;     /* RL_MIN_TTL_MS .. RL_MAX_TTL_MS; if the holder dies, the lock is free after this time */
    int64_t wait_ms;    /* 0 = one attempt (default), RL_FOREVER, or how long to try */
    const char *label;  /* tells others who holds the lock: up to RL_MAX_LABEL printable ASCII bytes, appended to the token after
                           ':'. NULL (default) = "host:pid" of this process; "" = none. Borrowed for the call */
    uint32_t fail_fast; /* 1 = wait only for other holders: RL_E_NO_QUORUM and RL_E_TOO_SLOW end the call at once; 0 (default) */
    uint32_t fence;     /* enum rl_fence; RL_FENCE_DEFAULT (default) = as the options say */
    /* Holding it for longer than one lease: see below. All 0 by default. */
    /* 1 = renewed, each time for the ttl last asked for, until it is released, freed or lost. If the options set reserve_ms, the first
     * lease after a wait may be as short as half of that; never shorter than min_validity_ms. */
    uint32_t renew;
    uint32_t queue; /* enum rl_queue; RL_QUEUE_DEFAULT (default) = as the options say. Since 0.2 */
    /* With renew: the lock is renewed for at most this long after it was taken; at least ttl_ms, or 0 = no limit. Then it is lost, with
     * RL_LOST_HOLD_CAP. */
    int64_t max_hold_ms;
    /* With renew: the lock is renewed only while rl_lock_touch is called at least this often; 0 = always. A worker that hangs loses its
     * lock after at most touch_within_ms + ttl_ms + node_timeout_ms. */
    int64_t touch_within_ms;
    rl_event_cb *on_event; /* NULL (default), or told while a blocking call waits, and of jeopardy, recovery and loss: see below */
    void *event_data;      /* handed to on_event */
    int64_t lock_delay_ms; /* 0 (default) = as the options say; -1 = none; with ttl_ms at most RL_MAX_TTL_MS. Since 0.2 */
    rl_cancel *cancel;     /* NULL (default), or what ends this call (rl_cancel_new); not with rl_async_acquire. Since 0.2 */
    const char
        *correlation; /* NULL (default), or what all log records about this lock are to show, such as a trace id: up to 63 printable
                                ASCII bytes (redlatch_log.h). Borrowed for the call. Since 0.2 */
    uint32_t group;   /* 0 (default); which of the options' groups it is counted in, from 0. Since 0.2 */
    uint32_t reserved; /* 0 */
    /* 0 (default) = as the options say. RL_TRUST_ALL = this lock skips the grace period after a restart, and is lost if a quorum of servers
     * loses it; meant for once-per-period jobs with long ttls. All requests for one name must agree on this, or two clients can hold the
     * lock without noticing. Any other value is RL_FAULT_TRUST. Since 0.3. */
    uint32_t trust;
    uint32_t reserved2; /* must be 0; anything else is RL_E_UNSUPPORTED. Since 0.3 */
    /* The mode; with both 0 (default) the lock is exclusive. Both set, or out of range, is RL_FAULT_PERMITS. See "Read locks and
     * semaphores" below. Since 0.3. */
    uint32_t shared;  /* 1 = a read lock */
    uint32_t permits; /* 1 .. RL_MAX_PERMITS = take one of this many permits */
} rl_request;

/* Writes the defaults into exactly `size` bytes at the pointer (a size of 0, or a NULL pointer, writes nothing). Call the macros:
 * they pass the sizeof of the header you compile with. Thread-safe. Since 0.1. */
RL_API void rl_options_init_sized(rl_options *options, size_t size);
RL_API void rl_request_init_sized(rl_request *request, size_t size);
#define rl_options_init(options) rl_options_init_sized((options), sizeof *(options))
#define rl_request_init(request) rl_request_init_sized((request), sizeof *(request))

/* Reads a config file, which gives all programs and redlatch(1) the same settings. Options that the file does not name keep their values.
 *     urls = redis://10.0.0.1,redis://10.0.0.2,redis://10.0.0.3    # required
 *     prefix = "app:"
 *     fence = quorum
 *     node_timeout_ms = 250
 *     ca_file = /etc/redis/ca.crt
 * The keys are `urls` and the field names of rl_options and rl_tls; redlatch(1), FILES, has the syntax. rl_options_read_with also says
 * why a file was refused.
 *
 * set: a path, if there is a '/' in it; or a name: ~/.config/redlatch/NAME.conf, and if that is not there, /etc/redlatch/NAME.conf.
 * options: after rl_options_init.
 * buffer, size: keeps what *ret_urls and the options' pointers (prefix, tls ...) point to, passwords among it; 4096 bytes are enough for most.
 * *ret_urls: for rl_client_new, which also checks the values.
 * *ret_line: (may be NULL) on RL_E_INVALID the line that is wrong; 0: errno says what is wrong with the file (EFBIG: with `size`; ENODATA: no urls).
 *
 * Returns RL_OK or RL_E_INVALID: options are as before. Reads the file, and does no other I/O. Thread-safe. Since 0.2. */
RL_API RL_CHECK int rl_options_read(const char *set, rl_options *options, char *buffer, size_t size, const char **ret_urls,
                                    unsigned *ret_line);

/* Why a file was refused. Written by the library on every result: rl_read_error error = {.size = sizeof error}. Since 0.3. */
typedef struct rl_read_error {
    size_t size;   /* growth rule as above, but written by the library: set it before the call */
    uint32_t line; /* from 1; 0 = the file as a whole */
    int32_t
        sys_errno;  /* with line 0: errno of open or read, EFBIG (too large for the buffer), EILSEQ (encoding), ENODATA (no URL) */
    char text[256]; /* line, cause and fix, such as "line 3: quorum must be a whole number ..."; never a password */
} rl_read_error;

/* Like rl_options_read, but it explains a refusal, checks the URLs, and accepts a file without `urls`.
 *
 * name, options, buffer, size: as for rl_options_read.
 * *ret_urls: the URL list, or NULL if the file has none. If ret_urls is NULL, the file's URLs are not checked.
 * error: may be NULL.
 *
 * Returns RL_OK; RL_E_INVALID or RL_E_NO_MEMORY: the options are unchanged. Reads the file, and does no other I/O. Thread-safe. Since 0.3. */
RL_API RL_CHECK int rl_options_read_with(const char *name, rl_options *options, char *buffer, size_t size, const char **ret_urls,
                                         rl_read_error *error);

/* Reads a file of URLs, such as a mounted secret: a list as for rl_client_new, usually one URL per line, with comments after '#'.
 *
 * buffer, size: receives the checked list for rl_client_new, passwords included. The file must be smaller than size.
 * error: may be NULL.
 *
 * Returns RL_OK, RL_E_INVALID or RL_E_NO_MEMORY. Reads the file, and does no other I/O. Thread-safe. Since 0.3. */
RL_API RL_CHECK int rl_urls_read(const char *path, char *buffer, size_t size, rl_read_error *error);

/* Reads any small text file, such as a token or password, as the two calls above read theirs: UTF-16 and UTF-32 are converted to UTF-8, a
 * byte order mark is dropped, and CRLF and CR become LF. A NUL byte inside the text is refused.
 *
 * buffer, size: receives the text as a string. The file must be smaller than size; no more than that is read.
 * error: may be NULL.
 *
 * Returns RL_OK, RL_E_INVALID or RL_E_NO_MEMORY. Reads the file, and does no other I/O. Thread-safe. Since 0.3. */
RL_API RL_CHECK int rl_text_read(const char *path, char *buffer, size_t size, rl_read_error *error);

/* Parses a duration as config files and redlatch(1) accept it: "250ms", "1.5s", "5 min", "1h30m". The units are ms, s, m, h, d and w, also
 * spelled out (msec, sec, min, hr, "seconds" ...), largest first. A lone "M" is refused, since it may mean months. At most 64 bytes.
 *
 * default_unit_ms: the unit of a bare number, such as 1000 for seconds, up to a week; 0 = a unit is required.
 * *ret_ms: the duration, rounded down to milliseconds.
 *
 * Returns RL_OK or RL_E_INVALID. Thread-safe. Since 0.3. */
RL_API RL_CHECK int rl_duration_parse(const char *text, int64_t default_unit_ms, int64_t *ret_ms);

/* ---- Client ---------------------------------------------------------------------------------------------------------------- */

/* Makes a client of 1 .. RL_MAX_NODES nodes. No I/O: the first call that needs a node connects to it.
 *
 * urls: one per node: redis://[[user]:password@]host[:port][/db][?query] or unix://[[user]:password@]/path[?query].
 *     IPv6 addresses, and nothing else, in brackets (a link-local one with its zone: [fe80::1%25eth0]); names of letters, digits,
 *     '-', '_' and '.'; %xx escapes in user, password, host and path; port 6379, db 0 by default. The same server
 *     twice is refused: it would have two votes. rediss:// is RL_E_UNSUPPORTED in a build without TLS. valkey://, valkeys:// and
 *     redis+unix:// mean the same as redis://, rediss:// and unix://, in any letter case.
 *     Since 0.3 a node may also be a primary behind Sentinel, or a cluster, with up to 16 hosts; rediss+ instead of redis+ means TLS:
 *         redis+sentinel://[[user]:password@]hosts/service[/db]
 *             [?sentinel_username=u&sentinel_password=p]
 *         redis+cluster://[[user]:password@]hosts
 *     hosts is host[:port][,...]; the default port is 26379 for a Sentinel and 6379 in a cluster.
 *     List every Sentinel; a cluster's hosts are only seeds. user and password are for the data servers. Neither form works with
 *     options->proxy. On a cluster, a prefix or name may contain braces only if they form a hash tag.
 *     Commas, semicolons, blanks or line breaks separate the URLs; quotes and a trailing separator are accepted. The list is shorter than
 *     RL_MAX_INPUT bytes, and a password has at most RL_MAX_PASSWORD.
 *     The query may set db, username, password, ssl=true, ssl_ca_certs, ssl_ca_path, ssl_certfile and ssl_keyfile. Only ssl_cert_reqs=none,
 *     skip_verify=true and ssl_check_hostname=false weaken verification, unless options->require_verify is set. All TLS URLs of a client
 *     must agree on these, and with options->tls.
 *     Pool, timeout and retry parameters of other clients are ignored; any other parameter is refused.
 * options: NULL for the defaults; copied.
 * *ret_client: the client, to be freed with rl_client_free.
 * *ret_error_at: (may be NULL) on RL_E_INVALID and RL_E_UNSUPPORTED the place of the mistake in urls, or SIZE_MAX if it is not in
 *     the URLs. rl_find_fault says what is wrong. No text ever contains the password.
 *
 * If libredlatch uses a shared hiredis, another version of hiredis in the same process may replace it. Locks would not work with that one:
 * RL_E_UNSUPPORTED.
 *
 * Returns RL_OK; RL_E_INVALID (a wrong URL or option); RL_E_UNSUPPORTED;
 * RL_E_NO_MEMORY. Thread-safe. Since 0.1. */
RL_API RL_CHECK int rl_client_new(const char *urls, const rl_options *options, rl_client **ret_client, size_t *ret_error_at);

/* What is wrong with arguments that were refused with RL_E_INVALID or RL_E_UNSUPPORTED. The numbers are part of the ABI; rl_strfault has the
 * words, which say what is allowed. */
enum rl_fault {
    RL_FAULT_NONE = 0,
    /* the URLs */
    RL_FAULT_URL_EMPTY = 1,
    RL_FAULT_URL_NO_SCHEME = 2,
    RL_FAULT_URL_SCHEME = 3,
    RL_FAULT_URL_TLS = 4,
    RL_FAULT_URL_COUNT = 5,
    RL_FAULT_URL_TWICE = 6,
    RL_FAULT_URL_USER = 7,
    RL_FAULT_URL_PART = 8,
    RL_FAULT_URL_SPACE = 9,
    RL_FAULT_URL_BYTE = 10,
    RL_FAULT_URL_ESCAPE = 11,
    RL_FAULT_URL_LENGTH = 12,
    RL_FAULT_URL_HOST = 13,
    RL_FAULT_URL_PORT = 14,
    RL_FAULT_URL_DB = 15,
    RL_FAULT_URL_PATH = 16,
    RL_FAULT_URL_QUERY = 17,
    /* either struct */
    RL_FAULT_SIZE = 18,
    RL_FAULT_NEWER = 19,
    RL_FAULT_QUEUE = 20,
    RL_FAULT_FENCE = 21,
    /* the options */
    RL_FAULT_PREFIX = 22,
    RL_FAULT_CLIENT_NAME = 23,
    RL_FAULT_NODE_TIMEOUT = 24,
    RL_FAULT_CLEANUP_TIMEOUT = 25,
    RL_FAULT_RETRY = 26,
    RL_FAULT_MIN_VALIDITY = 27,
    RL_FAULT_DRIFT = 28,
    RL_FAULT_QUORUM = 29,
    RL_FAULT_FENCE_NODE = 30,
    RL_FAULT_RENEW_BATCH = 31,
    RL_FAULT_PATH_TIMEOUT = 32,
    /* the request */
    RL_FAULT_NAME = 33,
    RL_FAULT_NAME_KEPT = 34,
    RL_FAULT_TTL = 35,
    RL_FAULT_TTL_DRIFT = 36,
    RL_FAULT_WAIT = 37,
    RL_FAULT_LABEL = 38,
    RL_FAULT_FAIL_FAST = 39,
    RL_FAULT_RENEW = 40,
    RL_FAULT_RENEW_TTL = 41,
    RL_FAULT_RENEW_LIMITS = 42,
    /* rl_tls */
    RL_FAULT_TLS = 43,
    RL_FAULT_TLS_CA = 44,
    RL_FAULT_TLS_CERT = 45,
    RL_FAULT_TLS_KEY = 46,
    /* the options of waiting */
    RL_FAULT_RESERVE = 47,
    RL_FAULT_CHECK = 48,
    RL_FAULT_LOCK_DELAY = 49,
    RL_FAULT_TRUST = 50,
    RL_FAULT_MAX_TTL = 51,
    /* rl_acquire_all */
    RL_FAULT_NAMES = 52,
    /* counting by groups */
    RL_FAULT_GROUPS = 53,
    RL_FAULT_GROUP = 54,
    /* the way to the servers */
    RL_FAULT_PROXY = 55,
    /* the URLs; since 0.3 */
    RL_FAULT_URL_SEPARATOR = 56,
    RL_FAULT_URL_QUOTE = 57,
    RL_FAULT_URL_AT = 58,
    RL_FAULT_URL_VALUE = 59,
    RL_FAULT_URL_CONFLICT = 60,
    RL_FAULT_URL_PLAIN = 61,
    RL_FAULT_URL_TLS_CONFLICT = 62,
    RL_FAULT_URL_SENTINEL = 63,
    /* rl_election_options; since 0.3 */
    RL_FAULT_LEASE = 64,
    RL_FAULT_LEASE_FIT = 65,
    RL_FAULT_STOP = 66,
    RL_FAULT_ABORT = 67,
    RL_FAULT_ELECTION_TIME = 68,
    RL_FAULT_ELECTION_RETRY = 69,
    RL_FAULT_ELECTION_VALUE = 70,
    RL_FAULT_ELECTION_FENCE = 71,
    RL_FAULT_CAMPAIGN = 72,
    /* Sentinel and Cluster; since 0.3 */
    RL_FAULT_URL_HOSTS = 73,
    RL_FAULT_URL_PROXY = 74,
    RL_FAULT_CLUSTER_DB = 75,
    RL_FAULT_CLUSTER_PREFIX = 76,
    RL_FAULT_CLUSTER_NAME = 77,
    /* read locks and semaphores; since 0.3 */
    RL_FAULT_PERMITS = 78,
    RL_FAULT_NAMES_SHARED = 79,
    RL_FAULT_READ_LOCK = 80
};

/* Looks at the arguments of rl_client_new or rl_async_open, and of an acquisition if request is not NULL, and says what is wrong with them:
 *     if (rl_client_new(urls, NULL, &client, &at))
 *         fprintf(stderr, "URLs, character %zu: %s\n", at + 1, rl_strfault(rl_find_fault(urls, NULL, NULL, NULL)));
 * *ret_at: (may be NULL) as *ret_error_at of rl_client_new. The report of a refused rl_acquire_with has these words, too.
 *
 * Returns enum rl_fault, the first that it finds; RL_FAULT_NONE also if there is no memory. Asks no server; where a URL is rediss://, it
 * reads the files of options->tls. Thread-safe. Since 0.2. */
RL_API int rl_find_fault(const char *urls, const rl_options *options, const rl_request *request, size_t *ret_at);

/* Gives all nodes another user and password, for services whose tokens expire. New connections log in with them; an open one does in front
 * of its next request. If the server refuses them there, the connection goes on as before, until it owes no answer, and is then made anew;
 * the calls after that fail with RL_E_AUTH.
 *
 * user: NULL: the server's default user. password: NULL (user is NULL, too): new connections do not log in. Copied; the old ones are wiped
 *     from memory, as all are by rl_client_free. Each at most 65536 bytes.
 *
 * Returns RL_OK; RL_E_INVALID (NULL client, a user without a password, an empty or too long one) or RL_E_NO_MEMORY: the old ones stay;
 * RL_E_FORKED. No I/O but on a connection in the making, which begins anew. Any thread. Since 0.2. */
RL_API RL_CHECK int rl_client_set_credentials(rl_client *client, const char *user, const char *password);

/* The same for one node, by its place in the URLs, from 0: for servers that do not have the same users. Since 0.2. */
RL_API RL_CHECK int rl_client_set_node_credentials(rl_client *client, size_t node, const char *user, const char *password);

/* Takes new users and passwords from a URL list, typically one that rl_urls_read has just read again. Each node gets those of the URL
 * with its address, as by rl_client_set_node_credentials. Nodes whose credentials are the same, or that the list does not name, are left
 * alone, and URLs of other servers are ignored: the set of nodes never changes. This is the only call that changes sentinel_username and
 * sentinel_password.
 *
 * *ret_changed: (may be NULL) how many nodes got new credentials.
 *
 * Returns RL_OK; RL_E_INVALID (NULL, or a malformed list); RL_E_NO_MEMORY: some nodes may have changed; RL_E_FORKED. Any thread.
 * Since 0.3. */
RL_API RL_CHECK int rl_client_update_credentials(rl_client *client, const char *urls, size_t *ret_changed);

/* Reads certificates and keys again, or other ones, for the connections to come; open ones stay. tls: as in rl_options.
 *
 * Returns RL_OK; RL_E_INVALID (NULL client, none of its URLs is rediss://, a file that cannot be used), RL_E_UNSUPPORTED (a field of a
 * newer header) or RL_E_NO_MEMORY: what there was stays; RL_E_FORKED. Reads files, and does no other I/O. Any thread. Since 0.2. */
RL_API RL_CHECK int rl_client_reload_tls(rl_client *client, const rl_tls *tls);

/* Closes the connections and frees the client; NULL is fine. No other call on the client or its handles may be running.
 * Locks still held stay on the servers until their leases end. Handles may outlive it: rl_extend and rl_release then answer
 * RL_E_CLOSED without I/O, and the memory goes with the last of them.
 * If a node has not answered a request that could leave a key behind, this call first removes that key, for at most
 * cleanup_timeout_ms. Otherwise it takes no time. Since 0.1. */
RL_API void rl_client_free(rl_client *client);

/* Ends waiting: acquisitions in progress and later ones return RL_CANCELED, and the library undoes what they may have set.
 * Extend and release still work. It only tells the threads that wait, and returns at once. Any thread, and from a signal handler:
 *     static rl_client *client;
 *     static void on_signal(int number) { (void)number; rl_client_stop(client); }
 * Idempotent; NULL is fine. It cannot be undone, since a thread that has not seen it yet would go on waiting. To continue later, use an
 * rl_cancel for the calls, and then a new one. Since 0.1. */
RL_API void rl_client_stop(rl_client *client);

/* Ends some calls, and not the client: those acquisitions whose rl_request.cancel it is, as many as you like.
 *
 * rl_cancel_set: from now on they return RL_CANCELED, those in progress and later ones. Any thread, and from a signal handler; NULL is fine.
 * rl_cancel_free: once no call has it any more, and before the client is freed. NULL is fine.
 * rl_cancel_new: for calls on that client. Thread-safe. Returns RL_OK, RL_E_INVALID (NULL), RL_E_NO_MEMORY, RL_E_FORKED. Since 0.2. */
RL_API RL_CHECK int rl_cancel_new(rl_client *client, rl_cancel **ret_cancel);
RL_API void rl_cancel_set(rl_cancel *cancel);
RL_API void rl_cancel_free(rl_cancel *cancel);

/* Asks every node whether locks will work there: connects, authenticates, and runs each command the library needs on a probe key
 * of its own (prefix + "redlatch-check:" + random). The key is deleted at the end, or expires after 4 * node_timeout_ms and two seconds.
 * Call it when your program starts: it finds, for example, a user who may SET but not EVALSHA, or two URLs that lead to one server,
 * before the first lock does. It also tries a script call with two keys: a node that refuses it (CROSSSLOT) works, but its locks are
 * renewed one by one. It starts the grace period of a node that has lost its data, but writes no canary where all nodes look new.
 *
 * report: (may be NULL) what each node said; a node without a problem has RL_NODE_YES. Unless the queue is off, its text says why waiters poll there, if
 *     they do ("waiters poll: no HELLO"). Where 3 round trips take longer than node_timeout_ms, the text says so: there a lost connection may
 *     not come back. Use a longer node_timeout_ms.
 *
 * With a Sentinel or Cluster URL it first waits up to node_timeout_ms + 100 ms for all Sentinels or primaries to answer a poll. Each shard
 *     of a cluster then gets a probe of its own, one after the other, which adds to the time below. The URL's result and findings are those
 *     of its worst shard, which their `server` names. The clock's rate is checked on one shard only.
 *
 * The report also has findings (rl_report_finding) about settings that put locks at risk, the policy of eviction first. For these the servers
 *     are asked INFO, CONFIG GET and TIME; where those are refused, a finding says so.
 *
 * Returns RL_OK: at least a quorum of nodes works, and none refused us (the report names single nodes that are down); findings do not
 * change that;
 * RL_E_AUTH: a node refused our credentials or a command; RL_E_UNSUPPORTED: two URLs lead to one server, or to one and its
 * replica (each says of which it is a copy, as far as INFO tells); or, with RL_FENCE_NODE, other clients have another
 * server as fence_node (the check records its own for as long as the probe key may live, if there is no record);
 * RL_E_NO_QUORUM: fewer than a quorum work; RL_E_INVALID (NULL client); RL_E_NO_MEMORY; RL_E_FORKED. Each is a matter for
 * the operator. Commands that the library can do without (SCRIPT LOAD, CLIENT ...) are not tried. If INFO is denied or renamed, two URLs
 * of one server are not noticed. Blocks for at most 4 * node_timeout_ms (5 with RL_FENCE_NODE). Thread-safe. Since 0.1. */
RL_API RL_CHECK int rl_client_check(rl_client *client, rl_report *report);

/* Says that no lock is held on these servers, so that they need not wait until all that they may have forgotten have ended: after a restart of
 * all of them, or with new ones under RL_TRUST_STRICT. If a lock is held all the same, it may then be granted twice. Other clients notice it
 * with their next attempt.
 *
 * report: (may be NULL) what each node said.
 *
 * Returns RL_OK: a quorum is trusted from now on; RL_E_NO_QUORUM, RL_E_AUTH: too few answered, or they refused; RL_E_INVALID (NULL, or a client
 * with RL_TRUST_ALL, which trusts them anyway); RL_E_NO_MEMORY; RL_E_FORKED. Blocks for at most node_timeout_ms. Any thread. Since 0.2. */
RL_API RL_CHECK int rl_client_vouch(rl_client *client, rl_report *report);

/* ---- Locks ------------------------------------------------------------------------------------------------------------------ */

/* Takes the lock `name` for ttl_ms, waiting for at most wait_ms (0 = one attempt, RL_FOREVER). The short form of
 * rl_acquire_with: name ends at its NUL. See there for everything else. */
RL_API RL_CHECK int rl_acquire(rl_client *client, const char *name, int64_t ttl_ms, int64_t wait_ms, rl_lock **ret_lock);

/* Takes the lock `name` as rl_acquire does, and renews it until it is released or lost. If the holder crashes, it is free after ttl_ms:
 *     if (rl_acquire_renewed(client, "import", 15000, 2000, &lock) != RL_OK)
 *         return fprintf(stderr, "%s\n", rl_last_error());
 *     while (rl_lock_remaining_ms(lock) > 1000 && work_one_step())
 *         ;
 *     rl_release(lock);
 * Renewal can fail. rl_lock_lost_fd and rl_lock_wait_lost signal the loss. This is rl_acquire_with with `renew` set; see there for the
 * results. Since 0.3. */
RL_API RL_CHECK int rl_acquire_renewed(rl_client *client, const char *name, int64_t ttl_ms, int64_t wait_ms, rl_lock **ret_lock);

/* Takes a lock: SET key token NX PX ttl on all nodes at once (Redlock; the token is 128 random bits, new for each attempt).
 * You hold it as soon as a quorum has granted it and enough of the lease is left. A failed attempt is undone on every node that may have
 * granted it. Then, while there is time, it is tried again after a random pause. If a connection turns out to be dead, the attempt is
 * repeated at once, also with wait_ms 0; so a server's restart is no failure. The same goes for an attempt that finds that the servers
 * were vouched for. A server in its grace period (enum rl_trust) counts as busy.
 * The call returns when a quorum has granted the lock. Nodes that are still being connected get it during later calls on the client, or at
 * once if the client has a thread because it renews locks.
 *
 * request: what to take; borrowed for the call.
 * report: (may be NULL) what each node answered to the attempt that gave the result, on success and failure alike.
 * *ret_lock: the handle; NULL on every result but RL_OK. End it with rl_release, or with rl_lock_free.
 *
 * Returns
 *   RL_OK             held until rl_lock_remaining_ms(*ret_lock) <= 0.
 *   RL_BUSY           held by another until the wait ended, or several tried at once and nobody won. Normal: try later. Locks are not
 *                     re-entrant: the report says so where the same client holds the lock.
 *   RL_CANCELED       rl_client_stop was called, or rl_cancel_set for the request's cancel.
 *   RL_E_NO_QUORUM    too few nodes agreed. The report says why; may be tried again.
 *   RL_E_TOO_SLOW     the answers came too late for this ttl.
 *   RL_E_AUTH         all failing nodes refused our credentials or commands; returned without waiting.
 *   RL_E_INVALID      NULL, an empty, too long or reserved name, ttl out of range or not longer than drift and min_validity,
 *                     wait_ms < -1, a label with other than printable ASCII; renew with a ttl into which three tries do not fit (under 13 ms with
 *                     the default options), max_hold_ms below ttl_ms, either limit without renew, a cancel of another client.
 *   RL_E_UNSUPPORTED  two of the URLs lead to one server, which the report names twice: correct them. Or a request of a newer header
 *                     with a field this library does not know.
 *   RL_E_NO_MEMORY    RL_E_FORKED
 * After any result but RL_OK you do not hold the lock, and the library undoes what the call may have set.
 * The result is that of the last complete attempt. No attempt is begun that has no time to end.
 * Blocks for at most max(wait_ms, node_timeout_ms) + cleanup_timeout_ms; for a read lock or a permit on several nodes, node_timeout_ms counts
 * twice. Thread-safe. Since 0.1. */
RL_API RL_CHECK int rl_acquire_with(rl_client *client, const rl_request *request, rl_report *report, rl_lock **ret_lock);

/* Takes several locks at once: all of them or none. There is one handle, since they share one fate: they are extended, renewed, lost and
 * released together, and rl_lock_remaining_ms tells for how long you hold them all. On each node one script takes them all or none, and a node
 * votes for you only if it granted all. So nobody holds a part of them while waiting for the rest: calls for the same locks in other orders, and for
 * single ones, cannot block each other for ever. So that it does not starve, a waiting call keeps a lock whose turn it has reserved while it waits
 * for the rest: for 250 ms at first, and never for longer than its ttl at a time.
 *
 * names: 1 .. RL_MAX_NAMES different ones, in any order; each as rl_request.name. lengths: NULL if each name ends at its NUL.
 * request: as for rl_acquire_with, for all of them; its name does not count, and shared and permits must be 0.
 * report: (may be NULL) as for rl_acquire_with. Where one is held by another, each node's result names the first in the order of their bytes (text), and
 *     its holder.
 * *ret_lock: the handle; NULL on every result but RL_OK. rl_lock_fence is one token for all: higher than that of every earlier holder of any
 *     of them. rl_lock_name is the first name in the order of their bytes. rl_lock_token is the value of each key, by which rl_lock_import makes a
 *     handle for one of them.
 *
 * Returns RL_OK: all are held; RL_BUSY: at least one was held by another until the wait ended; RL_E_UNSUPPORTED: as rl_acquire_with, or the servers
 * are in cluster mode and the names in different hash slots: give them a common {tag}; RL_E_INVALID: as rl_acquire_with, or no name, too many, or one
 * twice; RL_CANCELED, RL_E_NO_QUORUM, RL_E_TOO_SLOW, RL_E_AUTH, RL_E_NO_MEMORY, RL_E_FORKED: as rl_acquire_with.
 * Blocks for at most max(wait_ms, node_timeout_ms) + cleanup_timeout_ms. Thread-safe. Since 0.2. */
RL_API RL_CHECK int rl_acquire_all(rl_client *client, const char *const names[], const size_t *lengths, size_t count,
                                   const rl_request *request, rl_report *report, rl_lock **ret_lock);

/* Makes the lease last at least ttl_ms from now; it never makes one shorter, and cannot bring back a lost lock. Nodes that lost
 * the key get it again once a quorum has confirmed the lock. If one name is used with different ttls, extensions included, all its
 * clients must set max_ttl_ms; otherwise the grace period after a restart (enum rl_trust) can end before a longer lease.
 *
 * report: (may be NULL) what each node answered.
 *
 * Returns
 *   RL_OK            held for at least ttl_ms less drift, from the sending of the request.
 *   RL_LOST          the lock is lost: stop working. Free the handle, or release it. No I/O if the local clock already says
 *                    so.
 *   RL_E_NO_QUORUM   too few nodes confirmed it. You hold it until the old lease ends: may be tried again while rl_lock_remaining_ms > 0.
 *   RL_E_TOO_SLOW    confirmed too late. You hold it until the old lease ends: may be tried again with a longer ttl.
 *   RL_E_AUTH        like RL_E_NO_QUORUM, and all failing nodes refused our credentials or commands.
 *   RL_E_CLOSED      the client was freed; you hold it until the old lease ends.
 *   RL_E_INVALID     NULL, or ttl out of range: with the lock's delay it may exceed neither max_ttl_ms nor RL_MAX_TTL_MS.
 *   RL_E_NO_MEMORY   RL_E_FORKED
 * Blocks for at most node_timeout_ms. One thread per handle at a time. Since 0.1. */
RL_API RL_CHECK int rl_extend(rl_lock *lock, int64_t ttl_ms, rl_report *report);

enum { RL_NO_WAIT = 1 }; /* flag of rl_release_with */

/* Releases the lock: deletes the key on each node where it still holds our token. Frees the handle, whatever the result, except after
 * RL_E_INVALID and RL_E_FORKED. rl_release(lock) is rl_release_with(lock, 0, NULL).
 *
 * flags: 0, or RL_NO_WAIT: the requests are written and their answers not waited for.
 * report: (may be NULL) what each node answered; rl_report_free_in_ms tells when the lock is surely free.
 *
 * Returns
 *   RL_OK            it was ours until now, and a quorum has released it. With RL_NO_WAIT: sent to a quorum.
 *   RL_LOST          the lease had ended before the call, or too few nodes still had the lock: the work was not protected to its
 *                    end. (If the lease has just ended, but a quorum still had the lock and nobody was told of a loss, it is RL_OK.)
 *   RL_E_NO_QUORUM   too few nodes answered; the lock is free at the latest when the lease ends (rl_report_free_in_ms).
 *   RL_E_AUTH        like RL_E_NO_QUORUM, and all failing nodes refused our credentials or commands.
 *   RL_E_CLOSED      the client was freed; nothing was sent; free when the lease ends.
 *   RL_E_NO_MEMORY   not sent now, but with a later call on the client if there is one; free at the latest when the lease ends.
 *   RL_E_INVALID     NULL lock or an unknown flag.   RL_E_FORKED
 * Blocks for at most node_timeout_ms; not with RL_NO_WAIT. One thread per handle at a time. Since 0.1. */
RL_API int rl_release(rl_lock *lock);
RL_API int rl_release_with(rl_lock *lock, uint32_t flags, rl_report *report);

/* Gives the lock up, but keeps it closed for after_ms more: its lease is cut to that length on each node. A shorter lease stays as it is,
 * so call rl_extend first if necessary. For a periodic job that must not run again at once on a machine whose clock is behind. Frees the
 * handle, except after RL_E_INVALID and RL_E_FORKED. The first queued waiter is told when the lock becomes free.
 *
 * after_ms: 1 .. RL_MAX_TTL_MS. report: (may be NULL) what each node answered.
 *
 * Returns RL_OK: a quorum had the lock, and frees it in time; RL_LOST: too few nodes still had it; RL_E_NO_QUORUM, RL_E_AUTH, RL_E_CLOSED,
 * RL_E_NO_MEMORY: it is free at the latest when its lease ends; RL_E_INVALID (NULL, after_ms out of range, a handle of rl_acquire_all or
 * of an rl_async); RL_E_FORKED. Blocks for at most node_timeout_ms. One thread per handle at a time. Since 0.3. */
RL_API int rl_release_after(rl_lock *lock, int64_t after_ms, rl_report *report);

/* Frees the handle without releasing the lock: the key stays until the lease ends. NULL is fine. No I/O. For a lock that was lost, that
 * another process continues with (rl_lock_import), or that must stay closed until its lease ends, as for a cron job. A running
 * rl_async_extend continues, and may still make the lease longer. Since 0.1. */
RL_API void rl_lock_free(rl_lock *lock);

/* Milliseconds, rounded down, for which the holder may still act; <= 0: stop working now. Trust this more than any server: it
 * counts from before the request was sent. A local clock reading, no I/O, under a microsecond. Any thread while the handle lives.
 * Once it has been <= 0 it stays so: the lock cannot be extended any more, and its release is RL_LOST.
 * 0 for NULL, in a child after fork(), for a lost lock, and for an imported one before its first successful rl_extend. Since 0.1. */
RL_API int64_t rl_lock_remaining_ms(const rl_lock *lock);

/* The fencing token: 0 < token < RL_MAX_FENCE, the same for the life of the lock; 0 if none was asked for, and for NULL. A later
 * holder has a higher one. Send it with every write to what the lock protects. That must refuse a write whose token is lower than one it
 * has seen: then a holder that was paused for longer than its lease can do no harm (M. Kleppmann, "How to do distributed locking", 2016).
 * Since 0.1. */
RL_API int64_t rl_lock_fence(const rl_lock *lock);

/* The value of the key on the servers: 32 lower-case hex digits, then ":" and the label if there is one. A read lock has "/r" after the
 * digits, and a permit "/" and its number; the key then lists it among other holders. At most 102 bytes. Belongs to the handle.
 * NULL for NULL. Whoever knows it can extend and release the lock: treat it like a password. Since 0.1. */
RL_API const char *rl_lock_token(const rl_lock *lock);

/* The name as given to the acquisition, with a NUL appended, *ret_len (may be NULL) its length. Belongs to the handle.
 * NULL for NULL. Since 0.1. */
RL_API const void *rl_lock_name(const rl_lock *lock, size_t *ret_len);

/* ---- Read locks and semaphores ---------------------------------------------------------------------------------------------------
 * rl_request.shared asks for a read lock, which excludes only the exclusive lock of that name (the writer). rl_request.permits asks for one
 * of that many numbered permits, each of which excludes the writer and other holders of the same number. Readers and permits do not exclude
 * each other. No limit is stored on the servers, so if clients differ, the largest applies. A name has at most RL_MAX_PERMITS holders.
 *
 * The handle is an rl_lock like any other, with its own lease, renewal, events and fencing token. Waiters are served in order of arrival,
 * adjacent readers together, and a read lock or permit is refused while anybody waits. So a second read lock waits behind a writer that
 * waits for the first, and a reader that asks to write waits for itself. Without the queue (enum rl_queue), readers can starve a writer.
 * If the holders of one name differ in ttl, all its clients must set max_ttl_ms. */

/* The number of the lock's permit: 0 .. permits - 1, the same for the life of the lock. -1 for any other lock, and for NULL. Holders of
 * different permits may have equal fencing tokens, so fence the data of each permit separately. Any thread while the handle lives.
 * Since 0.3. */
RL_API int rl_lock_permit(const rl_lock *lock);

/* ---- Holding a lock for longer than one lease ------------------------------------------------------------------------------------
 * With rl_request.renew the library extends the lease by itself after about a third of it, and tries again while that fails. Nodes that
 * forgot the lock get it again. Renewal never releases a lock, and cannot bring back a lost one. The holder must still notice a loss: by
 * rl_lock_remaining_ms <= 0 before each step that matters, by rl_lock_wait_lost on another thread, by rl_lock_lost_fd in a poll loop, or by
 * on_event. redlatch(7) says how to choose a ttl.
 *
 * on_event of a blocking call runs on a thread of the library, perhaps before that call has returned. It may use its lock for the calls that
 * any thread may make, but must not extend, release or free it, nor free the client. Keep it short: renewals may have to wait for it.
 * rl_release and rl_lock_free wait until it has returned, and it is not called after them: do not hold a mutex there that it needs.
 *
 * While a blocking call waits for the lock, it calls on_event on its own thread (RL_EVENT_WAITING): at once when an attempt has failed for
 * another reason than the one before; then each time it has looked again, after check_ms or sooner, but at most once a second. There every call
 * is allowed but rl_client_free. Keep it short: the lease may have begun meanwhile. */

/* Tells the library that the worker does not hang, for a lock with touch_within_ms. An atomic write and a clock reading, no I/O.
 * A late call still counts if the lease has not ended.
 *
 * Returns RL_OK; RL_LOST (the lock is lost: stop working); RL_E_INVALID (NULL, or touch_within_ms was 0); RL_E_FORKED. Any thread while
 * the handle lives. Since 0.1. */
RL_API int rl_lock_touch(rl_lock *lock);

/* Stops renewal: you hold the lock until its lease ends, or longer if you call rl_extend. A renewal that has begun may still make the lease
 * longer. No I/O.
 *
 * Returns RL_OK, also if there was no renewal; RL_E_INVALID (NULL); RL_E_FORKED. One thread per handle at a time. Since 0.1. */
RL_API int rl_lock_stop_renewing(rl_lock *lock);

/* Waits until the lock is lost, at most timeout_ms (RL_FOREVER; 0 = only look). Renewed or not: rl_extend by another thread counts.
 *
 * Returns RL_LOST (see rl_lock_lost_reason); RL_OK: still held after timeout_ms; RL_CANCELED: another thread released or freed the
 * handle meanwhile; RL_E_NO_MEMORY (or no descriptor); RL_E_INVALID (NULL, timeout_ms < -1, a handle of an rl_async); RL_E_CLOSED;
 * RL_E_FORKED. Up to 255 threads may wait while another works. The end of the handle wakes them. As with every call on a handle, none may
 * begin after that: if a thread calls this in a loop, end the thread first. Since 0.1. */
RL_API int rl_lock_wait_lost(rl_lock *lock, int64_t timeout_ms);

/* A descriptor that becomes readable when the lock is lost, released or freed, for poll, epoll or an event loop. Once it is readable, the release
 * is RL_LOST. Made at the first call, which can fail: check the result. It belongs to the handle: do not read or close it, and stop waiting
 * for it before the handle ends.
 *
 * Returns the descriptor; RL_E_NO_MEMORY (or no descriptor); RL_E_INVALID (NULL, a handle of an rl_async); RL_E_CLOSED; RL_E_FORKED. Any
 * thread while the handle lives. Since 0.1. */
RL_API RL_CHECK int rl_lock_lost_fd(rl_lock *lock);

/* Why the lock was lost: enum rl_lost_reason; RL_LOST_NOT while it is held, for an imported one before its first successful
 * rl_extend, and for NULL or in a child after fork(). Any thread while the handle lives (on a loop: only its thread). Since 0.1. */
RL_API int rl_lock_lost_reason(rl_lock *lock);

/* A handle for a lock that is already held, known by its name and token: for example, another process hands its work to this one. No I/O.
 * Its remaining time is 0 until the first successful rl_extend. rl_release works at once. For the servers, two processes with one token
 * are one holder: they must not both work.
 *
 * name, name_len: as in rl_request. token: as rl_lock_token printed it, which includes the mode; copied.
 *     fence: as rl_lock_fence said, or 0. With one, the counters
 *     of RL_FENCE_QUORUM are restored together with the lock, unless the client's options say RL_FENCE_NODE; this needs the rights of a fence.
 * *ret_lock: the handle; end it with rl_release or rl_lock_free.
 *
 * Returns RL_OK; RL_E_INVALID (name, fence, or a token of another form); RL_E_NO_MEMORY; RL_E_FORKED. Thread-safe. Since 0.1. */
RL_API RL_CHECK int rl_lock_import(rl_client *client, const void *name, size_t name_len, const char *token, int64_t fence,
                                   rl_lock **ret_lock);

/* The same, and the lock is extended at once for request->ttl_ms, and then kept as the request says (renew, max_hold_ms, touch_within_ms, on_event):
 * the way to go on renewing a lock that another process, or this one before a crash, has taken.
 *
 * request: name and ttl as for an acquisition. Its label, fence, mode and wait_ms do not count; cancel must be NULL. report: (may be
 *     NULL) what each node answered. *ret_lock: the handle; NULL on every result but RL_OK.
 *
 * Returns RL_OK: held. Otherwise the lock is left as it is: RL_LOST (that token does not hold it any more), RL_E_NO_QUORUM, RL_E_TOO_SLOW,
 * RL_E_AUTH (as rl_extend), RL_E_INVALID, RL_E_UNSUPPORTED (a newer header), RL_E_NO_MEMORY, RL_E_FORKED. Blocks for at most
 * node_timeout_ms. Thread-safe. Since 0.2. */
RL_API RL_CHECK int rl_lock_import_with(rl_client *client, const rl_request *request, const char *token, int64_t fence,
                                        rl_report *report, rl_lock **ret_lock);

/* Who holds the lock? Asks all nodes, and changes nothing: one round trip. Not for deciding whether to work: only rl_acquire does that.
 * A lock that the servers have forgotten looks free, also during their grace period, which the report names. This call starts none.
 *
 * name, name_len: as in rl_request. report: (may be NULL) for each node who holds it, for how long, the fencing counter, and how many
 *     clients wait (rl_node_result); one that is being passed on to a waiter says so and has no holder. rl_report_format makes it one line.
 *
 * Returns RL_OK: free, a quorum of nodes does not have it; RL_BUSY: held in any mode, or being passed on; RL_E_NO_QUORUM, RL_E_AUTH: too few nodes
 * answered, or they refused: it needs GET, PTTL, ZCARD and EVALSHA, and the keys of the lock, its counter and its queue (redlatch(7), KEYS);
 * RL_E_INVALID; RL_E_NO_MEMORY; RL_E_FORKED. Blocks for at most node_timeout_ms. Thread-safe. Since 0.2. */
RL_API RL_CHECK int rl_inspect(rl_client *client, const void *name, size_t name_len, rl_report *report);

/* Called by rl_find_locks for each lock; name lives until it returns, and need not end with NUL. */
typedef void rl_found_cb(const void *name, size_t name_len, void *user_data);

/* Finds locks on one node, a part of them with each call: a node looks through about 1,000 of its keys (by SCAN, never KEYS), in two round trips.
 * Call it until *cursor is 0 again. A lock that is held all the while is found, perhaps more than once. To find all that any quorum holds,
 * ask all nodes; rl_inspect then says who holds one. A cluster is walked shard by shard; if its shards or slots change meanwhile, a lock
 * may be missed. The result is RL_E_UNSUPPORTED if a shard's own cursor needs more than 56 bits.
 *
 * node: from 0, in the order of the URLs. pattern: for names, as in Redis: "*" finds all, "invoice-*" some; at most RL_MAX_NAME bytes.
 * cursor: *cursor is 0 at the beginning; RL_OK sets it to where the next call goes on, other results leave it. found: called before this
 *     returns, in this thread; it may call the library. Strings of others that expire are found, too, if the prefix is theirs. report: may be NULL.
 *
 * Returns RL_OK; RL_E_NO_QUORUM, RL_E_AUTH: the node did not answer, or refused: it needs SCAN, PTTL and EVALSHA; RL_E_INVALID
 * (NULL, no such node, an empty or too long pattern); RL_E_NO_MEMORY; RL_E_FORKED. Blocks for at most node_timeout_ms per round trip. Thread-safe. Since 0.2. */
RL_API RL_CHECK int rl_find_locks(rl_client *client, size_t node, const char *pattern, uint64_t *cursor, rl_found_cb *found,
                                  void *user_data, rl_report *report);

/* ---- Writes that check the fencing token ---------------------------------------------------------------------------------------- */

/* Fenced writes to Redis. For data under a key of a Redis server: these calls check the fencing token and write in one step. The highest token seen, and its
 * holder, are kept next to the data (in a hash without expiry: {key}:fenced, or redlatch-fenced:key if the key has a brace). All writers must
 * use these calls. For other stores see docs/fencing.md.
 *
 * A holder shows its token with rl_fenced_begin before its first read. Otherwise an older holder could still write between that read and
 * the first write. A token is accepted if it is higher than all before, or equal and from the same holder.
 *
 * store: a client of one URL, the server with the data; it may be the server of the lock. Its prefix is not used here.
 * key, key_len: what a lock's name may be with an empty prefix; borrowed for the call. lock: a handle with a fence, of any client; its
 *     lease may be over: the store decides. value: any bytes, at most RL_MAX_VALUE; borrowed for the call. report: may be NULL.
 *
 * Returns
 *   RL_OK            accepted (and written).
 *   RL_LOST          a newer holder has shown its token: nothing was written. Stop: somebody else has the lock.
 *   RL_E_NO_QUORUM   the server failed or did not answer in node_timeout_ms: it may or may not have been written. May be called again
 *                    with the same lock and value.
 *   RL_E_AUTH        the server refused our credentials or commands.
 *   RL_E_INVALID     NULL, a key or value out of range, a reserved key, a lock without a fence, a read lock, a store of several URLs.
 *   RL_E_NO_MEMORY   RL_E_FORKED
 * Blocks for at most node_timeout_ms. Thread-safe as to store; one thread per handle at a time. Since 0.1. */
RL_API RL_CHECK int rl_fenced_begin(rl_client *store, const void *key, size_t key_len, const rl_lock *lock, rl_report *report);
RL_API RL_CHECK int rl_fenced_set(rl_client *store, const void *key, size_t key_len, const rl_lock *lock, const void *value,
                                  size_t value_len, rl_report *report);

/* ---- Reports ---------------------------------------------------------------------------------------------------------------- */

/* What one node said to one call. The numbers are part of the ABI. */
enum rl_node_outcome {
    RL_NODE_NOT_ASKED = 0,     /* this node was not needed */
    RL_NODE_YES = 1,           /* granted, extended, released, or no problem */
    RL_NODE_HELD_BY_OTHER = 2, /* the key holds another token, or is not a lock at all */
    RL_NODE_ABSENT = 3,        /* extend, release: no such key */
    RL_NODE_ERROR = 4,         /* an error (text), or an answer that makes no sense */
    RL_NODE_NO_ANSWER = 5,     /* asked, but the time ran out or the connection broke (sys_errno): it may or may not have acted */
    RL_NODE_UNREACHABLE = 6,   /* not looked up, connected or logged in; nothing was asked */
    RL_NODE_LATE = 7,          /* has not answered an earlier request yet; nothing was asked */
    RL_NODE_PENDING = 8,       /* asked; the others decided before it answered */
    RL_NODE_GRACE = 9          /* it may have forgotten locks: it grants none like this one for holder_left_ms. Since 0.2 */
};

/* The likely cause of a node's failure, where the server's words do not tell it. rl_strhint has the advice. The numbers are part of the ABI.
 * Since 0.3. */
enum rl_hint {
    RL_HINT_NONE = 0,
    RL_HINT_TLS_PORT = 1,       /* a plain connection was closed before any reply */
    RL_HINT_PASSWORD = 2,       /* NOAUTH */
    RL_HINT_CLUSTER = 3,        /* a plain URL leads to a node of a Redis Cluster that does not serve the key */
    RL_HINT_COMMAND = 4,        /* unknown command: it is renamed, or the server is of another kind */
    RL_HINT_SCRIPT_COMMAND = 5, /* the same, inside a script */
    RL_HINT_ACL_KEYS = 6,       /* the user may not access a key */
    RL_HINT_ACL_COMMAND = 7,    /* the user lacks another permission */
    RL_HINT_SENTINEL = 8        /* a plain URL leads to a Sentinel */
};

typedef struct rl_node_result {
    size_t size;       /* growth rule as above, but written by the library: set it before the call */
    const char *node;  /* the URL without user and password */
    const char *text;  /* the server's or resolver's own words, escaped and cut, without parts of the password, or "" */
    int64_t rtt_us;    /* from the sending of the request to its answer; -1 = no reply */
    int32_t outcome;   /* enum rl_node_outcome */
    int32_t sys_errno; /* errno of a failed connection, ETIMEDOUT, or 0 */
    /* What the node told of the lock: after rl_inspect, and where a call has waited for the holder. Since 0.2. */
    const char *holder_label; /* "host:pid" of its process, or whatever its request said; "" if it has none */
    const char *holder_id;    /* 16 hex digits, the same on all nodes and safe to show; "" if there is no holder */
    int64_t holder_left_ms;   /* how long the key will live; -1 = not known */
    int64_t fence;            /* the counter of its fencing tokens; 0 = none */
    uint32_t waiting;         /* clients in its queue: one stands there for all of its waiters */
    uint32_t reserved;        /* 0 */
    const char *holder_token; /* for rl_lock_import; a secret: whoever has it can end the lock. "" if it is not redlatch's */
    int32_t hint;             /* enum rl_hint. Since 0.3 */
    uint32_t reserved2;       /* 0 */
    /* With RL_NODE_GRACE, and after rl_inspect and rl_client_check: for how long the node's grace period has run; 0 = it has none. A lock
     * waits for its ttl (or max_ttl_ms) minus this. It stays 1 until an acquisition or a check starts the grace period. Since 0.3. */
    int64_t grace_elapsed_ms;
    /* Where readers or permits hold the name, the holder_ fields describe one of them: the one that blocks the request, or else the one whose lease ends
     * last. rl_find_holders lists all. Since 0.3. */
    uint32_t holders;   /* how many hold it; 1 for an exclusive holder; 0 if holder_id is "" */
    int32_t permit;     /* of that holder; -1 if it has none */
    uint32_t shared;    /* 1 = that holder is a reader */
    uint32_t reserved3; /* 0 */
    /* With a Sentinel or Cluster URL: "host:port" of the primary that was asked. Otherwise, or if none is known, "". Since 0.3. */
    const char *server;
} rl_node_result;

/* Called by rl_find_holders for each holder; the result and its strings live until it returns. */
typedef void rl_holder_cb(const rl_node_result *holder, void *user_data);

/* Lists who holds a name on one node: its readers and permits, or its exclusive holder. Each call changes nothing and returns one page,
 * ordered by id: repeat it until *cursor is 0 again. A holder that stays throughout is listed exactly once. One that is listed by fewer
 * than a quorum of nodes does not hold the name.
 *
 * node: from 0, in the order of the URLs. name, name_len: as in rl_request. cursor: *cursor is 0 at the beginning; RL_OK sets it to where the
 *     next call goes on, other results leave it. found: called before this returns, in this thread, with node, holders, permit, shared and the
 *     holder_ fields set; it may call the library, but not free the client. report: may be NULL.
 *
 * Returns RL_OK; RL_E_NO_QUORUM, RL_E_AUTH: the node did not answer, or refused; RL_E_INVALID (NULL, no such node, a wrong name);
 * RL_E_NO_MEMORY; RL_E_FORKED. Blocks for at most node_timeout_ms. Thread-safe. Since 0.3. */
RL_API RL_CHECK int rl_find_holders(rl_client *client, size_t node, const void *name, size_t name_len, uint64_t *cursor,
                                    rl_holder_cb *found, void *user_data, rl_report *report);

/* A report to hand to calls; it is overwritten by each. Big enough for any client, so that filling it cannot fail. One thread at
 * a time. Returns RL_OK, RL_E_INVALID (NULL) or RL_E_NO_MEMORY. Free it with rl_report_free (NULL is fine). Since 0.1. */
RL_API RL_CHECK int rl_report_new(rl_report **ret_report);
RL_API void rl_report_free(rl_report *report);

/* Number of nodes in it, in the order of the URLs: 0 before its first use, after a call that was refused (RL_E_INVALID and the
 * like), and for NULL. Since 0.1. */
RL_API size_t rl_report_count(const rl_report *report);

/* The i-th node's result. ret_result->size must be set; at most that many bytes are written. The strings live until the next call
 * that is given this report, or its end. Returns RL_OK, or RL_E_INVALID (NULL, a size of 0, i out of range). Since 0.1. */
RL_API int rl_report_node(const rl_report *report, size_t i, rl_node_result *ret_result);

/* Time until a released lock is free. After a release: in how many milliseconds from its return the lock is surely free. 0 if a quorum confirmed it; else the time until the
 * lease has ended on the slowest allowed clock; -1 if that is not known (an imported lock: its first holder's lease may be longer). 0 for
 * other calls and for NULL. One case is not covered: the connection broke while a SET was on its way (as in a proxy), and the server's ACL
 * denies CLIENT KILL.
 * Since 0.1. */
RL_API int64_t rl_report_free_in_ms(const rl_report *report);

/* The whole report as one line for a log, the worst first and without secrets:
 *     2 of 3 servers failed: 10.0.0.2 unreachable: Connection refused; 10.0.0.3 error: READONLY You can't write ...; 10.0.0.1 agreed
 * Like snprintf it writes at most size bytes, the NUL among them, and returns the length of the whole line. buffer may be NULL if size is 0.
 * If the call was refused, the line says what is wrong with the request; for NULL, and for a new report, it is "no server was asked".
 * Since 0.2. */
RL_API int rl_report_format(const rl_report *report, char *buffer, size_t size);

/* What rl_client_check has found in the servers' settings, and in this client's for them. A finding is for the operator. It makes no call fail:
 * RL_OK stays, and a service should log it and go on. The numbers are part of the ABI. Since 0.2. */
enum rl_severity {
    RL_SEVERITY_NOTE = 1,    /* good to know; or something could not be looked at */
    RL_SEVERITY_WARNING = 2, /* locks may be lost in some cases, such as a restart or a failover */
    RL_SEVERITY_ERROR = 3    /* locks are not safe, or will soon fail */
};
enum rl_finding_code {
    RL_FINDING_EVICTION = 1,       /* maxmemory-policy may remove locks */
    RL_FINDING_EVICTED = 2,        /* keys were removed */
    RL_FINDING_MEMORY_FULL = 3,    /* over 90 % of maxmemory is in use */
    RL_FINDING_NOT_DURABLE = 4,    /* a restart may forget locks */
    RL_FINDING_DISK = 5,           /* the data could not be written */
    RL_FINDING_REPLICA = 6,        /* not a master */
    RL_FINDING_ACTIVE_REPLICA = 7, /* KeyDB: two masters that copy each other */
    RL_FINDING_REPLICATED = 8,     /* has replicas: after a failover locks may be forgotten */
    RL_FINDING_CLUSTER = 9,        /* a plain URL leads to a node of a Redis Cluster */
    RL_FINDING_CLOCK_OFFSET = 10,  /* its clock is over a second away from ours */
    RL_FINDING_CLOCK_RATE =
        11, /* its clock has moved against ours, between two checks of this client, by more than drift_ppm allows */
    RL_FINDING_SAME_SERVER = 12,  /* two URLs lead to it, or to its data */
    RL_FINDING_RENAMED = 13,      /* it does not know a command that is needed */
    RL_FINDING_IDLE_TIMEOUT = 14, /* it ends idle connections */
    RL_FINDING_KEEPALIVE = 15,    /* it never ends dead ones */
    RL_FINDING_CLIENTS = 16,      /* over 80 % of maxclients are connected */
    RL_FINDING_LOADING = 17,      /* it is still loading its data */
    RL_FINDING_OLD = 18,          /* a version before 6 */
    RL_FINDING_YOUNG = 19,        /* it has just started, and may have forgotten locks */
    RL_FINDING_INFO_DENIED = 20,  /* these are refused, so that some of the above were not looked at */
    RL_FINDING_CONFIG_DENIED = 21,
    RL_FINDING_TIME_DENIED = 22,
    RL_FINDING_ROUND_TRIP = 23,       /* node_timeout_ms is short for the way to it */
    RL_FINDING_EVICTION_UNKNOWN = 24, /* INFO omits maxmemory-policy, or names an unknown one. Since 0.3 */
    RL_FINDING_SENTINEL = 25,         /* a Sentinel, not a server. Since 0.3 */
    /* Of Sentinel and Cluster URLs, since 0.3: */
    RL_FINDING_UNLISTED_SENTINELS = 26, /* the service has more Sentinels than the URL lists */
    RL_FINDING_FEW_SOURCES = 27,        /* fewer than 3 Sentinels or shards */
    RL_FINDING_SOURCE_DOWN = 28,        /* a Sentinel, or a primary of the cluster, does not answer the poll */
    RL_FINDING_SOURCES_DISAGREE = 29,   /* they name different primaries */
    RL_FINDING_SLOTS_MIGRATING = 30,    /* locks in these slots may be refused */
    RL_FINDING_SLOTS_UNSERVED = 31,     /* no majority names a primary for them */
    RL_FINDING_TRUST_ALL = 32           /* trust is all, so a failover starts no grace period */
};
typedef struct rl_finding {
    size_t size;        /* as in rl_node_result */
    const char *node;   /* the URL without user and password; lives as long as that of rl_node_result */
    int32_t severity;   /* enum rl_severity */
    int32_t code;       /* enum rl_finding_code */
    char text[160];     /* what was found */
    char advice[160];   /* what to do */
    const char *server; /* as in rl_node_result: the primary that the finding is about, or "". Since 0.3 */
} rl_finding;

/* How many findings the report has: 0 if it was last given to another call than rl_client_check, and for NULL. Since 0.2. */
RL_API size_t rl_report_finding_count(const rl_report *report);

/* The i-th finding, from 0; the worst come first. ret_finding->size must be set; at most that many bytes are written.
 *     rl_finding f = {.size = sizeof f};
 *     for (size_t i = 0; rl_report_finding(report, i, &f) == RL_OK; i++)
 *         fprintf(stderr, "%s: %s: %s\n", f.node, f.text, f.advice);
 * Returns RL_OK, or RL_E_INVALID (NULL, a size of 0, i out of range). Since 0.2. */
RL_API int rl_report_finding(const rl_report *report, size_t i, rl_finding *ret_finding);

/* ---- Texts ------------------------------------------------------------------------------------------------------------------ */

/* Why this thread's last call failed, as one line for a log, without secrets: rl_strstatus, then the cause where one is known:
 *     too few servers agreed; see the report: 10.0.0.2:6379 unreachable: Connection refused
 * Set by every result but RL_OK of rl_client_new, rl_async_open, rl_acquire, rl_acquire_renewed, rl_acquire_with, rl_acquire_all,
 * rl_extend, rl_release and rl_release_with, with or without a report. As with errno, read it right after the failure: success does not
 * clear it, and other failing calls may change it. At most 1023 bytes; a longer line ends in "...".
 *
 * Returns a string that belongs to the calling thread; "" before its first failure. Never NULL. Since 0.3. */
RL_API const char *rl_last_error(void);

/* A short English text for a status; "unknown status" for any other number. Static, never NULL. Since 0.1. */
RL_API const char *rl_strstatus(int status);

/* The same for an enum rl_node_outcome, rl_lost_reason, rl_fence or rl_fault: "unknown outcome" and so on for any other number. Since 0.2. */
RL_API const char *rl_stroutcome(int outcome);
RL_API const char *rl_strreason(int reason);
RL_API const char *rl_strfence(int fence);
RL_API const char *rl_strfault(int fault);

/* The advice for an enum rl_hint: "" for RL_HINT_NONE, "unknown hint" for any other number. Static, never NULL. Since 0.3. */
RL_API const char *rl_strhint(int hint);

/* "major.minor.patch" of the library that runs, with "-dev" after it between releases. Static. Since 0.1. */
RL_API const char *rl_version(void);

#ifdef __cplusplus
}
#endif
#endif
