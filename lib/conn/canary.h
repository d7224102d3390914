/* SPDX-License-Identifier: MIT */
/* canary.h - detects that a server has lost data, and keeps its grace period (R1 to R11). */
#ifndef RLI_CANARY_H
#define RLI_CANARY_H

#include "conn/pipeline.h"

/* ---- Verdicts. `life` is how long the lock in question lives. --------------------------------- */

/* Do the node's grants need a check? Where the canary cannot be read, AUTO works as ALL (D14),
 * except on a primary that a poll has named. */
bool rli_node_is_watched(const struct rli_node *node);
/* Must the node not be asked, because it may have forgotten live locks? Then *ret is its vote. */
bool rli_node_distrusts(const struct rli_node *node, rli_span life, rli_instant now, struct rli_answer *ret);
/* May the server have forgotten such a lock, or is nothing known of its memory? */
bool rli_node_doubts(const struct rli_node *node, rli_span life, rli_instant now);
/* If the lock's key is missing, has a grace period kept all other clients out (R1)? */
bool rli_node_shields(const struct rli_node *node, rli_span life, rli_instant now);
/* Does such a request wait until the canary was read again, instead of being sent or refused? */
bool rli_node_defers(const struct rli_node *node, enum rli_intent intent, rli_span life, rli_instant now);
/* Does `proof`, read by the script that granted a lock asked for at `asked`, show that nothing was lost? */
bool rli_node_proves(struct rli_node *node, const struct rli_proof *proof, rli_instant asked, rli_span life);
/* How long the grace period has run: at least 1 ms, or 0 if no lock has to wait for it. */
rli_span rli_node_grace_elapsed(const struct rli_node *node, rli_instant now);

/* Was the last data loss one of a running server, such as a flush or an eviction? This only explains a grace period. */
bool rli_node_canary_vanished(const struct rli_node *node);

/* Are both connected to one database of one server? A restored copy has the same canary, and another database the same run id. */
bool rli_node_is_same_server(const struct rli_node *a, const struct rli_node *b);

/* T4: for how long after `at` a new primary's replies do not count yet. 0: they do; RLI_NEVER: it has no canary. */
rli_span rli_node_settles_in(const struct rli_node *node, rli_instant at);

/* May another client have been granted locks since the last data loss (R1)? */
static inline bool rli_node_is_exposed(const struct rli_node *node)
{
    return node->trust.exposed;
}

/* The reply to a reclaim was lost. If the next canary shows that another client may have had the
 * lock, keys found on this server do not count (R1). */
static inline void rli_node_lost_reclaim(struct rli_node *node)
{
    node->trust.reclaim_unproved = true;
}

static inline bool rli_node_disowns_keys(const struct rli_node *node)
{
    return node->trust.reclaim_unproved && node->trust.exposed;
}

/* Has the server never had a canary, with no acquisition to decide yet whether it is new (R3)? */
static inline bool rli_node_is_unmarked(const struct rli_node *node)
{
    return node->trust.unmarked;
}

/* Does the server deny us the canary or its clock? */
static inline bool rli_node_is_blind(const struct rli_node *node)
{
    return node->trust.blind;
}

/* A lock that lives so long is requested or extended: steps of the clock are measured by it (R6). */
static inline void rli_node_note_life(struct rli_node *node, rli_span life)
{
    node->trust.life = life;
}

/* Notes for an operator, or "": on data loss detection, and on the grace period alone (R11). */
enum { RLI_MEMORY_TEXT = 160 };
const char *rli_node_memory(const struct rli_node *node, char text[RLI_MEMORY_TEXT], rli_instant now);
const char *rli_node_grace_text(const struct rli_node *node, char text[RLI_MEMORY_TEXT], rli_instant now);

/* ---- Reading and writing the canary ---------------------------------------------------------- */

/* Judges the handshake's replies. False: the canary is not settled yet, and the handshake goes on. */
bool rli_node_recognizes(struct rli_node *node, rli_instant now);
bool rli_node_may_enrol(const struct rli_node *node); /* ready, and no write of the canary is under way */
/* For a server without a canary: marks it as new (R3), or records a data loss. The second returns
 * true if nothing may be written, so that the waiting requests can go on at once. */
void rli_node_enrol_new(struct rli_node *node, rli_instant now);
bool rli_node_enrol_bare(struct rli_node *node, rli_instant now);
void rli_node_enrolled(struct rli_node *node, const struct rli_reply *reply, rli_instant now);
/* Revokes the canary's mark or adds its missing ids, if that is due and the connection may write. */
void rli_node_amend(struct rli_node *node, rli_instant now);
/* Builds the command that declares that no held lock was lost, and takes its reply. */
void rli_node_vouch(const struct rli_node *node, struct rli_command *ret);
void rli_node_vouched(struct rli_node *node, const struct rli_reply *reply);

void rli_node_want_proof(struct rli_node *node); /* the next flush ends with a check (barrier.h) */
/* Reads the canary again after a refusal: someone may have vouched, or granted us access. */
void rli_node_look_again(struct rli_node *node, enum rli_intent intent);
/* Reads the canary ahead of a query, whose answer is then judged by it. Writes nothing (R3). */
void rli_node_look_first(struct rli_node *node, rli_instant now);
/* Is it time to try again to read a canary that was denied to us? True starts the next interval. */
bool rli_node_retries_canary(struct rli_node *node, rli_instant now);
/* Takes the reply to GET. True: earlier grants count. *ret_outdated: the server has another canary. */
bool rli_node_check_canary(struct rli_node *node, const struct rli_request *check, const struct rli_reply *reply,
                           bool *ret_outdated, rli_instant now);
void rli_node_read_clock(struct rli_node *node, const struct rli_request *request, const struct rli_reply *reply);

/* ---- Primaries that a poll has named --------------------------------------------------------- */

/* T3: the canary is to be written once a poll that started at this time or later names the server. RLI_NEVER: it is not. */
rli_instant rli_node_awaits_poll_since(const struct rli_node *node);
void rli_node_write_canary(struct rli_node *node, rli_instant now);
/* The text of node->canary_key has changed. A canary that was read within the last second is copied to the new key (T11). */
void rli_node_canary_moved(struct rli_node *node, rli_instant now);
/* Another shard was wrongly marked new, so this one's mark, if it has one, is revoked as well (R2). The caller connects it. */
void rli_node_distrust_mark(struct rli_node *node, rli_instant now);
/* A run id that two shards share names the service rather than a server, so neither is trusted by it (T5). */
void rli_node_compare_run_ids(struct rli_node *node, struct rli_node *other);
/* A new node takes the place of another: a canary other than the predecessor's then shows a data loss (R1, R2). */
void rli_node_succeed(struct rli_node *node, const struct rli_node *predecessor);

static inline void rli_node_forget_canary_reading(struct rli_node *node)
{
    node->conn.canary_read_ms = 0;
}

/* ---- Replication id -------------------------------------------------------------------------- */

bool rli_node_has_rested(const struct rli_node *node, rli_instant now); /* is it time to ask for the id? */
/* Returns the section of INFO with that id. Where the server shows none, its run id stands in. */
enum rli_question rli_node_lineage_question(const struct rli_node *node);
void rli_node_read_lineage(struct rli_node *node, const struct rli_reply *reply, rli_instant now);
/* The server has executed this write, so it was no replica at the time. */
void rli_node_has_written(struct rli_node *node, const struct rli_request *request, rli_instant now);
/* Is the server known to have had its own data when it executed the request? */
bool rli_node_had_its_data(const struct rli_node *node, const struct rli_request *request, rli_instant now);

#endif
