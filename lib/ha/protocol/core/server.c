// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tracks the local Redis server: its last INFO snapshot and the state of its process.
 */
#include "lib/ha/protocol/core/core.h"

#include <sys/param.h>

/* A server has this long to exit after a stop's deadline. Redis waits up to 10 s for replicas. */
constexpr int SHUTDOWN_MS = 15000;
/* A snapshot of at most this age shows that the server is responsive right now. */
constexpr int RECENT_MS = 20;

/*
 * Counts consecutive failed full resynchronizations, so that role.c can back off. If the replica's
 * disk is full, Redis would otherwise retry every second and make the primary fork each time.
 */
static void count_failed_sync(struct protocol *p, const struct info_snapshot *snapshot)
{
    const struct info_snapshot *previous = &p->server.snapshot;
    bool aborted = previous->link == MEMBER_LINK_SYNCING && snapshot->link == MEMBER_LINK_DOWN;

    if (snapshot->link == MEMBER_LINK_UP)
        p->full_sync.failed = 0;
    if (!aborted || previous->upstream != snapshot->upstream)
        return;
    if (p->full_sync.node != snapshot->upstream)
        p->full_sync.failed = 0;
    p->full_sync.node = snapshot->upstream;
    p->full_sync.failed_ms = p->now_ms;
    p->full_sync.failed++;
}

/*
 * Returns true if the server is a primary of a known epoch, or if there is no epoch yet. A server
 * that was started manually as a primary has only what was on its disk.
 */
static bool is_cluster_primary(const struct protocol *p)
{
    if (p->server.snapshot.role != MEMBER_ROLE_PRIMARY || !p->file.loaded)
        return false;
    return protocol_server_epoch(p) || !newest_epoch(p);
}

/* Rule 3: marks the server as live once its data is that of the cluster. */
static void update_live(struct protocol *p, const struct info_snapshot *snapshot)
{
    bool linked = snapshot->role == MEMBER_ROLE_REPLICA && snapshot->link == MEMBER_LINK_UP;
    /* AOF stores no replication ID, so the ID of a known timeline was received from a primary. */
    bool was_linked = snapshot->from_aof && protocol_server_epoch(p);

    p->event.in_service = linked || is_cluster_primary(p);
    if (p->event.in_service || was_linked)
        p->server.live = true;
}

/* Returns true if a full sync has recreated the backlog since the last snapshot, or is loading. */
static bool was_resynchronized(const struct info_snapshot *previous,
                               const struct info_snapshot *snapshot)
{
    if (snapshot->loading)
        return true;
    return snapshot->backlog_start != previous->backlog_start && !snapshot->is_backlog_full;
}

/*
 * Returns true if the AOF has all of the server's data. INFO does not distinguish an ordinary
 * rewrite from the first one after a full sync, so a rewrite is harmless only if the stream has
 * continued.
 */
static bool is_on_disk(const struct protocol *p, const struct info_snapshot *snapshot)
{
    const struct info_snapshot *previous = &p->server.snapshot;

    if (!snapshot->syncs_every_write || !snapshot->aof || snapshot->loading)
        return false;
    if (snapshot->rewrite != PROTOCOL_REWRITE_ANY)
        return snapshot->rewrite == PROTOCOL_REWRITE_NONE;
    if (!p->server.is_on_disk || p->event.new_process)
        return false;
    if (snapshot->role == MEMBER_ROLE_PRIMARY)
        return true;
    if (p->event.was_reloaded || snapshot->backlog_start > previous->offset)
        return false;
    return redis_replid_equal(&snapshot->replid, &previous->replid) ||
           redis_replid_equal(&snapshot->replid2, &previous->replid);
}

/*
 * Returns true if the epoch is durable, and the local server cannot put a write on its disk. A
 * rewrite of unknown kind is harmless once the gate has found the files complete in this epoch.
 */
bool protocol_lacks_aof(const struct protocol *p)
{
    const struct info_snapshot *snapshot = &p->server.snapshot;
    uint64_t marked_epoch = MAX(p->gate.watermark_epoch, p->file.watermark.epoch);

    if (!p->config.synchronous || !protocol_newest_timeline(p)->is_durable)
        return false;
    if (!p->server.answered || snapshot->run == PROTOCOL_RUN_UNKNOWN || p->server.is_on_disk)
        return false;
    if (!snapshot->syncs_every_write || snapshot->rewrite != PROTOCOL_REWRITE_ANY)
        return true;
    return marked_epoch < newest_epoch(p);
}

/* Such a server counts like one whose disk is full, so that the role moves to a better one. */
static void limit_capacity(struct protocol *p)
{
    if (!protocol_lacks_aof(p))
        return;
    p->server.snapshot.full = true;
    p->server.snapshot.writes_anyway = false;
    if (protocol_is_primary(p))
        p->server.snapshot.memory_capacity = 0;
}

/* Records an INFO snapshot, and detects whether it comes from a new process. */
void protocol_on_snapshot(struct protocol *p, const struct info_snapshot *snapshot)
{
    if (!p->server.answered || p->server.snapshot.run != snapshot->run) {
        p->event.new_process = true;
        p->server.stopping = false;
        p->server.live = p->server.had_data = false;
    } else {
        count_failed_sync(p, snapshot);
    }
    if (snapshot->has_child)
        p->server.child_ms = p->now_ms;
    p->event.new_data_file = p->event.new_process || snapshot->aof != p->server.snapshot.aof;
    p->event.was_reloaded =
        p->event.new_process || was_resynchronized(&p->server.snapshot, snapshot);
    p->server.is_on_disk = is_on_disk(p, snapshot);
    p->server.answered = true;
    p->server.snapshot = *snapshot;
    /* Commands that were sent over a previous connection will never get a reply. */
    if (snapshot->order < p->commands.last_before_reconnect)
        p->server.snapshot.order = p->commands.last_before_reconnect;
    p->server.snapshot_ms = p->now_ms;
    p->server.refused_ms = 0;
    p->server.silent = false;
    p->server.replies_busy = false;
    p->server.stalled_ms = 0;
    limit_capacity(p);
    if (!protocol_cannot_serve(p))
        p->server.full_ms = 0;
    else if (!p->server.full_ms)
        p->server.full_ms = p->now_ms;
    p->server.state = snapshot->loading ? MEMBER_SERVER_LOADING : MEMBER_SERVER_RESPONDING;
    if (snapshot->loading)
        return;
    update_live(p, snapshot);
    p->server.had_data =
        p->server.had_data || p->server.live || !snapshot->empty || snapshot->has_skipped_aof;
}

/*
 * Records that the server is alive but refuses our connection. A primary keeps its role, and its
 * offset is assumed to be at least that of its replicas. If it has to pause, signals are used.
 */
void protocol_on_refusal(struct protocol *p)
{
    uint64_t since_ms = p->server.refused_ms ? p->server.refused_ms : p->now_ms;
    struct info_snapshot estimate = p->server.snapshot;

    for_each_member (p, m)
        if (m->last.epoch == newest_epoch(p) && m->last.offset > estimate.offset)
            estimate.offset = m->last.offset;
    if (protocol_is_primary(p))
        protocol_on_snapshot(p, &estimate);
    p->server.refused_ms = since_ms;
}

/* Records a BUSY reply. A server that has not been seen before cannot be examined meanwhile. */
void protocol_on_busy_reply(struct protocol *p)
{
    if (!p->server.answered)
        protocol_on_refusal(p);
    p->server.replies_busy = true;
}

/* Returns true if the server is a replica that has refused us for PROTOCOL_WAIT_MS or longer. */
bool protocol_is_locked_out(const struct protocol *p)
{
    if (!p->server.refused_ms || protocol_is_primary(p))
        return false;
    return has_elapsed(p, p->server.refused_ms, PROTOCOL_WAIT_MS);
}

/* Returns true if the running server process has responded before and is not hung. */
bool protocol_server_is_available(const struct protocol *p)
{
    return p->server.answered && p->server.state != MEMBER_SERVER_HUNG;
}

/*
 * Rule 5: after a restart of this daemon, assumes that a server which was the primary still is one
 * until it responds. It may be hung, and would execute queued writes when it resumed.
 */
void protocol_restore_server(struct protocol *p)
{
    const struct redis_timeline *newest = protocol_newest_timeline(p);
    const struct info_snapshot assumed = {
        .run = PROTOCOL_RUN_UNKNOWN,
        .eligible = true,
        .role = MEMBER_ROLE_PRIMARY,
        .replid = newest->replid,
        .offset = newest->begin,
        .priority = p->config.priority,
    };

    if (p->server.answered || has_exited(p->server.state))
        return;
    if (!p->config.was_primary || newest->primary != p->config.self)
        return;
    protocol_on_snapshot(p, &assumed);
    protocol_on_refusal(p);
}

/* Marks the server as suspect after half of down_after, so that other nodes start probing it. */
void protocol_on_silence(struct protocol *p, uint64_t silent_ms)
{
    p->server.silent = silent_ms * 2 >= p->config.down_after_ms;
}

/*
 * Records how long a failing primary had not served INFO, for the reported write downtime. That can
 * far exceed down_after, because neither a slow command nor a BUSY reply counts toward a hang.
 */
static void record_stall(struct protocol *p)
{
    uint64_t stalled_ms = p->now_ms - p->server.snapshot_ms;

    if (!protocol_is_primary(p) || stalled_ms < p->config.down_after_ms)
        return;
    p->server.stalled_ms = stalled_ms < UINT32_MAX ? (uint32_t)stalled_ms : UINT32_MAX;
}

/* Declares the server hung, or revokes that and returns to the state of the last snapshot. */
void protocol_set_hung(struct protocol *p, bool hung)
{
    p->server.stalled_ms = 0;
    if (hung)
        record_stall(p);

    if (hung)
        p->server.state = MEMBER_SERVER_HUNG;
    else if (!p->server.answered)
        p->server.state = MEMBER_SERVER_UNKNOWN;
    else if (p->server.snapshot.loading)
        p->server.state = MEMBER_SERVER_LOADING;
    else
        p->server.state = MEMBER_SERVER_RESPONDING;
}

/* Records that the server process has exited. */
void protocol_on_server_exit(struct protocol *p)
{
    if (!p->server.stopping)
        record_stall(p);
    p->server.state = p->server.stopping ? MEMBER_SERVER_STOPPED : MEMBER_SERVER_GONE;
    p->server.answered = false;
    p->server.silent = false;
    p->server.refused_ms = 0;
    p->config.was_primary = false; /* The next process will not have been a primary. */
}

/* Requests an INFO snapshot, unless one was requested within the last `interval_ms`. */
void protocol_poll_server(struct protocol *p, uint64_t interval_ms)
{
    if (!has_elapsed(p, p->server.polled_ms, interval_ms))
        return;
    p->server.polled_ms = p->now_ms;
    protocol_add_effect(p, PROTOCOL_EFFECT_POLL_SERVER);
}

/*
 * Returns true if the server has just responded, and otherwise polls it. A promote command that is
 * stuck in the socket of a hung server, or rejected during a script, can only be revoked by killing
 * the server, whose memory may be the last copy of the data.
 */
bool protocol_require_recent_snapshot(struct protocol *p)
{
    if (p->now_ms <= p->server.snapshot_ms + RECENT_MS)
        return true;
    protocol_poll_server(p, RECENT_MS);
    return false;
}

/* Polls the server if that is due, and schedules a wakeup for the next poll. */
void protocol_keep_polling(struct protocol *p, uint64_t interval_ms)
{
    protocol_poll_server(p, interval_ms);
    protocol_wake_at(p, p->server.polled_ms + interval_ms);
}

/* Records that the server's data is now that of the cluster. */
void protocol_mark_live(struct protocol *p)
{
    p->server.live = true;
}

/* Records that the agent is about to shut the server down. */
void protocol_mark_stopping(struct protocol *p)
{
    p->server.stopping = true;
}

/*
 * Rule 6: cancels a stop if the server still responds long after the deadline, which means that the
 * agent died before it shut the server down. Until a save has ended, the agent may be waiting for
 * it.
 */
void protocol_reconcile_server(struct protocol *p)
{
    uint64_t abandoned_ms = MAX(p->handover.deadline_ms, p->server.child_ms) + SHUTDOWN_MS;

    if (!p->server.stopping || !p->server.answered)
        return;
    if (p->server.snapshot_ms >= abandoned_ms)
        p->server.stopping = false;
    protocol_wake_at(p, abandoned_ms);
}
