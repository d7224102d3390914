/* SPDX-License-Identifier: MIT */
/* inherit.c - encodes and decodes REDLATCH_SETTINGS. Its entries are those of `own_keys`, and then every option. */
#include "inherit.h"

#include "api/private.h"
#include "terminal/escape.h"

#include <errno.h>
#include <limits.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define OWN(field, its_kind) .name = #field, .offset = offsetof(struct inheritance, field), .kind = RLI_OPTION_##its_kind

static const struct rli_option own_keys[] = {
    {OWN(urls, TEXT)}, {OWN(urls_file, PATH)}, {OWN(config, PATH)}, {OWN(refusal, TEXT)}, {OWN(config_variable, TEXT)},
};
enum { OWN_KEYS = sizeof own_keys / sizeof *own_keys };

/* Returns false behind the last. The key's offset counts from the start of struct inheritance. */
static bool key_at(size_t index, struct rli_option *ret)
{
    const struct rli_option *row = index < OWN_KEYS ? &own_keys[index] : rli_option_at(index - OWN_KEYS);

    if (!row)
        return false;
    size_t base = row->is_tls ? offsetof(struct inheritance, tls) : offsetof(struct inheritance, options);

    *ret = *row;
    ret->offset = (uint16_t)(row->offset + (index < OWN_KEYS ? 0 : base));
    return true;
}

/* Returns false if the text does not fit. */
static bool append(char to[INHERIT_SIZE], const char *text, const char *to_escape)
{
    size_t length = strlen(to);

    for (; *text; text++) {
        if (length + sizeof "\\xhh" > INHERIT_SIZE)
            return false;
        if (strchr(to_escape, *text))
            length += (size_t)snprintf(to + length, sizeof "\\xhh", "\\x%02x", (unsigned char)*text);
        else
            to[length++] = *text;
        to[length] = '\0';
    }
    return true;
}

static bool append_entry(char to[INHERIT_SIZE], const struct rli_option *key, const struct inheritance *from)
{
    static const char special[] = " \\\n";
    char number[24], directory[PATH_MAX];
    const char *value = number;

    if (rli_option_is_text(key))
        value = rli_option_get_text(key, from);
    else
        snprintf(number, sizeof number, "%lld", (long long)rli_option_get(key, from));
    /* A source of fencing tokens that nobody has chosen must not replace the nested command's default. */
    if (!value || (key->offset == offsetof(struct inheritance, options.fence) && !from->options.fence))
        return true;
    bool fits = append(to, key->name, "") && append(to, "=", "");
    /* Links stay unresolved: a secret store replaces its files by changing one. */
    if (key->kind == RLI_OPTION_PATH && *value && *value != '/')
        fits = fits && getcwd(directory, sizeof directory) && append(to, directory, special) && append(to, "/", "");
    return fits && append(to, value, special) && append(to, " ", "");
}

void inherit_encode(const struct inheritance *from, char ret[INHERIT_SIZE])
{
    struct rli_option key;

    *ret = '\0';
    for (size_t i = 0; key_at(i, &key); i++) {
        if (!append_entry(ret, &key, from)) {
            snprintf(ret, INHERIT_SIZE, "refusal=");
            append(ret, "they are too long, or its working directory is gone", " ");
            return;
        }
    }
}

static bool decode_value(const struct rli_option *key, char *value, struct inheritance *to)
{
    char *end;

    if (rli_option_is_text(key)) {
        unescape(value);
        rli_option_set_text(key, to, value);
        return true;
    }
    errno = 0;
    int64_t number = strtoll(value, &end, 10);
    if (errno || end == value || *end)
        return false;
    rli_option_set(key, to, number);
    return rli_option_get(key, to) == number;
}

static bool decode_entry(const char *name, char *value, struct inheritance *to)
{
    struct rli_option key;

    for (size_t i = 0; key_at(i, &key); i++)
        if (strcmp(key.name, name) == 0)
            return decode_value(&key, value, to);
    return false;
}

bool inherit_decode(char *text, struct inheritance *to)
{
    char *rest;

    for (char *value = strtok_r(text, " ", &rest); value; value = strtok_r(NULL, " ", &rest)) {
        const char *name = strsep(&value, "=");

        if (!value || !decode_entry(name, value, to))
            return false;
    }
    return true;
}
