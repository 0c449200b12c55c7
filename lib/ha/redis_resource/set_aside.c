// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * See "Backup and restore" in docs/dev/architecture.md for when files are set aside.
 */
#include "lib/ha/redis_resource/set_aside.h"

#include "lib/base/log.h"
#include "lib/ha/redis_resource/state_files.h"
#include "lib/pacemaker/cib.h"
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>

#define DIRECTORIES_MAX 10000
#define CIB_MS          5000
#define STATE_FILE      "set-aside"

int set_aside_make_directory(const struct redis_server *server, char **path)
{
    const char *data = redis_conf_data_dir(server->conf);
    cleanup_privileges struct privileges before = privileges_assume(&server->privileges);

    *path = xasprintf("%s/" SET_ASIDE_NAME, data);
    for (int number = 2; mkdir(*path, 0700) < 0; number++) {
        if (errno != EEXIST || number > DIRECTORIES_MAX)
            return -errno;
        free(*path);
        *path = xasprintf("%s/" SET_ASIDE_NAME "-%d", data, number);
    }
    return 0;
}

/*
 * Moves the data files to another directory. The RDB file moves first, so that an interrupted move
 * does not leave only a stale RDB file.
 */
static int move_files(const struct redis_server *server, const char *from, const char *to)
{
    static const char *const keys[] = {"dbfilename", "appenddirname", "appendfilename"};
    cleanup_strlist struct strlist settings = {0};
    cleanup_privileges struct privileges before = privileges_assume(&server->privileges);
    cleanup_close int source = open(from, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    cleanup_close int target = source < 0 ? -1 : open(to, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    if (target < 0)
        return -errno;
    redis_data_configured(server, &settings);
    for (size_t i = 0; i < ARRAY_SIZE(keys); i++) {
        const char *name = strlist_lookup(&settings, keys[i]);

        if (renameat(source, name, target, name) < 0 && errno != ENOENT)
            return -errno;
    }
    return fsync(target) < 0 || fsync(source) < 0 ? -errno : 0;
}

int set_aside_files(const struct redis_server *server, const char *directory)
{
    return move_files(server, redis_conf_data_dir(server->conf), directory);
}

int set_aside_undo(const struct redis_server *server, const char *directory)
{
    return move_files(server, directory, redis_conf_data_dir(server->conf));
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
    time_t now = time(NULL);
    struct tm utc = {0};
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
    cleanup_strlist struct strlist ids = {0};
    struct deadline deadline = deadline_min(context->deadline, deadline_in(CIB_MS));
    int rc = cib_values(path, "expression", "id", deadline, &ids);

    /* A slow CIB must not prevent ordinary starts. */
    if (rc)
        log_warning("cannot check whether a restore is in progress: %s", strerror(-rc));
    return ids.count && !str_eq(ids.item[0], done) ? xstrdup(ids.item[0]) : NULL;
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
    cleanup_free char *request = redis_server_is_watched(server) ? find_request(server) : NULL;
    cleanup_free char *directory = NULL;
    int rc;

    if (!request)
        return OCF_SUCCESS;
    rc = set_aside_make_directory(server, &directory);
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
