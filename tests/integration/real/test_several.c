/* SPDX-License-Identifier: MIT */
/* test_several.c - rl_acquire_all on real servers: all names or none. */
#include "real.h"

#include "redlatch_stats.h"

static const char *const abc[] = {"b", "c", "a"}, *const cd[] = {"d", "c"}, *const de[] = {"e", "d"};

static rl_request request_for(int64_t ttl_ms, int64_t wait_ms)
{
    rl_request request;

    rl_request_init(&request);
    request.ttl_ms = ttl_ms;
    request.wait_ms = wait_ms;
    return request;
}

/* Takes them, or fails the test. */
static rl_lock *take_all(rl_client *client, const char *const names[], size_t count)
{
    rl_request request = request_for(LONG, 0);
    rl_report *report = new_report();
    rl_lock *lock;
    char words[512];
    int rc = rl_acquire_all(client, names, NULL, count, &request, report, &lock);

    rl_report_format(report, words, sizeof words);
    ts_check(rc == RL_OK, "%s: %s", rl_strstatus(rc), words);
    rl_report_free(report);
    return lock;
}

static int try_all(rl_client *client, const char *const names[], size_t count, rl_report *report)
{
    rl_request request = request_for(LONG, 0);
    rl_lock *lock;
    int rc = rl_acquire_all(client, names, NULL, count, &request, report, &lock);

    if (rc == RL_OK)
        rl_release(lock);
    else
        assert_null(lock);
    return rc;
}

/* On each server every name has the token, and a lease; then none is left. */
static void all_are_taken_and_released(void **state)
{
    (void)state;
    for (int nodes = 1; nodes <= 3; nodes += 2) {
        rl_client *client = patient(nodes == 1 ? ts_server_url(P1) : p.urls);
        rl_lock *lock = take_all(client, abc, 3);
        size_t length;
        int keep;
        ts_between(rl_lock_remaining_ms(lock), 1, LONG);
        assert_string_equal(rl_lock_name(lock, &length), "a");
        ts_equal(length, 1);
        ts_equal(rl_extend(lock, 2 * LONG, NULL), RL_OK);
        keep = 0;
        for (int i = 0; i < nodes; i++) /* a quorum does by now */
            keep += ts_holds(p.at[i], "rl:a", rl_lock_token(lock)) && ts_holds(p.at[i], "rl:b", rl_lock_token(lock)) &&
                    ts_holds(p.at[i], "rl:c", rl_lock_token(lock)) && ts_pttl(p.at[i], "rl:b") > LONG;
        ts_between(keep, nodes / 2 + 1, nodes);
        ts_equal(rl_release(lock), RL_OK);
        for (int i = 0; i < nodes; i++)
            assert_true(ts_wait_released(p.at[i], "rl:a", SOON) && ts_dbsize(p.at[i]) == 0);
        rl_client_free(client);
    }
}

/* Who has one of them is named, and the others stay free: for a set and for a single lock, in both directions. */
static void one_that_is_held_keeps_all_out(void **state)
{
    (void)state;
    for (int nodes = 1; nodes <= 3; nodes += 2) {
        rl_client *client = patient(nodes == 1 ? ts_server_url(P1) : p.urls),
                  *other = patient(nodes == 1 ? ts_server_url(P1) : p.urls);
        rl_node_result result = {.size = sizeof result};
        rl_report *report = new_report();
        rl_lock *lock = take_all(client, abc, 3), *single;
        char words[512];

        ts_equal(try_all(other, cd, 2, report), RL_BUSY);
        for (int i = 0; i < nodes; i++)
            assert_true(ts_wait_released(p.at[i], "rl:d", SOON)); /* one that had no part in the vote may have granted them */
        for (size_t i = 0; result.outcome != RL_NODE_HELD_BY_OTHER; i++)
            ts_equal(rl_report_node(report, i, &result), RL_OK);
        assert_string_equal(result.text, "c");
        assert_non_null(strchr(result.holder_label, ':'));
        ts_equal(strlen(result.holder_id), 16);
        ts_between(result.holder_left_ms, 1, LONG);
        rl_report_format(report, words, sizeof words);
        ts_check(strstr(words, "held by another: c: "), "%s", words);
        ts_equal(try_all(other, de, 2, report), RL_OK); /* nothing in common */
        ts_equal(rl_acquire(other, "b", LONG, 0, &single), RL_BUSY);
        ts_equal(rl_release(lock), RL_OK);
        ts_equal(rl_acquire(other, "b", LONG, 0, &single), RL_OK);
        ts_equal(try_all(client, abc, 3, report), RL_BUSY);
        ts_equal(rl_release(single), RL_OK);
        ts_equal(try_all(client, abc, 3, report), RL_OK);
        rl_report_free(report);
        rl_client_free(client);
        rl_client_free(other);
    }
}

/* S8: one token for all is higher than that of each earlier holder of any of them, and lower than those of the later ones. */
static void one_fencing_token_for_all(void **state)
{
    (void)state;
    for (int mode = RL_FENCE_QUORUM; mode <= RL_FENCE_NODE; mode++)
        for (int nodes = 1; nodes <= 3; nodes += 2) {
            rl_options options = options_with(SOON, 300);
            int64_t last = 0;
            options.fence = (uint32_t)mode;
            rl_client *client = client_with(nodes == 1 ? ts_server_url(P1) : p.urls, &options);
            for (int i = 0; i < 12; i++) {
                static const char *const singles[] = {"a", "c", "b"};
                rl_lock *lock;
                if (i % 2)
                    lock = take_all(client, abc, 3);
                else
                    ts_equal(rl_acquire(client, singles[i / 2 % 3], LONG, 0, &lock), RL_OK);
                ts_check(rl_lock_fence(lock) > last, "%d: %lld after %lld", i, (long long)rl_lock_fence(lock), (long long)last);
                last = rl_lock_fence(lock);
                ts_equal(rl_release(lock), RL_OK);
            }
            rl_client_free(client);
        }
}

static void wrong_names_are_refused(void **state)
{
    static const char *const twice[] = {"a", "b", "a"}, *const empty[] = {"a", ""}, *const none[] = {"a", NULL},
                             *const kept[] = {"redlatch-x:", "a"};
    const char *many[RL_MAX_NAMES + 1];
    rl_client *client = patient(ts_server_url(P1));
    rl_report *report = new_report();
    char words[128], names[RL_MAX_NAMES + 1][4];

    (void)state;
    ts_equal(try_all(client, twice, 3, report), RL_E_INVALID);
    rl_report_format(report, words, sizeof words);
    assert_string_equal(words, rl_strfault(RL_FAULT_NAMES));
    ts_equal(try_all(client, empty, 2, report), RL_E_INVALID);
    ts_equal(try_all(client, none, 2, report), RL_E_INVALID);
    ts_equal(try_all(client, kept, 2, report), RL_E_INVALID);
    ts_equal(try_all(client, abc, 0, report), RL_E_INVALID);
    ts_equal(try_all(client, NULL, 1, report), RL_E_INVALID);
    for (int i = 0; i <= RL_MAX_NAMES; i++) {
        snprintf(names[i], sizeof names[i], "%d", i);
        many[i] = names[i];
    }
    ts_equal(try_all(client, many, RL_MAX_NAMES + 1, report), RL_E_INVALID);
    ts_equal(ts_calls(P1, "evalsha") + ts_calls(P1, "eval"), 0);
    ts_equal(try_all(client, many, RL_MAX_NAMES, report), RL_OK);
    rl_report_free(report);
    rl_client_free(client);
}

/* ---- Faults ---------------------------------------------------------------------------------------------------------------------------- */

/* Whatever was granted or may have been is gone, on every server that runs. */
static void check_none_is_left(void)
{
    check_gone("rl:a");
    check_gone("rl:b");
    check_gone("rl:c");
}

struct held_on {
    ts_server *server;
    const char *token;
};

static bool has_all(void *of)
{
    const struct held_on *it = of;
    return ts_holds(it->server, "rl:a", it->token) && ts_holds(it->server, "rl:b", it->token) &&
           ts_holds(it->server, "rl:c", it->token);
}

static void await_all(ts_server *server, const rl_lock *lock)
{
    struct held_on it = {server, rl_lock_token(lock)};
    ts_check(ts_eventually(SOON, has_all, &it), "%s has not all of them", ts_server_url(server));
}

/* The server that misses some gets them again, once the client has read that it does: in this call, or in the next one. */
static void extend_until_all(ts_server *server, rl_lock *lock)
{
    struct held_on it = {server, rl_lock_token(lock)};
    for (int64_t end = ts_mono_ms() + 2 * SOON; !has_all(&it); ts_sleep_ms(5)) {
        ts_equal(rl_extend(lock, LONG, NULL), RL_OK);
        ts_check(!ts_is_past(end), "%s does not get them again", ts_server_url(server));
    }
}

/* D10: a server that could grant only some grants none. The others are a quorum; later it gets all that is missing. */
static void a_minority_that_has_one_for_another(void **state)
{
    (void)state;
    for (uint32_t fence = RL_FENCE_NONE; fence <= RL_FENCE_QUORUM; fence++) {
        rl_options options = options_with(SOON, 300);
        options.fence = fence;
        rl_client *client = client_with(p.urls, &options);
        warm_up(client);
        hold(P2, "rl:b", 0);
        rl_lock *lock = take_all(client, abc, 3);
        await_all(P1, lock);
        await_all(P3, lock);
        await_calls(P2, "get", 2);
        assert_false(ts_exists(P2, "rl:a") || ts_exists(P2, "rl:c"));
        ts_command(P2, "DEL rl:b");
        extend_until_all(P2, lock);
        ts_equal(rl_release(lock), RL_OK);
        check_none_is_left();
        rl_client_free(client);
    }
}

/* One name that a quorum has forgotten ends the lock on all of them. */
static void one_that_is_forgotten(void **state)
{
    (void)state;
    rl_client *client = patient(p.urls);
    warm_up(client);
    rl_lock *lock = take_all(client, abc, 3);
    for (int i = 0; i < 3; i++)
        await_all(p.at[i], lock);
    ts_command(P1, "DEL rl:c");
    extend_until_all(P1, lock);
    ts_command(P1, "DEL rl:b");
    ts_command(P3, "DEL rl:c");
    ts_equal(rl_extend(lock, LONG, NULL), RL_LOST);
    ts_equal(rl_lock_remaining_ms(lock), 0);
    ts_equal(rl_release(lock), RL_LOST);
    check_none_is_left();
    rl_client_free(client);
}

static void a_stopped_server(void **state)
{
    (void)state;
    rl_client *client = hasty(p.urls, 300 * (int64_t)ts_slowness());
    warm_up(client);
    ts_server_pause(P2);
    for (int i = 0; i < 3; i++)
        ts_equal(rl_release(take_all(client, abc, 3)), RL_OK);
    ts_server_resume(P2);
    check_none_is_left();
    rl_client_free(client);
}

static void a_proxy_needs_a_common_tag(void **state)
{
    static const struct {
        const char *prefix, *names[3];
        size_t count;
        int status;
    } cases[] = {
        {"rl:", {"a", "b"}, 2, RL_E_UNSUPPORTED},
        {"rl:", {"{t}a", "{t}b", "{u}c"}, 3, RL_E_UNSUPPORTED},
        {"rl:", {"{t}a", "{tt}b"}, 2, RL_E_UNSUPPORTED},
        {"rl:", {"{}a", "{}b"}, 2, RL_E_UNSUPPORTED},
        {"rl:", {"{t}", "t"}, 2, RL_E_UNSUPPORTED},
        {"rl:", {"{t1772}", "{t4000}"}, 2, RL_E_UNSUPPORTED}, /* These have one hash slot. */
        {"{}:", {"{t}a", "{t}b"}, 2, RL_E_UNSUPPORTED},
        {"rl:", {"a"}, 1, RL_OK},
        {"rl:", {"{t}a", "b{t}", "c{t}{u}"}, 3, RL_OK},
        {"{rl}:", {"a", "{t}b"}, 2, RL_OK},
    };
    rl_report *report = new_report();
    rl_options options;

    (void)state;
    rl_options_init(&options);
    options.node_timeout_ms = SOON;
    options.trust = RL_TRUST_ALL;
    options.proxy = 1;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        options.prefix = cases[i].prefix;
        rl_client *client = client_with(ts_server_url(P1), &options);
        int rc = try_all(client, cases[i].names, cases[i].count, report);
        ts_check(rc == cases[i].status, "case %zu: %s", i, rl_strstatus(rc));
        ts_check(rc == RL_OK || strstr(rl_last_error(), "common hash tag"), "case %zu: %s", i, rl_last_error());
        rl_client_free(client);
    }
    rl_report_free(report);
}

/* Two of three grant all, and nobody hears of it. */
static void answers_that_are_lost(void **state)
{
    struct net net;

    (void)state;
    net_start(&net);
    rl_client *client = hasty(net.urls, 300 * (int64_t)ts_slowness());
    warm_up(client);
    for (int i = 0; i < 2; i++)
        ts_proxy_drop(net.at[i], TS_DOWN, true);
    ts_equal(try_all(client, abc, 3, NULL), RL_E_NO_QUORUM);
    await_calls(P1, "evalsha", 2);
    check_none_is_left();
    rl_client_free(client);
    net_stop(&net);
}

static int64_t errors_of_first_node(rl_client *client)
{
    rl_stats_node_values node = {.size = sizeof node};
    rl_stats *stats;

    ts_equal(rl_stats_new(&stats), RL_OK);
    ts_equal(rl_client_stats(client, stats), RL_OK);
    ts_equal(rl_stats_node(stats, 0, &node), RL_OK);
    rl_stats_free(stats);
    return (int64_t)node.requests[RL_NODE_ERROR];
}

/* They are renewed together, and lost together. */
static void renewed_together(void **state)
{
    (void)state;
    for (int nodes = 1; nodes <= 3; nodes += 2) {
        rl_client *client = patient(nodes == 1 ? ts_server_url(P1) : p.urls);
        rl_request request = request_for(3000 * ts_slowness(), 0);
        rl_lock *lock;
        request.renew = 1;
        ts_equal(rl_acquire_all(client, abc, NULL, 3, &request, NULL, &lock), RL_OK);
        await_all(P1, lock);
        ts_command(P1, "CONFIG RESETSTAT");
        await_calls(P1, "pexpire", 3);
        ts_equal(rl_lock_lost_reason(lock), RL_LOST_NOT);
        for (int i = 0; i < nodes; i++)
            ts_command(p.at[i], "DEL rl:b");
        ts_equal(rl_lock_wait_lost(lock, LONG), RL_LOST);
        ts_equal(rl_lock_lost_reason(lock), RL_LOST_QUORUM_GONE);
        ts_equal(errors_of_first_node(client), 0);
        ts_equal(rl_release(lock), RL_LOST);
        check_none_is_left();
        rl_client_free(client);
    }
}

/* Handles that are due together cannot share a call, so no renewal fails, and each has reached both keys. */
static void many_are_renewed_each_by_itself(void **state)
{
    enum { HANDLES = 32 };
    rl_client *client = patient(ts_server_url(P1));
    rl_request request = request_for(3000 * ts_slowness(), 0);
    rl_lock *locks[HANDLES];
    int64_t renewals = 0;

    (void)state;
    request.renew = 1;
    for (int i = 0; i < HANDLES; i++) {
        char first[8], second[8];
        snprintf(first, sizeof first, "a%d", i);
        snprintf(second, sizeof second, "b%d", i);
        ts_equal(rl_acquire_all(client, (const char *const[]){first, second}, NULL, 2, &request, NULL, &locks[i]), RL_OK);
    }
    for (int64_t end = ts_mono_ms() + LONG; renewals < HANDLES && !ts_is_past(end); ts_sleep_ms(10))
        renewals = (int64_t)stats_of(client).renewals[RL_RESULT_OK];
    ts_check(renewals >= HANDLES, "only %d renewals", (int)renewals);
    ts_check(ts_calls(P1, "pexpire") >= 2 * renewals, "%d keys for %d renewals", (int)ts_calls(P1, "pexpire"), (int)renewals);
    ts_in_time(!stats_of(client).renewals[RL_RESULT_NO_QUORUM], "a renewal has failed");
    for (int i = 0; i < HANDLES; i++)
        ts_equal(rl_release(locks[i]), RL_OK);
    rl_client_free(client);
}

/* A cluster wants all keys of a request in one hash slot: it is said in words, at once, and with a tag all works. */
static void in_cluster_mode(void **state)
{
    static const char *const args[] = {"--cluster-enabled", "yes", NULL};
    static const char *const apart[] = {"x", "y"}, *const together[] = {"{t}y", "{t}x"};
    ts_server *server = ts_server_start(args);
    rl_request request = request_for(LONG, LONG);
    rl_report *report = new_report();
    char words[256];
    rl_lock *lock;

    (void)state;
    ts_add_all_slots(server);
    for (uint32_t fence = RL_FENCE_NONE; fence <= RL_FENCE_QUORUM; fence++) {
        rl_options options = options_with(SOON, 300);
        options.fence = fence;
        rl_client *client = client_with(ts_server_url(server), &options);
        for (int64_t end = ts_mono_ms() + SOON; rl_client_check(client, NULL) != RL_OK && !ts_is_past(end);)
            ts_sleep_ms(20);
        ts_equal(rl_acquire_all(client, apart, NULL, 2, &request, report, &lock), RL_E_UNSUPPORTED);
        rl_report_format(report, words, sizeof words);
        ts_check(strstr(words, "give them a common {tag}") && !strstr(words, "CROSS"), "%s", words);
        ts_equal(rl_acquire_all(client, together, NULL, 2, &request, report, &lock), RL_OK);
        ts_equal(rl_extend(lock, 2 * LONG, NULL), RL_OK);
        ts_equal(rl_release(lock), RL_OK);
        assert_false(ts_exists(server, "rl:{t}x") || ts_exists(server, "rl:{t}y"));
        rl_client_free(client);
    }
    rl_report_free(report);
}

/* ---- Waiting -------------------------------------------------------------------------------------------------------------------------- */

static rl_client *waiting_client(int nodes, uint32_t queue)
{
    rl_options options = options_with(SOON, 300);

    options.queue = queue;
    options.check_ms = 600000; /* no test lives to see a waiter look by itself */
    return client_with(nodes == 1 ? ts_server_url(P1) : p.urls, &options);
}

struct waiter {
    pthread_t thread;
    rl_client *client;
    rl_lock *lock;
    int rc;
};

static void *wait_for_all(void *arg)
{
    struct waiter *w = arg;
    rl_request request = request_for(LONG, LONG);

    w->rc = rl_acquire_all(w->client, abc, NULL, 3, &request, NULL, &w->lock);
    return NULL;
}

/* On some server. */
static bool exists(void *key)
{
    bool found = false;
    for (int i = 0; i < p.count; i++)
        found |= ts_exists(p.at[i], key);
    return found;
}

static rl_lock *hold_one(rl_client *client, const char *name)
{
    rl_lock *lock;
    ts_equal(rl_acquire(client, name, LONG, SOON, &lock), RL_OK);
    return lock;
}

/* D11: it waits for the name that is held, keeps others out of the rest for no more than a moment, and is woken by each release. All
 * servers have that lock: where the one that keeps the queue lacks it, a waiter tries again and again instead. */
static void a_waiter_holds_nothing(void **state)
{
    static struct waiter w; /* if the test fails, the thread lives on */

    (void)state;
    for (int nodes = 1; nodes <= 3; nodes += 2) {
        rl_client *client = waiting_client(nodes, RL_QUEUE_ON);
        w = (struct waiter){.client = waiting_client(nodes, RL_QUEUE_ON)};
        warm_up(client);
        rl_lock *a = hold_one(client, "a"), *b = hold_one(client, "b");

        for (int i = 0; i < nodes; i++)
            assert_true(ts_wait_present(p.at[i], "rl:a", SOON) && ts_wait_present(p.at[i], "rl:b", SOON));
        ts_check(pthread_create(&w.thread, NULL, wait_for_all, &w) == 0, "no thread");
        assert_true(ts_eventually(SOON, exists, (void *)(uintptr_t) "{rl:a}:queue"));
        rl_release(hold_one(client, "c"));
        rl_release(a);
        assert_true(ts_eventually(SOON, exists, (void *)(uintptr_t) "{rl:b}:queue"));
        rl_release(hold_one(client, "a"));
        rl_release(b);
        pthread_join(w.thread, NULL);
        ts_equal(w.rc, RL_OK);
        ts_equal(rl_release(w.lock), RL_OK);
        rl_client_free(w.client);
        rl_client_free(client);
    }
}

/* Threads want the same locks, several in opposite orders and single ones: each gets them again and again, and nobody at the same time. */
enum { ROUNDS = 12, RIVALS = 4 };
static atomic_int holders[3];

struct rival {
    pthread_t thread;
    rl_client *client;
    const char *names[3];
    size_t count;
    int done, clashes;
};

static void *contend(void *arg)
{
    struct rival *r = arg;
    rl_request request = request_for(LONG, RL_FOREVER);

    for (; r->done < ROUNDS; r->done++) {
        rl_lock *lock;
        if (rl_acquire_all(r->client, r->names, NULL, r->count, &request, NULL, &lock) != RL_OK)
            break;
        for (size_t i = 0; i < r->count; i++)
            r->clashes += atomic_fetch_add(&holders[r->names[i][0] - 'a'], 1) != 0;
        ts_sleep_ms(1);
        for (size_t i = 0; i < r->count; i++)
            atomic_fetch_sub(&holders[r->names[i][0] - 'a'], 1);
        rl_release(lock);
    }
    return NULL;
}

static void opposite_orders(void **state)
{
    (void)state;
    ts_time_limit(120);
    for (int i = 0; i < 4; i++) {
        uint32_t queue = i % 2 ? RL_QUEUE_ON : RL_QUEUE_OFF;
        struct rival rivals[RIVALS] = {{.names = {"a", "b", "c"}, .count = 3},
                                       {.names = {"c", "b"}, .count = 2},
                                       {.names = {"b", "a"}, .count = 2},
                                       {.names = {"b"}, .count = 1}};
        for (int k = 0; k < RIVALS; k++) {
            rivals[k].client = waiting_client(i < 2 ? 1 : 3, queue);
            ts_check(pthread_create(&rivals[k].thread, NULL, contend, &rivals[k]) == 0, "no thread");
        }
        for (int k = 0; k < RIVALS; k++) {
            pthread_join(rivals[k].thread, NULL);
            ts_equal(rivals[k].done, ROUNDS);
            ts_equal(rivals[k].clashes, 0);
            rl_client_free(rivals[k].client);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        REAL_TEST(all_are_taken_and_released),
        REAL_TEST(one_that_is_held_keeps_all_out),
        REAL_TEST(one_fencing_token_for_all),
        REAL_TEST(wrong_names_are_refused),
        REAL_TEST(a_waiter_holds_nothing),
        REAL_TEST(opposite_orders),
        REAL_TEST(a_minority_that_has_one_for_another),
        REAL_TEST(one_that_is_forgotten),
        REAL_TEST(a_stopped_server),
        REAL_TEST(answers_that_are_lost),
        REAL_TEST(renewed_together),
        REAL_TEST(many_are_renewed_each_by_itself),
        REAL_TEST(in_cluster_mode),
        REAL_TEST(a_proxy_needs_a_common_tag),
    };
    return REAL_RUN("several", tests);
}
