/* SPDX-License-Identifier: MIT */
/* sim_recovery.c - calls arrive at a fixed rate, whatever becomes of earlier ones, so that no idle moment repairs a client.
 *
 * A world measures itself, has one or two faults, waits for as long as recovery may take, and must then measure the same again.
 * Each grant is also checked for exclusion and for its fencing token. */
#include "sim_recovery.h"

#include "sim_topology.h"

#include "lock/lock.h"
#include "redlatch_async.h"
#include "redlatch_election.h"
#include "redlatch_stats.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

extern int64_t sim_allocated;

enum { TTL_MS = 2000, NODE_TIMEOUT_MS = 250, BACKOFF_MS = 2000, HANDSHAKE_MS = 4250, SILENCE_MS = 10000, POLL_MS = 1000 };
enum { WINDOW_MS = 2000, SAMPLE_MS = 50, HOT_NAMES = 3, PERMITS = 4, MOST_CALLS = 8192 };
enum { MODES = PERMIT + PERMITS };                                  /* Each permit counts as a mode. */
enum kind { WRITE, READ, SEMAPHORE, TWO_NAMES, HOT, RIVAL, KINDS }; /* A rival tries a lock that a user keeps renewing. */
enum fault {
    PAUSE,
    STALL,
    MUTE,
    CLOSE,
    RESTART,
    LOADING,
    WIPE,
    NO_SCRIPTS,
    CLIENT_PAUSE,
    FAILOVER,
    MOVE,
    EVICTION,
    LATENCY,
    FAULTS
};

static const char *const kind_names[] = {"write", "read", "permit", "two-name", "hot", "rival"};
static const char *const fault_names[] = {"pause",      "stall",        "mute",     "close", "restart",  "loading", "wipe",
                                          "no-scripts", "client-pause", "failover", "move",  "eviction", "latency", ""};

struct name {
    char text[16];
    int64_t fences[MODES]; /* the highest so far */
};

static struct name hot_names[HOT_NAMES];

static struct user {
    struct call {
        struct user *user; /* NULL: the place is free */
        struct name *name;
        rl_lock *lock;
        enum kind kind;
        int mode;
    } calls[MOST_CALLS], renewed;
    struct name own_names[MOST_CALLS], renewed_name; /* An uncontended call has the name of its place. */
    rl_election *election;
    int places; /* No call has had a place beyond these. */
    bool leads;
} users[MAX_CLIENTS];

static struct load {
    enum fault faults[2];                      /* FAULTS: none */
    int64_t round_trip, gap, hot_gap, wait_ms; /* The gaps lie between the calls of one client; a hot_gap of 0 means none. */
    enum kind kind;                            /* of every second call; the others are WRITE */
    bool running, electing;
    bool unsafe;  /* Neither exclusion nor the order of tokens is promised for now. */
    int64_t term; /* the highest so far */
    rl_stats *stats;
    char refusal[120]; /* the latest */
} load;

static struct figures {
    int64_t ended[KINDS], granted[KINDS], locks, votes[MAX_CLIENTS][MAX_SERVERS];
    int64_t commands, connects, open, growth, blocks;
    int64_t pending, unheld, unled; /* These are sums of samples. */
} seen;

static bool has(enum fault fault)
{
    return load.faults[0] == fault || load.faults[1] == fault;
}

/* A client that stands still does it afterwards. */
static void as_user(const struct user *user, void (*callback)(void *arg), void *arg, void (*again)(void *arg))
{
    true_time later = client_run((int)(user - users), callback, arg);

    if (later)
        world_at(later, again, arg);
}

/* ---- Safety ---------------------------------------------------------------------------------- */

static bool modes_conflict(int a, int b)
{
    return a == WRITER || b == WRITER || (a == b && a != READER);
}

static void check_exclusion(const struct call *call, const struct call *other)
{
    if (other == call || !other->lock || other->name != call->name || !modes_conflict(call->mode, other->mode))
        return;
    if (rli_lock_valid_until(other->lock) > client_clock((int)(other->user - users), client_present()))
        violated("%s has two holders", call->name->text);
}

static void check_token(const struct call *call)
{
    int64_t fence = rl_lock_fence(call->lock), *fences = call->name->fences;

    if ((fence > 0) != (nature.fence != RL_FENCE_NONE))
        violated("%s has the fencing token %lld", call->name->text, (long long)fence);
    for (int mode = 0; mode < MODES && fence && !load.unsafe; mode++)
        if (modes_conflict(mode, call->mode) && fences[mode] >= fence)
            violated("%s has the fencing token %lld after %lld", call->name->text, (long long)fence, (long long)fences[mode]);
    if (fences[call->mode] < fence)
        fences[call->mode] = fence;
}

static void check_grant(const struct call *call)
{
    check_token(call);
    for (const struct user *user = users; user < users + nature.clients && !load.unsafe; user++) {
        check_exclusion(call, &user->renewed);
        for (int i = 0; i < user->places; i++)
            check_exclusion(call, &user->calls[i]);
    }
}

static void check_term(int64_t term)
{
    if (term <= load.term && !load.unsafe)
        violated("term %lld comes after %lld", (long long)term, (long long)load.term);
    if (load.term < term)
        load.term = term;
}

/* Trust all gives no protection against data loss, and no trust does while slots move. */
static bool faults_void_safety(void)
{
    if (nature.trust == RL_TRUST_ALL)
        return has(WIPE) || has(EVICTION) || has(FAILOVER) || (!nature.topologies && (has(RESTART) || has(LOADING)));
    return (has(WIPE) || has(EVICTION)) && has(MOVE);
}

/* ---- The load -------------------------------------------------------------------------------- */

static void release_now(void *arg)
{
    struct call *call = arg;

    if (call->lock)
        rl_async_release(call->lock, NULL, NULL);
    *call = (struct call){0};
}

static void release(void *arg)
{
    as_user(((struct call *)arg)->user, release_now, arg, release);
}

static void on_acquired(int status, rl_lock *lock, const rl_report *report, void *arg)
{
    struct call *call = arg;

    call->lock = lock;
    seen.ended[call->kind]++;
    seen.granted[call->kind] += status == RL_OK;
    seen.locks += status == RL_OK;
    if (lock) {
        call->mode += call->mode == PERMIT ? rl_lock_permit(lock) : 0;
        check_grant(call);
    } else if (call->kind != RIVAL) {
        rl_report_format(report, load.refusal, sizeof load.refusal);
        note("%s lock: %s", kind_names[call->kind], load.refusal);
    }
    if (!lock || !load.running)
        release_now(call);
    else if (call != &call->user->renewed)
        world_at(world_now + between(0, load.round_trip), release, call);
}

static void acquire_now(void *arg)
{
    struct call *call = arg;
    rl_async *async = client_async(client_current());
    char second[sizeof call->name->text + 1];
    const char *names[] = {call->name->text, second};
    rl_request request = {.size = sizeof request, .name = names[0], .name_len = strlen(names[0]), .ttl_ms = TTL_MS};
    enum kind kind = call->kind == HOT && one_in(2) ? load.kind : call->kind;

    call->mode = kind == READ ? READER : kind == SEMAPHORE ? PERMIT : WRITER;
    request.wait_ms = kind == RIVAL ? 0 : load.wait_ms;
    request.renew = call == &call->user->renewed;
    request.shared = kind == READ;
    request.permits = kind == SEMAPHORE ? PERMITS : 0;
    snprintf(second, sizeof second, "%s2", names[0]);
    if (kind == TWO_NAMES ? rl_async_acquire_all(async, names, NULL, 2, &request, on_acquired, call, NULL)
                          : rl_async_acquire(async, &request, on_acquired, call, NULL))
        violated("an acquisition was refused");
}

static void acquire(void *arg)
{
    as_user(((struct call *)arg)->user, acquire_now, arg, acquire);
}

/* Without a name, the call gets one that nobody else wants. */
static void start_call(struct user *user, enum kind kind, struct name *name)
{
    int place = 0;

    while (place < user->places && user->calls[place].user)
        place++;
    if (place == MOST_CALLS) {
        violated("calls pile up");
        return;
    }
    if (place == user->places)
        snprintf(user->own_names[user->places++].text, sizeof name->text, "{%hd.%hd}", (short)place, (short)(user - users));
    user->calls[place] = (struct call){.user = user, .kind = kind, .name = name ? name : &user->own_names[place]};
    acquire(&user->calls[place]);
}

static void arrive(void *arg)
{
    start_call(arg, one_in(2) ? WRITE : load.kind, NULL);
    world_at(world_now + between(load.gap / 2, load.gap * 3 / 2), arrive, arg);
}

static void arrive_hot(void *arg)
{
    start_call(arg, HOT, &hot_names[between(0, HOT_NAMES - 1)]);
    world_at(world_now + between(0, 2 * load.hot_gap), arrive_hot, arg);
}

/* The other locks are held too briefly to show a grace period that is missing. */
static void arrive_rival(void *arg)
{
    start_call(arg, RIVAL, &users[between(0, nature.clients - 1)].renewed_name);
    world_at(world_now + between(100, 300) * MS, arrive_rival, arg);
}

static void on_election(rl_election *election, const rl_election_event *event, void *arg)
{
    ((struct user *)arg)->leads = event->role == RL_ROLE_LEADER;
    if (event->kind == RL_ELECTION_LEADING)
        check_term(event->term);
    if (event->kind == RL_ELECTION_STOP || event->kind == RL_ELECTION_LOST)
        rl_election_stopped(election, event->term);
}

static void campaign(struct user *user)
{
    rl_election_options options;

    rl_election_options_init(&options);
    options.name = "leader";
    options.name_len = strlen("leader");
    options.lease_ms = TTL_MS;
    options.abort_ms = 100;
    options.retry_ms = 500;
    if (rl_async_election_new(client_async(client_current()), &options, on_election, user, &user->election) != RL_OK)
        violated("an election was refused");
}

/* A user stays a candidate, and takes its renewed lock again if that is lost. */
static void keep_holding(void *arg)
{
    struct user *user = arg;

    if (load.electing && !user->election)
        campaign(user);
    if (user->renewed.lock && rl_lock_remaining_ms(user->renewed.lock) <= 0)
        release_now(&user->renewed);
    seen.unheld += !user->renewed.lock;
    if (user->renewed.user)
        return;
    user->renewed = (struct call){.user = user, .name = &user->renewed_name};
    acquire_now(&user->renewed);
}

static void count_pending(void *arg)
{
    rl_stats_node_values node = {.size = sizeof node};
    rl_stats_values values = {.size = sizeof values};

    (void)arg;
    if (rl_async_stats(client_async(client_current()), load.stats) || rl_stats_get(load.stats, &values))
        violated("there are no statistics");
    seen.pending += (int64_t)(values.waiting + values.held);
    for (size_t i = 0; rl_stats_node(load.stats, i, &node) == RL_OK; i++)
        seen.pending += (int64_t)node.owed;
}

static void sample(void *arg)
{
    bool led = !load.electing;

    for (int client = 0; client < nature.clients; client++) {
        led |= users[client].leads;
        client_run(client, keep_holding, &users[client]);
        client_run(client, count_pending, NULL);
    }
    seen.unled += !led;
    world_at(world_now + SAMPLE_MS * MS, sample, arg);
}

/* ---- Faults ---------------------------------------------------------------------------------- */

static void set_round_trip(int64_t round_trip)
{
    note("a round trip takes %lld us", (long long)round_trip / 1000);
    for (int client = 0; client < nature.clients; client++)
        for (int server = 1; server <= topology_host_count(); server++)
            net_distance(client, server, (round_trip - nature.delay_most) / 2);
}

static void restore_round_trip(void *arg)
{
    (void)arg;
    set_round_trip(load.round_trip);
}

static void inject(enum fault fault, int server, int64_t length)
{
    switch (fault) {
    case PAUSE:
        server_pause(server, length);
        break;
    case STALL:
        net_stall(server, length);
        break;
    case MUTE:
        net_mute(server, length);
        break;
    case CLOSE:
        server_close_connections(server);
        break;
    case RESTART:
        server_restart(server, length);
        break;
    case LOADING:
        server_restart(server, 0);
        server_load(server, length);
        break;
    case WIPE:
        server_wipe(server);
        break;
    case NO_SCRIPTS:
        server_flush_scripts(server);
        break;
    case CLIENT_PAUSE:
        client_pause(0, length / 4);
        break;
    case FAILOVER:
        topology_fail_over(server);
        break;
    case MOVE:
        topology_move_slots(server);
        break;
    case EVICTION:
        server_fill(server, length, one_in(2) ? 2 : 200);
        break;
    default: /* The rise at its end is the fault. The first measurement has shown what the longer path can carry. */
        set_round_trip(nature.delay_most + between(0, 20 * MS));
        world_at(world_now + length, restore_round_trip, NULL);
    }
}

/* Each hits one voter, or several. */
static void run_faults(void)
{
    for (int i = 0; i < 2 && load.faults[i] != FAULTS; i++) {
        int64_t length = between(100, 4000) * MS, first = between(1, nature.servers);

        if (nature.chaos_ends < world_now + length)
            nature.chaos_ends = world_now + length;
        for (int64_t left = one_in(2) ? 1 : between(1, nature.servers); left; left--)
            inject(load.faults[i], topology_server_of((int)((first + left) % nature.servers) + 1, "{0.0}"), length);
        world_run(world_now + between(0, length));
    }
    world_run(nature.chaos_ends);
    note("the faults are over");
}

/* ---- Recovery -------------------------------------------------------------------------------- */

/* Called before and after a window, this leaves the difference. */
static void count_votes(void *arg)
{
    rl_stats_node_values node = {.size = sizeof node};
    int64_t *votes = arg;

    if (rl_async_stats(client_async(client_current()), load.stats))
        violated("there are no statistics");
    for (size_t i = 0; rl_stats_node(load.stats, i, &node) == RL_OK; i++)
        votes[i] = (int64_t)node.requests[RL_NODE_YES] - votes[i];
}

static void count_totals(void)
{
    for (int client = 0; client < nature.clients; client++)
        client_run(client, count_votes, seen.votes[client]);
    seen.commands = server_commands - seen.commands;
    seen.connects = net_count(false) - seen.connects;
    seen.growth = sim_allocated - seen.growth;
    seen.blocks = sim_allocated;
    seen.open = net_count(true);
}

static void measure(void)
{
    seen = (struct figures){0};
    count_totals();
    world_run(world_now + WINDOW_MS * MS);
    count_totals();
    note("figures: %lld locks, %lld of %lld hot ones, %lld commands, %lld connects, %lld pending, %lld blocks (%+lld)",
         (long long)seen.locks, (long long)seen.granted[HOT], (long long)seen.ended[HOT], (long long)seen.commands,
         (long long)seen.connects, (long long)seen.pending * SAMPLE_MS / WINDOW_MS, (long long)seen.blocks, (long long)seen.growth);
}

/* Is it below 90 %? A count that depends on chance must also fall short by four standard deviations. */
static bool falls_short(int64_t count, int64_t expected, bool by_chance)
{
    return count * 10 < expected * 9 && (!by_chance || (expected - count) * (expected - count) > 16 * expected);
}

/* A kind of call that fails before the faults would not be expected to succeed after them. Hot names are often held. */
static bool carries_load(void)
{
    for (enum kind kind = 0; kind < HOT; kind++)
        if (seen.granted[kind] < seen.ended[kind])
            return false;
    return seen.granted[WRITE] && seen.granted[load.kind] && (!load.hot_gap || seen.granted[HOT]) && !seen.unheld && !seen.unled;
}

/* Returns what is worse than `before`, or NULL. */
static const char *worse_than(const struct figures *before)
{
    for (enum kind kind = 0; kind <= HOT; kind++)
        if (before->ended[kind] &&
            falls_short(seen.granted[kind], seen.ended[kind] * before->granted[kind] / before->ended[kind], kind == HOT))
            return kind == HOT ? "hot locks fail" : "free locks fail";
    for (int client = 0; client < nature.clients; client++)
        for (int node = 0; node < nature.servers; node++)
            if (seen.votes[client][node] * 3 < before->votes[client][node] * 2)
                return "a healthy server does not vote";
    if (seen.unheld > before->unheld || seen.unled > before->unled)
        return "a renewed lock or a leader is missing";
    if (seen.connects > before->connects + (int64_t)nature.clients * nature.servers ||
        seen.open > before->open + 2L * nature.clients)
        return "there are more connections";
    if (seen.commands * before->locks * 2 > before->commands * seen.locks * 3)
        return "a lock takes more commands";
    if (seen.pending > 2 * before->pending)
        return "more calls or releases are pending";
    return 2 * seen.growth > seen.locks ? "memory grows" : NULL; /* It need not shrink: a node keeps its ring of syncs. */
}

/* A client notices that a server is back after its back-off, and may only then start the grace period. A silent connection takes
 * longer: a whole handshake if the server is needed (FC5), and more if the quorum can do without it. */
static int recovery_ms(void)
{
    int unnoticed = !has(MUTE) ? BACKOFF_MS : nature.servers > 1 ? SILENCE_MS : HANDSHAKE_MS;

    return unnoticed + TTL_MS * 101 / 100 + nature.topologies * POLL_MS + 4 * NODE_TIMEOUT_MS;
}

/* A world that has failed goes on for a while, to tell a slow recovery from none. */
static void check_recovery(const struct figures *before)
{
    true_time end = world_now + 12000 * MS;

    measure();
    const char *what = worse_than(before);

    if (!what)
        return;
    while (worse_than(before) && world_now < end && !world_failed)
        measure();
    violated("%s, %s %lld s after the faults; last refusal: %s", what, worse_than(before) ? "even" : "until",
             (long long)((world_now - nature.chaos_ends) / MS - WINDOW_MS) / 1000, load.refusal);
}

/* ---- The world ------------------------------------------------------------------------------- */

static enum fault draw_fault(void)
{
    enum fault fault = (enum fault)between(0, FAULTS - 1);

    return fault == MOVE && nature.topology[1] != CLUSTER ? FAILOVER : fault;
}

static int64_t longer(int64_t a, int64_t b)
{
    return a > b ? a : b;
}

/* Several calls fall into one round trip, if the test can afford them. A rise stays below a sixth of the node timeout (FC1).
 * A hot name is in use for up to four round trips a turn, and at most half of the time: a queue near its capacity has no normal length. */
static void draw_rates(void)
{
    int64_t paths = (int64_t)nature.servers * nature.clients;
    bool near = !has(LATENCY) && one_in(16);

    load.round_trip = (has(LATENCY) ? between(20000, 35000) : near ? between(300, 5000) : between(5000, 40000)) * 1000;
    load.gap = longer(load.round_trip / between(2, has(LATENCY) ? 12 : 6), near && paths == 1 ? MS / 2 : paths * 3 * MS);
    if (one_in(2))
        load.hot_gap = longer(load.round_trip * between(8, 16) * nature.clients / HOT_NAMES, 2 * load.gap);
}

void recovery_draw(void)
{
    static const int64_t waits[] = {0, 0, 300, 1000};

    nature = (struct nature){.script = RECOVERY, .forgetful = true, .long_leases = true, .may_kill = true};
    nature.longest_lease = TTL_MS;
    nature.mishap_rarity = INT32_MAX;
    nature.topologies = between(1, 5) > 3;
    nature.topology[1] = nature.topologies ? (enum topology)between(SENTINEL, CLUSTER) : PLAIN;
    nature.servers = nature.topologies ? 1 : (int)between(0, 2) * 2 + 1;
    nature.quorum = nature.servers / 2 + 1;
    nature.clients = (int)between(1, 2);
    nature.fence = (int)between(RL_FENCE_NONE, RL_FENCE_NODE);
    nature.trust = one_in(4) ? RL_TRUST_ALL : RL_TRUST_AUTO;
    load = (struct load){.running = true, .faults = {draw_fault(), FAULTS}};
    if (one_in(2))
        load.faults[1] = draw_fault();
    nature.evicting = has(EVICTION) || one_in(4);
    draw_rates();
    load.wait_ms = waits[between(0, 3)];
    load.kind = (enum kind)between(WRITE, TWO_NAMES);
    load.electing = one_in(2);
    nature.delay_most = load.round_trip / 10;
}

static void stop(void *arg)
{
    struct user *user = arg;

    for (struct call *call = user->calls; call < user->calls + user->places; call++)
        if (call->lock)
            release_now(call);
    release_now(&user->renewed);
    rl_election_free(user->election);
}

void recovery_run(void)
{
    note("a call every %lld us, half of them for %s locks, that wait for %lld ms; faults: %s %s", (long long)load.gap / 1000,
         kind_names[load.kind], (long long)load.wait_ms, fault_names[load.faults[0]], fault_names[load.faults[1]]);
    memset(users, 0, sizeof users);
    memset(hot_names, 0, sizeof hot_names);
    for (int i = 0; i < HOT_NAMES; i++)
        snprintf(hot_names[i].text, sizeof hot_names[i].text, "{hot%d}", i);
    for (int i = 0; i < nature.clients; i++)
        snprintf(users[i].renewed_name.text, sizeof users[i].renewed_name.text, "{kept%hd}", (short)i);
    if (rl_stats_new(&load.stats))
        abort();
    set_round_trip(load.round_trip);
    for (struct user *user = users; user < users + nature.clients; user++) {
        arrive(user);
        world_at(world_now + 1000 * MS, arrive_rival, user);
        if (load.hot_gap)
            arrive_hot(user);
    }
    sample(NULL);
    world_run(world_now + 2000 * MS);
    measure();
    struct figures before = seen;

    if (!carries_load())
        violated("the load is not carried without faults: %s", load.refusal);
    load.unsafe = faults_void_safety();
    run_faults();
    world_run(world_now + recovery_ms() * MS);
    load.unsafe = false;
    check_recovery(&before);
    load.running = false;
    for (int client = 0; client < nature.clients; client++)
        client_run(client, stop, &users[client]);
    rl_stats_free(load.stats);
}
