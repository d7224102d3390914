/* SPDX-License-Identifier: MIT */
/* fuzz_url.c - any text as a list of node URLs: taken or refused, with the fault inside it; what reports show of it has no secrets
 * and means the same node. */
#include "fuzz.h"

#include "redlatch.h"

#include "env/url.h"

static int same(const char *a, const char *b)
{
    return a && b ? strcmp(a, b) == 0 : a == b;
}

static void check_shown(const struct rli_url *url)
{
    struct rli_url again[RL_MAX_NODES];
    uint32_t count;
    struct rli_fault fault;

    MUST(rli_urls_parse(url->shown, again, &count, &fault) == RL_OK && count == 1);
    MUST(same(url->host, again->host) && same(url->path, again->path) && url->port == again->port && url->db == again->db &&
         url->tls == again->tls);
    MUST(url->kind == again->kind && url->host_count == again->host_count && same(url->service, again->service));
    for (uint32_t i = 0; i < url->host_count; i++)
        MUST(same(url->hosts[i].host, again->hosts[i].host) && url->hosts[i].port == again->hosts[i].port);
    MUST(!again->user && !again->password && !again->sentinel_user && !again->sentinel_password);
    rli_urls_free(again, count);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct rli_url urls[RL_MAX_NODES];
    char *list = text_of(data, size);
    size_t length = strlen(list);
    struct rli_fault fault = {.at = SIZE_MAX};
    uint32_t count = 0;
    int rc = rli_urls_parse(list, urls, &count, &fault);

    if (rc == RL_OK) {
        MUST(count >= 1 && count <= RL_MAX_NODES);
        for (uint32_t i = 0; i < count; i++) {
            MUST(!urls[i].host != !urls[i].path);
            MUST(urls[i].at < length && (i == 0 || urls[i].at > urls[i - 1].at));
            check_shown(&urls[i]);
        }
        rli_urls_free(urls, count);
    } else {
        MUST(rc == RL_E_INVALID || rc == RL_E_UNSUPPORTED);
        MUST(fault.at <= length && fault.what > 0 &&
             (fault.what <= RL_FAULT_URL_QUERY || fault.what == RL_FAULT_URL_CLUSTER ||
              (fault.what >= RL_FAULT_URL_SEPARATOR && fault.what <= RL_FAULT_URL_SENTINEL) || fault.what == RL_FAULT_URL_HOSTS ||
              fault.what == RL_FAULT_URL_SENTINELS || fault.what == RL_FAULT_URL_LINE_BREAK));
    }
    free(list);
    return 0;
}
