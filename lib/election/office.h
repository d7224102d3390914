/* SPDX-License-Identifier: MIT */
/* office.h - the public calls of an election that both fronts have; the blocking ones are in lead.c. */
#ifndef RLI_OFFICE_H
#define RLI_OFFICE_H

#include "api/client.h"
#include "election/elect.h"

/* Inside the election's client, or why not. */
int rli_office_enter(const rl_election *election, struct rli_call *ret_inside);

/* Inside: an election as the caller's options say. */
int rli_office_make(struct rli_client *client, const rl_election_options *options, rl_election **ret_election);

/* The client's elections, or NULL if it never had one. The second makes room for them then, and returns NULL if out of memory. */
struct rli_elections *rli_elections_find(const struct rli_client *client);
struct rli_elections *rli_elections_get(struct rli_client *client);

/* Sets rl_last_error for an event that is being handed out, if it is a loss or a failure. */
void rli_explain_event(const struct rli_client *client, const rl_election *election, const rl_election_event *event);

#endif
