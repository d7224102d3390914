/* SPDX-License-Identifier: MIT */
/* test_log.c - the log of a client, as a program reads it. */
#include "real.h"

#include <redlatch_log.h>
#include <redlatch_stats.h>

#include <inttypes.h>
#include <poll.h>

static rl_log_record next(rl_client *client, uint32_t kind)
{
    rl_log_record record = {.size = sizeof record};

    ts_equal(rl_client_log_read(client, &record), 1);
    ts_equal(record.kind, kind);
    return record;
}

static void nothing_more(rl_client *client)
{
    rl_log_record record = {.size = sizeof record};
    ts_equal(rl_client_log_read(client, &record), 0);
}

static bool is_readable(int fd)
{
    struct pollfd waits = {.fd = fd, .events = POLLIN};
    return poll(&waits, 1, 0) == 1;
}

/* A grace period of the other client would end within the longer lease (G6). */
static void mixed_ttls_are_counted_and_logged_once(void **state)
{
    (void)state;
    for (int safe = 0; safe < 2; safe++) {
        rl_client *holder = trusting_up_to(p.urls, RL_TRUST_DEFAULT, 2L * LONG);
        rl_client *other = trusting_up_to(p.urls, RL_TRUST_DEFAULT, safe ? 2L * LONG : 0);

        ts_equal(rl_client_log(other, 10, RL_LOG_MIXED_TTLS), RL_OK);
        rl_lock *lock = taken(holder, "mixed", 2L * LONG), *shorter = taken(holder, "shorter", LONG);
        ts_equal(refused(other, "shorter", LONG, 300, NULL), RL_BUSY);
        for (int i = 0; i < 2; i++)
            ts_equal(refused(other, "mixed", LONG, safe ? 300 : LONG, NULL), safe ? RL_BUSY : RL_E_UNSUPPORTED);
        ts_equal(stats_of(holder).mixed_ttls, 0);
        ts_equal(stats_of(other).mixed_ttls, safe ? 0 : 2);
        if (!safe)
            ts_check(strcmp(next(other, RL_LOG_MIXED_TTLS).name, "mixed") == 0, "another name");
        nothing_more(other);
        ts_equal(rl_release(lock), RL_OK);
        ts_equal(rl_release(shorter), RL_OK);
        rl_client_free(holder);
        rl_client_free(other);
    }
}

/* A program sleeps on the descriptor, and finds the same holder that others see. */
static void a_descriptor_tells_of_records(void **state)
{
    rl_client *client = patient(p.urls);
    rl_report *report = new_report();
    rl_lock *lock;
    char holder[17];
    int fd;
    (void)state;

    ts_equal(rl_client_log_fd(client), RL_E_INVALID);
    ts_equal(rl_client_log(client, 100, RL_LOG_ACQUIRED | RL_LOG_RELEASED | RL_LOG_OWN), RL_OK);
    fd = rl_client_log_fd(client);
    ts_check(fd >= 0 && !is_readable(fd), "readable without a record");
    lock = taken(client, "job", LONG);
    ts_check(is_readable(fd), "not readable with a record");
    snprintf(holder, sizeof holder, "%016" PRIx64, next(client, RL_LOG_ACQUIRED).holder);
    ts_check(!is_readable(fd), "readable after the last record");
    ts_equal(rl_inspect(client, "job", 3, report), RL_BUSY);
    ts_check(strcmp(said(report, 0).holder_id, holder) == 0 || strcmp(said(report, 1).holder_id, holder) == 0, "not %s", holder);
    ts_equal(refused(client, "job", LONG, 0, NULL), RL_BUSY);
    next(client, RL_LOG_OWN);
    ts_equal(rl_release(lock), RL_OK);
    ts_check(is_readable(fd), "not readable after the release");
    rl_log_record record = next(client, RL_LOG_RELEASED);
    int64_t age = (int64_t)time(NULL) - record.wall_ns / 1000000000;
    ts_check(age >= -2 && age < 600, "%lld s old", (long long)age);
    nothing_more(client);
    rl_report_free(report);
    rl_client_free(client);
}

/* O8: whoever does not read in time finds a gap, which is counted; the client goes on. */
static void nobody_waits_for_the_reader(void **state)
{
    enum { ROOM = 10, CYCLES = 200 };
    rl_client *client = patient(ts_server_url(P1));
    rl_stats_values v = {.size = sizeof v};
    rl_stats *stats;
    (void)state;

    ts_equal(rl_client_log(client, ROOM, RL_LOG_ACQUIRED | RL_LOG_RELEASED), RL_OK);
    for (int i = 0; i < CYCLES; i++)
        ts_equal(rl_release(taken(client, "job", LONG)), RL_OK);
    for (uint64_t i = 0; i < ROOM; i++)
        ts_equal(next(client, i % 2 ? RL_LOG_RELEASED : RL_LOG_ACQUIRED).number, 2 * CYCLES - ROOM + 1 + i);
    nothing_more(client);
    ts_equal(rl_stats_new(&stats), RL_OK);
    ts_equal(rl_client_stats(client, stats), RL_OK);
    ts_equal(rl_stats_get(stats, &v), RL_OK);
    ts_equal(v.log_dropped, 2 * CYCLES - ROOM);
    rl_stats_free(stats);
    rl_client_free(client);
}

static void has_no(const char *text, const char *secret)
{
    ts_check(*text && !strstr(text, secret), "a secret is in %s", text);
}

/* O9: neither the password nor a token is in any text. */
static void no_secret_is_told(void **state)
{
    static const char password[] = "hunter2-hunter2";
    rl_report *report = new_report();
    static char text[60000];
    char url[100], token[33], line[1000];
    rl_log_record record = {.size = sizeof record};
    rl_client *client;
    rl_stats *stats;
    rl_lock *lock;
    int records = 0;
    (void)state;

    ts_command(P1, "ACL SETUSER locks on resetpass >%s ~* &* +@all", password);
    snprintf(url, sizeof url, "redis://locks:%s@127.0.0.1:%d", password, ts_server_port(P1));
    client = patient(url);
    ts_equal(rl_client_log(client, 1000, UINT32_MAX), RL_OK);
    lock = taken(client, "job", LONG);
    snprintf(token, sizeof token, "%.32s", rl_lock_token(lock));
    ts_equal(rl_extend(lock, LONG, report), RL_OK);
    ts_equal(rl_release(lock), RL_OK);
    ts_command(P1, "ACL DELUSER locks"); /* which ends its connections */
    ts_equal(refused(client, "job", LONG, 0, report), RL_E_AUTH);
    rl_report_format(report, line, sizeof line);
    has_no(line, "hunter");
    while (rl_client_log_read(client, &record) > 0) {
        rl_log_text(&record, line, sizeof line);
        has_no(line, "hunter");
        has_no(line, token);
        records++;
    }
    ts_check(records >= 6, "%d records", records);
    ts_equal(rl_stats_new(&stats), RL_OK);
    ts_equal(rl_client_stats(client, stats), RL_OK);
    ts_check(rl_stats_text((const rl_stats *const *)&stats, NULL, 1, text, sizeof text) < sizeof text, "too long");
    has_no(text, "hunter");
    has_no(text, token);
    rl_stats_free(stats);
    rl_report_free(report);
    rl_client_free(client);
}

static void wrong_arguments(void **state)
{
    rl_client *client = patient(ts_server_url(P1));
    rl_log_record record = {0};
    rl_request request;
    rl_lock *lock;
    char longest[65];
    (void)state;

    ts_equal(rl_client_log(NULL, 1, 0), RL_E_INVALID);
    ts_equal(rl_client_log(client, RL_MAX_LOG + 1, 0), RL_E_INVALID);
    ts_equal(rl_client_log_read(client, &record), RL_E_INVALID);
    ts_equal(rl_client_log_read(client, NULL), RL_E_INVALID);
    ts_equal(rl_client_log(client, 10, 0), RL_OK);
    rl_request_init(&request);
    request.name = "job";
    request.name_len = 3;
    request.ttl_ms = LONG;
    request.correlation = memset(longest, 'x', sizeof longest);
    longest[64] = '\0';
    ts_equal(rl_acquire_with(client, &request, NULL, &lock), RL_E_INVALID);
    longest[63] = '\0';
    ts_equal(rl_acquire_with(client, &request, NULL, &lock), RL_OK);
    next(client, RL_LOG_NODE_UP);
    ts_check(strcmp(next(client, RL_LOG_ACQUIRED).correlation, longest) == 0, "another correlation");
    ts_equal(rl_release(lock), RL_OK);
    rl_client_free(client);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        REAL_TEST(mixed_ttls_are_counted_and_logged_once),
        REAL_TEST(a_descriptor_tells_of_records),
        REAL_TEST(nobody_waits_for_the_reader),
        REAL_TEST(no_secret_is_told),
        REAL_TEST(wrong_arguments),
    };
    return REAL_RUN("log", tests);
}
