/* SPDX-License-Identifier: MIT */
/* test_stage.c - TLS as bytes in and bytes out: cut, turned, in any pieces, resumed, with keys that change. */
#include "stage.h"

#include "../../support/check.h"
#include "certs.h"
#include "server.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

static SSL_CTX *servers[2]; /* TLS 1.2, 1.3 */
static struct rli_tls_context *context;

static int begin(void **state)
{
    char dir[64], ca[96], cert[96], key[96];
    const int versions[] = {TLS1_2_VERSION, TLS1_3_VERSION};
    int fault;

    (void)state;
    ts_make_dir(dir, sizeof dir);
    make_cert(dir, "ca", NULL, "ca", NULL, 30);
    make_cert(dir, "good", "ca", "redis", "IP:127.0.0.1", 30);
    snprintf(ca, sizeof ca, "%s/ca.crt", dir);
    snprintf(cert, sizeof cert, "%s/good.crt", dir);
    snprintf(key, sizeof key, "%s/good.key", dir);
    for (int i = 0; i < 2; i++) {
        servers[i] = SSL_CTX_new(TLS_server_method());
        SSL_CTX_set_max_proto_version(servers[i], versions[i]);
        SSL_CTX_use_certificate_file(servers[i], cert, SSL_FILETYPE_PEM);
        SSL_CTX_use_PrivateKey_file(servers[i], key, SSL_FILETYPE_PEM);
    }
    const rl_tls options = {.size = sizeof options, .ca_file = ca};
    return rli_tls_context_new(&options, &context, &fault);
}

static int end(void **state)
{
    (void)state;
    rli_tls_context_free(context);
    SSL_CTX_free(servers[0]);
    SSL_CTX_free(servers[1]);
    return 0;
}

/* What the server has to send goes to the client, in pieces of that size; the `turn`th byte of all (from 0) has a bit turned. Returns what
 * rli_tls_read said last. */
static ssize_t carry_down(struct stage *stage, size_t piece, long *turn, char *plain, size_t room)
{
    char bytes[4096];
    ssize_t n = 0;
    int size;

    while (n == 0 && (size = BIO_read(stage->out, bytes, piece < sizeof bytes ? (int)piece : (int)sizeof bytes)) > 0) {
        if (turn && *turn >= 0 && *turn < size)
            bytes[*turn] ^= 1;
        if (turn)
            *turn -= size;
        assert_true(rli_tls_receive(stage->tls, bytes, (size_t)size));
        n = rli_tls_read(stage->tls, plain, room);
    }
    return n;
}

/* Handshake, "PING", "PONG". True: all went well. */
static bool talk(struct stage *stage, size_t piece, long turn)
{
    char plain[64];
    ssize_t n = 0;

    for (int i = 0; i < 6 && n == 0 && !rli_tls_is_secure(stage->tls); i++) {
        carry_up(stage, NULL, 0);
        SSL_do_handshake(stage->server);
        n = carry_down(stage, piece, &turn, plain, sizeof plain);
    }
    if (n || !rli_tls_is_secure(stage->tls))
        return false;
    carry_up(stage, "PING", 4);
    if (SSL_read(stage->server, plain, sizeof plain) != 4 || SSL_write(stage->server, "PONG", 4) != 4)
        return false;
    n = carry_down(stage, piece, &turn, plain, sizeof plain);
    return n == 4 && memcmp(plain, "PONG", 4) == 0;
}

static void in_any_pieces_and_resumed(void **state)
{
    (void)state;
    for (int v = 0; v < 2; v++)
        for (size_t piece = 1; piece < 3000; piece = piece * 3 / 2 + 1) {
            struct stage stage;
            stage_begin(&stage, context, servers[v]);
            assert_true(talk(&stage, piece, -1));
            ts_equal(SSL_session_reused(stage.server), piece > 1); /* the first of each version has no ticket */
            rli_tls_end(stage.tls);
            carry_up(&stage, NULL, 0);
            char byte;
            ts_equal(SSL_get_error(stage.server, SSL_read(stage.server, &byte, 1)), SSL_ERROR_ZERO_RETURN); /* close_notify */
            stage_end(&stage);
        }
}

/* Whatever bit is turned on the way down: never another plaintext, and an end with words unless the handshake only waits for more. */
static void turned_bits_are_noticed(void **state)
{
    (void)state;
    int failed = 0;
    for (int v = 0; v < 2; v++)
        for (long turn = 0; turn < 2000; turn += 7) {
            struct stage stage;
            bool denied;
            stage_begin(&stage, context, servers[v]);
            if (!talk(&stage, 4096, turn)) {
                const char *fault = rli_tls_fault(stage.tls, &denied);
                failed++;
                ts_check(denied || !fault || strncmp(fault, "TLS: ", 5) == 0, "%s", fault);
                ts_check(!denied, "denied by bit %ld", turn);
            }
            stage_end(&stage);
        }
    ts_check(failed > 200, "only %d failed", failed);
}

static void an_end_in_the_handshake_has_words(void **state)
{
    (void)state;
    struct stage stage;
    bool denied;
    stage_begin(&stage, context, servers[1]);
    carry_up(&stage, NULL, 0);
    assert_string_equal(rli_tls_fault(stage.tls, &denied), "TLS: closed during the handshake");
    assert_false(denied);
    stage_end(&stage);
}

/* New keys in the middle: the client answers with new ones of its own in front of what it says next. */
static void keys_may_change(void **state)
{
    (void)state;
    struct stage stage;
    char plain[64];
    stage_begin(&stage, context, servers[1]);
    assert_true(talk(&stage, 4096, -1));
    ts_equal(SSL_key_update(stage.server, SSL_KEY_UPDATE_REQUESTED), 1);
    ts_equal(SSL_write(stage.server, "again", 5), 5);
    ts_equal(carry_down(&stage, 4096, NULL, plain, sizeof plain), 5);
    carry_up(&stage, "more", 4);
    ts_equal(SSL_read(stage.server, plain, sizeof plain), 4);
    stage_end(&stage);
}

/* Plaintext counts as sent with the last byte of its record. */
static void what_has_left(void **state)
{
    (void)state;
    static char much[100000];
    struct stage stage;
    const void *bytes;
    size_t size, gone = 0;
    stage_begin(&stage, context, servers[1]);
    assert_true(talk(&stage, 4096, -1));
    while (gone < sizeof much) {
        assert_true(rli_tls_send(stage.tls, much + gone, sizeof much - gone, &bytes, &size));
        ts_equal(rli_tls_sent(stage.tls, size - 1), 0);
        size_t left = rli_tls_sent(stage.tls, 1);
        ts_equal(left, sizeof much - gone < 16384 ? sizeof much - gone : 16384);
        gone += left;
    }
    stage_end(&stage);
}

/* In TLS 1.3 the server's tickets and its first reply can arrive together, and no later bytes would prompt another read. */
static void a_reply_behind_a_ticket_is_read(void **state)
{
    (void)state;
    SSL_CTX *theirs = SSL_CTX_new(TLS_client_method());
    const rl_tls options = {.size = sizeof options, .ssl_ctx = theirs, .verify = RL_TLS_VERIFY_NONE};
    struct rli_tls_context *own;
    struct stage stage;
    int fault;

    SSL_CTX_clear_mode(theirs, SSL_MODE_AUTO_RETRY);
    long mode = SSL_CTX_get_mode(theirs);
    ts_equal(rli_tls_context_new(&options, &own, &fault), RL_OK);
    stage_begin(&stage, own, servers[1]);
    assert_true(talk(&stage, 4096, -1));
    ts_equal(SSL_CTX_get_mode(theirs), mode);
    stage_end(&stage);
    rli_tls_context_free(own);
    SSL_CTX_free(theirs);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        ts_test(in_any_pieces_and_resumed), ts_test(turned_bits_are_noticed), ts_test(an_end_in_the_handshake_has_words),
        ts_test(keys_may_change),           ts_test(what_has_left),           ts_test(a_reply_behind_a_ticket_is_read),
    };
    return ts_run_group("stage", tests, sizeof tests / sizeof *tests, begin, end);
}
