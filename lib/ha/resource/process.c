// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The process record is the file `process` in the run directory, which is empty after a boot.
 * `stop` removes the record, so a record without a process indicates a crash. The exception is a
 * `stop` that timed out while the process was dying.
 */
#include "lib/ha/resource/process.h"

#include "lib/base/file.h"
#include "lib/base/log.h"
#include "lib/base/str.h"
#include "lib/base/untrusted.h"
#include "lib/ha/resource/product.h"
#include "lib/process/run.h"
#include <errno.h>
#include <fcntl.h>
#include <pwd.h>
#include <string.h>
#include <sys/stat.h>

constexpr int LOG_READ_MAX = 64 * 1024;
constexpr int LOG_MAX = 8 * 1024 * 1024;
constexpr int SYSTEMCTL_MS = 2000;

static char *record_path(const struct ocf_context *context)
{
    return xasprintf("%s/process", context->run_dir);
}

enum proc_state server_recorded(const struct ocf_context *context, struct proc_id *id)
{
    cleanup_free char *path = record_path(context);
    int rc = proc_load(path, id);

    if (rc)
        *id = (struct proc_id){};
    if (rc == -ENOENT)
        return PROC_GONE;
    if (rc == -EINVAL) {
        /* This is not a warning, because redis-watch would repeat it at every poll. */
        log_debug("%s is not a valid process record", path);
        return PROC_GONE;
    }
    return rc ? PROC_UNKNOWN : proc_check(id);
}

bool server_is_dying(const struct ocf_context *context, struct proc_id *id)
{
    cleanup_free char *path = record_path(context);

    return proc_load(path, id) == 0 && proc_is_dying(id);
}

bool server_has_record(const struct ocf_context *context)
{
    cleanup_free char *path = record_path(context);

    return access(path, F_OK) == 0;
}

enum ocf_exit server_report_absence(const struct ocf_context *context, enum proc_state state,
                                    const struct proc_id *id, const char *label, const char *log)
{
    if (state == PROC_UNKNOWN)
        return ocf_fail(OCF_ERR_GENERIC, "cannot determine whether process %d is still running",
                        (int)id->pid);
    if (context->is_probe || !server_has_record(context))
        return OCF_NOT_RUNNING;
    return ocf_fail(OCF_NOT_RUNNING, "%s %d, exited unexpectedly (log: %s)", label, (int)id->pid,
                    log);
}

int server_record(const struct ocf_context *context, const struct proc_id *id)
{
    cleanup_free char *path = record_path(context);

    return proc_save(path, id);
}

void server_remove_record(const struct ocf_context *context)
{
    cleanup_free char *path = record_path(context);
    struct proc_id id;
    int rc = server_is_dying(context, &id) ? 0 : file_remove(path);

    if (rc)
        log_warning("cannot remove %s: %s", path, strerror(-rc));
}

static bool is_record_of(const char *path, const struct proc_id *id)
{
    struct proc_id recorded;

    if (proc_load(path, &recorded))
        return false;
    return recorded.pid == id->pid && recorded.start_ticks == id->start_ticks;
}

bool server_is_claimed(const struct ocf_context *context, const struct proc_id *id)
{
    cleanup_free char *directory = xstrdup(context->run_dir);
    cleanup_closedir DIR *dir = nullptr;
    char *own = strrchr(directory, '/');
    struct dirent *entry;

    *own++ = '\0';
    dir = opendir(directory);
    while (dir && (entry = readdir(dir))) {
        cleanup_free char *path = xasprintf("%s/%s/process", directory, entry->d_name);

        if (entry->d_name[0] == '.' || str_eq(entry->d_name, own))
            continue;
        if (is_record_of(path, id))
            return true;
    }
    return false;
}

bool server_is_managed(const struct ocf_context *context, const struct proc_id *id)
{
    struct proc_id own;

    if (server_is_claimed(context, id))
        return true;
    return server_recorded(context, &own) == PROC_ALIVE && own.pid == id->pid;
}

char *server_unit(pid_t pid, struct deadline deadline)
{
    static const char *const argv[] = {"systemctl", "show", "--property=Id,MainPID", "*.service",
                                       nullptr};
    cleanup_free char *wanted = xasprintf("MainPID=%d\n", (int)pid);
    cleanup_run struct run_result result = {};
    const char *rest;

    if (run_program(argv, deadline, &result) || result.exit_code)
        return nullptr;
    rest = result.output;
    for (;;) {
        cleanup_free char *block = str_paragraph(&rest);
        const char *name;

        if (!block)
            return nullptr;
        name = strstr(block, "Id=");
        if (name && strstr(block, wanted)) {
            name += strlen("Id=");
            return xasprintf("%.*s", (int)strcspn(name, "\n"), name);
        }
    }
}

char *server_stop_command(const struct proc_id *id)
{
    cleanup_free char *unit = server_unit(id->pid, deadline_in(SYSTEMCTL_MS));
    cleanup_free char *quoted = unit ? shell_quote(unit) : nullptr;

    return unit ? xasprintf("systemctl disable --now %s", quoted)
                : xasprintf("kill %d", (int)id->pid);
}

/*
 * Returns the exit code for a program or user that was not found. If the lookup itself failed with
 * the errno `error`, it may exist after all, so Pacemaker should try this node again.
 */
static enum ocf_exit not_found_code(int error)
{
    if (error && ocf_exit_from_errno(-error) == OCF_ERR_GENERIC)
        return OCF_ERR_GENERIC;
    return OCF_ERR_INSTALLED;
}

enum ocf_exit server_check_program(const char *path, const char *expected)
{
    if (!path)
        return ocf_fail(OCF_ERR_INSTALLED,
                        "binary: not set, and no %s is installed; install one or set binary",
                        expected);
    errno = 0;
    if (!file_is_program(path))
        return ocf_fail(not_found_code(errno),
                        "binary: \"%s\" is not an executable on this node; expected %s", path,
                        expected);
    return OCF_SUCCESS;
}

enum ocf_exit server_check_root_program(const char *path, const char *expected)
{
    cleanup_free char *component = nullptr;
    enum ocf_exit rc = server_check_program(path, expected);

    if (rc || untrusted_find_component(path, &component) != -EPERM)
        return rc;
    return ocf_fail(
        OCF_ERR_PERM,
        "binary: another user can replace \"%s\" through %s; expected that only root can", path,
        component);
}

enum ocf_exit server_check_user(const char *user)
{
    errno = 0;
    if (getpwnam(user))
        return OCF_SUCCESS;
    if (not_found_code(errno) == OCF_ERR_GENERIC)
        return ocf_fail(OCF_ERR_GENERIC, "user: cannot look up \"%s\": %s", user, strerror(errno));
    return ocf_fail(OCF_ERR_INSTALLED,
                    "user: \"%s\" does not exist on this node; expected a system user", user);
}

struct privileges server_privileges(const struct ocf_context *context, const char *param,
                                    const char *binary)
{
    cleanup_free char *path = xasprintf("%s/" PRIVILEGES_FILE, context->run_dir);
    bool needs_lookup = context->is_probe || str_eq(context->action, "start");
    struct privileges privileges;
    int rc;

    if (str_eq(context->action, "validate-all"))
        return privileges_of_user(server_user(param, binary));
    if (!needs_lookup && privileges_load(path, &privileges) == 0)
        return privileges;

    privileges = privileges_of_user(server_user(param, binary));
    rc = privileges_save(path, &privileges);
    if (rc)
        log_debug("cannot write %s: %s", path, strerror(-rc));
    return privileges;
}

int server_user_access(const char *user, const char *path, int mode)
{
    const struct privileges privileges = privileges_of_user(user);
    cleanup_privileges struct privileges before = privileges_assume(&privileges);

    return faccessat(AT_FDCWD, path, mode, AT_EACCESS) < 0 ? -errno : 0;
}

/*
 * Returns true if only root can modify the existing parent directories of `path`. Otherwise another
 * user could plant a symbolic link for root to follow.
 */
static bool has_trusted_parents(const char *path)
{
    cleanup_free char *part = xstrdup(path);
    struct stat st;

    for (char *slash = part; (slash = strchr(slash + 1, '/')); *slash = '/') {
        *slash = '\0';
        if (lstat(part, &st) < 0)
            return errno == ENOENT;
        if (st.st_uid != 0)
            return false;
        if (!S_ISLNK(st.st_mode) && (st.st_mode & (S_IWGRP | S_IWOTH)))
            return false;
    }
    return true;
}

void server_make_dir(const char *directory, const char *user, mode_t mode)
{
    const struct passwd *pw = user ? getpwnam(user) : nullptr;
    int rc;

    if (access(directory, F_OK) == 0 || !has_trusted_parents(directory))
        return;
    rc = dir_make(directory, mode);
    if (!rc && pw && lchown(directory, pw->pw_uid, pw->pw_gid) < 0)
        rc = -errno;
    if (rc)
        log_warning("cannot create directory %s: %s", directory, strerror(-rc));
    else
        log_notice("created the missing directory %s", directory);
}

void server_make_run_dir(const char *directory, const char *user)
{
    bool is_below_run = str_starts(directory, "/run/") || str_starts(directory, "/var/run/");

    if (is_below_run && !strstr(directory, "/../"))
        server_make_dir(directory, user, 0755);
}

const char *server_audit_hint(void)
{
    cleanup_free char *mode = nullptr;

    (void)file_read("/sys/fs/selinux/enforce", 16, &mode);
    return str_starts(mode, "1") ? "; see the audit log for SELinux denials" : "";
}

off_t server_log_end(const char *path)
{
    struct stat st;

    return stat(path, &st) < 0 ? 0 : st.st_size;
}

char *server_log_since(const char *path, off_t from)
{
    cleanup_close int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY);
    char *text = xcalloc(1, LOG_READ_MAX + 1);
    size_t used = 0;

    if (fd < 0)
        return text;
    while (used < LOG_READ_MAX) {
        ssize_t length = pread(fd, text + used, LOG_READ_MAX - used, from + (off_t)used);

        if (length <= 0)
            break;
        used += (size_t)length;
    }
    return text;
}

void server_log_trim(const char *path)
{
    if (server_log_end(path) > LOG_MAX && truncate(path, 0) < 0)
        log_warning("%s is larger than %d bytes and cannot be truncated: %s", path, LOG_MAX,
                    strerror(errno));
}
