/* SPDX-License-Identifier: MIT */
/* failover.c - see failover.h. */
#include "failover.h"

#include "readiness.h"
#include "terminal/say.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static enum failover_result judge_request(struct shard *shard, bool accepted)
{
    if (accepted)
        return FAILOVER_STARTED;
    if (!shard->last.refused || strstr(shard->m.why, "INPROG")) {
        say("%s", shard->m.why);
        return FAILOVER_UNCERTAIN;
    }
    shard_object_why(&shard->m);
    return FAILOVER_REFUSED;
}

static const struct rli_member *best_replica(const struct rli_group *group)
{
    const struct rli_member *best = &group->members[1];

    for (const struct rli_member *member = best + 1; member < group->members + group->count; member++)
        if (member->last_resort != best->last_resort ? best->last_resort : member->info.offset > best->info.offset)
            best = member;
    return best;
}

/* ---- A Sentinel that does not coordinate ----------------------------------------------------- */

/* The offset of a replica that somebody has promoted goes on rising, in another history. */
static bool read_offset(struct shard *shard, const struct rli_primary *member, int64_t *ret)
{
    char name[ADDRESS_TEXT];

    if (!ask(shard, RLI_TO_MEMBER, member, "INFO", "replication")) {
        shard_object_why(&shard->m);
        return false;
    }
    *ret = strtoll(shard_info(shard, "master_repl_offset"), NULL, 10);
    if (strncmp(shard_info(shard, "master_replid"), shard->survey.group.replid, RLI_ID - 1) == 0)
        return true;
    shard->history_changed = true;
    shard_object(shard, EXIT_UNAVAILABLE, "the replication id of %s has just changed", address_text(member, name));
    return false;
}

/* A Sentinel chooses by priority and by offsets that are seconds old, so every candidate needs every write. */
static bool await_candidates(struct shard *shard, int64_t until)
{
    const struct rli_group *group = &shard->survey.group;
    char name[ADDRESS_TEXT];
    int64_t end, offset;

    if (!read_offset(shard, shard_primary(shard), &end))
        return false;
    for (uint32_t i = 1; i < group->count; i++) {
        while (shard->candidates[i]) {
            if (!read_offset(shard, &group->members[i].address, &offset))
                return false;
            if (offset >= end)
                break;
            if (shard_now_ms() >= until) {
                shard_object(shard, EXIT_UNAVAILABLE, "%s lags by %lld bytes", address_text(&group->members[i].address, name),
                             (long long)(end - offset));
                return false;
            }
            shard_sleep_ms(20);
        }
    }
    return true;
}

/* Without a majority of the Sentinels no lock is renewed anyway, so doubt costs nothing then. */
static bool another_may_be_under_way(struct shard *shard)
{
    uint32_t answers = 0;

    for (uint32_t i = 0; i < shard->m.url->host_count; i++) {
        struct rli_primary sentinel = shard_sentinel(shard, i);

        if (!ask(shard, RLI_TO_SENTINEL, &sentinel, "SENTINEL", "MASTER", shard->m.url->service))
            continue;
        if (shows_failover(shard))
            return true;
        answers++;
    }
    return shard->history_changed || answers <= (shard->m.url->sentinels ? 0 : shard->m.url->host_count / 2);
}

/* Once a replica may be promoted, the old primary would lose every write that it acknowledges, so the pause must run out. */
static enum failover_result pause_and_fail_over(struct shard *shard)
{
    enum failover_result result = FAILOVER_REFUSED;
    int64_t begun = shard_now_ms();
    char ms[24], name[ADDRESS_TEXT];

    snprintf(ms, sizeof ms, "%lld", (long long)shard->pause_ms);
    if (!ask(shard, RLI_TO_MEMBER, shard_primary(shard), "CLIENT", "PAUSE", ms, "WRITE")) {
        shard_object_why(&shard->m);
        if (shard->last.refused)
            return FAILOVER_REFUSED;
    } else if (await_candidates(shard, begun + shard->pause_ms / 5)) {
        result = judge_request(shard, ask(shard, RLI_TO_SENTINEL, &shard->sentinel, "SENTINEL", "FAILOVER", shard->m.url->service));
    }
    if (result == FAILOVER_STARTED)
        return result;
    if (result == FAILOVER_REFUSED && !another_may_be_under_way(shard)) {
        if (ask(shard, RLI_TO_MEMBER, shard_primary(shard), "CLIENT", "UNPAUSE"))
            return FAILOVER_REFUSED;
        shard_object_why(&shard->m);
        say("%s stays paused for up to %s ms", address_text(shard_primary(shard), name), ms);
        return FAILOVER_UNCERTAIN;
    }
    say("a failover may be under way, so %s stays paused for up to %s ms", address_text(shard_primary(shard), name), ms);
    return FAILOVER_UNCERTAIN;
}

enum failover_result failover_start(struct shard *shard)
{
    if (!shard_has_sentinels(shard))
        return judge_request(shard, ask(shard, RLI_TO_MEMBER, &best_replica(&shard->survey.group)->address, "CLUSTER", "FAILOVER"));
    if (!shard->coordinated)
        return pause_and_fail_over(shard);
    return judge_request(
        shard, ask(shard, RLI_TO_SENTINEL, &shard->sentinel, "SENTINEL", "FAILOVER", shard->m.url->service, "COORDINATED"));
}
