/* SPDX-License-Identifier: MIT */
/* holders.c - lists the holders of one name on one server, a page at a time. */
#include "api/blocking.h"
#include "api/last_error.h"

#include <stdlib.h>
#include <string.h>

struct visitor {
    struct rli_client *client;
    const struct rli_url *url;
    rl_report *report; /* turns a holder into an rl_node_result */
    rl_holder_cb *found;
    void *user_data;
};

/* The line is "<ms left> <holder>". Returns false if out of memory. */
static bool visit(const struct visitor *visitor, const char *line, size_t length)
{
    char *at;
    long long left = strtoll(line, &at, 10);
    size_t skipped = (size_t)(at - line) + 1;
    struct rli_answer answer = rli_answer_lost(RL_NODE_HELD_BY_OTHER, 0);
    struct rli_result result = {0};
    rl_node_result holder = {.size = sizeof holder};

    if (skipped >= length)
        return true;
    answer.holder_left = left >= 0 ? rli_from_ms(left) : RLI_NEVER;
    answer.holder = line + skipped;
    answer.holder_len = length - skipped;
    answer.has_token = true;
    struct rli_call call = rli_enter(visitor->client); /* another thread may be changing the URL's password */
    rli_result_set(&result, &answer, visitor->url);
    rli_leave(&call, RL_OK);
    bool copied = result.holder;
    rli_report_fill(visitor->report, visitor->url, &result, 1);
    rli_result_clear(&result, 0);
    if (copied && rl_report_node(visitor->report, 0, &holder) == RL_OK)
        visitor->found(&holder, visitor->user_data);
    return copied;
}

/* The page is the next cursor in hex, then a line for each holder. */
static int visit_page(const struct visitor *visitor, const char *page, uint64_t *cursor)
{
    for (const char *at = strchr(page, '\n'); at; at = strchr(at + 1, '\n'))
        if (!visit(visitor, at + 1, strcspn(at + 1, "\n")))
            return RL_E_NO_MEMORY;
    uint64_t next = strtoull(page, NULL, 16);
    *cursor = next > *cursor ? next : 0; /* a server cannot make the caller go back */
    return RL_OK;
}

int rl_find_holders(rl_client *client, size_t node, const void *name, size_t name_len, uint64_t *cursor, rl_holder_cb *found,
                    void *user_data, rl_report *report)
{
    struct rli_found page = {.node = (uint32_t)node};
    struct rli_call call;

    rli_report_reset(report);
    if (!client || !cursor || !found || node >= client->base.env.terms.nodes ||
        rli_bad_name(name, name_len, client->base.env.prefix_len))
        return rli_conclude(RL_E_INVALID);
    if (!rli_lock_types[RLI_SHARED])
        return rli_conclude(rli_without_module(RL_FAULT_WITHOUT_SHARED));
    int status = rli_enter_open(&client->base, &call);
    if (status)
        return rli_conclude(status);
    status = rli_run_once(client, rli_op_new_holders(&client->base.engine, name, name_len, *cursor, &page), report);
    rli_leave(&call, status);

    struct visitor visitor = {.client = &client->base, .url = &client->base.urls[node], .found = found, .user_data = user_data};
    if (status == RL_OK)
        status = rl_report_new(&visitor.report);
    if (status == RL_OK)
        status = visit_page(&visitor, page.text, cursor);
    rl_report_free(visitor.report);
    return rli_conclude(status);
}
