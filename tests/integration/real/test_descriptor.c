/* SPDX-License-Identifier: MIT */
/* test_descriptor.c - what is special about a client of rl_async_open. The tests in ../event run on it as well (driver.h). */
#include "real.h"

#include <redlatch_async.h>
#ifdef TS_UV
#include <redlatch_uv.h>
#endif

#include <fcntl.h>
#include <poll.h>
#include <sys/resource.h>
#include <unistd.h>

struct job {
    rl_async *async;
    void (*then)(struct job *job); /* runs in the callback */
    void *data;
    rl_lock *lock;
    int callbacks, status;
};

static struct job open_job(const char *urls, int64_t node_timeout_ms)
{
    rl_options options = options_with(node_timeout_ms, 300);
    struct job job = {0};

    ts_equal(rl_async_open(urls, &options, &job.async, NULL), RL_OK);
    return job;
}

static void on_done(int status, const rl_report *report, void *user_data)
{
    struct job *job = user_data;

    (void)report;
    job->callbacks++;
    job->status = status;
    if (job->then)
        job->then(job);
}

static void on_acquired(int status, rl_lock *lock, const rl_report *report, void *user_data)
{
    ((struct job *)user_data)->lock = lock;
    on_done(status, report, user_data);
}

static void start(struct job *job, const char *name, int64_t wait_ms)
{
    const rl_request request = {.size = sizeof request, .name = name, .name_len = strlen(name), .ttl_ms = LONG, .wait_ms = wait_ms};

    ts_equal(rl_async_acquire(job->async, &request, on_acquired, job, NULL), RL_OK);
}

static bool is_readable(const struct job *job, int64_t within_ms)
{
    return poll(&(struct pollfd){.fd = rl_async_fd(job->async), .events = POLLIN}, 1, (int)within_ms) > 0;
}

/* Runs the loop until the next callback. Returns what rl_async_process did last. */
static int run(struct job *job)
{
    int rc = RL_OK;

    for (int before = job->callbacks; job->callbacks == before;) {
        ts_check(is_readable(job, LONG), "the descriptor stays silent");
        rc = rl_async_process(job->async);
    }
    return rc;
}

static void cycle(struct job *job)
{
    start(job, "job", LONG);
    run(job);
    ts_equal(job->status, RL_OK);
    ts_equal(rl_async_release(job->lock, on_done, job), RL_OK);
    run(job);
}

static void bad_arguments(void **state)
{
    rl_async *async = NULL;
    size_t at = 0;

    (void)state;
    ts_equal(rl_async_open(p.urls, NULL, NULL, &at), RL_E_INVALID);
    ts_check(at == SIZE_MAX, "at %zu", at);
    ts_equal(rl_async_open(NULL, NULL, &async, NULL), RL_E_INVALID);
    assert_null(async);
    ts_equal(rl_async_fd(NULL), RL_E_INVALID);
    ts_equal(rl_async_process(NULL), RL_E_INVALID);
}

static void count_call(void *calls)
{
    ++*(int *)calls;
}

static void running_out_of_descriptors_leaks_none(void **state)
{
    rl_options options = options_with(SOON, 300);
    struct rlimit before;
    rl_async *async = NULL;
    int freed = 0, failures = 0, rc = RL_E_NO_MEMORY, lowest = dup(STDERR_FILENO);

    (void)state;
    close(lowest);
    options.connect_free = count_call;
    options.connect_data = &freed;
    ts_equal(getrlimit(RLIMIT_NOFILE, &before), 0);
    for (rlim_t limit = (rlim_t)lowest; rc == RL_E_NO_MEMORY && limit < before.rlim_cur; limit++) {
        ts_equal(setrlimit(RLIMIT_NOFILE, &(struct rlimit){limit, before.rlim_max}), 0);
        rc = rl_async_open(p.urls, &options, &async, NULL);
        ts_equal(setrlimit(RLIMIT_NOFILE, &before), 0);
        failures += rc != RL_OK;
    }
    ts_equal(rc, RL_OK);
    ts_check(failures >= 3, "%d failures", failures);
    ts_equal(freed, 0);
    rl_async_free(async);
    ts_equal(freed, 1);
}

static void one_descriptor_outlasts_the_connections(void **state)
{
    struct job job = open_job(ts_server_url(P1), SOON);
    int fd = rl_async_fd(job.async);

    (void)state;
    ts_check(fcntl(fd, F_GETFD) & FD_CLOEXEC, "inherited over exec");
    cycle(&job);
    ts_server_restart(P1);
    cycle(&job);
    ts_equal(job.status, RL_OK);
    ts_equal(rl_async_fd(job.async), fd);
    rl_async_free(job.async);
}

static int wake_ups_within(const struct job *job, int64_t ms)
{
    int count = 0;

    for (int64_t end = ts_mono_ms() + ms, left = ms; left > 0 && is_readable(job, left); left = end - ts_mono_ms(), count++)
        ts_equal(rl_async_process(job->async), RL_OK);
    return count;
}

/* The timer of the last request is left to expire, which saves a system call per request. After that nothing happens. */
static void an_idle_client_causes_no_wake_up(void **state)
{
    const int64_t timeout = 250 * (int64_t)ts_slowness();
    rl_options options;
    struct job job = {0};

    (void)state;
    rl_options_init(&options);
    options.node_timeout_ms = timeout;
    ts_equal(rl_async_open(ts_server_url(P1), &options, &job.async, NULL), RL_OK);
    ts_equal(wake_ups_within(&job, 50), 0);
    ts_equal(rl_async_process(job.async), RL_OK);
    for (int answered = 0; answered < 2; answered = job.status == RL_OK ? answered + 1 : 0)
        cycle(&job); /* a busy machine may time out */
    ts_between(wake_ups_within(&job, 2 * timeout), 0, 1);
    ts_equal(wake_ups_within(&job, 1500), 0);
    rl_async_free(job.async);
}

static void deadlines_need_no_loop_timeout(void **state)
{
    struct job job = open_job(ts_server_url(P1), 100);

    (void)state;
    ts_server_pause(P1);
    start(&job, "job", 0);
    run(&job);
    ts_equal(job.status, RL_E_NO_QUORUM);
    rl_async_free(job.async);
}

/* The timer of the earlier cycle and the new request are due in the same call. */
static void what_a_busy_loop_has_not_sent_is_not_late(void **state)
{
    const int64_t timeout = 400 * (int64_t)ts_slowness();
    struct job job = open_job(ts_server_url(P1), timeout);

    (void)state;
    cycle(&job);
    start(&job, "other", 0);
    ts_sleep_ms(timeout + 50);
    int64_t resumed = ts_mono_ms();
    run(&job);
    ts_check(job.status == RL_OK || ts_mono_ms() - resumed >= timeout - 1, "%s", rl_strstatus(job.status));
    rl_lock_free(job.lock);
    rl_async_free(job.async);
}

static void process_then_free(struct job *job)
{
    ts_equal(rl_async_process(job->async), RL_E_INVALID);
    rl_async_free(job->async);
    ts_equal(rl_async_process(job->async), RL_E_INVALID);
}

static void a_callback_may_free_but_not_process(void **state)
{
    struct job job = open_job(ts_server_url(P1), SOON);

    (void)state;
    job.then = process_then_free;
    start(&job, "job", 0);
    ts_equal(run(&job), RL_E_CLOSED);
    rl_lock_free(job.lock);

    job = open_job(ts_server_url(P1), SOON); /* the callback comes from rl_async_free */
    job.then = process_then_free;
    start(&job, "other", 0);
    rl_async_free(job.async);
    ts_equal(job.status, RL_CANCELED);
}

static void start_and_cancel(struct job *job)
{
    const rl_request request = {.size = sizeof request, .name = "job", .name_len = 3, .ttl_ms = LONG};
    rl_op *op;

    if (job->callbacks == 5)
        return;
    ts_equal(rl_async_acquire(job->async, &request, on_acquired, job, &op), RL_OK);
    rl_op_cancel(op);
}

/* Each callback makes the next one due at once. The server is silent, so only the client can make the descriptor readable. */
static void one_call_runs_one_turn(void **state)
{
    struct job job = open_job(ts_server_url(P1), LONG);

    (void)state;
    cycle(&job);
    ts_server_pause(P1);
    job.callbacks = 0;
    job.then = start_and_cancel;
    start_and_cancel(&job);
    for (int turn = 1; turn <= 5; turn++) {
        ts_check(is_readable(&job, 0), "work is left after %d callbacks", job.callbacks);
        ts_equal(rl_async_process(job.async), RL_OK);
        ts_equal(job.callbacks, turn);
    }
    rl_async_free(job.async);
}

static int use_inherited(int out, void *async)
{
    (void)out;
    ts_equal(rl_async_fd(async), RL_E_FORKED);
    ts_equal(rl_async_process(async), RL_E_FORKED);
    rl_async_free(async);
    return 0;
}

static void a_child_leaves_the_set_alone(void **state)
{
    struct job job = open_job(ts_server_url(P1), SOON);

    (void)state;
    cycle(&job);
    start(&job, "job", 0);
    ts_equal(ts_fork(use_inherited, job.async, NULL, 0, NULL), 0);
    ts_check(is_readable(&job, 0), "the child has taken the wake-up");
    run(&job);
    ts_equal(job.status, RL_OK);
    rl_lock_free(job.lock);
    rl_async_free(job.async);
}

static int linger(int out, void *arg)
{
    (void)out, (void)arg;
    ts_sleep_ms(LONG);
    return 0;
}

/* An epoll set keeps reporting a closed socket for as long as another process has it open. */
static void a_socket_that_a_child_shares_leaves_the_set(void **state)
{
    struct job job = open_job(ts_server_url(P1), LONG);

    (void)state;
    cycle(&job);
    (void)ts_child_start(linger, NULL);
    ts_server_kill(P1);
    ts_check(is_readable(&job, SOON), "the end of the connection goes unnoticed");
    ts_between(wake_ups_within(&job, 200), 1, 3);
    rl_async_free(job.async);
}

#ifdef TS_UV
static void close_and_free(struct job *job)
{
    uv_close(job->data, NULL);
    rl_async_free(job->async);
}

static void only_free(struct job *job)
{
    rl_async_free(job->async);
}

static void on_libuv(void **state)
{
    uv_poll_t handle, second;
    uv_loop_t *loop = uv_default_loop();

    (void)state;
    ts_equal(rl_uv_start(loop, &handle, NULL), UV_EINVAL);
    for (int closes = 0; closes < 2; closes++) {
        struct job job = open_job(p.urls, SOON);
        job.then = closes ? close_and_free : only_free;
        job.data = &handle;
        ts_equal(rl_uv_start(loop, &handle, job.async), 0);
        ts_equal(rl_uv_start(loop, &second, job.async), UV_EEXIST);
        start(&job, closes ? "one" : "other", 0);
        ts_equal(uv_run(loop, UV_RUN_DEFAULT), 0);
        ts_equal(job.callbacks, 1);
        ts_equal(job.status, RL_OK);
        rl_lock_free(job.lock);
        if (!closes) {
            uv_close((uv_handle_t *)&handle, NULL);
            ts_equal(uv_run(loop, UV_RUN_DEFAULT), 0);
        }
    }
}
#endif

static void released(int status, const rl_report *report, void *pending)
{
    (void)status, (void)report;
    --*(int *)pending;
}

/* The recipe of rl_async_free; without `runs`, the same without its loop. */
static void exit_hook(rl_async *async, rl_lock *lock, bool runs)
{
    int pending = 0;

    pending += rl_async_release(lock, released, &pending) == RL_OK;
    struct pollfd ready = {rl_async_fd(async), POLLIN, 0};

    while (runs && pending && (poll(&ready, 1, -1), rl_async_process(async) == RL_OK))
        ;
    rl_async_free(async);
}

static void an_exit_hook_releases_after_the_connection_was_closed(void **state)
{
    (void)state;
    for (int runs = 1; runs >= 0; runs--) {
        struct job job = open_job(ts_server_url(P1), SOON);

        start(&job, "job", 0);
        run(&job);
        ts_equal(job.status, RL_OK);
        ts_ok(P1, "CLIENT KILL TYPE normal");
        ts_check(is_readable(&job, LONG), "the end of the connection is not noticed");
        exit_hook(job.async, job.lock, runs);
        ts_equal(ts_exists(P1, "rl:job"), !runs);
    }
}

static void an_exit_hook_gives_up_on_a_silent_server(void **state)
{
    struct job job = open_job(ts_server_url(P1), modest_timeout());

    (void)state;
    start(&job, "job", LONG);
    run(&job);
    ts_equal(job.status, RL_OK);
    ts_server_pause(P1);
    int64_t began = ts_mono_ms();

    exit_hook(job.async, job.lock, true);
    ts_took(ts_mono_ms() - began, modest_timeout() - 10, modest_timeout() + slack());
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        REAL_TEST(bad_arguments),
        REAL_TEST(running_out_of_descriptors_leaks_none),
        REAL_TEST(one_descriptor_outlasts_the_connections),
        REAL_TEST(an_idle_client_causes_no_wake_up),
        REAL_TEST(deadlines_need_no_loop_timeout),
        REAL_TEST(what_a_busy_loop_has_not_sent_is_not_late),
        REAL_TEST(a_callback_may_free_but_not_process),
        REAL_TEST(one_call_runs_one_turn),
        REAL_TEST(an_exit_hook_releases_after_the_connection_was_closed),
        REAL_TEST(an_exit_hook_gives_up_on_a_silent_server),
        REAL_TEST(a_child_leaves_the_set_alone),
        REAL_TEST(a_socket_that_a_child_shares_leaves_the_set),
#ifdef TS_UV
        REAL_TEST(on_libuv),
#endif
    };
#ifdef TS_UV
    (void)uv_default_loop(); /* its descriptors are no leak of a test */
#endif
    return REAL_RUN("descriptor", tests);
}
