/* SPDX-License-Identifier: MIT */
/* test_stack.c - no call takes more than 32 KiB of stack. Each kind of call runs on a thread whose stack was filled with a pattern,
 * and the deepest byte that has changed gives the figure. Link it with an optimized library, without sanitizers. */
#include "deployment.h"
#include "real.h"
#if TS_TLS
#include "../tls/tls_server.h"
#endif

#include "redlatch_async.h"

#include <poll.h>

enum { LIMIT = 32 * 1024, STACK = 512 * 1024, PATTERN = 0xa5 };

struct scene {
    const char *urls;
    rl_options options;
    rl_client *client, *rival;
    rl_report *report;
    bool outage; /* The calls are expected to fail. */
};

/* Each kind returns RL_OK, or the first status that it did not expect. */
typedef int call_fn(struct scene *scene);

static rl_request request_for(const struct scene *scene, const char *name)
{
    return (rl_request){
        .size = sizeof(rl_request), .name = name, .name_len = strlen(name), .ttl_ms = LONG, .wait_ms = scene->outage ? 300 : LONG};
}

static int cycle(struct scene *scene, const rl_request *request)
{
    rl_lock *lock;
    int status = rl_acquire_with(scene->client, request, scene->report, &lock);

    if (status)
        return status;
    status = rl_extend(lock, LONG, scene->report);
    int released = rl_release_with(lock, 0, scene->report);

    return status ? status : released;
}

static void ignore_event(rl_lock *lock, const rl_event *event, void *event_data)
{
    (void)lock, (void)event, (void)event_data;
}

/* Waits until the rival's lease has been cut short. */
static int cycle_behind_rival(struct scene *scene, rl_request *request)
{
    rl_request first = request_for(scene, request->name);
    rl_lock *held;
    int status = rl_acquire_with(scene->rival, &first, NULL, &held);

    status = status ? status : rl_release_after(held, 100, NULL);
    request->on_event = ignore_event;
    return status && !scene->outage ? status : cycle(scene, request);
}

static int new_client(struct scene *scene)
{
    rl_request request = request_for(scene, "new");
    struct scene fresh = *scene;
    int status = rl_client_new(scene->urls, &scene->options, &fresh.client, NULL);

    if (status)
        return status;
    status = cycle(&fresh, &request);
    rl_client_free(fresh.client);
    return status;
}

static int waiting(struct scene *scene)
{
    rl_request request = request_for(scene, "wait");

    request.renew = 1;
    return cycle_behind_rival(scene, &request);
}

static int fencing(struct scene *scene)
{
    rl_request request = request_for(scene, "fence");

    request.fence = RL_FENCE_QUORUM;
    return cycle_behind_rival(scene, &request);
}

static int permit(struct scene *scene)
{
    rl_request request = request_for(scene, "permit");

    request.permits = 3;
    return cycle_behind_rival(scene, &request);
}

static int owner(struct scene *scene)
{
    rl_request request = request_for(scene, "owned");

    request.owner = RL_OWNER_THREAD;
    return cycle_behind_rival(scene, &request);
}

static int several_names(struct scene *scene)
{
    static const char *const names[] = {"{all}a", "{all}b"};
    rl_request request = request_for(scene, "");
    rl_lock *lock;
    int status = rl_acquire_all(scene->client, names, NULL, 2, &request, scene->report, &lock);

    return status ? status : rl_release(lock);
}

static void ignore_name(const void *name, size_t name_len, void *user_data)
{
    (void)name, (void)name_len, (void)user_data;
}

static void ignore_holder(const rl_node_result *holder, void *user_data)
{
    (void)holder, (void)user_data;
}

static void ignore_wait(const rl_wait *wait, void *user_data)
{
    (void)wait, (void)user_data;
}

static int inspection(struct scene *scene)
{
    uint64_t cursor = 0, page = 0;
    int statuses[] = {rl_client_check(scene->client, scene->report), rl_inspect(scene->client, "free", 4, scene->report),
                      rl_find_locks(scene->client, 0, "*", &cursor, ignore_name, NULL, scene->report),
                      rl_find_holders(scene->client, 0, "free", 4, &page, ignore_holder, NULL, scene->report),
                      rl_find_waits(scene->client, "free", 4, ignore_wait, NULL, scene->report)};

    for (size_t i = 0; i < sizeof statuses / sizeof *statuses; i++)
        if (statuses[i] && statuses[i] != RL_E_UNSUPPORTED)
            return statuses[i];
    return RL_OK;
}

/* The first is not the reader that an inspection shows, so the list is searched. */
static int breaking(struct scene *scene)
{
    rl_request request;
    rl_lock *locks[2] = {NULL, NULL};
    int status = RL_OK;

    rl_request_init(&request);
    request.name = "broken";
    request.name_len = 6;
    request.shared = 1;
    for (int i = 0; i < 2 && !status; i++) {
        request.ttl_ms = (int64_t)LONG * (i + 1);
        status = rl_acquire_with(scene->client, &request, NULL, &locks[i]);
    }
    for (int i = 0; i < 2; i++) {
        status = status ? status : rl_break(scene->client, "broken", 6, rl_lock_holder_id(locks[i]), scene->report);
        rl_lock_free(locks[i]);
    }
    return status;
}

static int election(struct scene *scene)
{
    rl_election_options options;
    rl_election_event event = {.size = sizeof event};
    rl_leader leader = {.size = sizeof leader};
    static char value[RL_LEADER_BUFFER];
    rl_election *campaign;

    rl_election_options_init(&options);
    options.name = "leader";
    options.name_len = 6;
    options.lease_ms = 4 * (int64_t)LONG; /* The node timeout has to fit. */
    int status = rl_election_new(scene->client, &options, &campaign);

    if (status)
        return status;
    while (!status && rl_election_check(campaign) != RL_OK)
        status = rl_election_next(campaign, scene->outage ? 100 : LONG, &event);
    status = status ? status : rl_leader_ask(scene->client, "leader", 6, value, &leader, scene->report);
    rl_election_free(campaign);
    return status;
}

static int settings_and_texts(struct scene *scene)
{
    static char text[1 << 16];
    rl_options options = scene->options;
    const char *urls;
    rl_stats *stats;
    int status = rl_stats_new(&stats);

    status = status ? status : rl_client_stats(scene->client, stats);
    (void)rl_stats_text((const rl_stats *const[]){stats}, NULL, 1, text, sizeof text);
    rl_stats_free(stats);
    (void)rl_report_format(scene->report, text, sizeof text);
    (void)rl_find_fault(scene->urls, &scene->options, NULL, NULL);
    if (rl_options_read("/dev/null", &options, text, sizeof text, &urls, NULL) == RL_E_NO_MEMORY)
        return RL_E_NO_MEMORY;
    return status ? status : rl_client_update_credentials(scene->client, scene->urls, NULL);
}

struct burst {
    int running, status;
};

static void released(int status, const rl_report *report, void *user_data)
{
    struct burst *burst = user_data;

    (void)report;
    burst->status = burst->status ? burst->status : status;
    burst->running--;
}

static void acquired(int status, rl_lock *lock, const rl_report *report, void *user_data)
{
    if (status || (status = rl_async_release(lock, released, user_data)))
        released(status, report, user_data);
}

/* Several requests for each of several names, so that commands are merged and waiters call each other. */
static int async_burst(struct scene *scene)
{
    static const char *const names[] = {"{burst}a", "{burst}b", "{burst}c", "{burst}d"};
    struct burst burst = {0};
    rl_async *async;

    burst.status = rl_async_open(scene->urls, &scene->options, &async, NULL);
    if (burst.status)
        return burst.status;
    for (int i = 0; i < 32; i++) {
        rl_request request = request_for(scene, names[i % 4]);
        burst.running += rl_async_acquire(async, &request, acquired, &burst, NULL) == RL_OK;
    }
    struct pollfd ready = {.fd = rl_async_fd(async), .events = POLLIN};

    while (burst.running && poll(&ready, 1, -1) >= 0)
        (void)rl_async_process(async);
    rl_async_free(async);
    return burst.status;
}

/* ---- Measuring ------------------------------------------------------------------------------- */

struct measurement {
    call_fn *call;
    struct scene *scene;
    uintptr_t top;
    int status;
};

static void *run_call(void *arg)
{
    struct measurement *measurement = arg;

    measurement->top = (uintptr_t)__builtin_frame_address(0);
    measurement->status = measurement->call(measurement->scene);
    return NULL;
}

static size_t stack_of(struct measurement *measurement)
{
    static _Alignas(4096) unsigned char stack[STACK];
    pthread_attr_t attributes;
    pthread_t thread;
    size_t unused = 0;

    memset(stack, PATTERN, sizeof stack);
    ts_equal(pthread_attr_init(&attributes), 0);
    ts_equal(pthread_attr_setstack(&attributes, stack, sizeof stack), 0);
    ts_equal(pthread_create(&thread, &attributes, run_call, measurement), 0);
    ts_equal(pthread_join(thread, NULL), 0);
    pthread_attr_destroy(&attributes);
    while (stack[unused] == PATTERN)
        unused++;
    return measurement->top - (uintptr_t)&stack[unused];
}

static void measure_each_kind(struct scene *scene, const char *where, size_t limit)
{
#define KIND(call) #call, call
    static const struct {
        const char *name;
        call_fn *call;
    } kinds[] = {{KIND(new_client)}, {KIND(waiting)},       {KIND(fencing)},           {KIND(permit)},
                 {KIND(owner)},      {KIND(several_names)}, {KIND(inspection)},        {KIND(breaking)},
                 {KIND(election)},   {KIND(async_burst)},   {KIND(settings_and_texts)}};
    size_t most = 0;

    for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++) {
        struct measurement measurement = {.call = kinds[i].call, .scene = scene};
        size_t used = stack_of(&measurement);
        int status = measurement.status;

        ts_check(used <= limit, "%s, %s: %zu bytes of stack", where, kinds[i].name, used);
        ts_check(!status || scene->outage || status == RL_E_UNSUPPORTED, "%s, %s: %s", where, kinds[i].name, rl_strstatus(status));
        most = used > most ? used : most;
    }
    print_message("%s: at most %zu bytes of stack\n", where, most);
}

/* Returns a client that has used the victim. */
static rl_client *connected_client(const struct scene *scene)
{
    rl_client *client = client_with(scene->urls, &scene->options);
    rl_lock *lock;

    ts_equal(rl_acquire(client, "wait", SOON, LONG, &lock), RL_OK);
    (void)rl_release(lock);
    return client;
}

/* Measures with all servers, and again after the death of the victim. */
static void measure(const char *where, const char *urls, const rl_tls *tls, ts_server *victim)
{
    struct scene scene = {.urls = urls, .report = new_report()};
    size_t limit = tls ? 2 * LIMIT : LIMIT;

    rl_options_init(&scene.options);
    scene.options.node_timeout_ms = SOON;
    scene.options.max_ttl_ms = 4 * (int64_t)LONG;
    scene.options.tls = tls;
    if (rl_client_new(urls, &scene.options, &scene.client, NULL) == RL_E_UNSUPPORTED) { /* a build without this topology */
        rl_report_free(scene.report);
        print_message("%s: not in this build\n", where);
        return;
    }
    scene.rival = client_with(urls, &scene.options);
    measure_each_kind(&scene, where, limit);
    rl_client_free(scene.rival);
    rl_client_free(scene.client);

    scene.options.node_timeout_ms = 300; /* Behind Sentinel and in a cluster, each call waits this long for a new primary. */
    scene.client = connected_client(&scene);
    scene.rival = connected_client(&scene);
    ts_server_kill(victim);
    scene.outage = true;
    measure_each_kind(&scene, "... during an outage", limit);
    rl_client_free(scene.rival);
    rl_client_free(scene.client);
    rl_report_free(scene.report);
}

static int use_a_kilobyte_too_much(struct scene *scene)
{
    volatile char bytes[LIMIT + 1024];

    bytes[0] = (char)scene->outage;
    return bytes[0];
}

static void an_excess_is_seen(void **state)
{
    (void)state;
    ts_between(stack_of(&(struct measurement){.call = use_a_kilobyte_too_much, .scene = &(struct scene){0}}), LIMIT + 1, 2 * LIMIT);
}

static void one_server(void **state)
{
    ts_server *server = ts_server_start(NULL);

    (void)state;
    measure("one server", ts_server_url(server), NULL, server);
}

static void five_servers(void **state)
{
    ts_servers servers;

    (void)state;
    ts_servers_start(&servers, 5, NULL);
    measure("five servers", servers.urls, NULL, servers.at[0]);
}

static void behind_sentinel(void **state)
{
    ts_deployment *deployment = ts_sentinel_start(&(ts_deployment_options){.replicas = 1});

    (void)state;
    measure("Sentinel", deployment->url, NULL, ts_primary_at(deployment, 0));
}

static void in_a_cluster(void **state)
{
    ts_deployment *deployment = ts_cluster_start(&(ts_deployment_options){0});

    (void)state;
    measure("Cluster", deployment->url, NULL, ts_primary_of(deployment, "rl:wait"));
}

#if TS_TLS
/* OpenSSL's share is not ours to promise, so this has twice the limit. */
static void with_tls(void **state)
{
    struct tls_server server;

    (void)state;
    ts_make_dir(certs, sizeof certs);
    make_cert(certs, "ca", NULL, "authority", NULL, 2);
    make_cert(certs, "server", "ca", "server", "IP:127.0.0.1", 2);
    tls_start(&server, "server", NULL);
    measure("TLS", server.url, &(rl_tls){.size = sizeof(rl_tls), .ca_file = cert_path("ca", "crt")}, server.server);
    tls_stop(&server);
}
#endif

int main(void)
{
    const struct CMUnitTest tests[] = {
        ts_test(an_excess_is_seen),
        ts_test(one_server),
        ts_test(five_servers),
        ts_test(behind_sentinel),
        ts_test(in_a_cluster),
#if TS_TLS
        ts_test(with_tls),
#endif
    };

    ts_need_server();
    return ts_run_spread(5, "stack", tests, sizeof tests / sizeof *tests, NULL, NULL);
}
