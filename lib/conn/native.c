/* SPDX-License-Identifier: MIT */
/* native.c - see native.h.
 *
 * An ACL that was written for older servers refuses the command. A caller does not wait for the slower servers, so a release that
 * one of them refuses would be repeated only during the next call. The trial finds that out beforehand. */
#include "conn/native.h"

#include "proto/answer.h"

enum { KEY = 3, QUEUE, TOKEN, WORDS }; /* These are the positions in a call of release.lua with a queue. */

static void build(const struct rli_node *node, const char *key, size_t key_len, const char *value, size_t value_len,
                  struct rli_command *ret)
{
    bool is_delex = node->conn.greeting.native == RLI_NATIVE_DELEX;

    rli_command_begin(ret);
    rli_arg_word(ret, is_delex ? "DELEX" : "DELIFEQ");
    rli_arg(ret, key, key_len);
    if (is_delex)
        rli_arg_word(ret, "IFEQ");
    rli_arg(ret, value, value_len);
}

static void on_trial(struct rli_node *node, const struct rli_request *request, const struct rli_reply *reply, rli_instant now)
{
    (void)request, (void)now;
    if (rli_is_withheld(reply))
        node->conn.native = RLI_NATIVE_REFUSED;
    else
        node->conn.native = reply->type == RLI_INTEGER ? RLI_NATIVE_ALLOWED : RLI_NATIVE_UNTRIED;
}

/* The trial deletes nothing, since it compares the key with a part of our token. */
RLI_COLD static void try_command(struct rli_node *node, const struct rli_command *script, rli_instant now)
{
    int token = script->argc - 1;
    struct rli_command command;

    build(node, script->argv[KEY], script->length[KEY], script->argv[token] + 1, script->length[token] - 1, &command);
    if (!rli_node_write(node, &command))
        return;
    node->conn.native = RLI_NATIVE_TRYING;
    node->native_trial.on_reply = on_trial;
    rli_node_owed(node, &node->native_trial, now);
}

bool rli_native_choose(struct rli_node *node, const char *bytes, struct rli_command *script, rli_instant now)
{
    if (!node->conn.greeting.native || !rli_node_is_direct(node))
        return false;
    if (bytes)
        rli_parse(bytes, script);
    if (node->conn.native == RLI_NATIVE_UNTRIED)
        try_command(node, script, now);
    return node->conn.native == RLI_NATIVE_ALLOWED && script->argc == WORDS;
}

bool rli_native_write(struct rli_node *node, struct rli_request *request, const struct rli_command *script)
{
    enum { FRAMING = 128 };
    struct rli_command command;

    if (!rli_out_reserve(&node->out, FRAMING + script->length[KEY] + script->length[TOKEN] + script->length[QUEUE]))
        return false;
    build(node, script->argv[KEY], script->length[KEY], script->argv[TOKEN], script->length[TOKEN], &command);
    (void)rli_node_write(node, &command);
    request->end = node->conn.written;
    rli_command_words(&command, "EXISTS");
    rli_arg(&command, script->argv[QUEUE], script->length[QUEUE]);
    return rli_node_write(node, &command);
}

bool rli_native_takes_first_reply(struct rli_node *node, const struct rli_reply *reply)
{
    struct rli_connection *conn = &node->conn;

    conn->awaits_exists = !conn->awaits_exists;
    if (!conn->awaits_exists)
        return false;
    conn->deleted = reply->type == RLI_INTEGER && reply->integer == 1;
    if (reply->type == RLI_ERROR && rli_is_withheld(reply))
        conn->native = RLI_NATIVE_REFUSED;
    return true;
}

bool rli_native_has_deleted(const struct rli_node *node, struct rli_request *request, const struct rli_reply *exists)
{
    request->has_waiters = node->conn.deleted && (exists->type != RLI_INTEGER || exists->integer != 0);
    return node->conn.deleted;
}
