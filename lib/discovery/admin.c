/* SPDX-License-Identifier: MIT */
/* admin.c - shows maintenance/ what a voter's polls have found, and where its canaries lie. */
#include "discovery/admin.h"

#include "discovery/discovery.h"

#include <stdio.h>
#include <string.h>

_Static_assert((int)RLI_CANARY_KEY < (int)RLI_MAX_OWN_KEY, "room for a canary's key");

const struct rli_primary *rli_voter_primary(const struct rli_voter *voter, const char *key, rli_instant since)
{
    const struct rli_discovery *d = voter->state;

    if (d->sources.majority_started < since)
        return NULL;
    return rli_slot_map_owner(&d->sources.majority, d->rules->slot_of ? d->rules->slot_of(key, strlen(key)) : 0);
}

void rli_voter_explain_poll(const struct rli_voter *voter, struct rli_failure *ret)
{
    const struct rli_discovery *d = voter->state;

    rli_sources_explain(&d->sources, ret);
}

const struct rli_canary *rli_voter_settle(struct rli_voter *voter, const char *key, rli_instant now, rli_instant *ret_again,
                                          const char **ret_key)
{
    static const rli_span interval = 20 * RLI_MS;
    struct rli_node *node = rli_voter_route(voter, key, strlen(key));
    rli_span left = RLI_NEVER;

    if (node->state == RLI_NODE_OFF)
        node->trust.intent = RLI_INTENT_REPAIR;
    rli_voter_call(voter, node, now);
    if (node->state == RLI_NODE_READY && node->trust.canary.length)
        left = rli_node_settles_in(node, now);
    else if (rli_node_may_enrol(node))
        rli_node_look_again(node, RLI_INTENT_REPAIR);
    *ret_again = rli_add(now, rli_min(left, interval));
    *ret_key = node->canary_key;
    return left ? NULL : &node->trust.canary;
}

void rli_canary_key(const char *prefix, const struct rli_slot_map *map, uint32_t index, char ret[RLI_MAX_OWN_KEY])
{
    char copy[RL_MAX_PREFIX + 1];
    struct rli_env env = {.prefix = copy};

    snprintf(copy, sizeof copy, "%s", prefix);
    env.prefix_len = strlen(copy);
    snprintf(env.canary, sizeof env.canary, "%s" RLI_CANARY_NAME, copy);
    snprintf(ret, RLI_MAX_OWN_KEY, "%s", env.canary);
    if (map)
        (void)rli_cluster_name_canary(&env, map, index, &(struct rli_shard){0}, ret);
}
