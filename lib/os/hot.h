/* SPDX-License-Identifier: MIT */
/* hot.h - tells the compiler the way of a lock that nobody else wants. Between two calls the kernel has had the processor, so each jump on that
 * way leads to code that must be fetched anew: it should be a few straight pieces (bench/README.md). A wrong mark costs time and nothing else. */
#ifndef RLI_HOT_H
#define RLI_HOT_H

#include <stddef.h>

/* One such piece: all that the function calls becomes part of it, but for functions with a mark of their own. A function with a large
 * buffer is a piece by itself, or its callers would keep that on the stack. */
#ifdef RLI_FLATTEN /* It adds a third to the code, so only the optimized shared library asks for it. */
#define RLI_HOT __attribute__((hot, flatten, noinline))
#else
#define RLI_HOT
#endif

/* Where that way is left: for a fault, to wait, or for another kind of call. On the declaration that callers see. */
#ifdef __OPTIMIZE_SIZE__ /* A function with one caller is smaller as part of it. */
#define RLI_COLD __attribute__((cold))
#else
#define RLI_COLD __attribute__((cold, noinline))
#endif

/* Among thousands of locks the next one is in no cache: it is asked for while there is other work to do. */
static inline void rli_prefetch(const void *object, size_t size)
{
    for (size_t at = 0; at < size; at += 64)
        __builtin_prefetch((const char *)object + at, 1);
}

#endif
