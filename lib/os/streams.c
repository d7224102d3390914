/* SPDX-License-Identifier: MIT */
/* streams.c - see streams.h. */
#include "os/streams.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

bool rli_fill_closed_streams(void)
{
    for (int stream = 0; stream <= STDERR_FILENO; stream++) {
        if (fcntl(stream, F_GETFD) >= 0)
            continue;
        int fd = open("/dev/null", O_RDONLY | O_CLOEXEC);
        if (fd < 0) /* A chroot may have no devices. */
            fd = open("/", O_RDONLY | O_CLOEXEC);
        if (fd < 0)
            return false;
        if (fd > STDERR_FILENO) /* Another thread has taken the number. */
            close(fd);
    }
    return true;
}

int rli_move_above_streams(int fd)
{
    if (fd < 0 || fd > STDERR_FILENO)
        return fd;
    int moved = fcntl(fd, F_DUPFD_CLOEXEC, STDERR_FILENO + 1), error = errno;
    close(fd);
    (void)rli_fill_closed_streams();
    errno = error;
    return moved;
}
