// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * `redis-ha restore` makes its request if there is no primary to back up, or its write pause had a
 * gap. The files may then be the only copy, or the reason why Redis does not start, and that
 * command cannot access the disks of other nodes. A start proceeds if its query of the CIB fails,
 * so each node confirms the request.
 */
#include "lib/ha/redis_resource/data/set_aside.h"

#include "lib/base/file.h"
#include "lib/base/log.h"
#include "lib/ha/redis_resource/data/data_settings.h"
#include "lib/ha/redis_resource/settings/state_files.h"
#include "lib/pacemaker/cib.h"
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <time.h>

constexpr int DIRECTORIES_MAX = 10000;
constexpr int CIB_MS = 5000;
#define STATE_FILE "set-aside"
constexpr int COPY_BYTES = 1 << 30;

static const char *const keys[] = {"dbfilename", "appenddirname", "appendfilename"};
constexpr int FIRST_AOF_KEY = 1;

int set_aside_make_directory(const struct redis_server *server, const char *name, char **path)
{
    const char *data = redis_conf_data_dir(server->conf);
    cleanup_privileges struct privileges before = privileges_assume(&server->privileges);

    *path = xasprintf("%s/%s", data, name);
    for (int number = 2; mkdir(*path, 0700) < 0; number++) {
        if (errno != EEXIST || number > DIRECTORIES_MAX)
            return -errno;
        free(*path);
        *path = xasprintf("%s/%s-%d", data, name, number);
    }
    return 0;
}

/*
 * Moves the data files to another directory. The RDB file moves first, so that an interrupted move
 * does not leave only a stale RDB file.
 */
static int move_files(const struct redis_server *server, const char *from, const char *to,
                      size_t first_key)
{
    cleanup_strlist struct strlist settings = {};
    cleanup_privileges struct privileges before = privileges_assume(&server->privileges);
    cleanup_close int source = open(from, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    cleanup_close int target = source < 0 ? -1 : open(to, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    if (target < 0)
        return -errno;
    redis_data_configured(server, &settings);
    for (size_t i = first_key; i < ARRAY_SIZE(keys); i++) {
        const char *name = strlist_lookup(&settings, keys[i]);

        if (renameat(source, name, target, name) < 0 && errno != ENOENT)
            return -errno;
    }
    return fsync(target) < 0 || fsync(source) < 0 ? -errno : 0;
}

int set_aside_files(const struct redis_server *server, const char *directory)
{
    return move_files(server, redis_conf_data_dir(server->conf), directory, 0);
}

int set_aside_aof(const struct redis_server *server, const char *name)
{
    cleanup_privileges struct privileges before = privileges_assume(&server->privileges);
    cleanup_free char *directory = nullptr;
    int rc = set_aside_make_directory(server, name, &directory);

    if (!rc)
        rc = move_files(server, redis_conf_data_dir(server->conf), directory, FIRST_AOF_KEY);
    /* The directory stays only if there was anything to move. */
    if (!rc && rmdir(directory) < 0)
        log_error("the AOF is incomplete or cannot be loaded. Its files were moved to %s",
                  directory);
    return rc;
}

int set_aside_undo(const struct redis_server *server, const char *directory)
{
    return move_files(server, directory, redis_conf_data_dir(server->conf), 0);
}

int set_aside_mark_done(const struct redis_server *server, const char *request)
{
    return state_file_write(server->context->state_dir, STATE_FILE, request);
}

/*
 * Returns the XPath that selects current requests. A killed restore leaves its constraint in the
 * CIB, so an expired one must not count.
 */
static char *make_request_xpath(const char *resource)
{
    time_t now = time(nullptr);
    struct tm utc = {};
    char digits[32] = "";

    gmtime_r(&now, &utc);
    (void)strftime(digits, sizeof(digits), "%Y%m%d%H%M%S", &utc);
    return xasprintf("//constraints//rule[translate(date_expression/@end, '-:TZ', '') >= %s]"
                     "/expression[starts-with(@id, '" SET_ASIDE_REQUEST "')]",
                     digits, resource);
}

/* Returns the ID of a request that this node has not carried out, or NULL. The caller frees it. */
static char *find_request(const struct redis_server *server)
{
    const struct ocf_context *context = server->context;
    cleanup_free char *path = make_request_xpath(context->instance);
    cleanup_free char *done = state_file_read(context->state_dir, STATE_FILE);
    cleanup_strlist struct strlist ids = {};
    struct deadline deadline = deadline_min(context->deadline, deadline_in(CIB_MS));
    int rc = cib_values(path, "//expression/@id", deadline, &ids);

    /* A slow CIB must not prevent ordinary starts. */
    if (rc)
        log_warning("cannot check whether a restore is in progress: %s", strerror(-rc));
    return ids.count && !str_eq(ids.item[0], done) ? xstrdup(ids.item[0]) : nullptr;
}

static void confirm(const struct ocf_context *context, const char *request, const char *directory)
{
    cleanup_free char *name = xasprintf(SET_ASIDE_ATTRIBUTE, context->instance);
    cleanup_free char *value = xasprintf("%s:%s", request, directory);
    int rc = attr_set(name, value, deadline_min(context->deadline, deadline_in(CIB_MS)));

    if (rc)
        log_warning("cannot set the node attribute %s: %s", name, strerror(-rc));
}

enum ocf_exit set_aside_if_requested(const struct redis_server *server)
{
    cleanup_free char *request = redis_server_is_watched(server) ? find_request(server) : nullptr;
    cleanup_free char *directory = nullptr;
    int rc;

    if (!request)
        return OCF_SUCCESS;
    rc = set_aside_make_directory(server, SET_ASIDE_NAME, &directory);
    if (!rc)
        rc = set_aside_files(server, directory);
    if (!rc)
        rc = set_aside_mark_done(server, request);
    if (rc)
        return ocf_fail(OCF_ERR_GENERIC, "restore: cannot move the data files to %s: %s", directory,
                        strerror(-rc));
    log_notice("restore: the previous data files were moved to %s", directory);
    confirm(server->context, request, directory);
    return OCF_SUCCESS;
}

/* ---- Files that stay in use. These functions take descriptors of directories. ---- */

static int copy_file(int from, int to, const char *name)
{
    cleanup_close int source = openat(from, name, O_RDONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);
    cleanup_close int target =
        source < 0 ? -1 : openat(to, name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    ssize_t copied;
    int rc;

    if (target < 0)
        return -errno;
    do
        copied = sendfile(target, source, nullptr, COPY_BYTES);
    while (copied > 0);
    if (copied == 0 && fsync(target) == 0)
        return 0;
    rc = -errno;
    (void)unlinkat(to, name, 0); /* A partial copy must not keep the disk full. */
    return rc;
}

/* Keeps a regular file. A hard link is enough, because a full sync only renames and deletes. */
static int keep_file(int from, int to, const char *name)
{
    struct stat status;

    if (fstatat(from, name, &status, 0) < 0)
        return errno == ENOENT ? 0 : -errno;
    if (!S_ISREG(status.st_mode))
        return 0;
    (void)unlinkat(to, name, 0); /* An interrupted attempt may have left it. */
    return linkat(from, name, to, name, AT_SYMLINK_FOLLOW) == 0 ? 0 : copy_file(from, to, name);
}

/* Opens a subdirectory, which is created if necessary. Returns -1 and sets errno on failure. */
static int open_subdirectory(int parent, const char *name)
{
    if (mkdirat(parent, name, 0700) < 0 && errno != EEXIST)
        return -1;
    return openat(parent, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
}

/* Keeps a file, or the files of a directory. */
static int keep_entry(int from, int to, const char *name)
{
    int source = openat(from, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    cleanup_closedir DIR *files = nullptr;
    cleanup_close int target = -1;
    const struct dirent *entry;

    if (source < 0)
        return errno == ENOTDIR || errno == ENOENT ? keep_file(from, to, name) : -errno;
    files = fdopendir(source);
    if (!files)
        abort();
    target = open_subdirectory(to, name);
    if (target < 0)
        return -errno;
    for (errno = 0; (entry = readdir(files)); errno = 0) {
        int rc = keep_file(source, target, entry->d_name);

        if (rc)
            return rc;
    }
    return errno || fsync(target) < 0 ? -errno : 0;
}

/* The directory gets its name only when it is complete, so that a crash can interrupt this. */
int set_aside_links(const struct privileges *user, const struct strlist *settings, const char *name)
{
    cleanup_privileges struct privileges before = privileges_assume(user);
    cleanup_free char *partial = xasprintf("%s.partial", name);
    const char *path = strlist_lookup(settings, "dir");
    cleanup_close int data = open(path ? path : "", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    cleanup_close int target = -1;
    struct stat status;

    if (data < 0)
        return -errno;
    if (fstatat(data, name, &status, 0) == 0)
        return S_ISDIR(status.st_mode) ? 0 : -ENOTDIR;
    target = open_subdirectory(data, partial);
    if (target < 0)
        return -errno;
    for (size_t i = 0; i < ARRAY_SIZE(keys); i++) {
        const char *file = strlist_lookup(settings, keys[i]);
        int rc = file && !strchr(file, '/') ? keep_entry(data, target, file) : -EINVAL;

        if (rc)
            return rc;
    }
    if (unlinkat(data, partial, AT_REMOVEDIR) == 0)
        return -ENODATA;
    if (fsync(target) < 0 || renameat(data, partial, data, name) < 0)
        return -errno;
    return fsync(data) < 0 ? -errno : 0;
}
