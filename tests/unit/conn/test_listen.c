/* SPDX-License-Identifier: MIT */
/* test_listen.c - a node's connection as the one on which waiters are woken: HELLO and who does not know it, SUBSCRIBE before the first
 * place, what is said on the channel and what else is pushed, and who is told when nobody hears any more (S4.5). */
#include "../node_alone.h"

#define HELLO_ANSWER "%2\r\n$5\r\nproto\r\n:3\r\n$4\r\nmode\r\n$10\r\nstandalone\r\n"
#define REST_OF_GREETING                                                                                                           \
    "=59\r\ntxt:id=7 addr=10.0.0.9:7 laddr=10.0.0.1:6379 fd=8 name=redl\r\n$8\r\nrun_id:a\r\n$3\r\nsha\r\n$3\r\nsha\r\n"

static char subscribe[64];

/* A node of a client whose waiters queue, connected up to the greeting. A request brought the connection about. */
static void begin_greeting(void)
{
    static char prefix[] = "rl:";

    begin();
    alone.env.queue = true;
    alone.env.prefix = prefix;
    alone.env.prefix_len = strlen(prefix);
    ask(RLI_EXTEND, "hello", 250 * MS);
    alone.node.want = 0;
    rli_node_connected(&alone.node, fake.now);
    expect_sent("HELLO 3", AFTER_HELLO);
}

static void begin_listener(void)
{
    begin_greeting();
    assert_null(rli_node_channel(&alone.node));
    receive(HELLO_ANSWER "+OK\r\n" REST_OF_GREETING);
    expect_state(RLI_NODE_READY);
    expect_sent(EXTEND("hello"));
    receive(":1\r\n");
    expect_log("hello:1");
    assert_int_equal(strlen(rli_node_channel(&alone.node)), sizeof "rl:redlatch-wake:0123456789abcdef" - 1);
    assert_memory_equal(rli_node_channel(&alone.node), "rl:redlatch-wake:", 17);
    snprintf(subscribe, sizeof subscribe, "SUBSCRIBE %s", rli_node_channel(&alone.node));
}

/* A request that takes a place in a queue. (What it says does not matter here.) */
static struct rli_round *wait_for(const char *name)
{
    rl_lock *lock = new_lock(name, 100000 * MS);
    struct rli_round *round = new_round(lock, RLI_EXTEND, 250 * MS);

    rli_lock_unref(lock);
    round->request.listens = true;
    if (!rli_node_send(&alone.node, &round->request, NULL, 0, fake.now))
        tell("not sent");
    return round;
}

#define SUBSCRIBED ">3\r\n$9\r\nsubscribe\r\n$1\r\nc\r\n:1\r\n"
#define SAID(length, what) ">3\r\n$7\r\nmessage\r\n$1\r\nc\r\n$" #length "\r\n" what "\r\n"

/* The connection listens before the first place is taken, in the same write: no word can be missed. Once. */
static void it_subscribes_before_the_first_place(void **state)
{
    (void)state;
    begin_listener();
    ask(RLI_EXTEND, "x", 250 * MS);
    wait_for("a");
    wait_for("b");
    expect_sent(EXTEND("x"), subscribe, EXTEND("a"), EXTEND("b"));
    receive(":1\r\n" SUBSCRIBED ":1\r\n:0\r\n");
    expect_log("x:1 a:1 b:0");
    wait_for("c");
    expect_sent(EXTEND("c"));
    end();
}

/* Also where the place waited for the connection. */
static void a_place_may_wait_for_the_connection(void **state)
{
    (void)state;
    begin_greeting();
    wait_for("a");
    receive(HELLO_ANSWER "+OK\r\n" REST_OF_GREETING);
    snprintf(subscribe, sizeof subscribe, "SUBSCRIBE %s", rli_node_channel(&alone.node));
    expect_sent(EXTEND("hello"), subscribe, EXTEND("a"));
    end();
}

#define HELLO_OF(version) "%3\r\n$6\r\nserver\r\n$5\r\nredis\r\n$7\r\nversion\r\n$" version "\r\n$5\r\nproto\r\n:3\r\n"

/* A server that knows CLIENT SETINFO is told what library this is, in one write with what the connection is for. If it refuses, that is not tried
 * again. */
static void a_server_is_told_what_library_this_is(void **state)
{
    static const struct {
        const char *hello;
        bool knows;
    } cases[] = {{HELLO_OF("5\r\n7.2.0"), true},   {HELLO_OF("5\r\n8.0.2"), true},  {HELLO_OF("6\r\n7.10.1"), true},
                 {HELLO_OF("6\r\n7.0.15"), false}, {HELLO_OF("5\r\n6.2.1"), false}, {HELLO_OF("1\r\nx"), false}};
    char version[64];
    (void)state;
    snprintf(version, sizeof version, "CLIENT SETINFO LIB-VER %s", rl_version());
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        begin_greeting();
        for (int again = 0; again < 2; again++) {
            receive(cases[i].hello);
            receive("+OK\r\n" REST_OF_GREETING);
            if (cases[i].knows && !again) {
                expect_sent("CLIENT SETINFO LIB-NAME redlatch", version, EXTEND("hello"));
                receive("+OK\r\n-NOPERM no\r\n");
            } else {
                expect_sent(EXTEND("hello"));
            }
            receive(":1\r\n");
            expect_log("hello:1");
            if (again)
                break;
            rli_node_ended(&alone.node, 0, fake.now);
            ask(RLI_EXTEND, "hello", 250 * MS);
            alone.node.want = 0;
            rli_node_connected(&alone.node, fake.now);
            expect_sent("HELLO 3", AFTER_HELLO);
        }
        end();
    }
}

/* Words come between answers, and take none of them away: the answers still go to those who are owed them. */
static void words_stand_between_answers(void **state)
{
    (void)state;
    begin_listener();
    wait_for("a");
    wait_for("b");
    receive(SUBSCRIBED SAID(4, "go 1") ":1\r\n" SAID(6, "next 2") SAID(22, "look 18446744073709551") ":0\r\n");
    expect_log("go-1 a:1 next-2 look-18446744073709551 b:0");
    receive(SAID(5, "go 12") SAID(8, "look 3 1"));
    expect_log("go-12 look-3-passed");
    end();
}

/* What is no word of ours, or not said on a channel, is passed over. */
static void other_pushes_are_passed_over(void **state)
{
    static const char *const pushes[] = {
        SAID(2, "go"),
        SAID(3, "go "),
        SAID(4, "go x"),
        SAID(5, "go 1 "),
        SAID(4, "GO 1"),
        SAID(8, "look 1 2"),
        SAID(8, "next 1 1"),
        SAID(5, "go -1"),
        SAID(26, "go 99999999999999999999999"),
        SAID(9, "yours 1 t"),
        SAID(0, ""),
        ">2\r\n$10\r\ninvalidate\r\n_\r\n",
        ">3\r\n$11\r\nunsubscribe\r\n$1\r\nc\r\n:0\r\n",
        ">0\r\n",
    };
    (void)state;
    begin_listener();
    receive(SAID(4, "go 1")); /* nobody listens yet */
    wait_for("a");
    receive(SUBSCRIBED);
    for (size_t i = 0; i < sizeof pushes / sizeof *pushes; i++)
        receive(pushes[i]);
    receive(":1\r\n");
    expect_log("a:1");
    expect_state(RLI_NODE_READY);
    end();
}

/* HELLO is refused: all goes on, but nobody can wait here. */
static void without_resp3_there_is_no_channel(void **state)
{
    (void)state;
    begin_greeting();
    receive("-NOPERM this user has no permissions to run the 'hello' command\r\n+OK\r\n" REST_OF_GREETING);
    expect_state(RLI_NODE_READY);
    assert_null(rli_node_channel(&alone.node));
    expect_sent(EXTEND("hello"));
    assert_false(rli_node_listen(&alone.node, fake.now));
    expect_nothing_sent();
    end();
}

/* A proxy ends the connection at a command that it does not know: the next one does without, and nobody notices. */
static void hello_may_end_the_connection(void **state)
{
    (void)state;
    for (int garbage = 0; garbage < 2; garbage++) {
        begin_greeting();
        if (garbage)
            receive("what?\r\n");
        else
            rli_node_ended(&alone.node, 0, fake.now);
        expect_log("");
        connect_without_hello(7);
        assert_null(rli_node_channel(&alone.node));
        expect_sent(EXTEND("hello"));
        receive(":1\r\n");
        expect_log("hello:1");
        rli_node_ended(&alone.node, 0, fake.now);
        ask(RLI_EXTEND, "x", 250 * MS); /* it may have been the server that ended: HELLO is tried again */
        rli_node_connected(&alone.node, fake.now);
        expect_sent("HELLO 3", AFTER_HELLO);
        end();
    }
}

/* Time runs out at a greeting with HELLO; what is asked next finds a connection without. */
static void pass_silent_hello(void)
{
    pass(250 * MS);
    assert_int_equal(alone.node.state, RLI_NODE_OFF);
    forget_log();
    fake.now += 10000 * MS; /* its back-off */
    ask(RLI_EXTEND, "x", 250 * MS);
    connect_without_hello(7);
    expect_sent(EXTEND("x"));
    receive(":1\r\n");
    expect_log("x:1");
    expect_state(RLI_NODE_READY);
}

static void ask_for_greeting(void)
{
    forget_log();
    ask(RLI_EXTEND, "hello", 250 * MS);
    alone.node.want = 0;
    rli_node_connected(&alone.node, fake.now);
    expect_sent("HELLO 3", AFTER_HELLO);
}

static void expect_hello_again_after(int64_t ms)
{
    fake.now += (ms - 100) * MS;
    ask(RLI_EXTEND, "y", 250 * MS);
    expect_sent(EXTEND("y"));
    receive(":1\r\n");
    expect_state(RLI_NODE_READY);
    fake.now += 100 * MS;
    ask(RLI_EXTEND, "z", 250 * MS);
    expect_sent(EXTEND("z"));
    receive(":1\r\n");
    expect_state(RLI_NODE_OFF);
    ask_for_greeting();
}

/* A proxy never answers HELLO, nor what comes behind it: every other attempt does without. But it may have been a server that was busy: the
 * connection makes room for one with HELLO, the sooner the less often that was in vain. */
static void hello_may_never_be_answered(void **state)
{
    (void)state;
    begin_greeting();
    for (int64_t lasts = 500; lasts <= 32000; lasts *= 4) {
        pass_silent_hello();
        expect_hello_again_after(lasts);
    }
    end();
}

/* FC5 */
static void a_late_answer_keeps_the_connection_without_hello(void **state)
{
    (void)state;
    begin_greeting();
    pass_silent_hello();
    alone.node.needed = true;
    fake.now += 500 * MS;
    ask(RLI_EXTEND, "y", 250 * MS);
    expect_sent(EXTEND("y"));
    fake.now += 250 * MS;
    receive(":1\r\n");
    expect_state(RLI_NODE_READY);
    end();
}

/* A server that answers HELLO again had only stalled, so its next stall is forgotten as quickly. Nobody has to subscribe for that. */
static void each_stall_is_forgotten_at_once(void **state)
{
    (void)state;
    begin_greeting();
    for (int stall = 0; stall < 3; stall++) {
        pass_silent_hello();
        expect_hello_again_after(500);
        receive(HELLO_ANSWER "+OK\r\n" REST_OF_GREETING);
        assert_non_null(rli_node_channel(&alone.node));
        expect_sent(EXTEND("hello"));
        receive(":1\r\n");
        rli_node_ended(&alone.node, 0, fake.now);
        ask_for_greeting();
    }
    end();
}

/* Where that is no help, it was not HELLO: the failure is one like any. */
static void without_hello_it_is_tried_once(void **state)
{
    (void)state;
    begin_greeting();
    rli_node_ended(&alone.node, ECONNRESET, fake.now);
    expect_state(RLI_NODE_CONNECTING);
    rli_node_failed(&alone.node, ECONNREFUSED, fake.now);
    expect_log("hello!unreachable,ECONNREFUSED");
    expect_state(RLI_NODE_OFF);
    assert_false(alone.node.subscription.skips_hello);
    end();
}

/* No right to the channel: whoever took a place is told so, and nobody else tries on this connection. */
static void subscribe_may_be_refused(void **state)
{
    (void)state;
    begin_listener();
    wait_for("a");
    receive("-NOPERM this user has no permissions to access one of the channels used as arguments\r\n:1\r\n");
    expect_log("deaf a:1");
    assert_null(rli_node_channel(&alone.node));
    expect_sent(subscribe, EXTEND("a"));
    wait_for("b");
    expect_log("not sent");
    expect_nothing_sent();
    end();
}

static void another_user_may_subscribe(void **state)
{
    (void)state;
    begin_listener();
    wait_for("a");
    receive("-NOPERM this user has no permissions to access one of the channels used as arguments\r\n:1\r\n");
    assert_null(rli_node_channel(&alone.node));
    rli_node_new_login(&alone.node, fake.now);
    assert_true(rli_node_listen(&alone.node, fake.now));
    end();
}

/* Says yes to HELLO 3 and answers SUBSCRIBE as RESP2 does: such a connection takes no other command. The next does without. */
static void subscribe_may_be_answered_in_resp2(void **state)
{
    (void)state;
    begin_listener();
    wait_for("a");
    receive("*3\r\n$9\r\nsubscribe\r\n$1\r\nc\r\n:1\r\n");
    expect_log("deaf a!error,EPROTO,unknown,\"unexpected extra reply\"");
    ask(RLI_EXTEND, "x", 250 * MS);
    fake.now += 100 * MS;
    rli_node_call(&alone.node, fake.now);
    connect_without_hello(8);
    end();
}

/* Kvrocks does this. An array about another channel is a reply like any other. */
static void a_wake_up_may_be_an_array(void **state)
{
    char array[128];

    (void)state;
    begin_listener();
    snprintf(array, sizeof array, "*3\r\n$7\r\nmessage\r\n$33\r\n%s\r\n$4\r\ngo 1\r\n", rli_node_channel(&alone.node));
    wait_for("a");
    wait_for("b");
    receive(SUBSCRIBED);
    receive(array);
    receive(":0\r\n*3\r\n$7\r\nmessage\r\n$1\r\nc\r\n$4\r\ngo 2\r\n");
    receive(array);
    expect_log("go-1 a:0 b:[3] go-1");
    expect_state(RLI_NODE_READY);
    end();
}

/* Breaks a connection that listens, and lets the next request connect. */
static void break_listener(bool garbles, bool after_wake_up)
{
    wait_for("a");
    receive(SUBSCRIBED ":1\r\n");
    if (after_wake_up)
        receive(SAID(4, "go 1"));
    if (garbles)
        receive("what?\r\n");
    else
        rli_node_ended(&alone.node, ECONNRESET, fake.now);
    forget_log();
    ask(RLI_EXTEND, "x", 250 * MS);
}

static void connect_with_hello(void)
{
    rli_node_connected(&alone.node, fake.now);
    expect_sent("HELLO 3", AFTER_HELLO);
    receive(HELLO_ANSWER "+OK\r\n" REST_OF_GREETING);
    expect_sent(EXTEND("x"));
    receive(":1\r\n");
}

/* D25: once may be a restart. Twice without a wake-up in between, the wake-ups themselves may be what breaks it. */
static void waiters_poll_if_listening_breaks_the_connection(void **state)
{
    (void)state;
    for (int garbles = 0; garbles < 2; garbles++) {
        begin_listener();
        for (int i = 0; i < 3; i++) {
            break_listener(garbles, i > 0);
            connect_with_hello();
        }
        break_listener(garbles, false);
        connect_without_hello(8);
        assert_null(rli_node_channel(&alone.node));
        end();
    }
}

/* Who has a place is told once that its connection is over, before those who are owed an answer, and the next connection has a channel of
 * its own. */
static void the_end_of_the_connection_is_told(void **state)
{
    (void)state;
    begin_listener();
    wait_for("a");
    receive(SUBSCRIBED ":1\r\n");
    ask(RLI_SET, "b", 250 * MS);
    forget_log();
    rli_node_ended(&alone.node, ECONNRESET, fake.now);
    expect_log("deaf b!no-answer,ECONNRESET,died,unknown");
    assert_null(rli_node_channel(&alone.node));
    wait_for("c");
    rli_node_connected(&alone.node, fake.now);
    expect_sent("HELLO 3", AFTER_HELLO);
    receive(HELLO_ANSWER "+OK\r\n" REST_OF_GREETING);
    char again[64];
    snprintf(again, sizeof again, "SUBSCRIBE %s", rli_node_channel(&alone.node));
    assert_string_not_equal(again, subscribe);
    expect_sent(KILL("7"), again, EXTEND("c"));
    receive(":1\r\n" SUBSCRIBED ":1\r\n"); /* the kill before it is answered by itself */
    expect_log("c:1");
    assert_int_equal(alone.node.ghosts.lost_count, 0);
    end();
}

/* A connection that is given up, whatever is still read of it, wakes nobody. */
static void a_connection_that_is_given_up_is_deaf(void **state)
{
    (void)state;
    begin_listener();
    wait_for("a");
    receive(SUBSCRIBED ":1\r\n");
    ask(RLI_SET, "b", 250 * MS);
    forget_log();
    pass(10250 * MS);
    expect_state(RLI_NODE_DRAINING);
    expect_log("deaf");
    receive(SAID(4, "go 1") "+OK\r\n");
    expect_log("b:+OK");
    end();
}

/* A push is no answer, and an answer to another request is none to SUBSCRIBE. */
static void what_does_not_belong_there_ends_the_connection(void **state)
{
    (void)state;
    begin_listener();
    ask(RLI_EXTEND, "x", 250 * MS);
    receive(SUBSCRIBED);
    expect_log("x!error,EPROTO,unknown,\"unexpected extra reply\"");
    end();
    begin_greeting();
    receive(SUBSCRIBED);
    expect_state(RLI_NODE_CONNECTING); /* once more, without HELLO */
    end();
}

/* Nobody waits in this client: not a byte more is sent. */
static void without_a_queue_nothing_changes(void **state)
{
    (void)state;
    begin_ready();
    assert_null(rli_node_channel(&alone.node));
    assert_false(rli_node_listen(&alone.node, fake.now));
    expect_nothing_sent();
    end();
}

static void a_prefix_with_a_line_feed_has_no_channel(void **state)
{
    struct rli_env env = {.prefix = (char[]){"a\nb"}, .prefix_len = 3};
    char name[RLI_MAX_CHANNEL + 1];
    (void)state;
    fake_begin();
    assert_false(rli_channel_name(&env, name));
    env.prefix_len = 1;
    assert_true(rli_channel_name(&env, name));
    fake.no_random = true;
    assert_false(rli_channel_name(&env, name));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(it_subscribes_before_the_first_place),
        cmocka_unit_test(a_place_may_wait_for_the_connection),
        cmocka_unit_test(a_server_is_told_what_library_this_is),
        cmocka_unit_test(words_stand_between_answers),
        cmocka_unit_test(a_wake_up_may_be_an_array),
        cmocka_unit_test(waiters_poll_if_listening_breaks_the_connection),
        cmocka_unit_test(other_pushes_are_passed_over),
        cmocka_unit_test(without_resp3_there_is_no_channel),
        cmocka_unit_test(hello_may_end_the_connection),
        cmocka_unit_test(without_hello_it_is_tried_once),
        cmocka_unit_test(subscribe_may_be_refused),
        cmocka_unit_test(subscribe_may_be_answered_in_resp2),
        cmocka_unit_test(the_end_of_the_connection_is_told),
        cmocka_unit_test(a_connection_that_is_given_up_is_deaf),
        cmocka_unit_test(what_does_not_belong_there_ends_the_connection),
        cmocka_unit_test(hello_may_never_be_answered),
        cmocka_unit_test(a_late_answer_keeps_the_connection_without_hello),
        cmocka_unit_test(each_stall_is_forgotten_at_once),
        cmocka_unit_test(another_user_may_subscribe),
        cmocka_unit_test(without_a_queue_nothing_changes),
        cmocka_unit_test(a_prefix_with_a_line_feed_has_no_channel),
    };
    return cmocka_run_group_tests_name("listen", tests, NULL, NULL);
}
