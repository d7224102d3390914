/* SPDX-License-Identifier: MIT */
/* test_guard.c - the fork guard tells a child from its parent, whatever the system makes of MADV_WIPEONFORK. */
#include "os/port.h"

#include "check.h"

#include <errno.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

static enum { THIS_SYSTEM, IGNORES_ADVICE, REFUSES_ADVICE, KNOWS_ADVICE } kernel;
static int system_calls;

int madvise(void *addr, size_t len, int advice)
{
    system_calls++;
    if (kernel == THIS_SYSTEM)
        return (int)syscall(SYS_madvise, addr, len, advice);
    if (kernel == IGNORES_ADVICE || (kernel == KNOWS_ADVICE && advice == MADV_WIPEONFORK))
        return 0;
    errno = EINVAL;
    return -1;
}

pid_t getpid(void)
{
    system_calls++;
    return (pid_t)syscall(SYS_getpid);
}

static void a_child_is_noticed(void **state)
{
    (void)state;
    for (kernel = THIS_SYSTEM; kernel <= REFUSES_ADVICE; kernel++) {
        struct rli_guard *guard = rli_guard_new();
        int status = -1;

        assert_non_null(guard);
        pid_t child = fork();
        if (child == 0)
            _exit(!rli_guard_forked(guard));
        ts_equal(waitpid(child, &status, 0), child);
        ts_check(status == 0, "the child passes for its parent on kernel %d", (int)kernel);
        assert_false(rli_guard_forked(guard));
        rli_guard_free(guard);
    }
}

static void a_kernel_that_wipes_is_not_asked_again(void **state)
{
    (void)state;
    kernel = KNOWS_ADVICE;
    struct rli_guard *guard = rli_guard_new();
    assert_non_null(guard);
    system_calls = 0;
    assert_false(rli_guard_forked(guard));
    ts_equal(system_calls, 0);
    rli_guard_free(guard);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_child_is_noticed),
                                       cmocka_unit_test(a_kernel_that_wipes_is_not_asked_again)};

    return cmocka_run_group_tests_name("guard", tests, NULL, NULL);
}
