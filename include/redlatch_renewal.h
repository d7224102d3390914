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

/* ---- Holding a lock for longer than one lease ------------------------------------------------------------------------------------
 * With rl_request.renew the library extends the lease by itself after about a third of it, and tries again while that fails. Nodes that
 * forgot the lock get it again. Renewal never releases a lock, and cannot bring back a lost one. The holder must still notice a loss: by
 * rl_lock_remaining_ms <= 0 before each step that matters, by rl_lock_wait_lost on another thread, by rl_lock_lost_fd in a poll loop, or by
 * on_event. redlatch(7) says how to choose a ttl.
 *
 * on_event of a blocking call runs on a thread of the library, perhaps before that call has returned. It may use its lock for the calls that
 * any thread may make, but must not extend, release or free it, nor free the client. Keep it short: renewals may have to wait for it.
 * rl_release, rl_release_after, rl_lock_free and rl_client_free wait until it has returned, and it is not called after them: do not
 * hold a mutex there that it needs.
 *
 * While a blocking call waits for the lock, it calls on_event on its own thread (RL_EVENT_WAITING): at once when an attempt has failed for
 * another reason than the one before; then each time it has looked again, after check_ms or sooner, but at most once a second; and as
 * event_interval_ms says. There every call is allowed but rl_client_free. Keep it short: the lease may have begun meanwhile. */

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
    RL_EVENT_JEOPARDY =
        1, /* renewal is failing, so start nothing new; the lock is still held, for remaining_ms unless it recovers */
    RL_EVENT_RECOVERED = 2, /* it was renewed after all */
    RL_EVENT_LOST = 3,      /* stop working. Exactly once, and the last event of a lock */
    RL_EVENT_WAITING = 4    /* a blocking call has not got the lock yet, and goes on waiting for it; lock is NULL */
};
typedef struct rl_event {
    size_t size;          /* growth rule as below, but written by the library */
    int64_t remaining_ms; /* as rl_lock_remaining_ms at this moment */
    int32_t kind;         /* enum rl_event_kind */
    int32_t reason;       /* enum rl_lost_reason: of the loss; in jeopardy, of the loss that threatens */
    /* Of RL_EVENT_WAITING. Until the first attempt has ended, status is RL_E_NO_QUORUM, and
     * the report has RL_NODE_PENDING for each server whose answer is awaited. But a call that has lined up behind another of its client
     * is told RL_BUSY, even before a holder is known. A grace period and a split vote are RL_BUSY here too, since they are no outage. */
    const rl_report *report; /* what the servers said last, and who holds the lock; until the callback returns */
    int64_t waited_ms;       /* since the call began */
    int32_t status;          /* what the last attempt came to: RL_BUSY, RL_E_NO_QUORUM ... */
    uint32_t reserved;       /* 0 */
} rl_event;
typedef void rl_event_cb(rl_lock *lock, const rl_event *event, void *event_data);

/* Tells the library that the worker does not hang, for a lock with touch_within_ms. An atomic write and a clock reading, no I/O.
 * A late call still counts if the lease has not ended.
 *
 * Returns RL_OK; RL_LOST (the lock is lost: stop working); RL_E_INVALID (NULL, or touch_within_ms was 0 for both the lock and this
 * handle); RL_E_FORKED. Any thread while the handle lives. */
RL_API int rl_lock_touch(rl_lock *lock);

/* Stops renewal: you hold the lock until its lease ends, or longer if you call rl_extend. A renewal that has begun may still make the lease
 * longer. No I/O.
 *
 * Returns RL_OK, also if there was no renewal; RL_E_INVALID (NULL); RL_E_FORKED. One thread per handle at a time. */
RL_API int rl_lock_stop_renewing(rl_lock *lock);

/* Waits until the lock is lost, at most timeout_ms (RL_FOREVER; 0 = only look). Renewed or not: rl_extend by another thread counts.
 * An imported lock is not watched until an rl_extend has returned RL_OK or RL_LOST: before that, no loss is reported.
 *
 * Returns RL_LOST (see rl_lock_lost_reason); RL_OK: no loss within timeout_ms; RL_CANCELED: another thread released or freed the
 * handle meanwhile; RL_E_NO_MEMORY (or no descriptor); RL_E_INVALID (NULL, timeout_ms < -1, a handle of an rl_async); RL_E_CLOSED;
 * RL_E_FORKED. Up to 255 threads may wait while another works. The end of the handle wakes them. As with every call on a handle, none may
 * begin after that: if a thread calls this in a loop, end the thread first. */
RL_API int rl_lock_wait_lost(rl_lock *lock, int64_t timeout_ms);

/* A descriptor that becomes readable when the lock is lost, released or freed, for poll, epoll or an event loop. Once it is readable, the release
 * is RL_LOST. Made at the first call, which can fail: check the result. It belongs to the handle: do not read or close it, and stop waiting
 * for it before the handle ends. An imported lock is not watched at first: see rl_lock_wait_lost.
 *
 * Returns the descriptor; RL_E_NO_MEMORY (or no descriptor); RL_E_INVALID (NULL, a handle of an rl_async); RL_E_CLOSED; RL_E_FORKED. Any
 * thread while the handle lives. */
RL_API RL_CHECK int rl_lock_lost_fd(rl_lock *lock);

/* Why the lock was lost: enum rl_lost_reason; RL_LOST_NOT while it is held, for an imported one that is not watched yet (see
 * rl_lock_wait_lost), and for NULL or in a child after fork(). Any thread while the handle lives (on a loop: only its thread). */
RL_API int rl_lock_lost_reason(rl_lock *lock);

/* ---- After a data loss -----------------------------------------------------------------------------------------------------------
 * Renewed locks, and locks with on_event, are written back at once. If no connection has closed, as after FLUSHALL or when a host is dead,
 * they are written back at the next renewal. Other locks are written back only by rl_extend.
 *
 * A handle that is imported after the data loss cannot write its lock back, and its extensions need a quorum outside the grace period.
 * Without one, `redlatch extend` exits with 69, even if the servers have kept the key.
 *
 * A client that has used a server before notices most forward steps of its clock, and takes them for a data loss. It misses steps below
 * 0.5 % of the ttl (at the default drift) or below one round trip, and the lock then ends that much early. It records the step on the
 * server, so other clients wait too. A client that comes before that can take a lock which the step has expired. */

#ifdef __cplusplus
}
#endif
#endif
