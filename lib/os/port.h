/* SPDX-License-Identifier: MIT */
/* port.h - what the library needs of the host: memory, clock, random bytes, fork detection, name look-up. Linux, glibc or musl;
 * it also compiles for FreeBSD and macOS, where it has never run.
 * The one file that a test replaces to run the library in a world of its own. */
#ifndef RLI_PORT_H
#define RLI_PORT_H

#include "os/hot.h"
#include "os/instant.h"

#include <pthread.h>
#include <stdbool.h>
#include <stddef.h>

/* What the library uses of Linux's libc, for systems that lack it. */
#ifndef __linux__
#include <errno.h>
#ifndef ENODATA
#define ENODATA ENOMSG
#endif
#endif
#ifdef __APPLE__
#define explicit_bzero rli_explicit_bzero
#define mempcpy rli_mempcpy
#define secure_getenv rli_secure_getenv
void rli_explicit_bzero(void *bytes, size_t size);
void *rli_mempcpy(void *to, const void *from, size_t size);
char *rli_secure_getenv(const char *name);
#endif

/* The most freed objects that a pool keeps for reuse. Under AddressSanitizer it keeps none, or a use after free would go unseen. */
#ifdef __has_feature
#if __has_feature(address_sanitizer)
#define RLI_POOL_SIZE(most) 0
#endif
#elif defined(__SANITIZE_ADDRESS__)
#define RLI_POOL_SIZE(most) 0
#endif
#ifndef RLI_POOL_SIZE
#define RLI_POOL_SIZE(most) (most)
#endif

RLI_COLD void *rli_calloc(size_t size); /* zeroed; NULL if out of memory */
void *rli_realloc(void *memory, size_t size);
void rli_free(void *memory);

/* "host:pid", as printable ASCII; the host is cut to fit. */
void rli_process_label(char *ret, size_t room);

/* CLOCK_BOOTTIME: goes on while the machine is suspended, and no wall-clock step moves it. On other systems it is
 * CLOCK_MONOTONIC, which may stand still in a suspend. */
rli_instant rli_now(void);

/* What the wall clock says now, and CLOCK_BOOTTIME does not: for those who read the log, and to compare a server's clock with. */
rli_span rli_wall_offset(void);

/* A guard notices that it was inherited over fork(): its page is wiped in a child. It also keeps the block that random bytes are
 * drawn from, so that no two processes ever draw the same ones. */
struct rli_guard;
struct rli_guard *rli_guard_new(void);
void rli_guard_free(struct rli_guard *guard);
bool rli_guard_forked(const struct rli_guard *guard);
bool rli_guard_random(struct rli_guard *guard, void *bytes, size_t size); /* at most 256 at a time; false: none to be had */

/* A socket address, or a unix path, ready for connect(2). */
struct rli_address {
    uint32_t size;
    _Alignas(8) unsigned char bytes[128];
};
bool rli_address_numeric(const char *host, uint16_t port, struct rli_address *ret); /* needs no look-up and no I/O */
bool rli_address_unix(const char *path, struct rli_address *ret);

/* What wakes a driver: at a set time, or at once. A timerfd, so that a wait needs no timeout of its own (which costs more than all
 * else in it), and counts suspended time. It outlives its owner while a look-up may still use it. */
struct rli_waker;
struct rli_waker *rli_waker_new(void);           /* NULL: out of memory or descriptors */
int rli_waker_fd(const struct rli_waker *waker); /* readable = awake */
/* Its owner: wake at that time at the latest (it may be sooner, from an earlier call). */
void rli_waker_set(struct rli_waker *waker, rli_instant at);
RLI_COLD void rli_waker_wake(struct rli_waker *waker);    /* any thread */
RLI_COLD void rli_waker_clear(struct rli_waker *waker);   /* its owner, once awake */
struct rli_waker *rli_waker_ref(struct rli_waker *waker); /* for another thread, which drops it */
void rli_waker_drop(struct rli_waker *waker);

/* A descriptor that becomes readable at a set time, which may be moved; for one to wait on who is not told otherwise. */
int rli_alarm_new(void); /* -1: out of descriptors or memory */
void rli_alarm_set(int alarm, rli_instant at);
RLI_COLD bool rli_alarm_move(int alarm, rli_instant at); /* as set; false: it had become readable before */
void rli_alarm_wait(int alarm, rli_instant until);       /* until it is readable, or that time; with -1, it just sleeps */
RLI_COLD void rli_alarm_free(int alarm);

/* A thread that receives none of the host's signals; to be joined. False: none to be had. */
bool rli_thread_start(void *(*run)(void *), void *arg, pthread_t *ret);
#define RLI_THREAD_LIMITS " (check ulimit -u, and the pids limit of the service or container)"

/* A name being looked up on a thread of its own, since getaddrinfo() cannot be interrupted and may take seconds. */
enum { RLI_MAX_ADDRESSES = 8 };
#define RLI_RESOLVER_LACKS "the resolver is out of " /* These words begin an error that is not the fault of DNS. */
struct rli_lookup;
struct rli_lookup *rli_lookup_start(struct rli_waker *waker, const char *host, uint16_t port); /* NULL: no memory or no thread */
/* True if it has ended: *ret_count addresses (at most RLI_MAX_ADDRESSES), or 0 and the resolver's words; and when. */
bool rli_lookup_done(struct rli_lookup *lookup, struct rli_address *ret, uint32_t *ret_count, const char **ret_error,
                     rli_instant *ret_at);
void rli_lookup_drop(struct rli_lookup *lookup); /* done or not; does not wait */

#endif
