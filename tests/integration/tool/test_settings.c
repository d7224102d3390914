/* SPDX-License-Identifier: MIT */
/* test_settings.c - the tool with settings other than the defaults: every command with one config file, and the designated server
 * of fencing tokens (S8.3, S8.8). Each case has three servers of its own. */
#include "maintenance.h"

#define COUNT(array) (sizeof(array) / sizeof *(array))
#define RECORD "rl:redlatch-designated:fence"
#define OUTAGE "no lock can be granted"

/* Runs a command with the case's config file, and checks its exit status. */
#define expect_status(status, command, ...)                                                                                        \
    do {                                                                                                                           \
        output_with(command, "--config", config, __VA_ARGS__);                                                                     \
        check_outcome(output_end == (status));                                                                                     \
    } while (0)

static ts_servers servers;
static char config[PATH_MAX], urls[3][64];

static void start_three(int database, const char *settings)
{
    ts_servers_start(&servers, 3, (const char *[]){"--save", "3600", "1", "--repl-diskless-sync-delay", "0", NULL});
    for (int i = 0; i < 3; i++)
        snprintf(urls[i], sizeof urls[i], "%s/%d", ts_server_url(servers.at[i]), database);
    snprintf(config, sizeof config, "%s/app.conf", ts_server_dir(servers.at[0]));
    FILE *file = fopen(config, "we");
    ts_check(file, "cannot write %s", config);
    fprintf(file, "urls = %s,%s,%s\nnode_timeout = 5s\n%s", urls[0], urls[1], urls[2], settings);
    ts_equal(fclose(file), 0);
    unsetenv("REDLATCH_URLS"); // NOLINT(concurrency-mt-unsafe): the test has one thread
}

static void check_counter_is_only_on(int index, const char *name)
{
    for (int i = 0; i < 3; i++) {
        const char *keys = ts_ok(servers.at[i], "KEYS {%s}*:fence", name);
        ts_check((*keys != '\0') == (i == index), "server %d has these counters of %s: \"%s\"", i, name, keys);
    }
}

/* ---- Every command --------------------------------------------------------------------------- */

static char token_file[PATH_MAX], state_file[PATH_MAX];
static ts_server *replica; /* of the first server */

static void try_trust(void)
{
    expect_status(BUSY, "lock", "-n", "-t", "1m", "early"); /* The prefix is new, and so has a grace period. */
    expect_status(0, "trust", "--vouch", "--yes");
}

static void try_doctor(void)
{
    output_with("doctor", "--config", config, "--samples=1", "--pin");
    check_outcome(output_end == 0 || output_end == 1);
    check_output("servers=3 quorum=3 fence=node");
}

static void try_run(void)
{
    expect_status(0, "run", "-t", "5m", "job", TOOL, "run", "-t", "5m", "nested", "true");
    check_counter_is_only_on(2, "app:job");
    check_counter_is_only_on(2, "app:nested");
}

static void try_elect(void)
{
    expect_status(0, "elect", "-t", "5m", "leader", TOOL, "elect", "--show", "leader");
    check_counter_is_only_on(2, "app:leader");
}

static void try_lock(void)
{
    expect_status(0, "lock", "-t", "10m", "--fence=node", "--token-file", token_file, "held");
    check_counter_is_only_on(2, "app:held");
}

static void try_extend(void)
{
    expect_status(0, "extend", "-t", "50m", "--token-file", token_file, "held");
    ts_between(ts_pttl(servers.at[0], "app:held"), 1200000, 3600000);
}

static void try_status(void)
{
    expect_status(0, "status", "held");
    expect_status(0, "status", "--all", "hel*");
}

static void try_wait(void)
{
    expect_status(BUSY, "wait", "-w", "0", "held");
    expect_status(0, "wait", "job");
}

static void try_unlock(void)
{
    expect_status(0, "unlock", "--token-file", token_file, "held");
    ts_await_key(&servers, "app:held", false);
}

static void try_break(void)
{
    char id[17];

    expect_status(0, "lock", "-t", "10m", "stuck");
    expect_status(0, "status", "stuck");
    check_output(" id ");
    snprintf(id, sizeof id, "%.16s", strstr(output, " id ") + strlen(" id "));
    expect_status(0, "break", "--yes", "--id", id, "stuck");
    expect_status(1, "status", "stuck");
}

/* A client has counted its first lock by the time that it takes a second name. */
static bool has_two_bench_counters(void *designated)
{
    return ts_reply(designated, "KEYS *bench-*:fence")->elements == 2;
}

static void run_bench(const char *flag, int index)
{
    struct tool tool =
        start("bench", "--config", config, "--json", "--duration=10m", "--clients=1", "--names=2", "--hold=5ms", flag);

    await_step(&tool, has_two_bench_counters, servers.at[index]);
    kill(tool.child.pid, SIGINT);
    await_end(&tool);
    check_outcome(output_end == 0);
    check_output("\"stale_tokens\":0");
    check_counter_is_only_on(index, "*bench-*");
}

static void try_bench(void)
{
    run_bench("--fence=node", 2);
}

static void try_pre_stop(void)
{
    run_pre_stop(servers.at[1], state_file,
                 (const char *[]){TOOL, "pre-stop", "--config", config, "--urls", urls[1], "--state", state_file, NULL});
    check_outcome(output_end == 0);
}

static void try_post_start(void)
{
    ts_server_restart(servers.at[1]);
    expect_status(0, "post-start", "--urls", urls[1], "--state", state_file);
    expect_status(0, "lock", "-w", "30s", "-t", "1m", "restarted"); /* A grace period would last an hour. */
}

/* WAIT alone can count a replica that has not yet loaded its data. */
static bool has_replica(void *primary)
{
    if (strcmp(ts_info(replica, "master_link_status"), "up") != 0)
        return false;
    ts_ok(primary, "INCR writes");
    return ts_command_int(primary, "WAIT 1 100") == 1;
}

static void try_handover(void)
{
    ts_server *primary = servers.at[0];
    char group[64];

    snprintf(group, sizeof group, "127.0.0.1:%d,127.0.0.1:%d", ts_server_port(primary), ts_server_port(replica));
    expect_status(0, "handover", "--urls", urls[0], "--group", group, "redis-cli", "-u", urls[0], "failover");
    check_output("was skipped");
}

/* Each step builds on those before it. */
static const struct step {
    const char *command;
    void (*run)(void);
    bool pauses_writes; /* Redis 6.0 cannot. */
} steps[] = {
    {"trust", try_trust, false},          {"doctor", try_doctor, false},    {"run", try_run, false},
    {"elect", try_elect, false},          {"lock", try_lock, false},        {"extend", try_extend, false},
    {"status", try_status, false},        {"wait", try_wait, false},        {"unlock", try_unlock, false},
    {"break", try_break, false},          {"bench", try_bench, false},      {"pre-stop", try_pre_stop, true},
    {"post-start", try_post_start, true}, {"handover", try_handover, true},
};

static void check_that_each_command_has_a_step(void)
{
    size_t listed = 0;
    char command[32];

    for (const char *line = strstr(output_with("help"), "\n  "); line; line = strstr(line + 1, "\n  "), listed++) {
        size_t i = 0;

        ts_equal(sscanf(line, "%31s", command), 1);
        while (i < COUNT(steps) && strcmp(steps[i].command, command) != 0)
            i++;
        ts_check(i < COUNT(steps), "the command %s needs a step in this test", command);
    }
    ts_equal(listed, COUNT(steps));
}

static void every_command_takes_the_shared_settings(void **state)
{
    (void)state;
    ts_time_limit(180);
    check_that_each_command_has_a_step();
    start_three(5, "prefix = app:\nquorum = 3\ntrust = strict\nmax_ttl = 1h\nfence = node\nfence_node = 2\n"
                   "fence_retention = 3h\nlock_delay = 2s\ndrift_ppm = 20000\nqueue = off\n");
    snprintf(token_file, sizeof token_file, "%s/token", ts_server_dir(servers.at[0]));
    snprintf(state_file, sizeof state_file, "%s/state", ts_server_dir(servers.at[0]));
    for (int i = 0; i < 3; i++)
        ts_ok(servers.at[i], "SELECT 5");
    replica = ts_server_start(NULL);
    ts_ok(replica, "REPLICAOF 127.0.0.1 %d", ts_server_port(servers.at[0]));
    ts_check(ts_eventually(SOON, has_replica, servers.at[0]), "no replication");
    for (const struct step *step = steps; step < steps + COUNT(steps); step++) {
        if (step->pauses_writes && !can_pause_writes(server))
            print_message("skipped: %s needs Redis 6.2\n", step->command);
        else
            step->run();
    }
}

/* ---- The designated server ------------------------------------------------------------------- */

static void the_flag_selects_the_server(void **state)
{
    (void)state;
    start_three(0, "fence = quorum\nfence_node = 2\nmax_ttl = 5m\n");
    for (int i = 0; i < 3; i++)
        ts_vouch(servers.at[i], "other:");
    expect_status(0, "run", "--fence-node=1", "-t", "5m", "job", TOOL, "run", "-t", "5m", "nested", "true");
    check_counter_is_only_on(1, "rl:job");
    check_counter_is_only_on(1, "rl:nested");
    expect_status(0, "elect", "--fence-node=1", "-t", "5m", "leader", "true");
    check_counter_is_only_on(1, "rl:leader");
    expect_status(0, "lock", "--fence-node=1", "-t", "5m", "held");
    check_counter_is_only_on(1, "rl:held");
    expect_status(0, "lock", "--fence-node=0", "--fence=node", "--prefix=other:", "-t", "5m", "held");
    check_counter_is_only_on(0, "other:held");
}

static void a_wrong_flag_is_explained(void **state)
{
    (void)state;
    start_three(0, "");
    expect_status(78, "run", "--fence-node=3", "job", "true");
    check_output("--fence-node 3: beyond the list of URLs");
    expect_status(64, "run", "--fence-node=-1", "job", "true");
    check_output("must be a whole number");
    expect_status(64, "run", "--fence-node=1", "--fence=none", "job", "true");
    check_output("cannot be combined");
    expect_status(64, "bench", "--fence-node=1", "--drill");
    check_output("or --fence-node");
}

static void a_fence_node_without_a_source_is_pointed_out(void **state)
{
    (void)state;
    start_three(0, "fence_node = 2\n");
    expect_status(0, "run", "job", "true");
    check_output("fence_node has no effect");
    output_with("doctor", "--config", config, "--samples=1");
    check_output("fence_node has no effect");
    says("", "run", "--config", config, "--fence=node", "other", "true");
    expect_status(1, "elect", "--show", "office");
    ts_check(!strstr(output, "fence_node"), "%s", output);

    start_three(0, "fence_node = 2\nfence = quorum\n");
    says("", "run", "--config", config, "job", "true");
    start_three(0, "fence_node = 0\n");
    says("", "run", "--config", config, "job", "true");
}

static void bench_leaves_the_record_alone(void **state)
{
    (void)state;
    start_three(0, "");
    run_bench("--fence-node=1", 1);
    ts_equal(ts_servers_holding(&servers, RECORD), 0);

    start_three(0, "fence = node\nfence_node = 1\n");
    expect_status(75, "bench", "--drill", "--duration=3s"); /* No failover has come. */
    ts_equal(ts_servers_holding(&servers, RECORD), 0);

    start_three(0, "max_ttl = 5m\n");
    expect_status(0, "lock", "--fence-node=0", "-t", "5m", "held");
    ts_check(ts_exists(servers.at[0], RECORD), "the application has left no record");
    run_bench("--fence-node=1", 1); /* If it read the record, it would count on all servers. */
}

static void check_doctor(const char *flag, int status)
{
    expect_status(status, "doctor", "--samples=1", flag);
    ts_check((strstr(output, OUTAGE) != NULL) == (status == 69), "%s: %s", flag, output);
}

static void doctor_reports_the_outage(void **state)
{
    (void)state;
    start_three(0, "max_ttl = 5m\n");
    expect_status(0, "lock", "--fence-node=1", "-t", "5m", "held");
    check_doctor("--fence-node=2", 2); /* Locks are still granted to a client that has chosen another server. */
    ts_ok(servers.at[1], "CONFIG SET min-replicas-to-write 1");
    check_doctor("--fence-node=1", 69);
    ts_server_pause(servers.at[1]);
    check_doctor("--fence-node=1", 69);
    ts_server_kill(servers.at[1]);
    check_doctor("--fence-node=1", 69);

    start_three(0, "");
    ts_server_kill(servers.at[0]);
    check_doctor("--fence-node=1", 1);
    check_doctor("--json", 1); /* With tokens from the quorum, the first server is like any other. */
}

static void start_outage(void)
{
    start_three(0, "fence = node\nfence_node = 2\ntrust = all\n");
    ts_server_kill(servers.at[2]);
}

static void elect_reports_the_outage(void **state)
{
    (void)state;
    start_outage();
    struct tool tool = start("elect", "--config", config, "-t", "80s", "leader", "echo", "leading");
    await_text(&tool, OUTAGE);
    ts_check(strstr(tool.text, "Connection refused") && !strstr(tool.text, "leading"), "%s", tool.text);
    ts_server_restart(servers.at[2]);
    await_text(&tool, "leading");
    ts_equal(end_of(&tool), 0);
}

/* Only a check of the servers reads their configuration. */
static int64_t config_calls(void)
{
    return ts_calls(servers.at[0], "config|get");
}

/* Each of the candidate's polls meets the key of another attempt. With the handicap, its check is due later than the next poll. */
static void rivals_neither_hide_nor_repeat_the_outage(void **state)
{
    char token[33];

    (void)state;
    ts_time_limit(120);
    start_outage();
    output_with("doctor", "--config", config, "--samples=1");
    int64_t per_check = config_calls(), end = ts_mono_ms() + 2L * SOON * ts_slowness();
    ts_check(per_check > 0, "checks cannot be counted");
    struct tool tool = start("elect", "--config", config, "-t", "80s", "--handicap=1s", "leader", "true");
    for (int attempt = 1; config_calls() <= 3 * per_check; attempt++) { /* until the candidate begins its third check */
        ts_check(!ts_is_past(end), "the candidate does not check the servers");
        snprintf(token, sizeof token, "%016d%016d", attempt, attempt);
        for (int i = 0; i < 2; i++)
            ts_set_px(servers.at[i], "rl:leader", token, 80000);
        ts_sleep_ms(200);
    }
    kill(tool.child.pid, SIGTERM);
    await_end(&tool);
    check_output(OUTAGE);
    const char *rest = strstr(output, OUTAGE) + 1;
    ts_check(!strstr(rest, OUTAGE) && !strstr(rest, "retrying"), "%s", output);
}

TOOL_MAIN(3, "settings", ts_test(every_command_takes_the_shared_settings), ts_test(rivals_neither_hide_nor_repeat_the_outage),
          ts_test(doctor_reports_the_outage), ts_test(elect_reports_the_outage), ts_test(the_flag_selects_the_server),
          ts_test(a_wrong_flag_is_explained), ts_test(bench_leaves_the_record_alone),
          ts_test(a_fence_node_without_a_source_is_pointed_out))
