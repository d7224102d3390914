/* SPDX-License-Identifier: MIT */
/* sim_workload.c - one client holds a renewed lock and makes other calls, while the others take turns with a second lock.
 *
 * Each client has its own distance to each server. A world has one or two faults, and counts lost locks, the holder's failed calls,
 * and the time for which the second lock is free. The table `faults` says what each fault may cost. */
#include "sim_workload.h"

#include "sim_keys.h"
#include "sim_topology.h"

#include "os/sock.h"
#include "redlatch_async.h"

#include <stdio.h>
#include <string.h>

enum { HOLDER = 0, SLOW_CLIENT = MAX_CLIENTS - 1, TTL_MS = 20000, RUN_MS = 60000, PERMITS = 2, SILENT_COUNT = 30 };
enum fault { SWALLOWED, SLOW_WAITER, SILENT_WAITERS, CONTESTED, ROLLING, SLOW_ALL, SLOW_ONE, MUTE, RESTART, FAULTS };

bool workload_measures;

static struct workload {
    enum fault faults[2];
    int64_t severity[FAULTS]; /* These are drawn in advance, so that they do not depend on the library. */
    char canary[200];         /* of the third server, before its restart */
    bool running, shared;
    int64_t wait_ms;
    rl_lock *locks[MAX_CLIENTS]; /* The holder's is the renewed one. */
    rl_lock *other;              /* The holder tries, extends and releases this one. */
    bool acquiring;
    int silent_fds[MAX_SERVERS + 1];
    true_time pause_calls_until;

    int lost, failed_calls, inside, turns, slow_turns;
    true_time idle_since, idle;
    true_time stalled; /* This counts only gaps as long as a reservation, and none beside a turn of the slow waiter. */
    bool slow_was_last;
    int64_t down_ms, polls_before, polls_after; /* of a restart */
} load;

static bool has(enum fault fault)
{
    return load.faults[0] == fault || load.faults[1] == fault;
}

static int64_t drawn(enum fault fault, int64_t low, int64_t high)
{
    return low + load.severity[fault] % (high - low + 1);
}

static void after(int64_t ms, void (*callback)(void *arg), void *arg)
{
    world_at(world_now + ms * MS, callback, arg);
}

static void as_client(int client, void (*callback)(void *arg))
{
    if (client_run(client, callback, &load.locks[client]))
        violated("a client stands still");
}

static void acquire(const char *name, rl_request request, rl_acquire_cb *callback, void *arg)
{
    request.size = sizeof request;
    request.name = name;
    request.name_len = strlen(name);
    request.ttl_ms = TTL_MS;
    if (rl_async_acquire(client_async(client_current()), &request, callback, arg, NULL))
        violated("an acquisition was refused");
}

static void release(void *arg)
{
    rl_lock **lock = arg;

    if (*lock)
        rl_async_release(*lock, NULL, NULL);
    *lock = NULL;
}

/* ---- The holder ------------------------------------------------------------------------------ */

static void on_event(rl_lock *lock, const rl_event *event, void *arg)
{
    (void)lock, (void)arg;
    note("the renewed lock has event %d", event->kind);
    load.lost += load.running && event->kind == RL_EVENT_LOST;
    if (event->kind == RL_EVENT_JEOPARDY && load.pause_calls_until > world_now)
        load.pause_calls_until = world_now + 500 * MS; /* By then a silent connection is overdue (S11.3). */
}

static void on_held(int status, rl_lock *lock, const rl_report *report, void *arg)
{
    (void)report, (void)arg;
    note("the renewed lock -> %s", rl_strstatus(status));
    load.locks[HOLDER] = lock;
    load.acquiring = false;
}

static void hold(void *arg)
{
    load.acquiring = true;
    acquire("kept", (rl_request){.wait_ms = 5000, .renew = 1, .on_event = on_event}, on_held, arg);
}

static void on_call_done(int status, const rl_report *report, void *arg)
{
    (void)report, (void)arg;
    note("call -> %s", rl_strstatus(status));
    load.failed_calls += load.running && status < 0;
}

static void on_try_lock(int status, rl_lock *lock, const rl_report *report, void *arg)
{
    on_call_done(status, report, arg);
    load.other = lock;
}

static void call(void *arg)
{
    rl_lock *lock = load.other;

    if (!lock) {
        acquire("{rl:kept}other", (rl_request){0}, on_try_lock, arg); /* In a cluster, this uses the same connection. */
    } else if (one_in(2) || rl_async_extend(lock, TTL_MS, on_call_done, NULL, NULL) != RL_OK) {
        load.other = NULL;
        rl_async_release(lock, on_call_done, NULL);
    }
}

static void keep_calling(void *arg)
{
    if (!load.running)
        return;
    if (world_now >= load.pause_calls_until)
        as_client(HOLDER, call);
    after(between(300, 3000), keep_calling, arg);
}

/* ---- The contenders -------------------------------------------------------------------------- */

static void start_turn(void *arg);

static bool is_slow(int client)
{
    return has(SLOW_WAITER) && client == SLOW_CLIENT;
}

static void end_gap(void)
{
    bool slow = is_slow(client_current());
    true_time gap = load.inside ? 0 : world_now - load.idle_since;

    load.idle += gap;
    load.stalled += gap >= 1000 * MS && !slow && !load.slow_was_last ? gap : 0;
    load.slow_was_last = slow;
}

static void end_turn(void *arg)
{
    as_client((int)((rl_lock **)arg - load.locks), release);
    load.inside--;
    load.idle_since = world_now;
    after(between(1, 50), start_turn, arg);
}

static void on_turn(int status, rl_lock *lock, const rl_report *report, void *arg)
{
    (void)report;
    note("turn -> %s", rl_strstatus(status));
    *(rl_lock **)arg = lock;
    if (!lock || !load.running) {
        release(arg);
        after(between(20, 200), start_turn, arg);
        return;
    }
    end_gap();
    load.turns++;
    load.slow_turns += client_current() == SLOW_CLIENT;
    if (++load.inside > (load.shared ? PERMITS : 1))
        violated("%d clients hold the lock", load.inside);
    after(between(200, 400), end_turn, arg);
}

static void ask_for_turn(void *arg)
{
    bool slow = is_slow(client_current());

    acquire("job", (rl_request){.wait_ms = slow ? RUN_MS : load.wait_ms, .renew = 1, .permits = load.shared * PERMITS}, on_turn,
            arg);
}

static void start_turn(void *arg)
{
    if (load.running)
        as_client((int)((rl_lock **)arg - load.locks), ask_for_turn);
}

/* ---- Faults ---------------------------------------------------------------------------------- */

static void forget_connections(void *arg)
{
    (void)arg;
    net_forget(HOLDER);
}

/* A NAT forgets the holder's connections while it makes no calls, so the first request to vanish is a renewal. */
static void swallow_renewal(void *arg)
{
    load.pause_calls_until = world_now + TTL_MS * MS;
    after(1500, forget_connections, arg);
}

static void move_waiter(int64_t round_trip_ms)
{
    note("client %d is %lld ms away", SLOW_CLIENT, (long long)round_trip_ms);
    for (int server = 1; server <= topology_host_count(); server++)
        net_distance(SLOW_CLIENT, server, round_trip_ms * MS / 2);
}

static void move_waiter_far(void *arg)
{
    (void)arg;
    move_waiter(drawn(SLOW_WAITER, 1050, 2000));
}

/* The client may first learn a delay with which it still joins the queue. */
static void slow_waiter(void *arg)
{
    if (drawn(SLOW_WAITER, 0, 1))
        move_waiter(drawn(SLOW_WAITER, 300, 450));
    after(5000, move_waiter_far, arg);
}

static void open_silent_connections(void *arg)
{
    (void)arg;
    for (int voter = 1; voter <= nature.servers; voter++) {
        struct rli_address address = {.bytes = {(unsigned char)topology_server_of(voter, "rl:job")}};
        bool connecting;

        load.silent_fds[voter] = rli_sock_open(&address, 0, &connecting);
    }
}

/* These entries have a subscriber, which never reads. */
static void add_silent_waiters(void *arg)
{
    static const char subscribe[] = "*2\r\n$5\r\nHELLO\r\n$1\r\n3\r\n*2\r\n$9\r\nSUBSCRIBE\r\n$6\r\nsilent\r\n";
    char command[] = "ZADD", queue[] = "{rl:job}:queue", score[] = "1", entry[64], *argv[] = {command, queue, score, entry};

    (void)arg;
    for (int voter = 1; voter <= nature.servers; voter++) {
        int conn = load.silent_fds[voter] - FIRST_FD;

        if (conn < 0 || !net_is_whole(conn))
            continue;
        server_receive(conn, subscribe, sizeof subscribe - 1);
        for (int i = 1; i <= SILENT_COUNT; i++) {
            snprintf(entry, sizeof entry, "%s%d silent\n1000", load.shared ? "00002" : "", i);
            keys_command(server_keys(net_conn_server(conn)), 4, argv);
        }
    }
}

static void kill_second_server(void *arg)
{
    (void)arg;
    client_run(HOLDER, release, &load.other); /* Without renewal, it may still lack the third server. */
    server_restart(2, RUN_MS * MS);
}

static const char *third_canary(void)
{
    const char *value = server_value(3, "rl:redlatch-trust", world_now);

    return value ? value : "";
}

/* The next server goes down a second after the grace period of the one before. */
static void continue_rolling(void *arg)
{
    if (strcmp(third_canary(), load.canary) == 0)
        after(100, continue_rolling, arg);
    else
        after(TTL_MS * 101 / 100 + 1000, kill_second_server, arg);
}

static void slow_all(void *arg)
{
    int64_t delay = drawn(SLOW_ALL, 200, 1500) * MS;

    (void)arg;
    for (int server = 1; server <= topology_host_count(); server++)
        net_slow(server, 0, delay, 0);
}

static void slow_one(void *arg)
{
    (void)arg;
    net_slow((int)drawn(SLOW_ONE, 1, nature.servers), 0, drawn(SLOW_ONE, 51, 1000) * MS, 0);
}

static void mute_all(void *arg)
{
    int64_t length = drawn(MUTE, 500, 8000) * MS;

    (void)arg;
    for (int server = 1; server <= topology_host_count(); server++)
        net_mute(server, length);
}

static void read_polls(void *arg)
{
    rl_stats_node_values values = {.size = sizeof values};
    rl_stats *stats = NULL;

    if (rl_stats_new(&stats) || rl_async_stats(client_async(HOLDER), stats) || rl_stats_node(stats, 0, &values))
        violated("there are no statistics");
    *(int64_t *)arg = (int64_t)values.polls;
    rl_stats_free(stats);
}

static void note_polls(void *arg)
{
    client_run(HOLDER, read_polls, arg);
}

static void restart_one(void *arg)
{
    int64_t down_ms = load.down_ms = drawn(RESTART, 500, 8000);

    (void)arg;
    note_polls(&load.polls_before);
    after(down_ms, note_polls, &load.polls_after);
    server_restart(topology_server_of(1, "rl:kept"), down_ms * MS);
}

static const struct {
    const char *name;
    void (*start)(void *arg);
    int64_t earliest_ms, latest_ms;
    bool needs_three;
    bool hits_quorum;   /* Calls may fail, and so may a lock that has no server to spare. */
    int64_t stalled_ms; /* The second lock may stall for so long. */
} faults[FAULTS] = {
    [SWALLOWED] = {"swallowed-renewal", swallow_renewal, 0, 10000, false, false, 0},
    [SLOW_WAITER] = {"slow-waiter", slow_waiter, 0, 2000, false, false, 20000},
    [SILENT_WAITERS] = {"silent-waiters", add_silent_waiters, 0, 10000, false, false, 7000},
    [CONTESTED] = {"contested-then-dead", kill_second_server, 1500, 4000, true, false, 0},
    [ROLLING] = {"rolling-restart", continue_rolling, 0, 0, true, false, 0},
    [SLOW_ALL] = {"slow-servers", slow_all, 0, 10000, false, true, RUN_MS},
    [SLOW_ONE] = {"one-slow-server", slow_one, 0, 10000, true, true, RUN_MS},
    [MUTE] = {"mute-outage", mute_all, 0, 10000, false, true, RUN_MS},
    [RESTART] = {"restart", restart_one, 0, 10000, false, true, RUN_MS},
};

/* ---- The world ------------------------------------------------------------------------------- */

void workload_draw(uint64_t seed)
{
    static const int64_t waits[] = {0, 100, 1000, RUN_MS};

    load = (struct workload){.faults = {(enum fault)(seed % FAULTS), (enum fault)(seed / FAULTS % FAULTS)}};
    if (has(CONTESTED) && has(ROLLING)) /* Together they would take two of three servers. */
        load.faults[1] = load.faults[0];
    for (enum fault fault = 0; fault < FAULTS; fault++)
        load.severity[fault] = between(0, INT32_MAX);
    load.shared = one_in(2);
    load.wait_ms = waits[between(0, 3)];
    nature =
        (struct nature){.script = WORKLOAD, .clients = MAX_CLIENTS, .trust = RL_TRUST_AUTO, .long_leases = true, .may_kill = true};
    nature.longest_lease = TTL_MS;
    nature.fence = (int)between(RL_FENCE_NONE, RL_FENCE_QUORUM);
    nature.servers = faults[load.faults[0]].needs_three || faults[load.faults[1]].needs_three || one_in(3) ? 3 : 1;
    nature.quorum = nature.servers / 2 + 1;
    if (nature.servers == 1 && one_in(2))
        nature.topology[1] = (enum topology)between(SENTINEL, CLUSTER);
    nature.topologies = nature.topology[1] != PLAIN;
}

static void start_holding(void)
{
    as_client(HOLDER, call);
    as_client(SLOW_CLIENT, open_silent_connections);
    world_run(world_now + 3000 * MS);
    for (int client = 0; client < nature.clients; client++)
        for (int server = 1; server <= topology_host_count(); server++)
            net_distance(client, server, between(0, 3 * MS));
    if (has(CONTESTED))
        server_set(3, "rl:kept", "rival", drawn(CONTESTED, 20, 600));
    snprintf(load.canary, sizeof load.canary, "%s", has(ROLLING) ? third_canary() : "");
    if (has(ROLLING))
        server_restart(3, drawn(ROLLING, 100, 6000) * MS);
    as_client(HOLDER, hold);
    while (load.acquiring && !world_failed)
        world_run(world_now + MS);
    if (!load.locks[HOLDER])
        violated("the free lock was refused");
}

static void check_bounds(void)
{
    bool hits_quorum = false;
    int64_t stalled_ms = 0;

    for (enum fault fault = 0; fault < FAULTS; fault++) {
        hits_quorum |= has(fault) && faults[fault].hits_quorum;
        stalled_ms += has(fault) ? faults[fault].stalled_ms : 0;
    }
    if (has(SILENT_WAITERS) && !load.shared && (!load.wait_ms || has(SLOW_WAITER))) /* These bypass the queue (S4.19). */
        stalled_ms += SILENT_COUNT * INT64_C(1200);
    if (load.lost && !hits_quorum)
        violated("the renewed lock is lost beside a healthy quorum");
    if (load.failed_calls && !hits_quorum)
        violated("%d calls have failed on a healthy quorum", load.failed_calls);
    if (load.polls_after - load.polls_before > 6 + load.down_ms / 400 && !has(MUTE) && !has(SWALLOWED) && !has(SLOW_ALL))
        violated("%lld polls while the primary was down (T2)", (long long)(load.polls_after - load.polls_before));
    if (load.stalled > stalled_ms * MS)
        violated("the lock has stalled for %lld ms", (long long)(load.stalled / MS));
}

void workload_run(void)
{
    note("%s and %s, waits of %lld ms", faults[load.faults[0]].name, faults[load.faults[1]].name, (long long)load.wait_ms);
    start_holding();
    load.running = true;
    load.idle_since = world_now;
    for (enum fault fault = 0; fault < FAULTS; fault++)
        if (has(fault))
            after(drawn(fault, faults[fault].earliest_ms, faults[fault].latest_ms), faults[fault].start, NULL);
    for (int client = 0; client < nature.clients; client++)
        after(between(0, 100), client == HOLDER ? keep_calling : start_turn, &load.locks[client]);
    world_run(world_now + RUN_MS * MS);
    load.running = false;
    end_gap();
    if (workload_measures)
        printf("%s %s servers=%d topology=%d shared=%d wait=%lld lost=%d failed=%d idle=%lld stalled=%lld turns=%d slow=%d\n",
               faults[load.faults[0]].name, faults[load.faults[1]].name, nature.servers, (int)nature.topology[1], load.shared,
               (long long)load.wait_ms, load.lost, load.failed_calls, (long long)(load.idle / MS), (long long)(load.stalled / MS),
               load.turns, load.slow_turns);
    else
        check_bounds();
    for (int client = 0; client < nature.clients; client++)
        as_client(client, release);
    client_run(HOLDER, release, &load.other);
    for (int voter = 1; voter <= nature.servers; voter++)
        if (load.silent_fds[voter] >= FIRST_FD)
            rli_sock_close(load.silent_fds[voter]);
}
