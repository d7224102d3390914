/* SPDX-License-Identifier: MIT */
/* nested.c - acquisitions that have an owner, and the aliases that they return.
 *
 * Everything that a successful acquisition needs is allocated before it begins. A re-entry is linked to its lock from the start,
 * so the lock outlives an async re-entry whose callback has yet to come. */
#include "api/nested.h"

#include "api/last_error.h"
#include "api/loss_cause.h"
#include "deadlock/detector.h"
#include "deadlock/owners.h"
#include "env/log.h"
#include "os/port.h"

#include <stdio.h>

/* ---- What a client keeps from its first request with an owner on ---------------------------- */

struct nested_state {
    struct rli_feature feature;
    struct rli_hash_table owners;
    struct rli_detector detector;
};

static void destroy(struct rli_feature *feature)
{
    struct nested_state *state = (struct nested_state *)feature;

    rli_hash_free(&state->owners);
    rli_detector_free(&state->detector);
}

static const struct rli_feature_calls feature_calls = {.size = sizeof(struct nested_state), .destroy = destroy};

static struct nested_state *state_of(const struct rli_client *client)
{
    return rli_feature_find(client, &feature_calls);
}

/* ---- Aliases --------------------------------------------------------------------------------- */

struct alias { /* It follows the rl_lock, in the place of the leases. */
    struct rli_hold *hold;
    rl_lock *next, **link;
    rl_event_cb *on_event;
    void *event_data;
    bool may_touch;
};

static struct alias *data_of(const rl_lock *alias)
{
    return (struct alias *)(uintptr_t)alias->e;
}

static rl_lock *alias_new(struct rli_env *env)
{
    rl_lock *alias = rli_calloc(sizeof *alias + sizeof(struct alias));

    if (!alias)
        return NULL;
    alias->env = env;
    alias->refs = 1;
    alias->state = RLI_LOCK_HELD;
    return alias;
}

static void attach(rl_lock *alias, struct rli_hold *hold)
{
    alias->target = hold->lock;
    *data_of(alias) = (struct alias){.hold = hold, .next = hold->handles, .link = &hold->handles};
    if (hold->handles)
        data_of(hold->handles)->link = &data_of(alias)->next;
    hold->handles = alias;
}

static bool alias_is_shared(const rl_lock *alias)
{
    return data_of(data_of(alias)->hold->handles)->next != NULL;
}

static bool alias_may_touch(const rl_lock *alias)
{
    return data_of(alias)->may_touch;
}

static int alias_prepare_extend(rl_lock *handle, int64_t ttl_ms, struct rli_op **ret_op)
{
    rl_lock *lock = rli_lock_of(handle);
    rli_span renewal_ttl = lock->ttl;
    int status = rli_prepare_extend(lock, ttl_ms, ret_op);

    if (status)
        return status;
    data_of(handle)->hold->extender = handle;
    if (data_of(handle)->next)
        lock->ttl = renewal_ttl;
    return RL_OK;
}

static struct rli_op *alias_extension(const rl_lock *alias)
{
    return data_of(alias)->hold->extender == alias ? alias->target->extending : NULL;
}

/* The mutex is free meanwhile, so the owner may re-enter the lock. */
static void await_event(const rl_lock *alias)
{
    struct rli_client *client = rli_client_of(alias);

    while ((client->telling == alias || client->telling == alias->target) && !pthread_equal(client->teller, pthread_self()))
        pthread_cond_wait(&client->told, &client->mutex);
}

static rl_lock *alias_end(rl_lock *alias, int *ret_status)
{
    struct rli_client *client = rli_client_of(alias);
    const struct alias *data = data_of(alias);
    struct rli_hold *hold = data->hold;
    struct rli_owner *owner = hold->owner;
    rl_lock *lock = hold->lock;

    alias->state = RLI_LOCK_OVER;
    await_event(alias);
    *data->link = data->next;
    if (data->next)
        data_of(data->next)->link = data->link;
    if (hold->extender == alias)
        hold->extender = NULL;
    rli_lock_unref(alias);
    if (hold->handles) {
        *ret_status = client->env.closed ? RL_E_CLOSED : rli_keep_is_over(&client->engine.keep, lock, rli_now()) ? RL_LOST : RL_OK;
        return NULL;
    }
    lock->listening = false;
    rli_hold_free(&state_of(client)->owners, hold);
    rli_owner_free_if_unused(&state_of(client)->owners, owner);
    return lock;
}

static rl_lock *alias_end_if_last(rl_lock *alias)
{
    int ignored;

    await_event(alias);
    return alias_is_shared(alias) ? NULL : alias_end(alias, &ignored);
}

/* ---- Events ---------------------------------------------------------------------------------- */

/* An alias that came during a jeopardy is not told of the recovery. */
static bool wants(rl_lock *alias, const rl_event *event)
{
    bool knew_of_jeopardy = alias->told_failing;

    alias->told_failing = event->kind == RL_EVENT_JEOPARDY;
    return alias->state == RLI_LOCK_HELD && !alias->env->closed && (event->kind != RL_EVENT_RECOVERED || knew_of_jeopardy);
}

static void now_telling(struct rli_client *client, const rl_lock *alias)
{
    if (client->env.on_loop)
        return;
    client->telling = alias;
    pthread_cond_broadcast(&client->told);
}

/* This is the on_event of an owner's lock, so it runs without the mutex. Once the first callback has begun, any alias and the hold
 * may end, so the listeners are collected before that. */
static void tell_aliases(rl_lock *lock, const rl_event *event, void *event_data)
{
    struct rli_client *client = rli_client_of(lock);
    const struct rli_hold *hold = event_data;
    rl_lock *listeners = NULL;

    pthread_mutex_lock(&client->mutex);
    for (rl_lock *alias = hold->handles; alias; alias = data_of(alias)->next)
        if (data_of(alias)->on_event) {
            alias->next_event = listeners;
            listeners = rli_lock_ref(alias);
        }
    for (rl_lock *alias; (alias = listeners); rli_lock_unref(alias)) {
        listeners = alias->next_event;
        if (!wants(alias, event))
            continue;
        now_telling(client, alias);
        rli_explain_lock_event(alias->target, event); /* the callback before may have had a failure of its own */
        pthread_mutex_unlock(&client->mutex);
        data_of(alias)->on_event(alias, event, data_of(alias)->event_data);
        pthread_mutex_lock(&client->mutex);
    }
    now_telling(client, NULL);
    pthread_mutex_unlock(&client->mutex);
}

/* Makes the lock report its events to its aliases. Returns false if out of memory. */
static bool listen_to(struct rli_client *client, struct rli_hold *hold)
{
    rl_lock *lock = hold->lock;

    if (!lock->kept) {
        if (!rli_keep_ask(&client->engine.keep, lock, &(rl_request){.on_event = tell_aliases, .event_data = hold}))
            return false;
        rli_keep_start(&client->engine.keep, lock, rli_now());
    }
    if (client->env.on_loop) {
        lock->tell.callback = (void (*)(void))tell_aliases;
        lock->tell.user_data = hold;
    } else if (rli_lock_limits(lock)->callback != tell_aliases) { /* The keeper reads these without the mutex. */
        rli_lock_limits(lock)->callback = tell_aliases;
        rli_lock_limits(lock)->user_data = hold;
    }
    lock->listening = true;
    return true;
}

/* ---- Acquisitions ---------------------------------------------------------------------------- */

static void acquisition_free(struct rli_acquisition *acquisition)
{
    struct rli_hash_table *owners = &state_of(acquisition->client)->owners;

    if (acquisition->alias)
        rli_lock_unref(acquisition->alias);
    if (acquisition->hold)
        rli_hold_free(owners, acquisition->hold);
    acquisition->owner->acquisition = NULL;
    rli_owner_free_if_unused(owners, acquisition->owner);
    rli_free(acquisition);
}

static int prepare(struct rli_acquisition *acquisition, const rl_request *request, const struct rli_names *names, int *ret_fault)
{
    struct rli_client *client = acquisition->client;
    const struct rli_name only = {request->name, request->name_len};
    uint32_t count = names ? names->count : 1;
    struct rli_verdict verdict = rli_owner_judge(&state_of(client)->owners, &client->engine, acquisition->owner, request,
                                                 names ? names->list : &only, count);

    *ret_fault = verdict.fault;
    if (verdict.fault)
        return RL_E_INVALID;
    acquisition->is_local = verdict.hold != NULL;
    acquisition->status = verdict.status;
    if (verdict.hold) {
        size_t length = 0;
        const char *name = rl_lock_name(verdict.hold->lock, &length);
        rli_print_name(acquisition->held, sizeof acquisition->held, name, length);
    }
    if (verdict.status) {
        (void)rli_op_not_begun(&client->engine, RLI_OP_ACQUIRE, request, verdict.status);
        return RL_OK;
    }
    acquisition->alias = alias_new(&client->env);
    if (!acquisition->alias || (verdict.hold && request->on_event && !listen_to(client, verdict.hold)))
        return RL_E_NO_MEMORY;
    acquisition->hold = verdict.hold ? verdict.hold : rli_hold_new(acquisition->owner, count);
    if (verdict.hold)
        attach(acquisition->alias, verdict.hold);
    return acquisition->hold ? RL_OK : RL_E_NO_MEMORY;
}

static int acquisition_begin(struct rli_client *client, const rl_request *request, const struct rli_names *names,
                             struct rli_acquisition **ret_acquisition, int *ret_fault)
{
    struct nested_state *state = rli_feature_get(client, &feature_calls);
    struct rli_owner *owner = state ? rli_owner_get(&state->owners, request->owner) : NULL;

    *ret_fault = owner && owner->acquisition ? RL_FAULT_OWNER_BUSY : RL_FAULT_NONE;
    if (*ret_fault)
        return RL_E_INVALID;
    struct rli_acquisition *acquisition = owner ? rli_calloc(sizeof *acquisition) : NULL;
    int status = RL_E_NO_MEMORY;

    if (acquisition) {
        *acquisition = (struct rli_acquisition){.client = client,
                                                .owner = owner,
                                                .on_event = request->on_event,
                                                .event_data = request->event_data,
                                                .may_touch = request->touch_within_ms != 0};
        owner->acquisition = *ret_acquisition = acquisition;
        status = prepare(acquisition, request, names, ret_fault);
        if (status)
            acquisition_free(acquisition);
    } else if (owner) {
        rli_owner_free_if_unused(&state_of(client)->owners, owner);
    }
    return status == RL_E_NO_MEMORY ? rli_op_not_begun(&client->engine, RLI_OP_ACQUIRE, request, status) : status;
}

static void list_locks(struct rli_wait *wait, void *owner)
{
    for (const struct rli_hold *hold = ((struct rli_owner *)owner)->holds; hold; hold = hold->next)
        rli_wait_add_lock(wait, hold->lock);
}

static void acquisition_watch(struct rli_acquisition *acquisition, struct rli_op *op, const rl_request *request)
{
    if (acquisition->owner->holds || request->enclosing_count)
        acquisition->wait = rli_wait_begin(&state_of(acquisition->client)->detector, op, request, list_locks, acquisition->owner);
}

static const char *owner_take_cycle(struct rli_client *client, uint64_t owner)
{
    struct rli_wait *wait = rli_owner_get(&state_of(client)->owners, owner)->acquisition->wait;

    return wait ? rli_wait_take_cycle(wait) : NULL;
}

/* Like any acquisition, a re-entry succeeds only if enough of the lease is left when the caller gets it (S1.4). */
static int status_of_reentry(struct rli_client *client, rl_lock *lock)
{
    rli_instant now = rli_now();

    if (rli_keep_is_over(&client->engine.keep, lock, now))
        return RL_LOST;
    return rli_until(rli_lock_valid_until(lock), now) >= client->env.terms.min_validity ? RL_OK : RL_E_TOO_SLOW;
}

/* The other handles may have been released since the re-entry began, and then it has to release the lock for them. */
static void undo_reentry(struct rli_acquisition *acquisition)
{
    struct rli_client *client = acquisition->client;
    int ignored;
    rl_lock *lock = alias_end(acquisition->alias, &ignored);

    acquisition->alias = NULL;
    acquisition->hold = NULL;
    if (!lock)
        return;
    rli_keep_end(&client->engine.keep, lock);
    rli_op_owe_release(&client->engine, lock, rli_now());
    rli_client_take_handle(client, lock);
}

static void set_cause(rl_report *report, const char *text)
{
    rli_report_set_cause(report, text);
    rli_cause_text(text);
}

static void end_wait(const struct rli_acquisition *acquisition, int status, rl_report *report)
{
    const char *cycle = rli_wait_take_cycle(acquisition->wait);

    if (cycle && status == RL_E_DEADLOCK)
        set_cause(report, cycle);
    if (rli_wait_end(acquisition->wait))
        acquisition->client->flush(acquisition->client);
}

static void explain(const struct rli_acquisition *acquisition, int status, rl_report *report)
{
    char text[256];

    if (!acquisition->is_local || (status != RL_LOST && status != RL_E_TOO_SLOW && status != RL_E_DEADLOCK))
        return;
    snprintf(text, sizeof text, "the owner holds %s, %s", acquisition->held,
             status == RL_LOST         ? "which is lost: release or free its handles first"
             : status == RL_E_TOO_SLOW ? "but less than min_validity_ms of the lease is left"
                                       : "in a mode that keeps this request out");
    set_cause(report, text);
}

static void add_lock(struct rli_acquisition *acquisition, rl_lock *lock)
{
    struct rli_limits *limits = rli_lock_limits(lock);

    rli_hold_add(&state_of(acquisition->client)->owners, acquisition->hold, lock);
    attach(acquisition->alias, acquisition->hold);
    if (acquisition->on_event)
        (void)listen_to(acquisition->client, acquisition->hold); /* The lock is kept already, so this cannot fail. */
    if (limits && !lock->kept)                                   /* The room is for the on_event of a later re-entry. */
        limits->hold_until = limits->touch_within = RLI_NEVER;
}

static int acquisition_end(struct rli_acquisition *acquisition, int status, rl_report *report, rl_lock **lock)
{
    if (acquisition->is_local && !status)
        status = acquisition->status ? acquisition->status : status_of_reentry(acquisition->client, acquisition->hold->lock);
    if (!acquisition->is_local && !status)
        add_lock(acquisition, *lock);
    *lock = status ? NULL : acquisition->alias;
    if (*lock) {
        data_of(*lock)->on_event = acquisition->on_event;
        data_of(*lock)->event_data = acquisition->event_data;
        data_of(*lock)->may_touch = acquisition->may_touch;
        acquisition->alias = NULL;
        acquisition->hold = NULL;
    } else if (acquisition->is_local && acquisition->alias) {
        undo_reentry(acquisition);
    }
    explain(acquisition, status, report);
    if (acquisition->wait)
        end_wait(acquisition, status, report);
    acquisition_free(acquisition);
    return status;
}

const struct rli_owner_calls rli_nested = {
    .begin = acquisition_begin,
    .watch = acquisition_watch,
    .take_cycle = owner_take_cycle,
    .end = acquisition_end,
    .is_shared = alias_is_shared,
    .may_touch = alias_may_touch,
    .prepare_extend = alias_prepare_extend,
    .extension = alias_extension,
    .end_alias_if_last = alias_end_if_last,
    .end_alias = alias_end,
};
