/* SPDX-License-Identifier: MIT */
/* wrap.c - breaks lines between words, and inside a word only if that is longer than a line. */
#include "wrap.h"

#include "escape.h"

#include <stdint.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

enum { DEFAULT_COLUMNS = 80, NARROWEST_LINE = 8, ESCAPE_LENGTH = 4 };

size_t terminal_columns(int fd)
{
    struct winsize size;

    if (!isatty(fd))
        return SIZE_MAX;
    return ioctl(fd, TIOCGWINSZ, &size) == 0 && size.ws_col ? size.ws_col : DEFAULT_COLUMNS;
}

size_t wrap_clip(const char *text, size_t width)
{
    size_t total = strlen(text), length = 0;

    if (text_width(text) <= width)
        return total;
    for (size_t used = 0; length < total;) {
        char piece[ESCAPE_LENGTH + 1] = "";
        uint32_t code;
        size_t bytes = utf8_decode(text + length, total - length, &code);

        if (strncmp(text + length, "\\x", 2) == 0 && total - length >= ESCAPE_LENGTH)
            bytes = ESCAPE_LENGTH;
        bytes = bytes ? bytes : 1;
        used += text_width(memcpy(piece, text + length, bytes));
        if (used > width && length)
            break;
        length += bytes;
    }
    return length;
}

size_t wrap_line(const char *text, size_t width, const char **ret_next)
{
    size_t length = wrap_clip(text, width), end = length;

    while (text[length] && end && text[end] != ' ')
        end--;
    while (text[length] && end && text[end - 1] == ' ')
        end--;
    length = end ? end : length;
    *ret_next = text + length + strspn(text + length, " ");
    return length;
}

void print_wrapped(FILE *out, const char *text, size_t column, size_t indent, size_t width)
{
    for (const char *next;; text = next, column = indent) {
        size_t length = wrap_line(text, width > column + NARROWEST_LINE ? width - column : NARROWEST_LINE, &next);

        fprintf(out, "%.*s\n", (int)length, text);
        if (!*next)
            return;
        fprintf(out, "%*s", (int)indent, "");
    }
}
