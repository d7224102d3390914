/* SPDX-License-Identifier: MIT */
/* report.c - see report.h.
 *
 * --json=FILE writes one object with schema (1), library, repetitions, slices, results and goals.
 * Each result has kind, scenario and case, and these fields, depending on its kind:
 *
 *   comparison  repetitions; variants, each with name, cycles_per_s, count, p50_us, p90_us, p99_us, p999_us, max_us,
 *               and per cycle cpu_us and system_calls (null if not counted)
 *   ratio       name, and min, median, max over the repetitions of the same case's comparison
 *   latencies   name, count, p50_us to max_us
 *   figure      name, value, unit
 *   skipped     reason
 *   failed      none; the scenario has no other results
 *
 * Each goal has id, what, relation ("at most", "at least"), goal, gate (or null), measured, met and gate_missed. */
#include "report.h"

#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

void report_key(void)
{
    puts("\nA cycle is one acquire and release. Ours is the full edition, and so is a figure that does not say lite.\n"
         "Raw is a hand-written hiredis client. Bare options turn off the queue and restart detection.\n"
         "No wait does not wait for the release's reply.");
    fflush(stdout);
}

/* The names in the JSON must not change, so these figures, units and variants are printed under other ones. */
static const char *printed_name(const char *name)
{
    static const char *const names[][2] = {
        {"a cycle", "per cycle"},
        {"counters, of a cycle", "statistics, share of a cycle"},
        {"scripts to take a lock, a server", "scripts per acquire and server"},
        {"commands a hand-off", "commands per hand-off"},
        {"messages a hand-off", "messages per hand-off"},
        {"turns of the unluckiest, by the average", "fewest turns / mean turns"},
        {"limit: raw ring, by polling", "limit: raw ring / polling"},
        {"limit: one name, by polling", "limit: one name / polling"},
        {"locks/s, by one name", "throughput / one name"},
        {"locks/s, by the raw ring", "throughput / raw ring"},
        {"script calls a second and server", "script calls/s per server"},
        {"processor time by that in batches", "CPU time / batched"},
        {"raw, a connection a thread", "raw, connection per thread"},
        {"ours, a client a thread", "ours, client per thread"},
    };
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        if (!strcmp(names[i][0], name))
            return names[i][1];
    }
    return name;
}

void report_begin(struct report *report)
{
    *report = (struct report){0};
    report->json = tmpfile();
    if (!report->json)
        die("no temporary file");
}

/* Begins an object in the list of results. All texts in it are ours, and need no escapes. */
static void begin_result(struct report *report, const char *kind, const char *scenario, const char *label)
{
    fprintf(report->json, "%s\n    {\"kind\": \"%s\", \"scenario\": \"%s\", \"case\": \"%s\"", report->any ? "," : "", kind,
            scenario, label);
    report->any = true;
}

static void json_number(FILE *file, double value, bool known)
{
    if (known)
        fprintf(file, "%.4f", value);
    else
        fputs("null", file);
}

static double us(struct samples *samples, int permille)
{
    return (double)samples_at(samples, permille) / 1000;
}

static void json_latencies(struct report *report, struct samples *samples)
{
    fprintf(report->json,
            "\"count\": %zu, \"p50_us\": %.3f, \"p90_us\": %.3f, \"p99_us\": %.3f, \"p999_us\": %.3f, \"max_us\": %.3f",
            samples->count, us(samples, 500), us(samples, 900), us(samples, 990), us(samples, 999), us(samples, 1000));
}

static void print_latencies(struct samples *samples)
{
    printf("%9.2f %9.2f %9.2f %9.2f", us(samples, 500), us(samples, 900), us(samples, 990), us(samples, 999));
}

static void report_variant(struct report *report, struct variant *variant)
{
    struct samples *latencies = variant_latencies(variant);
    double rate = (double)variant->cycles * 1e9 / (double)variant->wall_ns;
    double cpu = (double)variant->cpu_ns / (double)variant->cycles / 1000;
    printf("  %-28s %9.0f ", printed_name(variant->name), rate);
    print_latencies(latencies);
    printf(" %8.2f", cpu);
    if (variant->calls > 0)
        printf(" %8.2f", variant->calls);
    putchar('\n');
    fprintf(report->json, "{\"name\": \"%s\", \"cycles_per_s\": %.1f, ", variant->name, rate);
    json_latencies(report, latencies);
    fprintf(report->json, ", \"cpu_us\": %.3f, \"system_calls\": ", cpu);
    json_number(report->json, variant->calls, variant->calls > 0);
    fputc('}', report->json);
}

void report_comparison(struct report *report, struct comparison *comparison)
{
    printf("\n%-30s %9s %9s %9s %9s %9s %8s %8s\n", comparison->label, "cycles/s", "p50 us", "p90", "p99", "p99.9", "cpu us",
           "syscalls");
    begin_result(report, "comparison", comparison->scenario, comparison->label);
    fprintf(report->json, ", \"repetitions\": %ld, \"variants\": [", comparison->repetitions);
    for (int i = 0; i < comparison->count; i++) {
        fputs(i ? ",\n      " : "\n      ", report->json);
        report_variant(report, &comparison->variants[i]);
    }
    fputs("]}", report->json);
    fflush(stdout);
}

static const char *which_is_better(enum relation relation)
{
    return relation == AT_MOST ? "lower is better" : "higher is better";
}

static void add_ratio(struct report *report, const struct comparison *comparison, const char *name, struct spread spread,
                      enum relation relation)
{
    printf("  %-46s min %6.3f  median %6.3f  max %6.3f  %s\n", name, spread.min, spread.median, spread.max,
           which_is_better(relation));
    fflush(stdout);
    begin_result(report, "ratio", comparison->scenario, comparison->label);
    fprintf(report->json, ", \"name\": \"%s\", \"min\": %.4f, \"median\": %.4f, \"max\": %.4f}", name, spread.min, spread.median,
            spread.max);
}

void report_ratio(struct report *report, const struct comparison *comparison, const char *name, struct spread spread)
{
    add_ratio(report, comparison, name, spread, AT_MOST);
}

void report_rate_ratio(struct report *report, const struct comparison *comparison, const char *name, struct spread spread)
{
    add_ratio(report, comparison, name, spread, AT_LEAST);
}

static void print_figure(const char *label, const char *name, double value, const char *suffix)
{
    printf("  %-28s %-28s %12.2f %s\n", label, printed_name(name), value, printed_name(suffix));
    fflush(stdout);
}

static void json_figure(struct report *report, const char *scenario, const char *label, const char *name, double value,
                        const char *unit)
{
    begin_result(report, "figure", scenario, label);
    fprintf(report->json, ", \"name\": \"%s\", \"value\": %.4f, \"unit\": \"%s\"}", name, value, unit);
}

void report_figure(struct report *report, const char *scenario, const char *label, const char *name, double value, const char *unit)
{
    print_figure(label, name, value, unit);
    json_figure(report, scenario, label, name, value, unit);
}

void report_rate_figure(struct report *report, const char *scenario, const char *label, const char *name, double ratio)
{
    print_figure(label, name, ratio, which_is_better(AT_LEAST));
    json_figure(report, scenario, label, name, ratio, "");
}

void report_latencies(struct report *report, const char *scenario, const char *label, const char *name, struct samples *samples)
{
    if (!samples->count)
        return;
    printf("  %-28s %-28s p50, p90, p99, p99.9 us ", label, name);
    print_latencies(samples);
    putchar('\n');
    fflush(stdout);
    begin_result(report, "latencies", scenario, label);
    fprintf(report->json, ", \"name\": \"%s\", ", name);
    json_latencies(report, samples);
    fputc('}', report->json);
}

void report_skip(struct report *report, const char *scenario, const char *reason)
{
    printf("\n%s: skipped: %s\n", scenario, reason);
    begin_result(report, "skipped", scenario, "");
    fprintf(report->json, ", \"reason\": \"%s\"}", reason);
}

void report_isolated(struct report *report, const char *scenario, void (*run)(void *arg), void *arg)
{
    bool any = report->any;
    int status;

    fflush(NULL);
    long length = ftell(report->json);
    pid_t child = fork();
    if (!child) {
        run(arg);
        exit(0);
    }
    bool finished = child > 0 && waitpid(child, &status, 0) == child && status == 0;
    if (!finished && ftruncate(fileno(report->json), length)) /* its last result may be incomplete */
        die("cannot truncate the temporary file");
    fseek(report->json, 0, SEEK_END);
    if (finished)
        return;
    report->any = any;
    begin_result(report, "failed", scenario, "");
    fputc('}', report->json);
    length = (long)strlen(report->failed);
    snprintf(report->failed + length, sizeof report->failed - (size_t)length, " %s", scenario);
}

/* ---- Goals ------------------------------------------------------------------------------------------------------------------- */

static struct goal *add_goal(struct report *report, struct goal goal)
{
    if (report->goal_count == MAX_GOALS)
        die("too many goals");
    goal.order = report->goal_count++;
    report->goals[goal.order] = goal;
    return &report->goals[goal.order];
}

void report_goal(struct report *report, const char *id, enum relation relation, double goal, double gate, double measured,
                 const char *format, ...)
{
    va_list args;
    struct goal *entry =
        add_goal(report, (struct goal){.id = id, .relation = relation, .goal = goal, .gate = gate, .measured = measured});
    va_start(args, format);
    vsnprintf(entry->what, sizeof entry->what, format, args);
    va_end(args);
}

void report_caption(struct report *report, const char *format, ...)
{
    va_list args;
    struct goal *entry = &report->goals[report->goal_count - 1];
    va_start(args, format);
    vsnprintf(entry->caption, sizeof entry->caption, format, args);
    va_end(args);
}

void report_summary(struct report *report, double ratio, const char *format, ...)
{
    va_list args;
    struct goal *entry = add_goal(report, (struct goal){.relation = AT_MOST, .gate = NO_GATE, .measured = ratio});
    va_start(args, format);
    vsnprintf(entry->caption, sizeof entry->caption, format, args);
    va_end(args);
}

/* What is no number holds nowhere. */
static bool holds(const struct goal *goal, double limit)
{
    return goal->relation == AT_MOST ? goal->measured <= limit : goal->measured >= limit;
}

static bool gate_missed(const struct goal *goal)
{
    return goal->gate != NO_GATE && !holds(goal, goal->gate);
}

static int by_id(const void *a, const void *b)
{
    const struct goal *x = a, *y = b;
    int numbers = atoi(x->id + 1) - atoi(y->id + 1);
    return numbers ? numbers : x->order - y->order;
}

static const char *caption_of(const struct goal *goal)
{
    return *goal->caption ? goal->caption : goal->what;
}

static void print_measurements(const struct report *report)
{
    const char *heading = "\n==== measurements\n";
    for (int i = 0; i < report->goal_count; i++) {
        const struct goal *goal = &report->goals[i];
        if (goal->gate != NO_GATE)
            continue;
        printf("%s  %-80s %9.2f  %s\n", heading, caption_of(goal), goal->measured, which_is_better(goal->relation));
        heading = "";
    }
}

/* Returns whether all of them hold. */
static bool print_gates(const struct report *report)
{
    const char *heading = "\n==== gates\n";
    bool kept = true;
    for (int i = 0; i < report->goal_count; i++) {
        const struct goal *goal = &report->goals[i];
        if (goal->gate == NO_GATE)
            continue;
        printf("%s  %-80s %9.3f  %s %-6g %s\n", heading, caption_of(goal), goal->measured,
               goal->relation == AT_MOST ? "<=" : ">=", goal->gate, gate_missed(goal) ? "GATE MISSED" : "ok");
        heading = "";
        kept = kept && !gate_missed(goal);
    }
    return kept;
}

static void json_goal(FILE *file, const struct goal *goal)
{
    fprintf(file, "{\"id\": \"%s\", \"what\": \"%s\", \"relation\": \"%s\", \"goal\": %g, \"gate\": ", goal->id, goal->what,
            goal->relation == AT_MOST ? "at most" : "at least", goal->goal);
    json_number(file, goal->gate, goal->gate != NO_GATE);
    fprintf(file, ", \"measured\": %.4f, \"met\": %s, \"gate_missed\": %s}", goal->measured,
            holds(goal, goal->goal) ? "true" : "false", gate_missed(goal) ? "true" : "false");
}

static void json_goals(FILE *file, const struct report *report)
{
    struct goal goals[MAX_GOALS];
    size_t count = 0;
    for (int i = 0; i < report->goal_count; i++) {
        if (report->goals[i].id)
            goals[count++] = report->goals[i];
    }
    qsort(goals, count, sizeof *goals, by_id);
    for (size_t i = 0; i < count; i++) {
        fputs(i ? ",\n    " : "\n    ", file);
        json_goal(file, &goals[i]);
    }
}

static void write_json(const struct report *report, const char *path, const struct effort *effort)
{
    FILE *file = fopen(path, "w");
    if (!file)
        die("cannot write %s", path);
    fprintf(file, "{\n  \"schema\": 1,\n  \"library\": \"%s\",\n  \"repetitions\": %ld,\n  \"slices\": %ld,\n  \"results\": [",
            rl_version(), effort->repetitions, effort->slices);
    rewind(report->json);
    for (int c; (c = fgetc(report->json)) != EOF;)
        fputc(c, file);
    fputs("\n  ],\n  \"goals\": [", file);
    json_goals(file, report);
    fputs("\n  ]\n}\n", file);
    if (fclose(file))
        die("cannot write %s", path);
}

bool report_end(struct report *report, const char *path, const struct effort *effort)
{
    if (path)
        write_json(report, path, effort);
    fclose(report->json);
    print_measurements(report);
    bool kept = print_gates(report);
    if (*report->failed)
        printf("FAILED:%s\n", report->failed);
    return kept && !*report->failed;
}
