/* SPDX-License-Identifier: MIT */
/* real.h - what the tests against real servers share: P1, P2 and P3, clients of them, and questions about what a call left behind.
 *
 * The three servers live as long as the program; each test finds them running, with a vouched canary as their only key, and with their
 * counters at 0. A test that changes a server's configuration starts one of its own.
 *
 * The machine may be busy: where nothing is meant to time out, clients are `patient` and leases long. */
#ifndef RLT_REAL_H
#define RLT_REAL_H

#include "check.h"
#include "net.h"
#include "proxy.h"
#include "server.h"

#include "redlatch.h"
#include "redlatch_stats.h"

#include <errno.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { LONG = 30000 /* ms: a lease, or a wait, that no test lives to see the end of */, SOON = 5000 /* ms */ };

/* ---- Servers ----------------------------------------------------------------------------------------------------------------- */

static ts_servers p;
#define P1 p.at[0]
#define P2 p.at[1]
#define P3 p.at[2]

static inline int start_servers(void **state)
{
    (void)state;
    ts_servers_start(&p, 3, NULL);
    return 0;
}

static inline int stop_servers(void **state)
{
    (void)state;
    ts_servers_stop(&p);
    return 0;
}

static inline void make_fresh(ts_server *server)
{
    if (ts_server_pid(server) == 0)
        ts_server_restart(server);
    ts_server_resume(server);
    ts_flush(server);
    ts_vouch(server, "rl:");
    ts_command(server, "CONFIG RESETSTAT");
}

/* It keeps its data, since nobody listens at its primary's port. The port stays reserved until the program ends. */
static inline void make_replica_of_nobody(ts_server *server)
{
    static int port, guard;

    if (!port)
        port = ts_port_reserve(&guard);
    ts_ok(server, "REPLICAOF 127.0.0.1 %d", port);
}

static inline int real_setup(void **state)
{
    int rc = ts_setup_named(state);
    for (int i = 0; i < p.count; i++)
        make_fresh(p.at[i]);
    return rc;
}

#define REAL_TEST(fn)                                                                                                              \
    {                                                                                                                              \
#fn, (fn), real_setup, ts_teardown, (void *)(uintptr_t) #fn                                                                \
    }

/* The main of a program of such tests. */
#define REAL_RUN(name, tests)                                                                                                      \
    (ts_need_server(), ts_run_group((name), (tests), sizeof(tests) / sizeof((tests)[0]), start_servers, stop_servers))

/* ... whose tests wait most of the time: so many processes at once, each with servers of its own. */
#define REAL_RUN_SPREAD(processes, name, tests)                                                                                    \
    (ts_need_server(), ts_run_spread((processes), (name), (tests), sizeof(tests) / sizeof((tests)[0]), start_servers, stop_servers))

/* Proxies in front of all three. */
struct net {
    ts_proxy *at[3];
    char urls[256];
};

static inline void net_start(struct net *net)
{
    for (int i = 0; i < 3; i++)
        net->at[i] = ts_proxy_to(p.at[i]);
    snprintf(net->urls, sizeof net->urls, "%s,%s,%s", ts_proxy_url(net->at[0]), ts_proxy_url(net->at[1]), ts_proxy_url(net->at[2]));
}

static inline void net_stop(struct net *net)
{
    for (int i = 0; i < 3; i++)
        ts_proxy_stop(net->at[i]);
}

/* ---- Clients ----------------------------------------------------------------------------------------------------------------- */

static inline rl_options options_with(int64_t node_timeout_ms, int64_t cleanup_timeout_ms)
{
    rl_options options;
    rl_options_init(&options);
    options.node_timeout_ms = node_timeout_ms;
    options.cleanup_timeout_ms = cleanup_timeout_ms;
    options.trust = RL_TRUST_ALL; /* they find servers flushed and restarted; what the others make of that is test_trust.c's */
    return options;
}

static inline rl_client *client_with(const char *urls, const rl_options *options)
{
    rl_client *client = NULL;
    size_t at = 0;
    int rc = rl_client_new(urls, options, &client, &at);
    ts_check(rc == RL_OK, "rl_client_new(%s): %s at %zu", urls, rl_strstatus(rc), at);
    return client;
}

/* One that gives every node the time it needs. (The end of a client waits for nodes that are down: hence the shorter clean-up.) */
static inline rl_client *patient(const char *urls)
{
    rl_options options = options_with(SOON, 300);
    return client_with(urls, &options);
}

/* A patient one whose grace periods last max_ttl_ms. */
static inline rl_client *trusting_up_to(const char *urls, uint32_t trust, int64_t max_ttl_ms)
{
    rl_options options = options_with(SOON, 300);

    options.trust = trust;
    options.max_ttl_ms = max_ttl_ms;
    return client_with(urls, &options);
}

/* One whose waiters do not stand in a queue, but try again and again. */
static inline rl_client *polling(const char *urls)
{
    rl_options options = options_with(SOON, 300);
    options.queue = RL_QUEUE_OFF;
    return client_with(urls, &options);
}

/* A node timeout for tests that wait it out, and also need answers within it. */
static inline int64_t modest_timeout(void)
{
    return 750 + 250 * (int64_t)ts_slowness();
}

/* One that has little patience: for tests in which nodes do not answer. */
static inline rl_client *hasty(const char *urls, int64_t node_timeout_ms)
{
    rl_options options = options_with(node_timeout_ms, node_timeout_ms);
    return client_with(urls, &options);
}

static inline rl_report *new_report(void)
{
    rl_report *report = NULL;
    ts_equal(rl_report_new(&report), RL_OK);
    return report;
}

static inline int take(rl_client *client, const char *name, int64_t ttl_ms, int64_t wait_ms, rl_report *report, rl_lock **ret_lock)
{
    rl_request request;
    rl_request_init(&request);
    request.name = name;
    request.name_len = strlen(name);
    request.ttl_ms = ttl_ms;
    request.wait_ms = wait_ms;
    return rl_acquire_with(client, &request, report, ret_lock);
}

/* Under valgrind, a tight lease can run out between the last vote and the return, which ends even a wait. */
static inline rl_lock *taken_with_retries(rl_client *client, const char *name, int64_t ttl_ms, int64_t wait_ms)
{
    rl_lock *lock = NULL;
    int rc = RL_E_TOO_SLOW;
    for (int i = 0; i < ts_slowness() && rc == RL_E_TOO_SLOW; i++)
        rc = take(client, name, ttl_ms, wait_ms, NULL, &lock);
    ts_equal(rc, RL_OK);
    return lock;
}

/* A call that has to fail: *ret_lock must come back NULL. */
static inline int refused(rl_client *client, const char *name, int64_t ttl_ms, int64_t wait_ms, rl_report *report)
{
    rl_lock *lock = (rl_lock *)(uintptr_t)1;
    int rc = take(client, name, ttl_ms, wait_ms, report, &lock);
    ts_check((lock == NULL) == (rc != RL_OK), "a handle with %s", rl_strstatus(rc));
    if (lock)
        rl_lock_free(lock);
    return rc;
}

/* Takes and releases a lock without a pause, whatever the results, for longer than ms. */
static inline void cycle_for(rl_client *client, const char *name, int64_t ms)
{
    rl_lock *lock;

    for (int64_t end = ts_mono_ms() + ms; ts_mono_ms() <= end;)
        if (rl_acquire(client, name, LONG, 0, &lock) == RL_OK)
            (void)!rl_release(lock);
}

/* Takes a lock that is free: all that every node said is in the message if it cannot. */
static inline rl_lock *taken(rl_client *client, const char *name, int64_t ttl_ms)
{
    rl_lock *lock = NULL;
    rl_report *report = new_report();
    int rc = take(client, name, ttl_ms, 0, report, &lock);
    char text[1024] = "";
    for (size_t i = 0, length = 0; rc != RL_OK && i < rl_report_count(report) && length < sizeof text; i++) {
        rl_node_result result = {.size = sizeof result};
        ts_equal(rl_report_node(report, i, &result), RL_OK);
        length += (size_t)snprintf(text + length, sizeof text - length, "; node %zu: outcome %d, errno %d, \"%s\"", i,
                                   (int)result.outcome, (int)result.sys_errno, result.text);
    }
    rl_report_free(report);
    ts_check(rc == RL_OK, "rl_acquire(%s): %s%s", name, rl_strstatus(rc), text);
    return lock;
}

/* Opens the client's connections, and leaves no trace but in the counters, which are set to 0 again. */
static inline void warm_up(rl_client *client)
{
    rl_report *report = new_report();
    bool all = false;
    for (int64_t end = ts_mono_ms() + SOON; !all && !ts_is_past(end);) {
        all = rl_client_check(client, report) == RL_OK; /* a hasty client on a busy machine may need several */
        for (size_t i = 0; i < rl_report_count(report); i++) {
            rl_node_result result = {.size = sizeof result};
            ts_equal(rl_report_node(report, i, &result), RL_OK);
            all = all && result.outcome == RL_NODE_YES;
        }
    }
    ts_check(all, "not all nodes are fine");
    rl_report_free(report);
    for (int i = 0; i < p.count; i++)
        if (ts_server_pid(p.at[i]) != 0)
            ts_command(p.at[i], "CONFIG RESETSTAT");
}

/* ---- Reports ----------------------------------------------------------------------------------------------------------------- */

static inline rl_node_result said(const rl_report *report, size_t i)
{
    rl_node_result result = {.size = sizeof result};
    ts_equal(rl_report_node(report, i, &result), RL_OK);
    return result;
}

#define check_said(report, i, outcome, text) check_said_at(__FILE__, __LINE__, (report), (i), (outcome), (text))
static inline void check_said_at(const char *file, int line, const rl_report *report, size_t i, int outcome, const char *text)
{
    rl_node_result result = said(report, i);
    if (result.outcome != outcome || (text ? strstr(result.text, text) == NULL : result.text[0] != '\0'))
        ts_fail_at(file, line, "node %zu: outcome %d, errno %d, text \"%s\"; expected %d, \"%s\"", i, (int)result.outcome,
                   (int)result.sys_errno, result.text, outcome, text ? text : "");
}

/* When the lease ends by the holder's clock: what now and the remaining time say, read close together. */
static inline int64_t end_of(const rl_lock *lock)
{
    int64_t end, began;
    do {
        began = ts_now_ms();
        end = began + rl_lock_remaining_ms(lock);
    } while (ts_now_ms() > began + 1);
    return end;
}

#define check_end(lock, end) ts_between(end_of(lock), (end)-2, (end) + 2)

/* ---- What is left behind ----------------------------------------------------------------------------------------------------- */

struct call_count {
    ts_server *server;
    const char *command;
    int64_t count;
};

static inline bool was_called(void *arg)
{
    const struct call_count *c = arg;
    return ts_calls(c->server, c->command) >= c->count;
}

/* The key as another holder would have it; px_ms 0 = for ever. The counters are set to 0 after that. */
static const char foreign[] = "somebody else's token";
static inline void hold(ts_server *server, const char *key, int64_t px_ms)
{
    ts_set_px(server, key, foreign, px_ms);
    ts_command(server, "CONFIG RESETSTAT");
}

/* Waits until the server has run so many of that command ("evalsha") since its counters were set to 0. */
static inline void await_calls(ts_server *server, const char *command, int64_t count)
{
    struct call_count c = {server, command, count};
    ts_check(ts_eventually(SOON, was_called, &c), "%s: %lld %s, expected %lld", ts_server_url(server),
             (long long)ts_calls(server, command), command, (long long)count);
}

/* A waiter finds its place where the holder's key is: so it has to be on all servers, not on a majority alone. Those that are connected
 * to are told by the call itself. */
static inline rl_lock *taken_everywhere(rl_client *client, const char *name, int servers)
{
    char key[64];
    snprintf(key, sizeof key, "rl:%s", name);
    ts_equal(rl_client_check(client, NULL), RL_OK);
    rl_lock *lock = taken(client, name, LONG);
    for (int i = 0; i < servers; i++)
        ts_check(ts_wait_present(p.at[i], key, SOON), "no holder on P%d", i + 1);
    return lock;
}

/* Waits until so many acquisitions are under way: they have been begun, and wait in that order. */
static inline void await_waiting(rl_client *client, uint64_t count)
{
    rl_stats_values values = {.size = sizeof values};
    rl_stats *stats;
    ts_equal(rl_stats_new(&stats), RL_OK);
    for (int64_t end = ts_mono_ms() + 2 * SOON; values.waiting != count && !ts_is_past(end); ts_sleep_ms(1)) {
        ts_equal(rl_client_stats(client, stats), RL_OK);
        ts_equal(rl_stats_get(stats, &values), RL_OK);
    }
    rl_stats_free(stats);
    ts_check(values.waiting == count, "%d wait, expected %d", (int)values.waiting, (int)count);
}

static inline int64_t releases(ts_server *server)
{
    return ts_calls(server, "evalsha") + ts_calls(server, "eval");
}

/* Newer servers release a brief lock with a command of their own, instead of a script. */
static inline int64_t lock_calls(ts_server *server)
{
    return ts_calls(server, "evalsha") + ts_calls(server, "delifeq") + ts_calls(server, "delex");
}

/* For a lease that is meant to run out. */
static inline void await_expiry(const char *key)
{
    for (int i = 0; i < p.count; i++)
        if (ts_server_pid(p.at[i]) != 0)
            ts_check(ts_wait_absent(p.at[i], key, SOON), "%s still holds %s", ts_server_url(p.at[i]), key);
}

/* For a lock that has to be released: an expiry does not count. */
static inline void check_gone(const char *key)
{
    for (int i = 0; i < p.count; i++)
        if (ts_server_pid(p.at[i]) != 0)
            ts_check(ts_wait_released(p.at[i], key, SOON), "%s has not released %s", ts_server_url(p.at[i]), key);
}

/* ---- Time -------------------------------------------------------------------------------------------------------------------- */

/* What a busy machine may add to a bound. It grows while the machine is held up: it is no duration. */
static inline int64_t slack(void)
{
    return 500 + 500 * (int64_t)ts_slowness() + ts_held_up_ms();
}

/* How long a wait in vain lasts at least: no attempt begins that the slowest server could not answer in time. */
static inline int64_t least_wait(int64_t wait_ms)
{
    return wait_ms - 10 - ts_held_up_ms();
}

static inline rl_stats_values stats_of(rl_client *client)
{
    rl_stats_values values = {.size = sizeof values};
    rl_stats *stats;

    ts_equal(rl_stats_new(&stats), RL_OK);
    ts_equal(rl_client_stats(client, stats), RL_OK);
    ts_equal(rl_stats_get(stats, &values), RL_OK);
    rl_stats_free(stats);
    return values;
}

#endif
