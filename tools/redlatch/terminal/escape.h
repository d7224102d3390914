/* SPDX-License-Identifier: MIT */
/* escape.h - makes names, labels and server replies safe to print: whatever a terminal would act on becomes \xhh. */
#ifndef TOOL_ESCAPE_H
#define TOOL_ESCAPE_H

#include <stddef.h>
#include <stdint.h>

/* The length of the UTF-8 character at `at`, with its code point in *ret_code; 0 if the bytes are not valid UTF-8. */
size_t utf8_decode(const char *at, size_t left, uint32_t *ret_code);

/* The length of the text without a last character that lacks some of its bytes. */
size_t utf8_without_stump(const char *text, size_t length);

/* Copies `length` bytes as a string, with control characters (C0, DEL, C1), bidirectional overrides and the bytes of `also`
 * escaped. What does not fit is cut off, never inside a character or an escape. Returns `to`. */
char *escape(char *to, size_t size, const char *text, size_t length, const char *also);

/* Prints text that is escaped in the same way to stdout. */
void print_escaped(const char *text, size_t length);

/* Undoes the \xhh escapes of a text from a report, in place. */
void unescape(char *text);

/* Undoes the %hh escapes of a name from a log record or an rl_wait. Returns its length, since it may contain a NUL. */
size_t unescape_name(char *to, const char *name);

/* How many terminal columns an escaped text takes. */
size_t text_width(const char *text);
size_t text_width_of(const char *text, size_t bytes);

#endif
