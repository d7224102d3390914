/* SPDX-License-Identifier: MIT */
/* shard.h - the shard that `redlatch handover` works on: commands to its servers, and the obstacles that have been found. */
#ifndef TOOL_SHARD_H
#define TOOL_SHARD_H

#include "maintenance.h"

enum { MAX_OBSTACLES = 64, ADDRESS_TEXT = RLI_MAX_HOST + 16 };

struct shard {
    struct rli_maintenance m; /* This is the first member, so the callbacks find the rest. */
    struct rli_shard_state survey;
    struct rli_exchange last;

    char obstacles[MAX_OBSTACLES][sizeof((struct rli_maintenance *)0)->why];
    uint32_t obstacle_count;
    int status; /* This is the exit status for the obstacles, or 0. */

    const struct rli_primary *silent; /* This server is not probed further, so that the timeouts do not add up. */

    /* readiness.c finds these for failover.c. */
    bool candidates[RLI_MAX_MEMBERS]; /* These members may be promoted. */
    struct rli_primary sentinel;      /* This one is to lead the failover. */
    bool coordinated;
    int64_t pause_ms;

    bool history_changed; /* A member has got another replication id during the pause, as a promoted one does. */
};

/* ask(shard, RLI_TO_MEMBER, address, "GET", key) leaves the reply in shard->last, or the reason in shard->m.why. */
#define ask(shard, to, address, ...) shard_ask(shard, to, address, false, (const char *[]){__VA_ARGS__, NULL})
bool shard_ask(struct shard *shard, enum rli_addressee to, const struct rli_primary *address, bool only_queue,
               const char *const *words);
/* In a reply of fields and values, returns the value of the field's n-th occurrence, or NULL. */
const char *shard_field(const struct shard *shard, const char *name, uint32_t n);
/* In a reply to INFO, returns where the field's value begins, or "". */
const char *shard_info(const struct shard *shard, const char *name);

/* Records an obstacle, unless it is known. EXIT_REFUSED outranks EXIT_CONFIG, and that EXIT_UNAVAILABLE. */
void shard_object(struct shard *shard, int status, const char *format, ...) __attribute__((format(printf, 3, 4)));
/* Records m->why as an obstacle. */
void shard_object_why(struct rli_maintenance *m);

static inline bool shard_has_sentinels(const struct shard *shard)
{
    return shard->m.url->kind == RLI_URL_SENTINEL;
}

static inline const struct rli_primary *shard_primary(const struct shard *shard)
{
    return &shard->survey.group.members[0].address;
}

struct rli_primary shard_sentinel(const struct shard *shard, uint32_t index); /* This is a host of the URL. */
const char *address_text(const struct rli_primary *address, char ret[ADDRESS_TEXT]);
int64_t shard_now_ms(void);
void shard_sleep_ms(int64_t ms);

#endif
