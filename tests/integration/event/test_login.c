/* SPDX-License-Identifier: MIT */
/* test_login.c - credentials that change on a loop: no call fails of it, and refused ones are told. */
#include "event.h"

static void allow(ts_server *server, const char *password)
{
    ts_command(server, "ACL SETUSER locks on resetpass >%s ~* &* +@all", password);
}

static const char *urls_with(const char *password)
{
    static char urls[256];
    size_t length = 0;
    for (int i = 0; i < 3; i++) {
        allow(p.at[i], password);
        length += (size_t)snprintf(urls + length, sizeof urls - length, "%sredis://locks:%s@127.0.0.1:%d", i ? "," : "", password,
                                   ts_server_port(p.at[i]));
    }
    return urls;
}

/* Each token is the only one that the servers take, and half of the time those who logged in by the last one are sent away. */
static void tokens_that_expire(void **state)
{
    struct loop loop;
    char token[16];
    (void)state;
    loop_start(&loop, urls_with("token0"), SOON);
    for (int i = 1; i <= 10; i++) {
        rl_lock *lock = hold_lock(&loop, "one", LONG);
        snprintf(token, sizeof token, "token%d", i);
        for (int k = 0; k < 3; k++)
            ts_command(p.at[k], "ACL SETUSER locks >%s", token);
        ts_equal(rl_async_set_credentials(loop.async, "locks", token), RL_OK);
        ts_equal(extend(&loop, lock, LONG), RL_OK);
        for (int k = 0; k < 3; k++) {
            allow(p.at[k], token);
            if (i % 2)
                ts_command(p.at[k], "CLIENT KILL USER locks");
        }
        ts_equal(release(&loop, lock), RL_OK);
    }
    loop_end(&loop);
}

static void refused_ones_are_told(void **state)
{
    struct loop loop;
    (void)state;
    loop_start(&loop, urls_with("right"), SOON);
    rl_lock *lock = hold_lock(&loop, "one", LONG);
    for (size_t i = 0; i < 3; i++)
        ts_equal(rl_async_set_node_credentials(loop.async, i, "locks", "wrong"), RL_OK);
    ts_equal(release(&loop, lock), RL_OK); /* by the connections that there were */
    AWAIT(&loop, acquire(&loop, "one", LONG, 0).status == RL_E_AUTH);
    for (size_t i = 0; i < 2; i++) /* two of three are enough */
        ts_equal(rl_async_set_node_credentials(loop.async, i, "locks", "right"), RL_OK);
    ts_equal(release(&loop, hold_lock(&loop, "two", LONG)), RL_OK);
    ts_equal(rl_async_set_node_credentials(loop.async, 3, "locks", "right"), RL_E_INVALID);
    ts_equal(rl_async_set_credentials(loop.async, "locks", NULL), RL_E_INVALID);
    ts_equal(rl_async_set_credentials(NULL, "locks", "right"), RL_E_INVALID);
    loop_end(&loop);
}

/* Redis 7.2 to 8.8 send no reply to a refused AUTH behind other commands, so each later reply would answer the wrong request. */
static void a_refused_login_shifts_no_reply(void **state)
{
    (void)state;
    for (uint32_t proxy = 0; proxy < 2; proxy++) {
        struct call before = {0}, held = {0}, free_one = {0};
        rl_options options = options_with(SOON, 300);
        struct loop loop;

        options.proxy = proxy; /* no HELLO */
        base_start(&loop);
        loop.async = async_with(&loop, ts_server_url(P1), &options);
        rl_lock_free(hold_lock(&loop, "held", LONG));
        start_acquire(loop.async, "before", LONG, 0, &before);
        ts_equal(rl_async_set_credentials(loop.async, "nobody", "wrong"), RL_OK);
        start_acquire(loop.async, "held", LONG, 0, &held);
        start_acquire(loop.async, "free", LONG, 0, &free_one);
        AWAIT(&loop, before.times && held.times && free_one.times);
        ts_check(held.status != RL_OK, "a held lock was granted again");
        ts_equal(held.status, RL_BUSY);
        ts_equal(before.status, RL_OK);
        ts_equal(free_one.status, RL_OK);
        rl_lock_free(before.lock);
        rl_lock_free(free_one.lock);
        AWAIT(&loop, acquire(&loop, "held", LONG, 0).status == RL_E_AUTH);
        loop_end(&loop);
        ts_command(P1, "FLUSHALL");
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        REAL_TEST(tokens_that_expire),
        REAL_TEST(refused_ones_are_told),
        REAL_TEST(a_refused_login_shifts_no_reply),
    };
    return REAL_RUN("login", tests);
}
