/* SPDX-License-Identifier: MIT */
/* inherit.c - encodes and decodes REDLATCH_SETTINGS. The table must have every key of a config file. */
#include "inherit.h"

#include "terminal/escape.h"

#include <errno.h>
#include <limits.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* An OPTIONAL_INT64 is left out while it is 0, because a nested command of an older release refuses a key that it does not know.
 * So is the source of fencing tokens, whose 0 would replace that command's default. */
enum kind { TEXT, PATH, INT64, OPTIONAL_INT64, UINT32 };

#define OWN(field) #field, offsetof(struct inheritance, field)
#define OPTION(field) #field, offsetof(struct inheritance, options.field)
#define TLS(field) #field, offsetof(struct inheritance, tls.field)

static const struct key {
    const char *name;
    size_t offset;
    enum kind kind;
} keys[] = {
    {OWN(urls), TEXT},
    {OWN(urls_file), PATH},
    {OWN(config), PATH},
    {OWN(refusal), TEXT},
    {OWN(config_variable), TEXT},
    {OPTION(prefix), TEXT},
    {OPTION(quorum), UINT32},
    {OPTION(fence), UINT32},
    {OPTION(fence_node), UINT32},
    {OPTION(fence_retention_ms), OPTIONAL_INT64},
    {OPTION(trust), UINT32},
    {OPTION(max_ttl_ms), INT64},
    {OPTION(drift_ppm), UINT32},
    {OPTION(lock_delay_ms), INT64},
    {OPTION(node_timeout_ms), INT64},
    {OPTION(cleanup_timeout_ms), INT64},
    {OPTION(path_timeout_ms), INT64},
    {OPTION(retry_min_ms), INT64},
    {OPTION(retry_max_ms), INT64},
    {OPTION(min_validity_ms), INT64},
    {OPTION(reserve_ms), INT64},
    {OPTION(check_ms), INT64},
    {OPTION(renew_batch), UINT32},
    {OPTION(queue), UINT32},
    {OPTION(proxy), UINT32},
    {OPTION(client_name), TEXT},
    {OPTION(groups), TEXT},
    {OPTION(address_map), TEXT},
    {OPTION(require_verify), UINT32},
    {TLS(ca_file), PATH},
    {TLS(ca_dir), PATH},
    {TLS(cert_file), PATH},
    {TLS(key_file), PATH},
    {TLS(server_name), TEXT},
    {TLS(verify), UINT32},
    {TLS(min_version), UINT32},
};
enum { KEYS = sizeof keys / sizeof *keys };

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

static bool append_entry(char to[INHERIT_SIZE], const struct key *key, const void *field)
{
    static const char special[] = " \\\n";
    char number[24], directory[PATH_MAX];
    const char *value = number;

    if (key->kind == TEXT || key->kind == PATH)
        value = *(const char *const *)field;
    else
        snprintf(number, sizeof number, "%lld",
                 (long long)(key->kind == UINT32 ? *(const uint32_t *)field : *(const int64_t *)field));
    bool is_optional = key->kind == OPTIONAL_INT64 || key->offset == offsetof(struct inheritance, options.fence);

    if (!value || (is_optional && strcmp(value, "0") == 0))
        return true;
    bool fits = append(to, key->name, "") && append(to, "=", "");
    /* Links stay unresolved: a secret store replaces its files by changing one. */
    if (key->kind == PATH && *value && *value != '/')
        fits = fits && getcwd(directory, sizeof directory) && append(to, directory, special) && append(to, "/", "");
    return fits && append(to, value, special) && append(to, " ", "");
}

void inherit_encode(const struct inheritance *from, char ret[INHERIT_SIZE])
{
    *ret = '\0';
    for (size_t i = 0; i < KEYS; i++) {
        if (!append_entry(ret, &keys[i], (const char *)from + keys[i].offset)) {
            snprintf(ret, INHERIT_SIZE, "refusal=");
            append(ret, "they are too long, or its working directory is gone", " ");
            return;
        }
    }
}

static bool decode_value(const struct key *key, char *value, void *field)
{
    char *end;

    if (key->kind == TEXT || key->kind == PATH) {
        unescape(value);
        *(const char **)field = value;
        return true;
    }
    errno = 0;
    int64_t number = strtoll(value, &end, 10);
    if (errno || end == value || *end || (key->kind == UINT32 && number != (uint32_t)number))
        return false;
    if (key->kind != UINT32)
        *(int64_t *)field = number;
    else
        *(uint32_t *)field = (uint32_t)number;
    return true;
}

bool inherit_decode(char *text, struct inheritance *to)
{
    char *rest;

    for (char *value = strtok_r(text, " ", &rest); value; value = strtok_r(NULL, " ", &rest)) {
        const char *name = strsep(&value, "=");
        const struct key *key = keys;

        while (key < keys + KEYS && strcmp(key->name, name) != 0)
            key++;
        if (!value || key == keys + KEYS || !decode_value(key, value, (char *)to + key->offset))
            return false;
    }
    return true;
}
