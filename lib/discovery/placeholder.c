/* SPDX-License-Identifier: MIT */
/* placeholder.c - writes a placeholder where a shard of a cluster has no canary (T13).
 *
 * Under trust auto, a cluster is new if no shard has a canary. A canary is written only by a client that uses its shard, so
 * the losses of unused shards would add up until one more made the cluster look new.
 *
 * A placeholder is no valid canary, so every client takes it for a data loss, and it makes nothing trusted. It therefore needs
 * neither a poll (T3) nor a handshake: it is one SET NX on the connection that polls the shard. That matters because a client
 * may close, or stop driving its connections, a millisecond later. */
#include "discovery/placeholder.h"

static bool applies(const struct rli_sources *sources, uint32_t count)
{
    return count > 1 && sources->voter->servers->env->trust == RLI_TRUST_AUTO;
}

static void cover(struct rli_sources *sources, struct rli_shard *shard, rli_instant now)
{
    RLI_BORROW_COMMAND(command, sources->voter->servers->env, own);

    rli_command_words(command, "SET", shard->canary, "lost", "NX");
    if (rli_sources_send(sources, &shard->primary, command, now))
        shard->covered_in = sources->poll;
}

/* Has a request that may write (R3) met a canary here? One that was only just marked new does not count, because the marks of
 * the other shards may still be on their way (T10). */
static bool shows_past_use(const struct rli_node *node, rli_instant now)
{
    const struct rli_canary *canary = &node->trust.canary;
    rli_instant server_now = rli_add(rli_from_ms(node->conn.greeting.sight.time), rli_until(now, node->conn.greeted));

    if (node->state != RLI_NODE_READY || !node->trust.intent || !canary->length)
        return false;
    return !rli_canary_found_new(canary, 1) ||
           rli_until(server_now, rli_from_ms(rli_canary_born(canary))) >= node->env->terms.node_timeout;
}

/* Is the shard's own connection dealing with its canary, or has it done so lately? */
static bool is_in_use(const struct rli_node *node, rli_instant now)
{
    if (node->state != RLI_NODE_READY)
        return rli_node_is_in_the_making(node);
    return !rli_node_may_enrol(node) ||
           (node->trust.canary.length && now < rli_add(rli_max(node->trust.skew.at, node->trust.memory.at), RLI_POLL_VALIDITY));
}

RLI_COLD void rli_placeholders_spread(struct rli_sources *sources, struct rli_shard *const *shards, uint32_t count, rli_instant now)
{
    bool used = false;

    if (!applies(sources, count))
        return;
    for (uint32_t i = 0; i < count && !used; i++)
        used = shows_past_use(shards[i]->node, now);
    for (uint32_t i = 0; i < count && used; i++)
        if (shards[i]->covered_in != sources->poll && !is_in_use(shards[i]->node, now))
            cover(sources, shards[i], now);
}

/* A shard that hangs has not failed yet when a try-lock gives up, since both have the same time limit. */
static bool has_failed(const struct rli_node *node, rli_instant now)
{
    return rli_node_out_of_reach(node, now) ||
           (rli_node_is_in_the_making(node) && now >= rli_add(node->begun, rli_env_timeout(node->env, now) / 2));
}

/* A failed shard gets several more tries before the others start a grace period (T10), which takes longer than a try-lock lasts.
 * Without the placeholder, each short-lived client would begin those tries anew. */
RLI_COLD void rli_placeholders_leave(struct rli_sources *sources, struct rli_shard *const *shards, uint32_t count, rli_instant now)
{
    bool failed = false;

    if (!applies(sources, count))
        return;
    for (uint32_t i = 0; i < count && !failed; i++)
        failed = !shards[i]->node->trust.bare && has_failed(shards[i]->node, now);
    for (uint32_t i = 0; i < count && failed; i++)
        if (shards[i]->node->trust.unmarked && shards[i]->node->trust.intent == RLI_INTENT_ACQUIRE)
            cover(sources, shards[i], now);
}
