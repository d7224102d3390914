/* SPDX-License-Identifier: MIT */
/* lost.c - how the holder of a lock learns that it is over, stops its renewal or frees its handle. For the blocking front there is a
 * descriptor, set to the end of the validity: it tells the truth whatever the threads of the library are doing. */
#include "api/last_error.h"
#include "api/loss_cause.h"
#include "api/nested.h"
#include "lock/note.h"
#include "os/port.h"

/* The lock's alarm, made when it is first asked for; RL_E_NO_MEMORY. */
static int alarm_of(rl_lock *lock)
{
    int alarm;

    if (lock->alarm)
        return lock->alarm - 1;
    alarm = rli_alarm_new();
    if (alarm < 0)
        return RL_E_NO_MEMORY;
    lock->alarm = alarm + 1;
    /* One that was imported and not yet extended is not over either. */
    rli_alarm_set(alarm, lock->state == RLI_LOCK_UNPROVED ? RLI_NEVER : rli_lock_valid_until(lock));
    return alarm;
}

int rl_lock_lost_fd(rl_lock *lock)
{
    struct rli_call call;
    int rc = !lock || rli_other_api(lock, false) ? RL_E_INVALID : rli_enter_open(rli_client_of(lock), &call);

    return rli_conclude_error(rc ? rc : rli_leave(&call, alarm_of(rli_lock_of(lock))));
}

/* RL_LOST or RL_CANCELED if the lock is over, else RL_OK. An imported one that nobody has extended yet is not over. */
static int state_of(rl_lock *lock)
{
    if (!rli_keep_is_over(&rli_client_of(lock)->engine.keep, lock, rli_now()))
        return RL_OK;
    return lock->lost ? RL_LOST : RL_CANCELED;
}

/* The mutex is free while it waits. The alarm is the lock's, so the end of an alias has to be looked for. */
static int wait_lost(const rl_lock *handle, rl_lock *lock, rli_instant until)
{
    const rli_span look_every = handle == lock ? RLI_NEVER : 100 * RLI_MS;
    int state, alarm;

    while ((state = state_of(lock)) == RL_OK && rli_now() < until) {
        if (handle->state == RLI_LOCK_OVER)
            return RL_CANCELED;
        alarm = alarm_of(lock);
        if (alarm < 0)
            return alarm;
        pthread_mutex_unlock(&rli_client_of(lock)->mutex);
        rli_alarm_wait(alarm, rli_min(until, rli_add(rli_now(), look_every)));
        pthread_mutex_lock(&rli_client_of(lock)->mutex);
    }
    return state;
}

/* From here on the handle may be ended by another thread: the memory stays. */
static int watch(rl_lock *handle, rli_instant until)
{
    struct rli_client *client = rli_client_of(handle);
    rl_lock *lock = rli_lock_of(handle);
    int rc = RL_E_NO_MEMORY;

    atomic_fetch_add(&client->watchers, 1);
    bool watches_lock = rli_lock_watch(lock), watches_alias = handle != lock && rli_lock_watch(handle);
    struct rli_call call = rli_enter(client);

    if (watches_lock && (watches_alias || handle == lock))
        rc = client->env.closed ? RL_E_CLOSED : wait_lost(handle, lock, until);
    if (rc == RL_LOST)
        rli_cause_loss(lock);
    if (watches_alias)
        rli_lock_unwatch(handle);
    if (watches_lock)
        rli_lock_unwatch(lock);
    atomic_fetch_sub(&client->watchers, 1);
    return rli_leave(&call, rc);
}

int rl_lock_wait_lost(rl_lock *lock, int64_t timeout_ms)
{
    if (!lock || rli_other_api(lock, false) || timeout_ms < RL_FOREVER)
        return rli_conclude(RL_E_INVALID);
    if (rli_guard_forked(lock->env->guard))
        return rli_conclude(RL_E_FORKED);
    return rli_conclude(watch(lock, timeout_ms == RL_FOREVER ? RLI_NEVER : rli_add(rli_now(), rli_from_ms(timeout_ms))));
}

int rl_lock_lost_reason(rl_lock *lock)
{
    struct rli_client *client = lock ? rli_client_of(lock) : NULL;
    struct rli_call call;

    if (!lock || rli_guard_forked(client->env.guard))
        return RL_LOST_NOT;
    call = rli_enter(client);
    lock = rli_lock_of(lock);
    rli_keep_is_over(&rli_client_of(lock)->engine.keep, lock, rli_now());
    return rli_leave(&call, lock->lost);
}

int rl_lock_touch(rl_lock *handle)
{
    rl_lock *lock = rli_lock_of(handle);
    struct rli_limits *limits = lock ? rli_lock_limits(lock) : NULL;
    bool is_watched = limits && limits->touch_within != RLI_NEVER;
    rli_instant now;

    if (!is_watched && !(handle != lock && rli_owner_calls->may_touch(handle)))
        return rli_conclude(rli_invalid("this call needs a lock that was requested with touch_within_ms"));
    if (rli_guard_forked(lock->env->guard))
        return rli_conclude(RL_E_FORKED);
    now = rli_now();
    if (is_watched)
        atomic_store_explicit(&limits->touched_at, now, memory_order_relaxed);
    return rli_conclude(rli_lock_tell(lock, 1, now) > 0 ? RL_OK : RL_LOST);
}

int rl_lock_stop_renewing(rl_lock *lock)
{
    struct rli_client *client = lock ? rli_client_of(lock) : NULL;
    struct rli_call call;

    if (!lock)
        return rli_conclude(RL_E_INVALID);
    if (rli_guard_forked(client->env.guard))
        return rli_conclude(RL_E_FORKED);
    call = rli_enter(client);
    if (rli_is_alias(lock) && rli_owner_calls->is_shared(lock))
        return rli_conclude(rli_leave(&call, rli_invalid(RLI_OTHER_HANDLES)));
    rli_keep_stop(&client->engine.keep, rli_lock_of(lock), rli_now());
    return rli_conclude(rli_leave(&call, RL_OK));
}

void rl_lock_free(rl_lock *lock)
{
    int ignored;

    if (!lock || rli_guard_forked(lock->env->guard))
        return;
    struct rli_call call = rli_enter(rli_client_of(lock));

    if (rli_is_alias(lock))
        lock = rli_owner_calls->end_alias(lock, &ignored);
    if (lock) {
        if (rli_lock_let_go(lock, rli_lock_valid_until(lock))) /* nobody else gets it before then */
            (void)rli_note(lock, RL_LOG_FREED, rli_now());
        rli_keep_end(&call.client->engine.keep, lock);
        rli_client_take_handle(call.client, lock);
    }
    rli_leave(&call, RL_OK);
}
