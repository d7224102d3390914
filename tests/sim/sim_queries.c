/* SPDX-License-Identifier: MIT */
/* sim_queries.c - clients mix locks with queries, while servers lose data and some deny the keys of the queues.
 *
 * Scans, checks and delayed releases have only blocking calls, so their operations are started here as those calls do.
 * Each call must end once. Until somebody vouches, a lock has one holder, and an inspection does not find a held lock free (R11). */
#include "sim_queries.h"

#include "sim_detail.h"
#include "sim_topology.h"

#include "api/async.h"
#include "engine/run.h"
#include "redlatch_async.h"

#include <stdio.h>
#include <string.h>

enum { USERS_PER_CLIENT = 3, USERS = MAX_CLIENTS * USERS_PER_CLIENT, NAMES = 3, LONGEST_LEASE_MS = 1500, QUIET_MS = 15000 };

static const char *const names[NAMES] = {"{a}0", "{a}1", "b"}; /* A cluster can lock the first two together. */

static struct user {
    int client, name;
    const char *call; /* that is under way, or NULL */
    true_time began;
    rl_op *op;
    rl_lock *lock;
    true_time holds_from, holds_until; /* the lease that it was last told of */
    int64_t delay_ms;                  /* of its release */
    struct rli_found found;
    enum rli_store_policy policy;
    bool exclusive;
} users[USERS];

static bool may_vouch, excludes;

static rl_async *async_of(const struct user *user)
{
    return client_async(user->client);
}

static struct rli_engine *engine_of(const struct user *user)
{
    return &async_of(user)->base.engine;
}

/* Has another user held that name from `since` until now? */
static bool is_held(const struct user *asker, true_time since, bool by_writer)
{
    for (const struct user *user = users; user < users + USERS; user++)
        if (user != asker && user->name == asker->name && (user->exclusive || !by_writer) && user->holds_from <= since &&
            user->holds_until > client_present())
            return true;
    return false;
}

/* ---- Calls ---- */

static void act(void *arg);

static void take_turn(void *arg)
{
    struct user *user = arg;
    true_time later = world_now < nature.users_rest || user->lock ? client_run(user->client, act, user) : 0;

    if (later)
        world_at(later, take_turn, user);
}

static void act_later(struct user *user)
{
    world_at(client_present() + between(0, one_in(4) ? 600 : 100) * MS, take_turn, user);
}

static void begin_call(struct user *user, const char *call)
{
    note("%s %s", call, names[user->name]);
    user->call = call;
    user->began = client_present();
}

static void expect_started(int status)
{
    if (status != RL_OK)
        violated("a call was refused: %s", rl_strstatus(status));
}

static void start(struct user *user, const char *call, struct rli_op *op, rl_done_cb *callback)
{
    begin_call(user, call);
    expect_started(rli_async_start(async_of(user), op, (void (*)(void))callback, user, &user->op));
}

static void end_call(struct user *user, int status, const rl_lock *lock, const rl_report *report)
{
    if (!user->call)
        violated("a call has ended twice");
    else
        note("%s -> %s", user->call, rl_strstatus(status));
    detail_result(status, lock, report);
    user->call = NULL;
}

static void on_done(int status, const rl_report *report, void *arg)
{
    end_call(arg, status, NULL, report);
    act_later(arg);
}

/* ---- With a lock ---- */

static void note_lease(struct user *user)
{
    true_time before = client_present();                             /* Reading the lease takes time. */
    int64_t left = rl_lock_remaining_ms(user->lock) * MS * 99 / 100; /* Its clock may be fast. */

    user->holds_until = left ? before + left : 0; /* A client that was held up is ahead of the others' time. */
}

static void on_acquired(int status, rl_lock *lock, const rl_report *report, void *arg)
{
    struct user *user = arg;

    end_call(user, status, lock, report);
    user->lock = lock;
    if (lock) {
        user->holds_from = client_present();
        note_lease(user);
        if (excludes && user->holds_until > client_present() && is_held(user, client_present(), !user->exclusive))
            violated("%s has two holders", names[user->name]);
    }
    act_later(user);
}

static void acquire(struct user *user)
{
    enum mode mode = one_in(2) ? WRITER : one_in(3) ? PERMIT : READER;
    rl_request request = {.size = sizeof request, .name = names[user->name], .name_len = strlen(names[user->name])};

    request.ttl_ms = between(400, LONGEST_LEASE_MS);
    request.wait_ms = one_in(2) ? 0 : between(1, 1000);
    request.renew = one_in(3);
    request.shared = mode == READER;
    request.permits = mode == PERMIT ? 2 : 0;
    user->exclusive = mode == WRITER;
    bool several = mode == WRITER && user->name == 0 && one_in(3);
    begin_call(user, "acquire");
    expect_started(several ? rl_async_acquire_all(async_of(user), names, NULL, 2, &request, on_acquired, user, NULL)
                           : rl_async_acquire(async_of(user), &request, on_acquired, user, NULL));
}

static void release(struct user *user)
{
    rl_lock *lock = user->lock;

    user->lock = NULL;
    user->holds_until = 0;
    begin_call(user, "release");
    expect_started(rl_async_release(lock, on_done, user));
}

static void on_extended(int status, const rl_report *report, void *arg)
{
    struct user *user = arg;

    end_call(user, status, user->lock, report);
    note_lease(user);
    act_later(user);
}

static void extend(struct user *user)
{
    begin_call(user, "extend");
    if (rl_async_extend(user->lock, LONGEST_LEASE_MS, on_extended, user, NULL) != RL_OK)
        release(user); /* It is lost. */
}

static void on_delayed(int status, const rl_report *report, void *arg)
{
    struct user *user = arg;

    if (status == RL_OK)
        rli_op_top_up_hold((struct rli_op *)user->op, user->lock, rli_from_ms(user->delay_ms), rli_now());
    rli_lock_unref(user->lock);
    user->lock = NULL;
    on_done(status, report, user);
}

/* As rl_release_after does, but in one round, which may also lengthen the key's life. */
static void release_with_delay(struct user *user)
{
    char digits[24];

    user->delay_ms = between(1, 500);
    user->holds_until = 0;
    int length = snprintf(digits, sizeof digits, "%s%lld", one_in(2) ? "=" : "", (long long)user->delay_ms);

    rl_lock_free(rli_lock_ref(user->lock)); /* The handle ends before anything is sent. */
    start(user, "release with a delay", rli_op_new_ask(engine_of(user), user->lock, RLI_SHORTEN, digits, (size_t)length),
          on_delayed);
}

static void use_lock(struct user *user)
{
    if (world_now < nature.users_rest && one_in(2))
        extend(user);
    else if (rli_lock_type(user->lock)->shortens && one_in(2))
        release_with_delay(user);
    else
        release(user);
}

/* ---- Without a lock ---- */

static void on_page(int status, const rl_report *report, void *arg)
{
    const struct user *user = arg;

    detail_text(user->found.voteless ? "a server without a vote says" : "the server says", user->found.text);
    on_done(status, report, arg);
}

static void on_inspected(int status, const rl_report *report, void *arg)
{
    const struct user *user = arg;
    bool knows_roles = user->began > last_demotion + 250 * MS; /* So long may pass before a client reads a role again (R13). */

    if (excludes && knows_roles && status == RL_OK && is_held(user, user->began, false))
        violated("an inspection finds %s free while it is held", names[user->name]);
    on_done(status, report, arg);
}

static void on_checked(int status, const rl_report *report, void *arg)
{
    for (int i = 0; i < nature.servers; i++) {
        detail_text("run id", engine_of(arg)->voters[i].run_id);
        detail_text("denied", engine_of(arg)->voters[i].denied);
    }
    on_done(status, report, arg);
}

/* As rl_client_check does. */
static void check(struct user *user)
{
    char name[40];
    struct rli_engine *engine = engine_of(user);
    int length = snprintf(name, sizeof name, "redlatch-check:%016llx", (unsigned long long)chance_bits());
    rl_lock *probe = rli_lock_new(engine->env, name, (size_t)length, NULL, engine->env->fence, 0);

    if (!probe || !rli_lock_fresh_token(probe, rli_now())) {
        violated("there is no lock to check with");
        return;
    }
    probe->probe = true;
    probe->ttl = 2000 * RLI_MS;
    start(user, "check", rli_op_new_check(engine, probe), on_checked);
    rli_lock_unref(probe);
}

static void on_policy(int status, const rl_report *report, void *arg)
{
    detail_number("eviction policy", ((struct user *)arg)->policy);
    on_done(status, report, arg);
}

static void vouch(struct user *user)
{
    excludes = false; /* This operator does not wait for the forgotten leases to end. */
    begin_call(user, "vouch");
    expect_started(rl_async_vouch(async_of(user), on_done, user, NULL));
}

static void ask(struct user *user)
{
    struct rli_engine *engine = engine_of(user);
    const char *name = names[user->name];
    size_t length = strlen(name);

    switch (between(0, 8)) {
    case 0:
        start(user, "scan", rli_op_new_find(engine, "*", NULL, 0, &user->found), on_page);
        break;
    case 1:
        start(user, "list holders", rli_op_new_holders(engine, name, length, 0, &user->found), on_page);
        break;
    case 2:
        start(user, "verify", rli_op_new_verify(engine, name, length, user->found.node), on_done);
        break;
    case 3:
        start(user, "ask for the leader", rli_op_new_leader(engine, name, length), on_done);
        break;
    case 4:
        start(user, "ask for the policy", rli_op_new_policy(engine, "data", 4, &user->policy), on_policy);
        break;
    case 5:
        check(user);
        break;
    default:
        begin_call(user, "inspect");
        expect_started(rl_async_inspect(async_of(user), name, length, on_inspected, user, NULL));
    }
}

static void act(void *arg)
{
    struct user *user = arg;

    user->found = (struct rli_found){.node = (uint32_t)between(0, nature.servers - 1)};
    if (user->lock) {
        use_lock(user);
        return;
    }
    user->name = (int)between(0, NAMES - 1);
    if (may_vouch && one_in(12))
        vouch(user);
    else if (user->client > 0 && one_in(2)) /* The first client takes no locks, so only its queries read the canary. */
        acquire(user);
    else
        ask(user);
}

/* ---- The world ---- */

/* These come on top of the faults of sim.c and sim_topology.c. */
static void disturb(void *arg)
{
    char key[16];
    int64_t kind = between(0, 3);
    bool everywhere = one_in(2);

    if (world_now >= nature.chaos_ends)
        return;
    snprintf(key, sizeof key, "rl:%s", names[between(0, NAMES - 1)]);
    for (int voter = 1; voter <= nature.servers; voter++) {
        int server = topology_server_of(voter, key);

        if (!everywhere && one_in(2))
            continue;
        if (kind == 0 && topology_begin_loss(server))
            server_wipe(server);
        else if (kind == 1 && nature.evicting)
            server_fill(server, between(1, 500) * MS, between(2, 20));
        else if (kind == 2)
            server_deny_queues(server, one_in(2));
    }
    world_at(world_now + between(1, 3000) * MS, disturb, arg);
}

void queries_draw(void)
{
    nature = (struct nature){
        .script = QUERIES,
        .servers = one_in(2) ? 1 : 3,
        .clients = (int)between(2, MAX_CLIENTS),
        .trust = RL_TRUST_AUTO,
        .forgetful = true,
        .long_leases = true,
        .may_kill = true,
        .delay_most = MS,
        .longest_lease = LONGEST_LEASE_MS,
        .pace = 5,
        .users_rest = world_now + 12000 * MS,
        .chaos_ends = world_now + 12000 * MS,
    };
    nature.quorum = nature.servers / 2 + 1;
    nature.fence = (int)between(RL_FENCE_NONE, RL_FENCE_NODE);
    nature.mishap_rarity = one_in(4) ? 1 : 20;
    nature.topology[1] = one_in(2) ? PLAIN : (enum topology)between(SENTINEL, CLUSTER);
    nature.topologies = nature.topology[1] != PLAIN;
    nature.replicas = !nature.topologies && one_in(4);
    nature.evicting = !nature.replicas && one_in(3);
    if (one_in(10))
        nature.trust = RL_TRUST_ALL;
}

/* A check cannot be canceled, so freeing its client would never end. Only a world that has failed leaves one running. */
static void abort_check(void *arg)
{
    struct rli_op *op = (struct rli_op *)((struct user *)arg)->op;

    if (!op->finished)
        rli_op_abort(op, rli_now());
}

void queries_run(void)
{
    excludes = world_excludes();
    may_vouch = excludes && one_in(2);
    for (int server = 1; server <= topology_host_count(); server++)
        server_deny_queues(server, one_in(4));
    memset(users, 0, sizeof users);
    for (int i = 0; i < nature.clients * USERS_PER_CLIENT; i++) {
        users[i].client = i / USERS_PER_CLIENT;
        world_at(world_now + between(0, 100) * MS, take_turn, &users[i]);
    }
    world_at(world_now + between(500, 3000) * MS, disturb, NULL);
    world_run(nature.users_rest + QUIET_MS * MS);
    for (const struct user *user = users; user < users + USERS; user++)
        if (user->call || user->lock)
            violated("a call has not ended: %s", user->call ? user->call : "release");
    for (struct user *user = users; user < users + USERS; user++)
        if (user->call && strcmp(user->call, "check") == 0)
            client_run(user->client, abort_check, user);
}
