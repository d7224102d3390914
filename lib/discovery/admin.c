/* SPDX-License-Identifier: MIT */
/* admin.c - shows maintenance/ what a voter's polls have found, and where its canaries lie. */
#include "discovery/admin.h"

#include "discovery/discovery.h"
#include "discovery/source.h"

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

bool rli_voter_awaits_sentinel(const struct rli_voter *voter)
{
    const struct rli_discovery *d = voter->state;
    uint32_t members = 0;
    bool pending = false;

    for (const struct rli_source *source = d->sources.first; source; source = source->next) {
        members += source->member;
        pending |= !source->member && source->request.state != RLI_REQUEST_IDLE;
    }
    return pending && members < voter->url->sentinels;
}

static struct rli_primary host_of_source(const struct rli_source *source)
{
    struct rli_primary server = {.port = source->node->url->port, .source_scope = source->node->source_scope};

    snprintf(server.host, sizeof server.host, "%s", source->node->url->host);
    return server;
}

/* A seed with one address for several Sentinels may be a load balancer, whose next connection leads to another of them. */
static struct rli_sentinel_route route_to_member(const struct rli_sources *sources, const struct rli_source *member)
{
    const struct rli_url *url = sources->voter->url;
    const struct rli_node *node = member->node;
    bool may_be_balanced = member->listed && node->address_count == 1 && url->host_count < url->sentinels;
    struct rli_sentinel_route route = {host_of_source(member), node->url->pinned ? *node->url->pinned : node->worked};

    for (const struct rli_source *peer = sources->first; peer && may_be_balanced; peer = peer->next)
        for (uint32_t i = 0; peer->member && !peer->listed && i < peer->queries->others.count; i++)
            if (strcmp(peer->queries->others.known[i].server.id, member->id) == 0)
                return (struct rli_sentinel_route){.server = peer->queries->others.known[i].server};
    memcpy(route.server.id, member->id, sizeof member->id);
    return route;
}

uint32_t rli_voter_sentinels(const struct rli_voter *voter, struct rli_sentinel_route ret[RLI_MAX_SENTINEL_ROUTES])
{
    const struct rli_discovery *d = voter->state;
    uint32_t count = 0;

    for (const struct rli_source *source = d->sources.first; source && count < RLI_MAX_URL_HOSTS; source = source->next)
        if (voter->url->sentinels && source->member)
            ret[count++] = route_to_member(&d->sources, source);
    for (const struct rli_source *seed = d->sources.first; seed && seed->listed; seed = seed->next) {
        bool is_new = true;

        for (uint32_t i = 0; i < count; i++)
            is_new &= ret[i].server.port != seed->node->url->port || strcmp(ret[i].server.host, seed->node->url->host) != 0;
        if (is_new)
            ret[count++] = (struct rli_sentinel_route){.server = host_of_source(seed)};
    }
    return count;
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
