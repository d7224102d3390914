/* SPDX-License-Identifier: MIT */
/* finding.h - what is wrong with a server, or with a client's options for it, by the facts (facts.h). Pure.
 *
 * A new finding is a line of the table in finding.c, its number in enum rl_finding_code, and a case in its test. */
#ifndef RLI_FINDING_H
#define RLI_FINDING_H

#include "proto/facts.h"

#include "redlatch.h"

/* Which findings there are, by numbers from 0: the most important first. */
uint32_t rli_findings(void);

/* False: the finding is about a Sentinel or Cluster URL as a whole. */
bool rli_finding_is_of_one_server(uint32_t which);

/* Is that one to be made? Then *ret (but for its size and node) is it, and its severity the result; else 0. */
int rli_finding(uint32_t which, const struct rli_facts *facts, rl_finding *ret);

/* Returns the round trips of a new client's first request for that enum rli_url_kind, without TLS. */
int rli_first_round_trips(int64_t url_kind);

#endif
