/* SPDX-License-Identifier: MIT */
/* common.h - what the cases on real Sentinels and clusters share. Each case runs in a process of its own, with its own servers. */
#ifndef RLT_TOPOLOGY_COMMON_H
#define RLT_TOPOLOGY_COMMON_H

#include "../sweeps/session.h"

#include "deployment.h"

#include <redlatch_stats.h>

/* A case runs once for each topology in its flags, as sentinel_NAME and cluster_NAME. */
enum { SENTINEL = 1, CLUSTER = 2, BOTH = SENTINEL | CLUSTER, QUICK = 4 };
struct topology_case {
    const char *name; /* NULL ends a list */
    void (*run)(bool cluster);
    unsigned flags;
};
#define CASE(function, flags)                                                                                                      \
    {                                                                                                                              \
#function, (function), (flags)                                                                                             \
    }
extern const struct topology_case failover_cases[], poll_cases[], resharding_cases[], feature_cases[], resource_cases[],
    fixture_cases[], sharing_cases[], default_cases[], access_cases[], large_cluster_cases[], sentinel_cases[], address_cases[];

/* For what has to happen, however busy the machine is. */
enum { PATIENCE_MS = 40000 };
#define WAIT_UNTIL(condition)                                                                                                      \
    for (int64_t end_ = ts_mono_ms() + PATIENCE_MS; !(condition); ts_sleep_ms(10))                                                 \
    ts_check(!ts_is_past(end_), "timed out waiting for: %s", #condition)

/* Skips the case on Redis 6.0. start_deployment calls it for a `discovered` one. */
void need_sentinel_discovery(void);
ts_deployment *start_deployment(bool cluster, ts_deployment_options options);
ts_server *first_primary(const ts_deployment *d); /* it owns the keys with the hash tag {b} */
ts_hosts other_sources(const ts_deployment *d);   /* the Sentinels, or the primaries but the first */

/* Makes all Sentinels name this server at once, by the message with which a Sentinel announces a finished failover. The
 * previous primary is not told. */
void announce_primary(ts_deployment *d, ts_server *primary, int epoch);
/* Promotes the first primary's replica within milliseconds, while the old primary goes on accepting writes. Needs a router. */
ts_server *depose_first_primary(ts_deployment *d);

/* Strict trust and fencing tokens. */
rl_options strict_options(int64_t node_timeout_ms);
rl_client *strict_client(const char *url, int64_t node_timeout_ms);
rl_client *strict_up_to(const char *url, int64_t node_timeout_ms, int64_t max_ttl_ms); /* Its grace periods last so long. */
void vouch_for(const char *url, const char *prefix);                                   /* prefix: NULL for the default */

rl_request request_for(const char *name, int64_t ttl_ms, int64_t wait_ms);
/* These wait as long as it takes, and fail the test with the report otherwise. */
rl_lock *must_acquire_with(rl_client *client, rl_request request);
rl_lock *must_acquire(rl_client *client, const char *name, int64_t ttl_ms);
rl_lock *must_acquire_renewed(rl_client *client, const char *name, int64_t ttl_ms);
void cycle(rl_client *client, const char *name, int64_t ttl_ms);
/* Fails the test if the client gets the lock within wait_ms. */
void must_be_refused(rl_client *client, const char *name, int64_t ttl_ms, int64_t wait_ms);

rl_stats_node_values node_stats_of(rl_client *client); /* of its first URL */
uint64_t renewals_of(rl_client *client);               /* successful ones */
/* The key of the one canary with the default prefix that a server has. */
void find_canary(ts_server *server, char ret_key[64]);
void *shared_memory(size_t size); /* zeroed; shared with children; never freed */

/* New connections of the calling thread, or of the whole process, come from TS_FAR_CLIENTS or not. */
void connect_from_far(bool far, bool whole_process);

#endif
