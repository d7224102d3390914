/* SPDX-License-Identifier: MIT */
/* maintenance.c - runs a step of planned maintenance. */
#include "maintenance.h"

#include "terminal/say.h"

#include <signal.h>

void defer_signals(bool defer)
{
    sigset_t set;

    sigfillset(&set);
    sigdelset(&set, SIGALRM); /* This is the time limit of pre-stop. */
    pthread_sigmask(defer ? SIG_BLOCK : SIG_UNBLOCK, &set, NULL);
}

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
