/* SPDX-License-Identifier: MIT */
/* enclosing.c - reads and writes REDLATCH_HELD, REDLATCH_HOLDERS and REDLATCH_LEADERS. */
#include "enclosing.h"

#include "common/servers.h"
#include "keepers.h"
#include "terminal/escape.h"
#include "terminal/say.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define HELD_VARIABLE "REDLATCH_HELD"
#define HOLDERS_VARIABLE "REDLATCH_HOLDERS"
#define LEADERS_VARIABLE "REDLATCH_LEADERS"
enum { NAME_SIZE = 4 * RL_MAX_NAME + 1, LEADER_SIZE = 4 * RL_MAX_LABEL + 1 + NAME_SIZE };
enum { HELD_DIGITS = 8, ID_DIGITS = 16, LOOKS = 3, LOOK_INTERVAL_MS = 50 };
enum field { FENCE = 1, TTL, HOLDER_ID, KEEPER_ID }; /* of an entry in REDLATCH_HELD */

static const char *entries(const char *variable)
{
    const char *value = getenv(variable);
    return value ? value : "";
}

static bool prepend(const char *variable, const char *entry)
{
    char *all;

    if (asprintf(&all, "%s %s", entry, entries(variable)) < 0)
        return false;
    bool added = setenv(variable, all, 1) == 0; /* NOLINT(concurrency-mt-unsafe): the command's process has one thread */
    free(all);
    return added;
}

bool enclosing_add(const char *token, int64_t fence, int64_t ttl_ms, uint64_t holder, pid_t keeper)
{
    char id[KEEPER_ID_SIZE], entry[80 + KEEPER_ID_SIZE];

    keeper_identify(keeper, id);
    snprintf(entry, sizeof entry, "%.*s:%lld:%lld:%016" PRIx64 ":%s", HELD_DIGITS, token, (long long)fence, (long long)ttl_ms,
             holder, id);
    return prepend(HELD_VARIABLE, entry);
}

static const char *next_entry(const char *at)
{
    at += strcspn(at, " ");
    return at + strspn(at, " ");
}

/* The text from a field of the entry on; "" if the entry has no such field. */
static const char *field_of(const char *entry, enum field field)
{
    for (int i = 0; i < (int)field; i++) {
        entry += strcspn(entry, ": ");
        if (*entry++ != ':') /* NOLINT(clang-analyzer-security.ArrayBound): strcspn stops at the NUL */
            return "";
    }
    return entry;
}

/* The innermost entry for this token whose run has not ended, or NULL. */
static const char *find_running(const char *token)
{
    for (const char *at = entries(HELD_VARIABLE); *at; at = next_entry(at)) /* NOLINT(clang-analyzer-security.ArrayBound) */
        if (strcspn(at, ": ") == HELD_DIGITS && strncmp(at, token, HELD_DIGITS) == 0 && !keeper_has_ended(field_of(at, KEEPER_ID)))
            return at;
    return NULL;
}

static bool holder_has_ended(const char *id)
{
    for (const char *at = entries(HELD_VARIABLE); *at; at = next_entry(at)) /* NOLINT(clang-analyzer-security.ArrayBound) */
        if (strncmp(field_of(at, HOLDER_ID), id, ID_DIGITS) == 0)
            return !find_running(at);
    return false;
}

bool enclosing_add_holder(uint64_t holder, const char *name)
{
    char entry[ID_DIGITS + 1 + NAME_SIZE];
    size_t length = (size_t)snprintf(entry, sizeof entry, "%016" PRIx64 ":", holder);

    escape(entry + length, sizeof entry - length, name, strlen(name), " \\");
    return prepend(HOLDERS_VARIABLE, entry);
}

static const char *leader_entry(char entry[LEADER_SIZE], const char *label, const char *name)
{
    size_t length = strlen(escape(entry, LEADER_SIZE - NAME_SIZE, label, strlen(label), " \\:"));

    entry[length++] = ':';
    escape(entry + length, NAME_SIZE, name, strlen(name), " \\");
    return entry;
}

bool enclosing_add_leader(const char *label, const char *name)
{
    char entry[LEADER_SIZE];

    return prepend(LEADERS_VARIABLE, leader_entry(entry, label, name));
}

/* Is there an entry that has this text after its first `skip` bytes? */
static bool has_entry(const char *variable, size_t skip, const char *text)
{
    for (const char *at = entries(variable); *at; at += strspn(at, " ")) { /* NOLINT(clang-analyzer-security.ArrayBound) */
        size_t length = strcspn(at, " ");
        if (length == skip + strlen(text) && strncmp(at + skip, text, length - skip) == 0)
            return true;
        at += length;
    }
    return false;
}

bool enclosing_has_name(const char *name)
{
    char escaped[NAME_SIZE];

    return has_entry(HOLDERS_VARIABLE, ID_DIGITS + 1, escape(escaped, sizeof escaped, name, strlen(name), " \\"));
}

bool enclosing_leads(const struct holder *holder, const char *name)
{
    char entry[LEADER_SIZE], label[sizeof holder->label];

    unescape(memcpy(label, holder->label, sizeof label));
    return holder->servers && has_entry(LEADERS_VARIABLE, 0, leader_entry(entry, label, name));
}

/* The variable is only a hint, and may be about another prefix, so an entry that makes no sense here is skipped. */
void *enclosing_declare(rl_request *request)
{
    const char *value = entries(HOLDERS_VARIABLE);
    size_t size = strlen(value) + 1, most = size / (ID_DIGITS + 2);
    rl_enclosing *locks = most ? malloc(most * sizeof *locks + size) : NULL;
    char *rest;

    if (!locks)
        return NULL;
    for (char *entry = strtok_r(memcpy(locks + most, value, size), " ", &rest); entry; entry = strtok_r(NULL, " ", &rest)) {
        if (strspn(entry, "0123456789abcdef") != ID_DIGITS || entry[ID_DIGITS] != ':' || holder_has_ended(entry))
            continue;
        char *name = entry + ID_DIGITS + 1;
        unescape(name);
        if (!servers_name_fault(name))
            locks[request->enclosing_count++] = (rl_enclosing){name, strlen(name), strtoull(entry, NULL, 16)};
    }
    request->enclosing = locks;
    request->owner = RL_OWNER_THREAD;
    return locks;
}

bool enclosing_exists(void)
{
    return *entries(HELD_VARIABLE) != '\0';
}

bool enclosing_is(const struct holder *holder, struct enclosing *ret)
{
    const char *entry = find_running(holder->token);

    if (entry && ret)
        *ret = (struct enclosing){strtoll(field_of(entry, FENCE), NULL, 10), strtoll(field_of(entry, TTL), NULL, 10)};
    return entry != NULL;
}

bool enclosing_shares_session(const struct holder *holder)
{
    const char *run = find_running(holder->token);

    return run && keeper_is_in_our_session(field_of(run, KEEPER_ID));
}

bool enclosing_covers(const struct holder *holder, const rl_request *request)
{
    return !request->permits && (holder->mode == MODE_EXCLUSIVE || (holder->mode == MODE_SHARED && request->shared));
}

enum obstacle { OTHER_CLIENTS, ENCLOSING_HOLDER, BLOCKED_WAITER };

static enum obstacle obstacle_among(const struct holders *holders, const rl_request *request, bool queued)
{
    bool enclosed = false, foreign_permit = false;
    uint32_t own_permits = 0;

    for (size_t i = 0; i < holders->count; i++) {
        const struct holder *holder = &holders->at[i];
        if (!enclosing_is(holder, NULL)) {
            foreign_permit |= holder->mode == MODE_PERMIT;
            continue;
        }
        if (holder->mode == MODE_EXCLUSIVE || (!request->shared && !request->permits))
            return ENCLOSING_HOLDER;
        enclosed = true;
        own_permits += holder->mode == MODE_PERMIT && (uint32_t)holder->permit < request->permits;
    }
    if (request->permits && own_permits >= request->permits)
        return ENCLOSING_HOLDER;
    /* Only the release of a permit can move the queue while an enclosing run holds the name. */
    return enclosed && !foreign_permit && holders->main.waiting > (uint32_t)queued ? BLOCKED_WAITER : OTHER_CLIENTS;
}

static enum obstacle look(rl_client *client, const rl_request *request, bool queued, rl_report *report)
{
    struct holders holders = {0};

    if (rl_inspect(client, request->name, request->name_len, report) == RL_BUSY)
        holders_find(client, request->name, request->name_len, report, &holders);
    enum obstacle obstacle = obstacle_among(&holders, request, queued);
    holders_free(&holders);
    return obstacle;
}

static size_t count_entries(const char *variable)
{
    size_t count = 0;

    for (const char *at = entries(variable); *at; at++)
        count += *at != ' ' && (at[1] == ' ' || !at[1]);
    return count;
}

/* The name alone does not tell: another prefix can make the same key of another name, and a wrapper such as sudo may pass on only
 * REDLATCH_HELD, which has no names. */
static bool may_hold(const char *name, const struct holder *met)
{
    return enclosing_has_name(name) || count_entries(HELD_VARIABLE) > count_entries(HOLDERS_VARIABLE) || met->others ||
           (*met->id && strstr(entries(HOLDERS_VARIABLE), met->id));
}

bool enclosing_blocks(rl_client *client, const rl_request *request, const struct holder *met, bool queued)
{
    rl_report *report;

    if (!enclosing_exists() || !may_hold(request->name, met) || rl_report_new(&report))
        return false;
    enum obstacle obstacle = look(client, request, queued, report);
    /* A permit that is being handed over has no holder for a moment, so one look at the waiters proves nothing. */
    for (int i = 1; i < LOOKS && obstacle == BLOCKED_WAITER; i++) {
        nanosleep(&(struct timespec){.tv_nsec = LOOK_INTERVAL_MS * 1000000L}, NULL);
        obstacle = look(client, request, queued, report);
    }
    rl_report_free(report);
    return obstacle != OTHER_CLIENTS;
}

void enclosing_warn_of_wait(rl_client *client, const char *name)
{
    struct holders holders = {0};
    const char *command = NULL;
    rl_report *report;

    if ((!enclosing_exists() && !*entries(LEADERS_VARIABLE)) || rl_report_new(&report))
        return;
    if (rl_inspect(client, name, strlen(name), report) == RL_BUSY)
        holders_find(client, name, strlen(name), report, &holders);
    for (size_t i = 0; !command && i < holders.held; i++)
        command = enclosing_is(&holders.at[i], NULL) ? "run" : enclosing_leads(&holders.at[i], name) ? "elect" : NULL;
    if (command)
        say("%s: warning: held by an enclosing redlatch %s, which may be waiting for itself", name, command);
    holders_free(&holders);
    rl_report_free(report);
}
