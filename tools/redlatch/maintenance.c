/* SPDX-License-Identifier: MIT */
/* maintenance.c - runs a step of planned maintenance, and `redlatch handover`, whose step is around a command. */
#include "maintenance.h"

#include "commands.h"
#include "say.h"
#include "servers.h"

#include <errno.h>
#include <signal.h>
#include <spawn.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

static void say_line(const char *line)
{
    say("%s", line);
}

int maintenance_run(rl_client *client, enum rli_maintenance_step step, struct rli_maintenance *m)
{
    m->version = RL_VERSION_NUMBER;
    m->say = say_line;
    switch (rli_maintain(client, step, m)) {
    case RL_OK:
        return 0;
    case RL_BUSY:
        return EXIT_GRACE_PERIOD;
    case RL_E_AUTH:
        return EXIT_REFUSED;
    case RL_E_INVALID:
        return EXIT_CONFIG;
    case RL_E_UNSUPPORTED:
        say("this command needs the library of its own version, but has found %s", rl_version());
        return EXIT_INTERNAL;
    default:
        return EXIT_UNAVAILABLE;
    }
}

struct failover {
    char **arguments;
    int status; /* This is what a shell would report. */
};

static int run_failover(void *argument)
{
    struct failover *failover = argument;
    int status;
    pid_t pid;

    servers_hide();
    signal(SIGCHLD, SIG_DFL); /* An inherited SIG_IGN would discard the command's status. */
    int error = posix_spawnp(&pid, failover->arguments[0], NULL, NULL, failover->arguments, environ);
    if (error) {
        say("%s: %s", failover->arguments[0], strerror(error)); // NOLINT(concurrency-mt-unsafe): no other thread calls it
        return failover->status = error == ENOENT ? EXIT_NOT_FOUND : EXIT_NO_EXEC;
    }
    while (waitpid(pid, &status, 0) < 0)
        if (errno != EINTR)
            return failover->status = EXIT_SYSTEM;
    failover->status = WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
    if (failover->status)
        say("%s has failed with status %d", failover->arguments[0], failover->status);
    return failover->status;
}

int handover_command(struct options *options)
{
    struct failover failover = {.arguments = options->operands};
    struct rli_maintenance m = {.keyspace_count = 1, .group = options->group, .fail_over = run_failover, .argument = &failover};
    rl_client *client;

    if (options->from || options->check)
        return say("handover: --from and --check are not available yet"), EXIT_USAGE;
    if (!options->operands[0])
        return say("handover: missing COMMAND"), EXIT_USAGE;
    int code = servers_client(options, &client);
    if (code)
        return code;
    code = maintenance_run(client, RLI_HANDOVER, &m);
    servers_close(client);
    return failover.status ? failover.status : code;
}
