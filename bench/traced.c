/* SPDX-License-Identifier: MIT */
/* traced.c - see traced.h. */
#include "traced.h"

#include "bench.h"
#include "calls.h"
#include "raw.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static void blocking_traced(const char *urls, bool no_wait, const char *kind, long cycles)
{
    rl_options options;
    rl_options_init(&options);
    if (!strcmp(kind, CALLS_BARE))
        bare_options(&options);
    options.fence = strcmp(kind, CALLS_FENCE) ? RL_FENCE_NONE : RL_FENCE_QUORUM;
    options.node_timeout_ms = 5000; /* Under valgrind on a busy machine, the first call outlasts the default. */
    struct our_cycle ours = {client_or_die(urls, &options), OUR_NAME, no_wait ? RL_NO_WAIT : 0};
    for (long i = 0; i < cycles; i++)
        our_cycle(&ours);
    rl_client_free(ours.client);
}

static rl_lock *acquire_for_owner(rl_client *client, const char *name)
{
    rl_request request;
    rl_lock *lock;
    rl_request_init(&request);
    request.name = name;
    request.name_len = strlen(name);
    request.ttl_ms = RL_DEFAULT_MAX_TTL_MS;
    request.wait_ms = RL_FOREVER;
    request.owner = RL_OWNER_THREAD;
    if (rl_acquire_with(client, &request, NULL, &lock) != RL_OK)
        die("an owner did not get its lock");
    return lock;
}

/* Each cycle also re-enters the outer lock. */
static void owner_traced(const char *urls, long cycles)
{
    rl_client *client = client_or_die(urls, NULL);
    rl_lock *outer = acquire_for_owner(client, "bench-outer");
    for (long i = 0; i < cycles; i++) {
        release_or_die(acquire_for_owner(client, OUR_NAME), 0);
        release_or_die(acquire_for_owner(client, "bench-outer"), 0);
    }
    release_or_die(outer, 0);
    rl_client_free(client);
}

static void raw_traced(struct nodes *nodes, bool wait, int outstanding, long cycles)
{
    struct samples latencies = {0};
    if (outstanding) {
        raw_loop *loop = raw_loop_new(nodes->at, nodes->count, outstanding, (int)(cycles / outstanding), &latencies);
        raw_loop_step(loop);
        raw_loop_free(loop);
    } else if (nodes->count == 1 && wait) {
        raw_blocking *blocking = raw_blocking_new(nodes->at, RAW_KEY);
        for (long i = 0; i < cycles; i++)
            raw_blocking_cycle(blocking);
        raw_blocking_free(blocking);
    } else {
        raw_majority *majority = raw_majority_new(nodes->at, nodes->count, RAW_KEY, wait);
        for (long i = 0; i < cycles; i++)
            raw_majority_cycle(majority);
        raw_majority_free(majority);
    }
    samples_free(&latencies);
}

static int count_urls(const char *urls)
{
    int count = 1;
    while ((urls = strchr(urls, ',')))
        count++, urls++;
    return count;
}

/* The number in a kind such as "loop256", or 0 if the kind has another stem. */
static int number_after(const char *kind, const char *stem)
{
    size_t length = strlen(stem);
    return strncmp(kind, stem, length) ? 0 : (int)strtol(kind + length, NULL, 10);
}

void traced_run(const char *kind_and_cycles, const char *urls)
{
    char text[32], *kind = text;
    const char *colon = strchr(kind_and_cycles, ':');
    long cycles = colon ? strtol(colon + 1, NULL, 10) : 0;
    if (cycles <= 0 || !urls || sscanf(kind_and_cycles, "%31[^:]", text) != 1)
        die("--traced needs KIND:CYCLES and --urls");
    bool raw = !strncmp(kind, CALLS_RAW, sizeof CALLS_RAW - 1);
    kind += raw ? sizeof CALLS_RAW - 1 : 0;
    bool wait = strcmp(kind, CALLS_NO_WAIT) != 0;
    int on_descriptor = number_after(kind, CALLS_DESCRIPTOR);
    int outstanding = on_descriptor ? on_descriptor : number_after(kind, CALLS_LOOP);
    if (raw) {
        struct nodes nodes;
        if (!nodes_open(&nodes, count_urls(urls), strncmp(urls, "unix", 4) ? OVER_TCP : OVER_UNIX, urls))
            die("--urls: cannot mix TCP and unix sockets");
        raw_traced(&nodes, wait, outstanding, cycles);
        nodes_close(&nodes);
#ifdef BENCH_EVENT
    } else if (outstanding) {
        loop_traced(on_descriptor != 0, urls, outstanding, (int)(cycles / outstanding));
#endif
    } else if (!strcmp(kind, CALLS_OWNER)) {
        owner_traced(urls, cycles);
    } else {
        blocking_traced(urls, !wait, kind, cycles);
    }
}
