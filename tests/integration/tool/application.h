/* SPDX-License-Identifier: MIT */
/* application.h - another program that keeps its data on the servers of the locks, and writes throughout.
 *
 * Its n-th write sets bit n of one key. Like a connection pool, it stays with a server until the first error, and then tries the next. */
#ifndef RLT_APPLICATION_H
#define RLT_APPLICATION_H

#include "tool.h"

#include <pthread.h>
#include <stdatomic.h>

#define APPLICATION_KEY "{b}orders"
enum { MOST_WRITES = 1 << 20 };

static struct {
    pthread_t thread;
    int ports[TS_MAX_SERVERS], port_count;
    atomic_bool over, acknowledged[MOST_WRITES];
    atomic_int writes, acknowledgements, port; /* The last acknowledgement came from `port`. */
    _Atomic int64_t longest_gap_ms;
} application;

static inline bool write_once(redisContext *connection)
{
    int n = application.writes++;
    redisReply *reply = n < MOST_WRITES ? redisCommand(connection, "SETBIT " APPLICATION_KEY " %d 1", n) : NULL;
    bool acknowledged = reply && reply->type == REDIS_REPLY_INTEGER;

    if (acknowledged)
        application.acknowledged[n] = true;
    freeReplyObject(reply);
    return acknowledged;
}

static inline void *write_throughout(void *unused)
{
    int64_t last = ts_mono_ms();
    sigset_t all;

    sigfillset(&all);
    pthread_sigmask(SIG_BLOCK, &all, NULL);
    for (int i = 0; !application.over; i++, ts_sleep_ms(10)) {
        int port = application.ports[i % application.port_count];
        redisContext *connection = redisConnect("127.0.0.1", port);

        redisSetTimeout(connection, (struct timeval){.tv_sec = 12}); /* This outlasts the tool's pause. */
        for (; !application.over && !connection->err && write_once(connection); ts_sleep_ms(10)) {
            int64_t now = ts_mono_ms();

            if (now - last > application.longest_gap_ms)
                application.longest_gap_ms = now - last;
            last = now;
            application.port = port;
            application.acknowledgements++;
        }
        redisFree(connection);
    }
    return unused;
}

static inline void stop_application(void *unused)
{
    (void)unused;
    application.over = true;
    pthread_join(application.thread, NULL);
}

/* The list ends with NULL. The application runs to the end of the case. */
static inline void start_application(ts_server *const *servers)
{
    for (application.port_count = 0; *servers; servers++)
        application.ports[application.port_count++] = ts_server_port(*servers);
    application.over = false;
    ts_equal(pthread_create(&application.thread, NULL, write_throughout, NULL), 0);
    ts_cleanup_add(stop_application, &application);
}

/* Waits until that server acknowledges writes, and returns the number of the next. */
static inline int await_application(const ts_server *at)
{
    int64_t end = ts_mono_ms() + 2L * SOON;

    for (int before = application.acknowledgements;
         application.acknowledgements == before || application.port != ts_server_port(at); ts_sleep_ms(5))
        ts_check(!ts_is_past(end), "the application does not write to %s", ts_server_url(at));
    return application.writes;
}

/* Returns how many acknowledged writes from number `first` on that server lacks, once the application has come to it. */
static inline int lost_writes(ts_server *at, int first)
{
    int end = await_application(at) - 1, lost = 0;
    const redisReply *bits = ts_reply(at, "GET " APPLICATION_KEY);

    ts_check(bits->type == REDIS_REPLY_STRING, "the application's key cannot be read");
    for (int n = first; n < end; n++)
        lost += application.acknowledged[n] && ((size_t)n / 8 >= bits->len || !(bits->str[n / 8] & 0x80 >> n % 8));
    return lost;
}

#endif
