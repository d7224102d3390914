/* SPDX-License-Identifier: MIT */
/* sync.c - see sync.h. */
#include "conn/sync.h"

#include "os/port.h"
#include "proto/answer.h"

#include <stdlib.h>

#define SYNC_TAG "redlatch-sync:"

/* A proxy may not know TIME, and routes a script by its key. */
static void build_script(const struct rli_node *node, const struct rli_request *request, int64_t serial, struct rli_command *ret)
{
    size_t length;
    const char *key = node->sink->key(request, &length);

    rli_command_words(ret, "EVAL", "return '" SYNC_TAG "'..ARGV[1]", "1");
    rli_arg(ret, key, length);
    rli_arg_number(ret, serial);
}

/* The ring grows if its oldest sync is still under way. Each has a request before it, so the window limits their number (FC1). */
static struct rli_request *next_sync(struct rli_node *node)
{
    struct rli_sync *last = node->last_sync, *sync = last->next;

    if (sync->request.state != RLI_REQUEST_IDLE) {
        sync = rli_calloc(sizeof *sync);
        if (!sync)
            return NULL;
        *sync = (struct rli_sync){.request.on_reply = last->request.on_reply, .next = last->next, .allocated = true};
    }
    node->last_sync = last->next = sync;
    return &sync->request;
}

void rli_sync_send(struct rli_node *node, rli_instant now)
{
    /* Behind a proxy, the key of a grant leads to a backend that works. */
    const struct rli_request *request = node->unsynced.first ? node->unsynced.first : node->conn.to_sync;
    struct rli_request *sync = next_sync(node);
    /* A canary check begins with TIME, whose reply could take the place of this one. */
    bool by_script = node->conn.sync_by ? node->conn.sync_by == RLI_SYNC_BY_SCRIPT : node->env->trust || !rli_node_is_direct(node);
    RLI_BORROW_COMMAND(command, node->env, own);

    node->conn.to_sync = NULL;
    if (!sync) /* The request asks again when its reply has come. */
        return;
    if (by_script)
        build_script(node, request, node->conn.syncs_sent, command);
    else
        rli_command_words(command, "TIME");
    if (!rli_node_write(node, command))
        return;
    rli_node_owed(node, sync, now);
    sync->whole_script = by_script;
    sync->resent = node->unsynced.first;
    sync->fence = node->conn.syncs_sent++;
    node->conn.synced_to = node->conn.written;
}

void rli_sync_hold_back(struct rli_node *node, struct rli_request *request)
{
    rli_sync_want(node, request);
    rli_queue_push(&node->unsynced, request);
    request->state = RLI_REQUEST_OWED;
}

static bool is_reply_to(const struct rli_node *node, const struct rli_request *sync, const struct rli_reply *reply)
{
    if (sync->whole_script)
        return reply->type == RLI_BULK && strncmp(reply->text, SYNC_TAG, sizeof SYNC_TAG - 1) == 0 &&
               strtoll(reply->text + sizeof SYNC_TAG - 1, NULL, 10) == sync->fence;
    if (reply->type == RLI_ERROR)
        return node->conn.sync_by == RLI_SYNC_BY_TIME && rli_is_withheld(reply) && strcasestr(reply->text, "'time'");
    return rli_time_from_reply(reply) && !reply->ints; /* Scripts return pairs of integers, too. */
}

/* Any other reply to TIME leaves it to the script to decide. For a user who may not run that, even a refusal of TIME will do.
 * Another error fails the requests, unless a proxy may have sent the script to a backend that granted none of them. */
bool rli_sync_answered(struct rli_node *node, const struct rli_request *sync, const struct rli_reply *reply, rli_instant now)
{
    bool in_step = is_reply_to(node, sync, reply);
    bool retries = !in_step && (sync->whole_script ? rli_is_withheld(reply) : node->conn.sync_by != RLI_SYNC_BY_TIME);
    struct rli_queue held;

    if (!in_step && !retries && reply->type != RLI_ERROR)
        return false;
    if (retries)
        node->conn.sync_by = sync->whole_script ? RLI_SYNC_BY_TIME : RLI_SYNC_BY_SCRIPT;
    retries |= !in_step && sync->whole_script && !sync->resent && !rli_node_is_direct(node);
    if (retries) /* No sync under way will serve. */
        node->conn.synced_to = 0;
    rli_queue_take(&held, &node->unsynced);
    for (struct rli_request *request; (request = rli_queue_pop(&held));) {
        if (node->conn.to_sync == request)
            node->conn.to_sync = NULL;
        if (in_step) {
            node->sink->proved(request, true, now);
        } else if (retries) {
            rli_sync_hold_back(node, request);
        } else {
            struct rli_answer why = rli_answer_from_reply(RLI_SET, reply);
            why.unknown = true;
            node->sink->lost(request, &why, now);
        }
    }
    return true;
}
