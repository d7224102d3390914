/* SPDX-License-Identifier: MIT */
/* handover.h - what the tests of `handover` share: a Sentinel service or a cluster, and the users of the manual. */
#ifndef RLT_HANDOVER_H
#define RLT_HANDOVER_H

#include "deployment.h"
#include "handover_url.h"
#include "maintenance.h"

static ts_deployment *d;
static ts_server *primary, *replica, *third; /* These are the servers of the shard that has SLOT. */

static inline bool is_valkey_9(void)
{
    return ts_server_is_valkey(server) && strtol(ts_info(server, "valkey_version"), NULL, 10) >= 9;
}

static inline bool is_connected_to_its_peers(void *sentinel)
{
    const redisReply *peers = ts_reply(sentinel, "SENTINEL SENTINELS " TS_SERVICE);

    for (size_t i = 0; i < peers->elements; i++)
        for (size_t j = 0; j + 1 < peers->element[i]->elements; j += 2)
            if (strcmp(peers->element[i]->element[j]->str, "flags") == 0 &&
                strcmp(peers->element[i]->element[j + 1]->str, "sentinel") != 0)
                return false;
    return true;
}

/* With RL_TEST_DISCOVERY, URLs have ?sentinels=N. Their hosts are one name if it is "name", and all Sentinels if it is "list". */
static inline const char *discovery_form(void)
{
    return getenv("RL_TEST_DISCOVERY"); // NOLINT(concurrency-mt-unsafe): no other thread changes the environment
}

static inline void deploy(bool cluster, ts_deployment_options options)
{
    ts_time_limit(120);
    d = cluster ? ts_cluster_start(&options) : ts_sentinel_start(&options);
    primary = ts_primary_at(d, SLOT);
    replica = ts_replica_of(d, primary, 0);
    third = ts_replica_of(d, primary, 1);
    if (!cluster && discovery_form())
        discover_sentinels(d, strcmp(discovery_form(), "name") == 0);
    use_servers(d->url);
    ts_await_replicas(d, primary);
    /* For a coordinated failover, a Sentinel asks for votes only once. It reaches a peer that started after it a second later. */
    for (int i = 0; !cluster && is_valkey_9() && i < d->options.sentinels; i++)
        ts_check(ts_eventually(SOON, is_connected_to_its_peers, ts_sentinel_at(d, i)), "Sentinel %d has not reached its peers", i);
}

#define sentinel(...) deploy(false, (ts_deployment_options){__VA_ARGS__})
#define cluster(...) deploy(true, (ts_deployment_options){__VA_ARGS__})

static inline void cut_off(const ts_server *one, const ts_server *other)
{
    ts_cut(d, ts_host(d, one), ts_host(d, other));
}

static inline bool is_primary(void *member)
{
    return strcmp(ts_info(member, "role"), "master") == 0;
}

static inline const char *address_of(const ts_server *member)
{
    static char text[32];

    snprintf(text, sizeof text, "127.0.0.1:%d", ts_member_of(d, member)->port);
    return text;
}

/* Returns the first line of a page of the manual that has the text, from there on. */
static inline const char *documented(const char *page, const char *text)
{
    static char line[1024];
    FILE *file = fopen(page, "re");

    ts_check(file, "there is no %s", page);
    do
        ts_check(fgets(line, sizeof line, file), "%s has no %s", page, text);
    while (!strstr(line, text));
    fclose(file);
    *strchrnul(line, '\n') = '\0';
    return strstr(line, text);
}

static inline void create_user(ts_server *member, const char *name, const char *start_of_line)
{
    char command[1024];

    snprintf(command, sizeof command, "ACL SETUSER %s%s", name,
             strchr(documented(ACL_PAGE, start_of_line) + strlen("ACL SETUSER "), ' '));
    const char *reply = ts_command(member, command); // NOLINT(clang-diagnostic-format-security): the line has no percent sign
    ts_check(strcmp(reply, "OK") == 0, "%s: %s", command, reply);
}

/* Creates the documented maintenance users, and returns their URL. */
static inline const char *maintenance_url(void)
{
    static char url[1024];
    const char *hosts = strchr(d->url, '@') ? strchr(d->url, '@') + 1 : strstr(d->url, "//") + 2;

    for (int i = 0; i < d->count; i++) {
        create_user(d->members[i].server, "maintenance", d->members[i].sentinel ? "ACL SETUSER poll on" : "ACL SETUSER locks on");
        create_user(d->members[i].server, "maintenance",
                    d->members[i].sentinel ? "ACL SETUSER maintenance +sentinel" : "ACL SETUSER maintenance +multi");
    }
    snprintf(url, sizeof url, "redis+%s://maintenance:CHANGE-THIS@%.*s%s", d->cluster ? "cluster" : "sentinel",
             (int)strcspn(hosts, "?"), hosts, d->cluster ? "" : "?sentinel_username=maintenance&sentinel_password=CHANGE-THAT");
    if (strstr(d->url, "sentinels="))
        snprintf(url + strlen(url), sizeof url - strlen(url), "&sentinels=%d", d->options.sentinels);
    return url;
}

static inline bool has_subcommand_acls(void)
{
    return strtol(ts_info(server, "redis_version"), NULL, 10) >= 7;
}

static inline void need_a_pause(void)
{
    if (is_valkey_9() || !has_subcommand_acls())
        skip();
}

static inline void expect_output(int status, const char *text)
{
    if (output_end != status || !strstr(output, text))
        print_error("expected status %d and \"%s\"\n", status, text);
    check_outcome(output_end == status && strstr(output, text));
}

/* Takes one lock after another for an hour until the tool has ended, and one more, which a grace period would refuse. Then none of
 * them may be free. Returns the longest time without a grant, or -1 if the tool has failed. Each attempt costs a process. */
static inline int64_t lock_throughout(struct tool *tool, int64_t interval_ms)
{
    int64_t last = ts_mono_ms(), longest = 0;
    static int attempts;
    int count = 0, granted[4096];
    char name[32];

    for (siginfo_t ended = {0}; !ended.si_pid && count < 4096; ts_sleep_ms(interval_ms)) {
        ts_equal(waitid(P_PID, (id_t)tool->child.pid, &ended, WEXITED | WNOHANG | WNOWAIT), 0);
        if (ended.si_pid && ended.si_status)
            return -1;
        snprintf(name, sizeof name, "{b}%d", ++attempts);
        if (ended.si_pid)
            (void)hold(name);
        else if (run_with((const char *[]){client_tool(), "lock", "-n", "--ttl", "1h", name, NULL}) != 0)
            continue;
        granted[count++] = attempts;
        longest = ts_mono_ms() - last > longest ? ts_mono_ms() - last : longest;
        last = ts_mono_ms();
    }
    for (int i = 0; i < count; i++) {
        snprintf(name, sizeof name, "{b}%d", granted[i]);
        expect_refusal(name);
    }
    return longest;
}

static inline int64_t calls_of(ts_server *member, const char *command)
{
    char field[64];

    snprintf(field, sizeof field, "cmdstat_%s:calls=", command);
    const char *found = strstr(ts_command(member, "INFO commandstats"), field);
    return found ? strtoll(found + strlen(field), NULL, 10) : 0;
}

/* A delay between the readings of two clocks counts as an offset (M2), for which the tool refuses without any change. */
#define own_handover(...) own_handover_with((const char *[]){TOOL, "handover", "--node-timeout", "5s", __VA_ARGS__, NULL})
static inline void own_handover_with(const char **arguments)
{
    for (int tries = 0; tries < 5; tries++) {
        int64_t pressure = ts_pressure_ms();

        if (!strstr(output_of(arguments), "ms ahead") || output_end != 69 || d->options.skew_ms ||
            ts_pressure_ms() - pressure < HELD_UP_MS)
            return;
    }
}

static inline bool was_paused(void *member)
{
    return calls_of(member, "client|pause") >= 2; /* The first call is a probe. */
}

static inline int skip_old_servers(void **state)
{
    start_server(state);
    if (!can_pause_writes(server))
        ts_skip_program("the server cannot pause only writes");
    return 0;
}

/* RL_TEST_DISCOVERY makes no difference to a case without Sentinels, so run_cases leaves it out. */
#define without_sentinels(function) (discovery_form() ? (struct CMUnitTest){0} : (struct CMUnitTest)ts_test(function))

static inline int run_cases(const char *name, struct CMUnitTest *tests, size_t count)
{
    size_t selected = 0;

    for (size_t i = 0; i < count; i++)
        if (tests[i].name)
            tests[selected++] = tests[i];
    /* Idle servers also need a processor. With too many of them, a failover outlasts the tool's own limits. */
    return ts_run_spread(ts_slowness() >= 4 ? 4 : 8, name, tests, selected, skip_old_servers, stop_server);
}

#endif
