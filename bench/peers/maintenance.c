/* SPDX-License-Identifier: MIT */
/* maintenance.c - lock libraries through planned restarts and failovers; prints rows of the failover table. See README.md.
 *
 * usage: peer_maintenance RUNS TOOL COMMAND...
 *
 * TOOL is the command line tool. Each COMMAND starts a worker of failover.c; the first is redlatch's. */
#include "../../tests/support/check.h"
#include "../../tests/support/deployment.h"
#include "failover_worker.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

enum { TTL_MS = 3600000, HELD = 12, MAX_LIBRARIES = 8, MAX_RUNS = 15, WATCH_MS = 18000 };

static const char *tool;

/* One library in one run. Its keys have the hash tag {b}, so they lie on a cluster's first shard. */
struct run {
    struct worker holder, contender;
    pthread_t thread;
    int library, held, twice;
    atomic_bool over;
    _Atomic int64_t last_grant_ms;
    int64_t longest_gap_ms;
};

static bool take(const struct run *run, const struct worker *worker, const char *stem, int n)
{
    char key[48];

    snprintf(key, sizeof key, "lib%d:{b}%s%d", run->library, stem, n);
    return worker_ask(worker, "take", key, TTL_MS);
}

static void *take_new_names(void *argument)
{
    struct run *run = argument;

    for (int n = 0; !run->over; n++, ts_sleep_ms(20)) {
        if (!take(run, &run->holder, "new", n))
            continue;
        int64_t now = ts_mono_ms();
        if (run->last_grant_ms && now - run->last_grant_ms > run->longest_gap_ms)
            run->longest_gap_ms = now - run->last_grant_ms;
        run->last_grant_ms = now;
    }
    return NULL;
}

/* ---- Events: each returns the server's own downtime ------------------------------------------ */

static void run_tool(const char *command, const char *url, const char *rest)
{
    char line[2048];

    snprintf(line, sizeof line, "'%s' %s --quiet --prefix lib0: --max-ttl 1h --urls '%s' %s >/dev/null", tool, command, url, rest);
    (void)!system(line); // NOLINT(cert-env33-c,concurrency-mt-unsafe): a failure shows as a grace period
}

static int64_t restart(ts_deployment *d, ts_server *primary)
{
    char state[256];
    (void)d;

    snprintf(state, sizeof state, "--state '%s/state'", ts_server_dir(primary));
    run_tool("pre-stop", ts_server_url(primary), state);
    int64_t begun = ts_mono_ms();
    ts_server_restart(primary);
    int64_t downtime = ts_mono_ms() - begun;
    run_tool("post-start", ts_server_url(primary), state);
    return downtime;
}

static int64_t hand_over(ts_deployment *d, ts_server *primary)
{
    ts_server *replica = ts_replica_of(d, primary, 0);
    char from[32];

    snprintf(from, sizeof from, "--from 127.0.0.1:%d", ts_server_port(primary));
    run_tool("handover", d->url, from);
    ts_check(strcmp(ts_info(replica, "role"), "master") == 0, "no failover has happened");
    return 0;
}

static const struct event {
    const char *what;
    enum { SINGLE, SENTINEL, CLUSTER } kind;
    int64_t (*run)(ts_deployment *d, ts_server *primary);
} events[] = {
    {"Planned: restart", SINGLE, restart},
    {"Planned: restart behind Sentinel", SENTINEL, restart},
    {"Planned: restart in a cluster", CLUSTER, restart},
    {"Planned: `handover` behind Sentinel", SENTINEL, hand_over},
    {"Planned: `handover` in a cluster", CLUSTER, hand_over},
};

/* ---- Runs ------------------------------------------------------------------------------------ */

static bool has_grant_since(const struct run *run, int64_t since, int64_t limit_ms)
{
    while (run->last_grant_ms < since && ts_mono_ms() < since + limit_ms)
        ts_sleep_ms(10);
    return run->last_grant_ms >= since;
}

static void begin(struct run *run, int library, const char *command, const char *url)
{
    *run = (struct run){.library = library, .holder = worker_start(command, url), .contender = worker_start(command, url)};
    ts_check(worker_ask(&run->holder, "connect", "-", TTL_MS), "%s cannot connect", command);
    for (int i = 0; i < HELD; i++)
        run->held += take(run, &run->holder, "held", i);
    ts_equal(pthread_create(&run->thread, NULL, take_new_names, run), 0);
    ts_check(has_grant_since(run, ts_mono_ms(), WATCH_MS), "%s gets no lock", command);
}

static void end(struct run *run, int64_t event_end_ms, int64_t downtime_ms)
{
    bool resumed = has_grant_since(run, event_end_ms + 200, WATCH_MS);

    run->over = true;
    worker_stop(&run->holder);
    pthread_join(run->thread, NULL);
    run->longest_gap_ms = resumed ? run->longest_gap_ms - downtime_ms : INT64_MAX;
}

static void run_event(const struct event *event, int libraries, char *const *commands, struct run *runs)
{
    static const char *const saving[] = {"--save", "3600", "1", NULL};
    ts_deployment_options options = {.replicas = 1, .detection_ms = 15000, .args = saving};
    ts_deployment *d = event->kind == SINGLE    ? NULL
                       : event->kind == CLUSTER ? ts_cluster_start(&options)
                                                : ts_sentinel_start(&options);
    ts_server *primary = d ? d->members[0].server : ts_server_start(saving);
    const char *url = d ? d->url : ts_server_url(primary);

    run_tool("trust", url, "--vouch --yes");
    for (int i = 0; i < libraries; i++)
        begin(&runs[i], i, commands[i], url);
    ts_sleep_ms(1000);
    int64_t downtime = event->run(d, primary), ended = ts_mono_ms();
    for (int i = 0; i < libraries; i++)
        end(&runs[i], ended, downtime);
    for (struct run *run = runs; run < runs + libraries; run++) {
        ts_check(worker_ask(&run->contender, "connect", "-", TTL_MS), "a contender cannot connect");
        for (int i = 0; i < HELD; i++)
            run->twice += take(run, &run->contender, "held", i);
        worker_stop(&run->contender);
    }
    if (d)
        ts_deployment_stop(d);
    else
        ts_server_stop(primary);
}

/* Returns how many names had two holders. */
static int print_cell(struct run runs[][MAX_LIBRARIES], long count, int library)
{
    int held = 0, twice = 0;
    int64_t longest = 0;

    for (long r = 0; r < count; r++) {
        held += runs[r][library].held;
        twice += runs[r][library].twice;
        longest = runs[r][library].longest_gap_ms > longest ? runs[r][library].longest_gap_ms : longest;
    }
    if (longest == INT64_MAX)
        printf(" %d/%d, >%d s |", twice, held, WATCH_MS / 1000);
    else
        printf(" %d/%d, %.1f s |", twice, held, (double)longest / 1000);
    return twice;
}

int main(int argc, char **argv)
{
    static struct run runs[MAX_RUNS][MAX_LIBRARIES];
    long count = argc > 3 ? strtol(argv[1], NULL, 10) : 0;
    int libraries = argc - 3, ours_twice = 0;

    if (count < 1 || count > MAX_RUNS || libraries > MAX_LIBRARIES) {
        fprintf(stderr, "usage: %s RUNS TOOL COMMAND...\n", argv[0]);
        return 2;
    }
    tool = argv[2];
    ts_need_server();
    for (const struct event *event = events; event < events + sizeof events / sizeof *events; event++) {
        for (long r = 0; r < count; r++)
            run_event(event, libraries, argv + 3, runs[r]);
        printf("| %s |", event->what);
        ours_twice += print_cell(runs, count, 0);
        for (int i = 1; i < libraries; i++)
            print_cell(runs, count, i);
        printf("\n");
        fflush(stdout);
    }
    return ours_twice != 0;
}
