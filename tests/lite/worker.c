/* SPDX-License-Identifier: MIT */
/* worker.c - a client that the cases of this folder drive. It is built once with each edition, which shows that only the include differs.
 *
 * usage: worker URLS [OPTION=VALUE]...
 * It answers rl_client_new, and then each command on standard input, with "STATUS FENCE REMAINING-MS TOOK-MS LAST-ERROR". */
#ifdef LITE
#include "redlatch_lite.h"
#else
#include <redlatch.h>
#endif

#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

enum { MAX_THREADS = 200, MAX_FD = 64 };

static rl_client *client;
static rl_lock *held;
static struct {
    pthread_t threads[MAX_THREADS];
    long long count, ttl, hold, rest;
    atomic_bool stop;
} contenders;

static _Atomic size_t send_limit = SIZE_MAX;

/* Takes the place of libc's, for the library. A socket takes only a part when its buffer is nearly full. */
/* NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name): glibc's names are reserved */
__attribute__((visibility("default"))) ssize_t send(int fd, const void *bytes, size_t size, int flags)
{
    return sendto(fd, bytes, size < send_limit ? size : send_limit, flags, NULL, 0);
}

static long long now_us(void)
{
    struct timespec now;
    clock_gettime(CLOCK_BOOTTIME, &now);
    return now.tv_sec * 1000000LL + now.tv_nsec / 1000;
}

static long long next_number(char **words)
{
    return strtoll(strsep(words, " "), NULL, 10);
}

static void set_option(rl_options *options, char *value)
{
    const char *name = strsep(&value, "=");
#define NUMBER(field)                                                                                                              \
    if (strcmp(name, #field) == 0) {                                                                                               \
        options->field = (__typeof__(options->field))next_number(&value);                                                          \
        return;                                                                                                                    \
    }
    NUMBER(node_timeout_ms)
    NUMBER(cleanup_timeout_ms)
    NUMBER(retry_min_ms)
    NUMBER(retry_max_ms)
    NUMBER(min_validity_ms)
    NUMBER(max_ttl_ms)
    NUMBER(drift_ppm)
    NUMBER(fence)
    NUMBER(fence_node)
    NUMBER(trust)
#ifndef LITE
    NUMBER(check_ms)
#endif
    if (strcmp(name, "prefix") != 0)
        abort();
    options->prefix = value;
}

/* Prints "claim FROM-US UNTIL-US FENCE WAITED-US", for a time that is never longer than the library promised. */
static void take_turn(rl_lock *lock, long long asked)
{
    long long from = now_us();
    long long until = from + 1000 * rl_lock_remaining_ms(lock);
    poll(NULL, 0, (int)contenders.hold);
    long long done = now_us();
    printf("claim %lld %lld %lld %lld\n", from, done < until ? done : until, (long long)rl_lock_fence(lock), from - asked);
    (void)!rl_release(lock);
}

static void *contend(void *unused)
{
    long long asked = now_us();
    while (!contenders.stop) {
        rl_lock *lock;
        if (rl_acquire(client, "job", contenders.ttl, 2000, &lock) != RL_OK)
            continue;
        take_turn(lock, asked);
        poll(NULL, 0, (int)contenders.rest);
        asked = now_us();
    }
    return unused;
}

/* contend THREADS TTL HOLD REST */
static void start_contenders(char *words)
{
    contenders.stop = false;
    contenders.count = next_number(&words);
    contenders.ttl = next_number(&words);
    contenders.hold = next_number(&words);
    contenders.rest = next_number(&words);
    for (int i = 0; i < contenders.count; i++)
        if (pthread_create(&contenders.threads[i], NULL, contend, NULL) != 0)
            abort();
}

static void stop_contenders(void)
{
    contenders.stop = true;
    while (contenders.count > 0)
        pthread_join(contenders.threads[--contenders.count], NULL);
}

static void *try_once(void *ret_status)
{
    static atomic_int next;
    char name[32];
    rl_lock *lock;
    snprintf(name, sizeof name, "own-%d", next++);
    *(int *)ret_status = rl_acquire(client, name, 60000, 0, &lock);
    rl_lock_free(lock);
    return NULL;
}

/* Each thread tries a lock of its own. Returns how many of them have had RL_E_NO_QUORUM. */
static int try_at_once(long long count)
{
    pthread_t threads[MAX_THREADS];
    int statuses[MAX_THREADS], failed = 0;
    for (int i = 0; i < count; i++)
        if (pthread_create(&threads[i], NULL, try_once, &statuses[i]) != 0)
            abort();
    for (int i = 0; i < count; i++) {
        pthread_join(threads[i], NULL);
        failed += statuses[i] == RL_E_NO_QUORUM;
    }
    return failed;
}

/* acquire NAME TTL WAIT */
static int acquire(char *words)
{
    const char *name = strsep(&words, " ");
    long long ttl = next_number(&words);
    rl_lock_free(held);
    return rl_acquire(client, name, ttl, next_number(&words), &held);
}

static int run_cycles(long long count)
{
    int status = RL_OK;
    while (count-- > 0 && status == RL_OK) {
        rl_lock *lock;
        status = rl_acquire(client, "cycle", 60000, 0, &lock);
        if (status == RL_OK)
            status = rl_release(lock);
    }
    return status;
}

/* Unlike contend(), it never waits outside the library. */
static void *loop(void *unused)
{
    while (!contenders.stop)
        run_cycles(1);
    return unused;
}

static int use_in_child(void)
{
    rl_lock *other;
    int status = -1;
    if (fork() == 0)
        _exit(rl_acquire(client, "other", 1000, 0, &other) != RL_E_FORKED || rl_extend(held, 1000, NULL) != RL_E_FORKED ||
              rl_lock_remaining_ms(held) != 0 || rl_release(held) != RL_E_FORKED);
    wait(&status);
    return status;
}

static int count_delaying_sockets(void)
{
    int count = 0;
    for (int fd = 3, on; fd < MAX_FD; fd++)
        if (getsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, &(socklen_t){sizeof on}) == 0)
            count += !on;
    return count;
}

/* After how many idle seconds the connection is probed, or 0 for never. */
static int keepalive_seconds(void)
{
    int seconds = 0;
    for (int fd = 3, on; fd < MAX_FD; fd++)
        if (getsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &on, &(socklen_t){sizeof on}) == 0 && on)
            getsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &seconds, &(socklen_t){sizeof seconds});
    return seconds;
}

/* Takes a lock with a new client while descriptors 0 to 2 are closed. Returns how many of them are then no read-only placeholder. */
static int lock_without_streams(char *words)
{
    int saved[3], wrong = 0;
    rl_options options;
    rl_client *other = NULL;
    rl_lock *lock = NULL;

    for (int fd = 0; fd < 3; fd++)
        saved[fd] = fcntl(fd, F_DUPFD_CLOEXEC, 3);
    for (int fd = 0; fd < 3; fd++)
        close(fd);
    rl_options_init(&options);
    options.node_timeout_ms = 10000;
    int status = rl_client_new(strsep(&words, "\n"), &options, &other, NULL);
    if (status == RL_OK)
        status = rl_acquire(other, "job", 30000, 0, &lock);
    for (int fd = 0; fd < 3; fd++)
        wrong += fcntl(fd, F_GETFD) != FD_CLOEXEC || (fcntl(fd, F_GETFL) & O_ACCMODE) != O_RDONLY;
    if (status == RL_OK)
        status = rl_release(lock);
    rl_client_free(other);
    for (int fd = 0; fd < 3; fd++) {
        dup2(saved[fd], fd);
        close(saved[fd]);
    }
    return status == RL_OK ? wrong : status;
}

/* Unlike a plain SIGSTOP, this makes a waiting poll() return without a look at its sockets. */
static void stop_in_handler(int number)
{
    (void)number;
    raise(SIGSTOP);
}

/* Keeps a thread from running, as a busy processor does. */
static void sleep_in_handler(int number)
{
    (void)number;
    poll(NULL, 0, 500);
}

static int obey(char *words)
{
    const char *command = strsep(&words, " \n");
    int status = RL_OK;
    if (strcmp(command, "acquire") == 0) {
        status = acquire(words);
    } else if (strcmp(command, "extend") == 0) {
        status = rl_extend(held, next_number(&words), NULL);
    } else if (strcmp(command, "release") == 0) {
        status = rl_release(held);
        held = NULL;
    } else if (strcmp(command, "free") == 0) {
        rl_client_free(client);
        client = NULL;
    } else if (strcmp(command, "shut") == 0) { /* the next write raises SIGPIPE */
        for (int fd = 3; fd < MAX_FD; fd++)
            shutdown(fd, SHUT_WR);
    } else if (strcmp(command, "send-limit") == 0) {
        send_limit = (size_t)next_number(&words);
    } else if (strcmp(command, "nagle") == 0) {
        status = count_delaying_sockets();
    } else if (strcmp(command, "keepalive") == 0) {
        status = keepalive_seconds();
    } else if (strcmp(command, "closed-streams") == 0) {
        status = lock_without_streams(words);
    } else if (strcmp(command, "fork") == 0) {
        status = use_in_child();
    } else if (strcmp(command, "cycles") == 0) {
        status = run_cycles(next_number(&words));
    } else if (strcmp(command, "contend") == 0) {
        start_contenders(words);
    } else if (strcmp(command, "try-at-once") == 0) {
        status = try_at_once(next_number(&words));
    } else if (strcmp(command, "loop") == 0) {
        status = pthread_create(&contenders.threads[contenders.count++], NULL, loop, NULL);
    } else if (strcmp(command, "stop") == 0) {
        stop_contenders();
    } else if (strcmp(command, "status") != 0) {
        abort();
    }
    return status;
}

static void answer(int status, long long begun)
{
    printf("%d %lld %lld %lld %s\n", status, (long long)rl_lock_fence(held), (long long)rl_lock_remaining_ms(held),
           (now_us() - begun) / 1000, status == RL_OK ? "-" : rl_last_error());
}

int main(int argc, char **argv)
{
    char line[2048];
    rl_options options;
    setvbuf(stdout, NULL, _IOLBF, 0);
    signal(SIGUSR1, stop_in_handler);
    signal(SIGUSR2, sleep_in_handler);
    rl_options_init(&options);
    for (int i = 2; i < argc; i++)
        set_option(&options, argv[i]);
    answer(rl_client_new(argv[1], &options, &client, NULL), now_us());
    while (fgets(line, sizeof line, stdin)) {
        long long begun = now_us();
        answer(obey(line), begun);
    }
    stop_contenders();
    rl_lock_free(held);
    rl_client_free(client);
    return 0;
}
