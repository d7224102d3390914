/* SPDX-License-Identifier: MIT */
/* test_native.c - the release by the server's own compare-and-delete (S6.6). Most cases need Redis 8.4 or Valkey 9. */
#include "real.h"

#include "redlatch_async.h"

#include <poll.h>

enum { TRIES = 200 };

static const char *command; /* in lower case */

static rl_client *begin(const char *url)
{
    command = ts_server_is_valkey(P1) ? "delifeq" : "delex";
    if (ts_reply(P1, "COMMAND INFO %s", command)->element[0]->type != REDIS_REPLY_ARRAY)
        skip();
    rl_client *client = patient(url);
    ts_equal(rl_client_check(client, NULL), RL_OK); /* This includes the command's trial. */
    return client;
}

/* Takes and releases a lock, with `disturb` in between, until that was fast enough for the native command. Returns the result. */
static int brief_cycle(rl_client *client, void (*disturb)(void))
{
    for (int i = 0; i < TRIES; i++) {
        ts_command(P1, "FLUSHALL");
        ts_command(P1, "CONFIG RESETSTAT");
        rl_lock *lock = taken(client, "k", LONG);
        if (disturb)
            disturb();
        int status = rl_release(lock);
        if (strstr(ts_command(P1, "INFO commandstats"), command))
            return status;
    }
    fail_msg("no release has used %s", command);
    return RL_E_INVALID;
}

static void a_brief_lock_needs_no_script(void **state)
{
    rl_client *client = begin(ts_server_url(P1));

    (void)state;
    ts_equal(brief_cycle(client, NULL), RL_OK);
    ts_equal(ts_calls(P1, "evalsha"), 0);
    ts_equal(ts_dbsize(P1), 0);
    rl_client_free(client);
}

static void delete_key(void)
{
    ts_del(P1, "rl:k");
}

static void replace_key(void)
{
    ts_set_px(P1, "rl:k", foreign, LONG);
}

static void replace_by_hash(void)
{
    ts_command(P1, "EVAL %s 1 rl:k", "redis.call('DEL', KEYS[1]) return redis.call('HSET', KEYS[1], 'a', 'b')");
}

static void the_script_explains_a_loss(void **state)
{
    rl_client *client = begin(ts_server_url(P1));

    (void)state;
    ts_equal(brief_cycle(client, delete_key), RL_LOST);
    ts_equal(brief_cycle(client, replace_key), RL_LOST);
    ts_check(ts_holds(P1, "rl:k", foreign), "another's lock was deleted");
    ts_equal(brief_cycle(client, replace_by_hash), RL_LOST);
    ts_check(ts_exists(P1, "rl:k"), "a hash was deleted");
    rl_client_free(client);
}

static void add_waiter(void)
{
    ts_command(P1, "ZADD {rl:k}:queue 1 %s", "7 wake\n30000");
}

static void a_waiter_still_gets_the_lock(void **state)
{
    rl_client *client = begin(ts_server_url(P1));
    redisContext *waiter = redisConnect("127.0.0.1", ts_server_port(P1));

    (void)state;
    freeReplyObject(redisCommand(waiter, "SUBSCRIBE wake"));
    ts_equal(brief_cycle(client, add_waiter), RL_OK);
    ts_check(ts_wait_present(P1, "rl:k", SOON) && ts_holds(P1, "rl:k", "~7 wake"), "the lock was not passed on");
    redisFree(waiter);
    rl_client_free(client);
}

static struct {
    rl_async *async;
    int turns, status;
} worker;

static void work(int status, rl_lock *lock, const rl_report *report, void *user_data);

static void ask_for_work(void)
{
    rl_request request;

    rl_request_init(&request);
    request.name = "k";
    request.name_len = 1;
    request.ttl_ms = LONG;
    ts_equal(rl_async_acquire(worker.async, &request, work, NULL, NULL), RL_OK);
}

/* The first turn includes the command's trial, and a waiter arrives during the second. */
static void work(int status, rl_lock *lock, const rl_report *report, void *user_data)
{
    (void)report, (void)user_data;
    worker.status = status;
    if (status != RL_OK)
        return;
    if (++worker.turns == 2)
        add_waiter();
    ts_equal(rl_async_release(lock, NULL, NULL), RL_OK);
    ask_for_work();
}

/* A busy machine may make the worker too slow for the native command, so that it gets no turn ahead at all. */
static void a_worker_overtakes_a_waiter_once_at_most(void **state)
{
    rl_options options = options_with(SOON, 300);

    (void)state;
    rl_client_free(begin(ts_server_url(P1)));
    redisContext *waiter = redisConnect("127.0.0.1", ts_server_port(P1));

    freeReplyObject(redisCommand(waiter, "SUBSCRIBE wake"));
    for (int i = 0; i < TRIES && worker.turns != 3; i++) {
        ts_command(P1, "FLUSHALL");
        ts_equal(rl_async_open(ts_server_url(P1), &options, &worker.async, NULL), RL_OK);
        worker.turns = worker.status = 0;
        for (ask_for_work(); worker.status == RL_OK; ts_between(worker.turns, 0, 3)) {
            ts_equal(poll(&(struct pollfd){.fd = rl_async_fd(worker.async), .events = POLLIN}, 1, LONG), 1);
            ts_equal(rl_async_process(worker.async), RL_OK);
        }
        ts_equal(worker.status, RL_BUSY);
        ts_check(ts_holds(P1, "rl:k", "~7 wake"), "the lock was not passed on");
        rl_async_free(worker.async);
    }
    ts_equal(worker.turns, 3);
    redisFree(waiter);
}

static void other_releases_keep_the_script(void **state)
{
    rl_client *client = begin(ts_server_url(P1));

    (void)state;
    ts_command(P1, "CONFIG RESETSTAT");
    rl_lock *lock = taken(client, "long", LONG);
    ts_sleep_ms(15);
    ts_equal(rl_release(lock), RL_OK);
    ts_equal(rl_release_with(taken(client, "unwaited", LONG), RL_NO_WAIT, NULL), RL_OK);
    ts_set_px(P1, "rl:wanted", foreign, 50);
    ts_equal(rl_acquire(client, "wanted", LONG, SOON, &lock), RL_OK);
    ts_equal(rl_release(lock), RL_OK);
    ts_equal(ts_calls(P1, command), 0);
    rl_client_free(client);
}

static bool is_noted(rl_client *client)
{
    rl_report *report = new_report();
    rl_finding finding = {.size = sizeof finding};
    bool noted = false;

    ts_equal(rl_client_check(client, report), RL_OK);
    for (size_t i = 0; i < rl_report_finding_count(report); i++) {
        ts_equal(rl_report_finding(report, i, &finding), RL_OK);
        noted |= finding.code == RL_FINDING_NATIVE_RELEASE_DENIED && finding.severity == RL_SEVERITY_NOTE;
    }
    rl_report_free(report);
    return noted;
}

static void cycle_often(rl_client *client)
{
    for (int i = 0; i < TRIES; i++)
        ts_equal(rl_release(taken(client, "k", LONG)), RL_OK);
}

static void an_acl_may_refuse_the_command(void **state)
{
    char url[96];

    (void)state;
    ts_command(P1, "ACL SETUSER old reset on >secret-word ~* &* +@all");
    snprintf(url, sizeof url, "redis://old:secret-word@127.0.0.1:%d", ts_server_port(P1));
    rl_client *client = begin(url);
    ts_check(!is_noted(client), "a note without a cause");
    ts_command(P1, "ACL SETUSER old -%s", command);
    ts_command(P1, "CONFIG RESETSTAT");
    cycle_often(client);
    ts_check(strstr(ts_command(P1, "INFO errorstats"), "NOPERM:count=1\r"), "the command was not tried exactly once");
    rl_client_free(client);
    client = patient(url);
    ts_check(is_noted(client), "no note");
    rl_client_free(client);
}

/* Returns a proxy that makes any server look like Redis 8.4. */
static ts_proxy *pretend(void)
{
    if (strncmp(ts_info(P1, "redis_version"), "6.0.", 4) == 0)
        skip();
    ts_proxy *proxy = ts_proxy_to(P1);
    ts_proxy_answer(proxy, "HELLO", -1, "*4\r\n$6\r\nserver\r\n$5\r\nredis\r\n$7\r\nversion\r\n$5\r\n8.4.0\r\n");
    return proxy;
}

static void a_client_without_a_queue_is_not_told_of_the_command(void **state)
{
    ts_proxy *proxy = pretend();
    rl_options options = options_with(SOON, 300);

    (void)state;
    ts_proxy_answer(proxy, "DELEX", -1, "-NOPERM this user has no permissions to run the 'delex' command\r\n");
    options.queue = RL_QUEUE_OFF;
    rl_client *client = client_with(ts_proxy_url(proxy), &options);
    ts_check(!is_noted(client), "a note on a command that is not used");
    rl_client_free(client);
    ts_proxy_stop(proxy);
}

/* A managed service may report the version without having the command. */
static void an_unknown_command_is_tried_once(void **state)
{
    ts_proxy *proxy = pretend();

    (void)state;
    ts_proxy_answer(proxy, "DELEX", -1, "-ERR unknown command 'DELEX'\r\n");
    rl_client *client = patient(ts_proxy_url(proxy));
    cycle_often(client);
    ts_equal(ts_proxy_requests(proxy, "DELEX"), 1);
    ts_equal(ts_proxy_requests(proxy, "EVALSHA"), TRIES);
    rl_client_free(client);
    ts_proxy_stop(proxy);
}

/* The proxy gives this answer and deletes nothing, so the next cycle gets the lock only if the script has followed. */
static void check_script_follows(const char *answer)
{
    ts_proxy *proxy = pretend();

    ts_proxy_answer(proxy, "DELEX", -1, answer);
    rl_client *client = patient(ts_proxy_url(proxy));
    cycle_often(client);
    ts_between(ts_proxy_requests(proxy, "DELEX"), 2, TRIES);
    rl_client_free(client);
    ts_proxy_stop(proxy);
}

static void the_script_follows_a_zero(void **state)
{
    (void)state;
    check_script_follows(":0\r\n");
}

static void the_script_follows_where_a_queue_exists(void **state)
{
    (void)state;
    ts_set_px(P1, "{rl:k}:queue", "anything", LONG);
    check_script_follows(":1\r\n");
}

/* Each release here finds a queue, so the next lock may have been taken ahead of it. */
static void a_lock_taken_ahead_of_waiters_keeps_the_script(void **state)
{
    ts_proxy *proxy = pretend();
    int64_t began = ts_mono_ms();

    (void)state;
    ts_set_px(P1, "{rl:k}:queue", "anything", LONG);
    ts_proxy_answer(proxy, "DELEX", -1, ":1\r\n");
    rl_client *client = patient(ts_proxy_url(proxy));
    cycle_often(client);
    ts_between(ts_proxy_requests(proxy, "DELEX"), 1, 2 + (ts_mono_ms() - began) / 1000); /* The first is the trial. */
    rl_client_free(client);
    ts_proxy_stop(proxy);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        REAL_TEST(a_brief_lock_needs_no_script),
        REAL_TEST(the_script_explains_a_loss),
        REAL_TEST(a_waiter_still_gets_the_lock),
        REAL_TEST(a_worker_overtakes_a_waiter_once_at_most),
        REAL_TEST(other_releases_keep_the_script),
        REAL_TEST(an_acl_may_refuse_the_command),
        REAL_TEST(an_unknown_command_is_tried_once),
        REAL_TEST(a_client_without_a_queue_is_not_told_of_the_command),
        REAL_TEST(the_script_follows_a_zero),
        REAL_TEST(the_script_follows_where_a_queue_exists),
        REAL_TEST(a_lock_taken_ahead_of_waiters_keeps_the_script),
    };
    return REAL_RUN("native", tests);
}
