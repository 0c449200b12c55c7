// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The gate opens the files before each watermark, so this reads only a few bytes of them.
 */
#include "lib/ha/redis_resource/data/aof_files.h"

#include "lib/base/fd.h"
#include "lib/base/str.h"
#include "lib/process/proc.h"
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>

#define OPEN_FLAGS (O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY)

static bool is_manifest(const char *path)
{
    return str_eq(strrchr(path, '.'), AOF_MANIFEST_SUFFIX);
}

/* Returns 0 or -errno. A server that has started has a base and an incremental file. */
static int list_files(const char *path, struct aof_manifest *manifest)
{
    cleanup_close int fd = -1;

    if (!is_manifest(path)) {
        strlist_add(&manifest->paths, xstrdup(path));
        return 0;
    }
    *manifest = aof_manifest_read(path);
    if (manifest->paths.count >= 2)
        return 0;
    fd = open(path, OPEN_FLAGS);
    return fd < 0 ? -errno : -ENOENT;
}

/* stat() would ask for the timestamps, and make the kernel update them with every write. */
static int examine(int directory, const char *path, struct statx *status)
{
    if (statx(directory, path, AT_EMPTY_PATH, STATX_TYPE | STATX_SIZE | STATX_INO, status) < 0)
        return -errno;
    return S_ISREG(status->stx_mode) ? 0 : -ENOENT;
}

int aof_files_open_marked(const char *path, const struct watermark *mark, struct aof_files *files)
{
    const struct strlist *paths = &files->manifest.paths;
    struct statx status;
    int rc;

    *files = (struct aof_files)AOF_FILES_CLOSED;
    rc = list_files(path, &files->manifest);
    if (rc)
        return rc;
    files->count = paths->count;
    if (mark->aof_files && mark->aof_base == files->manifest.base)
        files->count = MIN(files->count, mark->aof_files);
    for (size_t i = 0; i + 1 < files->count; i++) {
        rc = examine(AT_FDCWD, paths->item[i], &status);
        if (rc)
            return rc;
        if (i == 0)
            files->base_size = status.stx_size;
        files->last_start += status.stx_size;
    }
    files->last_fd = open(paths->item[files->count - 1], OPEN_FLAGS);
    rc = files->last_fd < 0 ? -errno : examine(files->last_fd, "", &status);
    if (rc)
        return rc;
    files->last_size = status.stx_size;
    files->last_inode = status.stx_ino;
    return 0;
}

int aof_files_open(const char *path, struct aof_files *files)
{
    return aof_files_open_marked(path, &(struct watermark){}, files);
}

void aof_files_close(struct aof_files *files)
{
    aof_manifest_clear(&files->manifest);
    cleanup_closep(&files->last_fd);
    files->last_fd = -1;
}

uint64_t aof_files_generation(const struct aof_files *files)
{
    return files->manifest.base + files->manifest.last;
}

bool aof_files_are_abandoned(const struct aof_files *files, pid_t server, int *server_fd)
{
    *server_fd = proc_find_descriptor(server, files->last_fd, *server_fd);
    return *server_fd == -ENOENT;
}

/* Until its first rewrite, INFO omits the base file that a server creates at its very first start.
 */
uint64_t aof_files_extent(const struct aof_files *files, int64_t size, int64_t base_size)
{
    return (uint64_t)size + (base_size ? 0 : files->base_size);
}

/* Returns true if the last file has one of `allowed` at `extent`, or ends there if `may_end`. */
static bool has_at(const struct aof_files *files, uint64_t extent, const char *allowed,
                   bool may_end)
{
    char byte;
    ssize_t count = pread(files->last_fd, &byte, 1, (off_t)(extent - files->last_start));

    return count == 1 ? byte && strchr(allowed, byte) : count == 0 && may_end;
}

bool aof_files_reach(const struct aof_files *files, uint64_t extent)
{
    if (extent <= files->last_start)
        return true;
    if (extent > files->last_start + files->last_size)
        return false;
    /* The file of Redis 6 can end in the snapshot with which it begins. */
    if (!files->manifest.base)
        return true;
    return has_at(files, extent - 2, "\r", false) && has_at(files, extent - 1, "\n", false);
}

/* After a crash, anything can follow the extent. A running server has begun the next entry. */
static bool has_entry_boundary(const struct aof_files *files, uint64_t extent)
{
    if (!aof_files_reach(files, extent))
        return false;
    return extent < files->last_start || !files->manifest.base || has_at(files, extent, "*#", true);
}

bool aof_files_are_complete(const struct aof_files *files, uint64_t extent,
                            const struct watermark *mark)
{
    bool is_marked = mark->aof_base && mark->aof_base == files->manifest.base;

    return has_entry_boundary(files, files->last_start) && has_entry_boundary(files, extent) &&
           (!is_marked || has_entry_boundary(files, mark->aof_size));
}
