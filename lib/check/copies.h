/* SPDX-License-Identifier: MIT */
/* copies.h - servers that would vote twice. */
#ifndef RLI_COPIES_H
#define RLI_COPIES_H

#include "api/client.h"

/* Marks the nodes that are the same server as another, or its replica, and so would vote twice. False: there are none. */
bool rli_find_copies(struct rli_voter *voters, const struct rli_url *urls, struct rli_result *results, uint32_t count);

#endif
