/* SPDX-License-Identifier: MIT */
/* counters.c - see counters.h. */
#include "env/counters.h"

#define US INT64_C(1000)
#define SEC (1000 * RLI_MS)

static const int64_t bounds[RL_TIME_BUCKETS - 1] = {
    100 * US,    250 * US,    500 * US,     1 * RLI_MS,   5 * RLI_MS / 2, 5 * RLI_MS, 10 * RLI_MS,
    25 * RLI_MS, 50 * RLI_MS, 100 * RLI_MS, 250 * RLI_MS, 500 * RLI_MS,   1 * SEC,    5 * SEC / 2,
    5 * SEC,     10 * SEC,    30 * SEC,     60 * SEC,     300 * SEC,      3600 * SEC,
};

const char *const rli_result_names[RL_RESULTS] = {
    [RL_RESULT_OK] = "ok",
    [RL_RESULT_BUSY] = "busy",
    [RL_RESULT_TIMEOUT] = "timeout",
    [RL_RESULT_CANCELED] = "canceled",
    [RL_RESULT_NO_QUORUM] = "no_quorum",
    [RL_RESULT_TOO_SLOW] = "too_slow",
    [RL_RESULT_AUTH] = "auth",
    [RL_RESULT_NO_MEMORY] = "no_memory",
    [RL_RESULT_UNSUPPORTED] = "unsupported",
    [RL_RESULT_LOST] = "lost",
    [RL_RESULT_DEADLOCK] = "deadlock",
    [RL_RESULT_GRACE_PERIOD] = "grace_period",
    [RL_RESULT_SPLIT_VOTE] = "split_vote",
};
const char *const rli_reason_names[RL_REASONS] = {
    [RL_LOST_EXPIRED] = "expired",   [RL_LOST_TAKEN_OVER] = "taken_over",   [RL_LOST_QUORUM_GONE] = "quorum_gone",
    [RL_LOST_HOLD_CAP] = "hold_cap", [RL_LOST_NOT_TOUCHED] = "not_touched",
};

int64_t rl_time_bound_ns(size_t bucket)
{
    return bucket < RL_TIME_BUCKETS - 1 ? bounds[bucket] : -1;
}

void rli_count_time(rl_time_histogram *times, rli_span took)
{
    size_t bucket = 0; /* most times are in one of the first */

    took = rli_max(took, 0);
    while (bucket < RL_TIME_BUCKETS - 1 && took > bounds[bucket])
        bucket++;
    times->count[bucket]++;
    times->sum_ns += (uint64_t)took;
}

void rli_count_ratio(rl_ratio_histogram *ratios, rli_span part, rli_span whole)
{
    uint64_t ppm = (uint64_t)rli_min(rli_max(part, 0) / rli_max(whole / 1000000, 1), 1000000);

    ratios->count[ppm ? (ppm - 1) / 100000 : 0]++;
    ratios->sum_ppm += ppm;
}

enum rl_result rli_result_of(int status)
{
    switch (status) {
    case RL_OK:
        return RL_RESULT_OK;
    case RL_LOST:
        return RL_RESULT_LOST;
    case RL_CANCELED:
        return RL_RESULT_CANCELED;
    case RL_E_NO_QUORUM:
        return RL_RESULT_NO_QUORUM;
    case RL_E_TOO_SLOW:
        return RL_RESULT_TOO_SLOW;
    case RL_E_AUTH:
        return RL_RESULT_AUTH;
    case RL_E_NO_MEMORY:
        return RL_RESULT_NO_MEMORY;
    case RL_E_DEADLOCK:
        return RL_RESULT_DEADLOCK;
    default:
        return RL_RESULT_UNSUPPORTED;
    }
}

void rli_count_acquire(rl_stats_values *counts, rl_stats_group_values *group, enum rl_result result, rli_span took)
{
    bool acquired = result == RL_RESULT_OK;

    counts->acquires[result]++;
    rli_count_time(acquired ? &counts->acquired : &counts->not_acquired, took);
    if (!group)
        return;
    group->acquires[result]++;
    rli_count_time(acquired ? &group->acquired : &group->not_acquired, took);
}
