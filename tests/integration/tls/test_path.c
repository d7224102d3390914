/* SPDX-License-Identifier: MIT */
/* test_path.c - TLS over a bad path: it changes a byte, stops in the middle of a handshake, or ends there. */
#include "tls_server.h"

#include <poll.h>
#include <signal.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

static struct tls_server server;

static int begin(void **state)
{
    (void)state;
    ts_make_dir(certs, sizeof certs);
    make_cert(certs, "ca", NULL, "ca", NULL, 30);
    make_cert(certs, "good", "ca", "redis", "IP:127.0.0.1", 30);
    tls_start(&server, "good", NULL);
    return 0;
}

static int end(void **state)
{
    (void)state;
    tls_stop(&server);
    return 0;
}

/* ---- The path ------------------------------------------------------------------------------------------------------------------ */

enum { ALL = -1 };
enum end { STALL, FIN, RST };

/* Between a client and the server, for one connection after the other. */
struct path {
    int listener, port, guard;
    atomic_int most; /* so many bytes of the server get through on a connection, or ALL; then comes the end */
    enum end end;
    atomic_bool turn; /* a bit of the server's next bytes */
    atomic_bool stop;
    atomic_int connections, down; /* how many there were; the client's end of the open one */
    pthread_t thread;
};

static bool hand_up(int from, int to)
{
    char bytes[16384];
    ssize_t n = recv(from, bytes, sizeof bytes, 0);
    return n > 0 && send(to, bytes, (size_t)n, MSG_NOSIGNAL) == n;
}

static bool hand_down(struct path *path, int from, int to, int *left)
{
    char bytes[16384];
    ssize_t n = recv(from, bytes, *left == ALL ? sizeof bytes : (size_t)*left, 0);
    if (n > 0 && atomic_exchange(&path->turn, false))
        bytes[n - 1] ^= 1;
    if (n > 0 && *left != ALL)
        *left -= (int)n;
    return n > 0 && send(to, bytes, (size_t)n, MSG_NOSIGNAL) == n && (*left || path->end == STALL);
}

static void carry(struct path *path, int down, int up)
{
    int left = atomic_load(&path->most);
    bool open = true;
    while (open && !atomic_load(&path->stop)) {
        struct pollfd fds[2] = {{.fd = down, .events = POLLIN}, {.fd = left ? up : -1, .events = POLLIN}};
        poll(fds, 2, 10);
        open = (!fds[0].revents || hand_up(down, up)) && (!fds[1].revents || hand_down(path, up, down, &left));
    }
    if (path->end == RST)
        setsockopt(down, SOL_SOCKET, SO_LINGER, &(struct linger){.l_onoff = 1}, sizeof(struct linger));
    close(down);
}

static void *path_run(void *arg)
{
    struct path *path = arg;
    while (!atomic_load(&path->stop)) {
        struct pollfd fd = {.fd = path->listener, .events = POLLIN};
        if (poll(&fd, 1, 10) <= 0)
            continue;
        int down = accept4(path->listener, NULL, NULL, SOCK_CLOEXEC);
        ts_conn *up = ts_conn_tcp(server.port);
        atomic_fetch_add(&path->connections, 1);
        atomic_store(&path->down, down);
        carry(path, down, ts_conn_fd(up));
        ts_conn_close(up);
    }
    return NULL;
}

/* A client behind a path of its own. */
static rl_client *path_start(struct path *path, int64_t node_timeout_ms)
{
    const rl_tls tls = {.size = sizeof tls, .ca_file = cert_path("ca", "crt")};
    rl_options options = options_with(node_timeout_ms, SOON);
    char url[64];
    path->port = ts_port_reserve(&path->guard);
    path->listener = ts_listen(path->port, 5);
    pthread_create(&path->thread, NULL, path_run, path);
    options.tls = &tls;
    snprintf(url, sizeof url, "rediss://127.0.0.1:%d", path->port);
    return client_with(url, &options);
}

static void path_stop(struct path *path, rl_client *client)
{
    rl_client_free(client);
    atomic_store(&path->stop, true);
    pthread_join(path->thread, NULL);
    ts_fd_close(path->listener);
    ts_port_release(path->guard);
}

/* ---- What it does -------------------------------------------------------------------------------------------------------------- */

/* A record that was changed on the way ends the connection, and what it answered is unknown. */
static void a_bit_is_turned(void **state)
{
    (void)state;
    struct path path = {.most = ALL};
    rl_client *client = path_start(&path, SOON);
    rl_report *report = new_report();
    ts_equal(rl_release(taken(client, "one", LONG)), RL_OK);
    atomic_store(&path.turn, true);
    int64_t begun = ts_now_ms();
    ts_equal(refused(client, "one", LONG, 0, report), RL_E_NO_QUORUM);
    check_said(report, 0, RL_NODE_ERROR, "bad record mac");
    rl_lock *lock = NULL;
    ts_equal(take(client, "one", LONG, SOON, NULL, &lock), RL_OK); /* it was set, and is taken back */
    ts_took(ts_now_ms() - begun, 0, SOON / 2 + slack()); /* the old connection ends when the server has read it to its end */
    ts_equal(rl_release(lock), RL_OK);
    ts_equal(path.connections, 2);
    rl_report_free(report);
    path_stop(&path, client);
}

static int64_t worked_ms(void)
{
    struct timespec time;
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time);
    return time.tv_sec * 1000 + time.tv_nsec / 1000000;
}

/* Half a certificate, and then nothing: the call ends in its time, and sleeps until then. */
static void a_handshake_stalls(void **state)
{
    (void)state;
    struct path path = {.most = 700, .end = STALL};
    rl_client *client = path_start(&path, 500);
    rl_report *report = new_report();
    int64_t begun = ts_now_ms(), worked = worked_ms();
    ts_equal(refused(client, "one", LONG, 0, report), RL_E_NO_QUORUM);
    ts_between(worked_ms() - worked, 0, 250 * (int64_t)ts_slowness());
    ts_took(ts_now_ms() - begun, 500, SOON + slack());
    ts_equal(said(report, 0).outcome, RL_NODE_UNREACHABLE);
    rl_report_free(report);
    path_stop(&path, client);
}

/* The connection ends within the handshake: that is noticed at once, and the next one is a new beginning. */
static void a_handshake_is_cut(void **state)
{
    (void)state;
    static const int cuts[] = {1, 5, 100, 700};
    for (size_t i = 0; i < 2 * sizeof cuts / sizeof *cuts; i++) {
        struct path path = {.most = cuts[i / 2], .end = i % 2 ? RST : FIN};
        rl_client *client = path_start(&path, LONG);
        rl_report *report = new_report();
        int64_t begun = ts_now_ms();
        ts_equal(refused(client, "one", LONG, 0, report), RL_E_NO_QUORUM);
        ts_between(ts_now_ms() - begun, 0, LONG / 2);
        rl_node_result result = said(report, 0);
        ts_check(result.outcome == RL_NODE_UNREACHABLE && *result.text, "cut %zu: outcome %d, \"%s\"", i, (int)result.outcome,
                 result.text);
        atomic_store(&path.most, ALL);
        ts_equal(rl_release(taken(client, "one", LONG)), RL_OK);
        rl_report_free(report);
        path_stop(&path, client);
    }
}

/* A program that does with SIGPIPE what is done by default lives on when the server is gone: a second write after that would raise it. */
static void no_sigpipe(void **state)
{
    (void)state;
    void (*before)(int) = signal(SIGPIPE, SIG_DFL);
    for (int i = 0; i < 2; i++) {
        struct path path = {.most = ALL, .end = FIN};
        rl_client *client = path_start(&path, SOON);
        rl_lock *first = taken(client, "first", LONG), *second = taken(client, "second", LONG);
        shutdown(atomic_load(&path.down), SHUT_RDWR);
        (void)rl_release_with(first, RL_NO_WAIT, NULL); /* answered by a reset */
        if (i)
            (void)rl_release_with(second, RL_NO_WAIT, NULL);
        else
            rl_lock_free(second); /* the client says goodbye at its end */
        path_stop(&path, client);
        ts_command(server.server, "FLUSHALL");
    }
    signal(SIGPIPE, before);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        ts_test(a_bit_is_turned),
        ts_test(a_handshake_stalls),
        ts_test(a_handshake_is_cut),
        ts_test(no_sigpipe),
    };
    ts_need_server();
    return ts_run_group("tls_path", tests, sizeof tests / sizeof *tests, begin, end);
}
