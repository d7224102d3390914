/* SPDX-License-Identifier: MIT */
/* digits.h - numbers in texts that need not end with NUL. Pure. */
#ifndef RLI_DIGITS_H
#define RLI_DIGITS_H

#include <stddef.h>
#include <stdint.h>

#define RLI_MAX_DECIMAL INT64_C(999999999999999999) /* 18 digits */

/* Reads the decimal digits at the start of the text, without a sign or blanks, and returns where they end. If there are none, or their value
 * is above `max`, it returns NULL, and *ret is 0. */
const char *rli_read_decimal(const char *from, const char *end, uint64_t max, uint64_t *ret);

/* Returns the number if the text is nothing else and it is at most `max`; otherwise -1. */
int64_t rli_decimal(const char *text, size_t length, int64_t max);

/* Writes two lower-case digits for each byte, and no NUL. Returns where they end. */
char *rli_write_hex(char *to, const unsigned char *bytes, size_t count);

#endif
