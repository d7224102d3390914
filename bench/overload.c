/* SPDX-License-Identifier: MIT */
/* overload.c - more requests than the servers can answer in time: bursts against the same requests paced, many clients that start
 * together, and a steady excess of try-locks. Every client has the default options and holds a renewed lock meanwhile.
 *
 * A slowed server is stopped for nine of every ten milliseconds. A distant one is idle, behind a relay. */
#include "bench.h"
#include "relay.h"

#include "../tests/support/deployment.h"

#include <redlatch_event.h>
#include <redlatch_stats.h>

#include <event2/event.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>

enum { MS = 1000000, CLIENTS = 1000, HOLDERS = 1000, LIMIT_S = 90, DISTANT_MS = 80, TTL_MS = 600000 };

struct target {
    struct bench *bench;
    const char *urls;
    char label[48];
    pid_t pids[MAX_NODES];
    int count;
    bool slowed;
    atomic_bool throttles;
    struct event_base *base;
    rl_async *async;
    rl_lock *renewed;
    long serial; /* Each run has names of its own. */
};

static void *throttle(void *arg)
{
    struct target *t = arg;

    while (t->throttles) {
        for (int i = 0; i < t->count; i++) {
            kill(t->pids[i], SIGSTOP);
        }
        sleep_ns(9L * MS);
        for (int i = 0; i < t->count; i++) {
            kill(t->pids[i], SIGCONT);
        }
        sleep_ns(MS);
    }
    return NULL;
}

static rl_async *new_client(const struct target *t)
{
    rl_async *async = NULL;
    rl_options options;

    rl_options_init(&options);
    options.max_ttl_ms = TTL_MS;
    if (rl_async_new(t->base, -1, t->urls, &options, &async, NULL) != RL_OK) {
        die("overload: %s", rl_last_error());
    }
    return async;
}

static void run_for(const struct target *t, long ms)
{
    event_base_loopexit(t->base, &(struct timeval){.tv_sec = ms / 1000, .tv_usec = ms % 1000 * 1000});
    event_base_dispatch(t->base);
}

/* ---- Bursts ---------------------------------------------------------------------------------- */

struct run {
    struct target *target;
    rl_request request; /* Without a name, each request gets its own. */
    long wanted, started, served, failed, released;
    int64_t ends;    /* No further request is started from then on. */
    rl_lock **locks; /* NULL: each lock is released at once. */
};

static void on_acquired(int status, rl_lock *lock, const rl_report *report, void *user_data);

static void ask(struct run *run, rl_async *async)
{
    rl_request request = run->request;
    char name[48];

    if (!request.name) {
        request.name = name;
        request.name_len = (size_t)snprintf(name, sizeof name, "burst-%ld", run->target->serial++);
    }
    run->started++;
    if (rl_async_acquire(async, &request, on_acquired, run, NULL) != RL_OK) {
        die("overload: %s", rl_last_error());
    }
}

static void on_released(int status, const rl_report *report, void *user_data)
{
    (void)status, (void)report;
    ((struct run *)user_data)->released++;
}

static void on_acquired(int status, rl_lock *lock, const rl_report *report, void *user_data)
{
    struct run *run = user_data;

    (void)report;
    if (lock && run->locks) {
        run->locks[run->served] = lock;
    } else if (lock && rl_async_release(lock, on_released, run) != RL_OK) {
        die("overload: a release was refused");
    }
    *(status == RL_OK ? &run->served : &run->failed) += 1;
    if (run->started < run->wanted && now_ns() < run->ends) {
        ask(run, run->target->async);
    }
}

static void await_results(struct run *run)
{
    while (run->served + run->failed < run->started) {
        event_base_loop(run->target->base, EVLOOP_ONCE);
    }
}

/* Locks that were kept are released a few at a time, so that this does not disturb the next measurement. */
static void clean_up(struct run *run)
{
    for (long i = 0; run->released < run->served; event_base_loop(run->target->base, EVLOOP_ONCE)) {
        for (; run->locks && i < run->served && i < run->released + 4; i++) {
            if (rl_async_release(run->locks[i], on_released, run) != RL_OK) {
                die("overload: a release was refused");
            }
        }
    }
    free((void *)run->locks);
}

static rl_request waiting_request(void)
{
    rl_request request;

    rl_request_init(&request);
    request.ttl_ms = TTL_MS;
    request.wait_ms = RL_FOREVER;
    return request;
}

/* Returns the seconds until all are served, with at most `outstanding` under way, or 0 if they are not served within the limit.
 * Readers and permits are held until then. */
static double serve(struct target *t, rl_request request, long count, long outstanding)
{
    char name[48];
    struct run run = {.target = t, .request = request, .wanted = count};
    double heap = heap_bytes();
    int64_t began = now_ns();

    run.ends = began + LIMIT_S * 1000L * MS;
    run.request.wait_ms = LIMIT_S * 1000L;
    if (request.shared || request.permits) {
        run.request.name = name;
        run.request.name_len = (size_t)snprintf(name, sizeof name, "shared-%ld", t->serial++);
        run.locks = (rl_lock **)zalloc((size_t)count * sizeof(rl_lock *));
    }
    while (run.started < outstanding) {
        ask(&run, t->async);
    }
    if (outstanding > HOLDERS) {
        report_figure(&t->bench->report, "overload", t->label, "heap of a pending request",
                      (heap_bytes() - heap) / (double)outstanding, "bytes");
    }
    await_results(&run);
    double seconds = (double)(now_ns() - began) / 1e9;

    if (run.served < count) {
        report_goal(&t->bench->report, "P31", AT_MOST, 0, 0, (double)(count - run.served),
                    "%s: of %ld requests, %ld at a time, not served", t->label, count, outstanding);
        report_caption(&t->bench->report, "%s: unserved requests (of %ld, %ld at a time)", t->label, count, outstanding);
    }
    clean_up(&run);
    return run.served < count ? 0 : seconds;
}

/* Returns the paced rate. */
static double compare_burst(struct target *t, const char *what, rl_request request, long count, long paced_outstanding)
{
    double paced = serve(t, request, count, paced_outstanding), burst = serve(t, request, count, count);
    char name[64];

    if (paced == 0 || burst == 0) {
        return 0;
    }
    snprintf(name, sizeof name, "%ld %s, paced", count, what);
    report_figure(&t->bench->report, "overload", t->label, name, paced, "s");
    snprintf(name, sizeof name, "%ld %s, at once", count, what);
    report_figure(&t->bench->report, "overload", t->label, name, burst, "s");
    report_goal(&t->bench->report, "P30", AT_MOST, 2, NO_GATE, burst / paced, "%s: %ld %s at once / paced", t->label, count, what);
    return (double)count / paced;
}

static void start_together(struct target *t, int count)
{
    rl_async **clients = (rl_async **)zalloc((size_t)count * sizeof(rl_async *));
    struct run run = {.target = t, .request = waiting_request()};
    int64_t began = now_ns();
    char name[64];

    run.request.wait_ms = 60000;
    for (int i = 0; i < count; i++) {
        clients[i] = new_client(t);
        ask(&run, clients[i]);
    }
    await_results(&run);
    snprintf(name, sizeof name, "%d new clients, until all are served", count);
    report_figure(&t->bench->report, "overload", t->label, name, (double)(now_ns() - began) / 1e9, "s");
    report_goal(&t->bench->report, "P31", AT_MOST, 0, 0, (double)run.failed, "%s: of %d new clients, not served", t->label, count);
    report_caption(&t->bench->report, "%s: unserved new clients (of %d)", t->label, count);
    clean_up(&run);
    for (int i = 0; i < count; i++) {
        rl_async_free(clients[i]);
    }
    free((void *)clients);
}

/* ---- Steady overload ------------------------------------------------------------------------- */

/* Offers try-locks at `factor` times the peak, as far as one thread can, and reports the share of the peak that completes. */
static void offer(struct target *t, double peak, int factor)
{
    struct run run = {.target = t, .request = waiting_request()};
    int64_t began = now_ns(), lasts = (t->bench->quick ? 1000L : 3000L) * MS, now;

    run.request.wait_ms = 0;
    while ((now = now_ns()) < began + lasts) {
        double due = peak * factor * (double)(now - began) / 1e9;
        for (int i = 0; i < 2000 && (double)run.started < due; i++) {
            ask(&run, t->async);
        }
        event_base_loop(t->base, (double)run.started < due ? EVLOOP_NONBLOCK : EVLOOP_ONCE);
    }
    double seconds = (double)(now - began) / 1e9;

    report_goal(&t->bench->report, "P32", AT_LEAST, 0.8, NO_GATE, (double)run.served / seconds / peak,
                "%s: locks / peak, offered %.1f x", t->label, (double)run.started / seconds / peak);
    await_results(&run);
    clean_up(&run);
}

/* ---- Targets --------------------------------------------------------------------------------- */

static void take_renewed_lock(struct target *t)
{
    struct run run = {.target = t, .request = waiting_request(), .locks = &t->renewed};

    run.request.ttl_ms = 5000;
    run.request.renew = 1;
    ask(&run, t->async);
    await_results(&run);
}

static void measure_target(struct target *t, const char *name)
{
    long exclusive = t->bench->quick ? 10000 : 100000, holders = t->bench->quick ? HOLDERS / 5 : HOLDERS;
    rl_request readers = waiting_request(), permits = waiting_request();
    pthread_t thread;

    snprintf(t->label, sizeof t->label, "%s%s", name, t->slowed ? ", slowed" : "");
    t->base = event_base_new();
    t->async = new_client(t);
    take_renewed_lock(t);
    t->throttles = t->slowed;
    if (pthread_create(&thread, NULL, throttle, t) != 0) {
        die("overload: no thread");
    }
    readers.shared = 1;
    permits.permits = (uint32_t)holders;
    double peak = compare_burst(t, "locks", waiting_request(), exclusive, 256);

    compare_burst(t, "readers", readers, holders, 4);
    compare_burst(t, "permits", permits, holders, 4);
    if (peak > 0) {
        offer(t, peak, 2);
        offer(t, peak, 10);
    }
    report_goal(&t->bench->report, "P31", AT_MOST, 0, 0, rl_lock_remaining_ms(t->renewed) <= 0, "%s: renewed locks lost", t->label);
    rl_lock_free(t->renewed);
    start_together(t, t->bench->quick ? CLIENTS / 10 : CLIENTS);
    t->throttles = false;
    pthread_join(thread, NULL);
    run_for(t, 10);
    rl_async_free(t->async);
    event_base_free(t->base);
}

static void measure_both_speeds(struct target *t, const char *name)
{
    measure_target(t, name);
    t->slowed = true;
    measure_target(t, name);
}

static void on_plain_servers(struct bench *bench, int count)
{
    struct nodes nodes;
    struct target t = {.bench = bench, .urls = nodes.urls, .count = count};

    if (!wanted(bench, count) || !nodes_open(&nodes, count, OVER_TCP, NULL)) {
        return;
    }
    for (int i = 0; i < count; i++) {
        t.pids[i] = ts_server_pid(nodes.own[i]);
    }
    measure_both_speeds(&t, count == 1 ? "1 server" : "3 servers");
    nodes_close(&nodes);
}

/* Try-locks on free names, all at once, from a client whose window has been forgotten. */
static void try_at_once(struct target *t, const char *what, rl_request request, long count)
{
    struct run run = {.target = t, .request = request};

    run.request.wait_ms = 0;
    run_for(t, 1100);
    while (run.started < count) {
        ask(&run, t->async);
    }
    await_results(&run);
    report_goal(&t->bench->report, "P31", AT_MOST, 0, 0, (double)run.failed, "%s: of %ld %s at once, not granted", t->label, count,
                what);
    report_caption(&t->bench->report, "%s: not granted (of %ld %s at once)", t->label, count, what);
    while (run.released < run.served) {
        event_base_loop(t->base, EVLOOP_ONCE);
    }
}

static void on_a_distant_server(struct bench *bench)
{
    struct nodes nodes;
    struct relay relay;
    struct target t = {.bench = bench, .urls = relay.urls};
    rl_request readers = waiting_request();

    if (!wanted(bench, 1) || !nodes_open(&nodes, 1, OVER_TCP, NULL)) {
        return;
    }
    relay_start(&relay, nodes.at, 1, DISTANT_MS * 1000L);
    snprintf(t.label, sizeof t.label, "1 server, %d ms away", DISTANT_MS);
    t.base = event_base_new();
    t.async = new_client(&t);
    take_renewed_lock(&t);
    readers.shared = 1;
    try_at_once(&t, "readers' try-locks", readers, 250);
    try_at_once(&t, "try-locks", waiting_request(), 3000);
    report_figure(&bench->report, "overload", t.label, "100000 locks, at once", serve(&t, waiting_request(), 100000, 100000), "s");
    report_goal(&bench->report, "P31", AT_MOST, 0, 0, rl_lock_remaining_ms(t.renewed) <= 0, "%s: renewed locks lost", t.label);
    rl_lock_free(t.renewed);
    rl_async_free(t.async);
    event_base_free(t.base);
    relay_stop(&relay);
    nodes_close(&nodes);
}

static void on_a_cluster(struct bench *bench)
{
    ts_deployment *d = ts_cluster_start(&(ts_deployment_options){0});
    struct target t = {.bench = bench, .urls = d->url, .count = d->options.shards};

    for (int i = 0; i < t.count; i++) {
        t.pids[i] = ts_server_pid(d->members[i].server);
    }
    measure_both_speeds(&t, "cluster");
    ts_deployment_stop(d);
}

void scenario_overload(struct bench *bench)
{
    struct rlimit files;

    if (bench->urls) {
        report_skip(&bench->report, "overload", "it needs servers of its own, which it stops");
        return;
    }
    if (getrlimit(RLIMIT_NOFILE, &files) == 0) {
        files.rlim_cur = files.rlim_max;
        (void)setrlimit(RLIMIT_NOFILE, &files);
    }
    unpin();
    on_a_distant_server(bench);
    on_plain_servers(bench, 1);
    on_plain_servers(bench, 3);
    if (wanted(bench, 3)) {
        on_a_cluster(bench);
    }
}
