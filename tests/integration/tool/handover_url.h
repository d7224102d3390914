/* SPDX-License-Identifier: MIT */
/* handover_url.h - gives a deployment's URL the forms with ?sentinels=N, for the programs that a test starts. */
#ifndef RLT_HANDOVER_URL_H
#define RLT_HANDOVER_URL_H

#include "../topology/resolver.h"
#include "deployment.h"
#include "tool.h"

static inline int sentinel_port(const ts_deployment *service, int i)
{
    return ts_member_of(service, ts_sentinel_at(service, i))->port;
}

/* NOLINTBEGIN(concurrency-mt-unsafe): no other thread reads the environment */

/* SEED_NAME leads to these ports of 127.0.0.1, in this order. 0 ends the list. */
static inline void set_seed_ports(const int *ports)
{
    char list[128] = "", preload[TS_PRELOAD_SIZE], options[512];
    const char *given = getenv("ASAN_OPTIONS");

    for (; *ports; ports++)
        snprintf(list + strlen(list), sizeof list - strlen(list), "%d ", *ports);
    snprintf(options, sizeof options, "%s:verify_asan_link_order=0", given ? given : "");
    if (!getenv("RL_TEST_SEED_PORTS"))
        setenv("ASAN_OPTIONS", options, 1);
    setenv("RL_TEST_SEED_PORTS", list, 1);
    setenv("LD_PRELOAD", strchr(ts_preload(SEED_RESOLVER, preload), '=') + 1, 1);
}

/* The URL gets the number of Sentinels. With by_name, its only host is SEED_NAME, which has all their addresses. */
static inline void discover_sentinels(ts_deployment *service, bool by_name)
{
    int ports[TS_MAX_MEMBERS] = {0};
    char *hosts = strstr(service->url, "127.0.0.1"), *rest = strdup(by_name ? strchr(hosts, '/') : hosts);

    for (int i = 0; i < service->options.sentinels; i++)
        ports[i] = sentinel_port(service, i);
    set_seed_ports(ports);
    snprintf(hosts, sizeof service->url - (size_t)(hosts - service->url), "%s%s%csentinels=%d", by_name ? SEED_NAME : "", rest,
             strchr(rest, '?') ? '&' : '?', service->options.sentinels);
    free(rest);
    setenv("REDLATCH_URLS", service->url, 1);
    ts_await_sentinels(service);
}

/* NOLINTEND(concurrency-mt-unsafe) */

#endif
