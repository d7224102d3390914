/* SPDX-License-Identifier: MIT */
/* test_conditions.c - `redlatch doctor` warns of each condition in the README's "Limits" that a server's settings can break.
 *
 * Each case starts from a server that meets all conditions, and breaks one. test_doctor.c
 * has clients that disagree, and test_managed.c services that hide their ids. */
#include "tool.h"

/* The long timeout keeps a busy machine from causing warnings of its own. */
static void run_doctor(const ts_server *redis)
{
    output_of((const char *[]){TOOL, "doctor", "--samples=1", "--node-timeout=20s", "--urls", ts_server_url(redis), NULL});
}

static ts_server *start_sound_server(void)
{
    const char *const settings[] = {"--maxmemory-policy", "noeviction", NULL};
    ts_server *redis = ts_server_start_with(&(ts_server_options){.args = settings, .own_clock = true});

    run_doctor(redis);
    ts_check(output_end == 0, "a sound server gets %d: %s", output_end, output);
    return redis;
}

/* A note is not enough, since it leaves the exit status at 0. */
static void expect_warning(const ts_server *redis, const char *text)
{
    run_doctor(redis);
    ts_check((output_end == 1 || output_end == 2) && strstr(output, text), "no warning of '%s': %s", text, output);
}

static void eviction(void **state)
{
    static const char *const policies[] = {"volatile-lru", "volatile-lfu", "volatile-random", "volatile-ttl",
                                           "allkeys-lru",  "allkeys-lfu",  "allkeys-random"};
    ts_server *redis = start_sound_server();

    (void)state;
    for (size_t i = 0; i < sizeof policies / sizeof *policies; i++) {
        ts_ok(redis, "CONFIG SET maxmemory-policy %s", policies[i]);
        ts_ok(redis, "CONFIG SET maxmemory 0");
        expect_warning(redis, "each eviction pauses all locks");
        ts_ok(redis, "CONFIG SET maxmemory 100mb");
        expect_warning(redis, "each eviction pauses all locks");
        ts_equal(output_end, 2);
    }
    ts_server_stop(redis);
}

/* With a grace period, locks need no persistence. */
static void no_append_only_file_under_trust_all(void **state)
{
    ts_server *redis = start_sound_server();

    (void)state;
    ts_ok(redis, "CONFIG SET save %s", "1 1"); /* Snapshots are no substitute. */
    output_of(
        (const char *[]){TOOL, "doctor", "--samples=1", "--node-timeout=20s", "--trust=all", "--urls", ts_server_url(redis), NULL});
    ts_check(output_end == 1 && strstr(output, "appendonly is off"), "status %d: %s", output_end, output);
    ts_server_stop(redis);
}

static void info_denied(void **state)
{
    ts_server *redis = start_sound_server();

    (void)state;
    ts_ok(redis, "ACL SETUSER default -info");
    expect_warning(redis, "INFO");
    ts_server_stop(redis);
}

static void time_denied(void **state)
{
    ts_server *redis = start_sound_server();

    (void)state;
    ts_ok(redis, "ACL SETUSER default -time");
    expect_warning(redis, "TIME is unavailable");
    ts_server_stop(redis);
}

static bool has_a_replica(void *primary)
{
    return ts_info_int(primary, "connected_slaves") == 1;
}

static void replica_behind_a_plain_url(void **state)
{
    ts_server *redis = start_sound_server();
    ts_server *replica = ts_server_start(NULL);

    (void)state;
    ts_ok(replica, "REPLICAOF 127.0.0.1 %d", ts_server_port(redis));
    ts_check(ts_eventually(SOON, has_a_replica, redis), "the replica has not connected");
    expect_warning(redis, "a failover can lose locks");
    ts_server_stop(replica);
    ts_server_stop(redis);
}

static void clock_set_forward(void **state)
{
    ts_server *redis = start_sound_server();

    (void)state;
    ts_server_step(redis, 600000);
    expect_warning(redis, "clocks differ");
    ts_server_stop(redis);
}

TOOL_MAIN(2, "conditions", ts_test(eviction), ts_test(no_append_only_file_under_trust_all), ts_test(info_denied),
          ts_test(time_denied), ts_test(replica_behind_a_plain_url), ts_test(clock_set_forward))
