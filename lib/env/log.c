/* SPDX-License-Identifier: MIT */
/* log.c - see log.h. */
#include "env/log.h"

#include "core/digits.h"

#include <string.h>

struct rli_log {
    uint32_t kinds;
    size_t room;
    uint64_t written, read;  /* so far: the numbers of the last ones */
    struct rli_waker *waker; /* who waits for records, or NULL */
    rl_log_record records[];
};

static void close_log(struct rli_log *log)
{
    if (!log)
        return;
    rli_waker_drop(log->waker);
    rli_free(log);
}

bool rli_log_open(struct rli_env *env, size_t records, uint32_t kinds)
{
    struct rli_log *log = records ? rli_calloc(sizeof *log + records * sizeof *log->records) : NULL;

    if (records && !log)
        return false;
    if (log) {
        log->room = records;
        log->kinds = kinds ? kinds : ~(uint32_t)(RL_LOG_ATTEMPT | RL_LOG_RENEWED);
    }
    close_log(env->log);
    env->log = log;
    return true;
}

rl_log_record *rli_log_add(struct rli_env *env, enum rl_log_kind kind, rli_instant now)
{
    struct rli_log *log = env->log;
    rl_log_record *record;

    if (!(log->kinds & (uint32_t)kind))
        return NULL;
    if (log->waker && log->written == log->read)
        rli_waker_wake(log->waker);
    if (log->written - log->read == log->room) {
        log->read++;
        env->counts.log_dropped++;
    }
    record = &log->records[log->written++ % log->room];
    *record = (rl_log_record){.size = sizeof *record, .number = log->written, .at_ns = now, .kind = (uint32_t)kind};
    return record;
}

bool rli_log_take(struct rli_env *env, rl_log_record *ret)
{
    struct rli_log *log = env->log;

    if (!log || log->written == log->read)
        return false;
    *ret = log->records[log->read++ % log->room];
    if (log->waker && log->written == log->read)
        rli_waker_clear(log->waker);
    return true;
}

int rli_log_fd(struct rli_env *env)
{
    struct rli_log *log = env->log;

    if (!log->waker && (log->waker = rli_waker_new()) && log->written > log->read)
        rli_waker_wake(log->waker);
    return log->waker ? rli_waker_fd(log->waker) : -1;
}

void rli_print_name(char *to, size_t room, const char *name, size_t length)
{
    const char *end = to + room - 1;

    for (size_t i = 0; i < length; i++) {
        unsigned char byte = (unsigned char)name[i];
        bool plain = byte >= ' ' && byte <= '~' && byte != '%';
        if (end - to < (plain ? 1 : 3))
            break;
        if (plain) {
            *to++ = name[i];
        } else {
            *to++ = '%';
            to = rli_write_hex(to, &byte, 1);
        }
    }
    *to = '\0';
}

void rli_log_name(rl_log_record *record, const char *name, size_t length)
{
    rli_print_name(record->name, sizeof record->name, name, length);
}
