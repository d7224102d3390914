/* SPDX-License-Identifier: MIT */
/* failovers.c - a holder and a contender meet a failover that the servers carry out themselves.
 *
 * The holder renews two locks from before the fault and up to ten that it takes during the fault. The contender wants them all,
 * and makes a new client every few rounds. No name may have two holders, and no fencing token may fall.
 *
 * Three such pairs run at once under different prefixes: one whose holder reaches every server, one whose holder is on the old
 * primary's side of a partition, and a control with plain URLs and RL_TRUST_ALL, which shows that the fault is dangerous.
 */
#include "common.h"

enum { EARLY = 2, NAMES = 12, FREE_NAME = NAMES, NODE_TIMEOUT_MS = 400, ROUND_MS = 200, LASTING_MS = 600000 };
enum phase { STARTING, FAULT, OVER };
enum pair_kind { NEAR, FAR, CONTROL, PAIRS };

struct lease {
    int64_t from_ms, until_ms, fence; /* from_ms 0 = never held */
};

/* In shared memory. */
struct pair {
    enum pair_kind kind;
    const ts_deployment *d;
    int64_t ttl_ms;
    bool must_overlap; /* of the control */
    char prefix[16], names[NAMES + 1][32];
    _Atomic enum phase phase, holder_done_with;
    atomic_bool holder_ready;
    atomic_int primary;          /* the member that the sources name */
    _Atomic int64_t agreed_ms;   /* since when; 0 = the failover is not over */
    _Atomic int64_t new_lock_ms; /* when a free name was first granted after that */
    atomic_int rounds_since;     /* of the contender, after that */
    struct lease held[NAMES], won[NAMES];
};

static rl_client *client_of(const struct pair *pair)
{
    rl_options options = strict_options(NODE_TIMEOUT_MS);
    options.max_ttl_ms = pair->kind == CONTROL ? 0 : pair->ttl_ms;
    options.prefix = pair->prefix;
    options.trust = pair->kind == CONTROL ? RL_TRUST_ALL : RL_TRUST_STRICT;
    return client_with(pair->kind == CONTROL ? pair->d->members[pair->primary].url : pair->d->url, &options);
}

/* The recorded lease never ends later than the library promised, and is not shortened if the promise is taken back. */
static void record(struct lease *lease, const rl_lock *lock)
{
    int64_t now = ts_now_ms(), remaining = rl_lock_remaining_ms(lock);
    if (remaining <= 0) {
        return;
    }
    if (lease->from_ms == 0) {
        *lease = (struct lease){.from_ms = now + 1, .fence = rl_lock_fence(lock)};
    }
    lease->until_ms = now + remaining > lease->until_ms ? now + remaining : lease->until_ms;
}

static void record_all(struct pair *pair, rl_lock *const locks[NAMES])
{
    for (int i = 0; i < NAMES; i++) {
        record(&pair->held[i], locks[i]);
    }
}

static int run_holder(int out, void *arg)
{
    struct pair *pair = arg;
    rl_lock *locks[NAMES] = {0};
    (void)out;
    connect_from_far(pair->kind == FAR, true);
    rl_client *client = client_of(pair);
    for (int i = 0; i < EARLY; i++) {
        locks[i] = must_acquire_renewed(client, pair->names[i], pair->ttl_ms);
    }
    record_all(pair, locks);
    pair->holder_ready = true;
    WAIT_UNTIL(pair->phase == FAULT);
    /* However slow the machine is, one lock is taken during the fault, and the control's outlasts the failover. */
    if (pair->must_overlap) {
        locks[EARLY] = must_acquire(client, pair->names[EARLY], LASTING_MS);
    } else if (pair->kind == NEAR) {
        locks[EARLY] = must_acquire_renewed(client, pair->names[EARLY], pair->ttl_ms);
    }
    record_all(pair, locks);
    int64_t end = ts_mono_ms() + 1000;
    for (int i = EARLY + (locks[EARLY] != NULL); i < NAMES && ts_mono_ms() < end; i++) {
        rl_request request = request_for(pair->names[i], pair->ttl_ms, 0);
        request.renew = 1;
        if (rl_acquire_with(client, &request, NULL, &locks[i]) == RL_OK) {
            record(&pair->held[i], locks[i]);
        }
    }
    pair->holder_done_with = FAULT;
    for (; pair->phase != OVER; ts_sleep_ms(50)) {
        record_all(pair, locks);
    }
    return 0;
}

static void contend_once(struct pair *pair, rl_client *client)
{
    rl_lock *lock = NULL;
    /* For a second after the sources agree, the old primary may still grant locks (T2). */
    bool on_new_primary = pair->agreed_ms != 0 && ts_now_ms() > pair->agreed_ms + 1000;
    if (pair->new_lock_ms != 0) {
        pair->rounds_since++;
    } else if (on_new_primary && rl_acquire(client, pair->names[FREE_NAME], pair->ttl_ms, 0, &lock) == RL_OK) {
        pair->new_lock_ms = ts_now_ms();
        rl_lock_free(lock);
    }
    rl_report *report = new_report();
    for (int i = 0; i < NAMES && pair->phase != OVER; i++) {
        int rc = pair->won[i].from_ms != 0 ? RL_BUSY : take(client, pair->names[i], pair->ttl_ms, 0, report, &lock);
        if (rc == RL_OK) {
            record(&pair->won[i], lock);
            rl_lock_free(lock);
        } else if (rc != RL_BUSY && (rl_report_count(report) == 0 || said(report, 0).outcome != RL_NODE_GRACE)) {
            break;
        }
    }
    rl_report_free(report);
}

static int run_contender(int out, void *arg)
{
    struct pair *pair = arg;
    (void)out;
    while (pair->phase != OVER) {
        rl_client *client = client_of(pair);
        for (int round = 0; round < 4; round++) {
            contend_once(pair, client);
            ts_sleep_ms(ROUND_MS);
        }
        rl_client_free(client);
    }
    return 0;
}

struct scenario {
    ts_deployment_options servers;
    int64_t ttl_ms;
    void (*fault)(ts_deployment *d); /* before the holder takes its later locks */
    void (*then)(ts_deployment *d);  /* after that; both may be NULL */
    bool no_failover;
    bool control_must_fail; /* set where the old primary grants locks that its successor never receives */
};

static void judge(const struct pair *pair, const struct scenario *scenario)
{
    int held = 0, overlaps = 0, fallen = 0;
    for (int i = 0; i < NAMES; i++) {
        const struct lease *first = &pair->held[i], *second = &pair->won[i];
        held += first->from_ms != 0;
        overlaps += first->from_ms != 0 && second->from_ms != 0 && second->from_ms < first->until_ms;
        fallen += first->from_ms != 0 && second->from_ms != 0 && second->fence <= first->fence;
    }
    int64_t pause_ms = pair->new_lock_ms - pair->agreed_ms;
    printf("%-8s %2d of %2d names granted twice, %d tokens fell, new lock after %lld ms\n", pair->prefix, overlaps, held, fallen,
           (long long)pause_ms);
    if (pair->kind == CONTROL) {
        ts_check(overlaps > 0 || !scenario->control_must_fail, "the control came to no harm, so the fault proves nothing");
        return;
    }
    ts_check(overlaps == 0, "%s %d names had two holders", pair->prefix, overlaps);
    ts_check(fallen == 0, "%s %d fencing tokens fell", pair->prefix, fallen);
    ts_check(held > EARLY || pair->kind == FAR, "the holder took no lock during the fault");
    ts_took(pause_ms, 0, (scenario->no_failover ? 0 : scenario->ttl_ms * 101 / 100) + 1500 + 4 * (int64_t)ROUND_MS + slack());
}

static void run_scenario(bool cluster, struct scenario scenario)
{
    static const char *const prefixes[PAIRS] = {"near:", "far:", "control:"};
    scenario.servers.routed = true;
    scenario.servers.replicas = scenario.servers.replicas != 0 ? scenario.servers.replicas : cluster ? 1 : 2;
    ts_deployment *d = start_deployment(cluster, scenario.servers);
    struct pair *pairs = shared_memory(PAIRS * sizeof *pairs);
    ts_child holders[PAIRS], contenders[PAIRS];
    for (int i = 0; i < PAIRS; i++) {
        pairs[i] = (struct pair){.kind = (enum pair_kind)i, .d = d, .ttl_ms = scenario.ttl_ms};
        pairs[i].must_overlap = i == CONTROL && scenario.control_must_fail;
        snprintf(pairs[i].prefix, sizeof pairs[i].prefix, "%s", prefixes[i]);
        for (int n = 0; n <= NAMES; n++) {
            ts_name_on(d, first_primary(d), prefixes[i], "n", n, pairs[i].names[n]);
        }
        vouch_for(d->url, prefixes[i]);
        holders[i] = ts_child_start(run_holder, &pairs[i]);
    }
    WAIT_UNTIL(pairs[NEAR].holder_ready && pairs[FAR].holder_ready && pairs[CONTROL].holder_ready);
    ts_await_replicas(d, first_primary(d));

    if (scenario.fault != NULL) {
        scenario.fault(d);
    }
    for (int i = 0; i < PAIRS; i++) {
        pairs[i].phase = FAULT;
    }
    for (int i = 0; i < PAIRS; i++) {
        WAIT_UNTIL(pairs[i].holder_done_with == FAULT);
        contenders[i] = ts_child_start(run_contender, &pairs[i]);
    }
    if (scenario.then != NULL) {
        scenario.then(d);
    }
    ts_server *primary = scenario.no_failover ? first_primary(d) : ts_await_new_primary(d, first_primary(d), 0);
    for (int i = 0; i < PAIRS; i++) {
        pairs[i].primary = (int)(ts_member_of(d, primary) - d->members);
        pairs[i].agreed_ms = ts_now_ms();
    }

    for (int i = 0; i < PAIRS; i++) {
        WAIT_UNTIL(pairs[i].rounds_since >= 6 && (!pairs[i].must_overlap || pairs[i].won[EARLY].from_ms != 0));
    }
    for (int i = 0; i < PAIRS; i++) {
        pairs[i].phase = OVER;
    }
    for (int i = 0; i < PAIRS; i++) {
        ts_equal(ts_child_wait(&holders[i], PATIENCE_MS), 0);
        ts_equal(ts_child_wait(&contenders[i], PATIENCE_MS), 0);
        judge(&pairs[i], &scenario);
    }
}

/* ---- Faults ---------------------------------------------------------------------------------------------------------------- */

static void stall_replication(ts_deployment *d)
{
    ts_server *replica;
    for (int i = 0; (replica = ts_replica_of(d, first_primary(d), i)) != NULL; i++) {
        ts_cut(d, ts_host(d, first_primary(d)), ts_host(d, replica));
    }
}

/* The primary then knows that it has no replicas, as after repl-timeout. */
static void break_replication(ts_deployment *d)
{
    stall_replication(d);
    ts_command(first_primary(d), "CLIENT KILL TYPE replica");
}

static void kill_primary(ts_deployment *d)
{
    ts_server_kill(first_primary(d));
}

static void cut_off(ts_deployment *d, ts_hosts companions)
{
    ts_hosts side = ts_host(d, first_primary(d)) | companions | (d->cluster ? 0 : ts_host(d, ts_sentinel_at(d, 0)));
    ts_cut(d, side | TS_FAR_CLIENTS, ~(side | TS_FAR_CLIENTS | TS_CLIENTS));
}

/* With the far clients, and with one Sentinel if there are any. */
static void cut_off_primary(ts_deployment *d)
{
    cut_off(d, 0);
}

static void cut_off_primary_and_replica(ts_deployment *d)
{
    cut_off(d, ts_host(d, ts_replica_of(d, first_primary(d), 1)));
}

static void request_failover(ts_deployment *d)
{
    ts_failover_begin(d, first_primary(d), NULL);
}

static void force_failover(ts_deployment *d)
{
    ts_failover_begin(d, first_primary(d), "FORCE");
}

/* ---- Scenarios ------------------------------------------------------------------------------------------------------------- */

static void crash_with_lagging_replicas(bool cluster)
{
    run_scenario(cluster, (struct scenario){.servers.detection_ms = 2000,
                                            .ttl_ms = 10000,
                                            .fault = stall_replication,
                                            .then = kill_primary,
                                            .control_must_fail = true});
}

static void crash_with_disconnected_replicas(bool cluster)
{
    run_scenario(cluster, (struct scenario){.servers.detection_ms = 2000,
                                            .ttl_ms = 10000,
                                            .fault = break_replication,
                                            .then = kill_primary,
                                            .control_must_fail = true});
}

static void partition(bool cluster)
{
    run_scenario(cluster, (struct scenario){.servers.detection_ms = cluster ? 5000 : 2000,
                                            .ttl_ms = 6000,
                                            .fault = cut_off_primary,
                                            .control_must_fail = !cluster});
}

static void partition_with_a_replica(bool cluster)
{
    run_scenario(cluster, (struct scenario){.servers.detection_ms = 2000,
                                            .ttl_ms = 6000,
                                            .fault = cut_off_primary_and_replica,
                                            .control_must_fail = true});
}

static void partition_with_forced_failover(bool cluster)
{
    run_scenario(cluster,
                 (struct scenario){.ttl_ms = 4000, .fault = cut_off_primary, .then = force_failover, .control_must_fail = true});
}

static void planned_failover(bool cluster)
{
    run_scenario(cluster, (struct scenario){.ttl_ms = 4000, .then = request_failover});
}

static void stalled_replica(bool cluster)
{
    run_scenario(cluster,
                 (struct scenario){.servers.replicas = 1, .ttl_ms = 4000, .fault = stall_replication, .no_failover = true});
}

const struct topology_case failover_cases[] = {
    CASE(crash_with_lagging_replicas, BOTH),
    CASE(crash_with_disconnected_replicas, BOTH),
    CASE(partition, BOTH),
    CASE(partition_with_a_replica, SENTINEL),
    CASE(partition_with_forced_failover, CLUSTER | QUICK),
    CASE(planned_failover, SENTINEL | QUICK),
    CASE(planned_failover, CLUSTER),
    CASE(stalled_replica, BOTH),
    {0},
};
