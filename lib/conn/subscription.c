/* SPDX-License-Identifier: MIT */
/* subscription.c - subscribes to the wake channel, passes its messages on, and decides when a connection does without HELLO. */
#include "conn/subscription.h"

#include <string.h>

static const rli_span hush_first = 500 * RLI_MS, hush_most = 3600000 * RLI_MS;

void rli_node_name_channel(struct rli_node *node)
{
    if (!node->conn.greeting.resp3 || !rli_channel_name(node->env, node->subscription.channel))
        node->subscription.channel[0] = '\0';
}

const char *rli_node_channel(const struct rli_node *node)
{
    return node->state == RLI_NODE_READY && node->subscription.channel[0] ? node->subscription.channel : NULL;
}

RLI_COLD bool rli_node_listen(struct rli_node *node, rli_instant now)
{
    RLI_BORROW_COMMAND(command, node->env, own);

    if (!rli_node_channel(node) || node->subscription.listening)
        return node->subscription.listening;
    rli_command_words(command, "SUBSCRIBE", node->subscription.channel);
    node->subscription.listening = rli_node_write(node, command);
    if (node->subscription.listening)
        rli_node_owed(node, &node->subscription.request, now);
    return node->subscription.listening;
}

/* The server may refuse: then nobody waits on this connection. */
RLI_COLD void rli_node_subscribed(struct rli_node *node, const struct rli_reply *reply, rli_instant now)
{
    if (reply->type != RLI_ERROR)
        return;
    node->subscription.channel[0] = '\0';
    rli_node_go_deaf(node, now);
}

/* Kvrocks sends messages as arrays even in RESP3. Taken for a reply, one would shift all later replies to the wrong requests. */
bool rli_node_is_message_array(const struct rli_node *node, const struct rli_reply *reply, struct rli_reply *ret)
{
    static const char kind[] = "message:";

    if (reply->elements != 3 || strncmp(reply->text, kind, sizeof kind - 1) != 0)
        return false;
    size_t length = strlen(node->subscription.channel), head = sizeof kind - 1 + length;

    if (!length || strncmp(reply->text + sizeof kind - 1, node->subscription.channel, length) != 0 || reply->text[head++] != ':')
        return false;
    *ret = (struct rli_reply){
        .type = RLI_PUSH, .push = RLI_PUSH_MESSAGE, .text = reply->text + head, .text_len = reply->text_len - head};
    return true;
}

RLI_COLD void rli_node_heard(struct rli_node *node, const struct rli_reply *push, rli_instant now)
{
    struct rli_message message;

    if (!node->subscription.listening || push->push != RLI_PUSH_MESSAGE || !rli_channel_read(push->text, push->text_len, &message))
        return;
    node->subscription.time_without_hello = 0;
    node->subscription.fails_to_push = false;
    node->sink->told(node->owner, node->voter, &message, now);
}

/* Waiters whose connection breaks at each wake-up would queue again and again, and never get their turn. */
RLI_COLD void rli_node_note_broken(struct rli_node *node)
{
    node->subscription.skips_hello =
        node->subscription.listening && (node->subscription.fails_to_push || node->owed.first == &node->subscription.request);
    node->subscription.fails_to_push |= node->subscription.listening;
}

RLI_COLD void rli_node_go_deaf(struct rli_node *node, rli_instant now)
{
    if (!node->subscription.listening)
        return;
    node->subscription.listening = false;
    node->sink->deaf(node->owner, node->voter, now);
}

bool rli_node_blame_hello(struct rli_node *node)
{
    node->subscription.skips_hello = node->state == RLI_NODE_GREETING && node->conn.greeting.hello;
    return node->subscription.skips_hello;
}

bool rli_node_decide_hello(struct rli_node *node)
{
    node->conn.hushed = node->subscription.skips_hello;
    node->subscription.skips_hello = false;
    return !node->conn.hushed;
}

/* A failure at HELLO may come from a server that stalled or restarted as well as from a proxy that does not know the command.
 * The first connection without HELLO is therefore short, and only failures in a row make the next one longer. */
void rli_node_limit_time_without_hello(struct rli_node *node)
{
    if (node->conn.hushed)
        node->subscription.time_without_hello =
            node->subscription.time_without_hello ? rli_min(4 * node->subscription.time_without_hello, hush_most) : hush_first;
    else if (!node->subscription.fails_to_push)
        node->subscription.time_without_hello = 0;
}
