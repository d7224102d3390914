/* SPDX-License-Identifier: MIT */
/* report_grace.c - works out when grace periods will allow a quorum again, for rl_report_grace_ms.
 *
 * The times come from the connections and not from the answers: a call ends before all servers have answered, and may report an
 * attempt that it made long ago. */
#include "api/report.h"
#include "api/report_layout.h"

#include <string.h>

/* The voters, as one call sees them. */
struct pauses {
    rli_span left[RL_MAX_NODES]; /* of their grace periods */
    rli_span settling;           /* until the designated server may issue a fencing token */
    uint32_t down;
};

/* A designated server issues tokens even in its grace period. Only a new primary has to settle first (T4). */
static rli_span wait_for_token(const struct rli_op *op, uint32_t voter, const struct rli_node *node, rli_instant now)
{
    const struct rli_env *env = op->engine->env;

    if (op->lock->mode != RLI_FENCE_NODE || env->terms.nodes == 1 || voter != env->fence_node)
        return 0;
    rli_span left = rli_node_settles_in(node, now);

    return left == RLI_NEVER ? RLI_POLL_VALIDITY : left;
}

static void add_node(struct pauses *pauses, const struct rli_op *op, uint32_t voter, const struct rli_node *node, rli_span life,
                     rli_instant now)
{
    if (rli_node_state(node) != RLI_NODE_READY)
        return;
    pauses->left[voter] = rli_max(pauses->left[voter], rli_monitor_pause_left(&node->monitor, life, now));
    pauses->settling = rli_max(pauses->settling, wait_for_token(op, voter, node, now));
}

/* Servers that are down are taken to stay down, unless no quorum could do without them. */
static rli_span time_to_quorum(const struct pauses *pauses, const struct rli_terms *terms)
{
    uint32_t excluded = rli_blocks_quorum(terms, pauses->down) ? 0 : pauses->down;
    rli_span left[RL_MAX_NODES];

    for (uint32_t i = 0; i < terms->nodes; i++)
        left[i] = excluded & rli_bit(i) ? RLI_NEVER : pauses->left[i];
    return rli_max(rli_kth_largest(left, terms->nodes, terms->nodes - terms->quorum + 1), pauses->settling);
}

void rli_report_set_grace(rl_report *report, const struct rli_op *op, const struct rli_result *results, rli_instant now)
{
    const struct rli_terms *terms = &op->engine->env->terms;
    bool is_check = op->type == RLI_OP_CHECK;
    struct pauses pauses = {};

    if (!report || !rli_lock_is_guarded(op->lock))
        return;
    rli_span life = is_check ? terms->longest : op->lock->ttl + rli_lock_delay(op->lock);

    for (uint32_t i = 0; i < terms->nodes; i++) {
        const struct rli_voter *voter = &op->engine->voters[i];
        const struct rli_node *route = rli_route(voter, op->lock);

        if (rli_is_failure(results[i].outcome) || rli_node_out_of_reach(route, now))
            pauses.down |= rli_bit(i);
        add_node(&pauses, op, i, route, life, now);
        for (uint32_t shard = 0; is_check && rli_voter_shard_key(voter, shard); shard++) {
            const char *key = rli_voter_shard_key(voter, shard);
            add_node(&pauses, op, i, rli_voter_route(voter, key, strlen(key)), life, now);
        }
    }
    report->grace_ms = rli_to_ms_ceil(time_to_quorum(&pauses, terms));
}

int64_t rl_report_grace_ms(const rl_report *report)
{
    return report ? report->grace_ms : 0;
}
