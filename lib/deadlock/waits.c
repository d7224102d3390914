/* SPDX-License-Identifier: MIT */
/* waits.c - lists what the holders of one name are waiting for. */
#include "api/blocking.h"
#include "api/last_error.h"
#include "deadlock/detector.h"

int rl_find_waits(rl_client *client, const void *name, size_t name_len, rl_wait_cb *found, void *user_data, rl_report *report)
{
    struct rli_graph graph = {0};
    struct rli_call call;

    rli_report_reset(report);
    if (!client || !found || rli_bad_name(name, name_len, client->base.env.prefix_len))
        return rli_conclude(RL_E_INVALID);
    if (!rli_owner_calls)
        return rli_conclude(rli_without_module(RL_FAULT_WITHOUT_OWNERS));
    int status = rli_enter_open(&client->base, &call);
    if (status)
        return rli_conclude(status);
    status = rli_leave(&call, rli_run_once(client, rli_op_new_waits(&client->base.engine, name, name_len, &graph), report));
    for (uint32_t i = 0; status == RL_OK && i < graph.count; i++) {
        const struct rli_edge *edge = &graph.edges[i];
        found(&(rl_wait){.size = sizeof(rl_wait),
                         .holder = edge->holder,
                         .name = edge->wanted_name,
                         .names = edge->wanted_count,
                         .deadlocked = edge->deadlocked},
              user_data);
    }
    rli_graph_free(&graph);
    return rli_conclude(status);
}
