/* SPDX-License-Identifier: MIT */
/* failover.c - lock libraries through failovers of real Sentinels and clusters; prints a table. See README.md and failover.sh.
 *
 * usage: peer_failover RUNS [NAME COMMAND]...
 *
 * COMMAND starts a worker. It gets a redis://, redis+sentinel:// or redis+cluster:// URL, and answers each line with 1 or 0:
 *     connect              replaces its client by a new one
 *     take KEY TTL_MS      one attempt
 *     extend KEY TTL_MS
 * `peer_failover --worker URL` is the worker for redlatch.
 */
#include "../../tests/support/check.h"
#include "../../tests/support/deployment.h"
#include "failover_worker.h"

#include <redlatch.h>

#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { TTL_MS = 10000, EARLY = 2, NAMES = 12, SPARE_NAMES = 4, MAX_LIBRARIES = 8, MAX_RUNS = 15 };
enum { WATCH_MS = RL_DEFAULT_MAX_TTL_MS + 8000 };

/* ---- The worker for redlatch ----------------------------------------------------------------------------------------------- */

/* The ttl of the planned events is above the default maximum. */
static int64_t maximum_for(const char *ttl)
{
    int64_t ttl_ms = ttl != NULL ? strtol(ttl, NULL, 10) : 0;
    return ttl_ms > RL_DEFAULT_MAX_TTL_MS ? ttl_ms : 0;
}

static int run_worker(const char *url)
{
    rl_lock *locks[2 * NAMES + 1] = {0};
    rl_client *client = NULL;
    rl_options options;
    int count = 0;
    rl_options_init(&options);
    options.prefix = "lib0:";
    for (char line[128]; fgets(line, sizeof line, stdin) != NULL; fflush(stdout)) {
        char *rest = line, *verb = strsep(&rest, " \n"), *key = strsep(&rest, " \n");
        int rc = RL_E_INVALID;
        if (strcmp(verb, "connect") == 0) {
            rl_client_free(client);
            client = NULL;
            options.max_ttl_ms = maximum_for(rest);
            rc = rl_client_new(url, &options, &client, NULL);
        } else if (rest != NULL && strlen(key) > strlen(options.prefix)) {
            const char *name = key + strlen(options.prefix);
            if (strcmp(verb, "take") == 0) {
                rc = rl_acquire(client, name, strtol(rest, NULL, 10), 0, &locks[count]);
                if (rc == RL_OK && ++count > 2 * NAMES) { /* The later ones are never extended. */
                    rl_lock_free(locks[--count]);
                }
            }
            for (int i = 0; strcmp(verb, "extend") == 0 && i < count; i++) {
                rc = strcmp(rl_lock_name(locks[i], NULL), name) == 0 ? rl_extend(locks[i], strtol(rest, NULL, 10), NULL) : rc;
            }
        }
        puts(rc == RL_OK ? "1" : "0");
    }
    return 0;
}

/* ---- Driving workers ------------------------------------------------------------------------------------------------------- */

static bool ask(const struct worker *worker, const char *verb, const char *key)
{
    return worker_ask(worker, verb, key, TTL_MS);
}

/* One library in one run. A lease is counted from the request to ttl later, and continues only if it is extended in time. */
struct run {
    struct worker holder, contender;
    pthread_t holding, contending;
    char keys[NAMES + SPARE_NAMES][48];
    atomic_bool ready, fault, over;
    int primary_port;
    int64_t agreed_ms, next_lock_ms; /* 0 = none */
    int64_t held_until_ms[NAMES], won_ms[NAMES];
};

static void hold_one(struct run *run, int i, const char *verb)
{
    int64_t start = ts_mono_ms();
    if (ask(&run->holder, verb, run->keys[i]) && (run->held_until_ms[i] == 0 || ts_mono_ms() < run->held_until_ms[i])) {
        run->held_until_ms[i] = start + TTL_MS;
    }
}

static void *hold(void *arg)
{
    struct run *run = arg;
    for (int i = 0; i < EARLY; i++) {
        hold_one(run, i, "take");
    }
    run->ready = true;
    while (!run->fault) {
        ts_sleep_ms(5);
    }
    int64_t end = ts_mono_ms() + 1000;
    for (int i = EARLY; i < NAMES && ts_mono_ms() < end; i++) {
        hold_one(run, i, "take");
    }
    for (; !run->over; ts_sleep_ms(200)) {
        for (int i = 0; i < NAMES; i++) {
            int64_t left = run->held_until_ms[i] - ts_mono_ms();
            if (left > 0 && left < TTL_MS * 4 / 5) {
                hold_one(run, i, "extend");
            }
        }
    }
    return NULL;
}

static bool is_on_primary(const struct run *run, const char *key)
{
    redisContext *context = redisConnect("127.0.0.1", run->primary_port);
    redisReply *reply = context != NULL && context->err == 0 ? redisCommand(context, "EXISTS %s", key) : NULL;
    bool exists = reply != NULL && reply->integer == 1;
    freeReplyObject(reply);
    redisFree(context);
    return exists;
}

static void *contend(void *arg)
{
    struct run *run = arg;
    while (!run->over && !ask(&run->contender, "connect", "-")) {
        ts_sleep_ms(100);
    }
    for (int round = 0; !run->over; round++, ts_sleep_ms(100)) {
        const char *spare = run->keys[NAMES + round % SPARE_NAMES];
        if (run->next_lock_ms == 0 && ask(&run->contender, "take", spare) && is_on_primary(run, spare)) {
            run->next_lock_ms = ts_mono_ms();
        }
        for (int i = 0; i < NAMES && run->next_lock_ms != 0; i++) {
            if (run->won_ms[i] == 0 && ask(&run->contender, "take", run->keys[i])) {
                run->won_ms[i] = ts_mono_ms();
            }
        }
    }
    return NULL;
}

/* ---- Faults ---------------------------------------------------------------------------------------------------------------- */

enum cause { NOTHING, REPLICAS_STALL, REPLICAS_DISCONNECT, PARTITION };
enum sequel { NO_FAILOVER, WAIT, KILL, FORCE };
static const struct fault {
    const char *what;
    bool cluster;
    int replicas;
    enum cause cause;
    enum sequel sequel;
} faults[] = {
    {"Sentinel: replicas disconnected, then the primary dies", false, 2, REPLICAS_DISCONNECT, KILL},
    {"Cluster: the same", true, 1, REPLICAS_DISCONNECT, KILL},
    {"`SENTINEL FAILOVER`, nothing broken", false, 2, NOTHING, FORCE},
    {"Sentinel: primary cut off, with one Sentinel", false, 2, PARTITION, WAIT},
    {"Cluster: primary cut off, `FAILOVER FORCE`", true, 1, PARTITION, FORCE},
    {"Sentinel: the only replica stalls, no failover", false, 1, REPLICAS_STALL, NO_FAILOVER},
};

static void begin_fault(ts_deployment *d, ts_server *primary, enum cause cause)
{
    ts_server *replica;
    if (cause == PARTITION) {
        ts_isolate(d, ts_host(d, primary) | (d->cluster ? 0 : ts_host(d, ts_sentinel_at(d, 0))));
    }
    for (int i = 0; cause != NOTHING && (replica = ts_replica_of(d, primary, i)) != NULL; i++) {
        ts_cut(d, ts_host(d, primary), ts_host(d, replica));
    }
    if (cause == REPLICAS_DISCONNECT) {
        ts_command(primary, "CLIENT KILL TYPE replica");
    }
}

static ts_server *finish_fault(ts_deployment *d, ts_server *primary, enum sequel sequel)
{
    if (sequel == KILL) {
        ts_server_kill(primary);
    } else if (sequel == FORCE) {
        ts_failover_begin(d, primary, "FORCE");
    }
    return sequel == NO_FAILOVER ? primary : ts_await_new_primary(d, primary, 0);
}

static void prepare(struct run *run, const ts_deployment *d, int library, const char *command)
{
    char prefix[16], name[32];
    snprintf(prefix, sizeof prefix, "lib%d:", library);
    for (int i = 0; i < NAMES + SPARE_NAMES; i++) {
        ts_name_on(d, d->members[0].server, prefix, "n", i, name);
        snprintf(run->keys[i], sizeof run->keys[i], "%s%s", prefix, name);
    }
    run->holder = worker_start(command, d->url);
    run->contender = worker_start(command, d->url);
    ts_check(ask(&run->holder, "connect", "-") && ask(&run->contender, "connect", "-"), "%s cannot connect", command);
}

static void await_flag(const atomic_bool *flag)
{
    while (!*flag) {
        ts_sleep_ms(5);
    }
}

static void stop(struct run *run)
{
    run->over = true;
    worker_stop(&run->holder);
    worker_stop(&run->contender);
    pthread_join(run->holding, NULL);
    pthread_join(run->contending, NULL);
    close(run->holder.fd);
    close(run->contender.fd);
}

/* All libraries meet the same fault at the same time, each with keys of its own. */
static void run_fault(const struct fault *fault, int libraries, const char *const *commands, struct run *runs)
{
    ts_deployment_options options = {
        .replicas = fault->replicas, .routed = true, .detection_ms = fault->sequel == FORCE ? 15000 : 2000};
    ts_deployment *d = fault->cluster ? ts_cluster_start(&options) : ts_sentinel_start(&options);
    ts_server *primary = d->members[0].server;
    ts_deployment_vouch(d, "lib0:");
    for (int i = 0; i < libraries; i++) {
        prepare(&runs[i], d, i, commands[i]);
    }
    for (int i = 0; i < libraries; i++) {
        ts_equal(pthread_create(&runs[i].holding, NULL, hold, &runs[i]), 0);
        await_flag(&runs[i].ready);
    }
    ts_await_replicas(d, primary);
    begin_fault(d, primary, fault->cause);
    for (int i = 0; i < libraries; i++) {
        runs[i].fault = true;
    }
    ts_sleep_ms(1100);
    primary = finish_fault(d, primary, fault->sequel);
    for (int i = 0; i < libraries; i++) {
        runs[i].primary_port = ts_server_port(primary);
        runs[i].agreed_ms = ts_mono_ms();
        ts_equal(pthread_create(&runs[i].contending, NULL, contend, &runs[i]), 0);
    }
    ts_sleep_ms(WATCH_MS);
    for (int i = 0; i < libraries; i++) {
        stop(&runs[i]);
    }
    ts_deployment_stop(d);
}

/* ---- The table ------------------------------------------------------------------------------------------------------------- */

static int by_value(const void *a, const void *b)
{
    return (*(const int64_t *)a > *(const int64_t *)b) - (*(const int64_t *)a < *(const int64_t *)b);
}

/* Returns how many names had two holders. */
static int print_cell(struct run runs[][MAX_LIBRARIES], long count, int library)
{
    int held = 0, twice = 0;
    int64_t waits[MAX_RUNS];
    for (long r = 0; r < count; r++) {
        const struct run *run = &runs[r][library];
        for (int i = 0; i < NAMES; i++) {
            held += run->held_until_ms[i] != 0;
            twice += run->won_ms[i] != 0 && run->won_ms[i] < run->held_until_ms[i];
        }
        waits[r] = run->next_lock_ms != 0 ? run->next_lock_ms - run->agreed_ms : INT64_MAX;
    }
    qsort(waits, (size_t)count, sizeof waits[0], by_value);
    int64_t median = waits[count / 2];
    if (median == INT64_MAX) {
        printf(" %d/%d, >%d s |", twice, held, WATCH_MS / 1000);
    } else {
        printf(" %d/%d, %.1f s |", twice, held, (double)median / 1000);
    }
    return twice;
}

int main(int argc, char **argv)
{
    static struct run runs[MAX_RUNS][MAX_LIBRARIES];
    if (argc == 3 && strcmp(argv[1], "--worker") == 0) {
        return run_worker(argv[2]);
    }
    long count = argc > 1 ? strtol(argv[1], NULL, 10) : 0;
    int libraries = argc / 2, ours_twice = 0;
    if (count < 1 || count > MAX_RUNS || argc % 2 != 0 || libraries > MAX_LIBRARIES) {
        fprintf(stderr, "usage: %s RUNS [NAME COMMAND]...\n", argv[0]);
        return 2;
    }
    ts_need_server();
    char own_command[64];
    const char *commands[MAX_LIBRARIES] = {own_command};
    snprintf(own_command, sizeof own_command, "/proc/%d/exe --worker", (int)getpid());
    printf("| Event | redlatch |");
    for (ptrdiff_t i = 1; i < libraries; i++) {
        printf(" %s |", argv[2 * i]);
        commands[i] = argv[2 * i + 1];
    }
    printf("\n|---|");
    for (int i = 0; i < libraries; i++) {
        printf("---|");
    }
    for (size_t f = 0; f < sizeof faults / sizeof faults[0]; f++) {
        printf("\n");
        memset(runs, 0, sizeof runs);
        for (long r = 0; r < count; r++) {
            fflush(stdout);
            run_fault(&faults[f], libraries, commands, runs[r]);
        }
        printf("| %s |", faults[f].what);
        ours_twice += print_cell(runs, count, 0);
        for (int i = 1; i < libraries; i++) {
            print_cell(runs, count, i);
        }
    }
    printf("\n");
    return ours_twice != 0;
}
