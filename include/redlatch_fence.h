/* SPDX-License-Identifier: MIT */
/* redlatch_fence.h - fencing tokens, and writes to Redis that check them.
 *
 * This header is part of redlatch.h, whose general rules hold here as well. */
#include "redlatch.h"

#ifndef REDLATCH_FENCE_H
#define REDLATCH_FENCE_H

#ifdef __cplusplus
extern "C" {
#endif

#define RL_MAX_FENCE INT64_C(9007199254740992) /* 2^53; fencing tokens are smaller */
enum { RL_MAX_VALUE = 1048576 };               /* the most bytes of a value of rl_fenced_set */

/* Gives the lock's fencing token. That lets your storage refuse the late write of a holder that was
 * paused beyond its lease (M. Kleppmann, "How to do distributed locking", 2016).
 *
 * A writer presents the token before its first read, and with every write. In the same atomic step,
 * the storage must refuse 0, a lower token than it has seen, and an equal one from another holder.
 * docs/fencing.md has recipes.
 *
 * If all clients use the same enum rl_fence, a later holder has a higher token. After a data loss,
 * that needs the servers' clocks to be over a second past the last token, read as microseconds.
 * Readers or holders of permits that overlap may have the same token (see rl_lock_permit).
 *
 * On several servers, the first fenced lock of a new name takes two round trips, in both editions,
 * since each server starts the name's counter from its own clock.
 *
 * Returns the token, which is positive, less than RL_MAX_FENCE, and the same for the life of the
 * lock. The result is 0 if no token was asked for, and for NULL. */
RL_API int64_t rl_lock_fence(const rl_lock *lock);

/* ---- The designated server ----------------------------------------------------------------------
 * Under RL_FENCE_NODE, the first full client to acquire a lock records its fence_node in the key
 * redlatch-designated:fence under its prefix. That may be a single `redlatch run --fence-node`, and
 * costs two round trips, once. The record lasts for a day, and full clients that agree with it
 * renew it as they acquire locks. rl_client_check and `redlatch doctor` write a missing record for
 * a few seconds, so give them the same fence_node too.
 *
 * A client that disagrees with the record takes a token from each server, uses the highest, and
 * raises all counters to it. It then needs every server to be up, and three round trips, or four
 * with the lite edition. Its rl_client_check returns RL_E_UNSUPPORTED.
 *
 * Clients that select different servers can still get falling tokens. Lite clients never write the
 * record, so nothing checks their choice against each other's, or the first full client's against
 * theirs. A lite client reads the record only on its own fence_node, which may have lost it, or
 * have been down when it was written. A full client whose ACL denies the record trusts its own
 * fence_node. If a full client has recorded the wrong server, designate the right one again, as
 * docs/fencing.md describes.
 *
 * While the designated server is down, held locks can still be extended, but an acquisition of a
 * free lock gives RL_E_NO_QUORUM. Such a failing attempt appears briefly as a holder, or as a
 * leader with term 0, so a rival can get RL_BUSY instead. Of rivals that all ask at once, at least
 * one gets the error. */

/* Checks a fencing token and writes a Redis key in one step. All writers of the key must use these
 * calls. For other stores, see docs/fencing.md.
 *
 * Show your token with rl_fenced_begin before your first read. Otherwise an older holder could
 * still write between that read and your first write. Then write with rl_fenced_set, which like SET
 * removes the key's expiry. A token is accepted if it is higher than all before, or equal and from
 * the same holder. Protect a key with one lock name only, since the tokens of different names are
 * not ordered.
 *
 * The highest token and its holder are recorded next to the data, in a hash without expiry. That is
 * {key}:fenced, or redlatch-fenced:key if the key has a brace.
 *
 * The record also numbers the holder's writes, so one that a proxy or the network delivers late
 * replaces no later one. A holder may use several stores and imported handles, but should write
 * each key through one store at a time. A call takes a second round trip if another store made its
 * last write of that key. So a nearer store that keeps writing can starve a distant one, with
 * RL_E_NO_QUORUM.
 *
 * A missing record may have been evicted. So the first call for a key needs to see a safe eviction
 * policy in INFO memory, which is noeviction or volatile-*. Later calls need no check. An allkeys-*
 * policy is refused under any trust. If only scripts may not call INFO, the client asks by itself,
 * unless it has the option proxy. That takes three round trips for each new key, and five for the
 * first.
 *
 * A policy that stays hidden is refused, unless the store has trust = all. Set that only for a
 * server that never evicts keys, and in a separate client, so that locks keep their protection. All
 * shards and replicas of a store need a safe policy. If a server has evicted records, make its
 * policy safe only when no former holder can still write, since it then takes the missing records
 * for new keys.
 *
 * A leader's term is a fencing token too, but an election has no handle. Make one with
 * rl_lock_import, from the election's name, a token of 32 zeros and the term. That works because
 * these calls do not check that the lock is held. Free it with rl_lock_free when the term ends.
 *
 * store: a client of the one server that has the data, which may be the lock's server. Its prefix
 *     is not used here.
 * key, key_len: whatever a lock's name may be under an empty prefix. It is borrowed for the call.
 * lock: a handle with a fencing token, of any client. Its lease may be over: the store decides.
 * value, value_len: any bytes, at most RL_MAX_VALUE. They are borrowed for the call.
 * report: (may be NULL) what the server answered.
 *
 * Returns
 *   RL_OK             The token was accepted, and any value written.
 *   RL_LOST           A newer holder has shown its token, so stop working. Nothing was written.
 *   RL_E_NO_QUORUM    The server failed, or did not answer in node_timeout_ms. The value may or may
 *                     not have been written. You may try again with the same lock and value.
 *   RL_E_AUTH         The server refused our login or commands.
 *   RL_E_UNSUPPORTED  The key has no record, and the server's maxmemory-policy is allkeys-* or
 *                     hidden. The key was not written.
 *   RL_E_INVALID      An argument is NULL or out of range, the key is reserved, the lock is a read
 *                     lock or has no fencing token, or the store has several URLs.
 *   RL_E_NO_MEMORY, RL_E_FORKED  See enum rl_status.
 *
 * Blocks for at most node_timeout_ms, or twice that after another store's write. Each round trip
 * for the eviction policy may take as long again. Threads may share the store, but not the lock. */
RL_API RL_CHECK int rl_fenced_begin(rl_client *store, const void *key, size_t key_len, const rl_lock *lock, rl_report *report);
RL_API RL_CHECK int rl_fenced_set(rl_client *store, const void *key, size_t key_len, const rl_lock *lock, const void *value,
                                  size_t value_len, rl_report *report);

#ifdef __cplusplus
}
#endif
#endif
