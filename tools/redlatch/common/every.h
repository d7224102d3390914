/* SPDX-License-Identifier: MIT */
/* every.h - the times of `run --every`. A job runs once because the winner's hold outlasts the retries of the other hosts. */
#ifndef TOOL_EVERY_H
#define TOOL_EVERY_H

#include <stdint.h>

enum {
    EVERY_CHECK_MS = 3000,    /* A wait goes on for this long beside a key that may be the winner's. */
    EVERY_MIN_HOLD_MS = 10000 /* Even a late winner keeps the lock until the waiting hosts have seen it. */
};

static inline int64_t every_retry_ms(int64_t period_ms)
{
    return period_ms / 4 < 60000 ? period_ms / 4 : 60000;
}

/* The limit lets a nightly job be run by hand during the day. */
static inline int64_t every_default_hold_ms(int64_t period_ms)
{
    return period_ms / 2 < 3600000 ? period_ms / 2 : 3600000;
}

/* The hold counts from the tool's start, so that a late grant does not take the next period. */
static inline int64_t every_hold_end(int64_t hold_ms, int64_t started_at, int64_t granted_at)
{
    int64_t end = started_at + hold_ms;

    return end > granted_at + EVERY_MIN_HOLD_MS ? end : granted_at + EVERY_MIN_HOLD_MS;
}

#endif
