/* SPDX-License-Identifier: MIT */
/* test_certificates.c - the tool rereads its TLS files when refused certificates alone rule out a quorum, or when its own has
 * expired and too few servers work. */
#include "tool.h"

#include "../tls/certs.h"
#include "deployment.h"
#include "net.h"

#include <sys/inotify.h>
#include <sysexits.h>

#define FILES "--ca-file", "ca.pem", "--cert-file", "client.pem"
#define UNTIL_DONE "--", "sh", "-c", "echo ready; until [ -e done ]; do sleep 0.1; done"

/* Whose certificate changes. A refused client gets RL_E_AUTH, which ends a wait; a refused server looks like an outage. */
enum side { SERVER, CLIENT };

enum { LOST = 79 }; /* the exit status */

static char dir[200], identity[256], trusted[256];
static ts_servers all;
static ts_deployment *deployment;

/* ---- Files ----------------------------------------------------------------------------------- */

static void shell(const char *script)
{
    ts_equal(run_with((const char *[]){"sh", "-ec", script, NULL}), 0);
}

/* Enters a new directory with two self-signed pairs for each side. The first ones are in use. Servers always trust each other. */
static void make_files(void)
{
    static const char *const names[] = {"server1", "server2", "client1", "client2"};

    ts_make_dir(dir, sizeof dir);
    ts_equal(chdir(dir), 0);
    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        make_cert(dir, names[i], NULL, names[i], "IP:127.0.0.1", strcmp(names[i], "client1") == 0 ? 2 : 20);
    shell(
        "cp server1.crt ca.pem; cat client1.* >client.pem; cat server1.* >identity.pem; cat server?.crt client1.crt >trusted.pem");
    snprintf(identity, sizeof identity, "%s/identity.pem", dir);
    snprintf(trusted, sizeof trusted, "%s/trusted.pem", dir);
    all = (ts_servers){0};
    deployment = NULL;
}

static void renew_files(enum side side)
{
    shell(side == SERVER ? "cp server2.crt ca.pem" : "cat client2.* >client.pem");
}

static int watch_reads(void)
{
    int watch = inotify_init1(IN_CLOEXEC | IN_NONBLOCK);

    ts_check(inotify_add_watch(watch, "ca.pem", IN_CLOSE_NOWRITE) >= 0, "inotify: errno %d", errno);
    return watch;
}

/* Ends the watch. */
static bool is_read_within(int watch, int ms)
{
    bool was_read = poll(&(struct pollfd){watch, POLLIN, 0}, 1, ms) > 0;

    close(watch);
    return was_read;
}

/* ---- Servers --------------------------------------------------------------------------------- */

/* The last server has a clock of its own. */
static void start_servers(int count)
{
    make_files();
    for (; all.count < count; all.count++) {
        size_t length = strlen(all.urls);
        char port[16];
        int guard;

        snprintf(port, sizeof port, "%d", ts_port_reserve(&guard));
        const char *const args[] = {
            "--tls-port", port, "--tls-cert-file", identity, "--tls-key-file", identity, "--tls-ca-cert-file", trusted, NULL};

        all.at[all.count] = ts_server_start_with(&(ts_server_options){.args = args, .own_clock = all.count == count - 1});
        snprintf(all.urls + length, sizeof all.urls - length, "%srediss://127.0.0.1:%s", length ? "," : "", port);
    }
    setenv("REDLATCH_URLS", all.urls, 1); /* NOLINT(concurrency-mt-unsafe): there is one thread */
}

static void deploy(ts_deployment *(*start_kind)(const ts_deployment_options *))
{
    make_files();
    deployment =
        start_kind(&(ts_deployment_options){.tls_cert = identity, .tls_key = identity, .tls_ca = trusted, .mutual_tls = true});
    for (; all.count < deployment->count; all.count++)
        all.at[all.count] = deployment->members[all.count].server;
    setenv("REDLATCH_URLS", deployment->url, 1); /* NOLINT(concurrency-mt-unsafe): there is one thread */
}

/* Moves the last `count` servers to that side's second pair, Sentinels first, and cuts their connections. */
static void switch_servers(enum side side, int count)
{
    shell(side == SERVER ? "cat server2.* >identity.pem" : "cat server?.crt client2.crt >trusted.pem");
    for (int i = all.count - 1; i >= all.count - count; i--) {
        if (deployment && deployment->members[i].sentinel) { /* It has no CONFIG SET. */
            ts_server_restart(all.at[i]);
            continue;
        }
        ts_ok(all.at[i], "CONFIG SET tls-ca-cert-file %s/./trusted.pem", dir); /* A new value makes it load all files. */
        ts_ok(all.at[i], "CLIENT KILL TYPE normal");
        ts_ok(all.at[i], "CLIENT KILL TYPE pubsub");
    }
}

/* ---- The tool -------------------------------------------------------------------------------- */

static struct tool start_holder(const char *ttl)
{
    struct tool holder = start("run", FILES, "--trust", "all", "-t", ttl, "job", UNTIL_DONE);

    await_text(&holder, "ready");
    return holder;
}

static void await_waiter(const char *name)
{
    int64_t end = ts_mono_ms() + (int64_t)SOON * ts_slowness();

    while (
        !strstr(output_of((const char *[]){TOOL, "status", FILES, "--node-timeout", "4s", "--json", name, NULL}), "\"waiting\":1"))
        ts_check(!ts_is_past(end), "nobody waits: %s", output);
}

static void expect_end(struct tool *tool, const char *who, int expected)
{
    int pipe = dup(tool->child.in), status = end_of(tool);
    ssize_t length = status == expected ? 0 : read(pipe, tool->text + tool->length, sizeof tool->text - 1 - tool->length);

    close(pipe);
    ts_check(status == expected, "the %s exits with %d: %.*s", who, status, (int)(tool->length + (size_t)length), tool->text);
}

static int64_t longest_lease(const char *key)
{
    int64_t longest = deployment ? ts_pttl(ts_primary_of(deployment, key), key) : 0;

    for (int i = 0; !deployment && i < all.count; i++) {
        int64_t left = ts_pttl(all.at[i], key);
        longest = left > longest ? left : longest;
    }
    return longest;
}

/* The holder prints nothing more unless it loses the lock. */
static void await_renewal(struct tool *holder, const char *key)
{
    for (int64_t before = INT64_MAX, left; (left = longest_lease(key)) <= before; before = left)
        if (poll(&(struct pollfd){holder->child.in, POLLIN, 0}, 1, 100) > 0)
            expect_end(holder, key, 0);
}

/* ---- Renewed files are followed -------------------------------------------------------------- */

/* Each of the six tools tries each server about once a second. On a busy machine, those handshakes outlast the default node timeout,
 * so a tool sees timeouts in place of the refusals. An election's lease must be ten node timeouts. */
#define PATIENT "--trust", "all", "--node-timeout", "4s", "-t", "48s"

static void check_all_roles_follow(enum side side)
{
    struct tool leader = start("elect", FILES, "--once", PATIENT, "office", UNTIL_DONE);
    struct tool holder = start("run", FILES, PATIENT, "job", UNTIL_DONE);
    int watch;

    await_text(&holder, "ready");
    await_text(&leader, "ready");
    watch = watch_reads();
    struct tool poller = start("wait", FILES, "--node-timeout", "4s", "job");
    assert_true(is_read_within(watch, SOON));
    struct tool waiter = start("run", FILES, PATIENT, "job", "--", "true");
    struct tool standby = start("elect", FILES, PATIENT, "--once", "--label", "standby", "office", "--", "sleep", "600");
    struct tool observer = start("elect", FILES, "--trust", "all", "--observe", "office");
    await_text(&observer, "\n");
    await_waiter("job");
    await_waiter("office");

    renew_files(side);
    switch_servers(side, all.count);
    await_renewal(&holder, "rl:job");
    await_renewal(&leader, "rl:office");
    shell(": >done");
    expect_end(&holder, "holder", 0);
    expect_end(&leader, "leader", 0);
    expect_end(&waiter, "waiter", 0);
    expect_end(&poller, "poller", 0);
    await_text(&observer, "standby");
    kill(standby.child.pid, SIGTERM);
    kill(observer.child.pid, SIGTERM);
    expect_end(&standby, "standby", -SIGTERM);
    expect_end(&observer, "observer", -SIGTERM);
}

static void new_ca_on_three_servers(void **state)
{
    (void)state;
    start_servers(3);
    check_all_roles_follow(SERVER);
}

static void new_pair_on_three_servers(void **state)
{
    (void)state;
    start_servers(3);
    check_all_roles_follow(CLIENT);
}

static void new_ca_behind_sentinel(void **state)
{
    (void)state;
    deploy(ts_sentinel_start);
    check_all_roles_follow(SERVER);
}

static void new_pair_behind_sentinel(void **state)
{
    (void)state;
    deploy(ts_sentinel_start);
    check_all_roles_follow(CLIENT);
}

static void new_ca_in_a_cluster(void **state)
{
    (void)state;
    deploy(ts_cluster_start);
    check_all_roles_follow(SERVER);
}

static void new_pair_in_a_cluster(void **state)
{
    (void)state;
    deploy(ts_cluster_start);
    check_all_roles_follow(CLIENT);
}

/* The primary keeps its connection, but a renewal also needs the Sentinels to confirm it. */
static void only_sentinels_need_the_new_pair(void **state)
{
    (void)state;
    deploy(ts_sentinel_start);
    struct tool holder = start_holder("15s");
    int watch = watch_reads();
    renew_files(CLIENT);
    switch_servers(CLIENT, all.count - 1);
    assert_true(is_read_within(watch, SOON));
    await_renewal(&holder, "rl:job");
    shell(": >done");
    expect_end(&holder, "holder", 0);
}

/* The job ends before a renewal has met the new certificate. One hold is longer than the lease, and one is shorter. */
static void the_hold_after_a_job_follows(void **state)
{
    (void)state;
    start_servers(1);
    struct tool longer = start("run", FILES, "-t", "15s", "--at-least", "100s", "longer", UNTIL_DONE);
    struct tool shorter = start("run", FILES, "-t", "200s", "--at-least", "100s", "--trust", "all", "shorter", UNTIL_DONE);
    await_text(&longer, "ready");
    await_text(&shorter, "ready");
    renew_files(SERVER);
    switch_servers(SERVER, 1);
    shell(": >done");
    expect_end(&longer, "longer hold", 0);
    expect_end(&shorter, "shorter hold", 0);
    ts_between(ts_pttl(all.at[0], "rl:longer"), 15001, 110000);
    ts_between(ts_pttl(all.at[0], "rl:shorter"), 15001, 110000);
}

static void one_refusal_can_rule_out_a_larger_quorum(void **state)
{
    (void)state;
    start_servers(3);
    shell("echo 'quorum = 3' >config");
    struct tool holder = start("run", FILES, "--config", "./config", "--trust", "all", "-t", "6s", "job", UNTIL_DONE);
    await_text(&holder, "ready");
    int watch = watch_reads();
    switch_servers(SERVER, 1);
    assert_true(is_read_within(watch, SOON));
    expect_end(&holder, "holder", LOST);
}

/* One server restarts after the old pair has expired, and later another goes down. */
static void an_expired_pair_is_replaced_in_an_outage(void **state)
{
    (void)state;
    start_servers(3);
    shell("cat client2.crt >>trusted.pem");
    for (int i = 0; i < all.count; i++)
        ts_ok(all.at[i], "CONFIG SET tls-ca-cert-file %s/./trusted.pem", dir);
    struct tool holder = start_holder("15s");
    ts_await_key(&all, "rl:job", true);
    renew_files(CLIENT);
    ts_server_kill(all.at[2]);
    ts_server_step(all.at[2], 3 * INT64_C(86400000));
    ts_server_restart(all.at[2]);
    int watch = watch_reads();
    ts_server_kill(all.at[0]);
    assert_true(is_read_within(watch, SOON));
    shell(": >done");
    expect_end(&holder, "holder", 0);
}

/* ---- Limits ---------------------------------------------------------------------------------- */

/* The old files would work again once the dead server is back. */
static void check_outage_rereads_nothing(void)
{
    struct tool holder = start_holder("4s");
    int watch = watch_reads();

    switch_servers(SERVER, 1);
    ts_server_kill(all.at[0]);
    expect_end(&holder, "holder", LOST);
    assert_false(is_read_within(watch, 0));
}

static void a_refusing_minority_is_not_followed(void **state)
{
    (void)state;
    start_servers(3);
    check_outage_rereads_nothing();
}

static void one_refusing_sentinel_is_not_followed(void **state)
{
    (void)state;
    deploy(ts_sentinel_start);
    check_outage_rereads_nothing();
}

static void a_pair_that_stays_refused_ends_the_tool(void **state)
{
    (void)state;
    start_servers(1);
    switch_servers(CLIENT, 1);
    ts_equal(run_tool("run", FILES, "job", "--", "true"), EX_NOPERM);
    ts_equal(run_tool("elect", FILES, "job", "--", "true"), EX_NOPERM);
    ts_equal(run_tool("wait", FILES, "job"), EX_NOPERM);
}

static void a_hanging_file_does_not_hold_up_the_keeper(void **state)
{
    (void)state;
    start_servers(1);
    struct tool holder =
        start("run", FILES, "-t", "4s", "job", "--", "sh", "-c", "trap 'echo terminated; exit' TERM; echo ready; sleep 600 & wait");
    await_text(&holder, "ready");
    shell("rm ca.pem; mkfifo ca.pem");
    switch_servers(SERVER, 1);
    await_text(&holder, "terminated"); /* Only the keeper sends SIGTERM. */
    expect_end(&holder, "holder", LOST);
}

static void expect_piped_key_to_be_named(const char *arguments, int status)
{
    static const char script[] = "cat client.pem | \"$0\" $1 --ca-file ca.pem --cert-file client.pem --key-file /dev/stdin $2";
    char command[16];
    size_t length = strcspn(arguments, " ");

    snprintf(command, sizeof command, "%.*s", (int)length, arguments);
    output_of((const char *[]){"sh", "-c", script, TOOL, command, arguments + length, NULL});
    ts_check(output_end == status && strstr(output, "reads any TLS files again") && !strstr(output, "agreed") &&
                 !strstr(output, "allocate") && !strstr(output, "out of memory"),
             "%s: status %d: %s", arguments, output_end, output);
}

static void a_second_client_cannot_read_a_piped_key(void **state)
{
    (void)state;
    start_servers(1);
    expect_piped_key_to_be_named("doctor --samples 1 --pin", 64);
    expect_piped_key_to_be_named("bench --duration 1s", 71);
    expect_piped_key_to_be_named("bench --drill --duration 1s", 71);
}

static void a_hold_needs_no_second_client(void **state)
{
    static const char script[] =
        "cat client.pem | \"$0\" run --ca-file ca.pem --cert-file client.pem --key-file /dev/stdin --every 5m job true";

    (void)state;
    start_servers(1);
    assert_string_equal(output_of((const char *[]){"sh", "-c", script, TOOL, NULL}), "");
    ts_between(ts_pttl(all.at[0], "rl:job"), 60000, 150000);
}

/* One case at a time: under ASan, one can need half a core, which is more than this program gets beside others. */
TOOL_MAIN(1, "certificates", ts_test(new_ca_on_three_servers), ts_test(new_pair_on_three_servers), ts_test(new_ca_behind_sentinel),
          ts_test(new_pair_behind_sentinel), ts_test(new_ca_in_a_cluster), ts_test(new_pair_in_a_cluster),
          ts_test(one_refusal_can_rule_out_a_larger_quorum), ts_test(a_refusing_minority_is_not_followed),
          ts_test(one_refusing_sentinel_is_not_followed), ts_test(a_hanging_file_does_not_hold_up_the_keeper),
          ts_test(the_hold_after_a_job_follows), ts_test(only_sentinels_need_the_new_pair),
          ts_test(a_pair_that_stays_refused_ends_the_tool), ts_test(an_expired_pair_is_replaced_in_an_outage),
          ts_test(a_second_client_cannot_read_a_piped_key), ts_test(a_hold_needs_no_second_client))
