/* SPDX-License-Identifier: MIT */
/* result.c - checks what the tool's own failover has left, and finishes a coordinated one. It repairs nothing else.
 *
 * A check that fails leaves the reason in m->why. */
#include "demotion.h"

#include "terminal/say.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* By default, a full synchronization starts after 5 s. In a cluster of Redis 6.2.0 to 6.2.7, the old primary stays paused for 10 s. */
enum { PATIENCE_MS = 11000 };

static bool successor_takes_writes(struct shard *shard)
{
    (void)ask(shard, RLI_TO_MEMBER, &shard->successor, "SET", shard->survey.marker_key, "", "PX", "0"); /* It is never valid. */
    return strstr(shard->m.why, "invalid expire");
}

/* A cluster's nodes may know each other by other addresses than their clients do. */
static bool follows_successor(struct shard *shard)
{
    char replid[RLI_ID], host[ADDRESS_TEXT];

    if (!ask(shard, RLI_TO_MEMBER, &shard->successor, "INFO", "replication"))
        return false;
    snprintf(replid, sizeof replid, "%.*s", RLI_ID - 1, shard_info(shard, "master_replid"));
    snprintf(host, sizeof host, "%s\r", shard->successor.host);
    if (!ask_primary(shard, "INFO", "replication"))
        return false;
    bool aims_at_it = shard_has_sentinels(shard) ? shard_shows(shard, "master_host", host) &&
                                                       strtol(shard_info(shard, "master_port"), NULL, 10) == shard->successor.port
                                                 : shard_shows(shard, "master_link_status", "down");
    return (shard_shows(shard, "role", "slave") && (aims_at_it || shard_shows(shard, "master_replid", replid))) ||
           shard_fail(shard, RL_BUSY, "send it %s, or stop it", shard_has_sentinels(shard) ? "REPLICAOF" : "CLUSTER REPLICATE");
}

/* Only the successor shows that a replica is waiting for its snapshot. */
static bool is_connected(struct shard *shard)
{
    char waiting[ADDRESS_TEXT + 48];

    if (!ask_primary(shard, "INFO", "replication"))
        return false;
    snprintf(waiting, sizeof waiting, "ip=%s,port=%u,state=wait_bgsave", shard_primary(shard)->host, shard_primary(shard)->port);
    return shard_shows(shard, "master_link_status", "up") || shard_shows(shard, "master_sync_in_progress", "1") ||
           (ask(shard, RLI_TO_MEMBER, &shard->successor, "INFO", "replication") && strstr(shard->last.texts, waiting)) ||
           shard_fail(shard, RL_BUSY, "see its log, and check its masterauth, masteruser and tls-replication");
}

/* Redis does not show a pause in INFO, but a paused replica holds back scripts. */
static bool is_unpaused(struct shard *shard)
{
    return ask_primary(shard, "EVAL", "return 1", "0") || shard->last.refused;
}

static bool eventually(struct shard *shard, bool (*check)(struct shard *))
{
    for (int64_t until = now_ms() + (shard->incomplete ? 0 : PATIENCE_MS); !check(shard); shard_sleep_ms(50))
        if (shard->m.status == RL_E_AUTH || now_ms() >= until)
            return false;
    return true;
}

static void complain(struct shard *shard, const struct rli_primary *server, const char *complaint)
{
    if (shard->m.status == RL_E_AUTH) {
        shard_unchecked(shard, "the result of the failover");
        return;
    }
    say("warning: %s %s: %s", name_of(server), complaint, shard->m.why);
    shard->incomplete = true;
}

static bool expect(struct shard *shard, bool (*check)(struct shard *), const struct rli_primary *server, const char *complaint)
{
    bool holds = eventually(shard, check);

    if (!holds)
        complain(shard, server, complaint);
    return holds;
}

/* No command reads the file, so only a rewrite shows that it has the role. A cluster's nodes save theirs by themselves. */
static void save_role(struct shard *shard, const struct rli_primary *server, const char *old_role)
{
    if (!shard_has_sentinels(shard) || ask(shard, RLI_TO_MEMBER, server, "CONFIG", "REWRITE"))
        return;
    if (strstr(shard->m.why, "during loading")) { /* Redis 6.2 */
        shard_unchecked(shard, "whether the old primary has saved its role");
        return;
    }
    bool is_by_design =
        shard->m.status == RL_E_AUTH || strstr(shard->m.why, "without a config file") || strcasestr(shard->m.why, "ERR unknown");
    say("%s%s may restart as a %s, since CONFIG REWRITE has failed: %s", is_by_design ? "" : "warning: ", name_of(server), old_role,
        shard->m.why);
}

/* A Sentinel can end its failover, and close its connections, before it has sent these. */
static void finish_coordinated(struct shard *shard)
{
    if (!ask_primary(shard, "CLIENT", "KILL", "TYPE", "normal", THEN, "CLIENT", "KILL", "TYPE", "pubsub"))
        shard_unchecked(shard, "whether the old primary's clients were disconnected");
    (void)ask_primary(shard, "CLIENT", "UNPAUSE");
}

static void check_old_primary(struct shard *shard)
{
    const struct rli_primary *old = shard_primary(shard);

    if (!expect(shard, follows_successor, old, "is not a replica of the new primary"))
        return;
    save_role(shard, old, "primary");
    if (shard->coordinated)
        finish_coordinated(shard);
    if (ask_primary(shard, "MULTI", THEN, "CLIENT", "UNPAUSE") || shard->m.status != RL_E_AUTH) /* There is no EXEC. */
        expect(shard, is_unpaused, old, "is still paused, or does not answer");
    else if (!is_unpaused(shard))
        say("warning: %s is still paused, and the tool may not send it CLIENT UNPAUSE", name_of(old));
    if (eventually(shard, is_connected))
        return;
    if (strstr(shard->last.texts, "state=wait_bgsave")) /* The successor may know the old primary by another address. */
        say("warning: %s is not connected to the new primary yet, which has a replica waiting for a snapshot", name_of(old));
    else
        complain(shard, old, "is neither connected to the new primary nor synchronizing");
}

static bool successor_is_promoted(struct shard *shard)
{
    return demotion_confirm(shard, &shard->successor);
}

void result_check(struct rli_maintenance *m, const struct rli_primary *successor)
{
    struct shard *shard = (struct shard *)m;

    shard->successor = *successor;
    if (!expect(shard, successor_is_promoted, successor, "is not confirmed as the new primary"))
        return;
    save_role(shard, successor, "replica");
    check_old_primary(shard);
    expect(shard, successor_takes_writes, successor, "is the new primary, but accepts no writes");
}
