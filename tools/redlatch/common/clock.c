/* SPDX-License-Identifier: MIT */
/* clock.c - reads a clock that goes on while the machine is suspended, as leases do. */
#include "clock.h"

int64_t now_ms(void)
{
    struct timespec now;
    clock_gettime(CLOCK_BOOTTIME, &now);
    return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

struct timespec timespec_of_ms(int64_t ms)
{
    int64_t seconds = sizeof(time_t) < sizeof ms && ms / 1000 > INT32_MAX ? INT32_MAX : ms / 1000;
    return (struct timespec){.tv_sec = (time_t)seconds, .tv_nsec = (long)(ms % 1000) * 1000000};
}
