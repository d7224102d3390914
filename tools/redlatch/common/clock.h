/* SPDX-License-Identifier: MIT */
/* clock.h - the time, in milliseconds. */
#ifndef TOOL_CLOCK_H
#define TOOL_CLOCK_H

#include <stdint.h>
#include <time.h>

/* CLOCK_BOOTTIME in milliseconds. */
int64_t now_ms(void);
struct timespec timespec_of_ms(int64_t ms); /* saturates where time_t has 32 bits */

#endif
