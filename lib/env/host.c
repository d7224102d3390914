/* SPDX-License-Identifier: MIT */
/* host.c - see host.h. */
#include "env/host.h"

#include "core/digits.h"

#include <stddef.h>
#include <stdint.h>
#include <string.h>

static const char digits[] = "0123456789", hex_digits[] = "0123456789abcdefABCDEF";

static bool is_letter(unsigned char byte)
{
    return (byte | 0x20) >= 'a' && (byte | 0x20) <= 'z';
}

static bool is_digit(unsigned char byte)
{
    return byte >= '0' && byte <= '9';
}

bool rli_host_name_byte(unsigned char byte)
{
    return is_letter(byte) || is_digit(byte) || byte == '-' || byte == '_' || byte == '.';
}

/* A zone may be any name of an interface. */
bool rli_host_ipv6_byte(unsigned char byte)
{
    return rli_host_name_byte(byte) || byte == ':' || byte == '%' || byte == '~';
}

/* One to four numbers, octal if they begin with 0; the last one fills the bytes that the others leave. */
static bool is_old_ipv4(const char *c)
{
    for (int left = 4; left > 0; left--, c++) {
        uint64_t value = 0, base = *c == '0' ? 8 : 10;
        if (!is_digit((unsigned char)*c))
            return false;
        for (; is_digit((unsigned char)*c); c++) {
            value = value * base + (uint64_t)(*c - '0');
            if ((uint64_t)(*c - '0') >= base || value > UINT32_MAX)
                return false;
        }
        if (*c == '\0')
            return value >> (8 * left) == 0;
        if (*c != '.' || value > 255)
            return false;
    }
    return false;
}

bool rli_host_is_name(const char *text)
{
    const char *c = text;

    if (text[strspn(text, "0123456789.")] == '\0')
        return is_old_ipv4(text);
    do {
        size_t length = strcspn(c, ".");
        if (length == 0 || c[0] == '-' || c[length - 1] == '-')
            return false;
        c += length;
        c += *c == '.';
    } while (*c);
    return true;
}

/* The end of an address: four decimal numbers. */
static bool is_strict_ipv4(const char *c, const char *end)
{
    for (int left = 4; left > 0; left--) {
        size_t length = strspn(c, digits);
        if (rli_decimal(c, length, 255) < 0 || (length > 1 && *c == '0'))
            return false;
        c += length;
        if (left > 1 && *c++ != '.')
            return false;
    }
    return c == end;
}

static bool is_address(const char *c, const char *end)
{
    int groups = 0;
    bool gap = c[0] == ':' && c[1] == ':';

    c += gap ? 2 : 0;
    while (c < end) {
        size_t length = strspn(c, hex_digits);
        if (is_strict_ipv4(c, end)) {
            groups += 2;
            break;
        }
        if (length == 0 || length > 4)
            return false;
        groups++;
        c += length;
        if (c == end)
            break;
        if (*c++ != ':' || c == end)
            return false;
        if (*c == ':' && gap)
            return false;
        gap |= *c == ':';
        c += *c == ':';
    }
    return gap ? groups < 8 : groups == 8;
}

/* fe80::/10 */
static bool is_link_local(const char *c)
{
    return (c[0] | 0x20) == 'f' && (c[1] | 0x20) == 'e' && c[2] && strchr("89abAB", c[2]) && strspn(c, hex_digits) == 4;
}

bool rli_host_is_ipv6(const char *text)
{
    const char *zone = strchr(text, '%');

    if (!zone)
        return is_address(text, text + strlen(text));
    return is_link_local(text) && is_address(text, zone) && zone[1] && !zone[1 + strcspn(zone + 1, "%:")];
}
