/* SPDX-License-Identifier: MIT */
/* heap.h - counts allocations and makes them fail.
 *
 * Link with --wrap for malloc, calloc, realloc and free. That covers the program and the static libraries in it. */
#ifndef TS_HEAP_H
#define TS_HEAP_H

#include <stdbool.h>
#include <stdint.h>

/* Not thread-safe: set `counting` only while one thread allocates. */
extern struct heap {
    bool counting;         /* while false, nothing is counted and nothing fails */
    int allocations;       /* calls so far */
    int fail_at;           /* the call that fails; 0 = none */
    bool keep_failing;     /* all later calls fail too */
    int failures;          /* calls that failed */
    int64_t blocks, bytes; /* allocated and not yet freed */
} heap;

/* Includes the allocations of libevent, which is a shared library. */
void heap_watch_libevent(void);

#endif
