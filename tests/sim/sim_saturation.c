/* SPDX-License-Identifier: MIT */
/* sim_saturation.c - two clients try twice as many free locks as their server can grant (FC1).
 *
 * Each client's requests delay the other's replies. The server must still spend most of its time on locks that callers get, and not
 * on attempts whose answers come too late. */
#include "sim_saturation.h"

#include "world.h"

#include "redlatch_async.h"

#include <stdio.h>

enum { TTL_MS = 2000, IDLE_MS = 500, SETTLING_MS = 2000, WINDOW_MS = 1000, LEAST_PERCENT = 60 };
enum { COMMANDS = 2 }; /* A lock has its own SET and release, and shares the canary's check. */

static long long calls, locks;

static void on_acquired(int status, rl_lock *lock, const rl_report *report, void *arg)
{
    (void)report, (void)arg;
    locks += status == RL_OK;
    if (lock)
        rl_async_release(lock, NULL, NULL);
}

static void try_lock(void *arg)
{
    char name[32];
    rl_request request = {.size = sizeof request, .name = name, .ttl_ms = TTL_MS};

    request.name_len = (size_t)snprintf(name, sizeof name, "job%lld", calls++);
    if (rl_async_acquire(client_async(client_current()), &request, on_acquired, arg, NULL))
        violated("an acquisition was refused");
}

static void call_each_client(void)
{
    for (int client = 0; client < nature.clients; client++)
        client_run(client, try_lock, NULL);
}

/* Each client alone asks for all that the server can do. */
static void arrive(void *arg)
{
    call_each_client();
    world_at(world_now + between(1, 2 * nature.command_cost * COMMANDS), arrive, arg);
}

void saturation_draw(void)
{
    nature = (struct nature){.script = SATURATION, .servers = 1, .quorum = 1, .clients = 2, .safe = 1, .long_leases = true};
    nature.trust = RL_TRUST_AUTO;
    nature.clustered = true; /* No releases are merged. */
    nature.delay_most = MS;
    nature.mishap_rarity = INT32_MAX;
    nature.command_cost = between(190, 220) * 1000; /* The windows are then at their least size, and still answered in time. */
}

void saturation_run(void)
{
    long long capacity = WINDOW_MS * MS / (nature.command_cost * COMMANDS);

    calls = 0;
    call_each_client(); /* The clients learn the round trip of an idle server. */
    world_run(world_now + IDLE_MS * MS);
    arrive(NULL);
    world_run(world_now + SETTLING_MS * MS);
    locks = 0;
    world_run(world_now + WINDOW_MS * MS);
    note("figures: %lld locks, at a capacity of %lld", locks, capacity);
    if (locks * 100 < capacity * LEAST_PERCENT)
        violated("the overloaded server grants %lld locks, at a capacity of %lld", locks, capacity);
}
