/* SPDX-License-Identifier: MIT */
/* batch.c - see batch.h.
 *
 * Each request is written by itself first, so the output is valid at all times and a merge is never needed. A merge replaces the
 * end of the output, of which nothing has been sent. Thus no request waits for another, and none changes its place (S3.2). */
#include "conn/batch.h"

#include "proto/hash_slot.h"

enum { FIRST_KEY = 3 }; /* A call begins with EVALSHA, the digest and the number of keys. */

/* These are the keys and arguments of one request. A merged call has each first key, each second key, and then the arguments of
 * each request. */
static const struct shape {
    uint32_t keys, args, most_requests;
} shapes[] = {
    [RLI_BATCH_RELEASE] = {1, 1, RLI_MAX_KEYS},
    [RLI_BATCH_PASS] = {2, 1, RLI_MAX_KEYS},
    [RLI_BATCH_GRANT] = {2, 3, (RLI_MAX_ARGS - FIRST_KEY) / 5},
};

/* Are all keys of the `count` calls that are formatted at `bytes` in one hash slot? */
static bool is_one_slot(const char *bytes, const struct shape *shape, uint32_t count, struct rli_command *one)
{
    int slot = -1;

    for (uint32_t i = 0; i < count; i++) {
        bytes = rli_parse(bytes, one);
        for (uint32_t key = FIRST_KEY; key < FIRST_KEY + shape->keys; key++) {
            int next = rli_hash_slot(one->argv[key], one->length[key]);
            if (slot >= 0 && next != slot)
                return false;
            slot = next;
        }
    }
    return true;
}

/* Builds one call from the `count` calls that are formatted at `bytes`. */
static void combine(const char *bytes, const struct shape *shape, uint32_t count, struct rli_command *one, struct rli_command *ret)
{
    for (uint32_t i = 0; i < count; i++) {
        bytes = rli_parse(bytes, one);
        for (uint32_t word = 0; word < shape->keys + shape->args; word++) {
            uint32_t at = word < shape->keys ? word * count + i : shape->keys * count + i * shape->args + word - shape->keys;
            ret->argv[FIRST_KEY + at] = one->argv[FIRST_KEY + word];
            ret->length[FIRST_KEY + at] = one->length[FIRST_KEY + word];
        }
        if (i > 0)
            continue;
        rli_command_begin(ret);
        rli_arg(ret, one->argv[0], one->length[0]);
        rli_arg(ret, one->argv[1], one->length[1]);
        rli_arg_number(ret, (int64_t)shape->keys * count);
    }
    ret->argc = (int)(FIRST_KEY + (shape->keys + shape->args) * count);
}

/* May the batch's bytes still be rewritten? */
static bool is_unsent_tail(const struct rli_node *node)
{
    const struct rli_batch *batch = &node->conn.batch;

    return node->state == RLI_NODE_READY && batch->end == node->conn.written && batch->start >= node->conn.gone;
}

void rli_batch_merge(struct rli_node *node)
{
    const struct rli_batch *batch = &node->conn.batch;
    const struct shape *shape = &shapes[batch->kind];
    size_t size = (size_t)(batch->end - batch->start);
    struct rli_out *out = &node->out;
    RLI_BORROW_COMMAND(command, node->env, own);
    RLI_BORROW_COMMAND(one, node->env, parsed);

    if (batch->is_native || !is_unsent_tail(node))
        return;
    if (!rli_out_reserve(out, size)) /* The merged call is shorter, and is formatted behind the others. */
        return;
    char *end = out->bytes + out->to, *start = end - size;
    if (node->conn.greeting.cluster && !is_one_slot(start, shape, batch->count, one))
        return;
    combine(start, shape, batch->count, one, command);
    size_t merged = rli_format(command, end, size);
    assert(merged <= size);
    memcpy(start, end, merged);
    rli_out_set_end(out, start + merged);
    node->conn.written -= size - merged;
    batch->first->batch_size = (uint8_t)batch->count;
    for (struct rli_request *request = batch->first; request; request = request->next)
        request->end = node->conn.written;
}

void rli_batch_prepare(struct rli_node *node, struct rli_request *request)
{
    struct rli_batch *batch = &node->conn.batch;

    request->batch_size = 0;
    if (request->alone || request->whole_script || !rli_node_is_direct(node) || node->conn.refuses_batches ||
        (request->native && node->conn.greeting.cluster))
        request->batch = RLI_BATCH_NONE;
    if (batch->count && request->batch == batch->kind && request->native == batch->is_native &&
        batch->count < shapes[batch->kind].most_requests && is_unsent_tail(node))
        return;
    rli_batch_end(node);
    *batch =
        (struct rli_batch){.kind = request->batch, .first = request, .start = node->conn.written, .is_native = request->native};
}

void rli_batch_add(struct rli_node *node, const struct rli_request *request)
{
    node->conn.batch.count += request->batch != RLI_BATCH_NONE;
    node->conn.batch.end = node->conn.written;
}

void rli_batch_split(enum rli_batch_kind kind, uint32_t count, const struct rli_reply *reply, struct rli_reply *ret)
{
    static const char refused[] = "ERR the server refused a batch of requests";
    bool fits = reply->type == RLI_ARRAY && reply->elements == count && reply->ints == count;
    bool grants = kind == RLI_BATCH_GRANT;

    for (uint32_t i = 0; i < count; i++) {
        int64_t value = fits ? reply->values[i] : -1;
        if (!fits && reply->type != RLI_ERROR) /* An empty array answers no request, so each outcome is unknown. */
            ret[i] = (struct rli_reply){.type = RLI_ARRAY, .text = ""};
        else if (value < 0 || (value > 1 && !grants))
            ret[i] = (struct rli_reply){.type = RLI_ERROR, .text = refused, .text_len = sizeof refused - 1};
        else
            ret[i] = (struct rli_reply){.type = grants && !value ? RLI_NIL : RLI_INTEGER, .integer = value, .text = ""};
    }
}
