/* SPDX-License-Identifier: MIT */
/* test_stats.c - what a client counts, and its text for Prometheus: O1 and so on are the cases of the design. */
#include "../servers.h"
#include "env/env.h"
#include "metrics/snapshot.h"

#include <locale.h>
#include <stdlib.h>

/* ---- Calls, as a front makes them ---------------------------------------------------------------------------------------------------- */

static rl_stats_values stats_now(void)
{
    rl_stats_values values = {.size = sizeof values};
    rl_stats *stats;

    assert_int_equal(rl_stats_new(&stats), RL_OK);
    rli_snapshot_take(stats, net.client, fake.now);
    assert_int_equal(rl_stats_get(stats, &values), RL_OK);
    rl_stats_free(stats);
    return values;
}

/* The call returns: what it came to is counted. */
static int returns(struct rli_op *op, rl_lock **ret_lock)
{
    int status = rli_op_hand_over(op, false, fake.now), machine = take(op, ret_lock);

    assert_int_equal(status, machine);
    return status;
}

static rl_lock *hold_counted(const char *name, int64_t ttl_ms)
{
    struct rli_op *op = start_acquire(name, ttl_ms, 0);
    rl_lock *lock;

    settle();
    assert_int_equal(returns(op, &lock), RL_OK);
    return lock;
}

static uint64_t sum(const uint64_t *numbers, size_t count)
{
    uint64_t total = 0;
    while (count--)
        total += numbers[count];
    return total;
}

static uint64_t times(const rl_time_histogram *histogram)
{
    return sum(histogram->count, RL_TIME_BUCKETS);
}

/* The sample with exactly this name and these labels. */
static const char *value_of(const char *text, const char *sample)
{
    static char value[64];
    size_t length = strlen(sample);

    for (const char *at = text; (at = strstr(at, sample)); at++)
        if ((at == text || at[-1] == '\n') && at[length] == ' ') {
            snprintf(value, sizeof value, "%.*s", (int)strcspn(at + length + 1, "\n"), at + length + 1);
            return value;
        }
    return "none";
}

/* ---- Counting ---------------------------------------------------------------------------------------------------------------------------- */

/* O1: whoever waits is seen while it waits, not only at the end. */
static void waiting_is_seen_now(void **state)
{
    enum { WAITERS = 64 };
    struct rli_op *ops[WAITERS];
    rl_stats_values v;
    (void)state;

    begin(1);
    hold_by_other(&net.servers[0], "a", 60000 * MS);
    for (int i = 0; i < WAITERS; i++) {
        ops[i] = start_acquire("a", 1000, 30000);
        settle();
    }
    for (int second = 1; second <= 3; second++) {
        pass(1000 * MS);
        v = stats_now();
        assert_int_equal(v.waiting, WAITERS);
        assert_int_equal(v.oldest_wait_ns, second * 1000 * MS);
    }
    for (int i = 0; i < WAITERS; i++) {
        rli_op_cancel(ops[i], fake.now);
        assert_int_equal(returns(ops[i], NULL), RL_CANCELED);
    }
    v = stats_now();
    assert_int_equal(v.waiting, 0);
    assert_int_equal(v.oldest_wait_ns, 0);
    assert_int_equal(v.acquires[RL_RESULT_CANCELED], WAITERS);
    assert_true(v.attempts > WAITERS);
    end();
}

/* O2: an outage, a wait in vain and a try in vain are three things. */
static void results_are_told_apart(void **state)
{
    struct rli_op *op;
    rl_stats_values v;
    (void)state;

    begin(3);
    net.servers[0].refuses = net.servers[1].refuses = true;
    op = start_acquire("a", 1000, 0);
    pass(1000 * MS);
    assert_int_equal(returns(op, NULL), RL_E_NO_QUORUM);
    net.servers[0].refuses = net.servers[1].refuses = false;
    for (uint32_t i = 0; i < 3; i++)
        hold_by_other(&net.servers[i], "a", 60000 * MS);
    pass(5000 * MS);
    op = start_acquire("a", 1000, 400);
    pass(1000 * MS);
    assert_int_equal(returns(op, NULL), RL_BUSY);
    op = start_acquire("a", 1000, 0);
    pass(1000 * MS);
    assert_int_equal(returns(op, NULL), RL_BUSY);
    v = stats_now();
    assert_int_equal(v.acquires[RL_RESULT_NO_QUORUM], 1);
    assert_int_equal(v.acquires[RL_RESULT_TIMEOUT], 1);
    assert_int_equal(v.acquires[RL_RESULT_BUSY], 1);
    assert_int_equal(sum(v.acquires, RL_RESULTS), 3);
    assert_int_equal(times(&v.not_acquired), 3);
    assert_int_equal(times(&v.acquired), 0);
    end();
}

/* Kinds of locks that the program has named are counted apart, and together. */
static void groups_are_told_apart(void **state)
{
    rl_stats_group_values orders = {.size = sizeof orders}, mail = orders;
    rl_request request;
    char text[30000];
    struct rli_op *op;
    rl_stats *stats;
    (void)state;

    begin(1);
    net.client->env.terms.groups = 2;
    assert_true(rli_groups_make(&net.client->env, "orders,mail"));
    rl_request_init(&request);
    request.name = "a";
    request.name_len = 1;
    request.ttl_ms = 1000;
    for (request.group = 0; request.group < 2; request.group++) {
        rl_lock *lock = rli_client_lock(net.client, &request, NULL);
        op = start(rli_op_new_acquire(&net.client->engine, lock, &request));
        rli_lock_unref(lock);
        settle();
        assert_int_equal(returns(op, &lock), RL_OK);
        assert_int_equal(let_go(lock), RL_OK);
    }
    hold_by_other(&net.servers[0], "a", 60000 * MS);
    request.group = 1;
    assert_int_equal(rli_op_not_begun(&net.client->engine, RLI_OP_ACQUIRE, &request, RL_CANCELED), RL_CANCELED);
    assert_int_equal(rl_stats_new(&stats), RL_OK);
    rli_snapshot_take(stats, net.client, fake.now);
    assert_int_equal(rl_stats_group(stats, 0, &orders), RL_OK);
    assert_int_equal(rl_stats_group(stats, 1, &mail), RL_OK);
    assert_int_equal(rl_stats_group(stats, 2, &mail), RL_E_INVALID);
    assert_string_equal(orders.group, "orders");
    assert_int_equal(orders.acquires[RL_RESULT_OK] + times(&orders.acquired) + times(&orders.hold), 3);
    assert_int_equal(mail.acquires[RL_RESULT_OK] + times(&mail.acquired) + times(&mail.hold), 3);
    assert_int_equal(mail.acquires[RL_RESULT_CANCELED] + times(&mail.not_acquired), 2);
    assert_int_equal(stats_now().acquires[RL_RESULT_OK], 2);
    assert_true(rl_stats_text((const rl_stats *const *)&stats, NULL, 1, text, sizeof text) < sizeof text);
    assert_string_equal(value_of(text, "redlatch_acquires_total{group=\"mail\",result=\"canceled\"}"), "1");
    assert_string_equal(value_of(text, "redlatch_hold_duration_seconds_count{group=\"orders\"}"), "1");
    assert_string_equal(value_of(text, "redlatch_acquires_total{result=\"ok\"}"), "none"); /* or a sum would count twice */
    rl_stats_free(stats);
    end();
}

/* A hold lasts from the lock to its release, or to its loss, which has a reason. */
static void holds_end_by_release_or_loss(void **state)
{
    rl_lock *released, *expired, *forgotten, *late;
    rl_stats_values v;
    (void)state;

    begin(1);
    released = hold_counted("a", 1000);
    expired = hold_counted("b", 1000);
    forgotten = hold_counted("c", 5000);
    late = hold_counted("d", 1000);
    assert_int_equal(stats_now().held, 4);
    pass(300 * MS);
    assert_int_equal(let_go(released), RL_OK);
    v = stats_now();
    assert_int_equal(v.held, 3);
    assert_int_equal(v.releases[RL_RESULT_OK], 1);
    assert_true(v.hold.sum_ns > 299 * MS && v.hold.sum_ns < 301 * MS);
    pass(1000 * MS);
    rli_keep_look(&net.client->engine.keep, expired, fake.now);
    assert_int_equal(stats_now().lost[RL_LOST_EXPIRED], 1);
    lose_keys(&net.servers[0]);
    assert_int_equal(let_go(expired), RL_LOST);
    assert_int_equal(stats_now().lost[RL_LOST_EXPIRED], 1); /* once */
    assert_int_equal(let_go(late), RL_LOST);
    assert_int_equal(stats_now().lost[RL_LOST_EXPIRED], 2);
    assert_int_equal(let_go(forgotten), RL_LOST);
    v = stats_now();
    assert_int_equal(v.lost[RL_LOST_QUORUM_GONE], 1);
    assert_int_equal(v.releases[RL_RESULT_LOST], 3);
    assert_int_equal(v.held, 0);
    assert_int_equal(times(&v.hold), v.acquires[RL_RESULT_OK]);
    end();
}

/* A lock stores its start modulo 834 days. These holds span the end of that range, begin exactly there, and lie beyond it. */
static void holds_are_counted_at_any_uptime(void **state)
{
    const rli_instant range = INT64_C(1) << 56, starts[] = {range - 100 * MS, range, 3 * range + 5000 * MS};
    (void)state;

    for (size_t i = 0; i < sizeof starts / sizeof *starts; i++) {
        begin(1);
        fake.now = starts[i];
        rl_lock *lock = hold_counted("a", 1000);
        pass(300 * MS);
        assert_int_equal(let_go(lock), RL_OK);
        rl_stats_values v = stats_now();
        assert_int_equal(v.held, 0);
        assert_true(v.hold.sum_ns > 299 * MS && v.hold.sum_ns < 301 * MS);
        end();
    }
}

static rl_stats_node_values node_now(size_t i)
{
    rl_stats_node_values values = {.size = sizeof values};
    rl_stats *stats;

    assert_int_equal(rl_stats_new(&stats), RL_OK);
    rli_snapshot_take(stats, net.client, fake.now);
    assert_int_equal(rl_stats_node(stats, i, &values), RL_OK);
    assert_string_equal(values.node, i ? "10.0.0.2:6379" : "10.0.0.1:6379");
    assert_int_equal(rl_stats_node(stats, net.count, &values), RL_E_INVALID);
    values.node = NULL;
    rl_stats_free(stats);
    return values;
}

/* Each server by itself: what it answered, and how often it was not even asked. */
static void servers_are_told_apart(void **state)
{
    struct rli_op *op;
    rl_stats_node_values v;
    (void)state;

    begin(3);
    assert_int_equal(node_now(0).up, 0);
    assert_int_equal(let_go(hold_counted("a", 1000)), RL_OK);
    v = node_now(0);
    assert_int_equal(v.up, 1);
    assert_int_equal(v.connects_ok, 1);
    assert_int_equal(v.requests[RL_NODE_YES], 2);
    assert_int_equal(times(&v.round_trip), 2);
    net.servers[0].refuses = true;
    restart(0, true);
    hold_by_other(&net.servers[1], "b", 60000 * MS);
    op = start_acquire("b", 1000, 0);
    pass(250 * MS); /* The vote is split, and is repeated. */
    assert_int_equal(returns(op, NULL), RL_BUSY);
    op = start_acquire("c", 1000, 0); /* it backs off */
    pass(30 * MS);
    assert_int_equal(returns(op, NULL), RL_OK);
    v = node_now(0);
    assert_int_equal(v.up, 0);
    assert_true(v.connects_failed >= 1);
    assert_true(v.requests[RL_NODE_UNREACHABLE] >= 2);
    assert_int_equal(v.requests[RL_NODE_YES], 2);
    v = node_now(1);
    assert_int_equal(v.up, 1);
    assert_true(v.requests[RL_NODE_HELD_BY_OTHER] >= 1);
    assert_int_equal(v.connects_failed, 0);
    end();
}

/* O10: a server that stands still for a second shows in the slack, though nothing is lost. */
static void slack_falls_before_locks_are_lost(void **state)
{
    rl_request request;
    rl_stats_values v;
    struct rli_op *op;
    rl_lock *lock;
    (void)state;

    begin(1);
    rl_request_init(&request);
    request.name = "a";
    request.name_len = 1;
    request.ttl_ms = 3000;
    request.renew = 1;
    lock = rli_client_lock(net.client, &request, NULL);
    op = start(rli_op_new_acquire(&net.client->engine, lock, &request));
    rli_lock_unref(lock);
    settle();
    assert_int_equal(returns(op, &lock), RL_OK);
    rli_keep_start(&net.client->engine.keep, lock, fake.now);
    pass(3000 * MS);
    v = stats_now();
    assert_true(v.renewals[RL_RESULT_OK] >= 2);
    assert_int_equal(sum(v.slack.count + 5, 5), v.renewals[RL_RESULT_OK]); /* after about a third of the lease */
    net.servers[0].deaf = true;
    pass(1500 * MS);
    net.servers[0].deaf = false;
    pass(700 * MS);
    v = stats_now();
    assert_int_equal(v.jeopardies, 1);
    assert_true(v.renewals[RL_RESULT_NO_QUORUM] >= 1);
    assert_true(sum(v.slack.count, 5) >= 1);
    assert_int_equal(sum(v.lost, RL_REASONS), 0);
    assert_int_equal(let_go(lock), RL_OK);
    end();
}

static void times_fall_into_their_buckets(void **state)
{
    rl_time_histogram h = {0};
    (void)state;

    for (size_t i = 0; i < RL_TIME_BUCKETS - 1; i++) {
        assert_true(i == 0 || rl_time_bound_ns(i) > rl_time_bound_ns(i - 1));
        rli_count_time(&h, rl_time_bound_ns(i));     /* the last one in it */
        rli_count_time(&h, rl_time_bound_ns(i) + 1); /* the first one in the next */
    }
    assert_int_equal(rl_time_bound_ns(RL_TIME_BUCKETS - 1), -1);
    assert_int_equal(h.count[0], 1);
    for (size_t i = 1; i < RL_TIME_BUCKETS - 1; i++)
        assert_int_equal(h.count[i], 2);
    assert_int_equal(h.count[RL_TIME_BUCKETS - 1], 1);
    h = (rl_time_histogram){0};
    rli_count_time(&h, -5); /* a clock that went back would be another's fault */
    assert_int_equal(h.count[0], 1);
    assert_int_equal(h.sum_ns, 0);
}

static void ratios_fall_into_their_buckets(void **state)
{
    rl_ratio_histogram h = {0};
    (void)state;

    for (int percent = -10; percent <= 110; percent += 5)
        rli_count_ratio(&h, percent * 10 * MS, 1000 * MS);
    assert_int_equal(h.count[0], 5); /* -10, -5, 0, 5, 10 */
    for (size_t i = 1; i < RL_RATIO_BUCKETS - 1; i++)
        assert_int_equal(h.count[i], 2);
    assert_int_equal(h.count[RL_RATIO_BUCKETS - 1], 4); /* 95, and all from 100 on */
    assert_int_equal(h.sum_ppm, (1050 + 200) * 10000);
}

/* ---- The caller's structs ------------------------------------------------------------------------------------------------------------------ */

static void structs_of_any_size_are_filled(void **state)
{
    struct {
        rl_stats_values values;
        char more[24];
    } newer;
    rl_stats *stats;
    (void)state;

    assert_int_equal(rl_stats_new(NULL), RL_E_INVALID);
    assert_int_equal(rl_stats_new(&stats), RL_OK);
    stats->values.attempts = 7;
    stats->values.acquires[0] = 5;
    memset(&newer, 0x55, sizeof newer);
    newer.values.size = sizeof newer;
    assert_int_equal(rl_stats_get(stats, &newer.values), RL_OK);
    assert_int_equal(newer.values.size, sizeof newer);
    assert_int_equal(newer.values.attempts, 7);
    for (size_t i = 0; i < sizeof newer.more; i++)
        assert_int_equal(newer.more[i], 0);
    memset(&newer, 0x55, sizeof newer);
    newer.values.size = offsetof(rl_stats_values, acquires) + sizeof(uint64_t);
    assert_int_equal(rl_stats_get(stats, &newer.values), RL_OK);
    assert_int_equal(newer.values.acquires[0], 5);
    assert_int_equal(newer.values.acquires[1], 0x5555555555555555);
    newer.values.size = 0;
    assert_int_equal(rl_stats_get(stats, &newer.values), RL_E_INVALID);
    assert_int_equal(rl_stats_get(NULL, &newer.values), RL_E_INVALID);
    assert_int_equal(rl_stats_get(stats, NULL), RL_E_INVALID);
    rl_stats_free(stats);
    rl_stats_free(NULL);
}

/* ---- Text ------------------------------------------------------------------------------------------------------------------------------------ */

/* O5: with several clients each family has one place, and all samples stand there. */
static void check_families(char *text)
{
    char family[128] = "", seen[4096] = "|", word[140];
    int families = 0;

    for (char *line = strtok(text, "\n"); line; line = strtok(NULL, "\n")) {
        if (sscanf(line, "# HELP %127s", family) == 1) {
            snprintf(word, sizeof word, "|%s|", family);
            if (strstr(seen, word))
                fail_msg("%s is there twice", family);
            snprintf(seen + strlen(seen), sizeof seen - strlen(seen), "%s|", family);
            families++;
        } else if (strncmp(line, "# TYPE ", 7) == 0) {
            assert_int_equal(strncmp(line + 7, family, strlen(family)), 0);
        } else if (strncmp(line, family, strlen(family)) != 0 || !strpbrk(line, "0123456789")) {
            fail_msg("%s stands under %s", line, family);
        }
    }
    assert_true(families >= 20);
}

static void text_has_each_family_once(void **state)
{
    const char *labels[] = {"client=\"a\"", NULL};
    const rl_stats *both[2];
    rl_stats *a, *b;
    char *text, few[100];
    size_t length;
    (void)state;

    assert_int_equal(rl_stats_new(&a), RL_OK);
    assert_int_equal(rl_stats_new(&b), RL_OK);
    a->values.acquires[RL_RESULT_BUSY] = 3;
    a->values.oldest_wait_ns = 1500 * MS;
    a->values.lost[RL_LOST_EXPIRED] = UINT64_MAX;
    rli_count_time(&b->values.acquired, 2 * MS + 1);
    rli_count_time(&b->values.acquired, 20 * MS);
    both[0] = a;
    both[1] = b;
    b->nodes = 2; /* O6 */
    snprintf(b->node[0].name, sizeof b->node[0].name, "/run/a \"b\" \\c\nd\xc3\xa4");
    snprintf(b->node[1].name, sizeof b->node[1].name, "[::1]:6379");
    b->node[1].values.up = 1;
    setlocale(LC_ALL, "de_DE.UTF-8"); /* if there: its decimal point is a comma */
    length = rl_stats_text(both, labels, 2, NULL, 0);
    text = malloc(length + 1);
    assert_int_equal(rl_stats_text(both, labels, 2, text, length + 1), length);
    assert_int_equal(strlen(text), length);
    setlocale(LC_ALL, "C");
    assert_string_equal(value_of(text, "redlatch_acquires_total{client=\"a\",result=\"busy\"}"), "3");
    assert_string_equal(value_of(text, "redlatch_acquires_total{result=\"busy\"}"), "0");
    assert_string_equal(value_of(text, "redlatch_acquire_oldest_wait_seconds{client=\"a\"}"), "1.5");
    assert_string_equal(value_of(text, "redlatch_acquire_oldest_wait_seconds"), "0");
    assert_string_equal(value_of(text, "redlatch_locks_lost_total{client=\"a\",reason=\"expired\"}"), "18446744073709551615");
    assert_string_equal(value_of(text, "redlatch_acquire_duration_seconds_bucket{acquired=\"true\",le=\"0.001\"}"), "0");
    assert_string_equal(value_of(text, "redlatch_acquire_duration_seconds_bucket{acquired=\"true\",le=\"0.0025\"}"), "1");
    assert_string_equal(value_of(text, "redlatch_acquire_duration_seconds_bucket{acquired=\"true\",le=\"+Inf\"}"), "2");
    assert_string_equal(value_of(text, "redlatch_acquire_duration_seconds_sum{acquired=\"true\"}"), "0.022000001");
    assert_string_equal(value_of(text, "redlatch_acquire_duration_seconds_count{acquired=\"true\"}"), "2");
    assert_string_equal(value_of(text, "redlatch_node_up{node=\"/run/a \\\"b\\\" \\\\c%0ad%c3%a4\"}"), "0");
    assert_string_equal(value_of(text, "redlatch_node_up{node=\"[::1]:6379\"}"), "1");
    assert_string_equal(value_of(text, "redlatch_node_connects_total{node=\"[::1]:6379\",result=\"ok\"}"), "0");
    assert_int_equal(rl_stats_text(both, labels, 2, few, sizeof few), length); /* what fits, and an end */
    assert_int_equal(strlen(few), sizeof few - 1);
    assert_memory_equal(few, text, sizeof few - 1);
    check_families(text);
    assert_int_equal(rl_stats_text(NULL, NULL, 0, few, 0) > 0, 1);
    free(text);
    rl_stats_free(a);
    rl_stats_free(b);
}

static void no_series_comes_twice(void **state)
{
    static char text[1 << 19];
    static const char *lines[8192];
    const char *const same[] = {"client=\"a\"", "client=\"a\"", ""};
    rl_stats *s;
    (void)state;

    assert_int_equal(rl_stats_new(&s), RL_OK);
    s->nodes = s->groups = s->elections = 2;
    strcpy(s->node[0].name, "/a\n");
    strcpy(s->node[1].name, "/a%0a");
    for (int i = 0; i < 2; i++) {
        strcpy(s->group[i].name, "mail");
        strcpy(s->election[i].name, "office");
    }
    s->election[1].values.leads = 1;
    for (int labelled = 0; labelled < 2; labelled++) {
        size_t count = 0;
        assert_true(rl_stats_text((const rl_stats *const[]){s, s, s}, labelled ? same : NULL, 3, text, sizeof text) < sizeof text);
        assert_string_equal(value_of(text, "redlatch_leader{election=\"office\"}"), "1");
        assert_string_equal(value_of(text, "redlatch_leader{election=\"office\",duplicate=\"1\"}"), "0");
        for (char *line = strtok(text, "\n"); line; line = strtok(NULL, "\n")) {
            if (*line == '#')
                continue;
            *strrchr(line, ' ') = '\0';
            for (size_t i = 0; i < count; i++)
                assert_string_not_equal(lines[i], line);
            assert_true(count < sizeof lines / sizeof *lines);
            lines[count++] = line;
        }
    }
    rl_stats_free(s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(waiting_is_seen_now),
        cmocka_unit_test(results_are_told_apart),
        cmocka_unit_test(groups_are_told_apart),
        cmocka_unit_test(holds_end_by_release_or_loss),
        cmocka_unit_test(servers_are_told_apart),
        cmocka_unit_test(slack_falls_before_locks_are_lost),
        cmocka_unit_test(times_fall_into_their_buckets),
        cmocka_unit_test(ratios_fall_into_their_buckets),
        cmocka_unit_test(structs_of_any_size_are_filled),
        cmocka_unit_test(text_has_each_family_once),
        cmocka_unit_test(no_series_comes_twice),
        cmocka_unit_test(holds_are_counted_at_any_uptime),
    };
    return cmocka_run_group_tests_name("stats", tests, NULL, NULL);
}
