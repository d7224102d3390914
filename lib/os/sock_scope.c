/* SPDX-License-Identifier: MIT */
/* sock_scope.c - classifies socket addresses by how far they reach. */
#include "os/sock_scope.h"

#include <netinet/in.h>
#include <string.h>
#include <strings.h>
#include <sys/socket.h>
#include <unistd.h>

bool rli_address_equal(const struct rli_address *a, const struct rli_address *b)
{
    return a->size == b->size && memcmp(a->bytes, b->bytes, a->size) == 0;
}

static enum rli_scope ipv4_scope(const unsigned char bytes[4])
{
    if (bytes[0] == 127 || bytes[0] == 0)
        return RLI_SCOPE_HOST;
    if (bytes[0] == 169 && bytes[1] == 254)
        return RLI_SCOPE_LINK;
    /* 240.0.0.0/4 is reserved, but some container networks use it. */
    return (bytes[0] & 0xf0) == 224 || memcmp(bytes, "\xff\xff\xff\xff", 4) == 0 ? RLI_SCOPE_NONE : RLI_SCOPE_GLOBAL;
}

static enum rli_scope ipv6_scope(const struct in6_addr *address)
{
    if (IN6_IS_ADDR_LOOPBACK(address) || IN6_IS_ADDR_UNSPECIFIED(address))
        return RLI_SCOPE_HOST;
    if (IN6_IS_ADDR_V4MAPPED(address) || IN6_IS_ADDR_V4COMPAT(address))
        return ipv4_scope(address->s6_addr + 12);
    if (IN6_IS_ADDR_LINKLOCAL(address))
        return RLI_SCOPE_LINK;
    return IN6_IS_ADDR_MULTICAST(address) ? RLI_SCOPE_NONE : RLI_SCOPE_GLOBAL;
}

enum rli_scope rli_address_scope(const struct rli_address *address)
{
    union {
        struct sockaddr any;
        struct sockaddr_in v4;
        struct sockaddr_in6 v6;
    } peer;

    memcpy(&peer, address->bytes, sizeof peer);
    switch (address->size > sizeof(sa_family_t) ? peer.any.sa_family : AF_UNSPEC) {
    case AF_INET:
        return ipv4_scope((const unsigned char *)&peer.v4.sin_addr);
    case AF_INET6:
        return ipv6_scope(&peer.v6.sin6_addr);
    case AF_UNIX:
        return RLI_SCOPE_NONE;
    default:
        return RLI_SCOPE_GLOBAL;
    }
}

static bool same_first_label(const char *a, const char *b)
{
    size_t length = strcspn(a, ".");

    return length == strcspn(b, ".") && strncasecmp(a, b, length) == 0;
}

bool rli_is_machine_name(const char *host)
{
    return !same_first_label(host, "localhost") && !rli_address_numeric(host, 1, &(struct rli_address){0});
}

bool rli_is_own_name(const char *host, const struct rli_address *address, bool listed)
{
    struct sockaddr_in peer;
    char own[256] = "";

    if (rli_address_scope(address) != RLI_SCOPE_HOST || !rli_is_machine_name(host))
        return false;
    memcpy(&peer, address->bytes, sizeof peer);
    return listed || (peer.sin_family == AF_INET && memcmp(&peer.sin_addr, "\x7f\0\1\1", 4) == 0 &&
                      gethostname(own, sizeof own - 1) == 0 && same_first_label(host, own));
}

bool rli_scope_allows(enum rli_scope source_scope, const struct rli_address *announced)
{
    enum rli_scope scope = rli_address_scope(announced);

    return scope == RLI_SCOPE_GLOBAL || (scope == source_scope && scope != RLI_SCOPE_NONE);
}
