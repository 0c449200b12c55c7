// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Finds another Redis of this node that has the same data files, socket, ACL file, log or pid file.
 * Compares redis.conf with what the other resources of this node have noted
 * (common/redis/state_files.h).
 */
#include "common/redis/state_files.h"

#include "common/process.h"
#include "lib/base/log.h"
#include "lib/pacemaker/cib.h"
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/file.h>

#define LOCK_MS       5000
#define LOCK_PAUSE_MS 5

/* Settings that lead to one file together. The first is what to change. */
struct owned {
    const char *keys[4];
    bool may_be_shared;
};

static const struct owned owned[] = {
    {.keys = {"dir", "dbfilename"}},
    {.keys = {"dir", "appenddirname", "appendfilename", "appendonly"}},
    {.keys = {"aclfile"}},
    {.keys = {"unixsocket"}},
    {.keys = {"logfile"}, .may_be_shared = true},
    {.keys = {"pidfile"}, .may_be_shared = true},
};

void redis_owned_configured(const struct redis_server *server, struct strlist *next)
{
    for (size_t i = 0; i < ARRAY_SIZE(owned); i++) {
        const char *key = owned[i].keys[0];
        cleanup_free char *path = owned[i].keys[1] ? NULL : redis_conf_path(server->conf, key);

        if (path)
            strlist_assign(next, xasprintf("%s=%s", key, path));
    }
}

static bool is_same_value(const char *a, const char *b)
{
    if (!a || !b || str_eq(a, b))
        return a && b;
    return *a == '/' && *b == '/' && file_is_same(a, b);
}

static bool is_same(const struct owned *what, const struct strlist *a, const struct strlist *b)
{
    for (size_t i = 0; i < ARRAY_SIZE(what->keys) && what->keys[i]; i++) {
        const char *value = strlist_lookup(a, what->keys[i]);

        if (!is_same_value(value, strlist_lookup(b, what->keys[i])) ||
            (str_eq(what->keys[i], "appendonly") && str_eq(value, "no")))
            return false;
    }
    return true;
}

/* A resource that was deleted leaves its notes behind. */
static bool still_exists(const struct redis_server *server, const char *resource)
{
    const struct ocf_context *context = server->context;
    const char *end = strrchr(context->run_dir, '/');
    cleanup_free char *run_dir =
        xasprintf("%.*s/%s", (int)(end - context->run_dir), context->run_dir, resource);
    struct ocf_context other = {.run_dir = run_dir};
    cleanup_strlist struct strlist ids = {0};
    struct proc_id id;
    int rc;

    if (server_recorded(&other, &id) == PROC_ALIVE)
        return true;
    if (!context->in_cluster)
        return false;
    rc = cib_resources_of(context->agent, context->deadline, &ids);
    return rc ? rc != -ENOTCONN : strlist_contains(&ids, resource);
}

/* Returns what is shared with that resource and may, or may not, be. */
static const struct owned *find_same(const struct redis_server *server, const struct strlist *next,
                                     const struct strlist *noted, bool may_be_shared)
{
    cleanup_privileges struct privileges before = privileges_assume(&server->privileges);

    for (size_t i = 0; i < ARRAY_SIZE(owned); i++) {
        if (owned[i].may_be_shared == may_be_shared && is_same(&owned[i], next, noted))
            return &owned[i];
    }
    return NULL;
}

/* A server of nobody's resource, such as a unit's, that was started with this redis.conf or a copy:
 * it has the same pid file, and works in the same folder. Caller frees. */
static char *find_stranger(const struct redis_server *server, const struct strlist *next)
{
    const struct ocf_context *context = server->context;
    pid_t pid = redis_pidfile_names(server);
    cleanup_free char *way = NULL;
    struct proc_id id, own;

    if (!pid || proc_identify(pid, &id) || !proc_runs_binary(&id, server->binary) ||
        !proc_has_cwd(&id, strlist_lookup(next, "dir")) || server_is_claimed(context, &id) ||
        (server_recorded(context, &own) == PROC_ALIVE && own.pid == pid))
        return NULL;
    way = redis_process_is_outdated(context, &id) ? xasprintf("kill -9 %d", (int)pid)
                                                  : server_stop_command(&id);
    return xasprintf("run `%s`, or set a different dir in %s: process %d also uses `dir %s`", way,
                     server->config, (int)pid, strlist_lookup(next, "dir"));
}

char *redis_owned_by_other(const struct redis_server *server, const struct strlist *next,
                           bool may_be_shared)
{
    cleanup_free char *directory = xstrdup(server->context->state_dir);
    const struct dirent *entry;
    cleanup_closedir DIR *all = NULL;

    *strrchr(directory, '/') = '\0';
    all = opendir(directory);
    while (all && (entry = readdir(all))) {
        cleanup_free char *state_dir = xasprintf("%s/%s", directory, entry->d_name);
        cleanup_strlist struct strlist noted = {0};
        const struct owned *same;

        if (entry->d_name[0] == '.' || str_eq(entry->d_name, server->context->instance))
            continue;
        state_file_read_pairs(state_dir, "data", &noted);
        same = find_same(server, next, &noted, may_be_shared);
        if (same && still_exists(server, entry->d_name))
            return xasprintf("resource %s also uses `%s %s`; set a different %s in %s",
                             entry->d_name, same->keys[0], strlist_lookup(next, same->keys[0]),
                             same->keys[0], server->config);
    }
    return may_be_shared ? NULL : find_stranger(server, next);
}

int redis_owned_lock(const struct ocf_context *context)
{
    struct deadline deadline = deadline_min(context->deadline, deadline_in(LOCK_MS));
    cleanup_free char *directory = xasprintf("%s/..", context->state_dir);
    int fd = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    while (fd >= 0 && flock(fd, LOCK_EX | LOCK_NB) < 0 && deadline_sleep(deadline, LOCK_PAUSE_MS))
        ;
    return fd < 0 ? -errno : fd;
}
