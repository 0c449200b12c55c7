// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A preloaded library that delays each sync by the microseconds in DELAY_FILE, except on a tmpfs.
 * A second number there is the disk's rate in MB/s, at which the file's growth is then synced.
 * The kernel's dm-delay would do that too, but containers and many virtual machines lack it.
 */
#include <fcntl.h>
#include <linux/magic.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/vfs.h>
#include <unistd.h>

#define DELAY_FILE "/etc/lab-fsync-delay"
#define FILES_MAX  251

/* Returns the bytes by which a file has grown since this process last synced it. */
static unsigned long growth(int fd)
{
    static struct {
        ino_t inode;
        off_t size;
    } known[FILES_MAX];
    struct stat status;

    if (fstat(fd, &status) < 0)
        return 0;

    auto file = &known[status.st_ino % FILES_MAX];
    off_t before = file->inode == status.st_ino && file->size <= status.st_size ? file->size : 0;

    file->inode = status.st_ino;
    file->size = status.st_size;
    return (unsigned long)(status.st_size - before);
}

static void delay(int synced)
{
    struct statfs filesystem;
    unsigned long delay_us, rate, grown;
    char text[32] = "", *rest;
    int fd;

    if (fstatfs(synced, &filesystem) < 0 || filesystem.f_type == TMPFS_MAGIC)
        return;
    fd = open(DELAY_FILE, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return;
    if (read(fd, text, sizeof(text) - 1) < 0)
        *text = '\0';
    close(fd);
    delay_us = strtoul(text, &rest, 10);
    rate = strtoul(rest, nullptr, 10);
    grown = growth(synced); /* What was synced before the rate was set must not count later. */
    if (rate)
        delay_us += grown / rate;
    if (delay_us)
        (void)usleep((useconds_t)delay_us);
}

int fsync(int fd)
{
    delay(fd);
    return (int)syscall(SYS_fsync, fd);
}

int fdatasync(int fd)
{
    delay(fd);
    return (int)syscall(SYS_fdatasync, fd);
}
