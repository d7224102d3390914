/* SPDX-License-Identifier: MIT */
/* shard.c - see shard.h. */
#include "shard.h"

#include "terminal/say.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

bool shard_ask(struct shard *shard, enum rli_addressee to, const struct rli_primary *address, const char *const *words)
{
    shard->last.to = to;
    shard->last.address = address;
    shard->last.words = words;
    return shard->m.exchange(&shard->m, &shard->last);
}

const char *shard_text(const struct shard *shard, uint32_t index)
{
    const char *text = shard->last.texts;

    if (index >= shard->last.count)
        return "";
    while (index--)
        text += strlen(text) + 1;
    return text;
}

const char *shard_field(const struct shard *shard, const char *name, uint32_t n)
{
    const char *field = shard->last.texts;

    for (uint32_t i = 0; i + 1 < shard->last.count; i += 2) {
        const char *value = field + strlen(field) + 1;

        if (strcmp(field, name) == 0 && n-- == 0)
            return value;
        field = value + strlen(value) + 1;
    }
    return NULL;
}

bool has_flag(const struct shard *shard, uint32_t n, const char *flag)
{
    const char *flags = shard_field(shard, "flags", n);

    return flags && strstr(flags, flag);
}

int64_t number_of(const struct shard *shard, const char *name, uint32_t n)
{
    const char *value = shard_field(shard, name, n);

    return value ? strtoll(value, NULL, 10) : -1;
}

bool is_reachable(const struct shard *shard, uint32_t n)
{
    return !has_flag(shard, n, "_down") && !has_flag(shard, n, "disconnected");
}

const char *shard_info(const struct shard *shard, const char *name)
{
    char start[64];
    int length = snprintf(start, sizeof start, "\n%s:", name);
    const char *line = strstr(shard->last.texts, start);

    return line ? line + length : "";
}

bool shard_shows(const struct shard *shard, const char *name, const char *text)
{
    return *text && strncmp(shard_info(shard, name), text, strlen(text)) == 0;
}

void shard_object(struct shard *shard, int status, const char *format, ...)
{
    va_list values;

    if (shard->status != EXIT_REFUSED && (status != EXIT_UNAVAILABLE || !shard->status))
        shard->status = status;
    if (shard->obstacle_count == MAX_OBSTACLES)
        return;
    char *text = shard->obstacles[shard->obstacle_count];
    va_start(values, format);
    vsnprintf(text, sizeof *shard->obstacles, format, values);
    va_end(values);
    for (uint32_t i = 0; i < shard->obstacle_count; i++)
        if (strcmp(shard->obstacles[i], text) == 0)
            return;
    shard->obstacle_count++;
}

void shard_object_why(struct rli_maintenance *m)
{
    int status = m->status == RL_E_AUTH ? EXIT_REFUSED : m->status == RL_E_INVALID ? EXIT_CONFIG : EXIT_UNAVAILABLE;

    shard_object((struct shard *)m, status, "%s", m->why);
}

void shard_unchecked(struct shard *shard, const char *subject)
{
    size_t length = strlen(shard->unchecked);

    if (strstr(shard->unchecked, subject))
        return;
    snprintf(shard->unchecked + length, sizeof shard->unchecked - length, "%s", subject);
    say("could not check %s: %s", subject, shard->m.why);
}

bool shard_fail(struct shard *shard, int status, const char *format, ...)
{
    va_list values;

    va_start(values, format);
    vsnprintf(shard->m.why, sizeof shard->m.why, format, values);
    va_end(values);
    shard->m.status = status;
    return false;
}

/* The offset of a replica that somebody has promoted goes on rising, in another history. */
static bool read_offset(struct shard *shard, const struct rli_primary *member, int64_t *ret)
{
    if (!ask(shard, RLI_TO_MEMBER, member, "INFO", "replication"))
        return false;
    *ret = strtoll(shard_info(shard, "master_repl_offset"), NULL, 10);
    if (strncmp(shard_info(shard, "master_replid"), shard->survey.group.replid, RLI_ID - 1) == 0)
        return true;
    shard->history_changed = true;
    return shard_fail(shard, RL_BUSY, "the replication id of %s has just changed", name_of(member));
}

bool shard_await_replicas(struct shard *shard, const struct rli_member *only, int64_t until)
{
    const struct rli_member *members = shard->survey.group.members;
    int64_t end, offset;

    if (!read_offset(shard, shard_primary(shard), &end))
        return false;
    for (uint32_t i = 1; i < shard->survey.group.count; i++) {
        while (only ? only == &members[i] : shard->candidates[i]) {
            if (!read_offset(shard, &members[i].address, &offset))
                return false;
            if (offset >= end)
                break;
            if (now_ms() >= until)
                return shard_fail(shard, RL_BUSY, "%s lags by %lld bytes", name_of(&members[i].address), (long long)(end - offset));
            shard_sleep_ms(20);
        }
    }
    return true;
}

const char *address_text(const struct rli_primary *address, char ret[ADDRESS_TEXT])
{
    snprintf(ret, ADDRESS_TEXT, strchr(address->host, ':') ? "[%s]:%u" : "%s:%u", address->host, address->port);
    return ret;
}

void shard_sleep_ms(int64_t ms)
{
    nanosleep(&(struct timespec){.tv_sec = (time_t)(ms / 1000), .tv_nsec = (long)(ms % 1000 * 1000000)}, NULL);
}
