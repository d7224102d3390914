/* SPDX-License-Identifier: MIT */
/* one_node.c - one node against a server that changes at random, in virtual time.
 *
 * usage: one_node [-v] FIRST COUNT
 *
 * For each seed it prints a digest of every byte sent, every verdict, every reading of the clock and what the node says of its
 * server. With -v it prints all of that too. compare.py requires the same output from two versions of the library. By itself, the
 * program checks only that nothing crashes or leaks, since its server does what no real one would. */
#include "../unit/fake_port.h"
#include "conn/node.h"
#include "env/log.h"

#include <errno.h>
#include <inttypes.h>
#include <netinet/in.h>
#include <stdarg.h>

#define COUNT(array) (unsigned)(sizeof(array) / sizeof *(array))

enum { STEPS = 150, REQUESTS = 16, MOST_WORDS = 16, LONGEST_VALUE = 3000 };
static const rli_span longest_life = 1000 * MS;

/* ---- Chance and the digest ------------------------------------------------------------------- */

static uint64_t dice, digest;
static bool verbose;

static unsigned below(unsigned limit)
{
    return (unsigned)(random_of(&dice) % limit);
}

static bool one_in(unsigned n)
{
    return below(n) == 0;
}

static void note_bytes(const char *bytes, size_t size)
{
    for (size_t i = 0; i < size; i++) /* FNV-1a */
        digest = (digest ^ (unsigned char)bytes[i]) * UINT64_C(1099511628211);
    if (verbose)
        printf("%.*s\n", (int)size, bytes);
}

[[gnu::format(printf, 1, 2)]] static void note(const char *format, ...)
{
    char text[1000];
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    note_bytes(text, strlen(text));
}

/* Each reading takes a microsecond, so one more or less shifts all that follows. */
static void on_clock_read(void)
{
    note_bytes("clock", strlen("clock"));
    fake.now += 1000;
    fake.meanwhile = on_clock_read;
}

/* ---- The server ------------------------------------------------------------------------------ */

enum command {
    GET,
    TIME,
    SCRIPT,
    INFO_SERVER,
    INFO_REPLICATION,
    INFO_MEMORY,
    INFO_STATS,
    WRITE,
    AUTH,
    HELLO,
    SUBSCRIBE,
    ANY_OTHER,
    COMMANDS
};

static const char *const bad_replies[] = {
    "-NOPERM no\r\n",
    "-ERR unknown command\r\n",
    "-MOVED 1 10.0.0.2:1\r\n",
    "-ASK 1 10.0.0.2:1\r\n",
    "-OOM full\r\n",
    "-READONLY replica\r\n",
    "-CLUSTERDOWN down\r\n",
    "-LOADING wait\r\n",
    ":1\r\n",
    "$2\r\nxy\r\n",
};
/* These mostly end a handshake, so they are drawn less often. */
static const char *const worse_replies[] = {
    "-BUSY Redis is busy running a script\r\n",
    "-NOAUTH Authentication required.\r\n",
    "-WRONGPASS invalid\r\n",
    "-ERR TIME is refused\r\n",
    "-ERR cluster support disabled\r\n",
    "-ERR SELECT is not allowed in cluster mode\r\n",
    "-ERR DB index is out of range\r\n",
    "garbage\r\n",
    "",
};
static const char *const products[][3] = {
    {"redis", "7.2.5", "standalone"}, {"redis", "6.0.9", "standalone"}, {"redis", "8.4.0", "cluster"},
    {"valkey", "9.0.0", "cluster"},   {"other", "1.0.0", "standalone"}, {"redis", "7.2.5", "sentinel"},
};

static struct server {
    unsigned run_id, replid; /* A run id of 0 is all zeros, and a replication id of 0 is not shown. */
    unsigned evicted, product, uptime;
    bool replica, own_data, evicts, hides_evictions;
    int64_t offset_ms;
    const char *instead[COMMANDS]; /* It replies this to such a command. NULL: it obeys. */
    char canary[200];
} server;

static struct stream {
    char bytes[1 << 18];
    size_t size;
} to_server, to_node;
static char subscribed[RLI_MAX_CHANNEL + 1]; /* the channel of the present connection, or "" */

static void append(struct stream *stream, const char *bytes, size_t size)
{
    assert_true(stream->size + size < sizeof stream->bytes);
    memcpy(stream->bytes + stream->size, bytes, size);
    stream->bytes[stream->size += size] = '\0';
}

static void say(const char *text)
{
    append(&to_node, text, strlen(text));
}

[[gnu::format(printf, 1, 2)]] static void say_bulk(const char *format, ...)
{
    char text[400], head[16];
    va_list arguments;

    va_start(arguments, format);
    snprintf(head, sizeof head, "$%d\r\n", vsnprintf(text, sizeof text, format, arguments));
    va_end(arguments);
    say(head);
    say(text);
    say("\r\n");
}

static long long server_ms(void)
{
    return 1700000000000 + fake.now / MS + server.offset_ms;
}

/* Another client has written it, perhaps with other ids, an epoch, or a date in the future. */
static void plant_canary(void)
{
    static const char *const epochs[] = {"", "", "e1:", "e2:"};
    unsigned run_id = one_in(4) ? below(4) : server.run_id;
    unsigned evicted = one_in(4) ? below(3) : server.evicted;
    unsigned nonce = below(9999);
    const char *epoch = epochs[below(COUNT(epochs))];
    long long born = one_in(3) ? 0 : server_ms() + 2000 - below(9000);

    snprintf(server.canary, sizeof server.canary, "v1:e71c%08u%04u:%040u:%040u:%s%lld", evicted, nonce, run_id, server.replid,
             epoch, born);
}

static void spoil_command(void)
{
    unsigned command = below(one_in(3) ? COMMANDS : WRITE + 1);

    server.instead[command] = one_in(8) ? worse_replies[below(COUNT(worse_replies))] : bad_replies[below(COUNT(bad_replies))];
}

static void change_server(void)
{
    static const int steps_ms[] = {3, 40, 900, 5000, -5000};

    switch (below(15)) {
    case 0: /* It restarts with its data. */
        server.run_id = below(4);
        server.replid = below(4);
        server.uptime = one_in(2) ? 9 : 99;
        server.product = one_in(3) ? below(COUNT(products)) : 0;
        break;
    case 1: /* It has been a replica, or has got its first one. */
        server.replid = below(4);
        server.own_data = one_in(2);
        break;
    case 2: /* It is flushed. */
        server.canary[0] = '\0';
        break;
    case 3:
        server.evicted = one_in(4) ? 0 : server.evicted + 1;
        break;
    case 4:
        server.evicts = one_in(2);
        server.hides_evictions = one_in(3);
        break;
    case 5:
        server.replica = one_in(2);
        break;
    case 6:
        server.offset_ms += steps_ms[below(COUNT(steps_ms))];
        break;
    case 7:
    case 8:
        spoil_command();
        break;
    case 9:
    case 10:
        plant_canary();
        break;
    case 11:
        strcpy(server.canary, "junk");
        break;
    default: /* It is mended. */
        memset(server.instead, 0, sizeof server.instead);
        server.replica = false;
    }
}

static bool disobeys(enum command command)
{
    if (server.instead[command])
        say(server.instead[command]);
    return server.instead[command];
}

/* EVAL enrol.lua 1 KEY [OLD NEW [BORN [NOT_AFTER]]] */
static void run_script(int count, char *const *words)
{
    bool expects_it = count > 5 && (strcmp(words[4], server.canary) == 0 || words[4][0] == '*');
    bool writes = expects_it && !(count > 7 && server_ms() >= strtoll(words[7], NULL, 10));

    if (writes && disobeys(WRITE))
        return;
    if (writes && count > 6)
        snprintf(server.canary, sizeof server.canary, "%s%s", words[5], words[6]);
    else if (writes)
        snprintf(server.canary, sizeof server.canary, "%s%lld", words[5], server_ms());
    say_bulk("%s %lld", server.canary, server_ms());
}

static void say_hello(void)
{
    static const char *const fields[] = {"server", "version", "mode"};

    say("*6\r\n");
    for (unsigned i = 0; i < COUNT(fields); i++) {
        say_bulk("%s", fields[i]);
        say_bulk("%s", products[server.product][i]);
    }
}

static enum command command_of(int count, char *const *words)
{
    static const char *const names[ANY_OTHER] = {"GET",   "TIME", "EVAL", "server", "replication", "memory",
                                                 "stats", "SET",  "AUTH", "HELLO",  "SUBSCRIBE"};
    const char *name = count > 1 && strcmp(words[0], "INFO") == 0 ? words[1] : words[0];
    enum command command = GET;

    while (command < ANY_OTHER && strcmp(name, names[command]) != 0)
        command++;
    return command;
}

static void serve(int count, char *const *words)
{
    enum command command = command_of(count, words);
    const char *argument = count > 1 ? words[1] : "";

    if (disobeys(command))
        return;
    switch (command) {
    case GET:
        if (server.canary[0])
            say_bulk("%s", server.canary);
        else
            say("$-1\r\n");
        break;
    case TIME:
        say("*2\r\n");
        say_bulk("%lld", server_ms() / 1000);
        say_bulk("%lld", server_ms() % 1000 * 1000);
        break;
    case SCRIPT:
        run_script(count, words);
        break;
    case INFO_SERVER:
        say_bulk("# Server\r\nrun_id:%040u\r\nuptime_in_seconds:%u\r\n", server.run_id, server.uptime);
        break;
    case INFO_REPLICATION:
        say_bulk("# Replication\r\nrole:%s\r\n%s:%040u\r\nmaster_replid2:%040d\r\nsecond_repl_offset:%d\r\n",
                 server.replica ? "slave" : "master", server.replid ? "master_replid" : "other", server.replid, !server.own_data,
                 server.own_data ? -1 : 7);
        break;
    case INFO_MEMORY:
        say_bulk("# Memory\r\nmaxmemory_policy:%s\r\n", server.evicts ? "allkeys-lru" : "noeviction");
        break;
    case INFO_STATS:
        say_bulk("# Stats\r\n%s:%u\r\n", server.hides_evictions ? "other" : "evicted_keys", server.evicted);
        break;
    case HELLO:
        say_hello();
        break;
    case SUBSCRIBE:
        snprintf(subscribed, sizeof subscribed, "%s", argument);
        say(">3\r\n$9\r\nsubscribe\r\n");
        say_bulk("%s", subscribed);
        say(":1\r\n");
        break;
    default:
        if (strcmp(argument, "INFO") == 0)
            say_bulk("id=7 addr=10.0.0.9:7 name=");
        else if (strcmp(argument, "MYID") == 0)
            say_bulk("%040u", server.run_id);
        else
            say("+OK\r\n");
    }
}

/* Serves the command at `at`, and returns its end, or NULL if it has not come whole. The server may change before any command. */
static char *serve_next(char *at, const char *end)
{
    char *words[MOST_WORDS], *ends[MOST_WORDS];
    int count = at < end ? (int)strtol(at + 1, &at, 10) : 0;

    assert_true(count <= MOST_WORDS);
    for (int i = 0; i < count; i++) {
        if (end - at < 4)
            return NULL;
        long length = strtol(at + strlen("\r\n$"), &at, 10);

        if (end - at < length + 4)
            return NULL;
        words[i] = at + 2;
        ends[i] = at = words[i] + length;
    }
    if (count <= 0)
        return NULL;
    for (int i = 0; i < count; i++)
        *ends[i] = '\0';
    if (one_in(60))
        change_server();
    serve(count, words);
    return at + 2;
}

static void serve_all(void)
{
    char *at = to_server.bytes, *end = at + to_server.size;

    for (char *next; (next = serve_next(at, end));)
        at = next;
    to_server.size = (size_t)(end - at);
    memmove(to_server.bytes, at, to_server.size + 1);
}

/* Some servers send a message as an array. */
static void publish(void)
{
    say(one_in(2) ? ">3\r\n" : "*3\r\n");
    say_bulk("%s", one_in(8) ? "other" : "message");
    say_bulk(one_in(8) ? "other%s" : one_in(8) ? "%s-other" : "%s", subscribed);
    say_bulk("%s", one_in(4) ? "junk" : "go 1");
}

/* ---- The node's driver ----------------------------------------------------------------------- */

static struct rli_env env;
static struct rli_url url;
static struct rli_pool pool;
static rl_stats_node_values counts;
static struct rli_node node;
static struct rli_node twin; /* This is a copy of the node at an earlier time, and plays another shard or its predecessor. */

/* T8 forbids this one if a remote server has announced it. The port's other addresses are texts, which count as global. */
static struct rli_address loopback(void)
{
    struct sockaddr_in socket_address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    struct rli_address address = {.size = sizeof socket_address};

    memcpy(address.bytes, &socket_address, sizeof socket_address);
    return address;
}

/* Plays the connect callback. Returns false if the node refuses its peer. */
static bool dial(void)
{
    struct rli_address peer = one_in(4) ? loopback() : (struct rli_address){};

    return rli_node_dialed(&node, &peer, fake.now);
}

static void resolve(void)
{
    struct rli_address addresses[3];
    uint32_t count = below(COUNT(addresses) + 1), first = below(2);

    for (uint32_t i = 0; i < count; i++)
        fake_address(&addresses[i], "10.0.0.1", (uint16_t)(first + i));
    rli_node_resolved(&node, addresses, count, "no such name", fake.now);
}

static void do_as_wanted(void)
{
    uint32_t want = node.want;

    node.want = 0;
    if (want & RLI_WANT_CLOSE) {
        to_server.size = to_node.size = 0;
        subscribed[0] = '\0';
    }
    if (want & RLI_WANT_RESOLVE)
        resolve();
    if (!(want & RLI_WANT_CONNECT))
        return;
    note("connect to %s", (const char *)node.dialer.addresses[node.dialer.address].bytes);
    if (one_in(url.host[0] == '1' ? 30 : 4))
        rli_node_failed(&node, ECONNREFUSED, fake.now);
    else if (!env.connector || dial())
        rli_node_connected(&node, fake.now);
}

static void flush(void)
{
    do_as_wanted();
    rli_node_seal(&node, fake.now);
    size_t size = rli_node_unsent(&node);

    if (!size)
        return;
    if (one_in(20)) /* The socket takes only a part. */
        size = 1 + below((unsigned)size);
    note_bytes(node.out.bytes + node.out.from, size);
    append(&to_server, node.out.bytes + node.out.from, size);
    rli_node_sent(&node, size, fake.now);
    serve_all();
}

static void deliver(void)
{
    size_t size = to_node.size;

    to_node.size = 0;
    if (size && !(node.want & RLI_WANT_CLOSE))
        rli_node_received(&node, to_node.bytes, size, fake.now);
}

static void drive(void)
{
    if (rli_node_awaits_poll_since(&node) != RLI_NEVER && one_in(2))
        rli_node_send_pending_write(&node, fake.now);
    flush();
    fake.now += (one_in(25) ? 800 : 1) * MS;
    if (!one_in(5))
        deliver();
    if (rli_node_deadline(&node) <= fake.now)
        rli_node_tick(&node, fake.now);
}

/* ---- The node's sink ------------------------------------------------------------------------- */

static struct call {
    struct rli_request request;
    bool is_vouch;
    size_t value_size;
} calls[REQUESTS];

static struct call *call_of(const struct rli_request *request)
{
    return request->owner;
}

static bool build(const struct rli_request *request, struct rli_command *ret)
{
    static char value[LONGEST_VALUE + 1];

    memset(value, 'v', call_of(request)->value_size);
    value[call_of(request)->value_size] = '\0';
    if (call_of(request)->is_vouch)
        rli_node_vouch(&node, ret);
    else
        rli_command_words(ret, "SET", "k", value);
    return true;
}

static void sent(struct rli_request *, rli_instant) {}

static void answered(struct rli_request *request, const struct rli_reply *reply, rli_instant now)
{
    note("answered %td %d", call_of(request) - calls, (int)reply->type);
    if (call_of(request)->is_vouch) {
        rli_node_vouched(&node, reply, now);
        if (reply->type == RLI_BULK)
            rli_node_hold_back(&node, request);
    } else if (reply->type == RLI_STATUS && request->creates) {
        rli_node_has_written(&node, request, now);
        (void)rli_node_hold_grant(&node, request);
    }
}

static void lost(struct rli_request *request, const struct rli_answer *why, rli_instant)
{
    request->state = RLI_REQUEST_IDLE;
    note("lost %td %d %d %d %d %.*s", call_of(request) - calls, why->outcome, why->sys_errno, why->denied, why->misrouted,
         (int)why->text_len, why->text ? why->text : "");
}

static void proved(struct rli_request *request, bool good, rli_instant)
{
    request->state = RLI_REQUEST_IDLE;
    note("proved %td %d %d", call_of(request) - calls, good, request->outdated);
}

static void ready(void *, uint32_t, rli_instant)
{
    const struct rli_greeting *greeting = rli_node_greeting(&node);

    note("ready %d %d %d %d %d %s", greeting->version, (int)greeting->native, greeting->cluster, greeting->loads_scripts,
         rli_node_is_direct(&node), greeting->id);
}

static void told(void *, uint32_t, const struct rli_message *message, rli_instant)
{
    note("told %d", (int)message->word);
}

static void deaf(void *, uint32_t, rli_instant)
{
    note("deaf");
}

static void awaits_poll(struct rli_node *, rli_instant)
{
    note("poll");
}

static void lacks_an_id(struct rli_node *)
{
    note("no id");
    rli_node_compare_run_ids(&node, one_in(4) ? &node : &twin);
    note("twin %d", rli_monitor_is_blind(&twin.monitor));
}

static bool canary_refused(struct rli_node *, rli_instant now)
{
    note("refused");
    if (node.state == RLI_NODE_READY && one_in(2)) {
        memset(server.instead, 0, sizeof server.instead);
        rli_node_canary_moved(&node, now);
    }
    return one_in(2);
}

static const struct rli_sink sink = {.build = build,
                                     .sent = sent,
                                     .answered = answered,
                                     .lost = lost,
                                     .proved = proved,
                                     .ready = ready,
                                     .told = told,
                                     .deaf = deaf,
                                     .awaits_poll = awaits_poll,
                                     .canary_refused = canary_refused,
                                     .lacks_an_id = lacks_an_id};

/* ---- The node's user ------------------------------------------------------------------------- */

static void ask(void)
{
    struct call *call = &calls[below(REQUESTS)];
    enum rli_intent intent = one_in(2) ? RLI_INTENT_ACQUIRE : (enum rli_intent)below(RLI_INTENT_ACQUIRE + 1);
    rli_span life = one_in(2) ? longest_life / 10 : longest_life;
    struct rli_answer why;

    if (call->request.state != RLI_REQUEST_IDLE || rli_node_refuses(&node, false, false, !one_in(4), fake.now, &why))
        return;
    call->is_vouch = intent == RLI_INTENT_READ && one_in(3);
    call->value_size = one_in(10) || fake.fail_at ? below(LONGEST_VALUE) : 1;
    call->request = (struct rli_request){.owner = call,
                                         .intent = (uint8_t)intent,
                                         .creates = intent == RLI_INTENT_ACQUIRE,
                                         .extends = intent == RLI_INTENT_EXTEND,
                                         .listens = env.queue && one_in(6),
                                         .life = intent == RLI_INTENT_ACQUIRE ? life : 0,
                                         .sent = RLI_GONE,
                                         .deadline = fake.now + env.terms.node_timeout};
    if (intent >= RLI_INTENT_EXTEND)
        rli_monitor_note_life(&node.monitor, life);
    if (intent == RLI_INTENT_READ && env.trust != RLI_TRUST_ALL)
        note("look %d", rli_node_look_first(&node, fake.now));
    note("send %d", rli_node_send(&node, &call->request, NULL, 0, fake.now));
}

/* The output buffer is taken away, or it would seldom have to grow. */
static void run_short_of_memory(void)
{
    if (!rli_node_unsent(&node)) {
        rli_out_free(&node.out);
        node.out = (struct rli_out){};
    }
    fake.fail_at = fake.calls + 1 + below(3);
    fake.fail_forever = one_in(2);
}

static void start_node(void)
{
    static const char named_id[] = "0000000000000000000000000000000000000001";
    static char mapped_host[] = "10.0.0.7";
    static const struct rli_url_host mapped = {.host = mapped_host, .port = 6379};
    static char seed_name[] = "redis.test";
    static struct rli_url_host seed_host = {.host = seed_name, .port = 6379};
    static const struct rli_url origin = {.hosts = &seed_host, .host_count = 1};
    bool is_primary = !url.path && !env.proxy && one_in(2);

    memset(calls, 0, sizeof calls);
    pool = (struct rli_pool){};
    to_server.size = to_node.size = 0;
    rli_node_init(&node, &env, &url, 0);
    node.sink = &sink;
    node.pool = &pool;
    node.counts = &counts;
    node.needed = one_in(4);
    if (!is_primary)
        return;
    node.assigned.role = RLI_ROLE_PRIMARY;
    node.assigned.has_epoch = one_in(2);
    node.assigned.epoch = 1;
    node.assigned.keeps_locks = !one_in(12);
    node.named_id = one_in(8) ? named_id : one_in(2) ? "" : NULL;
    node.target = one_in(8) ? &mapped : NULL;
    node.origin = one_in(2) ? &origin : NULL;
}

static void replace_node(void)
{
    twin = node;
    rli_node_free(&node);
    start_node();
    rli_node_succeed(&node, &twin);
}

static void act_seldom(void)
{
    switch (below(8)) {
    case 0:
    case 1:
        rli_node_new_login(&node, fake.now);
        break;
    case 2:
        replace_node();
        break;
    case 3:
    case 4:
        twin = node;
        break;
    case 5:
        rli_monitor_forbid_copy(&node.monitor);
        break;
    default:
        run_short_of_memory();
    }
}

static void act(void)
{
    static const int pauses_ms[] = {1, 1, 5, 30, 130, 300, 700, 1500, 11000};

    switch (below(21)) {
    case 0:
    case 1:
    case 2:
        change_server();
        break;
    case 3:
    case 4:
    case 5:
        fake.now += pauses_ms[below(COUNT(pauses_ms))] * MS;
        break;
    case 6:
        if (one_in(3))
            rli_node_ended(&node, ECONNRESET, fake.now);
        else
            rli_node_reconnect(&node, fake.now);
        break;
    case 7:
        rli_node_look_again(&node, (enum rli_intent)below(RLI_INTENT_ACQUIRE + 1));
        break;
    case 8:
        act_seldom();
        break;
    case 9: /* A renewal fails, and a poll succeeds. */
        pool.stop_at = fake.now + below(1000) * MS;
        node.assigned.key_named_until = fake.now + RLI_POLL_VALIDITY;
        break;
    case 10: /* The canary's slot moves. */
        if (node.assigned.role == RLI_ROLE_PRIMARY && !node.assigned.has_epoch && one_in(2))
            rli_node_canary_moved(&node, fake.now);
        break;
    case 11:
        if (subscribed[0] || one_in(10))
            publish();
        break;
    default:
        ask();
    }
}

static void note_answer(const char *question, bool yes, const struct rli_answer *answer)
{
    if (yes)
        note("%s: %d %d %" PRId64 " %" PRId64 " %s", question, answer->outcome, answer->denied, answer->holder_left,
             answer->grace_elapsed, answer->text ? answer->text : "");
}

static void describe_node(void)
{
    rli_instant now = fake.now;
    struct rli_answer answer;
    char text[RLI_MEMORY_TEXT];
    const char *channel = rli_node_channel(&node);

    note_answer("distrusts", rli_node_distrusts(&node, longest_life, now, &answer), &answer);
    note_answer("may miss holders", rli_monitor_may_miss_holders(&node.monitor, &answer), &answer);
    note_answer("lacks a vote", rli_monitor_lacks_vote(&node.monitor, &answer), &answer);
    note("doubts %d, shields %d, exposed %d, vouch %d, moved %d, same %d%d", rli_monitor_doubts(&node.monitor, longest_life, now),
         rli_monitor_shields(&node.monitor, longest_life, now), rli_monitor_is_exposed(&node.monitor),
         rli_monitor_trusts_vouch(&node.monitor), rli_monitor_canary_may_have_moved(&node.monitor),
         rli_node_is_same_server(&node, &twin), rli_node_is_same_server(&twin, &node));
    note("settles in %" PRId64 ", hides for %" PRId64 ", lost at %" PRId64 ", elapsed %" PRId64, rli_node_settles_in(&node, now),
         rli_node_hides_holders_for(&node, now), rli_node_lost_at_ms(&node, now), rli_node_grace_elapsed(&node, now));
    note("pause %" PRId64, rli_monitor_pause_left(&node.monitor, rli_monitor_usual_life(&node.monitor), now));
    note("hint %d, remark %d: %s", rli_monitor_grace_hint(&node.monitor), rli_monitor_grace_remark(&node.monitor) != NULL,
         rli_node_grace_text(&node, text, now));
    note("state %d, deadline %" PRId64 ", poll since %" PRId64 ", backs off until %" PRId64 ", reconnects at %" PRId64,
         (int)node.state, rli_node_deadline(&node), rli_node_awaits_poll_since(&node), rli_node_backs_off_until(&node),
         rli_node_reconnect_at(&node));
    note("channel %s %d, losses %" PRIu64 ", steps %" PRIu64, channel ? channel : "none", rli_node_is_listening(&node),
         counts.losses, counts.clock_steps);
}

static void read_log(void)
{
    for (rl_log_record record; env.log && rli_log_take(&env, &record);)
        note("log %u at %" PRId64 ": %s %" PRId64 " %d", record.kind, record.at_ns, record.name, record.remaining_ns, record.hint);
}

static void choose_rare_address(void)
{
    static char path[] = "/run/redis.sock", localhost[] = "localhost";
    static struct rli_address pinned;

    pinned = loopback();
    if (one_in(3))
        url.path = path;
    else if (one_in(2))
        url.pinned = &pinned;
    else
        url.host = localhost;
}

static void configure(uint64_t seed)
{
    static char name[] = "redlatch", prefix[] = "rl:", address[] = "10.0.0.1", host[] = "redis.test", secret[] = "secret";

    url = (struct rli_url){.port = 6379};
    url.host = one_in(4) ? host : address;
    url.password = one_in(3) ? secret : NULL;
    url.user = url.password && one_in(2) ? name : NULL;
    url.db = one_in(6);
    env = (struct rli_env){.client_name = name,
                           .prefix = prefix,
                           .prefix_len = strlen(prefix),
                           .canary = RLI_CANARY_NAME,
                           .seed = seed,
                           .terms = terms_of(1)};
    env.terms.node_timeout = 500 * MS;
    env.terms.longest = longest_life;
    env.trust = one_in(12) ? RLI_TRUST_ALL : one_in(3) ? RLI_TRUST_STRICT : RLI_TRUST_AUTO;
    env.ignores_evictions = one_in(5);
    env.proxy = one_in(10);
    env.queue = one_in(2);
    env.connector = one_in(10) ? (struct rli_connector *)(void *)&env : NULL; /* Only the driver looks inside. */
    url.shown = url.host;
    if (one_in(8))
        choose_rare_address();
    if (one_in(2))
        assert_true(rli_log_open(&env, 16, one_in(8) ? RL_LOG_NODE_UP : 0));
}

/* Returns false if memory was leaked. */
static bool run(uint64_t seed)
{
    fake_begin();
    fake.meanwhile = on_clock_read;
    dice = seed;
    digest = 0;
    server = (struct server){.run_id = 1, .replid = 1, .uptime = 9, .own_data = true};
    counts = (rl_stats_node_values){};
    subscribed[0] = '\0';
    configure(seed);
    start_node();
    twin = node;
    for (int step = 0; step < STEPS; step++) {
        act();
        for (unsigned turns = below(5); turns > 0; turns--)
            drive();
        if (one_in(3))
            fake.fail_at = 0;
        describe_node();
        read_log();
    }
    rli_node_free(&node);
    assert_true(rli_log_open(&env, 0, 0));
    printf("end of seed %" PRIu64 ": %016" PRIx64 "\n", seed, digest);
    return fake.live == 0;
}

int main(int argc, char **argv)
{
    verbose = argc > 1 && strcmp(argv[1], "-v") == 0;
    if (argc != 3 + verbose) {
        fputs("usage: one_node [-v] FIRST COUNT\n", stderr);
        return 2;
    }
    uint64_t first = strtoull(argv[argc - 2], NULL, 10), count = strtoull(argv[argc - 1], NULL, 10);

    for (uint64_t seed = first; seed < first + count; seed++) {
        if (!run(seed)) {
            fprintf(stderr, "seed %" PRIu64 " leaks memory\n", seed);
            return 1;
        }
    }
    return 0;
}
