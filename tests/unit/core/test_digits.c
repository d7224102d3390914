/* SPDX-License-Identifier: MIT */
/* test_digits.c - numbers in texts. */
#include "../unit.h"
#include "core/digits.h"

#include <string.h>

static int64_t decimal(const char *text, int64_t max)
{
    return rli_decimal(text, strlen(text), max);
}

static void a_decimal_is_nothing_but_digits(void **state)
{
    static const char *const others[] = {"", "-1", "+1", " 1", "1 ", "1.0", "0x1", "1/", "1:"};

    (void)state;
    assert_int_equal(decimal("0", 0), 0);
    assert_int_equal(decimal("000000000000000000000042", 42), 42);
    for (size_t i = 0; i < sizeof others / sizeof *others; i++)
        assert_int_equal(decimal(others[i], INT64_MAX), -1);
}

static void a_decimal_never_wraps(void **state)
{
    static const char largest[] = "18446744073709551615", by_sum[] = "18446744073709551616", by_product[] = "18446744073709551620";
    uint64_t value = 0;

    (void)state;
    assert_int_equal(decimal("256", 255), -1);
    assert_int_equal(decimal("9223372036854775808", INT64_MAX), -1);
    assert_ptr_equal(rli_read_decimal(largest, largest + 20, UINT64_MAX, &value), largest + 20);
    assert_true(value == UINT64_MAX);
    assert_null(rli_read_decimal(by_sum, by_sum + 20, UINT64_MAX, &value));
    assert_null(rli_read_decimal(by_product, by_product + 20, UINT64_MAX, &value));
}

static void reading_stops_at_the_end_or_another_byte(void **state)
{
    static const char text[] = "123 4";
    uint64_t value = 0;

    (void)state;
    assert_ptr_equal(rli_read_decimal(text, text + 2, 99, &value), text + 2);
    assert_int_equal(value, 12);
    assert_ptr_equal(rli_read_decimal(text, text + 5, 999, &value), text + 3);
    assert_int_equal(value, 123);
}

static void hex_has_two_digits_a_byte(void **state)
{
    char text[] = "........";

    (void)state;
    assert_ptr_equal(rli_write_hex(text, (const unsigned char[]){0x00, 0x9a, 0xff}, 3), text + 6);
    assert_string_equal(text, "009aff..");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_decimal_is_nothing_but_digits),
        cmocka_unit_test(a_decimal_never_wraps),
        cmocka_unit_test(reading_stops_at_the_end_or_another_byte),
        cmocka_unit_test(hex_has_two_digits_a_byte),
    };
    return cmocka_run_group_tests_name("digits", tests, NULL, NULL);
}
