// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Implements state files, and node attributes that are only written when they change.
 */
#include "lib/ha/resource/state_file.h"

#include "config.h"
#include "lib/base/file.h"
#include "lib/base/log.h"
#include "lib/base/str.h"
#include "lib/pacemaker/cib.h"
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>

/* The largest is the one with the generated backends. */
constexpr int STATE_FILE_MAX = 4 * 1024 * 1024;
constexpr int SHORT_FILE_MAX = 65536;
constexpr int LOCK_MS = 1000;
constexpr int LOCK_POLL_MS = 1;

char *state_file_read(const char *directory, const char *name)
{
    cleanup_free char *path = xasprintf("%s/%s", directory, name);
    char *text = nullptr;

    return file_read(path, STATE_FILE_MAX, &text) == 0 ? text : nullptr;
}

int state_file_check(const char *directory, const char *name, state_file_validator *is_valid)
{
    cleanup_free char *path = xasprintf("%s/%s", directory, name);
    cleanup_free char *text = xcalloc(1, SHORT_FILE_MAX + 1);
    cleanup_close int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY);
    ssize_t length = fd < 0 ? -1 : pread(fd, text, SHORT_FILE_MAX, 0);

    if (length < 0)
        return errno == ENOENT || errno == ENOTDIR ? 0 : -errno;
    /* A file system may fill what it has lost with zeros, at which other readers would stop. */
    if (length == SHORT_FILE_MAX || strlen(text) != (size_t)length)
        return -EBADMSG;
    return is_valid(text) ? 0 : -EBADMSG;
}

char *state_file_problem(int error)
{
    if (error == -EBADMSG || error == -EFBIG)
        return xstrdup("is damaged");
    if (error == -EPROTONOSUPPORT)
        return xstrdup("has the format of another release");
    return xasprintf("cannot be read: %s", strerror(-error));
}

int state_file_write(const char *directory, const char *name, const char *text)
{
    cleanup_free char *path = xasprintf("%s/%s", directory, name);
    cleanup_free char *before = state_file_read(directory, name);
    int rc;

    if (text && str_eq(text, before))
        return 0;
    rc = text ? file_write_atomic(path, text, 0600) : file_remove(path);
    if (rc)
        log_warning("cannot write %s: %s", path, strerror(-rc));
    return rc;
}

void state_pairs_parse(const char *text, struct strlist *pairs)
{
    cleanup_free char *copy = xstrdup(text);
    char *rest = copy, *line;

    while ((line = strsep(&rest, "\n"))) {
        if (*line)
            strlist_assign(pairs, xstrdup(line));
    }
}

void state_file_read_pairs(const char *directory, const char *name, struct strlist *pairs)
{
    cleanup_free char *text = state_file_read(directory, name);

    if (text)
        state_pairs_parse(text, pairs);
}

int state_file_write_pairs(const char *directory, const char *name, const struct strlist *pairs)
{
    cleanup_strlist struct strlist lines = {};
    cleanup_free char *text = nullptr;

    for (size_t i = 0; i < pairs->count; i++) {
        char *line = xstrdup(pairs->item[i]);

        for (char *end = line; (end = strchr(end, '\n'));)
            *end = ' ';
        strlist_add(&lines, line);
    }
    text = strlist_join((const char *const *)lines.item, "\n", "\n");
    return state_file_write(directory, name, text);
}

static char *format_record(const struct field *table, const void *record)
{
    cleanup_free char *fields = fields_format(table, record);

    return xasprintf("%s\n", fields);
}

bool state_record_read(const char *directory, const char *name, const struct field *table,
                       void *record)
{
    cleanup_free char *text = state_file_read(directory, name);

    return text && fields_parse(text, table, record) == 0;
}

int state_record_write(const char *directory, const char *name, const struct field *table,
                       const void *record)
{
    cleanup_free char *text = format_record(table, record);

    return state_file_write(directory, name, text);
}

/* Opens or creates the file, and locks it. Returns a descriptor, or -1. */
static int open_locked(const char *path)
{
    struct deadline deadline = deadline_in(LOCK_MS);

    for (;;) {
        int fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
        struct stat st;

        if (fd < 0)
            return fd;
        /* A file without a link was replaced by the previous holder of the lock. */
        if (flock(fd, LOCK_EX | LOCK_NB) == 0 && fstat(fd, &st) == 0 && st.st_nlink)
            return fd;
        if (!deadline_sleep(deadline, LOCK_POLL_MS)) {
            log_warning("another process keeps %s locked; continuing without the lock", path);
            return fd;
        }
        close(fd);
    }
}

struct state_edit state_record_edit(const char *directory, const char *name,
                                    const struct field *table, void *record)
{
    struct state_edit edit = {
        .path = xasprintf("%s/%s", directory, name), .table = table, .record = record};

    edit.fd = open_locked(edit.path);
    (void)state_record_read(directory, name, table, record);
    edit.before = format_record(table, record);
    return edit;
}

/*
 * Reuses the space that the file has, so that a flag can be cleared while /run is full. The padding
 * makes this a single write, and the allocation keeps that from ending half-way.
 */
static int overwrite(int fd, const char *text)
{
    cleanup_free char *padded = xasprintf("%-*s", (int)lseek(fd, 0, SEEK_END), text);
    size_t length = strlen(padded);

    if (fallocate(fd, FALLOC_FL_KEEP_SIZE, 0, (off_t)length) < 0)
        return -ENOSPC;
    return pwrite(fd, padded, length, 0) == (ssize_t)length ? 0 : -ENOSPC;
}

int state_edit_commit(struct state_edit *edit)
{
    cleanup_free char *text = format_record(edit->table, edit->record);
    int rc = str_eq(text, edit->before) ? 0 : file_write_atomic(edit->path, text, 0600);

    if (rc == -ENOSPC && edit->fd >= 0)
        rc = overwrite(edit->fd, text);
    cleanup_closep(&edit->fd);
    if (rc)
        log_warning("cannot write %s: %s", edit->path, strerror(-rc));
    fields_free(edit->table, edit->record);
    free(edit->before);
    free(edit->path);
    return rc;
}

char *certificate_refusals(const char *redis_run_dir)
{
    const char *const sources[][2] = {{"Redis", redis_run_dir},
                                      {"HAProxy", HAPROXY_RUN_DIRS "*"},
                                      {"Sentinel", RHA_RUN_DIR "/sentinel/*"}};
    cleanup_strlist struct strlist programs = {};
    cleanup_free char *reason = nullptr, *names = nullptr;

    for (size_t i = 0; i < ARRAY_SIZE(sources); i++) {
        cleanup_free char *pattern = xasprintf("%s/" CERTIFICATE_REFUSAL_FILE, sources[i][1]);
        glob_t found = {};

        if (glob(pattern, 0, nullptr, &found) == 0) {
            strlist_add(&programs, xstrdup(sources[i][0]));
            if (!reason)
                (void)file_read(found.gl_pathv[0], STATE_FILE_MAX, &reason);
        }
        globfree(&found);
    }
    if (!reason)
        return nullptr;
    str_one_line(reason);
    names = strlist_join((const char *const *)programs.item, ", ", " and ");
    return xasprintf("new certificates refused for %s: %s", names, reason);
}

/*
 * Since Pacemaker 3.0.1, attrd_updater retries for 15 s while attrd is not running. A write gets
 * only a share of the remaining time, so that a stop can still end its process afterwards.
 */
void attribute_publish(const struct ocf_context *context, const char *name, const char *value)
{
    struct ocf_context limited = *context;

    limited.deadline = deadline_in(deadline_left_ms(context->deadline) / 4);
    attribute_publish_with(&limited, name, value, attr_set);
}

void attribute_publish_with(const struct ocf_context *context, const char *name, const char *value,
                            attribute_setter *set)
{
    /* These actions bypass the cache, because something else may have changed the attribute. */
    bool is_forced =
        context->is_probe || str_eq(context->action, "start") || str_eq(context->action, "stop");
    cleanup_strlist struct strlist written = {};
    cleanup_free char *pair = xasprintf("%s=%s", name, value ? value : "");
    int rc;

    if (!context->in_cluster)
        return;
    state_file_read_pairs(context->run_dir, ATTRIBUTES_FILE, &written);
    if (!is_forced && strlist_contains(&written, pair))
        return;
    rc = set(name, value, context->deadline);
    if (rc) {
        log_warning("cannot set node attribute %s (%s); the next monitor will retry", pair,
                    strerror(-rc));
        return;
    }
    strlist_assign(&written, steal_pointer(&pair));
    (void)state_file_write_pairs(context->run_dir, ATTRIBUTES_FILE, &written);
}
