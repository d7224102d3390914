/* SPDX-License-Identifier: MIT */
/* break.c - takes a lock from its holder: finds the token that has the given id, and releases with it (D18). */
#include "api/blocking.h"
#include "api/last_error.h"
#include "proto/digest.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

struct token_search {
    uint64_t id;
    bool has_list;                   /* a node has readers or permits, of which an inspection shows only one */
    uint32_t foreign;                /* the nodes on which the id is that of another library's value */
    uint32_t voteless;               /* the nodes that show another holder, but may have missed this one (R11) */
    char token[RLI_RESULT_TEXT / 2]; /* "" until it is found */
};

/* Both kinds of reply have "<id> <token>" at the end of a line. A report would not do: it hides what looks like the password. */
static bool find_token(const struct rli_query *query, uint32_t node, const struct rli_answer *answer)
{
    struct token_search *search = query->result;
    struct rli_name text = {answer->holder ? answer->holder : answer->payload,
                            answer->holder ? answer->holder_len : answer->payload_len};
    char id[24];
    size_t id_len = (size_t)snprintf(id, sizeof id, "%016" PRIx64 " ", search->id);
    const char *at = text.length ? memmem(text.text, text.length, id, id_len) : NULL;

    bool is_list = answer->holder && text.length && *text.text == '*';

    search->has_list |= is_list;
    if (!at && !is_list && answer->voteless)
        search->voteless |= rli_bit(node);
    if (!at)
        return true;
    const char *token = at + id_len, *end = text.text + text.length, *line_end = memchr(token, '\n', (size_t)(end - token));
    size_t length = (size_t)((line_end ? line_end : end) - token);

    if (at == text.text && (!length || length >= sizeof search->token))
        search->foreign |= rli_bit(node);
    else if (length < sizeof search->token && rli_digest(token, length) == search->id)
        snprintf(search->token, sizeof search->token, "%.*s", (int)length, token);
    return true;
}

/* One node is enough to tell the token. Whether it held the lock, the release tells. */
static int judge_search(const struct rli_query *query)
{
    const struct token_search *search = query->result;
    const struct rli_ballot *ballot = &query->ballot;
    uint32_t answered = (ballot->yes | ballot->other | ballot->absent) & ~search->voteless;

    if (*search->token)
        return RL_OK;
    if (ballot->open || rli_count(answered) < query->terms->quorum)
        return RLI_UNDECIDED;
    if (search->has_list) /* The search goes on there. */
        return RL_OK;
    return rli_count(answered & ~search->foreign) >= query->terms->quorum ? RL_LOST : RL_E_INVALID;
}

static int run_search(rl_client *client, struct rli_op *op, struct token_search *search, rl_report *report)
{
    if (op) {
        op->machine.query.read = find_token;
        op->machine.query.verdict = judge_search;
        op->machine.query.result = search;
    }
    return rli_run_once(client, op, report);
}

static int search_token(rl_client *client, const void *name, size_t name_len, struct token_search *search, rl_report *report)
{
    struct rli_engine *engine = &client->base.engine;
    int status = run_search(client, rli_op_new_inspect(engine, name, name_len), search, report);

    if (status == RL_OK && !*search->token) {
        if (!rli_lock_types[RLI_SHARED])
            return rli_without_module(RL_FAULT_WITHOUT_SHARED);
        search->has_list = false;
        /* Holders are listed by id, so this page begins with ours. */
        status = run_search(client, rli_op_new_holders(engine, name, name_len, search->id - 1, NULL), search, NULL);
    }
    if (status == RL_E_NO_QUORUM && search->voteless)
        rli_cause_text("a server without a vote shows another holder, but may have missed this one");
    if (status == RL_LOST)
        rli_cause_text("the name has no such holder");
    return status == RL_E_INVALID ? rli_invalid("another library holds the lock") : status;
}

int rl_break(rl_client *client, const void *name, size_t name_len, uint64_t holder_id, rl_report *report)
{
    struct token_search search = {.id = holder_id};
    struct rli_call call;
    rl_lock *lock;

    rli_report_reset(report);
    if (!client || rli_bad_name(name, name_len, client->base.env.prefix_len))
        return rli_conclude(RL_E_INVALID);
    int status = rli_enter_open(&client->base, &call);
    if (!status)
        status = rli_leave(&call, search_token(client, name, name_len, &search, report));
    if (status)
        return rli_conclude(status);
    status = rl_lock_import(client, name, name_len, search.token, 0, &lock);
    return status ? status : rl_release_with(lock, 0, report);
}
