/* SPDX-License-Identifier: MIT */
/* test_silent.c - one of three nodes never says a word: it is reported as what it is after a node timeout, nothing grows while the others do
 * the work, and the end of the client does not wait for it.
 */
#include "../event/memory.h"
#include "../real/real.h"

enum {
    CYCLES_MS = 3000, /* how long one case lasts, at least */
    MOST_A_CYCLE =
        60, /* bytes: each cycle used to leave behind four times that. What waits for a node timeout is a part of all cycles */
    MOST_GROWTH = 512, /* KB, besides */
    PATIENCE = 6000    /* ms: what the end of a client may take where it has something to clean up */
};

static char urls[256];

static const char *with_third(const char *url)
{
    snprintf(urls, sizeof urls, "%s,%s,%s", ts_server_url(P1), ts_server_url(P2), url);
    return urls;
}

static rl_client *client_of(const char *third)
{
    rl_options options = options_with(250 * (int64_t)ts_slowness(), PATIENCE);
    options.renew_batch = 1;
    return client_with(with_third(third), &options);
}

/* The third is asked, and has nothing to be released: the end is there at once. */
static void end_at_once(rl_client *client)
{
    int64_t began = ts_mono_ms();
    rl_client_free(client);
    int64_t took = ts_mono_ms() - began;
    printf("the end of the client took %lld ms\n", (long long)took);
    ts_in_time(took < PATIENCE / 2 + ts_held_up_ms(), "the end of the client took %lld ms", (long long)took);
}

struct seen {
    int cycles, held, unreachable;
    int64_t rss_kb, grew_kb;
};

/* One cycle; what the report said of the third. */
static int cycle(rl_client *client, rl_report *report, struct seen *seen)
{
    rl_lock *lock = NULL;
    int rc = take(client, "silent", LONG, 0, report, &lock), outcome = said(report, 2).outcome;

    seen->cycles++;
    seen->held += rc == RL_OK && rl_release(lock) == RL_OK;
    seen->unreachable += outcome == RL_NODE_UNREACHABLE;
    return outcome;
}

static void check_seen(const struct seen *seen)
{
    printf("%d cycles, %d held, %d times unreachable, RSS grew by %lld KB\n", seen->cycles, seen->held, seen->unreachable,
           (long long)seen->grew_kb);
    ts_check(!rss_counts() || seen->grew_kb < MOST_GROWTH + (int64_t)seen->cycles * MOST_A_CYCLE / 1024,
             "RSS grew by %lld KB in %d cycles", (long long)seen->grew_kb, seen->cycles);
    ts_check(seen->unreachable > 0, "never reported as unreachable in %d cycles", seen->cycles);
    ts_check(seen->held >= seen->cycles * 9 / 10, "%d of %d cycles failed", seen->cycles - seen->held, seen->cycles);
}

/* Cycles without a pause: each call starts while nobody else drives. */
static void cycles_of(rl_client *client)
{
    rl_report *report = new_report();
    struct seen seen = {0};
    int64_t began = ts_mono_ms();

    ts_time_limit(60);
    while (ts_mono_ms() < began + 1000) /* the requests of a node timeout wait at any time */
        cycle(client, report, &seen);
    seen.rss_kb = rss_kb();
    while (ts_mono_ms() < began + 1000 + CYCLES_MS || (!seen.unreachable && ts_mono_ms() < began + SOON * ts_slowness()))
        cycle(client, report, &seen);
    seen.grew_kb = rss_kb() - seen.rss_kb;
    rl_report_free(report);
    end_at_once(client);
    check_seen(&seen);
}

static void many_cycles(const char *third)
{
    cycles_of(client_of(third));
}

/* Locks that are renewed again and again, by calls of their own. They may be lost on a busy machine: that is not the matter here. */
static void many_renewals(const char *third)
{
    enum { LOCKS = 200, TTL = 1000 };
    rl_report *report = new_report();
    rl_client *client = client_of(third);
    rl_lock *locks[LOCKS];
    struct seen seen = {0};
    int64_t began = ts_mono_ms();
    int lost = 0;

    ts_time_limit(60);
    for (int i = 0; i < LOCKS; i++) {
        rl_request request;
        char name[16];
        rl_request_init(&request);
        request.name = name;
        request.name_len = (size_t)snprintf(name, sizeof name, "s%d", i);
        request.ttl_ms = TTL;
        request.renew = 1;
        request.wait_ms = SOON;
        ts_equal(rl_acquire_with(client, &request, NULL, &locks[i]), RL_OK);
    }
    ts_sleep_ms(500);
    seen.rss_kb = rss_kb();
    while (ts_mono_ms() < began + CYCLES_MS + 1000 || (!seen.unreachable && ts_mono_ms() < began + SOON * ts_slowness())) {
        cycle(client, report, &seen); /* seldom: the keeper drives meanwhile */
        ts_sleep_ms(20);
    }
    seen.grew_kb = rss_kb() - seen.rss_kb;
    for (int i = 0; i < LOCKS; i++) {
        lost += rl_lock_lost_reason(locks[i]) != RL_LOST_NOT;
        (void)rl_release(locks[i]);
    }
    printf("%d of %d renewed locks were lost\n", lost, LOCKS);
    rl_report_free(report);
    end_at_once(client);
    check_seen(&seen);
}

/* A client that is at work on one node's connection, and has nothing there to be released, ends at once. */
static void nothing_to_clean_up(const char *third)
{
    rl_options options = options_with(PATIENCE, PATIENCE);
    rl_client *client = client_with(with_third(third), &options);
    ts_equal(rl_release(taken(client, "silent", LONG)), RL_OK);
    end_at_once(client);
}

/* ---- The ways to be silent --------------------------------------------------------------------------------------------------------- */

/* It accepts, and that is all. */
static void never_answers(void (*work)(const char *third))
{
    char url[64];
    int guard, port = ts_port_reserve(&guard), fd = ts_listen(port, 512);
    assert_true(fd >= 0);
    snprintf(url, sizeof url, "redis://127.0.0.1:%d", port);
    work(url);
    ts_fd_close(fd);
    ts_port_release(guard);
}

static void never_answers_to_cycles(void **state)
{
    (void)state;
    never_answers(many_cycles);
}

static void has_nothing_to_clean_up(void **state)
{
    (void)state;
    never_answers(nothing_to_clean_up);
}

static void never_answers_to_renewals(void **state)
{
    (void)state;
    never_answers(many_renewals);
}

/* It does not even accept: each SYN is dropped. */
static void takes_no_connection_of_cycles(void **state)
{
    (void)state;
    ts_void *hole = ts_void_start();
    many_cycles(ts_void_url(hole));
    ts_void_stop(hole);
}

static void takes_no_connection_of_renewals(void **state)
{
    (void)state;
    ts_void *hole = ts_void_start();
    many_renewals(ts_void_url(hole));
    nothing_to_clean_up(ts_void_url(hole));
    ts_void_stop(hole);
}

/* Nothing is sent over the old connection any more: the end of one that rested is seen before it is used. */
static void cut_and_pause(ts_server *server)
{
    ts_sleep_ms(50);
    ts_command(server, "CLIENT KILL TYPE normal SKIPME yes");
    ts_command(server, "CLIENT KILL TYPE pubsub"); /* those on which waiters listen */
    ts_server_pause(server);
}

/* It was there, was stopped, and is met again when the connection breaks: its kernel accepts for it. */
static void stopped_and_met_again(void **state)
{
    (void)state;
    rl_client *client = client_of(ts_server_url(P3));
    warm_up(client);
    cut_and_pause(P3);
    cycles_of(client);
    ts_server_resume(P3);
    check_gone("rl:silent");
}

/* ... and answers again: it is a node like the others within a back-off. */
static void silent_for_a_while(void **state)
{
    (void)state;
    rl_client *client = client_of(ts_server_url(P3));
    rl_report *report = new_report();
    struct seen seen = {0};
    int64_t end;

    warm_up(client);
    cut_and_pause(P3);
    for (end = ts_mono_ms() + 2 * SOON * ts_slowness(); !seen.unreachable && !ts_is_past(end);)
        cycle(client, report, &seen);
    ts_check(seen.unreachable, "never reported as unreachable in %d cycles", seen.cycles);
    ts_server_resume(P3);
    for (end = ts_mono_ms() + 2 * SOON * ts_slowness(); cycle(client, report, &seen) != RL_NODE_YES;)
        ts_check(!ts_is_past(end), "not asked again");
    rl_report_free(report);
    rl_client_free(client);
    check_gone("rl:silent");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        REAL_TEST(never_answers_to_cycles),
        REAL_TEST(never_answers_to_renewals),
        REAL_TEST(has_nothing_to_clean_up),
        REAL_TEST(takes_no_connection_of_cycles),
        REAL_TEST(takes_no_connection_of_renewals),
        REAL_TEST(stopped_and_met_again),
        REAL_TEST(silent_for_a_while),
    };
    return REAL_RUN("silent", tests);
}
