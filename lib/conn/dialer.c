/* SPDX-License-Identifier: MIT */
/* dialer.c - chooses the address that a node tries next, and how long it pauses after a failure. */
#include "conn/dialer.h"

#include <strings.h>

static const rli_span backoff_first = 50 * RLI_MS, backoff_most = 2000 * RLI_MS;
static const rli_span attempt_share = 125 * RLI_MS; /* however much the node is needed: two attempts at once, 10 a second */

/* Before a connect callback has run, T8 goes by the host's spelling, and other names count as global. */
static void guess_address(struct rli_node *node)
{
    const char *host = strcasecmp(rli_node_host(node), "localhost") == 0 ? "127.0.0.1" : rli_node_host(node);

    if (!rli_address_numeric(host, rli_node_port(node), node->dialer.addresses))
        node->dialer.addresses[0] = (struct rli_address){0};
}

bool rli_dialer_find_address(struct rli_node *node)
{
    const struct rli_url *url = node->url;

    if (url->pinned)
        node->dialer.addresses[0] = *url->pinned;
    else if (node->env->connector && node->assigned.role)
        guess_address(node);
    bool at_hand = url->pinned || node->env->connector /* which looks up names itself */ ||
                   (url->path ? rli_address_unix(url->path, node->dialer.addresses)
                              : rli_address_numeric(rli_node_host(node), rli_node_port(node), node->dialer.addresses));
    if (at_hand)
        node->dialer.address_count = 1;
    return at_hand;
}

void rli_dialer_set_addresses(struct rli_node *node, const struct rli_address *addresses, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        node->dialer.addresses[i] = addresses[i];
    node->dialer.address_count = count;
}

/* T8: an announced address gets our password only if its source may name it, or the user has. */
static bool is_allowed(const struct rli_node *node, const struct rli_address *address)
{
    bool listed = false;

    if (!node->origin || node->target || rli_scope_allows(node->source_scope, address))
        return true;
    for (uint32_t i = 0; i < node->origin->host_count; i++)
        listed |= strcasecmp(node->origin->hosts[i].host, node->url->host) == 0;
    return rli_is_own_name(node->url->host, address, listed);
}

static void drop_forbidden_addresses(struct rli_node *node)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < node->dialer.address_count; i++)
        if (is_allowed(node, &node->dialer.addresses[i]))
            node->dialer.addresses[count++] = node->dialer.addresses[i];
    node->dialer.address_count = count;
}

/* The address that last worked comes first; without one, the attempts take turns. */
bool rli_dialer_choose_address(struct rli_node *node)
{
    struct rli_dialer *dialer = &node->dialer;

    drop_forbidden_addresses(node);
    if (!dialer->address_count)
        return false;
    dialer->addresses_tried = 0;
    dialer->address %= dialer->address_count;
    for (uint32_t i = 0; i < dialer->address_count; i++)
        if (rli_address_equal(&dialer->addresses[i], &dialer->worked))
            dialer->address = i;
    return true;
}

bool rli_dialer_note_peer(struct rli_node *node, const struct rli_address *peer)
{
    node->dialer.addresses[0] = *peer;
    return is_allowed(node, peer);
}

void rli_dialer_next_address(struct rli_node *node)
{
    node->dialer.address = (node->dialer.address + 1) % node->dialer.address_count;
    node->dialer.addresses_tried++;
}

void rli_dialer_avoid_address(struct rli_node *node)
{
    rli_dialer_forget_address(node);
    node->dialer.address = (node->dialer.address + 1) % node->dialer.address_count;
}

void rli_dialer_back_off(struct rli_node *node, rli_instant now)
{
    node->dialer.backoff = node->dialer.backoff ? rli_min(node->dialer.backoff * 2, backoff_most) : backoff_first;
    int64_t fifth = node->dialer.backoff / 5; /* +- 20 % */
    node->dialer.backoff_until =
        rli_add(now, node->dialer.backoff - fifth + (int64_t)(rli_env_random(node->env) % (uint64_t)(2 * fifth + 1)));
}

/* A node without which there is no quorum does not back off, but for a bound on the attempts, whatever waits for it (S11.6). */
RLI_COLD rli_instant rli_node_backs_off(const struct rli_node *node, bool needed)
{
    return needed ? rli_min(node->dialer.backoff_until, rli_dialer_next_attempt_at(node)) : node->dialer.backoff_until;
}

rli_instant rli_node_backs_off_until(const struct rli_node *node)
{
    return rli_node_backs_off(node, node->needed);
}

bool rli_node_backing_off(const struct rli_node *node, rli_instant now)
{
    return node->state == RLI_NODE_OFF && now < rli_node_backs_off_until(node);
}

void rli_dialer_note_silence(struct rli_node *node)
{
    node->dialer.backoff = rli_max(node->dialer.backoff, backoff_first);
}

void rli_dialer_count_attempt(struct rli_node *node, rli_instant begun)
{
    node->dialer.eager_at = rli_add(rli_max(node->dialer.eager_at, begun), attempt_share);
}

rli_instant rli_dialer_next_attempt_at(const struct rli_node *node)
{
    return rli_add(node->dialer.eager_at, -attempt_share);
}
