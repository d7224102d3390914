/* SPDX-License-Identifier: MIT */
/* test_heat.c - which locks others wanted a moment ago. */
#include "../unit.h"
#include "engine/crowd.h"

static void heat_lasts_for_a_second(void **state)
{
    struct rli_heat heat = {0};
    uint32_t hash = rli_hash_bytes("rl:job", 6);

    (void)state;
    assert_int_equal(rli_hash_bytes("a", 1), 0xe40c292c); /* FNV-1a */
    assert_false(rli_heat_is_on(&heat, hash, T0));
    rli_heat_note(&heat, hash, T0);
    assert_true(rli_heat_is_on(&heat, hash, T0 + 1000 * MS - 1));
    assert_false(rli_heat_is_on(&heat, hash, T0 + 1000 * MS));
    assert_false(rli_heat_is_on(&heat, hash + RLI_HEAT_SLOTS, T0)); /* another name with its slot */
}

/* A holder that had it for long does not overtake those who wait, either. */
static void a_release_keeps_the_heat(void **state)
{
    struct rli_heat heat = {0};
    rli_instant later = T0 + 60000 * MS;

    (void)state;
    rli_heat_keep(&heat, 7, T0);
    assert_false(rli_heat_is_on(&heat, 7, T0)); /* nobody else wanted it */
    rli_heat_note(&heat, 7, T0);
    rli_heat_keep(&heat, 7, later);
    assert_true(rli_heat_is_on(&heat, 7, later));
    rli_heat_forget(&heat, 7 + RLI_HEAT_SLOTS);
    assert_true(rli_heat_is_on(&heat, 7, later));
    rli_heat_forget(&heat, 7);
    rli_heat_keep(&heat, 7, later);
    assert_false(rli_heat_is_on(&heat, 7, later));
}

/* The share of 100 s, in thousandths, for which a client that takes the lock every 10 ms leaves it free. */
static int64_t left_free(int64_t ahead, bool pollers)
{
    struct rli_heat heat = {0};
    uint64_t random = 1;
    rli_span open = 0;

    for (int i = 0; i < 10000; i++) {
        rli_instant now = T0 + i * 10 * MS;
        random = random * UINT64_C(6364136223846793005) + 1;
        if (pollers)
            rli_heat_note_pollers(&heat, 7, now);
        rli_heat_note_rank(&heat, 7, ahead);
        open += rli_heat_arrive(&heat, 7, random >> 16, 1, 0, now);
    }
    return open / (100 * MS);
}

/* S4.14: all contenders together spend 4 % on finding out about clients that poll, and more once they have met one. */
static void windows_are_rare_until_a_poller_is_met(void **state)
{
    struct rli_heat heat = {0};

    (void)state;
    assert_in_range(2 * left_free(0, false), 30, 50);
    assert_in_range(5 * left_free(3, false), 25, 55);
    assert_in_range(left_free(0, true), 200, 300);
    for (int i = 0; i < 16; i++) /* a short burst of contention gets none */
        assert_true(rli_heat_arrive(&heat, 7, 0, 1, 0, T0 + 60000 * MS + i * MS) == 0);
    assert_true(rli_heat_arrive(&heat, 7, 0, 1, 0, T0 + 60016 * MS) > 0);
    assert_true(rli_heat_arrive(&heat, 7, 0, 1, 0, T0 + 80017 * MS) == 0);
}

/* S4.14: the windows of one contender in 100,000 rounds of a queue. */
static void windows_fit_the_turns(void **state)
{
    enum { ROUNDS = 100000 };
    static const struct {
        uint32_t servers;
        int64_t contenders;
        rli_span turn, round_trip, window;
        int64_t windows;
    } cases[] = {
        {1, 16, 5 * MS, 0, MS, ROUNDS / 5},
        {1, 16, MS / 10, 0, MS, ROUNDS / 250},    /* Fast turns get fewer windows, not shorter ones. */
        {1, 16, 5 * MS, 4 * MS, MS, ROUNDS / 25}, /* The round trip is part of the price. */
        {1, 16, 25 * MS, 0, 4 * MS, ROUNDS / 4},
        {1, 48, 250 * MS, 0, 10 * MS, ROUNDS / 4}, /* A round takes 12 s. */
        {1, 2, 9000 * MS, 0, 10 * MS, ROUNDS / 4},
        {3, 16, 5 * MS, 0, 20 * MS, ROUNDS / 100},
        {3, 48, 250 * MS, 0, 20 * MS, ROUNDS / 8},
    };

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct rli_heat heat = {0};
        uint64_t random = 1;
        int64_t windows = 0;

        for (int64_t round = 0; round < ROUNDS; round++) {
            rli_instant now = T0 + round * cases[i].contenders * cases[i].turn;
            random = random * UINT64_C(6364136223846793005) + 1;
            rli_heat_note_rank(&heat, 7, cases[i].contenders - 2);
            rli_span window = rli_heat_arrive(&heat, 7, random >> 16, cases[i].servers, cases[i].round_trip, now);
            assert_true(!window || window == cases[i].window);
            windows += window > 0;
        }
        assert_in_range(windows, cases[i].windows * 85 / 100, cases[i].windows * 115 / 100);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(heat_lasts_for_a_second),
        cmocka_unit_test(a_release_keeps_the_heat),
        cmocka_unit_test(windows_are_rare_until_a_poller_is_met),
        cmocka_unit_test(windows_fit_the_turns),
    };
    return cmocka_run_group_tests_name("heat", tests, NULL, NULL);
}
