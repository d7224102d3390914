/* SPDX-License-Identifier: MIT */
/* mode.c - the handles of read locks and permits, whose mode is part of their token.
 *
 * The token is "<32 hex digits>/r" or "<32 hex digits>/<permit>", then the label. A permit is padded with zeros to the width of the
 * request's highest, so that the handle's layout stays the same when an attempt moves on to another permit. */
#include "lock/lock.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { MODE_AT = RLI_TOKEN_DIGITS + 1, MOST_DIGITS = 4 };

rl_lock *rli_lock_new_shared(struct rli_env *env, const rl_request *request, const char *label, enum rli_fence mode, unsigned room)
{
    char suffix[16 + RL_MAX_LABEL];
    int length =
        request->shared ? snprintf(suffix, sizeof suffix, "r") : snprintf(suffix, sizeof suffix, "%u", request->permits - 1);

    if (label)
        snprintf(suffix + length, sizeof suffix - (size_t)length, ":%s", label);
    rl_lock *lock = rli_lock_new(env, request->name, request->name_len, suffix, mode, room);
    if (!lock)
        return NULL;
    rli_lock_token(lock)[RLI_TOKEN_DIGITS] = '/';
    lock->type = RLI_SHARED;
    return lock;
}

size_t rli_lock_read_mode(const char *text, rl_request *request)
{
    static const uint32_t permits_of_width[1 + MOST_DIGITS] = {0, 10, 100, 1000, RL_MAX_PERMITS};

    request->shared = request->permits = 0;
    if (*text != '/')
        return 0;
    if (text[1] == 'r') {
        request->shared = 1;
        return 2;
    }
    size_t width = strspn(text + 1, "0123456789");
    if (!width || width > MOST_DIGITS || strtol(text + 1, NULL, 10) >= RL_MAX_PERMITS)
        return 0;
    request->permits = permits_of_width[width];
    return 1 + width;
}

bool rli_lock_is_reader(const rl_lock *lock)
{
    return lock->type == RLI_SHARED && rli_lock_token(lock)[MODE_AT] == 'r';
}

int rl_lock_permit(const rl_lock *lock)
{
    lock = rli_lock_of(lock);
    if (!lock || lock->type != RLI_SHARED || rli_lock_is_reader(lock))
        return -1;
    return (int)strtol(rli_lock_token(lock) + MODE_AT, NULL, 10);
}
