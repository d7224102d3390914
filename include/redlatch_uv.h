/* SPDX-License-Identifier: MIT */
/* redlatch_uv.h - the async API on a libuv loop.
 *
 * This header is all there is to the adapter: link libredlatch and libuv. With -std=c11, define _GNU_SOURCE, which uv.h needs. */
#ifndef REDLATCH_UV_H
#define REDLATCH_UV_H

#include "redlatch_async.h"
#include <uv.h>

static inline void rli_uv_ready(uv_poll_t *handle, int status, int events)
{
    (void)status;
    (void)events;
    if (rl_async_process((rl_async *)handle->data) == RL_E_CLOSED && !uv_is_closing((uv_handle_t *)handle))
        uv_poll_stop(handle);
}

/* Runs a client of rl_async_open on a libuv loop. To end, call uv_close on the handle and then rl_async_free, from a callback if
 * you like. Until then the handle keeps uv_run going, unless you uv_unref it.
 *
 * handle: initialized by this call, which also takes its `data` field.
 *
 * Returns 0, or a libuv error code, after which the handle needs no uv_close: UV_EINVAL for a client without a descriptor,
 * UV_EEXIST if the loop already runs this client. */
static inline int rl_uv_start(uv_loop_t *loop, uv_poll_t *handle, rl_async *async)
{
    int fd = rl_async_fd(async);
    int rc = fd < 0 ? UV_EINVAL : uv_poll_init(loop, handle, fd);

    if (rc)
        return rc;
    handle->data = async;
    return uv_poll_start(handle, UV_READABLE, rli_uv_ready);
}

#endif
