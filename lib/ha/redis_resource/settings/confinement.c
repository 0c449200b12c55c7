// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Redis replaces a file by renaming a new one, and logrotate does the same to its log, so the rules
 * name directories. The permissions of the files still apply.
 */
#include "lib/ha/redis_resource/settings/confinement.h"

#include "config.h"
#include <libgen.h>
#include <limits.h>
#include <string.h>
#include <unistd.h>

static void allow_directory_of(const struct sandbox *sandbox, const char *path,
                               enum sandbox_access access)
{
    cleanup_free char *copy = xstrdup(path);
    const char *directory = copy ? dirname(copy) : nullptr;

    /* `logfile /dev/null` must not open up /dev/shm. */
    if (!str_eq(directory, "/dev"))
        sandbox_allow(sandbox, directory, access);
}

/* The target of a link need not exist yet, and may be rotated. */
static void allow_directory_of_target(const struct sandbox *sandbox, const char *link)
{
    char target[PATH_MAX] = "";
    cleanup_free char *copy = xstrdup(link), *path = nullptr;

    if (!link || str_starts(link, "/dev/") || readlink(link, target, sizeof(target) - 1) < 0)
        return;
    path = *target == '/' ? xstrdup(target) : xasprintf("%s/%s", dirname(copy), target);
    allow_directory_of(sandbox, path, SANDBOX_FILES);
}

/* At the end of each included file, Redis opens or creates the log that has been named so far. */
static void allow_opening_logs(const struct redis_conf *conf, const struct sandbox *sandbox)
{
    const struct strlist *logs = redis_conf_logfiles(conf);

    for (size_t i = 0; i < logs->count; i++) {
        sandbox_allow(sandbox, logs->item[i], SANDBOX_WRITE);
        if (access(logs->item[i], F_OK) == 0)
            continue;
        allow_directory_of(sandbox, logs->item[i], SANDBOX_FILES);
        allow_directory_of_target(sandbox, logs->item[i]);
    }
}

static void allow_configured_paths(const struct redis_server *server, const struct sandbox *sandbox)
{
    static const char *const files[] = {"logfile", "pidfile", "aclfile", "cluster-config-file"};
    const char *data_dir = redis_conf_data_dir(server->conf);
    const char *aof_name = redis_conf_value(server->conf, "appenddirname");
    cleanup_free char *aof_dir =
        xasprintf("%s/%s", data_dir, aof_name ? aof_name : "appendonlydir");
    cleanup_free char *socket = redis_conf_path(server->conf, "unixsocket");
    cleanup_free char *log = redis_conf_path(server->conf, "logfile");

    sandbox_allow(sandbox, data_dir, SANDBOX_FILES);
    for (size_t i = 0; i < ARRAY_SIZE(files); i++) {
        cleanup_free char *path = redis_conf_path(server->conf, files[i]);

        allow_directory_of(sandbox, path, SANDBOX_FILES);
    }
    allow_directory_of(sandbox, server->config, SANDBOX_FILES); /* For CONFIG REWRITE. */
    allow_directory_of(sandbox, socket, SANDBOX_SOCKET);
    /* These two may be links to another disk. */
    sandbox_allow(sandbox, aof_dir, SANDBOX_FILES);
    sandbox_allow(sandbox, log, SANDBOX_WRITE);
    allow_directory_of_target(sandbox, log);
    allow_opening_logs(server->conf, sandbox);
}

int redis_sandbox_open(const struct redis_server *server, struct sandbox *sandbox)
{
    int rc = server->params->sandbox ? sandbox_open(sandbox) : 0;
    cleanup_privileges struct privileges before = privileges_assume(&server->privileges);

    /* The server can edit redis.conf, and must not reach the file that names Sentinel's scripts. */
    sandbox->off_limits = RHA_STATE_DIR;
    if (server->conf)
        allow_configured_paths(server, sandbox);
    return rc;
}

int redis_sandbox_open_scratch(const struct redis_server *server, const char *directory,
                               struct sandbox *sandbox)
{
    int rc = server->params->sandbox ? sandbox_open(sandbox) : 0;
    cleanup_privileges struct privileges before = privileges_assume(&server->privileges);

    sandbox_allow(sandbox, directory, SANDBOX_FILES);
    sandbox->off_limits = RHA_STATE_DIR;
    if (server->conf)
        allow_opening_logs(server->conf, sandbox);
    return rc;
}

/*
 * Redis itself needs nothing that the sandbox forbids, except for RDMA. The server is not tried
 * without the sandbox to find out, because a compromised one could then escape by failing. The
 * sandbox forbids no reading, so it cannot be why the dynamic linker "failed to load" a module.
 */
const char *redis_sandbox_hint(const struct redis_server *server, const char *cause)
{
    bool has_modules = server->conf && redis_conf_modules(server->conf)->count;
    bool is_about_module = has_modules && (!cause || strcasestr(cause, "module"));
    bool is_about_rdma = cause && strcasestr(cause, "rdma");

    if (cause && strstr(cause, " failed to load: "))
        return "";
    if (server->params->sandbox && (is_about_module || is_about_rdma))
        return "in its sandbox (try sandbox=false): ";
    return "";
}
