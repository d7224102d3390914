/* SPDX-License-Identifier: MIT */
/* address_map.h - rl_options.address_map: where to connect for an address that Sentinels or cluster nodes announce. Pure. */
#ifndef RLI_ADDRESS_MAP_H
#define RLI_ADDRESS_MAP_H

#include "env/url.h"

enum { RLI_MAX_MAPPINGS = 512 };

/* A zeroed map is empty. */
struct rli_address_map {
    struct rli_mapping {
        struct rli_url_host announced, target;
    } * entries;
    uint32_t count;
};

/* `text` may be NULL. Returns RL_OK, RL_E_NO_MEMORY, or RL_E_INVALID with an enum rl_fault. The map must be freed in each case. */
int rli_address_map_parse(const char *text, struct rli_address_map *ret, int *ret_fault);
void rli_address_map_free(struct rli_address_map *map);

/* Returns the target for an address, or NULL if the map has none. */
const struct rli_url_host *rli_address_map_find(const struct rli_address_map *map, const char *host, uint16_t port);

#endif
