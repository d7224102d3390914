/* SPDX-License-Identifier: MIT */
/* grace_text.c - words a server's grace period for an operator (R11). */
#include "conn/grace.h"

#include <stdio.h>

const char *rli_node_grace_text(const struct rli_node *node, char text[RLI_MEMORY_TEXT], rli_instant now)
{
    rli_span elapsed = rli_node_grace_elapsed(node, now), longest = node->env->terms.longest;
    long long seconds = rli_to_ms_floor(elapsed) / 1000;

    if (!elapsed)
        return "";
    if (!node->trust.canary.length && !longest)
        return "may have forgotten locks: a grace period of one ttl starts with the next acquisition or check";
    if (!node->trust.canary.length)
        snprintf(text, RLI_MEMORY_TEXT,
                 "may have forgotten locks: a grace period of %lld s starts with the next acquisition or check",
                 (long long)(rli_to_ms_ceil(longest) + 999) / 1000);
    else if (longest)
        snprintf(text, RLI_MEMORY_TEXT, "may have forgotten locks %lld s ago: its grace period ends in %lld s", seconds,
                 (long long)(rli_to_ms_ceil(rli_node_grace_left(node, longest, now)) + 999) / 1000);
    else
        snprintf(text, RLI_MEMORY_TEXT,
                 "may have forgotten locks %lld s ago: a request waits out a grace period of its ttl from then", seconds);
    return text;
}

const char *rli_node_memory(const struct rli_node *node, char text[RLI_MEMORY_TEXT], rli_instant now)
{
    const struct rli_sight *sight = &node->conn.greeting.sight;

    if (node->env->trust == RLI_TRUST_ALL)
        return "";
    if (node->trust.blind)
        return sight->no_script_time ? "cannot tell if the server forgets locks: TIME is refused in scripts"
                                     : "cannot tell if the server forgets locks: GET of redlatch-trust or TIME is refused";
    if (rli_node_grace_elapsed(node, now))
        return rli_node_grace_text(node, text, now);
    return *sight->run ? "" : "cannot detect a rollback to an older snapshot: INFO is unavailable";
}
