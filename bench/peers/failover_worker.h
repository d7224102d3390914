/* SPDX-License-Identifier: MIT */
/* failover_worker.h - drives the workers of failover.c and maintenance.c. */
#ifndef FAILOVER_WORKER_H
#define FAILOVER_WORKER_H

#include "../../tests/support/check.h"

#include <signal.h>
#include <stdio.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

struct worker {
    pid_t pid;
    int fd;
};

static inline struct worker worker_start(const char *command, const char *url)
{
    int ends[2];
    char line[2048];
    snprintf(line, sizeof line, "exec %s \"$0\"", command);
    ts_check(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) == 0, "no socket pair");
    pid_t pid = fork();
    if (pid == 0) {
        prctl(PR_SET_PDEATHSIG, SIGKILL);
        dup2(ends[1], STDIN_FILENO);
        dup2(ends[1], STDOUT_FILENO);
        execl("/bin/sh", "sh", "-c", line, url, (char *)NULL);
        _exit(127);
    }
    ts_check(pid > 0, "cannot start a worker");
    close(ends[1]);
    return (struct worker){pid, ends[0]};
}

/* The answer is false also if the worker is gone. */
static inline bool worker_ask(const struct worker *worker, const char *verb, const char *key, int ttl_ms)
{
    char line[128], answer[2] = "";
    int len = snprintf(line, sizeof line, "%s %s %d\n", verb, key, ttl_ms);
    return send(worker->fd, line, (size_t)len, MSG_NOSIGNAL) == len && recv(worker->fd, answer, 2, MSG_WAITALL) == 2 &&
           answer[0] == '1';
}

/* The descriptor stays open, because a thread may still be using it. */
static inline void worker_stop(const struct worker *worker)
{
    kill(worker->pid, SIGKILL);
    waitpid(worker->pid, NULL, 0);
}

#endif
