/* SPDX-License-Identifier: MIT */
/* test_billing.c - tests code that takes a lock, against a real server that fails on demand.
 *
 *     cc -D_GNU_SOURCE test_billing.c $(pkg-config --cflags --libs redlatch cmocka) && ./a.out
 */
#include "lock_fixture.h"

/* ---- The code under test ----------------------------------------------------------------------------------------------------- */

enum outcome { BILLED, TRY_LATER, NEEDS_REVIEW, OUTAGE }; /* A grace period counts as an outage. */

static enum outcome bill(rl_client *client, const char *invoice, void (*charge)(void *), void *account)
{
    rl_lock *lock;
    int rc = rl_acquire(client, invoice, 30000, 0, &lock);

    if (rc != RL_OK)
        return rc == RL_BUSY ? TRY_LATER : OUTAGE;
    charge(account);
    return rl_release(lock) == RL_LOST ? NEEDS_REVIEW : BILLED;
}

/* ---- Its tests --------------------------------------------------------------------------------------------------------------- */

static void count_charge(void *count)
{
    ++*(int *)count;
}

static void lose_the_lock(void *fixture)
{
    lock_fixture_break(fixture, "invoice-42");
}

static void a_free_invoice_is_billed(void **state)
{
    struct lock_fixture *fixture = *state;
    int charges = 0;

    assert_int_equal(bill(fixture->client, "invoice-42", count_charge, &charges), BILLED);
    assert_int_equal(charges, 1);
}

static void a_busy_invoice_is_left_alone(void **state)
{
    struct lock_fixture *fixture = *state;
    int charges = 0;

    lock_fixture_hold(fixture, "invoice-42");
    assert_int_equal(bill(fixture->client, "invoice-42", count_charge, &charges), TRY_LATER);
    assert_int_equal(charges, 0);
}

static void a_lost_lock_is_noticed(void **state)
{
    struct lock_fixture *fixture = *state;

    assert_int_equal(bill(fixture->client, "invoice-42", lose_the_lock, fixture), NEEDS_REVIEW);
}

static void nothing_is_billed_in_an_outage(void **state)
{
    struct lock_fixture *fixture = *state;
    int charges = 0;

    lock_fixture_kill_server(fixture);
    assert_int_equal(bill(fixture->client, "invoice-42", count_charge, &charges), OUTAGE);
    assert_non_null(strstr(rl_last_error(), rl_strstatus(RL_E_NO_QUORUM)));
    assert_int_equal(charges, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_free_invoice_is_billed, lock_fixture_setup, lock_fixture_teardown),
        cmocka_unit_test_setup_teardown(a_busy_invoice_is_left_alone, lock_fixture_setup, lock_fixture_teardown),
        cmocka_unit_test_setup_teardown(a_lost_lock_is_noticed, lock_fixture_setup, lock_fixture_teardown),
        cmocka_unit_test_setup_teardown(nothing_is_billed_in_an_outage, lock_fixture_setup, lock_fixture_teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
