/* SPDX-License-Identifier: MIT */
/* sidekey.h - the keys that stand beside a lock's key, or beside data: their names, and the names that are kept for them.
 *
 * K is the whole key, prefix and name. What stands beside it is `{K}:what` if K has no brace, which puts it into K's hash slot. Else it is
 * prefix + `redlatch-what:` + name: its slot is K's by the hash tag of K, if that lies within the prefix or within the name. (A brace
 * without a tag leaves the two in different slots, which matters to Redis Cluster only.)
 *
 * No lock can have such a key, since some names are refused: `redlatch-trust` and `redlatch-WORD:...`, where WORD is lowercase letters;
 * and, where the prefix is empty, those of the first form. With another prefix they cannot meet it: K begins with the prefix, which then has no brace either. No two keys share
 * one that stands beside them: the first form is read back from its last brace, the second from its colon, and they do not
 * begin alike. Data has a key as of an empty prefix. Pure. */
#ifndef RLI_SIDEKEY_H
#define RLI_SIDEKEY_H

#include <stdbool.h>
#include <stddef.h>

enum rli_side {
    RLI_SIDE_FENCE,  /* a lock's counter */
    RLI_SIDE_FENCED, /* beside data: the highest fencing token that was shown, and its holder */
    RLI_SIDE_QUEUE,  /* a lock's waiters */
    RLI_SIDE_LEADER, /* kept for later: who leads */
    RLI_SIDES
};

/* The length of the key that stands beside one of key_len bytes, of which the first prefix_len are the prefix. */
size_t rli_side_key_len(enum rli_side side, const char *key, size_t key_len);
size_t rli_side_key_write(char *to, enum rli_side side, const char *key, size_t key_len, size_t prefix_len); /* returns it, too */

/* Version 0.1 named the fence counter and the store record of a key with a brace differently: `K:what` if K has a `}`, else
 * `{K}:what`. Scripts read such a legacy key, but never store a value there. It is not a reserved name, so
 * they ignore it if it holds anything else. Any key can be written; `to` may be NULL, and the length is returned. */
bool rli_has_legacy_side_key(const char *key, size_t key_len);
size_t rli_legacy_side_key_write(char *to, enum rli_side side, const char *key, size_t key_len);
bool rli_may_be_legacy_counter(const char *key, size_t key_len); /* by its name alone */

/* May no lock (or data: without a prefix) have that name? */
bool rli_name_is_kept(const char *name, size_t name_len, bool with_prefix);

#endif
