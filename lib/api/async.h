/* SPDX-License-Identifier: MIT */
/* async.h - the client of the async API. */
#ifndef RLI_ASYNC_H
#define RLI_ASYNC_H

#include "api/callback.h"
#include "api/client.h"
#include "io/io.h"

struct rl_async {
    struct rli_client base; /* first: a lock knows its client by this */
    struct rli_pump pump;
    const struct rli_loop *vtable;
    void *loop;
    bool deferred;
    bool in_callback;
    bool freeing;                     /* rl_async_free was called from a callback */
    struct rli_op *done, **last_done; /* finished, not yet told */
    rl_lock *parted, **last_parted;   /* released without memory for an operation */
    rl_report *report;                /* of the callback that runs */
};

int rli_async_check_open(const struct rli_env *env); /* RL_OK, RL_E_FORKED or RL_E_CLOSED */

/* Starts the operation; its callback comes from a later turn. A NULL `op` means out of memory. */
int rli_async_start(rl_async *async, struct rli_op *op, void (*callback)(void), void *user_data, rl_op **ret_op);

#endif
