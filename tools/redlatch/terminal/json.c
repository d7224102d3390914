/* SPDX-License-Identifier: MIT */
/* json.c - see json.h. */
#include "json.h"

#include "escape.h"

#include <inttypes.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>

static int depth;
static bool first = true; /* nothing stands before it in its brackets */

static void begin(const char *key)
{
    if (!first)
        putchar(',');
    first = false;
    if (key)
        printf("\"%s\":", key);
}

void json_open(const char *key, char bracket)
{
    begin(key);
    putchar(bracket);
    first = true;
    depth++;
}

void json_close(char bracket)
{
    putchar(bracket);
    first = false;
    if (--depth == 0) {
        putchar('\n');
        first = true;
    }
}

void json_number(const char *key, int64_t value)
{
    begin(key);
    printf("%" PRId64, value);
}

void json_null(const char *key)
{
    begin(key);
    fputs("null", stdout);
}

void json_decimal(const char *key, double value, int decimals)
{
    begin(key);
    printf("%.*f", decimals, value);
}

static bool is_utf8(const char *value, size_t length)
{
    uint32_t code;

    for (size_t at = 0, step; at < length; at += step)
        if (!(step = utf8_decode(value + at, length - at, &code)))
            return false;
    return true;
}

void json_bytes(const char *key, const void *value, size_t length)
{
    const unsigned char *bytes = value;
    bool text = is_utf8(value, length);

    begin(key);
    printf(text ? "\"" : "{\"hex\":\"");
    for (size_t i = 0; i < length; i++) {
        if (!text)
            printf("%02x", bytes[i]);
        else if (bytes[i] == '"' || bytes[i] == '\\')
            printf("\\%c", bytes[i]);
        else if (bytes[i] < ' ' || bytes[i] == 0x7f)
            printf("\\u%04x", bytes[i]);
        else if (bytes[i] == 0xc2 && bytes[i + 1] < 0xa0) /* a C1 control */
            printf("\\u%04x", bytes[++i]);
        else
            putchar(bytes[i]);
    }
    printf(text ? "\"" : "\"}");
}

void json_text(const char *key, const char *value)
{
    json_bytes(key, value, strlen(value));
}
