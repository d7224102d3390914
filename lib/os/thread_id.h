/* SPDX-License-Identifier: MIT */
/* thread_id.h - the number by which a debugger shows the calling thread. For messages only: it may be reused. */
#ifndef RLI_THREAD_ID_H
#define RLI_THREAD_ID_H

#include <pthread.h>
#include <stdint.h>
#include <sys/syscall.h>
#include <unistd.h>

static inline uint64_t rli_thread_id(void)
{
#ifdef __linux__
    return (uint64_t)syscall(SYS_gettid);
#else
    return (uintptr_t)pthread_self();
#endif
}

#endif
