/* SPDX-License-Identifier: MIT */
/* test_events.c - on_event of the blocking calls: what becomes of a held lock is told by a thread of the library, once, and never to anybody
 * who has released; why a call waits, by that call. Decision D19 */
#include "real.h"

struct told {
    atomic_int kinds[RL_EVENT_LOST + 1];
    atomic_int reason, running, ended;
    int slow_ms; /* how long the callback takes */
    pthread_t holder;
};

static void on_event(rl_lock *lock, const rl_event *event, void *event_data)
{
    struct told *told = event_data;
    atomic_store(&told->running, 1);
    ts_check(!pthread_equal(pthread_self(), told->holder), "told by the holder's own thread");
    ts_check(event->size == sizeof *event, "size %zu", event->size);
    ts_check((rl_lock_remaining_ms(lock) > 0) == (event->remaining_ms > 0), "%d ms are left", (int)event->remaining_ms);
    atomic_store(&told->reason, event->reason);
    ts_sleep_ms(told->slow_ms);
    atomic_fetch_add(&told->ended, 1);
    atomic_fetch_add(&told->kinds[event->kind], 1);
}

static rl_lock *told_of(rl_client *client, int64_t ttl_ms, uint32_t renew, struct told *told)
{
    rl_request request;
    rl_lock *lock;
    told->holder = pthread_self();
    rl_request_init(&request);
    request.name = "job";
    request.name_len = 3;
    request.ttl_ms = ttl_ms;
    request.renew = renew;
    request.on_event = on_event;
    request.event_data = told;
    ts_equal(rl_acquire_with(client, &request, NULL, &lock), RL_OK);
    return lock;
}

static void await(atomic_int *count)
{
    for (int64_t end = ts_mono_ms() + 4 * SOON; !atomic_load(count) && !ts_is_past(end);)
        ts_sleep_ms(2);
    ts_check(atomic_load(count) > 0, "not told");
}

static void a_loss_is_told_once(void **state)
{
    (void)state;
    for (uint32_t renew = 0; renew < 2; renew++) {
        struct told told = {0};
        rl_client *client = patient(p.urls);
        rl_lock *lock = told_of(client, 1000, renew, &told);
        for (int i = 0; i < 3; i++)
            ts_del(p.at[i], "rl:job");
        await(&told.kinds[RL_EVENT_LOST]);
        ts_equal(told.reason, renew ? RL_LOST_QUORUM_GONE : RL_LOST_EXPIRED);
        ts_equal(rl_lock_remaining_ms(lock) > 0, 0);
        ts_equal(rl_release(lock), RL_LOST);
        rl_client_free(client);
        ts_equal(told.kinds[RL_EVENT_LOST], 1);
    }
}

static void jeopardy_and_recovery_are_told(void **state)
{
    struct told told = {0};
    rl_client *client = hasty(ts_server_url(P1), 100);
    (void)state;
    warm_up(client);
    rl_lock *lock = told_of(client, LONG / 3, 1, &told);
    ts_server_pause(P1);
    await(&told.kinds[RL_EVENT_JEOPARDY]);
    ts_equal(told.reason, RL_LOST_EXPIRED);
    ts_server_resume(P1);
    await(&told.kinds[RL_EVENT_RECOVERED]);
    rl_lock_free(lock);
    rl_client_free(client);
    ts_equal(told.kinds[RL_EVENT_LOST], 0);
}

/* What the callback uses may go as soon as the handle has ended: whoever ends it waits for a callback that runs. */
static void the_end_of_a_handle_waits_for_its_callback(void **state)
{
    (void)state;
    for (int i = 0; i < 2; i++) {
        struct told told = {.slow_ms = 300};
        rl_client *client = patient(ts_server_url(P1));
        rl_lock *lock = told_of(client, 300, 0, &told);
        await(&told.running);
        if (i)
            rl_lock_free(lock);
        else
            ts_equal(rl_release(lock), RL_LOST);
        ts_equal(told.ended, 1);
        rl_client_free(client);
    }
}

/* A slow callback keeps nobody from working: who waits for an answer drives. */
static void others_work_meanwhile(void **state)
{
    struct told told = {.slow_ms = 1000};
    rl_client *client = patient(p.urls);
    rl_lock *lock = told_of(client, 300, 0, &told), *other = NULL;
    (void)state;
    await(&told.running);
    for (int i = 0; i < 20; i++) {
        ts_equal(rl_acquire(client, "other", LONG, 0, &other), RL_OK);
        ts_equal(rl_release(other), RL_OK);
    }
    rl_lock_free(lock);
    rl_client_free(client);
}

/* ---- While a call waits ------------------------------------------------------------------------------------------------------------ */

struct waiting {
    pthread_t caller;
    int events, failures;
    rl_lock *holder; /* to be released when the wait is told of */
    rl_cancel *cancel;
    char line[1000];
};

static void on_waiting(rl_lock *lock, const rl_event *event, void *event_data)
{
    struct waiting *waiting = event_data;
    ts_check(!lock && event->kind == RL_EVENT_WAITING && pthread_equal(pthread_self(), waiting->caller), "kind %d", event->kind);
    ts_check(event->waited_ms >= 0 && event->remaining_ms == 0, "%d ms", (int)event->waited_ms);
    waiting->events++;
    waiting->failures += event->status == RL_E_NO_QUORUM;
    rl_report_format(event->report, waiting->line, sizeof waiting->line);
    if (waiting->holder)
        ts_equal(rl_release(waiting->holder), RL_OK);
    if (waiting->cancel)
        rl_cancel_set(waiting->cancel);
    waiting->holder = NULL;
}

static int wait_for_job(rl_client *client, struct waiting *waiting, rl_lock **ret_lock)
{
    rl_request request;
    waiting->caller = pthread_self();
    rl_request_init(&request);
    request.name = "job";
    request.name_len = 3;
    request.ttl_ms = request.wait_ms = LONG;
    request.on_event = on_waiting;
    request.event_data = waiting;
    request.cancel = waiting->cancel;
    return rl_acquire_with(client, &request, NULL, ret_lock);
}

/* Who waits is told by whom the lock is held, on its own thread, where it may make calls on the same client. */
static void waiting_is_told_with_the_holder(void **state)
{
    (void)state;
    for (int i = 0; i < 4; i++) {
        struct waiting waiting = {0};
        const char *urls = i & 1 ? p.urls : ts_server_url(P1);
        rl_client *client = i & 2 ? polling(urls) : patient(urls);
        rl_request request;
        rl_lock *lock;
        rl_request_init(&request);
        request.name = "job";
        request.name_len = 3;
        request.ttl_ms = LONG;
        request.label = "web-3:812";
        ts_equal(rl_acquire_with(client, &request, NULL, &waiting.holder), RL_OK);
        ts_equal(wait_for_job(client, &waiting, &lock), RL_OK);
        ts_equal(waiting.events, 1);
        ts_check(strstr(waiting.line, "web-3:812 (") && strstr(waiting.line, "this client holds it"), "case %d: %s", i,
                 waiting.line);
        ts_equal(rl_release(lock), RL_OK);
        rl_client_free(client);
    }
}

/* ... and of what is wrong. The wait can be ended there. */
static void failures_are_told_while_waiting(void **state)
{
    struct waiting waiting = {0};
    rl_client *client = hasty("redis://127.0.0.1:1", 200);
    rl_lock *lock;
    (void)state;
    ts_equal(rl_cancel_new(client, &waiting.cancel), RL_OK);
    ts_equal(wait_for_job(client, &waiting, &lock), RL_CANCELED);
    ts_check(waiting.events == 1 && waiting.failures == 1, "%d events", waiting.events);
    ts_check(strstr(waiting.line, "Connection refused"), "%s", waiting.line);
    rl_cancel_free(waiting.cancel);
    rl_client_free(client);
}

/* ---- At an interval ---------------------------------------------------------------------------------------------------------------- */

enum { INTERVAL = 20 };

struct interval {
    rl_client *client;
    rl_cancel *cancel;
    atomic_int events, outages;
    atomic_bool stop; /* the host's flag */
    bool is_off;
    int slow_ms, first_status, first_outcome, result;
    pthread_t thread;
};

static void on_interval(rl_lock *lock, const rl_event *event, void *event_data)
{
    struct interval *interval = event_data;

    if (lock)
        return;
    if (interval->events == 0) {
        interval->first_status = event->status;
        interval->first_outcome = said(event->report, 0).outcome;
    }
    ts_sleep_ms(interval->slow_ms);
    interval->outages += event->status == RL_E_NO_QUORUM;
    interval->events++;
    if (interval->stop)
        rl_cancel_set(interval->cancel);
}

static void *wait_at_interval(void *arg)
{
    struct interval *interval = arg;
    rl_request request = {.size = sizeof request, .name = "job", .name_len = 3, .ttl_ms = LONG, .wait_ms = LONG};
    rl_lock *lock;

    request.on_event = on_interval;
    request.event_data = interval;
    request.event_interval_ms = interval->is_off ? 0 : INTERVAL;
    request.cancel = interval->cancel;
    interval->result = rl_acquire_with(interval->client, &request, NULL, &lock);
    rl_lock_free(lock);
    return NULL;
}

static void start_waiting(struct interval *interval, rl_client *client)
{
    interval->client = client;
    ts_equal(rl_cancel_new(client, &interval->cancel), RL_OK);
    ts_equal(pthread_create(&interval->thread, NULL, wait_at_interval, interval), 0);
}

static int end_waiting(struct interval *interval)
{
    ts_equal(pthread_join(interval->thread, NULL), 0);
    rl_cancel_free(interval->cancel);
    return interval->result;
}

static void await_events(struct interval *interval, int more)
{
    int wanted = interval->events + more;

    for (int64_t end = ts_mono_ms() + SOON; interval->events < wanted; ts_sleep_ms(1))
        ts_check(!ts_is_past(end), "%d events of %d", (int)interval->events, wanted);
}

static void stop_by_flag(struct interval *interval)
{
    int64_t set_at = ts_mono_ms();

    interval->stop = true;
    ts_equal(end_waiting(interval), RL_CANCELED);
    print_message("the flag ended the wait after %d ms\n", (int)(ts_mono_ms() - set_at));
    ts_took(ts_mono_ms() - set_at, 0, 100 + 2 * interval->slow_ms + ts_held_up_ms());
}

/* The callback may take longer than the interval. */
static void a_flag_ends_a_wait_for_a_silent_server(void **state)
{
    (void)state;
    for (int slow_ms = 0; slow_ms <= 2 * INTERVAL; slow_ms += 2 * INTERVAL) {
        struct interval interval = {.slow_ms = slow_ms};
        rl_client *client = hasty(ts_server_url(P1), LONG);

        warm_up(client);
        ts_server_pause(P1);
        start_waiting(&interval, client);
        await_events(&interval, 3);
        stop_by_flag(&interval);
        ts_equal(interval.first_status, RL_E_NO_QUORUM);
        ts_equal(interval.first_outcome, RL_NODE_PENDING);
        ts_server_resume(P1);
        rl_client_free(client);
        check_gone("rl:job");
    }
}

/* The first thread does the I/O, and has no interval. The second only sleeps, and sets its next timer when the first is back in
 * poll(2), where nothing else wakes it. */
static void a_flag_ends_a_wait_while_another_thread_drives(void **state)
{
    struct interval interval = {.slow_ms = 5}, other = {.is_off = true};
    rl_options options = options_with(SOON, 300);

    options.check_ms = 600000;
    rl_client *client = client_with(p.urls, &options);
    rl_lock *holder = taken_everywhere(client, "job", 3);

    (void)state;
    start_waiting(&other, client);
    await_events(&other, 1);
    start_waiting(&interval, client);
    await_events(&interval, 15);
    stop_by_flag(&interval);
    ts_equal(rl_release(holder), RL_OK);
    ts_equal(end_waiting(&other), RL_OK);
    rl_client_free(client);
}

/* The client knows that the lock is contended, so the second thread lines up behind the first and makes no attempt. */
static void a_thread_in_line_is_told_a_public_status(void **state)
{
    struct interval first = {0}, second = {0};
    rl_client *other = patient(ts_server_url(P1)), *client = hasty(ts_server_url(P1), LONG);
    rl_lock *holder = taken(other, "job", LONG), *lock;

    (void)state;
    ts_equal(rl_acquire(client, "job", LONG, 100, &lock), RL_BUSY);
    ts_server_pause(P1);
    start_waiting(&first, client);
    await_events(&first, 1);
    start_waiting(&second, client);
    await_events(&second, 1);
    stop_by_flag(&second);
    stop_by_flag(&first);
    ts_server_resume(P1);
    ts_equal(second.first_status, RL_BUSY);
    rl_client_free(client);
    ts_equal(rl_release(holder), RL_OK);
    rl_client_free(other);
}

static void a_thread_in_line_is_told_of_an_outage(void **state)
{
    struct interval first = {0}, second = {.is_off = true};
    rl_client *other = patient(ts_server_url(P1)), *client = hasty(ts_server_url(P1), 300);
    rl_lock *holder = taken(other, "job", LONG), *lock;

    (void)state;
    warm_up(client);
    ts_in_time(rl_acquire(client, "job", LONG, 100, &lock) == RL_BUSY, "%s", rl_last_error());
    ts_server_pause(P1);
    start_waiting(&first, client);
    await_events(&first, 1);
    start_waiting(&second, client);
    await(&second.outages);
    rl_client_stop(client);
    ts_equal(end_waiting(&first), RL_CANCELED);
    ts_equal(end_waiting(&second), RL_CANCELED);
    ts_server_resume(P1);
    rl_client_free(client);
    ts_equal(rl_release(holder), RL_OK);
    rl_client_free(other);
}

static void await_places(int64_t count)
{
    for (int64_t end = ts_mono_ms() + SOON; ts_command_int(P1, "ZCARD {rl:job}:queue") < count; ts_sleep_ms(1))
        ts_check(!ts_is_past(end), "waiter %d has not queued", (int)count);
}

static void the_interval_costs_no_request_and_no_place(void **state)
{
    struct interval first = {0}, second = {0};
    rl_options options = options_with(SOON, 300);

    (void)state;
    options.check_ms = 600000; /* The first waiter looks by itself after a twentieth of this. */
    rl_client *clients[] = {client_with(ts_server_url(P1), &options), client_with(ts_server_url(P1), &options)};
    rl_lock *holder = taken(clients[0], "job", 4 * (int64_t)LONG);

    start_waiting(&first, clients[0]);
    await_places(1);
    start_waiting(&second, clients[1]);
    await_places(2);
    int64_t scripts = ts_calls(P1, "evalsha");

    await_events(&first, 15);
    ts_equal(ts_calls(P1, "evalsha"), scripts);
    ts_equal(rl_release(holder), RL_OK);
    ts_equal(end_waiting(&first), RL_OK);
    stop_by_flag(&second);
    rl_client_free(clients[0]);
    rl_client_free(clients[1]);
}

static void a_wrong_interval_is_refused(void **state)
{
    static const int64_t wrong[] = {-1, 9, RL_MAX_TTL_MS + 1};
    rl_request request = {.size = sizeof request, .name = "job", .name_len = 3, .ttl_ms = LONG, .event_interval_ms = 10};

    (void)state;
    ts_equal(rl_find_fault(p.urls, NULL, &request, NULL), RL_FAULT_EVENT_INTERVAL);
    request.on_event = on_interval;
    ts_equal(rl_find_fault(p.urls, NULL, &request, NULL), RL_FAULT_NONE);
    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++) {
        request.event_interval_ms = wrong[i];
        ts_equal(rl_find_fault(p.urls, NULL, &request, NULL), RL_FAULT_EVENT_INTERVAL);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        REAL_TEST(a_loss_is_told_once),
        REAL_TEST(jeopardy_and_recovery_are_told),
        REAL_TEST(the_end_of_a_handle_waits_for_its_callback),
        REAL_TEST(others_work_meanwhile),
        REAL_TEST(waiting_is_told_with_the_holder),
        REAL_TEST(failures_are_told_while_waiting),
        REAL_TEST(a_flag_ends_a_wait_for_a_silent_server),
        REAL_TEST(a_flag_ends_a_wait_while_another_thread_drives),
        REAL_TEST(a_thread_in_line_is_told_a_public_status),
        REAL_TEST(a_thread_in_line_is_told_of_an_outage),
        REAL_TEST(the_interval_costs_no_request_and_no_place),
        REAL_TEST(a_wrong_interval_is_refused),
    };
    return REAL_RUN("events", tests);
}
