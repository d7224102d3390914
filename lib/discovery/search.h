/* SPDX-License-Identifier: MIT */
/* search.h - finds sources that the URL does not list. These are the `search` functions of struct rli_poll_rules. Private to
 * topology/. */
#ifndef RLI_SEARCH_H
#define RLI_SEARCH_H

#include "discovery/sources.h"

/* Asks the other addresses of the seeds' names, once the first ones have led to no majority. */
void rli_search_cluster(struct rli_sources *sources, rli_instant now);
/* With ?sentinels=, asks all addresses of the seeds' names, and the Sentinels that others list (T14). */
void rli_search_sentinels(struct rli_sources *sources, rli_instant now);

#endif
