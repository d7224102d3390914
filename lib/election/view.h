/* SPDX-License-Identifier: MIT */
/* view.h - who leads, as far as the nodes tell (semantics S10.11).
 *
 * The leader is whoever's token sits on a quorum of lock keys. What it has proclaimed is a record beside the lock, "<id> <term> <seq> <value>",
 * written by a quorum at its own pace: so the latest on any node that answered counts, if it is the leader's. Pure. */
#ifndef RLI_VIEW_H
#define RLI_VIEW_H

#include "core/query.h"
#include "redlatch_election.h"

struct rli_record {
    uint64_t id; /* whose it is: the first 64 bits of the SHA-1 digest of the token; 0 = there is none */
    int64_t term, seq;
    bool inherited; /* the value is an earlier leader's, kept for the next one: written as seq 0, and counted as 1 */
    uint32_t length;
    char value[RL_MAX_LEADER_VALUE];
};

struct rli_view {
    uint64_t holder[RL_MAX_NODES];     /* by node; 0 = nobody, or no answer */
    rli_instant free_at[RL_MAX_NODES]; /* when its key surely still lives; RLI_GONE where none is known */
    uint32_t vacant;                   /* nodes on which nobody holds the lock */
    uint32_t voteless;                 /* nodes that show a holder, but may have missed another (R11) */
    uint64_t leader;                   /* on a quorum of nodes; 0 = not known */
    char label[RL_MAX_LABEL + 1];      /* of the leader */
    struct rli_record record;          /* the latest, whoever wrote it */
};

void rli_view_clear(struct rli_view *view);

/* What a node says of the lock; false: that is no answer of ours. */
bool rli_view_add(struct rli_view *view, const struct rli_terms *terms, uint32_t node, const struct rli_answer *answer);

/* RL_OK: there is a leader. RL_BUSY: there is none, whatever the nodes in `silent` would say. Else RLI_UNDECIDED. */
int rli_view_verdict(const struct rli_view *view, const struct rli_terms *terms, uint32_t silent);

/* Makes an RLI_LEADER query fill the view, which is cleared, and end with its verdict. */
void rli_view_attach(struct rli_view *view, struct rli_query *query);

/* Until then nobody else can have a quorum, unless the leader gives it back. */
rli_instant rli_view_stable_until(const struct rli_view *view, const struct rli_terms *terms);

/* The record, if it is the leader's. */
const struct rli_record *rli_view_record(const struct rli_view *view);

/* For the caller: value (of the record, if it is not NULL) and label are copied into a buffer of RL_LEADER_BUFFER bytes. */
void rli_view_tell(const struct rli_view *view, const struct rli_record *record, rli_span stable, char *buffer, rl_leader *ret);

/* ... of the leader that is seen. */
void rli_view_report(const struct rli_view *view, const struct rli_terms *terms, rli_instant now, char *buffer, rl_leader *ret);

/* Is the first later than the second? */
bool rli_record_is_later(const struct rli_record *record, int64_t term, int64_t seq);

#endif
