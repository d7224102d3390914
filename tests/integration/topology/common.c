/* SPDX-License-Identifier: MIT */
/* common.c - see common.h. */
#include "common.h"

#include "far_client.h"

#include <sys/mman.h>

void need_sentinel_discovery(void)
{
    if (ts_servers_are_before(6, 2)) {
        ts_skip_program("?sentinels= needs Redis 6.2");
    }
}

ts_deployment *start_deployment(bool cluster, ts_deployment_options options)
{
    if (options.discovered) {
        need_sentinel_discovery();
    }
    return cluster ? ts_cluster_start(&options) : ts_sentinel_start(&options);
}

ts_server *first_primary(const ts_deployment *d)
{
    return d->members[0].server;
}

ts_hosts other_sources(const ts_deployment *d)
{
    ts_hosts hosts = 0;
    for (int i = 1; i < d->count; i++) {
        if (d->members[i].sentinel || i < d->options.shards) {
            hosts |= ts_host(d, d->members[i].server);
        }
    }
    return hosts;
}

void announce_primary(ts_deployment *d, ts_server *primary, int epoch)
{
    ts_command(primary, "REPLICAOF NO ONE");
    for (int i = 0; i < d->options.sentinels; i++) {
        const ts_member *sender = ts_member_of(d, ts_sentinel_at(d, (i + 1) % d->options.sentinels));
        ts_command(ts_sentinel_at(d, i), "PUBLISH __sentinel__:hello 127.0.0.1,%d,%s,%d," TS_SERVICE ",127.0.0.1,%d,%d",
                   sender->port, sender->id, epoch, ts_member_of(d, primary)->port, epoch);
        ts_check(ts_named_by(d, ts_sentinel_at(d, i), 0) == primary, "Sentinel %d ignored the announcement", i);
    }
}

ts_server *depose_first_primary(ts_deployment *d)
{
    ts_server *old = first_primary(d), *replica = ts_replica_of(d, old, 0);
    ts_await_replicas(d, old);
    ts_isolate(d, ts_host(d, old));
    if (d->cluster) {
        ts_failover_begin(d, old, "TAKEOVER");
        WAIT_UNTIL(ts_named_by(d, d->members[1].server, 0) == replica && ts_named_by(d, d->members[2].server, 0) == replica);
    } else {
        announce_primary(d, replica, 1);
    }
    return replica;
}

rl_options strict_options(int64_t node_timeout_ms)
{
    rl_options options;
    rl_options_init(&options);
    options.node_timeout_ms = node_timeout_ms;
    options.trust = RL_TRUST_STRICT;
    options.fence = RL_FENCE_QUORUM;
    return options;
}

rl_client *strict_up_to(const char *url, int64_t node_timeout_ms, int64_t max_ttl_ms)
{
    rl_options options = strict_options(node_timeout_ms);
    options.max_ttl_ms = max_ttl_ms;
    return client_with(url, &options);
}

rl_client *strict_client(const char *url, int64_t node_timeout_ms)
{
    return strict_up_to(url, node_timeout_ms, 0);
}

void vouch_for(const char *url, const char *prefix)
{
    rl_options options = strict_options(SOON);
    options.prefix = prefix != NULL ? prefix : options.prefix;
    rl_client *client = client_with(url, &options);
    WAIT_UNTIL(rl_client_vouch(client, NULL) == RL_OK);
    rl_client_free(client);
}

rl_request request_for(const char *name, int64_t ttl_ms, int64_t wait_ms)
{
    rl_request request;
    rl_request_init(&request);
    request.name = name;
    request.name_len = strlen(name);
    request.ttl_ms = ttl_ms;
    request.wait_ms = wait_ms;
    return request;
}

rl_lock *must_acquire_with(rl_client *client, rl_request request)
{
    rl_report *report = new_report();
    rl_lock *lock = NULL;
    char text[512];
    int rc = rl_acquire_with(client, &request, report, &lock);
    rl_report_format(report, text, sizeof text);
    rl_report_free(report);
    ts_check(rc == RL_OK, "%s: %s: %s", (const char *)request.name, rl_strstatus(rc), text);
    return lock;
}

rl_lock *must_acquire(rl_client *client, const char *name, int64_t ttl_ms)
{
    return must_acquire_with(client, request_for(name, ttl_ms, PATIENCE_MS));
}

rl_lock *must_acquire_renewed(rl_client *client, const char *name, int64_t ttl_ms)
{
    rl_request request = request_for(name, ttl_ms, PATIENCE_MS);
    request.renew = 1;
    return must_acquire_with(client, request);
}

void cycle(rl_client *client, const char *name, int64_t ttl_ms)
{
    ts_equal(rl_release(must_acquire(client, name, ttl_ms)), RL_OK);
}

void must_be_refused(rl_client *client, const char *name, int64_t ttl_ms, int64_t wait_ms)
{
    int rc = refused(client, name, ttl_ms, wait_ms, NULL);
    ts_check(rc != RL_OK, "%s has two holders, or could have", name);
    ts_check(rc == RL_BUSY || rc == RL_E_NO_QUORUM, "%s: %s", name, rl_strstatus(rc));
}

rl_stats_node_values node_stats_of(rl_client *client)
{
    rl_stats_node_values values = {.size = sizeof values};
    rl_stats *stats = NULL;
    ts_equal(rl_stats_new(&stats), RL_OK);
    ts_equal(rl_client_stats(client, stats), RL_OK);
    ts_equal(rl_stats_node(stats, 0, &values), RL_OK);
    rl_stats_free(stats);
    return values;
}

uint64_t renewals_of(rl_client *client)
{
    rl_stats_values values = {.size = sizeof values};
    rl_stats *stats = NULL;
    ts_equal(rl_stats_new(&stats), RL_OK);
    ts_equal(rl_client_stats(client, stats), RL_OK);
    ts_equal(rl_stats_get(stats, &values), RL_OK);
    rl_stats_free(stats);
    return values.renewals[RL_RESULT_OK];
}

void find_canary(ts_server *server, char ret_key[64])
{
    const redisReply *keys;
    /* An acquisition waits only for its own shard's reply. */
    WAIT_UNTIL((keys = ts_reply(server, "KEYS rl:redlatch-trust*"))->elements > 0);
    ts_equal(keys->elements, 1);
    snprintf(ret_key, 64, "%s", keys->element[0]->str);
}

void *shared_memory(size_t size)
{
    void *memory = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    ts_check(memory != MAP_FAILED, "mmap: errno %d", errno);
    return memory;
}

void connect_from_far(bool far, bool whole_process)
{
    if (far) {
        ts_become_far_client(whole_process);
    } else {
        ts_become_near_client();
    }
}
