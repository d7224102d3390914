/* SPDX-License-Identifier: MIT */
/* search.c - turns the addresses of seeds, and the Sentinels' lists of each other, into sources of the running poll.
 *
 * A search keeps no state: it starts from what the sources know, and sources.c drops those that are no longer needed. */
#include "discovery/search.h"

#include "os/sock_scope.h"

#include <string.h>

/* Older addresses of a name may have gone to other servers. This is longer than sources.c waits before it resolves a name again. */
static const rli_span addresses_last = 2000 * RLI_MS;

static void ask_addresses(struct rli_sources *sources, const struct rli_source *seed, rli_instant now)
{
    const struct rli_node *node = seed->node;

    if (node->dialer.address_count < 2 || node->state == RLI_NODE_RESOLVING || now > rli_add(node->expires, addresses_last))
        return;
    for (uint32_t i = 0; i < node->dialer.address_count; i++) {
        bool is_the_seed = i == node->dialer.address && node->state != RLI_NODE_OFF;
        struct rli_source *source = is_the_seed ? NULL : rli_sources_at_address(sources, seed, &node->dialer.addresses[i]);

        if (!source)
            continue;
        if (!source->member && source->done_in != sources->poll) /* The name vouches for whichever Sentinel is there now. */
            source->id[0] = '\0';
        rli_sources_ask(sources, source, now);
    }
}

static void ask_addresses_of_seeds(struct rli_sources *sources, rli_instant now)
{
    for (const struct rli_source *seed = sources->first; seed && seed->listed; seed = seed->next)
        ask_addresses(sources, seed, now);
}

void rli_search_cluster(struct rli_sources *sources, rli_instant now)
{
    if (sources->seeded && sources->stranded)
        ask_addresses_of_seeds(sources, now);
}

/* Is this Sentinel being asked already, under its id or at an address that a seed's name has? */
static bool is_asked(const struct rli_sources *sources, const struct rli_primary *sentinel)
{
    struct rli_address address = {0};

    (void)rli_address_numeric(sentinel->host, sentinel->port, &address);
    for (const struct rli_source *source = sources->first; source; source = source->next) {
        bool awaited = source->request.state != RLI_REQUEST_IDLE; /* An earlier poll may have waited for it in vain. */

        if (source->member && strcmp(source->id, sentinel->id) == 0)
            return true;
        if (awaited && source->node->url->pinned && rli_address_equal(source->node->url->pinned, &address))
            return true;
    }
    return false;
}

/* Sentinels go on listing one that is gone, and its address may be another server's by now. So one that they consider down is asked
 * only if there is no majority without it. */
static void ask_others(struct rli_sources *sources, const struct rli_sentinel_list *others, rli_instant now)
{
    for (const struct rli_known_sentinel *other = others->known; other < others->known + others->count; other++) {
        if ((other->down && !sources->stranded) || is_asked(sources, &other->server))
            continue;
        struct rli_source *source = rli_sources_announced(sources, &other->server);
        if (!source)
            continue;
        source->announced = true;
        if (!source->member && source->done_in != sources->poll)
            memcpy(source->id, other->server.id, sizeof source->id);
        rli_sources_ask(sources, source, now);
    }
}

void rli_search_sentinels(struct rli_sources *sources, rli_instant now)
{
    if (!sources->voter->url->sentinels)
        return;
    if (sources->seeded)
        ask_addresses_of_seeds(sources, now);
    for (const struct rli_source *source = sources->first; source; source = source->next)
        if (source->listed_in && (sources->stranded || source->listed_in + 1 >= sources->poll))
            ask_others(sources, &source->queries->others, now);
}
