// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Compares the files in redis.conf with those that the other Redis resources on this node have
 * recorded in their state directories.
 */
#include "lib/ha/redis_resource/data/file_conflicts.h"

#include "lib/base/file.h"
#include "lib/ha/redis_resource/running/probe.h"
#include "lib/ha/redis_resource/settings/state_files.h"
#include "lib/ha/resource/process.h"
#include "lib/pacemaker/effective.h"
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/file.h>

constexpr int LOCK_MS = 5000;
constexpr int LOCK_POLL_MS = 5;

struct server_file {
    /* The settings that together locate the file. The user is advised to change the first. */
    const char *keys[4];
    bool may_be_shared; /* Sharing this file only causes a warning. */
};

static const struct server_file server_files[] = {
    {.keys = {"dir", "dbfilename"}},
    {.keys = {"dir", "appenddirname", "appendfilename", "appendonly"}},
    {.keys = {"aclfile"}},
    {.keys = {"unixsocket"}},
    {.keys = {"logfile"}, .may_be_shared = true},
    {.keys = {"pidfile"}, .may_be_shared = true},
};

void redis_add_auxiliary_files(const struct redis_server *server, struct strlist *settings)
{
    for (size_t i = 0; i < ARRAY_SIZE(server_files); i++) {
        const char *key = server_files[i].keys[0];
        bool is_data_file = server_files[i].keys[1] != nullptr;
        cleanup_free char *path = is_data_file ? nullptr : redis_conf_path(server->conf, key);

        if (path)
            strlist_assign(settings, xasprintf("%s=%s", key, path));
    }
}

/* Returns true if both values are set and are equal, or are absolute paths of the same file. */
static bool is_same_value(const char *a, const char *b)
{
    if (!a || !b)
        return false;
    if (str_eq(a, b))
        return true;
    return *a == '/' && *b == '/' && file_is_same(a, b);
}

static bool is_same_file(const struct server_file *file, const struct strlist *a,
                         const struct strlist *b)
{
    for (size_t i = 0; i < ARRAY_SIZE(file->keys) && file->keys[i]; i++) {
        const char *value = strlist_lookup(a, file->keys[i]);

        if (!is_same_value(value, strlist_lookup(b, file->keys[i])))
            return false;
        if (str_eq(file->keys[i], "appendonly") && str_eq(value, "no"))
            return false;
    }
    return true;
}

/*
 * Returns true if the resource is running or configured. A deleted resource leaves its state files
 * behind, so these do not prove that it still exists.
 */
static bool resource_exists(const struct redis_server *server, const char *resource)
{
    const struct ocf_context *context = server->context;
    const char *end = strrchr(context->run_dir, '/');
    cleanup_free char *run_dir =
        xasprintf("%.*s/%s", (int)(end - context->run_dir), context->run_dir, resource);
    struct ocf_context other = {.run_dir = run_dir};
    cleanup_strlist struct strlist ids = {};
    struct proc_id id;
    int rc;

    if (server_recorded(&other, &id) == PROC_ALIVE)
        return true;
    if (!context->in_cluster)
        return false;
    rc = cib_resources_of(context->agent, context->deadline, &ids);
    return rc ? rc != -ENOTCONN : strlist_contains(&ids, resource);
}

/* Returns the first file of the given kind that both lists of settings refer to, or NULL. */
static const struct server_file *find_shared_file(const struct redis_server *server,
                                                  const struct strlist *configured,
                                                  const struct strlist *other, bool may_be_shared)
{
    cleanup_privileges struct privileges before = privileges_assume(&server->privileges);

    for (size_t i = 0; i < ARRAY_SIZE(server_files); i++) {
        const struct server_file *file = &server_files[i];

        if (file->may_be_shared == may_be_shared && is_same_file(file, configured, other))
            return file;
    }
    return nullptr;
}

/*
 * Searches for a server that was started outside the cluster, for example by systemd, with this
 * redis.conf or a copy of it. Such a server has the same pid file and working directory. Returns a
 * message that the caller frees, or NULL.
 */
static char *find_unmanaged_server(const struct redis_server *server, const char *data_dir)
{
    pid_t pid = redis_read_pidfile(server);
    cleanup_free char *command = nullptr;
    struct proc_id id;

    if (!pid || proc_identify(pid, &id))
        return nullptr;
    if (!proc_runs_binary(&id, server->binary) || !proc_has_cwd(&id, data_dir))
        return nullptr;
    if (server_is_managed(server->context, &id))
        return nullptr;

    /* A server with stale data must not get the chance to save it. */
    if (redis_process_is_outdated(server->context, &id))
        command = xasprintf("kill -9 %d", (int)pid);
    else
        command = server_stop_command(&id);
    return xasprintf("run `%s`, or set a different dir in %s: process %d also uses `dir %s`",
                     command, server->config, (int)pid, data_dir);
}

char *redis_find_file_conflict(const struct redis_server *server, const struct strlist *configured,
                               bool may_be_shared)
{
    cleanup_free char *parent = xstrdup(server->context->state_dir);
    cleanup_closedir DIR *resources = nullptr;
    const struct dirent *entry;

    *strrchr(parent, '/') = '\0';
    resources = opendir(parent);
    while (resources && (entry = readdir(resources))) {
        const char *resource = entry->d_name;
        cleanup_free char *state_dir = xasprintf("%s/%s", parent, resource);
        cleanup_strlist struct strlist recorded = {};
        const struct server_file *shared;

        if (resource[0] == '.' || str_eq(resource, server->context->instance))
            continue;
        state_file_read_pairs(state_dir, REDIS_DATA_FILE, &recorded);
        shared = find_shared_file(server, configured, &recorded, may_be_shared);
        if (shared && resource_exists(server, resource)) {
            const char *key = shared->keys[0];

            return xasprintf("resource %s also uses `%s %s`; set a different %s in %s", resource,
                             key, strlist_lookup(configured, key), key, server->config);
        }
    }
    if (may_be_shared)
        return nullptr;
    return find_unmanaged_server(server, strlist_lookup(configured, "dir"));
}

int redis_lock_starts(const struct ocf_context *context)
{
    struct deadline deadline = deadline_min(context->deadline, deadline_in(LOCK_MS));
    cleanup_free char *directory = xasprintf("%s/..", context->state_dir);
    int fd = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    if (fd < 0)
        return -errno;
    while (flock(fd, LOCK_EX | LOCK_NB) < 0) {
        if (!deadline_sleep(deadline, LOCK_POLL_MS))
            break;
    }
    return fd;
}
