/* SPDX-License-Identifier: MIT */
/* sentinel_route.h - how a new connection reaches one particular Sentinel, although its host name may stand for several. */
#ifndef RLI_SENTINEL_ROUTE_H
#define RLI_SENTINEL_ROUTE_H

#include "discovery/slot_map.h"
#include "env/url.h"
#include "os/port.h"

#include <string.h>

enum { RLI_MAX_SENTINEL_ROUTES = 2 * RLI_MAX_URL_HOSTS };

struct rli_sentinel_route {
    struct rli_primary server; /* Only a discovered Sentinel has an id. */
    struct rli_primary polled; /* This host is tried first. Its port is 0 if the Sentinel has not answered the polls. */
    struct rli_address pinned; /* This is the address of that host at which it has. */
};

static inline bool rli_same_host(const struct rli_primary *a, const struct rli_primary *b)
{
    return a->port == b->port && strcmp(a->host, b->host) == 0;
}

#endif
