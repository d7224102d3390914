/* SPDX-License-Identifier: MIT */
/* counters.h - what a client counts (redlatch_stats.h): plain integers under its mutex, written where things happen, with the `now` that is
 * there. Nothing here reads a clock, allocates or calls the system. */
#ifndef RLI_COUNTERS_H
#define RLI_COUNTERS_H

#include "redlatch_stats.h"

#include "os/instant.h"

#include <stdbool.h>

/* One word for each: what labels and the log say. */
extern const char *const rli_result_names[RL_RESULTS], *const rli_reason_names[RL_REASONS];

/* The place of a call's status among the results. That of RL_BUSY depends on its cause, and comes from rli_acquire_refusal. */
enum rl_result rli_result_of(int status);

void rli_count_time(rl_time_histogram *times, rli_span took);
void rli_count_ratio(rl_ratio_histogram *ratios, rli_span part, rli_span whole);

/* An acquisition has ended. group: NULL if there are none. */
void rli_count_acquire(rl_stats_values *counts, rl_stats_group_values *group, enum rl_result result, rli_span took);

#endif
