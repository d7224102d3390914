/* SPDX-License-Identifier: MIT */
/* test_debts.c - releases that a node is owed: in which order they go out, how many at a time, how often a server in trouble is asked, and
 * which is let go where there is no room. Virtual time. */
#include "../node_alone.h"

static void stream_ends(void)
{
    alone.node.want = 0;
    rli_node_ended(&alone.node, ECONNRESET, fake.now);
}

/* So many commands were sent since the last look. */
static int sent_count(void)
{
    int count = 0;
    while (next_command(&alone.node, fake.now))
        count++;
    return count;
}

static void answer(const char *bytes, int count)
{
    for (int i = 0; i < count; i++) {
        receive(bytes);
        forget_log();
    }
}

static void owe_many(int count, rli_span due, rli_span free_in)
{
    for (int i = 0; i < count; i++)
        owe("k", due, free_in);
}

/* As the engine does (requests/release.c): an error is trouble, and the release stays owed. */
static void owe_again(const struct rli_request *request, const struct rli_reply *reply)
{
    if (reply->type != RLI_ERROR)
        return;
    rli_debts_trouble(&alone.debts, fake.now);
    rli_debts_add(&alone.debts, round_of(request)->lock, fake.now, false);
}

static void begin_in_trouble(int count)
{
    begin_ready();
    alone.on_answer = owe_again;
    owe_many(count, 0, 100000 * MS);
    tick();
    assert_int_equal(sent_count(), count);
    answer("-NOREPLICAS\r\n", count);
    assert_int_equal(alone.debts.due.count, count);
}

/* ---- Order and window --------------------------------------------------------------------------------------------------------------- */

static void those_due_first_go_first(void **state)
{
    (void)state;
    begin();
    owe("c", 30 * MS, 100000 * MS);
    owe("a", 10 * MS, 100000 * MS);
    owe("d", 50 * MS, 100000 * MS);
    owe("b", 20 * MS, 100000 * MS);
    pass(10 * MS);
    expect_state(RLI_NODE_CONNECTING);
    fake.now += 30 * MS;
    connect_as(7);
    expect_sent(RELEASE("a"), RELEASE("b"), RELEASE("c"));
    expect_tick_in(10 * MS);
    expect_sent(RELEASE("d"));
    end();
}

/* A window of them is under way; each answer makes room for the next. */
static void a_window_is_under_way(void **state)
{
    (void)state;
    begin_ready();
    owe_many(RLI_DEBTS_WINDOW + 100, 0, 100000 * MS);
    tick();
    assert_int_equal(sent_count(), RLI_DEBTS_WINDOW);
    tick();
    assert_int_equal(sent_count(), 0);
    assert_true(deadline() > fake.now); /* no busy loop */
    for (int i = 0; i < 100; i++) {
        answer(":1\r\n", 1);
        assert_int_equal(sent_count(), 1);
    }
    answer(":1\r\n", RLI_DEBTS_WINDOW);
    assert_int_equal(sent_count(), 0);
    assert_false(owes());
    assert_true(deadline() == RLI_NEVER);
    end();
}

/* Those of a connection that is lost are under way until they are sent again, or lost for good. */
static void a_lost_connection_ends_what_was_under_way(void **state)
{
    (void)state;
    begin_ready();
    alone.on_lost = owe_lost_releases;
    owe_many(3, 0, 100000 * MS);
    tick();
    assert_int_equal(sent_count(), 3);
    stream_ends();
    assert_int_equal(alone.debts.under_way, 3);
    connect_as(8);
    assert_int_equal(sent_count(), 3);
    stream_ends(); /* nothing is sent a third time: owed again */
    forget_log();
    assert_int_equal(alone.debts.under_way, 0);
    assert_int_equal(alone.debts.due.count, 3);
    pass(100 * MS); /* that connection was of no use: a pause */
    connect_as(9);
    assert_int_equal(sent_count(), 3);
    answer(":0\r\n", 3);
    assert_false(owes());
    end();
}

/* ---- Trouble ---------------------------------------------------------------------------------------------------------------------------- */

/* Answered with errors: one is sent as a look, after a pause that doubles from 100 ms to 800 ms, give or take a fifth. To the instant. */
static void the_pause_doubles(void **state)
{
    static const int64_t pauses[] = {100, 200, 400, 800, 800, 800};
    (void)state;
    for (int most = 0; most < 2; most++) {
        begin();
        alone.random = 0;
        end();
        begin_ready();
        alone.on_answer = owe_again;
        owe_many(3, 0, 1000000 * MS);
        for (size_t i = 0; i < sizeof pauses / sizeof pauses[0]; i++) {
            alone.random = most ? (uint64_t)(2 * pauses[i] * MS / 5) : 0;
            if (i == 0)
                tick();
            assert_int_equal(sent_count(), i == 0 ? 3 : 1);
            answer("-NOREPLICAS\r\n", i == 0 ? 3 : 1); /* three errors at once are one trouble */
            assert_int_equal(sent_count(), 0);
            expect_tick_in(pauses[i] * MS * (most ? 6 : 4) / 5);
        }
        assert_int_equal(alone.debts.due.count, 2);
        end();
    }
}

/* The first that goes well ends it: all others follow at once, and the next trouble begins from the start. */
static void a_look_that_goes_well_ends_it(void **state)
{
    (void)state;
    begin_in_trouble(50);
    expect_tick_in(80 * MS);
    assert_int_equal(sent_count(), 1);
    answer("-NOREPLICAS\r\n", 1);
    expect_tick_in(160 * MS);
    assert_int_equal(sent_count(), 1);
    answer(":1\r\n", 1);
    assert_int_equal(sent_count(), 49);
    answer("-NOREPLICAS\r\n", 49);
    assert_int_equal(sent_count(), 0);
    expect_tick_in(80 * MS);
    assert_int_equal(sent_count(), 1);
    end();
}

/* A look whose connection broke says nothing: the next one is a look again. */
static void a_look_that_is_lost_is_no_news(void **state)
{
    (void)state;
    begin_in_trouble(5);
    alone.on_lost = owe_lost_releases;
    expect_tick_in(80 * MS);
    assert_int_equal(sent_count(), 1);
    stream_ends();
    connect_as(8);
    assert_int_equal(sent_count(), 1); /* the same, again */
    stream_ends();
    forget_log();
    pass(100 * MS); /* that connection was of no use: a pause */
    connect_as(9);
    assert_int_equal(sent_count(), 1);
    answer(":1\r\n", 1);
    assert_int_equal(sent_count(), 4);
    end();
}

/* Others that end with errors meanwhile (they were sent on somebody's behalf) do not make it worse. */
static void errors_during_a_pause_do_not_count(void **state)
{
    (void)state;
    begin_in_trouble(2);
    for (int i = 0; i < 10; i++) {
        fake.now += 7 * MS;
        rli_debts_trouble(&alone.debts, fake.now);
    }
    expect_tick_in(10 * MS);
    assert_int_equal(sent_count(), 1);
    end();
}

/* A thousand of them, and ten seconds of trouble: a few scripts; then all are delivered in the time of one pause. */
static void a_long_trouble(void **state)
{
    int scripts = 0;
    (void)state;
    begin_ready();
    alone.on_answer = owe_again;
    owe_many(1000, 0, 1000000 * MS);
    tick();
    for (rli_instant until = fake.now + 10000 * MS; fake.now < until;) {
        int count = sent_count();
        scripts += count;
        answer("-NOREPLICAS\r\n", count);
        if (deadline() > fake.now)
            pass(MS);
        else
            tick();
    }
    assert_in_range(scripts, RLI_DEBTS_WINDOW + 12, RLI_DEBTS_WINDOW + 18);
    rli_instant over = fake.now;
    for (int left = 1000; left > 0;) {
        int count = sent_count();
        answer(":1\r\n", count);
        left -= count;
        if (!count)
            pass(MS);
        assert_true(fake.now <= over + 1000 * MS);
    }
    assert_false(owes());
    end();
}

/* What is over by itself is not asked for, trouble or not. */
static void the_end_of_the_lease_ends_the_looks(void **state)
{
    (void)state;
    begin_ready();
    alone.on_answer = owe_again;
    owe_many(5, 0, 90 * MS);
    tick();
    assert_int_equal(sent_count(), 5);
    answer("-NOREPLICAS\r\n", 5);
    expect_tick_in(80 * MS);
    assert_int_equal(sent_count(), 1);
    answer("-NOREPLICAS\r\n", 1);
    pass(200 * MS);
    assert_int_equal(sent_count(), 0);
    assert_false(owes());
    end();
}

/* ---- Room -------------------------------------------------------------------------------------------------------------------------------- */

/* Without any memory there is room for the first of them. */
static void the_first_need_no_memory(void **state)
{
    static char names[RLI_FIRST_DEBTS + 1][8];
    rl_lock *locks[RLI_FIRST_DEBTS + 1];
    bool seen[RLI_FIRST_DEBTS + 1] = {false};
    const char *command;
    (void)state;
    begin_ready();
    for (int i = 0; i <= RLI_FIRST_DEBTS; i++) {
        snprintf(names[i], sizeof names[i], "k%d", i);
        locks[i] = new_lock(names[i], (1000 + (i + 5) % RLI_FIRST_DEBTS) * MS);
    }
    fake.fail_at = fake.calls + 1;
    fake.fail_forever = true;
    for (int i = 0; i <= RLI_FIRST_DEBTS; i++) {
        rli_debts_add(&alone.debts, locks[i], fake.now, false);
        rli_lock_unref(locks[i]);
    }
    fake.fail_at = 0;
    assert_int_equal(alone.debts.due.count, RLI_FIRST_DEBTS);
    tick();
    while ((command = next_command(&alone.node, fake.now)))
        seen[atoi(strchr(command, 'k') + 1)] = true;
    for (int i = 0; i <= RLI_FIRST_DEBTS; i++)
        assert_int_equal(seen[i], i != RLI_FIRST_DEBTS - 5); /* that one was over soonest */
    end();
}

/* A lease whose end is not known (an imported lock's) is over last, and is never taken for settled. */
static void an_unknown_end_is_the_last(void **state)
{
    (void)state;
    begin_ready();
    for (int i = 0; i <= RLI_FIRST_DEBTS; i++) {
        if (i == 1)
            fake.fail_at = fake.calls + 1, fake.fail_forever = true;
        rl_lock *lock = new_lock(i ? "k" : "imported", 1000 * MS);
        if (!i)
            lock->free_by = RLI_NEVER;
        rli_debts_add(&alone.debts, lock, fake.now + 100000 * MS, false);
        rli_lock_unref(lock);
    }
    fake.fail_at = 0;
    stream_ends();
    pass(100000 * MS); /* all others have ended by themselves */
    assert_int_equal(alone.debts.due.count, 1);
    connect_as(8);
    expect_sent(RELEASE("imported"));
    end();
}

/* ---- The end of the client --------------------------------------------------------------------------------------------------------------- */

/* Then all is due, but for the second deliveries, which would come too early. */
static void at_the_end_all_is_due(void **state)
{
    (void)state;
    begin_ready();
    owe("a", 3000 * MS, 100000 * MS);
    rl_lock *lock = new_lock("b", 100000 * MS);
    rli_debts_add(&alone.debts, lock, fake.now + 1000 * MS, true);
    rli_lock_unref(lock);
    owe("c", 2000 * MS, 100000 * MS);
    rli_debts_hurry(&alone.debts, fake.now);
    assert_int_equal(sent_count(), 2);
    assert_true(rli_heap_due(&alone.debts.due) == fake.now + 1000 * MS);
    end();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(those_due_first_go_first),
        cmocka_unit_test(a_window_is_under_way),
        cmocka_unit_test(a_lost_connection_ends_what_was_under_way),
        cmocka_unit_test(the_pause_doubles),
        cmocka_unit_test(a_look_that_goes_well_ends_it),
        cmocka_unit_test(a_look_that_is_lost_is_no_news),
        cmocka_unit_test(errors_during_a_pause_do_not_count),
        cmocka_unit_test(a_long_trouble),
        cmocka_unit_test(the_end_of_the_lease_ends_the_looks),
        cmocka_unit_test(the_first_need_no_memory),
        cmocka_unit_test(an_unknown_end_is_the_last),
        cmocka_unit_test(at_the_end_all_is_due),
    };
    return cmocka_run_group_tests_name("debts", tests, NULL, NULL);
}
