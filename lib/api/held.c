/* SPDX-License-Identifier: MIT */
/* held.c - see held.h. */
#include "api/held.h"

#include "os/port.h"
#include "os/thread_id.h"

/* One name of a lock on several. The entries of a lock are one allocation, which lock->held_names points to. */
struct rli_held_name {
    struct rli_hash_entry entry;
    const rl_lock *lock;
    uint32_t hash;
};

static const rl_lock *lock_at(const struct rli_hash_entry *entry)
{
    return (const void *)((const char *)entry - offsetof(rl_lock, held));
}

static const struct rli_held_name *name_at(const struct rli_hash_entry *entry)
{
    return (const struct rli_held_name *)entry;
}

static uint32_t hash_of_lock(const struct rli_hash_entry *entry)
{
    return rli_hash_bytes(rli_lock_key(lock_at(entry)), lock_at(entry)->key_len);
}

static uint32_t hash_of_name(const struct rli_hash_entry *entry)
{
    return name_at(entry)->hash;
}

RLI_COLD static void add_several(struct rli_held *held, rl_lock *lock)
{
    const char *keys = rli_lock_key(lock), *at = keys + 1;
    uint32_t count = rli_keys_count(keys);

    lock->held_names = rli_calloc(count * sizeof *lock->held_names);
    for (uint32_t i = 0; lock->held_names && i < count; i++) {
        struct rli_name key = rli_keys_next(&at);
        lock->held_names[i] = (struct rli_held_name){.lock = lock, .hash = rli_hash_bytes(key.text, key.length)};
        rli_hash_add(&held->several, &lock->held_names[i].entry, hash_of_name);
    }
}

RLI_COLD static void remove_several(struct rli_held *held, rl_lock *lock)
{
    for (uint32_t i = 0; lock->held_names && i < rli_keys_count(rli_lock_key(lock)); i++)
        rli_hash_remove(&held->several, &lock->held_names[i].entry);
    rli_free(lock->held_names);
    lock->held_names = NULL;
}

void rli_held_add(struct rli_held *held, rl_lock *lock)
{
    lock->taker = (uint32_t)rli_thread_id();
    if (rli_lock_type(lock)->several_names)
        add_several(held, lock);
    else
        rli_hash_add(&held->single, &lock->held, hash_of_lock);
}

void rli_held_remove(struct rli_held *held, rl_lock *lock)
{
    if (rli_lock_type(lock)->several_names)
        remove_several(held, lock);
    else
        rli_hash_remove(&held->single, &lock->held);
}

static bool holds(const rl_lock *lock, const char *key, size_t key_len, rli_instant now)
{
    return rli_lock_is_on(lock, key, key_len) && rli_lock_valid_until(lock) > now;
}

bool rli_held_by_this_thread(const rl_lock *lock)
{
    return lock && lock->taker == (uint32_t)rli_thread_id();
}

const rl_lock *rli_held_contains(const struct rli_held *held, const char *key, size_t key_len, rli_instant now,
                                 size_t *ret_compared)
{
    uint32_t hash = rli_hash_bytes(key, key_len);
    const struct rli_hash_entry *entry;
    const rl_lock *found = NULL;

    *ret_compared = 0;
    for (entry = rli_hash_chain(&held->single, hash); entry && !rli_held_by_this_thread(found);
         entry = entry->next, ++*ret_compared)
        found = holds(lock_at(entry), key, key_len, now) ? lock_at(entry) : found;
    for (entry = rli_hash_chain(&held->several, hash); entry && !rli_held_by_this_thread(found);
         entry = entry->next, ++*ret_compared)
        found = holds(name_at(entry)->lock, key, key_len, now) ? name_at(entry)->lock : found;
    return found;
}

void rli_held_free(struct rli_held *held)
{
    rli_hash_free(&held->single);
    rli_hash_free(&held->several);
}
