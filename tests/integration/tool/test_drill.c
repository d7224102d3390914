/* SPDX-License-Identifier: MIT */
/* test_drill.c - the verdicts of `bench --drill` on real faults.
 *
 * usage: test_tool_drill [--quick]     --quick leaves out the cases that wait for a failover or a long grace period. */
#include "deployment.h"
#include "maintenance.h"
#include "proxy.h"

static struct tool drill;

#define begin(urls, ...) begin_with((const char *[]){TOOL, "bench", "--drill", "--json", "--urls", urls, __VA_ARGS__, NULL})
static void begin_with(const char **arguments)
{
    ts_time_limit(300);
    drill = start_with(arguments);
    await_text(&drill, "trigger the failover now");
}

static void expect(int status, const char *text)
{
    await_end(&drill);
    ts_check(output_end == status, "status %d: %s", output_end, output);
    check_output(status == 0   ? "\"verdict\":\"exclusive\""
                 : status == 1 ? "\"verdict\":\"overlap\""
                               : "\"verdict\":\"inconclusive\"");
    ts_check((strstr(output, "\"overlaps\":0,") == NULL) == (status == 1), "%s", output);
    check_output(text);
}

static void interrupt_and_expect(int status, const char *text)
{
    kill(drill.child.pid, SIGINT);
    expect(status, text);
}

static void expect_pause(long least_ms)
{
    ts_check(strtol(strstr(output, "\"pause_ms\":") + strlen("\"pause_ms\":"), NULL, 10) >= least_ms, "%s", output);
}

/* Each round has a new client. */
static void await_rounds(ts_server *on, int rounds)
{
    int64_t end = ts_mono_ms() + SOON, connections = ts_info_int(on, "total_connections_received") + rounds;

    for (; ts_info_int(on, "total_connections_received") < connections; ts_sleep_ms(20))
        ts_check(!ts_is_past(end), "no new client comes");
}

static void await_locks(ts_server *on, int more)
{
    int64_t end = ts_mono_ms() + SOON, keys = ts_dbsize(on) + more;

    for (; ts_dbsize(on) < keys; ts_sleep_ms(20))
        ts_check(!ts_is_past(end), "no new lock comes");
}

static bool is_linked(void *replica)
{
    return strcmp(ts_info(replica, "master_link_status"), "up") == 0;
}

static ts_server *start_replica(ts_server *primary)
{
    ts_server *replica = ts_server_start(NULL);

    ts_ok(primary, "CONFIG SET repl-diskless-sync no");
    ts_ok(replica, "REPLICAOF 127.0.0.1 %d", ts_server_port(primary));
    ts_check(ts_eventually(SOON, is_linked, replica), "the replica has not synchronized");
    return replica;
}

/* ---- exclusive ---- */

static void crash(ts_deployment *d, int slot)
{
    ts_server *primary = ts_primary_at(d, slot);

    begin(d->url, "--ttl", "30s");
    ts_await_replicas(d, primary);
    ts_server_kill(primary);
    expect(0, "the new primary is");
    check_output("first error");
    check_output("the servers are back");
    check_output("grace period on");
    check_output("locking has resumed\n");
    expect_pause(30000);
}

static void crash_behind_sentinel(void **state)
{
    (void)state;
    crash(ts_sentinel_start(&(ts_deployment_options){.replicas = 1, .detection_ms = 2000}), 0);
}

static void crash_of_each_shard(void **state)
{
    (void)state;
    for (int shard = 0; shard < 3; shard++) {
        ts_deployment *d = ts_cluster_start(&(ts_deployment_options){.replicas = 1, .detection_ms = 2000});
        crash(d, shard * (TS_SLOTS - 1) / 2);
        ts_deployment_stop(d);
    }
}

static void crash_of_one_of_three(void **state)
{
    ts_servers three;

    (void)state;
    ts_servers_start(&three, 3, NULL);
    begin(three.urls, "--ttl", "30s");
    await_locks(three.at[1], 5);
    ts_server_kill(three.at[1]);
    expect(0, "no lock for 5 s from");
}

static void flush(void **state)
{
    ts_server *own = ts_server_start(NULL);

    (void)state;
    begin(ts_server_url(own), "--max-ttl", "8s");
    ts_ok(own, "FLUSHALL");
    expect(0, "\"ttl_ms\":8000");
    expect_pause(8000);
}

/* The server is emptied while the drill knows it to be down, so its next new client could come first. */
static void emptied_server(void **state)
{
    ts_server *own = ts_server_start(NULL);

    (void)state;
    begin(ts_server_url(own), "--max-ttl", "10s");
    ts_server_kill(own);
    await_text(&drill, "first error");
    ts_sleep_ms(1000); /* A new client is due. */
    ts_server_restart(own);
    expect(0, "grace period on");
}

/* The canary that the application writes dates the loss, within milliseconds of the prompt. */
static void flush_behind_sentinel_right_after_the_prompt(void **state)
{
    ts_deployment *d = ts_sentinel_start(&(ts_deployment_options){0});
    ts_server *primary = ts_primary_at(d, 0);

    (void)state;
    struct tool application =
        start("bench", "--urls", d->url, "--clients", "1", "--hold", "3ms", "--max-ttl", "8s", "--duration", "5m");
    for (int run = 0; run < 2; run++) {
        begin(d->url, "--max-ttl", "8s", "--duration", "40s");
        ts_ok(primary, "FLUSHALL");
        expect(0, "grace period on");
    }
    kill(application.child.pid, SIGKILL);
    ts_equal(end_of(&application), -SIGKILL);
}

/* ---- overlap ---- */

static void lagging_replica_under_trust_all(void **state)
{
    ts_deployment *d = ts_sentinel_start(&(ts_deployment_options){.replicas = 1, .detection_ms = 2000, .routed = true});
    ts_server *primary = ts_primary_at(d, 0);

    (void)state;
    begin(d->url, "--trust", "all");
    ts_cut(d, ts_host(d, primary), ts_host(d, ts_replica_of(d, primary, 0)));
    await_locks(primary, 3);
    ts_server_kill(primary);
    expect(1, "granted to a long-lived client");
}

static void flush_right_after_the_prompt(void **state)
{
    ts_server *own = ts_server_start(NULL);

    (void)state;
    begin(ts_server_url(own), "--trust", "all", "--node-timeout", "10s");
    ts_ok(own, "FLUSHALL");
    await_text(&drill, "overlap: ");
    interrupt_and_expect(1, "a held lock was granted");
    check_output("appendonly is off");
}

static void new_connections_reach_an_empty_primary(void **state)
{
    ts_proxy *proxy = ts_proxy_to(ts_server_start(NULL));

    (void)state;
    begin(ts_proxy_url(proxy), "--node-timeout", "10s", "--trust", "all");
    ts_proxy_target(proxy, ts_server_port(start_new_server()));
    expect(1, "granted to a new client");
}

/* The overlap comes only after the second primary's grace period. */
static void new_connections_reach_a_promoted_replica(void **state)
{
    ts_server *primary = ts_server_start(NULL), *replica = start_replica(primary);
    ts_proxy *proxy = ts_proxy_to(primary);

    (void)state;
    begin(ts_proxy_url(proxy), "--max-ttl", "5s", "--node-timeout", "10s");
    await_locks(replica, 3);
    ts_ok(replica, "REPLICAOF NO ONE");
    ts_proxy_target(proxy, ts_server_port(replica));
    expect(1, "grace period on");
}

/* ---- inconclusive ---- */

static void quiet_run(void **state)
{
    ts_server *own = ts_server_start(NULL);
    int64_t began = ts_mono_ms();

    (void)state;
    begin(ts_server_url(own), "--node-timeout", "10s");
    await_rounds(own, 2);
    interrupt_and_expect(BUSY, "No failover was noticed");
    check_output("\"warnings\":[]");
    check_output("\"ttl_ms\":30000,\"pause_ms\":0");
    assert_string_equal(ts_ok(own, "KEYS *drill*"), "");
    ts_check(ts_info_int(own, "total_commands_processed") < ts_mono_ms() - began, "over 1,000 commands a second");
}

/* The first run meets unused servers, and the second used ones. The third has a new prefix, and so begins with a grace period. */
static void expect_no_event(const char *urls, ts_server *one)
{
    for (int run = 0; run < 3; run++) {
        begin(urls, "--node-timeout", "10s", "--max-ttl", run < 2 ? "15s" : "4s", "--prefix", run < 2 ? "rl:" : "other:");
        if (run < 2)
            await_locks(one, 15);
        else /* Its locks expire too soon to add up. */
            await_rounds(one, 4);
        interrupt_and_expect(BUSY, "No failover was noticed");
    }
}

static ts_proxy *start_relay(int port, int64_t delay_ms)
{
    ts_proxy *relay = ts_proxy_start("127.0.0.1", port);

    ts_proxy_delay(relay, TS_BOTH, delay_ms);
    return relay;
}

static void no_event_on_one_server(void **state)
{
    ts_server *own = ts_server_start(NULL);

    (void)state;
    expect_no_event(ts_proxy_url(start_relay(ts_server_port(own), 2)), own);
}

static void no_event_on_three_servers(void **state)
{
    (void)state;
    for (int64_t delay_ms = 2; delay_ms <= 50; delay_ms *= 5) {
        ts_servers three;
        char urls[512];

        ts_servers_start(&three, 3, NULL);
        snprintf(urls, sizeof urls, "%s,%s,%s", ts_proxy_url(start_relay(ts_server_port(three.at[0]), delay_ms)),
                 ts_server_url(three.at[1]), ts_server_url(three.at[2]));
        expect_no_event(urls, three.at[1]);
    }
}

/* Each member is 4 ms farther away than the one before. */
static void expect_no_event_in(ts_deployment *d)
{
    for (int i = 0; i < d->count; i++)
        ts_router_forward(d->router, d->members[i].port, __builtin_ctz(ts_host(d, d->members[i].server)),
                          ts_proxy_port(start_relay(d->members[i].own_port, 2 * (int64_t)(i + 1))));
    expect_no_event(d->url, ts_primary_at(d, 0));
}

static void no_event_behind_sentinel(void **state)
{
    (void)state;
    expect_no_event_in(ts_sentinel_start(&(ts_deployment_options){.replicas = 1, .routed = true}));
}

static void no_event_in_a_cluster(void **state)
{
    (void)state;
    expect_no_event_in(ts_cluster_start(&(ts_deployment_options){.routed = true}));
}

static void faults_before_the_prompt(void **state)
{
    ts_servers three;

    (void)state;
    ts_servers_start_with(&three, 3, &(ts_server_options){.unvouched = true});
    ts_server_kill(three.at[2]);
    begin(three.urls, "--max-ttl", "8s");
    await_rounds(three.at[0], 8);
    interrupt_and_expect(BUSY, "o failover was noticed");
    check_output("waiting to begin");
}

static bool has_granted(void *third)
{
    return strstr(ts_command(third, "INFO commandstats"), "cmdstat_set:") != NULL;
}

/* The third server grants locks, while the other two are full and so hold back the prompt. */
static void begin_without_a_quorum(ts_servers *two, ts_server *third, const char *third_url)
{
    char urls[2 * sizeof two->urls];

    ts_time_limit(300);
    ts_ok(third, "CONFIG RESETSTAT");
    ts_servers_start(two, 2, NULL);
    ts_ok(two->at[0], "CONFIG SET maxmemory 1");
    ts_ok(two->at[1], "CONFIG SET maxmemory 1");
    snprintf(urls, sizeof urls, "%s,%s", two->urls, third_url);
    drill = start("bench", "--drill", "--json", "--urls", urls, "--ttl", "30s", "--node-timeout", "10s");
    await_text(&drill, "first error");
    ts_check(ts_eventually(SOON, has_granted, third), "the third server has granted nothing");
}

/* The prompt comes half a second after the fault. The drill cannot tell the order of events within one of its ticks. */
static void make_room_and_expect_no_event(ts_servers *two)
{
    ts_sleep_ms(500);
    ts_ok(two->at[0], "CONFIG SET maxmemory 0");
    ts_ok(two->at[1], "CONFIG SET maxmemory 0");
    await_text(&drill, "trigger the failover now");
    await_rounds(two->at[0], 8);
    interrupt_and_expect(BUSY, "No failover was noticed");
}

/* The prompt comes while the primary's new canary is less than a second old (T4). */
static void loss_behind_sentinel_before_the_prompt(void **state)
{
    ts_deployment *d = ts_sentinel_start(&(ts_deployment_options){0});
    ts_server *primary = ts_primary_at(d, 0);
    ts_servers two;

    (void)state;
    begin_without_a_quorum(&two, primary, d->url);
    ts_ok(primary, "FLUSHALL");
    assert_true(ts_wait_present(primary, CANARY, SOON)); /* The grace period dates from this. */
    make_room_and_expect_no_event(&two);
}

/* The other two servers answer first, so a client reads this one's reply only in its next call. */
static void loss_on_a_far_server_before_the_prompt(void **state)
{
    ts_server *own = ts_server_start(NULL);
    ts_servers two;

    (void)state;
    begin_without_a_quorum(&two, own, ts_proxy_url(start_relay(ts_server_port(own), 10)));
    ts_ok(own, "FLUSHALL");
    assert_true(ts_wait_present(own, CANARY, SOON));
    make_room_and_expect_no_event(&two);
}

/* The server refuses writes, so it gets no canary and its grace period never starts. */
static void unrecorded_loss_before_the_prompt(void **state)
{
    ts_server *own = ts_server_start(NULL);
    ts_servers two;

    (void)state;
    begin_without_a_quorum(&two, own, ts_server_url(own));
    ts_ok(own, "CONFIG SET maxmemory 1");
    ts_ok(own, "FLUSHALL");
    make_room_and_expect_no_event(&two);
}

static void stall(void **state)
{
    ts_server *own = ts_server_start(NULL);

    (void)state;
    begin(ts_server_url(own), "--ttl", "30s");
    ts_server_pause(own);
    await_text(&drill, "first error");
    ts_sleep_ms(1000); /* With the node timeout, that makes 2 s. */
    ts_server_resume(own);
    await_text(&drill, "locking has resumed");
    await_rounds(own, 5);
    interrupt_and_expect(BUSY, "There were errors, but no failover");
}

static void outage_longer_than_the_ttl(void **state)
{
    ts_server *own = ts_server_start(NULL);

    (void)state;
    begin(ts_server_url(own), "--max-ttl", "1s");
    ts_save(own);
    ts_server_kill(own);
    ts_sleep_ms(1100);
    ts_server_restart(own);
    expect(BUSY, "had expired");
}

/* With --proxy the tool reads no INFO, so a replica that has the canary looks like its primary. */
static void unnoticed_failover(void **state)
{
    ts_server *primary = ts_server_start(NULL), *replica = start_replica(primary);
    ts_proxy *proxy = ts_proxy_to(primary);

    (void)state;
    begin(ts_proxy_url(proxy), "--proxy", "--prefix", "new:", "--max-ttl", "10s");
    ts_proxy_target(proxy, ts_server_port(replica));
    ts_proxy_reset(proxy);
    ts_ok(primary, "SET last write");
    assert_true(ts_wait_present(replica, "last", SOON));
    ts_ok(replica, "REPLICAOF NO ONE");
    await_locks(replica, 50);
    interrupt_and_expect(BUSY, "clients cannot detect it");
    check_output("Planned maintenance");
}

static void lucky_failover_under_trust_all(void **state)
{
    ts_deployment *d = ts_cluster_start(&(ts_deployment_options){.replicas = 1});
    char url[sizeof d->url + 16];

    (void)state;
    snprintf(url, sizeof url, "%s?trust=all", d->url);
    begin(url, "--ttl", "30s");
    ts_failover(d, ts_primary_at(d, 0));
    expect(BUSY, "With trust = all");
}

static void interrupted_in_the_grace_period(void **state)
{
    ts_server *own = ts_server_start(NULL);

    (void)state;
    begin(ts_server_url(own), "--max-ttl", "10m");
    ts_save(own);
    ts_server_restart(own);
    await_text(&drill, "grace period on");
    await_rounds(own, 4);
    /* Left to chance, the first estimate of when the period began could be the latest, which no rule would count again. */
    ts_ok(own, "EVAL %s 1 rl:redlatch-trust 700",
          "local front, born = redis.call('GET', KEYS[1]):match('(.*:)(%d+)$') "
          "return redis.call('SET', KEYS[1], front .. string.format('%.0f', born + ARGV[1]))");
    await_rounds(own, 2);
    interrupt_and_expect(BUSY, "had not resumed");
    ts_in_time(!strstr(strstr(output, "grace period on") + 1, "grace period on"), "one event was counted twice: %s", output);
}

static void new_clients_cannot_connect(void **state)
{
    ts_proxy *proxy = ts_proxy_to(ts_server_start(NULL));

    (void)state;
    begin(ts_proxy_url(proxy), "--node-timeout", "10s");
    ts_proxy_refuse(proxy, true);
    await_text(&drill, "a new client gets no lock: ");
    await_text(&drill, "Connection refused");
    interrupt_and_expect(BUSY, "new clients fail: ");
    ts_check(strstr(strstr(output, "new clients fail: "), "Connection refused"), "%s", output);
}

static void no_lock_at_all(void **state)
{
    ts_server *own = ts_server_start((const char *const[]){"--requirepass", "secret", NULL});

    (void)state;
    ts_equal(client("bench", "--drill", "--clients", "8"), 64);
    ts_equal(client("bench", "--drill", "--urls", ts_server_url(own)), 77);
    ts_server_kill(own);
    ts_equal(client("bench", "--drill", "--urls", ts_server_url(own), "--duration", "500ms"), BUSY);
    check_output("verdict   inconclusive");
    check_output("before every shard had granted");
}

int main(int argc, char **argv)
{
    enum { QUICK = 7 };
    const struct CMUnitTest tests[] = {
        ts_test(quiet_run),
        ts_test(new_connections_reach_an_empty_primary),
        ts_test(interrupted_in_the_grace_period),
        ts_test(no_lock_at_all),
        ts_test(new_clients_cannot_connect),
        ts_test(flush_right_after_the_prompt),
        ts_test(no_event_on_three_servers),
        /* The rest is slow. */
        ts_test(crash_of_each_shard),
        ts_test(crash_behind_sentinel),
        ts_test(crash_of_one_of_three),
        ts_test(flush),
        ts_test(flush_behind_sentinel_right_after_the_prompt),
        ts_test(lagging_replica_under_trust_all),
        ts_test(new_connections_reach_a_promoted_replica),
        ts_test(faults_before_the_prompt),
        ts_test(stall),
        ts_test(outage_longer_than_the_ttl),
        ts_test(unnoticed_failover),
        ts_test(emptied_server),
        ts_test(lucky_failover_under_trust_all),
        ts_test(no_event_on_one_server),
        ts_test(no_event_behind_sentinel),
        ts_test(no_event_in_a_cluster),
        ts_test(loss_behind_sentinel_before_the_prompt),
        ts_test(loss_on_a_far_server_before_the_prompt),
        ts_test(unrecorded_loss_before_the_prompt),
    };
    bool quick = argc > 1 && strcmp(argv[1], "--quick") == 0;

    ts_need_server();
    return ts_run_spread(8, "tool/drill", tests, quick ? QUICK : sizeof tests / sizeof *tests, start_server, stop_server);
}
