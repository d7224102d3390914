/* SPDX-License-Identifier: MIT */
/* test_inspect.c - who holds a lock: for those who look at it, by the blocking call. */
#include "real.h"

#include "sha1.h"

#include <sched.h>
#include <unistd.h>

static void id_of(const char *token, char *ret)
{
    char digits[41];
    ts_sha1_hex(token, strlen(token), digits);
    snprintf(ret, 17, "%.16s", digits);
}

/* Looks until all three say that; "" = nobody. Two are enough to win and to release, and the third hears of it while calls run. */
static void look_until(rl_client *client, const char *id, rl_report *report)
{
    int64_t end = ts_mono_ms() + SOON;
    int count;

    do {
        ts_equal(rl_inspect(client, "job", 3, report), *id ? RL_BUSY : RL_OK);
        count = 0;
        for (size_t i = 0; i < 3; i++)
            count += strcmp(said(report, i).holder_id, id) == 0;
    } while (count < 3 && !ts_is_past(end));
    ts_equal(count, 3);
}

static void free_for_all(rl_client *client, rl_report *report)
{
    look_until(client, "", report);
    for (size_t i = 0; i < 3; i++) {
        rl_node_result node = said(report, i);
        ts_equal(node.outcome, RL_NODE_ABSENT);
        ts_check(!*node.holder_label && node.holder_left_ms == -1, "a holder of nothing");
    }
}

/* The holder is told by its label and by a digest of its token; the same on all nodes. The line for logs never has the token. Decision D17 */
static void a_holder_is_told(void **state)
{
    static const char *const labels[] = {NULL, "", "host 7: job 12"};
    rl_client *client = patient(p.urls);
    rl_report *report = new_report();
    char host[65], expected[100], id[17], line[1000];
    (void)state;
    gethostname(host, sizeof host);
    for (int i = 0; i < 3; i++) {
        rl_request request;
        rl_lock *lock;
        int fenced = 0;
        free_for_all(client, report); /* a server that still has the last one refuses this one */
        rl_request_init(&request);
        request.name = "job";
        request.name_len = 3;
        request.ttl_ms = LONG;
        request.label = labels[i];
        request.fence = RL_FENCE_QUORUM;
        ts_equal(rl_acquire_with(client, &request, NULL, &lock), RL_OK);
        id_of(rl_lock_token(lock), id);
        snprintf(expected, sizeof expected, "%s:%d", host, (int)getpid());
        look_until(client, id, report);
        for (size_t k = 0; k < 3; k++) {
            rl_node_result node = said(report, k);
            ts_equal(node.outcome, RL_NODE_HELD_BY_OTHER);
            ts_check(strcmp(node.holder_id, id) == 0, "id %s, not %s", node.holder_id, id);
            ts_check(strcmp(node.holder_label, labels[i] ? labels[i] : expected) == 0, "label %s", node.holder_label);
            ts_check(strcmp(node.holder_token, rl_lock_token(lock)) == 0, "another token");
            ts_between(node.holder_left_ms, LONG / 2, LONG);
            ts_check(node.fence > 0 && node.waiting == 0, "fence %lld", (long long)node.fence);
            fenced += node.fence == rl_lock_fence(lock);
        }
        ts_check(fenced >= 2, "%d counters stand at the token", fenced);
        rl_report_format(report, line, sizeof line);
        ts_check(strstr(line, id) && !strstr(line, rl_lock_token(lock)), "%s", line);
        ts_equal(rl_release(lock), RL_OK);
    }
    free_for_all(client, report);
    rl_report_free(report);
    rl_client_free(client);
}

/* Decision D18: a reservation is nobody's lock, and the length of the queue is told. */
static void a_reservation_has_no_holder(void **state)
{
    rl_client *client = patient(ts_server_url(P1));
    rl_report *report = new_report();
    (void)state;
    ts_set_px(P1, "rl:job", "~7 channel", LONG);
    ts_command(P1, "ZADD {rl:job}:queue 1 a 2 b");
    ts_equal(rl_inspect(client, "job", 3, report), RL_BUSY);
    rl_node_result node = said(report, 0);
    ts_check(!*node.holder_id && strcmp(node.text, "being passed on") == 0 && node.waiting == 2, "\"%s\", %u wait", node.text,
             node.waiting);
    rl_report_free(report);
    rl_client_free(client);
}

/* What stands behind the colon of another library's token may be the secret of it. */
static void a_token_of_others_is_not_shown(void **state)
{
    rl_client *client = patient(ts_server_url(P1));
    rl_report *report = new_report();
    (void)state;
    ts_set_px(P1, "rl:job", "4711:5ec4e7", LONG);
    ts_equal(rl_inspect(client, "job", 3, report), RL_BUSY);
    ts_check(*said(report, 0).holder_id && !*said(report, 0).holder_label, "label %s", said(report, 0).holder_label);
    ts_check(!*said(report, 0).holder_token, "token %s", said(report, 0).holder_token);
    rl_report_free(report);
    rl_client_free(client);
}

/* It changes nothing: a user who may only read can look; where one may not, or servers are down, that is told. */
static void looking_needs_no_right_to_write(void **state)
{
    rl_client *client;
    rl_report *report = new_report();
    char url[128];
    (void)state;
    ts_command(P1, "ACL SETUSER looker on >pw ~* +evalsha +eval +get +pttl +zcard");
    snprintf(url, sizeof url, "redis://looker:pw@127.0.0.1:%d", ts_server_port(P1));
    client = patient(url);
    hold(P1, "rl:job", 0);
    ts_equal(rl_inspect(client, "job", 3, report), RL_BUSY);
    ts_command(P1, "DEL rl:job");
    ts_equal(rl_inspect(client, "job", 3, report), RL_OK);
    ts_command(P1, "ACL SETUSER looker -get");
    ts_equal(rl_inspect(client, "job", 3, report), RL_E_AUTH);
    rl_client_free(client);
    ts_command(P1, "ACL DELUSER looker");
    client = hasty("redis://127.0.0.1:1", 200);
    ts_equal(rl_inspect(client, "job", 3, report), RL_E_NO_QUORUM);
    ts_equal(rl_inspect(client, "", 0, report), RL_E_INVALID);
    ts_equal(rl_inspect(NULL, "job", 3, report), RL_E_INVALID);
    rl_client_free(client);
    rl_report_free(report);
}

struct found {
    int times[200], others;
};

static void count_found(const void *name, size_t length, void *user_data)
{
    struct found *found = user_data;
    int i = length > 250 ? atoi(name) : -1;
    if (i >= 0 && i < 200)
        found->times[i]++;
    else
        found->others++;
}

/* Each call is about a part. Long names, of which an answer has room for fifteen, are found all the same; and a prefix means itself. */
static void all_locks_are_found(void **state)
{
    rl_options options = options_with(5000, 100);
    struct found found = {0};
    uint64_t cursor = 0;
    int calls = 0;
    (void)state;
    options.prefix = "[a]*:";
    rl_client *client = client_with(p.urls, &options);
    ts_command(P2, "EVAL %s 0", "for i = 0, 199 do redis.call('SET', '[a]*:' .. i .. string.rep('x', 250), '', 'PX', 600000) end");
    ts_command(P2, "EVAL %s 0", "for i = 0, 199 do redis.call('SET', 'ab:' .. i .. string.rep('x', 250), '', 'PX', 600000) end");
    ts_command(P2, "SET [a]*:for-ever 1");
    do
        ts_equal(rl_find_locks(client, 1, "*", &cursor, count_found, &found, NULL), RL_OK);
    while (cursor && ++calls < 1000);
    ts_check(calls >= 200 / 16 && calls < 1000 && !found.others, "%d calls, %d others", calls, found.others);
    for (int i = 0; i < 200; i++)
        ts_check(found.times[i], "%d is missing", i);
    ts_equal(rl_find_locks(client, 0, "*", &cursor, count_found, &found, NULL), RL_OK);
    ts_check(!cursor && !found.others, "what the first server does not have");
    ts_equal(rl_find_locks(client, 3, "*", &cursor, count_found, &found, NULL), RL_E_INVALID);
    ts_equal(rl_find_locks(client, 0, "", &cursor, count_found, &found, NULL), RL_E_INVALID);
    rl_client_free(client);
}

/* A second acquire of a lock that the same client holds waits like any other; the report says whom it waited for. */
static void who_waits_for_oneself_is_told(void **state)
{
    (void)state;
    static const char words[] = "locks are not re-entrant without request.owner, and this client holds it";
    rl_client *client = patient(p.urls), *other = patient(p.urls);
    rl_report *report = new_report();
    rl_lock *first = taken(client, "a", LONG), *lock = taken(client, "self", LONG), *last = taken(client, "b", LONG);
    ts_equal(refused(client, "self", LONG, 0, report), RL_BUSY);
    int told = 0;
    for (size_t i = 0; i < 3; i++)
        told += said(report, i).outcome == RL_NODE_HELD_BY_OTHER && strcmp(said(report, i).text, words) == 0;
    ts_check(told > 0, "nobody is told");
    ts_equal(refused(other, "self", LONG, 0, report), RL_BUSY);
    for (size_t i = 0; i < 3; i++)
        ts_check(!*said(report, i).text, "\"%s\"", said(report, i).text);
    rl_lock_free(lock); /* the key stays, but no handle */
    ts_equal(refused(client, "self", LONG, 0, report), RL_BUSY);
    for (size_t i = 0; i < 3; i++)
        ts_check(!*said(report, i).text, "\"%s\"", said(report, i).text);
    ts_equal(rl_release(first), RL_OK);
    ts_equal(refused(client, "b", LONG, 0, report), RL_BUSY);
    ts_equal(rl_release(last), RL_OK);
    rl_client_free(client);
    rl_client_free(other);
    rl_report_free(report);
}

struct asker {
    rl_client *client;
    rl_report *report;
    int status;
};

static void *ask_for_seat(void *argument)
{
    struct asker *asker = argument;

    asker->status = refused(asker->client, "seat", LONG, 0, asker->report);
    return NULL;
}

static void another_thread_is_not_told_of_reentry(void **state)
{
    (void)state;
    struct asker asker = {.client = patient(ts_server_url(P1)), .report = new_report()};
    rl_lock *lock = taken(asker.client, "seat", LONG);
    pthread_t thread;

    ts_equal(pthread_create(&thread, NULL, ask_for_seat, &asker), 0);
    ts_equal(pthread_join(thread, NULL), 0);
    ts_equal(asker.status, RL_BUSY);
    ts_check(!strstr(said(asker.report, 0).text, "owner"), "%s", said(asker.report, 0).text);
    check_said(asker.report, 0, RL_NODE_HELD_BY_OTHER, "another thread");
    ask_for_seat(&asker);
    check_said(asker.report, 0, RL_NODE_HELD_BY_OTHER, "not re-entrant without request.owner");
    ts_equal(rl_release(lock), RL_OK);
    rl_client_free(asker.client);
    rl_report_free(asker.report);
}

/* The report of who has waited in vain names the holder, with the same id on all nodes. */
static void busy_names_the_holder(void **state)
{
    rl_report *report = new_report();
    char id[17];
    (void)state;
    for (int i = 0; i < 4; i++) {
        const char *urls = i & 1 ? p.urls : ts_server_url(P1);
        rl_client *client = patient(urls), *other = i & 2 ? polling(urls) : patient(urls);
        rl_lock *lock = taken(client, "job", LONG);
        int named = 0;
        id_of(rl_lock_token(lock), id);
        ts_equal(refused(other, "job", LONG, 200, report), RL_BUSY);
        for (size_t k = 0; k < rl_report_count(report); k++)
            if (*said(report, k).holder_id) {
                ts_check(strcmp(said(report, k).holder_id, id) == 0 && strchr(said(report, k).holder_label, ':'), "%s, not %s",
                         said(report, k).holder_id, id);
                named++;
            }
        ts_check(named > 0, "case %d: nobody is named", i);
        ts_equal(rl_release(lock), RL_OK);
        rl_client_free(client);
        rl_client_free(other);
    }
    rl_report_free(report);
}

/* ... also to those who stand in line behind another thread, which alone has a place on the server. */
static void *wait_in_front(void *client)
{
    rl_report *report = new_report();
    ts_equal(refused(client, "job", LONG, 2000, report), RL_BUSY);
    rl_report_free(report);
    return NULL;
}

static bool somebody_waits(void *arg)
{
    (void)arg;
    return ts_command_int(P1, "ZCARD {rl:job}:queue") > 0;
}

static void who_waits_behind_another_is_told(void **state)
{
    rl_client *client = patient(ts_server_url(P1)), *other = patient(ts_server_url(P1));
    rl_report *report = new_report();
    rl_lock *lock = taken(client, "job", LONG);
    pthread_t thread;
    (void)state;
    pthread_create(&thread, NULL, wait_in_front, other);
    ts_check(ts_eventually(SOON, somebody_waits, NULL), "nobody waits");
    ts_equal(refused(other, "job", LONG, 100, report), RL_BUSY);
    ts_check(*said(report, 0).holder_id, "outcome %d, and nobody is named", (int)said(report, 0).outcome);
    pthread_join(thread, NULL);
    ts_equal(rl_release(lock), RL_OK);
    rl_report_free(report);
    rl_client_free(client);
    rl_client_free(other);
}

static int write_label_of_long_host(int out, void *unused)
{
    static const char host[] = "reports-worker-production-eu-central-1-blue-7d9f8b6c5d-qq-x2k9q";
    rl_client *client;
    rl_lock *lock;

    (void)unused;
    if (unshare(CLONE_NEWUTS) != 0 || sethostname(host, strlen(host)) != 0)
        return 77;
    if (rl_client_new(p.urls, NULL, &client, NULL) != RL_OK || rl_acquire(client, "pod", LONG, SOON, &lock) != RL_OK)
        return 1;
    dprintf(out, "%s", rl_lock_token(lock));
    rl_lock_free(lock);
    rl_client_free(client);
    return 0;
}

/* The names of pods differ only at their end. */
static void a_long_host_name_keeps_its_end(void **state)
{
    char token[128] = "";
    (void)state;
    int status = ts_fork(write_label_of_long_host, NULL, token, sizeof token - 1, NULL);
    if (status == 77)
        skip(); /* no namespaces here */
    ts_check(status == 0 && strstr(token, ":reports-") && strstr(token, "-x2k9q:"), "status %d: %s", status, token);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        REAL_TEST(a_holder_is_told),
        REAL_TEST(a_long_host_name_keeps_its_end),
        REAL_TEST(a_reservation_has_no_holder),
        REAL_TEST(a_token_of_others_is_not_shown),
        REAL_TEST(looking_needs_no_right_to_write),
        REAL_TEST(all_locks_are_found),
        REAL_TEST(who_waits_for_oneself_is_told),
        REAL_TEST(another_thread_is_not_told_of_reentry),
        REAL_TEST(busy_names_the_holder),
        REAL_TEST(who_waits_behind_another_is_told),
    };
    return REAL_RUN("inspect", tests);
}
