/* SPDX-License-Identifier: MIT */
/* test_input.c - the tool as operators meet it: arguments and files as they are typed, messages that name the cause, and output
 * that is safe for a terminal. */
#include "tool.h"

#include <stdarg.h>

#define DIGITS "0123456789abcdef0123456789abcdef"

/* Runs the tool, and checks its exit status and a part of its output. */
#define expect(status, text, ...)                                                                                                  \
    do {                                                                                                                           \
        output_of((const char *[]){TOOL, __VA_ARGS__, NULL});                                                                      \
        ts_check(output_end == (status) && strstr(output, text), "status %d: %s", output_end, output);                             \
    } while (0)

/* Replaces the file in one step, as secret stores do. */
__attribute__((format(printf, 2, 3))) static void write_file(const char *name, const char *format, ...)
{
    FILE *file = fopen("new", "we");
    va_list values;

    ts_check(file, "cannot write %s", name);
    va_start(values, format);
    vfprintf(file, format, values);
    va_end(values);
    ts_check(fclose(file) == 0 && rename("new", name) == 0, "cannot write %s", name);
}

static int count_in_output(const char *text)
{
    int count = 0;

    for (const char *at = output; (at = strstr(at, text)); at++)
        count++;
    return count;
}

/* ---- Arguments and files ---- */

static void operands_are_not_misread(void **state)
{
    (void)state;
    ts_equal(run_tool("lock", "job", "-t", "1h30m", "--max-ttl", "2h"), 0);
    ts_between(ts_pttl(server, "rl:job"), 5000000, 5400000);
    says("", "status", "job", "-q");
    ts_equal(output_end, 0);
    expect(1, "-q   free", "status", "job", "--", "-q");
    expect(64, "missing NAME", "run", "--", "nice", "true");
    ts_equal(run_tool("run", "--", "-odd", "true"), 0);
    ts_equal(run_tool("run", "--", "plain", "--", "true"), 0);
    says("hi\n", "run", "-c", "--", "plain", "echo hi"); /* -c takes one argument, so the other is the name */
    expect(64, "NAME", "run", "-c", "--", "echo hi");
    expect(64, "commas", "status", "--urls", ts_server_url(server), "redis://other", "job");
    expect(64, "twice", "status", "--urls", ts_server_url(server), "--urls", "unix:///other", "job");
    says("300000\n", "run", "--max-ttl", "5m", "-t", "5 min", "-s", "sigterm", "--fence", "None", "other", "printenv",
         "REDLATCH_TTL_MS");
    expect(64, "commas", "run", "--urls", "tcp://127.0.0.1:x", "tcp://127.0.0.1:y", "true");
    says("", "run", "--urls", ts_server_url(server), "tcp://name", "true");
    expect(64, "invalid duration", "run", "-t", "1m30", "other", "true");
    expect(64, "--signal", "run", "-s", "15x", "other", "true");
    expect(78, "password", "status", "--urls", "unix:///s?password=hush", "job");
    ts_del(server, "rl:job");
}

static void spellings_of_flock(void **state)
{
    (void)state;
    static const char *const shells[][2] = {{"SHELL=/bin/bash", "/bin/bash\n"},
                                            {"SHELL=/bin/false", "sh\n"},
                                            {"SHELL=/none/bash", "sh\n"},
                                            {"SHELL=", "sh\n"},
                                            {"-uSHELL", "sh\n"}};
    for (size_t i = 0; i < sizeof shells / sizeof *shells; i++)
        assert_string_equal(output_of((const char *[]){"env", shells[i][0], TOOL, "run", "-e", "flock", "-c", "echo $0", NULL}),
                            shells[i][1]);
    assert_string_equal(output_of((const char *[]){"env", "SHELL=/bin/bash", TOOL, "run", "-c", "bash", "echo $0", NULL}), "sh\n");
    expect(64, "missing NAME", "run", "sh", "-c", "echo hi");
    expect(64, "missing NAME", "elect", "/bin/bash", "-c", "echo hi");
    expect(64, "missing NAME", "run", "/usr/local/bin/zsh", "-c", "echo hi");
    says("hi\n", "run", "backup/ash", "-c", "echo hi");
    says("hi\n", "run", "/var/lock/backup/ash", "-c", "echo hi");
    says("hi\n", "run", "sh/publish", "-c", "echo hi");
    says("hi\n", "run", "--exclusive", "flock", "--command", "echo hi");
    says("hi\n", "elect", "flock", "-c", "echo hi");
    expect(64, "single argument", "run", "flock", "-c", "echo", "hi");
    expect(64, "COMMAND", "run", "flock", "-c");
    expect(64, "missing NAME", "run", "--", "sh", "-c", "echo hi");
    expect(127, "-c", "run", "flock", "--", "-c", "echo hi");
    expect(64, "cannot be combined", "run", "-e", "--shared", "flock", "true");
    ts_set_px(server, "rl:flock", DIGITS, 0);
    expect(75, "held", "run", "--nb", "flock", "true");
    expect(9, "held", "run", "--nonblocking", "--conflict-exit-code", "9", "flock", "true");
    expect(9, "held", "--conflict-exit-code", "9", "lock", "-et", "30s", "--nb", "flock");
    ts_del(server, "rl:flock");
}

static void urls_of_redis_plus_plus(void **state)
{
    ts_server *own = ts_server_start((const char *const[]){"--requirepass", "of-the-default-user", NULL});
    char urls[400];

    (void)state;
    ts_ok(own, "ACL SETUSER app on >word ~* +@all");
    ts_ok(own, "SELECT 1");
    ts_vouch(own, "rl:");
    snprintf(
        urls, sizeof urls,
        "REDLATCH_URLS=tcp://127.0.0.1:%d?user=app&password=word&db=1&keep_alive=true&connect_timeout=100ms&socket_timeout=50ms"
        "&resp=3&pool_size=3&pool_wait_timeout=1s&pool_connection_lifetime=10m&pool_connection_idle_time=1m",
        ts_server_port(own));
    assert_string_equal(output_of((const char *[]){"env", urls, TOOL, "run", "job", "echo", "ran", NULL}), "ran\n");
    ts_server_stop(own);
}

static void files_as_editors_save_them(void **state)
{
    (void)state;
    ts_vouch(server, "app:");
    ts_set_px(server, "app:job", DIGITS, 0);
    write_file("conf", "\xef\xbb\xbfURLS = \"%s/\",\r\nPrefix = \"app:\" ; ours\r\nproxy = yes\r\n", ts_server_url(server));
    ts_equal(run_tool("run", "-n", "--config", "./conf", "job", "true"), 75);
    write_file("conf", "prefix = app:\n"); /* the URLs come from the environment */
    ts_equal(run_tool("run", "-n", "--proxy", "--set", "./conf", "job", "true"), 75);
    write_file("conf", "prefix = app:\nprefix = other:\n");
    expect(78, "line 2: prefix is already set on line 1", "status", "--config", "./conf", "job");
    expect(78, "./conf", "status", "--config", "conf", "job");
    write_file("urls", "# servers\n\nunix://:hush@s\n");
    expect(78, "urls: line 3: column 14: a path", "status", "--urls-file", "urls", "job");
    expect(78, "too large", "status", "--urls-file", "/dev/zero", "job");
    write_file("urls", "%s\r\n", ts_server_url(server));
    output_of((const char *[]){"env", "REDLATCH_URLS=", "REDLATCH_URLS_FILE=\"urls\"\r", TOOL, "status", "free", NULL});
    ts_equal(output_end, 1);
    ts_del(server, "app:job");
}

static void a_url_in_place_of_a_file_is_not_shown(void **state)
{
    (void)state;
    expect(78, "expected a file", "status", "--config", "unix://:hush@/s", "job");
    ts_equal(count_in_output("hush"), 0);
    output_of((const char *[]){"env", "REDLATCH_URLS_FILE=unix:///s?password=hush", TOOL, "status", "job", NULL});
    ts_check(output_end == 78 && !strstr(output, "hush"), "status %d: %s", output_end, output);
}

static void a_query_does_not_override_verify_full(void **state)
{
    static const struct {
        const char *query;
        int refusals;
    } cases[] = {{"ssl_cert_reqs=none", 1}, {"ssl_check_hostname=no", 1}, {"skip_verify=0", 0}, {"db=0", 0}};
    char url[100];
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        snprintf(url, sizeof url, "rediss://127.0.0.1:%d?%s", ts_server_port(server), cases[i].query);
        output_of((const char *[]){TOOL, "status", "--node-timeout", "50ms", "--verify", "full", "--urls", url, "job", NULL});
        if (strstr(output, "this build has no TLS"))
            skip();
        ts_equal(count_in_output("--verify full"), cases[i].refusals);
    }
}

static void tokens_as_editors_save_them(void **state)
{
    static const char *const forms[] = {"\xef\xbb\xbf" DIGITS ":a\\b\r\n7\r\n", "\n# job\n  " DIGITS ":a\\b  \n\n",
                                        "\"" DIGITS ":a\\b\"", DIGITS ":a\\b 7\n", "0123456789ABCDEF0123456789ABCDEF:a\\b\r"};
    (void)state;
    for (size_t i = 0; i < sizeof forms / sizeof *forms; i++) {
        ts_set_px(server, "rl:token", DIGITS ":a\\b", 600000);
        write_file("token", "%s", forms[i]);
        expect(0, "", "unlock", "--token-file", "token", "token");
        ts_check(!ts_exists(server, "rl:token"), "form %zu has not released it", i);
    }
    ts_set_px(server, "rl:token", DIGITS ":a", 600000);
    write_file("token", "f123456789abcdef0123456789abcdef:a\n"); /* only the label may differ */
    expect(79, "not held", "unlock", "--token-file", "token", "token");
    write_file("token", DIGITS ":a\n1,234\n");
    expect(64, "line 2", "unlock", "--token-file", "token", "token");
    write_file("token", "token=" DIGITS "\n");
    expect(64, "line 1: not a token", "unlock", "--token-file", "token", "token");
    ts_check(ts_del(server, "rl:token"), "released without its token");
}

static void tls_settings_allow_no_plain_password(void **state)
{
    static const char *const flags[][2] = {{"--ca-file", "a"},       {"--ca-dir", "a"},      {"--cert-file", "a"},
                                           {"--key-file", "a"},      {"--server-name", "a"}, {"--verify", "full"},
                                           {"--min-version", "1.3"}, {"--config", "./tls"}};
    (void)state;
    ts_ok(server, "ACL SETUSER plain reset on >hush ~* +@all");
    write_file("plain", "redis://plain:hush@127.0.0.1:%d\n", ts_server_port(server));
    write_file("tls", "verify = full\n");
    write_file("both", "verify = full\nurls = redis://plain:hush@127.0.0.1:%d\n", ts_server_port(server));
    for (size_t i = 0; i < sizeof flags / sizeof *flags; i++) {
        expect(78, "plain text", "status", "--urls-file", "plain", flags[i][0], flags[i][1], "unused");
        ts_equal(count_in_output("hush"), 0);
    }
    expect(78, "line 1", "status", "--config", "./both", "unused");
    expect(1, "free", "status", "--urls-file", "plain", "unused");
    expect(1, "free", "status", "--urls", ts_server_url(server), "--config", "./tls", "unused");
    output_of((const char *[]){TOOL, "post-start", "--config", "./both", "--state", "state", NULL});
    ts_check(output_end != 78 && output_end != 64 && !strstr(output, "plain text"), "status %d: %s", output_end, output);
}

static bool logged_in_again(void *unused)
{
    (void)unused;
    return strstr(ts_command(server, "CLIENT LIST"), "user=rotating") != NULL;
}

static void follows_a_new_password(void **state)
{
    static const char *const flags[][2] = {{"--urls-file", ""}, {"--config", "urls = "}};
    (void)state;
    for (size_t i = 0; i < 2; i++) {
        ts_command(server, "ACL SETUSER rotating reset on >old ~* +@all");
        write_file("secret", "%sredis://rotating:old@127.0.0.1:%d\n", flags[i][1], ts_server_port(server));
        struct tool tool = start("run", "-v", "-t", "6s", flags[i][0], "./secret", "rotated", "sh", "-c",
                                 "echo ready; while [ -e secret ]; do sleep 0.05; done");
        await_text(&tool, "ready");
        char command[3100];
        snprintf(command, sizeof command, "ACL SETUSER rotating >%03000d <old", 7);
        ts_command(server, command);
        write_file("secret", "%sredis://rotating:%03000d@127.0.0.1:%d\n", flags[i][1], 7, ts_server_port(server));
        await_text(&tool, "new credentials");
        ts_command(server, "CLIENT KILL USER rotating");
        ts_check(ts_eventually(SOON, logged_in_again, NULL), "the new password is not used");
        unlink("secret");
        ts_equal(end_of(&tool), 0);
        ts_check(!ts_exists(server, "rl:rotated"), "not released");
    }
}

/* ---- Times ---- */

static void at_least_is_not_the_whole_lease(void **state)
{
    (void)state;
    ts_equal(run_tool("run", "--max-ttl", "1h", "-t", "1h", "--at-least", "10m", "least", "true"), 0);
    ts_between(ts_pttl(server, "rl:least"), 500000, 600000);
}

static bool somebody_waits(void *unused)
{
    (void)unused;
    return ts_exists(server, "{rl:woken}:queue");
}

static void at_least_tells_a_waiter(void **state)
{
    (void)state;
    write_file("busy", "%s", "");
    write_file("patient", "check_ms = 10m\n");
    struct tool holder = start("run", "--max-ttl", "1h", "-t", "1h", "--at-least", "2s", "woken", "sh", "-c",
                               "echo ready; while [ -e busy ]; do sleep 0.05; done");
    await_text(&holder, "ready");
    struct tool waiter = start("run", "--config", "./patient", "--max-ttl", "1h", "woken", "true");
    ts_check(ts_eventually(SOON, somebody_waits, NULL), "it does not queue");
    ts_command(server, "CONFIG RESETSTAT");
    unlink("busy");
    ts_equal(end_of(&holder), 0);
    ts_check(strstr(ts_command(server, "INFO commandstats"), "cmdstat_publish"), "the waiter was not told");
    ts_equal(end_of(&waiter), 0);
}

static void at_least_needs_no_queue(void **state)
{
    (void)state;
    ts_command(server, "ACL SETUSER plain reset on >secret ~rl:* +@all");
    write_file("plain", "redis://plain:secret@127.0.0.1:%d\n", ts_server_port(server));
    says("", "run", "--urls-file", "plain", "--fence", "none", "--max-ttl", "1h", "-t", "1h", "--at-least", "10m", "queueless",
         "true");
    ts_between(ts_pttl(server, "rl:queueless"), 500000, 600000);
    ts_del(server, "rl:queueless");
}

static void waiting_rides_out_errors(void **state)
{
    (void)state;
    ts_command(server, "CONFIG SET min-replicas-to-write 1");
    struct tool tool = start("run", "--trust", "all", "ridden", "true");
    await_text(&tool, "retrying");
    await_text(&tool, "NOREPLICAS");
    ts_command(server, "CONFIG SET min-replicas-to-write 0");
    ts_equal(end_of(&tool), 0);
}

static void waiting_gives_up_on_errors(void **state)
{
    int64_t began = ts_mono_ms();
    (void)state;
    struct tool run = start("run", "--urls", "unix:///no/such/socket", "job", "true");
    struct tool wait = start("wait", "--urls", "unix:///no/such/socket", "job");
    ts_equal(end_of(&wait), 69);
    ts_check(ts_mono_ms() - began >= 9000, "it did not retry");
    ts_equal(end_of(&run), 69);
}

/* ---- Causes ---- */

static void names_the_cause(void **state)
{
    static const char *const no_time[] = {"--rename-command", "TIME", "", NULL};
    ts_server *old = ts_server_start(no_time);
    (void)state;
    expect(77, "TIME", "run", "--urls", ts_server_url(old), "job", "true");
    expect(77, "TIME", "elect", "--urls", ts_server_url(old), "job", "true");
    ts_server_stop(old);

    ts_command(server, "ACL SETUSER app on >word ~app:* +@all");
    write_file("urls", "redis://app:word@127.0.0.1:%d", ts_server_port(server));
    expect(77, "~{app:*", "run", "--urls-file", "urls", "--prefix", "app:", "job", "true");
    expect(2, "~{app:*", "doctor", "--urls-file", "urls", "--prefix", "app:");
    write_file("urls", "redis://app:wrong@127.0.0.1:%d", ts_server_port(server));
    expect(77, "WRONGPASS", "elect", "--urls-file", "urls", "job", "true");
    expect(69, "reserved", "status", "redlatch-trust");
    expect(64, "1 to 512 bytes", "wait", "");
    expect(64, "label", "elect", "--label", "Jos\xc3\xa9", "job", "true");
    expect(64, "node_timeout", "elect", "-t", "2s", "--node-timeout", "1s", "job", "true");
}

static bool cluster_is_up(void *node)
{
    return strstr(ts_command(node, "CLUSTER INFO"), "cluster_state:ok") != NULL;
}

static void add_slots(ts_server *node, int first, int last)
{
    static char command[16384 * 6 + 32];
    char *end = stpcpy(command, "CLUSTER ADDSLOTS");

    for (int slot = first; slot <= last; slot++)
        end += sprintf(end, " %d", slot);
    ts_command(node, command);
}

static void clusters(void **state)
{
    static const char *const args[] = {"--cluster-enabled", "yes", NULL};
    ts_servers nodes;
    (void)state;
    ts_servers_start(&nodes, 3, args);
    add_slots(nodes.at[0], 0, 8191);
    add_slots(nodes.at[1], 8192, 16383);
    add_slots(nodes.at[2], 0, 16383);
    ts_command(nodes.at[0], "CLUSTER MEET 127.0.0.1 %d", ts_server_port(nodes.at[1]));
    for (int i = 0; i < 3; i++)
        ts_check(ts_eventually(SOON, cluster_is_up, nodes.at[i]), "node %d is not up", i);
    expect(0, "only shard", "doctor", "--samples", "1", "--urls", ts_server_url(nodes.at[2]));
    *strrchr(nodes.urls, ',') = '\0';
    expect(77, "Redis Cluster", "run", "--urls", nodes.urls, "job", "true");
    ts_servers_stop(&nodes);
}

/* A script starts these two, since the fixture can talk to neither a TLS port nor a Sentinel. */
static void tls_and_sentinel(void **state)
{
    static const char script[] =
        "trap 'kill $pids; wait' EXIT\n"
        "ready() { until redis-cli -s \"$1\" ping >/dev/null 2>&1; do kill -0 $! || exit 77; sleep 0.02; done; }\n"
        "tool() { \"$0\" --node-timeout 5s \"$@\"; }\n" /* A TLS handshake is slow on a busy machine. */
        "server=${RL_TEST_SERVER:-redis-server}\n"
        ": >sentinel.conf; \"$server\" sentinel.conf --sentinel --port 0 --unixsocket \"$PWD/s\" >/dev/null & pids=$!\n"
        "ready s; tool run --urls \"unix://$PWD/s\" job true; echo run=$?; tool doctor --urls \"unix://$PWD/s\"\n"
        "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout key -out crt -subj /CN=test \\\n"
        "    -addext subjectAltName=DNS:name 2>/dev/null || exit 77\n"
        "\"$server\" --port 0 --bind 127.0.0.1 --unixsocket t --save '' --tls-port $1 --tls-cert-file crt --tls-key-file key \\\n"
        "    --tls-ca-cert-file crt >/dev/null & pids=\"$pids $!\"\n"
        "ready t; tool trust --vouch --yes --urls \"unix://$PWD/t\"\n"
        "at=127.0.0.1:$1; ours='--cert-file crt --key-file key'; tool run -n --urls redis://$at job true\n"
        "tool run -n --urls rediss://$at --ca-file crt $ours --server-name name --min-version 1.3 job echo by-flags\n"
        "tool run -n --urls rediss://$at --ca-file crt $ours job true; echo wrong-host=$?\n"
        "printf 'ca_file = crt\\ncert_file = crt\\nkey_file = key\\nverify = chain\\n' >conf\n"
        "tool run -n --urls rediss://$at --config ./conf job echo by-config\n"
        "tool run -n --urls \"rediss://$at?ssl_cert_reqs=none&ssl_certfile=crt&ssl_keyfile=key\" job echo by-query\n"
        "tool run -n --urls rediss://$at --ca-file missing job true; exit 0\n";
    static const char *const wanted[] = {"Sentinel's port", "run=69",   "server is a Sentinel",
                                         "use rediss://",   "by-flags", "by-config",
                                         "wrong-host=69",   "by-query", "missing: No such file"};
    ts_server *placeholder = ts_server_start(NULL);
    char port[16];
    (void)state;
    snprintf(port, sizeof port, "%d", ts_server_port(placeholder));
    ts_server_kill(placeholder);
    output_of((const char *[]){"sh", "-c", script, TOOL, port, NULL});
    ts_server_stop(placeholder);
    if (!TS_TLS || output_end == 77)
        skip(); /* no TLS in this build or this server */
    for (size_t i = 0; i < sizeof wanted / sizeof *wanted; i++)
        ts_check(strstr(output, wanted[i]), "no \"%s\" in: %s", wanted[i], output);
}

/* ---- Output ---- */

static void doctor_groups_and_hides_nothing(void **state)
{
    static const char *const args[] = {"--appendonly", "yes", "--rename-command", "HELLO", "", NULL};
    ts_servers three;
    (void)state;
    ts_servers_start(&three, 3, args);
    expect(1, "waiters poll", "doctor", "--trust=all", "--samples", "1", "--urls", three.urls);
    ts_equal(count_in_output("appendfsync is not always"), 1);
    ts_equal(count_in_output("server started"), 1);
    ts_check(count_in_output(", 127.0.0.1:") >= 4, "%s", output);
    expect(1, "waiters poll", "doctor", "--trust=all", "--samples", "1", "--urls", three.urls, "--json");
    ts_equal(count_in_output("appendfsync is not always"), 3);
    ts_servers_stop(&three);
}

static void text_stays_text(void **state)
{
    static const char name[] = "a\x1b[2J\xc2\x9b\x9b\n\xc3\xa4", shown[] = "a\\x1b[2J\\xc2\\x9b\\x9b\\x0a\xc3\xa4";
    char key[32];
    (void)state;
    snprintf(key, sizeof key, "rl:%s", name);
    ts_set_px(server, key, DIGITS ":x\" left_ms=0\\", 0);
    expect(0, shown, "status", name);
    expect(75, shown, "wait", "-w", "0", name);
    expect(75, "busy holder=\"x\\x22 left_ms=0\\x5c\" left_ms=-1\n", "run", "-q", "-n", "--status-fd", "1", name, "true");
    expect(0, "\"holder\":\"x\\\" left_ms=0\\\\\",\"id\"", "status", "--json", name);
    ts_equal(count_in_output("\"holder\":\"x\\\" left_ms=0\\\\\""), 2);
    expect(1, "\"name\":\"\\u009b\"", "status", "--json", "\xc2\x9b");
    struct tool terminal = start_on_terminal(TOOL, "run", name, "true");
    await_text(&terminal, " for a\\x1b[2J"); /* the rest gives way to the holder */
    ts_del(server, key);
    ts_equal(end_of(&terminal), 0);
}

static void a_table_on_a_terminal(void **state)
{
    (void)state;
    ts_vouch(server, "t:");
    ts_set_px(server, "t:invoice-42", DIGITS ":web-3:812", 7290000);
    ts_set_px(server, "t:\xc3\xa4\a", DIGITS ":web-3:812", 7290000);
    struct tool terminal = start_on_terminal(TOOL, "status", "--all", "--prefix", "t:");
    await_text(&terminal, "NAME        STATE  HOLDER     ID                FENCE  EXPIRES  WAITING\r\n"
                          "invoice-42  held   web-3:812  c07e7fef77b67d2c  -      2h01m    0\r\n"
                          "\xc3\xa4\\x07       held   web-3:812  c07e7fef77b67d2c  -      2h01m    0\r\n");
    ts_equal(end_of(&terminal), 0);
}

static void labels_of_odd_hosts(void **state)
{
    static const char script[] = "printf 'h\\303\\266st-%045d-unique-end' 0 >/proc/sys/kernel/hostname || exit 77\n"
                                 "exec \"$0\" run odd printenv REDLATCH_LABEL";
    (void)state;
    output_of((const char *[]){"unshare", "--uts", "true", NULL});
    if (output_end == 0)
        output_of((const char *[]){"unshare", "--uts", "sh", "-c", script, TOOL, NULL});
    else
        output_end = 77;
    if (output_end == 77)
        skip(); /* not allowed here */
    ts_check(output_end == 0 && strstr(output, "h??st-") == output && strstr(output, "-unique-end:"), "%s", output);
}

static int start_in_directory(void **state)
{
    char path[64];

    ts_make_dir(path, sizeof path);
    return chdir(path) || start_server(state);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        ts_test(waiting_gives_up_on_errors),
        ts_test(operands_are_not_misread),
        ts_test(spellings_of_flock),
        ts_test(urls_of_redis_plus_plus),
        ts_test(files_as_editors_save_them),
        ts_test(a_url_in_place_of_a_file_is_not_shown),
        ts_test(a_query_does_not_override_verify_full),
        ts_test(tls_settings_allow_no_plain_password),
        ts_test(tokens_as_editors_save_them),
        ts_test(follows_a_new_password),
        ts_test(at_least_is_not_the_whole_lease),
        ts_test(at_least_tells_a_waiter),
        ts_test(at_least_needs_no_queue),
        ts_test(waiting_rides_out_errors),
        ts_test(names_the_cause),
        ts_test(clusters),
        ts_test(tls_and_sentinel),
        ts_test(doctor_groups_and_hides_nothing),
        ts_test(text_stays_text),
        ts_test(a_table_on_a_terminal),
        ts_test(labels_of_odd_hosts),
    };
    ts_need_server();
    return ts_run_spread(4, "input", tests, sizeof tests / sizeof *tests, start_in_directory, stop_server);
}
