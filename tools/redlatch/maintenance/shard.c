/* SPDX-License-Identifier: MIT */
/* shard.c - see shard.h. */
#include "shard.h"

#include "terminal/say.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

bool shard_ask(struct shard *shard, enum rli_addressee to, const struct rli_primary *address, bool only_queue,
               const char *const *words)
{
    shard->last.to = to;
    shard->last.address = address;
    shard->last.words = words;
    shard->last.only_queue = only_queue;
    return shard->m.exchange(&shard->m, &shard->last);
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

const char *shard_info(const struct shard *shard, const char *name)
{
    char start[64];
    int length = snprintf(start, sizeof start, "\n%s:", name);
    const char *line = strstr(shard->last.texts, start);

    return line ? line + length : "";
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
    shard_object((struct shard *)m, m->status == RL_E_AUTH ? EXIT_REFUSED : EXIT_UNAVAILABLE, "%s", m->why);
}

struct rli_primary shard_sentinel(const struct shard *shard, uint32_t index)
{
    const struct rli_url_host *host = &shard->m.url->hosts[index];
    struct rli_primary address = {.port = host->port};

    snprintf(address.host, sizeof address.host, "%s", host->host);
    return address;
}

const char *address_text(const struct rli_primary *address, char ret[ADDRESS_TEXT])
{
    snprintf(ret, ADDRESS_TEXT, strchr(address->host, ':') ? "[%s]:%u" : "%s:%u", address->host, address->port);
    return ret;
}

int64_t shard_now_ms(void)
{
    struct timespec now;

    clock_gettime(CLOCK_MONOTONIC, &now);
    return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

void shard_sleep_ms(int64_t ms)
{
    nanosleep(&(struct timespec){.tv_sec = (time_t)(ms / 1000), .tv_nsec = (long)(ms % 1000 * 1000000)}, NULL);
}
