/* SPDX-License-Identifier: MIT */
/* keepers.c - see keepers.h. An id is "<boot id>.<pid namespace>.<time namespace>.<pid>.<start time>". */
#include "keepers.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <unistd.h>

#define ENDED_NAME "redlatch-ended"
enum { SCOPE_SIZE = 56, STAT_SIZE = 1024, FIELDS_BEFORE_START_TIME = 19 /* after the name */ };

static void read_file(const char *path, char *text, size_t size)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    ssize_t length = fd < 0 ? -1 : read(fd, text, size - 1);

    if (fd >= 0)
        close(fd);
    text[length > 0 ? length : 0] = '\0';
}

static unsigned long long inode_of(const char *path)
{
    struct stat info;

    return stat(path, &info) == 0 ? info.st_ino : 0;
}

/* Processes with the same scope see the same pids and start times. Returns false if /proc numbers processes otherwise than we do. */
static bool read_scope(char ret[SCOPE_SIZE])
{
    char boot[sizeof "01234567"], own[16];

    read_file("/proc/sys/kernel/random/boot_id", boot, sizeof boot);
    read_file("/proc/self/stat", own, sizeof own);
    (void)snprintf(ret, SCOPE_SIZE, "%s.%llu.%llu.", boot, inode_of("/proc/self/ns/pid"), inode_of("/proc/self/ns/time"));
    return strtol(own, NULL, 10) == getpid();
}

/* Returns the start time in the process's stat line, or NULL if that cannot be read. */
static const char *read_stat(pid_t pid, char ret[STAT_SIZE])
{
    char path[32];

    (void)snprintf(path, sizeof path, "/proc/%d/stat", (int)pid);
    read_file(path, ret, STAT_SIZE);
    const char *at = strrchr(ret, ')');
    for (int i = 0; at && i <= FIELDS_BEFORE_START_TIME; i++)
        at = strchr(at + 1, ' ');
    return at;
}

void keeper_identify(pid_t pid, char ret[KEEPER_ID_SIZE])
{
    char scope[SCOPE_SIZE], line[STAT_SIZE];
    const char *began = read_stat(pid, line);

    *ret = '\0';
    if (began && read_scope(scope))
        (void)snprintf(ret, KEEPER_ID_SIZE, "%s%d.%llu", scope, (int)pid, strtoull(began, NULL, 10));
}

/* Returns 0 for a keeper in another scope. */
static pid_t pid_of(const char *id, char **ret_end)
{
    char scope[SCOPE_SIZE];

    if (!read_scope(scope) || strncmp(id, scope, strlen(scope)) != 0)
        return 0;
    pid_t pid = (pid_t)strtol(id + strlen(scope), ret_end, 10);
    return pid > 0 && **ret_end == '.' ? pid : 0;
}

bool keeper_is_in_our_session(const char *id)
{
    char *end;
    pid_t pid = pid_of(id, &end);

    return pid && getsid(pid) == getsid(0);
}

bool keeper_has_ended(const char *id)
{
    char line[STAT_SIZE], *end;
    pid_t pid = pid_of(id, &end);

    if (!pid)
        return false;
    const char *began = read_stat(pid, line);
    if (!began) /* /proc may hide another user's process. */
        return kill(pid, 0) != 0 && errno == ESRCH;
    return strtoull(began, NULL, 10) != strtoull(end + 1, NULL, 10) || strstr(line, "(" ENDED_NAME ")") || strstr(line, ") Z ");
}

void keeper_reentered_name(const char *token, char ret[PROCESS_NAME_SIZE])
{
    (void)snprintf(ret, PROCESS_NAME_SIZE, "redlatch+%.6s", token);
}

void keeper_show_reentered(const char *token)
{
    char name[PROCESS_NAME_SIZE] = "redlatch";

    if (token)
        keeper_reentered_name(token, name);
    prctl(PR_SET_NAME, name);
}

void keeper_show_ended(void)
{
    prctl(PR_SET_NAME, ENDED_NAME);
}
