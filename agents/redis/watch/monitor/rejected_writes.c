// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The dataset is incomplete from the moment that unexpected_error_replies rises on a replica until
 * its next full sync. Redis resets that counter at a restart but not at a full sync, whereas the
 * gap survives a restart in the RDB file. The state is therefore kept in the state directory.
 *
 * No gate counts such a replica, and protocol/policy/rejected_writes.c keeps it out of elections.
 */
#include "agents/redis/watch/monitor/rejected_writes.h"

#include "agents/redis/watch/monitor/comparison.h"
#include "agents/redis/watch/server/commands.h"
#include "lib/base/log.h"
#include "lib/ha/redis_resource/settings/state_formats.h"
#include "lib/ha/resource/repair.h"
#include <inttypes.h>
#include <sys/param.h>

#define STATE_FILE "rejected-writes"
constexpr int UNKNOWN_RUN = 1;
constexpr int SAVE_INTERVAL_MS = 5000; /* This limits the writes while the counter keeps rising. */
#define RESYNC_PAUSE_MS "1000"
/* This limits the full syncs if the primary never accepts PSYNC. */
constexpr int RELINK_MS = 30000;

struct record {
    uint64_t run;           /* The process that `errors` and the backlog belong to. */
    int64_t errors;         /* Its unexpected_error_replies. */
    uint64_t rejecting_run; /* The last process that rejected a write; 0 for a complete dataset. */
    uint64_t complete_offset; /* The dataset has every write up to this offset. */
    int64_t backlog_start, backlog_size;
};

struct rejected_writes {
    struct watch *watch;
    struct record record;
    bool was_syncing;      /* The previous INFO showed a full sync. */
    bool has_new_replid;   /* The link can only come up again through a full sync. */
    uint64_t resynced_run; /* The last process that was made to request a full sync. */
    int64_t next_relink_ms;
    struct repair relink;

    struct worker *worker;
    struct record saved; /* The worker reads this while it is busy. */
    int64_t saved_ms;
};

/* ---- The state file ---- */

static int write_record(void *data)
{
    const struct rejected_writes *tracker = data;
    const struct record *record = &tracker->saved;
    cleanup_free char *text =
        xasprintf("%" PRIx64 " %" PRId64 " %" PRIx64 " %" PRIu64 " %" PRId64 " %" PRId64 "\n",
                  record->run, record->errors, record->rejecting_run, record->complete_offset,
                  record->backlog_start, record->backlog_size);
    int rc = redis_state_check(&tracker->watch->context, STATE_FILE);

    return rc ? rc : state_file_write(tracker->watch->context.state_dir, STATE_FILE, text);
}

/* An unusable file may have said that the dataset is incomplete. The agent reports it. */
static void read_record(const struct watch *watch, struct record *record)
{
    cleanup_free char *text = state_file_read(watch->context.state_dir, STATE_FILE);

    if (redis_state_check(&watch->context, STATE_FILE))
        record->rejecting_run = UNKNOWN_RUN;
    else if (text)
        (void)sscanf(text, "%" SCNx64 " %" SCNd64 " %" SCNx64 " %" SCNu64 " %" SCNd64 " %" SCNd64,
                     &record->run, &record->errors, &record->rejecting_run,
                     &record->complete_offset, &record->backlog_start, &record->backlog_size);
}

static void on_record_written(void *data, int rc)
{
    struct rejected_writes *tracker = data;

    if (rc)
        tracker->saved.errors = -1; /* This causes another attempt after the interval. */
}

static void save_if_changed(struct rejected_writes *tracker)
{
    const struct record *record = &tracker->record, *saved = &tracker->saved;
    bool is_urgent = record->run != saved->run || record->rejecting_run != saved->rejecting_run;
    bool is_due = clock_ms() >= tracker->saved_ms + SAVE_INTERVAL_MS;

    if (worker_busy(tracker->worker))
        return;
    if (!is_urgent && !(is_due && record->errors != saved->errors))
        return;
    tracker->saved = *record;
    tracker->saved_ms = clock_ms();
    (void)worker_start(tracker->worker, write_record, on_record_written);
}

/* ---- Tracking ---- */

/*
 * Returns true if the backlog was recreated, which reveals a full sync between two polls.
 * Otherwise the start of a backlog moves only while it is full.
 */
static bool has_new_backlog(const struct record *record, const struct redis_info *info)
{
    if (!info->has_backlog || info->backlog_start == record->backlog_start)
        return false;
    return info->backlog_length < MIN(info->backlog_size, record->backlog_size);
}

static void track_dataset(struct rejected_writes *tracker, const struct redis_info *info,
                          uint64_t run)
{
    struct record *record = &tracker->record;
    bool was_expected = tracker->was_syncing || tracker->has_new_replid;
    bool was_replaced = info->link_up && (was_expected || has_new_backlog(record, info));
    /* A primary counts other errors there, and its dataset is the reference for all others. */
    bool is_primary = info->role == REDIS_ROLE_PRIMARY;

    if (record->rejecting_run && (was_replaced || is_primary)) {
        log_notice("the rejected writes no longer count: the server %s",
                   is_primary ? "is the primary" : "has completed a full sync");
        record->rejecting_run = 0;
    }
    if (!is_primary && info->unexpected_errors > record->errors) {
        if (!record->rejecting_run)
            log_error("the server has rejected a write from its primary, so its dataset is "
                      "incomplete; its log names the command");
        record->rejecting_run = run;
    }
}

static void track(struct rejected_writes *tracker, const struct redis_info *info,
                  const struct info_snapshot *snapshot)
{
    struct record *record = &tracker->record;

    /* What a process counted before it was first seen may predate its last full sync. */
    if (record->run == snapshot->run)
        track_dataset(tracker, info, snapshot->run);
    if (record->run != snapshot->run || info->link_up)
        tracker->has_new_replid = false;
    /* INFO also shows a request as a sync in progress, although the primary may reject it. */
    tracker->was_syncing = info->sync_in_progress && info->sync_bytes >= 0;
    record->run = snapshot->run;
    record->errors = info->unexpected_errors;
    record->backlog_start = (int64_t)snapshot->backlog_start;
    record->backlog_size = info->backlog_size;
    if (!record->rejecting_run)
        record->complete_offset = snapshot->offset;
    save_if_changed(tracker);
}

/* ---- The repair ---- */

static void on_replid_changed(void *data, const struct redis_reply *reply)
{
    struct rejected_writes *tracker = data;

    if (reply->rc == 0)
        tracker->has_new_replid = true;
}

/*
 * Redis has no command that requests a full sync, but a server that has been a primary has a
 * replication ID that no other knows. Writes are paused for that instant.
 */
static void request_full_sync(struct rejected_writes *tracker, const struct redis_info *info,
                              const char *reason)
{
    struct commands *commands = tracker->watch->commands;
    char port[16];

    log_notice("requesting a full sync, because %s", reason);
    snprintf(port, sizeof(port), "%d", info->primary_port);
    (void)commands_send(commands, nullptr, nullptr,
                        COMMAND("CLIENT", "PAUSE", RESYNC_PAUSE_MS, "WRITE"));
    (void)commands_send(commands, on_replid_changed, tracker, COMMAND("REPLICAOF", "NO", "ONE"));
    (void)commands_send(commands, nullptr, nullptr, COMMAND("REPLICAOF", info->primary_host, port));
    (void)commands_send(commands, nullptr, nullptr, COMMAND("CLIENT", "UNPAUSE"));
}

/*
 * A restarted server would continue from its incomplete RDB file. One that lacks a module or a
 * database is left alone, because it would exit when it loads the primary's dataset.
 */
static void resync_after_restart(struct rejected_writes *tracker, const struct redis_info *info)
{
    const struct record *record = &tracker->record;

    if (record->run == record->rejecting_run || record->run == tracker->resynced_run)
        return;
    if (!info->link_up || !comparison_allows_full_sync(tracker->watch->comparison))
        return;
    tracker->resynced_run = record->run;
    request_full_sync(tracker, info, "the dataset lacks rejected writes");
}

/*
 * If a script ends just after the primary has rejected PSYNC, the replica succeeds with the
 * obsolete SYNC. It then acknowledges nothing, and counts its offset from -1, so that its backlog
 * begins at 0. A partial resynchronization from that offset would repeat writes.
 */
static void replace_link_without_offset(struct rejected_writes *tracker,
                                        const struct redis_info *info)
{
    bool lacks_offset = info->link_up && info->has_backlog && info->backlog_start == 0;

    if (info->link_up && !lacks_offset)
        repair_not_needed(&tracker->relink, &tracker->watch->context, REPAIR_LINK);
    if (!lacks_offset || clock_ms() < tracker->next_relink_ms)
        return;
    if (!repair_try(&tracker->relink, &tracker->watch->context, REPAIR_LINK))
        return;
    tracker->next_relink_ms = clock_ms() + RELINK_MS;
    request_full_sync(tracker, info, "the server has connected without PSYNC, and has no offset");
}

void rejected_writes_update(struct rejected_writes *tracker, const struct redis_info *info,
                            struct info_snapshot *snapshot)
{
    if (!info->loading || info->sync_in_progress)
        track(tracker, info, snapshot);
    replace_link_without_offset(tracker, info);
    comparison_set_rejected_writes(tracker->watch->comparison, tracker->record.rejecting_run != 0);
    if (!tracker->record.rejecting_run || info->role != REDIS_ROLE_REPLICA)
        return;
    resync_after_restart(tracker, info);
    snapshot->has_rejected_writes = true;
    snapshot->complete_offset = tracker->record.complete_offset;
}

struct rejected_writes *rejected_writes_open(struct watch *watch)
{
    struct rejected_writes *tracker = xcalloc(1, sizeof(*tracker));

    tracker->watch = watch;
    tracker->worker = worker_new(watch->loop, tracker);
    read_record(watch, &tracker->record);
    tracker->saved = tracker->record;
    return tracker;
}
