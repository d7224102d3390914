/* SPDX-License-Identifier: MIT */
/* lite_client.c - a program written against the lite edition of 1.1.6. It uses every function and option.
 *
 * usage: lite_client URLS hold|turn NAME [FENCE-NODE]
 *        lite_client URLS try NAME       keeps trying the lock, and appends to standard output what client.c's contenders do
 * Prints the status and the fencing token; "turn" also extends and releases. MAX_TTL_MS in the environment sets that
 * option and the ttl, and TRUST that option. */
#include "redlatch_lite.h"

#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static long setting(const char *variable, long otherwise)
{
    const char *value = getenv(variable); /* NOLINT(concurrency-mt-unsafe): there is one thread */

    return value ? strtol(value, NULL, 10) : otherwise;
}

static int keep_trying(rl_client *client, const char *name, int64_t ttl_ms)
{
    enum { SECTION_US = 500, REST_US = 3000, LONGEST_S = 300 };
    int status = RL_OK;

    alarm(LONGEST_S); /* Its check ends it sooner, unless that has been killed itself. */
    while (status == RL_OK || status == RL_BUSY || status == RL_E_NO_QUORUM) {
        rl_lock *lock;

        status = rl_acquire(client, name, ttl_ms, 0, &lock);
        if (status == RL_OK) {
            dprintf(STDOUT_FILENO, "in %lld\nwon %ld\n", (long long)rl_lock_fence(lock), setting("SIDE", 0));
            usleep(SECTION_US);
            dprintf(STDOUT_FILENO, "out %lld\n", (long long)rl_lock_fence(lock));
            status = rl_release(lock);
        }
        usleep((useconds_t)getpid() % REST_US + REST_US);
    }
    rl_client_free(client);
    return 1;
}

int main(int argc, char **argv)
{
    rl_options options;
    rl_client *client;
    rl_lock *lock;
    size_t error_at;

    rl_options_init(&options);
    options.prefix = "rl:";
    options.node_timeout_ms = options.cleanup_timeout_ms = 10000;
    options.retry_min_ms = options.retry_max_ms = options.min_validity_ms = 10;
    options.max_ttl_ms = setting("MAX_TTL_MS", 600000);
    options.drift_ppm = 10000;
    options.fence = argc > 4 ? RL_FENCE_NODE : RL_FENCE_QUORUM;
    options.fence_node = argc > 4 ? (uint32_t)strtoul(argv[4], NULL, 10) : 0;
    options.trust = (uint32_t)setting("TRUST", RL_TRUST_AUTO);
    if (argc < 4 || rl_client_new(argv[1], &options, &client, &error_at) != RL_OK)
        return 2;
    if (!strcmp(argv[2], "try"))
        return keep_trying(client, argv[3], options.max_ttl_ms);
    int status = rl_acquire(client, argv[3], options.max_ttl_ms, 0, &lock);
    long long fence = status == RL_OK && rl_lock_remaining_ms(lock) > 0 ? rl_lock_fence(lock) : 0;
    bool whole_turn = !strcmp(argv[2], "turn");

    if (status == RL_OK && whole_turn)
        status = rl_extend(lock, options.max_ttl_ms, NULL);
    if (status == RL_OK && whole_turn)
        status = rl_release(lock);
    else
        rl_lock_free(lock);
    printf("%d %lld %s\n", status, fence, status == RL_OK ? rl_strstatus(status) : rl_last_error());
    rl_client_free(client);
    return 0;
}
