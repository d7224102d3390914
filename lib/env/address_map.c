/* SPDX-License-Identifier: MIT */
/* address_map.c - reads entries of the form ANNOUNCED:PORT=TARGET:PORT, separated by commas or blanks. */
#include "env/address_map.h"

#include "os/port.h"

#include <string.h>

static const char blanks[] = " \t\r\n", separators[] = ", \t\r\n";

/* Reads the address at *text, and moves *text past it and the blanks that follow. */
static int read_address(const char **text, struct rli_url_host *ret)
{
    struct rli_slice address = {*text, *text + strcspn(*text, "=, \t\r\n")};

    *text = address.to + strspn(address.to, blanks);
    return rli_url_parse_host(address, ret);
}

static int read_entry(const char **text, struct rli_mapping *ret)
{
    int rc = read_address(text, &ret->announced);

    if (rc || **text != '=')
        return rc ? rc : RL_E_INVALID;
    *text += 1 + strspn(*text + 1, blanks);
    return read_address(text, &ret->target);
}

static bool repeats_an_address(const struct rli_address_map *map, const struct rli_mapping *entry)
{
    for (const struct rli_mapping *earlier = map->entries; earlier < entry; earlier++)
        if (rli_url_same_host(earlier->announced, entry->announced) || rli_url_same_host(earlier->target, entry->target))
            return true;
    return false;
}

int rli_address_map_parse(const char *text, struct rli_address_map *ret, int *ret_fault)
{
    size_t room = 1; /* The entry at fault may lack its '='. */

    *ret = (struct rli_address_map){0};
    if (!text)
        return RL_OK;
    for (const char *c = text; *c && room <= RLI_MAX_MAPPINGS; c++)
        room += *c == '=';
    ret->entries = rli_calloc(room * sizeof *ret->entries);
    if (!ret->entries)
        return RL_E_NO_MEMORY;
    while (*(text += strspn(text, separators))) {
        int rc = ret->count < RLI_MAX_MAPPINGS ? read_entry(&text, &ret->entries[ret->count++]) : RL_E_INVALID;

        if (rc == RL_E_NO_MEMORY)
            return rc;
        if (rc || repeats_an_address(ret, &ret->entries[ret->count - 1])) {
            *ret_fault = rc ? RL_FAULT_ADDRESS_MAP : RL_FAULT_ADDRESS_MAP_TWICE;
            return RL_E_INVALID;
        }
    }
    return RL_OK;
}

void rli_address_map_free(struct rli_address_map *map)
{
    for (uint32_t i = 0; i < map->count; i++) {
        rli_free(map->entries[i].announced.host);
        rli_free(map->entries[i].target.host);
    }
    rli_free(map->entries);
    *map = (struct rli_address_map){0};
}

const struct rli_url_host *rli_address_map_find(const struct rli_address_map *map, const char *host, uint16_t port)
{
    for (uint32_t i = 0; i < map->count; i++)
        if (rli_url_same_host(map->entries[i].announced, (struct rli_url_host){.host = (char *)(uintptr_t)host, .port = port}))
            return &map->entries[i].target;
    return NULL;
}
