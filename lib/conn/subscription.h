/* SPDX-License-Identifier: MIT */
/* subscription.h - a node's subscription to its wake channel (channel.h). That needs RESP3, and so HELLO, which some peers do not
 * survive. Only this module writes `node->subscription`. */
#ifndef RLI_SUBSCRIPTION_H
#define RLI_SUBSCRIPTION_H

#include "conn/pipeline.h"

void rli_node_name_channel(struct rli_node *node); /* for a new connection */
/* The channel on which waiters are woken. NULL: not connected, no RESP3, or SUBSCRIBE was refused. */
const char *rli_node_channel(const struct rli_node *node);
/* Subscribes to that channel, once per connection; false if that is impossible. A request that
 * `listens` is preceded by this in the same write, so that no message is missed. */
bool rli_node_listen(struct rli_node *node, rli_instant now);
void rli_node_subscribed(struct rli_node *node, const struct rli_reply *reply, rli_instant now);
void rli_node_heard(struct rli_node *node, const struct rli_reply *push, rli_instant now);
/* Is this array a message on the connection's channel? Then `ret` is the same as a push. */
bool rli_node_is_message_array(const struct rli_node *node, const struct rli_reply *reply, struct rli_reply *ret);
/* The peer has closed or garbled the connection. If its subscription may be the cause, the next one does without (D25). */
void rli_node_note_broken(struct rli_node *node);
void rli_node_go_deaf(struct rli_node *node, rli_instant now); /* tells the sink that the subscription has ended */

/* The connection has failed. Returns true if that was at HELLO, which the next handshake then leaves out. */
bool rli_node_blame_hello(struct rli_node *node);
bool rli_node_decide_hello(struct rli_node *node);             /* A handshake begins. Returns whether it may say HELLO. */
void rli_node_limit_time_without_hello(struct rli_node *node); /* A handshake has ended. */

#endif
