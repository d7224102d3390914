/* SPDX-License-Identifier: MIT */
/* test_busy.c - RL_BUSY means that somebody else has the lock (S4.2), for each kind of lock and in both APIs. */
#include "real.h"

#include <redlatch_async.h>

#include <poll.h>

enum { PATIENCE = 20000, SHORT_WAIT = 200 }; /* ms; a split vote waits for a quarter of the first for our own grant */
enum kind { MUTEX, TWO_NAMES, READER, PERMIT, KINDS };
enum api { BLOCKING, ASYNC, APIS };

/* A client of either API. */
struct host {
    rl_client *client;
    rl_async *async;
};

struct result {
    bool done;
    int status;
    char line[1024];
};

static struct host open_host(enum api api, const char *urls, uint32_t queue)
{
    rl_options options = options_with(PATIENCE, PATIENCE);
    struct host host = {0};

    options.trust = RL_TRUST_AUTO;
    options.max_ttl_ms = 10L * LONG;
    options.queue = queue;
    if (api == ASYNC)
        ts_equal(rl_async_open(urls, &options, &host.async, NULL), RL_OK);
    else
        host.client = client_with(urls, &options);
    return host;
}

static void close_host(struct host host)
{
    rl_async_free(host.async);
    rl_client_free(host.client);
}

static void on_result(int status, rl_lock *lock, const rl_report *report, void *arg)
{
    struct result *result = arg;

    result->done = true;
    result->status = status;
    rl_report_format(report, result->line, sizeof result->line);
    rl_lock_free(lock); /* The keys stay. */
}

static void start(struct host host, enum kind kind, const char *name, int64_t wait_ms, struct result *ret)
{
    const char *names[] = {name, "second"};
    rl_request request = {.size = sizeof request, .name = name, .name_len = strlen(name), .ttl_ms = 10L * LONG, .wait_ms = wait_ms};

    request.shared = kind == READER;
    request.permits = kind == PERMIT;
    *ret = (struct result){0};
    if (host.async) {
        ts_equal(kind == TWO_NAMES ? rl_async_acquire_all(host.async, names, NULL, 2, &request, on_result, ret, NULL)
                                   : rl_async_acquire(host.async, &request, on_result, ret, NULL),
                 RL_OK);
        return;
    }
    rl_report *report = new_report();
    rl_lock *lock;
    int status = kind == TWO_NAMES ? rl_acquire_all(host.client, names, NULL, 2, &request, report, &lock)
                                   : rl_acquire_with(host.client, &request, report, &lock);

    on_result(status, lock, report, ret);
    rl_report_free(report);
}

static void await_result(struct host host, const struct result *result)
{
    while (!result->done) {
        ts_equal(poll(&(struct pollfd){.fd = rl_async_fd(host.async), .events = POLLIN}, 1, 2 * LONG), 1);
        ts_equal(rl_async_process(host.async), RL_OK);
    }
}

static void check_result(const struct result *result, enum kind kind, int status, const char *words)
{
    ts_check(result->status == status && strstr(result->line, words), "kind %d: %s: %s; expected %s, \"%s\"", kind,
             rl_strstatus(result->status), result->line, rl_strstatus(status), words);
}

static void expect(struct host host, enum kind kind, const char *name, int64_t wait_ms, int status, const char *words)
{
    struct result result;

    start(host, kind, name, wait_ms, &result);
    await_result(host, &result);
    check_result(&result, kind, status, words);
}

static void for_each_kind(void (*scenario)(enum api api, enum kind kind))
{
    for (enum api api = BLOCKING; api < APIS; api++)
        for (enum kind kind = MUTEX; kind < KINDS; kind++) {
            for (int i = 0; i < p.count; i++)
                make_fresh(p.at[i]);
            scenario(api, kind);
        }
}

static const char *urls_of(const ts_server *a, const ts_server *b)
{
    static char urls[256];

    snprintf(urls, sizeof urls, "%s,%s", ts_server_url(a), ts_server_url(b));
    return urls;
}

static void in_grace_period(enum api api, enum kind kind)
{
    struct host host = open_host(api, p.urls, RL_QUEUE_DEFAULT);

    ts_flush(P1);
    ts_flush(P2);
    expect(host, kind, "job", 0, RL_E_NO_QUORUM, "grace period");
    expect(host, kind, "other", SHORT_WAIT, RL_E_NO_QUORUM, "grace period");
    close_host(host);
}

static void a_grace_period_is_an_error(void **state)
{
    (void)state;
    for_each_kind(in_grace_period);
}

/* The third server keeps a queue, in which they find each other. */
static void waiters_of_one_client_take_no_grace_period_for_a_holder(void **state)
{
    enum { WAITERS = 4 };
    struct host host = open_host(ASYNC, p.urls, RL_QUEUE_DEFAULT);
    struct result results[WAITERS];

    (void)state;
    ts_flush(P1);
    ts_flush(P2);
    expect(host, MUTEX, "job", 0, RL_E_NO_QUORUM, "grace period");
    for (int i = 0; i < WAITERS; i++)
        start(host, MUTEX, "job", (int64_t)(WAITERS - i) * SHORT_WAIT, &results[i]);
    for (int i = 0; i < WAITERS; i++) {
        await_result(host, &results[i]);
        check_result(&results[i], MUTEX, RL_E_NO_QUORUM, "grace period");
    }
    close_host(host);
}

/* The host has not noticed the flush, and neither had the rival whose grant is void. */
static void right_after_flush(enum api api, enum kind kind)
{
    struct host host = open_host(api, ts_server_url(P1), RL_QUEUE_DEFAULT);

    expect(host, kind, "first", 0, RL_OK, "");
    ts_flush(P1);
    hold(P1, "rl:job", LONG);
    expect(host, kind, "job", 0, RL_E_NO_QUORUM, "grace period");
    close_host(host);
}

static void a_key_on_a_flushed_server_is_no_holder(void **state)
{
    (void)state;
    for_each_kind(right_after_flush);
}

static void with_split_vote(enum api api, enum kind kind)
{
    struct host host = open_host(api, urls_of(P1, P2), RL_QUEUE_OFF);

    expect(host, MUTEX, "first", 0, RL_OK, "");
    hold(P2, "rl:job", 10L * LONG);
    expect(host, kind, "job", 0, RL_E_NO_QUORUM, "held by another");
    close_host(host);
}

static void a_lasting_split_is_an_error(void **state)
{
    (void)state;
    for_each_kind(with_split_vote);
}

/* The holder has only P2 and P3. A permit meets a full semaphore, and the others a mutex. */
static void beside_bare_majority(enum api api, enum kind kind)
{
    struct host holder = open_host(BLOCKING, urls_of(P2, P3), RL_QUEUE_DEFAULT);
    struct host host = open_host(api, p.urls, RL_QUEUE_OFF);

    expect(holder, kind == PERMIT ? PERMIT : MUTEX, "job", 0, RL_OK, "");
    expect(host, kind, "job", 0, RL_BUSY, "held by another");
    ts_flush(P1);
    expect(host, kind, "job", 0, RL_BUSY, "held by another");
    close_host(host);
    close_host(holder);
}

static void a_holder_on_a_bare_majority_is_busy(void **state)
{
    (void)state;
    for_each_kind(beside_bare_majority);
}

/* A13: a hash may be any program's data, so it must not make every host skip its job. */
static void beside_hash(enum api api, enum kind kind)
{
    for (int i = 0; i < p.count; i++)
        ts_command(p.at[i], "HSET rl:job field value");
    for (int all = 0; all < 2; all++) {
        struct host host = open_host(api, all ? p.urls : ts_server_url(P1), RL_QUEUE_DEFAULT);
        struct result waited;

        expect(host, kind, "job", 0, RL_E_NO_QUORUM, "WRONGTYPE");
        start(host, kind, "job", SHORT_WAIT, &waited);
        await_result(host, &waited);
        close_host(host);
        ts_equal(waited.status, RL_E_NO_QUORUM);
        /* The report is of the last retry, which skips servers that have yet to answer the cleanup before it (FC3). */
        ts_in_time(strstr(waited.line, "WRONGTYPE") || !strstr(waited.line, "late with an earlier answer"), "%s", waited.line);
        check_result(&waited, kind, RL_E_NO_QUORUM, "WRONGTYPE");
    }
}

static void a_key_of_another_type_is_an_error(void **)
{
    for_each_kind(beside_hash);
}

/* A reservation states no lease, and neither does another library's token, but they are not one holder. */
static void beside_reservation(enum api api, enum kind kind)
{
    struct host host = open_host(api, p.urls, RL_QUEUE_OFF);

    ts_set_px(P1, "rl:job", "~7 wake:other", 10L * LONG);
    ts_set_px(P2, "rl:job", "000000000000000000001ea5ed015001", 10L * LONG);
    ts_set_px(P3, "rl:job", "111111111111111111111ea5ed015001", 10L * LONG);
    if (kind == MUTEX || kind == TWO_NAMES)
        expect(host, kind, "job", 0, RL_BUSY, "held by another");
    close_host(host);
}

static void a_reservation_beside_rivals_is_busy(void **)
{
    for_each_kind(beside_reservation);
}

/* While a slot migrates, a cluster answers so to a script that names the lock and its absent queue. */
static void a_failed_cleanup_disproves_no_refusal(void **)
{
    ts_proxy *proxy = ts_proxy_to(P1);
    struct host host = open_host(BLOCKING, ts_proxy_url(proxy), RL_QUEUE_DEFAULT);

    expect(host, MUTEX, "first", 0, RL_OK, "");
    hold(P1, "rl:job", 10L * LONG);
    int64_t scripts = ts_proxy_requests(proxy, "EVALSHA");

    ts_proxy_answer(proxy, "EVALSHA", -1, "-TRYAGAIN Multiple keys request during rehashing of slot\r\n");
    expect(host, MUTEX, "job", 0, RL_BUSY, "held by another");
    assert_true(ts_proxy_requests(proxy, "EVALSHA") > scripts);
    close_host(host);
    ts_proxy_stop(proxy);
}

/* The script that replaces SET after a refusal is loaded ahead, also without a queue. */
static void a_second_try_lock_needs_no_script_text(void **)
{
    for (int i = 0; i < p.count; i++) {
        ts_ok(p.at[i], "SCRIPT FLUSH");
        hold(p.at[i], "rl:job", 10L * LONG);
    }
    struct host host = open_host(BLOCKING, p.urls, RL_QUEUE_OFF);

    for (int i = 0; i < 3; i++)
        expect(host, MUTEX, "job", 0, RL_BUSY, "held by another");
    close_host(host);
    for (int i = 0; i < p.count; i++)
        assert_null(strstr(ts_command(p.at[i], "INFO errorstats"), "NOSCRIPT"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        REAL_TEST(a_grace_period_is_an_error),
        REAL_TEST(waiters_of_one_client_take_no_grace_period_for_a_holder),
        REAL_TEST(a_key_on_a_flushed_server_is_no_holder),
        REAL_TEST(a_lasting_split_is_an_error),
        REAL_TEST(a_holder_on_a_bare_majority_is_busy),
        REAL_TEST(a_key_of_another_type_is_an_error),
        REAL_TEST(a_reservation_beside_rivals_is_busy),
        REAL_TEST(a_failed_cleanup_disproves_no_refusal),
        REAL_TEST(a_second_try_lock_needs_no_script_text),
    };
    return REAL_RUN("busy", tests);
}
