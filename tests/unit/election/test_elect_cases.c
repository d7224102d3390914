/* SPDX-License-Identifier: MIT */
/* test_elect_cases.c - what users of other libraries have met with elections, in virtual time. The cases have numbers, L1 to L21; those that are not
 * here are in test_elect.c, test_term.c and real/test_election.c. */
#include "../elections.h"
#include "metrics/snapshot.h"

/* L6: its connections break twice while it wins. The keys of the attempts that came to nothing are not in its way. */
static void reconnects_while_winning(void **state)
{
    (void)state;
    begin(3);
    rl_election *e = an_election();
    for (int round = 0; round < 2; round++) {
        for (uint32_t i = 0; i < 3; i++)
            net.servers[i].mute = true;
        pass(1 * MS);
        for (uint32_t i = 0; i < 3; i++) {
            restart(i, false);
            net.servers[i].mute = false;
        }
        pass(1 * MS);
    }
    lead_within(e, 5000);
    pass(5000 * MS); /* a renewal tops up */
    int token = holder(&net.servers[0], "a");
    for (uint32_t i = 0; i < 3; i++)
        assert_true(token && holder(&net.servers[i], "a") == token);
    end_election(e);
    end();
}

/* L7: all servers come back empty. The leader hears of it with the next renewal, and the next term is higher. */
static void all_servers_forget(void **state)
{
    (void)state;
    begin(3);
    rl_election *e = an_election();
    int64_t term = lead(e);
    for (uint32_t i = 0; i < 3; i++)
        restart(i, true);
    pass(5000 * MS);
    assert_int_equal(next_step(e), RL_ELECTION_LOST);
    assert_true(lead_within(e, 5000) > term);
    end_election(e);
    end();
}

/* L11: whoever did not look while leaders changed is told of the last, and not of one before it. */
static void an_observer_that_was_away(void **state)
{
    (void)state;
    begin(3);
    rl_election *e = an_election(), *observer = an_observer();
    int64_t term = lead(e), last = 0;
    pass(2001 * MS);
    while (next(observer))
        last = event.leader ? event.leader->term : 0;
    assert_true(last == term);
    for (int i = 0; i < 3; i++) {
        assert_int_equal(rli_election_stopped(e, term, fake.now), RL_OK);
        assert_int_equal(next_step(e), RL_ELECTION_FREE);
        term = lead_within(e, 5000);
        pass(2001 * MS);
    }
    assert_int_equal(next(observer), RL_ELECTION_LEADER_SEEN);
    assert_true(event.leader->term == term);
    assert_int_equal(next(observer), 0);
    end_election(e);
    end_election(observer);
    end();
}

/* L12: until it is told that it leads, it is a candidate, and can withdraw. */
static void withdraws_when_it_has_just_won(void **state)
{
    (void)state;
    begin(3);
    rl_election *e = an_election();
    pass(100 * MS);
    assert_int_equal(keepers(), 3);
    rli_election_campaign(e, false, fake.now);
    assert_int_equal(next_step(e), 0);
    pass(100 * MS);
    assert_int_equal(keepers(), 0);
    rli_election_campaign(e, true, fake.now);
    pass(5000 * MS);
    assert_int_equal(keepers(), 3);
    end_election(e);
    end();
}

/* L14: a candidate with a shorter lease does not take the lock of a leader with a longer one, also if that has died. */
static void leases_of_all_lengths(void **state)
{
    (void)state;
    begin(3);
    rl_election_options options = options_of(30000);
    rl_election *e = election_with(&options);
    int64_t term = lead(e);
    options = options_of(10000);
    rl_election *hasty = election_with(&options);
    for (int i = 0; i < 100; i++) {
        pass(1000 * MS);
        assert_int_equal(next_step(hasty), 0);
    }
    rli_instant protected = fake.now + standing(e).left;
    end_election(e);
    assert_true(lead_within(hasty, 33000) > term);
    assert_true(fake.now >= protected);
    end_election(hasty);
    end();
}

/* ... nor if the servers restart without their data, in the middle of its term: it puts the lock back if it lives, and if it has died they wait
 * for as long as any lease may last. */
static void leases_of_all_lengths_and_a_restart(void **state)
{
    (void)state;
    for (uint32_t count = 1; count <= 3; count += 2) {
        rl_options client_options = test_options();
        client_options.trust = RL_TRUST_AUTO;
        client_options.max_ttl_ms = 30000;
        begin_with(count, &client_options);
        vouch_for_all();
        rl_election_options options = options_of(30000);
        rl_election *e = election_with(&options);
        int64_t term = lead(e);
        options = options_of(10000);
        rl_election *hasty = election_with(&options);
        for (int i = 0; i < 100; i++) {
            for (uint32_t k = 0; k < count && i % 20 == 5; k++)
                restart(k, true);
            pass(1000 * MS);
            assert_int_equal(next_step(hasty), 0);
            assert_int_equal(standing(e).role, RL_ROLE_LEADER);
        }
        assert_int_equal(keepers(), count);
        rli_instant protected = fake.now + standing(e).left;
        end_election(e);
        for (uint32_t k = 0; k < count; k++)
            restart(k, true);
        assert_true(lead_within(hasty, 36000) > term);
        assert_true(fake.now >= protected);
        end_election(hasty);
        end();
    }
}

/* L16: one call that hangs is no reason to stop; nor is one each time. */
static void one_slow_call(void **state)
{
    (void)state;
    begin(1);
    rl_election *e = an_election();
    lead(e);
    for (int i = 0; i < 10; i++) {
        joined(&net.servers[0])->held = true;
        for (int second = 0; second < 10; second++) {
            int kind;
            pass(1000 * MS);
            while ((kind = next_step(e)))
                assert_true(kind == RL_ELECTION_JEOPARDY || kind == RL_ELECTION_RECOVERED);
        }
    }
    assert_int_equal(standing(e).role, RL_ROLE_LEADER);
    end_election(e);
    end();
}

/* L19: nobody may lead. That is a vacancy, and no error. */
static void nobody_wants_to(void **state)
{
    (void)state;
    begin(3);
    rl_election *observers[] = {an_observer(), an_observer()};
    for (int i = 0; i < 2; i++) {
        assert_int_equal(next(observers[i]), RL_ELECTION_VACANT);
        assert_int_equal(event.role, RL_ROLE_FOLLOWER);
    }
    pass(600000 * MS);
    assert_int_equal(next(observers[0]) + next(observers[1]), 0);
    assert_int_equal(keepers(), 0);
    end_election(observers[0]);
    end_election(observers[1]);
    end();
}

/* L20: the work hangs, say on a disk, while the lock is renewed by another thread. */
static void the_work_hangs(void **state)
{
    (void)state;
    begin(3);
    rl_election_options options = options_of(15000);
    options.touch_within_ms = 2000;
    options.drain_ms = 3000;
    rl_election *e = election_with(&options);
    lead(e);
    rl_election *other = an_election();
    for (int i = 0; i < 60; i++) {
        pass(1900 * MS);
        assert_int_equal(rli_election_look(e, true, fake.now).step, RLI_TERM_LEADS);
    }
    rli_instant touched = fake.now;
    assert_int_equal(next_step(e), 0);
    pass(2000 * MS);
    assert_int_equal(next_step(e), RL_ELECTION_STOP);
    assert_int_equal(event.reason, RL_STOP_NOT_TOUCHED);
    pass(3000 * MS);
    assert_int_equal(next_step(e), RL_ELECTION_ABORT);
    while (next_step(other) != RL_ELECTION_LEADING)
        pass(100 * MS);
    assert_true(fake.now - touched <= (2000 + 3000 + 15000 + 2000) * MS);
    assert_int_equal(next_step(e), RL_ELECTION_LOST);
    end_election(e);
    end_election(other);
    end();
}

/* Asking ends a lease with less than a millisecond left, so the timer must have ended the term by then. */
static void the_last_millisecond(void **state)
{
    (void)state;
    begin(1);
    rl_election *e = an_election();
    lead(e);
    net.servers[0].deaf = true;
    pass(standing(e).left - MS);
    assert_int_equal(standing(e).role, RL_ROLE_STOPPING);
    pass(MS / 2);
    assert_int_equal(e->term.step, RLI_TERM_LOST);
    assert_int_equal(next_step(e), RL_ELECTION_LOST);
    end_election(e);
    end();
}

/* The lost term is confirmed behind the next attempt, so its release is still running when the next term is confirmed. The third
 * server has the old key, and gets that release only once it is connected again. */
static void a_lost_term_is_confirmed_late(void **state)
{
    (void)state;
    begin(3);
    rl_election *e = an_election();
    int64_t lost = lead(e);
    int old_token = holder(&net.servers[2], "a");
    for (uint32_t i = 0; i < 2; i++)
        lose_keys(&net.servers[i]);
    while (next_step(e) != RL_ELECTION_LOST)
        pass(10 * MS);
    net.servers[2].unheard = true;
    cut(2);
    for (uint32_t i = 0; i < 2; i++)
        net.servers[i].mute = true;
    while (!holder(&net.servers[0], "a"))
        pass(MS);
    all_deaf(true);
    assert_int_equal(rli_election_stopped(e, lost, fake.now), RL_LOST);
    for (uint32_t i = 0; i < 2; i++)
        net.servers[i].mute = false;
    int64_t next_term = lead(e);
    assert_non_null(e->leaving);
    assert_int_equal(rli_election_stopped(e, next_term, fake.now), RL_OK);
    assert_int_equal(holder(&net.servers[2], "a"), old_token);
    end_election(e);
    assert_null(net.client->engine.running);
    all_deaf(false);
    net.servers[2].unheard = false;
    pass(3000 * MS);
    assert_int_equal(keepers(), 0);
    end();
}

/* Of the latest election. */
static rl_stats_election_values counted(void)
{
    static struct rl_stats stats;
    rli_snapshot_take(&stats, net.client, fake.now);
    return stats.election[0].values;
}

/* Gives it time to notice a change, and returns how many of the next 10 seconds it counts as vacant. */
static int64_t vacant_seconds(void)
{
    pass(10000 * MS);
    int64_t before = counted().vacant_ns;
    pass(10000 * MS);
    return (counted().vacant_ns - before) / (1000 * MS);
}

static void a_standby_is_not_the_oldest_wait(void **state)
{
    static struct rl_stats stats;
    (void)state;
    begin(1);
    all_deaf(true);
    rl_election *standby = an_election();
    pass(100 * MS);
    rli_snapshot_take(&stats, net.client, fake.now);
    assert_int_equal(stats.values.waiting, 1);
    assert_int_equal(stats.values.oldest_wait_ns, 0);
    end_election(standby);
    end();
}

static void an_outage_counts_as_a_vacancy(void **state)
{
    (void)state;
    begin(1);
    rl_election_options options = options_of(600000);
    rl_election *e = election_with(&options);
    int64_t term = lead(e);
    rl_election *observer = an_observer();
    assert_int_equal(vacant_seconds(), 0);
    all_deaf(true);
    assert_int_equal(vacant_seconds(), 10);
    assert_int_equal(counted().term, term);
    end_election(observer);
    end_election(e);
    end();
}

static void a_vacancy_is_counted_only_while_it_is_watched(void **state)
{
    (void)state;
    begin(1);
    rl_election *observer = an_observer();
    assert_int_equal(vacant_seconds(), 10);
    observer->attended = false; /* as when rl_election_run returns */
    assert_int_equal(vacant_seconds(), 0);
    end_election(observer);
    end();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(reconnects_while_winning),
        cmocka_unit_test(all_servers_forget),
        cmocka_unit_test(an_observer_that_was_away),
        cmocka_unit_test(withdraws_when_it_has_just_won),
        cmocka_unit_test(leases_of_all_lengths),
        cmocka_unit_test(leases_of_all_lengths_and_a_restart),
        cmocka_unit_test(one_slow_call),
        cmocka_unit_test(nobody_wants_to),
        cmocka_unit_test(the_work_hangs),
        cmocka_unit_test(the_last_millisecond),
        cmocka_unit_test(a_lost_term_is_confirmed_late),
        cmocka_unit_test(a_standby_is_not_the_oldest_wait),
        cmocka_unit_test(an_outage_counts_as_a_vacancy),
        cmocka_unit_test(a_vacancy_is_counted_only_while_it_is_watched),
    };
    return cmocka_run_group_tests_name("elect_cases", tests, NULL, NULL);
}
