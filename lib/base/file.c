// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Files and directories, by path.
 */
#include "lib/base/file.h"

#include "lib/base/memory.h"
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <time.h>

int file_read_bytes(const char *path, size_t limit, char **bytes, size_t *length)
{
    /* Without O_NONBLOCK, opening a FIFO would block until it has a writer. */
    cleanup_close int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY);
    struct stat st;
    off_t end;
    int rc;

    if (fd < 0)
        return -errno;
    if (fstat(fd, &st))
        return -errno;
    if (S_ISDIR(st.st_mode))
        return -EISDIR;
    if (!S_ISREG(st.st_mode))
        return -EINVAL;
    if ((uintmax_t)st.st_size > limit)
        return -EFBIG;
    rc = fd_read_all(fd, (size_t)st.st_size, limit, nullptr, bytes);
    if (rc || !length)
        return rc;
    end = lseek(fd, 0, SEEK_CUR);
    *length = end < 0 ? strlen(*bytes) : (size_t)end;
    return 0;
}

int file_read(const char *path, size_t limit, char **text)
{
    return file_read_bytes(path, limit, text, nullptr);
}

/* Syncs the directory that contains `path`, which makes a rename durable. */
static int sync_parent_directory(const char *path)
{
    cleanup_free char *copy = xstrdup(path);
    cleanup_close int fd = open(dirname(copy), O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    if (fd < 0 || fsync(fd) < 0)
        return -errno;
    return 0;
}

static int write_contents(int fd, const void *bytes, size_t length, mode_t mode, bool syncs)
{
    ssize_t written = write(fd, bytes, length);

    if (written < 0)
        return -errno;
    if ((size_t)written != length)
        return -ENOSPC;
    if (fchmod(fd, mode) < 0 || (syncs && fsync(fd) < 0))
        return -errno;
    return 0;
}

static int replace_through_temporary(const char *path, const void *bytes, size_t length,
                                     mode_t mode, bool syncs)
{
    cleanup_free char *temporary = xasprintf("%s.XXXXXX", path);
    cleanup_close int fd = mkostemp(temporary, O_CLOEXEC);
    int rc;

    if (fd < 0)
        return -errno;
    rc = write_contents(fd, bytes, length, mode, syncs);
    if (!rc && rename(temporary, path) < 0)
        rc = -errno;
    if (rc)
        unlink(temporary);
    return rc;
}

static int file_replace(const char *path, const void *bytes, size_t length, mode_t mode, bool syncs)
{
    sigset_t all, previous;
    int rc;

    /* Signals are blocked so that a fatal one cannot leave the temporary file behind. */
    sigfillset(&all);
    sigprocmask(SIG_BLOCK, &all, &previous);
    rc = replace_through_temporary(path, bytes, length, mode, syncs);
    sigprocmask(SIG_SETMASK, &previous, nullptr);
    if (rc || !syncs)
        return rc;
    return sync_parent_directory(path);
}

int file_write_atomic(const char *path, const char *text, mode_t mode)
{
    return file_replace(path, text, strlen(text), mode, true);
}

int file_write_bytes(const char *path, const void *bytes, size_t length, mode_t mode)
{
    return file_replace(path, bytes, length, mode, true);
}

int file_write_unsynced(const char *path, const char *text, mode_t mode)
{
    return file_replace(path, text, strlen(text), mode, false);
}

int file_remove(const char *path)
{
    if (unlink(path) < 0 && errno != ENOENT)
        return -errno;
    return 0;
}

int dir_make(const char *path, mode_t mode)
{
    cleanup_free char *copy = xstrdup(path);
    struct stat st;
    bool created;

    /* On a frozen file system, mkdir() blocks even if the directory exists. */
    if (stat(path, &st) == 0 && S_ISDIR(st.st_mode))
        return 0;
    created = mkdir(path, mode) == 0;
    if (!created && errno == ENOENT) {
        int rc = dir_make(dirname(copy), mode);

        if (rc)
            return rc;
        created = mkdir(path, mode) == 0;
    }
    if (created)
        return chmod(path, mode) ? -errno : 0; /* This overrides the umask. */
    if (errno != EEXIST || stat(path, &st))
        return -errno;
    return S_ISDIR(st.st_mode) ? 0 : -ENOTDIR;
}

int dir_test_storage(const char *path)
{
    cleanup_close int fd = open(path, O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600);

    if (fd >= 0 && write(fd, "", 1) == 1)
        return 0;
    return errno == EIO || errno == EROFS || errno == ENOSPC ? -errno : 0;
}

int64_t file_age_ms(const char *path)
{
    struct timespec now;
    struct stat st;

    (void)clock_gettime(CLOCK_REALTIME, &now);
    if (stat(path, &st) < 0)
        return INT64_MAX;
    return (now.tv_sec - st.st_ctim.tv_sec) * 1000 + (now.tv_nsec - st.st_ctim.tv_nsec) / 1000000;
}

char *file_stamp(const char *path)
{
    struct stat st = {};

    (void)stat(path, &st);
    return xasprintf("%s %ju %jd.%09ld %jd\n", path, (uintmax_t)st.st_ino,
                     (intmax_t)st.st_mtim.tv_sec, st.st_mtim.tv_nsec, (intmax_t)st.st_size);
}

bool file_is_same(const char *a, const char *b)
{
    struct stat st_a, st_b;

    if (stat(a, &st_a) < 0 || stat(b, &st_b) < 0)
        return false;
    return st_a.st_dev == st_b.st_dev && st_a.st_ino == st_b.st_ino;
}

bool file_is_program(const char *path)
{
    struct stat st;

    if (!path || stat(path, &st) < 0)
        return false;
    return S_ISREG(st.st_mode) && access(path, X_OK) == 0;
}
