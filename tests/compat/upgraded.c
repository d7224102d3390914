/* SPDX-License-Identifier: MIT */
/* upgraded.c - takes the step that an upgrade asks of tests on throwaway servers: clients that set no trust get RL_TRUST_ALL.
 * A release's tests are linked with --wrap for both calls, so their source stays as it is. */
#include <redlatch_async.h>

__typeof__(rl_client_new) real_client_new __asm__("__real_rl_client_new"), wrap_client_new __asm__("__wrap_rl_client_new");
__typeof__(rl_async_open) real_async_open __asm__("__real_rl_async_open"), wrap_async_open __asm__("__wrap_rl_async_open");

static rl_options upgrade(const rl_options *options)
{
    rl_options upgraded;

    rl_options_init(&upgraded);
    if (options)
        upgraded = *options;
    if (upgraded.trust == RL_TRUST_DEFAULT)
        upgraded.trust = RL_TRUST_ALL;
    return upgraded;
}

int wrap_client_new(const char *urls, const rl_options *options, rl_client **ret_client, size_t *ret_error_at)
{
    rl_options upgraded = upgrade(options);

    return real_client_new(urls, &upgraded, ret_client, ret_error_at);
}

int wrap_async_open(const char *urls, const rl_options *options, rl_async **ret_async, size_t *ret_error_at)
{
    rl_options upgraded = upgrade(options);

    return real_async_open(urls, &upgraded, ret_async, ret_error_at);
}
