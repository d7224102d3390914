/* SPDX-License-Identifier: MIT */
/* test_causes.c - the common mistakes of a set-up, with each kind of URL: rl_last_error, `run` and `doctor` must name the step,
 * the cause and the fix. With --all the whole table runs, and otherwise a sample. With RL_TEST_SHOW set, the messages are printed.
 * A lock or term that is lost must say why, too. */
#define MAX_TTL "1h"
#include "tool.h"

#include "../real/resolver.h"
#include "../tls/certs.h"
#include "deployment.h"
#include "hostile.h"
#include "net.h"

#include "redlatch.h"
#include "redlatch_election.h"

#include <sys/stat.h>

#define COUNT(array) (sizeof(array) / sizeof *(array))
#define PASSWORD "opensesame"
#define SENTINEL_PASSWORD "watchword"

enum kind { PLAIN, SENTINEL, CLUSTER, KINDS };
enum { P = 1 << PLAIN, S = 1 << SENTINEL, C = 1 << CLUSTER, ALL = P | S | C };
enum setup { OPEN, SECURED, ENCRYPTED, SETUPS };
enum target { SERVERS, CLOSED_PORT, SILENT_PORT, UNKNOWN_NAME, SLOW_NAME, DATA_SERVER, A_SENTINEL };
enum announced { ITSELF, CLOSED, SILENT, OTHER_TLS };

struct mistake {
    const char *name;
    unsigned kinds, sampled;
    enum setup setup;
    enum target target;
    enum announced announced;
    bool tls, without_ca;
    const char *login, *service, *query;
    const char *denied;   /* These ACL rules restrict the user "limited". */
    int status;           /* The acquisition returns this; 0 stands for RL_E_NO_QUORUM. */
    const char *words[3]; /* They name the step and the cause, and then the fix. */
};

#define GOOD_SENTINELS "?sentinel_password=" SENTINEL_PASSWORD
#define LIMITED .login = "limited:" PASSWORD "@", .status = RL_E_AUTH
#define REFUSED .setup = SECURED, .status = RL_E_AUTH

static const struct mistake mistakes[] = {
    {"no password", P | C, P, REFUSED, .words = {"login: NOAUTH", "add user:password@"}},
    {"only the Sentinels' password", S, S, REFUSED, .query = GOOD_SENTINELS, .words = {"login: NOAUTH", "add user:password@"}},
    {"no password at all", S, 0, REFUSED, .words = {"login: NOAUTH", "sentinel_password"}},
    {"only the data servers' password", S, S, REFUSED, .login = ":" PASSWORD "@", .words = {"login: NOAUTH", "sentinel_password"}},
    {"wrong password", P | C, 0, REFUSED, .login = ":mistaken@", .words = {"login: WRONGPASS", "check the user and the password"}},
    {"wrong password of the primary", S, 0, REFUSED, .login = ":mistaken@", .query = GOOD_SENTINELS,
     .words = {"login: WRONGPASS", "check the user and the password"}},
    {"wrong password of the Sentinels", S, 0, REFUSED, .login = ":" PASSWORD "@", .query = "?sentinel_password=mistaken",
     .words = {"login: WRONGPASS", "sentinel_password"}},
    {"needless password", ALL, 0, .login = ":" PASSWORD "@", .status = RL_E_AUTH, .words = {"login: ERR AUTH", "remove it"}},
    {"needless password of the Sentinels", S, 0, .query = GOOD_SENTINELS, .status = RL_E_AUTH,
     .words = {"login: ERR AUTH", "sentinel_password"}},
    {"closed port", ALL, P | C, .target = CLOSED_PORT, .words = {"connect: Connection refused", "check the address"}},
    {"closed port, and a password that is part of the host", S | C, S, .target = CLOSED_PORT, .login = ":127@",
     .words = {"connect: Connection refused", "check the address"}},
    {"silent port", ALL, 0, .target = SILENT_PORT, .words = {"connect: timed out", "node_timeout_ms"}},
    {"unknown name", ALL, S, .target = UNKNOWN_NAME, .words = {"resolve: ", "db.none.test", "check the host name"}},
    {"slow name", ALL, P, .target = SLOW_NAME, .words = {"resolve: timed out", "db.stall.test", "DNS is slower"}},
    {"closed announced port", S | C, S, .announced = CLOSED, .words = {"connect: Connection refused", "an announced address"}},
    {"silent announced port", S | C, C, .announced = SILENT, .words = {"connect: timed out", "an announced address"}},
    {"wrong service", S, S, .service = "/other", .words = {"command: ERR No such master", "SENTINEL MASTERS"}},
    {"data server as a Sentinel", S, 0, .target = DATA_SERVER, .words = {"command: ERR unknown command", "no Sentinel"}},
    {"data server as a cluster", C, 0, .target = DATA_SERVER, .words = {"cluster support disabled", "use redis://"}},
    {"Sentinel as a cluster", C, 0, .target = A_SENTINEL, .words = {"command: ERR unknown command", "redis+sentinel://"}},
    {"Sentinel as a data server", P, 0, .target = A_SENTINEL, .words = {"login: this is a Sentinel's port", "redis+sentinel://"}},
    {"denied SET", ALL, P, LIMITED, .denied = "-set", .words = {"command: ", "ACL"}},
    {"denied keys", ALL, 0, LIMITED, .denied = "resetkeys", .words = {"command: NOPERM", "~"}},
    {"denied TIME", ALL, 0, LIMITED, .denied = "-time", .words = {"command: NOPERM", "'time'", "ACL"}},
    {"denied INFO", ALL, C, LIMITED, .denied = "-info", .words = {"command: NOPERM", "'info'", "needs INFO: allow it"}},
    {"denied poll", C, 0, LIMITED, .denied = "-cluster", .words = {"discovery: ", "command: NOPERM", "'cluster"}},
#if TS_TLS
    {"TLS on the server only", ALL, 0, .setup = ENCRYPTED, .words = {"TLS", "rediss"}},
    {"TLS in the URL only", ALL, 0, .tls = true, .words = {"TLS: ", "is this a TLS port?", "rediss"}},
    {"TLS on the primary only", S, 0, .announced = OTHER_TLS, .words = {"login: ", "sentinel_tls"}},
    {"TLS on the Sentinels only", S, 0, .setup = ENCRYPTED, .tls = true, .announced = OTHER_TLS,
     .words = {"TLS: ", "sentinel_tls"}},
    {"unknown CA", ALL, 0, .setup = ENCRYPTED, .tls = true, .without_ca = true, .words = {"TLS: ", "certificate", "ca_file"}},
#endif
};

static bool whole_table;
static ts_deployment *sentinels[SETUPS], *clusters[SETUPS];
static char ca[128];
static int closed_port;
static ts_void *silent;

/* ---- Making a mistake ------------------------------------------------------------------------ */

/* A plain URL leads to the primary of the Sentinels. */
static ts_deployment *deployment_of(const struct mistake *m, enum kind kind)
{
    return (kind == CLUSTER && m->target == SERVERS ? clusters : sentinels)[m->setup];
}

static int announced_port(const struct mistake *m, const ts_deployment *d)
{
    if (m->announced == OTHER_TLS)
        return sentinels[m->setup == OPEN ? ENCRYPTED : OPEN]->members[0].port;
    return m->announced == CLOSED ? closed_port : m->announced == SILENT ? ts_void_port(silent) : d->members[0].port;
}

/* Returns the port of the URL's only host. */
static int port_of(const struct mistake *m, enum kind kind)
{
    const ts_deployment *d = deployment_of(m, kind);

    if (m->target == CLOSED_PORT || m->target == SILENT_PORT)
        return m->target == CLOSED_PORT ? closed_port : ts_void_port(silent);
    if (m->target == A_SENTINEL || (kind == SENTINEL && m->target != DATA_SERVER))
        return ts_member_of(d, ts_sentinel_at(d, 0))->port;
    return d->members[0].port;
}

static void write_url(const struct mistake *m, enum kind kind, char *url, size_t size)
{
    static const char *const schemes[] = {"", "+sentinel", "+cluster"};
    const char *host = m->target == UNKNOWN_NAME ? "db.none.test" : m->target == SLOW_NAME ? "db.stall.test" : "127.0.0.1";
    const char *service = m->service ? m->service : m->announced ? "/elsewhere" : "/" TS_SERVICE;
    bool with_ca = m->tls && !m->without_ca;

    snprintf(url, size, "redis%s%s://%s%s:%d%s%s%s%s", m->tls ? "s" : "", schemes[kind], m->login ? m->login : "", host,
             port_of(m, kind), kind == SENTINEL ? service : "", m->query ? m->query : "", with_ca ? "?ssl_ca_certs=" : "",
             with_ca ? ca : "");
}

static void configure(const struct mistake *m, enum kind kind, bool undo)
{
    ts_deployment *d = deployment_of(m, kind);
    ts_server *primary = d->members[0].server;

    if (m->denied && !undo)
        ts_command(primary, "ACL SETUSER limited reset on >%s ~* allchannels +@all %s", PASSWORD, m->denied);
    if (m->announced && kind == CLUSTER)
        ts_command(primary, "CONFIG SET cluster-announce-port %d", undo ? d->members[0].port : announced_port(m, d));
    else if (m->announced && undo)
        ts_command(ts_sentinel_at(d, 0), "SENTINEL REMOVE elsewhere");
    else if (m->announced)
        ts_command(ts_sentinel_at(d, 0), "SENTINEL MONITOR elsewhere 127.0.0.1 %d 1", announced_port(m, d));
}

/* ---- What is said about it ------------------------------------------------------------------- */

static void check_message(const struct mistake *m, enum kind kind, const char *url, const char *who, const char *message)
{
    char port[16];

    if (getenv("RL_TEST_SHOW")) /* NOLINT(concurrency-mt-unsafe): No other thread changes the environment. */
        printf("%s, %s: %s\n", m->name, who, message);
    for (size_t i = 0; i < COUNT(m->words) && m->words[i]; i++)
        ts_check(strstr(message, m->words[i]), "%s (%s): no \"%s\" from %s: %s", m->name, url, m->words[i], who, message);
    snprintf(port, sizeof port, ":%d", m->announced ? announced_port(m, deployment_of(m, kind)) : port_of(m, kind));
    ts_check(strstr(message, port), "%s (%s): %s does not name the server %s: %s", m->name, url, who, port, message);
    ts_check(!strstr(message, PASSWORD) && !strstr(message, SENTINEL_PASSWORD) && !strstr(message, "mistaken") &&
                 !strstr(message, "see the report"),
             "%s: %s says: %s", m->name, who, message);
}

/* A mistake that shows as a timeout costs one for each call. The others get time enough for a busy machine. */
static int64_t node_timeout_ms(const struct mistake *m)
{
    bool silent_tls = m->tls && (m->setup == OPEN || m->announced);
    bool waits = m->target == SILENT_PORT || m->target == SLOW_NAME || m->announced || silent_tls;

    return (waits ? 700 : 1500) * (int64_t)ts_slowness();
}

static void check_library(const struct mistake *m, enum kind kind, const char *url)
{
    rl_options options;
    rl_client *client;
    rl_lock *lock;

    rl_options_init(&options);
    options.node_timeout_ms = node_timeout_ms(m);
    stall_begin();
    ts_equal(rl_client_new(url, &options, &client, NULL), RL_OK);
    int status = rl_acquire(client, "job", 30000, 0, &lock);
    ts_check(status == (m->status ? m->status : RL_E_NO_QUORUM), "%s (%s): %d: %s", m->name, url, status, rl_last_error());
    check_message(m, kind, url, "rl_acquire", rl_last_error());
    ts_equal(rl_acquire(client, "job", 0, 0, &lock), RL_E_INVALID); /* This replaces the message. */
    ts_check(rl_client_check(client, NULL) < 0, "%s (%s): the check has passed", m->name, url);
    check_message(m, kind, url, "rl_client_check", rl_last_error());
    rl_client_free(client);
    stall_end();
}

static void check_tool(const struct mistake *m, enum kind kind, const char *url)
{
    char preload[TS_PRELOAD_SIZE], timeout[32], urls[600];

    ts_preload(m->target == UNKNOWN_NAME || m->target == SLOW_NAME ? RESOLVER : "", preload);
    snprintf(urls, sizeof urls, "REDLATCH_URLS=%s", url);
    snprintf(timeout, sizeof timeout, "--node-timeout=%dms", (int)node_timeout_ms(m));
#define TOOL_WITH_RESOLVER "env", urls, preload, "ASAN_OPTIONS=verify_asan_link_order=0:detect_leaks=0", TOOL
    output_of((const char *[]){TOOL_WITH_RESOLVER, "run", "-n", "-t", "600s", timeout, "job", "--", "true", NULL});
    ts_check(output_end == (m->status == RL_E_AUTH ? 77 : 69), "%s (%s): exit %d: %s", m->name, url, output_end, output);
    check_message(m, kind, url, "run", output);
    output_of((const char *[]){TOOL_WITH_RESOLVER, "doctor", "--samples=1", timeout, NULL});
    check_message(m, kind, url, "doctor", output);
}

static void check_kind(enum kind kind)
{
    char url[512];

    for (const struct mistake *m = mistakes; m < mistakes + COUNT(mistakes); m++) {
        if (!((whole_table ? m->kinds : m->sampled) & 1U << kind))
            continue;
        if (kind == CLUSTER && m->announced && ts_info(clusters[OPEN]->members[0].server, "redis_version")[0] == '6')
            continue; /* Redis 6 does not apply a new announced port to its own entry while it runs. */
        write_url(m, kind, url, sizeof url);
        configure(m, kind, false);
        check_library(m, kind, url);
        check_tool(m, kind, url);
        configure(m, kind, true);
    }
}

/* Each case has servers of its own, so that the cases can run side by side. */
static void start_servers(enum kind kind)
{
    static char dir[64], cert[128], key[128];
    ts_deployment_options options[SETUPS] = {
        [SECURED] = {.password = PASSWORD, .sentinel_password = kind == CLUSTER ? NULL : SENTINEL_PASSWORD},
        [ENCRYPTED] = {.tls_cert = cert, .tls_key = key, .tls_ca = ca}};

    ts_make_dir(dir, sizeof dir);
    snprintf(ca, sizeof ca, "%s/ca.crt", dir);
    snprintf(cert, sizeof cert, "%s/server.crt", dir);
    snprintf(key, sizeof key, "%s/server.key", dir);
#if TS_TLS
    make_cert(dir, "ca", NULL, "ca", NULL, 2);
    make_cert(dir, "server", "ca", "server", "IP:127.0.0.1", 2);
#endif
    for (int setup = 0; setup < (whole_table && TS_TLS ? SETUPS : ENCRYPTED); setup++) {
        options[setup].shards = options[setup].sentinels = 1;
        sentinels[setup] = kind != CLUSTER || setup == OPEN ? ts_sentinel_start(&options[setup]) : NULL;
        if (kind == PLAIN) /* The canary of Sentinel's clients would refuse a plain URL. */
            assert_true(ts_vouch(sentinels[setup]->members[0].server, "rl:"));
        clusters[setup] = kind == CLUSTER && (whole_table || setup == OPEN) ? ts_cluster_start(&options[setup]) : NULL;
    }
}

static void mistakes_are_named(enum kind kind)
{
    int guard;

    ts_time_limit(400);
    closed_port = ts_port_reserve(&guard);
    silent = ts_void_start();
    start_servers(kind);
    check_kind(kind);
    for (int setup = 0; setup < SETUPS; setup++) {
        ts_deployment_stop(sentinels[setup]);
        ts_deployment_stop(clusters[setup]);
        sentinels[setup] = clusters[setup] = NULL;
    }
    ts_void_stop(silent);
    ts_port_release(guard);
}

static void mistakes_with_a_plain_url(void **state)
{
    (void)state;
    mistakes_are_named(PLAIN);
}

static void mistakes_with_a_sentinel_url(void **state)
{
    (void)state;
    mistakes_are_named(SENTINEL);
}

static void mistakes_with_a_cluster_url(void **state)
{
    (void)state;
    mistakes_are_named(CLUSTER);
}

/* ---- Losses ---------------------------------------------------------------------------------- */

#define contains(text, part) ts_check(strstr((text), (part)), "no \"%s\" in: %s", (part), (text))

static void deny_scripts(ts_server *victim)
{
    ts_command(victim, "ACL SETUSER default -evalsha -eval");
}

/* A snapshot cannot replace a directory, so saving fails as on a full disk. */
static void break_the_disk(ts_server *victim)
{
    char path[300];

    snprintf(path, sizeof path, "%s/dump.rdb", ts_server_dir(victim));
    ts_equal(mkdir(path, 0700), 0);
    ts_ok(victim, "CONFIG SET save %s", "3600 1");
    ts_ok(victim, "BGSAVE");
}

static void take_over(ts_server *victim)
{
    ts_set_px(victim, "rl:job", "another", 0);
}

static const struct loss {
    void (*cause)(ts_server *victim);
    const char *words;
    bool longer_ttl_helps;
    int renewal;
} losses[] = {
    {ts_server_kill, "connect: Connection refused", true, RL_E_NO_QUORUM},
    {ts_server_pause, "timed out", true, RL_E_NO_QUORUM},
    {deny_scripts, "command: NOPERM", false, RL_E_AUTH},
    {break_the_disk, "MISCONF", false, RL_E_NO_QUORUM},
    {take_over, "another client holds the lock", false, RL_OK},
};

static void check_loss(const struct loss *loss, const char *message)
{
    if (getenv("RL_TEST_SHOW")) /* NOLINT(concurrency-mt-unsafe): No other thread changes the environment. */
        printf("%s\n", message);
    contains(message, loss->words);
    ts_check((strstr(message, "max_ttl_ms") || strstr(message, "--max-ttl")) == loss->longer_ttl_helps, "the advice is wrong: %s",
             message);
}

static void keep_last_error(rl_lock *lock, const rl_event *event, void *ret_message)
{
    (void)lock;
    if (event->kind == RL_EVENT_LOST)
        *(char *_Atomic *)ret_message = strdup(rl_last_error());
}

static bool is_set(void *message)
{
    return *(char *_Atomic *)message != NULL;
}

/* The library and `run` hold a lock each, on two servers that fail at the same time. */
static void a_lost_lock_says_why(void **state)
{
    (void)state;
    for (const struct loss *loss = losses; loss < losses + COUNT(losses); loss++) {
        ts_server *ours = ts_server_start(NULL), *tools = ts_server_start(NULL);
        struct tool tool =
            start("run", "-t", "8s", "-g", "3s", "--urls", ts_server_url(tools), "job", "--", "sh", "-c", "echo began; sleep 60");
        char *_Atomic told = NULL;
        rl_request request;
        rl_client *client;
        rl_lock *lock;

        rl_request_init(&request);
        request.name = "job";
        request.name_len = strlen("job");
        request.ttl_ms = 3000;
        request.wait_ms = SOON;
        request.renew = 1;
        request.on_event = keep_last_error;
        request.event_data = (void *)&told;
        ts_equal(rl_client_new(ts_server_url(ours), NULL, &client, NULL), RL_OK);
        await_text(&tool, "began");
        ts_equal(rl_acquire_with(client, &request, NULL, &lock), RL_OK);
        loss->cause(ours);
        loss->cause(tools);
        ts_equal(rl_lock_wait_lost(lock, SOON), RL_LOST);
        check_loss(loss, rl_last_error());
        if (loss->renewal)
            ts_equal(rl_client_renewal_failure(client, NULL), loss->renewal);
        ts_check(ts_eventually(SOON, is_set, (void *)&told), "no event has come");
        check_loss(loss, told);
        ts_equal(rl_extend(lock, 3000, NULL), RL_LOST);
        check_loss(loss, rl_last_error());
        await_text(&tool, loss->longer_ttl_helps ? "computes the ttl" : loss->words);
        check_loss(loss, tool.text);
        ts_equal(end_of(&tool), 79);
        free(told);
        rl_lock_free(lock);
        rl_client_free(client);
        ts_server_stop(ours);
        ts_server_stop(tools);
    }
}

static void await_event(rl_election *election, int kind)
{
    rl_election_event event = {.size = sizeof event};

    while (event.kind != kind)
        ts_equal(rl_election_next(election, SOON, &event), RL_OK);
}

/* The Sentinels go on naming the dead primary, so the requests wait for a poll. The cause must still be the primary. */
static void a_leader_that_must_stop_says_why(void **state)
{
    ts_deployment *d = ts_sentinel_start(&(ts_deployment_options){0});
    struct tool tool =
        start("elect", "--once", "-t", "10s", "-g", "3s", "--urls", d->url, "tool", "--", "sh", "-c", "echo began; sleep 60");
    rl_election_options options;
    rl_election *election;
    rl_client *client;
    char primary[32];

    (void)state;
    rl_election_options_init(&options);
    options.name = "library";
    options.name_len = strlen(options.name);
    options.lease_ms = 6000;
    await_text(&tool, "began");
    ts_equal(rl_client_new(d->url, NULL, &client, NULL), RL_OK);
    ts_equal(rl_election_new(client, &options, &election), RL_OK);
    await_event(election, RL_ELECTION_LEADING);
    ts_server_kill(d->members[0].server);
    await_event(election, RL_ELECTION_STOP);
    snprintf(primary, sizeof primary, "at 127.0.0.1:%d", d->members[0].port);
    check_loss(&losses[0], rl_last_error());
    contains(rl_last_error(), primary);
    await_text(&tool, "computes the ttl");
    check_loss(&losses[0], tool.text);
    ts_equal(end_of(&tool), 79);
    rl_election_free(election);
    rl_client_free(client);
}

/* The numbers are those of the table in docs/failover.md. */
static void doctor_computes_the_ttl_for_a_failover(void **state)
{
    static const char *const defaults[] = {"--cluster-require-full-coverage", "yes", NULL};
    ts_deployment *cluster = ts_cluster_start(&(ts_deployment_options){.detection_ms = 15000, .args = defaults});
    ts_deployment *service = ts_sentinel_start(&(ts_deployment_options){.detection_ms = 30000});

    (void)state;
    output_of((const char *[]){TOOL, "doctor", "--samples=1", "--node-timeout=5s", "--max-ttl=30s", "--urls", service->url, NULL});
    contains(output, "down-after-milliseconds is 30000: a failover can stop renewal for 34 s");
    contains(output,
             "51 s for locks, 63 s for run, 102 s for leaders; for one above 30000 ms, first raise max_ttl_ms in every client");
    output_of((const char *[]){TOOL, "doctor", "--samples=1", "--node-timeout=5s", "--json", "--urls", cluster->url, NULL});
    contains(output, "cluster-node-timeout is 15000: a failover can stop renewal for 27 s");
    contains(output, "40 s for locks, 51 s for run, 80 s for leaders\"");
    contains(output, "cluster-require-full-coverage is yes");
    for (int i = 0; i < cluster->count; i++)
        ts_command(cluster->members[i].server, "CONFIG SET cluster-require-full-coverage no");
    output_of((const char *[]){TOOL, "doctor", "--samples=1", "--node-timeout=5s", "--urls", cluster->url, NULL});
    ts_check(!strstr(output, "full-coverage"), "%s", output);
}

/* Some managed services make up their INFO in a proxy. */
static void a_cluster_without_replication_ids_is_named(void **state)
{
    static const ts_step serve[] = {TS_SERVE(-1), TS_END};
    ts_hostile *node = ts_hostile_start(serve);
    char slots[128], url[64];

    (void)state;
    snprintf(slots, sizeof slots, "*1\r\n*3\r\n:0\r\n:16383\r\n*3\r\n$-1\r\n:%d\r\n$1\r\na\r\n", ts_hostile_port(node));
    snprintf(url, sizeof url, "redis+cluster://127.0.0.1:%d", ts_hostile_port(node));
    ts_hostile_answer(node, "CLUSTER SLOTS", slots);
    ts_hostile_answer(node, "CLUSTER MYID", "$1\r\na\r\n");
    ts_hostile_answer(node, "INFO", "$10\r\nrun_id:abc\r\n");
    ts_hostile_answer(node, "TIME", "*2\r\n$10\r\n1700000000\r\n$1\r\n0\r\n");
    output_of((const char *[]){TOOL, "run", "-n", "-t", "600s", "--node-timeout=10s", "--trust=strict", "--urls", url, "job", "--",
                               "true", NULL});
    contains(output, "no replication id");
    contains(output, "use redis://");
    ts_check(!strstr(output, "NOPERM"), "%s", output);
    ts_hostile_stop(node);
}

/* ---- Hints, which must arrive whole ---------------------------------------------------------- */

static void check_tool_hint(const char *url, const char *prefix, const char *hint)
{
    output_of((const char *[]){TOOL, "run", "-n", "-t", "600s", "--node-timeout=10s", "--urls", url, "--prefix", prefix, "job",
                               "true", NULL});
    contains(output, hint);
    output_of((const char *[]){TOOL, "doctor", "--samples=1", "--node-timeout=10s", "--urls", url, "--prefix", prefix, NULL});
    contains(output, hint);
}

static void check_hint(const char *url, const char *hint)
{
    rl_options options;
    rl_client *client = NULL;
    rl_lock *lock;

    rl_options_init(&options);
    options.node_timeout_ms = 10000;
    ts_check(rl_client_new(url, &options, &client, NULL) < 0 || rl_acquire(client, "job", 30000, 0, &lock) < 0, "%s works", url);
    contains(rl_last_error(), hint);
    rl_client_free(client);
    check_tool_hint(url, "rl:", hint);
}

/* The longest prefix makes the longest advice. */
static void denied_keys_suggest_the_prefix_first(void **state)
{
    ts_server *own = ts_server_start(NULL);
    char prefix[RL_MAX_PREFIX + 1] = "", hint[512];

    (void)state;
    memset(prefix, 'p', RL_MAX_PREFIX);
    ts_ok(own, "ACL SETUSER default resetkeys ~app:* ~{app:*");
    snprintf(hint, sizeof hint, "give --prefix; otherwise ACL SETUSER <user> ~%s* ~{%s*\n", prefix, prefix);
    check_tool_hint(ts_server_url(own), prefix, hint);
}

static void a_socket_path_leads_to_its_scheme(void **state)
{
    const char *hint = rl_strfault(RL_FAULT_URL_DB);
    char dir[64], url[128];

    (void)state;
    ts_make_dir(dir, sizeof dir);
    snprintf(url, sizeof url, "redis://%s/redis.sock", dir);
    contains(hint, "unix:///");
    check_hint(url, hint);
    /* The error of a file has the smallest buffer. */
    output_of((const char *[]){"sh", "-c", "echo \"urls = $0\" | $TOOL status --config /dev/stdin job", url, NULL});
    contains(output, hint);
}

/* twemproxy closes the connection at the first command without a key. */
static void a_closed_connection_suggests_the_proxy_option(void **state)
{
    static const ts_step closes[] = {TS_EXPECT(NULL), TS_CLOSE, TS_END};
    ts_hostile *proxy = ts_hostile_start(closes);
    char url[64];

    (void)state;
    snprintf(url, sizeof url, "redis://127.0.0.1:%d", ts_hostile_port(proxy));
    contains(rl_strhint(RL_HINT_TLS_PORT), "proxy = 1");
    check_hint(url, rl_strhint(RL_HINT_TLS_PORT));
    ts_hostile_stop(proxy);
}

#if TS_TLS
/* The CA file has a certificate of the server's chain, but not its root. */
static void an_unverified_certificate_asks_for_the_root(void **state)
{
    char dir[64], cert[128], key[128], port[16], url[256];
    int guard;

    (void)state;
    ts_make_dir(dir, sizeof dir);
    make_cert(dir, "root", NULL, "root", NULL, 2);
    make_cert(dir, "server", "root", "server", "IP:127.0.0.1", 2);
    snprintf(cert, sizeof cert, "%s/server.crt", dir);
    snprintf(key, sizeof key, "%s/server.key", dir);
    snprintf(port, sizeof port, "%d", ts_port_reserve(&guard));
    snprintf(url, sizeof url, "rediss://127.0.0.1:%s?ssl_ca_certs=%s", port, cert);
    ts_server *own = ts_server_start(
        (const char *[]){"--tls-port", port, "--tls-cert-file", cert, "--tls-key-file", key, "--tls-auth-clients", "no", NULL});
    contains(rl_strhint(RL_HINT_CERTIFICATE), "up to the root");
    check_hint(url, rl_strhint(RL_HINT_CERTIFICATE));
    ts_server_stop(own);
    ts_port_release(guard);
}
#endif

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        ts_test(mistakes_with_a_plain_url),
        ts_test(mistakes_with_a_sentinel_url),
        ts_test(mistakes_with_a_cluster_url),
        ts_test(a_lost_lock_says_why),
        ts_test(doctor_computes_the_ttl_for_a_failover),
        ts_test(a_cluster_without_replication_ids_is_named),
        ts_test(a_leader_that_must_stop_says_why),
        ts_test(denied_keys_suggest_the_prefix_first),
        ts_test(a_socket_path_leads_to_its_scheme),
        ts_test(a_closed_connection_suggests_the_proxy_option),
#if TS_TLS
        ts_test(an_unverified_certificate_asks_for_the_root),
#endif
    };

    if (access(RESOLVER, R_OK) != 0) { /* The loader would only warn, and the tool would ask the system's resolver. */
        fprintf(stderr, "%s is not built; use tests/run.sh\n", RESOLVER);
        return 1;
    }
    whole_table = argc > 1 && strcmp(argv[1], "--all") == 0;
    ts_need_server();
    return ts_run_spread(7, "causes", tests, COUNT(tests), NULL, NULL);
}
