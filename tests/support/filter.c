/* SPDX-License-Identifier: MIT */
/* filter.c - RL_TEST_CASE, a name or a pattern with * and ?, selects the cases of any cmocka program. A pattern that selects none
 * fails the program. The linker routes cmocka's entry point through here (--wrap), so that no program can overlook the variable.
 */
#include "check.h"

#include <fnmatch.h>
#include <stdio.h>
#include <stdlib.h>

typedef int run_fn(const char *name, const struct CMUnitTest *tests, size_t count, CMFixtureFunction setup,
                   CMFixtureFunction teardown);
run_fn run_group __asm__("__real__cmocka_run_group_tests");
run_fn run_selected __asm__("__wrap__cmocka_run_group_tests");

int run_selected(const char *name, const struct CMUnitTest *tests, size_t count, CMFixtureFunction setup,
                 CMFixtureFunction teardown)
{
    const char *pattern = getenv("RL_TEST_CASE");
    bool any = pattern == NULL;
    for (size_t i = 0; i < count && !any; i++) {
        any = fnmatch(pattern, tests[i].name, 0) == 0;
    }
    if (!any) {
        fprintf(stderr, "ERROR: RL_TEST_CASE=%s selects no case of %s\n", pattern, name);
        return 1;
    }
    cmocka_set_test_filter(pattern);
    return run_group(name, tests, count, setup, teardown);
}
