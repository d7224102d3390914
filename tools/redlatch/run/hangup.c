/* SPDX-License-Identifier: MIT */
/* hangup.c - see hangup.h. */
#include "hangup.h"

#include "signals.h"
#include "tree.h"

#include <sys/wait.h>
#include <unistd.h>

static const struct run *watched;
static pid_t child;

void hangup_watch(const struct run *run, pid_t command)
{
    watched = run;
    child = command;
}

/* SIGSTOP is a deliberate pause, typically of a detached job, which the kernel would leave alone. After the command's end, its
 * leftovers are our children. */
static bool is_suspended_by_terminal(void)
{
    siginfo_t info = {0};

    return waitid(child ? P_PID : P_ALL, (id_t)child, &info, WSTOPPED | WNOHANG | WNOWAIT) == 0 && info.si_pid &&
           info.si_status != SIGSTOP;
}

/* Like the kernel, we look only once. */
void hangup_check(void)
{
    static bool done;

    if (done || !watched || !signals_terminal_is_gone(watched))
        return;
    done = true;
    pid_t group = getpgid(watched->front);
    if (group > 1 && is_suspended_by_terminal() && tree_parent_is_stopped()) {
        kill(-group, SIGHUP);
        kill(-group, SIGCONT);
    }
}
