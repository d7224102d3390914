/* SPDX-License-Identifier: MIT */
/* say.c - see say.h. */
#include "say.h"

#include "escape.h"

#include <redlatch_log.h>

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

bool say_more, say_nothing;

static void say_line(const char *format, va_list values)
{
    char raw[3400], line[4096] = "redlatch: ";
    int kept = errno;
    size_t length = strlen(line);

    vsnprintf(raw, sizeof raw, format, values);
    escape(line + length, sizeof line - length - 1, raw, strlen(raw), "");
    length = strlen(line);
    line[length++] = '\n';
    ssize_t ignored = write(STDERR_FILENO, line, length);
    (void)ignored;
    errno = kept;
}

void say(const char *format, ...)
{
    va_list values;
    if (say_nothing)
        return;
    va_start(values, format);
    say_line(format, values);
    va_end(values);
}

void say_if_verbose(const char *format, ...)
{
    va_list values;
    if (!say_more)
        return;
    va_start(values, format);
    say_line(format, values);
    va_end(values);
}

void say_notices(rl_client *client)
{
    rl_log_record record = {.size = sizeof record};

    while (rl_client_log_read(client, &record) > 0)
        say("warning: %s: the URL lists %u of %u Sentinels, so a failover can give a lock two holders; list them all, or add "
            "?sentinels=%u in all clients (SENTINEL RESET forgets removed ones)",
            record.name, record.sentinels_listed, record.sentinels, record.sentinels);
}

bool say_ask(bool yes, const char *question)
{
    char answer[8] = "";

    if (yes)
        return true;
    if (!isatty(STDIN_FILENO))
        return say("cannot ask for confirmation without a terminal; use --yes"), false;
    print_escaped(question, strlen(question));
    printf(" [y/N] ");
    fflush(stdout);
    return fgets(answer, sizeof answer, stdin) && (*answer == 'y' || *answer == 'Y');
}
