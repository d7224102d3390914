/* SPDX-License-Identifier: MIT */
/* sim_try_locks.c - on several servers, a crowd of try-locks still gets a winner (S4.23).
 *
 * The crowd must win at least half as often as it would on one server that is 20 ms away from every client, and few of its calls may
 * fail. That also holds while one server is dead or hangs. Some worlds have that one server, and check the yardstick itself. */
#include "sim_try_locks.h"

#include "world.h"

#include "redlatch_async.h"

#include <stdio.h>
#include <string.h>

enum { TTL_MS = 5000, HOLD_MS = 20, LONGEST_PAUSE_MS = 300, FARTHEST_MS = 20, SETTLING_MS = 1000, WINDOW_MS = 1500 };
enum { LEAST_WINS_PERCENT = 50, MOST_ERRORS_PERCENT = 2, FOREVER_MS = 100000000 };

static struct scene {
    bool two_names;
    bool zones; /* Each client is beside one server. */
    int64_t round_trip;
    enum { HEALTHY, DEAD_SERVER, HUNG_SERVER } fault;
} scene;

static struct caller {
    int client;
    rl_lock *lock;
} callers[MAX_CROWD];

static bool is_contending;
static int calls, wins, errors, holders;

static void run_as(struct caller *caller, void (*callback)(void *arg), void (*again)(void *arg))
{
    true_time later = client_run(caller->client, callback, caller);

    if (later)
        world_at(later, again, caller);
}

static void arrive(void *arg);

static void arrive_later(struct caller *caller)
{
    world_at(world_now + between(0, LONGEST_PAUSE_MS * MS), arrive, caller);
}

static void release(void *arg)
{
    struct caller *caller = arg;

    holders--;
    if (rl_async_release(caller->lock, NULL, NULL) != RL_OK)
        violated("a release was refused");
    arrive_later(caller);
}

static void end_work(void *arg)
{
    run_as(arg, release, end_work);
}

static void on_acquired(int status, rl_lock *lock, const rl_report *report, void *arg)
{
    struct caller *caller = arg;
    char line[400];

    rl_report_format(report, line, sizeof line);
    note("acquire -> %s: %s", rl_strstatus(status), line);
    caller->lock = lock;
    calls++;
    wins += status == RL_OK;
    errors += status < 0;
    if (!lock)
        arrive_later(caller);
    else if (holders++)
        violated("two clients of a crowd hold the lock");
    else
        world_at(world_now + HOLD_MS * MS, end_work, caller);
}

static void acquire(void *arg)
{
    static const char *const names[] = {"job", "second"};
    struct caller *caller = arg;
    rl_async *async = client_async(caller->client);
    rl_request request = {.size = sizeof request, .name = names[0], .name_len = strlen(names[0]), .ttl_ms = TTL_MS};

    if (scene.two_names ? rl_async_acquire_all(async, names, NULL, 2, &request, on_acquired, caller, NULL)
                        : rl_async_acquire(async, &request, on_acquired, caller, NULL))
        violated("an acquisition was refused");
}

static void arrive(void *arg)
{
    if (is_contending)
        run_as(arg, acquire, arrive);
}

static void on_connected(int status, rl_lock *lock, const rl_report *, void *)
{
    if (status != RL_OK || rl_async_release(lock, NULL, NULL) != RL_OK)
        violated("a client cannot take a lock of its own: %s", rl_strstatus(status));
}

static void connect_client(void *arg)
{
    struct caller *caller = arg;
    char name[16];
    rl_request request = {.size = sizeof request, .name = name, .ttl_ms = TTL_MS, .wait_ms = SETTLING_MS};

    request.name_len = (size_t)snprintf(name, sizeof name, "own%d", caller->client);
    if (rl_async_acquire(client_async(caller->client), &request, on_connected, NULL, NULL) != RL_OK)
        violated("an acquisition was refused");
}

/* On one server, the lock is taken for a round trip and the work, and then free until the next of the callers arrives. */
static int wins_on_one_server(void)
{
    int64_t taken = (FARTHEST_MS + 1 + HOLD_MS) * MS, vacant = (LONGEST_PAUSE_MS / 2 + FARTHEST_MS) * MS / nature.clients;

    return (int)(WINDOW_MS * MS / (taken + vacant));
}

void try_locks_draw(void)
{
    static const int64_t round_trips[] = {0, 2, 10, FARTHEST_MS, FARTHEST_MS};

    nature = (struct nature){.script = TRY_LOCKS, .servers = one_in(2) ? 3 : 5, .long_leases = true, .may_kill = true};
    nature.clients = MAX_CROWD >> between(0, 3);
    nature.trust = RL_TRUST_AUTO;
    nature.longest_lease = 2L * TTL_MS;
    scene = (struct scene){.two_names = one_in(3)};
    scene.zones = !one_in(3);
    scene.round_trip = round_trips[between(0, 4)] * MS;
    scene.fault = (int)between(HEALTHY, HUNG_SERVER);
    if (one_in(10)) {
        nature.servers = 1;
        scene = (struct scene){.two_names = scene.two_names, .round_trip = FARTHEST_MS * MS};
    }
    nature.quorum = nature.servers / 2 + 1;
}

static void connect_all(void)
{
    for (int c = 0; c < nature.clients; c++) {
        for (int server = 1; server <= nature.servers; server++)
            net_distance(c, server, scene.zones && server == c % nature.servers + 1 ? 0 : scene.round_trip / 2);
        callers[c] = (struct caller){.client = c};
        client_run(c, connect_client, &callers[c]);
    }
    world_run(world_now + SETTLING_MS * MS);
}

static void contend(void)
{
    int victim = (int)between(1, nature.servers);

    if (scene.fault == DEAD_SERVER)
        server_restart(victim, FOREVER_MS * MS);
    if (scene.fault == HUNG_SERVER)
        net_mute(victim, FOREVER_MS * MS);
    is_contending = true;
    holders = 0;
    for (int c = 0; c < nature.clients; c++)
        arrive_later(&callers[c]);
    world_run(world_now + SETTLING_MS * MS);
    calls = wins = errors = 0;
    world_run(world_now + WINDOW_MS * MS);
}

void try_locks_run(void)
{
    static const char *const faults[] = {"healthy", "one dead", "one hung"};
    int yardstick = wins_on_one_server();

    connect_all();
    contend();
    note("figures: %d clients try %s on %d servers (%s), %lld ms away%s: %d wins against %d, and %d errors in %d calls",
         nature.clients, scene.two_names ? "two names" : "one name", nature.servers, faults[scene.fault],
         (long long)(scene.round_trip / MS), scene.zones ? " but one" : "", wins, yardstick, errors, calls);
    if (nature.servers == 1 && (wins * 100 > yardstick * 110 || wins * 100 < yardstick * 90))
        violated("a crowd wins %d times on one server, but the yardstick is %d", wins, yardstick);
    if (wins * 100 < yardstick * LEAST_WINS_PERCENT)
        violated("a crowd of %d wins %d times on %d servers, and %d times on one", nature.clients, wins, nature.servers, yardstick);
    if (errors * 100 > calls * MOST_ERRORS_PERCENT)
        violated("%d of a crowd's %d try-locks fail", errors, calls);
    is_contending = false;
    world_run(world_now + SETTLING_MS * MS);
}
