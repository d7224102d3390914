/* SPDX-License-Identifier: MIT */
/* hash_table.c - see hash_table.h. The number of buckets is a power of two, and never shrinks. */
#include "env/hash_table.h"

#include "os/hot.h"
#include "os/port.h"

#include <assert.h>

enum { ENTRIES_PER_BUCKET = 2 };

uint32_t rli_hash_bytes(const char *bytes, size_t length)
{
    uint32_t hash = 2166136261; /* FNV-1a */

    for (size_t i = 0; i < length; i++)
        hash = (hash ^ (unsigned char)bytes[i]) * 16777619;
    return hash;
}

static size_t size_of(const struct rli_hash_table *table)
{
    return table->buckets ? table->size : RLI_FIRST_BUCKETS;
}

static struct rli_hash_entry **bucket_of(struct rli_hash_table *table, uint32_t hash)
{
    return (table->buckets ? table->buckets : table->first) + (hash & (size_of(table) - 1));
}

static void push(struct rli_hash_entry **head, struct rli_hash_entry *entry)
{
    *entry = (struct rli_hash_entry){.link = head, .next = *head};
    if (*head)
        (*head)->link = &entry->next;
    *head = entry;
}

RLI_COLD static void grow(struct rli_hash_table *table, rli_entry_hash *hash_of)
{
    size_t size = size_of(table);
    struct rli_hash_entry **old = bucket_of(table, 0), **larger = rli_calloc(2 * size * sizeof(struct rli_hash_entry *));

    if (!larger)
        return;
    table->buckets = larger;
    table->size = 2 * size;
    for (size_t i = 0; i < size; i++)
        for (struct rli_hash_entry *entry = old[i], *next; entry; entry = next) {
            next = entry->next;
            push(bucket_of(table, hash_of(entry)), entry);
        }
    if (old != table->first)
        rli_free(old);
}

void rli_hash_add(struct rli_hash_table *table, struct rli_hash_entry *entry, rli_entry_hash *hash_of)
{
    if (table->count++ >= ENTRIES_PER_BUCKET * size_of(table))
        grow(table, hash_of);
    push(bucket_of(table, hash_of(entry)), entry);
}

void rli_hash_remove(struct rli_hash_table *table, const struct rli_hash_entry *entry)
{
    *entry->link = entry->next;
    if (entry->next)
        entry->next->link = entry->link;
    table->count--;
}

struct rli_hash_entry *rli_hash_chain(const struct rli_hash_table *table, uint32_t hash)
{
    return (table->buckets ? table->buckets : table->first)[hash & (size_of(table) - 1)];
}

void rli_hash_free(struct rli_hash_table *table)
{
    assert(table->count == 0);
    if (!table->buckets)
        return;
    rli_free(table->buckets);
    *table = (struct rli_hash_table){0};
}
