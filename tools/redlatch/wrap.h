/* SPDX-License-Identifier: MIT */
/* wrap.h - fits escaped text into the width of a terminal. Widths are in terminal columns. */
#ifndef TOOL_WRAP_H
#define TOOL_WRAP_H

#include <stddef.h>
#include <stdio.h>

/* The width of the terminal: 80 if it does not tell, and SIZE_MAX if this is no terminal, so that piped lines stay whole. */
size_t terminal_columns(int fd);

/* How many bytes of the text fit the width. A character or an escape is never split, and the first one always counts. */
size_t wrap_clip(const char *text, size_t width);

/* The same, but the line ends after a word if one fits. *ret_next is where the next line begins. */
size_t wrap_line(const char *text, size_t width, const char **ret_next);

/* Prints the text and a newline. The first line begins at `column`, where the cursor is, and the others after `indent` spaces. */
void print_wrapped(FILE *out, const char *text, size_t column, size_t indent, size_t width);

#endif
