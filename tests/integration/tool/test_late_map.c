/* SPDX-License-Identifier: MIT */
/* test_late_map.c - what looks at a whole cluster sees every shard, also if the only seed answers late. */
#include "deployment.h"
#include "proxy.h"
#include "tool.h"

#include "redlatch.h"

enum { SHARDS = 3 };

static ts_deployment *cluster;
static ts_proxy *seed;
static char url[64];

static void deploy(void)
{
    cluster = ts_cluster_start(&(ts_deployment_options){.shards = SHARDS});
    seed = ts_proxy_to(cluster->members[0].server);
    (void)snprintf(url, sizeof url, "redis+cluster://127.0.0.1:%d", ts_proxy_port(seed));
}

static void end(rl_client *client)
{
    rl_client_free(client);
    ts_proxy_stop(seed);
    ts_deployment_stop(cluster);
}

/* A stall has the same effect, but its end would have to be timed. */
static rl_client *client_whose_first_poll_fails(void)
{
    rl_options options;
    rl_client *client;

    rl_options_init(&options);
    options.node_timeout_ms = SOON;
    ts_proxy_answer(seed, "CLUSTER SLOTS", 1, "-LOADING Redis is loading the dataset in memory\r\n");
    ts_equal(rl_client_new(url, &options, &client, NULL), RL_OK);
    return client;
}

static void the_check_probes_every_shard(void **state)
{
    rl_finding finding = {.size = sizeof finding};
    rl_report *report;
    bool evicts = false;

    (void)state;
    deploy();
    ts_ok(cluster->members[1].server, "CONFIG SET maxmemory-policy allkeys-lru");
    rl_client *client = client_whose_first_poll_fails();
    ts_equal(rl_report_new(&report), RL_OK);
    ts_equal(rl_client_check(client, report), RL_OK);
    for (int i = 0; i < SHARDS; i++)
        ts_check(ts_calls(cluster->members[i].server, "config|get") > 0, "shard %d was not checked", i);
    for (size_t i = 0; rl_report_finding(report, i, &finding) == RL_OK; i++) {
        evicts |= finding.code == RL_FINDING_EVICTION;
        ts_check(!strstr(finding.text, "answer"), "the failed poll is reported: %s", finding.text);
    }
    ts_check(evicts, "the eviction policy was missed");
    rl_report_free(report);
    end(client);
}

static char names[SHARDS][32];

static void mark_found(const void *name, size_t length, void *found)
{
    for (int i = 0; i < SHARDS; i++)
        ((bool *)found)[i] |= strlen(names[i]) == length && memcmp(names[i], name, length) == 0;
}

static void the_search_walks_every_shard(void **state)
{
    uint64_t cursor = 0;
    bool found[SHARDS] = {false};

    (void)state;
    deploy();
    for (int i = 0; i < SHARDS; i++) {
        ts_name_on(cluster, cluster->members[i].server, "rl:", "job", 0, names[i]);
        ts_ok(cluster->members[i].server, "SET rl:%s 0123456789abcdef0123456789abcdef PX 600000", names[i]);
    }
    rl_client *client = client_whose_first_poll_fails();
    do
        ts_equal(rl_find_locks(client, 0, "*", &cursor, mark_found, found, NULL), RL_OK);
    while (cursor);
    for (int i = 0; i < SHARDS; i++)
        ts_check(found[i], "shard %d was not searched", i);
    end(client);
}

/* The seed takes longer than the 1.5 s that `status --all` spends on the servers' state. */
static void status_names_the_grace_period_of_every_shard(void **state)
{
#define SETTINGS "--urls", url, "--max-ttl", "10m", "--node-timeout", "20s"
    (void)state;
    deploy();
    for (int i = 0; i < SHARDS; i++)
        ts_flush(cluster->members[i].server);
    (void)output_of((const char *[]){TOOL, "doctor", SETTINGS, "--samples", "1", NULL}); /* This starts them. */
    ts_proxy_fault(seed, "CLUSTER SLOTS", 0, TS_DELAY_REPLY, 2000);
    bool saw_all = strstr(output_of((const char *[]){TOOL, "status", SETTINGS, "--all", NULL}), "grace period on 3 of 3 servers");
    if (!saw_all && ts_held_up_ms() >= 500)
        ts_note_late();
    ts_check(saw_all, "%s", output);
    end(NULL);
}

TOOL_MAIN(3, "late_map", ts_test(the_check_probes_every_shard), ts_test(the_search_walks_every_shard),
          ts_test(status_names_the_grace_period_of_every_shard))
