// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A package manager replaces a file by renaming a new one over it. A process keeps the old file
 * mapped, which /proc/PID/maps then marks as deleted (see proc(5)). Unlike a query of the package
 * manager, that works whoever has replaced the file.
 */
#include "agents/redis/selfcheck/private.h"

#include "config.h"
#include "lib/base/file.h"
#include "lib/ha/resource/helper.h"
#include "lib/ha/resource/process.h"
#include "lib/ha/text/format.h"
#include <elf.h>
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <string.h>

constexpr int MAPS_MAX = 64 * 1024 * 1024;
#define DELETED " (deleted)"

static const struct program {
    const char *name, *agent;
    const char *record; /* The file in the run directory that identifies the process. */
    const char *params; /* For a server, the file there that has the parameter `binary`. */
} programs[] = {
    {"redis", "redis", "process", "watch.params"},
    {"redis-watch", "redis", "watch.process", nullptr},
    {"redis-gate", "redis", "gate.process", nullptr},
    {"sentinel", "sentinel", "process", "feed.params"},
    {"sentinel-feed", "sentinel", "feed.process", nullptr},
    {"haproxy", "haproxy", "process", "watch.params"},
    {"haproxy-watch", "haproxy", "watch.process", nullptr},
    {"keepalived", "vrrp", "process", "watch.params"},
    {"vrrp-watch", "vrrp", "watch.process", nullptr},
};

/*
 * Returns the path in a line of /proc/PID/maps if that maps the code of a deleted file, or NULL.
 * Shared memory and the memory of just-in-time compilers are marked as deleted too.
 */
static const char *deleted_code(const char *line)
{
    const char *path = strchr(line, '/');
    size_t length = path ? strlen(path) : 0;
    char permissions[5];

    if (length <= strlen(DELETED) || !str_eq(path + length - strlen(DELETED), DELETED))
        return nullptr;
    if (sscanf(line, "%*s %4s", permissions) != 1 || !str_eq(permissions, "r-xp"))
        return nullptr;
    if (str_starts(path, "/memfd:") || str_starts(path, "/dev/zero"))
        return nullptr;
    return text_format("%.*s", (int)(length - strlen(DELETED)), path);
}

/* Returns the value of the fact for one process. A process that has just exited needs nothing. */
static const char *find_deleted_file(pid_t pid)
{
    const char *path = text_format("/proc/%d/maps", (int)pid);
    cleanup_free char *maps = nullptr;
    int rc = file_read(path, MAPS_MAX, &maps);
    char *rest = maps, *line;

    if (rc && rc != -ENOENT && rc != -ESRCH)
        return text_format("cannot read %s: %s", path, strerror(-rc));
    while ((line = strsep(&rest, "\n"))) {
        const char *file = deleted_code(line);

        if (file)
            return file;
    }
    return "";
}

static bool is_machine_code(const char *path)
{
    cleanup_close int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    char magic[SELFMAG];

    return fd >= 0 && read(fd, magic, SELFMAG) == SELFMAG && memcmp(magic, ELFMAG, SELFMAG) == 0;
}

/*
 * Returns the parameter `binary` if a link in it leads to another executable by now, and otherwise
 * "". Versions that are installed side by side are updated in this way, and no file is deleted. A
 * wrapper script is never the executable of the process.
 */
static const char *find_redirected_binary(const char *params, const struct proc_id *process)
{
    const char *binary = text_own(helper_params_value(params, "binary"));

    if (!binary || !*process->exe)
        return "";
    return is_machine_code(binary) && !proc_runs_binary(process, binary) ? binary : "";
}

/* After a reload, HAProxy's master runs the new executable, but its old workers do not. */
static const char *examine_server(const char *params, const struct proc_id *process)
{
    pid_t children[HAPROXY_WORKERS_MAX];
    size_t count = proc_children(process->pid, children, ARRAY_SIZE(children));
    const char *result = find_deleted_file(process->pid);

    for (size_t i = 0; !*result && i < count; i++)
        result = find_deleted_file(children[i]);
    return *result ? result : find_redirected_binary(params, process);
}

static void report_program(const struct program *program, const char *run_dir)
{
    const char *params = program->params ? text_format("%s/%s", run_dir, program->params) : nullptr;
    const char *file;
    struct proc_id process;

    if (proc_load(text_format("%s/%s", run_dir, program->record), &process) < 0 ||
        proc_check(&process) == PROC_GONE)
        return;
    file = params ? examine_server(params, &process) : find_deleted_file(process.pid);
    SELFCHECK_PRINT(outdated_file, text_format("%.200s", file),
                    .subject = text_format("%s.%s", program->name, strrchr(run_dir, '/') + 1));
}

void report_outdated_programs(const char *redis_resource)
{
    for (const struct program *each = programs; each < programs + ARRAY_SIZE(programs); each++) {
        const char *resource = str_eq(each->agent, "redis") ? redis_resource : "*";
        glob_t run_dirs = {};

        (void)glob(text_format(RHA_RUN_DIR "/%s/%s", each->agent, resource), 0, nullptr, &run_dirs);
        for (size_t i = 0; i < run_dirs.gl_pathc; i++)
            report_program(each, run_dirs.gl_pathv[i]);
        globfree(&run_dirs);
    }
    SELFCHECK_PRINT(has_all_programs, true);
}
