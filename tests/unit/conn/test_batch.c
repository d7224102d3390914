/* SPDX-License-Identifier: MIT */
/* test_batch.c - which bytes of a connection's output a batch may rewrite, and who gets which reply (S6.5, S6.6). */
#include "../node_alone.h"

#define NATIVE(name) "DELIFEQ " name " t"

static void begin_direct(void)
{
    begin_ready();
    alone.node.conn.greeting.version = 900;
}

static void release(const char *name)
{
    ask(RLI_RELEASE, name, 250 * MS);
}

/* Unlike receive(), this does not pretend that the whole output has been sent. */
static void reply(const char *bytes)
{
    rli_node_received(&alone.node, bytes, strlen(bytes), fake.now);
}

static void seal(void)
{
    rli_node_seal(&alone.node, fake.now);
}

static void a_merged_call_is_answered_once_it_is_sent(void **state)
{
    (void)state;
    begin_direct();
    release("a");
    release("b");
    release("c");
    seal();
    expect_sent("EVALSHA #release 3 a b c t t t");
    assert_int_equal(alone.node.conn.gone, alone.node.conn.written);
    for (const struct rli_request *request = alone.node.owed.first; request; request = request->next)
        assert_int_equal(request->end, alone.node.conn.written);
    reply("*3\r\n:1\r\n:0\r\n:1\r\n");
    expect_log("a:1 b:0 c:1");
    end();
}

static void a_reply_before_the_whole_call_is_refused(void **state)
{
    (void)state;
    begin_direct();
    release("a");
    release("b");
    seal();
    rli_node_sent(&alone.node, rli_node_unsent(&alone.node) - 1, fake.now);
    reply("*2\r\n:1\r\n:1\r\n");
    expect_state(RLI_NODE_DRAINING);
    end();
}

static void sent_bytes_are_not_merged(void **state)
{
    (void)state;
    begin_direct();
    release("a");
    release("b");
    assert_string_equal(next_command(&alone.node, fake.now), RELEASE("a"));
    release("c");
    seal();
    expect_sent(RELEASE("b"), RELEASE("c"));
    reply(":1\r\n:0\r\n:1\r\n");
    expect_log("a:1 b:0 c:1");
    end();
}

/* S3.2. AUTH is one of the node's own commands, which are written without a look at the batch. */
static void no_request_changes_its_place(void **state)
{
    static char user[] = "u", password[] = "p";

    (void)state;
    begin_direct();
    release("a");
    release("b");
    ask(RLI_SET, "a", 250 * MS);
    release("c");
    release("d");
    alone.url.user = user;
    alone.url.password = password;
    rli_node_log_in(&alone.node, fake.now);
    release("e");
    seal();
    expect_sent("EVALSHA #release 2 a b t t", SET("a"), RELEASE("c"), RELEASE("d"), "AUTH u p", "HELLO", RELEASE("e"));
    end();
}

/* D26. Whatever becomes of the reply to AUTH, the requests behind it get their own. */
static void a_login_shifts_no_reply(void **state)
{
    static char password[] = "p";
    static const struct {
        int version;
        bool is_refused;
        const char *replies;
    } cases[] = {
        {808, false, "+OK\r\n*2\r\n+server\r\n+redis\r\n"},
        {808, true, "*2\r\n+server\r\n+redis\r\n"},
        {808, true, "-DENIED by a module\r\n*2\r\n+server\r\n+redis\r\n"},
        {0, false, "+OK\r\n-NOPERM no ping\r\n"},
        {0, true, "+PONG\r\n"},
        {0, true, "-NOPERM no ping\r\n"},
        {0, true, "-WRONGPASS invalid\r\n+PONG\r\n"},
        {0, true, "-ERR invalid password\r\n+PONG\r\n"},
    };

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        begin_ready();
        alone.node.conn.greeting.version = cases[i].version;
        alone.url.password = password;
        rli_node_log_in(&alone.node, fake.now);
        ask(RLI_SET, "held", 250 * MS);
        ask(RLI_SET, "free", 250 * MS);
        seal();
        expect_sent("AUTH p", cases[i].version ? "HELLO" : "PING", SET("held"), SET("free"));
        receive(cases[i].replies);
        assert_int_equal(alone.node.conn.misplaced, cases[i].is_refused);
        assert_false(alone.node.conn.logging_in);
        receive("$-1\r\n+OK\r\n");
        expect_log("held:nil free:+OK");
        end();
    }
}

/* D26. Without HELLO this error may answer PING, behind an AUTH without a reply, or AUTH itself. */
static void an_unclear_login_ends_the_connection(void **state)
{
    static char password[] = "p";

    (void)state;
    begin_ready();
    alone.node.conn.greeting.version = 0;
    alone.url.password = password;
    rli_node_log_in(&alone.node, fake.now);
    ask(RLI_SET, "held", 250 * MS);
    ask(RLI_SET, "free", 250 * MS);
    seal();
    receive("-ERR unknown command 'PING'\r\n$-1\r\n+OK\r\n");
    expect_log("held!error,EPROTO,unknown,\"unclear reply to AUTH\" free!error,EPROTO,unknown,\"unclear reply to AUTH\"");
    end();
}

/* A young connection outlasts a READONLY, but not if its login was refused before. */
static void a_refused_login_is_not_forgotten(void **state)
{
    static char password[] = "p";

    (void)state;
    begin_direct();
    alone.url.password = password;
    rli_node_log_in(&alone.node, fake.now);
    ask(RLI_SET, "a", 250 * MS);
    ask(RLI_SET, "b", 250 * MS);
    seal();
    receive("-WRONGPASS invalid\r\n*0\r\n-READONLY replica\r\n");
    assert_true(alone.node.conn.misplaced);
    forget_log();
    receive("+OK\r\n");
    expect_log("b:+OK");
    end();
}

static void a_batch_has_a_limit(void **state)
{
    (void)state;
    begin_direct();
    for (int i = 0; i <= RLI_MAX_KEYS; i++)
        release("a");
    seal();
    assert_int_equal(alone.node.owed.first->batch_size, RLI_MAX_KEYS);
    rli_node_sent(&alone.node, (size_t)(alone.node.owed.first->end - alone.node.conn.gone), fake.now);
    expect_sent(RELEASE("a"));
    end();
}

static void what_a_batch_leaves_open_is_sent_by_itself(void **state)
{
    (void)state;
    begin_direct();
    release("a");
    release("b");
    release("c");
    seal();
    expect_sent("EVALSHA #release 3 a b c t t t");
    reply("*3\r\n:2\r\n:-1\r\n:1\r\n");
    expect_log("c:1");
    seal();
    expect_sent(RELEASE("a"), RELEASE("b"));
    end();
}

static void a_server_with_slots_gets_no_second_batch(void **state)
{
    (void)state;
    begin_direct();
    release("a");
    release("b");
    seal();
    expect_sent("EVALSHA #release 2 a b t t");
    reply("-CROSSSLOT Keys in request don't hash to the same slot\r\n");
    release("c");
    release("d");
    seal();
    expect_sent(RELEASE("a"), RELEASE("b"), RELEASE("c"), RELEASE("d"));
    end();
}

/* ---- Releases without a script --------------------------------------------------------------- */

static void begin_native(void)
{
    begin_direct();
    alone.node.conn.greeting.native = RLI_NATIVE_DELIFEQ;
    alone.node.conn.native = RLI_NATIVE_ALLOWED;
}

/* The lock's queue is its name after a "q". */
static const struct rli_request *release_with_queue(const char *name, bool native)
{
    rl_lock *lock = new_lock(name, 100000 * MS);
    struct rli_request *request = &new_round(lock, RLI_RELEASE, 250 * MS)->request;
    struct rli_subject subject = rli_lock_subject(lock);
    struct rli_command command;
    char bytes[256];

    subject.queue = command.queue;
    subject.queue_len = (size_t)snprintf(command.queue, sizeof command.queue, "q%s", name);
    rli_mutex_build(&command, RLI_RELEASE, &subject, 0, false);
    request->batch = (uint8_t)command.batch;
    request->native = native;
    assert_true(rli_node_send(&alone.node, request, bytes, rli_format(&command, bytes, sizeof bytes), fake.now));
    rli_lock_unref(lock);
    return request;
}

static void native_releases_share_one_exists(void **state)
{
    (void)state;
    begin_native();
    for (int queues = 0; queues < 2; queues++) {
        const struct rli_request *a = release_with_queue("a", true), *b = release_with_queue("b", true);
        const struct rli_request *c = release_with_queue("c", true);
        seal();
        expect_sent(NATIVE("a"), NATIVE("b"), NATIVE("c"), "EXISTS qa qb qc");
        reply(queues ? ":1\r\n:0\r\n:1\r\n" : ":0\r\n:1\r\n:1\r\n");
        expect_log("");
        reply(queues ? ":1\r\n" : ":0\r\n");
        expect_log(queues ? "a:1 c:1" : "b:1 c:1");
        assert_true(a->has_waiters == queues && !b->has_waiters && c->has_waiters == queues);
        expect_sent(queues ? RELEASE("b") : RELEASE("a"));
        reply(":0\r\n");
        expect_log(queues ? "b:0" : "a:0");
    }
    end();
}

static void a_native_batch_has_a_limit(void **state)
{
    char exists[8 + 3 * RLI_MAX_KEYS] = "EXISTS";

    (void)state;
    begin_native();
    for (int i = 0; i <= RLI_MAX_KEYS; i++)
        release_with_queue("a", true);
    for (size_t i = 0; i < RLI_MAX_KEYS; i++) {
        assert_string_equal(next_command(&alone.node, fake.now), NATIVE("a"));
        memcpy(exists + 6 + 3 * i, " qa", 4);
        reply(":1\r\n");
    }
    expect_sent(exists, NATIVE("a"), "EXISTS qa");
    reply(":0\r\n");
    assert_int_equal(alone.node.owed.count, 1);
    end();
}

static void a_native_batch_ends_at_other_or_sent_bytes(void **state)
{
    (void)state;
    begin_native();
    release_with_queue("a", true);
    assert_string_equal(next_command(&alone.node, fake.now), NATIVE("a"));
    release_with_queue("b", true);
    release_with_queue("c", false);
    release_with_queue("d", true);
    seal();
    expect_sent("EXISTS qa", NATIVE("b"), "EXISTS qb", "EVALSHA #release 2 c qc t", NATIVE("d"), "EXISTS qd");
    end();
}

static void no_exists_crosses_a_slot(void **state)
{
    (void)state;
    begin_native();
    alone.node.conn.greeting.cluster = true;
    release_with_queue("a", true);
    release_with_queue("b", true);
    seal();
    expect_sent(NATIVE("a"), "EXISTS qa", NATIVE("b"), "EXISTS qb");
    reply(":1\r\n:0\r\n:1\r\n:0\r\n");
    expect_log("a:1 b:1");
    end();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_merged_call_is_answered_once_it_is_sent),
        cmocka_unit_test(a_reply_before_the_whole_call_is_refused),
        cmocka_unit_test(sent_bytes_are_not_merged),
        cmocka_unit_test(no_request_changes_its_place),
        cmocka_unit_test(a_login_shifts_no_reply),
        cmocka_unit_test(an_unclear_login_ends_the_connection),
        cmocka_unit_test(a_refused_login_is_not_forgotten),
        cmocka_unit_test(a_batch_has_a_limit),
        cmocka_unit_test(what_a_batch_leaves_open_is_sent_by_itself),
        cmocka_unit_test(a_server_with_slots_gets_no_second_batch),
        cmocka_unit_test(native_releases_share_one_exists),
        cmocka_unit_test(a_native_batch_has_a_limit),
        cmocka_unit_test(a_native_batch_ends_at_other_or_sent_bytes),
        cmocka_unit_test(no_exists_crosses_a_slot),
    };
    return cmocka_run_group_tests_name("batch", tests, NULL, NULL);
}
