/* SPDX-License-Identifier: MIT */
/* test_election_recipes.c - follows the recipes of redlatch_election.h as they are written. Each wait has a limit here, so that a
 * recipe that hangs or spins fails. */
#include "real.h"

#include "redlatch_election.h"

#include <poll.h>

static const char key[] = "rl:office";

enum { SHORT_LEASE = 6000 }; /* for a loss, which the next renewal finds */

struct member {
    rl_client *client;
    rl_election *election;
    int64_t term; /* from LEADING, until it has called rl_election_stopped; else 0 */
};

static struct member join(int64_t lease_ms)
{
    struct member member = {.client = hasty(ts_server_url(P1), lease_ms / 10)};
    rl_election_options options;

    rl_election_options_init(&options);
    options.name = "office";
    options.name_len = strlen("office");
    options.lease_ms = lease_ms;
    options.retry_ms = 100;
    ts_equal(rl_election_new(member.client, &options, &member.election), RL_OK);
    return member;
}

static void leave(const struct member *member)
{
    rl_election_free(member->election);
    rl_client_free(member->client);
}

static bool comes(struct member *member, int kind, int64_t within_ms)
{
    rl_election_event event = {.size = sizeof event};

    while (rl_election_next(member->election, within_ms, &event) == RL_OK) {
        if (event.kind == RL_ELECTION_LEADING)
            member->term = event.term;
        if (event.kind == kind)
            return true;
    }
    return false;
}

static void await_event(struct member *member, int kind)
{
    ts_check(comes(member, kind, LONG), "event %d did not come", kind);
}

/* Another holder has the lock now, or nobody if that is NULL. */
static struct member leader_that_has_lost(const char *to)
{
    struct member member = join(SHORT_LEASE);

    await_event(&member, RL_ELECTION_LEADING);
    if (to)
        ts_set_px(P1, key, to, 0);
    else
        ts_del(P1, key);
    await_event(&member, RL_ELECTION_LOST);
    return member;
}

/* ---- Ending an election (rl_election_campaign) ---- */

/* Returns the result of rl_election_stopped, or RL_OK for a candidate. */
static int end_with_events(struct member *member)
{
    ts_equal(rl_election_campaign(member->election, 0), RL_OK);
    ts_equal(rl_election_resign(member->election, 10000), RL_OK);
    if (!member->term)
        return RL_OK;
    int rc = rl_election_stopped(member->election, member->term);
    if (rc == RL_OK)
        await_event(member, RL_ELECTION_FREE);
    return rc;
}

static void check_that_another_can_lead(void)
{
    ts_check(ts_wait_released(P1, key, SOON), "the lock was not released");
    struct member next = join(LONG);

    await_event(&next, RL_ELECTION_LEADING);
    ts_equal(end_with_events(&next), RL_OK);
    leave(&next);
}

static void a_candidate_and_a_leader_end(void **state)
{
    (void)state;
    struct member leader = join(LONG), candidate = join(LONG);

    await_event(&leader, RL_ELECTION_LEADING);
    await_event(&candidate, RL_ELECTION_LEADER_SEEN);
    ts_equal(end_with_events(&candidate), RL_OK);
    ts_equal(rl_election_role(candidate.election), RL_ROLE_FOLLOWER);
    ts_equal(end_with_events(&leader), RL_OK);
    ts_check(!ts_exists(P1, key), "the lock is held after FREE");
    check_that_another_can_lead();
    leave(&leader);
    leave(&candidate);
}

/* It has won, but has not read LEADING, so it takes itself for a candidate. */
static void a_candidate_ends_as_it_wins(void **state)
{
    (void)state;
    struct member leader = join(LONG), candidate = join(LONG);

    await_event(&leader, RL_ELECTION_LEADING);
    await_event(&candidate, RL_ELECTION_LEADER_SEEN);
    ts_equal(end_with_events(&leader), RL_OK);
    leave(&leader);
    ts_check(ts_wait_present(P1, key, SOON), "the candidate has not won");
    ts_equal(end_with_events(&candidate), RL_OK);
    leave(&candidate);
    check_that_another_can_lead();
}

static void a_leader_ends_after_lost(void **state)
{
    static const char another[] = "0123456789abcdef0123456789abcdef:another";

    (void)state;
    struct member member = leader_that_has_lost(another);

    ts_equal(end_with_events(&member), RL_LOST);
    leave(&member);
    ts_check(ts_holds(P1, key, another), "the next holder's lock is gone");
}

/* Meanwhile it has won again, and the term that it confirms is not the present one. */
static void a_leader_ends_long_after_lost(void **state)
{
    (void)state;
    struct member member = leader_that_has_lost(NULL);

    ts_check(ts_wait_present(P1, key, SOON), "it has not won again");
    ts_check(end_with_events(&member) != RL_OK, "a lost term was confirmed");
    leave(&member);
    ts_check(ts_wait_absent(P1, key, LONG), "the lock is still held");
}

struct runner {
    struct member member;
    pthread_t thread;
    atomic_bool works, returned;
    int rc;
};

static int work(rl_election *election, int64_t term, void *runner)
{
    (void)term;
    ((struct runner *)runner)->works = true;
    while (rl_election_check(election) == RL_OK)
        ts_sleep_ms(1);
    return 0;
}

static void *run(void *arg)
{
    struct runner *runner = arg;

    runner->rc = rl_election_run(runner->member.election, work, runner);
    runner->returned = true;
    return NULL;
}

static bool is_set(void *flag)
{
    return *(atomic_bool *)flag;
}

static bool has_a_queue(void *unused)
{
    (void)unused;
    return ts_exists(P1, "{rl:office}:queue");
}

static void end_run(struct runner *runner)
{
    ts_equal(rl_election_campaign(runner->member.election, 0), RL_OK);
    ts_equal(rl_election_resign(runner->member.election, 10000), RL_OK);
    ts_check(ts_eventually(SOON, is_set, &runner->returned), "rl_election_run goes on");
    ts_equal(pthread_join(runner->thread, NULL), 0);
    ts_equal(runner->rc, RL_CANCELED);
    leave(&runner->member);
}

static void a_candidate_and_a_leader_end_their_runs(void **state)
{
    static struct runner leader, candidate;

    (void)state;
    leader.member = join(LONG);
    candidate.member = join(LONG);
    ts_equal(pthread_create(&leader.thread, NULL, run, &leader), 0);
    ts_check(ts_eventually(SOON, is_set, &leader.works), "nobody leads");
    ts_equal(pthread_create(&candidate.thread, NULL, run, &candidate), 0);
    ts_check(ts_eventually(SOON, has_a_queue, NULL), "the candidate does not wait");
    end_run(&candidate);
    end_run(&leader);
    ts_check(!candidate.works, "the candidate has led");
    check_that_another_can_lead();
}

/* ---- The loop on rl_election_fd ---- */

/* Calls rl_client_stop at the first event of that kind. Returns the result that has ended the loop. */
static int watch_descriptor(struct member *member, int stop_at)
{
    struct pollfd ready = {rl_election_fd(member->election), POLLIN, 0};
    rl_election_event event = {.size = sizeof event};
    int rc = RL_BUSY;

    for (int turns = 0; rc == RL_BUSY; turns++) {
        ts_check(turns < 100, "the loop spins");
        ts_check(poll(&ready, 1, LONG) == 1, "the loop hangs");
        bool stops = false;
        while ((rc = rl_election_next(member->election, 0, &event)) == RL_OK) {
            stops = stops || event.kind == stop_at;
            if (event.kind == RL_ELECTION_STOP)
                ts_equal(rl_election_stopped(member->election, event.term), RL_OK);
        }
        if (stops) /* only now, so that the descriptor has to tell of it */
            rl_client_stop(member->client);
    }
    return rc;
}

static void the_descriptor_loop_ends_with_the_client(void **state)
{
    (void)state;
    struct member leader = join(LONG), candidate = join(LONG);

    await_event(&leader, RL_ELECTION_LEADING);
    ts_equal(watch_descriptor(&candidate, RL_ELECTION_LEADER_SEEN), RL_CANCELED);
    leave(&candidate);
    ts_equal(end_with_events(&leader), RL_OK);
    leave(&leader);

    leader = join(LONG);
    ts_equal(watch_descriptor(&leader, RL_ELECTION_LEADING), RL_CANCELED);
    ts_check(!ts_exists(P1, key), "the loop has ended before the release");
    leave(&leader);
}

/* ---- Leaving the election at LOST, until the old work has ended ---- */

/* The key on the server would not show that the client has read the grant. */
static bool has_won(void *client)
{
    return stats_of(client).held == 1;
}

/* The call comes at once, or after the process has already won again. */
static void no_term_begins_beside_the_old_work(void **state)
{
    (void)state;
    for (int late = 0; late < 2; late++) {
        struct member member = leader_that_has_lost(NULL);
        int64_t old_term = member.term;

        ts_check(!late || ts_eventually(SOON, has_won, member.client), "it does not stand again by itself");
        ts_equal(rl_election_campaign(member.election, 0), RL_OK);
        ts_check(!comes(&member, RL_ELECTION_LEADING, 1000), "it leads while the old work runs");
        ts_equal(rl_election_term(member.election), 0);
        ts_equal(rl_election_check(member.election), RL_LOST);
        ts_check(ts_wait_absent(P1, key, SOON), "it keeps others from leading");

        ts_equal(rl_election_campaign(member.election, 1), RL_OK);
        await_event(&member, RL_ELECTION_LEADING);
        ts_check(member.term > old_term, "the term has not risen");
        (void)end_with_events(&member);
        leave(&member);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        REAL_TEST(no_term_begins_beside_the_old_work),
        REAL_TEST(a_leader_ends_after_lost),
        REAL_TEST(a_leader_ends_long_after_lost),
        REAL_TEST(a_candidate_and_a_leader_end),
        REAL_TEST(a_candidate_ends_as_it_wins),
        REAL_TEST(a_candidate_and_a_leader_end_their_runs),
        REAL_TEST(the_descriptor_loop_ends_with_the_client),
    };
    return REAL_RUN_SPREAD(3, "election_recipes", tests);
}
