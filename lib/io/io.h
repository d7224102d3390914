/* SPDX-License-Identifier: MIT */
/* io.h - the interface of io/, which drives an engine's connections over real sockets: the pump,
 * which every driver uses, the poll(2) driver of the blocking API, and TLS contexts (tls.h). */
#ifndef RLI_IO_H
#define RLI_IO_H

#include "engine/engine.h"
#include "io/tls.h"
#include "os/semaphore.h"

#include <pthread.h>

/* ---- pump.c ---------------------------------------------------------------------------------- */

struct rli_pump {
    struct rli_engine *engine;
    /* An event loop's hook (struct rli_loop), or NULL. It is also told before a descriptor is closed. */
    bool (*watch)(void *loop, uint32_t connection, int fd, bool write);
    void *loop;
    bool lent; /* a thread waits for bytes of one node: nobody else reads */
};

/* Does what the nodes want and sends what they have. A driver calls it before it waits. */
void rli_pump_flush(struct rli_pump *pump, rli_instant now);

/* Should the driver wait for the descriptor to become writable (too)? */
bool rli_pump_wants_write(const struct rli_node *node);

/* For an event loop: tells `watch` what has changed, after a flush; and takes the loop's events. */
void rli_pump_watch(struct rli_pump *pump, rli_instant now);
void rli_pump_ready(struct rli_pump *pump, uint32_t connection, bool readable, bool writable, rli_instant now);

void rli_pump_readable(struct rli_pump *pump, struct rli_node *node, rli_instant now);
/* For a thread that waits by reading: RLI_READ_SIZE bytes to read into; and the result of that read, which returns the buffer. */
char *rli_pump_borrow_input(const struct rli_node *node);
void rli_pump_received(struct rli_node *node, ssize_t size, rli_instant now);
void rli_pump_writable(struct rli_node *node, rli_instant now);

/* Around a system call on the descriptors without the mutex. Meanwhile a connection that is done with is only shut down, which wakes
 * the call, or its descriptor could be somebody else's by then; it is closed when the call is over (S11.4). */
void rli_pump_hold(struct rli_pump *pump);
void rli_pump_let_go(struct rli_pump *pump);
/* The same for a system call on one descriptor. */
void rli_link_hold(struct rli_link *link);
void rli_link_let_go(struct rli_link *link);

/* Hands over the look-ups and connect callbacks that have ended: for when the waker was woken. */
void rli_pump_lookups(struct rli_pump *pump, rli_instant now);

/* Before more is sent, or a deadline believed: reads from each node that wants a look, to the end of what there is, and (`all`) once from
 * each that owes an answer; and takes notice of what has become of connections in the making. */
void rli_pump_look(struct rli_pump *pump, bool all, rli_instant now);

/* What can be sent now is sent, once; where a node owes an answer the stream is ended in order (S3.3); then all is closed. */
void rli_pump_close(struct rli_pump *pump);

/* ---- poll_driver.c --------------------------------------------------------------------------- */

struct rli_poll_array { /* room for a struct pollfd for each connection and the waker, which is too much for the stack */
    uint64_t room[RLI_MAX_CONNECTIONS + 1];
};

struct rli_waiter { /* on the stack of a thread that waits */
    struct rli_waiter *next, **link;
    bool done;
    struct rli_poll *asleep; /* in whose list of sleepers it is, or NULL */
    bool called;             /* `woken` has been posted, or will be */
    struct rli_waiter *next_called;
    struct rli_semaphore woken;
};

/* The keeper is a thread that sees to renewals: it drives while one is under way, or a connection in the making is waited for, and nobody
 * else drives, and rests otherwise. */
struct rli_keeper {
    struct rli_waker *waker; /* NULL: there is none */
    bool resting;
    bool stop;
    rli_instant until;         /* resting: when it looks up at the latest */
    struct rli_poll_array fds; /* resting: what it waits for */
};

struct rli_poll {
    struct rli_pump pump;
    pthread_mutex_t *mutex; /* the client's */
    struct rli_keeper keeper;
    struct rli_waiter *sleepers, **last;
    uint32_t rising;                          /* sleepers that are done, and have not got the mutex yet */
    struct rli_waiter *called, **last_called; /* The driver wakes these at the end of its turn. last_called: NULL at other times */
    bool driving;
    const struct rli_waiter *driver;      /* while driving: whom it drives for, or NULL */
    rli_instant driven_until;             /* ... and when it looks up at the latest */
    void (*tell)(struct rli_poll *poll);  /* the keeper: locks have something to tell. Leaves the mutex meanwhile */
    void (*woken)(struct rli_poll *poll); /* the driver was woken before its time, perhaps */
    bool silent;                          /* the only node has not answered at once: wait for it in the ordinary way */
    struct rli_poll_array fds;            /* what the driver waits for */
};

void rli_poll_init(struct rli_poll *poll, struct rli_engine *engine, pthread_mutex_t *mutex);

/* Before an operation starts: takes notice of connections that died, and (`all`) of answers that came since the last call. Returns
 * the time. All of these functions: under the client's mutex. */
rli_instant rli_poll_prepare(struct rli_poll *poll, bool all);

/* Sends what there is to send; or leaves it to threads that were just woken, for a few milliseconds at most. */
void rli_poll_flush(struct rli_poll *poll, rli_instant now);

/* Until the waiter is done. */
void rli_poll_wait(struct rli_poll *poll, struct rli_waiter *waiter);
void rli_waiter_done(struct rli_waiter *waiter);

/* Sends what there is to send, or else waits for one event, `until` at the latest. The caller must be the client's only thread. */
void rli_poll_turn(struct rli_poll *poll, rli_instant until);

/* The keeper's life, on its thread, until it is told to stop. keeper.waker has been made before. */
void rli_poll_keep(struct rli_poll *poll);
void rli_poll_stop_keeping(struct rli_poll *poll);

/* Until no node owes an answer that decides whether a key of ours stays behind, `until` at the latest; then closes everything. */
void rli_poll_close(struct rli_poll *poll, rli_instant until);

#endif
