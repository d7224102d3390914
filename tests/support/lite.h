/* SPDX-License-Identifier: MIT */
/* lite.h - the lite edition under its linker names, for files that include redlatch.h and so cannot include redlatch_lite.h.
 * lite.c includes both this and that header, so the compiler compares the declarations. */
#ifndef TS_LITE_H
#define TS_LITE_H

#include <stdint.h>

struct rl_lite_client;
struct rl_lite_lock;
struct rl_lite_no_report;

struct ts_lite_options { /* 0 is the default of each */
    int64_t node_timeout_ms, retry_max_ms, max_ttl_ms;
    uint32_t fence, trust;
};

/* NULL if the URLs or options are refused. */
struct rl_lite_client *ts_lite_client(const char *urls, struct ts_lite_options given);

void rl_lite_client_free(struct rl_lite_client *client);
int rl_lite_acquire(struct rl_lite_client *client, const char *name, int64_t ttl_ms, int64_t wait_ms,
                    struct rl_lite_lock **ret_lock);
int rl_lite_extend(struct rl_lite_lock *lock, int64_t ttl_ms, struct rl_lite_no_report *report);
int rl_lite_release(struct rl_lite_lock *lock);
void rl_lite_lock_free(struct rl_lite_lock *lock);
int64_t rl_lite_lock_remaining_ms(const struct rl_lite_lock *lock);
int64_t rl_lite_lock_fence(const struct rl_lite_lock *lock);
const char *rl_lite_last_error(void);

#endif
