/* SPDX-License-Identifier: MIT */
/* coordination.c - foresees whether SENTINEL FAILOVER COORDINATED would end. The Sentinel sends CLIENT PAUSE and FAILOVER TO, and
 * ignores the replies. If those fail, the primary stays paused, or cannot be replaced, for failover-timeout or longer. */
#include "readiness.h"

#include <stdio.h>
#include <string.h>

enum { CATCH_UP_MS = 1000, USER = 256 };

/* FAILOVER TO compares the text of the Sentinel's address with the one that the primary lists. */
static bool addresses_agree(struct shard *shard)
{
    const struct rli_group *group = &shard->survey.group;
    char entry[ADDRESS_TEXT + 32];

    if (!ask_primary(shard, "INFO", "replication"))
        return false;
    for (uint32_t i = 1; i < group->count; i++) {
        const struct rli_primary *address = &group->members[i].address;

        snprintf(entry, sizeof entry, ":ip=%s,port=%u,", address->host, address->port);
        if (shard->candidates[i] && !strcasestr(shard->last.texts, entry))
            return shard_fail(shard, RL_E_INVALID,
                              "the primary does not list the replica %s under that address, as the Sentinels do", name_of(address));
    }
    return true;
}

/* A Sentinel names its connections "sentinel-", the start of its id, and their kind. */
static bool read_user(struct shard *shard, const struct rli_primary *member, char ret[USER])
{
    char name[32];

    if (!ask(shard, RLI_TO_SENTINEL, &shard->sentinel, "SENTINEL", "MYID"))
        return false;
    snprintf(name, sizeof name, " name=sentinel-%.8s-", shard->last.texts);
    if (!ask(shard, RLI_TO_MEMBER, member, "CLIENT", "LIST", "TYPE", "pubsub"))
        return false;
    const char *line = strstr(shard->last.texts, name), *user = line ? strstr(line, " user=") : NULL;
    return (user && sscanf(user, " user=%255s", ret) == 1) || shard_fail(shard, RL_BUSY, "CLIENT LIST does not show the Sentinel");
}

/* This fails only if a permission is known to be missing. */
static bool sentinel_is_permitted(struct shard *shard, const struct rli_primary *member)
{
    static const char *const commands[][3] = {{"FAILOVER"}, {"CLIENT", "PAUSE", "0"}, {"CLIENT", "UNPAUSE"}};
    char user[USER];
    bool read = read_user(shard, member, user);

    for (size_t i = 0; read && i < sizeof commands / sizeof *commands; i++) {
        read = ask(shard, RLI_TO_MEMBER, member, "ACL", "DRYRUN", user, commands[i][0], commands[i][1], commands[i][2]);
        if (read && strcmp(shard->last.texts, "OK") != 0)
            return shard_fail(shard, RL_E_AUTH, "%s: the Sentinels' own user lacks a permission: %.200s", name_of(member),
                              shard->last.texts);
    }
    if (!read)
        shard_unchecked(shard, "whether the Sentinels' own user has +failover +client|pause +client|unpause");
    return true;
}

/* The leader needs the votes of the quorum, and of a majority of all that it knows. This fails only if they are known to be missing. */
static bool election_can_be_won(struct shard *shard)
{
    const char *service = shard->m.url->service;
    int64_t quorum =
        ask(shard, RLI_TO_SENTINEL, &shard->sentinel, "SENTINEL", "MASTER", service) ? number_of(shard, "quorum", 0) : 0;
    uint32_t peers = 0, votes = 1;

    if (!ask(shard, RLI_TO_SENTINEL, &shard->sentinel, "SENTINEL", "SENTINELS", service)) {
        shard_unchecked(shard, "whether enough Sentinels can vote");
        return true;
    }
    for (; shard_field(shard, "flags", peers); peers++)
        votes += is_reachable(shard, peers);
    int64_t needed = rli_max(quorum, (peers + 1) / 2 + 1);
    return votes >= needed || shard_fail(shard, RL_BUSY, "the Sentinel %s needs %lld votes, but can get only %u",
                                         name_of(&shard->sentinel), (long long)needed, votes);
}

bool coordination_would_end(struct shard *shard)
{
    const struct rli_group *group = &shard->survey.group;

    for (uint32_t i = 0; i < group->count; i++)
        if ((!i || shard->candidates[i]) && !sentinel_is_permitted(shard, &group->members[i].address))
            return false;
    return election_can_be_won(shard) && addresses_agree(shard) && shard_await_replicas(shard, NULL, now_ms() + CATCH_UP_MS);
}
