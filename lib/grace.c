/* SPDX-License-Identifier: MIT */
/* grace.c - what follows from a node's canary (canary.c): whether it may be asked for a lock, and what an operator is told. */
#include "node_parts.h"

#include "redlatch.h"

#include <stdio.h>

bool rli_node_is_watched(const struct rli_node *node)
{
    return node->env->trust == RLI_TRUST_STRICT || (node->env->trust && !node->trust.blind);
}

bool rli_node_distrusts(const struct rli_node *node, rli_span life, rli_instant now, struct rli_answer *ret)
{
    static const char denied[] = "NOPERM: trust STRICT has to read its key redlatch-trust, and TIME";
    rli_span left;

    if (!life || node->state != RLI_NODE_READY || !rli_node_is_watched(node))
        return false;
    left = rli_grace_left(&node->trust.memory, &node->env->terms, life, now);
    if (!node->trust.blind && !left)
        return false;
    *ret = rli_answer_lost(node->trust.blind ? RL_NODE_ERROR : RL_NODE_GRACE, 0);
    ret->holder_left = left;
    ret->denied = node->trust.blind;
    ret->text = node->trust.blind ? denied : NULL;
    ret->text_len = node->trust.blind ? sizeof denied - 1 : 0;
    return true;
}

bool rli_node_doubts(const struct rli_node *node, rli_span life, rli_instant now)
{
    const struct rli_trusted *trust = &node->trust;

    if (!node->env->trust || trust->blind)
        return false;
    return !trust->canary.length || rli_grace_left(&trust->memory, &node->env->terms, life, now) > 0;
}

const char *rli_node_memory(const struct rli_node *node, char text[RLI_MEMORY_TEXT], rli_instant now)
{
    static const rli_span worth_telling = 3600 * 1000 * RLI_MS;
    const struct rli_trusted *trust = &node->trust;
    rli_span ago = trust->memory.age == RLI_NEVER ? RLI_NEVER : trust->memory.age + rli_until(now, trust->memory.at);

    if (!node->env->trust)
        return "";
    if (trust->blind)
        return "nobody sees when it forgets locks: no GET of redlatch-trust, or no TIME";
    if (ago < worth_telling) {
        snprintf(text, RLI_MEMORY_TEXT, "may have forgotten locks %d s ago: new ones with a longer ttl have to wait",
                 (int)(ago / (1000 * RLI_MS)));
        return text;
    }
    return *node->conn.greeting.sight.run ? "" : "nobody sees when it goes back to an older snapshot: no INFO";
}
