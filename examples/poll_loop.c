/* SPDX-License-Identifier: MIT */
/* poll_loop.c - a lock on a plain poll(2) loop: take it, and release it. Any other loop needs the same two calls.
 *
 * usage: poll_loop [URL[,URL...] [NAME]]
 */
#include <redlatch_async.h>

#include <poll.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>

struct job {
    bool done;
    int status;
};

static void finish(int status, const rl_report *report, void *user_data)
{
    struct job *job = user_data;
    char servers[1000];

    if (status) {
        fprintf(stderr, "%s\n", rl_last_error());
    } else {
        rl_report_format(report, servers, sizeof servers);
        printf("%s: %s\n", rl_strstatus(status), servers);
    }
    job->status = status;
    job->done = true;
}

static void on_acquired(int status, rl_lock *lock, const rl_report *report, void *user_data)
{
    if (status == RL_OK) {
        puts("working under the lock");
        status = rl_async_release(lock, finish, user_data);
    }
    if (status != RL_OK) {
        finish(status, report, user_data);
    }
}

int main(int argc, char **argv)
{
    if (argc > 3 || (argc > 1 && argv[1][0] == '-')) {
        fprintf(stderr, "usage: poll_loop [URL[,URL...] [NAME]]\n");
        return 2;
    }
    const char *urls = argc > 1 ? argv[1] : "redis://127.0.0.1:6379";
    struct job job = {0};
    rl_async *async = NULL;
    rl_request request;

    rl_request_init(&request);
    request.name = argc > 2 ? argv[2] : "invoice-42";
    request.name_len = strlen(request.name);
    request.ttl_ms = 10000;
    request.wait_ms = 35000;
    int rc = rl_async_open(urls, NULL, &async, NULL);
    rc = rc ? rc : rl_async_acquire(async, &request, on_acquired, &job, NULL);

    /* Your own descriptors go beside this one. It covers the library's deadlines, so poll needs no timeout. */
    struct pollfd ready[] = {{.fd = rc ? -1 : rl_async_fd(async), .events = POLLIN}};
    while (rc == RL_OK && !job.done) {
        if (poll(ready, 1, -1) > 0 && ready[0].revents) {
            rc = rl_async_process(async);
        }
    }
    if (rc) {
        fprintf(stderr, "%s\n", rl_last_error());
    }
    rl_async_free(async);
    return rc || job.status ? 1 : 0;
}
