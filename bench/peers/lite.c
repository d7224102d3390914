/* SPDX-License-Identifier: MIT */
/* lite.c - the worker for redlatch's lite edition, with the default options. */
#include <redlatch_lite.h>

#include "worker.h"

static void *open_client(const char *mode, const char *urls)
{
    (void)mode;
    rl_client *client;
    if (rl_client_new(urls, NULL, &client, NULL))
        worker_die(rl_last_error());
    return client;
}

static void close_client(void *client)
{
    rl_client_free(client);
}

static void *acquire(void *client, const char *key, int64_t ttl_ms, int64_t wait_ms, const char **ret_error)
{
    rl_lock *lock;
    if (rl_acquire(client, key, ttl_ms, wait_ms, &lock))
        *ret_error = rl_last_error();
    return lock;
}

static bool release(void *client, void *lock, const char **ret_error)
{
    (void)client;
    int rc = rl_release(lock);
    if (rc)
        *ret_error = rl_last_error();
    return !rc;
}

int main(int argc, char **argv)
{
    static const struct peer peer = {
        .open = open_client, .close = close_client, .acquire = acquire, .release = release, .shared = true};
    return worker_main(argc, argv, &peer);
}
