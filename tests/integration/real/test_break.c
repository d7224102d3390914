/* SPDX-License-Identifier: MIT */
/* test_break.c - rl_break ends one holder's lock, read lock or permit, and nothing else (D18). */
#include "answers.h"
#include "sha1.h"
#include "sharing.h"

static int break_id(rl_client *client, uint64_t id)
{
    return rl_break(client, "doc", 3, id, NULL);
}

static uint64_t id_of(const char *value)
{
    char digits[41];

    ts_sha1_hex(value, strlen(value), digits);
    digits[16] = '\0';
    return strtoull(digits, NULL, 16);
}

static void the_next_waiter_is_woken(void **state)
{
    static const int modes[] = {WRITER, READER, 1};

    (void)state;
    for (int i = 0; i < 6; i++) {
        int nodes = i < 3 ? 1 : 3;
        rl_client *holder = connected(nodes), *other = connected(nodes);
        struct waiter waiter;

        ts_await_answers(holder);
        ts_await_answers(other);
        rl_lock *lock = hold_in(holder, modes[i % 3], 10L * LONG);
        uint64_t id = rl_lock_holder_id(lock);
        settle(holder);
        enqueue(&waiter, other, WRITER);
        ts_equal(break_id(other, id + 1), RL_LOST);
        ts_equal(break_id(other, id), RL_OK);
        rl_lock *next = served(&waiter);
        ts_equal(break_id(other, id), RL_LOST);
        ts_equal(rl_release(lock), RL_LOST);
        ts_equal(rl_release(next), RL_OK);
        rl_client_free(other);
        rl_client_free(holder);
        check_gone(KEY);
    }
}

/* They fill more than one page of rl_find_holders. */
static void the_other_holders_stay(void **state)
{
    enum { HOLDERS = 70 };
    rl_client *client = connected(3);
    rl_lock *locks[HOLDERS];

    (void)state;
    ts_await_answers(client);
    for (int permits = 0; permits < 2; permits++) {
        for (int i = 0; i < HOLDERS; i++)
            locks[i] = hold_in(client, permits ? HOLDERS : READER, 10L * LONG);
        for (int i = 0; i < HOLDERS; i += 2)
            ts_equal(break_id(client, rl_lock_holder_id(locks[i])), RL_OK);
        ts_equal(break_id(client, 0), RL_LOST);
        ts_equal(break_id(client, rl_lock_holder_id(locks[1]) - 1), RL_LOST);
        for (int i = 0; i < HOLDERS; i++)
            ts_equal(rl_release(locks[i]), i % 2 ? RL_OK : RL_LOST);
        settle(client);
    }
    rl_client_free(client);
}

static void a_quorum_decides(void **state)
{
    static const char token[] = "0123456789abcdef0123456789abcdef:worker";
    rl_client *client = connected(3);

    (void)state;
    ts_set_px(P1, KEY, token, LONG);
    ts_equal(break_id(client, id_of(token)), RL_LOST);
    settle(client);
    ts_set_px(P1, KEY, token, LONG);
    ts_set_px(P2, KEY, token, LONG);
    ts_server_kill(P3);
    ts_equal(break_id(client, id_of(token)), RL_OK);
    ts_equal(break_id(client, id_of(token)), RL_LOST);
    ts_server_kill(P2);
    ts_equal(break_id(client, id_of(token)), RL_E_NO_QUORUM);
    rl_client_free(client);
}

static void the_lock_of_another_library_stays(void **state)
{
    rl_client *client = connected(1);

    (void)state;
    hold(P1, KEY, LONG);
    ts_equal(break_id(client, id_of(foreign)), RL_E_INVALID);
    ts_check(strstr(rl_last_error(), "another library"), "%s", rl_last_error());
    assert_true(value_has(P1, foreign));

    char begins_like_a_token[160];
    snprintf(begins_like_a_token, sizeof begins_like_a_token, "%032d:%0120d", 1, 2);
    ts_set_px(P1, KEY, begins_like_a_token, LONG);
    ts_equal(break_id(client, id_of(begins_like_a_token)), RL_E_INVALID);
    rl_client_free(client);
}

/* A report escapes the one and hides the other. */
static void a_label_may_have_a_backslash_or_the_password(void **state)
{
    ts_server *server = ts_server_start_with(&(ts_server_options){0});
    rl_request request = request_in(WRITER, LONG, 0);
    char url[100];

    (void)state;
    ts_ok(server, "ACL SETUSER app on >billing ~* &* +@all");
    snprintf(url, sizeof url, "redis://app:billing@127.0.0.1:%d", ts_server_port(server));
    rl_client *client = patient(url);
    request.label = "DOMAIN\\billing";
    rl_lock *lock = acquired(client, request);
    ts_equal(break_id(client, rl_lock_holder_id(lock)), RL_OK);
    ts_equal(rl_release(lock), RL_LOST);
    rl_client_free(client);
    ts_server_stop(server);
}

static void the_longest_label_is_found(void **state)
{
    static const int modes[] = {WRITER, READER, RL_MAX_PERMITS};
    char label[RL_MAX_LABEL + 1] = "";
    rl_client *client = connected(1);

    (void)state;
    memset(label, 'x', RL_MAX_LABEL);
    for (size_t i = 0; i < sizeof modes / sizeof *modes; i++) {
        rl_request request = request_in(modes[i], LONG, 0);

        request.label = label;
        rl_lock *lock = acquired(client, request);
        ts_equal(break_id(client, rl_lock_holder_id(lock)), RL_OK);
        ts_equal(rl_release(lock), RL_LOST);
    }
    rl_client_free(client);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        REAL_TEST(the_next_waiter_is_woken),
        REAL_TEST(the_other_holders_stay),
        REAL_TEST(a_quorum_decides),
        REAL_TEST(the_lock_of_another_library_stays),
        REAL_TEST(a_label_may_have_a_backslash_or_the_password),
        REAL_TEST(the_longest_label_is_found),
    };
    return REAL_RUN("break", tests);
}
