/* SPDX-License-Identifier: MIT */
/* loop.c - many acquire + release cycles outstanding on one libevent loop, against an epoll client written by hand; and one
 * outstanding against the blocking client. Also the descriptor of rl_async_open under poll(2), against libevent. */
#include "bench.h"
#include "calls.h"
#include "raw.h"

#include <redlatch_event.h>

#include <event2/event.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>

struct ours;
struct slot {
    struct ours *ours;
    char name[24];
    int64_t began;
};
struct ours {
    struct event_base *base; /* NULL: the client is polled through its descriptor */
    rl_async *async;
    struct slot *slots;
    int outstanding;
    long started, done, cycles;
    struct samples latencies;
};

static void begin(struct slot *slot);

static void on_released(int status, const rl_report *report, void *user_data)
{
    struct slot *slot = user_data;
    struct ours *ours = slot->ours;
    (void)report;
    if (status)
        die("release: %s", rl_strstatus(status));
    samples_add(&ours->latencies, now_ns() - slot->began);
    if (++ours->done == ours->cycles && ours->base)
        event_base_loopbreak(ours->base);
    else if (ours->started < ours->cycles)
        begin(slot);
}

static void on_acquired(int status, rl_lock *lock, const rl_report *report, void *user_data)
{
    (void)report;
    if (status)
        die("acquire: %s", rl_strstatus(status));
    if (rl_async_release(lock, on_released, user_data))
        die("rl_async_release");
}

static void begin(struct slot *slot)
{
    rl_request request;
    rl_request_init(&request);
    request.name = slot->name;
    request.name_len = strlen(slot->name);
    request.ttl_ms = 10000;
    slot->ours->started++;
    slot->began = now_ns();
    if (rl_async_acquire(slot->ours->async, &request, on_acquired, slot, NULL))
        die("rl_async_acquire");
}

static void poll_until_done(const struct ours *ours)
{
    struct pollfd ready = {.fd = rl_async_fd(ours->async), .events = POLLIN};
    while (ours->done < ours->cycles)
        if (poll(&ready, 1, -1) > 0 && rl_async_process(ours->async))
            die("rl_async_process");
}

static long our_step(void *arg)
{
    struct ours *ours = arg;
    ours->started = ours->done = 0;
    for (int i = 0; i < ours->outstanding; i++)
        begin(&ours->slots[i]);
    if (ours->base)
        event_base_dispatch(ours->base);
    else
        poll_until_done(ours);
    return ours->cycles;
}

static void ours_open(struct ours *ours, bool descriptor, const char *urls, const rl_options *wanted, int outstanding, int rounds)
{
    static int clients;
    char letter = (char)('a' + clients++ % 16); /* a slow server may still have the keys of the client before */
    rl_options options;
    rl_options_init(&options);
    if (wanted)
        options = *wanted;
    options.node_timeout_ms = 10000; /* with thousands outstanding on a busy machine */
    *ours = (struct ours){
        .base = descriptor ? NULL : event_base_new(), .outstanding = outstanding, .cycles = (long)outstanding * rounds};
    ours->slots = zalloc((size_t)outstanding * sizeof *ours->slots);
    if (descriptor ? rl_async_open(urls, &options, &ours->async, NULL)
                   : rl_async_new(ours->base, -1, urls, &options, &ours->async, NULL))
        die("no async client");
    for (int i = 0; i < outstanding; i++) {
        ours->slots[i].ours = ours;
        snprintf(ours->slots[i].name, sizeof ours->slots[i].name, "loop-%c%05d", letter, i);
    }
}

static void ours_init(struct ours *ours, const char *urls, const rl_options *wanted, int outstanding, int rounds)
{
    ours_open(ours, false, urls, wanted, outstanding, rounds);
}

static void ours_free(struct ours *ours)
{
    rl_async_free(ours->async);
    if (ours->base)
        event_base_free(ours->base);
    free(ours->slots);
}

void loop_traced(bool descriptor, const char *urls, int outstanding, int rounds)
{
    struct ours ours;
    ours_open(&ours, descriptor, urls, NULL, outstanding, rounds);
    our_step(&ours);
    ours_free(&ours);
    samples_free(&ours.latencies);
}

enum { RAW, OURS, BARE };

/* `native` and `extra` are the places of those variants, or 0. The extra one is the blocking client, or ours with fencing. */
static void judge(struct bench *bench, const struct comparison *comparison, int count, int outstanding, int native, int extra)
{
    struct report *report = &bench->report;
    struct spread rate = rate_ratio(comparison, OURS, RAW), bare = rate_ratio(comparison, BARE, RAW);
    report_rate_ratio(report, comparison, "throughput, ours / raw", rate);
    report_rate_ratio(report, comparison, "throughput, ours, bare / raw", bare);
    if (native) {
        struct spread by_native = rate_ratio(comparison, OURS, native);
        report_rate_ratio(report, comparison, "throughput, raw, native release / raw", rate_ratio(comparison, native, RAW));
        report_rate_ratio(report, comparison, "throughput, ours / raw, native release", by_native);
        if (outstanding == 256 && count == 1) {
            report_goal(report, "P6", AT_LEAST, 0.85, NO_GATE, by_native.median,
                        "256 outstanding: throughput, by raw with the native release");
            report_caption(report, "1 server, 256 concurrent: throughput / raw with the native release");
        }
    }
    if (outstanding == 256 || outstanding == 1024) {
        report_goal(report, "P6", AT_LEAST, count == 1 ? 1.3 : 1.2, NO_GATE, rate.median,
                    "%d outstanding, %d server%s: throughput, by epoll by hand", outstanding, count, count == 1 ? "" : "s");
        report_caption(report, "%d server%s, %d concurrent: throughput / raw", count, count == 1 ? "" : "s", outstanding);
        report_goal(report, "P6", AT_LEAST, count == 1 ? 1.3 : 1.2, NO_GATE, bare.median, "the same with bare options");
        report_caption(report, "%d server%s, %d concurrent, bare options: throughput / raw", count, count == 1 ? "" : "s",
                       outstanding);
    }
    if (extra && outstanding > 1) {
        struct spread fenced = rate_ratio(comparison, extra, RAW);
        report_rate_ratio(report, comparison, "throughput, ours, fenced / raw", fenced);
        report_goal(report, "P3", AT_LEAST, native ? 0.69 : 0.72, NO_GATE, fenced.median,
                    "256 outstanding: fenced, by raw without a fence, no worse than 0.4");
        report_caption(report, "%d server%s, %d concurrent, fencing: throughput / raw without fencing", count,
                       count == 1 ? "" : "s", outstanding);
    } else if (extra) {
        struct spread blocking = time_ratio(comparison, OURS, extra);
        report_ratio(report, comparison, "time, ours / ours, blocking", blocking);
        report_goal(report, "P6", AT_MOST, 1.08, NO_GATE, blocking.median,
                    "1 outstanding, %d server%s: time, by the blocking cycle", count, count == 1 ? "" : "s");
        report_caption(report, "%d server%s, async API: cycle time / blocking API", count, count == 1 ? "" : "s");
    }
}

/* Returns the variant's place. */
static int add_variant(struct comparison *comparison, const char *name, long (*step)(void *), void *arg, struct samples *latencies)
{
    comparison->variants[comparison->count] = (struct variant){.name = name, .step = step, .arg = arg, .latencies = latencies};
    return comparison->count++;
}

static void loop_case(struct bench *bench, struct nodes *nodes, int outstanding)
{
    /* Some rounds, so that begin and end of a step do not count; but one outstanding is compared with single cycles. */
    int rounds = outstanding == 1 ? 1 : 4, native_at = 0, extra_at = 0;
    /* A slice is one step at least, and one of thousands on five servers takes half a second. */
    struct effort effort = {bench->effort.repetitions,
                            outstanding * nodes->count > 4096 ? (bench->effort.slices + 4) / 5 : bench->effort.slices};
    const char *command = raw_native_command(nodes->at);
    char kind[24];
    struct calls calls;
    struct ours ours, bare, fenced;
    rl_options options;
    struct samples raw_latencies = {0}, native_latencies = {0};
    struct our_cycle blocking = {client_or_die(nodes->urls, NULL), "loop-block", 0};
    raw_loop *raw = raw_loop_new(nodes->at, nodes->count, outstanding, rounds, &raw_latencies);
    raw_loop *native = raw_loop_new(nodes->at, nodes->count, outstanding, rounds, &native_latencies);
    struct comparison comparison = {.scenario = "loop"};
    raw_loop_native(native, command);
    ours_init(&ours, nodes->urls, NULL, outstanding, rounds);
    bare_options(&options);
    ours_init(&bare, nodes->urls, &options, outstanding, rounds);
    rl_options_init(&options);
    options.fence = RL_FENCE_QUORUM;
    ours_init(&fenced, nodes->urls, &options, outstanding, rounds);
    add_variant(&comparison, "raw epoll", raw_loop_step, raw, &raw_latencies);
    add_variant(&comparison, "ours", our_step, &ours, &ours.latencies);
    add_variant(&comparison, "ours, bare", our_step, &bare, &bare.latencies);
    if (command)
        native_at = add_variant(&comparison, "raw, native release", raw_loop_step, native, &native_latencies);
    if (outstanding == 1)
        extra_at = add_variant(&comparison, "ours, blocking", our_cycle, &blocking, NULL);
    else if (outstanding == 256 && nodes->count == 1)
        extra_at = add_variant(&comparison, "ours, fenced", our_step, &fenced, &fenced.latencies);
    snprintf(comparison.label, sizeof comparison.label, "K=%d, N=%d, TCP", outstanding, nodes->count);
    for (int i = RAW; i <= OURS && outstanding <= 1024 && !bench->headline; i++) {
        snprintf(kind, sizeof kind, "%s" CALLS_LOOP "%d", i ? "" : CALLS_RAW, outstanding);
        if (count_calls(nodes, kind, &calls))
            comparison.variants[i].calls = calls.calls;
    }
    measure(&comparison, &effort);
    report_comparison(&bench->report, &comparison);
    judge(bench, &comparison, nodes->count, outstanding, native_at, extra_at);
    comparison_free(&comparison);
    raw_loop_free(raw);
    raw_loop_free(native);
    ours_free(&ours);
    ours_free(&bare);
    ours_free(&fenced);
    rl_client_free(blocking.client);
}

/* The throughput with these options, by that without. */
static double throughput_with(struct bench *bench, struct nodes *nodes, const char *name, const rl_options *options,
                              const rl_options *baseline, int outstanding)
{
    struct ours with, without;
    ours_init(&with, nodes->urls, options, outstanding, 4);
    ours_init(&without, nodes->urls, baseline, outstanding, 4);
    struct comparison comparison = {
        .scenario = "loop",
        .count = 2,
        .variants = {{.name = name, .step = our_step, .arg = &with, .latencies = &with.latencies},
                     {.name = "without", .step = our_step, .arg = &without, .latencies = &without.latencies}}};
    snprintf(comparison.label, sizeof comparison.label, "K=%d, N=1, %s", outstanding, name);
    measure(&comparison, &bench->effort);
    report_comparison(&bench->report, &comparison);
    struct spread rate = rate_ratio(&comparison, 0, 1);
    report_rate_ratio(&bench->report, &comparison, "throughput, with / without", rate);
    comparison_free(&comparison);
    ours_free(&with);
    ours_free(&without);
    return rate.median;
}

static void features(struct bench *bench, struct nodes *nodes)
{
    rl_options options, bare;
    bare_options(&bare);
    options = bare;
    options.trust = RL_TRUST_AUTO;
    report_goal(&bench->report, "P16", AT_LEAST, 1, NO_GATE, throughput_with(bench, nodes, "trust auto", &options, &bare, 128),
                "128 outstanding: throughput with trust auto, by that without");
    report_caption(&bench->report, "1 server, 128 concurrent, restart detection: throughput / bare options");
}

/* A cycle on one server wakes the loop at least twice, once for each reply. */
void count_calls_of_descriptor(struct report *report, struct nodes *nodes)
{
    struct calls libevent, descriptor;
    if (!count_calls(nodes, CALLS_LOOP "1", &libevent) || !count_calls(nodes, CALLS_DESCRIPTOR "1", &descriptor))
        return;
    report_figure(report, "counts", "N=1, libevent", "system calls", libevent.calls, "a cycle");
    report_figure(report, "counts", "N=1, descriptor", "system calls", descriptor.calls, "a cycle");
    double more = (descriptor.calls - libevent.calls) / 2;
    report_goal(report, "P6", AT_MOST, 1, 1, (double)(long)(more * 100 + 0.5) / 100, /* a timer may expire during a run */
                "descriptor: more system calls a wake-up than on libevent");
    report_caption(report, "rl_async_fd: extra system calls per wake-up, compared with libevent");
}

/* With one round, each cycle is started from outside a callback, which costs the descriptor a wake-up of its own. */
static void descriptor_case(struct bench *bench, struct nodes *nodes, int outstanding, int rounds)
{
    struct ours descriptor, libevent;
    ours_open(&descriptor, true, nodes->urls, NULL, outstanding, rounds);
    ours_open(&libevent, false, nodes->urls, NULL, outstanding, rounds);
    struct comparison comparison = {
        .scenario = "loop",
        .count = 2,
        .variants = {{.name = "descriptor", .step = our_step, .arg = &descriptor, .latencies = &descriptor.latencies},
                     {.name = "libevent", .step = our_step, .arg = &libevent, .latencies = &libevent.latencies}}};
    const struct variant *of = comparison.variants;
    snprintf(comparison.label, sizeof comparison.label, "K=%d, N=1, descriptor%s", outstanding,
             rounds == 1 ? ", from outside" : "");
    measure(&comparison, &bench->effort);
    report_comparison(&bench->report, &comparison);
    double cpu = (double)of[0].cpu_ns / (double)of[0].cycles / ((double)of[1].cpu_ns / (double)of[1].cycles);
    report_goal(&bench->report, "P6", AT_MOST, 1.10, NO_GATE, cpu, "%s: CPU time, by libevent's", comparison.label);
    report_caption(&bench->report, "1 server, %d concurrent, rl_async_fd%s: CPU time / libevent", outstanding,
                   rounds == 1 ? ", outside callbacks" : "");
    comparison_free(&comparison);
    ours_free(&descriptor);
    ours_free(&libevent);
}

void scenario_loop(struct bench *bench)
{
    static const int outstanding[] = {1, 16, 64, 256, 1024, 4096};
    for (int count = 1; count <= 5; count += 4) {
        struct nodes nodes;
        if (!wanted(bench, count) || !bench_open(bench, "loop", &nodes, count, OVER_TCP))
            continue;
        for (size_t i = 0; i < sizeof outstanding / sizeof outstanding[0]; i++) {
            bool few = outstanding[i] == 1 || outstanding[i] == 256 || (outstanding[i] == 1024 && count == 1);
            if (bench->headline ? outstanding[i] == 256 : few || !bench->quick)
                loop_case(bench, &nodes, outstanding[i]);
        }
        if (count == 1 && !bench->headline) {
            features(bench, &nodes);
            descriptor_case(bench, &nodes, 1, 64);
            descriptor_case(bench, &nodes, 64, 8);
            descriptor_case(bench, &nodes, 1, 1);
        }
        nodes_close(&nodes);
    }
}
