/* SPDX-License-Identifier: MIT */
/* test_recovery.c - a client recovers while calls keep arriving (S11.12). The simulation has the other faults, and the time bounds.
 *
 * Any pause of one round trip would hide a fault. So the round trip is long, and many calls fall into it. */
#include "event.h"

enum { ONE_WAY_MS = 100, CALL_GAP_MS = 10, IN_A_ROW = 20 };

static struct {
    struct loop loop;
    int64_t ttl_ms, calls;
    int granted;           /* in a row */
    int64_t loading_since; /* 0: no call has met LOADING */
} load;

static void on_tried(int status, rl_lock *lock, const rl_report *report, void *unused)
{
    (void)unused;
    load.granted = status == RL_OK ? load.granted + 1 : 0;
    if (!load.loading_since && strstr(said(report, 0).text, "LOADING"))
        load.loading_since = ts_mono_ms();
    if (lock)
        rl_async_release(lock, NULL, NULL);
}

static void try_lock(evutil_socket_t fd, short what, void *unused)
{
    char name[32];
    rl_request request = {.size = sizeof request, .name = name, .ttl_ms = load.ttl_ms};

    (void)fd, (void)what, (void)unused;
    request.name_len = (size_t)snprintf(name, sizeof name, "job%lld", (long long)load.calls++);
    ts_equal(rl_async_acquire(load.loop.async, &request, on_tried, NULL, NULL), RL_OK);
}

/* The snapshot takes five minutes to load, unless key-load-delay is lowered. */
static ts_server *start_slow_loader(void)
{
    ts_server *server = ts_server_start((const char *const[]){"--rdbcompression", "no", "--key-load-delay", "10000",
                                                              "--loading-process-events-interval-bytes", "1024", NULL});

    ts_ok(server, "EVAL %s 0", "for i = 1, 30000 do redis.call('set', i, string.rep('x', 256)) end");
    return server;
}

static void locks_return_after_loading(void **state)
{
    ts_server *server = start_slow_loader();
    ts_proxy *proxy = ts_proxy_to(server);
    rl_options options = options_with(modest_timeout(), 300);

    (void)state;
    options.trust = RL_TRUST_AUTO;
    options.max_ttl_ms = load.ttl_ms = 2 * modest_timeout();
    ts_proxy_delay(proxy, TS_BOTH, ONE_WAY_MS);
    base_start(&load.loop);
    load.loop.async = async_with(&load.loop, ts_proxy_url(proxy), &options);
    struct event *arrivals = event_new(load.loop.base, -1, EV_PERSIST, try_lock, NULL);

    event_add(arrivals, &(struct timeval){0, CALL_GAP_MS * 1000L});
    AWAIT(&load.loop, load.granted >= IN_A_ROW);
    ts_save(server);
    ts_server_kill(server);
    ts_server_launch(server);
    AWAIT(&load.loop, load.loading_since);
    run_for(&load.loop, modest_timeout() + 1000); /* By then the client wants to leave its connection. */
    ts_equal(load.granted, 0);
    ts_ok(server, "CONFIG SET key-load-delay 0");
    AWAIT(&load.loop, load.granted >= IN_A_ROW);
    event_free(arrivals);
    loop_end(&load.loop);
}

int main(void)
{
    const struct CMUnitTest tests[] = {ts_test(locks_return_after_loading)};

    ts_need_server();
    return ts_run("event-recovery", tests);
}
