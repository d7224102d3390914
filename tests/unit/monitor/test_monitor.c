/* SPDX-License-Identifier: MIT */
/* test_monitor.c - a monitor without a node: the actions with which it answers each reply. */
#include "../fake_port.h"
#include "monitor/monitor.h"

#define RUN_ID "1111111111111111111111111111111111111111"
#define OTHER_ID "2222222222222222222222222222222222222222"
#define CANARY(run_id, born) "v1:e71c000000000001:" run_id ":" born
#define SERVER_MS "1700000100000"
#define OLD CANARY(RUN_ID, "1700000000000")
#define NEW CANARY(RUN_ID, SERVER_MS)

static const rli_span life = 1000 * MS;

static struct rli_env env;
static struct rli_assignment assigned;
static struct rli_monitor monitor;
static rl_stats_node_values counts;
static struct rli_monitor_input in;
static struct rli_monitor_actions out;

/* NULL stands for a missing key, and a text that begins with a hyphen for an error. The reply lasts until the next call. */
static const struct rli_reply *reply(const char *text)
{
    static struct rli_reply made;

    made = (struct rli_reply){.type = RLI_NIL, .text = ""};
    if (text) {
        made.type = *text == '-' ? RLI_ERROR : RLI_BULK;
        made.text = text + (*text == '-');
        made.text_len = strlen(made.text);
    }
    return &made;
}

/* `reading` is the reply of the script: the canary and the server's clock. */
static void greet(enum rli_intent intent, const char *reading)
{
    fake_begin();
    env = (struct rli_env){.terms = terms_of(1), .trust = RLI_TRUST_AUTO};
    env.terms.longest = life;
    assigned = (struct rli_assignment){.keeps_locks = true};
    counts = (rl_stats_node_values){};
    in = (struct rli_monitor_input){.now = T0, .begun = T0, .greeted = T0, .counts = &counts, .may_send_script = true};
    out = (struct rli_monitor_actions){};
    rli_monitor_init(&monitor, &env, &assigned);
    rli_monitor_raise_intent(&monitor, intent);
    rli_monitor_handshake_begins(&monitor);
    rli_monitor_see(&monitor, RLI_SEE_SERVER, reply("# Server\r\nrun_id:" RUN_ID "\r\n"));
    rli_monitor_see(&monitor, RLI_SEE_AGE, reply(reading));
    rli_monitor_see(&monitor, RLI_SEE_EVICTED, reply("# Stats\r\nevicted_keys:0\r\n"));
    rli_monitor_greeted(&monitor, &in);
    rli_monitor_judge_handshake(&monitor, &in, &out);
}

static bool check(const char *canary)
{
    out = (struct rli_monitor_actions){};
    return rli_monitor_judge_check(&monitor, reply(canary), fake.now, &in, &out);
}

static void an_old_canary_lets_grants_count(void **)
{
    greet(RLI_INTENT_ACQUIRE, OLD " " SERVER_MS);
    assert_true(out.adopted_at && !out.script);
    assert_false(rli_monitor_doubts(&monitor, life, fake.now));
    assert_true(check(OLD));
    assert_false(out.script || out.reconnect || out.other_canary);
}

static void a_flush_asks_for_a_new_canary(void **)
{
    greet(RLI_INTENT_ACQUIRE, OLD " " SERVER_MS);
    assert_false(check(NULL));
    assert_int_equal(out.script, RLI_ENROL_REPLACE);
    assert_int_equal(out.old.length, 0);

    rli_monitor_script_sent(&monitor, out.script, rli_now());
    rli_monitor_judge_script(&monitor, reply(NEW " " SERVER_MS), &in, &out);
    assert_int_equal(counts.losses, 1);
    assert_true(check(NEW));
    assert_true(rli_monitor_doubts(&monitor, life, fake.now + life - MS));
    assert_false(rli_monitor_doubts(&monitor, life, fake.now + 2 * life));
}

static void a_restart_replaces_the_canary_that_was_read(void **)
{
    static const char before[] = CANARY(OTHER_ID, "0");

    greet(RLI_INTENT_ACQUIRE, CANARY(OTHER_ID, "0") " " SERVER_MS);
    assert_int_equal(out.script, RLI_ENROL_REPLACE);
    assert_true(rli_canary_is(&out.old, before, strlen(before)));
}

static void a_reader_writes_nothing(void **)
{
    greet(RLI_INTENT_READ, OLD " " SERVER_MS);
    assert_false(check(NULL));
    assert_int_equal(out.script, RLI_ENROL_NONE);
    assert_true(rli_monitor_doubts(&monitor, life, fake.now + 100 * life));
}

static void only_one_script_is_under_way(void **)
{
    greet(RLI_INTENT_ACQUIRE, OLD " " SERVER_MS);
    in.may_send_script = false;
    assert_false(check(NULL));
    assert_int_equal(out.script, RLI_ENROL_NONE);
}

static void the_age_of_another_clients_canary_is_read(void **)
{
    greet(RLI_INTENT_ACQUIRE, OLD " " SERVER_MS);
    assert_false(check(NEW));
    assert_true(out.other_canary);
    assert_int_equal(out.script, RLI_ENROL_LEARN);
}

static void other_ids_ask_for_a_new_connection(void **)
{
    greet(RLI_INTENT_ACQUIRE, OLD " " SERVER_MS);
    assert_false(check(CANARY(OTHER_ID, SERVER_MS)));
    assert_true(out.reconnect && !out.script);
}

static void a_redirect_is_no_loss(void **)
{
    greet(RLI_INTENT_ACQUIRE, OLD " " SERVER_MS);
    assigned.role = RLI_ROLE_PRIMARY;
    assert_false(check("-MOVED 1 10.0.0.2:6379"));
    assert_true(out.redirected && !out.script);
    assert_true(rli_monitor_trusts_canary(&monitor));
}

static void a_denied_canary_costs_the_vote(void **)
{
    struct rli_answer why;

    greet(RLI_INTENT_ACQUIRE, OLD " " SERVER_MS);
    assert_false(check("-NOPERM no"));
    assert_true(rli_monitor_lacks_vote(&monitor, &why) && why.denied);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_old_canary_lets_grants_count),
        cmocka_unit_test(a_flush_asks_for_a_new_canary),
        cmocka_unit_test(a_restart_replaces_the_canary_that_was_read),
        cmocka_unit_test(a_reader_writes_nothing),
        cmocka_unit_test(only_one_script_is_under_way),
        cmocka_unit_test(the_age_of_another_clients_canary_is_read),
        cmocka_unit_test(other_ids_ask_for_a_new_connection),
        cmocka_unit_test(a_redirect_is_no_loss),
        cmocka_unit_test(a_denied_canary_costs_the_vote),
    };

    return cmocka_run_group_tests_name("monitor", tests, NULL, NULL);
}
