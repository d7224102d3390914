/* SPDX-License-Identifier: MIT */
/* metrics.c - snapshots as the text that Prometheus reads.
 *
 * To add a family: a row in `families`, and its line in the table of docs/operations.md. Its numbers are a field of one of the
 * structs that a snapshot has: one uint64_t, or an array with a label's value for each place that is shown. Rows without a name go on with the family
 * before them. */
#include "env/text.h"
#include "metrics/snapshot.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define AT(field) .at = offsetof(rl_stats_values, field)
#define AT_NODE(field) .of = NODE, .at = offsetof(rl_stats_node_values, field)
#define AT_ELECTION(field) .of = ELECTION, .at = offsetof(rl_stats_election_values, field)
#define AT_GROUP(field) .in_group = offsetof(rl_stats_group_values, field)
#define BIT(place) (1u << (place))

static const char *const outcomes[RL_OUTCOMES] = {
    [RL_NODE_YES] = "yes",
    [RL_NODE_HELD_BY_OTHER] = "held_by_other",
    [RL_NODE_ABSENT] = "absent",
    [RL_NODE_ERROR] = "error",
    [RL_NODE_NO_ANSWER] = "no_answer",
    [RL_NODE_UNREACHABLE] = "unreachable",
    [RL_NODE_LATE] = "late",
    [RL_NODE_GRACE] = "grace",
};
static const char *const wakeups[RL_WAKEUPS] = {"turn", "next", "look", "yours"};

enum { /* places that can be anything but 0 */
       OF_ACQUIRE = BIT(RL_RESULT_SPLIT_VOTE + 1) - 1,
       OF_RENEWAL = BIT(RL_RESULT_OK) | BIT(RL_RESULT_NO_QUORUM) | BIT(RL_RESULT_LOST),
       OF_RELEASE = OF_RENEWAL | BIT(RL_RESULT_AUTH) | BIT(RL_RESULT_NO_MEMORY),
       OF_EXTEND = OF_RELEASE | BIT(RL_RESULT_CANCELED) | BIT(RL_RESULT_TOO_SLOW),
       OF_LOSS = BIT(RL_LOST_NOT_TOUCHED + 1) - BIT(RL_LOST_EXPIRED),
       OF_REQUEST = (BIT(RL_NODE_GRACE + 1) - BIT(RL_NODE_YES)) & ~BIT(RL_NODE_PENDING),
       OF_WAKEUP = BIT(4) - 1
};

enum scope { CLIENT, NODE, ELECTION };
enum shape { NUMBER, TIME, TIMES, RATIOS, ONE }; /* a count; nanoseconds; a histogram of them; one of ratios; always 1 */

static const struct family {
    const char *name, *type, *help;
    const char *labels;        /* that all samples of this row have */
    const char *label;         /* the one that tells them apart ... */
    const char *const *values; /* ... and its values ... */
    uint32_t shown;            /* ... of these places */
    enum scope of;
    enum shape shape;
    size_t at;
    size_t in_group; /* the same of each group, if there are any; 0: it is not told apart by them */
    bool polled;     /* only for Sentinel and Cluster URLs, from their first poll on */
} families[] = {
    {"acquires_total", "counter", "Acquisitions that have ended, by result.", NULL, "result", rli_result_names, OF_ACQUIRE,
     AT(acquires), AT_GROUP(acquires)},
    {"acquire_attempts_total", "counter", "Acquire attempts, including retries.", AT(attempts)},
    {"split_votes_total", "counter", "Attempts that some servers granted, but too few.", AT(split_votes)},
    {"acquire_duration_seconds", "histogram", "Time from the call to its result, by whether it got the lock.", "acquired=\"true\"",
     .shape = TIMES, AT(acquired), AT_GROUP(acquired)},
    {.labels = "acquired=\"false\"", .shape = TIMES, AT(not_acquired), AT_GROUP(not_acquired)},
    {"acquires_waiting", "gauge", "Acquisitions under way.", AT(waiting)},
    {"acquires_backlog", "gauge", "Acquisitions that wait in the client because the servers are behind.", AT(backlog)},
    {"acquire_oldest_wait_seconds", "gauge", "Age of the oldest acquire, standbys excluded.", .shape = TIME, AT(oldest_wait_ns)},
    {"wakeups_total", "counter", "Queue notifications received, by kind.", NULL, "kind", wakeups, OF_WAKEUP, AT(wakeups)},
    {"locks_held", "gauge", "Locks held.", AT(held)},
    {"hold_duration_seconds", "histogram", "Time from a lock's acquisition to its release or loss.", .shape = TIMES, AT(hold),
     AT_GROUP(hold)},
    {"releases_total", "counter", "Releases, by result.", NULL, "result", rli_result_names, OF_RELEASE, AT(releases)},
    {"extensions_total", "counter", "Extensions, by who asked for them and by result.", "by=\"caller\"", "result", rli_result_names,
     OF_EXTEND, AT(extends)},
    {NULL, NULL, NULL, "by=\"renewal\"", "result", rli_result_names, OF_RENEWAL, AT(renewals)},
    {"renewal_slack_ratio", "histogram", "Part of the lease that was left when a renewal succeeded.", .shape = RATIOS, AT(slack)},
    {"jeopardies_total", "counter", "How often a lock's renewal began to fail.", AT(jeopardies)},
    {"mixed_ttls_total", "counter", "Acquisitions that failed because the holder's ttl exceeds max_ttl_ms.", AT(mixed_ttls)},
    {"locks_lost_total", "counter", "Locks lost while they were held, by reason.", NULL, "reason", rli_reason_names, OF_LOSS,
     AT(lost)},
    {"node_requests_total", "counter", "Requests to a server, by outcome.", NULL, "outcome", outcomes, OF_REQUEST,
     AT_NODE(requests)},
    {"node_request_duration_seconds", "histogram", "Round-trip time of requests.", .shape = TIMES, AT_NODE(round_trip)},
    {"node_connects_total", "counter", "Attempts to connect and log in.", "result=\"ok\"", AT_NODE(connects_ok)},
    {.labels = "result=\"failed\"", AT_NODE(connects_failed)},
    {"node_up", "gauge", "1 if the server is connected, has logged us in, and answers in time.", AT_NODE(up)},
    {"node_losses_total", "counter", "How often a server was found to have forgotten its locks.", AT_NODE(losses)},
    {"node_locks_put_back_total", "counter", "Locks restored to a server after data loss.", AT_NODE(put_back)},
    {"node_clock_steps_total", "counter", "Server clock steps detected.", AT_NODE(clock_steps)},
    {"node_clock_stepped_seconds_total", "counter", "Total size of server clock steps.", .shape = TIME, AT_NODE(stepped_ns)},
    {"node_polls_total", "counter", "Polls of the Sentinels, or of a cluster's primaries.", AT_NODE(polls), .polled = true},
    {"node_polls_failed_total", "counter", "Polls that ended without a majority.", AT_NODE(polls_failed), .polled = true},
    {"node_requests_resent_total", "counter", "Requests sent again after a redirect or a change of primary.", AT_NODE(resent),
     .polled = true},
    {"node_primary_changes_total", "counter", "How often a primary was replaced.", AT_NODE(primary_changes), .polled = true},
    {"node_shards", "gauge", "Primaries behind a Sentinel or Cluster URL.", AT_NODE(shards), .polled = true},
    {"node_shards_in_grace", "gauge", "Servers behind the URL that are in a grace period.", AT_NODE(shards_in_grace)},
    {"cleanups_owed", "gauge", "Releases not yet delivered to the server.", AT_NODE(owed)},
    {"leader", "gauge", "1 if this process leads.", AT_ELECTION(leads)},
    {"leader_term", "gauge", "The latest term that is known.", AT_ELECTION(term)},
    {"leader_changes_total", "counter", "Leader changes observed.", AT_ELECTION(changes)},
    {"leader_vacant_seconds_total", "counter", "Time with no known leader.", .shape = TIME, AT_ELECTION(vacant_ns)},
    {"log_records_dropped_total", "counter", "Records that were overwritten before they were read.", AT(log_dropped)},
    {"build_info", "gauge", "The version of the library.", "version=\"" RL_VERSION_STRING "\"", .shape = ONE},
};

/* ---- Samples ------------------------------------------------------------------------------------------------------------------------ */

enum { OF_CALLER, OF_SNAPSHOT, OF_OBJECT, OF_DUPLICATE, OF_ROW, LABELS };

struct writer { /* of one row's samples about one client, or one of its servers */
    struct rli_line *line;
    const char *name;
    const char *labels[LABELS]; /* of all of them: `name="value"`, or NULL */
};

static void add_all(struct rli_line *line, const char *const *texts, size_t count)
{
    for (size_t i = 0; i < count; i++)
        rli_line_add(line, texts[i]);
}

/* One line; suffix: "", or what a histogram's series are told apart by; label: or NULL. */
static void add_sample(const struct writer *w, const char *suffix, const char *label, const char *of, const char *value)
{
    const char *separator = "{";

    add_all(w->line, (const char *const[]){"redlatch_", w->name, suffix}, 3);
    for (size_t i = 0; i < sizeof w->labels / sizeof *w->labels; i++) {
        if (!w->labels[i] || !*w->labels[i])
            continue;
        add_all(w->line, (const char *const[]){separator, w->labels[i]}, 2);
        separator = ",";
    }
    if (label)
        add_all(w->line, (const char *const[]){separator, label, "=\"", of, "\""}, 5);
    add_all(w->line, (const char *const[]){label || *separator == ',' ? "} " : " ", value, "\n"}, 3);
}

static const char *number(char text[32], uint64_t value)
{
    snprintf(text, 32, "%" PRIu64, value);
    return text;
}

/* Not as a double: its decimal point is that of the process's locale. */
static const char *billionths(char text[32], uint64_t value)
{
    int length = snprintf(text, 32, "%" PRIu64 ".%09" PRIu64, value / 1000000000, value % 1000000000);

    while (text[length - 1] == '0')
        text[--length] = '\0';
    if (text[length - 1] == '.')
        text[length - 1] = '\0';
    return text;
}

/* bounds: of the buckets, in billionths; the last one, if it is negative, has none. */
static void add_histogram(const struct writer *w, const uint64_t *counts, const int64_t *bounds, size_t buckets, uint64_t sum)
{
    uint64_t count = 0;
    char bound[32], text[32];

    for (size_t i = 0; i < buckets; i++) {
        count += counts[i];
        if (bounds[i] >= 0)
            add_sample(w, "_bucket", "le", billionths(bound, (uint64_t)bounds[i]), number(text, count));
    }
    add_sample(w, "_bucket", "le", "+Inf", number(text, count));
    add_sample(w, "_sum", NULL, NULL, billionths(text, sum));
    add_sample(w, "_count", NULL, NULL, number(text, count));
}

static void add_times(const struct writer *w, const rl_time_histogram *times)
{
    int64_t bounds[RL_TIME_BUCKETS];

    for (size_t i = 0; i < RL_TIME_BUCKETS; i++)
        bounds[i] = rl_time_bound_ns(i);
    add_histogram(w, times->count, bounds, RL_TIME_BUCKETS, times->sum_ns);
}

static void add_ratios(const struct writer *w, const rl_ratio_histogram *ratios)
{
    int64_t bounds[RL_RATIO_BUCKETS];

    for (int i = 0; i < RL_RATIO_BUCKETS; i++)
        bounds[i] = (i + 1) * INT64_C(100000000);
    add_histogram(w, ratios->count, bounds, RL_RATIO_BUCKETS, ratios->sum_ppm * 1000);
}

/* ---- Rows ---------------------------------------------------------------------------------------------------------------------------- */

static void add_row(const struct writer *w, const struct family *row, const void *values, size_t at)
{
    const void *field = (const char *)values + at;
    const uint64_t *numbers = field;
    char text[32];

    switch (row->shape) {
    case TIMES:
        add_times(w, field);
        break;
    case RATIOS:
        add_ratios(w, field);
        break;
    case TIME:
        add_sample(w, "", NULL, NULL, billionths(text, *numbers));
        break;
    case ONE:
        add_sample(w, "", NULL, NULL, "1");
        break;
    case NUMBER:
        if (!row->label)
            add_sample(w, "", NULL, NULL, number(text, *numbers));
        for (uint32_t i = 0; row->shown >> i; i++)
            if (row->shown & BIT(i))
                add_sample(w, "", row->label, row->values[i], number(text, numbers[i]));
        break;
    }
}

enum { MOST_LABEL = sizeof "election=\"\"" + 3 * RLI_ENDPOINT };

/* A path may have any byte in it: printable ASCII stays, and the rest becomes %xx, as in a URL. */
static const char *label_of(char text[MOST_LABEL], const char *label, const char *node)
{
    char *to = text + sprintf(text, "%s=\"", label);

    for (; *node; node++)
        if (*node < ' ' || *node > '~')
            to += sprintf(to, "%%%02x", (unsigned char)*node);
        else
            to += sprintf(to, "%s%c", *node == '"' || *node == '\\' ? "\\" : "", *node);
    memcpy(to, "\"", 2);
    return text;
}

/* Prometheus rejects a series that comes twice. So an object whose name so many before it have had gets a label more; "" if none has. */
static const char *duplicate_label(char text[40], const char *label, size_t earlier)
{
    snprintf(text, 40, "%s=\"%zu\"", label, earlier);
    return earlier ? text : "";
}

static bool applies(const struct family *row, const rl_stats_node_values *node)
{
    return !row->polled || node->polls || node->polls_failed;
}

static bool applies_to_any(const struct family *row, const rl_stats *const *stats, size_t count)
{
    for (size_t i = 0; i < count; i++)
        for (uint32_t node = 0; node < stats[i]->nodes; node++)
            if (applies(row, &stats[i]->node[node].values))
                return true;
    return !row->polled;
}

static void add_nodes(struct writer *w, const struct family *row, const rl_stats *stats)
{
    char label[MOST_LABEL], other[MOST_LABEL], duplicate[40];

    for (uint32_t i = 0; i < stats->nodes; i++) {
        size_t earlier = 0;
        w->labels[OF_OBJECT] = label_of(label, "node", stats->node[i].name);
        for (uint32_t j = 0; j < i; j++) /* paths that differ may be escaped alike */
            earlier += strcmp(label, label_of(other, "node", stats->node[j].name)) == 0;
        w->labels[OF_DUPLICATE] = duplicate_label(duplicate, "duplicate", earlier);
        if (applies(row, &stats->node[i].values))
            add_row(w, row, &stats->node[i].values, row->at);
    }
}

static void add_elections(struct writer *w, const struct family *row, const rl_stats *stats)
{
    char label[MOST_LABEL], duplicate[40];

    for (uint32_t i = 0; i < stats->elections; i++) {
        size_t earlier = 0;
        for (uint32_t j = i + 1; j < stats->elections; j++) /* the latest comes first, and the oldest keeps its labels */
            earlier += strcmp(stats->election[i].name, stats->election[j].name) == 0;
        w->labels[OF_OBJECT] = label_of(label, "election", stats->election[i].name);
        w->labels[OF_DUPLICATE] = duplicate_label(duplicate, "duplicate", earlier);
        add_row(w, row, &stats->election[i].values, row->at);
    }
}

static void add_groups(struct writer *w, const struct family *row, const rl_stats *stats)
{
    char label[sizeof "group=\"\"" + RLI_GROUP_NAME], duplicate[40];

    for (uint32_t i = 0; i < stats->groups; i++) {
        size_t earlier = 0;
        for (uint32_t j = 0; j < i; j++)
            earlier += strcmp(stats->group[i].name, stats->group[j].name) == 0;
        snprintf(label, sizeof label, "group=\"%s\"", stats->group[i].name);
        w->labels[OF_OBJECT] = label;
        w->labels[OF_DUPLICATE] = duplicate_label(duplicate, "duplicate", earlier);
        add_row(w, row, &stats->group[i].values, row->in_group);
    }
}

/* How many snapshots before the i-th have the same labels? */
static size_t labelled_alike(const char *const *labels, size_t i)
{
    size_t earlier = 0;

    for (size_t j = 0; j < i; j++)
        earlier += !labels || strcmp(labels[i] ? labels[i] : "", labels[j] ? labels[j] : "") == 0;
    return earlier;
}

size_t rl_stats_text(const rl_stats *const *stats, const char *const *labels, size_t count, char *buffer, size_t size)
{
    struct rli_line line = {.at = buffer, .room = size};
    const char *name = NULL;

    if (size)
        *buffer = '\0';
    for (const struct family *row = families; row < families + sizeof families / sizeof *families; row++) {
        if (!applies_to_any(row, stats, count))
            continue;
        if (row->name) {
            name = row->name;
            add_all(&line, (const char *const[]){"# HELP redlatch_", name, " ", row->help, "\n"}, 5);
            add_all(&line, (const char *const[]){"# TYPE redlatch_", name, " ", row->type, "\n"}, 5);
        }
        for (size_t i = 0; i < count; i++) {
            char snapshot[40];
            struct writer w = {&line, name, {[OF_CALLER] = labels ? labels[i] : NULL, [OF_ROW] = row->labels}};
            w.labels[OF_SNAPSHOT] = duplicate_label(snapshot, "snapshot", labelled_alike(labels, i));
            if (row->of == NODE)
                add_nodes(&w, row, stats[i]);
            else if (row->of == ELECTION)
                add_elections(&w, row, stats[i]);
            else if (row->in_group && stats[i]->groups)
                add_groups(&w, row, stats[i]);
            else
                add_row(&w, row, &stats[i]->values, row->at);
        }
    }
    return line.length;
}
