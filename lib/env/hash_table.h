/* SPDX-License-Identifier: MIT */
/* hash_table.h - a chained hash table whose entries are embedded in what they stand for, so adding one never fails.
 *
 * The table knows no keys: a caller walks the chain of a hash, and compares. Several entries may have the same key. A table and its
 * entries must not move. */
#ifndef RLI_HASH_TABLE_H
#define RLI_HASH_TABLE_H

#include <stddef.h>
#include <stdint.h>

enum { RLI_FIRST_BUCKETS = 16 };

struct rli_hash_entry {
    struct rli_hash_entry **link; /* what points to it */
    struct rli_hash_entry *next;
};

struct rli_hash_table {              /* all 0: empty */
    struct rli_hash_entry **buckets; /* NULL: `first` is in use, so that a small table allocates nothing */
    size_t size, count;
    struct rli_hash_entry *first[RLI_FIRST_BUCKETS];
};

/* An entry has no room for its hash, which the table needs again when it grows. */
typedef uint32_t rli_entry_hash(const struct rli_hash_entry *entry);

uint32_t rli_hash_bytes(const char *bytes, size_t length);

/* All entries of a table need the same `hash_of`. Without memory, the table stays smaller. */
void rli_hash_add(struct rli_hash_table *table, struct rli_hash_entry *entry, rli_entry_hash *hash_of);
void rli_hash_remove(struct rli_hash_table *table, const struct rli_hash_entry *entry);

/* Returns the start of the chain that has all entries with that hash, or NULL. */
struct rli_hash_entry *rli_hash_chain(const struct rli_hash_table *table, uint32_t hash);

/* No entry may be left. The table can be used again. */
void rli_hash_free(struct rli_hash_table *table);

#endif
