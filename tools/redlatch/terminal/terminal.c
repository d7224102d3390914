/* SPDX-License-Identifier: MIT */
/* terminal.c - asks the kernel about a terminal each time, since its size and its foreground change. */
#include "terminal.h"

#include <errno.h>
#include <fcntl.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

enum { DEFAULT_COLUMNS = 80, DEFAULT_LINES = 24 };

size_t terminal_columns(int fd)
{
    struct winsize size;

    if (!isatty(fd))
        return SIZE_MAX;
    return ioctl(fd, TIOCGWINSZ, &size) == 0 && size.ws_col ? size.ws_col : DEFAULT_COLUMNS;
}

size_t terminal_lines(int fd)
{
    struct winsize size;

    return ioctl(fd, TIOCGWINSZ, &size) == 0 && size.ws_row ? size.ws_row : DEFAULT_LINES;
}

bool terminal_exists(void)
{
    int fd = open("/dev/tty", O_RDONLY | O_NONBLOCK | O_CLOEXEC);

    if (fd < 0) /* Any other failure says nothing of a hangup: the terminal may be in exclusive mode, or we out of descriptors. */
        return errno != ENXIO && errno != EIO;
    close(fd);
    return true;
}

bool terminal_can_redraw(int fd)
{
    const char *kind = getenv("TERM");

    return isatty(fd) && !(kind && strcmp(kind, "dumb") == 0);
}

static pid_t job; /* 0 = this process */

void terminal_act_for(pid_t process)
{
    job = process;
}

bool terminal_is_ours(int fd)
{
    return terminal_can_redraw(fd) && tcgetpgrp(fd) > 0 && tcgetpgrp(fd) == getpgid(job);
}
