/* SPDX-License-Identifier: MIT */
/* test_legacy.c - the fence counters and store records that version 0.1 kept under other keys, and the names that it accepted.
 *
 * The tests write those keys by hand, so that each script can be tried. tests/compat runs the released library itself. */
#include "real.h"

#include <inttypes.h>

/* Each kind of key whose side keys differ between the versions. `stem` is what 0.1 put before ":fence". */
static const struct key_kind {
    const char *prefix, *name, *stem;
} kinds[] = {
    {"rl:", "account{7}", "rl:account{7}"}, {"rl:", "a}b", "rl:a}b"}, {"rl:", "a{b", "{rl:a{b}"}, {"rl:", "a{}b", "rl:a{}b"},
    {"{app}:", "job", "{app}:job"},         {"{", "job", "{{job}"},   {"", "{7}", "{7}"},
};
enum { KINDS = sizeof kinds / sizeof *kinds };

static const int64_t HOUR_US = INT64_C(3600000000);

static const char *legacy_key(const struct key_kind *kind, const char *side)
{
    static char key[64];

    snprintf(key, sizeof key, "%s:%s", kind->stem, side);
    return key;
}

static rl_client *client_of(const char *urls, const char *prefix, uint32_t fence, uint32_t queue)
{
    rl_options options = options_with(SOON, SOON);

    options.prefix = prefix;
    options.fence = fence;
    options.queue = queue;
    return client_with(urls, &options);
}

/* A counter ahead of the clock, so that a token that merely follows the clock is too low. */
static int64_t plant_counter(const char *key, int servers, int64_t hours)
{
    int64_t counter = strtoll(ts_command(P1, "TIME"), NULL, 10) * 1000000 + hours * HOUR_US;
    char digits[24];

    snprintf(digits, sizeof digits, "%" PRId64, counter);
    for (int i = 0; i < servers; i++)
        ts_set_px(p.at[i], key, digits, LONG);
    return counter;
}

static rl_lock *take_with_others(rl_client *client, const char *name)
{
    const char *names[] = {"a plain one", name, "zz{other}"};
    rl_request request;
    rl_lock *lock;

    rl_request_init(&request);
    request.ttl_ms = LONG;
    request.wait_ms = SOON;
    ts_equal(rl_acquire_all(client, names, NULL, 3, &request, NULL, &lock), RL_OK);
    return lock;
}

static rl_lock *take_alone(rl_client *client, const char *name)
{
    rl_lock *lock;

    ts_equal(take(client, name, LONG, SOON, NULL, &lock), RL_OK);
    return lock;
}

/* A later attempt is made with a copy of the handle. The first holder has no fencing token, or it would raise the counter itself. */
static rl_lock *take_after_waiting(rl_client *client, const char *name)
{
    rl_request request;
    rl_lock *first;

    rl_request_init(&request);
    request.name = name;
    request.name_len = strlen(name);
    request.ttl_ms = 60;
    request.wait_ms = SOON;
    request.fence = RL_FENCE_NONE;
    ts_equal(rl_acquire_with(client, &request, NULL, &first), RL_OK);
    rl_lock_free(first);
    return take_alone(client, name);
}

static int servers_at(const char *key, int servers, int64_t token)
{
    int count = 0;

    for (int i = 0; i < servers; i++)
        count += ts_command_int(p.at[i], "GET %s", key) == token;
    return count;
}

typedef rl_lock *take_fn(rl_client *client, const char *name);

/* The second time, the legacy counter is the higher of two. */
static void check_tokens_rise(take_fn *take_it, int servers, uint32_t fence)
{
    for (const struct key_kind *kind = kinds; kind < kinds + KINDS; kind++) {
        rl_client *client = client_of(servers == 1 ? ts_server_url(P1) : p.urls, kind->prefix, fence, RL_QUEUE_DEFAULT);
        const char *key = legacy_key(kind, "fence");

        for (int i = 0; i < servers; i++)
            make_fresh(p.at[i]);
        for (int hours = 1; hours <= 2; hours++) {
            int64_t counter = plant_counter(key, servers, hours);
            rl_lock *lock = take_it(client, kind->name);

            ts_check(rl_lock_fence(lock) > counter, "the token fell behind %s", key);
            int64_t token = rl_lock_fence(lock);
            ts_equal(rl_release(lock), RL_OK);

            lock = take_alone(client, kind->name);
            ts_check(rl_lock_fence(lock) > token, "the token fell back to %s", key);
            ts_check(servers_at(key, servers, counter) == servers, "%s was written", key);
            ts_equal(rl_release(lock), RL_OK);
        }
        rl_client_free(client);
    }
}

static void tokens_rise_from_a_legacy_counter(void **state)
{
    (void)state;
    check_tokens_rise(take_alone, 1, RL_FENCE_QUORUM);
    check_tokens_rise(take_after_waiting, 1, RL_FENCE_QUORUM);
    check_tokens_rise(take_alone, 3, RL_FENCE_QUORUM);
    check_tokens_rise(take_alone, 3, RL_FENCE_NODE);
}

static void tokens_of_multi_locks_rise_from_a_legacy_counter(void **state)
{
    (void)state;
    check_tokens_rise(take_with_others, 1, RL_FENCE_QUORUM);
    check_tokens_rise(take_with_others, 3, RL_FENCE_QUORUM);
    check_tokens_rise(take_with_others, 3, RL_FENCE_NODE);
}

static void inspection_shows_a_legacy_counter(void **state)
{
    rl_client *client = patient(ts_server_url(P1));
    int64_t counter = plant_counter(legacy_key(kinds, "fence"), 1, 1);
    rl_report *report = new_report();

    (void)state;
    ts_equal(rl_inspect(client, kinds->name, strlen(kinds->name), report), RL_OK);
    ts_equal(said(report, 0).fence, counter);
    rl_report_free(report);
    rl_client_free(client);
}

static void append_name(const void *name, size_t name_len, void *names)
{
    strncat(names, name, name_len);
}

static void a_legacy_counter_is_not_listed_as_a_lock(void **state)
{
    rl_client *client = patient(ts_server_url(P1));
    rl_lock *namesake = take_alone(client, "a{b}:fence");
    char names[100] = "";
    uint64_t cursor = 0;

    (void)state;
    plant_counter(legacy_key(kinds, "fence"), 1, 1);
    do
        ts_equal(rl_find_locks(client, 0, "*", &cursor, append_name, names, NULL), RL_OK);
    while (cursor);
    assert_string_equal(names, "a{b}:fence");
    ts_equal(rl_release(namesake), RL_OK);
    rl_client_free(client);
}

static void a_legacy_record_refuses_older_tokens(void **state)
{
    rl_client *client = client_of(ts_server_url(P1), "rl:", RL_FENCE_QUORUM, RL_QUEUE_DEFAULT);
    rl_lock *lock = take_alone(client, "writer");
    long long token = rl_lock_fence(lock);

    (void)state;
    for (const struct key_kind *kind = kinds; kind < kinds + KINDS; kind++) {
        const char *record = legacy_key(kind, "fenced");
        char key[64];
        size_t length = (size_t)snprintf(key, sizeof key, "%s%s", kind->prefix, kind->name);

        for (long long ahead = 0; ahead <= 1; ahead++) {
            ts_command(P1, "HSET %s fence %lld holder another", record, token + ahead);
            ts_equal(rl_fenced_begin(client, key, length, lock, NULL), RL_LOST);
            ts_equal(rl_fenced_set(client, key, length, lock, "stale", 5, NULL), RL_LOST);
            assert_false(ts_exists(P1, key));
        }
        ts_command(P1, "HSET %s fence %lld", record, token - 1);
        ts_equal(rl_fenced_set(client, key, length, lock, "fresh", 5, NULL), RL_OK);
        ts_equal(ts_command_int(P1, "HGET %s fence", record), token - 1);
    }
    ts_equal(rl_release(lock), RL_OK);
    rl_client_free(client);
}

static void the_holder_in_a_legacy_record_is_refused_after_a_successor(void **state)
{
    rl_client *client = client_of(ts_server_url(P1), "rl:", RL_FENCE_QUORUM, RL_QUEUE_DEFAULT);
    rl_lock *former = take_alone(client, "writer"), *successor;

    (void)state;
    ts_command(P1, "HSET x{y}:fenced fence %lld holder %s", (long long)rl_lock_fence(former), rl_lock_token(former));
    ts_equal(rl_fenced_set(client, "x{y}", 4, former, "1", 1, NULL), RL_OK);
    ts_del(P1, "rl:writer");
    successor = take_alone(client, "writer");
    ts_equal(rl_fenced_set(client, "x{y}", 4, successor, "2", 1, NULL), RL_OK);
    ts_equal(rl_fenced_set(client, "x{y}", 4, former, "3", 1, NULL), RL_LOST);
    assert_true(ts_holds(P1, "x{y}", "2"));
    rl_lock_free(former);
    ts_equal(rl_release(successor), RL_OK);
    rl_client_free(client);
}

static void legacy_keys_are_not_created_and_other_data_is_left_alone(void **state)
{
    rl_client *client = client_of(ts_server_url(P1), "rl:", RL_FENCE_QUORUM, RL_QUEUE_DEFAULT);
    rl_lock *lock = take_alone(client, "a{b}"), *namesake;

    (void)state;
    ts_equal(rl_fenced_set(client, "x{y}", 4, lock, "1", 1, NULL), RL_OK);
    ts_equal(rl_release(lock), RL_OK);
    assert_false(ts_exists(P1, "rl:a{b}:fence") || ts_exists(P1, "x{y}:fenced"));

    namesake = take_alone(client, "a{b}:fence");
    lock = take_alone(client, "a{b}");
    ts_set_px(P1, "x{y}:fenced", "data", 0);
    ts_equal(rl_fenced_set(client, "x{y}", 4, lock, "2", 1, NULL), RL_OK);
    assert_true(ts_holds(P1, "x{y}:fenced", "data"));
    ts_equal(rl_release(lock), RL_OK);
    ts_equal(rl_release(namesake), RL_OK);
    rl_client_free(client);
}

static void only_the_names_of_own_keys_are_reserved(void **state)
{
    static const char *const fine[] = {"redlatch-job", "redlatch-", "redlatch-trusted", "redlatch-job-1:a"};
    static const char *const reserved[] = {"redlatch-trust", "redlatch-fence:a{b}", "redlatch-check:1", "redlatch-future:a"};
    rl_client *client = patient(ts_server_url(P1));

    (void)state;
    for (size_t i = 0; i < sizeof fine / sizeof *fine; i++)
        ts_equal(rl_release(take_alone(client, fine[i])), RL_OK);
    for (size_t i = 0; i < sizeof reserved / sizeof *reserved; i++)
        ts_equal(refused(client, reserved[i], LONG, 0, NULL), RL_E_INVALID);
    rl_client_free(client);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        REAL_TEST(tokens_rise_from_a_legacy_counter),
        REAL_TEST(tokens_of_multi_locks_rise_from_a_legacy_counter),
        REAL_TEST(inspection_shows_a_legacy_counter),
        REAL_TEST(a_legacy_counter_is_not_listed_as_a_lock),
        REAL_TEST(a_legacy_record_refuses_older_tokens),
        REAL_TEST(the_holder_in_a_legacy_record_is_refused_after_a_successor),
        REAL_TEST(legacy_keys_are_not_created_and_other_data_is_left_alone),
        REAL_TEST(only_the_names_of_own_keys_are_reserved),
    };
    return REAL_RUN("legacy", tests);
}
