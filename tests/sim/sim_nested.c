/* SPDX-License-Identifier: MIT */
/* sim_nested.c - owners that take and re-enter renewed locks in any order, and wait for a while or for ever.
 *
 * Every cycle that is reported existed at one instant of true time (N7). Once the faults are over, every owner finishes, so no
 * deadlock stays undetected (N6). A re-entry shares the token of the lock that it re-enters (N2). */
#include "sim_nested.h"

#include <string.h>

enum { OWNERS = 2, NAMES = 4, DEPTH = 3, PERMITS = 2, MAX_SPANS = 8192, MAX_CYCLE = 64 };
#define OPEN INT64_MAX

/* The name with index 2 has readers, and that with index 3 permits. */
static const char *const names[NAMES] = {"{n}a", "{n}b", "{n}r", "{n}p"};
static const enum mode shared_mode[NAMES] = {WRITER, WRITER, READER, PERMIT};

struct span { /* for which an owner held, or waited for, some names */
    const struct owner *owner;
    uint64_t holder; /* 0: it waited */
    unsigned names;
    enum mode mode;
    true_time from, to;
};

struct owner {
    int client;
    rl_lock *locks[DEPTH];
    struct span *held[DEPTH];
    int count;
    bool backs_off; /* It releases all that it holds. */
    struct span *wait;
};

static rl_async *asyncs[MAX_CLIENTS];
static struct owner owners[MAX_CLIENTS][OWNERS];
static struct span spans[MAX_SPANS];
static int span_count;
uint64_t deadlocks_reported;

static struct span *begin_span(struct span span)
{
    span.from = client_present();
    span.to = OPEN;
    spans[span_count] = span;
    return &spans[span_count++];
}

static void end_span(struct span *span)
{
    if (span->to == OPEN)
        span->to = client_present();
}

/* ---- What must hold -------------------------------------------------------------------------- */

static bool covers(const struct span *span, true_time when)
{
    return span->from <= when && when <= span->to;
}

/* One wait may begin at the instant when the last one ends. */
static const struct span *wait_at(const struct owner *owner, true_time when)
{
    for (int i = span_count - 1; i >= 0; i--)
        if (spans[i].owner == owner && !spans[i].holder && covers(&spans[i], when))
            return &spans[i];
    return NULL;
}

/* A writer's queue entry may outlast its wait, if its removal is lost. */
static bool blocks(const struct span *held, const struct span *wait, true_time when)
{
    int waiting_permits = 0;

    if (!wait || !(wait->names & held->names))
        return false;
    if (held->mode == WRITER || wait->mode == WRITER)
        return true;
    for (const struct span *span = spans; span < spans + span_count; span++) {
        if (!(span->names & held->names))
            continue;
        if (!span->holder && span->mode == WRITER && span->from <= when && span->to > when - 5000 * MS)
            return true;
        waiting_permits += span->holder && span->mode == PERMIT && covers(span, when) && wait_at(span->owner, when);
    }
    return waiting_permits >= PERMITS;
}

static bool is_cycle_at(const struct span *const *cycle, int length, true_time when)
{
    for (int i = 0; i < length; i++)
        if (!covers(cycle[i], when) || !blocks(cycle[(i + 1) % length], wait_at(cycle[i]->owner, when), when))
            return false;
    return true;
}

static const struct span *held_by(uint64_t holder)
{
    for (const struct span *span = spans; span < spans + span_count; span++)
        if (span->holder == holder)
            return span;
    return NULL;
}

/* If the cycle ever existed, it did so from the beginning of some span. */
static void check_cycle(const struct span *const *cycle, int length)
{
    deadlocks_reported++;
    note("is told of a cycle of %d", length);
    for (const struct span *span = spans; span < spans + span_count; span++)
        if (is_cycle_at(cycle, length, span->from))
            return;
    violated("client %d: a cycle of %d is reported that never existed", client_current(), length);
}

static void check_log(rl_async *async)
{
    const struct span *cycle[MAX_CYCLE];
    rl_log_record record = {.size = sizeof record};
    int length = 0;

    while (rl_async_log_read(async, &record) == 1) {
        if (record.step == 1 && length > 0)
            check_cycle(cycle, length);
        length = (int)record.step;
        cycle[length - 1] = held_by(record.holder);
        if (!cycle[length - 1]) {
            violated("a cycle names a holder that never existed");
            return;
        }
    }
    if (length > 0)
        check_cycle(cycle, length);
}

void owners_check(void)
{
    for (int c = 0; c < MAX_CLIENTS; c++)
        for (const struct owner *owner = owners[c]; owner < owners[c] + OWNERS; owner++)
            if (owner->wait)
                violated("client %d: all is quiet, and an owner with %d locks still waits for names %x", c, owner->count,
                         owner->wait->names);
}

/* ---- The owners ------------------------------------------------------------------------------ */

static void act(void *arg);

static void act_later(struct owner *owner)
{
    world_at(client_present() + between(0, one_in(4) ? 2500 : 50) * MS, act, owner);
}

static void on_event(rl_lock *lock, const rl_event *event, void *owner_arg)
{
    struct owner *owner = owner_arg;

    for (int i = 0; i < owner->count && event->kind == RL_EVENT_LOST; i++)
        if (owner->locks[i] == lock) /* NOLINT(clang-analyzer-security.ArrayBound): count is at most DEPTH */
            end_span(owner->held[i]);
}

static void add_lock(struct owner *owner, rl_lock *lock, struct span wanted)
{
    struct span *held = NULL;

    wanted.holder = rl_lock_holder_id(lock);
    for (int i = 0; i < owner->count; i++)
        if (owner->held[i]->names & wanted.names && wanted.mode != PERMIT)
            held = owner->held[i];
    if (held && held->holder != wanted.holder)
        violated("client %d: a re-entry has a token of its own", owner->client);
    owner->locks[owner->count] = lock;
    owner->held[owner->count++] = held ? held : begin_span(wanted);
}

static void on_acquired(int status, rl_lock *lock, const rl_report *report, void *owner_arg)
{
    struct owner *owner = owner_arg;
    struct span *wait = owner->wait;

    (void)report;
    note("owner %d: %s", (int)(owner - owners[owner->client]), rl_strstatus(status));
    end_span(wait);
    owner->wait = NULL;
    if (lock)
        add_lock(owner, lock, *wait);
    owner->backs_off = status != RL_OK && (status != RL_BUSY || one_in(2));
    if (asyncs[owner->client])
        check_log(asyncs[owner->client]);
    act_later(owner);
}

static void acquire(struct owner *owner)
{
    int first = (int)between(0, NAMES - 1), second = (first + (int)between(1, NAMES - 1)) % NAMES;
    const char *const both[] = {names[first], names[second]};
    bool is_multi = one_in(8);
    struct span wanted = {.owner = owner,
                          .names = 1U << first | (is_multi ? 1U << second : 0),
                          .mode = is_multi || one_in(4) ? WRITER : shared_mode[first]};
    rl_async *async = asyncs[owner->client];
    rl_request request;

    rl_request_init(&request);
    request.name = names[first];
    request.name_len = strlen(names[first]);
    request.ttl_ms = nature.longest_lease;
    request.wait_ms = one_in(2) ? RL_FOREVER : between(1000, 2500);
    request.renew = 1;
    request.on_event = on_event;
    request.event_data = owner;
    request.shared = wanted.mode == READER;
    request.permits = wanted.mode == PERMIT ? PERMITS : 0;
    request.owner = 1 + (uint64_t)(owner - owners[owner->client]);
    note("owner %d wants names %x in mode %d, for %lld ms", (int)request.owner - 1, wanted.names, wanted.mode,
         (long long)request.wait_ms);
    owner->wait = begin_span(wanted);
    if ((is_multi ? rl_async_acquire_all(async, both, NULL, 2, &request, on_acquired, owner, NULL)
                  : rl_async_acquire(async, &request, on_acquired, owner, NULL)) != RL_OK)
        on_acquired(RL_E_INVALID, NULL, NULL, owner); /* It holds one of the two names. */
}

static void release_one(struct owner *owner)
{
    int i = (int)between(0, owner->count - 1);
    rl_lock *lock = owner->locks[i];
    struct span *held = owner->held[i];
    bool is_last = true;

    owner->locks[i] = owner->locks[--owner->count];
    owner->held[i] = owner->held[owner->count];
    for (int j = 0; j < owner->count; j++)
        is_last &= owner->held[j] != held;
    note("owner %d releases names %x", (int)(owner - owners[owner->client]), held->names);
    rl_async_release(lock, NULL, NULL);
    if (is_last)
        end_span(held);
}

static void step(void *arg)
{
    struct owner *owner = arg;
    bool rests = world_now >= nature.users_rest || span_count > MAX_SPANS - 2 * MAX_CLIENTS * OWNERS;

    if (!asyncs[owner->client] || owner->wait)
        return;
    while (owner->count > 0 && (rests || owner->backs_off))
        release_one(owner);
    owner->backs_off = false;
    if (rests)
        return;
    if (owner->count < DEPTH && (owner->count < 1 || !one_in(4))) {
        acquire(owner);
        return;
    }
    release_one(owner);
    act_later(owner);
}

static void act(void *arg)
{
    const struct owner *owner = arg;
    true_time later = client_run(owner->client, step, arg);

    if (later)
        world_at(later, act, arg);
}

void owners_begin(void)
{
    memset(asyncs, 0, sizeof asyncs);
    memset(owners, 0, sizeof owners);
    span_count = 0;
}

void owners_open(int client, rl_async *async)
{
    if (!nature.nesting)
        return;
    asyncs[client] = async;
    if (rl_async_log(async, 4 * (size_t)MAX_CYCLE, RL_LOG_DEADLOCK) != RL_OK)
        violated("there is no log");
    for (int i = 0; i < OWNERS; i++) {
        owners[client][i].client = client;
        act_later(&owners[client][i]);
    }
}

void owners_close(int client)
{
    if (!nature.nesting)
        return;
    for (struct owner *owner = owners[client]; owner < owners[client] + OWNERS; owner++)
        while (owner->count > 0)
            release_one(owner);
    asyncs[client] = NULL;
}
