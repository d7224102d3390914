/* SPDX-License-Identifier: MIT */
/* client.c - one lock operation a run, for the compatibility gate. It is built against each release, so it uses the API of 0.1, and later calls only where they exist.
 *
 * usage: client URLS hold NAME                     takes the lock and leaves it held; prints "STATUS TOKEN FENCE"
 *        client URLS finish NAME TOKEN             imports, extends and releases it; prints "STATUS"
 *        client URLS write KEY TOKEN FENCE VALUE   rl_fenced_set; prints "STATUS"
 *        client URLS contend NAME FILE TURNS       takes it TURNS times, and appends "in FENCE" and "out FENCE" to FILE under it
 * From 2.0 on:
 *        client URLS config FILE                   prints "STATUS" and each option that the file has changed
 *        client URLS reenter NAME                  makes nested requests of one owner, and leaves the lock held; prints what they gave
 *        client URLS nest NAME WANTED FILE         takes NAME and prints "held"; when FILE exists, waits for WANTED, too; prints "STATUS"
 *        client URLS batch COUNT FILE              asks for "batch-0" ... at once, and prints "STATUS FENCE" for each; when FILE exists,
 *                                                  releases them at once, and prints the number of releases that failed
 *        client URLS break NAME ID                 rl_break; prints "STATUS"
 *        client URLS remind NAME                   waits with event_interval_ms, and cancels at the 100th event; prints "canceled"
 *
 * Tokens come from the quorum, or with FENCE_NODE=POSITION in the environment from that server. MODE=shared or MODE=permit
 * asks for a read lock or one of PERMITS, by default 1 (0.3), and WITH=NAME for that name, too, by rl_acquire_all (0.2). TTL_MS sets the ttl,
 * MAX_TTL_MS and TRUST those options (0.2), and KEEP_WAITING=1 rl_request.keep_waiting. With GIVE_UP_MS, a contender waits only so
 * long, appends "gave up", and asks again. With PERMITS, it appends its permit in place of FENCE. With SIDE, it also appends
 * "won SIDE" in each turn. */
#include <redlatch.h>
#include <redlatch_event.h>

#include <event2/event.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { LONG_MS = 60000, LONGEST_MS = 600000, TIMEOUT_MS = 10000, SECTION_US = 500, REST_US = 3000, LONGEST_S = 300 };

static long setting(const char *variable, long otherwise)
{
    const char *value = getenv(variable); /* NOLINT(concurrency-mt-unsafe): there is one thread */

    return value ? strtol(value, NULL, 10) : otherwise;
}

static rl_request request_for(const char *name, int64_t wait_ms)
{
    rl_request request;

    rl_request_init(&request);
    request.name = name;
    request.name_len = strlen(name);
    request.ttl_ms = setting("TTL_MS", LONG_MS);
    request.wait_ms = wait_ms;
    request.label = "compat";
#if RL_VERSION_NUMBER >= 300
    const char *mode = getenv("MODE"); /* NOLINT(concurrency-mt-unsafe): there is one thread */
    request.shared = mode && strcmp(mode, "shared") == 0;
    request.permits = mode && strcmp(mode, "permit") == 0 ? (uint32_t)setting("PERMITS", 1) : 0;
#endif
    return request;
}

static int acquire(rl_client *client, const char *name, int64_t wait_ms, rl_lock **ret_lock)
{
    rl_request request = request_for(name, wait_ms);

#if RL_VERSION_NUMBER >= 200
    const char *names[] = {name, getenv("WITH")}; /* NOLINT(concurrency-mt-unsafe) */
    if (names[1])
        return rl_acquire_all(client, names, NULL, 2, &request, NULL, ret_lock);
#endif
    return rl_acquire_with(client, &request, NULL, ret_lock);
}

static void hold(rl_client *client, const char *name)
{
    rl_lock *lock;
    int rc = acquire(client, name, 0, &lock);

    printf("%d %s %lld\n", rc, rc ? "-" : rl_lock_token(lock), (long long)rl_lock_fence(lock));
    rl_lock_free(lock);
}

static int finish(rl_client *client, const char *name, const char *token)
{
    rl_lock *lock;
    int rc = rl_lock_import(client, name, strlen(name), token, 0, &lock);

    if (rc == RL_OK)
        rc = rl_extend(lock, setting("TTL_MS", LONG_MS), NULL);
    if (rc == RL_OK)
        return rl_release(lock);
    rl_lock_free(lock);
    return rc;
}

static int write_fenced(rl_client *client, const char *key, const char *token, const char *fence, const char *value)
{
    rl_lock *lock;
    int rc = rl_lock_import(client, "writer", strlen("writer"), token, strtoll(fence, NULL, 10), &lock);

    if (rc == RL_OK)
        rc = rl_fenced_set(client, key, strlen(key), lock, value, strlen(value), NULL);
    rl_lock_free(lock);
    return rc;
}

/* On a busy machine, a wait can end before any server has answered. */
static int acquire_impatiently(rl_client *client, const char *name, int journal, rl_lock **ret_lock)
{
    for (;;) {
        int rc = acquire(client, name, setting("GIVE_UP_MS", 0), ret_lock);

        if (rc != RL_BUSY && rc != RL_E_NO_QUORUM)
            return rc;
        dprintf(journal, "gave up\n");
        if (!setting("GIVE_UP_MS", 0)) /* A try-lock has not paused by itself. */
            usleep((useconds_t)getpid() % REST_US + REST_US);
    }
}

static int contend(rl_client *client, const char *name, const char *path, long turns)
{
    int journal = open(path, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0600), rc = journal < 0 ? RL_E_INVALID : RL_OK;

    if (setting("SIDE", 0)) /* Its check ends it sooner, unless that has been killed itself. */
        alarm(LONGEST_S);
    for (rl_lock *lock; rc == RL_OK && turns > 0; turns--) {
        rc = setting("GIVE_UP_MS", -1) >= 0 ? acquire_impatiently(client, name, journal, &lock)
                                            : acquire(client, name, LONG_MS, &lock);
        if (rc != RL_OK)
            break;
        long long turn = setting("PERMITS", 0) ? strtoll(strchr(rl_lock_token(lock), '/') + 1, NULL, 10) : rl_lock_fence(lock);

        dprintf(journal, "in %lld\n", turn);
        if (setting("SIDE", 0))
            dprintf(journal, "won %ld\n", setting("SIDE", 0));
        usleep(SECTION_US);
        dprintf(journal, "out %lld\n", turn);
        rc = rl_release(lock);
        usleep(REST_US);
    }
    if (journal >= 0)
        close(journal);
    return rc;
}

#if RL_VERSION_NUMBER >= 10106
static char config_text[4096];

/* Prints the words of a struct that differ, by offset. A pointer into config_text is printed as its string. */
static void print_changes(const char *what, const void *before, const void *after, size_t size)
{
    for (size_t at = 0; at + sizeof(uintptr_t) <= size; at += sizeof(uintptr_t)) {
        uintptr_t word;

        if (memcmp((const char *)before + at, memcpy(&word, (const char *)after + at, sizeof word), sizeof word) == 0)
            continue;
        if (word - (uintptr_t)config_text < sizeof config_text)
            printf("%s+%zu=%s\n", what, at, config_text + (word - (uintptr_t)config_text));
        else
            printf("%s+%zu=%llx\n", what, at, (unsigned long long)word);
    }
}

static void read_config(const char *path)
{
    rl_options defaults, options;
    rl_tls none = {0};
    const char *urls;

    rl_options_init(&defaults);
    rl_options_init(&options);
    printf("%d\n", rl_options_read(path, &options, config_text, sizeof config_text, &urls, NULL));
    if (options.tls) {
        none.size = options.tls->size;
        print_changes("tls", &none, options.tls, sizeof none);
    }
    options.tls = NULL;
    print_changes("options", &defaults, &options, sizeof options);
}

static void await_file(const char *path)
{
    fflush(stdout);
    while (access(path, F_OK) != 0)
        usleep(10 * REST_US);
}

static void reenter(rl_client *client, const char *name)
{
    rl_request request = request_for(name, 0);
    rl_lock *outer, *inner;

    request.owner = RL_OWNER_THREAD;
    int rc = rl_acquire_with(client, &request, NULL, &outer);
    printf("%d %s\n", rc, rc ? "-" : rl_lock_token(outer));
    for (int i = 0; i < 3; i++) { /* The owner asks to write and to read, and then another owner asks to write. */
        request.shared = i == 1;
        request.owner = i == 2 ? 7 : RL_OWNER_THREAD;
        printf("%d\n", rc = rl_acquire_with(client, &request, NULL, &inner));
        if (rc == RL_OK && (rl_lock_fence(inner) != rl_lock_fence(outer) || rl_release(inner) != RL_OK))
            puts("another-lock");
    }
    printf("%016llx\n", (unsigned long long)rl_lock_holder_id(outer));
    rl_lock_free(outer);
}

static int nest(rl_client *client, const char *name, const char *wanted, const char *path)
{
    rl_request first = request_for(name, LONG_MS), second = request_for(wanted, LONG_MS);
    rl_lock *outer, *inner;

    first.owner = second.owner = RL_OWNER_THREAD;
    second.shared = 0;
    second.keep_waiting = (uint32_t)setting("KEEP_WAITING", 0);
    int rc = rl_acquire_with(client, &first, NULL, &outer);
    if (rc != RL_OK)
        return rc;
    puts("held");
    await_file(path);
    rc = rl_acquire_with(client, &second, NULL, &inner);
    if (rc == RL_OK)
        rc = rl_release(inner);
    return rl_release(outer) == RL_OK ? rc : RL_LOST;
}

enum { MOST_SLOTS = 64 };
static struct slot {
    rl_lock *lock;
    int status;
} slots[MOST_SLOTS];
static int under_way, failed_releases;

static void on_acquired(int status, rl_lock *lock, const rl_report *report, void *slot)
{
    (void)report;
    *(struct slot *)slot = (struct slot){lock, status};
    under_way--;
}

static void on_released(int status, const rl_report *report, void *unused)
{
    (void)report, (void)unused;
    failed_releases += status != RL_OK;
    under_way--;
}

static void acquire_at_once(struct event_base *base, rl_async *async, const char *stem, int count)
{
    for (int i = 0; i < count; i++) {
        char name[32];

        snprintf(name, sizeof name, "%s-%d", stem, i);
        rl_request request = request_for(name, 0);
        slots[i] = (struct slot){.status = rl_async_acquire(async, &request, on_acquired, &slots[i], NULL)};
        under_way += slots[i].status == RL_OK;
    }
    while (under_way)
        event_base_loop(base, EVLOOP_ONCE);
}

static void release_at_once(struct event_base *base, int count)
{
    for (int i = 0; i < count; i++)
        under_way += slots[i].lock && rl_async_release(slots[i].lock, on_released, NULL) == RL_OK;
    while (under_way)
        event_base_loop(base, EVLOOP_ONCE);
}

static int batch(const char *urls, const rl_options *options, int count, const char *path)
{
    struct event_base *base = event_base_new();
    rl_async *async;

    if (count > MOST_SLOTS || rl_async_new(base, 0, urls, options, &async, NULL) != RL_OK)
        return 2;
    acquire_at_once(base, async, "first", 1); /* Requests are merged only on a connection that is ready. */
    release_at_once(base, 1);
    acquire_at_once(base, async, "batch", count);
    for (int i = 0; i < count; i++)
        printf("%d %lld\n", slots[i].status, (long long)rl_lock_fence(slots[i].lock));
    await_file(path);
    release_at_once(base, count);
    printf("%d\n", failed_releases);
    rl_async_free(async);
    event_base_free(base);
    return 0;
}

/* Without the interval, a wait of LONG_MS has only one event a second. */
static void cancel_at_100(rl_lock *lock, const rl_event *event, void *cancel)
{
    static int events;

    if (!lock && event->kind == RL_EVENT_WAITING && event->status == RL_BUSY && ++events == 100)
        rl_cancel_set(cancel);
}

static int remind(rl_client *client, const char *name)
{
    rl_request request = request_for(name, LONG_MS);
    rl_lock *lock = NULL;
    int rc = rl_cancel_new(client, &request.cancel);

    request.on_event = cancel_at_100;
    request.event_data = request.cancel;
    request.event_interval_ms = 10;
    if (rc == RL_OK)
        rc = rl_acquire_with(client, &request, NULL, &lock);
    rl_lock_free(lock);
    rl_cancel_free(request.cancel);
    return rc;
}
#endif

static int is_command(int argc, char **argv, const char *name, int words)
{
    return argc == words && strcmp(argv[2], name) == 0;
}

int main(int argc, char **argv)
{
    rl_options options;
    rl_client *client;
    const char *fence_node = getenv("FENCE_NODE"); /* NOLINT(concurrency-mt-unsafe): there is one thread */
    int status = 0;

    rl_options_init(&options);
    options.node_timeout_ms = TIMEOUT_MS;
    options.cleanup_timeout_ms = TIMEOUT_MS;
    options.fence = fence_node ? RL_FENCE_NODE : setting("FENCED", 1) ? RL_FENCE_QUORUM : RL_FENCE_NONE;
    options.fence_node = fence_node ? (uint32_t)strtoul(fence_node, NULL, 10) : 0;
    options.retry_min_ms = 1;
    options.retry_max_ms = 4;
#if RL_VERSION_NUMBER >= 200
    options.max_ttl_ms = setting("MAX_TTL_MS", LONGEST_MS);
    options.reserve_ms = setting("RESERVE_MS", 0);
    options.trust = (uint32_t)setting("TRUST", RL_TRUST_DEFAULT);
#endif
    if (argc < 4 || rl_client_new(argv[1], &options, &client, NULL) != RL_OK)
        return 2;
    if (is_command(argc, argv, "hold", 4))
        hold(client, argv[3]);
    else if (is_command(argc, argv, "finish", 5))
        printf("%d\n", finish(client, argv[3], argv[4]));
    else if (is_command(argc, argv, "write", 7))
        printf("%d\n", write_fenced(client, argv[3], argv[4], argv[5], argv[6]));
    else if (is_command(argc, argv, "contend", 6))
        printf("%d\n", contend(client, argv[3], argv[4], strtol(argv[5], NULL, 10)));
#if RL_VERSION_NUMBER >= 10106
    else if (is_command(argc, argv, "config", 4))
        read_config(argv[3]);
    else if (is_command(argc, argv, "reenter", 4))
        reenter(client, argv[3]);
    else if (is_command(argc, argv, "nest", 6))
        printf("%d\n", nest(client, argv[3], argv[4], argv[5]));
    else if (is_command(argc, argv, "batch", 5))
        status = batch(argv[1], &options, (int)strtol(argv[3], NULL, 10), argv[4]);
    else if (is_command(argc, argv, "break", 5))
        printf("%d\n", rl_break(client, argv[3], strlen(argv[3]), strtoull(argv[4], NULL, 16), NULL));
    else if (is_command(argc, argv, "remind", 4))
        puts(remind(client, argv[3]) == RL_CANCELED ? "canceled" : "ended");
#endif
    else
        status = 2;
    rl_client_free(client);
    return status;
}
