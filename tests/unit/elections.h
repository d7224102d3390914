/* SPDX-License-Identifier: MIT */
/* elections.h - elections of one client, and steps of theirs, in the world of servers.h. For one file of a program. */
#ifndef RLT_ELECTIONS_H
#define RLT_ELECTIONS_H

#include "servers.h"

#include "election/office.h"

static int calls; /* of the front, that there is something to tell */

static inline void on_call(rl_election *election)
{
    (void)election;
    calls++;
}

static inline rl_election_options options_of(int64_t lease_ms)
{
    rl_election_options options;
    rl_election_options_init(&options);
    options.name = "a";
    options.name_len = 1;
    options.lease_ms = lease_ms;
    return options;
}

static inline rl_election *election_with(const rl_election_options *options)
{
    rl_request request = rli_election_request(options, net.client->env.fence);
    rl_lock *wanted = rli_client_lock(net.client, &request, NULL);
    struct rli_term rules;

    assert_int_equal(rli_election_fault(options, &net.client->env.terms, false, &rules), RL_FAULT_NONE);
    wanted->ttl = rli_from_ms(options->lease_ms);
    rl_election *election =
        rli_election_new(rli_elections_get(net.client), &net.client->engine, &rules, rli_from_ms(options->retry_ms), wanted);
    election->call = on_call;
    election->campaigns = options->campaign;
    election->attended = true;
    election->handicap = rli_from_ms(options->handicap_ms);
    election->tries_at = options->handicap_ms ? RLI_NEVER : 0;
    election->herald.seen = RLI_UNDECIDED;
    return election;
}

static inline rl_election *an_election(void)
{
    rl_election_options options = options_of(15000);
    return election_with(&options);
}

static inline void end_election(rl_election *election)
{
    rli_election_end(election, fake.now);
    settle();
    rli_election_free(election);
}

/* The next event; 0 = none. */
static rl_election_event event;
static inline int next(rl_election *election)
{
    pass(0);
    return rli_election_take(election, &event, fake.now) ? event.kind : 0;
}

/* ... of its own terms. */
static inline int next_step(rl_election *election)
{
    int kind;
    while ((kind = next(election)) >= RL_ELECTION_LEADER_SEEN && kind <= RL_ELECTION_PROCLAIMED)
        ;
    return kind;
}

static inline int64_t lead(rl_election *election)
{
    assert_int_equal(next_step(election), RL_ELECTION_LEADING);
    assert_int_equal(event.role, RL_ROLE_LEADER);
    return event.term;
}

/* Within that time. */
static inline int64_t lead_within(rl_election *election, int64_t ms)
{
    rli_instant end = fake.now + ms * MS;
    while (next_step(election) != RL_ELECTION_LEADING) {
        assert_true(fake.now < end);
        pass(10 * MS);
    }
    return event.term;
}

static inline struct rli_standing standing(rl_election *election)
{
    return rli_election_look(election, false, fake.now);
}

static inline int keepers(void)
{
    int count = 0;
    for (uint32_t i = 0; i < net.count; i++)
        count += holder(&net.servers[i], "a") != 0;
    return count;
}

static inline void all_deaf(bool deaf)
{
    for (uint32_t i = 0; i < net.count; i++)
        net.servers[i].deaf = deaf;
}

static inline rl_election *an_observer(void)
{
    rl_election_options options = options_of(15000);
    options.campaign = 0;
    return election_with(&options);
}

static inline bool leader_is(int64_t term, const char *value)
{
    const rl_leader *leader = event.leader;
    return leader && leader->term == term && leader->value_len == strlen(value) &&
           memcmp(leader->value, value, leader->value_len) == 0;
}

#endif
