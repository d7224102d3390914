/* SPDX-License-Identifier: MIT */
/* sentinels.c - Sentinels that the client discovers (T14), and the Sentinel that leads a failover (T15). */
#include "common.h"
#include "proxy.h"
#include "resolver.h"

#include "redlatch_log.h"

enum { URL = 256, TIMEOUT_MS = 2000 };

static int port_of_sentinel(const ts_deployment *d, int i)
{
    return ts_member_of(d, ts_sentinel_at(d, i))->port;
}

/* The result lives until the next call. */
static const char *url_by_name(const char *query)
{
    static char url[URL];
    snprintf(url, sizeof url, "redis+sentinel://" SEED_NAME "/" TS_SERVICE "%s", query);
    return url;
}

static void allow_only(const ts_deployment *d, int sentinel, const char *rights)
{
    char command[URL];
    snprintf(command, sizeof command, "ACL SETUSER poll on >pw -@all %s", rights);
    ts_equal(strcmp(ts_command(ts_sentinel_at(d, sentinel), command), "OK"), 0);
}

static bool is_refused_with(const char *url, int status, const char *words)
{
    rl_client *client = strict_client(url, TIMEOUT_MS);
    rl_report *report = new_report();
    int rc = refused(client, "x", LONG, 0, report);
    ts_check(rc != RL_OK, "the lock was granted");
    bool matches = rc == status && strstr(said(report, 0).text, words) != NULL;
    printf("%s: %s\n", rl_strstatus(rc), said(report, 0).text);
    rl_report_free(report);
    rl_client_free(client);
    return matches;
}

/* Every new client must be refused. On a busy machine, some may time out before they meet the expected cause. */
static void expect_refusal(const char *url, int status, const char *words)
{
    WAIT_UNTIL(is_refused_with(url, status, words));
}

static void expect_first_try(const char *url)
{
    rl_client *client = strict_client(url, SOON);
    ts_equal(rl_release(taken(client, "x", LONG)), RL_OK);
    rl_client_free(client);
}

static void one_seed_leads_to_the_others(bool cluster)
{
    ts_deployment *d = start_deployment(cluster, (ts_deployment_options){.discovered = true, .sentinel_password = "pw"});
    vouch_for(d->url, NULL);
    expect_first_try(d->url);
    rl_client *client = strict_client(d->url, TIMEOUT_MS);
    rl_lock *lock = must_acquire_renewed(client, "held", 6000);
    ts_server_kill(ts_sentinel_at(d, 0));
    ts_sleep_ms(1000); /* until the last poll is too old */
    uint64_t renewals = renewals_of(client);
    WAIT_UNTIL(renewals_of(client) > renewals);
    ts_equal(rl_release(lock), RL_OK);
    rl_client_free(client);
}

static void each_sentinel_has_one_vote(bool cluster)
{
    need_sentinel_discovery();
    ts_deployment *d = start_deployment(cluster, (ts_deployment_options){0});
    char url[URL];
    int port = port_of_sentinel(d, 0);
    ts_await_sentinels(d);
    vouch_for(d->url, NULL);
    RESOLVE_TO(port);
    snprintf(url, sizeof url, "redis+sentinel://" SEED_NAME ",127.0.0.1:%d/" TS_SERVICE "?sentinels=3", port);
    ts_server_kill(ts_sentinel_at(d, 1));
    expect_first_try(url);
    ts_server_kill(ts_sentinel_at(d, 2));
    expect_refusal(url, RL_E_NO_QUORUM, "1 of 3 Sentinels answered");
}

/* Without the right to list the others, only the name's addresses lead to them. */
static void all_addresses_of_a_name_are_asked(bool cluster)
{
    need_sentinel_discovery();
    ts_deployment *d = start_deployment(cluster, (ts_deployment_options){0});
    const char *url = url_by_name("?sentinels=3&sentinel_username=poll&sentinel_password=pw");
    vouch_for(d->url, NULL);
    for (int i = 0; i < 3; i++) {
        allow_only(d, i, "+sentinel|master");
    }
    RESOLVE_TO(port_of_sentinel(d, 0));
    expect_refusal(url, RL_E_AUTH, "MYID");
    for (int i = 0; i < 3; i++) {
        allow_only(d, i, "+sentinel|master +sentinel|myid");
    }
    expect_refusal(url, RL_E_NO_QUORUM, "SENTINEL SENTINELS: NOPERM");
    rl_client *client = strict_client(url, TIMEOUT_MS);
    must_be_refused(client, "x", LONG, 0);
    RESOLVE_TO(port_of_sentinel(d, 0), port_of_sentinel(d, 2));
    cycle(client, "x", LONG);
    expect_first_try(url);
    RESOLVE_TO(port_of_sentinel(d, 0));
    allow_only(d, 0, "+sentinel|master +sentinel|myid +sentinel|sentinels");
    expect_first_try(url);
    rl_client_free(client);
}

/* The silent port takes each place among the name's addresses. The poll may wait half the timeout for it. */
static void expect_first_try_beside(const ts_deployment *d, int silent)
{
    for (int place = 0; place < 3; place++) {
        int ports[4] = {0};
        ports[place] = silent;
        ports[(place + 1) % 3] = port_of_sentinel(d, 1);
        ports[(place + 2) % 3] = port_of_sentinel(d, 2);
        resolve_seed_name_to(ports);
        rl_client *client = strict_client(url_by_name(strchr(d->url, '?')), 2 * (int64_t)TIMEOUT_MS);
        int64_t began = ts_mono_ms();
        rl_lock *lock = taken(client, "x", LONG);
        ts_took(ts_mono_ms() - began, 0, 2 * TIMEOUT_MS - 100); /* A call that waits out its whole timeout can still win. */
        ts_equal(rl_release(lock), RL_OK);
        rl_client_free(client);
    }
}

static void a_stale_address_fails_no_try_lock(bool cluster)
{
    ts_deployment *d = start_deployment(cluster, (ts_deployment_options){.discovered = true, .sentinel_password = "pw"});
    ts_proxy *stale = ts_proxy_to(ts_sentinel_at(d, 0));
    ts_proxy_ignore(stale, true); /* The login hangs. A kernel might end a hanging connect before the client does. */
    vouch_for(d->url, NULL);
    expect_first_try_beside(d, ts_proxy_port(stale));
}

/* It accepts connections, and the others go on announcing it, even beside its replacement. */
static void a_hung_one_fails_no_try_lock(bool cluster)
{
    ts_deployment *d = start_deployment(cluster, (ts_deployment_options){.discovered = true});
    vouch_for(d->url, NULL);
    ts_server_pause(ts_sentinel_at(d, 0));
    expect_first_try_beside(d, port_of_sentinel(d, 0));
    ts_server_resume(ts_sentinel_at(d, 0));
    ts_await_sentinel(d, ts_add_sentinel(d, first_primary(d)));
    ts_server_pause(ts_sentinel_at(d, 0));
    expect_first_try_beside(d, port_of_sentinel(d, 0));
}

static int polling_connections(const ts_deployment *d)
{
    int count = 0;
    for (int i = 0; i < d->options.sentinels; i++) {
        const char *list = ts_command(ts_sentinel_at(d, i), "CLIENT LIST");
        for (; (list = strstr(list, " user=poll")) != NULL; list++) {
            count++;
        }
    }
    return count;
}

/* The client reaches each Sentinel by a name and by its announced address, and then needs nothing but SENTINEL MASTER. */
static void the_search_ends(bool cluster)
{
    need_sentinel_discovery();
    ts_deployment *d = start_deployment(cluster, (ts_deployment_options){.routed = true});
    ts_await_sentinels(d);
    vouch_for(d->url, NULL);
    RESOLVE_TO(d->members[1].own_port, d->members[2].own_port, d->members[3].own_port);
    for (int i = 0; i < 3; i++) {
        allow_only(d, i, "+sentinel +info");
    }
    rl_client *client = strict_client(url_by_name("?sentinels=3&sentinel_username=poll&sentinel_password=pw"), SOON);
    for (int i = 0; i < 3; i++) {
        ts_equal(rl_client_check(client, NULL), RL_OK); /* This polls. */
    }
    WAIT_UNTIL(polling_connections(d) == 3);
    for (int i = 0; i < 3; i++) {
        allow_only(d, i, "+sentinel|master");
    }
    ts_sleep_ms(1100); /* until a search would be due */
    ts_equal(rl_client_check(client, NULL), RL_OK);
    for (int i = 0; i < 3; i++) {
        ts_equal(ts_reply(ts_sentinel_at(d, i), "ACL LOG")->elements, 0);
    }
    rl_client_free(client);
}

static void too_many_grant_nothing(bool cluster)
{
    need_sentinel_discovery();
    ts_deployment *d = start_deployment(cluster, (ts_deployment_options){.sentinels = 4});
    rl_report *report = new_report();
    vouch_for(d->url, NULL);
    ts_await_sentinels(d); /* Until then none has a vote. */
    RESOLVE_TO(port_of_sentinel(d, 0));
    for (int i = 0; i < 10; i++) {
        rl_client *client = strict_client(url_by_name("?sentinels=3"), SOON); /* It waits half of that for the fourth answer. */
        if (i == 0)
            assert_string_equal(ts_command(ts_sentinel_at(d, 3), "CLIENT PAUSE 300"), "OK"); /* So it answers after the majority. */
        ts_equal(refused(client, "x", LONG, 0, report), RL_E_NO_QUORUM);
        ts_check(strstr(said(report, 0).text, "4 Sentinels answered, but the URL says sentinels=3") != NULL, "%s",
                 said(report, 0).text);
        rl_client_free(client);
    }
    rl_report_free(report);
    expect_first_try(url_by_name("?sentinels=4"));
    ts_server_kill(ts_sentinel_at(d, 3));
    expect_first_try(url_by_name("?sentinels=3"));
}

static void an_added_one_is_noticed(bool cluster)
{
    ts_deployment *d = start_deployment(cluster, (ts_deployment_options){.discovered = true});
    vouch_for(d->url, NULL);
    rl_client *client = strict_client(d->url, TIMEOUT_MS);
    rl_lock *lock = must_acquire(client, "x", LONG);
    ts_server *added = ts_add_sentinel(d, first_primary(d));
    WAIT_UNTIL(rl_extend(lock, LONG, NULL) == RL_E_NO_QUORUM);
    must_be_refused(client, "y", LONG, 1500);
    ts_server_kill(added);
    cycle(client, "y", LONG);
    ts_equal(rl_release(lock), RL_OK);
    rl_client_free(client);
}

/* The URL's only host is the first to go. */
static void all_are_replaced_under_a_renewed_lock(bool cluster)
{
    ts_deployment *d = start_deployment(cluster, (ts_deployment_options){.discovered = true});
    vouch_for(d->url, NULL);
    rl_client *client = strict_client(d->url, TIMEOUT_MS);
    rl_lock *lock = must_acquire_renewed(client, "held", 6000);
    for (int i = 0; i < 3; i++) {
        ts_await_sentinel(d, ts_replace_sentinel(d, i, first_primary(d)));
        uint64_t renewals = renewals_of(client);
        WAIT_UNTIL(renewals_of(client) > renewals + 1);
    }
    ts_equal(rl_release(lock), RL_OK);
    rl_client_free(client);
}

/* The replacement starts beside the old primary and the one Sentinel that has missed the failover. */
static void a_replacement_does_not_revive_the_old_primary(bool cluster)
{
    ts_deployment *d = start_deployment(cluster, (ts_deployment_options){.replicas = 1, .routed = true, .discovered = true});
    ts_server *old = first_primary(d);
    vouch_for(d->url, NULL);
    ts_hosts next_member = ts_host(d, d->members[d->count - 1].server) << 1;
    ts_hosts side = ts_host(d, old) | ts_host(d, ts_sentinel_at(d, 0)) | next_member | TS_CLIENTS;
    ts_cut(d, side, ~side);
    ts_server *added = ts_replace_sentinel(d, 1, old);
    WAIT_UNTIL(ts_reply(ts_sentinel_at(d, 0), "SENTINEL SENTINELS " TS_SERVICE)->elements == 3);
    expect_refusal(d->url, RL_E_NO_QUORUM, "2 of 3 Sentinels answered, but 1 cannot vote");
    ts_command(ts_sentinel_at(d, 0), "SENTINEL RESET " TS_SERVICE);
    WAIT_UNTIL(ts_has_heard(d, added, ts_sentinel_at(d, 0)) && ts_has_heard(d, ts_sentinel_at(d, 0), added));
    expect_refusal(d->url, RL_E_NO_QUORUM, "2 of 3 Sentinels answered, but 2 cannot vote");
    ts_heal(d);
    ts_await_sentinels(d);
    ts_server_kill(ts_sentinel_at(d, 2));
    expect_first_try(d->url);
}

/* Returns whether a check makes a finding with this code and these words. */
static bool finds(const char *url, int code, const char *words)
{
    rl_client *client = strict_client(url, TIMEOUT_MS);
    rl_report *report = new_report();
    rl_finding finding = {.size = sizeof finding};
    bool found = false;
    printf("check: %s\n", rl_strstatus(rl_client_check(client, report)));
    for (size_t i = 0; rl_report_finding(report, i, &finding) == RL_OK; i++) {
        found |= finding.code == code && strstr(finding.text, words) != NULL;
    }
    rl_report_free(report);
    rl_client_free(client);
    return found;
}

/* Its new file lists all three. So it hears from the one on its side and from itself, and knows of the third. */
static void peers_from_the_file_give_no_vote(bool cluster)
{
    ts_deployment *d = start_deployment(cluster, (ts_deployment_options){.routed = true, .discovered = true});
    ts_server *stale = ts_sentinel_at(d, 0), *again = ts_sentinel_at(d, 1);
    char line[URL];
    vouch_for(d->url, NULL);
    rl_client *client = strict_client(d->url, TIMEOUT_MS);
    cycle(client, "x", LONG);
    ts_cut(d, ts_host(d, ts_sentinel_at(d, 2)), ~ts_host(d, ts_sentinel_at(d, 2)));
    snprintf(line, sizeof line, "sentinel known-sentinel " TS_SERVICE " 127.0.0.1 %d %s\n", port_of_sentinel(d, 1),
             ts_member_of(d, again)->id);
    ts_recreate_sentinel(d, 1, first_primary(d), line);
    WAIT_UNTIL(ts_has_heard(d, again, stale) && ts_has_heard(d, again, again));
    must_be_refused(client, "x", LONG, 0);
    expect_refusal(d->url, RL_E_NO_QUORUM, "2 of 3 Sentinels answered, but 1 cannot vote");
    WAIT_UNTIL(finds(d->url, RL_FINDING_SOURCE_DOWN, "1 of 3 Sentinels cannot vote"));
    ts_heal(d);
    ts_await_sentinel(d, again);
    ts_server_kill(stale);
    cycle(client, "x", LONG);
    rl_client_free(client);
}

static bool has_refused_a_command(rl_client *client, ts_server *sentinel)
{
    return rl_client_check(client, NULL) == RL_OK && ts_reply(sentinel, "ACL LOG")->elements > 0;
}

static bool lacks_a_vote(rl_client *client)
{
    rl_report *report = new_report();
    ts_check(refused(client, "x", LONG, 0, report) != RL_OK, "the lock was granted");
    bool lacks = strstr(said(report, 0).text, "1 cannot vote") != NULL;
    rl_report_free(report);
    return lacks;
}

/* A Sentinel that withholds INFO is taken at its word. Its successor at the same address answers INFO, and is not. */
static void a_successor_is_verified_anew(bool cluster)
{
    ts_deployment *d = start_deployment(cluster, (ts_deployment_options){.routed = true, .discovered = true});
    ts_server *stale = ts_sentinel_at(d, 0), *again = ts_sentinel_at(d, 1);
    vouch_for(d->url, NULL);
    ts_ok(again, "ACL SETUSER default -info");
    rl_client *client = strict_client(d->url, TIMEOUT_MS);
    WAIT_UNTIL(has_refused_a_command(client, again));
    ts_cut(d, ts_host(d, ts_sentinel_at(d, 2)), ~ts_host(d, ts_sentinel_at(d, 2)));
    cycle(client, "x", LONG);
    ts_recreate_sentinel(d, 1, first_primary(d), "");
    WAIT_UNTIL(ts_has_heard(d, again, stale));
    WAIT_UNTIL(lacks_a_vote(client));
    rl_client_free(client);
}

/* The Sentinel drops its epoch on a connection that has already shown it to have heard from all others. */
static void monitoring_anew_takes_the_vote(bool cluster)
{
    ts_deployment *d = start_deployment(cluster, (ts_deployment_options){.discovered = true});
    vouch_for(d->url, NULL);
    rl_client *client = strict_client(d->url, TIMEOUT_MS);
    WAIT_UNTIL(rl_client_check(client, NULL) == RL_OK);
    ts_server_kill(ts_sentinel_at(d, 2));
    ts_command(ts_sentinel_at(d, 1), "SENTINEL REMOVE " TS_SERVICE);
    ts_command(ts_sentinel_at(d, 1), "SENTINEL MONITOR " TS_SERVICE " 127.0.0.1 %d 2", d->members[0].port);
    ts_sleep_ms(1000); /* until the last poll is too old */
    must_be_refused(client, "x", LONG, 0);
    rl_client_free(client);
}

static void a_user_without_info_locks_and_is_warned(bool cluster)
{
    need_sentinel_discovery();
    ts_deployment *d = start_deployment(cluster, (ts_deployment_options){0});
    const char *url = url_by_name("?sentinels=3&sentinel_username=poll&sentinel_password=pw");
    vouch_for(d->url, NULL);
    RESOLVE_TO(port_of_sentinel(d, 0));
    for (int i = 0; i < 3; i++) {
        allow_only(d, i, "+sentinel");
    }
    expect_first_try(url);
    WAIT_UNTIL(finds(url, RL_FINDING_SENTINEL_INFO_DENIED, "INFO"));
    for (int i = 0; i < 3; i++) {
        allow_only(d, i, "+sentinel +info");
    }
    ts_check(!finds(url, RL_FINDING_SENTINEL_INFO_DENIED, ""), "INFO is allowed");
}

static void writable_replicas_are_found(bool cluster)
{
    ts_deployment *d = start_deployment(cluster, (ts_deployment_options){.replicas = 1});
    const ts_member *replica = &d->members[1];
    vouch_for(d->url, NULL);
    ts_check(!finds(d->url, RL_FINDING_WRITABLE_REPLICA, ""), "replicas are read-only by default");
    ts_command(first_primary(d), "CONFIG SET replica-read-only no");
    WAIT_UNTIL(finds(d->url, RL_FINDING_WRITABLE_REPLICA, "replica-read-only"));
    ts_command(replica->server, "CONFIG SET replica-read-only no");
    ts_command(replica->server, "ACL SETUSER default -config");
    WAIT_UNTIL(finds(replica->url, RL_FINDING_WRITABLE_REPLICA, "replica-read-only"));
}

/* A Sentinel of another deployment has got the address of one that is gone. */
static void a_stranger_at_an_announced_address_has_no_vote(bool cluster)
{
    ts_deployment *d = start_deployment(cluster, (ts_deployment_options){.routed = true, .discovered = true});
    vouch_for(d->url, NULL);
    ts_server *gone = ts_sentinel_at(d, 1);
    ts_server_kill(gone);
    ts_server_kill(ts_sentinel_at(d, 2));
    ts_isolate(d, ts_host(d, d->members[d->count - 1].server) << 1);
    const ts_member *stranger = ts_member_of(d, ts_add_sentinel(d, first_primary(d)));
    ts_router_forward(d->router, ts_member_of(d, gone)->port, __builtin_ctz(ts_host(d, gone)), stranger->own_port);
    expect_refusal(d->url, RL_E_NO_QUORUM, "not the Sentinel that was announced");
}

static int notices_of(const char *url, char ret_text[1024])
{
    rl_client *client = strict_client(url, SOON);
    rl_log_record record = {.size = sizeof record};
    int count = 0;
    ts_equal(rl_client_log(client, 10, RL_LOG_UNLISTED_SENTINELS), RL_OK);
    cycle(client, "x", LONG);
    ts_equal(rl_client_check(client, NULL), RL_OK); /* This polls again. */
    for (; rl_client_log_read(client, &record) > 0; count++) {
        rl_log_text(&record, ret_text, 1024);
    }
    rl_client_free(client);
    return count;
}

static const char *url_of_first(const ts_deployment *d, int count)
{
    static char url[URL];
    int length = snprintf(url, sizeof url, "redis+sentinel://");
    for (int i = 0; i < count; i++) {
        length += snprintf(url + length, sizeof url - (size_t)length, "127.0.0.1:%d%s", port_of_sentinel(d, i),
                           i + 1 < count ? "," : "/" TS_SERVICE);
    }
    return url;
}

static void unlisted_ones_are_logged(bool cluster)
{
    need_sentinel_discovery();
    ts_deployment *d = start_deployment(cluster, (ts_deployment_options){.sentinels = 4});
    char text[1024];
    vouch_for(d->url, NULL);
    RESOLVE_TO(port_of_sentinel(d, 0), port_of_sentinel(d, 1), port_of_sentinel(d, 2));
    ts_equal(notices_of(d->url, text), 0);
    ts_await_sentinels(d);
    ts_equal(notices_of(url_by_name("?sentinels=4"), text), 0);
    ts_equal(notices_of(url_of_first(d, 3), text), 1);
    ts_check(strstr(text, "\"sentinels\":4,\"listed\":3") != NULL && strstr(text, "?sentinels=") != NULL, "%s", text);
}

/* T17 */
static void a_short_list_must_be_complete(bool cluster)
{
    ts_deployment *d = start_deployment(cluster, (ts_deployment_options){.sentinels = 2});
    rl_client *complete = strict_client(d->url, SOON);
    rl_lock *lock = must_acquire(complete, "held", LONG);
    expect_refusal(url_of_first(d, 1), RL_E_NO_QUORUM, "lists 1 of 2 Sentinels");

    rl_client *waiter = strict_client(url_of_first(d, 1), SOON);
    rl_report *report = new_report();
    ts_equal(refused(waiter, "x", LONG, RL_FOREVER, report), RL_E_NO_QUORUM);
    ts_equal(said(report, 0).hint, RL_HINT_UNLISTED_SENTINELS);
    ts_equal(rl_client_check(waiter, report), RL_E_NO_QUORUM);
    ts_equal(said(report, 0).hint, RL_HINT_UNLISTED_SENTINELS);
    rl_report_free(report);
    rl_client_free(waiter);

    ts_server *added = ts_add_sentinel(d, first_primary(d));
    WAIT_UNTIL(rl_extend(lock, LONG, NULL) == RL_E_NO_QUORUM && strstr(rl_last_error(), "lists 2 of 3 Sentinels") != NULL);
    ts_server_kill(added);
    for (int i = 0; i < 2; i++) {
        ts_ok(ts_sentinel_at(d, i), "SENTINEL RESET " TS_SERVICE);
    }
    WAIT_UNTIL(rl_client_check(complete, NULL) == RL_OK);
    rl_lock_free(lock);
    rl_client_free(complete);
}

static bool is_reconfiguring(ts_server *sentinel)
{
    const redisReply *fields = ts_reply(sentinel, "SENTINEL MASTER " TS_SERVICE);
    for (size_t i = 0; i + 1 < fields->elements; i += 2) {
        if (strcmp(fields->element[i]->str, "failover-state") == 0) {
            return strstr(fields->element[i + 1]->str, "reconf") != NULL;
        }
    }
    return false;
}

/* The second replica never reaches the new primary, so the leader goes on reporting the old address. */
static void the_leader_of_a_failover_votes(bool cluster)
{
    ts_deployment *d = start_deployment(cluster, (ts_deployment_options){.replicas = 2, .routed = true});
    ts_server *leader = ts_sentinel_at(d, 2);
    char url[sizeof d->url + URL];
    vouch_for(d->url, NULL);
    ts_cut(d, ts_host(d, d->members[1].server), ts_host(d, d->members[2].server));
    ts_command(leader, "SENTINEL SET " TS_SERVICE " failover-timeout 600000");
    ts_failover_begin(d, first_primary(d), NULL);
    ts_server *promoted = ts_await_new_primary(d, first_primary(d), 0);
    WAIT_UNTIL(ts_named_by(d, ts_sentinel_at(d, 1), 0) == promoted);
    rl_client *client = strict_up_to(d->url, TIMEOUT_MS, 1000);
    ts_server_kill(ts_sentinel_at(d, 0));
    rl_lock *lock = must_acquire(client, "x", 1000);
    ts_check(ts_exists(promoted, "rl:x") || rl_lock_remaining_ms(lock) == 0, "the lock is not on the new primary");
    rl_lock_free(lock);
    rl_client_free(client);
    ts_check(is_reconfiguring(leader), "the failover has ended, so this shows nothing");
    if (ts_servers_are_before(6, 2)) {
        ts_skip_program("the rest needs Sentinel users, from Redis 6.2");
    }
    snprintf(url, sizeof url, "%s?sentinel_username=poll&sentinel_password=pw", d->url);
    allow_only(d, 1, "+sentinel|master");
    allow_only(d, 2, "+sentinel|master");
    expect_refusal(url, RL_E_NO_QUORUM, "GET-MASTER-ADDR-BY-NAME: NOPERM");
    ts_server_restart(ts_sentinel_at(d, 0));
    allow_only(d, 0, "+sentinel|master");
    client = strict_up_to(url, TIMEOUT_MS, 1000);
    cycle(client, "y", 1000);
    ts_equal(ts_reply(ts_sentinel_at(d, 1), "ACL LOG")->elements, 0);
    rl_client_free(client);
}

const struct topology_case sentinel_cases[] = {
    CASE(one_seed_leads_to_the_others, SENTINEL),
    CASE(each_sentinel_has_one_vote, SENTINEL | QUICK),
    CASE(all_addresses_of_a_name_are_asked, SENTINEL | QUICK),
    CASE(a_stale_address_fails_no_try_lock, SENTINEL | QUICK),
    CASE(a_hung_one_fails_no_try_lock, SENTINEL),
    CASE(the_search_ends, SENTINEL),
    CASE(too_many_grant_nothing, SENTINEL | QUICK),
    CASE(an_added_one_is_noticed, SENTINEL),
    CASE(all_are_replaced_under_a_renewed_lock, SENTINEL),
    CASE(a_replacement_does_not_revive_the_old_primary, SENTINEL),
    CASE(peers_from_the_file_give_no_vote, SENTINEL),
    CASE(a_successor_is_verified_anew, SENTINEL),
    CASE(monitoring_anew_takes_the_vote, SENTINEL),
    CASE(a_user_without_info_locks_and_is_warned, SENTINEL | QUICK),
    CASE(writable_replicas_are_found, SENTINEL | QUICK),
    CASE(a_stranger_at_an_announced_address_has_no_vote, SENTINEL | QUICK),
    CASE(unlisted_ones_are_logged, SENTINEL | QUICK),
    CASE(a_short_list_must_be_complete, SENTINEL | QUICK),
    CASE(the_leader_of_a_failover_votes, SENTINEL),
    {0},
};
