/* SPDX-License-Identifier: MIT */
/* election.c - foresees whether a cluster would elect a replica. If it would not, the primary blocks writes for 5 s in vain.
 *
 * A replica holds no election for four node timeouts after its last, unless it restarts, and the primaries vote on the replacement
 * of one node only once in two. No command shows those times, so the tool keeps a key for each that expires with it. */
#include "readiness.h"
#include "terminal/say.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    KEY = sizeof((struct rli_shard_state *)0)->marker_key + RLI_ID,
    CATCH_UP_MS = 2000,
    LEAST_TIMEOUT_MS = 1000,
    SLACK_MS = 1000
};

static const struct rli_member *best_replica(const struct rli_group *group)
{
    const struct rli_member *best = &group->members[1];

    for (const struct rli_member *member = best + 1; member < group->members + group->count; member++)
        if (member->last_resort != best->last_resort ? best->last_resort : member->info.offset > best->info.offset)
            best = member;
    return best;
}

/* A line of CLUSTER NODES begins with the node's id, address, flags and primary. */
static bool knows_replica(struct shard *shard, const struct rli_primary *node)
{
    char start[RLI_ID + 1], primary[RLI_ID];

    if (!ask(shard, RLI_TO_MEMBER, node, "CLUSTER", "NODES"))
        return false;
    snprintf(start, sizeof start, "%s ", shard->elect->address.id);
    for (const char *line = shard->last.texts; (line = strstr(line, start)); line++)
        if (line == shard->last.texts || line[-1] == '\n')
            return sscanf(line, "%*s %*s %*s %40s", primary) == 1 && strcmp(primary, shard_primary(shard)->id) == 0;
    return false;
}

/* The primary ignores the request of a node that it does not take for its replica, and the others refuse that node their vote. */
static bool is_known(struct shard *shard)
{
    uint32_t votes = 0, needed = shard->survey.shard_count / 2 + 1;

    for (uint32_t i = 0; i < shard->survey.shard_count && votes < needed; i++)
        votes += knows_replica(shard, &shard->survey.primaries[i]);
    bool known = votes == needed && knows_replica(shard, shard_primary(shard));
    /* A node that is still listed under the last primary would join the group only after the failover (M7). */
    for (uint32_t i = 1; known && i < shard->survey.group.count; i++) {
        char field[RLI_ID + 2];
        snprintf(field, sizeof field, " %s ", shard->survey.group.members[i].address.id);
        known = !strstr(shard->last.texts, field);
    }
    return known;
}

/* Returns the node timeout, or 0 if it is unknown or does not matter: Valkey 9 has neither limit for a manual failover. */
static int64_t read_node_timeout(struct shard *shard)
{
    if (ask(shard, RLI_TO_MEMBER, &shard->elect->address, "INFO", "server") &&
        strtol(shard_info(shard, "valkey_version"), NULL, 10) >= 9)
        return 0;
    if (!ask(shard, RLI_TO_MEMBER, &shard->elect->address, "CONFIG", "GET", "cluster-*"))
        shard_unchecked(shard, "whether four node timeouts have passed since the last election");
    const char *value = shard_field(shard, "cluster-node-timeout", 0);
    int64_t timeout = value ? strtoll(value, NULL, 10) : 0;
    return value && timeout < LEAST_TIMEOUT_MS ? LEAST_TIMEOUT_MS : timeout;
}

static const char *key_of(const struct shard *shard, const char *id, char ret[KEY])
{
    snprintf(ret, KEY, "%s%s", shard->survey.marker_key, id);
    return ret;
}

static int64_t time_left(struct shard *shard, const char *id)
{
    char key[KEY];

    return ask_primary(shard, "PTTL", key_of(shard, id, key)) ? shard->last.integer : 0;
}

int64_t election_check(struct shard *shard)
{
    shard->elect = best_replica(&shard->survey.group);
    shard->node_timeout_ms = read_node_timeout(shard);
    int64_t left = rli_max(time_left(shard, shard->elect->run_id), time_left(shard, shard_primary(shard)->id));
    if (left > 0)
        shard_object(shard, EXIT_UNAVAILABLE, "%s cannot be elected so soon after the last election; try again in %lld s",
                     name_of(&shard->elect->address), (long long)left / 1000 + 1);
    else if (!is_known(shard))
        shard_object(shard, EXIT_UNAVAILABLE, "CLUSTER NODES does not yet show the last failover everywhere");
    else if (!shard_await_replicas(shard, shard->elect, now_ms() + CATCH_UP_MS))
        shard_object_why(&shard->m);
    return rli_max(left, 0);
}

static void record(struct shard *shard, const char *id, int64_t timeouts)
{
    char key[KEY], ms[24];

    snprintf(ms, sizeof ms, "%lld", (long long)timeouts * rli_min(shard->node_timeout_ms, INT32_MAX) + SLACK_MS);
    if (shard->node_timeout_ms)
        (void)ask_primary(shard, "SET", key_of(shard, id, key), "", "PX", ms);
}

void election_record(struct shard *shard)
{
    record(shard, shard->elect->run_id, 4);
    record(shard, shard_primary(shard)->id, 2);
}

void election_forget(struct shard *shard)
{
    char keys[2][KEY];

    if (shard->node_timeout_ms)
        (void)ask_primary(shard, "DEL", key_of(shard, shard->elect->run_id, keys[0]),
                          key_of(shard, shard_primary(shard)->id, keys[1]));
}
