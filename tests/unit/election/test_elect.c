/* SPDX-License-Identifier: MIT */
/* test_elect.c - elections through the engine, against small servers in virtual time: who leads, until when, and when the lock is given back. */
#include "../elections.h"

#include "env/log.h"
#include "metrics/snapshot.h"

/* For an hour; and with the same term. */
static void leads_as_long_as_it_is_renewed(void **state)
{
    (void)state;
    begin(3);
    rl_election *e = an_election();
    assert_int_equal(standing(e).role, RL_ROLE_CANDIDATE);
    int64_t term = lead(e);
    for (int i = 0; i < 3600; i++) {
        pass(1000 * MS);
        assert_int_equal(next_step(e), 0);
        assert_int_equal(standing(e).role, RL_ROLE_LEADER);
        assert_true(standing(e).term == term && standing(e).left > 9000 * MS);
    }
    assert_int_equal(keepers(), 3);
    end_election(e);
    assert_int_equal(keepers(), 3); /* its work may still run */
    end();
}

/* S10.3, L1: however long the work takes to stop, nobody else leads before it has, and the lock is renewed meanwhile. */
static void given_back_only_when_the_work_has_stopped(void **state)
{
    (void)state;
    begin(3);
    rl_election_options options = options_of(15000);
    options.drain_ms = 60000;
    rl_election *e = election_with(&options);
    int64_t term = lead(e);
    rl_election *other = an_election();
    rli_election_resign(e, RLI_NEVER, fake.now);
    assert_int_equal(next_step(e), RL_ELECTION_STOP);
    assert_int_equal(event.reason, RL_STOP_RESIGNED);
    assert_int_equal(standing(e).role, RL_ROLE_STOPPING);
    for (int i = 0; i < 50; i++) {
        pass(1000 * MS);
        assert_int_equal(next_step(other), 0);
        assert_int_equal(keepers(), 3);
    }
    assert_int_equal(rli_election_stopped(e, term, fake.now), RL_OK);
    assert_int_equal(next_step(e), RL_ELECTION_FREE);
    assert_int_equal(event.status, RL_OK);
    pass(2010 * MS);
    assert_true(lead(other) > term);
    /* L12: it has resigned, and is a candidate all the same. */
    assert_int_equal(standing(e).role, RL_ROLE_CANDIDATE);
    assert_int_equal(rli_election_stopped(other, event.term, fake.now), RL_OK);
    assert_int_equal(next_step(other), RL_ELECTION_FREE);
    rli_election_campaign(other, false, fake.now);
    pass(4100 * MS);
    lead(e);
    end_election(e);
    end_election(other);
    end();
}

/* S10.2: whoever asks is told by the clock, though nothing has run since, as after SIGSTOP. Then LOST comes alone. */
static void by_the_clock(void **state)
{
    (void)state;
    begin(3);
    rl_election *e = an_election();
    lead(e);
    fake.now += 14000 * MS;
    assert_int_equal(standing(e).step, RLI_TERM_ABORTS);
    fake.now += 1000 * MS;
    assert_int_equal(standing(e).step, RLI_TERM_LOST);
    assert_int_equal(standing(e).role, RL_ROLE_CANDIDATE);
    assert_true(standing(e).term == 0 && standing(e).left == 0);
    assert_int_equal(next_step(e), RL_ELECTION_LOST);
    end_election(e);
    end();
}

/* S10.7: a late worker of another term confirms nothing. */
static void a_confirmation_names_its_term(void **state)
{
    (void)state;
    begin(1);
    rl_election *e = an_election();
    int64_t term = lead(e);
    assert_int_equal(rli_election_stopped(e, term - 1, fake.now), RL_E_INVALID);
    assert_int_equal(rli_election_stopped(e, 0, fake.now), RL_E_INVALID);
    assert_int_equal(next_step(e), 0);
    assert_int_equal(keepers(), 1);
    assert_int_equal(rli_election_stopped(e, term, fake.now), RL_OK);
    assert_int_equal(standing(e).role, RL_ROLE_CANDIDATE);
    assert_int_equal(standing(e).term, 0);
    assert_int_equal(next_step(e), RL_ELECTION_FREE);
    int64_t second = lead(e); /* nobody else wants it */
    assert_true(second > term);
    assert_int_equal(rli_election_stopped(e, term, fake.now), RL_E_INVALID);
    assert_int_equal(standing(e).role, RL_ROLE_LEADER);
    end_election(e);
    end();
}

/* L4: servers that say nothing; all from local clocks. The first tries fail, STOP after 10 s, ABORT 1 s before the end. */
static void silence(void **state)
{
    (void)state;
    begin(3);
    rl_election *e = an_election();
    lead(e);
    rli_instant began = fake.now;
    all_deaf(true);
    pass(5000 * MS);
    assert_int_equal(next_step(e), RL_ELECTION_JEOPARDY);
    pass(9999 * MS - (fake.now - began));
    assert_int_equal(next_step(e), 0);
    calls = 0;
    pass(1 * MS);
    assert_int_equal(calls, 1);
    assert_int_equal(next_step(e), RL_ELECTION_STOP);
    assert_int_equal(event.reason, RL_STOP_NOT_RENEWED);
    assert_int_equal(event.deadline_ms, 15000 - 152 - 1000 - 10000);
    pass(event.deadline_ms * MS);
    assert_int_equal(next_step(e), RL_ELECTION_ABORT);
    assert_int_equal(event.remaining_ms, 1000);
    pass(1000 * MS);
    assert_int_equal(next_step(e), RL_ELECTION_LOST);
    assert_true(fake.now - began == (15000 - 152) * MS);
    assert_int_equal(next_step(e), 0);
    all_deaf(false);
    lead_within(e, 5100);
    end_election(e);
    end();
}

/* S10.4, S10.5, D12, L2: after ABORT nothing is renewed, though the servers are fine and the work never stops. */
static void a_hung_leader_does_not_lead_for_ever(void **state)
{
    (void)state;
    begin(3);
    rl_election *e = an_election();
    lead(e);
    rl_election *other = an_election();
    rli_election_resign(e, 5000 * MS, fake.now);
    assert_int_equal(next_step(e), RL_ELECTION_STOP);
    pass(5000 * MS);
    assert_int_equal(next_step(e), RL_ELECTION_ABORT);
    rli_instant aborted = fake.now;
    forget_logs();
    while (next_step(e) != RL_ELECTION_LOST) {
        assert_true(fake.now - aborted <= 15000 * MS);
        pass(100 * MS);
    }
    assert_null(strstr(net.servers[0].log, "RENEW"));
    pass(3000 * MS);
    lead(other);
    end_election(e);
    end_election(other);
    end();
}

/* D12: a renewal that waits for a connection at ABORT comes to nothing. */
static void what_was_not_sent_is_not_renewed(void **state)
{
    (void)state;
    begin(1);
    rl_election *e = an_election();
    lead(e);
    restart(0, false);
    net.servers[0].unheard = true;
    for (int i = 0; !e->lock->trying; i++) {
        assert_true(i < 5000);
        pass(1 * MS);
    }
    rli_election_resign(e, 0, fake.now);
    assert_int_equal(next_step(e), RL_ELECTION_ABORT);
    forget_logs();
    rli_node_connected(node_of(0), fake.now);
    settle();
    assert_non_null(strstr(net.servers[0].log, "RENEW [a#0 "));
    end_election(e);
    end();
}

/* L5, S5.5: lost at the next renewal, and never leader again in that term. */
static void deleted_by_hand(void **state)
{
    (void)state;
    begin(3);
    rl_election *e = an_election();
    int64_t term = lead(e);
    for (uint32_t i = 0; i < 2; i++)
        hold_by_other(&net.servers[i], "a", 5000 * MS);
    pass(4600 * MS);
    assert_int_equal(next_step(e), RL_ELECTION_LOST);
    assert_int_equal(standing(e).role, RL_ROLE_CANDIDATE);
    assert_int_equal(rli_election_stopped(e, term, fake.now), RL_LOST);
    pass(4000 * MS);
    assert_true(lead(e) > term);
    end_election(e);
    end();
}

/* S10.8, L8: whoever comes late does not lead. The lock is not renewed before, and given back; then nobody stands in for the application. */
static void who_does_not_come_does_not_lead(void **state)
{
    (void)state;
    begin(3);
    rl_election *e = an_election();
    pass(9999 * MS);
    assert_int_equal(keepers(), 3);
    assert_int_equal(standing(e).role, RL_ROLE_CANDIDATE);
    assert_int_equal(standing(e).left, 0);
    pass(1 * MS);
    assert_int_equal(keepers(), 0);
    assert_int_equal(next_step(e), 0);
    pass(60000 * MS);
    assert_int_equal(keepers(), 0);
    e->attended = true;
    rli_election_wake(e);
    lead(e);

    /* Paused for longer than the lease, right after it has won. */
    rl_election *late = an_election();
    rli_election_campaign(e, false, fake.now);
    assert_int_equal(rli_election_stopped(e, event.term, fake.now), RL_OK);
    pass(2010 * MS);
    fake.now += 20000 * MS;
    assert_false(rli_election_take(late, &event, fake.now));
    end_election(e);
    end_election(late);
    end();
}

/* L12: a candidate that withdraws leaves nothing, and stands again after a while. */
static void a_candidate_resigns(void **state)
{
    (void)state;
    begin(3);
    hold_by_other(&net.servers[0], "a", 60000 * MS);
    hold_by_other(&net.servers[1], "a", 60000 * MS);
    rl_election *e = an_election();
    pass(100 * MS);
    rli_election_resign(e, RLI_NEVER, fake.now);
    rli_election_resign(e, RLI_NEVER, fake.now);
    pass(1900 * MS);
    assert_int_equal(holder(&net.servers[2], "a"), 0);
    lose_keys(&net.servers[0]);
    lose_keys(&net.servers[1]);
    assert_int_equal(next_step(e), 0);
    lead_within(e, 2100);
    end_election(e);
    end();
}

/* S10.13, L13: told once; until somebody says that it is worth another try. */
static void refused_by_the_servers(void **state)
{
    (void)state;
    begin(3);
    rl_election *e = an_election();
    for (int i = 0; i < 3; i++)
        net.servers[i].says = "-NOPERM this user has no permissions to run the 'evalsha' command\r\n";
    assert_int_equal(next_step(e), RL_ELECTION_FAILED);
    assert_int_equal(event.status, RL_E_AUTH);
    assert_int_equal(event.role, RL_ROLE_FOLLOWER);
    pass(10000 * MS);
    assert_int_equal(next_step(e), 0);
    for (int i = 0; i < 3; i++)
        net.servers[i].says = NULL;
    rli_election_campaign(e, true, fake.now);
    lead(e);
    end_election(e);
    end();
}

/* S10.13: a majority that is down is waited out, at intervals of retry_ms / 2 .. retry_ms. */
static void servers_that_are_down(void **state)
{
    (void)state;
    begin(1);
    net.servers[0].refuses = true;
    rl_election *e = an_election();
    pass(60000 * MS);
    assert_int_equal(next_step(e), 0);
    net.servers[0].refuses = false;
    pass(2100 * MS);
    lead(e);
    end_election(e);
    end();
}

/* ---- What is said of leaders --------------------------------------------------------------------------------------------------------------- */

/* S10.12, L9: nobody, the leader, its next value, nobody again; each once, and within a look. L10: also if it dies. */
static void observed(void **state)
{
    (void)state;
    begin(3);
    rl_election *observer = an_observer();
    assert_int_equal(next(observer), RL_ELECTION_VACANT);
    assert_int_equal(event.role, RL_ROLE_FOLLOWER);
    assert_int_equal(next(observer), 0);
    rl_election *e = an_election();
    int64_t term = lead(e);
    pass(2001 * MS);
    assert_int_equal(next(observer), RL_ELECTION_LEADER_SEEN);
    assert_true(leader_is(term, ""));
    assert_true(event.leader->stable_ms > 12000 && event.leader->stable_ms < 15000 - 152);
    pass(10000 * MS);
    assert_int_equal(next(observer), 0);
    assert_int_equal(rli_election_proclaim(e, "a:1", 3, fake.now), RL_OK);
    assert_int_equal(rli_election_proclaim(e, "a:2", 3, fake.now), RL_OK);
    assert_int_equal(next(e), RL_ELECTION_PROCLAIMED);
    pass(2001 * MS);
    assert_int_equal(next(observer), RL_ELECTION_LEADER_SEEN);
    assert_true(leader_is(term, "a:2") && event.leader->seq == 3);
    end_election(e); /* as if it had died: its lock stays */
    rli_instant died = fake.now;
    while (next(observer) != RL_ELECTION_VACANT)
        pass(100 * MS);
    assert_true(fake.now - died <= 17001 * MS);
    end_election(observer);
    end();
}

/* L18: whatever a quorum had noted, also if the leader died, and a server lost all. */
static void the_next_leader_gets_the_last_value(void **state)
{
    (void)state;
    for (uint32_t lost = 0; lost < 3; lost++) {
        begin(3);
        rl_election *e = an_election();
        int64_t term = lead(e);
        assert_true(leader_is(0, ""));
        pass(0);
        net.servers[2].deaf = true;
        assert_int_equal(rli_election_proclaim(e, "12:05 done", 10, fake.now), RL_OK);
        assert_int_equal(next_step(e), 0);
        pass(300 * MS);
        end_election(e);
        net.servers[2].deaf = false;
        if (lost < 2)
            lose_keys(&net.servers[2]);
        pass(16000 * MS);
        rl_election *successor = an_election();
        int64_t second = lead(successor);
        assert_int_equal(event.status, RL_OK);
        assert_true(second > term && leader_is(term, "12:05 done"));
        end_election(successor);
        end();
    }
}

/* A majority that says nothing is not a vacancy; the leader is known again when it speaks. */
static void not_known(void **state)
{
    (void)state;
    begin(3);
    rl_election *e = an_election(), *observer = an_observer();
    lead(e);
    pass(2001 * MS);
    while (next(observer))
        ;
    net.servers[0].deaf = net.servers[1].deaf = true;
    pass(2600 * MS);
    assert_int_equal(next(observer), RL_ELECTION_UNKNOWN);
    assert_int_equal(event.status, RL_E_NO_QUORUM);
    pass(4000 * MS);
    assert_int_equal(next(observer), 0); /* once */
    net.servers[0].deaf = net.servers[1].deaf = false;
    pass(2600 * MS);
    assert_int_equal(next(observer), RL_ELECTION_LEADER_SEEN);
    end_election(e);
    end_election(observer);
    end();
}

/* D15: whoever has a handicap lets the others go first, for so long after a vacancy; but not after a term of its own. */
static void handicapped(void **state)
{
    (void)state;
    begin(3);
    rl_election_options options = options_of(15000);
    options.handicap_ms = 5000;
    rl_election *slow = election_with(&options);
    pass(4999 * MS);
    assert_int_equal(keepers(), 0);
    pass(1 * MS);
    int64_t term = lead(slow);
    assert_int_equal(rli_election_stopped(slow, term, fake.now), RL_OK);
    assert_int_equal(next_step(slow), RL_ELECTION_FREE);
    pass(1 * MS);
    assert_int_equal(keepers(), 3);
    term = lead(slow);
    rl_election *fast = an_election();
    rli_election_resign(slow, RLI_NEVER, fake.now);
    assert_int_equal(rli_election_stopped(slow, term, fake.now), RL_OK);
    pass(2100 * MS);
    lead(fast);
    end_election(slow);
    end_election(fast);
    end();
}

/* S10.14, L17: each node is asked once in retry_ms x 0.5 .. 1, whoever looks. */
static void looks_are_few(void **state)
{
    (void)state;
    for (uint32_t campaign = 0; campaign < 2; campaign++) {
        begin(1);
        hold_by_other(&net.servers[0], "a", 3600000 * MS);
        rl_election_options options = options_of(15000);
        options.campaign = campaign;
        rl_election *e = election_with(&options);
        pass(10 * MS);
        int asked = 0;
        for (int i = 0; i < 600; i++) {
            forget_logs();
            pass(1000 * MS);
            next(e);
            for (const char *at = net.servers[0].log; (at = strstr(at, "a")); at++)
                asked++;
        }
        assert_true(asked >= 300 && asked <= 440); /* 400 */
        end_election(e);
        end();
    }
}

/* What /metrics says of one metric. */
static void check_metric(const char *sample)
{
    static char text[30000];
    rl_stats *stats;

    assert_int_equal(rl_stats_new(&stats), RL_OK);
    rli_snapshot_take(stats, net.client, fake.now);
    assert_true(rl_stats_text((const rl_stats *const *)&stats, NULL, 1, text, sizeof text) < sizeof text);
    if (!strstr(text, sample))
        fail_msg("not there: %s", sample);
    rl_stats_free(stats);
}

/* O11: whoever never leads says so from the start; then who does, and how long nobody did. */
static void the_counters_know_the_leader(void **state)
{
    rl_election *election;
    (void)state;

    begin(1);
    hold_by_other(&net.servers[0], "a", 20000 * MS);
    election = an_election();
    check_metric("\nredlatch_leader{election=\"a\"} 0\n");
    pass(5000 * MS);
    check_metric("\nredlatch_leader{election=\"a\"} 0\n");
    check_metric("\nredlatch_leader_changes_total{election=\"a\"} 0\n");
    assert_true(rli_log_open(&net.client->env, 10, RL_LOG_ELECTION));
    lead_within(election, 40000);
    check_metric("\nredlatch_leader{election=\"a\"} 1\n");
    check_metric("\nredlatch_leader_changes_total{election=\"a\"} 1\n");
    rl_log_record record = {0};
    while (record.step != RL_ELECTION_LEADING) {
        assert_int_equal(record.holder, 0); /* another's */
        assert_true(rli_log_take(&net.client->env, &record));
    }
    assert_string_equal(record.name, "a");
    assert_true(record.holder && record.fence == event.term);
    end_election(election);
    end();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(leads_as_long_as_it_is_renewed),
        cmocka_unit_test(given_back_only_when_the_work_has_stopped),
        cmocka_unit_test(by_the_clock),
        cmocka_unit_test(a_confirmation_names_its_term),
        cmocka_unit_test(silence),
        cmocka_unit_test(a_hung_leader_does_not_lead_for_ever),
        cmocka_unit_test(what_was_not_sent_is_not_renewed),
        cmocka_unit_test(deleted_by_hand),
        cmocka_unit_test(who_does_not_come_does_not_lead),
        cmocka_unit_test(a_candidate_resigns),
        cmocka_unit_test(refused_by_the_servers),
        cmocka_unit_test(servers_that_are_down),
        cmocka_unit_test(observed),
        cmocka_unit_test(the_next_leader_gets_the_last_value),
        cmocka_unit_test(not_known),
        cmocka_unit_test(handicapped),
        cmocka_unit_test(looks_are_few),
        cmocka_unit_test(the_counters_know_the_leader),
    };
    return cmocka_run_group_tests_name("elect", tests, NULL, NULL);
}
