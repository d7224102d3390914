/* SPDX-License-Identifier: MIT */
/* readiness.c - see readiness.h. */
#include "readiness.h"

#include "terminal/say.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    RECONNECT_MS = 12000, /* A full synchronization starts after 5 s, and Sentinels look for new replicas every 10 s. */
    START_MS = 2000,      /* This is for a replica that does not answer at all. */
    LEAST_DOWN_AFTER_MS = 5000,
    PAUSE_MARGIN_MS = 500,
    LONGEST_PAUSE_MS = 10000
};

static bool has_flag(const struct shard *shard, uint32_t n, const char *flag)
{
    const char *flags = shard_field(shard, "flags", n);

    return flags && strstr(flags, flag);
}

static int64_t number_of(const struct shard *shard, const char *name, uint32_t n)
{
    const char *value = shard_field(shard, name, n);

    return value ? strtoll(value, NULL, 10) : -1;
}

bool shows_failover(const struct shard *shard)
{
    return has_flag(shard, 0, "failover_in_progress") || number_of(shard, "config-epoch", 0) > shard->survey.group.epoch;
}

/* ---- Replicas -------------------------------------------------------------------------------- */

/* Marks the replicas among which that Sentinel would choose, and returns whether there is any. */
static bool read_candidates(struct shard *shard, const struct rli_primary *sentinel)
{
    const struct rli_group *group = &shard->survey.group;
    const char *host;
    bool any = false;

    if (!ask(shard, RLI_TO_SENTINEL, sentinel, "SENTINEL", "REPLICAS", shard->m.url->service))
        return false;
    for (uint32_t n = 0; (host = shard_field(shard, "ip", n)); n++) {
        if (has_flag(shard, n, "_down") || has_flag(shard, n, "disconnected") || number_of(shard, "slave-priority", n) == 0)
            continue;
        for (uint32_t i = 1; i < group->count; i++)
            if (strcmp(group->members[i].address.host, host) == 0 && group->members[i].address.port == number_of(shard, "port", n))
                any = shard->candidates[i] = true;
    }
    return any;
}

/* The leader is the first Sentinel that has the latest view and a replica to promote. */
static void choose_sentinel(struct shard *shard)
{
    char name[ADDRESS_TEXT];

    shard->sentinel.port = 0;
    for (uint32_t i = 0; i < shard->m.url->host_count; i++) {
        struct rli_primary sentinel = shard_sentinel(shard, i);

        if (!ask(shard, RLI_TO_SENTINEL, &sentinel, "SENTINEL", "MASTER", shard->m.url->service))
            continue;
        if (shows_failover(shard))
            shard_object(shard, EXIT_UNAVAILABLE, "the Sentinel %s shows a failover under way", address_text(&sentinel, name));
        if (!shard->sentinel.port && number_of(shard, "config-epoch", 0) == shard->survey.group.epoch &&
            read_candidates(shard, &sentinel))
            shard->sentinel = sentinel;
    }
}

static bool check_candidate(struct shard *shard, const struct rli_member *member)
{
    char name[ADDRESS_TEXT];

    if (*member->run_id && member->info.linked)
        return true;
    if (!*member->info.run_id && !ask(shard, RLI_TO_MEMBER, &member->address, "INFO", "server"))
        shard_object_why(&shard->m);
    else
        shard_object(shard, EXIT_UNAVAILABLE, "%s could become the primary, but does not replicate the present one",
                     address_text(&member->address, name));
    return false;
}

int64_t check_replicas(struct shard *shard)
{
    const struct rli_group *group = &shard->survey.group;
    bool any = false, all_work = true, reconnecting = group->members[0].info.has_replicas;
    uint32_t known = shard->obstacle_count;
    char name[ADDRESS_TEXT];

    for (uint32_t i = 1; i < group->count; i++)
        shard->candidates[i] = !shard_has_sentinels(shard); /* Without an epoch, the proof needs every member (M7). */
    if (shard_has_sentinels(shard))
        choose_sentinel(shard);
    bool calm = shard->obstacle_count == known;
    for (uint32_t i = 1; i < group->count; i++) {
        reconnecting |= *group->members[i].info.run_id != '\0';
        any |= shard->candidates[i];
        if (shard->candidates[i])
            all_work &= check_candidate(shard, &group->members[i]);
    }
    if (!any)
        shard_object(shard, EXIT_UNAVAILABLE, "%s has no replica that could take its place",
                     address_text(shard_primary(shard), name));
    if ((any && all_work && calm) || shard->status == EXIT_REFUSED)
        return 0;
    return reconnecting ? RECONNECT_MS : START_MS;
}

/* ---- Permissions and settings ---------------------------------------------------------------- */

/* A server checks the permission before the arguments, so a command with a wrong argument tests it without any effect. */
#define probe(shard, to, address, ...) probe_with(shard, to, address, false, (const char *[]){__VA_ARGS__, NULL})
static void probe_with(struct shard *shard, enum rli_addressee to, const struct rli_primary *address, bool only_queue,
                       const char *const *words)
{
    if (shard->silent == address || shard_ask(shard, to, address, only_queue, words))
        return;
    if (!shard->last.refused)
        shard->silent = address;
    if (!shard->last.refused || shard->m.status == RL_E_AUTH)
        shard_object_why(&shard->m);
    else if (strcasestr(shard->m.why, "ERR unknown")) /* It is renamed, or the server is too old. */
        shard_object(shard, EXIT_CONFIG, "%s", shard->m.why);
}

/* Every member needs all permissions, since each takes both roles in a rolling upgrade. */
static void probe_member(struct shard *shard, const struct rli_primary *member, bool own_failover)
{
    const struct rli_shard_state *survey = &shard->survey;
    char unused_key[sizeof survey->marker_key + 8];

    snprintf(unused_key, sizeof unused_key, "%sunused", survey->marker_key);
    probe(shard, RLI_TO_MEMBER, member, "MULTI");
    probe(shard, RLI_TO_MEMBER, member, "EXEC");
    probe(shard, RLI_TO_MEMBER, member, "TIME");
    probe(shard, RLI_TO_MEMBER, member, "GET", survey->canary_key);
    probe(shard, RLI_TO_MEMBER, member, "SET", unused_key, "", "PX", "0");
    probe(shard, RLI_TO_MEMBER, member, "DEL", unused_key);
    probe(shard, RLI_TO_MEMBER, member, "EVAL", "", "-1");
    if (shard->m.url->db)
        probe(shard, RLI_TO_MEMBER, member, "SELECT", "0");
    if (shard->m.url->kind == RLI_URL_CLUSTER) {
        probe_with(shard, RLI_TO_MEMBER, member, true, (const char *[]){"CLUSTER", "NODES", NULL});
        if (own_failover)
            probe(shard, RLI_TO_MEMBER, member, "CLUSTER", "FAILOVER", "wrong");
    } else if (own_failover && !shard->coordinated) {
        probe(shard, RLI_TO_MEMBER, member, "CLIENT", "PAUSE", "wrong", "WRITE");
        probe_with(shard, RLI_TO_MEMBER, member, true, (const char *[]){"CLIENT", "UNPAUSE", NULL});
    }
}

/* A pause also holds up the Sentinels' announcements, and their pings behind those, so it must end before they lose patience. */
static void check_sentinels(struct shard *shard)
{
    char name[ADDRESS_TEXT];

    shard->coordinated = false;
    shard->pause_ms = LONGEST_PAUSE_MS;
    for (uint32_t i = 0; i < shard->m.url->host_count && !shard->sentinel.port; i++) { /* Without a leader, any will do. */
        shard->sentinel = shard_sentinel(shard, i);
        if (!ask(shard, RLI_TO_SENTINEL, &shard->sentinel, "SENTINEL", "MASTER", shard->m.url->service))
            shard->sentinel.port = 0;
    }
    if (shard->sentinel.port) { /* No service has an empty name. */
        probe(shard, RLI_TO_SENTINEL, &shard->sentinel, "SENTINEL", "FAILOVER", "");
        shard->coordinated = !ask(shard, RLI_TO_SENTINEL, &shard->sentinel, "SENTINEL", "FAILOVER", "", "COORDINATED") &&
                             strstr(shard->m.why, "No such");
    }
    for (uint32_t i = 0; i < shard->m.url->host_count && !shard->coordinated; i++) {
        struct rli_primary sentinel = shard_sentinel(shard, i);

        if (!ask(shard, RLI_TO_SENTINEL, &sentinel, "SENTINEL", "MASTER", shard->m.url->service))
            continue;
        int64_t down_after = number_of(shard, "down-after-milliseconds", 0);
        if (down_after < LEAST_DOWN_AFTER_MS)
            shard_object(shard, EXIT_CONFIG, "the Sentinel %s has down-after-milliseconds %lld, but the pause needs %d",
                         address_text(&sentinel, name), (long long)down_after, LEAST_DOWN_AFTER_MS);
        else if (down_after - PAUSE_MARGIN_MS < shard->pause_ms)
            shard->pause_ms = down_after - PAUSE_MARGIN_MS;
    }
}

/* A primary's INFO does not show this setting. CONFIG GET is optional. A session keeps no array of only two short texts. */
static void check_read_only(struct shard *shard)
{
    char name[ADDRESS_TEXT];

    if (!ask(shard, RLI_TO_MEMBER, shard_primary(shard), "CONFIG", "GET", "replica-*"))
        return;
    const char *value = shard_field(shard, "replica-read-only", 0);
    if (value && strcmp(value, "no") == 0)
        shard_object(shard, EXIT_CONFIG, "%s would accept writes as a replica; set replica-read-only to yes",
                     address_text(shard_primary(shard), name));
}

void check_permissions_and_settings(struct shard *shard, bool own_failover)
{
    const struct rli_group *group = &shard->survey.group;

    shard->silent = NULL;
    if (own_failover && shard_has_sentinels(shard))
        check_sentinels(shard);
    if (!group->count)
        return;
    probe_member(shard, shard_primary(shard), own_failover);
    for (uint32_t i = 1; i < group->count; i++)
        if (shard->candidates[i] && *group->members[i].info.run_id)
            probe_member(shard, &group->members[i].address, own_failover);
    check_read_only(shard);
}
