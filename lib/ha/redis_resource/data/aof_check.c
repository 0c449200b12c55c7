// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Only the sizes and the end of the last file are examined, because that is what a power failure
 * affects, and a start must not take longer with more data. Redis finds any other damage when it
 * loads the files. A short tail goes unnoticed between the end of a rewrite and the next watermark,
 * 0.2 s later.
 */
#include "lib/ha/redis_resource/data/aof_check.h"

#include "lib/base/fd.h"
#include "lib/base/log.h"
#include "lib/ha/redis_resource/data/aof_files.h"
#include "lib/ha/redis_resource/data/set_aside.h"
#include "lib/ha/redis_resource/data/stored.h"
#include "lib/ha/redis_resource/settings/action_state.h"
#include "lib/redis/info.h"
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <string.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <sys/stat.h>

/* The file to which the server appends. */
struct last_file {
    struct aof_files files;
    const char *path;
    char *bytes;
    size_t size;
};

struct watermark aof_check_watermark(const struct redis_server *server)
{
    struct watermark mark = watermark_load(server->context->state_dir);

    return server->params->synchronous && mark.aof_base ? mark : (struct watermark){};
}

struct watermark aof_check_current_watermark(const char *state_dir,
                                             const struct redis_stored *stored)
{
    struct watermark mark = watermark_load(state_dir);
    bool predates_start =
        mark.epoch == stored->watermark.epoch && mark.offset == stored->watermark.offset;

    if (predates_start && !stored->has_loaded_watermark)
        return (struct watermark){};
    return mark;
}

/* ---- Reading ---- */

/* Maps the last file of `mark`. Returns 0 or -errno, which is -ENOENT if any file is missing. */
static int marked_file_open(const char *manifest, const struct watermark *mark,
                            struct last_file *last)
{
    const struct strlist *paths = &last->files.manifest.paths;
    int rc = aof_files_open_marked(manifest, mark, &last->files);
    void *bytes;

    if (rc)
        return rc;
    last->path = paths->item[last->files.count - 1];
    if (!last->files.last_size)
        return 0;
    bytes = mmap(nullptr, last->files.last_size, PROT_READ, MAP_PRIVATE, last->files.last_fd, 0);
    if (bytes == MAP_FAILED)
        return -errno;
    last->bytes = bytes;
    last->size = last->files.last_size;
    return 0;
}

static int last_file_open(const char *manifest, struct last_file *last)
{
    return marked_file_open(manifest, &(struct watermark){}, last);
}

static void last_file_close(struct last_file *last)
{
    if (last->bytes)
        (void)munmap(last->bytes, last->size);
    aof_files_close(&last->files);
}

#define cleanup_last_file __attribute__((cleanup(last_file_close)))

/* Returns true if a line ends at `extent`, and then sets *known to that place in the last file. */
static bool reaches(const struct last_file *last, uint64_t extent, size_t *known)
{
    if (!aof_files_reach(&last->files, extent))
        return false;
    *known = extent - MIN(extent, last->files.last_start);
    return true;
}

/* The pages of an interrupted sync reach the disk in any order, so all between the two are read. */
static bool ends_between(const struct last_file *last, uint64_t lower, uint64_t upper)
{
    size_t from, to;

    if (!reaches(last, lower, &from))
        return false;
    if (!reaches(last, upper, &to))
        return true;
    return from < to && aof_complete_length(last->bytes + from, to - from) < to - from;
}

/* ---- Repairs ---- */

/* Creates a file from a template of mkstemp(), and syncs it. Returns 0 or -errno. */
static int create_file(char *template, const char *bytes, size_t length)
{
    cleanup_close int fd = mkostemp(template, O_CLOEXEC);
    ssize_t written;
    int rc;

    if (fd < 0)
        return -errno;
    for (; length && (written = write(fd, bytes, length)) > 0; length -= (size_t)written)
        bytes += written;
    if (!length && fsync(fd) == 0)
        return 0;
    rc = -errno;
    (void)unlink(template);
    return rc;
}

/* Shortens the server's file, but not its hard links, such as those that were set aside. */
static int replace_by_copy(const struct last_file *last, size_t length)
{
    cleanup_free char *path = xasprintf("%s.XXXXXX", last->path);
    cleanup_close int directory = -1;
    int rc = create_file(path, last->bytes, length);

    if (rc)
        return rc;
    if (rename(path, last->path) < 0)
        return -errno;
    directory = open(dirname(path), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    return directory < 0 || fsync(directory) < 0 ? -errno : 0;
}

/* Saves and removes what follows the first `length` bytes. Returns 0 or -errno. */
static int cut_tail(const struct last_file *last, size_t length, const char *directory)
{
    cleanup_free char *path = xasprintf("%s/aof-tail-XXXXXX", directory);
    int rc = create_file(path, last->bytes + length, last->size - length);
    struct stat status;

    if (rc)
        return rc;
    if (fstat(last->files.last_fd, &status) == 0 && status.st_nlink == 1)
        rc = truncate(last->path, (off_t)length) < 0 ? -errno : 0;
    else
        rc = replace_by_copy(last, length);
    if (rc)
        return rc;
    log_warning("%s ended in %zu unusable bytes, which were moved to %s", last->path,
                last->size - length, path);
    return 0;
}

/*
 * A rewrite begins a new file before the old one is synced. Redis loads nothing if that one is
 * torn, and would not notice if it lacked whole commands. Returns 0 or -errno.
 */
static int cut_unsynced_files(const char *path, const struct watermark *synced,
                              const char *directory)
{
    cleanup_last_file struct last_file kept = {.files = AOF_FILES_CLOSED};
    struct watermark later = *synced;
    int rc = marked_file_open(path, synced, &kept);
    size_t length;

    later.aof_files = kept.files.manifest.paths.count;
    if (rc || later.aof_files == kept.files.count)
        return rc;
    for (; later.aof_files > kept.files.count; later.aof_files--) {
        cleanup_last_file struct last_file file = {.files = AOF_FILES_CLOSED};

        rc = marked_file_open(path, &later, &file);
        if (!rc && file.size)
            rc = cut_tail(&file, 0, directory);
        if (rc)
            return rc;
    }
    if (!reaches(&kept, synced->aof_size, &length) || length == kept.size)
        return 0;
    length += aof_complete_length(kept.bytes + length, kept.size - length);
    return length < kept.size ? cut_tail(&kept, length, directory) : 0;
}

/* Returns how many of the manifest's files the agent has synced, which is 0 after a rewrite. */
static uint64_t count_synced(const struct aof_manifest *manifest, const struct redis_extent *synced)
{
    uint64_t added = manifest->last - MIN(manifest->last, synced->last);

    return synced->base == manifest->base
               ? manifest->paths.count - MIN(manifest->paths.count, added)
               : 0;
}

/* Replaces *mark by the one before it if it has overtaken the AOF. Returns 0 or -errno. */
static int retract_if_ahead(int fd, const struct last_file *marked, struct watermark *mark)
{
    struct watermark previous = watermark_read_previous(fd, mark);

    if (!mark->is_tentative || previous.epoch != mark->epoch || previous.aof_base != mark->aof_base)
        return 0;
    if (!ends_between(marked, previous.aof_size, mark->aof_size))
        return 0;
    log_notice("retracting the last watermark, which has reached the disk before the AOF");
    previous.sequence = mark->sequence;
    previous.aof_files = mark->aof_files;
    previous.is_tentative = false;
    previous.is_retraction = true;
    *mark = previous;
    return watermark_write(fd, mark);
}

int aof_check_after_boot(const struct redis_server *server, const struct strlist *settings,
                         const struct redis_extent *synced)
{
    cleanup_close int fd = watermark_open(server->context->state_dir, false);

    if (fd < 0 || flock(fd, LOCK_EX | LOCK_NB) < 0)
        return 0;

    cleanup_privileges struct privileges before = privileges_assume(&server->privileges);
    cleanup_free char *path = redis_stored_manifest(settings);
    cleanup_last_file struct last_file marked = {.files = AOF_FILES_CLOSED};
    struct watermark mark = watermark_read(fd);
    uint64_t kept;
    int rc;

    if (marked_file_open(path, &mark, &marked) || marked.files.manifest.base != mark.aof_base)
        return 0;
    kept = MAX(marked.files.count, count_synced(&marked.files.manifest, synced));
    /* If the agent has synced a later file, it has synced all of this one. */
    rc = kept == marked.files.count ? retract_if_ahead(fd, &marked, &mark) : 0;
    mark.aof_files = kept;
    return rc ? rc : cut_unsynced_files(path, &mark, strlist_lookup(settings, "dir"));
}

/* Sets damaged files aside, and leaves `length` bytes of the last. Returns 0 or -errno. */
static int keep_damaged(const struct redis_server *server, const struct strlist *settings,
                        const char *name, const struct last_file *last, size_t length)
{
    int rc = set_aside_links(&server->privileges, settings, name);

    if (rc)
        return rc;
    log_error("the AOF lacks writes that had been synced to it; check the disk. Its files were set "
              "aside in %s/%s",
              strlist_lookup(settings, "dir"), name);
    return replace_by_copy(last, length);
}

/* Returns true if the AOF's directory is there, so that a file which it lacks has been lost. */
static bool has_directory(const char *manifest_path)
{
    cleanup_free char *path = xstrdup(manifest_path);
    cleanup_close int manifest = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY);
    struct stat status;

    return (manifest >= 0 || errno == ENOENT) && stat(dirname(path), &status) == 0;
}

bool aof_check(const struct redis_server *server, const struct strlist *settings,
               const struct watermark *mark, bool was_damaged, bool has_final_rdb)
{
    bool is_unloadable = redis_flag_is_set(server, REDIS_FLAG_UNLOADABLE), is_intact = false;
    cleanup_privileges struct privileges before = privileges_assume(&server->privileges);
    cleanup_free char *name = xasprintf(SET_ASIDE_DAMAGED_NAME, mark->sequence);
    cleanup_free char *path = redis_stored_manifest(settings);
    cleanup_last_file struct last_file last = {.files = AOF_FILES_CLOSED};
    int rc = is_unloadable ? -ENOENT : last_file_open(path, &last);
    size_t length = 0;

    if (rc == -ENOENT) {
        rc = has_directory(path) ? set_aside_aof(server, name) : 0;
    } else if (!rc) {
        if (last.files.manifest.base == mark->aof_base)
            is_intact = reaches(&last, mark->aof_size, &length);
        else
            is_intact = last.files.manifest.base > mark->aof_base && !was_damaged;
        if (length < last.size)
            length += aof_complete_length(last.bytes + length, last.size - length);
        if (!is_intact && has_final_rdb)
            rc = set_aside_aof(server, name);
        else if (!is_intact && !was_damaged)
            rc = keep_damaged(server, settings, name, &last, length);
        else if (length < last.size)
            rc = cut_tail(&last, length, strlist_lookup(settings, "dir"));
    }
    if (rc)
        log_warning("cannot check or repair the AOF: %s", strerror(-rc));
    return is_intact;
}

int aof_check_running(struct aof_probe *probe, const char *path, const struct redis_info *info,
                      const struct watermark *mark)
{
    cleanup_aof_files struct aof_files files = AOF_FILES_CLOSED;
    int rc = aof_files_open(path, &files);
    uint64_t extent = aof_files_extent(&files, info->aof_size, info->aof_base_size);

    probe->generation = aof_files_generation(&files);
    if (rc)
        return rc;
    if (aof_files_are_abandoned(&files, probe->server, &probe->server_fd))
        return -ENOENT;
    /* The size of the single file of Redis 6 says nothing until its first rewrite has ended. */
    if (!files.manifest.base && (info->aof_rewriting || info->aof_rewrite_scheduled))
        return 0;
    /* Such files have more than the server's memory, whatever their size. */
    if (redis_info_has_load_errors(info))
        return 0;
    return aof_files_are_complete(&files, extent, mark) ? 0 : -ENODATA;
}

bool aof_check_is_malformed(const struct redis_server *server, const struct strlist *settings)
{
    cleanup_privileges struct privileges before = privileges_assume(&server->privileges);
    cleanup_free char *path = redis_stored_manifest(settings);
    cleanup_last_file struct last_file last = {.files = AOF_FILES_CLOSED};

    if (last_file_open(path, &last) < 0 || !last.size)
        return false;
    return aof_complete_length(last.bytes, last.size) < last.size;
}

bool aof_check_has_kept_files(const struct redis_server *server, const struct watermark *mark)
{
    cleanup_privileges struct privileges before = privileges_assume(&server->privileges);
    cleanup_free char *path =
        xasprintf("%s/" SET_ASIDE_DAMAGED_NAME, redis_conf_data_dir(server->conf), mark->sequence);
    struct stat status;

    return stat(path, &status) == 0;
}
