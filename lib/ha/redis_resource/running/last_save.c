// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Keeps the measurement of the last background save, and looks for the cause of a failed one.
 */
#include "lib/ha/redis_resource/running/last_save.h"

#include "lib/base/memory.h"
#include "lib/ha/redis_resource/running/log_parser.h"
#include "lib/ha/resource/state_file.h"
#include <errno.h>
#include <fcntl.h>
#include <sys/statvfs.h>
#include <unistd.h>

#define STATE_FILE "last-save"

static const struct field save_fields[] = {
    FIELD("ended", struct last_save, ended_s),
    FIELD("duration-s", struct last_save, duration_s),
    FIELD("bytes", struct last_save, bytes),
    FIELD("forks", struct last_save, forks),
    {},
};

struct last_save last_save_update(const struct ocf_context *context, const struct redis_info *info)
{
    struct last_save last = {.duration_s = -1};
    bool has_saved, has_forked;
    int64_t forks;

    (void)state_record_read(context->run_dir, STATE_FILE, save_fields, &last);
    if (!info || info->loading)
        return last;
    forks = info->forks - (info->rdb_saving || info->aof_rewriting ? 1 : 0);
    has_saved = info->rdb_saved_s != last.ended_s;
    has_forked = forks != last.forks;
    if (!has_saved && !has_forked)
        return last;

    /*
     * SAVE, FLUSHALL and a restart also change rdb_last_save_time. They do not fork, and the
     * duration in INFO then belongs to an earlier dataset.
     */
    if (has_saved && (has_forked || info->forks < 0) && info->rdb_last_duration_s >= 0 &&
        info->keys > 0) {
        last.duration_s = info->rdb_last_duration_s;
        last.bytes = info->memory_used;
    }
    last.ended_s = info->rdb_saved_s;
    last.forks = forks;
    (void)state_record_write(context->run_dir, STATE_FILE, save_fields, &last);
    return last;
}

/*
 * Redis deletes the file of a failed save, so a disk that was too small has free space again. It
 * counts as full if the dataset might not fit, unless the save has failed for lack of its fork.
 * Only the server's log shows that. If it logs only to syslog, a killed fork on such a disk
 * therefore moves the role.
 */
int last_save_check_directory(const struct ocf_context *context, const struct save_place *place,
                              int64_t dataset_bytes)
{
    cleanup_free char *log = redis_log_read_tail(context, &place->user, place->logfile);
    uint64_t needed = redis_log_save_lost_its_fork(log) ? 1 : (uint64_t)dataset_bytes;
    cleanup_privileges struct privileges before = privileges_assume(&place->user);
    struct statvfs disk;

    if (faccessat(AT_FDCWD, place->directory, W_OK | X_OK, AT_EACCESS) < 0)
        return -errno;
    if (statvfs(place->directory, &disk) < 0)
        return 0;
    if (disk.f_files && !disk.f_favail)
        return -ENOSPC;
    return disk.f_bavail * disk.f_frsize < needed ? -ENOSPC : 0;
}
