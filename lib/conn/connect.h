/* SPDX-License-Identifier: MIT */
/* connect.h - opening and closing the connection of a node. */
#ifndef RLI_CONNECT_H
#define RLI_CONNECT_H

#include "conn/dialer.h"
#include "conn/subscription.h"

/* Changes the node's state. The states and their order are described in connect.c. */
void rli_node_enter(struct rli_node *node, enum rli_node_state state);

void rli_node_connect(struct rli_node *node, rli_instant now); /* the node must be RLI_NODE_OFF */
void rli_node_call(struct rli_node *node, rli_instant now);    /* connects, unless connected or backing off */
bool rli_node_is_awaited(const struct rli_node *node);         /* do requests wait for a connection attempt, or for a poll? */

/* When to reconnect after the peer closed the connection, if locks are being renewed (R4); or RLI_NEVER. */
rli_instant rli_node_reconnect_at(const struct rli_node *node);
void rli_node_reconnect(struct rli_node *node, rli_instant now); /* if that time has come */

/* The step at which the node's connection, or its attempt at one, stands now. */
enum rli_connection_step rli_node_step(const struct rli_node *node);

/* ---- Events from the driver ------------------------------------------------------------------ */

void rli_node_resolved(struct rli_node *node, const struct rli_address *addresses, uint32_t count, const char *error,
                       rli_instant now);
void rli_node_securing(struct rli_node *node, rli_instant now); /* the TLS handshake begins */
void rli_node_connected(struct rli_node *node, rli_instant now);
void rli_node_failed(struct rli_node *node, int sys_errno, rli_instant now);
/* The connect callback has connected to `peer`, which may be empty. False: that is not allowed, and the attempt has failed. */
bool rli_node_dialed(struct rli_node *node, const struct rli_address *peer, rli_instant now);
void rli_node_dial_failed(struct rli_node *node, int sys_errno, const char *words,
                          rli_instant now); /* words: NULL if the callback returned that errno */
void rli_node_ended(struct rli_node *node, int sys_errno, rli_instant now);
/* Restarts the attempt at the same address, within the same deadline. False: too late. */
bool rli_node_connect_again(struct rli_node *node, rli_instant now);
/* TLS has failed. denied: the server rejected the client certificate. */
void rli_node_insecure(struct rli_node *node, const char *words, bool denied, rli_instant now);
/* The driver did not run for a while. Each step of connecting gets that time back once (S11.1). */
void rli_node_resumed(struct rli_node *node, rli_instant now);

/* ---- Events from node.c ---------------------------------------------------------------------- */

void rli_node_tell(struct rli_node *node, bool up, rli_instant now); /* logs a change of reachability */
void rli_node_greet_again(struct rli_node *node, rli_instant now);
bool rli_node_greet_without_hello(struct rli_node *node, int sys_errno, rli_instant now);
void rli_node_give_up_connecting(struct rli_node *node, rli_instant now);
void rli_node_give_up_silent(struct rli_node *node, rli_instant now);
void rli_node_give_up_garbled(struct rli_node *node, const char *words, rli_instant now);
/* Ends a ready connection through no fault of its server, so that the next request makes a new handshake. */
void rli_node_reopen(struct rli_node *node, rli_instant now);
/* Gives the connection up without waiting for its replies. Requests that may be sent again are left in `waiting`. */
void rli_node_abandon(struct rli_node *node, rli_instant now);
void rli_node_drained(struct rli_node *node, rli_instant now);
void rli_node_lose_owed(struct rli_node *node, bool died, int outcome, int sys_errno, const char *words, rli_instant now);
void rli_node_notice_misplaced(struct rli_node *node, const struct rli_reply *reply, rli_instant now);
/* Closes a ready connection that owes nothing. The next one resolves the name again, and begins with another address. */
void rli_node_move_on(struct rli_node *node);
/* Ends a connection that is no longer wanted: once it is idle, or at its deadline if it has one. */
void rli_node_leave_misplaced(struct rli_node *node, rli_instant now);

#endif
