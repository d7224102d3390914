/* SPDX-License-Identifier: MIT */
/* main.c - redlatch, the command line tool: finds the command and its options. redlatch(1) is the manual. */
#include "commands.h"
#include "options.h"
#include "say.h"

#include <signal.h>
#include <stdio.h>
#include <string.h>

static const struct row {
    const char *name, *operands, *help;
    enum command command;
    int (*run)(struct options *options);
} commands[] = {
    {"run", "[OPTION...] NAME [--] COMMAND [ARGUMENT...]", "run a command while the lock is held", RUN, run_command},
    {"elect", "[OPTION...] NAME [--] COMMAND [ARGUMENT...]", "run a command on one of several machines, and stand by on the others",
     ELECT, elect_command},
    {"lock", "-t TIME [OPTION...] NAME", "take a lock, and print its token", LOCK, lock_command},
    {"extend", "-t TIME [OPTION...] NAME", "make a lock last longer, by its token", EXTEND, extend_command},
    {"unlock", "[OPTION...] NAME", "release a lock, by its token", UNLOCK, unlock_command},
    {"status", "[OPTION...] NAME... | --all [PATTERN]", "show who holds locks", STATUS, status_command},
    {"wait", "[OPTION...] NAME", "wait until a lock is free, and do not take it", WAIT, wait_command},
    {"break", "--id ID [OPTION...] NAME", "take a lock away from its holder", BREAK, break_command},
    {"trust", "--vouch [OPTION...]", "end the waiting for locks that restarted servers may have forgotten", TRUST, trust_command},
    {"doctor", "[OPTION...]", "look for what puts locks at risk on these servers", DOCTOR, doctor_command},
};
enum { COMMANDS = sizeof commands / sizeof *commands };

static const struct row *find(const char *name)
{
    const char *names[COMMANDS + 1] = {NULL};

    for (size_t i = 0; i < COMMANDS; i++) {
        if (!strcmp(name, commands[i].name))
            return &commands[i];
        names[i] = commands[i].name;
    }
    const char *nearest = options_nearest(name, names);
    say("there is no command '%s'%s%s%s; see redlatch help", name, nearest ? "; is it '" : "", nearest ? nearest : "",
        nearest ? "'?" : "");
    return NULL;
}

static int help(const char *name)
{
    const struct row *row = name ? find(name) : NULL;

    if (row) {
        printf("usage: redlatch %s %s\n%s\n\n", row->name, row->operands, row->help);
        options_print(row->command);
        return 0;
    }
    if (name)
        return EXIT_USAGE;
    puts("usage: redlatch COMMAND [OPTION...] ...\nDistributed locks over Redis servers.\n");
    for (size_t i = 0; i < COMMANDS; i++)
        printf("  %-8s %s\n", commands[i].name, commands[i].help);
    puts("\nredlatch help COMMAND shows its options; redlatch(1) is the manual.");
    return 0;
}

int main(int argc, char **argv)
{
    struct options options = {
        .wait_ms = RL_FOREVER,
        .grace_ms = -1,
        .signal = SIGTERM,
        .exit_busy = EXIT_BUSY,
        .exit_lost = EXIT_LOST,
        .status_fd = -1,
        .samples = 200,
    };
    const char *name = argc > 1 ? argv[1] : "";

    if (!strcmp(name, "--version"))
        return puts(rl_version()) < 0;
    if (!strcmp(name, "help") || !strcmp(name, "--help") || !strcmp(name, "-h"))
        return help(argc > 2 ? argv[2] : NULL);
    if (!*name)
        return say("which command? See redlatch help"), EXIT_USAGE;
    const struct row *row = find(name);
    if (!row || !options_read(&options, row->command, argc - 1, argv + 1))
        return EXIT_USAGE;
    if (options.help)
        return help(row->name);
    options.command = row->command;
    say_more = options.verbose;
    say_nothing = options.quiet;
    return row->run(&options);
}
