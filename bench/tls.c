/* SPDX-License-Identifier: MIT */
/* tls.c - a cycle with TLS and without, and the same commands by hand, on the same server and core. */
#include "bench.h"
#include "raw.h"

#include "../tests/integration/tls/certs.h"
#include "../tests/support/net.h"

enum { PLAIN, SECURED, BARE, RAW_PLAIN, RAW_SECURED };

/* How much dearer TLS is depends on the processor and on OpenSSL: the client by hand pays it, too. */
static void judge(struct report *report, const struct comparison *comparison)
{
    struct spread tls = time_ratio(comparison, SECURED, PLAIN), library = time_ratio(comparison, SECURED, RAW_SECURED);
    struct spread bare = time_ratio(comparison, BARE, RAW_SECURED);
    report_ratio(report, comparison, "TLS / plain", tls);
    report_ratio(report, comparison, "TLS / plain, raw", time_ratio(comparison, RAW_SECURED, RAW_PLAIN));
    report_ratio(report, comparison, "TLS: ours / raw", library);
    report_goal(report, "P14", AT_MOST, 1.30, NO_GATE, tls.median, "cycle with TLS: ratio to the same without");
    report_caption(report, "TLS: cycle time / without TLS");
    report_goal(report, "P14", AT_MOST, 1.03, NO_GATE, library.median, "cycle with TLS: ratio to OpenSSL by hand");
    report_caption(report, "TLS: cycle time / raw with OpenSSL");
    report_goal(report, "P14", AT_MOST, 1.06, NO_GATE, bare.median, "the same with bare options");
    report_caption(report, "TLS, bare options: cycle time / raw with OpenSSL");
}

void scenario_tls(struct bench *bench)
{
    char dir[64], cert[96], key[96], port[16], url[64];
    int guard, number;

    if (!wanted(bench, 1))
        return;
    number = ts_port_reserve(&guard);
    ts_make_dir(dir, sizeof dir);
    make_cert(dir, "self", NULL, "redis", "IP:127.0.0.1", 30);
    snprintf(cert, sizeof cert, "%s/self.crt", dir);
    snprintf(key, sizeof key, "%s/self.key", dir);
    snprintf(port, sizeof port, "%d", number);
    snprintf(url, sizeof url, "rediss://127.0.0.1:%d", number);
    const char *const args[] = {
        "--tls-port", port, "--tls-cert-file", cert, "--tls-key-file", key, "--tls-ca-cert-file", cert, "--tls-auth-clients",
        "no",         NULL};
    ts_server *server = ts_server_start(args);

    const rl_tls tls = {.size = sizeof tls, .ca_file = cert};
    rl_options options;
    bare_options(&options);
    options.tls = &tls;
    struct our_cycle bare = {client_or_die(url, &options), "bench-bare", 0};
    rl_options_init(&options);
    options.tls = &tls;
    struct our_cycle plain = {client_or_die(ts_server_url(server), NULL), OUR_NAME, 0},
                     secured = {client_or_die(url, &options), "bench-tls0", 0};
    const struct address plain_at = {.host = "127.0.0.1", .port = ts_server_port(server)},
                         secure_at = {.host = "127.0.0.1", .port = number};
    raw_blocking *raw_plain = raw_blocking_new(&plain_at, RAW_KEY);
    raw_tls *raw_secured = raw_tls_new(&plain_at, &secure_at, cert);
    struct comparison comparison = {
        .scenario = "tls",
        .label = "N=1, TCP",
        .count = 5,
        .variants = {[PLAIN] = {.name = "plain", .step = our_cycle, .arg = &plain},
                     [SECURED] = {.name = "TLS", .step = our_cycle, .arg = &secured},
                     [BARE] = {.name = "TLS, bare", .step = our_cycle, .arg = &bare},
                     [RAW_PLAIN] = {.name = "raw, plain", .step = raw_blocking_cycle, .arg = raw_plain},
                     [RAW_SECURED] = {.name = "raw, TLS", .step = raw_tls_cycle, .arg = raw_secured}},
    };
    measure(&comparison, &bench->effort);
    report_comparison(&bench->report, &comparison);
    judge(&bench->report, &comparison);
    comparison_free(&comparison);
    raw_blocking_free(raw_plain);
    raw_tls_free(raw_secured);
    rl_client_free(bare.client);
    rl_client_free(plain.client);
    rl_client_free(secured.client);
    ts_server_stop(server);
    ts_port_release(guard);
}
