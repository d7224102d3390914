/* SPDX-License-Identifier: MIT */
/* lite.c - see lite.h. */
#include "lite.h"

#include "redlatch_lite.h"

rl_client *ts_lite_client(const char *urls, struct ts_lite_options given)
{
    rl_options options;
    rl_options_init(&options);
    if (given.node_timeout_ms != 0)
        options.node_timeout_ms = given.node_timeout_ms;
    if (given.retry_max_ms != 0)
        options.retry_max_ms = given.retry_max_ms;
    options.max_ttl_ms = given.max_ttl_ms;
    options.fence = given.fence;
    options.trust = given.trust;
    rl_client *client;
    return rl_client_new(urls, &options, &client, NULL) == RL_OK ? client : NULL;
}
