/* SPDX-License-Identifier: MIT */
/* test_names.c - the names of a lock on several: their order, their keys, and the one answer that is made of those about each. */
#include "../unit.h"

#include "lock/lock.h"
#include "proto/answer.h"
#include "proto/names.h"

#include <string.h>

static void names_are_sorted_by_bytes_and_none_is_there_twice(void **state)
{
    static const char *const given[] = {"b", "ab", "\xff", "a", "B"}, *const sorted[] = {"B", "a", "ab", "b", "\xff"};
    static const char *const binary[] = {"x\0b", "x\0a", "x"}, *const twice[] = {"b", "a", "b"};
    static const size_t lengths[] = {3, 3, 1};
    struct rli_names names;

    (void)state;
    assert_int_equal(rli_names_read(given, NULL, 5, &names), RL_FAULT_NONE);
    for (int i = 0; i < 5; i++)
        assert_string_equal(names.list[i].text, sorted[i]);
    assert_int_equal(rli_names_read(binary, lengths, 3, &names), RL_FAULT_NONE);
    assert_int_equal(names.list[0].length, 1);
    assert_memory_equal(names.list[1].text, "x\0a", 3);
    assert_int_equal(rli_names_read(twice, NULL, 3, &names), RL_FAULT_NAMES);
    assert_int_equal(rli_names_read(binary, (const size_t[]){1, 1, 1}, 2, &names), RL_FAULT_NAMES);
    assert_int_equal(rli_names_read(given, NULL, 0, &names), RL_FAULT_NAMES);
    assert_int_equal(rli_names_read(given, NULL, RL_MAX_NAMES + 1, &names), RL_FAULT_NAMES);
}

/* The locks' keys come first, then those of the counters, then those of the queues; the longest fit into what a lock has room for. */
static void keys_are_behind_each_other(void **state)
{
    static const char *const given[] = {"{t}b", "a"}, *const keys[] = {"rl:a",         "rl:{t}b",
                                                                       "{rl:a}:fence", "rl:redlatch-fence:{t}b",
                                                                       "{rl:a}:queue", "rl:redlatch-queue:{t}b"};
    char text[256], longest[RL_MAX_NAMES][RL_MAX_NAME + 1], prefix[RL_MAX_PREFIX];
    const char *many[RL_MAX_NAMES], *at = text + 1;
    struct rli_names names;
    size_t size;

    (void)state;
    assert_int_equal(rli_names_read(given, NULL, 2, &names), RL_FAULT_NONE);
    size = rli_names_pack(&names, "rl:", 3, NULL);
    assert_true(size <= sizeof text);
    assert_int_equal(rli_names_pack(&names, "rl:", 3, text), size);
    assert_int_equal(rli_keys_count(text), 2);
    for (int i = 0; i < 6; i++) {
        struct rli_name key = rli_keys_next(&at);
        assert_string_equal(key.text, keys[i]);
        assert_int_equal(key.length, strlen(keys[i]));
    }
    assert_ptr_equal(at, text + size);
    assert_true(rli_keys_have(text, "rl:{t}b", 7));
    assert_false(rli_keys_have(text, "rl:{t}", 6));
    assert_false(rli_keys_have(text, "{rl:a}:fence", 12));

    memset(prefix, '{', sizeof prefix);
    for (int i = 0; i < RL_MAX_NAMES; i++) {
        memset(longest[i], 'x', RL_MAX_NAME);
        longest[i][0] = (char)('A' + i);
        longest[i][RL_MAX_NAME] = '\0';
        many[i] = longest[i];
    }
    assert_int_equal(rli_names_read(many, NULL, RL_MAX_NAMES, &names), RL_FAULT_NONE);
    assert_true(rli_names_pack(&names, prefix, sizeof prefix, NULL) <= UINT16_MAX);
}

/* D10: a node's vote is that of its worst key. */
static void the_worst_answer_counts(void **state)
{
    static const struct {
        enum rli_kind kind;
        int64_t values[3];
        int outcome;
    } cases[] = {
        {RLI_EXTEND, {1, 1, 1}, RL_NODE_YES},
        {RLI_EXTEND, {1, 0, 1}, RL_NODE_ABSENT},
        {RLI_EXTEND, {-1, 1, 1}, RL_NODE_ERROR},
        {RLI_EXTEND, {-1, 0, 1}, RL_NODE_ABSENT},
        {RLI_EXTEND, {0, -1, 2}, RL_NODE_HELD_BY_OTHER},
        {RLI_RELEASE, {1, 1, 1}, RL_NODE_YES},
        {RLI_RELEASE, {1, 1, 0}, RL_NODE_ABSENT},
        {RLI_RELEASE, {2, 1, 0}, RL_NODE_HELD_BY_OTHER},
        {RLI_RELEASE, {2, -1, 0}, RL_NODE_ERROR},
        {RLI_EXTEND, {1, 7, 1}, RL_NODE_ERROR},
    };

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct rli_reply reply = {.type = RLI_ARRAY, .elements = 3, .ints = 3, .values = cases[i].values};
        assert_int_equal(rli_type_of(RLI_MULTI)->decode(cases[i].kind, &reply, "\3").outcome, cases[i].outcome);
        assert_int_equal(rli_type_of(RLI_MULTI)->decode(cases[i].kind, &reply, "\4").outcome,
                         RL_NODE_ERROR); /* it is about others */
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(names_are_sorted_by_bytes_and_none_is_there_twice),
        cmocka_unit_test(keys_are_behind_each_other),
        cmocka_unit_test(the_worst_answer_counts),
    };
    return cmocka_run_group_tests_name("names", tests, NULL, NULL);
}
