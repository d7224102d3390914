/* SPDX-License-Identifier: MIT */
/* watch.c - redraws the table of locks once a second.
 *
 * The work of one refresh is bounded, however many keys and locks there are: it continues the search for names by a few pages, and inspects
 * the locks on the screen and a few of the others in turn. Those that are in a deadlock or have waiters thus move to the top. */
#include "watch.h"

#include "common/cause.h"
#include "common/clock.h"
#include "find.h"
#include "look.h"
#include "screen.h"
#include "survey.h"
#include "terminal/escape.h"
#include "terminal/say.h"
#include "terminal/wrap.h"

#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum { PAUSE_MS = 1000, PAGES = 10 /* for each server */, OTHERS = 50, MOST_NAMES = 10000, MOST_ROWS = 200 };
enum { STEP_MS = 1000 }; /* a step of a refresh begins no further request after this time */
enum urgency { GONE = -1, CALM, CONTENDED, DEADLOCKED };

struct watch {
    rl_client *client;
    rl_report *report;
    const char *pattern;
    struct names names;
    struct pass {
        uint64_t cursor;
        size_t found;
        bool ended; /* at the last key, at MOST_NAMES, or by a failure */
    } passes[RL_MAX_NODES];
    size_t servers, failed;
    int failure;      /* why locks may be missing, or RL_OK */
    bool slow_search; /* this pass or the last one needed several refreshes */
    bool resumed;     /* this pass did */
    bool capped;      /* the last pass ended at MOST_NAMES */
    size_t turn;      /* the next of the names that are not on the screen */
};

/* ---- Asking the servers ---------------------------------------------------------------------------------------------------------- */

/* Returns the status of the last request. */
static int search_server(struct watch *watch, size_t server)
{
    struct pass *pass = &watch->passes[server];
    int64_t end = now_ms() + STEP_MS;
    int rc = RL_OK;

    for (int page = 0; !pass->ended && page < PAGES && now_ms() < end; page++) {
        size_t before = watch->names.count;

        rc = rl_find_locks(watch->client, server, watch->pattern, &pass->cursor, names_add, &watch->names, watch->report);
        pass->found += watch->names.count - before;
        pass->ended = rc || !pass->cursor || pass->found >= MOST_NAMES;
        watch->servers = rl_report_count(watch->report);
    }
    return rc;
}

/* A lock is on most servers, so it is found unless most fail. A name is forgotten once a whole pass has not found it. */
static void search(struct watch *watch)
{
    bool complete = true, capped = false;
    int failure = RL_OK;

    for (size_t i = 0; i == 0 || i < watch->servers; i++) {
        int rc = search_server(watch, i);
        failure = rc ? rc : failure;
        watch->failed += rc != RL_OK;
        complete = complete && watch->passes[i].ended;
        capped = capped || (watch->passes[i].found >= MOST_NAMES && watch->passes[i].cursor);
    }
    names_sort(&watch->names);
    if (failure && watch->failed > watch->servers / 2)
        watch->failure = failure;
    watch->slow_search = !complete || watch->resumed;
    watch->resumed = !complete;
    if (!complete)
        return;
    if (watch->failed <= watch->servers / 2) {
        watch->failure = RL_OK;
        names_drop_stale(&watch->names);
    }
    watch->failed = 0;
    watch->capped = capped;
    memset(watch->passes, 0, sizeof watch->passes);
}

/* A pattern without special characters is a name, and needs no search. */
static void look_up(struct watch *watch)
{
    struct look look;
    int rc = look_at(watch->client, watch->pattern, strlen(watch->pattern), watch->report, &look);

    watch->failure = rc < 0 ? rc : RL_OK;
    if (rc == RL_BUSY && !look_found_nothing(&look))
        names_add(watch->pattern, strlen(watch->pattern), &watch->names);
    names_sort(&watch->names);
}

/* Updates the name's rank, and adds its row if there is a table. */
static void inspect(struct watch *watch, struct name *name, struct table *table)
{
    struct look look;

    look_at(watch->client, name->text, name->length, watch->report, &look);
    if (look_found_nothing(&look)) {
        name->rank = GONE;
        return;
    }
    look_for_holders(watch->client, &look);
    name->rank = look.holder.deadlocked ? DEADLOCKED : look.holder.waiting || *look.holder.waits_for ? CONTENDED : CALM;
    if (table)
        look_add_row(table, &look);
    holders_free(&look.all);
}

static void inspect_others(struct watch *watch, size_t rows)
{
    struct names *names = &watch->names;
    int64_t end = now_ms() + STEP_MS;

    for (size_t i = 0; names->count > rows && i < OTHERS && i < names->count && now_ms() < end && screen_wait(0); i++)
        inspect(watch, &names->at[watch->turn++ % names->count], NULL);
}

/* Fills the table, the most urgent locks first. Returns how many locks are known. */
static size_t inspect_shown(struct watch *watch, size_t rows, struct table *table)
{
    struct names *names = &watch->names;
    struct name *chosen[MOST_ROWS];
    int64_t end = now_ms() + STEP_MS;
    size_t count = 0, known = 0;

    for (int rank = DEADLOCKED; rank >= CALM; rank--)
        for (size_t i = 0; i < names->count && count < rows; i++)
            if (names->at[i].rank == rank)
                chosen[count++] = &names->at[i];
    for (size_t i = 0; i < count && now_ms() < end && screen_wait(0); i++)
        inspect(watch, chosen[i], table);
    for (size_t i = 0; i < names->count; i++)
        known += names->at[i].rank != GONE;
    return known;
}

/* ---- The screen ------------------------------------------------------------------------------------------------------------------ */

static size_t count_lines(const char *text)
{
    size_t lines = 0;

    for (; *text; text++)
        lines += *text == '\n';
    return lines;
}

static void print_line(FILE *out, char *line, size_t width)
{
    fprintf(out, "%s\n", wrap_shorten(line, width));
}

static void print_title(FILE *out, const struct survey *survey, size_t width)
{
    char line[120], clock[16] = "";
    struct tm local;

    if (localtime_r((time_t[]){time(NULL)}, &local))
        strftime(clock, sizeof clock, "%H:%M:%S", &local);
    snprintf(line, sizeof line, "redlatch   %s   %zu of %zu server%s up   q quits", clock, survey->count - survey->failing,
             survey->count, survey->count == 1 ? "" : "s");
    print_line(out, line, width);
    fputc('\n', out);
}

/* The last line says whether these are all locks. */
static void print_footer(FILE *out, const struct watch *watch, size_t shown, size_t known, size_t width)
{
    const char *more = watch->capped || watch->names.incomplete ? " or more" : "";
    char line[200], counts[100] = "";

    if (shown < known || *more)
        snprintf(counts, sizeof counts, "Showing %zu of %zu%s locks", shown, known, more);
    else
        snprintf(counts, sizeof counts, "%zu lock%s", known, known == 1 ? "" : "s");
    if (watch->failure)
        snprintf(line, sizeof line, "%s; some may be missing: %s", counts,
                 watch->failure == RL_E_AUTH ? "access denied" : "the search failed");
    else if (watch->slow_search)
        snprintf(line, sizeof line, "%s; some may be missing while the search goes on", counts);
    else
        snprintf(line, sizeof line, "%s%s", counts, shown < known ? ", contended ones first; a PATTERN narrows the list" : "");
    print_line(out, line, width);
}

/* Returns false if out of memory. */
static bool refresh(struct watch *watch)
{
    size_t width = terminal_columns(STDOUT_FILENO), lines = terminal_lines(STDOUT_FILENO), size;
    struct table table = look_table();
    struct survey survey;
    char *text = NULL;
    FILE *out = open_memstream(&text, &size);

    if (!out)
        return false;
    table.longest = width; /* or one name could fill the screen */
    survey_take(watch->client, watch->report, &survey);
    print_title(out, &survey, width);
    if (survey.count > lines / 3) /* the locks need room, too */
        table_truncate(&survey.servers, 1 + lines / 3);
    survey_print(&survey, out, width);
    size_t used = (fflush(out) == 0 ? count_lines(text) : 0) + 2, room = lines > used ? lines - used : 0;
    size_t rows = room > MOST_ROWS ? MOST_ROWS : room ? room - 1 : 0;

    inspect_others(watch, rows);
    size_t known = inspect_shown(watch, rows, &table), fitting = table_rows_within(&table, width, room);
    table_truncate(&table, fitting);
    bool complete = table_print(&table, out, width);
    if (fitting)
        fputc('\n', out);
    print_footer(out, watch, fitting ? fitting - 1 : 0, known, width);
    complete = fclose(out) == 0 && complete;
    if (complete)
        screen_draw(text, lines);
    free(text);
    return complete;
}

int watch_locks(rl_client *client, const char *pattern, rl_report *report)
{
    struct watch watch = {.client = client, .report = report, .pattern = pattern};
    void (*find)(struct watch *) = strpbrk(pattern, "*?[\\") ? search : look_up;
    int code = 0;

    find(&watch);
    if (watch.failure && (watch.failure != RL_E_NO_QUORUM || cause_is_permanent(report))) {
        names_free(&watch.names);
        return say_failure("status", watch.failure, report);
    }
    screen_open();
    while (!(code = refresh(&watch) ? 0 : EXIT_SYSTEM) && screen_wait(PAUSE_MS))
        find(&watch);
    screen_close();
    names_free(&watch.names);
    if (code)
        say("out of memory");
    return code;
}
