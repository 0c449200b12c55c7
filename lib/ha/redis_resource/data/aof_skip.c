// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Only the manifest is replaced, by one that lists two empty files. Redis leaves files alone that
 * it does not list. The empty ones have the numbers of the hidden ones, so they satisfy no
 * watermark, and the next rewrite continues with higher numbers.
 *
 * No redis-watch runs yet after a boot, so that start always loads the files. With
 * `repl-diskless-load on-empty-db`, the server loads the primary's data while that is being sent.
 * If the primary's node is lost meanwhile, the election waits for repl-timeout.
 */
#include "lib/ha/redis_resource/data/aof_skip.h"

#include "lib/base/file.h"
#include "lib/base/log.h"
#include "lib/ha/redis_resource/data/aof_check.h"
#include "lib/ha/redis_resource/data/stored.h"
#include "lib/redis/aof.h"
#include <errno.h>
#include <inttypes.h>
#include <libgen.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>

#define HIDDEN_SUFFIX ".skipped"
#define EMPTY_BASE    "empty.base.aof"
#define EMPTY_LAST    "empty.incr.aof"

/* A smaller AOF loads within a second, and its server can then be promoted if need be. */
constexpr uint64_t SIZE_MIN = 16 << 20;
constexpr size_t MANIFEST_MAX = 1 << 20;
constexpr mode_t FILE_MODE = 0640;

/* Returns the path of a file in the manifest's directory. The caller frees it. */
static char *path_beside(const char *manifest, const char *name)
{
    cleanup_free char *copy = xstrdup(manifest);

    return xasprintf("%s/%s", dirname(copy), name);
}

/* Returns 0 or -errno. */
static int hide(const char *path, const struct redis_extent *extent)
{
    cleanup_free char *hidden = xasprintf("%s" HIDDEN_SUFFIX, path), *text = nullptr;
    cleanup_free char *base = path_beside(path, EMPTY_BASE), *last = path_beside(path, EMPTY_LAST);
    cleanup_free char *empty = xasprintf("file " EMPTY_BASE " seq %" PRIu64 " type b\n"
                                         "file " EMPTY_LAST " seq %" PRIu64 " type i\n",
                                         extent->base, extent->last);
    int rc = file_read(path, MANIFEST_MAX, &text);

    if (!rc)
        rc = file_write_unsynced(base, "", FILE_MODE);
    if (!rc)
        rc = file_write_unsynced(last, "", FILE_MODE);
    if (!rc)
        rc = file_write_atomic(hidden, text, FILE_MODE);
    return rc ? rc : file_write_atomic(path, empty, FILE_MODE);
}

/*
 * A server that somebody has promoted by hand has its writes there, unless it has rewritten its AOF
 * since. Returns 0 or -errno.
 */
static int keep_if_written(const char *last)
{
    cleanup_free char *kept = xasprintf("%s.%lld", last, (long long)time(nullptr));
    struct stat status;

    if (stat(last, &status) < 0 || !status.st_size)
        return 0;
    log_warning("the server accepted writes while it lacked its data; they are kept in %s", kept);
    return rename(last, kept) < 0 ? -errno : 0;
}

/* Undoes as much as hide() has done. Returns 0 or -errno. */
static int restore(const char *path)
{
    cleanup_free char *hidden = xasprintf("%s" HIDDEN_SUFFIX, path);
    cleanup_free char *base = path_beside(path, EMPTY_BASE), *last = path_beside(path, EMPTY_LAST);
    int rc = keep_if_written(last);

    if (rc)
        return rc;
    if (rename(hidden, path) < 0 && errno != ENOENT)
        return -errno;
    (void)file_remove(base);
    (void)file_remove(last);
    return 0;
}

bool aof_skip_begin(const struct redis_server *server, const struct strlist *settings)
{
    /* This syncs the files, so a power failure cannot leave them behind the watermark. */
    struct redis_extent extent = redis_stored_extent(server, settings);
    struct watermark mark = aof_check_watermark(server);
    cleanup_privileges struct privileges before = privileges_assume(&server->privileges);
    cleanup_free char *path = redis_stored_manifest(settings);
    int rc;

    if (extent.size < SIZE_MIN || !extent.base || extent.base != mark.aof_base)
        return false;
    rc = hide(path, &extent);
    if (rc) {
        log_warning("cannot skip the AOF: %s", strerror(-rc));
        /* The manifest may have been replaced, although its directory could not be synced. */
        return restore(path) != 0;
    }
    log_notice("not loading the AOF, because the primary will send newer data");
    return true;
}

bool aof_skip_is_pending(const struct redis_server *server, const struct strlist *settings)
{
    cleanup_privileges struct privileges before = privileges_assume(&server->privileges);
    cleanup_free char *path = redis_stored_manifest(settings);
    cleanup_free char *hidden = xasprintf("%s" HIDDEN_SUFFIX, path);
    struct stat status;

    return stat(hidden, &status) == 0;
}

void aof_skip_release(const struct redis_server *server, const struct strlist *settings,
                      bool is_replaced)
{
    struct watermark mark = aof_check_watermark(server);
    cleanup_privileges struct privileges before = privileges_assume(&server->privileges);
    cleanup_free char *path = redis_stored_manifest(settings);
    cleanup_free char *hidden_path = xasprintf("%s" HIDDEN_SUFFIX, path);
    cleanup_aof_manifest struct aof_manifest hidden = aof_manifest_read(hidden_path);
    cleanup_aof_manifest struct aof_manifest present = aof_manifest_read(path);

    /* A later base file alone may be that of the empty server. */
    if (!hidden.base || present.base <= hidden.base)
        return;
    if (!is_replaced && mark.aof_base <= hidden.base)
        return;
    /* The manifest goes first, so that nothing can bring back a part of the files. */
    if (file_remove(hidden_path))
        return;
    for (size_t i = 0; i < hidden.paths.count; i++)
        (void)file_remove(hidden.paths.item[i]);
}

int aof_skip_restore(const struct redis_server *server, const struct strlist *settings)
{
    cleanup_privileges struct privileges before = privileges_assume(&server->privileges);
    cleanup_free char *path = redis_stored_manifest(settings);

    return restore(path);
}
