// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A preloaded library that delays each sync by the microseconds in DELAY_FILE, except on a tmpfs.
 * The kernel's dm-delay would do that too, but containers and many virtual machines lack it.
 */
#include <fcntl.h>
#include <linux/magic.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <sys/vfs.h>
#include <unistd.h>

#define DELAY_FILE "/etc/lab-fsync-delay"

static void delay(int synced)
{
    struct statfs filesystem;
    char text[16] = "";
    int fd;

    if (fstatfs(synced, &filesystem) < 0 || filesystem.f_type == TMPFS_MAGIC)
        return;
    fd = open(DELAY_FILE, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return;
    if (read(fd, text, sizeof(text) - 1) > 0 && *text != '0')
        (void)usleep((useconds_t)strtoul(text, nullptr, 10));
    close(fd);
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
