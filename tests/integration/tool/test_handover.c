/* SPDX-License-Identifier: MIT */
/* test_handover.c - planned maintenance on real Sentinel services and clusters (M1 to M7).
 *
 * The command under `handover` only waits, while the test plays the failover. */
#define MAX_TTL "1h"
#include "handover.h"

#if TS_TLS
#include "../tls/certs.h"
#endif

static const char *const saving[] = {"--save", "3600", "1", NULL};

static struct tool handover;
static char gate[PATH_MAX];

static void launch_with(const char *option, const char *value)
{
    snprintf(gate, sizeof gate, "%s/gate", ts_server_dir(primary));
    (void)remove(gate);
    ts_equal(mkfifo(gate, 0600), 0);
    handover = start("handover", "--node-timeout", "5s", option, value, "--", "sh", "-c",
                     "echo started; read -r status <\"$0\"; exit $status", gate);
}

/* Returns once the tool has started its command. */
static void begin_with(const char *option, const char *value)
{
    launch_with(option, value);
    await_text(&handover, "started");
}

static void begin(void)
{
    begin_with("--prefix", "rl:");
    ts_await_replicas(d, primary);
}

/* Lets the command end, unless it has already. After a failure, the tool gives a failover only 2 s to show. */
static void end_command(int status)
{
    FILE *file = *gate ? fopen(gate, "we") : NULL;

    if (file) {
        fprintf(file, "%d\n", status);
        fclose(file);
    }
    *gate = '\0';
}

static void open_gate(void)
{
    end_command(0);
}

static void finish(int status, const char *text)
{
    open_gate();
    await_end(&handover);
    expect_output(status, text);
}

static void expect_skipped(void)
{
    finish(0, "no lock was lost, so the grace period was skipped");
    expect_no_grace_period();
}

static void expect_not_skipped(const char *reason)
{
    finish(1, reason);
    expect_grace_period();
}

static bool is_linked(void *follower)
{
    const char *status = ts_info(follower, "master_link_status");

    return status && strcmp(status, "up") == 0;
}

/* The link bypasses the router. */
static void follow(ts_server *follower, const ts_server *source)
{
    ts_command(follower, "REPLICAOF 127.0.0.1 %d", ts_server_port(source));
    ts_check(ts_eventually(SOON, is_linked, follower), "no replication link");
}

/* Without the Sentinels' announcements, only the test's writes move the offsets. */
static void silence_sentinels(void)
{
    ts_command(primary, "ACL SETUSER default -publish");
    ts_command(primary, "CONFIG SET repl-ping-replica-period 3600");
}

/* Tells the Sentinels of a failover, as the one that has led it would. */
static void announce(const ts_server *promoted, int epoch)
{
    char hello[160];

    for (int i = 0; i < d->options.sentinels; i++) {
        const ts_member *leader = ts_member_of(d, ts_sentinel_at(d, (i + 1) % d->options.sentinels));
        snprintf(hello, sizeof hello, "127.0.0.1,%d,%s,%d," TS_SERVICE ",127.0.0.1,%d,%d", leader->port, leader->id, epoch,
                 ts_member_of(d, promoted)->port, epoch);
        ts_command(ts_sentinel_at(d, i), "PUBLISH __sentinel__:hello %s", hello);
    }
}

static void promote(ts_server *promoted, int epoch)
{
    ts_command(promoted, "REPLICAOF NO ONE");
    announce(promoted, epoch);
}

static void pause_and_fail_over(void)
{
    ts_command(primary, "CLIENT PAUSE 30000 WRITE");
    ts_failover(d, primary);
}

/* ---- Failovers that lose nothing ------------------------------------------------------------- */

static void cluster_failover_and_back(void **state)
{
    struct witnesses witnesses;
    (void)state;

    cluster(.replicas = 1, .detection_ms = 5000);
    start_witnesses(&witnesses);
    for (int i = 0; i < 2; i++) {
        begin();
        primary = ts_failover(d, primary);
        expect_skipped();
        ts_deployment_recover(d);
    }
    check_witnesses(&witnesses);
}

static void sentinel_failover_while_paused(void **state)
{
    struct witnesses witnesses;
    (void)state;

    sentinel(.replicas = 2, .password = "data", .sentinel_password = "watch");
    start_witnesses(&witnesses);
    begin();
    pause_and_fail_over();
    expect_skipped();
    ts_server_restart(primary); /* This is the rest of a rolling upgrade. */
    check_witnesses(&witnesses);
}

static bool coordinates(void *source)
{
    return strcmp(ts_command(source, "SENTINEL FAILOVER " TS_SERVICE " COORDINATED"), "OK") == 0;
}

static void sentinel_failover_coordinated(void **state)
{
    struct witnesses witnesses;
    (void)state;

    if (!is_valkey_9())
        skip();
    sentinel(.replicas = 2, .detection_ms = 5000);
    start_witnesses(&witnesses);
    begin();
    ts_check(ts_eventually(SOON, coordinates, ts_sentinel_at(d, 0)), "the failover is refused");
    expect_skipped();
    check_witnesses(&witnesses);
}

static void deploy_plain(const char *read_only)
{
    primary = ts_server_start((const char *[]){"--repl-diskless-sync-delay", "0", "--replica-read-only", read_only, NULL});
    replica = ts_server_start(NULL);
    follow(replica, primary);
    use_servers(ts_server_url(primary));
    ts_check(ts_wait_present(replica, "rl:{b}before", SOON), "no replication");
}

static void begin_listed(const ts_server *one, const ts_server *other)
{
    char group[64];

    snprintf(group, sizeof group, "127.0.0.1:%d,127.0.0.1:%d", ts_server_port(one), ts_server_port(other));
    begin_with("--group", group);
    ts_check(ts_wait_present(replica, "rl:redlatch-stop:", SOON), "no marker");
    setenv("REDLATCH_URLS", ts_server_url(replica), 1); // NOLINT(concurrency-mt-unsafe): the test has one thread
}

static void begin_plain(void)
{
    deploy_plain("yes");
    begin_listed(replica, primary);
}

static void fail_over_plain(void)
{
    ts_command(primary, "FAILOVER");
    ts_check(ts_eventually(SOON, is_primary, replica) && ts_eventually(SOON, is_linked, primary), "no failover");
}

static void plain_failover(void **state)
{
    (void)state;
    begin_plain();
    ts_command(primary, "FAILOVER");
    expect_skipped();
}

static bool has_denied_a_poll(void *source)
{
    return strstr(ts_command(source, "ACL LOG"), "sentinel");
}

static void a_poll_without_a_majority_is_repeated(void **state)
{
    (void)state;
    sentinel(.replicas = 1);
    begin();
    ts_command(primary, "CLIENT PAUSE 30000 WRITE");
    ts_await_replicas(d, primary);
    for (int i = 0; i < 2; i++)
        ts_command(ts_sentinel_at(d, i), "ACL SETUSER default -sentinel");
    open_gate();
    for (int i = 0; i < 2; i++)
        ts_check(ts_eventually(SOON, has_denied_a_poll, ts_sentinel_at(d, i)), "there is no poll");
    for (int i = 0; i < 2; i++)
        ts_command(ts_sentinel_at(d, i), "ACL SETUSER default +sentinel");
    promote(replica, 1);
    expect_skipped();
}

static void a_clock_slightly_ahead_is_waited_out(void **state)
{
    (void)state;
    sentinel(.replicas = 1, .skew_ms = 16, .skewed_member = 1);
    begin();
    int64_t begun = ts_mono_ms();
    ts_command(primary, "CLIENT PAUSE 30000 WRITE");
    promote(replica, 1);
    finish(0, "was skipped");
    ts_check(ts_mono_ms() - begun >= 1000 + 15 * 200, "short leases may still run");
}

static void nested_handovers_serve_two_prefixes(void **state)
{
    char port[16];
    (void)state;

    cluster(.replicas = 1);
    ts_equal(client("trust", "--vouch", "--yes", "--prefix", "{b}:"), 0);
    snprintf(port, sizeof port, "%d", ts_server_port(replica));
    own_handover("--", TOOL, "handover", "--node-timeout", "5s", "--prefix", "{b}:", "--", "redis-cli", "-p", port, "cluster",
                 "failover");
    check_outcome(output_end == 0);
    expect_no_grace_period();
    ts_equal(client("lock", "-n", "--ttl", "1h", "--prefix", "{b}:", "x"), 0);
}

static void over_tls(void **state)
{
    (void)state;
#if TS_TLS
    static char dir[256], cert[300], key[300], ca[300];

    ts_make_dir(dir, sizeof dir);
    make_cert(dir, "ca", NULL, "ca", NULL, 1);
    make_cert(dir, "server", "ca", "server", "IP:127.0.0.1,DNS:" SEED_NAME, 1);
    snprintf(cert, sizeof cert, "%s/server.crt", dir);
    snprintf(key, sizeof key, "%s/server.key", dir);
    snprintf(ca, sizeof ca, "%s/ca.crt", dir);
    setenv("SSL_CERT_FILE", ca, 1); // NOLINT(concurrency-mt-unsafe): the test has one thread
    cluster(.replicas = 1, .tls_cert = cert, .tls_key = key, .tls_ca = ca, .args = saving);
    check_outcome(run_hook("ExecStop", primary, ts_member_of(d, primary)->url, "") == 0);
    start_again(primary);
    check_outcome(run_hook("ExecStartPost", primary, ts_member_of(d, primary)->url, "--node-timeout 5s") == 0);
    ts_deployment_recover(d);
    begin();
    ts_failover(d, primary);
    expect_skipped();

    bool finds_plain_port = strtod(ts_info(server, "redis_version"), NULL) > 7.1;

    cluster(.replicas = 1, .tls_cert = cert, .tls_key = key, .tls_ca = ca);
    ts_ok(primary, "CONFIG SET tls-replication no");
    own_handover("--from", address_of(primary));
    expect_output(finds_plain_port ? 0 : 78, finds_plain_port ? "nothing was lost" : "set tls-replication");

    sentinel(.replicas = 1, .tls_cert = cert, .tls_key = key, .tls_ca = ca);
    own_handover("--check");
    expect_output(0, "would work");
    ts_ok(primary, "CONFIG SET tls-replication no");
    own_handover("--");
    expect_output(78, "set tls-replication");
#endif
}

/* ---- Failovers without a proof --------------------------------------------------------------- */

static void plain_old_primary_must_be_a_replica(void **state)
{
    (void)state;
    begin_plain();
    ts_command(replica, "REPLICAOF NO ONE");
    end_command(3);
    finish(3, "no failover was seen");
    expect_grace_period();
}

static void plain_old_primary_comes_back_within_a_second(void **state)
{
    (void)state;
    begin_plain();
    fail_over_plain();
    int64_t begun = ts_mono_ms();
    end_command(3);
    ts_sleep_ms(600);
    ts_command(primary, "REPLICAOF 127.0.0.1 %d", ts_server_port(primary)); /* It keeps the ids that the proof expects. */
    ts_command(replica, "REPLICAOF 127.0.0.1 %d", ts_server_port(replica));
    bool in_time = ts_mono_ms() - begun < 1000;
    await_text(&handover, "grace period");
    ts_equal(end_of(&handover), 3);
    ts_check(!in_time || strstr(handover.text, "roles have changed again") || strstr(handover.text, "no failover was seen"), "%s",
             handover.text);
}

static void plain_primary_must_be_listed(void **state)
{
    (void)state;
    deploy_plain("yes");
    third = ts_server_start(NULL);
    follow(third, primary);
    begin_listed(third, replica);
    ts_command(replica, "REPLICAOF NO ONE");
    ts_set_px(primary, "rl:{b}late", "token", 3600000);
    expect_not_skipped("is not among the listed servers");
}

/* A primary does not show this setting until it has become a replica. */
static void the_old_primary_becomes_a_writable_replica(void **state)
{
    (void)state;
    deploy_plain("no");
    begin_listed(replica, primary);
    fail_over_plain();
    ts_set_px(primary, "rl:{b}late", "token", 3600000);
    expect_not_skipped("replica-read-only");
}

/* Nor does the new primary show it any more. */
static void a_writable_replica_is_promoted(void **state)
{
    (void)state;
    deploy_plain("yes");
    (void)hold("{b}late");
    ts_check(ts_wait_present(replica, "rl:{b}late", SOON), "no replication");
    ts_command(replica, "CONFIG SET replica-read-only no");
    ts_del(replica, "rl:{b}late");
    begin_listed(replica, primary);
    fail_over_plain();
    expect_not_skipped("replica-read-only");
}

static bool has_evicted(void *member)
{
    return !ts_exists(member, "rl:{b}late");
}

static void a_replica_evicts_locks(void **state)
{
    (void)state;
    deploy_plain("yes");
    ts_set_px(primary, "rl:{b}late", "token", 3600000);
    ts_check(ts_wait_present(replica, "rl:{b}late", SOON), "no replication");
    ts_command(replica, "CONFIG SET replica-ignore-maxmemory no");
    ts_command(replica, "CONFIG SET maxmemory-policy volatile-ttl");
    ts_command(replica, "CONFIG SET maxmemory 1");
    ts_check(ts_eventually(SOON, has_evicted, replica), "no eviction");
    ts_command(replica, "CONFIG SET maxmemory 0");
    begin_listed(replica, primary);
    fail_over_plain();
    expect_not_skipped("has evicted keys, perhaps locks; unless it is a cache, turn eviction off. Only while it is a replica");
}

/* Its replica sees only a deletion, and has the marker. */
static void the_old_primary_evicts_a_lock(void **state)
{
    (void)state;
    deploy_plain("yes");
    (void)hold("{b}late");
    begin_listed(replica, primary);
    ts_ok(primary, "PERSIST rl:redlatch-stop:");
    evict_keys(primary);
    fail_over_plain();
    expect_not_skipped("the old primary has evicted keys");
}

static void use_as_cache(const ts_server *member)
{
    char url[128];

    snprintf(url, sizeof url, "%s?trust=cache", ts_server_url(member));
    setenv("REDLATCH_URLS", url, 1); // NOLINT(concurrency-mt-unsafe): the test has one thread
}

static void evictions_are_no_obstacle_under_trust_cache(void **state)
{
    (void)state;
    deploy_plain("yes");
    use_as_cache(primary);
    begin_listed(replica, primary);
    use_as_cache(replica);
    ts_ok(primary, "PERSIST rl:redlatch-stop:");
    ts_ok(primary, "PERSIST rl:{b}before");
    evict_keys(primary);
    fail_over_plain();
    expect_skipped();
}

static void an_earlier_eviction_is_no_obstacle(void **state)
{
    (void)state;
    deploy_plain("yes");
    evict_keys(primary);
    ts_ok(primary, "DEL rl:{b}before");
    use_servers(ts_server_url(primary));
    begin_listed(replica, primary);
    fail_over_plain();
    expect_skipped();
}

/* The restored canary would lack the epoch, which keeps plain URLs out (T18). */
static void a_plain_url_leaves_the_canary_of_sentinel_clients(void **state)
{
    char canary[200], group[64];

    (void)state;
    deploy_plain("yes");
    snprintf(canary, sizeof canary, "%s", ts_ok(primary, "GET " CANARY));
    *strrchr(canary, ':') = '\0';
    ts_ok(primary, "SET " CANARY " %s:e0:0", canary);
    snprintf(group, sizeof group, "127.0.0.1:%d,127.0.0.1:%d", ts_server_port(primary), ts_server_port(replica));
    own_handover("--check", "--group", group);
    expect_output(78, "their redis+sentinel:// URL");
    begin_listed(replica, primary);
    fail_over_plain();
    finish(1, "their redis+sentinel:// URL");
    ts_check(strstr(ts_ok(replica, "GET " CANARY), ":e0:"), "the epoch is gone");
}

static void an_earlier_grace_period_is_no_success(void **state)
{
    (void)state;
    deploy_plain("yes");
    ts_del(primary, CANARY);
    expect_grace_period();
    begin_listed(replica, primary);
    fail_over_plain();
    expect_not_skipped("an earlier one is still running");
}

/* The replica cannot select the database, so it flushes that of the locks. */
static void a_replica_has_fewer_databases(void **state)
{
    (void)state;
    primary = ts_server_start((const char *[]){"--repl-diskless-sync-delay", "0", NULL});
    replica = ts_server_start((const char *[]){"--databases", "2", NULL});
    follow(replica, primary);
    use_servers(ts_server_url(primary));
    (void)hold("{b}late");
    ts_command(primary, "EVAL redis.call('select',5)redis.call('flushdb') 0");
    begin_listed(replica, primary);
    ts_check(!ts_exists(replica, "rl:{b}late"), "the replica still has the lock");
    fail_over_plain();
    expect_not_skipped("unexpected_error_replies");
}

static void an_unnoticed_crash_before_the_failover(void **state)
{
    (void)state;
    deploy_plain("yes");
    ts_save(primary);
    (void)hold("{b}late");
    ts_server_kill(primary);
    ts_server_restart(primary);
    ts_check(ts_wait_absent(replica, "rl:{b}late", SOON) && ts_eventually(SOON, is_linked, replica), "no resynchronization");
    begin_listed(replica, primary);
    fail_over_plain();
    expect_not_skipped("from an earlier run");
}

static bool all_have_epoch(void *epoch)
{
    for (int i = 0; i < d->options.sentinels; i++)
        if (!strstr(ts_command(ts_sentinel_at(d, i), "SENTINEL MASTER " TS_SERVICE), epoch))
            return false;
    return true;
}

/* The Sentinels have named the replica and then the primary again, and no client has come to the primary since. */
static void an_unnoticed_failover_before_this_one(void **state)
{
    static char epoch[] = "config-epoch\n2\n";
    (void)state;

    sentinel(.replicas = 1);
    announce(primary, 2);
    ts_check(ts_eventually(SOON, all_have_epoch, epoch), "the epoch has not risen");
    begin();
    ts_command(primary, "CLIENT PAUSE 30000 WRITE");
    ts_await_replicas(d, primary);
    promote(replica, 3);
    expect_not_skipped("not skipped: an earlier failover");
}

/* The Sentinels turn to the replica between the tool's first poll and its marker. */
static void a_failover_is_already_under_way(void **state)
{
    static char epoch[] = "config-epoch\n1\n";
    (void)state;

    sentinel(.replicas = 1);
    silence_sentinels();
    ts_command(primary, "CLIENT PAUSE 30000 WRITE");
    launch_with("--prefix", "rl:");
    await_step(&handover, has_blocked_client, primary);
    announce(replica, 1);
    ts_check(ts_eventually(SOON, all_have_epoch, epoch), "the epoch has not risen");
    ts_command(primary, "CLIENT UNPAUSE");
    await_text(&handover, "started");
    ts_await_replicas(d, primary);
    ts_command(replica, "REPLICAOF NO ONE");
    expect_not_skipped("not skipped: an earlier failover");
}

static void a_node_joins_during_the_failover(void **state)
{
    (void)state;
    cluster(.replicas = 1);
    begin();
    (void)ts_add_shard(d);
    ts_failover(d, primary);
    expect_not_skipped("may have been primary in between");
}

static bool names_replica(void *member)
{
    return ts_named_by(d, member, SLOT) == replica;
}

static void cluster_replica_lags(void **state)
{
    (void)state;
    cluster(.replicas = 1, .routed = true);
    begin();
    cut_off(primary, replica);
    (void)hold("{b}late");
    ts_failover_begin(d, primary, "TAKEOVER");
    /* While the old primary still claims the slot, the first answers to a poll can name no owner, which is another reason. */
    ts_check(ts_eventually(SOON, names_replica, primary), "the old primary has not heard of the failover");
    expect_not_skipped("writes that the new primary lacks");
}

static void sentinel_failover_without_a_pause(void **state)
{
    (void)state;
    sentinel(.replicas = 1);
    begin();
    ts_failover(d, primary);
    ts_set_px(primary, "rl:{b}late", "token", 3600000);
    expect_not_skipped("writes that the new primary lacks");
}

static void the_old_primary_crashes(void **state)
{
    (void)state;
    sentinel(.replicas = 1);
    begin();
    ts_server_kill(primary);
    promote(replica, 1);
    expect_not_skipped("does not answer");
}

/* A client whose poll is still fresh counts this grant (T2). */
static void the_old_primary_grants_within_a_second(void **state)
{
    (void)state;
    sentinel(.replicas = 1);
    silence_sentinels();
    begin();
    promote(replica, 1);
    int64_t begun = ts_mono_ms();
    open_gate();
    ts_sleep_ms(700);
    ts_set_px(primary, "rl:{b}late", "token", 3600000);
    if (ts_mono_ms() - begun < 1000)
        expect_not_skipped("writes that the new primary lacks");
    else /* The machine was too busy for the grant to count. */
        (void)end_of(&handover);
}

static void a_clock_far_ahead(void **state)
{
    (void)state;
    sentinel(.replicas = 1, .skew_ms = 2000, .skewed_member = 1);
    begin();
    ts_command(primary, "CLIENT PAUSE 30000 WRITE");
    promote(replica, 1);
    expect_not_skipped("ms ahead");
}

static void a_flush_before_the_failover(void **state)
{
    (void)state;
    sentinel(.replicas = 1);
    (void)hold("{b}late");
    begin();
    ts_command(primary, "FLUSHALL");
    ts_command(primary, "CLIENT PAUSE 30000 WRITE");
    ts_await_replicas(d, primary);
    promote(replica, 1);
    expect_not_skipped("lacks the marker");
}

static void the_old_primary_reloads_from_its_replica(void **state)
{
    (void)state;
    sentinel(.replicas = 1, .routed = true);
    silence_sentinels();
    begin();
    cut_off(primary, replica);
    (void)hold("{b}late");
    follow(primary, replica);
    promote(replica, 1);
    expect_not_skipped("has loaded other data");
}

static bool has_marker(void *member)
{
    return ts_exists(member, "rl:redlatch-stop:");
}

/* After that reload, the old primary's backlog reaches back to before the marker. */
static void the_old_primary_reloads_from_a_replica_that_lags(void **state)
{
    (void)state;
    sentinel(.replicas = 2, .routed = true);
    silence_sentinels();
    cut_off(primary, third);
    begin_with("--prefix", "rl:");
    ts_check(ts_eventually(SOON, has_marker, replica), "no marker");
    cut_off(primary, replica);
    (void)hold("{b}late");
    follow(primary, third);
    follow(primary, replica);
    ts_check(ts_eventually(SOON, has_marker, primary), "no marker");
    promote(replica, 1);
    expect_not_skipped("has loaded other data");
}

static void the_new_primary_crashes(void **state)
{
    (void)state;
    sentinel(.replicas = 1);
    silence_sentinels();
    begin();
    ts_save(replica);
    promote(replica, 1);
    ts_set_px(replica, "rl:{b}late", "token", 3600000);
    ts_server_kill(replica);
    ts_server_restart(replica);
    expect_not_skipped("not skipped: the new primary");
}

static void the_new_primary_reloads(void **state)
{
    (void)state;
    sentinel(.replicas = 1);
    silence_sentinels();
    begin();
    promote(replica, 1);
    ts_set_px(replica, "rl:{b}late", "token", 3600000);
    follow(replica, primary);
    ts_await_replicas(d, primary);
    ts_command(replica, "REPLICAOF NO ONE");
    expect_not_skipped("the new primary has restarted or loaded other data");
}

static void sentinel_third_primary(void **state)
{
    (void)state;
    sentinel(.replicas = 2);
    silence_sentinels();
    begin();
    promote(third, 1);
    ts_command(third, "PEXPIRE rl:{b}before 7200000");
    ts_server_kill(third);
    promote(replica, 2);
    expect_not_skipped("another primary may have come in between");
}

static bool names_third(void *source)
{
    return ts_named_by(d, source, SLOT) == third;
}

static void fail_over_by_way_of_a_third(void)
{
    cluster(.replicas = 2, .routed = true, .detection_ms = 8000);
    begin();
    ts_isolate(d, ts_host(d, primary) | ts_host(d, replica));
    ts_command(third, "CLUSTER FAILOVER TAKEOVER");
    ts_check(ts_await_new_primary(d, primary, SLOT) == third, "another server has taken over");
    ts_command(third, "PEXPIRE rl:{b}before 7200000");
    ts_server_kill(third);
    ts_heal(d);
    ts_check(ts_eventually(SOON, names_third, replica), "the replica has not heard of it");
    ts_command(replica, "CLUSTER FAILOVER TAKEOVER");
    ts_check(ts_await_new_primary(d, third, SLOT) == replica, "another server has taken over");
}

static void cluster_third_primary(void **state)
{
    (void)state;
    fail_over_by_way_of_a_third();
    expect_not_skipped("may have been primary in between");
}

static void cluster_third_primary_is_forgotten(void **state)
{
    (void)state;
    fail_over_by_way_of_a_third();
    ts_command(replica, "CLUSTER FORGET %s", ts_member_of(d, third)->id);
    expect_not_skipped("may have been primary in between");
}

static void the_backlog_wraps(void **state)
{
    (void)state;
    sentinel(.replicas = 1, .args = (const char *[]){"--repl-backlog-size", "16kb", NULL});
    begin();
    for (int i = 0; i < 20; i++) {
        ts_command(primary, "SETRANGE filler 0 %020000d", i);
        ts_await_replicas(d, primary);
    }
    pause_and_fail_over();
    expect_not_skipped("repl-backlog-size");
}

static void the_canary_moves_to_another_shard(void **state)
{
    (void)state;
    cluster(.replicas = 1);
    begin();
    char *key = strdup(ts_command(primary, "KEYS " CANARY "*"));
    ts_move_slot(d, ts_key_slot(key), ts_primary_at(d, TS_SLOTS - 1));
    free(key);
    ts_failover(d, primary);
    expect_not_skipped("not skipped");
}

static void a_denied_command_still_fails_over(void **state)
{
    static const char *const denied[] = {"-multi", "-exec", "-cluster|nodes", "-del"};
    char url[96];
    (void)state;

    if (strtol(ts_info(server, "redis_version"), NULL, 10) < 7) /* It cannot deny a subcommand. */
        return;
    cluster(.replicas = 1, .detection_ms = 5000);
    snprintf(url, sizeof url, "redis+cluster://tool:secret@127.0.0.1:%d", ts_server_port(primary));
    for (size_t i = 0; i < sizeof denied / sizeof *denied; i++) {
        for (int j = 0; j < d->count; j++)
            ts_command(d->members[j].server, "ACL SETUSER tool on >secret ~* +@all %s", denied[i]);
        ts_check(ts_eventually(SOON, vouches, NULL), "%s", output);
        setenv("REDLATCH_URLS", url, 1); // NOLINT(concurrency-mt-unsafe)
        begin();
        setenv("REDLATCH_URLS", d->url, 1); // NOLINT(concurrency-mt-unsafe)
        primary = ts_failover(d, primary);
        expect_not_skipped("not skipped");
        ts_deployment_recover(d);
    }
}

static void an_interruption_leaves_the_grace_period(void **state)
{
    (void)state;
    sentinel(.replicas = 1);
    for (int ms = 0; ms < 40; ms += 4) {
        struct tool early = start("handover", "true");
        ts_sleep_ms(ms);
        kill(early.child.pid, SIGKILL);
        (void)end_of(&early);
    }
    expect_no_grace_period();
    begin();
    pause_and_fail_over();
    kill(handover.child.pid, SIGINT);
    open_gate();
    ts_equal(end_of(&handover), -SIGINT);
    expect_grace_period();
}

static void the_command_decides_the_status(void **state)
{
    (void)state;
    sentinel(.replicas = 1);
    ts_equal(run_tool("handover", "--urls", ts_server_url(primary)), 64);
    output_with("handover", "--trust", "all", "true");
    ts_check(output_end == 78 && strstr(output, "true was not run"), "%s", output);
    ts_equal(run_tool("handover", "--urls", ts_server_url(primary), "true"), 78);
    ts_equal(run_tool("handover", "--urls", ts_server_url(primary), "--group", "redis://a", "true"), 78);
    ts_equal(run_tool("handover", "sh", "-c", "exit 3"), 3);
    ts_equal(run_tool("handover", "/nonexistent"), 127);
    for (int i = 0; i < d->options.sentinels; i++)
        ts_server_kill(ts_sentinel_at(d, i));
    output_with("handover", "echo", "has run");
    check_output("no primary is known");
    check_output("has run");
    ts_equal(output_end, 1);
}

/* ---- Failovers that the tool starts ---------------------------------------------------------- */

static void expect_no_change(void)
{
    ts_check(ts_primary_at(d, SLOT) == primary && is_primary(primary), "there was a failover");
    expect_no_grace_period();
}

static bool is_answered_or_blocked(void *connection)
{
    return poll(&(struct pollfd){.fd = ((redisContext *)connection)->fd, .events = POLLIN}, 1, 0) > 0 ||
           has_blocked_client(primary);
}

static bool is_paused(void)
{
    static const char command[] = "DEL unused\r\n";
    redisContext *connection = redisConnect("127.0.0.1", ts_server_port(primary));
    bool decided = write(connection->fd, command, strlen(command)) > 0 && ts_eventually(SOON, is_answered_or_blocked, connection);
    bool paused = has_blocked_client(primary);

    redisFree(connection);
    ts_check(decided, "a write is neither answered nor blocked");
    return paused;
}

/* Runs a line of the manual as the maintenance user, if the server can have one. The address is that of a pod,
 * whose port the test cannot choose. */
static struct tool start_recipe(const char *page, const char *text, const ts_server *own)
{
    static const char config_flag[] = "--config maintenance";
    static char script[2048];
    const char *url = has_subcommand_acls() ? maintenance_url() : d->url, *line = documented(page, text);
    int timeout_s = has_subcommand_acls() ? 5 : 2; /* Two timeouts of 5 s would hide the pause of a Redis 6 cluster. */

    snprintf(script, sizeof script, "export REDLATCH_URLS='%s'; exec %.*s%s --node-timeout %ds", url,
             (int)(strstr(line, "--from") ? strstr(line, "--from") - line + 7 : (long)strcspn(line, "#")), line,
             strstr(line, "--from") ? address_of(own) : "", timeout_s);
    char *config = strstr(script, config_flag);
    if (config) /* REDLATCH_URLS takes the place of that file. */
        memset(config, ' ', strlen(config_flag));
    return start_program("sh", "-c", script);
}

static void upgrade_by_recipe(const char *page, const char *text)
{
    struct witnesses witnesses;

    start_witnesses(&witnesses);
    struct tool tool = start_recipe(page, text, primary);
    (void)lock_throughout(&tool, 400);
    await_end(&tool);
    expect_output(0, "nothing was lost, so the grace period was skipped");
    check_outcome(!strstr(output, "could not check") && !strstr(output, "warning"));
    ts_check(ts_primary_at(d, SLOT) != primary, "there was no failover");
    if (strstr(text, "--from")) {
        tool = start_recipe(page, text, primary);
        await_text(&tool, "nothing to do");
        ts_equal(end_of(&tool), 0);
    }
    ts_server_restart(primary);
    expect_no_grace_period();
    check_witnesses(&witnesses);
}

static void recipe_for_sentinel(void **state)
{
    (void)state;
    sentinel(.replicas = 2, .password = "data", .sentinel_password = "watch");
    upgrade_by_recipe(DOCS "/failover.md", "redlatch handover --config maintenance  ");
}

static void recipe_for_a_cluster(void **state)
{
    (void)state;
    cluster(.replicas = 1, .password = "data");
    upgrade_by_recipe(DOCS "/failover.md", "redlatch handover --config maintenance --from 10.");
}

static void recipe_for_kubernetes(void **state)
{
    (void)state;
    sentinel(.replicas = 1, .detection_ms = 5000, .password = "data", .sentinel_password = "watch");
    upgrade_by_recipe(DOCS "/../examples/kubernetes/statefulset.yaml", "redlatch handover --from $HOSTNAME");
}

static void the_only_replica_is_down(void **state)
{
    (void)state;
    sentinel(.replicas = 1);
    ts_server_kill(replica);
    own_handover("--from", address_of(primary));
    expect_output(69, "nothing was changed");
    ts_check(!has_marker(primary) && !is_paused(), "something was changed");
    own_handover("--from", address_of(replica));
    expect_output(0, "nothing to do");
    expect_no_change();
}

/* --check asks for no failover, so only the tool can find that no Sentinel would promote this replica. */
static void a_replica_of_priority_0_is_no_candidate(void **state)
{
    (void)state;
    sentinel(.replicas = 1, .args = (const char *[]){"--replica-priority", "0", NULL});
    own_handover("--check");
    expect_output(69, "has no replica that could take its place");
}

static bool has_been_surveyed_twice(void *member)
{
    return calls_of(member, "time") >= 10; /* A survey reads the clock five times. */
}

static void a_reconnecting_replica_is_awaited(void **state)
{
    (void)state;
    sentinel(.replicas = 1, .password = "data");
    ts_server_kill(ts_sentinel_at(d, 0)); /* The others are enough. */
    ts_command(replica, "CONFIG SET masterauth wrong");
    ts_command(replica, "CLIENT KILL TYPE master");
    ts_command(replica, "CONFIG RESETSTAT");
    handover = start("handover", "--node-timeout", "5s");
    await_step(&handover, has_been_surveyed_twice, replica);
    ts_command(replica, "CONFIG SET masterauth data");
    await_end(&handover);
    expect_output(0, "was skipped");
    expect_no_grace_period();
}

static void a_cluster_needs_its_replicas_and_an_address(void **state)
{
    char other_name[32];
    (void)state;

    cluster(.replicas = 1);
    own_handover("--check");
    expect_output(0, "would work");
    own_handover("--");
    expect_output(78, "needs --from");
    own_handover("--from", "127.0.0.1");
    expect_output(64, "HOST:PORT");
    snprintf(other_name, sizeof other_name, "127.0.0.1:%d", ts_server_port(server));
    own_handover("--from", other_name);
    expect_output(78, "neither a primary");
    snprintf(other_name, sizeof other_name, "localhost:%d", ts_server_port(replica));
    own_handover("--from", other_name, "echo", "has run");
    expect_output(0, "echo was not run");
    ts_server_kill(replica);
    own_handover("--from", address_of(primary));
    expect_output(69, "nothing was changed");
    own_handover("--check", "--from", address_of(ts_primary_at(d, TS_SLOTS - 1)));
    expect_output(0, "would work");
    ts_check(!*ts_command(primary, "KEYS rl:redlatch-stop*"), "a marker was written");
    expect_no_change();
}

static bool knows_of_nofailover(void *member)
{
    return strstr(ts_command(member, "CLUSTER NODES"), "nofailover");
}

static void a_cluster_promotes_the_replica_that_may_fail_over(void **state)
{
    (void)state;
    cluster(.replicas = 2);
    ts_command(replica, "CONFIG SET cluster-replica-no-failover yes");
    ts_check(ts_eventually(SOON, knows_of_nofailover, primary), "the flag has not spread");
    own_handover("--from", address_of(primary));
    expect_output(0, "was skipped");
    ts_check(is_primary(third), "the other replica was promoted");
}

static void check_names_every_obstacle(void **state)
{
    static const char *const denied[] = {"multi", "exec", "time", "del", "eval", "set", "client|pause", "sentinel|failover"};
    char quoted[32];
    (void)state;

    if (!has_subcommand_acls())
        skip();
    sentinel(.replicas = 1, .detection_ms = 4900);
    setenv("REDLATCH_URLS", maintenance_url(), 1); // NOLINT(concurrency-mt-unsafe): the test has one thread
    ts_command(primary, "ACL SETUSER maintenance -exec -time -del +config|get -client|unpause");
    ts_command(replica, "ACL SETUSER maintenance -multi -eval -set -client|pause");
    ts_command(primary, "CONFIG SET replica-read-only no");
    ts_command(replica, "CONFIG SET replica-read-only no");
    for (int i = 0; i < d->options.sentinels; i++)
        ts_command(ts_sentinel_at(d, i), "ACL SETUSER maintenance -sentinel|failover");
    own_handover("--check");
    for (size_t i = 0; i < sizeof denied / sizeof *denied; i++) {
        snprintf(quoted, sizeof quoted, "'%s'", denied[i]);
        expect_output(77, quoted);
    }
    check_output("'client|unpause'");
    check_output("down-after-milliseconds 4900");
    check_output("would accept writes as a replica");
    check_output(" accepts writes as a replica");
    own_handover("--");
    expect_output(77, "nothing was changed");
    ts_check(!has_marker(primary), "a marker was written");
    own_handover("sh", "-c", "echo has run; exit 1");
    ts_check(strstr(output, "'multi'") && strstr(output, "'multi'") < strstr(output, "has run"), "%s", output);
    for (int i = 0; i < d->options.sentinels; i++)
        ts_command(ts_sentinel_at(d, i), "ACL SETUSER maintenance -sentinel|replicas");
    own_handover("--check");
    expect_output(77, "'sentinel|replicas'");
    check_output("'sentinel|failover'");
    setenv("REDLATCH_URLS", d->url, 1); // NOLINT(concurrency-mt-unsafe)
    expect_no_change();
}

static void no_failover_without_a_proof(void **state)
{
    (void)state;
    sentinel(.replicas = 1, .skew_ms = 2000, .skewed_member = 1);
    ts_set_px(primary, CANARY, "lost", 0);
    own_handover("--");
    expect_output(69, "ms ahead");
    check_output("from an earlier run");
    ts_check(is_primary(primary) && !is_primary(replica) && !is_paused(), "something was changed");
}

/* The canary is lost after the survey, while the tool's probes are held up. */
static void the_canary_is_lost_before_the_marker(void **state)
{
    (void)state;
    sentinel(.replicas = 1);
    silence_sentinels();
    ts_command(primary, "CLIENT PAUSE 30000 WRITE");
    handover = start("handover", "--node-timeout", "15s");
    await_step(&handover, has_blocked_client, primary);
    ts_server_pause(replica);
    ts_command(primary, "CLIENT UNPAUSE");
    ts_set_px(primary, CANARY, "lost", 0);
    ts_server_resume(replica);
    await_text(&handover, "nothing was changed");
    ts_equal(end_of(&handover), 69);
    ts_check(!is_primary(replica), "there was a failover");
}

/* Valkey's Sentinels coordinate, and then the tool does not pause. */
static bool deploy_for_a_pause(void)
{
    if (is_valkey_9() || !has_subcommand_acls())
        return false;
    sentinel(.replicas = 1, .routed = true);
    return true;
}

/* Returns while the tool waits for the replica, with the primary paused. */
static void start_with_a_lagging_replica(void)
{
    handover = start("handover", "--node-timeout", "5s");
    await_step(&handover, was_paused, primary);
}

static void a_pause_is_lifted_if_the_replica_lags(void **state)
{
    (void)state;
    if (!deploy_for_a_pause())
        skip();
    cut_off(primary, replica);
    own_handover("--");
    expect_output(69, "lags by");
    ts_check(!is_paused(), "the pause was not lifted");
    expect_no_change();
}

static void a_pause_is_lifted_if_the_failover_is_refused(void **state)
{
    (void)state;
    if (!deploy_for_a_pause())
        skip();
    cut_off(primary, replica);
    start_with_a_lagging_replica();
    ts_command(ts_sentinel_at(d, 0), "ACL SETUSER default -sentinel|failover");
    ts_heal(d);
    await_text(&handover, "nothing was changed");
    int status = end_of(&handover);
    ts_check(!is_paused(), "the pause was not lifted");
    ts_in_time(status == 77, "the replica took too long to catch up: %s", handover.text);
}

/* `event` happens while the tool waits for a lagging replica. */
static void expect_the_pause_to_outlast(void (*event)(void))
{
    if (!deploy_for_a_pause())
        skip();
    cut_off(primary, replica);
    start_with_a_lagging_replica();
    event();
    await_end(&handover);
    expect_output(1, "a failover may be under way, so the primary stays paused");
    ts_check(!is_primary(primary) || calls_of(primary, "client|unpause") == 0, "the pause of a primary was lifted");
}

static void begin_another_failover(void)
{
    ts_failover_begin(d, primary, NULL);
}

static void a_pause_outlasts_another_failover(void **state)
{
    (void)state;
    expect_the_pause_to_outlast(begin_another_failover);
}

static void promote_the_replica(void)
{
    ts_command(replica, "REPLICAOF NO ONE");
}

/* A Sentinel that the URL does not list may be leading the failover. */
static void a_pause_outlasts_an_unannounced_promotion(void **state)
{
    (void)state;
    expect_the_pause_to_outlast(promote_the_replica);
}

static void kill_two_sentinels(void)
{
    for (int i = 0; i < 2; i++)
        ts_server_kill(ts_sentinel_at(d, i));
}

static void a_pause_outlasts_silent_sentinels(void **state)
{
    (void)state;
    expect_the_pause_to_outlast(kill_two_sentinels);
}

static void no_pause_with_impatient_sentinels(void **state)
{
    (void)state;
    if (!deploy_for_a_pause())
        skip();
    ts_command(ts_sentinel_at(d, 2), "SENTINEL SET " TS_SERVICE " down-after-milliseconds 4999");
    own_handover("--");
    expect_output(78, "down-after-milliseconds 4999");
    ts_check(!was_paused(primary) && !has_marker(primary), "something was changed");
    expect_no_change();
}

/* ---- Restarts -------------------------------------------------------------------------------- */

static void restart_and_resume(void)
{
    struct witnesses witnesses;

    start_witnesses(&witnesses);
    check_outcome(restart_cleanly(primary) == 0);
    expect_no_grace_period();
    check_witnesses(&witnesses);
}

static void sentinel_restart(void **state)
{
    (void)state;
    sentinel(.replicas = 1, .args = saving);
    restart_and_resume();
}

static void cluster_restart(void **state)
{
    (void)state;
    cluster(.replicas = 1, .args = saving);
    restart_and_resume();
    ts_equal(post_start(primary), 0);
    check_output("no grace period applies");
}

/* The replica connects only after post-start has begun. */
static int restart_before_the_replica(const char *more)
{
    ts_equal(run_hook("ExecStop", primary, ts_server_url(primary), more), 0);
    ts_server_term(primary);
    ts_server_pause(replica);
    start_again(primary);
    char pid[16];
    snprintf(pid, sizeof pid, "%d", (int)ts_server_pid(replica));
    struct tool later = start_program("sh", "-c", "sleep 0.5; kill -CONT $0", pid);
    int status = run_hook("ExecStartPost", primary, ts_server_url(primary), more);
    ts_equal(end_of(&later), 0);
    ts_server_resume(replica);
    ts_check(ts_eventually(SOON, is_linked, replica), "no replication link");
    return status;
}

static void a_primary_that_needs_a_replica_resumes(void **state)
{
    (void)state;
    sentinel(.replicas = 1, .unvouched = true,
             .args = (const char *[]){"--save", "3600", "1", "--min-replicas-to-write", "1", NULL});
    check_outcome(restart_before_the_replica("") == 0);
    expect_no_grace_period();
}

/* A server that has loaded an append-only file changes its replication id for its first replica. */
static void strict_clients_resume_with_a_replica(void **state)
{
    (void)state;
    sentinel(.replicas = 1, .args = (const char *[]){"--appendonly", "yes", NULL});
    check_outcome(restart_before_the_replica("--trust strict") == 0);
    ts_check(client("lock", "--trust", "strict", "--wait", "15s", "--ttl", "1h", "fresh") == 0, "%s", output);
}

static void strict_clients_wait_without_the_replica(void **state)
{
    (void)state;
    sentinel(.replicas = 1, .args = (const char *[]){"--appendonly", "yes", NULL});
    ts_equal(run_hook("ExecStop", primary, ts_server_url(primary), "--trust strict"), 0);
    ts_server_kill(replica);
    start_again(primary);
    ts_equal(run_hook("ExecStartPost", primary, ts_server_url(primary), "--trust strict"), 1);
    check_output("no replica has reconnected");
    expect_grace_period();
}

static void expect_one_grace_period(const char *key)
{
    char *written = ts_get(primary, key);

    expect_grace_period();
    ts_check(written && ts_holds(primary, key, written), "a client has replaced %s", written);
    free(written);
}

static void sentinel_grace_period_starts_once(void **state)
{
    (void)state;
    sentinel(.replicas = 1);
    ts_equal(restart_cleanly(primary), 1); /* The epoch comes from the state file. */
    expect_one_grace_period(CANARY);
    ts_save(primary);
    ts_server_kill(primary);
    start_again(primary);
    ts_equal(post_start(primary), 1); /* The epoch comes from the old canary. */
    expect_one_grace_period(CANARY);
    ts_command(primary, "FLUSHALL");
    ts_save(primary);
    ts_server_kill(primary);
    start_again(primary);
    ts_equal(post_start(primary), 1); /* Only the Sentinels know the epoch, and the drop-in's optional line asks them. */
    ts_equal(run_tool("lock", "--node-timeout", "5s", "--quiet", "-n", "--ttl", "1s", "redlatch-start"), 75);
    expect_one_grace_period(CANARY);
}

static void cluster_restarts_empty(void **state)
{
    (void)state;
    cluster(.replicas = 0);
    (void)hold("{b}late");
    char *key = strdup(ts_command(primary, "KEYS " CANARY "*"));
    for (int i = 0; i < d->count; i++)
        ts_server_kill(d->members[i].server);
    for (int i = 0; i < d->count; i++) {
        start_again(d->members[i].server);
        ts_equal(post_start(d->members[i].server), 1);
    }
    expect_one_grace_period(key);
    free(key);
}

/* With the others away no poll succeeds, so the first client starts the grace period. */
static void cluster_node_starts_alone(void **state)
{
    (void)state;
    cluster(.replicas = 0);
    (void)hold("{b}late");
    for (int i = 0; i < d->count; i++)
        ts_server_kill(d->members[i].server);
    start_again(primary);
    ts_equal(post_start(primary), 1);
    ts_deployment_recover(d);
    expect_grace_period();
}

static void cluster_node_fails_over_when_it_stops(void **state)
{
    (void)state;
    if (!is_valkey_9())
        skip();
    cluster(.replicas = 1, .args = (const char *[]){"--save", "3600", "1", "--shutdown-on-sigterm", "failover", NULL});
    ts_equal(pre_stop(primary), 0);
    ts_server_term(primary);
    ts_await_new_primary(d, primary, SLOT);
    start_again(primary);
    (void)post_start(primary);
    ts_deployment_recover(d);
    expect_grace_period();
}

int main(void)
{
    struct CMUnitTest tests[] = {
        ts_test(a_replica_of_priority_0_is_no_candidate), /* It waits longest. */
        without_sentinels(cluster_replica_lags),
        ts_test(sentinel_failover_while_paused),
        without_sentinels(cluster_restart),
        without_sentinels(cluster_failover_and_back),
        ts_test(sentinel_failover_coordinated),
        without_sentinels(plain_failover),
        without_sentinels(plain_old_primary_must_be_a_replica),
        without_sentinels(plain_old_primary_comes_back_within_a_second),
        without_sentinels(plain_primary_must_be_listed),
        without_sentinels(the_old_primary_becomes_a_writable_replica),
        without_sentinels(a_writable_replica_is_promoted),
        without_sentinels(a_replica_evicts_locks),
        without_sentinels(the_old_primary_evicts_a_lock),
        without_sentinels(an_earlier_eviction_is_no_obstacle),
        without_sentinels(evictions_are_no_obstacle_under_trust_cache),
        without_sentinels(a_plain_url_leaves_the_canary_of_sentinel_clients),
        without_sentinels(an_earlier_grace_period_is_no_success),
        without_sentinels(a_replica_has_fewer_databases),
        without_sentinels(an_unnoticed_crash_before_the_failover),
        ts_test(an_unnoticed_failover_before_this_one),
        ts_test(a_failover_is_already_under_way),
        without_sentinels(a_node_joins_during_the_failover),
        ts_test(a_clock_slightly_ahead_is_waited_out),
        without_sentinels(nested_handovers_serve_two_prefixes),
        ts_test(the_only_replica_is_down),
        ts_test(a_reconnecting_replica_is_awaited),
        without_sentinels(a_cluster_needs_its_replicas_and_an_address),
        without_sentinels(a_cluster_promotes_the_replica_that_may_fail_over),
        ts_test(check_names_every_obstacle),
        ts_test(no_failover_without_a_proof),
        ts_test(the_canary_is_lost_before_the_marker),
        ts_test(a_pause_is_lifted_if_the_replica_lags),
        ts_test(a_pause_is_lifted_if_the_failover_is_refused),
        ts_test(a_pause_outlasts_another_failover),
        ts_test(a_pause_outlasts_an_unannounced_promotion),
        ts_test(a_pause_outlasts_silent_sentinels),
        ts_test(no_pause_with_impatient_sentinels),
        ts_test(a_poll_without_a_majority_is_repeated),
        ts_test(over_tls),
        ts_test(sentinel_failover_without_a_pause),
        ts_test(the_old_primary_crashes),
        ts_test(the_old_primary_grants_within_a_second),
        ts_test(a_clock_far_ahead),
        ts_test(a_flush_before_the_failover),
        ts_test(the_old_primary_reloads_from_its_replica),
        ts_test(the_old_primary_reloads_from_a_replica_that_lags),
        ts_test(the_new_primary_crashes),
        ts_test(the_new_primary_reloads),
        ts_test(sentinel_third_primary),
        without_sentinels(cluster_third_primary),
        without_sentinels(cluster_third_primary_is_forgotten),
        ts_test(the_backlog_wraps),
        without_sentinels(the_canary_moves_to_another_shard),
        without_sentinels(a_denied_command_still_fails_over),
        ts_test(an_interruption_leaves_the_grace_period),
        ts_test(the_command_decides_the_status),
        ts_test(sentinel_restart),
        ts_test(a_primary_that_needs_a_replica_resumes),
        ts_test(strict_clients_resume_with_a_replica),
        ts_test(strict_clients_wait_without_the_replica),
        ts_test(sentinel_grace_period_starts_once),
        without_sentinels(cluster_restarts_empty),
        without_sentinels(cluster_node_starts_alone),
        without_sentinels(cluster_node_fails_over_when_it_stops),
        /* These start the most processes, so they run when the fewest others do. */
        ts_test(recipe_for_sentinel),
        without_sentinels(recipe_for_a_cluster),
        ts_test(recipe_for_kubernetes),
    };

    ts_need_server();
    return run_cases("handover", tests, sizeof tests / sizeof *tests);
}
