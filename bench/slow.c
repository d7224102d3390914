/* SPDX-License-Identifier: MIT */
/* slow.c - what still works when every reply takes longer than the node timeout, against SET NX PX by hand.
 *
 * Each job is done by several new clients of both kinds at the same time, each on a free name of its own. Ours have default options.
 * The raw client blocks for as long as a reply takes, and counts its lease from sending. */
#include "bench.h"
#include "relay.h"

#include <pthread.h>

enum { COPIES = 4, HOLD_MS = 20000 };
#define MS INT64_C(1000000)

static const struct job {
    const char *name;
    int64_t ttl_ms, wait_ms;
    bool renews, releases;
} jobs[] = {
    {"wait 20 s, ttl 30 s", 30000, 20000, false, false},
    {"wait 20 s, ttl 10 s", 10000, 20000, false, false},
    {"renewed for 20 s", 10000, 20000, true, false},
    {"wait 2 s", 30000, 2000, false, false},
    {"try-lock", 30000, 0, false, false},
    {"release confirmed", 30000, 20000, false, true},
};
enum { JOBS = sizeof jobs / sizeof *jobs };

struct worker {
    const struct job *job;
    const struct relay *relay;
    char name[48];
    pthread_t thread;
    bool succeeded;
};

static void *work_with_library(void *arg)
{
    struct worker *worker = arg;
    const struct job *job = worker->job;
    rl_client *client = client_or_die(worker->relay->urls, NULL);
    rl_lock *lock = NULL;

    if ((job->renews ? rl_acquire_renewed : rl_acquire)(client, worker->name, job->ttl_ms, job->wait_ms, &lock) == RL_OK) {
        sleep_ns(job->renews ? HOLD_MS * MS : 0);
        worker->succeeded = rl_lock_remaining_ms(lock) > 0;
        if (rl_release(lock) != RL_OK && job->releases)
            worker->succeeded = false;
    }
    rl_client_free(client);
    return NULL;
}

static bool is_yes(redisReply *reply)
{
    bool yes = reply && (reply->type == REDIS_REPLY_STATUS || reply->integer == 1);

    freeReplyObject(reply);
    return yes;
}

static void *work_by_hand(void *arg)
{
    static const char expire[] = "return redis.call('GET', KEYS[1]) == 'ours' and redis.call('PEXPIRE', KEYS[1], ARGV[1])";
    struct worker *worker = arg;
    const struct job *job = worker->job;
    int64_t start = now_ns(), valid_until = start + job->ttl_ms * MS;
    redisContext *server = connect_to(worker->relay->at);
    bool held = is_yes(redisCommand(server, "SET %s ours NX PX %d", worker->name, (int)job->ttl_ms));

    held &= !job->wait_ms || now_ns() - start <= job->wait_ms * MS;
    for (int64_t end = now_ns() + HOLD_MS * MS; held && job->renews && now_ns() < end;) {
        sleep_ns(job->ttl_ms / 3 * MS);
        int64_t sent = now_ns();

        held = is_yes(redisCommand(server, "EVAL %s 1 %s %d", expire, worker->name, (int)job->ttl_ms)) && now_ns() < valid_until;
        valid_until = sent + job->ttl_ms * MS;
    }
    worker->succeeded = held && (!job->releases || is_yes(redisCommand(server, "EVAL %s 1 %s 0", expire, worker->name)));
    redisFree(server);
    return NULL;
}

static void compare_at(struct bench *bench, int delay_ms)
{
    struct worker workers[2 * JOBS][COPIES]; /* ours in the even rows */
    struct nodes nodes;
    struct relay relay;
    char label[32], name[64];

    nodes_open(&nodes, 1, OVER_TCP, NULL);
    relay_start(&relay, nodes.at, 1, delay_ms * 1000L);
    for (int i = 0; i < 2 * JOBS * COPIES; i++) {
        struct worker *worker = &workers[i / COPIES][i % COPIES];

        *worker = (struct worker){.job = &jobs[i / COPIES / 2], .relay = &relay};
        snprintf(worker->name, sizeof worker->name, "bench-slow-%d", i);
        if (pthread_create(&worker->thread, NULL, i / COPIES % 2 ? work_by_hand : work_with_library, worker))
            die("no thread");
    }
    snprintf(label, sizeof label, "round trips of %d ms", delay_ms);
    for (int row = 0; row < 2 * JOBS; row++) {
        int successes = 0;

        for (int i = 0; i < COPIES; i++) {
            pthread_join(workers[row][i].thread, NULL);
            successes += workers[row][i].succeeded;
        }
        snprintf(name, sizeof name, "%s, %s", row % 2 ? "raw" : "ours", jobs[row / 2].name);
        report_figure(&bench->report, "slow", label, name, 100.0 * successes / COPIES, "%");
    }
    relay_stop(&relay);
    nodes_close(&nodes);
}

void scenario_slow(struct bench *bench)
{
    for (int delay_ms = 300; delay_ms <= (bench->quick ? 300 : 1200); delay_ms *= 2)
        compare_at(bench, delay_ms);
}
