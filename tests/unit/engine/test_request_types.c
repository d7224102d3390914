/* SPDX-License-Identifier: MIT */
/* test_request_types.c - the table from each kind of request to its type. A missing row or function would be a null pointer. */
#include "../unit.h"
#include "engine/dispatch.h"

enum { FOR_LOCK = 1, FOR_QUERY = 2 };

/* In which rounds is the kind sent? There is no default, so that the compiler asks for a new kind. */
static int rounds_of(enum rli_kind kind)
{
    switch (kind) {
    case RLI_SET:
    case RLI_GRANT:
    case RLI_TOP_UP:
    case RLI_WAIT:
    case RLI_PLACE:
    case RLI_LEAVE:
    case RLI_EXTEND:
    case RLI_RENEW:
    case RLI_RELEASE:
    case RLI_CONFIRM:
    case RLI_RAISE:
    case RLI_MINT:
    case RLI_DESIGNATE:
    case RLI_INFO:
    case RLI_TRY_QUEUE:
        return FOR_LOCK;
    case RLI_STORE:
    case RLI_PROCLAIM:
    case RLI_EDGES:
    case RLI_SHORTEN:
    case RLI_INSPECT:
    case RLI_LEADER:
    case RLI_FIND:
    case RLI_VOUCH:
        return FOR_QUERY;
    case RLI_ASK:
    case RLI_PTTL:
        return FOR_LOCK | FOR_QUERY;
    case RLI_TAKE: /* These are only commands, in the rounds of other kinds. */
    case RLI_KEEP:
        break;
    }
    return 0;
}

static void each_kind_that_is_sent_has_a_row(void **)
{
    for (int kind = 0; kind < RLI_KINDS; kind++) {
        int rows = (rli_request_types.for_lock[kind] ? FOR_LOCK : 0) | (rli_request_types.for_query[kind] ? FOR_QUERY : 0);

        if (rows != rounds_of(kind))
            fail_msg("kind %d has the rows %d, but is sent in the rounds %d", kind, rows, rounds_of(kind));
    }
}

static void each_type_has_the_functions_that_it_needs(void **)
{
    for (int kind = 0; kind < RLI_KINDS; kind++) {
        const struct rli_request_type *for_lock = rli_request_types.for_lock[kind], *for_query = rli_request_types.for_query[kind];

        assert_true(!for_lock || for_lock->build);
        assert_true(!for_lock || !for_lock->syncs || (for_lock->on_reply && for_lock->on_checked));
        assert_true(!for_query || (for_query->build && for_query->key)); /* A query has no lock to be routed by. */
    }
}

static void whatever_sets_a_key_is_guarded(void **)
{
    for (int kind = 0; kind < RLI_KINDS; kind++) {
        const struct rli_request_type *type = rli_request_types.for_lock[kind];

        if (type && rli_creates(kind))
            assert_true(type->relies && type->syncs && type->needs_lock && type->on_sent && type->polled & RLI_IF_YES);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_kind_that_is_sent_has_a_row),
        cmocka_unit_test(each_type_has_the_functions_that_it_needs),
        cmocka_unit_test(whatever_sets_a_key_is_guarded),
    };
    return cmocka_run_group_tests_name("request_types", tests, NULL, NULL);
}
