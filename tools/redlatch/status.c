/* SPDX-License-Identifier: MIT */
/* status.c - `redlatch status`, `wait` and `break`: they look at locks, and take none. */
#include "cause.h"
#include "commands.h"
#include "enclosing.h"
#include "escape.h"
#include "find.h"
#include "holders.h"
#include "json.h"
#include "rotation.h"
#include "say.h"
#include "servers.h"
#include "table.h"
#include "tree.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum { HELD = 0, FREE = 1 };                           /* exit statuses; the third is EXIT_UNAVAILABLE */
enum { FIRST_PAUSE_MS = 20, LONGEST_PAUSE_MS = 1000 }; /* of `wait`, between two looks */
enum { COUNTS_SIZE = 64 };

/* A look at one lock. */
struct look {
    const char *name;
    size_t name_len;
    int rc; /* of rl_inspect */
    struct holder holder;
    struct holders all; /* only after list_holders */
    rl_report *report;
};

static int look_at_bytes(rl_client *client, const char *name, size_t length, rl_report *report, struct look *ret)
{
    *ret = (struct look){.name = name, .name_len = length, .report = report};
    ret->rc = rl_inspect(client, name, length, report);
    holder_read(report, &ret->holder);
    return ret->rc;
}

static int look_at(rl_client *client, const char *name, rl_report *report, struct look *ret)
{
    return look_at_bytes(client, name, strlen(name), report, ret);
}

/* The caller frees look->all. */
static void list_holders(rl_client *client, struct look *look)
{
    holders_find(client, look->name, look->name_len, look->report, &look->all);
    holders_find_waits(client, look->name, look->name_len, &look->all);
    look->holder = look->all.main;
}

/* ---- status -------------------------------------------------------------------------------------------------------------------------- */

/* Held by whom most servers name, if those are a majority. */
static const char *state_of(const struct look *look)
{
    if (look->rc == RL_OK)
        return "free";
    if (look->rc != RL_BUSY)
        return "unknown";
    if (!look->holder.servers)
        return "being passed on";
    return look->holder.servers > rl_report_count(look->report) / 2 ? "held" : "undecided";
}

static rl_node_result server(const struct look *look, size_t i)
{
    rl_node_result node = {.size = sizeof node};
    if (rl_report_node(look->report, i, &node) == RL_OK && strstr(node.node, "://"))
        node.node = strstr(node.node, "://") + 3;
    return node;
}

static void print_json_holders(const struct holders *holders)
{
    static const char *const modes[] = {[MODE_EXCLUSIVE] = "exclusive", [MODE_SHARED] = "shared", [MODE_PERMIT] = "permit"};

    json_open("holders", '[');
    for (size_t i = 0; i < holders->held; i++) {
        const struct holder *holder = &holders->at[i];
        json_open(NULL, '{');
        json_text("mode", modes[holder->mode]);
        json_number("permit", holder->permit);
        json_text("id", holder->id);
        json_text("holder", holder->label);
        json_number("left_ms", holder->left_ms);
        json_text("waits_for", holder->waits_for);
        json_number("deadlocked", holder->deadlocked);
        json_close('}');
    }
    json_close(']');
}

static void print_json(const struct look *look)
{
    json_open(NULL, '{');
    json_bytes("name", look->name, look->name_len);
    json_text("state", state_of(look));
    json_text("holder", look->holder.label);
    json_text("id", look->holder.id);
    json_number("left_ms", look->holder.left_ms);
    json_number("fence", look->holder.fence);
    json_number("waiting", look->holder.waiting);
    json_open("servers", '[');
    for (size_t i = 0; i < rl_report_count(look->report); i++) {
        rl_node_result node = server(look, i);
        json_open(NULL, '{');
        json_text("server", node.node);
        json_text("said", rl_stroutcome(node.outcome));
        json_text("text", node.text);
        json_text("id", node.holder_id);
        json_number("left_ms", node.holder_left_ms);
        json_number("grace_elapsed_ms", node.grace_elapsed_ms);
        json_number("rtt_us", node.rtt_us);
        json_close('}');
    }
    json_close(']');
    print_json_holders(&look->all);
    json_close('}');
}

/* Describes the readers and permits, as in "1 reader, 2 permits". Returns text, which is empty if there are none. */
static const char *count_holders(const struct holders *holders, const char *separator, char text[COUNTS_SIZE])
{
    size_t readers = 0, permits = 0;
    int length = 0;

    for (size_t i = 0; i < holders->held; i++) {
        readers += holders->at[i].mode == MODE_SHARED;
        permits += holders->at[i].mode == MODE_PERMIT;
    }
    *text = '\0';
    if (readers)
        length = snprintf(text, COUNTS_SIZE, "%zu reader%s%s", readers, readers == 1 ? "" : "s", permits ? separator : "");
    if (permits)
        snprintf(text + length, COUNTS_SIZE - (size_t)length, "%zu permit%s", permits, permits == 1 ? "" : "s");
    return text;
}

/* Returns the longest ttl that the grace periods of a quorum allow, or -1 if they are no obstacle. */
static int64_t grantable_ms(const struct look *look)
{
    size_t servers = rl_report_count(look->report),
           quorum = servers_settings()->quorum ? servers_settings()->quorum : servers / 2 + 1;
    int64_t longest = 0;

    for (size_t i = 0; i < servers; i++) {
        int64_t ms = server(look, i).grace_elapsed_ms ? server(look, i).grace_elapsed_ms : INT64_MAX;
        size_t granting = 0;

        for (size_t j = 0; j < servers; j++)
            granting += !server(look, j).grace_elapsed_ms || server(look, j).grace_elapsed_ms >= ms;
        if (granting >= quorum && ms > longest)
            longest = ms;
    }
    return longest == INT64_MAX ? -1 : longest;
}

/* A lock without a key may still have a holder whom the servers have forgotten. */
static void print_state(const struct look *look)
{
    int64_t ms = look->rc == RL_OK ? grantable_ms(look) : -1;

    if (ms < 0)
        printf("   %s", state_of(look));
    else if (ms < 1000 || servers_settings()->max_ttl_ms)
        printf("   in a grace period: a forgotten holder may still be working, so requests wait");
    else
        printf("   free for a ttl of up to %lld s; a longer one waits for the grace period", (long long)ms / 1000);
}

enum { WAIT_TEXT = 160 };

/* Returns "" if the holder is not known to wait. */
static const char *wait_words(const struct holder *holder, const char *before, char text[WAIT_TEXT])
{
    char more[32] = "";

    if (!*holder->waits_for)
        return "";
    if (holder->wanted_names > 1)
        snprintf(more, sizeof more, " and %u more", holder->wanted_names - 1);
    snprintf(text, WAIT_TEXT, "%swaits for %s%s%s", before, holder->waits_for, more, holder->deadlocked ? " (DEADLOCK)" : "");
    return text;
}

/* Programs parse the piped form of this line and of those below it, so that form never changes. */
static void print_line(const struct look *look, bool terminal)
{
    const struct holder *holder = &look->holder;
    const char *state = state_of(look);
    char wait[WAIT_TEXT], counts[COUNTS_SIZE];

    print_escaped(look->name, look->name_len);
    print_state(look);
    if (!strcmp(state, "held"))
        printf(" by %s   id %s", *holder->label ? holder->label : "another program", holder->id);
    if (holder->fence)
        printf("   fence %lld", (long long)holder->fence);
    if (holder->left_ms >= 0)
        printf("   free in %.1f s at the latest, unless it is renewed", (double)holder->left_ms / 1000);
    if (holder->waiting)
        printf("   %u %s", holder->waiting, terminal ? "waiting" : "wait");
    if (*count_holders(&look->all, "   ", counts))
        printf("   %s", counts);
    puts(wait_words(holder, "   holder ", wait));
}

/* The first line says all about an exclusive holder. */
static void print_holders(const struct holders *holders)
{
    char wait[WAIT_TEXT];

    for (size_t i = 0; i < holders->held; i++) {
        const struct holder *holder = &holders->at[i];
        if (holder->mode == MODE_EXCLUSIVE)
            continue;
        if (holder->mode == MODE_PERMIT)
            printf("  permit %d", holder->permit);
        else
            printf("  reader");
        printf("   id %s   %s   %.1f s left%s\n", holder->id, *holder->label ? holder->label : "-", (double)holder->left_ms / 1000,
               wait_words(holder, "   ", wait));
    }
}

static void print_servers(const struct look *look)
{
    char line[1000];

    if (rl_report_count(look->report) == 0) {
        rl_report_format(look->report, line, sizeof line);
        printf("  %s\n", line);
    }
    for (size_t i = 0; i < rl_report_count(look->report); i++) {
        rl_node_result node = server(look, i);
        const char *text = node.cause;
        printf("  ");
        print_escaped(node.node, strlen(node.node));
        printf("   %s%s%s", *node.holder_id ? node.holder_id : rl_stroutcome(node.outcome), *text ? ": " : "", text);
        if (node.holder_left_ms >= 0)
            printf("   %.2f s", (double)node.holder_left_ms / 1000);
        if (node.rtt_us >= 0)
            printf("   %.1f ms", (double)node.rtt_us / 1000);
        putchar('\n');
    }
}

static const char *const columns[] = {"NAME", "STATE", "HOLDER", "ID", "FENCE", "EXPIRES", "WAITING"};
enum { COLUMNS = sizeof columns / sizeof *columns };

static void add_time(struct table *table, int64_t ms)
{
    long long s = ms / 1000;

    if (ms < 0)
        table_addf(table, "-");
    else if (s < 60)
        table_addf(table, "%lld.%llds", s, (long long)ms % 1000 / 100);
    else if (s < 3600)
        table_addf(table, "%lldm%02llds", s / 60, s % 60);
    else if (s < 86400)
        table_addf(table, "%lldh%02lldm", s / 3600, s % 3600 / 60);
    else
        table_addf(table, "%lldd%02lldh", s / 86400, s % 86400 / 3600);
}

/* Adds the header, unless the table has it already. */
static void add_header(struct table *table, const char *const *names)
{
    for (size_t i = table->count; i < table->columns; i++)
        table_addf(table, "%s", names[i]);
}

static void add_row(struct table *table, const struct look *look)
{
    const struct holder *holder = &look->holder;
    char wait[WAIT_TEXT], counts[COUNTS_SIZE];

    add_header(table, columns);
    table_add(table, look->name, look->name_len);
    if (*count_holders(&look->all, ", ", counts))
        table_addf(table, "%s (%s)", state_of(look), counts);
    else
        table_addf(table, "%s", state_of(look));
    if (holder->others)
        table_addf(table, "%s and %u more%s", *holder->label ? holder->label : "-", holder->others, wait_words(holder, ", ", wait));
    else
        table_addf(table, "%s%s", *holder->label ? holder->label : "-", wait_words(holder, ", ", wait));
    table_addf(table, "%s", *holder->id ? holder->id : "-");
    if (holder->fence)
        table_addf(table, "%lld", (long long)holder->fence);
    else
        table_addf(table, "-");
    add_time(table, holder->left_ms);
    table_addf(table, "%u", holder->waiting);
}

/* Prints the readers and permits for a terminal. Returns false without memory. */
static bool print_holder_table(const struct holders *holders)
{
    static const char *const names[] = {"MODE", "HOLDER", "ID", "EXPIRES"};
    struct table table = {.columns = sizeof names / sizeof *names};
    char wait[WAIT_TEXT];

    for (size_t i = 0; i < holders->held; i++) {
        const struct holder *holder = &holders->at[i];
        if (holder->mode == MODE_EXCLUSIVE)
            continue;
        add_header(&table, names);
        if (holder->mode == MODE_PERMIT)
            table_addf(&table, "permit %d", holder->permit);
        else
            table_addf(&table, "reader");
        table_addf(&table, "%s%s", *holder->label ? holder->label : "-", wait_words(holder, ", ", wait));
        table_addf(&table, "%s", holder->id);
        add_time(&table, holder->left_ms);
    }
    return table_print(&table);
}

/* Prints each server's answer for a terminal. Returns false without memory. */
static bool print_server_table(const struct look *look)
{
    static const char *const names[] = {"SERVER", "HOLDER ID", "EXPIRES", "LATENCY", "ANSWER"};
    struct table table = {.columns = sizeof names / sizeof *names};

    for (size_t i = 0; i < rl_report_count(look->report); i++) {
        rl_node_result node = server(look, i);
        char answer[1000];

        add_header(&table, names);
        table_add(&table, node.node, strlen(node.node));
        table_addf(&table, "%s", *node.holder_id ? node.holder_id : "-");
        add_time(&table, node.holder_left_ms);
        if (node.rtt_us >= 0)
            table_addf(&table, "%.1fms", (double)node.rtt_us / 1000);
        else
            table_addf(&table, "-");
        snprintf(answer, sizeof answer, "%s%s%s", *node.holder_id ? "held" : rl_stroutcome(node.outcome), *node.cause ? ": " : "",
                 node.cause);
        table_add(&table, answer, strlen(answer));
    }
    return table_print(&table);
}

/* Prints what follows the first line of `status NAME`. */
static void print_details(const struct look *look, bool terminal)
{
    if (!terminal || rl_report_count(look->report) == 0) {
        print_holders(&look->all);
        print_servers(look);
    } else if (!print_holder_table(&look->all) || !print_server_table(look)) {
        say("out of memory; lines may be missing");
    }
}

/* On stderr, what the lines on stdout do not tell. */
static void explain(const struct options *options, const struct look *look)
{
    static const char once_reserved[] = "redlatch-";

    if (options->all && look->rc < 0)
        say_failure("status", look->rc, look->report);
    if (options->all)
        return;
    if (look->rc == RL_E_INVALID)
        say_failure(look->name, look->rc, NULL);
    else if (!strncmp(look->name, once_reserved, strlen(once_reserved)))
        say("%s: note: version 0.2 treats names that start with '%s' as reserved, and cannot use this lock", look->name,
            once_reserved);
    say_advice(look->name, look->report);
}

/* Returns the exit status for this lock. With --all, one that is free by now is left out. table: NULL, or where its row goes. */
static int show(const struct options *options, rl_client *client, const char *name, size_t length, rl_report *report,
                struct table *table)
{
    struct look look;
    int rc = look_at_bytes(client, name, length, report, &look);

    if (options->all && rc == RL_OK)
        return FREE;
    if (options->json || !options->quiet)
        list_holders(client, &look);
    if (options->json) {
        print_json(&look);
    } else if (table) {
        add_row(table, &look);
    } else if (!options->quiet) {
        bool terminal = isatty(STDOUT_FILENO);

        print_line(&look, terminal);
        if (!options->all)
            print_details(&look, terminal);
    }
    if (!options->json)
        fflush(stdout);
    if (!options->json || rc < 0)
        explain(options, &look);
    if (look.all.error)
        say("%.*s: holders may be missing: %s", (int)length, name, rl_strstatus(look.all.error));
    holders_free(&look.all);
    return rc == RL_BUSY ? HELD : rc == RL_OK ? FREE : rc == RL_E_AUTH && !options->all ? EXIT_REFUSED : EXIT_UNAVAILABLE;
}

/* 0 if there is one, 1 if there is none, or what is wrong. */
static int show_all(const struct options *options, rl_client *client, rl_report *report)
{
    struct names names = {0};
    struct table table = {.columns = COLUMNS};
    bool aligned = isatty(STDOUT_FILENO) && !options->quiet;
    int trouble = find_names(client, *options->operands ? *options->operands : "*", report, &names), code = FREE;

    for (size_t i = 0; i < names.count; i++) {
        int one = show(options, client, names.at[i].text, names.at[i].length, report, aligned ? &table : NULL);
        code = one == HELD && code == FREE ? HELD : one == EXIT_UNAVAILABLE ? one : code;
    }
    names_free(&names);
    if (!table_print(&table))
        return say("out of memory; locks may be missing"), EXIT_SYSTEM;
    return trouble ? trouble : code;
}

static int show_each(const struct options *options, rl_client *client, rl_report *report)
{
    int code = HELD;

    for (char **name = options->operands; *name; name++) {
        int one = show(options, client, *name, strlen(*name), report, NULL);
        code = one > code ? one : code;
    }
    return code;
}

int status_command(struct options *options)
{
    rl_client *client;
    rl_report *report;
    int code;

    if (options->all && options->operands[0] && options->operands[1])
        return say("status: --all takes at most one PATTERN; quote it"), EXIT_USAGE;
    if (!options->all && !options->operands[0])
        return say("status: expected a NAME, or --all"), EXIT_USAGE;
    if ((code = servers_client(options, &client)))
        return code;
    if (rl_report_new(&report))
        return EXIT_SYSTEM;
    if (options->json) {
        json_open(NULL, '{');
        json_open("locks", '[');
    }
    code = options->all ? show_all(options, client, report) : show_each(options, client, report);
    if (options->json) {
        json_close(']');
        json_close('}');
    }
    rl_report_free(report);
    servers_close(client);
    return code;
}

/* ---- wait ---------------------------------------------------------------------------------------------------------------------------- */

/* Before any server has answered, errors are retried only until `retry_until`. Servers that fail later may come back. */
static bool is_worth_waiting(const struct look *look, bool answered, int64_t retry_until)
{
    if (look->rc == RL_BUSY || answered)
        return true;
    if (look->rc == RL_E_AUTH)
        return rotation_happened();
    return look->rc == RL_E_NO_QUORUM && !cause_is_permanent(look->report) && now_ms() < retry_until;
}

/* It does not stand in the lock's queue: there it would get the lock. */
int wait_command(struct options *options)
{
    int64_t pause_ms = FIRST_PAUSE_MS, end = options->wait_ms == RL_FOREVER ? INT64_MAX : now_ms() + options->wait_ms;
    int64_t retry_until = options->wait_ms == RL_FOREVER ? now_ms() + RETRY_ERRORS_MS : end;
    const char *name = options->operands[0];
    struct look look = {0};
    rl_client *client;
    rl_report *report;
    bool answered = false;

    if (!name || options->operands[1])
        return say("wait: expected exactly one NAME"), EXIT_USAGE;
    int code = servers_client(options, &client);
    if (code)
        return code;
    if (rl_report_new(&report))
        return EXIT_SYSTEM;
    if (options->wait_ms)
        enclosing_warn_of_wait(client, name);
    while (look_at(client, name, report, &look) != RL_OK && is_worth_waiting(&look, answered, retry_until) && now_ms() < end) {
        int64_t left = end - now_ms(), pause = pause_ms / 2 + rand() % (pause_ms / 2);
        answered = answered || look.rc == RL_BUSY;
        pause = pause < left ? pause : left;
        nanosleep((struct timespec[]){timespec_of_ms(pause)}, NULL);
        pause_ms = pause_ms * 2 < LONGEST_PAUSE_MS ? pause_ms * 2 : LONGEST_PAUSE_MS;
    }
    if (look.rc == RL_BUSY) {
        char words[120];
        say("%s: %s", name, holder_words(&look.holder, words, sizeof words));
        code = EXIT_BUSY;
    } else if (look.rc) {
        code = say_failure(name, look.rc, report);
    }
    rl_report_free(report);
    servers_close(client);
    return code;
}

/* ---- break --------------------------------------------------------------------------------------------------------------------------- */

static bool is_confirmed(const struct options *options, const struct holder *holder)
{
    char question[400], words[120];

    snprintf(question, sizeof question, "%.100s is %s. If the holder is still running, two may work at once. Break the lock?",
             options->operands[0], holder_words(holder, words, sizeof words));
    return say_ask(options->yes, question);
}

/* Replaces look->holder with the one that has this id. Returns false if there is none. */
static bool choose_holder(rl_client *client, struct look *look, const char *id)
{
    list_holders(client, look);
    for (size_t i = 0; i < look->all.count; i++)
        if (strcasecmp(look->all.at[i].id, id) == 0)
            look->holder = look->all.at[i];
    look->holder.others = 0; /* they are left alone */
    holders_free(&look->all);
    return strcasecmp(look->holder.id, id) == 0;
}

/* Returns the exit status. The token is compared again on each server. */
static int take_away(const struct options *options, rl_client *client, rl_report *report)
{
    const char *name = options->operands[0];
    struct look look;
    rl_lock *lock;
    int rc = look_at(client, name, report, &look);

    if (rc < 0)
        return say_failure(name, rc, report);
    bool found = choose_holder(client, &look, options->id);
    if (!found && look.all.error)
        return say_failure(name, look.all.error, NULL);
    if (!found)
        return say("%s: not held by %s", name, options->id), EXIT_LOST;
    if (!is_confirmed(options, &look.holder))
        return EXIT_USAGE;
    rc = rl_lock_import(client, name, strlen(name), look.holder.token, 0, &lock);
    if (!rc)
        rc = rl_release_with(lock, 0, report);
    return rc ? say_failure(name, rc, report) : 0;
}

int break_command(struct options *options)
{
    rl_client *client;
    rl_report *report;

    if (!options->id || !*options->id || !options->operands[0] || options->operands[1])
        return say("break: expected --id ID, as shown by 'redlatch status', and one NAME"), EXIT_USAGE;
    int code = servers_client(options, &client);
    if (code)
        return code;
    if (rl_report_new(&report))
        return EXIT_SYSTEM;
    code = take_away(options, client, report);
    rl_report_free(report);
    servers_close(client);
    return code;
}
