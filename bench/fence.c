/* SPDX-License-Identifier: MIT */
/* fence.c - locks that come with a fencing token: on one server against raw hiredis with the same scripts and against locks without;
 * on five against locks without, by the scripts they run, and at a round trip of 1 ms. Tokens from a designated server are
 * measured in both editions, against a raw client that sends INCR. */
#include "bench.h"
#include "calls.h"
#include "raw.h"
#include "relay.h"

#include "../tests/support/lite.h"

enum { COUNTED = 500, WARM_UP = 50 };

static rl_client *fenced_client(const char *urls, bool bare)
{
    rl_options options;
    rl_options_init(&options);
    if (bare)
        bare_options(&options);
    options.fence = RL_FENCE_QUORUM;
    return client_or_die(urls, &options);
}

static void one_server(struct bench *bench)
{
    struct nodes nodes;
    struct calls calls;
    if (!bench_open(bench, "fence", &nodes, 1, OVER_TCP))
        return;
    raw_blocking *raw = raw_blocking_new_fenced(&nodes.at[0]);
    struct our_cycle fenced = {fenced_client(nodes.urls, false), OUR_NAME, 0},
                     plain = {client_or_die(nodes.urls, NULL), "bench-nofe", 0};
    struct our_cycle bare = {fenced_client(nodes.urls, true), "bench-bare", 0};
    enum { FENCED, PLAIN, BARE, RAW };
    struct comparison comparison = {
        .scenario = "fence",
        .label = "N=1, TCP",
        .count = 4,
        .variants = {[FENCED] = {.name = "ours, fenced", .step = our_cycle, .arg = &fenced},
                     [PLAIN] = {.name = "ours, not fenced", .step = our_cycle, .arg = &plain},
                     [BARE] = {.name = "ours, fenced, bare", .step = our_cycle, .arg = &bare},
                     [RAW] = {.name = "raw, the same scripts", .step = raw_blocking_cycle, .arg = raw}},
    };
    if (!bench->headline && count_calls(&nodes, CALLS_FENCE, &calls))
        comparison.variants[FENCED].calls = calls.calls;
    measure(&comparison, &bench->effort);
    report_comparison(&bench->report, &comparison);
    struct spread cost = time_ratio(&comparison, FENCED, PLAIN), ratio = time_ratio(&comparison, BARE, RAW);
    report_ratio(&bench->report, &comparison, "ours, fenced / ours, not fenced", cost);
    report_ratio(&bench->report, &comparison, "ours, fenced, bare / raw, the same scripts", ratio);
    report_goal(&bench->report, "P3", AT_MOST, 1.20, NO_GATE, cost.median, "fenced cycle on one server: ratio to no fence");
    report_caption(&bench->report, "1 server, fencing: cycle time / without fencing");
    report_goal(&bench->report, "P3", AT_MOST, 1.03, NO_GATE, ratio.median,
                "with bare options: ratio to raw hiredis, same scripts");
    report_caption(&bench->report, "1 server, fencing, bare options: cycle time / raw with the same scripts");
    rl_client_free(bare.client);
    comparison_free(&comparison);
    raw_blocking_free(raw);
    rl_client_free(fenced.client);
    rl_client_free(plain.client);
    nodes_close(&nodes);
}

static void five_near(struct bench *bench)
{
    struct nodes nodes;
    if (!bench_open(bench, "fence", &nodes, 5, OVER_TCP))
        return;
    struct our_cycle fenced = {fenced_client(nodes.urls, false), OUR_NAME, 0},
                     plain = {client_or_die(nodes.urls, NULL), "bench-nofe", 0};
    raw_majority *raw = raw_majority_new(nodes.at, 5, RAW_KEY, true);
    enum { FENCED, PLAIN, RAW };
    struct comparison comparison = {
        .scenario = "fence",
        .label = "N=5, TCP",
        .count = 3,
        .variants = {[FENCED] = {.name = "ours, fenced", .step = our_cycle, .arg = &fenced},
                     [PLAIN] = {.name = "ours, not fenced", .step = our_cycle, .arg = &plain},
                     [RAW] = {.name = "raw, not fenced", .step = raw_majority_cycle, .arg = raw}},
    };
    measure(&comparison, &bench->effort);
    report_comparison(&bench->report, &comparison);
    struct spread cost = time_ratio(&comparison, FENCED, PLAIN), ratio = time_ratio(&comparison, FENCED, RAW);
    report_ratio(&bench->report, &comparison, "ours, fenced / ours, not fenced", cost);
    report_ratio(&bench->report, &comparison, "ours, fenced / raw, not fenced", ratio);
    report_goal(&bench->report, "P3", AT_MOST, 1.35, NO_GATE, cost.median, "fenced cycle on five servers: ratio to no fence");
    report_caption(&bench->report, "5 servers, fencing: cycle time / without fencing");
    report_summary(&bench->report, ratio.median, "5 servers, fencing: cycle time / raw without fencing");
    raw_majority_free(raw);
    comparison_free(&comparison);
    rl_client_free(fenced.client);
    rl_client_free(plain.client);
    nodes_close(&nodes);
}

#define OWN_PREFIX "rl:bench-%d:" /* with the number of servers: clients that share a prefix must have the same ones */

/* It has a prefix of its own, so that it records no designated server for an application on the servers of --urls. */
static rl_client *designating_client(struct nodes *nodes)
{
    char prefix[32];
    rl_options options;
    rl_options_init(&options);
    snprintf(prefix, sizeof prefix, OWN_PREFIX, nodes->count);
    nodes_end_grace(nodes, prefix);
    options.prefix = prefix;
    options.fence = RL_FENCE_NODE;
    return client_or_die(nodes->urls, &options);
}

static struct variant raw_with_incr(const struct nodes *nodes, const char *counter_key)
{
    static const char name[] = "raw with INCR";
    if (nodes->count == 1) {
        raw_blocking *blocking = raw_blocking_new(nodes->at, RAW_KEY);
        raw_blocking_increment(blocking, counter_key);
        return (struct variant){.name = name, .step = raw_blocking_cycle, .arg = blocking};
    }
    raw_majority *majority = raw_majority_new(nodes->at, nodes->count, RAW_KEY, true);
    raw_majority_increment(majority, counter_key);
    return (struct variant){.name = name, .step = raw_majority_cycle, .arg = majority};
}

static void designated_server(struct bench *bench, int count)
{
    static const char counter_key[] = "rl:bench-incr";
    const char *servers = count == 1 ? "server" : "servers";
    struct report *report = &bench->report;
    struct nodes nodes;
    if (!bench_open(bench, "fence", &nodes, count, OVER_TCP))
        return;
    struct our_cycle ours = {designating_client(&nodes), "it", 0}; /* its key is as long as RAW_KEY */
    struct rl_lite_client *lite = ts_lite_client(nodes.urls, (struct ts_lite_options){.fence = RL_FENCE_NODE});
    enum { RAW, OURS, LITE };
    struct comparison comparison = {
        .scenario = "fence",
        .count = lite ? 3 : 2,
        .variants = {[RAW] = raw_with_incr(&nodes, counter_key),
                     [OURS] = {.name = "ours, fence node", .step = our_cycle, .arg = &ours},
                     [LITE] = {.name = "lite, fence node", .step = lite_cycle, .arg = lite}},
    };
    snprintf(comparison.label, sizeof comparison.label, "designated, N=%d, TCP", count);
    measure(&comparison, &bench->effort);
    report_comparison(report, &comparison);
    struct spread ratio = time_ratio(&comparison, OURS, RAW);
    report_ratio(report, &comparison, "ours, fence node / raw with INCR", ratio);
    report_goal(report, "P3", AT_MOST, 1.30, NO_GATE, ratio.median, "designated counter, N=%d: ratio to raw with INCR", count);
    report_caption(report, "%d %s, designated counter: cycle time / raw with INCR", count, servers);
    if (lite) {
        ratio = time_ratio(&comparison, LITE, RAW);
        report_ratio(report, &comparison, "lite, fence node / raw with INCR", ratio);
        report_summary(report, ratio.median, "lite, %d %s, designated counter: cycle time / raw with INCR", count, servers);
    } else { /* It refuses some URLs. */
        report_skip(report, "fence, lite", rl_lite_last_error());
    }
    raw_variant_free(&comparison.variants[RAW]);
    freeReplyObject(redisCommand(nodes.control[0], "DEL %s", counter_key));
    comparison_free(&comparison);
    rl_lite_client_free(lite);
    rl_client_free(ours.client);
    for (int i = 0; i < count; i++) /* Under the default prefix, the record would look like a held lock. */
        freeReplyObject(redisCommand(nodes.control[i], "DEL " OWN_PREFIX "redlatch-designated:fence", count));
    nodes_close(&nodes);
}

/* A release is a script or the server's own compare-and-delete. */
static int64_t count_grants_and_releases(struct nodes *nodes)
{
    return nodes_calls(nodes, "evalsha") + nodes_calls(nodes, "eval") + nodes_calls(nodes, "delex") + nodes_calls(nodes, "delifeq");
}

/* Script calls a cycle and server, less the release. */
static void count_scripts(struct bench *bench, struct nodes *nodes)
{
    struct our_cycle fenced = {fenced_client(nodes->urls, false), "bench-cnt1", 0};
    for (int i = 0; i < WARM_UP; i++)
        our_cycle(&fenced);
    sleep_ns(50000000); /* stragglers */
    int64_t before = count_grants_and_releases(nodes);
    for (int i = 0; i < COUNTED; i++)
        our_cycle(&fenced);
    sleep_ns(50000000);
    double calls = (double)(count_grants_and_releases(nodes) - before) / COUNTED / nodes->count - 1;
    rl_client_free(fenced.client);
    report_figure(&bench->report, "fence", "N=5, the servers agree", "scripts to take a lock, a server", calls, "");
    report_goal(&bench->report, "P3", AT_MOST, 1, 1.01, calls, "quorum fence on five: scripts a server to take a lock");
    report_caption(&bench->report, "5 servers, fencing: scripts per acquire and server");
}

static void five_servers(struct bench *bench)
{
    struct nodes nodes;
    struct relay relay;
    unpin(); /* servers and relay: they are other machines */
    if (!bench_open(bench, "fence", &nodes, 5, OVER_TCP))
        return;
    relay_start(&relay, nodes.at, 5, 1000);
    pin_to_core(bench->core);
    raw_majority *raw = raw_majority_new(relay.at, 5, RAW_KEY, true);
    struct our_cycle fenced = {fenced_client(relay.urls, false), OUR_NAME, 0},
                     plain = {client_or_die(relay.urls, NULL), "bench-nofe", 0};
    struct comparison comparison = {
        .scenario = "fence",
        .label = "N=5, 1 ms away, TCP",
        .count = 3,
        .variants = {{.name = "raw, not fenced", .step = raw_majority_cycle, .arg = raw},
                     {.name = "ours, fenced", .step = our_cycle, .arg = &fenced},
                     {.name = "ours, not fenced", .step = our_cycle, .arg = &plain}},
    };
    measure(&comparison, &bench->effort);
    report_comparison(&bench->report, &comparison);
    struct spread ratio = time_ratio(&comparison, 1, 2);
    report_ratio(&bench->report, &comparison, "ours, fenced / ours, not fenced", ratio);
    report_goal(&bench->report, "P3", AT_MOST, 1.04, NO_GATE, ratio.median, "1 ms away: quorum fence on five, ratio to no fence");
    report_caption(&bench->report, "5 servers, fencing, 1 ms away: cycle time / without fencing");
    comparison_free(&comparison);
    count_scripts(bench, &nodes);
    raw_majority_free(raw);
    rl_client_free(fenced.client);
    rl_client_free(plain.client);
    relay_stop(&relay);
    nodes_close(&nodes);
}

void scenario_fence(struct bench *bench)
{
    if (wanted(bench, 1)) {
        one_server(bench);
        designated_server(bench, 1);
    }
    if (wanted(bench, 5)) {
        five_near(bench);
        designated_server(bench, 5);
    }
    if (wanted(bench, 5) && !bench->headline)
        five_servers(bench);
}
