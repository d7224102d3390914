/* SPDX-License-Identifier: MIT */
/* json.c - a record of the log as a line of text. */
#include "env/counters.h"
#include "env/text.h"

#include "redlatch_election.h"
#include "redlatch_log.h"

#include <inttypes.h>
#include <stdio.h>
#include <time.h>

static const char *kind_of(uint32_t kind)
{
    static const char *const kinds[] = {
        "acquired",           "not_acquired", "attempt",      "extended", "renewed",   "jeopardy", "recovered",       "lost",
        "released",           "freed",        "own",          "node_up",  "node_down", "election", "primary_changed", "mixed_ttls",
        "unlisted_sentinels", "deadlock",     "grace_period",
    };
    size_t i = kind ? (size_t)__builtin_ctz(kind) : 32;
    return i < sizeof kinds / sizeof *kinds ? kinds[i] : "unknown";
}

static const char *step_of(uint32_t step)
{
    static const char *const steps[] = {
        [RL_ELECTION_LEADING] = "leading",
        [RL_ELECTION_JEOPARDY] = "jeopardy",
        [RL_ELECTION_RECOVERED] = "recovered",
        [RL_ELECTION_STOP] = "stop",
        [RL_ELECTION_ABORT] = "abort",
        [RL_ELECTION_LOST] = "lost",
        [RL_ELECTION_FREE] = "free",
        [RL_ELECTION_LEADER_SEEN] = "leader_seen",
        [RL_ELECTION_VACANT] = "vacant",
        [RL_ELECTION_UNKNOWN] = "unknown",
        [RL_ELECTION_PROCLAIMED] = "proclaimed",
        [RL_ELECTION_FAILED] = "failed",
    };
    return step < sizeof steps / sizeof *steps ? steps[step] : NULL;
}

/* The texts of a record are printable ASCII already. */
static void add_string(struct rli_line *line, const char *name, const char *text)
{
    rli_line_add(line, name);
    rli_line_add(line, "\"");
    for (; text && *text; text++) {
        const char quoted[] = {'\\', *text, '\0'};
        rli_line_add(line, *text == '"' || *text == '\\' ? quoted : quoted + 1);
    }
    rli_line_add(line, "\"");
}

static void add_number(struct rli_line *line, const char *name, int64_t number)
{
    char text[24];

    if (!number)
        return;
    snprintf(text, sizeof text, "%" PRId64, number);
    rli_line_add(line, name);
    rli_line_add(line, text);
}

/* Milliseconds, without the decimal point of any locale. */
static void add_ms(struct rli_line *line, const char *name, int64_t ns)
{
    char text[32];

    snprintf(text, sizeof text, "%" PRId64 ".%03d", ns / 1000000, (int)(ns / 1000 % 1000));
    rli_line_add(line, name);
    rli_line_add(line, text);
}

static void add_id(struct rli_line *line, const char *name, uint64_t id)
{
    char text[17];

    snprintf(text, sizeof text, "%016" PRIx64, id);
    if (id)
        add_string(line, name, text);
}

static void add_time(struct rli_line *line, int64_t wall_ns)
{
    time_t seconds = (time_t)(wall_ns / 1000000000);
    char day[32] = "", text[48];
    struct tm utc;

    if (gmtime_r(&seconds, &utc))
        strftime(day, sizeof day, "%Y-%m-%dT%H:%M:%S", &utc);
    snprintf(text, sizeof text, "%s.%06dZ", day, (int)(wall_ns / 1000 % 1000000));
    add_string(line, "{\"time\":", text);
}

size_t rl_log_text(const rl_log_record *record, char *buffer, size_t size)
{
    enum {
        HAS_RESULT = RL_LOG_ACQUIRED | RL_LOG_NOT_ACQUIRED | RL_LOG_EXTENDED | RL_LOG_RELEASED,
        OF_NODE = RL_LOG_NODE_UP | RL_LOG_NODE_DOWN | RL_LOG_PRIMARY_CHANGED | RL_LOG_UNLISTED_SENTINELS | RL_LOG_GRACE_PERIOD
    };
    struct rli_line line = {.at = buffer, .room = size};

    if (size)
        *buffer = '\0';
    add_time(&line, record->wall_ns);
    add_string(&line, ",\"event\":", kind_of(record->kind));
    if (*record->name)
        add_string(&line, record->kind & OF_NODE ? ",\"node\":" : ",\"name\":", record->name);
    add_id(&line, ",\"id\":", record->id);
    add_id(&line, ",\"holder\":", record->holder);
    if (*record->correlation)
        add_string(&line, ",\"correlation\":", record->correlation);
    if (record->kind & HAS_RESULT) {
        add_string(&line, ",\"result\":", rli_result_names[record->result & (RL_RESULTS - 1)]);
        add_ms(&line, ",\"took_ms\":", record->took_ns);
    }
    if (record->kind == RL_LOG_DEADLOCK)
        add_number(&line, ",\"place\":", record->step);
    else if (record->step)
        add_string(&line, ",\"step\":", step_of(record->step));
    if (record->reason)
        add_string(&line, ",\"reason\":", rli_reason_names[record->reason & (RL_REASONS - 1)]);
    add_number(&line, ",\"attempt\":", record->attempt);
    if (record->remaining_ns)
        add_ms(&line, ",\"remaining_ms\":", record->remaining_ns);
    if (record->kind == RL_LOG_GRACE_PERIOD && record->size > offsetof(rl_log_record, hint)) /* Programs before 3.2 have no hint. */
        add_string(&line, ",\"cause\":", record->hint == RL_HINT_EVICTION ? "eviction" : "data_loss");
    add_number(&line, ",\"fence\":", record->fence);
    add_number(&line, ",\"errno\":", record->sys_errno);
    add_number(&line, ",\"sentinels\":", record->sentinels);
    add_number(&line, ",\"listed\":", record->sentinels_listed);
    if (record->kind == RL_LOG_UNLISTED_SENTINELS)
        add_string(&line, ",\"advice\":", "list every Sentinel in the URL, or add ?sentinels=N in all clients");
    rli_line_add(&line, "}");
    return line.length;
}
