/* SPDX-License-Identifier: MIT */
/* test_canary_state.c - the invariants of the table in monitor/state.c, for every state and every event. */
#include "../unit.h"
#include "monitor/state.h"

static struct rli_trusted after(int from, int event)
{
    struct rli_trusted trust = {.state = (enum rli_canary_state)from, .exposed = from != RLI_CANARY_TRUSTED};

    rli_canary_transition(&trust, (enum rli_canary_event)event);
    return trust;
}

static int next(int from, int event)
{
    return (int)after(from, event).state;
}

static void check_each(bool (*holds)(int from, int event))
{
    for (int from = 0; from < RLI_CANARY_STATES; from++)
        for (int event = 0; event < RLI_CANARY_EVENTS; event++)
            if (!holds(from, event))
                fail_msg("event %d leads from state %d to state %d", event, from, next(from, event));
}

static bool trust_needs_adoption(int from, int event)
{
    bool adopts = event == RLI_CANARY_ADOPTED && from != RLI_CANARY_BLIND;
    bool keeps = event == RLI_CANARY_VISIBLE && from == RLI_CANARY_TRUSTED;

    return (next(from, event) == RLI_CANARY_TRUSTED) == (adopts || keeps);
}

static void only_adoption_gives_trust_and_any_doubt_ends_it(void **state)
{
    (void)state;
    check_each(trust_needs_adoption);
}

static bool blindness_needs_sight(int from, int event)
{
    if (from == RLI_CANARY_BLIND && event == RLI_CANARY_VISIBLE)
        return next(from, event) == RLI_CANARY_DISTRUSTED;
    return (next(from, event) == RLI_CANARY_BLIND) == (event == RLI_CANARY_HIDDEN || from == RLI_CANARY_BLIND);
}

static void a_node_stays_blind_until_the_server_shows_all(void **state)
{
    (void)state;
    check_each(blindness_needs_sight);
}

/* Without a grace period in that state, queries would take a forgotten lock for free. */
static bool loss_is_suspected(int from, int event)
{
    struct rli_trusted trust = after(from, event);
    bool shows_loss = event == RLI_CANARY_MISMATCH || event == RLI_CANARY_FOUND_FUTURE || event == RLI_CANARY_LOSS_RECORDED;

    return !shows_loss || from == RLI_CANARY_BLIND || rli_canary_suspects_loss(&trust);
}

static void a_sign_of_loss_asks_for_a_grace_period(void **state)
{
    (void)state;
    check_each(loss_is_suspected);
}

static bool exposure_lasts(int from, int event)
{
    struct rli_trusted trust = after(from, event);

    return trust.exposed == (from != RLI_CANARY_TRUSTED && !rli_canary_is_trusted(&trust));
}

static void only_a_trusted_canary_ends_an_exposure(void **state)
{
    (void)state;
    check_each(exposure_lasts);
}

/* Checks can be under way together, and then report the same thing. Every handshake reports that all is visible. */
static bool repeats_nothing(int from, int event)
{
    int once = next(from, event);

    return next(once, event) == once && (event != RLI_CANARY_VISIBLE || from == RLI_CANARY_BLIND || once == from);
}

static void old_news_changes_nothing(void **state)
{
    (void)state;
    check_each(repeats_nothing);
}

/* A check that forgot this would only read the canary again, for ever. One that kept it would replace the next canary too. */
static void a_postdated_canary_is_replaced_once(void **state)
{
    (void)state;
    assert_int_equal(next(RLI_CANARY_POSTDATED, RLI_CANARY_MISMATCH), RLI_CANARY_POSTDATED);
    assert_int_equal(next(RLI_CANARY_POSTDATED, RLI_CANARY_LOSS_RECORDED), RLI_CANARY_DISTRUSTED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_adoption_gives_trust_and_any_doubt_ends_it),
        cmocka_unit_test(a_node_stays_blind_until_the_server_shows_all),
        cmocka_unit_test(a_sign_of_loss_asks_for_a_grace_period),
        cmocka_unit_test(only_a_trusted_canary_ends_an_exposure),
        cmocka_unit_test(old_news_changes_nothing),
        cmocka_unit_test(a_postdated_canary_is_replaced_once),
    };
    return cmocka_run_group_tests_name("canary_state", tests, NULL, NULL);
}
