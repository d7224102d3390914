/* SPDX-License-Identifier: MIT */
/* connector.c - runs the application's connect callback, and checks what it returns.
 *
 * A call is shared by its thread and the client. The thread marks it DONE, the client CANCELED; whichever comes second closes
 * the descriptor. */
#include "os/connector.h"

#include "os/sock.h"
#include "os/streams.h"

#include <errno.h>
#include <stdatomic.h>
#include <string.h>
#include <unistd.h>

enum { DONE = 1, CANCELED = 2 };
enum { MAX_ERRNO = 4095 };

struct rli_connector {
    atomic_uint refs;
    rl_connect_cb *connect;
    void (*free_data)(void *data);
    void *data;
};

struct rli_dial {
    atomic_uint refs, state;
    struct rli_connector *connector;
    struct rli_waker *waker;
    rli_span path_timeout;
    struct rli_dial_result result;
    rl_endpoint to;
    char address[]; /* its host or path */
};

struct rli_connector *rli_connector_new(const rl_options *options)
{
    struct rli_connector *connector = rli_calloc(sizeof *connector);

    if (!connector)
        return NULL;
    atomic_init(&connector->refs, 1);
    connector->connect = options->connect;
    connector->free_data = options->connect_free;
    connector->data = options->connect_data;
    return connector;
}

void rli_connector_release(struct rli_connector *connector)
{
    if (!connector || atomic_fetch_sub(&connector->refs, 1) != 1)
        return;
    if (connector->free_data)
        connector->free_data(connector->data);
    rli_free(connector);
}

void rli_connector_discard(struct rli_connector *connector)
{
    rli_free(connector);
}

static struct rli_dial_result failure(int error, const char *text)
{
    return (struct rli_dial_result){.fd = -error, .error = text};
}

static struct rli_dial_result call(const struct rli_dial *dial)
{
    if (!rli_fill_closed_streams())
        return failure(errno, NULL);

    struct rli_address peer = {0};
    rli_instant deadline = rli_add(rli_now(), rli_from_ms(dial->to.timeout_ms));
    int fd = dial->connector->connect(&dial->to, dial->connector->data), rc;

    if (fd < 0)
        return failure(fd < -MAX_ERRNO ? EINVAL : -fd, NULL);
    if (fd <= STDERR_FILENO) /* It may mean "success", and neither writing a password there nor closing it would be harmless. */
        return failure(EBADF, "the connect callback returned a standard stream");
    rc = rli_now() > deadline ? -ETIMEDOUT : rli_sock_adopt(fd, dial->path_timeout, &peer);
    if (rc == 0)
        return (struct rli_dial_result){.fd = fd, .peer = peer};
    if (rc != -EBADF)
        close(fd);
    if (rc == -ETIMEDOUT)
        return failure(ETIMEDOUT, RLI_DIAL_TIMED_OUT);
    if (rc == -EBUSY)
        return failure(EBUSY, "the connect callback left a reply unread");
    return failure(-rc, "the connect callback returned no connected stream socket");
}

/* Sets DONE or CANCELED. */
static void mark(struct rli_dial *dial, unsigned flag)
{
    unsigned before = atomic_fetch_or(&dial->state, flag);

    if (before && !(before & flag) && dial->result.fd >= 0)
        rli_sock_close(dial->result.fd);
}

static void unref(struct rli_dial *dial)
{
    if (atomic_fetch_sub(&dial->refs, 1) == 1)
        rli_free(dial);
}

static void *dial_thread(void *arg)
{
    struct rli_dial *dial = arg;

    dial->result = call(dial);
    rli_connector_release(dial->connector); /* before DONE: a client that has its result runs connect_free itself */
    mark(dial, DONE);
    rli_waker_wake(dial->waker);
    rli_waker_drop(dial->waker);
    unref(dial);
    return NULL;
}

struct rli_dial *rli_dial_start(struct rli_connector *connector, struct rli_waker *waker, const rl_endpoint *to,
                                rli_span path_timeout)
{
    const char *address = to->path ? to->path : to->host;
    size_t size = strlen(address) + 1;
    struct rli_dial *dial = rli_calloc(sizeof *dial + size);
    pthread_t thread;

    if (!dial)
        return NULL;
    atomic_init(&dial->refs, 2);
    atomic_init(&dial->state, 0);
    dial->connector = connector;
    dial->waker = rli_waker_ref(waker);
    dial->path_timeout = path_timeout;
    memcpy(dial->address, address, size);
    dial->to = *to;
    dial->to.host = to->path ? NULL : dial->address;
    dial->to.path = to->path ? dial->address : NULL;
    atomic_fetch_add(&connector->refs, 1);
    if (rli_thread_start(dial_thread, dial, &thread)) {
        pthread_detach(thread);
        return dial;
    }
    atomic_fetch_sub(&connector->refs, 1);
    rli_waker_drop(waker);
    rli_free(dial);
    return NULL;
}

enum rli_dial_state rli_dial_poll(struct rli_dial *dial, struct rli_dial_result *ret)
{
    unsigned state = atomic_load(&dial->state);

    if (!(state & DONE))
        return RLI_DIAL_RUNNING;
    *ret = dial->result;
    unref(dial);
    return state & CANCELED ? RLI_DIAL_CANCELED : RLI_DIAL_DONE;
}

void rli_dial_cancel(struct rli_dial *dial)
{
    if (dial)
        mark(dial, CANCELED);
}

void rli_dial_drop(struct rli_dial *dial)
{
    rli_dial_cancel(dial);
    if (dial)
        unref(dial);
}
