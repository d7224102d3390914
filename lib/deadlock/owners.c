/* SPDX-License-Identifier: MIT */
/* owners.c - one hash table of a client's owners and of the names that each holds, and the rules of re-entry. */
#include "deadlock/owners.h"

#include "env/options.h"
#include "os/port.h"

static const struct rli_owner_entry *entry_at(const struct rli_hash_entry *chain)
{
    return (const struct rli_owner_entry *)chain;
}

static uint32_t hash_of_entry(const struct rli_hash_entry *chain)
{
    return entry_at(chain)->hash;
}

/* ---- Owners and their locks ------------------------------------------------------------------ */

/* A pthread_t may be reused, and the next thread would then re-enter a lock that the last one has left behind. */
static uint64_t thread_number(void)
{
    static _Atomic uint64_t last;
    static _Thread_local uint64_t number;

    if (!number)
        number = atomic_fetch_add(&last, 1) + 1;
    return number;
}

struct rli_owner *rli_owner_get(struct rli_hash_table *owners, uint64_t id)
{
    bool is_thread = id == RL_OWNER_THREAD;

    if (is_thread)
        id = thread_number();
    uint32_t hash = (uint32_t)((id ^ id >> 32) * UINT64_C(0x9e3779b97f4a7c15) >> 32);

    for (const struct rli_owner_entry *entry = entry_at(rli_hash_chain(owners, hash)); entry; entry = entry_at(entry->chain.next))
        if (entry->owner->id == id && entry->owner->is_thread == is_thread)
            return entry->owner;
    struct rli_owner *owner = rli_calloc(sizeof *owner);
    if (!owner)
        return NULL;
    *owner = (struct rli_owner){.entry = {.owner = owner, .hash = hash}, .id = id, .is_thread = is_thread};
    rli_hash_add(owners, &owner->entry.chain, hash_of_entry);
    return owner;
}

void rli_owner_free_if_unused(struct rli_hash_table *owners, struct rli_owner *owner)
{
    if (owner->holds || owner->acquisition)
        return;
    rli_hash_remove(owners, &owner->entry.chain);
    rli_free(owner);
}

static uint32_t hash_of(const struct rli_owner *owner, struct rli_name key)
{
    return owner->entry.hash ^ rli_hash_bytes(key.text, key.length);
}

struct rli_hold *rli_hold_new(struct rli_owner *owner, uint32_t count)
{
    struct rli_hold *hold = rli_calloc(sizeof *hold + count * sizeof *hold->names);

    if (!hold)
        return NULL;
    hold->owner = owner;
    hold->count = count;
    return hold;
}

void rli_hold_add(struct rli_hash_table *owners, struct rli_hold *hold, rl_lock *lock)
{
    struct rli_owner *owner = hold->owner;

    hold->lock = lock;
    hold->next = owner->holds;
    hold->link = &owner->holds;
    if (hold->next)
        hold->next->link = &hold->next;
    owner->holds = hold;
    for (uint32_t i = 0; i < hold->count; i++) {
        hold->names[i] = (struct rli_owner_entry){.owner = owner, .hold = hold, .hash = hash_of(owner, rli_lock_key_at(lock, i))};
        rli_hash_add(owners, &hold->names[i].chain, hash_of_entry);
    }
}

void rli_hold_free(struct rli_hash_table *owners, struct rli_hold *hold)
{
    if (hold->link) {
        for (uint32_t i = 0; i < hold->count; i++)
            rli_hash_remove(owners, &hold->names[i].chain);
        *hold->link = hold->next;
        if (hold->next)
            hold->next->link = hold->link;
    }
    rli_free(hold);
}

/* ---- Re-entry -------------------------------------------------------------------------------- */

/* Returns the owner's lock on that name which the request would re-enter or wait for. Its own permits are in a request's way only if
 * they are all that the request could get; one that is lost keeps nobody out. */
static struct rli_hold *find_hold(struct rli_hash_table *owners, struct rli_engine *engine, const struct rli_owner *owner,
                                  const rl_request *request, struct rli_name name)
{
    const struct rli_env *env = engine->env;
    char key[RL_MAX_PREFIX + RL_MAX_NAME];
    size_t key_len = env->prefix_len + name.length;
    uint32_t own_permits = 0;

    memcpy(key, env->prefix, env->prefix_len);
    memcpy(key + env->prefix_len, name.text, name.length);
    uint32_t hash = hash_of(owner, (struct rli_name){key, key_len});

    for (const struct rli_owner_entry *entry = entry_at(rli_hash_chain(owners, hash)); entry; entry = entry_at(entry->chain.next)) {
        rl_lock *lock = entry->hold ? entry->hold->lock : NULL;
        if (!lock || entry->hash != hash || entry->owner != owner || !rli_lock_is_on(lock, key, key_len))
            continue;
        int permit = rl_lock_permit(lock);
        if (!rli_lock_type(lock)->shares || !(request->shared | request->permits) || (request->shared && permit < 0))
            return entry->hold;
        if (permit >= 0 && (uint32_t)permit < request->permits && !rli_keep_is_over(&engine->keep, lock, rli_now()) &&
            ++own_permits == request->permits)
            return entry->hold;
    }
    return NULL;
}

static bool covers(const rl_lock *lock, const rl_request *request)
{
    return !request->permits && (!rli_lock_type(lock)->shares || (request->shared && rli_lock_is_reader(lock)));
}

static int fault_of_reentry(const rl_lock *lock, const rl_request *request)
{
    enum rli_fence fence = rli_request_fence(request, lock->env->fence);

    if (fence && fence != lock->mode)
        return RL_FAULT_REENTRY_FENCE;
    return request->renew && !lock->renewing ? RL_FAULT_REENTRY_RENEW : RL_FAULT_NONE;
}

struct rli_verdict rli_owner_judge(struct rli_hash_table *owners, struct rli_engine *engine, const struct rli_owner *owner,
                                   const rl_request *request, const struct rli_name *names, uint32_t count)
{
    struct rli_hold *first = NULL;
    uint32_t covered = 0;

    for (uint32_t i = 0; owner->holds && i < count; i++) {
        struct rli_hold *hold = find_hold(owners, engine, owner, request, names[i]);
        if (!hold)
            continue;
        if (rli_keep_is_over(&engine->keep, hold->lock, rli_now()))
            return (struct rli_verdict){.status = RL_LOST, .hold = hold};
        if (!covers(hold->lock, request))
            return (struct rli_verdict){.status = RL_E_DEADLOCK, .hold = hold};
        first = first ? first : hold;
        covered += hold == first;
    }
    int fault = !first ? RL_FAULT_NONE : covered < count ? RL_FAULT_REENTRY_NAMES : fault_of_reentry(first->lock, request);

    return (struct rli_verdict){.status = fault ? RL_E_INVALID : RL_OK, .fault = fault, .hold = first};
}
