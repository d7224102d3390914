/* SPDX-License-Identifier: MIT */
/* cron_guard.c - runs a cron job once in a whole fleet. All machines have the same crontab; the first to get the lock runs the command:
 *     0 * * * *  cron_guard redis://10.0.0.1 hourly-report 3500 ./report
 *
 * The lock is not released at the end but kept until its lease ends: so a machine whose clock is late does not run the job again. SECONDS
 * is a little less than the time between two runs. A command that still runs then is killed, since another machine may start it.
 *
 * usage: cron_guard URLS NAME SECONDS COMMAND [ARGUMENT...]
 * exit status: that of the command; 0 if another machine runs it; 75 if the lock servers failed */
#include <redlatch.h>

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

static int run(char **command, const rl_lock *lock, const sigset_t *child_ends)
{
    int status;
    pid_t pid = fork();
    if (pid == 0) {
        sigprocmask(SIG_UNBLOCK, child_ends, NULL);
        prctl(PR_SET_PDEATHSIG, SIGKILL); /* without this program nobody would look at the lease */
        execvp(command[0], command);
        perror(command[0]);
        _exit(127);
    }
    while (pid > 0 && waitpid(pid, &status, WNOHANG) == 0) {
        int64_t left = rl_lock_remaining_ms(lock);
        if (left > 0) {
            sigtimedwait(child_ends, NULL, &(struct timespec){.tv_sec = left / 1000, .tv_nsec = left % 1000 * 1000000});
        } else if (kill(pid, SIGKILL) == 0) {
            fprintf(stderr, "%s: timed out, killed\n", command[0]);
            waitpid(pid, &status, 0);
            break;
        }
    }
    return pid > 0 && WIFEXITED(status) ? WEXITSTATUS(status) : EXIT_FAILURE;
}

int main(int argc, char **argv)
{
    rl_client *client = NULL;
    rl_report *report = NULL;
    rl_lock *lock;
    rl_request request;
    sigset_t child_ends;
    if (argc < 5) {
        fprintf(stderr, "usage: cron_guard URLS NAME SECONDS COMMAND [ARGUMENT...]\n");
        return 2;
    }
    sigemptyset(&child_ends);
    sigaddset(&child_ends, SIGCHLD);
    sigprocmask(SIG_BLOCK, &child_ends, NULL); /* run() waits for it */

    rl_request_init(&request);
    request.name = argv[2];
    request.name_len = strlen(argv[2]);
    request.ttl_ms = atoll(argv[3]) * 1000;
    /* Without this, a restart of the server would block the job for a whole period. With it, a restart that loses the lock lets a late
     * machine run the job again: remove it if that is worse. All machines must agree. */
    request.trust = RL_TRUST_ALL;
    int rc = rl_client_new(argv[1], NULL, &client, NULL);
    rc = rc ? rc : rl_report_new(&report);
    rc = rc ? rc : rl_acquire_with(client, &request, report, &lock);
    int status = rc == RL_BUSY ? EXIT_SUCCESS : 75;
    if (rc == RL_OK) {
        status = run(argv + 4, lock, &child_ends);
        rl_lock_free(lock); /* not rl_release: see above */
    } else if (rc != RL_BUSY) {
        char servers[1000];
        rl_report_format(report, servers, sizeof servers);
        fprintf(stderr, "%s: %s: %s\n", argv[2], rl_strstatus(rc), servers);
    }
    rl_report_free(report);
    rl_client_free(client);
    return status;
}
