/* SPDX-License-Identifier: MIT */
/* test_voteless.c - a server without a vote can show a holder, but its "nobody" is an error (R11). */
#include "answers.h"
#include "real.h"

#include "redlatch_election.h"

enum { ROLE_LASTS_MS = 250 };
enum question { INSPECT, LEADER, LOCKS, HOLDERS, BREAK, QUESTIONS };
enum { NOBODY = 100, SOMEBODY }; /* These answers stand beside the errors. */

static void note_lock(const void *name, size_t name_len, void *answer)
{
    (void)name, (void)name_len;
    *(int *)answer = SOMEBODY;
}

static void note_holder(const rl_node_result *holder, void *answer)
{
    (void)holder;
    *(int *)answer = SOMEBODY;
}

static int as_answer(int status, int nobody, int somebody)
{
    if (status == nobody) {
        return NOBODY;
    }
    return status == somebody ? SOMEBODY : status;
}

/* Asks about the lock "job". BREAK looks for `holder`. */
static int ask(rl_client *client, enum question question, uint64_t holder)
{
    char buffer[RL_LEADER_BUFFER];
    rl_leader leader = {.size = sizeof leader};
    uint64_t cursor = 0;
    int listed = NOBODY, status;

    switch (question) {
    case INSPECT:
        return as_answer(rl_inspect(client, "job", 3, NULL), RL_OK, RL_BUSY);
    case LEADER:
        return as_answer(rl_leader_ask(client, "job", 3, buffer, &leader, NULL), RL_BUSY, RL_OK);
    case LOCKS:
        status = rl_find_locks(client, 0, "*", &cursor, note_lock, &listed, NULL);
        return status ? status : listed;
    case HOLDERS:
        status = rl_find_holders(client, 0, "job", 3, &cursor, note_holder, &listed, NULL);
        return status ? status : listed;
    default:
        return as_answer(rl_break(client, "job", 3, holder, NULL), RL_LOST, RL_OK);
    }
}

static int ask_anew(const char *urls, uint32_t trust, enum question question, uint64_t holder)
{
    rl_client *client = trusting_up_to(urls, trust, 0);
    int answer = ask(client, question, holder);

    rl_client_free(client);
    return answer;
}

static void expect_of_new_clients(const char *url, uint32_t trust, int expected)
{
    for (enum question question = INSPECT; question < QUESTIONS; question++) {
        int answer = ask_anew(url, trust, question, 1);

        ts_check(answer == expected, "question %d: %d, expected %d: %s", question, answer, expected, rl_last_error());
    }
}

/* Each question has a client of its own, so that each is the first to meet the change. */
struct watchers {
    rl_client *at[QUESTIONS];
};

static struct watchers start_watching(const char *url)
{
    struct watchers watchers;

    for (enum question question = INSPECT; question < QUESTIONS; question++) {
        watchers.at[question] = trusting_up_to(url, RL_TRUST_DEFAULT, 0);
        ts_equal(ask(watchers.at[question], question, 1), NOBODY);
    }
    return watchers;
}

static void expect_errors_and_stop(const struct watchers *watchers)
{
    ts_sleep_ms(ROLE_LASTS_MS + 10);
    for (enum question question = INSPECT; question < QUESTIONS; question++) {
        int answer = ask(watchers->at[question], question, 1);

        ts_check(answer == RL_E_NO_QUORUM || answer == RL_E_AUTH, "question %d: %d", question, answer);
        rl_client_free(watchers->at[question]);
    }
}

static uint64_t leave_a_holder(const char *urls)
{
    rl_client *client = patient(urls);

    ts_await_answers(client);
    rl_lock *lock = taken(client, "job", LONG);
    uint64_t id = rl_lock_holder_id(lock);

    ts_await_answers(client);
    rl_lock_free(lock);
    rl_client_free(client);
    return id;
}

static void a_replica_cannot_tell_that_a_lock_is_free(void **state)
{
    ts_server *server = ts_server_start(NULL);
    struct watchers watchers = start_watching(ts_server_url(server));
    (void)state;

    make_replica_of_nobody(server);
    expect_errors_and_stop(&watchers);
    expect_of_new_clients(ts_server_url(server), RL_TRUST_DEFAULT, RL_E_NO_QUORUM);
    expect_of_new_clients(ts_server_url(server), RL_TRUST_ALL, NOBODY);
}

/* It may have loaded older data with the same canary. */
static void nor_can_a_server_that_has_been_a_replica(void **state)
{
    ts_server *server = ts_server_start(NULL);
    struct watchers watchers = start_watching(ts_server_url(server));
    (void)state;

    make_replica_of_nobody(server);
    ts_ok(server, "REPLICAOF NO ONE");
    expect_errors_and_stop(&watchers);
}

static void nor_can_a_user_who_would_miss_a_data_loss(void **state)
{
    static const char *const rules[] = {"-info", "-time", "-eval", "resetkeys ~rl:[^r]* ~{rl:* ~rl:[*]"};
    ts_server *server = ts_server_start(NULL);
    char url[80], command[120];
    (void)state;

    snprintf(url, sizeof url, "redis://watcher:hush@127.0.0.1:%d", ts_server_port(server));
    for (size_t i = 0; i < sizeof rules / sizeof *rules; i++) {
        ts_ok(server, "ACL SETUSER watcher on >hush allkeys +@all");
        struct watchers watchers = start_watching(url);

        snprintf(command, sizeof command, "ACL SETUSER watcher %s", rules[i]);
        ts_ok(server, command);
        expect_errors_and_stop(&watchers);
        expect_of_new_clients(url, RL_TRUST_DEFAULT, RL_E_AUTH);
    }
}

/* So it is on a cluster node whose canary's slot has moved. */
static void nor_can_a_server_whose_canary_cannot_be_read(void **state)
{
    ts_proxy *proxy = ts_proxy_to(P1);
    struct watchers watchers = start_watching(ts_proxy_url(proxy));
    (void)state;

    ts_proxy_answer(proxy, "EVAL", -1, "-MOVED 1 127.0.0.1:1\r\n");
    expect_errors_and_stop(&watchers);
}

static void nor_can_a_server_that_starts_to_evict_without_a_count(void **state)
{
    ts_server *server = ts_server_start(NULL);
    ts_proxy *proxy = ts_proxy_to(server);
    (void)state;

    ts_proxy_answer(proxy, "INFO stats", -1, "$9\r\n# Empty\r\n\r\n");
    struct watchers watchers = start_watching(ts_proxy_url(proxy));

    ts_ok(server, "CONFIG SET maxmemory-policy volatile-ttl");
    expect_errors_and_stop(&watchers);
}

static void a_replica_shows_a_holder_but_rules_out_no_other(void **state)
{
    ts_server *server = ts_server_start(NULL);
    const char *url = ts_server_url(server);
    uint64_t holder = leave_a_holder(url);
    (void)state;

    make_replica_of_nobody(server);
    for (enum question question = INSPECT; question < BREAK; question++) {
        ts_equal(ask_anew(url, RL_TRUST_DEFAULT, question, 0), SOMEBODY);
    }
    ts_equal(ask_anew(url, RL_TRUST_DEFAULT, BREAK, holder + 1), RL_E_NO_QUORUM);
}

static void a_holder_is_broken_without_info(void **state)
{
    ts_server *server = ts_server_start(NULL);
    uint64_t holder = leave_a_holder(ts_server_url(server));
    (void)state;

    ts_ok(server, "ACL SETUSER default -info");
    ts_equal(ask_anew(ts_server_url(server), RL_TRUST_DEFAULT, INSPECT, 0), SOMEBODY);
    ts_equal(ask_anew(ts_server_url(server), RL_TRUST_DEFAULT, BREAK, holder), SOMEBODY);
    assert_false(ts_exists(server, "rl:job"));
}

/* The leader on P1 may also be on the replica's primary, and so have a quorum. */
static void an_old_holder_on_a_replica_makes_no_vacancy(void **state)
{
    ts_server *replica = ts_server_start(NULL);
    char urls[200];
    (void)state;

    snprintf(urls, sizeof urls, "%s,%s,%s", ts_server_url(P1), ts_server_url(P2), ts_server_url(replica));
    (void)leave_a_holder(ts_server_url(replica));
    make_replica_of_nobody(replica);
    ts_equal(ask_anew(urls, RL_TRUST_DEFAULT, LEADER, 0), NOBODY);
    ts_equal(ask_anew(urls, RL_TRUST_DEFAULT, INSPECT, 0), NOBODY);
    (void)leave_a_holder(ts_server_url(P1));
    ts_equal(ask_anew(urls, RL_TRUST_DEFAULT, LEADER, 0), RL_E_NO_QUORUM);
}

static void these_rights_are_enough_to_inspect(void **state)
{
    ts_server *server = ts_server_start(NULL);
    char url[80];
    (void)state;

    snprintf(url, sizeof url, "redis://watcher:hush@127.0.0.1:%d", ts_server_port(server));
    ts_ok(server, "ACL SETUSER watcher on >hush ~rl:* ~{rl:* +get +pttl +zcard +scan +eval +evalsha +info +time");
    expect_of_new_clients(url, RL_TRUST_DEFAULT, NOBODY);
    (void)leave_a_holder(ts_server_url(server));
    for (enum question question = INSPECT; question < BREAK; question++) {
        ts_equal(ask_anew(url, RL_TRUST_DEFAULT, question, 0), SOMEBODY);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        REAL_TEST(a_replica_cannot_tell_that_a_lock_is_free),
        REAL_TEST(nor_can_a_server_that_has_been_a_replica),
        REAL_TEST(nor_can_a_user_who_would_miss_a_data_loss),
        REAL_TEST(nor_can_a_server_whose_canary_cannot_be_read),
        REAL_TEST(nor_can_a_server_that_starts_to_evict_without_a_count),
        REAL_TEST(a_replica_shows_a_holder_but_rules_out_no_other),
        REAL_TEST(a_holder_is_broken_without_info),
        REAL_TEST(an_old_holder_on_a_replica_makes_no_vacancy),
        REAL_TEST(these_rights_are_enough_to_inspect),
    };
    return REAL_RUN("voteless", tests);
}
