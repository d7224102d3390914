/* SPDX-License-Identifier: MIT */
/* renewing_worker.c - work that takes longer than one lease: the library renews it, and the worker stops when it is lost.
 *
 * The worker waits for its next part and for the loss at once, in poll(). With each part it checks in (rl_lock_touch), so that the lock
 * becomes free if it hangs.
 *
 * usage: renewing_worker [URLS [NAME [PARTS]]]      a part takes 200 ms, the lease is 1 s
 */
#include <redlatch_stats.h>

#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { TTL_MS = 1000, WAIT_MS = 35000, PART_MS = 200, TOUCH_WITHIN_MS = 2000 };

/* Readable means lost. A real worker has its own descriptors beside this one. */
static int work(rl_lock *lock, int parts)
{
    struct pollfd lost = {.fd = rl_lock_lost_fd(lock), .events = POLLIN};

    if (lost.fd < 0) {
        return lost.fd; /* an enum rl_status */
    }
    for (int part = 1; part <= parts; part++) {
        printf("part %d of %d; the lease has %" PRId64 " ms left\n", part, parts, rl_lock_remaining_ms(lock));
        fflush(stdout);
        if (poll(&lost, 1, PART_MS) > 0 || rl_lock_touch(lock) == RL_LOST) {
            fprintf(stderr, "stopped: %s\n", rl_strreason(rl_lock_lost_reason(lock)));
            return RL_LOST;
        }
    }
    return RL_OK;
}

/* What the client has counted: here for one lock, in a service for all. */
static void summarize(rl_client *client)
{
    rl_stats_values counts = {.size = sizeof counts};
    rl_stats *stats;

    if (rl_stats_new(&stats) != RL_OK) {
        return;
    }
    if (rl_client_stats(client, stats) == RL_OK && rl_stats_get(stats, &counts) == RL_OK) {
        printf("held for %.1f s; renewed %" PRIu64 " times, in jeopardy %" PRIu64 " times\n", (double)counts.hold.sum_ns / 1e9,
               counts.renewals[RL_RESULT_OK], counts.jeopardies);
    }
    rl_stats_free(stats);
}

static int take(rl_client *client, const char *name, rl_report *report, rl_lock **ret_lock)
{
    rl_request request;

    rl_request_init(&request);
    request.name = name;
    request.name_len = strlen(name);
    request.ttl_ms = TTL_MS;
    request.wait_ms = WAIT_MS;
    request.renew = 1;
    request.touch_within_ms = TOUCH_WITHIN_MS;
    request.max_hold_ms = 60 * 60 * 1000; /* whatever happens, an hour is enough */
    return rl_acquire_with(client, &request, report, ret_lock);
}

int main(int argc, char **argv)
{
    const char *urls = argc > 1 ? argv[1] : "redis://127.0.0.1:6379", *name = argc > 2 ? argv[2] : "reindex";
    int parts = argc > 3 ? atoi(argv[3]) : 20;
    if (argc > 4 || urls[0] == '-' || parts < 1) {
        fprintf(stderr, "usage: renewing_worker [URLS [NAME [PARTS]]]\n");
        return 2;
    }
    rl_client *client = NULL;
    rl_report *report = NULL;
    rl_lock *lock;
    int rc = rl_client_new(urls, NULL, &client, NULL);

    rc = rc ? rc : rl_report_new(&report);
    rc = rc ? rc : take(client, name, report, &lock);
    if (rc == RL_OK) {
        int worked = work(lock, parts), released = rl_release_with(lock, 0, report);
        rc = worked ? worked : released;
        summarize(client);
    }
    if (rc) {
        fprintf(stderr, "%s\n", rl_last_error());
    } else {
        char servers[1000];
        rl_report_format(report, servers, sizeof servers);
        printf("%s: %s\n", rl_strstatus(rc), servers);
    }
    rl_report_free(report);
    rl_client_free(client);
    return rc ? EXIT_FAILURE : EXIT_SUCCESS;
}
