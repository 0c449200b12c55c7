// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The files are examined on a worker's thread, because the disk may be slow. A rewrite can replace
 * them between INFO and that check, so only two failures in a row with the same manifest count.
 */
#include "agents/redis/watch/monitor/files.h"

#include "agents/redis/watch/server/commands.h"
#include "lib/base/file.h"
#include "lib/base/log.h"
#include "lib/ha/redis_resource/data/aof_check.h"
#include "lib/ha/resource/repair.h"
#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>

constexpr int CHECK_MS = 900;   /* This is three polls of the server. */
constexpr int RETRY_MS = 10000; /* The interval between repairs that fail. */
#define DISPLAY_S HOUR_S

/* This belongs to the worker while it is busy. */
struct check {
    struct privileges user;
    const char *state_dir;
    struct redis_stored stored;
    struct redis_info info;
    uint64_t run;
    enum lost_file kind; /* The data file to examine, if any. */
    char *path;
    bool is_synchronous, is_persistent, from_aof;

    struct aof_probe probe;
    bool has_lost_directory;
    int watermark_fd; /* It stays open, because the gate replaces a deleted file at once. */
    enum lost_file lost_watermark;
    bool has_watermark;
    int64_t unreadable_age_ms;
    uint64_t ended;
};

struct file_monitor {
    struct watch *watch;
    struct worker *worker;
    struct check check;
    int64_t check_ms, repair_ms; /* When the next of each is due. */
    struct repair repair;

    /* The rest is about the process `run`. */
    uint64_t run;
    enum lost_file seen; /* The kind of file that was last found complete. */
    bool is_suspect;     /* The last check has failed, with this manifest. */
    uint64_t suspect_generation;
    enum lost_file lost; /* The data file that is lost now. */
    bool needs_repair;
};

/* ---- The worker ---- */

static void check_watermark(struct check *check)
{
    cleanup_free char *path = xasprintf("%s/" WATERMARK_FILE, check->state_dir);
    cleanup_free char *kept = xasprintf("%s/" WATERMARK_UNREADABLE_FILE, check->state_dir);
    struct watermark mark = watermark_load(check->state_dir);
    struct stat status;

    check->lost_watermark = mark.is_unreadable ? LOST_FILE_WATERMARK_CONTENTS : LOST_FILE_NONE;
    check->has_watermark = mark.epoch;
    check->ended = watermark_load_ended(check->state_dir);
    check->unreadable_age_ms = file_age_ms(kept);
    if (check->watermark_fd >= 0 && fstat(check->watermark_fd, &status) == 0 && !status.st_nlink &&
        check->is_synchronous)
        check->lost_watermark = LOST_FILE_WATERMARK;
    cleanup_closep(&check->watermark_fd);
    check->watermark_fd = mark.epoch ? open(path, O_RDONLY | O_CLOEXEC) : -1;
}

static int run_check(void *data)
{
    struct check *check = &((struct file_monitor *)data)->check;
    struct watermark mark = aof_check_current_watermark(check->state_dir, &check->stored);
    struct stat status;

    check_watermark(check);

    cleanup_privileges struct privileges before = privileges_assume(&check->user);

    check->has_lost_directory =
        check->is_persistent && proc_has_lost_directory(check->probe.server);
    check->probe.generation = 0;
    if (check->kind == LOST_FILE_AOF)
        return aof_check_running(&check->probe, check->path, &check->info, &mark);
    if (check->kind == LOST_FILE_RDB)
        return stat(check->path, &status) < 0 ? -errno : 0;
    return 0;
}

/* ---- The results ---- */

static struct file_loss *displayed_loss(const struct file_monitor *monitor)
{
    return &monitor->watch->history.display.file_loss;
}

static void report_loss(struct file_monitor *monitor, enum lost_file file)
{
    struct file_loss *loss = displayed_loss(monitor);

    if (loss->file == file && !loss->is_repaired)
        return;
    *loss = (struct file_loss){.file = file, .since_s = monitor->watch->protocol->unix_s};
    log_error("%s", lost_file_descriptions[file]);
}

static void report_repair(struct file_monitor *monitor)
{
    struct file_loss *loss = displayed_loss(monitor);

    if (loss->file && !loss->is_repaired)
        log_notice("the files of this node are complete again");
    loss->is_repaired = true;
    if (monitor->watch->protocol->unix_s >= loss->since_s + DISPLAY_S)
        *loss = (struct file_loss){};
}

/*
 * Returns true if the error shows a loss. There need not be an RDB file yet, and the files of an
 * adopted server may never have been readable for the resource's user.
 */
static bool is_loss(const struct file_monitor *monitor, int rc)
{
    if (monitor->seen == monitor->check.kind)
        return rc;
    return monitor->check.kind == LOST_FILE_AOF && (rc == -ENOENT || rc == -ENODATA);
}

/*
 * Returns true if the AOF may only seem short, because the server has dropped a torn tail. The
 * first rewrite settles that, so there is nothing to report unless it fails.
 */
static bool may_lack_only_tail(const struct file_monitor *monitor, int rc)
{
    const struct check *check = &monitor->check;

    if (rc != -ENODATA || !check->from_aof || monitor->seen == LOST_FILE_AOF)
        return false;
    return !str_eq(check->info.aof_rewrite_status, "err");
}

static void judge_data_file(struct file_monitor *monitor, int rc)
{
    const struct check *check = &monitor->check;
    bool is_repeated =
        monitor->is_suspect && monitor->suspect_generation == check->probe.generation;

    monitor->is_suspect = is_loss(monitor, rc);
    monitor->suspect_generation = check->probe.generation;
    monitor->needs_repair = monitor->is_suspect && is_repeated;
    if (!rc)
        monitor->seen = check->kind;
    if (!monitor->is_suspect) {
        monitor->lost = LOST_FILE_NONE;
        monitor->repair_ms = 0;
        repair_not_needed(&monitor->repair, &monitor->watch->context, REPAIR_DATA_FILE);
    } else if (is_repeated && !may_lack_only_tail(monitor, rc)) {
        monitor->lost = check->kind;
    }
}

/* The supervisor of the gate may have moved an unreadable watermark before the first check. */
static void recall_unreadable_watermark(struct file_monitor *monitor)
{
    uint64_t age_s = (uint64_t)monitor->check.unreadable_age_ms / 1000;
    struct file_loss *loss = displayed_loss(monitor);

    if (!loss->file && age_s < DISPLAY_S)
        *loss = (struct file_loss){.file = LOST_FILE_WATERMARK_CONTENTS,
                                   .since_s = monitor->watch->protocol->unix_s - age_s};
}

static void update_display(struct file_monitor *monitor)
{
    const struct check *check = &monitor->check;
    bool needs_watermark =
        check->is_synchronous && protocol_newest_timeline(monitor->watch->protocol)->is_durable;

    recall_unreadable_watermark(monitor);
    if (monitor->lost)
        report_loss(monitor, monitor->lost);
    else if (check->lost_watermark)
        report_loss(monitor, check->lost_watermark);
    else if (check->has_watermark || !needs_watermark ||
             displayed_loss(monitor)->file < LOST_FILE_WATERMARK)
        report_repair(monitor);
}

/*
 * Garbage in the watermark file reads as the end of the epoch, so the gate confirms nothing. Each
 * write of the epoch file stores the true value there.
 */
static void correct_ended(const struct file_monitor *monitor)
{
    const struct protocol *p = monitor->watch->protocol;

    if (!p->file.loaded || monitor->check.ended <= protocol_ended_in(&p->record))
        return;
    log_warning("the watermark file ends an epoch that has not ended; correcting that");
    monitor->watch->history.needs_write = true;
}

static void on_checked(void *data, int rc)
{
    struct file_monitor *monitor = data;

    correct_ended(monitor);
    if (rc == -EAGAIN || monitor->check.run != monitor->run)
        return;
    if (monitor->check.has_lost_directory)
        monitor->lost = LOST_FILE_DIRECTORY;
    else if (monitor->check.kind)
        judge_data_file(monitor, rc);
    update_display(monitor);
}

/* ---- Snapshots ---- */

/* Returns the kind of file that must have the server's data. A new AOF is not there yet. */
static enum lost_file expected_file(const struct redis_info *info,
                                    const struct info_snapshot *snapshot)
{
    if (info->loading || !snapshot->is_persistent || snapshot->rewrite == PROTOCOL_REWRITE_FIRST)
        return LOST_FILE_NONE;
    return info->aof_enabled ? LOST_FILE_AOF : LOST_FILE_RDB;
}

static void start_check(struct file_monitor *monitor, const struct redis_info *info,
                        const char *rdb_path, const struct info_snapshot *snapshot)
{
    const struct watch *watch = monitor->watch;
    struct check *check = &monitor->check;

    check->user = watch->server.privileges;
    check->stored = watch->local.stored;
    check->info = *info;
    check->run = snapshot->run;
    check->probe.server = watch->local.process.pid;
    check->is_synchronous = watch->params.synchronous;
    check->is_persistent = snapshot->is_persistent;
    check->from_aof = snapshot->from_aof;
    str_replace(&check->path, info->aof_enabled ? watch->local.aof_manifest : rdb_path);
    check->kind = str_is_empty(check->path) ? LOST_FILE_NONE : expected_file(info, snapshot);
    monitor->check_ms = clock_ms() + CHECK_MS;
    (void)worker_start(monitor->worker, run_check, on_checked);
}

static void forget_data_files(struct file_monitor *monitor)
{
    monitor->seen = monitor->lost = LOST_FILE_NONE;
    monitor->is_suspect = monitor->needs_repair = false;
}

void file_monitor_on_info(struct file_monitor *monitor, const struct redis_info *info,
                          const char *rdb_path, struct info_snapshot *snapshot)
{
    if (snapshot->run != monitor->run || !snapshot->is_persistent)
        forget_data_files(monitor);
    monitor->run = snapshot->run;
    if (!worker_busy(monitor->worker) && (monitor->is_suspect || clock_ms() >= monitor->check_ms))
        start_check(monitor, info, rdb_path, snapshot);
    if (!monitor->lost || !info->aof_enabled)
        return;
    snapshot->rewrite = PROTOCOL_REWRITE_FIRST;
    snapshot->saving = true;
    if (monitor->lost == LOST_FILE_DIRECTORY || str_eq(info->aof_rewrite_status, "err")) {
        snapshot->writes_anyway = snapshot->writes_anyway || !snapshot->full;
        snapshot->full = true;
        snapshot->memory_capacity = 0;
    }
}

void file_monitor_repair(struct file_monitor *monitor)
{
    const struct protocol *p = monitor->watch->protocol;
    const struct info_snapshot *snapshot = &p->server.snapshot;

    if (!monitor->needs_repair || monitor->lost == LOST_FILE_DIRECTORY ||
        clock_ms() < monitor->repair_ms)
        return;
    if (snapshot->has_child || snapshot->aof != monitor->check.info.aof_enabled ||
        !protocol_may_replace_files(p))
        return;
    if (!repair_try(&monitor->repair, &monitor->watch->context, REPAIR_DATA_FILE))
        return;
    log_notice("having the server write its %s again", snapshot->aof ? "AOF" : "RDB file");
    monitor->repair_ms = clock_ms() + RETRY_MS;
    monitor->needs_repair = false;
    if (snapshot->aof)
        commands_rewrite_aof(monitor->watch->commands, nullptr, nullptr);
    else
        (void)commands_save(monitor->watch->commands);
}

struct file_monitor *file_monitor_open(struct watch *watch)
{
    struct file_monitor *monitor = xcalloc(1, sizeof(*monitor));

    monitor->watch = watch;
    monitor->worker = worker_new(watch->loop, monitor);
    monitor->check.state_dir = watch->context.state_dir;
    monitor->check.watermark_fd = -1;
    return monitor;
}
