// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * INFO has the size of the AOF together with the offset, but only the manifest says to which files
 * that size belongs. The two match if the manifest had the same base file before the query was sent
 * and after its reply. Otherwise the server is asked again.
 */
#include "agents/redis/gate/aof_sync.h"

#include "lib/base/fd.h"
#include "lib/base/log.h"
#include "lib/base/memory.h"
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <signal.h>

/*
 * After this, the server is asked again. With `appendfsync everysec`, it postpones a write while
 * its own sync runs, and needs an event to notice the end of that.
 */
constexpr int BUFFER_WAIT_MS = 2;
constexpr int PAUSE_MIN_US = 20;

/* ---- The files ---- */

static uint64_t extent_of(const struct aof_files *files, const struct barrier_position *position)
{
    return aof_files_extent(files, position->aof_size, position->aof_base_size);
}

/* Returns true if the files lack only what the server had buffered at its reply. */
static bool awaits_buffer(const struct aof_files *files, const struct barrier_position *position)
{
    uint64_t size = files->last_start + files->last_size;

    return size < extent_of(files, position) &&
           size >= aof_files_extent(files, position->aof_written, position->aof_base_size);
}

/* Opens the files to which the reply refers. Returns 0, -EAGAIN, -EACCES or -ENODATA. */
static int open_files(struct aof_sync *sync, const struct aof_sync_request *request,
                      struct aof_files *files)
{
    int rc = aof_files_open(request->path, files);

    if (rc == -EACCES)
        return rc;
    if (files->manifest.base != sync->base || !sync->base_since_us) {
        sync->base = files->manifest.base;
        sync->base_since_us = clock_us();
    }
    if (request->asked_us <= sync->base_since_us)
        return -EAGAIN;
    return rc ? -ENODATA : 0;
}

/* Likewise, but waits for the server's buffer. Under load, a newer reply would have one too. */
static int await_files(struct aof_sync *sync, const struct aof_sync_request *request,
                       struct aof_files *files)
{
    struct deadline deadline = deadline_in(BUFFER_WAIT_MS);

    for (useconds_t pause_us = PAUSE_MIN_US;; pause_us *= 2) {
        int rc = open_files(sync, request, files);

        if (rc || !awaits_buffer(files, &request->position))
            return rc;
        if (deadline_passed(deadline))
            return -EAGAIN;
        aof_files_close(files);
        (void)usleep(pause_us);
    }
}

static bool has_same_files(const struct aof_files *a, const struct aof_files *b)
{
    return a->last_fd >= 0 && a->last_inode == b->last_inode &&
           aof_files_generation(a) == aof_files_generation(b);
}

/* A server leaves the file that it was seen to append to only for a rewrite. */
static bool is_abandoned(struct aof_sync *sync, const struct aof_sync_request *request,
                         const struct aof_files *files)
{
    if (!request->position.is_rewriting && has_same_files(&sync->files, files))
        return false;
    if (aof_files_are_abandoned(files, request->server_pid, &sync->server_fd))
        return true;
    /* The server has exited, so it is too late to see which kind of rewrite that was. */
    return request->position.is_rewriting && sync->server_fd == -ESRCH;
}

/* Returns true if a rewrite has begun or ended since the files were opened. */
static bool are_outdated(const struct aof_files *files, const char *path)
{
    cleanup_aof_files struct aof_files present = AOF_FILES_CLOSED;

    (void)aof_files_open(path, &present);
    return aof_files_generation(&present) != aof_files_generation(files);
}

/* ---- The sync ---- */

int aof_sync_as_failure(int rc)
{
    return rc == -ENODATA || rc == -EAGAIN ? -EIO : rc;
}

void aof_sync_kill_server(pid_t server)
{
    if (server > 0 && kill(server, SIGKILL) == 0)
        log_error("killed the server, because a write or a sync of its AOF has failed");
}

/*
 * Returns 0 or -errno. Linux reports a failure only once, and then takes the pages for written. So
 * the server must not append to them, and its next start must read what the disk really has.
 */
static int sync_file(int fd, pid_t server)
{
    int rc = fdatasync(fd) < 0 ? -errno : 0;

    if (!rc)
        return 0;
    aof_sync_kill_server(server);
    (void)posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
    return aof_sync_as_failure(rc);
}

/* Returns 0 or -errno. */
static int sync_directory(const char *path)
{
    cleanup_close int fd = open(path, O_RDONLY | O_CLOEXEC | O_DIRECTORY);

    if (fd < 0)
        return -ENODATA;
    return fsync(fd) < 0 ? aof_sync_as_failure(-errno) : 0;
}

/* Redis syncs a former last file only in the background, and before 7.0.3 no directory. */
static int sync_all(const struct aof_sync_request *request, const struct aof_files *files)
{
    const struct strlist *paths = &files->manifest.paths;
    cleanup_free char *copy = xstrdup(request->path);
    char *directory = dirname(copy);
    int rc = 0;

    for (size_t i = 0; i < paths->count && !rc; i++) {
        cleanup_close int fd = open(paths->item[i], O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY);

        /* A file that has vanished has been rewritten or deleted meanwhile. */
        rc = fd < 0 ? -ENODATA : sync_file(fd, request->server_pid);
    }
    if (!rc)
        rc = sync_directory(directory);
    if (!rc && files->manifest.base)
        rc = sync_directory(dirname(directory));
    return rc;
}

/* Syncs new files, and takes them over. Returns 0 or -errno. */
static int adopt_files(struct aof_sync *sync, const struct aof_sync_request *request,
                       struct aof_files *files, uint64_t extent)
{
    int rc = sync->files.last_fd >= 0 ? sync_file(sync->files.last_fd, request->server_pid) : 0;

    if (!rc)
        rc = sync_all(request, files);
    if (rc)
        return rc;
    sync->extent = sync->due_extent = extent;
    aof_files_close(&sync->files);
    sync->files = *files;
    *files = (struct aof_files)AOF_FILES_CLOSED;
    return 0;
}

bool aof_sync_is_due(const struct aof_sync *sync)
{
    return sync->due_extent != sync->extent;
}

int aof_sync_finish(struct aof_sync *sync, pid_t server)
{
    int rc = aof_sync_is_due(sync) ? sync_file(sync->files.last_fd, server) : 0;

    if (!rc)
        sync->extent = sync->due_extent;
    return rc;
}

static int skip_unreadable(struct aof_sync *sync, const char *path)
{
    if (!sync->is_unreadable)
        log_warning("may not read %s; after a crash, this server's AOF will have no position",
                    path);
    sync->is_unreadable = true;
    return 0;
}

/* This is aof_sync_begin() with files that the caller closes. */
static int check_files(struct aof_sync *sync, const struct aof_sync_request *request,
                       struct aof_files *files, const struct watermark *previous,
                       struct watermark *mark)
{
    int rc = await_files(sync, request, files);

    /* Files that were readable before have been tampered with. */
    if (rc == -EACCES && (request->needs_sync || sync->files.last_fd >= 0))
        return -ENODATA;
    if (rc == -EACCES)
        return skip_unreadable(sync, request->path);
    if (rc)
        return rc;
    mark->aof_base = files->manifest.base;
    mark->aof_files = request->needs_sync ? files->manifest.paths.count : 0;
    mark->aof_size = extent_of(files, &request->position);
    if (!aof_files_are_complete(files, mark->aof_size, previous) ||
        is_abandoned(sync, request, files))
        return -ENODATA;
    if (!has_same_files(&sync->files, files))
        return adopt_files(sync, request, files, mark->aof_size);
    sync->due_extent = mark->aof_size;
    return 0;
}

int aof_sync_begin(struct aof_sync *sync, const struct aof_sync_request *request,
                   const struct watermark *previous, struct watermark *mark)
{
    cleanup_aof_files struct aof_files files = AOF_FILES_CLOSED;
    int rc = check_files(sync, request, &files, previous, mark);

    return rc == -ENODATA && are_outdated(&files, request->path) ? -EAGAIN : rc;
}

void aof_sync_close(struct aof_sync *sync)
{
    aof_files_close(&sync->files);
}
