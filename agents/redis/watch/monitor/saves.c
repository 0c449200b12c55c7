// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A save also fails if its fork is killed. All nodes run out of memory together, so that alone is
 * no reason to move the role. The data directory is examined on a worker's thread.
 */
#include "agents/redis/watch/monitor/saves.h"

#include "agents/redis/watch/server/commands.h"
#include "lib/base/log.h"
#include "lib/ha/redis_resource/running/last_save.h"
#include <errno.h>
#include <string.h>

#define STOP_WRITES "stop-writes-on-bgsave-error"

struct saves {
    struct watch *watch;
    bool is_misconfigured; /* The last reply to PING was MISCONF. */
    bool has_failed;       /* The last scheduled save has failed. */
    bool stops_writes;     /* The setting STOP_WRITES. It is queried only after a failure. */
    bool lacks_disk;
    struct worker *worker;

    /* These belong to the worker while it is busy. */
    struct privileges user;
    char *data_dir, *logfile;
    int64_t dataset_bytes;
};

/* Redis rejects PING whenever it rejects writes because of a disk error. */
static void on_ping_reply(void *data, const struct redis_reply *reply)
{
    struct saves *saves = data;
    bool is_misconfigured = reply->rc == -EREMOTEIO && str_starts(reply->text, "MISCONF ");

    if (is_misconfigured && !saves->is_misconfigured)
        log_error("Redis rejects writes because it cannot save its data: %s", reply->text);
    if (is_misconfigured || !reply->rc || redis_error_is_stale(reply->text))
        saves->is_misconfigured = is_misconfigured;
}

static void on_setting_reply(void *data, const struct redis_reply *reply)
{
    struct saves *saves = data;

    if (!reply->rc)
        saves->stops_writes = !str_eq(redis_field(reply->elements, STOP_WRITES), "no");
}

void saves_query(struct saves *saves)
{
    struct commands *commands = saves->watch->commands;

    (void)commands_send(commands, on_ping_reply, saves, COMMAND("PING"));
    if (saves->has_failed)
        (void)commands_send(commands, on_setting_reply, saves,
                            COMMAND("CONFIG", "GET", STOP_WRITES));
}

static int check_directory(void *data)
{
    const struct saves *saves = data;
    const struct save_place place = {saves->user, saves->data_dir, saves->logfile};

    return last_save_check_directory(&saves->watch->context, &place, saves->dataset_bytes);
}

static void on_directory_checked(void *data, int rc)
{
    struct saves *saves = data;

    if (rc && saves->has_failed && !saves->lacks_disk)
        log_error("Redis cannot save its data in %s: %s", saves->data_dir, strerror(-rc));
    saves->lacks_disk = rc && saves->has_failed;
}

void saves_on_info(struct saves *saves, const struct redis_info *info, bool is_scheduled,
                   const char *data_dir)
{
    saves->has_failed = is_scheduled && str_eq(info->rdb_save_status, "err");
    if (!saves->has_failed)
        saves->lacks_disk = false;
    if (!saves->has_failed || !data_dir || worker_busy(saves->worker))
        return;
    saves->user = saves->watch->server.privileges;
    saves->dataset_bytes = info->memory_used;
    str_replace(&saves->data_dir, data_dir);
    free(saves->logfile);
    saves->logfile = redis_conf_path(saves->watch->server.conf, "logfile");
    (void)worker_start(saves->worker, check_directory, on_directory_checked);
}

bool saves_block_writes(const struct saves *saves, const struct redis_info *info)
{
    if (saves->is_misconfigured)
        return true;
    /* Before Redis 7.0, a replica does not report a disk error in its reply to PING. */
    if (info->role != REDIS_ROLE_REPLICA)
        return false;
    return str_eq(info->aof_write_status, "err") || (saves->has_failed && saves->stops_writes);
}

bool saves_lack_disk(const struct saves *saves)
{
    return saves->lacks_disk;
}

struct saves *saves_open(struct watch *watch)
{
    struct saves *saves = xcalloc(1, sizeof(*saves));

    saves->watch = watch;
    saves->stops_writes = true;
    saves->worker = worker_new(watch->loop, saves);
    return saves;
}
