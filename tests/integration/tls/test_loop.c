/* SPDX-License-Identifier: MIT */
/* test_loop.c - rediss:// on a libevent loop: locks work, strangers are refused, and certificates can be read anew. */
#include "tls_server.h"

#include "../event/event.h"

#include <redlatch_hiredis.h>

static struct tls_server servers[3];
static char urls[256];

static int begin(void **state)
{
    size_t length = 0;
    (void)state;
    ts_make_dir(certs, sizeof certs);
    make_cert(certs, "ca", NULL, "ca", NULL, 30);
    make_cert(certs, "other_ca", NULL, "other", NULL, 30);
    make_cert(certs, "good", "ca", "redis", "DNS:localhost,IP:127.0.0.1", 30);
    for (int i = 0; i < 3; i++) {
        tls_start(&servers[i], "good", NULL);
        length += (size_t)snprintf(urls + length, sizeof urls - length, "%s%s", i ? "," : "", servers[i].url);
    }
    return 0;
}

static int end(void **state)
{
    (void)state;
    for (int i = 0; i < 3; i++)
        tls_stop(&servers[i]);
    return 0;
}

static void secure_loop(struct loop *loop, const rl_tls *tls)
{
    rl_options options = secured(tls);
    base_start(loop);
    loop->async = async_with(loop, urls, &options);
}

/* Many at once: more bytes than one record, and more records than one read. */
static void locks_work(void **state)
{
    enum { COUNT = 500 };
    static struct call taken[COUNT], given[COUNT];
    const rl_tls tls = {.size = sizeof tls, .ca_file = cert_path("ca", "crt")};
    struct loop loop;
    char name[16];
    (void)state;
    secure_loop(&loop, &tls);
    for (int i = 0; i < COUNT; i++) {
        snprintf(name, sizeof name, "job%d", i);
        start_acquire(loop.async, name, LONG, 0, &taken[i]);
    }
    for (int i = 0; i < COUNT; i++) {
        AWAIT(&loop, taken[i].times);
        ts_check(taken[i].status == RL_OK, "lock %d: %s: \"%s\"", i, rl_strstatus(taken[i].status), taken[i].text);
        start_release(taken[i].lock, &given[i]);
    }
    for (int i = 0; i < COUNT; i++) {
        AWAIT(&loop, given[i].times);
        ts_equal(given[i].status, RL_OK);
    }
    loop_end(&loop);
}

static void certificates_can_be_read_anew(void **state)
{
    rl_tls tls = {.size = sizeof tls, .ca_file = cert_path("other_ca", "crt")};
    struct loop loop;
    (void)state;
    secure_loop(&loop, &tls);
    struct call call = acquire(&loop, "one", LONG, 0);
    ts_equal(call.status, RL_E_NO_QUORUM);
    ts_check(strstr(call.text, "certificate"), "\"%s\"", call.text);
    tls.ca_file = cert_path("no_such", "crt");
    ts_equal(rl_async_reload_tls(loop.async, &tls), RL_E_INVALID);
    tls.ca_file = cert_path("ca", "crt");
    ts_equal(rl_async_reload_tls(loop.async, &tls), RL_OK);
    call = acquire(&loop, "one", LONG, LONG);
    ts_equal(call.status, RL_OK);
    ts_equal(release(&loop, call.lock), RL_OK);
    loop_end(&loop);
}

/* Without a word of the server's the deadline holds, and ends the call. */
static void a_server_stops_in_the_handshake(void **state)
{
    const rl_tls tls = {.size = sizeof tls, .ca_file = cert_path("ca", "crt")};
    rl_options options = options_with(modest_timeout(), 200);
    struct loop loop;
    (void)state;
    options.tls = &tls;
    for (int i = 0; i < 2; i++)
        ts_server_pause(servers[i].server);
    base_start(&loop);
    loop.async = async_with(&loop, urls, &options);
    ts_equal(acquire(&loop, "two", LONG, 0).status, RL_E_NO_QUORUM);
    for (int i = 0; i < 2; i++)
        ts_server_resume(servers[i].server);
    struct call call = acquire(&loop, "three", LONG, LONG);
    ts_equal(call.status, RL_OK);
    ts_equal(release(&loop, call.lock), RL_OK);
    loop_end(&loop);
}

static int connect_plainly(const rl_endpoint *to, void *calls)
{
    ++*(atomic_int *)calls;
    return rl_hiredis_detach(redisConnect(to->host, (int)to->port));
}

/* The library secures a connection that a callback has made, and verifies the server. */
static void over_a_connect_callback(void **state)
{
    (void)state;
    for (int trusted = 0; trusted < 2; trusted++) {
        const rl_tls tls = {.size = sizeof tls, .ca_file = cert_path(trusted ? "ca" : "other_ca", "crt")};
        rl_options options = secured(&tls);
        atomic_int calls = 0;
        int threads = ts_thread_count();
        struct loop loop;
        options.connect = connect_plainly;
        options.connect_data = &calls;
        base_start(&loop);
        loop.async = async_with(&loop, servers[2].url, &options);
        struct call call = acquire(&loop, "dialed", LONG, 0);
        ts_check(trusted ? call.status == RL_OK : strstr(call.text, "certificate") != NULL, "\"%s\"", call.text);
        if (trusted)
            ts_equal(release(&loop, call.lock), RL_OK);
        ts_equal(calls, 1);
        AWAIT(&loop, ts_thread_count() <= threads);
        loop_end(&loop);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        ts_test(locks_work),
        ts_test(certificates_can_be_read_anew),
        ts_test(a_server_stops_in_the_handshake),
        ts_test(over_a_connect_callback),
    };
    ts_need_server();
    return ts_run_group("tls loop", tests, sizeof tests / sizeof *tests, begin, end);
}
