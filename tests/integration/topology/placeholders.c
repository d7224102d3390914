/* SPDX-License-Identifier: MIT */
/* placeholders.c - whether a cluster looks new under trust auto, when its shards lose their data in turn or one is down (T13). */
#include "common.h"

static rl_client *auto_client(const ts_deployment *d, int64_t node_timeout_ms)
{
    rl_options options;
    rl_options_init(&options);
    options.node_timeout_ms = node_timeout_ms;
    return client_with(d->url, &options);
}

static size_t canaries_on(ts_server *server)
{
    return ts_reply(server, "KEYS rl:redlatch-trust*")->elements;
}

/* One lock on the first shard, by `client`, or by a new client if that is NULL. */
static bool use_and_look(const ts_deployment *d, rl_client *client, ts_server *emptied)
{
    rl_client *own = client == NULL ? auto_client(d, 1000) : NULL;
    cycle(client != NULL ? client : own, "{b}x", 500);
    rl_client_free(own);
    return canaries_on(emptied) == 1;
}

static void check_losses_in_turn(bool long_lived, bool restart)
{
    ts_deployment *d = start_deployment(true, (ts_deployment_options){0});
    rl_client *client = long_lived ? auto_client(d, 1000) : NULL;
    for (int i = 1; i < 3; i++) {
        WAIT_UNTIL(use_and_look(d, client, d->members[i].server));
    }
    for (int i = 1; i < 3; i++) {
        if (restart) {
            ts_server_kill(d->members[i].server);
            ts_deployment_recover(d);
        } else {
            ts_command(d->members[i].server, "FLUSHALL");
        }
        WAIT_UNTIL(use_and_look(d, client, d->members[i].server));
    }
    ts_command(first_primary(d), "FLUSHALL");

    /* Nothing but placeholders is left, and they trust nothing: every shard begins a grace period. */
    for (int i = 0; i < 3; i++) {
        rl_client *later = auto_client(d, SOON);
        char name[32];
        ts_name_on(d, d->members[i].server, "rl:", "n", 0, name);
        ts_equal(refused(later, name, LONG, 0, NULL), RL_BUSY);
        cycle(later, name, 500);
        rl_client_free(later);
    }
    rl_client_free(client);
}

static void rolling_restart_with_new_clients(bool cluster)
{
    (void)cluster;
    check_losses_in_turn(false, true);
}

static void rolling_restart_with_one_client(bool cluster)
{
    (void)cluster;
    check_losses_in_turn(true, true);
}

static void shards_are_flushed_in_turn(bool cluster)
{
    (void)cluster;
    check_losses_in_turn(true, false);
}

/* R3: a reader writes nothing, and an existing canary is left alone. */
static void placeholders_replace_nothing(bool cluster)
{
    ts_deployment *d = start_deployment(cluster, (ts_deployment_options){0});
    char key[64];
    vouch_for(d->url, NULL);
    find_canary(d->members[2].server, key);
    char *canary = ts_get(d->members[2].server, key);
    ts_command(d->members[1].server, "FLUSHALL");

    rl_client *client = auto_client(d, SOON);
    for (int64_t end = ts_mono_ms() + 1000; ts_mono_ms() < end; ts_sleep_ms(50)) {
        ts_equal(rl_inspect(client, "{b}x", 4, NULL), RL_OK);
    }
    ts_equal(canaries_on(d->members[1].server), 0);
    WAIT_UNTIL(use_and_look(d, client, d->members[1].server));
    assert_true(ts_holds(d->members[2].server, key, canary));
    free(canary);
    rl_client_free(client);
}

/* No shard has a canary, one cannot be asked, and each try-lock is a new client's. */
static void check_try_locks_beside(void (*fault)(ts_server *server))
{
    ts_deployment *d = start_deployment(true, (ts_deployment_options){.shards = 5});
    int64_t start = ts_mono_ms();
    fault(d->members[4].server);
    for (int rc = RL_BUSY; rc != RL_OK;) {
        rl_client *client = auto_client(d, 250);
        rl_lock *lock = NULL;
        ts_check(!ts_is_past(start + 15000), "the try-locks still end with: %s", rl_last_error());
        rc = rl_acquire(client, "{b}x", 1000, 0, &lock);
        rl_lock_free(lock);
        rl_client_free(client);
    }
    ts_check(ts_mono_ms() - start >= 2000, "there was no grace period");
}

static void try_locks_beside_a_dead_shard(bool cluster)
{
    (void)cluster;
    check_try_locks_beside(ts_server_kill);
}

static void try_locks_beside_a_silent_shard(bool cluster)
{
    (void)cluster;
    check_try_locks_beside(ts_server_pause);
}

/* The limit that docs/failover.md states, and its remedy. */
static void tagged_prefix_is_a_finding(bool cluster)
{
    ts_deployment *d = start_deployment(cluster, (ts_deployment_options){0});
    rl_report *report = new_report();
    for (int strict = 0; strict < 2; strict++) {
        rl_options options = strict_options(SOON);
        rl_finding finding = {.size = sizeof finding};
        bool found = false;
        options.prefix = "{b}:";
        options.trust = strict ? RL_TRUST_STRICT : RL_TRUST_AUTO;
        rl_client *client = client_with(d->url, &options);
        ts_equal(rl_client_check(client, report), RL_OK);
        for (size_t i = 0; rl_report_finding(report, i, &finding) == RL_OK; i++) {
            found |= finding.code == RL_FINDING_TAGGED_PREFIX;
        }
        ts_equal(found, !strict);
        rl_client_free(client);
    }
    rl_report_free(report);
}

const struct topology_case placeholder_cases[] = {
    CASE(rolling_restart_with_new_clients, CLUSTER),
    CASE(rolling_restart_with_one_client, CLUSTER),
    CASE(shards_are_flushed_in_turn, CLUSTER),
    CASE(placeholders_replace_nothing, CLUSTER | QUICK),
    CASE(try_locks_beside_a_dead_shard, CLUSTER | QUICK),
    CASE(try_locks_beside_a_silent_shard, CLUSTER),
    CASE(tagged_prefix_is_a_finding, CLUSTER),
    {0},
};
