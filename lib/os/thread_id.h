/* SPDX-License-Identifier: MIT */
/* thread_id.h - the number by which a debugger shows the calling thread. For messages only: it may be reused. */
#ifndef RLI_THREAD_ID_H
#define RLI_THREAD_ID_H

#include <pthread.h>
#include <stdint.h>
#include <time.h>

static inline uint64_t rli_thread_id(void)
{
#ifdef __linux__
    clockid_t cpu_clock = 0; /* The kernel's ABI derives it from the thread's id, and unlike gettid it takes no system call. */

    (void)pthread_getcpuclockid(pthread_self(), &cpu_clock);
    return (uint32_t)~cpu_clock >> 3;
#else
    return (uintptr_t)pthread_self();
#endif
}

#endif
