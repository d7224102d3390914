/* SPDX-License-Identifier: MIT */
/* test_grace.c - what the results, the log, the gauge and rl_report_grace_ms say about a grace period. */
#include "eviction.h"

#include <redlatch_log.h>

enum {
    TTL = 2000,      /* the clients' max_ttl_ms, where a test waits for the end of a grace period */
    OLD = 10 * LONG, /* the same where it does not */
    RECORDS = 64
};

static rl_options options_up_to(int64_t max_ttl_ms)
{
    rl_options options = options_with(SOON, 300);

    options.trust = RL_TRUST_DEFAULT;
    options.max_ttl_ms = max_ttl_ms;
    return options;
}

static rl_client *logging(const char *urls, int64_t max_ttl_ms)
{
    rl_options options = options_up_to(max_ttl_ms);
    rl_client *client = client_with(urls, &options);

    ts_equal(rl_client_log(client, 100000, 0), RL_OK);
    return client;
}

struct grace_log {
    int count;
    rl_log_record records[RECORDS];
    uint64_t results[RL_RESULTS]; /* of the refusals */
};

static struct grace_log read_log(rl_client *client)
{
    struct grace_log log = {};
    rl_log_record record = {.size = sizeof record};

    while (rl_client_log_read(client, &record) > 0) {
        if (record.kind == RL_LOG_NOT_ACQUIRED)
            log.results[record.result]++;
        if (record.kind == RL_LOG_GRACE_PERIOD && log.count < RECORDS)
            log.records[log.count++] = record;
    }
    return log;
}

static int records_of(const struct grace_log *log, const ts_server *server)
{
    int count = 0;

    for (int i = 0; i < log->count; i++)
        count += strcmp(log->records[i].name, ts_server_url(server) + strlen("redis://")) == 0;
    return count;
}

static uint64_t servers_in_grace(rl_client *client)
{
    rl_stats_node_values node = {.size = sizeof node};
    rl_stats *stats;
    uint64_t sum = 0;

    ts_equal(rl_stats_new(&stats), RL_OK);
    ts_equal(rl_client_stats(client, stats), RL_OK);
    for (size_t i = 0; rl_stats_node(stats, i, &node) == RL_OK; i++)
        sum += node.shards_in_grace;
    rl_stats_free(stats);
    return sum;
}

/* Tries and waits in turn until it gets the lock. Each refusal has to foretell that moment. */
static void ask_until_granted(rl_client *client, rl_report *report)
{
    int64_t soonest = INT64_MAX, latest = 0, deadline = ts_mono_ms() + LONG;
    rl_lock *lock;

    for (int i = 0; take(client, "seat", TTL, i % 2 ? 50 : 0, report, &lock) != RL_OK; i++, ts_sleep_ms(10)) {
        int64_t left = rl_report_grace_ms(report), end = ts_mono_ms() + left;

        ts_check(!ts_is_past(deadline), "no lock: %s", rl_last_error());
        if (left) {
            soonest = end < soonest ? end : soonest;
            latest = end > latest ? end : latest;
        }
    }
    int64_t granted = ts_mono_ms();

    ts_check(latest, "no refusal has told a time");
    ts_in_time(granted - soonest < 1000 + ts_held_up_ms() && latest - granted < 1000 + ts_held_up_ms(),
               "the grant came %lld ms after the earliest forecast, and %lld ms after the latest", (long long)(granted - soonest),
               (long long)(granted - latest));
    ts_equal(rl_report_grace_ms(report), 0);
    (void)rl_release(lock);
}

static void restart_under_a_client(const char *urls, int restarted)
{
    rl_client *client = logging(urls, TTL);
    rl_report *report = new_report();

    ts_equal(rl_client_check(client, report), RL_OK);
    for (int round = 0; round < 2; round++) {
        for (int i = 0; i < restarted; i++)
            ts_server_restart(p.at[i]);
        ask_until_granted(client, report);
        struct grace_log log = read_log(client);

        ts_equal(log.count, restarted);
        for (int i = 0; i < restarted; i++) {
            ts_equal(records_of(&log, p.at[i]), 1);
            ts_equal(log.records[i].hint, RL_HINT_GRACE_PERIOD);
            ts_between(log.records[i].remaining_ns / 1000000, 1, TTL + 100);
        }
        ts_check(log.results[RL_RESULT_GRACE_PERIOD] > 0, "the log blames no grace period");
        ts_equal(log.results[RL_RESULT_BUSY] + log.results[RL_RESULT_TIMEOUT] + log.results[RL_RESULT_SPLIT_VOTE], 0);
    }
    rl_stats_values counts = stats_of(client);

    ts_check(counts.acquires[RL_RESULT_GRACE_PERIOD] >= 2, "the statistics blame no grace period");
    ts_equal(counts.acquires[RL_RESULT_BUSY] + counts.acquires[RL_RESULT_TIMEOUT] + counts.acquires[RL_RESULT_SPLIT_VOTE], 0);
    rl_report_free(report);
    rl_client_free(client);
}

static void one_of_one_restarts(void **state)
{
    (void)state;
    restart_under_a_client(ts_server_url(P1), 1);
}

static void two_of_three_restart(void **state)
{
    (void)state;
    restart_under_a_client(p.urls, 2);
}

static void *keep_asking(void *client)
{
    rl_lock *lock;

    for (int i = 0; i < 20; i++)
        if (take(client, "seat", TTL, (int64_t)(i % 4) * 15, NULL, &lock) == RL_OK)
            (void)rl_release(lock);
    return NULL;
}

/* Waiters for one name line up in their client, and most of them never ask a server. */
static void a_crowd_blames_only_the_grace_period(void **state)
{
    enum { THREADS = 8 };
    pthread_t threads[THREADS];
    (void)state;

    ts_flush(P1);
    ts_flush(P2);
    for (int several = 0; several < 2; several++) {
        rl_client *client = logging(several ? p.urls : ts_server_url(P1), OLD);

        for (int i = 0; i < THREADS; i++)
            ts_equal(pthread_create(&threads[i], NULL, keep_asking, client), 0);
        for (int i = 0; i < THREADS; i++)
            ts_equal(pthread_join(threads[i], NULL), 0);
        ts_equal(stats_of(client).acquires[RL_RESULT_GRACE_PERIOD], 20L * THREADS);
        ts_equal(read_log(client).count, 1 + several);
        rl_client_free(client);
    }
}

static void a_split_vote_has_its_own_result(void **state)
{
    char urls[128];
    (void)state;

    snprintf(urls, sizeof urls, "%s,%s", ts_server_url(P1), ts_server_url(P2));
    rl_client *client = logging(urls, OLD);
    rl_report *report = new_report();

    hold(P2, "rl:seat", OLD);
    ts_equal(refused(client, "seat", TTL, 0, report), RL_E_NO_QUORUM);
    ts_equal(rl_report_grace_ms(report), 0);
    ts_equal(stats_of(client).acquires[RL_RESULT_SPLIT_VOTE], 1);
    ts_equal(read_log(client).results[RL_RESULT_SPLIT_VOTE], 1);
    rl_report_free(report);
    rl_client_free(client);
}

/* Returns what a check of a new client gives. A try-lock has to agree on whether there is a wait. */
static int64_t forecast(const rl_options *options, int status_of_check)
{
    rl_client *client = client_with(p.urls, options);
    rl_report *report = new_report();
    rl_lock *lock;

    ts_equal(rl_client_check(client, report), status_of_check);
    int64_t left = rl_report_grace_ms(report);
    int status = take(client, "seat", LONG, 0, report, &lock);

    ts_equal(status, left || status_of_check ? RL_E_NO_QUORUM : RL_OK);
    ts_between(rl_report_grace_ms(report), left ? left - LONG : 0, left ? left + 1000 : 0);
    if (status == RL_OK)
        ts_equal(rl_release(lock), RL_OK);
    ts_check(rl_inspect(client, "seat", 4, report) >= 0 || status_of_check, "%s", rl_last_error());
    ts_equal(rl_report_grace_ms(report), 0);
    rl_report_free(report);
    rl_client_free(client);
    return left;
}

/* Makes the server's grace period older, by dating its canary back. */
static void age_canary(ts_server *server, int64_t ms)
{
    char *canary = ts_get(server, "rl:redlatch-trust"), *born = strrchr(canary, ':');

    *born++ = '\0';
    ts_ok(server, "SET rl:redlatch-trust %s:%lld", canary, strtoll(born, NULL, 10) - (long long)ms);
    free(canary);
}

static void the_forecast_counts_as_an_acquire_does(void **state)
{
    rl_options usual = options_up_to(OLD), all_three = usual, designating = usual, trusting = usual;
    (void)state;

    all_three.quorum = 3;
    designating.fence = RL_FENCE_NODE;
    designating.fence_node = 0;
    trusting.trust = RL_TRUST_ALL;
    ts_equal(rl_report_grace_ms(NULL), 0);
    ts_equal(forecast(&all_three, RL_OK), 0);

    ts_flush(P1);
    ts_equal(forecast(&usual, RL_OK), 0);
    ts_equal(forecast(&designating, RL_OK), 0);
    ts_between(forecast(&all_three, RL_OK), OLD - LONG, OLD + LONG);

    age_canary(P1, OLD / 2);
    ts_flush(P2);
    ts_between(forecast(&usual, RL_OK), OLD / 2 - LONG, OLD / 2 + LONG);
    ts_between(forecast(&all_three, RL_OK), OLD - LONG, OLD + LONG);
    ts_equal(forecast(&trusting, RL_OK), 0);

    ts_server_kill(P3); /* The other two are needed now. */
    ts_between(forecast(&usual, RL_OK), OLD - LONG, OLD + LONG);
    ts_server_kill(P1); /* An outage: the two are taken to return without a grace period. */
    ts_equal(forecast(&usual, RL_E_NO_QUORUM), 0);
}

/* The grace period begins before the log does. */
static void a_late_log_and_the_gauge_show_it(void **state)
{
    rl_options options = options_up_to(OLD);
    rl_client *client = client_with(ts_server_url(P1), &options);
    (void)state;

    ts_equal(rl_release(taken(client, "seat", TTL)), RL_OK);
    ts_equal(servers_in_grace(client), 0);
    ts_flush(P1);
    ts_equal(rl_client_check(client, NULL), RL_OK);
    ts_equal(servers_in_grace(client), 1);
    ts_equal(rl_client_log(client, 100, 0), RL_OK);
    for (int i = 0; i < 3; i++)
        ts_equal(refused(client, "seat", TTL, 0, NULL), RL_E_NO_QUORUM);
    ts_equal(read_log(client).count, 1);

    ts_flush(P1); /* Another grace period begins within the first. */
    for (int i = 0; i < 3; i++)
        ts_equal(refused(client, "seat", TTL, 0, NULL), RL_E_NO_QUORUM);
    ts_equal(read_log(client).count, 1);

    ts_equal(rl_client_vouch(client, NULL), RL_OK);
    ts_equal(rl_release(taken(client, "seat", TTL)), RL_OK);
    ts_equal(servers_in_grace(client), 0);
    ts_equal(read_log(client).count, 0);
    rl_client_free(client);
}

/* A reply counts as old news after a node timeout, so that has to be shorter than the grace period. */
static rl_client *logging_briefly(void)
{
    rl_options options = options_up_to(TTL);

    options.node_timeout_ms = TTL / 2;
    rl_client *client = client_with(ts_server_url(P1), &options);

    ts_equal(rl_client_log(client, 100, 0), RL_OK);
    return client;
}

/* A caller that obeys the forecast makes no call meanwhile, so the reply that dates the grace period lies unread. Either this client
 * starts that period, or another one has. */
static void an_idle_client_tells_no_old_news(void **state)
{
    (void)state;
    for (int is_first = 1; is_first >= 0; is_first--) {
        rl_client *client = logging_briefly(), *other = logging(ts_server_url(P1), TTL);
        rl_lock *lock;

        ts_equal(rl_release(taken(client, "seat", TTL)), RL_OK);
        ts_flush(P1);
        if (!is_first)
            ts_equal(rl_client_check(other, NULL), RL_OK);
        ts_equal(refused(client, "seat", TTL, 0, NULL), RL_E_NO_QUORUM);
        ts_between(read_log(client).count, is_first, 1);
        ts_equal(take(other, "seat", TTL, LONG, NULL, &lock), RL_OK);
        ts_equal(rl_release(lock), RL_OK);
        for (int64_t end = ts_mono_ms() + SOON; servers_in_grace(client); ts_sleep_ms(10))
            ts_check(!ts_is_past(end), "the gauge shows a grace period that is over");
        ts_equal(take(client, "seat", TTL, LONG, NULL, &lock), RL_OK);
        ts_equal(rl_release(lock), RL_OK);
        ts_equal(read_log(client).count, 0);
        rl_client_free(other);
        rl_client_free(client);
    }
}

/* The limit for evictions must not hide the first one. */
static void an_eviction_is_logged_after_another_loss(void **state)
{
    ts_server *cache = ts_server_start((const char *const[]){EVICTING_ARGS, NULL});
    rl_client *client = logging(ts_server_url(cache), OLD);
    (void)state;

    ts_flush(cache);
    ts_equal(rl_client_check(client, NULL), RL_OK);
    evict(cache, NULL);
    for (int i = 0; i < 3; i++)
        ts_equal(refused(client, "seat", TTL, 0, NULL), RL_E_NO_QUORUM);
    struct grace_log log = read_log(client);

    ts_equal(log.count, 2);
    ts_equal(log.records[1].hint, RL_HINT_EVICTION);
    rl_client_free(client);
    ts_server_stop(cache);
}

static void a_cache_is_logged_once_in_max_ttl(void **state)
{
    ts_server *cache = ts_server_start((const char *const[]){EVICTING_ARGS, NULL});
    rl_client *client = logging(ts_server_url(cache), TTL);
    rl_lock *lock;
    int evictions = 0;
    (void)state;

    for (int64_t end = ts_mono_ms() + 2L * TTL + 500; ts_mono_ms() < end || evictions < 10; evictions++) {
        evict(cache, NULL);
        for (int i = 0; i < 3; i++, ts_sleep_ms(20))
            if (take(client, "seat", TTL, 0, NULL, &lock) == RL_OK)
                (void)rl_release(lock);
    }
    struct grace_log log = read_log(client);

    ts_in_time(log.count >= 2, "%d records", log.count);
    for (int i = 0; i < log.count; i++) {
        ts_equal(log.records[i].hint, RL_HINT_EVICTION);
        ts_check(!i || log.records[i].at_ns - log.records[i - 1].at_ns >= TTL * INT64_C(1000000), "record %d came too soon", i);
    }
    rl_client_free(client);
    ts_server_stop(cache);
}

static void a_clock_step_is_logged_once(void **state)
{
    ts_server *server = ts_server_start_with(&(ts_server_options){.own_clock = true});
    rl_client *client = logging(ts_server_url(server), OLD);
    rl_report *report = new_report();
    (void)state;

    ts_equal(rl_release(taken(client, "seat", LONG)), RL_OK);
    ts_server_step(server, 2L * LONG);
    for (int i = 0; i < 5; i++) {
        ts_equal(refused(client, "seat", LONG, 0, report), RL_E_NO_QUORUM);
        ts_between(rl_report_grace_ms(report), OLD - LONG, OLD + LONG);
    }
    ts_equal(read_log(client).count, 1);
    rl_report_free(report);
    rl_client_free(client);
    ts_server_stop(server);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        REAL_TEST(one_of_one_restarts),
        REAL_TEST(two_of_three_restart),
        REAL_TEST(a_crowd_blames_only_the_grace_period),
        REAL_TEST(a_split_vote_has_its_own_result),
        REAL_TEST(the_forecast_counts_as_an_acquire_does),
        REAL_TEST(a_late_log_and_the_gauge_show_it),
        REAL_TEST(an_idle_client_tells_no_old_news),
        REAL_TEST(an_eviction_is_logged_after_another_loss),
        REAL_TEST(a_cache_is_logged_once_in_max_ttl),
        REAL_TEST(a_clock_step_is_logged_once),
    };
    return REAL_RUN_SPREAD(3, "grace", tests);
}
