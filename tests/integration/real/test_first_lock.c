/* SPDX-License-Identifier: MIT */
/* test_first_lock.c - the bytes that a new client sends for its first lock (S2.5).
 *
 * TCP's first window holds about 14,000 bytes, and what exceeds it takes another round trip. A delaying proxy cannot show that,
 * since it acknowledges packets at once. */
#include "real.h"

/* These leave room for the scripts that only some first locks need: on a slow server, or if the fencing counters differ. */
enum { PLAIN_BYTES = 9000, FENCED_BYTES = 14000 };

/* Counts until the lock has been released, on a server that has no scripts yet. */
static void check_bytes(uint32_t fence, int servers, int64_t most)
{
    struct net net;
    rl_options options = options_with(SOON, SOON);

    options.trust = RL_TRUST_DEFAULT;
    options.fence = fence;
    for (int i = 0; i < servers; i++)
        ts_ok(p.at[i], "SCRIPT FLUSH");
    net_start(&net);
    rl_client *client = client_with(servers == 1 ? ts_proxy_url(net.at[0]) : net.urls, &options);

    ts_equal(rl_release(taken(client, "job", LONG)), RL_OK);
    rl_client_free(client);
    for (int i = 0; i < servers; i++) {
        int64_t bytes = ts_proxy_seen(net.at[i]).bytes_up;

        print_message("server %d of %d: %lld bytes\n", i + 1, servers, (long long)bytes);
        ts_between(bytes, 0, most);
    }
    net_stop(&net);
}

static void a_plain_lock(void **)
{
    check_bytes(RL_FENCE_NONE, 1, PLAIN_BYTES);
    check_bytes(RL_FENCE_NONE, 3, PLAIN_BYTES);
}

static void a_fenced_lock(void **)
{
    check_bytes(RL_FENCE_QUORUM, 1, FENCED_BYTES);
    check_bytes(RL_FENCE_QUORUM, 3, FENCED_BYTES);
}

int main(void)
{
    const struct CMUnitTest tests[] = {REAL_TEST(a_plain_lock), REAL_TEST(a_fenced_lock)};

    return REAL_RUN("first_lock", tests);
}
