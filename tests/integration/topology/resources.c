/* SPDX-License-Identifier: MIT */
/* resources.c - what a client uses: commands, polls, connections and memory; and what it does when memory runs out. */
#include "common.h"

#include "../sweeps/heap.h"

/* ---- Commands, polls and connections --------------------------------------------------------------------------------------- */

static int64_t lock_commands(ts_server *server)
{
    static const char *const commands[] = {"set", "get", "time", "evalsha", "eval", "del", "script|load"};
    int64_t calls = 0;
    for (size_t i = 0; i < sizeof commands / sizeof commands[0]; i++) {
        calls += ts_calls(server, commands[i]);
    }
    /* The time for which a lock was held decides whether one of these replaces EVALSHA with its GET and DEL (S6.6). */
    return calls + 3 * (ts_calls(server, "delex") + ts_calls(server, "delifeq"));
}

/* A slow grant costs a second look at the canary, so the count starts again after one. */
static int64_t commands_of_cycles(rl_client *client, ts_server *server, int cycles)
{
    enum { SLOW_MS = 250 };
    for (int i = 0; i < 10; i++) { /* The first brief one includes the trial of that command. */
        cycle(client, "{b}x", LONG);
    }
    int64_t last_end = ts_mono_ms(), before = lock_commands(server);
    for (int counted = 0; counted < cycles;) {
        cycle(client, "{b}x", LONG);
        counted++;
        int64_t end = ts_mono_ms();
        if (end - last_end >= SLOW_MS) {
            before = lock_commands(server);
            counted = 0;
        }
        last_end = end;
    }
    return lock_commands(server) - before;
}

/* Sentinels keep no command statistics, so a proxy in front of each counts for it. */
struct sources {
    ts_deployment *d;
    ts_proxy *proxies[3];
    char url[sizeof((ts_deployment *)NULL)->url];
};

static void watch_sources(struct sources *sources, ts_deployment *d)
{
    *sources = (struct sources){.d = d};
    if (d->cluster) {
        memcpy(sources->url, d->url, sizeof d->url);
        return;
    }
    for (int i = 0; i < 3; i++) {
        sources->proxies[i] = ts_proxy_to(ts_sentinel_at(d, i));
    }
    snprintf(sources->url, sizeof sources->url, "redis+sentinel://127.0.0.1:%d,127.0.0.1:%d,127.0.0.1:%d/" TS_SERVICE,
             ts_proxy_port(sources->proxies[0]), ts_proxy_port(sources->proxies[1]), ts_proxy_port(sources->proxies[2]));
}

static int64_t polls_at(const struct sources *sources, int i)
{
    if (!sources->d->cluster) {
        return ts_proxy_seen(sources->proxies[i]).requests;
    }
    ts_server *server = sources->d->members[i].server;
    return ts_calls(server, "cluster|slots");
}

static int64_t connections_at(const struct sources *sources, int i)
{
    return sources->d->cluster ? ts_info_int(sources->d->members[i].server, "total_connections_received")
                               : ts_proxy_seen(sources->proxies[i]).connections;
}

static void commands_polls_and_connections(bool cluster)
{
    enum { CYCLES = 50, POLL_PERIOD_MS = 750 };
    ts_deployment *d = start_deployment(cluster, (ts_deployment_options){0});
    ts_server *standalone = ts_server_start(NULL);
    struct sources sources;
    int64_t connections[3], polls[3];
    watch_sources(&sources, d);
    for (int i = 0; i < 3; i++) {
        connections[i] = connections_at(&sources, i);
    }
    rl_options options;
    rl_options_init(&options);
    options.max_ttl_ms = 600000;
    options.node_timeout_ms = LONG;
    rl_client *client = client_with(sources.url, &options), *plain = client_with(ts_server_url(standalone), &options);
    cycle(client, "{b}x", LONG);

    int64_t elsewhere = cluster ? lock_commands(d->members[1].server) + lock_commands(d->members[2].server) : 0;
    ts_equal(commands_of_cycles(client, first_primary(d), CYCLES), commands_of_cycles(plain, standalone, CYCLES));
    if (cluster) {
        ts_equal(lock_commands(d->members[1].server) + lock_commands(d->members[2].server), elsewhere);
    }

    int64_t start = ts_mono_ms();
    for (int i = 0; i < 3; i++) {
        polls[i] = polls_at(&sources, i);
    }
    for (; ts_mono_ms() < start + 3 * (int64_t)POLL_PERIOD_MS; ts_sleep_ms(10)) {
        cycle(client, "{b}x", LONG);
    }
    for (int i = 0; i < 3; i++) {
        int64_t count = polls_at(&sources, i) - polls[i];
        ts_between(count, 1, (ts_mono_ms() - start) / POLL_PERIOD_MS + 1);
    }

    rl_lock *lock = must_acquire_renewed(client, "{b}x", 600000); /* the client has a thread, and nothing to do */
    ts_sleep_ms(200);
    for (int i = 0; i < 3; i++) {
        polls[i] = polls_at(&sources, i);
    }
    ts_sleep_ms(2 * (int64_t)POLL_PERIOD_MS);
    for (int i = 0; i < 3; i++) {
        ts_equal(polls_at(&sources, i), polls[i]);
        ts_equal(connections_at(&sources, i), connections[i] + (cluster && i == 0 ? 2 : 1)); /* polls have their own */
    }
    ts_equal(rl_release(lock), RL_OK);
    rl_client_free(client);
    rl_client_free(plain);
}

/* ---- Memory ---------------------------------------------------------------------------------------------------------------- */

/* The keys with the hash tag {b} alternate between two servers, and the client finds out at its next request. */
static ts_server *change_map(ts_deployment *d, int change, int unused_port)
{
    ts_server *next = d->members[change % 2].server;
    if (d->cluster) {
        ts_move_slot(d, ts_key_slot("b"), next);
    } else {
        announce_primary(d, next, change);
        ts_command(d->members[(change + 1) % 2].server, "REPLICAOF 127.0.0.1 %d", unused_port); /* READONLY, without a sync */
    }
    return next;
}

static void check_memory_after_changes(bool cluster, int changes)
{
    /* A poll may be under way at the end. The read buffer of each of the three sources also grows, at any time, once it has to
     * hold a late answer and the next one. So does the pool of nodes, if a replaced primary's is still draining at the next change. */
    enum { WARM_UP = 10, IN_FLIGHT_BLOCKS = 8, NODE_BYTES = 8192, IN_FLIGHT_BYTES = 3 * 2048 + NODE_BYTES };
    ts_deployment *d = start_deployment(cluster, (ts_deployment_options){.replicas = !cluster});
    rl_options options = options_with(SOON, 300);
    int64_t bytes = 0, blocks = 0;
    int descriptors = 0, guard = -1, unused_port = ts_port_reserve(&guard);
    heap.counting = true;
    rl_client *client = client_with(d->url, &options);
    heap.counting = false;
    for (int change = 1; change <= WARM_UP + changes; change++) {
        ts_server *primary = change_map(d, change, unused_port);
        heap.counting = true;
        rl_lock *lock = must_acquire(client, "{b}x", LONG);
        heap.counting = false;
        assert_true(ts_holds(primary, "rl:{b}x", rl_lock_token(lock)));
        heap.counting = true;
        ts_equal(rl_release(lock), RL_OK);
        heap.counting = false;
        if (change <= WARM_UP) {
            bytes = heap.bytes > bytes ? heap.bytes : bytes;
            blocks = heap.blocks > blocks ? heap.blocks : blocks;
            descriptors = ts_fd_count() > descriptors ? ts_fd_count() : descriptors;
        }
    }
    printf("%lld bytes after %d changes, at most %lld during the first %d\n", (long long)heap.bytes, changes, (long long)bytes,
           WARM_UP);
    ts_between(heap.blocks, 1, blocks + IN_FLIGHT_BLOCKS);
    ts_between(heap.bytes, 1, bytes + IN_FLIGHT_BYTES);
    ts_between(ts_fd_count(), 0, descriptors);
    rl_client_free(client);
    ts_port_release(guard);
}

static void memory_after_30_map_changes(bool cluster)
{
    check_memory_after_changes(cluster, 30);
}

static void memory_after_1000_map_changes(bool cluster)
{
    check_memory_after_changes(cluster, 1000);
}

static void check_status(const char *call, int rc)
{
    bool for_lack_of_memory = heap.failures > 0 && (rc == RL_E_NO_MEMORY || rc == RL_E_NO_QUORUM);
    bool for_lack_of_time = rc == RL_E_NO_QUORUM && ts_held_up_ms() > 0;
    ts_check(rc == RL_OK || for_lack_of_memory || for_lack_of_time, "allocation %d fails: %s: %s", heap.fail_at, call,
             rl_strstatus(rc));
}

/* The life of a client in which an allocation fails. Returns false if it made too few allocations for that. */
static bool live_with_failure(const char *url, bool event, int fail_at, bool keep_failing)
{
    rl_options options = strict_options(300);
    options.max_ttl_ms = 600000;
    struct session session;
    rl_lock *lock = NULL;
    char name[32];
    snprintf(name, sizeof name, "n%d-%d-%d", event, keep_failing, fail_at);
    heap.blocks = 0;
    heap.counting = true;
    session_begin(&session, event);
    heap.allocations = heap.failures = 0;
    heap.fail_at = fail_at;
    heap.keep_failing = keep_failing;
    int rc = session_new(&session, url, &options);
    check_status("new", rc);
    if (rc == RL_OK) {
        check_status("acquire", session_acquire(&session, name, 600000, 0, &lock));
    }
    if (lock != NULL) {
        check_status("extend", session_extend(&session, lock, 600000));
        check_status("release", session_release(&session, lock));
    }
    heap.fail_at = 0;
    if (rc == RL_OK) {
        rc = session_acquire(&session, name, 600000, 2 * (int64_t)SOON, &lock);
        ts_check(rc == RL_OK, "after allocation %d failed: %s", fail_at, rl_strstatus(rc));
        rl_lock_free(lock);
    }
    session_end(&session);
    heap.counting = false;
    ts_check(heap.blocks == 0 || fail_at == 0, "allocation %d fails: %lld blocks leak", fail_at, (long long)heap.blocks);
    return heap.failures > 0;
}

static void sweep_allocations(bool cluster, bool event)
{
    ts_deployment *d = start_deployment(cluster, (ts_deployment_options){.discovered = event && !cluster});
    vouch_for(d->url, NULL);
    heap_watch_libevent();
    live_with_failure(d->url, event, 0, false); /* libevent keeps some memory for good */
    int allocations = heap.allocations;
    for (int keep_failing = 0; keep_failing < 2; keep_failing++) {
        int fail_at = 1;
        for (; live_with_failure(d->url, event, fail_at, keep_failing != 0); fail_at++) {
            ts_time_limit(TS_DEFAULT_LIMIT_S);
        }
        printf("%d of %d allocations failed in turn\n", fail_at - 1, allocations);
        ts_check(fail_at > allocations / 3, "only %d of %d allocations", fail_at, allocations);
    }
}

static void blocking_client_without_memory(bool cluster)
{
    sweep_allocations(cluster, false);
}

static void async_client_without_memory(bool cluster)
{
    sweep_allocations(cluster, true);
}

const struct topology_case resource_cases[] = {
    CASE(commands_polls_and_connections, BOTH | QUICK),
    CASE(memory_after_30_map_changes, BOTH | QUICK),
    CASE(memory_after_1000_map_changes, BOTH),
    CASE(blocking_client_without_memory, BOTH),
    CASE(async_client_without_memory, BOTH),
    {0},
};
