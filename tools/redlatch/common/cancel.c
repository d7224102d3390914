/* SPDX-License-Identifier: MIT */
/* cancel.c - see cancel.h. */
#include "cancel.h"

#include <signal.h>
#include <sys/prctl.h>
#include <sys/resource.h>

static rl_client *waiting;
static volatile sig_atomic_t caught;

static void on_signal(int number)
{
    caught = number;
    rl_client_stop(waiting);
}

void cancel_on_signal(rl_client *client)
{
    static const int numbers[] = {SIGINT, SIGTERM, SIGHUP, SIGQUIT};
    struct sigaction action;

    waiting = client;
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++)
        if (sigaction(numbers[i], NULL, &action) == 0 && action.sa_handler != SIG_IGN) /* nohup */
            sigaction(numbers[i], &(struct sigaction){.sa_handler = on_signal, .sa_flags = SA_RESTART}, NULL);
}

int cancel_signal(void)
{
    return caught;
}

int die_by(int number)
{
    sigset_t one;

    setrlimit(RLIMIT_CORE, &(struct rlimit){0, 0});
    prctl(PR_SET_DUMPABLE, 0, 0, 0, 0); /* a program that gets the core dumps does not look at the limit */
    signal(number, SIG_DFL);
    sigemptyset(&one);
    sigaddset(&one, number);
    raise(number);
    sigprocmask(SIG_UNBLOCK, &one, NULL);
    return 128 + number;
}
