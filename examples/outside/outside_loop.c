/* SPDX-License-Identifier: MIT */
/* outside_loop.c - the same on a libevent loop: it takes a lock and releases it.
 *
 * usage: outside_loop URL NAME | outside_loop --version
 */
#include <redlatch_event.h>

#include <event2/event.h>
#include <stdio.h>
#include <string.h>

static int result;

static void on_released(int status, const rl_report *report, void *base)
{
    (void)report;
    result = status;
    if (status) {
        fprintf(stderr, "%s\n", rl_last_error());
    }
    event_base_loopbreak((struct event_base *)base);
}

static void on_acquired(int status, rl_lock *lock, const rl_report *report, void *base)
{
    if (status == RL_OK) {
        status = rl_async_release(lock, on_released, base);
    }
    if (status != RL_OK) {
        on_released(status, report, base);
    }
}

static int run(struct event_base *base, rl_async *async, const char *name)
{
    rl_request request;

    rl_request_init(&request);
    request.name = name;
    request.name_len = strlen(name);
    request.ttl_ms = 10000;
    request.wait_ms = 35000;
    result = rl_async_acquire(async, &request, on_acquired, base, NULL);
    if (result == RL_OK) {
        event_base_dispatch(base);
    } else {
        fprintf(stderr, "%s\n", rl_last_error());
    }
    return result;
}

int main(int argc, char **argv)
{
    if (argc == 2 && strcmp(argv[1], "--version") == 0) {
        printf("redlatch %s on libevent %s\n", rl_version(), event_get_version());
        return 0;
    }
    if (argc != 3) {
        fprintf(stderr, "usage: outside_loop URL NAME | outside_loop --version\n");
        return 2;
    }

    struct event_base *base = event_base_new();
    rl_async *async;
    int rc = base ? rl_async_new(base, -1, argv[1], NULL, &async, NULL) : RL_E_NO_MEMORY;
    if (rc == RL_OK) {
        rc = run(base, async, argv[2]);
        rl_async_free(async);
    } else if (base) {
        fprintf(stderr, "%s\n", rl_last_error());
    }
    if (base) {
        event_base_free(base);
    }
    printf("%s\n", rl_strstatus(rc));
    return rc ? 1 : 0;
}
