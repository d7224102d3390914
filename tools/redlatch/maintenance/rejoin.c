/* SPDX-License-Identifier: MIT */
/* rejoin.c - foresees whether the primary could replicate its successor. One that has never been a replica may lack the settings. */
#include "readiness.h"
#include "terminal/say.h"

#include <stdlib.h>
#include <string.h>

static const char *setting(const struct shard *shard, const char *name)
{
    const char *value = shard_field(shard, name, 0);

    return value ? value : "";
}

/* A replica that is refused PSYNC falls back on SYNC, but a coordinated failover cannot. This fails only on a known denial. */
static bool may_synchronize(struct shard *shard, const struct rli_primary *successor, const char *user)
{
    if (!ask(shard, RLI_TO_MEMBER, successor, "ACL", "DRYRUN", user, "PSYNC", "?", "-1") || strcmp(shard->last.texts, "OK") == 0)
        return true;
    return !shard->coordinated &&
           (!ask(shard, RLI_TO_MEMBER, successor, "ACL", "DRYRUN", user, "SYNC") || strcmp(shard->last.texts, "OK") == 0);
}

/* Without a password a replica sends no AUTH, which works if the default user accepts any. The replies may quote the credentials,
 * so they are never shown. */
static bool rejects(struct shard *shard, const struct rli_primary *successor, const char *user, const char *password)
{
    const char *name = *user && *password ? user : "default";
    bool accepted = *password && !*user ? ask(shard, RLI_TO_MEMBER, successor, "AUTH", password)
                                        : ask(shard, RLI_TO_MEMBER, successor, "AUTH", name, password);

    return accepted ? !may_synchronize(shard, successor, name) : shard->last.refused && shard->m.status == RL_E_AUTH;
}

/* Before Redis 7.2, a cluster's replica uses the port that its primary announces, whatever its own tls-replication says. */
static bool uses_announced_port(struct shard *shard)
{
    return !shard_has_sentinels(shard) && ask_primary(shard, "INFO", "server") &&
           (shard_shows(shard, "redis_version", "6.") || shard_shows(shard, "redis_version", "7.0."));
}

static void check_successor(struct shard *shard, const struct rli_primary *successor, const char *user, const char *password,
                            bool tls)
{
    bool by_cluster_port = !tls && uses_announced_port(shard);

    (void)ask(shard, RLI_TO_MEMBER, successor, "CONFIG", "GET", "*");
    const char *certificate_field = setting(shard, "tls-auth-clients-user");
    bool by_certificate = tls && !*password && *certificate_field && strcmp(certificate_field, "off") != 0;
    bool announces_tls =
        by_cluster_port ? strcmp(setting(shard, "tls-cluster"), "yes") == 0
                        : shard_has_sentinels(shard) && shard->m.url->tls && strcmp(setting(shard, "tls-replication"), "yes") == 0;

    if (!tls && (announces_tls || number_of(shard, "port", 0) == 0))
        shard_object(shard, EXIT_CONFIG, "%s could not replicate %s, which needs TLS; set tls-replication to yes on the primary",
                     name_of(shard_primary(shard)), name_of(successor));
    if (!by_certificate && rejects(shard, successor, user, password))
        shard_object(shard, EXIT_CONFIG,
                     "%s could not replicate %s, which refuses its credentials; check masterauth and masteruser on the primary, "
                     "and that this user has +psync",
                     name_of(shard_primary(shard)), name_of(successor));
}

void rejoin_check(struct shard *shard)
{
    const struct rli_member *members = shard->survey.group.members;

    if (!ask_primary(shard, "CONFIG", "GET", "*"))
        shard_unchecked(shard, "whether the primary could replicate its successor");
    if (!shard_field(shard, "masterauth", 0))
        return;
    char *user = strdup(setting(shard, "masteruser")), *password = strdup(setting(shard, "masterauth"));
    bool tls = strcmp(setting(shard, "tls-replication"), "yes") == 0;

    for (uint32_t i = 1; user && password && i < shard->survey.group.count; i++)
        if (*members[i].info.run_id && (shard_has_sentinels(shard) ? shard->candidates[i] : shard->elect == &members[i]))
            check_successor(shard, &members[i].address, user, password, tls);
    free(user);
    free(password);
}
