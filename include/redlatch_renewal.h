/* SPDX-License-Identifier: MIT */
/* redlatch_renewal.h - holding a lock for longer than one lease, and noticing its loss.
 *
 * This header is part of redlatch.h, whose general rules hold here as well. */
#include "redlatch.h"

#ifndef REDLATCH_RENEWAL_H
#define REDLATCH_RENEWAL_H

#ifdef __cplusplus
extern "C" {
#endif

/* ---- Holding a lock for longer than one lease ---------------------------------------------------
 * With rl_acquire_renewed or rl_request.renew, the library extends the lease by itself after about
 * a third of it, and tries again while that fails. Servers that have forgotten the lock get it
 * again. Renewal never releases a lock, and cannot bring back a lost one. redlatch(7) says how to
 * choose a ttl.
 *
 * The holder must still notice a loss, in one of four ways:
 *     rl_lock_remaining_ms   before each step that matters
 *     rl_lock_wait_lost      on another thread
 *     rl_lock_lost_fd        in a poll loop
 *     rl_request.on_event    in a callback (rl_event_cb) */

/* Why a lock was lost. The numbers are part of the ABI. */
enum rl_lost_reason {
    /* It was not lost: it is held, or was released. */
    RL_LOST_NOT = 0,
    /* The lease ran out. It was not renewed in time, or this process was stopped for too long. */
    RL_LOST_EXPIRED = 1,
    /* Too few servers have our token, because another has taken its place. */
    RL_LOST_TAKEN_OVER = 2,
    /* Too few servers have the key. It was deleted or evicted, or they restarted without data. */
    RL_LOST_QUORUM_GONE = 3,
    /* It was held for max_hold_ms. */
    RL_LOST_HOLD_CAP = 4,
    /* rl_lock_touch was not called within touch_within_ms. */
    RL_LOST_NOT_TOUCHED = 5
};

/* What an event tells. The numbers are part of the ABI. */
enum rl_event_kind {
    /* Renewal is failing, so start nothing new. Unless it recovers, the lock is held only for
     * remaining_ms. */
    RL_EVENT_JEOPARDY = 1,
    /* The lock was renewed after all. */
    RL_EVENT_RECOVERED = 2,
    /* The lock is lost, so stop working. This comes exactly once, as the lock's last event. */
    RL_EVENT_LOST = 3,
    /* A blocking call has not got the lock yet, and goes on waiting. The callback gets NULL for
     * its lock. */
    RL_EVENT_WAITING = 4
};

/* What on_event is told. */
typedef struct rl_event {
    /* The library's sizeof this struct, which can grow. */
    size_t size;
    /* What rl_lock_remaining_ms says at this moment. */
    int64_t remaining_ms;
    /* An enum rl_event_kind. */
    int32_t kind;
    /* The enum rl_lost_reason of the loss, or in jeopardy of the loss that threatens. */
    int32_t reason;
    /* With RL_EVENT_WAITING, what the servers said last, and who holds the lock. Until the first
     * attempt has ended, it has RL_NODE_PENDING for each server whose answer is awaited. It lives
     * until the callback returns. */
    const rl_report *report;
    /* With RL_EVENT_WAITING, the time since the call began. */
    int64_t waited_ms;
    /* With RL_EVENT_WAITING, the status of the last attempt, such as RL_BUSY or RL_E_NO_QUORUM. It
     * is RL_E_NO_QUORUM until the first attempt has ended.
     *
     * Unlike the call's result, RL_BUSY here does not mean that there is a holder. It also stands
     * for a grace period or a split vote, since those are no outage. And a call that has lined up
     * behind another of its client is told RL_BUSY even before a holder is known. */
    int32_t status;
    /* This is 0. */
    uint32_t reserved;
} rl_event;

/* Tells a holder of jeopardy, recovery and loss, and a waiter of its wait. It is the type of
 * rl_request.on_event. This describes blocking calls; redlatch_async.h has the rules on a loop.
 *
 * For a held lock it runs on a thread of the library, perhaps before the acquisition has returned.
 * It may use its lock for the calls that any thread may make. It must not extend, release or free
 * the lock, nor free the client. Keep it short, since renewals may have to wait for it.
 *
 * rl_release, rl_release_after, rl_lock_free and rl_client_free wait until it has returned, and it
 * is not called after them. So while you call those, hold no mutex that it needs.
 *
 * While a call waits for the lock, the callback gets RL_EVENT_WAITING on the caller's thread. That
 * event comes at once when an attempt fails for another reason than the one before. It comes again
 * each time the call has looked at the lock, which is after check_ms or sooner, but at most once a
 * second. event_interval_ms can ask for more. During this event, the callback may make every call
 * but rl_client_free. Keep it short, since the lease may have begun meanwhile. */
typedef void rl_event_cb(rl_lock *lock, const rl_event *event, void *event_data);

/* Tells the library that the worker does not hang, for a lock with touch_within_ms. A late call
 * still counts if the lease has not ended. It costs an atomic write and a clock reading, and does
 * no I/O.
 *
 * Returns
 *   RL_OK         The touch counts.
 *   RL_LOST       The lock is lost, so stop working.
 *   RL_E_INVALID  The lock is NULL, or touch_within_ms was 0 for both the lock and this handle.
 *   RL_E_FORKED   See enum rl_status.
 *
 * Any thread may call this while the handle lives. */
RL_API int rl_lock_touch(rl_lock *lock);

/* Stops the renewal of a lock. You hold it until its lease ends, or longer if you call rl_extend. A
 * renewal that has begun may still make the lease longer. This call does no I/O.
 *
 * Returns
 *   RL_OK         The lock is not renewed any more, or never was.
 *   RL_E_INVALID  The lock is NULL, or has other handles ("Owners" in redlatch_request.h).
 *   RL_E_FORKED   See enum rl_status.
 *
 * One thread may use the handle at a time. */
RL_API int rl_lock_stop_renewing(rl_lock *lock);

/* Waits until the lock is lost. It need not be a renewed lock, and an rl_extend by another thread
 * counts. An imported lock is watched only once an rl_extend has returned RL_OK or RL_LOST. Before
 * that, no loss is reported.
 *
 * Up to 255 threads may wait while another works, and the end of the handle wakes them. As with
 * every call on a handle, none may begin after that. So if a thread calls this in a loop, end the
 * thread first.
 *
 * timeout_ms: how long to wait at most: 0 to only look, a time, or RL_FOREVER.
 *
 * Returns
 *   RL_OK           The lock was not lost within timeout_ms.
 *   RL_LOST         It is lost, and rl_lock_lost_reason says why.
 *   RL_CANCELED     Another thread has released or freed the handle meanwhile.
 *   RL_E_NO_MEMORY  There is no memory, or no descriptor.
 *   RL_E_INVALID    The lock is NULL or belongs to an rl_async, or timeout_ms is less than -1.
 *   RL_E_CLOSED, RL_E_FORKED  See enum rl_status. */
RL_API int rl_lock_wait_lost(rl_lock *lock, int64_t timeout_ms);

/* Gives a descriptor that becomes readable when the lock is lost, released or freed. It is for
 * poll, epoll or an event loop. Once it is readable, a release gives RL_LOST. An imported lock is
 * not watched at first: see rl_lock_wait_lost.
 *
 * The descriptor belongs to the handle. Do not read or close it, and stop waiting for it before the
 * handle ends. The first call makes it, which can fail, so check the result.
 *
 * Returns the descriptor, or one of these errors:
 *   RL_E_NO_MEMORY  There is no memory, or no descriptor.
 *   RL_E_INVALID    The lock is NULL, or belongs to an rl_async.
 *   RL_E_CLOSED, RL_E_FORKED  See enum rl_status.
 *
 * Any thread may call this while the handle lives. */
RL_API RL_CHECK int rl_lock_lost_fd(rl_lock *lock);

/* Tells why the lock was lost.
 *
 * Returns an enum rl_lost_reason. That is RL_LOST_NOT while the lock is held, for NULL, and in a
 * child after fork(). The same goes for an imported lock that is not watched yet (see
 * rl_lock_wait_lost).
 *
 * Any thread may call this while the handle lives, but for an rl_async only the loop's thread. */
RL_API int rl_lock_lost_reason(rl_lock *lock);

/* ---- After a data loss --------------------------------------------------------------------------
 * Renewed locks, and locks with on_event, are written back at once. If no connection has closed, as
 * after FLUSHALL or when a host is dead, they are written back at the next renewal. Other locks are
 * written back only by rl_extend.
 *
 * A handle that is imported after the data loss cannot write its lock back, and its extensions need
 * a quorum outside the grace period. Without one, `redlatch extend` exits with 69, even if the
 * servers have kept the key.
 *
 * A client that has used a server before takes a forward step of its clock for a data loss. It
 * records the step on the server, so other clients wait too. A client that comes before that can
 * take a lock which the step has expired.
 *
 * A client misses steps of less than one round trip. At the default drift, it also misses those of
 * less than 0.5 % of the ttl, or about 1 % of the time since it last used the server. The lock then
 * ends that much early. */

#ifdef __cplusplus
}
#endif
#endif
