/* SPDX-License-Identifier: MIT */
/* last_error.c - keeps each thread's last failure as one line. */
#include "api/last_error.h"

#include "env/options.h"

#include <stdio.h>
#include <string.h>

enum { LINE_SIZE = RLI_ERROR_LINE };

/* The cause is written first. It moves back when the status is put before it. */
static _Thread_local struct {
    char line[LINE_SIZE];
    bool has_cause;
} last;

void rli_cause_fault(int fault, size_t at)
{
    last.has_cause = fault != RL_FAULT_NONE;
    if (at == SIZE_MAX)
        snprintf(last.line, LINE_SIZE, "%s", rl_strfault(fault));
    else
        snprintf(last.line, LINE_SIZE, "URLs, character %zu: %s", at + 1, rl_strfault(fault));
}

void rli_cause_text(const char *text)
{
    last.has_cause = text != NULL;
    snprintf(last.line, LINE_SIZE, "%s", text ? text : "");
}

int rli_invalid(const char *cause)
{
    rli_cause_text(cause);
    return RL_E_INVALID;
}

bool rli_bad_name(const void *name, size_t name_len, bool with_prefix)
{
    int fault = rli_name_fault(name, name_len, with_prefix);

    if (fault)
        rli_cause_fault(fault, SIZE_MAX);
    return fault;
}

void rli_cause_prefix(const char *text)
{
    char cause[LINE_SIZE];

    memcpy(cause, last.line, LINE_SIZE);
    if (snprintf(last.line, LINE_SIZE, last.has_cause ? "%s: %s" : "%s", text, cause) >= LINE_SIZE)
        memcpy(last.line + LINE_SIZE - sizeof "...", "...", sizeof "...");
    last.has_cause = true;
}

int rli_conclude_failure(int status)
{
    rli_cause_prefix(rl_strstatus(status));
    last.has_cause = false;
    return status;
}

const char *rl_last_error(void)
{
    return last.line;
}
