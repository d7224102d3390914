/* SPDX-License-Identifier: MIT */
/* topology.c - Sentinel and Cluster: the cost of a cycle, how soon locks work after a failover or a slot's move, and how the load
 * spreads over shards. All clients have the default options, but for one prefix. */
#include "bench.h"
#include "raw.h"
#include "raw_command.h"

#include "../tests/support/deployment.h"

#include <stdlib.h>
#include <string.h>
#include <time.h>

enum { MS = 1000000 };

static redisContext *connect_to_member(const ts_server *server)
{
    return connect_to(&(struct address){.host = "127.0.0.1", .port = ts_server_port(server)});
}

/* ---- The cycle ------------------------------------------------------------------------------------------------------------- */

static void compare_cycles(struct bench *bench, ts_deployment *d)
{
    enum { OURS, RAW, PLAIN };
    ts_server *primary = d->members[0].server;
    char our_name[32], raw_name[32], raw_key[40];
    ts_name_on(d, primary, "rl:", "bench-ours", 0, our_name);
    ts_name_on(d, primary, "rl:", "bench-them", 0, raw_name);
    struct our_cycle ours = {.client = client_or_die(d->url, NULL), .name = our_name};
    /* A plain URL gets no locks under a prefix that Sentinel's clients use (T18), so it has its own, of the same length. */
    rl_options options;
    rl_options_init(&options);
    options.prefix = "pl:";
    ts_vouch(primary, options.prefix);
    struct our_cycle plain = {.client = client_or_die(ts_server_url(primary), &options), .name = our_name};
    our_cycle(&ours);
    snprintf(raw_key, sizeof raw_key, "rl:%s", raw_name);
    raw_blocking *raw = raw_blocking_new(&(struct address){.host = "127.0.0.1", .port = ts_server_port(primary)}, raw_key);
    raw_blocking_mimic(raw, ts_command(primary, "KEYS " CANARY_KEY "*"));
    struct comparison comparison = {.scenario = "topology",
                                    .count = d->cluster ? 2 : 3,
                                    .variants = {[OURS] = {.name = "redlatch", .step = our_cycle, .arg = &ours},
                                                 [RAW] = {.name = "raw, our commands", .step = raw_blocking_cycle, .arg = raw},
                                                 [PLAIN] = {.name = "redlatch, plain URL", .step = our_cycle, .arg = &plain}}};
    snprintf(comparison.label, sizeof comparison.label, "%s", d->cluster ? "Cluster" : "Sentinel");
    measure(&comparison, &bench->effort);
    report_comparison(&bench->report, &comparison);
    struct spread ratio = time_ratio(&comparison, OURS, RAW);
    report_ratio(&bench->report, &comparison, "redlatch / raw", ratio);
    if (!d->cluster) {
        report_ratio(&bench->report, &comparison, "redlatch / plain URL", time_ratio(&comparison, OURS, PLAIN));
    }
    report_goal(&bench->report, "P18", AT_MOST, 1.03, NO_GATE, ratio.median, "%s: cycle / raw", comparison.label);
    comparison_free(&comparison);
    raw_blocking_free(raw);
    rl_client_free(ours.client);
    rl_client_free(plain.client);
}

/* ---- Failovers and moves --------------------------------------------------------------------------------------------------- */

/* The primary is killed shortly before a renewal is due, so that renewal is failing while the Sentinels decide. */
static int64_t time_to_renewal(ts_deployment *d)
{
    enum { TTL_MS = 21000, KILL_AFTER_MS = 5400 };
    rl_client *client = client_or_die(d->url, NULL);
    rl_request request;
    rl_lock *lock = NULL;
    rl_request_init(&request);
    request.name = "held";
    request.name_len = strlen("held");
    request.ttl_ms = TTL_MS;
    request.renew = 1;
    if (rl_acquire_with(client, &request, NULL, &lock) != RL_OK) {
        die("no lock behind Sentinel");
    }
    sleep_ns((int64_t)KILL_AFTER_MS * MS);
    ts_server *old = d->members[0].server;
    ts_server_kill(old);
    while (ts_primary_at(d, 0) == old) {
        sleep_ns(MS * INT64_C(5));
    }
    int64_t agreed = now_ns();
    for (int64_t left = rl_lock_remaining_ms(lock); rl_lock_remaining_ms(lock) <= left; sleep_ns(MS)) {
        left = rl_lock_remaining_ms(lock);
        if (left <= 0) {
            die("the lock did not survive the failover");
        }
    }
    int64_t took = now_ns() - agreed;
    release_or_die(lock, 0);
    rl_client_free(client);
    return took;
}

static void measure_renewal(struct bench *bench)
{
    struct samples times = {0};
    for (long i = 0; i < bench->effort.repetitions; i++) {
        ts_deployment *d = ts_sentinel_start(&(ts_deployment_options){.replicas = 1, .detection_ms = 2000});
        samples_add(&times, time_to_renewal(d));
        ts_deployment_stop(d);
    }
    report_latencies(&bench->report, "topology", "Sentinel", "from the Sentinels' agreement to a renewal", &times);
    report_goal(&bench->report, "P19", AT_MOST, 1500, NO_GATE, (double)samples_at(&times, 1000) / MS,
                "Sentinel: ms from agreement to renewal, slowest");
    samples_free(&times);
}

static void measure_moves(struct bench *bench, ts_deployment *d)
{
    struct our_cycle ours = {.client = client_or_die(d->url, NULL), .name = "{b}moving"};
    struct samples times = {0};
    for (int i = 1; i <= (bench->quick ? 5 : 100); i++) {
        our_cycle(&ours);
        ts_move_slot(d, ts_key_slot("b"), d->members[i % 2].server);
        int64_t start = now_ns();
        rl_lock *lock = acquire_or_die(ours.client, ours.name, 0);
        samples_add(&times, now_ns() - start);
        release_or_die(lock, 0);
        sleep_ns((int64_t)(i * 37 % 100) * MS);
    }
    report_latencies(&bench->report, "topology", "Cluster", "the first lock in a slot that has moved", &times);
    report_goal(&bench->report, "P20", AT_MOST, 100, NO_GATE, (double)samples_at(&times, 1000) / MS,
                "Cluster: ms for a lock in a moved slot, slowest");
    samples_free(&times);
    rl_client_free(ours.client);
}

/* ---- Shards ---------------------------------------------------------------------------------------------------------------- */

struct load {
    int64_t commands, polls, infos;
};

/* All that a server has run since its counters were reset, but for the bench's own questions. */
static struct load load_of(ts_server *server)
{
    struct load load = {0};
    for (const char *line = ts_command(server, "INFO commandstats"); (line = strstr(line, "cmdstat_")) != NULL; line++) {
        int64_t calls = strtoll(strstr(line, "calls=") + strlen("calls="), NULL, 10);
        if (strncmp(line, "cmdstat_cluster", 15) == 0) {
            load.polls += calls;
        } else if (strncmp(line, "cmdstat_info", 12) == 0) {
            load.infos += calls;
        } else if (strncmp(line, "cmdstat_config", 14) != 0) {
            load.commands += calls;
        }
    }
    return load;
}

static void count_per_shard(struct bench *bench, int shards)
{
    enum { CYCLES = 3000, MAX_SHARDS = 6 };
    ts_deployment *d = ts_cluster_start(&(ts_deployment_options){.shards = shards});
    ts_server *standalone = ts_server_start(NULL);
    char name[32], key[40], label[32];
    struct our_cycle ours = {.client = client_or_die(d->url, NULL), .name = name};
    struct our_cycle plain = {.client = client_or_die(ts_server_url(standalone), NULL), .name = "n"};
    int64_t own[MAX_SHARDS] = {0}, others = 0, most_polls = 0, most_infos = 0;
    our_cycle(&plain);
    ts_command(standalone, "CONFIG RESETSTAT");
    our_cycle(&plain);
    int64_t per_cycle = load_of(standalone).commands;
    for (int shard = 0; shard < shards; shard++) {
        ts_name_on(d, d->members[shard].server, "rl:", "warm-up", 0, name);
        our_cycle(&ours);
    }
    for (int shard = 0; shard < shards; shard++) {
        ts_command(d->members[shard].server, "CONFIG RESETSTAT");
    }

    int64_t start = now_ns();
    for (int i = 0; i < CYCLES; i++, sleep_ns(MS)) {
        snprintf(name, sizeof name, "n%d", i);
        snprintf(key, sizeof key, "rl:%s", name);
        own[((ts_key_slot(key) + 1) * shards - 1) / TS_SLOTS]++;
        our_cycle(&ours);
    }
    double seconds = (double)(now_ns() - start) / 1e9;
    for (int shard = 0; shard < shards; shard++) {
        struct load load = load_of(d->members[shard].server);
        snprintf(label, sizeof label, "shard %d of %d", shard + 1, shards);
        report_figure(&bench->report, "topology", label, "its locks", (double)own[shard], "cycles");
        report_figure(&bench->report, "topology", label, "commands, those in scripts included", (double)load.commands, "");
        report_figure(&bench->report, "topology", label, "polls", (double)load.polls / seconds, "a second");
        others += llabs(load.commands - own[shard] * per_cycle);
        most_polls = load.polls > most_polls ? load.polls : most_polls;
        most_infos = load.infos > most_infos ? load.infos : most_infos;
    }
    report_goal(&bench->report, "P21", AT_MOST, 0, 0, (double)others,
                "%d shards: commands beyond a shard's own locks, polls and INFO", shards);
    report_goal(&bench->report, "P21", AT_MOST, 1.4, 1.4, (double)(most_polls - 1) / seconds,
                "%d shards: polls a second at a shard", shards);
    /* A busy client asks for three sections every 250 ms, to see whether the server may evict. */
    report_goal(&bench->report, "P21", AT_MOST, 12, 12, (double)(most_infos - 3) / seconds, "%d shards: INFO a second at a shard",
                shards);
    rl_client_free(ours.client);
    rl_client_free(plain.client);
    ts_server_stop(standalone);
    ts_deployment_stop(d);
}

static long poll_step(void *context)
{
    redisAppendCommand(context, "CLUSTER SLOTS");
    void *reply = NULL;
    if (redisGetReply(context, &reply) != REDIS_OK || ((redisReply *)reply)->type != REDIS_REPLY_ARRAY) {
        die("raw client: an unexpected reply");
    }
    freeReplyObject(reply);
    return 1;
}

/* Microseconds of the server's processor for one step, system calls included. */
static double server_cost_us(const ts_server *server, long (*step)(void *arg), void *arg)
{
    enum { STEPS = 2000, ROUNDS = 7 };
    clockid_t clock;
    double costs[ROUNDS];
    if (clock_getcpuclockid(ts_server_pid(server), &clock) != 0) {
        die("cannot read a server's processor time");
    }
    for (int round = 0; round < ROUNDS; round++) {
        struct timespec before, after;
        clock_gettime(clock, &before);
        for (int i = 0; i < STEPS; i++) {
            step(arg);
        }
        clock_gettime(clock, &after);
        costs[round] = ((double)(after.tv_sec - before.tv_sec) * 1e6 + (double)(after.tv_nsec - before.tv_nsec) / 1e3) / STEPS;
    }
    return spread_of(costs, ROUNDS).median;
}

/* A poll's answer grows with the cluster. Its cost is measured at two sizes, with a replica for each shard, and extrapolated. */
static void calculate_capacity(struct bench *bench)
{
    enum { SHARDS = 32, CLIENTS = 1000 };
    static const int sizes[] = {3, 15};
    const double polls_a_second = 1 / 0.75;
    double poll_us[2], cycle_us = 0;
    char label[32];
    for (int i = 0; i < 2; i++) {
        ts_deployment *d = ts_cluster_start(&(ts_deployment_options){.shards = sizes[i], .replicas = 1});
        ts_server *primary = ts_primary_of(d, "b");
        struct our_cycle ours = {.client = client_or_die(d->url, NULL), .name = "{b}x"};
        redisContext *context = connect_to_member(primary);
        release_or_die(acquire_or_die(ours.client, ours.name, 20000), 0);
        cycle_us = server_cost_us(primary, our_cycle, &ours);
        poll_us[i] = server_cost_us(primary, poll_step, context);
        snprintf(label, sizeof label, "%d shards", sizes[i]);
        report_figure(&bench->report, "topology", label, "server time for a cycle", cycle_us, "us");
        report_figure(&bench->report, "topology", label, "server time for a poll", poll_us[i], "us");
        redisFree(context);
        rl_client_free(ours.client);
        ts_deployment_stop(d);
    }
    double large_poll_us = poll_us[0] + (poll_us[1] - poll_us[0]) * (SHARDS - sizes[0]) / (sizes[1] - sizes[0]);
    double share = CLIENTS * polls_a_second * large_poll_us / 1e6;
    snprintf(label, sizeof label, "%d shards, %d clients", SHARDS, CLIENTS);
    report_figure(&bench->report, "topology", label, "calculated: server time for a poll", large_poll_us, "us");
    report_figure(&bench->report, "topology", label, "calculated: share of polls in a shard", share * 100, "%");
    report_figure(&bench->report, "topology", label, "calculated: capacity", SHARDS * (1 - share) * 1e6 / cycle_us,
                  "cycles a second");
}

void scenario_topology(struct bench *bench)
{
    ts_deployment *d = ts_sentinel_start(&(ts_deployment_options){0});
    compare_cycles(bench, d);
    ts_deployment_stop(d);
    d = ts_cluster_start(&(ts_deployment_options){0});
    compare_cycles(bench, d);
    measure_moves(bench, d);
    ts_deployment_stop(d);
    if (!bench->quick) {
        count_per_shard(bench, 3);
        count_per_shard(bench, 6);
        calculate_capacity(bench);
        measure_renewal(bench);
    }
}
