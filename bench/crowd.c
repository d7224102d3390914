/* SPDX-License-Identifier: MIT */
/* crowd.c - how often a lock is granted while most of its callers give up, as the requests of a web service do under load.
 *
 * The servers are distant, since a turn is wasted when its waiter leaves while the news is on its way. Lite is the baseline: it polls,
 * so it has no turns to waste, and it is plain Redlock, whose try-locks split the vote on several servers.
 */
#include "bench.h"
#include "relay.h"

#include "../tests/support/lite.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>

enum { MAX_CALLERS = 256, PERMITS = 3, CALLERS_PER_WRITER = 4 };
enum { ROUND_TRIP_MS = 20, PATIENCE_MS = 300, WORK_MS = 20, MEAN_PAUSE_MS = 20, TTL_MS = 10000, WARM_UP_MS = 700 };
enum { NODE_TIMEOUT_MS = 2000 }; /* The callers share the machine with their servers, and must not take it for an outage. */
static constexpr int64_t MS = 1000000;

enum kind { LITE, EXCLUSIVE, PERMIT, MULTI_LOCK, WRITER_OR_READER };
enum giving_up { TIMES_OUT, CANCELS, TRIES_ONCE };

struct scene {
    enum kind kind;
    enum giving_up giving_up;
    bool one_client; /* All callers share it. Otherwise each has its own. */
};

struct caller {
    struct crowd *crowd;
    pthread_t thread;
    rl_client *client;
    struct rl_lite_client *lite;
    bool reads;
    unsigned seed;
    rl_cancel *cancel; /* of the call that is under way, or NULL */
    int64_t cancel_at;
};

struct crowd {
    struct scene scene;
    int count;
    char names[2][32];
    struct caller callers[MAX_CALLERS];
    pthread_mutex_t mutex; /* guards each caller's cancel and cancel_at */
    pthread_barrier_t warm;
    atomic_bool over;
    atomic_int running;
    atomic_long calls, grants, errors; /* without those of readers */
};

static void set_cancel(struct caller *caller, rl_cancel *cancel)
{
    pthread_mutex_lock(&caller->crowd->mutex);
    caller->cancel = cancel;
    caller->cancel_at = now_ns() + PATIENCE_MS * MS;
    pthread_mutex_unlock(&caller->crowd->mutex);
}

static void cancel_overdue_calls(struct crowd *crowd)
{
    pthread_mutex_lock(&crowd->mutex);
    int64_t now = now_ns();
    for (struct caller *caller = crowd->callers; caller < crowd->callers + crowd->count; caller++) {
        if (caller->cancel && now >= caller->cancel_at) {
            rl_cancel_set(caller->cancel);
            caller->cancel = nullptr;
        }
    }
    pthread_mutex_unlock(&crowd->mutex);
}

static int64_t wait_ms_of(const struct scene *scene)
{
    static const int64_t waits[] = {[TIMES_OUT] = PATIENCE_MS, [CANCELS] = RL_FOREVER, [TRIES_ONCE] = 0};

    return waits[scene->giving_up];
}

static int acquire(struct caller *caller, rl_lock **ret_lock)
{
    const struct crowd *crowd = caller->crowd;
    const char *const names[] = {crowd->names[0], crowd->names[1]};
    rl_request request;

    rl_request_init(&request);
    request.name = names[0];
    request.name_len = strlen(names[0]);
    request.ttl_ms = TTL_MS;
    request.wait_ms = wait_ms_of(&crowd->scene);
    request.permits = crowd->scene.kind == PERMIT ? PERMITS : 0;
    request.shared = caller->reads;
    if (crowd->scene.giving_up == CANCELS && rl_cancel_new(caller->client, &request.cancel) != RL_OK)
        die("rl_cancel_new: %s", rl_last_error());
    set_cancel(caller, request.cancel);
    int rc = crowd->scene.kind == MULTI_LOCK ? rl_acquire_all(caller->client, names, nullptr, 2, &request, nullptr, ret_lock)
                                             : rl_acquire_with(caller->client, &request, nullptr, ret_lock);
    set_cancel(caller, nullptr);
    rl_cancel_free(request.cancel);
    return rc;
}

/* Connects, and loads the scripts. When 256 clients do that at once, it would distort the first seconds. */
static void warm_up(struct caller *caller)
{
    struct crowd *crowd = caller->crowd;
    struct rl_lite_lock *lite_lock = nullptr;
    char name[40];

    (void)snprintf(name, sizeof name, "bench-caller-%td", caller - crowd->callers);
    if (!caller->lite)
        release_or_die(acquire_or_die(caller->client, name, TTL_MS), 0);
    else if (rl_lite_acquire(caller->lite, name, TTL_MS, TTL_MS, &lite_lock) != RL_OK || rl_lite_release(lite_lock) != RL_OK)
        die("lite cannot take a free lock: %s", rl_lite_last_error());
    pthread_barrier_wait(&crowd->warm);
}

/* Returns the result of the acquisition. Both editions have the same codes. */
static int work_under_lock(struct caller *caller)
{
    const struct crowd *crowd = caller->crowd;
    struct rl_lite_lock *lite_lock = nullptr;
    rl_lock *lock = nullptr;
    int rc = caller->lite ? rl_lite_acquire(caller->lite, crowd->names[0], TTL_MS, wait_ms_of(&crowd->scene), &lite_lock)
                          : acquire(caller, &lock);

    if (rc == RL_OK) {
        sleep_ns(WORK_MS * MS);
        (void)(lock ? rl_release(lock) : rl_lite_release(lite_lock)); /* A failure shows as fewer grants. */
    }
    return rc;
}

static void *caller_main(void *arg)
{
    struct caller *caller = arg;
    struct crowd *crowd = caller->crowd;

    warm_up(caller);
    sleep_ns(rand_r(&caller->seed) % (PATIENCE_MS * MS)); /* Otherwise all would give up in step. */
    while (!crowd->over) {
        int rc = work_under_lock(caller);

        if (rc < 0 && rc != RL_E_NO_QUORUM)
            die("an acquisition failed: %s", caller->lite ? rl_lite_last_error() : rl_last_error());
        if (!caller->reads) {
            crowd->calls++;
            crowd->grants += rc == RL_OK;
            crowd->errors += rc == RL_E_NO_QUORUM;
        }
        sleep_ns(rand_r(&caller->seed) % (MS * MEAN_PAUSE_MS * 2));
    }
    crowd->running--;
    return nullptr;
}

static void start_caller(struct crowd *crowd, int index, const char *urls)
{
    struct caller *caller = &crowd->callers[index];
    rl_options options;

    rl_options_init(&options);
    options.node_timeout_ms = NODE_TIMEOUT_MS;
    *caller = (struct caller){
        .crowd = crowd, .reads = crowd->scene.kind == WRITER_OR_READER && index % CALLERS_PER_WRITER, .seed = (unsigned)index};
    if (crowd->scene.kind == LITE)
        caller->lite = ts_lite_client(urls, (struct ts_lite_options){.node_timeout_ms = NODE_TIMEOUT_MS});
    else
        caller->client = crowd->scene.one_client && index ? crowd->callers[0].client : client_or_die(urls, &options);
    if ((!caller->lite && !caller->client) || pthread_create(&caller->thread, nullptr, caller_main, caller))
        die("cannot start a caller");
}

/* Each crowd has names of its own, so that it meets nothing that an earlier one has left. */
static struct crowd *crowd_start(const struct scene *scene, int count, const char *urls)
{
    static int serial;
    struct crowd *crowd = zalloc(sizeof *crowd);

    crowd->scene = *scene;
    crowd->running = crowd->count = count;
    pthread_mutex_init(&crowd->mutex, nullptr);
    pthread_barrier_init(&crowd->warm, nullptr, (unsigned)count + 1);
    for (int i = 0; i < 2; i++)
        (void)snprintf(crowd->names[i], sizeof crowd->names[i], "bench-crowd-%d", ++serial);
    for (int i = 0; i < count; i++)
        start_caller(crowd, i, urls);
    pthread_barrier_wait(&crowd->warm);
    return crowd;
}

static void crowd_run_for(struct crowd *crowd, int64_t ms)
{
    for (int64_t end = now_ns() + ms * MS; now_ns() < end; sleep_ns(MS))
        cancel_overdue_calls(crowd);
}

static void crowd_end(struct crowd *crowd)
{
    crowd->over = true;
    while (crowd->running)
        crowd_run_for(crowd, 1);
    for (int i = 0; i < crowd->count; i++) {
        pthread_join(crowd->callers[i].thread, nullptr);
        rl_lite_client_free(crowd->callers[i].lite);
        if (!crowd->scene.one_client || i == 0)
            rl_client_free(crowd->callers[i].client);
    }
    pthread_barrier_destroy(&crowd->warm);
    pthread_mutex_destroy(&crowd->mutex);
    free(crowd);
}

static double grants_per_second(struct bench *bench, const struct scene *scene, int count, const struct nodes *nodes,
                                const char *label)
{
    struct relay relay;
    char name[64];

    relay_start(&relay, nodes->at, nodes->count, ROUND_TRIP_MS * INT64_C(1000)); /* A new one has no backlog of the last crowd. */
    struct crowd *crowd = crowd_start(scene, count, relay.urls);

    crowd_run_for(crowd, WARM_UP_MS);
    crowd->calls = crowd->grants = crowd->errors = 0;
    int64_t start = now_ns();
    crowd_run_for(crowd, bench->quick ? 1000 : 3000);
    double rate = (double)crowd->grants * 1e9 / (double)(now_ns() - start);
    long errors = crowd->errors, calls = crowd->calls;

    crowd_end(crowd);
    relay_stop(&relay);
    (void)snprintf(name, sizeof name, "grants to %d callers", count);
    report_figure(&bench->report, "crowd", label, name, rate, "/s");
    (void)snprintf(name, sizeof name, "errors of %d callers", count);
    report_figure(&bench->report, "crowd", label, name, errors ? 100.0 * (double)errors / (double)calls : 0, "%");
    return rate;
}

static void compare_sizes(struct bench *bench, const struct nodes *nodes, const struct scene *scene)
{
    static const char *const kinds[] = {[LITE] = "lite",
                                        [EXCLUSIVE] = "exclusive",
                                        [PERMIT] = "permits",
                                        [MULTI_LOCK] = "multi-locks",
                                        [WRITER_OR_READER] = "writers among readers"};
    static const char *const ways[] = {[TIMES_OUT] = "time out", [CANCELS] = "cancel", [TRIES_ONCE] = "try once"};
    char label[64];

    (void)snprintf(label, sizeof label, "N=%d, %s, %s %s", nodes->count, kinds[scene->kind],
                   scene->one_client ? "threads" : "clients", ways[scene->giving_up]);
    printf("\n");
    double of_few = grants_per_second(bench, scene, 4, nodes, label);
    double of_many = grants_per_second(bench, scene, 64, nodes, label);
    double of_most = bench->quick ? of_many : grants_per_second(bench, scene, MAX_CALLERS, nodes, label);
    double least = of_most < of_many ? of_most : of_many;

    report_goal(&bench->report, "P8", AT_LEAST, 0.5, NO_GATE, of_few > 0 ? least / of_few : 0, "%s: grants to a crowd / to 4",
                label);
}

static void crowds_on(struct bench *bench, int nodes_count)
{
    static const struct scene scenes[] = {
        {.kind = LITE, .giving_up = TIMES_OUT},           {.kind = LITE, .giving_up = TRIES_ONCE},
        {.kind = EXCLUSIVE, .giving_up = TIMES_OUT},      {.kind = EXCLUSIVE, .giving_up = CANCELS},
        {.kind = EXCLUSIVE, .giving_up = TRIES_ONCE},     {.kind = PERMIT, .giving_up = TIMES_OUT},
        {.kind = PERMIT, .giving_up = CANCELS},           {.kind = PERMIT, .giving_up = TRIES_ONCE},
        {.kind = MULTI_LOCK, .giving_up = TIMES_OUT},     {.kind = MULTI_LOCK, .giving_up = CANCELS},
        {.kind = MULTI_LOCK, .giving_up = TRIES_ONCE},    {.kind = WRITER_OR_READER, .giving_up = TIMES_OUT},
        {.kind = WRITER_OR_READER, .giving_up = CANCELS},
    };
    struct nodes nodes;

    if (!nodes_open(&nodes, nodes_count, OVER_TCP, nullptr))
        die("cannot start the servers");
    for (size_t i = 0; i < sizeof scenes / sizeof *scenes; i++) {
        struct scene scene = scenes[i];

        compare_sizes(bench, &nodes, &scene);
        scene.one_client = true;
        if (scene.kind != LITE && !bench->quick) /* The threads of a lite client take turns. */
            compare_sizes(bench, &nodes, &scene);
    }
    nodes_close(&nodes);
}

void scenario_crowd(struct bench *bench)
{
    struct rlimit files;

    if (getrlimit(RLIMIT_NOFILE, &files) == 0) { /* 256 clients of several servers need more than the usual 1,024. */
        files.rlim_cur = files.rlim_max;
        (void)setrlimit(RLIMIT_NOFILE, &files);
    }
    unpin();
    for (int count = 1; count <= 5; count += 2) {
        if (wanted(bench, count))
            crowds_on(bench, count);
    }
}
