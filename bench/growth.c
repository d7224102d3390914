/* SPDX-License-Identifier: MIT */
/* growth.c - does an operation cost more where many others are held, owed, or wait for a connection? Processor time of the client per
 * operation on a libevent loop, by the same with 1,000 of them.
 *
 * The least of many repetitions counts: what the machine does besides can only add to it. */
#include "bench.h"

#include "../tests/support/check.h"
#include "../tests/support/net.h"

#include <redlatch_event.h>

#include <event2/event.h>
#include <stdlib.h>
#include <string.h>

enum {
    PROBES = 256,       /* operations at once, whose time is taken */
    OUTSTANDING = 1000, /* of those that make up the crowd */
    SIZES = 3,
    MOST_QUEUED = 60000 /* a node is owed 65,536 releases at most, and as many requests wait for its connection */
};
enum probe { ACQUIRE, EXTEND, RELEASE, CANCEL, PROBE_KINDS };
static const char *const probe_names[PROBE_KINDS] = {"acquire", "extend", "release", "cancel"};

struct crowd {
    struct event_base *base;
    rl_async *async;
    rl_lock **locks;
    long held, names, pending;
    rl_lock *probes[PROBES];
    rl_op *ops[PROBES];
    double least[PROBE_KINDS]; /* nanoseconds of an operation; 0 = not tried */
};

struct slot {
    struct crowd *crowd;
    rl_lock **to;
};

static void one_ended(struct crowd *crowd)
{
    if (--crowd->pending == 0)
        event_base_loopbreak(crowd->base);
}

static void on_acquired(int status, rl_lock *lock, const rl_report *report, void *user_data)
{
    struct slot *slot = user_data;
    (void)report;
    if (status && status != RL_CANCELED)
        die("growth: acquire: %s", rl_strstatus(status));
    *slot->to = lock;
    one_ended(slot->crowd);
}

static void on_done(int status, const rl_report *report, void *user_data)
{
    (void)report;
    if (status)
        die("growth: %s", rl_strstatus(status));
    one_ended(user_data);
}

static void start(struct slot *slot, rl_op **ret_op)
{
    char name[32];
    rl_request request;
    rl_request_init(&request);
    request.name = name;
    request.name_len = (size_t)snprintf(name, sizeof name, "growth-%ld", slot->crowd->names++);
    request.ttl_ms = 3600000;
    request.wait_ms = RL_FOREVER;
    slot->crowd->pending++;
    if (rl_async_acquire(slot->crowd->async, &request, on_acquired, slot, ret_op))
        die("rl_async_acquire");
}

static void run_for(struct crowd *crowd, long ms)
{
    event_base_loopexit(crowd->base, &(struct timeval){.tv_usec = ms * 1000});
    event_base_dispatch(crowd->base);
}

static struct crowd *crowd_of(const char *urls, long most)
{
    struct crowd *crowd = zalloc(sizeof *crowd);
    rl_options options;
    rl_options_init(&options);
    options.node_timeout_ms = 60000;
    options.cleanup_timeout_ms = 0;
    options.max_ttl_ms = 3600000;
    crowd->locks = zalloc((size_t)most * sizeof(rl_lock *));
    crowd->base = event_base_new();
    if (!crowd->base || rl_async_new(crowd->base, -1, urls, &options, &crowd->async, NULL))
        die("rl_async_new");
    return crowd;
}

static void crowd_free(struct crowd *crowd)
{
    rl_async_free(crowd->async);
    for (long i = 0; i < crowd->held; i++)
        rl_lock_free(crowd->locks[i]);
    event_base_free(crowd->base);
    free(crowd->locks);
    free(crowd);
}

/* ---- What is measured ------------------------------------------------------------------------------------------------------------------ */

static void note(struct crowd *crowd, enum probe probe, int64_t began)
{
    double ns = (double)(cpu_ns() - began) / PROBES;
    if (crowd->least[probe] == 0 || ns < crowd->least[probe])
        crowd->least[probe] = ns;
}

/* From the first call to the last callback. */
static void cycles(struct crowd *crowd, bool extend)
{
    struct slot slots[PROBES];
    int64_t began = cpu_ns();
    for (int i = 0; i < PROBES; i++) {
        slots[i] = (struct slot){crowd, &crowd->probes[i]};
        start(&slots[i], NULL);
    }
    event_base_dispatch(crowd->base);
    note(crowd, ACQUIRE, began);
    run_for(crowd, 5); /* the stragglers */
    began = cpu_ns();
    crowd->pending = PROBES;
    for (int i = 0; extend && i < PROBES; i++)
        if (rl_async_extend(crowd->probes[i], 3600000, on_done, crowd, NULL))
            die("rl_async_extend");
    if (extend) {
        event_base_dispatch(crowd->base);
        note(crowd, EXTEND, began);
        run_for(crowd, 5);
    }
    began = cpu_ns();
    crowd->pending = PROBES;
    for (int i = 0; i < PROBES; i++)
        if (rl_async_release(crowd->probes[i], on_done, crowd))
            die("rl_async_release");
    event_base_dispatch(crowd->base);
    note(crowd, RELEASE, began);
    run_for(crowd, 5);
}

/* Begun, and cancelled in another order: none of them gets anywhere. */
static void begun_and_cancelled(struct crowd *crowd)
{
    struct slot slots[PROBES];
    long others = crowd->pending;
    int64_t began = cpu_ns();
    for (int i = 0; i < PROBES; i++) {
        slots[i] = (struct slot){crowd, &crowd->probes[i]};
        start(&slots[i], &crowd->ops[i]);
    }
    note(crowd, ACQUIRE, began);
    began = cpu_ns();
    for (int i = 0; i < PROBES; i++)
        rl_op_cancel(crowd->ops[(i * 37) % PROBES]);
    while (crowd->pending > others)
        event_base_loop(crowd->base, EVLOOP_ONCE);
    note(crowd, CANCEL, began);
}

/* ---- Crowds ------------------------------------------------------------------------------------------------------------------------------ */

static void hold(struct crowd *crowd, long count)
{
    static struct slot slots[OUTSTANDING];
    while (crowd->held < count) {
        for (int i = 0; i < OUTSTANDING; i++) {
            slots[i] = (struct slot){crowd, &crowd->locks[crowd->held++]};
            start(&slots[i], NULL);
        }
        event_base_dispatch(crowd->base);
    }
}

static void refuse_writes(struct nodes *nodes, bool on)
{
    freeReplyObject(redisCommand(nodes->control[nodes->count - 1], "CONFIG SET min-replicas-to-write %d", on));
}

/* The last node refuses the releases, which it is owed from then on. */
static void let_owe(struct crowd *crowd, struct nodes *nodes)
{
    run_for(crowd, 100);
    refuse_writes(nodes, true);
    while (crowd->held > 0) {
        crowd->pending = OUTSTANDING;
        for (int i = 0; i < OUTSTANDING; i++)
            if (rl_async_release(crowd->locks[--crowd->held], on_done, crowd))
                die("rl_async_release");
        event_base_dispatch(crowd->base);
    }
    run_for(crowd, 100);
}

static void let_wait(struct crowd *crowd, struct slot *slots, long count)
{
    for (long i = 0; i < count; i++) {
        slots[i] = (struct slot){crowd, &crowd->locks[0]};
        start(&slots[i], NULL);
    }
    event_base_loop(crowd->base, EVLOOP_NONBLOCK);
}

/* ---- Cases ---------------------------------------------------------------------------------------------------------------------------- */

static int tries(const struct bench *bench)
{
    return bench->quick ? 15 : 40;
}

static void sizes_of(const struct bench *bench, long most, long sizes[SIZES])
{
    sizes[0] = 1000;
    sizes[1] = 10000;
    sizes[2] = bench->quick && most > 50000 ? 50000 : most;
}

static void tell(struct bench *bench, const char *kind, const long sizes[SIZES], double least[SIZES][PROBE_KINDS])
{
    for (int probe = 0; probe < PROBE_KINDS; probe++) {
        double worst = 0;
        if (least[0][probe] == 0)
            continue;
        for (int i = 0; i < SIZES; i++) {
            char label[64];
            double ratio = least[i][probe] / least[0][probe];
            snprintf(label, sizeof label, "%ld %s", sizes[i], kind);
            report_figure(&bench->report, "growth", label, probe_names[probe], least[i][probe], "ns of processor time");
            worst = ratio > worst ? ratio : worst;
        }
        /* Whoever looks at each of the others needs 50 times as long; a busy machine, up to twice. */
        report_goal(&bench->report, "P12", AT_MOST, 1.5, NO_GATE, worst, "%s with up to %ld others %s, by that with %ld",
                    probe_names[probe], sizes[SIZES - 1], kind, sizes[0]);
        report_caption(&bench->report, "%s with up to %ld others %s: CPU time / with %ld", probe_names[probe], sizes[SIZES - 1],
                       kind, sizes[0]);
    }
}

static void held_case(struct bench *bench)
{
    double least[SIZES][PROBE_KINDS];
    struct nodes nodes;
    long sizes[SIZES];
    sizes_of(bench, 100000, sizes);
    nodes_open(&nodes, 1, OVER_TCP, NULL); /* an own server: it is flushed */
    struct crowd *crowd = crowd_of(nodes.urls, sizes[SIZES - 1]);
    for (int i = 0; i < SIZES; i++) {
        hold(crowd, sizes[i]);
        memset(crowd->least, 0, sizeof crowd->least);
        for (int k = 0; k < tries(bench); k++)
            cycles(crowd, true);
        memcpy(least[i], crowd->least, sizeof least[i]);
    }
    crowd_free(crowd);
    nodes_flush(&nodes);
    nodes_close(&nodes);
    tell(bench, "held", sizes, least);
}

static void owed_case(struct bench *bench)
{
    double least[SIZES][PROBE_KINDS];
    struct nodes nodes;
    long sizes[SIZES];
    sizes_of(bench, MOST_QUEUED, sizes);
    if (!nodes_open(&nodes, 3, OVER_TCP, NULL)) /* own servers: one is to refuse writes */
        return;
    for (int i = 0; i < SIZES; i++) {
        struct crowd *crowd = crowd_of(nodes.urls, sizes[i]);
        hold(crowd, sizes[i]);
        let_owe(crowd, &nodes);
        for (int k = 0; k < tries(bench) / 3; k++)
            cycles(crowd, true);
        memcpy(least[i], crowd->least, sizeof least[i]);
        refuse_writes(&nodes, false);
        crowd_free(crowd);
        nodes_flush(&nodes);
    }
    nodes_close(&nodes);
    tell(bench, "owed", sizes, least);
}

/* A node that accepts the connection and says nothing: all wait for it. */
static void waiting_case(struct bench *bench)
{
    double least[SIZES][PROBE_KINDS];
    char url[64];
    long sizes[SIZES];
    int guard, port = ts_port_reserve(&guard), fd = ts_listen(port, 16);
    sizes_of(bench, MOST_QUEUED, sizes);
    snprintf(url, sizeof url, "redis://127.0.0.1:%d", port);
    for (int i = 0; i < SIZES; i++) {
        struct crowd *crowd = crowd_of(url, 1);
        struct slot *slots = zalloc((size_t)sizes[i] * sizeof *slots);
        let_wait(crowd, slots, sizes[i]);
        for (int k = 0; k < tries(bench); k++)
            begun_and_cancelled(crowd);
        memcpy(least[i], crowd->least, sizeof least[i]);
        crowd_free(crowd);
        free(slots);
    }
    ts_fd_close(fd);
    ts_port_release(guard);
    tell(bench, "waiting", sizes, least);
}

void scenario_growth(struct bench *bench)
{
    if (wanted(bench, 1)) {
        held_case(bench);
        waiting_case(bench);
    }
    if (wanted(bench, 3))
        owed_case(bench);
}
