/* SPDX-License-Identifier: MIT */
/* shard.h - the shard that `redlatch handover` works on: commands to its servers, and the obstacles that have been found. */
#ifndef TOOL_SHARD_H
#define TOOL_SHARD_H

#include "common/clock.h"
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
    const struct rli_member *elect;   /* In a cluster, this one is to be promoted. */
    bool coordinated, may_rewrite;
    int64_t pause_ms, failover_timeout_ms, node_timeout_ms;

    /* failover.c leaves these for demotion.c. */
    bool accepted;        /* The failover is the tool's own. */
    bool history_changed; /* A member has got another replication id during the pause, as a promoted one does. */
    int64_t paused_until; /* The tool's pause lasts at least so long. This is 0 without one. */
    int64_t named_at;     /* The tool first saw the successor then. */
    int64_t demoted_at;   /* The old primary was known to be a replica then. */

    /* result.c sets these. */
    struct rli_primary successor;
    bool incomplete; /* The failover has left something that the operator must repair. */

    char unchecked[512]; /* These subjects of shard_unchecked have been named. */
};

/* ask(shard, RLI_TO_MEMBER, address, "GET", key) leaves the reply in shard->last, or the reason in shard->m.why. THEN
 * separates commands that share a connection. */
#define THEN NULL
#define ask(shard, to, address, ...) shard_ask(shard, to, address, (const char *[]){__VA_ARGS__, THEN, NULL})
#define ask_primary(shard, ...) ask(shard, RLI_TO_MEMBER, shard_primary(shard), __VA_ARGS__)
bool shard_ask(struct shard *shard, enum rli_addressee to, const struct rli_primary *address, const char *const *words);
/* Returns the reply's text with that index, or "". */
const char *shard_text(const struct shard *shard, uint32_t index);
/* In a reply of fields and values, returns the value of the field's n-th occurrence, or NULL. */
const char *shard_field(const struct shard *shard, const char *name, uint32_t n);
/* These read the n-th server in a Sentinel's reply. A missing number is -1. */
int64_t number_of(const struct shard *shard, const char *name, uint32_t n);
bool is_reachable(const struct shard *shard, uint32_t n);
bool has_flag(const struct shard *shard, uint32_t n, const char *flag);
/* In a reply to INFO, returns where the field's value begins, or "". */
const char *shard_info(const struct shard *shard, const char *name);
/* Does that value begin with this text, which is not empty? */
bool shard_shows(const struct shard *shard, const char *name, const char *text);

/* Records an obstacle, unless it is known. EXIT_REFUSED outranks EXIT_CONFIG, and that EXIT_UNAVAILABLE. */
void shard_object(struct shard *shard, int status, const char *format, ...) __attribute__((format(printf, 3, 4)));
/* Records m->why as an obstacle. */
void shard_object_why(struct rli_maintenance *m);
/* Says once that m->why has prevented a check that the tool can do without. */
void shard_unchecked(struct shard *shard, const char *subject);
/* Sets m->why as a failed command does, and returns false. */
bool shard_fail(struct shard *shard, int status, const char *format, ...) __attribute__((format(printf, 3, 4)));

/* Waits until that replica, or with NULL each candidate, has all that the primary has now. Otherwise the reason is in m->why. A
 * Sentinel chooses by priority and by offsets that are seconds old, so every candidate needs every write. */
bool shard_await_replicas(struct shard *shard, const struct rli_member *only, int64_t until);

static inline bool shard_has_sentinels(const struct shard *shard)
{
    return shard->m.url->kind == RLI_URL_SENTINEL;
}

static inline const struct rli_primary *shard_primary(const struct shard *shard)
{
    return &shard->survey.group.members[0].address;
}

const char *address_text(const struct rli_primary *address, char ret[ADDRESS_TEXT]);
#define name_of(address) address_text(address, (char[ADDRESS_TEXT]){0}) /* The text lasts to the end of the block. */
void shard_sleep_ms(int64_t ms);

#endif
