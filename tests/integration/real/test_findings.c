/* SPDX-License-Identifier: MIT */
/* test_findings.c - what rl_client_check finds in the settings of real servers, and that it works wherever a service refuses to tell. */
#include "real.h"

/* The codes, the worst first; but not that the server is young, which depends on how busy this machine is.
 * The native release depends on its version. */
static void found(const rl_report *report, char *ret, size_t room)
{
    rl_finding f = {.size = sizeof f};
    *ret = '\0';
    for (size_t i = 0; rl_report_finding(report, i, &f) == RL_OK; i++)
        if (f.code != RL_FINDING_YOUNG && f.code != RL_FINDING_ROUND_TRIP && f.code != RL_FINDING_NATIVE_RELEASE_DENIED)
            snprintf(ret + strlen(ret), room - strlen(ret), "%s%d/%d", *ret ? " " : "", f.code, f.severity);
}

#define expect(url, status, findings) expect_at(__LINE__, (url), (status), (findings))
static void expect_at(int line, const char *url, int status, const char *findings)
{
    rl_client *client = patient(url);
    rl_report *report = new_report();
    char text[128];
    int rc = rl_client_check(client, report);

    found(report, text, sizeof text);
    if (rc != status || strcmp(text, findings) != 0)
        ts_fail_at(__FILE__, line, "%s, findings \"%s\"; expected %s, \"%s\"", rl_strstatus(rc), text, rl_strstatus(status),
                   findings);
    if (status == RL_OK) { /* a finding makes no lock fail */
        rl_lock *lock = taken(client, "findings", LONG);
        ts_equal(rl_extend(lock, LONG, report), RL_OK);
        ts_equal(rl_report_finding_count(report), 0);
        ts_equal(rl_release(lock), RL_OK);
    }
    rl_report_free(report);
    rl_client_free(client);
}

/* ---- The nine set-ups ------------------------------------------------------------------------------------------------------------------ */

static void a_server_as_it_comes(void **state)
{
    (void)state;
    expect(ts_server_url(P1), RL_OK, "4/2"); /* its data is not saved */
}

static void strict_needs_no_persistence(void **state)
{
    rl_options options = options_with(SOON, 300);
    rl_report *report = new_report();
    char text[128];
    (void)state;
    options.trust = RL_TRUST_STRICT;
    rl_client *client = client_with(ts_server_url(P1), &options);
    ts_equal(rl_client_check(client, report), RL_OK);
    found(report, text, sizeof text);
    assert_string_equal(text, "");
    rl_report_free(report);
    rl_client_free(client);
}

static void a_server_as_the_documents_say(void **state)
{
    static const char *const args[] = {"--appendonly", "yes", "--appendfsync", "always", NULL};
    (void)state;
    expect(ts_server_url(ts_server_start(args)), RL_OK, "");
}

static void a_cache(void **state)
{
    static const char *const args[] = {
        "--maxmemory", "8mb", "--maxmemory-policy", "volatile-ttl", "--timeout", "30", "--tcp-keepalive", "0", NULL};
    ts_server *server = ts_server_start(args);
    char value[10001];
    (void)state;
    memset(value, 'x', sizeof value - 1);
    value[sizeof value - 1] = '\0';
    for (int i = 0; i < 1200; i++)
        ts_command(server, "SET k%d %s EX 100", i, value);
    /* Nearly full, but with megabytes to spare: it would evict the test's own locks first. */
    ts_command(server, "CONFIG SET maxmemory 0");
    ts_command(server, "SETRANGE ballast 60000000 x");
    ts_command(server, "CONFIG SET maxmemory %lld", (long long)ts_info_int(server, "used_memory") / 95 * 100);
    int64_t evicted = ts_info_int(server, "evicted_keys");
    expect(ts_server_url(server), RL_OK, "1/3 2/3 3/2 4/2 14/2 15/2");
    ts_equal(ts_info_int(server, "evicted_keys"), evicted);
}

#define RIGHTS "~rl:* +set +get +del +pttl +pexpire +eval +evalsha +script|load +client|setname +client|info +client|kill +info"

/* A user of P1; the rule is one line, as in the documents. */
static const char *user(const char *rule)
{
    static char url[128];
    char line[512];
    snprintf(line, sizeof line, "ACL SETUSER locks reset on >pw %s", rule);
    const char *made = ts_command(P1, line);
    ts_check(strcmp(made, "OK") == 0, "%s: %s", line, made);
    snprintf(url, sizeof url, "redis://locks:pw@127.0.0.1:%d", ts_server_port(P1));
    return url;
}

static void a_user_with_the_least_rights(void **state)
{
    (void)state;
    expect(user(RIGHTS), RL_OK, "4/2 21/1 22/1");
    expect(user(RIGHTS " -info"), RL_OK, "20/1 21/1 22/1");
}

static void a_user_who_may_look(void **state)
{
    (void)state;
    expect(user(RIGHTS " +config|get +time"), RL_OK, "4/2");
}

static void commands_renamed_away(void **state)
{
    static const char *const config[] = {"--rename-command", "CONFIG", "", NULL};
    static const char *const evalsha[] = {"--rename-command", "EVALSHA", "xEVALSHA", NULL};
    (void)state;
    expect(ts_server_url(ts_server_start(config)), RL_OK, "4/2 21/1");
    ts_server *server = ts_server_start(evalsha);
    rl_client *client = patient(ts_server_url(server));
    rl_report *report = new_report();
    char text[128];
    ts_equal(rl_client_check(client, report), RL_E_NO_QUORUM);
    found(report, text, sizeof text);
    ts_check(strcmp(text, "13/3 4/2") == 0, "findings \"%s\"", text);
    check_said(report, 0, RL_NODE_ERROR, "EVALSHA"); /* which one it is */
    rl_report_free(report);
    rl_client_free(client);
}

static bool is_linked(void *replica)
{
    const char *status = ts_info(replica, "master_link_status");
    return status && strcmp(status, "up") == 0;
}

static void a_master_and_its_replica(void **state)
{
    static const char *const args[] = {"--repl-diskless-sync-delay", "0", NULL};
    ts_server *master = ts_server_start(args), *replica = ts_server_start(NULL);
    (void)state;
    ts_command(replica, "REPLICAOF 127.0.0.1 %d", ts_server_port(master));
    ts_check(ts_eventually(4 * SOON, is_linked, replica), "the replica does not find its master");
    expect(ts_server_url(replica), RL_E_NO_QUORUM, "6/3 4/2");
    expect(ts_server_url(master), RL_OK, "4/2 8/2");
}

static void a_node_of_a_cluster(void **state)
{
    static const char *const args[] = {"--cluster-enabled", "yes", NULL};
    (void)state;
    expect(ts_server_url(ts_server_start(args)), RL_E_NO_QUORUM, "9/3 4/2");
}

/* ---- Several ----------------------------------------------------------------------------------------------------------------------------- */

/* The worst come first, of whatever server; one that is down has none. */
static void findings_of_three(void **state)
{
    rl_client *client = patient(p.urls);
    rl_report *report = new_report();
    rl_finding f = {.size = sizeof f};
    (void)state;
    ts_command(P3, "CONFIG SET maxmemory-policy allkeys-lru");
    ts_command(P3, "CONFIG SET maxmemory 1gb");
    ts_server_kill(P1);
    ts_equal(rl_client_check(client, report), RL_OK);
    ts_equal(rl_report_finding(report, 0, &f), RL_OK);
    ts_equal(f.code, RL_FINDING_EVICTION);
    ts_check(strcmp(f.node, ts_server_url(P3)) == 0, "it is of %s", f.node);
    ts_check(strstr(f.advice, "noeviction, also on replicas and in config files"), "%s", f.advice);
    for (size_t i = 1; rl_report_finding(report, i, &f) == RL_OK; i++)
        ts_check(strcmp(f.node, ts_server_url(P1)) != 0, "a finding about a server that is down: %s", f.text);
    ts_command(P3, "CONFIG SET maxmemory 0");
    ts_command(P3, "CONFIG SET maxmemory-policy noeviction");
    rl_report_free(report);
    rl_client_free(client);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        REAL_TEST(a_server_as_it_comes),          REAL_TEST(strict_needs_no_persistence),
        REAL_TEST(a_server_as_the_documents_say), REAL_TEST(a_cache),
        REAL_TEST(a_user_with_the_least_rights),  REAL_TEST(a_user_who_may_look),
        REAL_TEST(commands_renamed_away),         REAL_TEST(a_master_and_its_replica),
        REAL_TEST(a_node_of_a_cluster),           REAL_TEST(findings_of_three),
    };
    return REAL_RUN("findings", tests);
}
