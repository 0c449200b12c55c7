// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The files are linked or copied on a worker's thread, because the disk may be slow.
 */
#include "agents/redis/watch/server/file_keeper.h"

#include "agents/redis/watch/server/commands.h"
#include "lib/base/log.h"
#include "lib/ha/redis_resource/data/set_aside.h"
#include "lib/ha/resource/repair.h"
#include <errno.h>
#include <string.h>

constexpr int DISPLAY_MS = 3600000; /* The status mentions the files for this long. */

struct file_keeper {
    struct watch *watch;
    struct worker *worker;
    struct loop_timer *display_timer;
    int error;            /* The result of the last attempt. */
    uint64_t saved_epoch; /* The last epoch for which BGSAVE was sent. */
    uint64_t sent_s;      /* The Unix time of that. */
    struct repair saves;

    /* These belong to the worker while it is busy. */
    struct privileges user;
    uint64_t epoch;
};

/* This runs on the worker's thread. */
static int keep_files(void *data)
{
    const struct file_keeper *keeper = data;
    cleanup_strlist struct strlist settings = {};
    cleanup_free char *name = xasprintf(SET_ASIDE_EPOCH_NAME, keeper->epoch);

    state_file_read_pairs(keeper->watch->context.state_dir, REDIS_DATA_FILE, &settings);
    return set_aside_links(&keeper->user, &settings, name);
}

static bool is_replaced(const struct file_keeper *keeper)
{
    return protocol_is_replaced(keeper->watch->protocol, 0);
}

static void on_files_kept(void *data, int rc)
{
    struct file_keeper *keeper = data;

    if (!rc && is_replaced(keeper)) {
        log_notice("the upstream replaces the data of this server; its files were set aside "
                   "in " SET_ASIDE_EPOCH_NAME " in its data directory",
                   keeper->epoch);
    } else if (!rc) {
        log_warning("this server may have writes that the cluster has resumed without; its files "
                    "were set aside in " SET_ASIDE_EPOCH_NAME " in its data directory",
                    keeper->epoch);
        keeper->watch->history.display.set_aside_epoch = keeper->epoch;
        loop_timer_start(keeper->display_timer, DISPLAY_MS);
    } else if (rc != -ENODATA && rc != keeper->error) {
        log_error("cannot set the data files aside: %s; this server does not replicate until that "
                  "succeeds",
                  strerror(-rc));
    }
    keeper->error = rc == -ENODATA ? 0 : rc;
    if (!keeper->error)
        watch_event(keeper->watch, &(struct protocol_event){.kind = PROTOCOL_EVENT_SET_ASIDE,
                                                            .number = keeper->epoch});
}

static void on_display_timer(void *data)
{
    struct file_keeper *keeper = data;

    keeper->watch->history.display.set_aside_epoch = 0;
}

/* A server that has kept running may have more than its RDB file. Returns false while it saves. */
static bool save_once(struct file_keeper *keeper, uint64_t epoch)
{
    const struct info_snapshot *snapshot = &keeper->watch->protocol->server.snapshot;

    if (snapshot->aof || !snapshot->changes)
        return true;
    if (snapshot->saving)
        return false;
    if (keeper->saved_epoch == epoch) {
        log_warning("BGSAVE has failed or is not allowed; only the last RDB file can be set aside");
        return true;
    }
    if (commands_save(keeper->watch->commands) == 0)
        keeper->saved_epoch = epoch;
    return false;
}

/* Data that an upstream replaces must be in a file for `redis-ha restore`. Returns true if so. */
static bool save_before_replacement(struct file_keeper *keeper, uint64_t epoch)
{
    const struct protocol *p = keeper->watch->protocol;
    const struct info_snapshot *snapshot = &p->server.snapshot;

    if (snapshot->has_child)
        return false;
    if (keeper->saved_epoch == epoch) {
        if (snapshot->saved_s >= keeper->sent_s && snapshot->memory_capacity) {
            keeper->saves = (struct repair){};
            repair_not_needed(&keeper->saves, &keeper->watch->context, REPAIR_SET_ASIDE);
            return true;
        }
        on_files_kept(keeper, -EIO);
        if (!repair_try(&keeper->saves, &keeper->watch->context, REPAIR_SET_ASIDE))
            return false;
    }
    if (commands_save(keeper->watch->commands) == 0) {
        keeper->saved_epoch = epoch;
        keeper->sent_s = p->unix_s;
    }
    return false;
}

void file_keeper_set_aside(struct file_keeper *keeper, uint64_t epoch)
{
    if (worker_busy(keeper->worker))
        return;
    if (is_replaced(keeper) ? !save_before_replacement(keeper, epoch) : !save_once(keeper, epoch))
        return;
    keeper->user = keeper->watch->server.privileges;
    keeper->epoch = epoch;
    (void)worker_start(keeper->worker, keep_files, on_files_kept);
}

int file_keeper_error(const struct file_keeper *keeper)
{
    return keeper && protocol_must_set_aside(keeper->watch->protocol) ? keeper->error : 0;
}

struct file_keeper *file_keeper_open(struct watch *watch)
{
    struct file_keeper *keeper = xcalloc(1, sizeof(*keeper));

    keeper->watch = watch;
    keeper->worker = worker_new(watch->loop, keeper);
    keeper->display_timer = loop_timer_new(watch->loop, on_display_timer, keeper);
    return keeper;
}
