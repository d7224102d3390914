/* SPDX-License-Identifier: MIT */
/* test_log.c - what the log says of locks and servers, and that it is never waited for. */
#include "../servers.h"

#include "env/log.h"
#include "lock/lock.h"
#include "proto/digest.h"
#include "redlatch_stats.h"

/* ---- Calls, as a front makes them ---------------------------------------------------------------------------------------------------- */

static int returns(struct rli_op *op, rl_lock **ret_lock)
{
    int status = rli_op_hand_over(op, false, fake.now);

    assert_int_equal(status, take(op, ret_lock));
    return status;
}

static struct rli_op *start_request(const char *name, int64_t wait_ms, const char *correlation)
{
    rl_request request;
    rl_lock *lock;
    struct rli_op *op;

    rl_request_init(&request);
    request.name = name;
    request.name_len = strlen(name);
    request.ttl_ms = 3000;
    request.wait_ms = wait_ms;
    request.correlation = correlation;
    request.renew = 1;
    lock = rli_client_lock(net.client, &request, NULL);
    assert_non_null(lock);
    op = start(rli_op_new_acquire(&net.client->engine, lock, &request));
    rli_lock_unref(lock);
    return op;
}

static rl_log_record next(enum rl_log_kind kind)
{
    rl_log_record record;

    if (!rli_log_take(&net.client->env, &record))
        fail_msg("no record of kind %d", (int)kind);
    if (record.kind != (uint32_t)kind)
        fail_msg("a record of kind %u instead of %d", record.kind, (int)kind);
    return record;
}

static void nothing_more(void)
{
    rl_log_record record;
    assert_false(rli_log_take(&net.client->env, &record));
}

/* The next record, once there is one. */
static rl_log_record await(enum rl_log_kind kind)
{
    rl_log_record record;

    for (int i = 0; i < 200; i++) {
        if (rli_log_take(&net.client->env, &record)) {
            assert_int_equal(record.kind, kind);
            return record;
        }
        pass(10 * MS);
    }
    fail_msg("no record of kind %d in two seconds", (int)kind);
    return record;
}

static void begin_logged(uint32_t count, uint32_t kinds)
{
    begin(count);
    assert_true(rli_log_open(&net.client->env, 100, kinds));
}

static uint64_t holder_id(const rl_lock *lock)
{
    return rli_digest(rl_lock_token(lock), strlen(rl_lock_token(lock)));
}

/* ---- Locks ----------------------------------------------------------------------------------------------------------------------------- */

/* From its first attempt over renewals to the release, whatever its token was meanwhile. */
static void one_id_for_the_whole_life(void **state)
{
    rl_log_record first, last;
    struct rli_op *op;
    rl_lock *lock;
    (void)state;

    begin_logged(1, ~(uint32_t)(RL_LOG_NODE_UP | RL_LOG_NODE_DOWN));
    hold_by_other(&net.servers[0], "a", 1000 * MS);
    op = start_request("a", 10000, "trace-7");
    pass(2000 * MS);
    assert_int_equal(returns(op, &lock), RL_OK);
    rli_keep_start(&net.client->engine.keep, lock, fake.now);
    first = next(RL_LOG_ATTEMPT);
    assert_int_equal(first.attempt, 1);
    assert_int_equal(first.holder, 0);
    assert_true(first.id != 0);
    do {
        assert_true(rli_log_take(&net.client->env, &last));
        assert_int_equal(last.id, first.id);
    } while (last.kind == RL_LOG_ATTEMPT);
    assert_int_equal(last.kind, RL_LOG_ACQUIRED);
    assert_true(last.attempt > 1);
    assert_int_equal(last.took_ns, fake.now - first.at_ns);
    assert_int_equal(last.holder, holder_id(lock));
    assert_true(last.remaining_ns > 1000 * MS && last.remaining_ns < 3000 * MS);
    pass(1500 * MS);
    assert_int_equal(next(RL_LOG_RENEWED).id, first.id);
    let_go(lock);
    do
        assert_true(rli_log_take(&net.client->env, &last));
    while (last.kind == RL_LOG_RENEWED);
    assert_int_equal(last.kind, RL_LOG_RELEASED);
    assert_int_equal(last.result, RL_RESULT_OK);
    assert_int_equal(last.id, first.id);
    assert_string_equal(last.name, "a");
    assert_string_equal(last.correlation, "trace-7");
    nothing_more();
    end();
}

/* Each that was acquired ends once: by a release, a loss, or without either. */
static void every_end_is_told(void **state)
{
    rl_lock *lost, *forgotten, *freed;
    uint64_t ids[3];
    (void)state;

    begin_logged(1, RL_LOG_ACQUIRED | RL_LOG_NOT_ACQUIRED | RL_LOG_LOST | RL_LOG_RELEASED | RL_LOG_FREED | RL_LOG_JEOPARDY);
    struct rli_op *ops[] = {start_request("a", 0, NULL), start_request("b", 0, NULL), start_request("c", 0, NULL)};
    settle();
    assert_int_equal(returns(ops[0], &lost) + returns(ops[1], &forgotten) + returns(ops[2], &freed), RL_OK);
    for (int i = 0; i < 3; i++)
        ids[i] = next(RL_LOG_ACQUIRED).id;
    assert_true(ids[0] != ids[1] && ids[1] != ids[2] && ids[0] != ids[2]);
    ops[0] = start_request("a", 0, NULL);
    settle();
    assert_int_equal(returns(ops[0], NULL), RL_BUSY);
    assert_int_equal(next(RL_LOG_NOT_ACQUIRED).result, RL_RESULT_BUSY);
    rl_lock_free(freed);
    assert_int_equal(next(RL_LOG_FREED).id, ids[2]);
    lose_keys(&net.servers[0]);
    let_go(forgotten);
    rl_log_record loss = next(RL_LOG_LOST);
    assert_int_equal(loss.id, ids[1]);
    assert_int_equal(loss.reason, RL_LOST_QUORUM_GONE);
    assert_int_equal(next(RL_LOG_RELEASED).result, RL_RESULT_LOST);
    pass(4000 * MS);
    rli_keep_look(&net.client->engine.keep, lost, fake.now);
    loss = next(RL_LOG_LOST);
    assert_int_equal(loss.id, ids[0]);
    assert_int_equal(loss.reason, RL_LOST_EXPIRED);
    assert_int_equal(loss.remaining_ns, 0);
    rl_lock_free(lost); /* that is told already */
    nothing_more();
    end();
}

static void trouble_and_its_end(void **state)
{
    struct rli_op *op;
    rl_lock *lock;
    (void)state;

    begin_logged(1, RL_LOG_JEOPARDY | RL_LOG_RECOVERED | RL_LOG_NODE_UP | RL_LOG_NODE_DOWN);
    op = start_request("a", 0, NULL);
    settle();
    assert_int_equal(returns(op, &lock), RL_OK);
    rli_keep_start(&net.client->engine.keep, lock, fake.now);
    assert_string_equal(next(RL_LOG_NODE_UP).name, "10.0.0.1:6379");
    net.servers[0].refuses = true;
    restart(0, false);
    assert_int_equal(await(RL_LOG_NODE_DOWN).holder, 0);
    assert_true(await(RL_LOG_JEOPARDY).remaining_ns > 0);
    pass(300 * MS);
    nothing_more(); /* however often it was tried */
    net.servers[0].refuses = false;
    await(RL_LOG_NODE_UP);
    await(RL_LOG_RECOVERED);
    let_go(lock);
    end();
}

/* ---- The ring -------------------------------------------------------------------------------------------------------------------------- */

static void a_slow_reader_loses_records(void **state)
{
    rl_log_record record;
    (void)state;

    begin(1);
    assert_null(rli_log(&net.client->env, RL_LOG_LOST, fake.now));
    assert_true(rli_log_open(&net.client->env, 3, RL_LOG_LOST));
    assert_null(rli_log(&net.client->env, RL_LOG_FREED, fake.now));
    for (int i = 0; i < 5; i++)
        rli_log(&net.client->env, RL_LOG_LOST, fake.now)->attempt = (uint32_t)i;
    assert_int_equal(net.client->env.counts.log_dropped, 2);
    for (uint32_t i = 2; i < 5; i++) {
        record = next(RL_LOG_LOST);
        assert_int_equal(record.number, i + 1); /* the gap shows */
        assert_int_equal(record.attempt, i);
    }
    nothing_more();
    rli_log(&net.client->env, RL_LOG_LOST, fake.now);
    fake.fail_forever = true;
    fake.fail_at = 1;
    assert_false(rli_log_open(&net.client->env, 10, 0));
    fake.fail_at = 0;
    assert_int_equal(next(RL_LOG_LOST).number, 6); /* as before */
    assert_true(rli_log_open(&net.client->env, 0, 0));
    assert_null(rli_log(&net.client->env, RL_LOG_LOST, fake.now));
    nothing_more();
    end();
}

/* ---- Text ------------------------------------------------------------------------------------------------------------------------------ */

static void names_are_printable(void **state)
{
    char long_name[200], raw[] = "a%\xc3\xa4\n\0\"\\";
    rl_log_record record = {0};
    (void)state;

    rli_log_name(&record, raw, sizeof raw - 1);
    assert_string_equal(record.name, "a%25%c3%a4%0a%00\"\\");
    memset(long_name, '\n', sizeof long_name);
    record = (rl_log_record){0};
    rli_log_name(&record, long_name, sizeof long_name);
    assert_int_equal(strlen(record.name), 93); /* no half byte */
}

static void records_as_json(void **state)
{
    rl_log_record record = {
        .size = sizeof record,
        .wall_ns = INT64_C(1700000000123456789),
        .kind = RL_LOG_NOT_ACQUIRED,
        .result = RL_RESULT_TIMEOUT,
        .id = 0xab,
        .attempt = 3,
        .took_ns = 1500042000,
        .name = "say \"a\\b\"",
        .correlation = "x",
    };
    char text[300], few[20];
    size_t length = rl_log_text(&record, text, sizeof text);
    (void)state;

    assert_string_equal(
        text, "{\"time\":\"2023-11-14T22:13:20.123456Z\",\"event\":\"not_acquired\",\"name\":\"say \\\"a\\\\b\\\"\","
              "\"id\":\"00000000000000ab\",\"correlation\":\"x\",\"result\":\"timeout\",\"took_ms\":1500.042,\"attempt\":3}");
    assert_int_equal(length, strlen(text));
    assert_int_equal(rl_log_text(&record, NULL, 0), length);
    assert_int_equal(rl_log_text(&record, few, sizeof few), length);
    assert_memory_equal(few, text, sizeof few - 1);
    record = (rl_log_record){.kind = RL_LOG_NODE_DOWN, .sys_errno = ECONNREFUSED, .name = "/run/redis"};
    rl_log_text(&record, text, sizeof text);
    assert_string_equal(text,
                        "{\"time\":\"1970-01-01T00:00:00.000000Z\",\"event\":\"node_down\",\"node\":\"/run/redis\",\"errno\":111}");
    record = (rl_log_record){
        .size = sizeof record, .kind = RL_LOG_GRACE_PERIOD, .name = "db:1", .remaining_ns = 2500000000, .hint = RL_HINT_EVICTION};
    rl_log_text(&record, text, sizeof text);
    assert_non_null(strstr(text, "\"event\":\"grace_period\",\"node\":\"db:1\",\"remaining_ms\":2500.000,\"cause\":\"eviction\"}"));
    record.size = offsetof(rl_log_record, hint); /* The struct of 3.1 ends there. */
    rl_log_text(&record, text, sizeof text);
    assert_non_null(strstr(text, "2500.000}"));
}

/* As Redis does it: over one block and two, and about where the length moves to the next. */
static void digests_are_those_of_redis(void **state)
{
    static const struct {
        size_t length;
        uint64_t begin;
    } of_a[] = {{0, 0xda39a3ee5e6b4b0d},  {1, 0x86f7e437faa5a7fc},  {55, 0xc1c8bbdc22796e28},
                {56, 0xc2db330f6083854c}, {64, 0x0098ba824b5c1642}, {97, 0x7d236487f7c5c0eb}};
    char text[100];
    (void)state;

    memset(text, 'a', sizeof text);
    for (size_t i = 0; i < sizeof of_a / sizeof *of_a; i++)
        assert_int_equal(rli_digest(text, of_a[i].length), of_a[i].begin);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(one_id_for_the_whole_life),   cmocka_unit_test(every_end_is_told),   cmocka_unit_test(trouble_and_its_end),
        cmocka_unit_test(a_slow_reader_loses_records), cmocka_unit_test(names_are_printable), cmocka_unit_test(records_as_json),
        cmocka_unit_test(digests_are_those_of_redis),
    };
    return cmocka_run_group_tests_name("log", tests, NULL, NULL);
}
