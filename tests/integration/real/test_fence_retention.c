/* SPDX-License-Identifier: MIT */
/* test_fence_retention.c - how long fence counters stay on real servers (S8.10). */
#include "real.h"

#include <redlatch_election.h>

#include <time.h>

enum { HOUR_MS = 3600000, RETENTION_MS = 2 * HOUR_MS, DAY_MS = 24 * HOUR_MS };
enum kind { MUTEX, READER, PERMIT, TWO_NAMES, KINDS };

static const char counter[] = "{rl:job}:fence";

static int64_t clock_us(void)
{
    struct timespec now;

    clock_gettime(CLOCK_REALTIME, &now);
    return (int64_t)now.tv_sec * 1000000 + now.tv_nsec / 1000;
}

static rl_client *retaining(uint32_t servers, uint32_t quorum, uint32_t fence, int64_t retention_ms)
{
    rl_options options = options_with(SOON, 300);

    options.quorum = quorum;
    options.fence = fence;
    options.fence_retention_ms = retention_ms;
    return client_with(servers == 1 ? ts_server_url(P1) : p.urls, &options);
}

static rl_lock *take_kind(rl_client *client, enum kind kind)
{
    static const char *const names[] = {"job", "other"};
    rl_request request;
    rl_lock *lock;

    rl_request_init(&request);
    request.ttl_ms = LONG;
    request.wait_ms = SOON;
    if (kind == TWO_NAMES) {
        ts_equal(rl_acquire_all(client, names, NULL, 2, &request, NULL, &lock), RL_OK);
        return lock;
    }
    request.name = names[0];
    request.name_len = strlen(names[0]);
    request.shared = kind == READER;
    request.permits = kind == PERMIT ? 2 : 0;
    ts_equal(rl_acquire_with(client, &request, NULL, &lock), RL_OK);
    return lock;
}

static void set_lead(ts_server *server, int64_t lead_ms)
{
    int64_t value = clock_us() + lead_ms * 1000;

    ts_ok(server, "DEL {rl:other}:fence");
    ts_ok(server, "SET %s %lld", counter, (long long)value);
}

static void expires_in(ts_server *server, const char *key, int64_t ms)
{
    ts_between(ts_pttl(server, key), ms - 60000, ms + 1);
}

/* The quorum is all servers, so each has granted or confirmed the token when the call returns. */
static void check_acquires(uint32_t servers, uint32_t fence)
{
    rl_client *client = retaining(servers, servers, fence, RETENTION_MS);

    for (int kind = 0; kind < KINDS; kind++) {
        for (int64_t lead_ms = 0; lead_ms <= HOUR_MS; lead_ms += HOUR_MS) {
            set_lead(P1, lead_ms);
            set_lead(P2, 0);
            set_lead(P3, 0);
            rl_lock *lock = take_kind(client, (enum kind)kind);
            expires_in(P1, counter, lead_ms + RETENTION_MS);
            if (servers > 1 && fence == RL_FENCE_QUORUM)
                expires_in(P3, counter, lead_ms + RETENTION_MS);
            if (kind == TWO_NAMES)
                expires_in(P1, "{rl:other}:fence", lead_ms + RETENTION_MS);
            ts_equal(rl_release(lock), RL_OK);
        }
    }
    rl_client_free(client);
}

static void it_counts_from_when_the_clock_reaches_the_counter(void **state)
{
    (void)state;
    check_acquires(1, RL_FENCE_QUORUM);
    check_acquires(3, RL_FENCE_QUORUM);
    check_acquires(3, RL_FENCE_NODE);
    expires_in(P1, "rl:redlatch-designated:fence", DAY_MS);
}

static bool is_topped_up(void *lock)
{
    ts_check(rl_extend(lock, LONG, NULL) == RL_OK, "%s", rl_last_error());
    return ts_pttl(P3, "rl:job") > 0;
}

static void a_top_up_obeys_it(void **state)
{
    rl_client *client = retaining(3, 0, RL_FENCE_QUORUM, RETENTION_MS);

    (void)state;
    warm_up(client);
    set_lead(P1, HOUR_MS);
    set_lead(P2, HOUR_MS);
    for (int kind = 0; kind < KINDS; kind++) {
        rl_lock *lock = take_kind(client, (enum kind)kind);
        ts_check(ts_eventually(SOON, is_topped_up, lock), "the third server has not granted");
        warm_up(client); /* The client must have read all three grants, or the loss of one key ends its lease. */
        ts_ok(P3, "DEL rl:job %s", counter);
        ts_check(ts_eventually(SOON, is_topped_up, lock), "not topped up");
        expires_in(P3, counter, HOUR_MS + RETENTION_MS);
        ts_equal(rl_release(lock), RL_OK);
        check_gone("rl:job");
    }
    rl_client_free(client);
}

static void it_has_lower_limits(void **state)
{
    rl_client *client = retaining(1, 0, RL_FENCE_QUORUM, 1);

    (void)state;
    set_lead(P1, 0);
    ts_equal(rl_release(taken(client, "job", HOUR_MS)), RL_OK);
    expires_in(P1, counter, INT64_C(2) * HOUR_MS);
    set_lead(P1, DAY_MS + HOUR_MS);
    ts_equal(refused(client, "job", LONG, 0, NULL), RL_E_NO_QUORUM);
    expires_in(P1, counter, DAY_MS);
    ts_del(P1, counter);
    rl_client_free(client);
}

static int proclaim(rl_election *election, int64_t term, void *unused)
{
    (void)term, (void)unused;
    ts_equal(rl_election_proclaim(election, "checkpoint", strlen("checkpoint")), RL_OK);
    return 1;
}

/* No clock can restore what a leader has published. */
static void a_leaders_record_ignores_it(void **state)
{
    rl_client *client = retaining(1, 0, RL_FENCE_QUORUM, RETENTION_MS);
    rl_election_options options;
    rl_election *election;

    (void)state;
    rl_election_options_init(&options);
    options.name = "office";
    options.name_len = strlen("office");
    options.lease_ms = HOUR_MS / 2;
    ts_equal(rl_election_new(client, &options, &election), RL_OK);
    ts_equal(rl_election_run(election, proclaim, NULL), RL_OK);
    expires_in(P1, "{rl:office}:fence", RETENTION_MS);
    expires_in(P1, "{rl:office}:leader", DAY_MS);
    rl_election_free(election);
    rl_client_free(client);
}

static int64_t record_keys(void)
{
    return strtoll(ts_ok(P1, "EVAL %s 0", "return #redis.call('KEYS', '*rl:record-*')"), NULL, 10);
}

static bool records_are_gone(void *unused)
{
    (void)unused;
    return record_keys() == 0;
}

/* At any speed, only the names of the last retention period may have keys. */
static void new_names_leave_a_bounded_number_of_keys(void **state)
{
    enum { NAMES = 10000, TTL_MS = 50, SHORT_MS = 2 * TTL_MS };
    static int64_t used_at[NAMES];
    rl_client *client = retaining(1, 0, RL_FENCE_QUORUM, SHORT_MS);

    (void)state;
    for (int i = 0, oldest = 0; i < NAMES; i++) {
        char name[32];
        rl_lock *lock;

        (void)snprintf(name, sizeof name, "record-%d", i);
        ts_equal(rl_acquire(client, name, TTL_MS, SOON, &lock), RL_OK);
        int rc = rl_release(lock);
        ts_check(rc == RL_OK || rc == RL_LOST, "rl_release: %s", rl_strstatus(rc));
        used_at[i] = clock_us() / 1000;
        while (used_at[oldest] + SHORT_MS < used_at[i])
            oldest++;
        if (i % 1000 == 999)
            ts_between(record_keys(), 0, i + 1 - oldest);
    }
    ts_check(ts_eventually(SOON, records_are_gone, NULL), "%lld keys are left", (long long)record_keys());
    rl_client_free(client);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        REAL_TEST(it_counts_from_when_the_clock_reaches_the_counter),
        REAL_TEST(a_top_up_obeys_it),
        REAL_TEST(it_has_lower_limits),
        REAL_TEST(new_names_leave_a_bounded_number_of_keys),
        REAL_TEST(a_leaders_record_ignores_it),
    };
    return REAL_RUN("fence_retention", tests);
}
