/* SPDX-License-Identifier: MIT */
/* uv_loop.c - a renewed lock on a libuv loop: take it, work in steps on a timer, and release it. If it is lost, the work stops.
 *
 * usage: uv_loop [URL[,URL...] [NAME]]
 */
#include <redlatch_uv.h>

#include <stdio.h>
#include <string.h>

enum { TTL_MS = 2000, STEP_MS = 200, STEPS = 5 };

struct job {
    rl_async *async;
    uv_poll_t locks;
    uv_timer_t timer;
    rl_lock *lock;
    int steps, status;
};

/* With both handles closed, uv_run returns. */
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
    uv_close((uv_handle_t *)&job->timer, NULL);
    uv_close((uv_handle_t *)&job->locks, NULL);
}

static void on_timer(uv_timer_t *timer)
{
    struct job *job = timer->data;

    if (job->steps < STEPS && rl_lock_remaining_ms(job->lock) > 0) {
        printf("step %d of %d\n", ++job->steps, STEPS);
        return;
    }
    uv_timer_stop(timer);
    rl_async_release(job->lock, finish, job); /* ends with RL_LOST if the lock was lost */
}

static void on_acquired(int status, rl_lock *lock, const rl_report *report, void *user_data)
{
    struct job *job = user_data;

    job->lock = lock;
    if (status == RL_OK) {
        uv_timer_start(&job->timer, on_timer, 0, STEP_MS);
    } else {
        finish(status, report, job);
    }
}

int main(int argc, char **argv)
{
    if (argc > 3 || (argc > 1 && argv[1][0] == '-')) {
        fprintf(stderr, "usage: uv_loop [URL[,URL...] [NAME]]\n");
        return 2;
    }
    const char *urls = argc > 1 ? argv[1] : "redis://127.0.0.1:6379";
    uv_loop_t *loop = uv_default_loop();
    struct job job = {0};
    rl_request request;

    rl_request_init(&request);
    request.name = argc > 2 ? argv[2] : "export";
    request.name_len = strlen(request.name);
    request.ttl_ms = TTL_MS;
    request.wait_ms = 35000;
    request.renew = 1;
    int rc = rl_async_open(urls, NULL, &job.async, NULL);
    rc = rc ? rc : rl_async_acquire(job.async, &request, on_acquired, &job, NULL);
    if (rc) {
        fprintf(stderr, "%s\n", rl_last_error());
        rl_async_free(job.async);
        return 1;
    }

    uv_timer_init(loop, &job.timer);
    job.timer.data = &job;
    rc = rl_uv_start(loop, &job.locks, job.async);
    if (rc) {
        fprintf(stderr, "libuv: %s\n", uv_strerror(rc));
        return 1;
    }
    uv_run(loop, UV_RUN_DEFAULT);
    rl_async_free(job.async);
    uv_loop_close(loop);
    return job.status ? 1 : 0;
}
