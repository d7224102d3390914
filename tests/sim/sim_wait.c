/* SPDX-License-Identifier: MIT */
/* sim_wait.c - see sim_wait.h. */
#include "sim_wait.h"

#include "redlatch.h"

static struct waiter {
    bool waits, queues;
    unsigned names;
    enum mode mode;
    true_time since, until;
    true_time passed_at; /* a later waiter entered then, and they may have been admitted together; 0 = none has */
    bool passed;         /* a newcomer that did not queue got the lock during this wait */
    bool excused;        /* ... and then a waiter followed it to another server, which gives up the order (S4.13) */
    bool yields;         /* a window was opened during this wait, in which whoever does not queue may go first (S4.14) */
} waiters[MAX_WAITERS];
static true_time in_order[MAX_NAMES]; /* when somebody held the lock, or nobody waited for it */
static int64_t commands, designations, hand_offs, given_up, unaware;
static true_time undisturbed_since;
static const struct waiter *had_room; /* the first waiter at the last look */
static true_time room_since;          /* since when it could have entered */
static int last_place;                /* the server on which a place was last asked for */

static const char lock_key[] = "rl:apple", queue_key[] = "{rl:apple}:queue"; /* of a calm world */

/* ---- Order (S4.4) --------------------------------------------------------------------------------------------------------------------- */

/* Enough to have a place; whoever has less than that left may give up before its turn. */
static const true_time to_get_in = 20 * MS;

/* Promised to all with one server; with several only newcomers who know that others wait are kept from overtaking. Those whose connection
 * broke are back soon, with their age; but one whose turn it was may then stand behind a younger one of its client for a while. */
static void check_order(const struct waiter *winner)
{
    if (!nature.calm || nature.hardship == QUEUE_MISLEADS || world_now < undisturbed_since + to_get_in ||
        (nature.servers > 1 && !winner->queues))
        return;
    const true_time ahead = undisturbed_since ? 4 * to_get_in : to_get_in;
    for (int i = 0; i < MAX_WAITERS; i++) {
        struct waiter *other = &waiters[i];
        if (!other->waits || other->excused || (!winner->queues && other->yields) || !(other->names & winner->names) ||
            other->since + ahead >= winner->since || other->until <= world_now + to_get_in)
            continue;
        if (other->mode != WRITER && winner->mode != WRITER)
            other->passed_at = other->passed_at ? other->passed_at : world_now;
        else
            violated("a waiter overtakes another that came %lld ms earlier", (long long)((winner->since - other->since) / MS));
    }
}

/* ---- Liveness (S4.10) ------------------------------------------------------------------------------------------------------------------- */

/* Whoever wants several locks can have none while another holds one of them. */
static bool somebody_could_have(int name, unsigned held)
{
    for (int i = 0; i < MAX_WAITERS; i++)
        if (waiters[i].waits && waiters[i].names >> name & 1 && !(waiters[i].names & held))
            return true;
    return false;
}

/* In a calm world, what a hand-over takes. Else faults are over, and what they did to connections. */
static int64_t longest_idle_ms(void)
{
    if (nature.hardship == SOME_POLL)
        return 250;
    return nature.calm ? 50 : nature.longest_lease + nature.longest_reserve + nature.longest_check + 3000 + world_grace_ms();
}

/* A queue is ordered by ages that the clients measure, with clocks that are up to 0.3 % off. So whoever came at almost the same time as
 * `first` may be ahead of it, and must have room too. */
static bool has_room(const struct waiter *first)
{
    const true_time tie = MS / 10 + (world_now - first->since) * 6 / 1000;

    for (const struct waiter *waiter = waiters; waiter < waiters + MAX_WAITERS; waiter++)
        if (waiter->waits && waiter->since <= first->since + tie && !clients_leave_room(0, waiter->mode))
            return false;
    return true;
}

/* In a calm world with read locks or permits (SG5): the first waiter enters as soon as the holders leave room for it, whoever was
 * admitted together with another enters with it, and nobody waits for longer than all others can hold the lock. */
static void check_turns(void)
{
    const struct waiter *first = NULL;

    for (const struct waiter *waiter = waiters; waiter < waiters + MAX_WAITERS; waiter++) {
        if (!waiter->waits)
            continue;
        if (!first || waiter->since < first->since)
            first = waiter;
        if (waiter->passed_at && world_now > waiter->passed_at + longest_idle_ms() * MS)
            violated("a reader or a permit's waiter was overtaken %lld ms ago", (long long)((world_now - waiter->passed_at) / MS));
        if (world_now > waiter->since + MAX_WAITERS * (80 + longest_idle_ms()) * MS)
            violated("a waiter starves: it has waited for %lld ms", (long long)((world_now - waiter->since) / MS));
    }
    if (!first || first != had_room || first->since > room_since || !has_room(first))
        room_since = world_now;
    had_room = first;
    if (world_now > room_since + longest_idle_ms() * MS)
        violated("the holders have left room for the first waiter for %lld ms", (long long)((world_now - room_since) / MS));
}

static void look(void *arg)
{
    unsigned held = 0;

    (void)arg;
    for (int name = 0; name < nature.names; name++)
        held |= (unsigned)client_holds(name) << name;
    for (int name = 0; name < nature.names; name++) {
        if (!somebody_could_have(name, held))
            in_order[name] = world_now;
        else if (world_now > in_order[name] + longest_idle_ms() * MS)
            violated("nobody has had a lock for %lld ms, and somebody waits for it",
                     (long long)((world_now - in_order[name]) / MS));
    }
    if (nature.calm && nature.sharing)
        check_turns();
    if (world_now < nature.users_rest)
        world_at(world_now + longest_idle_ms() * MS / 20, look, NULL);
}

/* ---- Costs -------------------------------------------------------------------------------------------------------------------------------- */

/* Once all have a connection, and know that others want the lock. */
static bool is_settled(void)
{
    return world_now > nature.chaos_ends + 300 * MS;
}

void waits_count_command(void)
{
    commands += is_settled();
}

void waits_count_designation(void)
{
    designations += is_settled();
}

/* A reading of the designation is valid for a second, however often the lock changes hands (S8.8). Acquires that win
 * together, as readers do, each read it. */
static void check_designations(void)
{
    int64_t seconds = (world_now - nature.chaos_ends) / (1000 * MS) + 1;

    if (designations > seconds * (nature.sharing ? MAX_WAITERS : nature.clients) * nature.servers)
        violated("the designation is read %lld times in %lld s", (long long)designations, (long long)seconds);
}

/* A place, an attempt, a release; one server takes the place for the attempt. Of several a fencing token may want one more; and who did not
 * know that others wait has made an attempt in vain. Some had their place before, some have it still. */
static void check_costs(void)
{
    int64_t each = nature.servers == 1 ? 3 : 2 * nature.servers + 1 + (nature.fence != RL_FENCE_NONE);
    int64_t most = each * (hand_offs + given_up + 2) + MAX_WAITERS + 2 * nature.servers * unaware +
                   (undisturbed_since ? 2 * MAX_WAITERS : 0); /* new places */

    note("%lld hand-offs, %lld given up, %lld unaware, %lld commands", (long long)hand_offs, (long long)given_up,
         (long long)unaware, (long long)commands);
    if (commands > most)
        violated("%lld hand-offs cost %lld commands", (long long)hand_offs, (long long)commands);
    if (!hand_offs || (unaware > hand_offs / 4 && !nature.sharing)) /* readers and permits often need no queue */
        violated("the lock changes hands %lld times, %lld times by chance", (long long)hand_offs, (long long)unaware);
}

/* ---- Hardships (S4.13, S4.15) ------------------------------------------------------------------------------------------------------------ */

static int queue_server(void)
{
    for (int server = 1; server <= nature.servers; server++)
        if (server_value(server, queue_key, world_now))
            return server;
    return 0;
}

static void bury_waiters(void *arg)
{
    (void)arg;
    if (queue_server())
        server_add_dead_waiters(queue_server(), queue_key, 100);
}

enum { STRANGER_HOLDS_MS = 600, STRANGERS_LEASE_MS = 5000 };

static void expect_a_holder(void *arg)
{
    (void)arg;
    if (!hand_offs)
        violated("the lock is free on a quorum, and its waiters look only at the queue's server");
}

/* The first waiter looks again after at most twice the time it has watched the holder, and may then wait for the server that hangs. */
static void stranger_releases(void *arg)
{
    int misleading = queue_server();

    (void)arg;
    note("a stranger releases the lock, but not on server %d", misleading);
    for (int server = 1; server <= nature.servers; server++)
        if (server != misleading)
            server_delete(server, lock_key);
    if (misleading && one_in(2))
        server_pause(misleading, 3000 * MS);
    world_at(world_now + (2 * STRANGER_HOLDS_MS + 800) * MS, expect_a_holder, NULL);
}

static void stranger_acquires(void)
{
    for (int server = 1; server <= nature.servers; server++)
        server_set(server, lock_key, "a stranger's token", STRANGERS_LEASE_MS);
    world_at(world_now + STRANGER_HOLDS_MS * MS, stranger_releases, NULL);
}

/* ---- What happens to them ------------------------------------------------------------------------------------------------------------------ */

void wait_begins(int i, unsigned names, enum mode mode, int64_t wait_ms, bool queues)
{
    waiters[i] = (struct waiter){.waits = true,
                                 .queues = queues,
                                 .names = names,
                                 .mode = mode,
                                 .since = client_present(),
                                 .until = wait_ms < 0 ? INT64_MAX : client_present() + wait_ms * MS};
    unaware += !queues && is_settled();
}

void wait_ends(int i, bool has_lock)
{
    if (!waiters[i].waits)
        return;
    waiters[i].waits = false;
    hand_offs += has_lock && is_settled();
    given_up += !has_lock && is_settled();
    if (has_lock)
        check_order(&waiters[i]);
    for (int name = 0; name < nature.names && has_lock; name++) /* A short hold can fall between two looks. */
        if (waiters[i].names >> name & 1 && in_order[name] < world_now)
            in_order[name] = world_now;
    for (int other = 0; other < MAX_WAITERS && has_lock && !waiters[i].queues; other++)
        waiters[other].passed = true;
}

void waits_note_place(int server, bool opens_window)
{
    for (int i = 0; i < MAX_WAITERS && opens_window; i++)
        waiters[i].yields = true;
    for (int i = 0; i < MAX_WAITERS && server != last_place; i++)
        waiters[i].excused |= waiters[i].passed;
    last_place = server;
}

/* One connection breaks, in the middle of it all. */
static void disturb(void *arg)
{
    (void)arg;
    net_reset_some();
    undisturbed_since = world_now;
}

void waits_begin(void)
{
    const true_time first = nature.chaos_ends + (nature.calm ? 300 : 3000) * MS;

    for (int i = 0; i < MAX_WAITERS; i++)
        waiters[i].waits = false;
    commands = designations = hand_offs = given_up = unaware = 0;
    undisturbed_since = 0;
    last_place = 0;
    had_room = NULL;
    for (int name = 0; name < MAX_NAMES; name++)
        in_order[name] = first;
    if (nature.hardship == DEAD_WAITERS)
        world_at(nature.chaos_ends + 700 * MS, bury_waiters, NULL);
    if (nature.hardship == QUEUE_MISLEADS)
        stranger_acquires();
    else if (nature.users_rest > first)
        world_at(first, look, NULL);
    if (nature.calm && nature.servers == 1 && !nature.electing)
        world_at(nature.chaos_ends + 1000 * MS, disturb, NULL);
}

void waits_check(void)
{
    if (nature.calm && !nature.electing && nature.hardship <= DEAD_WAITERS) {
        check_costs();
        check_designations();
    }
}
