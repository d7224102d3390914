/* SPDX-License-Identifier: MIT */
/* trust.c - what it costs a lock that nobody else wants if its servers may forget: the canary and the clock are read behind each SET, in the same
 * write. */
#include "bench.h"
#include "calls.h"

enum { DEFAULTS, ON, OFF, VARIANTS };

static void judge(struct report *report, const struct comparison *comparison, int count)
{
    struct spread ratio = time_ratio(comparison, ON, OFF), defaults = time_ratio(comparison, DEFAULTS, OFF);
    report_ratio(report, comparison, "auto / all", ratio);
    report_ratio(report, comparison, "auto and queue / neither", defaults);
    report_goal(report, "P16", AT_MOST, count == 1 ? 1.015 : 1.02, NO_GATE, ratio.median, "N=%d: trust auto / all", count);
    report_goal(report, "P16", AT_MOST, 1.04, NO_GATE, defaults.median, "N=%d: the defaults, trust and queue / neither", count);
}

/* A round trip more would be two calls more. */
void count_calls_of_trust(struct report *report, struct nodes *nodes)
{
    struct calls on, off;
    if (count_calls(nodes, CALLS_BLOCKING, &on) && count_calls(nodes, CALLS_BARE, &off))
        report_goal(report, "P16", AT_MOST, 0, 0.5, (double)(long)((on.calls - off.calls) * 10 + 0.5) / 10,
                    "N=1: system calls that trust adds to a cycle");
    else
        report_skip(report, "system calls", "strace is not installed or not permitted");
}

static void trust_case(struct bench *bench, int count)
{
    struct our_cycle ours[] = {[ON] = {.name = "bench-on"}, [OFF] = {.name = "bench-of"}, [DEFAULTS] = {.name = "bench-df"}};
    struct nodes nodes;
    rl_options options;
    if (!bench_open(bench, "trust", &nodes, count, OVER_TCP))
        return;
    for (int i = DEFAULTS; i <= OFF; i++) {
        bare_options(&options);
        options.trust = i == OFF ? RL_TRUST_ALL : RL_TRUST_AUTO;
        options.queue = i == DEFAULTS ? RL_QUEUE_ON : RL_QUEUE_OFF;
        ours[i].client = client_or_die(nodes.urls, &options);
    }
    struct comparison comparison = {.scenario = "trust",
                                    .count = VARIANTS,
                                    .variants = {[ON] = {.name = "trust auto", .step = our_cycle, .arg = &ours[ON]},
                                                 [OFF] = {.name = "trust all", .step = our_cycle, .arg = &ours[OFF]},
                                                 [DEFAULTS] = {.name = "defaults", .step = our_cycle, .arg = &ours[DEFAULTS]}}};
    snprintf(comparison.label, sizeof comparison.label, "N=%d", count);
    measure(&comparison, &bench->effort);
    report_comparison(&bench->report, &comparison);
    judge(&bench->report, &comparison, count);
    if (count == 1)
        count_calls_of_trust(&bench->report, &nodes);
    comparison_free(&comparison);
    for (int i = DEFAULTS; i <= OFF; i++)
        rl_client_free(ours[i].client);
    nodes_close(&nodes);
}

void scenario_trust(struct bench *bench)
{
    for (int count = 1; count <= 5; count += 4)
        if (wanted(bench, count))
            trust_case(bench, count);
}
