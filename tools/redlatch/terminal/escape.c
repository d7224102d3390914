/* SPDX-License-Identifier: MIT */
/* escape.c - escapes text for terminals and logs. Output is taken to be UTF-8; other bytes pass unless they are C1 codes. */
#include "escape.h"

#include <ctype.h>
#include <locale.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <wchar.h>

enum { ESCAPE_LENGTH = 4, LONGEST_PIECE = 4 * ESCAPE_LENGTH };

/* RFC 3629: the shortest form, no surrogates, nothing above U+10FFFF. */
size_t utf8_decode(const char *at, size_t left, uint32_t *ret_code)
{
    static const uint32_t least[] = {0, 0, 0x80, 0x800, 0x10000};
    unsigned char lead = (unsigned char)*at;
    size_t length = 1 + (size_t)(lead >= 0xc0) + (size_t)(lead >= 0xe0) + (size_t)(lead >= 0xf0);
    uint32_t code = lead & (0x7fU >> length);

    *ret_code = lead;
    if (lead < 0x80)
        return 1;
    if (length == 1 || lead >= 0xf8 || length > left)
        return 0;
    for (size_t i = 1; i < length; i++) {
        if (((unsigned char)at[i] & 0xc0) != 0x80)
            return 0;
        code = code << 6 | ((unsigned char)at[i] & 0x3fU);
    }
    if (code < least[length] || code > 0x10ffff || (code >= 0xd800 && code <= 0xdfff))
        return 0;
    *ret_code = code;
    return length;
}

size_t utf8_without_stump(const char *text, size_t length)
{
    uint32_t code;

    for (size_t tail = 1; tail < 4 && tail <= length; tail++)
        if ((unsigned char)text[length - tail] >= 0xc0)
            return utf8_decode(text + length - tail, tail, &code) ? length : length - tail;
    return length;
}

static bool is_control(uint32_t code)
{
    return code < ' ' || (code >= 0x7f && code < 0xa0) || (code >= 0x2028 && code <= 0x202e) || (code >= 0x2066 && code <= 0x2069);
}

/* Writes one character, or one \xhh that is already there, as a string. Returns how many bytes of the text it took. */
static size_t next_piece(char piece[LONGEST_PIECE + 1], const char *text, size_t left, const char *also)
{
    uint32_t code;
    size_t length = utf8_decode(text, left, &code);

    length = length ? length : 1;
    if (is_control(code) || (code < 0x80 && strchr(also, (int)code))) {
        for (size_t i = 0; i < length; i++)
            snprintf(piece + ESCAPE_LENGTH * i, ESCAPE_LENGTH + 1, "\\x%02x", (unsigned char)text[i]);
        return length;
    }
    if (left >= ESCAPE_LENGTH && text[0] == '\\' && text[1] == 'x' && isxdigit((unsigned char)text[2]) &&
        isxdigit((unsigned char)text[3]))
        length = ESCAPE_LENGTH;
    memcpy(piece, text, length);
    piece[length] = '\0';
    return length;
}

char *escape(char *to, size_t size, const char *text, size_t length, const char *also)
{
    char piece[LONGEST_PIECE + 1], *end = to;

    *to = '\0';
    for (size_t at = 0; at < length;) {
        at += next_piece(piece, text + at, length - at, also);
        if ((size_t)(end - to) + strlen(piece) >= size)
            break;
        end = stpcpy(end, piece);
    }
    return to;
}

void print_escaped(const char *text, size_t length)
{
    char piece[LONGEST_PIECE + 1];

    for (size_t at = 0; at < length;) {
        at += next_piece(piece, text + at, length - at, "");
        fputs(piece, stdout);
    }
}

void unescape(char *text)
{
    for (const char *from = text; (*text = *from); text++) {
        bool escaped = from[0] == '\\' && from[1] == 'x' && from[2] && from[3];
        if (escaped)
            *text = (char)strtol((char[]){from[2], from[3], '\0'}, NULL, 16);
        from += escaped ? ESCAPE_LENGTH : 1;
    }
}

size_t unescape_name(char *to, const char *name)
{
    size_t length = 0;

    for (; *name; length++) {
        bool escaped = name[0] == '%' && name[1] && name[2];
        to[length] = (char)(escaped ? strtol((char[]){name[1], name[2], '\0'}, NULL, 16) : *name);
        name += escaped ? strlen("%hh") : 1;
    }
    return length;
}

static locale_t utf8; /* without it, every character counts as one column */

static void load_locale(void)
{
    utf8 = newlocale(LC_CTYPE_MASK, "C.UTF-8", (locale_t)0);
}

size_t text_width(const char *text)
{
    return text_width_of(text, strlen(text));
}

size_t text_width_of(const char *text, size_t bytes)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    size_t width = 0;

    pthread_once(&once, load_locale);
    locale_t before = uselocale(utf8);
    for (size_t left = bytes; left;) {
        uint32_t code;
        size_t length = utf8_decode(text, left, &code);
        int columns = length ? wcwidth((wchar_t)code) : 1;
        length = length ? length : 1;
        width += columns < 0 ? 1 : (size_t)columns;
        text += length;
        left -= length;
    }
    uselocale(before);
    return width;
}
