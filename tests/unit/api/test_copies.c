/* SPDX-License-Identifier: MIT */
/* test_copies.c - nodes that are one: told by their ids, or by a probe key that was there; and what each is said to be. */
#include "../fake_port.h"
#include "check/copies.h"

#include <string.h>

struct told {
    const char *run_id, *data_id;
    bool replica;
    int outcome;
    const char *said; /* NULL = the outcome stays */
};

static void expect(const struct told *told, uint32_t count)
{
    static char shown[][16] = {"redis://a", "redis://b", "redis://c"};
    struct rli_voter nodes[3] = {0};
    struct rli_url urls[3] = {0};
    struct rli_result results[3] = {0};
    bool any = false;

    for (uint32_t i = 0; i < count; i++) {
        nodes[i].index = i;
        nodes[i].url = &urls[i];
        strcpy(nodes[i].run_id, told[i].run_id);
        strcpy(nodes[i].data_id, told[i].data_id);
        nodes[i].replica = told[i].replica;
        urls[i].shown = shown[i];
        results[i].outcome = (int16_t)told[i].outcome;
        any |= told[i].said != NULL;
    }
    assert_int_equal(rli_find_copies(nodes, urls, results, count), any);
    for (uint32_t i = 0; i < count; i++) {
        assert_int_equal(results[i].outcome, told[i].said ? RL_NODE_ERROR : told[i].outcome);
        if (told[i].said && !fake.fail_at)
            assert_string_equal(results[i].text, told[i].said);
        else
            assert_null(results[i].text);
        rli_result_clear(&results[i], RL_NODE_NOT_ASKED);
    }
}

#define NODES(...) ((const struct told[]){__VA_ARGS__})

static void servers_of_their_own(void **state)
{
    (void)state;
    expect(NODES({"1", "x", false, RL_NODE_YES, NULL}, {"2", "y", false, RL_NODE_YES, NULL}, {"3", "z", true, RL_NODE_ERROR, NULL}),
           3);
    expect(NODES({"", "", false, RL_NODE_YES, NULL}, {"", "", false, RL_NODE_YES, NULL}, {"", "", true, RL_NODE_YES, NULL}), 3);
    expect(NODES({"0", "000", true, RL_NODE_YES, NULL}, {"0", "000", true, RL_NODE_YES, NULL}), 2);
    expect(NODES({"1", "x", false, RL_NODE_YES, NULL}, {"2", "x", false, RL_NODE_YES, NULL}),
           2); /* none says that it is a replica */
    expect(NODES({"1", "x", true, RL_NODE_YES, NULL}), 1);
}

static void two_urls_of_one_server(void **state)
{
    (void)state;
    expect(NODES({"1", "x", false, RL_NODE_YES, "the same server as redis://c"}, {"2", "y", false, RL_NODE_YES, NULL},
                 {"1", "x", false, RL_NODE_HELD_BY_OTHER, "the same server as redis://a"}),
           3);
}

static void a_server_and_its_replica(void **state)
{
    (void)state;
    expect(NODES({"1", "x", false, RL_NODE_YES, NULL}, {"2", "y", false, RL_NODE_YES, NULL},
                 {"3", "x", true, RL_NODE_HELD_BY_OTHER, "a copy of the data of redis://a"}),
           3);
    expect(NODES({"1", "x", true, RL_NODE_ERROR, "a copy of the data of redis://b"},
                 {"2", "x", true, RL_NODE_ERROR, "a copy of the data of redis://a"}),
           2);
    fake.fail_at = 1;
    fake.fail_forever = true;
    expect(NODES({"1", "x", true, RL_NODE_YES, ""}, {"2", "x", false, RL_NODE_YES, NULL}), 2);
    fake.fail_at = 0;
}

/* Without INFO it is still told that, though not of which. */
static void the_probe_key_was_there(void **state)
{
    (void)state;
    expect(
        NODES({"", "", false, RL_NODE_YES, NULL}, {"", "", false, RL_NODE_HELD_BY_OTHER,
                                                   "a copy of the data of another of these servers: it had our probe key already"}),
        2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(servers_of_their_own),
        cmocka_unit_test(two_urls_of_one_server),
        cmocka_unit_test(a_server_and_its_replica),
        cmocka_unit_test(the_probe_key_was_there),
    };
    return cmocka_run_group_tests_name("copies", tests, NULL, NULL);
}
