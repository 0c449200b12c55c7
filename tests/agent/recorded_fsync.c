// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A preloaded library that slows down each sync of an incremental AOF, and then appends the size
 * that has become durable to the file that SYNCED_LOG names. The sync fails while the file exists
 * that SYNC_FAILURE names.
 */
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#define DELAY_US 5000

static int record_sync(int fd, long number)
{
    char link[64], path[PATH_MAX] = "";
    struct stat status;
    int rc, log;

    snprintf(link, sizeof(link), "/proc/self/fd/%d", fd);
    if (readlink(link, path, sizeof(path) - 1) < 0 || !strstr(path, ".incr.aof") ||
        fstat(fd, &status) < 0)
        return (int)syscall(number, fd);
    if (access(getenv("SYNC_FAILURE"), F_OK) == 0) {
        errno = EIO;
        return -1;
    }
    usleep(DELAY_US);
    rc = (int)syscall(number, fd);
    log = open(getenv("SYNCED_LOG"), O_WRONLY | O_APPEND | O_CLOEXEC);
    dprintf(log, "%lld\n", (long long)status.st_size);
    close(log);
    return rc;
}

int fsync(int fd)
{
    return record_sync(fd, SYS_fsync);
}

int fdatasync(int fd)
{
    return record_sync(fd, SYS_fdatasync);
}
