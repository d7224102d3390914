/* SPDX-License-Identifier: MIT */
/* hash_slot.c - the key distribution of the Redis Cluster specification. */
#include "proto/hash_slot.h"

#include "os/hot.h"

#include <string.h>

/* CRC-16/XMODEM (polynomial 0x1021), a byte at a time. The polynomial has so few terms that shifts replace a table. */
static uint16_t crc16(const char *bytes, size_t size)
{
    unsigned crc = 0;

    for (size_t i = 0; i < size; i++) {
        unsigned top = (crc >> 8 ^ (unsigned char)bytes[i]) & 0xff;
        top ^= top >> 4;
        crc = (crc << 8 ^ top << 12 ^ top << 5 ^ top) & 0xffff;
    }
    return (uint16_t)crc;
}

/* The length of the hash tag, or 0. */
static size_t find_tag(const char *key, size_t key_len, const char **ret_tag)
{
    const char *open = key_len ? memchr(key, '{', key_len) : NULL;
    const char *close = open ? memchr(open, '}', key_len - (size_t)(open - key)) : NULL;

    if (!close)
        return 0;
    *ret_tag = open + 1;
    return (size_t)(close - open) - 1;
}

RLI_HOT uint16_t rli_hash_slot(const char *key, size_t key_len)
{
    const char *tag = NULL;
    size_t tag_len = find_tag(key, key_len, &tag);

    return (tag_len ? crc16(tag, tag_len) : crc16(key, key_len)) % RLI_SLOTS;
}

bool rli_has_hash_tag(const char *key, size_t key_len)
{
    const char *tag;

    return find_tag(key, key_len, &tag) > 0;
}

bool rli_same_hash_tag(const char *a, size_t a_len, const char *b, size_t b_len)
{
    const char *a_tag = "", *b_tag = "";
    size_t length = find_tag(a, a_len, &a_tag);

    return length && find_tag(b, b_len, &b_tag) == length && memcmp(a_tag, b_tag, length) == 0;
}

bool rli_has_stray_brace(const char *key, size_t key_len)
{
    return key_len && (memchr(key, '{', key_len) || memchr(key, '}', key_len)) && !rli_has_hash_tag(key, key_len);
}
