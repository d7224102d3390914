/* SPDX-License-Identifier: MIT */
/* test_path.c - a path that drops the packets of a connection without a word, as a firewall does that has forgotten it: a new connection
 * works, and is made in time.
 *
 * It runs in a network namespace of its own, where nftables drops what it is told to.
 */
#include "real.h"

#include <net/if.h>
#include <sched.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

/* ---- The network ------------------------------------------------------------------------------------------------------------------------ */

static bool nft(const char *what)
{
    char command[1024];
    int length = snprintf(command, sizeof command, "nft '%s' 2>/dev/null", what);
    return length < (int)sizeof command && system(command) == 0;
}

/* A namespace of our own, with a loopback, in which we may filter. */
static void enter_network(void)
{
    struct ifreq lo = {.ifr_name = "lo", .ifr_flags = IFF_UP | IFF_RUNNING};
    int fd;

    if (unshare(CLONE_NEWNET) != 0 && unshare(CLONE_NEWUSER | CLONE_NEWNET) != 0)
        ts_skip_program("no network namespace: %s", strerror(errno));
    fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (fd < 0 || ioctl(fd, SIOCSIFFLAGS, &lo) != 0)
        ts_skip_program("no loopback in the namespace: %s", strerror(errno));
    close(fd);
    if (!nft("add table inet path; add chain inet path out { type filter hook output priority 0; }"))
        ts_skip_program("nft (nftables) is not there, or may not filter");
}

/* The fixtures' own connections, by their local ports: they are to go on. */
static struct {
    unsigned ports[64];
    int count;
} spared;

static bool is_spared(unsigned local)
{
    for (int i = 0; i < spared.count; i++)
        if (spared.ports[i] == local)
            return true;
    return false;
}

static void spare(unsigned local)
{
    assert_true(spared.count < 64);
    spared.ports[spared.count++] = local;
}

static void drop(unsigned local)
{
    char rule[256];
    snprintf(rule, sizeof rule, "add rule inet path out tcp sport %u drop; add rule inet path out tcp dport %u drop", local, local);
    ts_check(nft(rule), "nft: %s", rule);
}

/* Does that to all connections to the port that are open and not spared. Returns how many. */
static int with_connections(int port, void (*what)(unsigned local))
{
    enum { ESTABLISHED = 1 };
    unsigned local, remote, connection;
    char line[512];
    int count = 0;
    FILE *table = fopen("/proc/self/net/tcp", "re");

    assert_non_null(table);
    while (fgets(line, sizeof line, table))
        if (sscanf(line, " %*d: %*8x:%x %*8x:%x %x", &local, &remote, &connection) == 3 && (int)remote == port &&
            connection == ESTABLISHED && !is_spared(local)) {
            what(local);
            count++;
        }
    fclose(table);
    return count;
}

static void ignore(unsigned local)
{
    (void)local;
}

/* The kernel's table can omit a connection while others come and go. */
static bool drop_connections(void *server)
{
    return with_connections(ts_server_port(server), drop) > 0;
}

/* From now on the packets of the client's connections are dropped, in both directions. New ones are served. */
static void drop_all(rl_client *client, int nodes)
{
    for (int i = 0; i < nodes; i++) {
        /* A lock needs only a quorum, so a slow node may have no connection yet. A check asks every node. */
        for (int64_t end = ts_mono_ms() + SOON; with_connections(ts_server_port(p.at[i]), ignore) == 0;) {
            ts_check(!ts_is_past(end), "node %d had no connection", i);
            (void)!rl_client_check(client, NULL);
        }
    }
    for (int i = 0; i < nodes; i++)
        ts_check(ts_eventually(SOON, drop_connections, p.at[i]), "node %d has lost its connection", i);
}

static int path_setup(void **state)
{
    int rc = real_setup(state);
    ts_check(nft("flush chain inet path out"), "nft cannot flush");
    spared.count = 0;
    for (int i = 0; i < p.count; i++)
        with_connections(ts_server_port(p.at[i]), spare);
    return rc;
}

#define PATH_TEST(fn)                                                                                                              \
    {                                                                                                                              \
#fn, (fn), path_setup, ts_teardown, (void *)(uintptr_t) #fn                                                                \
    }

static const char *some_urls(int nodes)
{
    return nodes == 1 ? ts_server_url(P1) : p.urls;
}

/* ---- What is to be seen -------------------------------------------------------------------------------------------------------------------- */

/* With the default options the goal is 1.5 s; where nothing sees that the path is silent it takes more than 10 s. */
static void until_the_first_success(int nodes)
{
    rl_client *client = client_with(some_urls(nodes), NULL);
    rl_lock *lock = NULL;
    int failures = 0;

    ts_time_limit(60);
    while (take(client, "path", LONG, SOON, NULL, &lock) != RL_OK)
        ts_sleep_ms(10);
    ts_equal(rl_release(lock), RL_OK);
    drop_all(client, nodes);
    int64_t began = ts_mono_ms();
    while (take(client, "path", LONG, 0, NULL, &lock) != RL_OK) {
        failures++;
        ts_sleep_ms(20);
        ts_in_time(ts_mono_ms() - began < 20000 * (int64_t)ts_slowness() + ts_held_up_ms(), "never again");
    }
    int64_t took = ts_mono_ms() - began;
    printf("N = %d: held again %lld ms after the drop, %d tries before\n", nodes, (long long)took, failures);
    (void)rl_release(lock);
    rl_client_free(client);
    ts_in_time(took < SOON * ts_slowness() + ts_held_up_ms(), "held again only after %lld ms", (long long)took);
}

static void one_node_is_reached_again(void **state)
{
    (void)state;
    until_the_first_success(1);
}

static void three_nodes_are_reached_again(void **state)
{
    (void)state;
    until_the_first_success(3);
}

/* A renewed lock outlives it. */
static void a_renewed_lock(int nodes)
{
    int64_t ttl = 3000 * (int64_t)ts_slowness(), least = ttl;
    rl_client *client = client_with(some_urls(nodes), NULL);
    rl_request request;
    rl_lock *lock = NULL;

    ts_time_limit(60);
    rl_request_init(&request);
    request.name = "renewed";
    request.name_len = strlen("renewed");
    request.ttl_ms = ttl;
    request.wait_ms = SOON;
    request.renew = 1;
    ts_equal(rl_acquire_with(client, &request, NULL, &lock), RL_OK);
    drop_all(client, nodes);
    for (int64_t end = ts_mono_ms() + 2 * ttl; ts_mono_ms() < end && rl_lock_lost_reason(lock) == RL_LOST_NOT; ts_sleep_ms(5)) {
        int64_t left = rl_lock_remaining_ms(lock);
        least = left < least ? left : least;
    }
    int reason = rl_lock_lost_reason(lock);
    printf("N = %d: a renewed lock of %lld ms: reason of loss %d, least that was left %lld ms\n", nodes, (long long)ttl, reason,
           (long long)least);
    (void)rl_release(lock);
    rl_client_free(client);
    ts_equal(reason, RL_LOST_NOT);
}

static void a_renewed_lock_on_one_node(void **state)
{
    (void)state;
    a_renewed_lock(1);
}

static void a_renewed_lock_on_three_nodes(void **state)
{
    (void)state;
    a_renewed_lock(3);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        PATH_TEST(one_node_is_reached_again),
        PATH_TEST(three_nodes_are_reached_again),
        PATH_TEST(a_renewed_lock_on_one_node),
        PATH_TEST(a_renewed_lock_on_three_nodes),
    };
    enter_network();
    return REAL_RUN("path", tests);
}
