/* SPDX-License-Identifier: MIT */
/* test_deadlock.c - deadlock detection (N5 to N8) on real servers.
 *
 * RL_TEST_SECONDS sets the length of the case with ordered contention. */
#include "real.h"

#include "deployment.h"
#include "redlatch_async.h"

#include <inttypes.h>
#include <poll.h>
#include <sys/mman.h>
#include <unistd.h>

enum { PROMISED_MS = 5000, WRITE = 0, READ = -1 }; /* A mode above 0 is a number of permits. */

static rl_request request_for(const char *name, int mode, uint64_t owner)
{
    rl_request request;

    rl_request_init(&request);
    request.name = name;
    request.name_len = strlen(name);
    request.ttl_ms = 2 * (int64_t)LONG;
    request.wait_ms = RL_FOREVER;
    request.shared = mode == READ;
    request.permits = mode > 0 ? (uint32_t)mode : 0;
    request.owner = owner;
    return request;
}

/* ---- Cycles of processes --------------------------------------------------------------------- */

enum kind { EXCLUSIVE, READERS, MULTI, KINDS };
enum { SIZES = 3, LARGEST = 10 };
static const int sizes[SIZES] = {2, 3, LARGEST};

struct ring { /* shared by its processes */
    const char *urls;
    enum kind kind;
    int size;
    atomic_bool may_start;
    atomic_int joined, holding, victims;
    _Atomic int64_t closed_at, broken_at;
    char message[1024];
};

/* With READERS, every other name is held for reading and wanted for writing, and the rest the other way round. */
static int take_link(rl_client *client, const struct ring *ring, int link, bool is_first, rl_lock **ret_lock)
{
    char names[2][32];
    const char *const both[] = {names[0], names[1]};

    snprintf(names[0], sizeof names[0], "{%d-%d-%d}shared", (int)ring->kind, ring->size, link);
    snprintf(names[1], sizeof names[1], "{%d-%d-%d}%s", (int)ring->kind, ring->size, link, is_first ? "held" : "free");
    rl_request request = request_for(names[0], ring->kind == READERS && link % 2 == is_first ? READ : WRITE, RL_OWNER_THREAD);

    request.renew = 1;
    if (ring->kind == MULTI)
        return rl_acquire_all(client, both, NULL, 2, &request, NULL, ret_lock);
    return rl_acquire_with(client, &request, NULL, ret_lock);
}

static int run_member(int out, void *arg)
{
    struct ring *ring = arg;
    int place = ring->joined++;

    while (!ring->may_start)
        ts_sleep_ms(20);
    rl_options options = options_with(SOON, 300);
    options.trust = RL_TRUST_DEFAULT;
    options.max_ttl_ms = 2 * (int64_t)LONG;
    rl_client *client = client_with(ring->urls, &options);
    rl_lock *first, *second;

    (void)out;
    ts_check(take_link(client, ring, place, true, &first) == RL_OK, "%s", rl_last_error());
    for (ring->holding++; ring->holding < ring->size;)
        ts_sleep_ms(20);
    ring->closed_at = ts_mono_ms();
    int rc = take_link(client, ring, (place + 1) % ring->size, false, &second);
    if (rc == RL_E_DEADLOCK) {
        char thread[48];
        snprintf(thread, sizeof thread, ", thread %d) holds", (int)getpid()); /* on Linux, the id of a first thread */
        ts_check(strstr(rl_last_error(), thread), "%s", rl_last_error());
        ring->victims++;
        ring->broken_at = ts_mono_ms();
        snprintf(ring->message, sizeof ring->message, "%s", rl_last_error());
    } else {
        ts_check(rc == RL_OK, "%s", rl_last_error());
        rl_release(second);
    }
    rl_release(first);
    rl_client_free(client);
    return 0;
}

static int count_of(const char *text, const char *words)
{
    int count = 0;

    for (; (text = strstr(text, words)); text++)
        count++;
    return count;
}

/* All rings run at once. */
static void check_cycles(const char *urls)
{
    enum { RINGS = KINDS * SIZES };
    struct ring *rings = mmap(NULL, RINGS * sizeof *rings, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    ts_child children[RINGS * LARGEST];
    rl_client *client = client_with(urls, NULL);
    int count = 0;
    int64_t slowest = 0;

    for (int64_t end = ts_mono_ms() + SOON; rl_client_vouch(client, NULL) != RL_OK;)
        ts_check(!ts_is_past(end), "the servers do not answer");
    rl_client_free(client);
    for (int i = 0; i < RINGS; i++) {
        rings[i] = (struct ring){.urls = urls, .kind = (enum kind)(i / SIZES), .size = sizes[i % SIZES]};
        for (int j = 0; j < rings[i].size; j++)
            children[count++] = ts_child_start(run_member, &rings[i]);
    }
    /* The proxies' threads must rest during the forks: ASan's allocator stays locked in a child if one of them was inside it. */
    for (int i = 0; i < RINGS; i++)
        rings[i].may_start = true;
    for (int i = 0; i < count; i++)
        ts_equal(ts_child_wait(&children[i], LONG), 0);
    for (const struct ring *ring = rings; ring < rings + RINGS; ring++) {
        ts_equal(ring->victims, 1);
        ts_took(ring->broken_at - ring->closed_at, 1000, PROMISED_MS + ts_held_up_ms());
        ts_check(count_of(ring->message, "}shared and waits for {") == ring->size, "%s", ring->message);
        if (ring->broken_at - ring->closed_at > slowest)
            slowest = ring->broken_at - ring->closed_at;
    }
    print_message("the slowest of %d cycles was broken after %" PRId64 " ms\n", RINGS, slowest);
    munmap(rings, RINGS * sizeof *rings);
}

static void cycles_on_one_server(void **state)
{
    (void)state;
    check_cycles(ts_server_url(P1));
}

static void cycles_on_three_servers(void **state)
{
    (void)state;
    struct net net;

    net_start(&net);
    for (int i = 0; i < 3; i++)
        ts_proxy_delay(net.at[i], TS_BOTH, 2);
    check_cycles(net.urls);
}

static void cycles_behind_sentinel(void **state)
{
    (void)state;
    check_cycles(ts_sentinel_start(&(ts_deployment_options){0})->url);
}

static void cycles_in_a_cluster(void **state)
{
    (void)state;
    check_cycles(ts_cluster_start(&(ts_deployment_options){0})->url);
}

/* ---- Shapes of cycles, among the owners of one async client ---------------------------------- */

enum { NOT_YET = 100 };

struct call {
    int status;
    rl_lock *lock;
    rl_op *op;
    char report[256];
};

static rl_async *async;

static void open_async(const char *urls)
{
    rl_options options = options_with(SOON, 300);

    ts_equal(rl_async_open(urls, &options, &async, NULL), RL_OK);
}

static void turn(void)
{
    poll(&(struct pollfd){rl_async_fd(async), POLLIN, 0}, 1, 10);
    ts_equal(rl_async_process(async), RL_OK);
}

#define AWAIT(condition)                                                                                                           \
    for (int64_t end_ = ts_mono_ms() + LONG; !(condition); turn())                                                                 \
    ts_check(!ts_is_past(end_), "in vain: %s", #condition)

static void run_for(int64_t ms)
{
    for (int64_t end = ts_mono_ms() + ms; ts_mono_ms() < end;)
        turn();
}

static void on_acquired(int status, rl_lock *lock, const rl_report *report, void *data)
{
    struct call *call = data;

    call->status = status;
    call->lock = lock;
    rl_report_format(report, call->report, sizeof call->report);
}

static void begin_with(struct call *call, const rl_request *request)
{
    call->status = NOT_YET;
    ts_equal(rl_async_acquire(async, request, on_acquired, call, &call->op), RL_OK);
}

static void begin(struct call *call, const char *name, int mode, uint64_t owner)
{
    rl_request request = request_for(name, mode, owner);

    begin_with(call, &request);
}

static rl_lock *get(const char *name, int mode, uint64_t owner)
{
    struct call call;

    begin(&call, name, mode, owner);
    AWAIT(call.status != NOT_YET);
    ts_equal(call.status, RL_OK);
    return call.lock;
}

static void close_async(rl_lock *const *locks, size_t count)
{
    rl_async_free(async);
    for (size_t i = 0; i < count; i++)
        rl_lock_free(locks[i]);
}

static const struct call *await_victim(const struct call *one, const struct call *other)
{
    AWAIT(one->status != NOT_YET || other->status != NOT_YET);
    run_for(500);
    ts_equal(one->status + other->status, RL_E_DEADLOCK + NOT_YET);
    return one->status == RL_E_DEADLOCK ? one : other;
}

/* Owner 1 keeps waiting, so owner 2 is the victim. */
static void the_report_and_the_log_name_the_cycle(void **state)
{
    (void)state;
    rl_request patient_request = request_for("b\n", WRITE, 1);
    rl_log_record record = {.size = sizeof record};
    struct call calls[2];
    char expected[512], line[512];

    open_async(p.urls);
    ts_server_kill(P2);
    ts_equal(rl_async_log(async, 8, RL_LOG_DEADLOCK), RL_OK);
    rl_lock *locks[] = {get("a", WRITE, 1), get("b\n", WRITE, 2)};
    const char *label = strchr(rl_lock_token(locks[0]), ':') + 1;

    patient_request.keep_waiting = 1;
    begin_with(&calls[0], &patient_request);
    begin(&calls[1], "a", WRITE, 2);
    assert_ptr_equal(await_victim(&calls[0], &calls[1]), &calls[1]);
    snprintf(expected, sizeof expected,
             "%s (%016" PRIx64 ", owner 2) holds b%%0a and waits for a; %s (%016" PRIx64 ", owner 1) holds a and waits for b%%0a",
             label, rl_lock_holder_id(locks[1]), label, rl_lock_holder_id(locks[0]));
    expected[sizeof calls[1].report - 1] = '\0';
    assert_string_equal(calls[1].report, expected);
    for (int i = 1; i <= 2; i++) {
        ts_equal(rl_async_log_read(async, &record), 1);
        rl_log_text(&record, line, sizeof line);
        snprintf(expected, sizeof expected, "\"holder\":\"%016" PRIx64 "\",\"place\":%d}", rl_lock_holder_id(locks[2 - i]), i);
        ts_check(strstr(line, i == 1 ? "\"deadlock\",\"name\":\"b%0a\"" : "\"name\":\"a\"") && strstr(line, expected), "%s", line);
    }
    ts_equal(rl_async_log_read(async, &record), 0);
    ts_equal(rl_async_release(locks[1], NULL, NULL), RL_OK);
    AWAIT(calls[0].status == RL_OK);
    AWAIT(!*ts_command(P1, "KEYS rl:redlatch-waits:*"));
    locks[1] = calls[0].lock;
    close_async(locks, 2);
}

/* The writer has no owner, so only the queue shows it. Until it comes there is no cycle, and the reader would not even wait. */
static void a_reader_waits_behind_a_writer(void **state)
{
    (void)state;
    struct call writer, calls[2];

    open_async(p.urls);
    rl_lock *locks[] = {get("a", READ, 1), get("b", WRITE, 2)};

    begin(&writer, "a", WRITE, 0);
    AWAIT(ts_servers_holding(&p, "{rl:a}:queue") > 0);
    begin(&calls[0], "b", WRITE, 1);
    begin(&calls[1], "a", READ, 2);
    assert_non_null(strstr(await_victim(&calls[0], &calls[1])->report, "holds b and waits for a behind a writer"));
    close_async(locks, 2);
}

static void permits_block_only_if_all_their_holders_wait(void **state)
{
    (void)state;
    struct call calls[3];

    open_async(ts_server_url(P1));
    rl_lock *locks[] = {get("pool", 2, 1), get("pool", 2, 2), get("b", WRITE, 3)};

    begin(&calls[0], "b", WRITE, 1);
    begin(&calls[2], "pool", 2, 3);
    run_for(3000);
    ts_equal(calls[0].status + calls[2].status, 2 * NOT_YET);
    begin(&calls[1], "b", WRITE, 2);
    AWAIT(calls[0].status + calls[1].status + calls[2].status != 3 * NOT_YET);
    run_for(500);
    ts_equal(calls[0].status + calls[1].status + calls[2].status, RL_E_DEADLOCK + 2 * NOT_YET);
    close_async(locks, 3);
}

/* Owner 1 stops waiting, but its edge is made to stay. It would be the victim's only evidence. */
static void a_stale_edge_is_no_deadlock(void **state)
{
    (void)state;
    rl_request patient_request = request_for("b", WRITE, 1);
    struct call calls[2];
    char key[64];

    open_async(ts_server_url(P1));
    rl_lock *locks[] = {get("a", WRITE, 1), get("b", WRITE, 2)};

    patient_request.keep_waiting = 1;
    begin_with(&calls[0], &patient_request);
    AWAIT(snprintf(key, sizeof key, "%s", ts_command(P1, "KEYS rl:redlatch-waits:*")) > 0);
    char *edge = ts_get(P1, key), lasting[512];
    snprintf(lasting, sizeof lasting, "%d%s", LONG, strchr(edge, ' '));
    free(edge);
    rl_op_cancel(calls[0].op);
    AWAIT(!ts_exists(P1, key));
    ts_set_px(P1, key, lasting, LONG);
    begin(&calls[1], "a", WRITE, 2);
    run_for(3000);
    ts_equal(calls[1].status, NOT_YET);
    close_async(locks, 2);
}

/* An operator breaks the second name of owner 1's lock, and owner 3 takes it. Owner 2 then waits for one who waits for nobody. */
static void a_broken_lock_closes_no_cycle(void **state)
{
    (void)state;
    rl_request request = request_for("", WRITE, 1);
    struct call calls[2] = {{.status = NOT_YET}};

    open_async(ts_server_url(P1));
    ts_equal(rl_async_acquire_all(async, (const char *const[]){"a", "x"}, NULL, 2, &request, on_acquired, calls, NULL), RL_OK);
    AWAIT(calls[0].status == RL_OK);
    ts_command(P1, "DEL rl:x");
    rl_lock *locks[] = {calls[0].lock, get("y", WRITE, 2), get("x", WRITE, 3)};

    begin(&calls[0], "y", WRITE, 1);
    begin(&calls[1], "x", WRITE, 2);
    run_for(3500);
    ts_equal(calls[0].status + calls[1].status, 2 * NOT_YET);
    close_async(locks, 3);
}

static void count_wait(const rl_wait *wait, void *count)
{
    (void)wait;
    ++*(int *)count;
}

static int edges_from(rl_client *observer, const char *name)
{
    int count = 0;

    ts_equal(rl_find_waits(observer, name, strlen(name), count_wait, &count, NULL), RL_OK);
    return count;
}

/* The key outlasts the lease, as it does with a lock-delay. A pass takes the newest lock first. */
static void an_expired_lease_gets_no_edge(void **state)
{
    (void)state;
    rl_client *observer = patient(ts_server_url(P1));
    rl_request brief = request_for("expired", WRITE, 1);
    struct call call;

    open_async(ts_server_url(P1));
    rl_lock *locks[3] = {get("wanted", WRITE, 0), get("held", WRITE, 1)};

    brief.ttl_ms = 500;
    begin_with(&call, &brief);
    AWAIT(call.status == RL_OK);
    locks[2] = call.lock;
    ts_set_px(P1, "rl:expired", rl_lock_token(call.lock), LONG);
    begin(&call, "wanted", WRITE, 1);
    AWAIT(edges_from(observer, "held") == 1);
    ts_equal(edges_from(observer, "expired"), 0);
    close_async(locks, 3);
    rl_client_free(observer);
}

/* Removing the last edge of a name deletes its key, which an expiry would do without a command. */
static void edges_are_removed_with_their_lock_or_their_wait(void **state)
{
    (void)state;
    struct call call;

    open_async(ts_server_url(P1));
    rl_lock *locks[] = {get("wanted", WRITE, 0), get("a", WRITE, 1)}, *freed = get("b", WRITE, 1);

    begin(&call, "wanted", WRITE, 1);
    AWAIT(count_of(ts_command(P1, "KEYS rl:redlatch-waits:*"), "waits") == 2);
    ts_command(P1, "CONFIG RESETSTAT");
    rl_lock_free(freed);
    AWAIT(count_of(ts_command(P1, "KEYS rl:redlatch-waits:*"), "waits") == 1 && ts_calls(P1, "del") == 1);
    rl_op_cancel(call.op);
    AWAIT(!*ts_command(P1, "KEYS rl:redlatch-waits:*"));
    ts_equal(ts_calls(P1, "del"), 2);
    close_async(locks, 2);
}

/* The permissions are those of a client that has no queue. */
static void denied_edges_only_hide_the_deadlock(void **state)
{
    (void)state;
    ts_server *server = ts_server_start((const char *const[]){"--user", "default", "on", "nopass", "~rl:?", "+@all", NULL});
    struct call calls[2];

    open_async(ts_server_url(server));
    rl_lock *locks[] = {get("a", WRITE, 1), get("b", WRITE, 2)};

    begin(&calls[0], "b", WRITE, 1);
    begin(&calls[1], "a", WRITE, 2);
    run_for(3000);
    ts_equal(calls[0].status + calls[1].status, 2 * NOT_YET);
    ts_command(server, "ACL SETUSER default ~rl:*");
    await_victim(&calls[0], &calls[1]);
    close_async(locks, 2);
}

/* ---- Cost ------------------------------------------------------------------------------------ */

static int64_t commands_of_nested_cycles(uint64_t owner)
{
    rl_client *client = patient(ts_server_url(P1));
    rl_request outer = request_for("a", WRITE, owner), inner = request_for("b", WRITE, owner);
    rl_lock *a, *b;

    warm_up(client);
    for (int i = 0; i < 100; i++) {
        ts_equal(rl_acquire_with(client, &outer, NULL, &a), RL_OK);
        ts_equal(rl_acquire_with(client, &inner, NULL, &b), RL_OK);
        ts_equal(rl_release(b) | rl_release(a), RL_OK);
    }
    int64_t count = ts_info_int(P1, "total_commands_processed");
    rl_client_free(client);
    return count;
}

static void an_owner_adds_no_command_to_a_free_lock(void **state)
{
    (void)state;
    ts_equal(commands_of_nested_cycles(RL_OWNER_THREAD), commands_of_nested_cycles(0));
}

/* The name in the cycle comes last in a pass. An edge that stayed there would hide the cycle from the owner's next wait. */
static void the_end_of_a_wait_removes_few_edges_and_those_of_a_cycle_first(void **state)
{
    (void)state;
    enum { NAMES_HELD = 300, MOST_CALLS = 101 };
    rl_client *observer = patient(ts_server_url(P1));
    rl_request patient_request = request_for("0", WRITE, 2);
    rl_lock *locks[NAMES_HELD + 1];
    struct call calls[2];

    open_async(ts_server_url(P1));
    for (int i = 0; i < NAMES_HELD; i++) {
        char name[16];
        snprintf(name, sizeof name, "%d", i);
        locks[i] = get(name, WRITE, 1);
    }
    locks[NAMES_HELD] = get("wanted", WRITE, 2);
    patient_request.keep_waiting = 1;
    begin_with(&calls[1], &patient_request);
    begin(&calls[0], "wanted", WRITE, 1);
    AWAIT(calls[0].status == RL_E_DEADLOCK);
    rl_lock_free(get("after the removals", WRITE, 0));
    ts_between(ts_calls(P1, "del"), 1, MOST_CALLS);
    ts_equal(edges_from(observer, "0"), 0);
    close_async(locks, NAMES_HELD + 1);
    rl_client_free(observer);
}

/* ---- Contention in a fixed order ------------------------------------------------------------- */

enum { PROCESSES = 6, THREADS = 6, NAMES = 8 };

struct contention { /* shared by the processes */
    int64_t end;
    atomic_uint seeds;
    atomic_long acquired, long_waits, deadlocks;
};

struct worker {
    struct contention *contention;
    rl_client *client;
};

/* Some waits time out and some holders dawdle, so that many edges come and go. */
static void take_in_order(const struct worker *worker, unsigned *seed)
{
    static const int modes[] = {WRITE, WRITE, READ, READ, 2};
    struct contention *contention = worker->contention;
    rl_lock *locks[NAMES];
    int count = 0, rc = RL_OK;

    for (int i = rand_r(seed) % NAMES; i < NAMES && rc == RL_OK; i += 1 + rand_r(seed) % 4) {
        char name[] = {(char)('a' + i), '\0'};
        rl_request request = request_for(name, modes[rand_r(seed) % 5], RL_OWNER_THREAD);
        int64_t began = ts_mono_ms();

        request.wait_ms = 1100 + rand_r(seed) % 3000;
        rc = rl_acquire_with(worker->client, &request, NULL, &locks[count]);
        contention->long_waits += count > 0 && ts_mono_ms() - began > 1000;
        contention->deadlocks += rc == RL_E_DEADLOCK;
        contention->acquired += rc == RL_OK;
        count += rc == RL_OK;
    }
    if (count > 0 && rand_r(seed) % 40 == 0)
        ts_sleep_ms(rand_r(seed) % 3000);
    while (count > 0)
        rl_release(locks[--count]);
}

static void *contend(void *arg)
{
    const struct worker *worker = arg;
    unsigned seed = worker->contention->seeds++;

    while (ts_mono_ms() < worker->contention->end)
        take_in_order(worker, &seed);
    return NULL;
}

static int run_contenders(int out, void *contention)
{
    struct worker worker = {contention, patient(p.urls)};
    pthread_t threads[THREADS];

    (void)out;
    for (int i = 0; i < THREADS; i++)
        ts_equal(pthread_create(&threads[i], NULL, contend, &worker), 0);
    for (int i = 0; i < THREADS; i++)
        pthread_join(threads[i], NULL);
    rl_client_free(worker.client);
    return 0;
}

static void ordered_contention_raises_no_alarm(void **state)
{
    (void)state;
    const char *asked = getenv("RL_TEST_SECONDS"); /* NOLINT(concurrency-mt-unsafe): there is one thread */
    int seconds = asked ? (int)strtol(asked, NULL, 10) : 3;
    struct contention *contention = mmap(NULL, sizeof *contention, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    ts_child children[PROCESSES];

    ts_time_limit(seconds + TS_DEFAULT_LIMIT_S);
    contention->end = ts_mono_ms() + 1000 * (int64_t)seconds;
    for (int i = 0; i < PROCESSES; i++)
        children[i] = ts_child_start(run_contenders, contention);
    for (int i = 0; i < PROCESSES; i++)
        ts_equal(ts_child_wait(&children[i], 1000 * (int64_t)seconds + LONG), 0);
    print_message("%ld locks, and %ld nested waits of over a second\n", (long)contention->acquired, (long)contention->long_waits);
    assert_true(contention->acquired > 0);
    ts_equal(contention->deadlocks, 0);
    munmap(contention, sizeof *contention);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        REAL_TEST(cycles_on_one_server),
        REAL_TEST(cycles_behind_sentinel),
        REAL_TEST(the_report_and_the_log_name_the_cycle),
        REAL_TEST(a_reader_waits_behind_a_writer),
        REAL_TEST(cycles_on_three_servers),
        REAL_TEST(an_owner_adds_no_command_to_a_free_lock),
        REAL_TEST(permits_block_only_if_all_their_holders_wait),
        REAL_TEST(a_stale_edge_is_no_deadlock),
        REAL_TEST(denied_edges_only_hide_the_deadlock),
        REAL_TEST(cycles_in_a_cluster),
        REAL_TEST(a_broken_lock_closes_no_cycle),
        REAL_TEST(an_expired_lease_gets_no_edge),
        REAL_TEST(edges_are_removed_with_their_lock_or_their_wait),
        REAL_TEST(the_end_of_a_wait_removes_few_edges_and_those_of_a_cycle_first),
        REAL_TEST(ordered_contention_raises_no_alarm),
    };
    return REAL_RUN_SPREAD(4, "deadlock", tests);
}
