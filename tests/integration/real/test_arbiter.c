/* SPDX-License-Identifier: MIT */
/* test_arbiter.c - after a split vote, a client asks one server for the lock first, and only peeks at the others (S4.23). */
#include "real.h"

#define HOLDER "000000000000000000001ea5ed013002:holder"
#define QUEUE "{rl:job}:queue"

enum kind { MUTEX, TWO_NAMES, KINDS };

static int try_lock(rl_client *client, enum kind kind, rl_lock **ret_lock)
{
    const char *names[] = {"job", "second"};
    rl_request request = {.size = sizeof request, .name = "job", .name_len = strlen("job"), .ttl_ms = LONG};

    return kind == TWO_NAMES ? rl_acquire_all(client, names, nullptr, 2, &request, nullptr, ret_lock)
                             : rl_acquire_with(client, &request, nullptr, ret_lock);
}

static void expect(rl_client *client, enum kind kind, int status)
{
    rl_lock *lock = nullptr;
    int rc = try_lock(client, kind, &lock);

    ts_check(rc == status, "kind %d: %s instead of %s: %s", kind, rl_strstatus(rc), rl_strstatus(status), rl_last_error());
    if (lock)
        ts_equal(rl_release(lock), RL_OK);
}

/* An inspection waits for every server, so all earlier requests have been carried out by then. */
static void await_all_servers(rl_client *client)
{
    rl_report *report = new_report();

    ts_check(rl_inspect(client, "other", strlen("other"), report) >= 0, "%s", rl_last_error());
    rl_report_free(report);
}

/* Returns a client that has met the keys of three rivals. The servers are empty again. */
static rl_client *after_split_on(const char *urls, enum kind kind)
{
    rl_client *client = patient(urls);
    char token[40];

    for (int i = 0; i < p.count; i++) {
        make_fresh(p.at[i]);
        (void)snprintf(token, sizeof token, "%020d1ea5ed013002", i + 1);
        ts_set_px(p.at[i], "rl:job", token, LONG);
    }
    await_all_servers(client);
    expect(client, kind, RL_E_NO_QUORUM);
    await_all_servers(client);
    for (int i = 0; i < p.count; i++) {
        ts_del(p.at[i], "rl:job");
        ts_ok(p.at[i], "CONFIG RESETSTAT");
    }
    return client;
}

static rl_client *after_split(enum kind kind)
{
    return after_split_on(p.urls, kind);
}

/* The first in the order of S4.13. */
static int find_arbiter(void)
{
    char digests[3][48];
    int first = 0;

    for (int i = 0; i < p.count; i++) {
        char run_id[48];

        (void)snprintf(run_id, sizeof run_id, "%s", ts_info(p.at[i], "run_id"));
        (void)snprintf(digests[i], sizeof digests[i], "%s",
                       ts_ok(p.at[i], "EVAL %s 0 %s", "return redis.sha1hex(ARGV[1])", run_id));
        first = strcmp(digests[i], digests[first]) < 0 ? i : first;
    }
    return first;
}

/* On the third server, the lock is free or reserved, and a waiter listens. A release would wake it in both cases. */
static void peek_beside_waiter(enum kind kind, const char *value)
{
    rl_client *client = after_split(kind);
    int arbiter = find_arbiter();
    ts_server *held = p.at[(arbiter + 1) % 3], *third = p.at[(arbiter + 2) % 3];
    ts_conn *waiter = ts_conn_tcp(ts_server_port(third));
    redisReply *reply = nullptr;

    assert_true(ts_conn_command(waiter, "SUBSCRIBE waiter"));
    ts_equal(ts_conn_read(waiter, LONG, &reply), TS_CONN_REPLY);
    freeReplyObject(reply);
    ts_ok(third, "ZADD " QUEUE " 1 %s", "2 waiter\n600000");
    if (value)
        ts_set_px(third, "rl:job", value, LONG);
    ts_set_px(p.at[arbiter], "rl:job", HOLDER, LONG);
    ts_set_px(held, "rl:job", HOLDER, LONG);
    ts_ok(held, "CONFIG RESETSTAT");
    ts_ok(third, "CONFIG RESETSTAT");
    ts_server_pause(third); /* The others then decide, so that no cleanup follows. */
    expect(client, kind, RL_BUSY);
    ts_server_resume(third);
    await_all_servers(client);
    for (ts_server *const *peeked = (ts_server *[]){held, third, nullptr}; *peeked; peeked++)
        ts_equal(ts_calls(*peeked, "set") + ts_calls(*peeked, "del") + ts_calls(*peeked, "publish"), 0);
    ts_check(ts_calls(third, "get") > 0, "%s", "the third server got no peek");
    assert_true(ts_holds(held, "rl:job", HOLDER) && (value ? ts_holds(third, "rl:job", value) : !ts_exists(third, "rl:job")));
    ts_equal(ts_command_int(third, "ZCARD " QUEUE), 1);
    ts_conn_close(waiter);
    rl_client_free(client);
}

static void a_peek_releases_and_wakes_nothing(void **)
{
    for (enum kind kind = MUTEX; kind < KINDS; kind++) {
        peek_beside_waiter(kind, nullptr);
        peek_beside_waiter(kind, "~1 waiter");
    }
}

static void the_winner_gets_all_servers(void **)
{
    for (enum kind kind = MUTEX; kind < KINDS; kind++) {
        rl_client *client = after_split(kind);
        rl_lock *lock = nullptr;

        ts_equal(try_lock(client, kind, &lock), RL_OK);
        ts_await_key(&p, "rl:job", true);
        ts_equal(rl_release(lock), RL_OK);
        ts_await_key(&p, "rl:job", false);
        rl_client_free(client);
    }
}

static void put_leftover(ts_server *server, int which)
{
    if (which == 0)
        ts_set_px(server, "rl:job", HOLDER, LONG);
    else if (which == 1)
        ts_set_px(server, "rl:job", "another library's", 0);
    else
        ts_ok(server, "HSET rl:job owner 1");
}

/* The key is a crashed client's, another library's, or a hash. */
static void a_key_on_the_arbiter_alone_blocks_nothing(void **)
{
    for (enum kind kind = MUTEX; kind < KINDS; kind++)
        for (int which = 0; which < 3; which++) {
            rl_client *client = after_split(kind);
            ts_server *arbiter = p.at[find_arbiter()];

            put_leftover(arbiter, which);
            expect(client, kind, RL_OK);
            await_all_servers(client);
            assert_true(ts_exists(arbiter, "rl:job"));
            rl_client_free(client);
        }
}

/* Some libraries write a different value to each server. */
static void another_librarys_lock_is_busy(void **)
{
    for (int vacant = -1; vacant < 3; vacant++) {
        rl_client *client = after_split(MUTEX);

        for (int i = 0; i < 3; i++)
            if (i != vacant)
                ts_set_px(p.at[i], "rl:job", vacant < 0 && i ? (i == 1 ? "one" : "two") : "value", LONG);
        expect(client, MUTEX, RL_BUSY);
        rl_client_free(client);
    }
}

static void a_hung_or_dead_arbiter_is_passed(void **)
{
    for (int dies = 0; dies < 2; dies++) {
        rl_client *client = after_split(MUTEX);

        (dies ? ts_server_kill : ts_server_pause)(p.at[find_arbiter()]);
        expect(client, MUTEX, RL_OK);
        rl_client_free(client);
    }
}

/* The quorum needs a slow server, which has yet to answer the cleanup when the next attempt begins (FC3). It is the arbiter that is
 * replaced for lagging, or it comes after one with a stale key. */
static void a_replaced_arbiter_costs_no_vote(void **)
{
    for (int is_slow_arbiter = 0; is_slow_arbiter < 2; is_slow_arbiter++) {
        int arbiter = find_arbiter(), other = (arbiter + 1) % 3, slow = is_slow_arbiter ? arbiter : other;
        ts_proxy *proxy = ts_proxy_to(p.at[slow]);
        char urls[256];

        (void)snprintf(urls, sizeof urls, "%s,%s,%s", ts_proxy_url(proxy), ts_server_url(p.at[(slow + 1) % 3]),
                       ts_server_url(p.at[(slow + 2) % 3]));
        rl_client *client = after_split_on(urls, MUTEX);

        ts_set_px(p.at[is_slow_arbiter ? other : arbiter], "rl:job", HOLDER, LONG);
        ts_proxy_fault(proxy, nullptr, 0, TS_DELAY_REPLY, SOON / 2); /* The cleanup waits for a third. */
        expect(client, MUTEX, RL_OK);
        rl_client_free(client);
        ts_proxy_stop(proxy);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        REAL_TEST(a_peek_releases_and_wakes_nothing),         REAL_TEST(the_winner_gets_all_servers),
        REAL_TEST(a_key_on_the_arbiter_alone_blocks_nothing), REAL_TEST(another_librarys_lock_is_busy),
        REAL_TEST(a_hung_or_dead_arbiter_is_passed),          REAL_TEST(a_replaced_arbiter_costs_no_vote),
    };
    return REAL_RUN("arbiter", tests);
}
