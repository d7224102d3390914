/* SPDX-License-Identifier: MIT */
/* wrap.c - breaks lines between words, and inside a word only if that is longer than a line. */
#include "wrap.h"

#include "escape.h"

#include <stdint.h>
#include <string.h>

enum { NARROWEST_LINE = 8, ESCAPE_LENGTH = 4 };

static size_t wrap_clip(const char *text, size_t width)
{
    size_t total = strlen(text), length = 0;

    if (text_width(text) <= width)
        return total;
    for (size_t used = 0; length < total;) {
        uint32_t code;
        size_t bytes = utf8_decode(text + length, total - length, &code);

        if (strncmp(text + length, "\\x", 2) == 0 && total - length >= ESCAPE_LENGTH)
            bytes = ESCAPE_LENGTH;
        bytes = bytes ? bytes : 1;
        used += text_width_of(text + length, bytes);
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

char *wrap_shorten(char *text, size_t width)
{
    static const char dots[] = "...";

    if (text_width(text) <= width)
        return text;
    size_t length = width > ESCAPE_LENGTH + strlen(dots) ? wrap_clip(text, width - strlen(dots)) : 0;
    snprintf(text + length, strlen(text + length) + 1, "%.*s", (int)width, dots);
    return text;
}

size_t print_words(FILE *out, const char *text, size_t column, size_t indent, size_t width)
{
    for (const char *next;; text = next, column = indent) {
        size_t length = wrap_line(text, width > column + NARROWEST_LINE ? width - column : NARROWEST_LINE, &next);

        fprintf(out, "%.*s", (int)length, text);
        if (!*next)
            return column + text_width_of(text, length);
        fprintf(out, "\n%*s", (int)indent, "");
    }
}

void print_wrapped(FILE *out, const char *text, size_t column, size_t indent, size_t width)
{
    print_words(out, text, column, indent, width);
    fputc('\n', out);
}

const char *time_words(int64_t ms, bool tenths, char text[TIME_SIZE])
{
    long long s = ms / 1000;

    if (s < 60 && tenths)
        snprintf(text, TIME_SIZE, "%lld.%llds", s, (long long)ms % 1000 / 100);
    else if (s < 60)
        snprintf(text, TIME_SIZE, "%llds", s);
    else if (s < 3600)
        snprintf(text, TIME_SIZE, "%lldm%02llds", s / 60, s % 60);
    else if (s < 86400)
        snprintf(text, TIME_SIZE, "%lldh%02lldm", s / 3600, s % 3600 / 60);
    else
        snprintf(text, TIME_SIZE, "%lldd%02lldh", s / 86400, s % 86400 / 3600);
    return text;
}
