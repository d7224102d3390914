/* SPDX-License-Identifier: MIT */
/* dialer.h - where a node connects next, and when. connect.c makes the attempts. Only this module writes `node->dialer`. */
#ifndef RLI_DIALER_H
#define RLI_DIALER_H

#include "conn/node_state.h"

/* ---- Addresses ------------------------------------------------------------------------------- */

/* Takes the address from the URL. Returns false if its name has to be looked up first, and the second call takes the result. */
bool rli_dialer_find_address(struct rli_node *node);
void rli_dialer_set_addresses(struct rli_node *node, const struct rli_address *addresses, uint32_t count);
/* Chooses the first address of an attempt. Returns false if T8 allows none. */
bool rli_dialer_choose_address(struct rli_node *node);
/* The connect callback has chosen this address. Returns whether T8 allows it. */
bool rli_dialer_note_peer(struct rli_node *node, const struct rli_address *peer);
void rli_dialer_next_address(struct rli_node *node); /* The present one has failed. */
/* The server at the present address answers, but is of no use. So the next attempt begins with another. */
void rli_dialer_avoid_address(struct rli_node *node);

static inline bool rli_dialer_has_another_address(const struct rli_node *node)
{
    return node->dialer.addresses_tried + 1 < node->dialer.address_count;
}

/* Later attempts begin with the present address, until the second call. */
static inline void rli_dialer_address_worked(struct rli_node *node)
{
    node->dialer.worked = node->dialer.addresses[node->dialer.address];
}

static inline void rli_dialer_forget_address(struct rli_node *node)
{
    node->dialer.worked.size = 0;
}

/* ---- Back-off -------------------------------------------------------------------------------- */

void rli_dialer_back_off(struct rli_node *node, rli_instant now); /* Starts a pause, which is longer than the last. */
void rli_dialer_note_silence(struct rli_node *node);              /* The node counts as failed, but does not pause. */
/* Even a needed node makes only so many attempts. One that repeats a handshake passes RLI_GONE, and adds to the last. */
void rli_dialer_count_attempt(struct rli_node *node, rli_instant begun);
rli_instant rli_dialer_next_attempt_at(const struct rli_node *node);

/* The end of the back-off. It is shorter for a node that is `needed` for a quorum. */
rli_instant rli_node_backs_off(const struct rli_node *node, bool needed);
rli_instant rli_node_backs_off_until(const struct rli_node *node);
bool rli_node_backing_off(const struct rli_node *node, rli_instant now);

/* The server has answered, though perhaps late. The node still counts as failed. */
static inline void rli_dialer_end_pause(struct rli_node *node)
{
    node->dialer.backoff_until = RLI_GONE;
}

/* The server has answered in time, or the cause of its last failure may be gone. */
static inline void rli_node_end_backoff(struct rli_node *node)
{
    node->dialer.backoff = 0;
    rli_dialer_end_pause(node);
}

/* This is for a node without a server, which fails and recovers with its topology's polls. */
static inline void rli_dialer_set_backoff(struct rli_node *node, rli_span backoff)
{
    node->dialer.backoff = backoff;
}

#endif
