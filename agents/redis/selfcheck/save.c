// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Finds out whether the next stop has to save the dataset, whether that would fail, and how long it
 * would take.
 */
#include "agents/redis/selfcheck/private.h"

#include "lib/base/file.h"
#include "lib/ha/redis_resource/running/last_save.h"
#include "lib/ha/resource/process.h"
#include <errno.h>
#include <inttypes.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

/* Returns the running server's value of a setting, or NULL if the server does not report it. */
static const char *running_setting(struct redis_client *client, const char *name)
{
    cleanup_strlist struct strlist reply = {};

    if (redis_command_args(client, deadline_in(RESPONSE_MS), &reply, "CONFIG", "GET", name) < 0)
        return nullptr;
    return text_own(xstrdup(redis_field(&reply, name)));
}

static bool aof_has_failed(const struct redis_info *info)
{
    return str_eq(info->aof_write_status, "err") || str_eq(info->aof_rewrite_status, "err");
}

/*
 * Returns true if the append-only file may be incomplete. After a full sync or `appendonly yes`,
 * the append-only file lacks data until it has been rewritten. INFO does not distinguish that from
 * a routine rewrite, but since Redis 7 only this rewrite collects new writes in a temporary file.
 * With older servers every rewrite counts.
 */
static bool aof_is_incomplete(const struct redis_server *server, struct redis_client *client,
                              const struct redis_info *info)
{
    const char *dir = running_setting(client, "dir");
    const char *subdir = running_setting(client, "appenddirname");
    const char *name = running_setting(client, "appendfilename");
    cleanup_privileges struct privileges before = privileges_assume(&server->privileges);
    struct stat file;

    if (!info->aof_rewriting)
        return info->aof_rewrite_scheduled;
    if (!dir || !subdir || !name)
        return true;
    return stat(text_format("%s/%s/temp-%s.incr", dir, subdir, name), &file) == 0 ||
           errno != ENOENT;
}

/* Returns true if a stop has to write the whole dataset. This mirrors send_shutdown() in stop.c. */
static bool stop_needs_save(const struct redis_server *server, struct redis_client *client,
                            const struct redis_info *info)
{
    if (info->aof_enabled)
        return aof_has_failed(info) || aof_is_incomplete(server, client, info);
    return !str_eq(running_setting(client, "save"), "") ||
           (server->conf && redis_conf_is_persistent(server->conf));
}

/*
 * Returns true if the disk has no space for a save. Redis writes the new RDB file before it removes
 * the old one, so it needs that space again.
 */
static bool lacks_space_for_save(const struct redis_server *server, struct redis_client *client)
{
    const char *dir = running_setting(client, "dir");
    const char *name = running_setting(client, "dbfilename");
    cleanup_privileges struct privileges before = privileges_assume(&server->privileges);
    struct statvfs disk;
    struct stat file;

    if (!dir || !name || statvfs(dir, &disk) < 0)
        return false;
    if (stat(text_format("%s/%s", dir, name), &file) < 0)
        file.st_size = 0;
    return (uint64_t)disk.f_bavail * disk.f_frsize <= (uint64_t)file.st_size;
}

static bool save_would_fail(const struct redis_server *server, struct redis_client *client,
                            const struct redis_info *info)
{
    if (info->aof_enabled)
        return aof_has_failed(info);
    return str_eq(info->rdb_save_status, "err") || lacks_space_for_save(server, client);
}

/* Returns a lower bound: the age of a save in progress, or the configured delay for all keys. */
static int64_t least_save_ms(struct redis_client *client, const struct redis_info *info)
{
    int64_t delay_us = parse_leading(running_setting(client, "rdb-key-save-delay"), INT32_MAX);
    int64_t delay_ms = delay_us > 0 ? delay_us * info->keys / 1000 : 0;

    return MAX(MAX(info->rdb_current_duration_s, 0) * 1000, delay_ms);
}

static void report_last_save(const struct redis_server *server, const struct redis_info *info)
{
    struct last_save last = last_save_update(server->context, info);

    if (last.duration_s < 0)
        return;
    SELFCHECK_PRINT(last_save_s, last.duration_s);
    SELFCHECK_PRINT(last_save_bytes, last.bytes);
}

void report_save(const struct redis_server *server, struct redis_client *client,
                 const struct redis_info *info)
{
    SELFCHECK_PRINT(save_needed, stop_needs_save(server, client, info));
    SELFCHECK_PRINT(save_fails, save_would_fail(server, client, info));
    SELFCHECK_PRINT(save_least_ms, least_save_ms(client, info));
    SELFCHECK_PRINT(save_child_s, MAX(info->rdb_last_duration_s, info->aof_last_duration_s));
    report_last_save(server, info);
    SELFCHECK_PRINT(save_bytes, info->memory_used);
}

void report_save_without_login(const struct redis_server *server)
{
    cleanup_free char *statm = nullptr;
    struct proc_id process;
    int64_t pages;

    if (server_recorded(server->context, &process) != PROC_ALIVE ||
        file_read(text_format("/proc/%d/statm", (int)process.pid), 256, &statm) < 0 ||
        sscanf(statm, "%*s %" SCNd64, &pages) != 1)
        return;
    SELFCHECK_PRINT(save_needed, true);
    report_last_save(server, nullptr);
    SELFCHECK_PRINT(save_bytes, pages * sysconf(_SC_PAGESIZE));
}
