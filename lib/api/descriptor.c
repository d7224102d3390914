/* SPDX-License-Identifier: MIT */
/* descriptor.c - runs an async client behind one descriptor, for any event loop.
 *
 * The descriptor is a poll set of the client's sockets and its timer. Work that is started outside rl_async_process, or left
 * over by it, signals the set. An idle client leaves the descriptor unreadable. */
#include "api/async.h"
#include "api/last_error.h"
#include "os/poll_set.h"

#include <errno.h>

enum { WAKER = RLI_MAX_CONNECTIONS }; /* its tag; sockets are tagged with the index of their connection */

struct driver {
    struct rli_poll_set set;
    bool processing;  /* inside rl_async_process */
    bool turn_wanted; /* by the client */
    bool signaled;    /* and not yet collected */
    bool closed;      /* the client was freed while processing */
    int sockets[RLI_MAX_CONNECTIONS];
};

static bool watch(void *loop, uint32_t node, int fd, bool write)
{
    struct driver *driver = loop;
    int *member = &driver->sockets[node];

    if (fd < 0 && *member >= 0)
        rli_poll_set_remove(&driver->set, *member); /* closing is not enough: a forked child may share the socket */
    if (fd >= 0 && !rli_poll_set_watch(&driver->set, fd, *member >= 0, node, write))
        return false;
    *member = fd;
    return true;
}

static void defer(void *loop)
{
    struct driver *driver = loop;

    driver->turn_wanted = true;
    if (driver->processing || driver->signaled)
        return;
    driver->signaled = true;
    rli_poll_set_signal(&driver->set);
}

static void driver_free(void *loop)
{
    struct driver *driver = loop;

    driver->closed = true;
    if (driver->processing)
        return;
    rli_poll_set_close(&driver->set);
    rli_free(driver);
}

static const struct rli_loop vtable = {.watch = watch, .defer = defer, .free = driver_free};

int rl_async_open(const char *urls, const rl_options *options, rl_async **ret_async, size_t *ret_error_at)
{
    struct driver *driver;
    rl_async *async;
    int rc;

    if (ret_error_at)
        *ret_error_at = SIZE_MAX;
    if (!ret_async)
        return rli_conclude(RL_E_INVALID);
    driver = rli_calloc(sizeof *driver);
    if (!driver)
        return rli_conclude(RL_E_NO_MEMORY);
    for (uint32_t i = 0; i < RLI_MAX_CONNECTIONS; i++)
        driver->sockets[i] = -1;
    rc = rli_poll_set_open(&driver->set);
    if (rc == -ENOSYS)
        rli_cause_text("this system cannot watch several sockets through one descriptor: use the libevent adapter");
    if (rc)
        rc = rli_conclude(rc == -ENOSYS ? RL_E_UNSUPPORTED : RL_E_NO_MEMORY);
    else
        rc = rli_async_new(rl_version(), &vtable, driver, urls, options, &async, ret_error_at);
    if (rc) {
        driver_free(driver);
        return rc;
    }
    if (!rli_poll_set_watch(&driver->set, rli_async_waker_fd(async), false, WAKER, false)) {
        rli_async_discard(async); /* frees the driver */
        return rli_conclude(RL_E_NO_MEMORY);
    }
    *ret_async = async;
    return RL_OK;
}

static int check_client(const rl_async *async)
{
    if (!async || async->vtable != &vtable)
        return rli_invalid("this call needs a client created by rl_async_open");
    /* A child shares the set with its parent, and would take the parent's signal. */
    return rli_guard_forked(async->base.env.guard) ? RL_E_FORKED : RL_OK;
}

int rl_async_fd(const rl_async *async)
{
    int rc = check_client(async);

    return rc ? rli_conclude(rc) : ((const struct driver *)async->loop)->set.fd;
}

static void dispatch(rl_async *async, struct driver *driver)
{
    struct rli_ready ready[RLI_POLL_SET_BATCH];
    int count = rli_poll_set_collect(&driver->set, ready);

    for (int i = 0; i < count; i++) {
        if (ready[i].tag == RLI_POLL_SET_SIGNAL)
            driver->signaled = false;
        else if (ready[i].tag == WAKER)
            rli_async_woken(async);
        else if (driver->sockets[ready[i].tag] >= 0)
            rli_async_ready(async, ready[i].tag, ready[i].readable, ready[i].writable);
    }
}

int rl_async_process(rl_async *async)
{
    struct driver *driver;
    int cancel_state, rc = check_client(async);

    if (rc || async->in_callback)
        return rli_conclude(rc ? rc : rli_invalid("rl_async_process was called from a callback"));
    driver = async->loop;
    pthread_setcancelstate(PTHREAD_CANCEL_DISABLE, &cancel_state);
    driver->processing = true;
    dispatch(async, driver);
    if (driver->turn_wanted) { /* only one, so that the loop's other work is not starved */
        driver->turn_wanted = false;
        rli_async_turn(async); /* may free the client */
    }
    driver->processing = false;
    rc = driver->closed ? RL_E_CLOSED : RL_OK;
    if (driver->closed)
        driver_free(driver);
    else if (driver->turn_wanted)
        defer(driver);
    pthread_setcancelstate(cancel_state, NULL);
    return rli_conclude(rc);
}
