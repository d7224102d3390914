/* SPDX-License-Identifier: MIT */
/* polls.c - the rules about the topology poll and the canary (T1 to T5), each in the order of events that needs it, and sources
 * that fail. */
#include "common.h"

#include "hostile.h"

#include <signal.h>
#include <unistd.h>

/* ---- Late replies and late polls (T2) -------------------------------------------------------------------------------------- */

enum delay { REPLY_IS_LATE, CLIENT_IS_PAUSED, POLL_IS_LATE };

struct late_attempt {
    const char *url;
    atomic_bool ready, go;
};

static int attempt_in_child(int out, void *arg)
{
    struct late_attempt *attempt = arg;
    rl_lock *lock = NULL;
    connect_from_far(true, true);
    rl_client *client = strict_client(attempt->url, SOON);
    cycle(client, "{b}warm-up", LONG);
    ts_sleep_ms(1100); /* the next request goes out together with a poll */
    attempt->ready = true;
    WAIT_UNTIL(attempt->go);
    int rc = rl_acquire(client, "{b}x", LONG, 0, &lock);
    return write(out, &rc, sizeof rc) != sizeof rc;
}

/* The old primary grants a lock, and every source answers that it is the primary. The grant reaches the client more than
 * a second after it asked; with POLL_IS_LATE the sources' answers do too, so they are recent but stale. Returns the result of its call. */
static int late_attempt(bool cluster, enum delay delay, bool failover)
{
    ts_deployment *d = start_deployment(cluster, (ts_deployment_options){.replicas = 1, .routed = true});
    struct late_attempt *attempt = shared_memory(sizeof *attempt);
    ts_hosts delayed = ts_host(d, first_primary(d)) | (delay == POLL_IS_LATE ? other_sources(d) : 0);
    attempt->url = d->url;
    vouch_for(d->url, NULL);
    ts_child child = ts_child_start(attempt_in_child, attempt);
    WAIT_UNTIL(attempt->ready);
    ts_router_block(d->router, delayed, TS_FAR_CLIENTS);
    attempt->go = true;
    WAIT_UNTIL(ts_exists(first_primary(d), "rl:{b}x"));
    if (delay == CLIENT_IS_PAUSED) {
        kill(child.pid, SIGSTOP);
        ts_sleep_ms(50);
        ts_router_unblock(d->router, delayed, TS_FAR_CLIENTS);
    }
    if (failover) {
        depose_first_primary(d);
    }
    ts_sleep_ms(1100);
    ts_router_unblock(d->router, delayed, TS_FAR_CLIENTS);
    kill(child.pid, SIGCONT);
    int rc = 0;
    ts_child_read(&child, &rc, sizeof rc, PATIENCE_MS);
    ts_equal(ts_child_wait(&child, PATIENCE_MS), 0);
    return rc;
}

static void check_not_granted(int rc)
{
    ts_check(rc == RL_BUSY || rc == RL_E_NO_QUORUM, "the replaced primary's grant came to: %s", rl_strstatus(rc));
}

static void late_reply_of_the_old_primary(bool cluster)
{
    check_not_granted(late_attempt(cluster, REPLY_IS_LATE, true));
}

static void client_paused_between_poll_and_reply(bool cluster)
{
    check_not_granted(late_attempt(cluster, CLIENT_IS_PAUSED, true));
}

static void late_poll_names_the_old_primary(bool cluster)
{
    check_not_granted(late_attempt(cluster, POLL_IS_LATE, true));
}

static void late_reply_counts_after_a_new_poll(bool cluster)
{
    ts_equal(late_attempt(cluster, REPLY_IS_LATE, false), RL_OK);
}

static void late_poll_is_repeated(bool cluster)
{
    ts_equal(late_attempt(cluster, POLL_IS_LATE, false), RL_OK);
}

static rl_lock *fenced_lock(const char *url)
{
    rl_options options = options_with(SOON, 300);
    options.fence = RL_FENCE_QUORUM;
    rl_client *client = client_with(url, &options);
    rl_lock *lock = must_acquire(client, "job", 200);
    rl_client_free(client);
    return lock;
}

static void ignore_name(const void *name, size_t name_len, void *user_data)
{
    (void)name, (void)name_len, (void)user_data;
}

/* The client reaches the replaced primary, which answers everything, but no source that could tell it of the failover. */
static void queries_on_the_old_primary(bool cluster)
{
    ts_deployment *d = start_deployment(cluster, (ts_deployment_options){.replicas = 1, .routed = true});
    const char *locks_url = ts_server_url(ts_server_start(NULL));
    rl_lock *first = fenced_lock(locks_url), *second = fenced_lock(locks_url);
    rl_leader leader = {.size = sizeof leader};
    char buffer[RL_LEADER_BUFFER];
    uint64_t cursor = 0;
    vouch_for(d->url, NULL);
    rl_client *stale = strict_client(d->url, 500), *successor = strict_client(d->url, SOON);
    connect_from_far(true, false);
    WAIT_UNTIL(rl_fenced_begin(stale, "{b}total", 8, first, NULL) == RL_OK);
    connect_from_far(false, false);
    ts_cut(d, TS_FAR_CLIENTS, other_sources(d));
    ts_server *promoted = depose_first_primary(d);
    ts_sleep_ms(1100); /* until the last poll is too old */
    WAIT_UNTIL(rl_fenced_set(successor, "{b}total", 8, second, "2", 1, NULL) == RL_OK);

    connect_from_far(true, false);
    ts_equal(rl_fenced_set(stale, "{b}total", 8, first, "1", 1, NULL), RL_E_NO_QUORUM);
    ts_equal(rl_fenced_begin(stale, "{b}total", 8, first, NULL), RL_E_NO_QUORUM);
    ts_equal(rl_inspect(stale, "{b}x", 4, NULL), RL_E_NO_QUORUM);
    ts_equal(rl_leader_ask(stale, "{b}x", 4, buffer, &leader, NULL), RL_E_NO_QUORUM);
    ts_equal(rl_find_locks(stale, 0, "*", &cursor, ignore_name, NULL, NULL), RL_E_NO_QUORUM);

    ts_router_unblock(d->router, TS_FAR_CLIENTS, other_sources(d));
    ts_router_unblock(d->router, other_sources(d), TS_FAR_CLIENTS);
    int rc = RL_OK;
    WAIT_UNTIL((rc = rl_fenced_set(stale, "{b}total", 8, first, "1", 1, NULL)) != RL_E_NO_QUORUM);
    ts_equal(rc, RL_LOST);
    assert_true(ts_holds(promoted, "{b}total", "2"));
    rl_lock_free(first);
    rl_lock_free(second);
    rl_client_free(stale);
    rl_client_free(successor);
}

/* An answer that has waited for its poll outlives the buffer that it was read from. */
static void held_answer_keeps_its_text(bool cluster)
{
    ts_deployment *d = start_deployment(cluster, (ts_deployment_options){0});
    rl_report *report = new_report();
    vouch_for(d->url, NULL);
    rl_client *client = strict_client(d->url, SOON);
    rl_lock *lock = must_acquire(client, "{b}x", LONG);
    ts_sleep_ms(1100);
    for (int i = 1; i < 3; i++) {
        ts_command(cluster ? d->members[i].server : ts_sentinel_at(d, i), "CLIENT PAUSE 300");
    }
    ts_equal(rl_inspect(client, "{b}x", 4, report), RL_BUSY);
    assert_string_equal(said(report, 0).holder_label, strchr(rl_lock_token(lock), ':') + 1);
    ts_equal(rl_release(lock), RL_OK);
    rl_report_free(report);
    rl_client_free(client);
}

/* ---- The canary (T3 to T5) ------------------------------------------------------------------------------------------------- */

/* T4: the holder extends on the new primary just before its key expires on the old one, where another client's poll is still
 * valid. */
static void extension_in_the_first_second(bool cluster)
{
    enum { TTL_MS = 3000, BEFORE_EXPIRY_MS = 650 };
    ts_deployment *d = start_deployment(cluster, (ts_deployment_options){.replicas = 1, .routed = true});
    ts_server *old = first_primary(d);
    vouch_for(d->url, NULL);
    rl_client *holder = strict_up_to(d->url, 250, TTL_MS), *late = strict_up_to(d->url, 500, TTL_MS);
    rl_lock *lock = must_acquire(holder, "{b}x", TTL_MS), *second = NULL;
    ts_cut(d, TS_CLIENTS, ts_host(d, old));
    ts_sleep_ms(rl_lock_remaining_ms(lock) - BEFORE_EXPIRY_MS);
    connect_from_far(true, false);
    cycle(late, "{b}warm-up", TTL_MS);
    connect_from_far(false, false);
    ts_cut(d, TS_FAR_CLIENTS, other_sources(d));
    depose_first_primary(d);

    for (int rc = RL_BUSY; rc != RL_OK && rc != RL_LOST; ts_sleep_ms(10)) {
        rc = rl_extend(lock, TTL_MS, NULL);
    }
    connect_from_far(true, false);
    WAIT_UNTIL(!ts_exists(old, "rl:{b}x"));
    int rc = rl_acquire(late, "{b}x", TTL_MS, 0, &second);
    printf("on the old primary: %s\n", rl_strstatus(rc));
    ts_check(rc != RL_OK || rl_lock_remaining_ms(lock) <= 0, "two holders");
    rl_lock_free(lock);
    rl_lock_free(second);
    rl_client_free(holder);
    rl_client_free(late);
}

/* T3: a replica takes over beside one primary while the old primary keeps the other, so each side counts two of three. */
static void takeover_in_a_minority(bool cluster)
{
    enum { TTL_MS = 1000 };
    ts_deployment *d = start_deployment(cluster, (ts_deployment_options){.replicas = 1, .routed = true});
    ts_hosts old_side = ts_host(d, first_primary(d)) | ts_host(d, d->members[2].server) | TS_FAR_CLIENTS;
    vouch_for(d->url, NULL);
    ts_await_replicas(d, first_primary(d));
    ts_cut(d, old_side, ~old_side);
    ts_failover_begin(d, first_primary(d), "TAKEOVER");
    WAIT_UNTIL(ts_named_by(d, d->members[1].server, 0) != first_primary(d));

    rl_client *near = strict_up_to(d->url, 400, TTL_MS), *far = strict_up_to(d->url, 400, TTL_MS);
    must_be_refused(near, "{b}x", TTL_MS, TTL_MS + 3000);
    connect_from_far(true, false);
    rl_lock_free(must_acquire(far, "{b}x", TTL_MS));
    rl_client_free(near);
    rl_client_free(far);
}

/* A lock on a primary that has just been promoted, without its grace period. The fault under test is the next failover. */
static rl_lock *hold_after_failover(const ts_deployment *d, rl_client *client, int64_t ttl_ms)
{
    ts_sleep_ms(1100); /* A vouch also skips the second in which older polls are valid (T4). */
    vouch_for(d->url, NULL);
    return must_acquire(client, "x", ttl_ms);
}

/* T5: the Sentinels return to a primary that never noticed that it had been replaced. */
static void return_to_the_old_primary(bool cluster)
{
    enum { TTL_MS = 200000 };
    ts_deployment *d = start_deployment(cluster, (ts_deployment_options){.replicas = 1, .routed = true, .detection_ms = 2000});
    ts_server *first = first_primary(d);
    vouch_for(d->url, NULL);
    ts_isolate(d, ts_host(d, first));
    ts_server *second = ts_await_new_primary(d, first, 0);
    rl_client *holder = strict_up_to(d->url, 1000, TTL_MS), *other = strict_up_to(d->url, 1000, TTL_MS);
    rl_lock *lock = hold_after_failover(d, holder, TTL_MS);
    ts_server_kill(second);
    ts_heal(d);
    ts_await_new_primary(d, second, 0);
    must_be_refused(other, "x", TTL_MS, 3000);
    assert_true(rl_lock_remaining_ms(lock) > 0 && !ts_exists(first, "rl:x"));
    rl_lock_free(lock);
    rl_client_free(holder);
    rl_client_free(other);
}

/* T5: the same for a client that was idle meanwhile, and kept its connection. */
static void return_on_one_connection(bool cluster)
{
    ts_deployment *d = start_deployment(cluster, (ts_deployment_options){.replicas = 1, .routed = true});
    vouch_for(d->url, NULL);
    rl_client *idle = strict_client(d->url, SOON), *holder = strict_client(d->url, SOON);
    cycle(idle, "x", LONG);
    depose_first_primary(d);
    rl_lock *lock = hold_after_failover(d, holder, LONG);
    announce_primary(d, first_primary(d), 2);
    must_be_refused(idle, "x", LONG, 1500);
    rl_lock_free(lock);
    rl_client_free(idle);
    rl_client_free(holder);
}

/* T5: a client whose poll shows an older epoch leaves the canary of a newer one alone. */
static void clients_with_different_epochs(bool cluster)
{
    enum { TTL_MS = 2000 };
    ts_deployment *d = start_deployment(cluster, (ts_deployment_options){.routed = true});
    ts_server *primary = first_primary(d);
    vouch_for(d->url, NULL);
    rl_client *behind = strict_up_to(d->url, 300, TTL_MS), *ahead = strict_client(d->url, SOON);
    connect_from_far(true, false);
    (void)!rl_release(must_acquire(behind, "x", TTL_MS));
    connect_from_far(false, false);
    ts_cut(d, TS_FAR_CLIENTS, other_sources(d));
    announce_primary(d, primary, 7);
    must_be_refused(ahead, "x", LONG, 0);
    char *canary = ts_get(primary, "rl:redlatch-trust");
    ts_check(canary != NULL && strstr(canary, ":e7:") != NULL, "the canary is %s", canary != NULL ? canary : "missing");

    connect_from_far(true, false);
    must_be_refused(behind, "x", TTL_MS, 500);
    assert_string_equal(ts_command(primary, "GET rl:redlatch-trust"), canary);
    ts_heal(d);
    rl_lock_free(must_acquire(behind, "x", TTL_MS));
    assert_string_equal(ts_command(primary, "GET rl:redlatch-trust"), canary);
    free(canary);
    rl_client_free(behind);
    rl_client_free(ahead);
}

/* ---- Sources that fail (T1) ------------------------------------------------------------------------------------------------ */

static ts_server *source_at(const ts_deployment *d, int i)
{
    return d->cluster ? d->members[i].server : ts_sentinel_at(d, i);
}

/* One attempt of a new client, through either API. */
static int first_attempt(bool event, const char *url, const char *name, int64_t node_timeout_ms)
{
    rl_options options = strict_options(node_timeout_ms);
    struct session session;
    rl_lock *lock = NULL;
    session_begin(&session, event);
    ts_equal(session_new(&session, url, &options), RL_OK);
    int rc = session_acquire(&session, name, LONG, 0, &lock);
    if (rc == RL_OK) {
        rc = session_release(&session, lock);
    }
    session_end(&session);
    return rc;
}

static void first_host_is_silent_or_dead(bool cluster)
{
    ts_deployment *d = start_deployment(cluster, (ts_deployment_options){0});
    char name[32];
    ts_name_on(d, d->members[cluster ? 1 : 0].server, "rl:", "n", 0, name);
    vouch_for(d->url, NULL);
    ts_server_pause(source_at(d, 0));
    for (int round = 0; round < 4; round++) {
        if (round == 2) {
            ts_server_kill(source_at(d, 0));
        }
        int64_t start = ts_mono_ms();
        ts_equal(first_attempt(round % 2 != 0, d->url, name, LONG), RL_OK);
        ts_took(ts_mono_ms() - start, 0, 1000 + slack());
    }
}

/* The server answers AUTH only once it has the poll too, so a client that waits for that reply gets nowhere. */
static void poll_follows_the_login_at_once(bool cluster)
{
    static const ts_step script[] = {TS_EXPECT("AUTH"), TS_EXPECT(NULL), TS_SEND("-WRONGPASS no\r\n"), TS_READ_TO_END, TS_END};
    ts_hostile *source = ts_hostile_start(script);
    rl_report *report = new_report();
    char url[128];

    snprintf(url, sizeof url,
             cluster ? "redis+cluster://:secret@127.0.0.1:%d" : "redis+sentinel://127.0.0.1:%d/s?sentinel_password=secret",
             ts_hostile_port(source));
    rl_client *client = strict_client(url, 10000);
    ts_equal(refused(client, "job", LONG, 0, report), RL_E_AUTH);
    ts_check(strstr(said(report, 0).cause, "login: WRONGPASS") != NULL, "the report says: %s", said(report, 0).cause);
    rl_client_free(client);
    rl_report_free(report);
    ts_hostile_stop(source);
}

static int lock_through_one_seed(int out, void *url)
{
    rl_client *client = strict_client(url, PATIENCE_MS);

    (void)out;
    rl_lock *lock;

    return rl_acquire(client, "{b}x", LONG, 0, &lock);
}

/* While the other primaries are silent, the seed's word is enough for a handshake, and for no more than that. */
static void handshake_does_not_wait_for_the_majority(bool cluster)
{
    ts_deployment *d = start_deployment(cluster, (ts_deployment_options){0});
    ts_server *primary = first_primary(d);
    char url[64];

    vouch_for(d->url, NULL);
    snprintf(url, sizeof url, "redis+cluster://127.0.0.1:%d", ts_member_of(d, primary)->port);
    ts_server_pause(source_at(d, 1));
    ts_server_pause(source_at(d, 2));
    ts_command(primary, "CONFIG RESETSTAT");
    ts_child child = ts_child_start(lock_through_one_seed, url);
    WAIT_UNTIL(ts_calls(primary, "time") > 0);
    ts_sleep_ms(100);
    ts_equal(ts_calls(primary, "set"), 0);
    ts_server_resume(source_at(d, 1));
    ts_server_resume(source_at(d, 2));
    ts_equal(ts_child_wait(&child, PATIENCE_MS), 0);
    ts_check(ts_exists(primary, "rl:{b}x"), "the lock is not on its primary");
}

static void no_majority_of_sources(bool cluster)
{
    enum { NODE_TIMEOUT_MS = 1000 };
    ts_deployment *d = start_deployment(cluster, (ts_deployment_options){0});
    vouch_for(d->url, NULL);
    rl_client *client = strict_client(d->url, NODE_TIMEOUT_MS);
    rl_report *report = new_report();
    rl_lock *lock = must_acquire(client, "{b}held", LONG);
    ts_server_pause(source_at(d, 1));
    ts_server_kill(source_at(d, 2));
    ts_sleep_ms(1000); /* until the last poll is too old */

    int64_t start = ts_mono_ms();
    ts_equal(refused(client, "{b}x", LONG, 0, report), RL_E_NO_QUORUM);
    ts_took(ts_mono_ms() - start, 0, NODE_TIMEOUT_MS + slack());
    ts_check(strstr(said(report, 0).text, "1 of 3") != NULL, "the report says: %s", said(report, 0).text);
    ts_equal(rl_extend(lock, LONG, NULL), RL_E_NO_QUORUM);
    ts_equal(first_attempt(true, d->url, "{b}y", NODE_TIMEOUT_MS), RL_E_NO_QUORUM);
    ts_equal(rl_release(lock), RL_OK); /* a release needs no poll */

    ts_server_resume(source_at(d, 1));
    cycle(client, "{b}x", LONG);
    rl_report_free(report);
    rl_client_free(client);
}

static void replica_and_one_source_fail(bool cluster)
{
    ts_deployment *d = start_deployment(cluster, (ts_deployment_options){.replicas = 1});
    vouch_for(d->url, NULL);
    rl_client *client = strict_client(d->url, LONG);
    cycle(client, "{b}x", LONG);
    ts_server_kill(ts_replica_of(d, first_primary(d), 0));
    ts_server_pause(source_at(d, 2));
    for (int64_t end = ts_mono_ms() + 3000; ts_mono_ms() < end; ts_sleep_ms(50)) {
        int64_t start = ts_mono_ms();
        ts_equal(rl_release(taken(client, "{b}x", LONG)), RL_OK);
        ts_took(ts_mono_ms() - start, 0, slack());
    }
    rl_client_free(client);
}

/* The client never uses the stalled shard again, so only its polls can tell that the shard is back. */
static void stall_of_a_shard_is_forgotten(bool cluster)
{
    ts_deployment *d = start_deployment(cluster, (ts_deployment_options){0});
    vouch_for(d->url, NULL);
    rl_client *client = strict_client(d->url, 250);
    cycle(client, "{b}x", LONG);
    ts_server_pause(source_at(d, 2));
    must_be_refused(client, "{a}x", LONG, 0);
    for (int64_t end = ts_mono_ms() + 1000; ts_mono_ms() < end || node_stats_of(client).up; ts_sleep_ms(20)) {
        cycle(client, "{b}x", LONG);
    }
    ts_server_resume(source_at(d, 2));
    for (int64_t end = ts_mono_ms() + SOON; !node_stats_of(client).up; ts_sleep_ms(20)) {
        ts_check(!ts_is_past(end), "the cluster still counts as down");
        cycle(client, "{b}x", LONG);
    }
    rl_client_free(client);
}

/* T3: the server has lost its canary and refuses the new one, so each call has to write it again, after a poll. Without a request
 * for that poll, a call would wait for its whole node timeout. */
static void refused_canary_delays_no_try_lock(bool cluster)
{
    ts_deployment *d = start_deployment(cluster, (ts_deployment_options){0});
    rl_lock *lock;
    vouch_for(d->url, NULL);
    ts_flush(first_primary(d));
    bool old = ts_servers_are_before(7, 0); /* Before 6.2.7, scripts ignore min-replicas-to-write. */
    ts_ok(first_primary(d), old ? "CONFIG SET maxmemory 1" : "CONFIG SET min-replicas-to-write 1");
    rl_client *client = strict_client(d->url, SOON);
    for (int i = 0; i < 20; i++) {
        ts_equal(rl_acquire(client, "{b}x", LONG, 0, &lock), RL_E_NO_QUORUM);
        ts_check(strstr(rl_last_error(), old ? "OOM" : "NOREPLICAS"), "call %d: %s", i, rl_last_error());
        ts_sleep_ms(50);
    }
    rl_client_free(client);
}

const struct topology_case poll_cases[] = {
    CASE(refused_canary_delays_no_try_lock, SENTINEL | QUICK),
    CASE(refused_canary_delays_no_try_lock, CLUSTER),
    CASE(return_to_the_old_primary, SENTINEL),
    CASE(late_reply_of_the_old_primary, BOTH),
    CASE(client_paused_between_poll_and_reply, BOTH),
    CASE(late_poll_names_the_old_primary, SENTINEL | QUICK),
    CASE(late_poll_names_the_old_primary, CLUSTER),
    CASE(late_reply_counts_after_a_new_poll, BOTH),
    CASE(late_poll_is_repeated, BOTH),
    CASE(queries_on_the_old_primary, SENTINEL | QUICK),
    CASE(queries_on_the_old_primary, CLUSTER),
    CASE(held_answer_keeps_its_text, SENTINEL | QUICK),
    CASE(extension_in_the_first_second, BOTH),
    CASE(takeover_in_a_minority, CLUSTER),
    CASE(return_on_one_connection, SENTINEL | QUICK),
    CASE(clients_with_different_epochs, SENTINEL),
    CASE(first_host_is_silent_or_dead, BOTH),
    CASE(poll_follows_the_login_at_once, BOTH | QUICK),
    CASE(handshake_does_not_wait_for_the_majority, CLUSTER),
    CASE(no_majority_of_sources, BOTH),
    CASE(replica_and_one_source_fail, BOTH),
    CASE(stall_of_a_shard_is_forgotten, CLUSTER),
    {0},
};
