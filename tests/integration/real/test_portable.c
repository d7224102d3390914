/* SPDX-License-Identifier: MIT */
/* test_portable.c - what the library must not assume of a server, as seen in its MONITOR output and command counters. */
#include "real.h"

static void count_found(const void *name, size_t name_len, void *count)
{
    ts_check(name_len == 5 && memcmp(name, "job-", 4) == 0, "found \"%.*s\"", (int)name_len, (const char *)name);
    ++*(int *)count;
}

static ts_conn *monitor(ts_server *server)
{
    ts_conn *conn = ts_conn_tcp(ts_server_port(server));
    redisReply *reply;

    assert_true(ts_conn_command(conn, "MONITOR"));
    ts_equal(ts_conn_read(conn, SOON, &reply), TS_CONN_REPLY);
    freeReplyObject(reply);
    return conn;
}

/* Ends the monitoring. Returns how many commands that scripts ran meanwhile contain the text. */
static int called_by_scripts(ts_server *server, ts_conn *conn, const char *text)
{
    int count = 0;

    ts_command(server, "ECHO the-end");
    for (bool more = true; more;) {
        redisReply *reply;
        ts_equal(ts_conn_read(conn, SOON, &reply), TS_CONN_REPLY);
        more = !strstr(reply->str, "the-end");
        count += strstr(reply->str, " lua] ") && strstr(reply->str, text);
        freeReplyObject(reply);
    }
    ts_conn_close(conn);
    return count;
}

/* Dragonfly and cluster proxies refuse a script that touches a key it has not declared. */
static void the_search_for_locks_touches_no_undeclared_key(void **state)
{
    rl_client *client = patient(ts_server_url(P1));
    uint64_t cursor = 0;
    int found = 0;

    (void)state;
    for (int i = 0; i < 5; i++)
        ts_command(P1, "SET rl:job-%d x PX 600000", i);
    ts_command(P1, "SET rl:job-for-ever x");
    ts_conn *conn = monitor(P1);
    do
        ts_equal(rl_find_locks(client, 0, "*", &cursor, count_found, &found, NULL), RL_OK);
    while (cursor);
    ts_equal(called_by_scripts(P1, conn, "rl:job-"), 0);
    ts_equal(found, 5);
    rl_client_free(client);
}

/* Only DEL's answer proves that a key is gone. Dragonfly 1.35 to 1.39 answers 0 to SINTERSTORE and keeps the destination. */
static void a_release_deletes_with_del(void **state)
{
    static const char *const names[] = {"a", "b"};
    rl_client *client = patient(ts_server_url(P1));
    rl_request request;
    rl_lock *lock;

    (void)state;
    rl_request_init(&request);
    request.ttl_ms = LONG;
    ts_conn *conn = monitor(P1);
    ts_equal(rl_release(taken(client, "job", LONG)), RL_OK);
    ts_equal(rl_acquire_all(client, names, NULL, 2, &request, NULL, &lock), RL_OK);
    ts_equal(rl_release(lock), RL_OK);
    ts_equal(called_by_scripts(P1, conn, "\"DEL\""), 2); /* One DEL takes both names. */
    rl_client_free(client);
}

/* Redis 7.2.0 to 7.2.4 passes the Lua number 100000000 to a command as 1e+8. The simulation refuses numbers in any call. */
static void a_round_ttl_arrives_as_digits(void **state)
{
    static const char *const names[] = {"a", "b"};
    rl_client *client = patient(ts_server_url(P1));
    rl_request request;
    rl_lock *lock;

    (void)state;
    rl_request_init(&request);
    request.ttl_ms = 100000000;
    ts_conn *conn = monitor(P1);
    ts_equal(rl_acquire_all(client, names, NULL, 2, &request, NULL, &lock), RL_OK);
    ts_equal(called_by_scripts(P1, conn, "\"PX\" \"100000000\""), 2);
    ts_equal(rl_release(lock), RL_OK);
    rl_client_free(client);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        REAL_TEST(the_search_for_locks_touches_no_undeclared_key),
        REAL_TEST(a_release_deletes_with_del),
        REAL_TEST(a_round_ttl_arrives_as_digits),
    };
    return REAL_RUN("portable", tests);
}
