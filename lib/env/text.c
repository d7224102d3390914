/* SPDX-License-Identifier: MIT */
/* text.c - decodes and scans the text of config, URL and token files. Nothing here depends on the locale. */
#include "env/text.h"

#include "core/digits.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

/* ---- Errors ---- */

int rli_read_error(rl_read_error *error, uint32_t line, const char *format, ...)
{
    size_t at = line ? (size_t)snprintf(error->text, sizeof error->text, "line %u: ", line) : 0;
    va_list values;

    va_start(values, format);
    vsnprintf(error->text + at, sizeof error->text - at, format, values);
    va_end(values);
    error->line = line;
    error->sys_errno = 0;
    return RL_E_INVALID;
}

int rli_read_errno(rl_read_error *error, int number)
{
    rli_read_error(error, 0, "%s", strerror(number)); /* NOLINT(concurrency-mt-unsafe): static text for real errno values */
    error->sys_errno = number;
    return number == ENOMEM ? RL_E_NO_MEMORY : RL_E_INVALID;
}

/* ---- Encodings ---- */

int rli_text_decode(char *buffer, size_t length, rl_read_error *error)
{
    size_t written = 0;
    uint32_t line = 1;

    if (length && (unsigned char)buffer[0] >= 0xfe) { /* UTF-8 has no such byte; the byte order mark of UTF-16 has two. */
        rli_read_error(error, 0, "looks like UTF-16 or UTF-32; save the file as UTF-8");
        error->sys_errno = EILSEQ;
        return RL_E_INVALID;
    }
    if (length && buffer[length - 1] == '\0') /* a string terminator that was saved with the text */
        length--;
    buffer[length] = '\0';
    for (size_t at = length >= 3 && memcmp(buffer, "\xef\xbb\xbf", 3) == 0 ? 3 : 0; at < length; at++) {
        char byte = buffer[at];
        if (!byte)
            return rli_read_error(error, line,
                                  "contains a NUL byte, as UTF-16 and UTF-32 do; save the file as plain text in UTF-8");
        if (byte == '\x1a' && at == length - 1)
            return rli_read_error(error, line, "ends with Ctrl-Z (0x1a), the end-of-file mark of DOS; remove that byte");
        if (byte == '\r' && buffer[at + 1] == '\n')
            continue;
        if (byte == '\r')
            byte = '\n';
        line += byte == '\n';
        buffer[written++] = byte;
    }
    buffer[written] = '\0';
    return RL_OK;
}

bool rli_text_is_utf8(const char *text)
{
    static const uint32_t least[] = {0, 0, 0x80, 0x800, 0x10000}; /* by length: only the shortest form is valid */

    while (*text) {
        unsigned char lead = (unsigned char)*text;
        size_t length = 1 + (size_t)(lead >= 0xc0) + (size_t)(lead >= 0xe0) + (size_t)(lead >= 0xf0);
        uint32_t code = length == 1 ? lead : lead & (0x7fU >> length);

        if ((lead & 0xc0) == 0x80 || lead >= 0xf8)
            return false;
        for (size_t i = 1; i < length; i++) {
            if (((unsigned char)text[i] & 0xc0) != 0x80)
                return false;
            code = code << 6 | ((unsigned char)text[i] & 0x3fU);
        }
        if (code < least[length] || code > 0x10ffff || (code >= 0xd800 && code <= 0xdfff))
            return false;
        text += length;
    }
    return true;
}

/* ---- Blanks and words ---- */

size_t rli_text_blank(struct rli_slice text)
{
    /* No-break space, narrow no-break space, ideographic space, zero-width space, both direction marks, word joiner, BOM. */
    static const char *const wide[] = {"\xc2\xa0",     "\xe2\x80\xaf", "\xe3\x80\x80", "\xe2\x80\x8b",
                                       "\xe2\x80\x8e", "\xe2\x80\x8f", "\xe2\x81\xa0", "\xef\xbb\xbf"};

    if (text.from == text.to)
        return 0;
    if ((unsigned char)*text.from < 0x80)
        return *text.from == ' ' || (*text.from >= '\t' && *text.from <= '\r');
    for (size_t i = 0; i < sizeof wide / sizeof *wide; i++) {
        size_t length = strlen(wide[i]);
        if ((size_t)(text.to - text.from) >= length && memcmp(text.from, wide[i], length) == 0)
            return length;
    }
    return 0;
}

static size_t trailing_blank(struct rli_slice text)
{
    for (size_t length = 1; length <= 3 && length <= (size_t)(text.to - text.from); length++)
        if (rli_text_blank((struct rli_slice){text.to - length, text.to}) == length)
            return length;
    return 0;
}

struct rli_slice rli_text_trim(struct rli_slice text)
{
    for (size_t length; (length = rli_text_blank(text));)
        text.from += length;
    for (size_t length; (length = trailing_blank(text));)
        text.to -= length;
    return text;
}

bool rli_text_is(struct rli_slice text, const char *word)
{
    for (; text.from < text.to && *word; text.from++, word++) {
        int byte = (unsigned char)*text.from;
        if (byte >= 'A' && byte <= 'Z')
            byte += 'a' - 'A';
        if (byte != *word && (byte != '-' || *word != '_'))
            return false;
    }
    return text.from == text.to && !*word;
}

int rli_text_find(struct rli_slice text, const char *const *words)
{
    for (int i = 0; words[i]; i++)
        if (rli_text_is(text, words[i]))
            return i;
    return -1;
}

int rli_text_bool(struct rli_slice text)
{
    static const char *const words[] = {"0", "1", "false", "true", "no", "yes", "off", "on", NULL};
    int index = rli_text_find(text, words);

    return index < 0 ? -1 : index % 2;
}

/* ---- Writing into a bounded buffer --------------------------------------------------------------------------------------------------- */

void rli_line_add(struct rli_line *line, const char *text)
{
    size_t length = strlen(text), left = line->room > line->length ? line->room - line->length : 0;

    if (left) {
        size_t fits = length < left ? length : left - 1;
        memcpy(line->at + line->length, text, fits);
        line->at[line->length + fits] = '\0';
    }
    line->length += length;
}

/* ---- Durations ----------------------------------------------------------------------------------------------------------------------- */

/* Durations as Go, systemd and sleep(1) write them. Integer arithmetic only: no rounding error, no locale. Pure. */

#define BILLION INT64_C(1000000000)
#define LONGEST_MS (BILLION * 1000000) /* far beyond every limit, and small enough that no sum overflows */

enum { MAX_LENGTH = 64, LONGEST_UNIT_MS = 7 * 24 * 3600 * 1000 };

struct number {
    int64_t whole, billionths;
};

static bool is_digit(char c)
{
    return c >= '0' && c <= '9';
}

static bool take_number(struct rli_slice *text, struct number *ret)
{
    size_t digits = 0;

    *ret = (struct number){0};
    while (text->from + digits < text->to && is_digit(text->from[digits]))
        digits++;
    if (digits && (ret->whole = rli_decimal(text->from, digits, LONGEST_MS)) < 0)
        return false;
    text->from += digits;
    if (text->from < text->to && *text->from == '.') {
        text->from++;
        for (int64_t place = BILLION / 10; text->from < text->to && is_digit(*text->from); text->from++, digits++, place /= 10)
            ret->billionths += place * (*text->from - '0');
    }
    return digits > 0;
}

/* Returns the unit in milliseconds, or 0. */
static int64_t take_unit(struct rli_slice *text)
{
    static const struct {
        int64_t ms;
        const char *names[7];
    } units[] = {
        {1, {"ms", "msec", "msecs", "millis", "millisecond", "milliseconds"}},
        {1000, {"s", "sec", "secs", "second", "seconds"}},
        {60000, {"m", "min", "mins", "minute", "minutes"}},
        {3600000, {"h", "hr", "hrs", "hour", "hours"}},
        {86400000, {"d", "day", "days"}},
        {LONGEST_UNIT_MS, {"w", "week", "weeks"}},
    };
    struct rli_slice name = {text->from, text->from};

    while (name.to < text->to && (*name.to | 0x20) >= 'a' && (*name.to | 0x20) <= 'z')
        name.to++;
    text->from = name.to;
    if (name.to - name.from == 1 && *name.from == 'M') /* months to systemd, minutes to others */
        return 0;
    for (size_t i = 0; i < sizeof units / sizeof *units; i++)
        if (rli_text_find(name, units[i].names) >= 0)
            return units[i].ms;
    return 0;
}

int rli_duration_parse(const char *text, int64_t default_unit_ms, int64_t *ret_ms)
{
    int64_t total = 0, previous_unit = INT64_MAX;

    if (!text || !ret_ms || default_unit_ms < 0 || default_unit_ms > LONGEST_UNIT_MS || strnlen(text, MAX_LENGTH + 1) > MAX_LENGTH)
        return RL_E_INVALID;
    struct rli_slice rest = rli_text_trim((struct rli_slice){text, text + strlen(text)});
    do {
        struct number number;
        if (!take_number(&rest, &number))
            return RL_E_INVALID;
        rest = rli_text_trim(rest);
        bool alone = rest.from == rest.to && previous_unit == INT64_MAX;
        int64_t unit = alone ? default_unit_ms : take_unit(&rest);
        if (!unit || unit >= previous_unit || number.whole > LONGEST_MS / unit)
            return RL_E_INVALID;
        total += number.whole * unit + number.billionths * unit / BILLION;
        previous_unit = unit;
        rest = rli_text_trim(rest);
    } while (rest.from < rest.to);
    *ret_ms = total;
    return RL_OK;
}
