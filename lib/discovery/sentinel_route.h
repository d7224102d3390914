/* SPDX-License-Identifier: MIT */
/* sentinel_route.h - how a new connection reaches one particular Sentinel, although its host name may stand for several. */
#ifndef RLI_SENTINEL_ROUTE_H
#define RLI_SENTINEL_ROUTE_H

#include "discovery/slot_map.h"
#include "env/url.h"
#include "os/port.h"

enum { RLI_MAX_SENTINEL_ROUTES = 2 * RLI_MAX_URL_HOSTS };

struct rli_sentinel_route {
    struct rli_primary server; /* Only a discovered Sentinel has an id. */
    struct rli_address pinned; /* Its size is 0 if any address of the host will do. */
};

#endif
