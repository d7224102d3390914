/* SPDX-License-Identifier: MIT */
/* heap.c - the allocator wrappers that the linker puts in place of malloc, calloc, realloc and free. */
#include "heap.h"

#include <malloc.h>

#include <event2/event.h>

struct heap heap;

/* NOLINTBEGIN(bugprone-reserved-identifier): the linker chooses these names */
void *__real_malloc(size_t size);
void *__real_calloc(size_t count, size_t size);
void *__real_realloc(void *block, size_t size);
void __real_free(void *block);
void *__wrap_malloc(size_t size);
void *__wrap_calloc(size_t count, size_t size);
void *__wrap_realloc(void *block, size_t size);
void __wrap_free(void *block);

static bool allocation_fails(void)
{
    if (!heap.counting) {
        return false;
    }
    heap.allocations++;
    bool fails = heap.fail_at != 0 && (heap.keep_failing ? heap.allocations >= heap.fail_at : heap.allocations == heap.fail_at);
    heap.failures += fails;
    return fails;
}

static void *account(void *block, int64_t sign)
{
    if (heap.counting && block != NULL) {
        heap.blocks += sign;
        heap.bytes += sign * (int64_t)malloc_usable_size(block);
    }
    return block;
}

void *__wrap_malloc(size_t size)
{
    return allocation_fails() ? NULL : account(__real_malloc(size), 1);
}

void *__wrap_calloc(size_t count, size_t size)
{
    return allocation_fails() ? NULL : account(__real_calloc(count, size), 1);
}

void *__wrap_realloc(void *block, size_t size)
{
    return allocation_fails() ? NULL : account(__real_realloc(account(block, -1), size), 1);
}

void __wrap_free(void *block)
{
    __real_free(account(block, -1));
}
/* NOLINTEND(bugprone-reserved-identifier) */

void heap_watch_libevent(void)
{
    event_set_mem_functions(__wrap_malloc, __wrap_realloc, __wrap_free);
}
