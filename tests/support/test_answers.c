/* SPDX-License-Identifier: MIT */
/* test_answers.c - answers.h, tested. It is apart from selftest.c, which does not link the library. */
#include "answers.h"
#include "server.h"

static void waits_for_the_server_outside_the_quorum(void **state)
{
    ts_servers servers;
    rl_options options;
    rl_client *client = NULL;

    (void)state;
    ts_servers_start(&servers, 3, NULL);
    rl_options_init(&options);
    options.node_timeout_ms = 100;
    ts_equal(rl_client_new(servers.urls, &options, &client, NULL), RL_OK);
    int64_t before = ts_now_ms();
    ts_ok(servers.at[2], "CLIENT PAUSE 1000");
    ts_await_answers(client);
    ts_check(ts_now_ms() - before >= 900, "it has returned while a server was paused");
    ts_check(ts_info_int(servers.at[2], "connected_clients") >= 2, "the client is not connected");
    rl_client_free(client);
}

int main(void)
{
    const struct CMUnitTest tests[] = {ts_test(waits_for_the_server_outside_the_quorum)};

    ts_need_server();
    return ts_run("answers", tests);
}
