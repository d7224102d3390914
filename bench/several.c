/* SPDX-License-Identifier: MIT */
/* several.c - eight locks taken at once and released, against eight cycles of single ones, and against one. */
#include "bench.h"

#include <stdio.h>

enum { NAMES = 8 };

struct set {
    rl_client *client;
    char text[NAMES][16];
    const char *names[NAMES];
};

static long all_at_once(void *arg)
{
    struct set *set = arg;
    rl_request request;
    rl_lock *lock;

    rl_request_init(&request);
    request.ttl_ms = 10000;
    int rc = rl_acquire_all(set->client, set->names, NULL, NAMES, &request, NULL, &lock);
    if (rc)
        die("rl_acquire_all: %s", rl_strstatus(rc));
    release_or_die(lock, 0);
    return 1;
}

/* As who takes them in order does: all are held before the first is released. */
static long one_by_one(void *arg)
{
    struct set *set = arg;
    rl_lock *locks[NAMES];

    for (int i = 0; i < NAMES; i++)
        locks[i] = acquire_or_die(set->client, set->names[i], 0);
    for (int i = NAMES; i-- > 0;)
        release_or_die(locks[i], 0);
    return 1;
}

static void on_servers(struct bench *bench, int count)
{
    struct nodes nodes;
    struct set set;
    if (!bench_open(bench, "several", &nodes, count, OVER_TCP))
        return;
    set.client = client_or_die(nodes.urls, NULL);
    for (int i = 0; i < NAMES; i++) {
        snprintf(set.text[i], sizeof set.text[i], "bench-set%d", i);
        set.names[i] = set.text[i];
    }
    struct our_cycle single = {set.client, "bench-one", 0};
    struct comparison comparison = {
        .scenario = "several",
        .count = 3,
        .variants = {{.name = "8 at once", .step = all_at_once, .arg = &set},
                     {.name = "8 one by one", .step = one_by_one, .arg = &set},
                     {.name = "one", .step = our_cycle, .arg = &single}},
    };
    snprintf(comparison.label, sizeof comparison.label, "N=%d, TCP", count);
    measure(&comparison, &bench->effort);
    report_comparison(&bench->report, &comparison);
    struct spread ratio = time_ratio(&comparison, 0, 1);
    report_ratio(&bench->report, &comparison, "8 at once / 8 one by one", ratio);
    report_ratio(&bench->report, &comparison, "8 at once / one", time_ratio(&comparison, 0, 2));
    report_goal(&bench->report, "P17", AT_MOST, 0.4, NO_GATE, ratio.median,
                count == 1 ? "8 locks at once on one server: ratio to 8 one by one"
                           : "8 locks at once on three servers: ratio to 8 one by one");
    comparison_free(&comparison);
    rl_client_free(set.client);
    nodes_close(&nodes);
}

void scenario_several(struct bench *bench)
{
    if (wanted(bench, 1))
        on_servers(bench, 1);
    if (wanted(bench, 3))
        on_servers(bench, 3);
}
