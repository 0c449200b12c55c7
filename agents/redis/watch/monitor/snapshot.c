// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Converts the local server's replies into a struct info_snapshot. This is where it is determined
 * whether the server is full or cannot save, and how many of its replicas count as connected.
 */
#include "agents/redis/watch/monitor/snapshot.h"

#include "agents/redis/watch/core/node_map.h"
#include "agents/redis/watch/monitor/aof_overrides.h"
#include "agents/redis/watch/monitor/backlog.h"
#include "agents/redis/watch/monitor/error_table.h"
#include "agents/redis/watch/monitor/files.h"
#include "agents/redis/watch/monitor/rejected_writes.h"
#include "agents/redis/watch/monitor/saves.h"
#include "agents/redis/watch/server/commands.h"
#include "agents/redis/watch/server/oom_monitor.h"
#include "agents/redis/watch/server/process.h"
#include "agents/redis/watch/server/upstream.h"
#include "lib/base/clock.h"
#include "lib/base/log.h"
#include "lib/ha/redis_resource/data/aof_files.h"
#include "lib/ha/redis_resource/data/data_files.h"
#include "lib/ha/redis_resource/running/probe.h"
#include "lib/ha/redis_resource/settings/aof_settings.h"
#include "lib/redis/info.h"
#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <unistd.h>

constexpr int DATA_DIR_MS = 3000;  /* The interval between queries of the data directory. */
constexpr int BACKLOG_POLL_MS = 5; /* The polling interval while a backlog is being created. */

struct snapshots {
    struct watch *watch;
    struct aof_overrides *aof_overrides;
    struct backlog *backlog;
    struct error_table *error_table;
    struct file_monitor *file_monitor;
    struct rejected_writes *rejected_writes;
    struct saves *saves;
    struct loop_timer *backlog_timer;
    struct redis_sync_request sync_request;
    bool is_pending;      /* INFO has been sent, and its reply is outstanding. */
    bool is_in_handshake; /* The handshake with the primary lasts until a full sync begins. */
    bool saves_rdb;       /* The server writes an RDB file when it is stopped. */
    bool syncs_every_write;
    char *data_dir; /* That of the running server, or NULL. */
    char *rdb_path; /* Likewise. */
    int64_t data_dir_due_ms;
    char *temporary_aof;     /* The path of that file if it matters, or NULL. */
    pid_t loading_pid;       /* The server that was loading or syncing at its last reply, or 0. */
    uint64_t incomplete_run; /* The last server that has had load errors. */
    uint8_t other_primaries;
    int64_t counted_ms; /* When those were counted. */

    /* A server before Redis 7.0 gets one INFO for each section. */
    bool takes_single_sections;
    char *sections;       /* The replies so far. */
    size_t section_count; /* How many of them were no error. */
};

/* ---- Conversion ---- */

/* Returns the node that the server replicates from, or 0 if there is none. */
static uint32_t upstream_node(const struct watch *watch, const struct redis_info *info)
{
    if (info->role != REDIS_ROLE_REPLICA || redis_is_detached(info))
        return 0;
    if (upstream_is_source_of(watch->upstream, info))
        return PROTOCOL_UPSTREAM;
    return node_map_lookup(watch->node_map, info->primary_host, info->primary_port);
}

static enum member_link link_state(const struct redis_info *info)
{
    if (info->role != REDIS_ROLE_REPLICA)
        return MEMBER_LINK_UNKNOWN;
    if (info->link_up)
        return MEMBER_LINK_UP;
    return info->sync_in_progress ? MEMBER_LINK_SYNCING : MEMBER_LINK_DOWN;
}

/*
 * Counts the replicas that have acknowledged within `max_lag_s`, as min-replicas-to-write does. The
 * online flag is not enough, because it stays set for a minute after a replica's node is lost.
 */
static uint32_t count_replicas(const struct redis_info *info, int64_t max_lag_s)
{
    uint32_t count = 0;

    for (size_t i = 0; i < info->replica_count; i++) {
        if (info->replicas[i].online && info->replicas[i].lag_s <= max_lag_s)
            count++;
    }
    return count;
}

/*
 * Returns true if the data files may lack the current dataset. After a full sync, the AOF lacks the
 * new dataset until a rewrite has succeeded.
 */
static bool is_save_incomplete(const struct redis_info *info)
{
    if (!info->aof_enabled)
        return info->rdb_saving;
    if (info->aof_rewriting || info->aof_rewrite_scheduled)
        return true;
    return str_eq(info->aof_rewrite_status, "err") || str_eq(info->aof_write_status, "err");
}

/*
 * From Redis 7 on, the files reveal a first rewrite: the server appends to a temporary one, or to
 * none while the rewrite is only scheduled. That is the only trace if `appendonly` was turned off
 * and on between two polls.
 */
static enum protocol_rewrite rewrite_state(const struct snapshots *snapshots,
                                           const struct redis_info *info)
{
    bool is_first;

    if (!info->aof_rewriting && !info->aof_rewrite_scheduled)
        return PROTOCOL_REWRITE_NONE;
    if (!snapshots->temporary_aof)
        return PROTOCOL_REWRITE_ANY;
    /* This only saves the search, because an earlier process may have left such a file. */
    if (info->aof_rewriting && access(snapshots->temporary_aof, F_OK) != 0)
        return PROTOCOL_REWRITE_ANY;
    is_first = !proc_has_open_file(snapshots->watch->local.process.pid, "*.incr.aof");
    return is_first ? PROTOCOL_REWRITE_FIRST : PROTOCOL_REWRITE_ANY;
}

/* A server that cannot save has no capacity, even if it still accepts writes. */
static void set_capacity(const struct snapshots *snapshots, const struct redis_info *info,
                         struct info_snapshot *snapshot)
{
    bool rejects_writes = saves_block_writes(snapshots->saves, info);
    bool is_at_limit = redis_info_is_out_of_memory(info);

    if (rejects_writes || saves_lack_disk(snapshots->saves))
        snapshot->memory_capacity = 0;
    else
        snapshot->memory_capacity =
            info->memory_limit > 0 ? (uint64_t)info->memory_limit : UINT64_MAX;
    snapshot->full = snapshot->memory_capacity == 0 || is_at_limit;
    snapshot->writes_anyway = snapshot->full && !rejects_writes && !is_at_limit;
}

static void copy_position(const struct redis_info *info, struct info_snapshot *snapshot)
{
    snapshot->offset = (uint64_t)(redis_info_offset(info) > 0 ? redis_info_offset(info) : 0);
    snapshot->received_offset = (uint64_t)(info->received_offset > 0 ? info->received_offset : 0);
    if (redis_replid_parse(info->replid, &snapshot->replid) < 0)
        memset(&snapshot->replid, 0, sizeof(snapshot->replid));
    if (info->replid2_offset > 0 && redis_replid_parse(info->replid2, &snapshot->replid2) == 0)
        snapshot->replid2_offset = (uint64_t)info->replid2_offset - 1;
}

static struct info_snapshot make_snapshot(const struct snapshots *snapshots,
                                          const struct redis_info *info)
{
    static const enum member_role roles[] = {[REDIS_ROLE_PRIMARY] = MEMBER_ROLE_PRIMARY,
                                             [REDIS_ROLE_REPLICA] = MEMBER_ROLE_REPLICA};
    const struct watch *watch = snapshots->watch;
    const struct redis_stored *stored = &watch->local.stored;
    int max_lag_s = commands_max_lag_s(watch->commands);
    struct info_snapshot snapshot = {
        .order = watch->local.completed_order,
        .loading = info->loading,
        .empty = info->keys == 0,
        .is_persistent = info->aof_enabled || snapshots->saves_rdb,
        .aof = info->aof_enabled,
        .has_child = info->rdb_saving || info->aof_rewriting,
        .saving = is_save_incomplete(info),
        .rewrite = rewrite_state(snapshots, info),
        .syncs_every_write = snapshots->syncs_every_write,
        .should_sync = aof_settings_are_durable(&watch->server) &&
                       (watch->local.syncs_aof || !snapshots->takes_single_sections),
        .is_backlog_full = info->has_backlog && info->backlog_length >= info->backlog_size,
        .saved_s = (uint64_t)info->rdb_saved_s,
        .aof_size = (uint64_t)info->aof_size,
        .eligible = commands_server_is_eligible(watch->commands) && !watch->awaits_fencing,
        .rejects_commands = commands_role_change_is_blocked(watch->commands),
        .role = roles[info->role],
        .link = link_state(info),
        .awaits_full_sync = snapshots->is_in_handshake,
        .upstream = upstream_node(watch, info),
        .has_retired = redis_has_retired(info),
        .priority = (uint32_t)watch->server.priority,
        .replicas = count_replicas(info, max_lag_s),
        .replicas_late = count_replicas(info, INT64_MAX) && !count_replicas(info, max_lag_s - 1),
        .stored_s = stored->until_s,
        .files = stored->files,
        .watermark = stored->watermark,
        .has_loaded_watermark = stored->has_loaded_watermark,
        .has_skipped_aof = stored->skips_aof,
        .may_lack_tail = stored->follows_boot && !watch->local.syncs_aof,
        .has_retracted = stored->has_retracted,
        .from_aof = stored->is_recorded ? stored->from_aof : info->aof_enabled,
        .changes = info->changes,
    };

    set_capacity(snapshots, info, &snapshot);
    snapshot.lacks_replicas =
        snapshot.role == MEMBER_ROLE_PRIMARY && (int)snapshot.replicas < watch->server.min_replicas;

    if (sscanf(info->run_id, "%16" SCNx64, &snapshot.run) != 1)
        snapshot.run = 0;
    if (!redis_info_has_no_data(info))
        copy_position(info, &snapshot);
    /* A partial resynchronization creates a missing backlog at the next byte. */
    snapshot.backlog_start =
        info->has_backlog ? (uint64_t)info->backlog_start : snapshot.offset + 1;
    return snapshot;
}

static struct load_progress read_progress(const struct redis_info *info)
{
    int64_t done = info->loading ? info->loaded_bytes : info->synced_bytes;
    int64_t total = info->loading ? info->loading_bytes : info->sync_bytes;

    if (done <= 0)
        return (struct load_progress){};
    return (struct load_progress){(uint64_t)done, total >= done ? (uint64_t)total : 0};
}

static void track_load_errors(struct snapshots *snapshots, const struct redis_info *info,
                              struct info_snapshot *snapshot)
{
    bool is_known = snapshot->run == snapshots->incomplete_run;

    snapshot->has_load_errors =
        snapshot->from_aof &&
        (is_known || redis_data_track_load_errors(&snapshots->watch->server, info));
    if (!snapshot->has_load_errors || is_known)
        return;
    snapshots->incomplete_run = snapshot->run;
    log_error("the server has rejected commands of its AOF, so its dataset is incomplete; search "
              "its log for AOF-loading-client");
}

/* ---- Queries ---- */

static void on_role_reply(void *data, const struct redis_reply *reply)
{
    struct snapshots *snapshots = data;

    snapshots->is_in_handshake =
        reply->elements->count > 3 && str_eq(reply->elements->item[3], "handshake");
}

/*
 * Sends ROLE if the replication link is down. INFO does not distinguish a replica that awaits a
 * full sync from one that cannot connect.
 */
static void query_handshake(struct snapshots *snapshots, const struct redis_info *info)
{
    if (link_state(info) != MEMBER_LINK_DOWN || redis_is_detached(info))
        snapshots->is_in_handshake = false;
    else
        (void)commands_send(snapshots->watch->commands, on_role_reply, snapshots, COMMAND("ROLE"));
}

/*
 * Records whether `save` is set, which can change at any time. Without it or an AOF, the data
 * exists only in memory.
 */
static void on_save_reply(void *data, const struct redis_reply *reply)
{
    struct snapshots *snapshots = data;
    const char *value = reply->rc ? nullptr : redis_field(reply->elements, "save");

    if (value)
        snapshots->saves_rdb = *value != '\0';
}

static void on_dir_reply(void *data, const struct redis_reply *reply)
{
    struct snapshots *snapshots = data;

    if (reply->rc)
        return;
    str_replace(&snapshots->data_dir, redis_field(reply->elements, "dir"));
    snapshots->data_dir_due_ms = clock_ms() + DATA_DIR_MS;
}

static void on_dbfilename_reply(void *data, const struct redis_reply *reply)
{
    struct snapshots *snapshots = data;
    const char *name = reply->rc ? nullptr : redis_field(reply->elements, "dbfilename");

    free(steal_pointer(&snapshots->rdb_path));
    if (name && !str_is_empty(snapshots->data_dir))
        snapshots->rdb_path = xasprintf("%s/%s", snapshots->data_dir, name);
}

/* `reply` is that of CONFIG GET. */
static bool syncs_every_write(const struct watch *watch, const struct strlist *reply)
{
    const struct local_server *local = &watch->local;

    if (!local->awaits_aof && !str_eq(redis_field(reply, "appendonly"), "yes"))
        return false;
    /* A rewrite of Redis 6, which has no such directory, replaces a synced file by an unsynced one.
     */
    if (local->has_older_gate || !redis_field(reply, "appenddirname"))
        return local->syncs_aof;
    return local->syncs_aof || aof_gate_can_sync(&watch->server);
}

static void on_aof_reply(void *data, const struct redis_reply *reply)
{
    struct snapshots *snapshots = data;
    const char *data_dir = snapshots->data_dir, *directory, *name;

    if (reply->rc)
        return;
    snapshots->watch->local.syncs_aof = aof_settings_sync_each_write(reply->elements);
    snapshots->syncs_every_write = syncs_every_write(snapshots->watch, reply->elements);
    directory = redis_field(reply->elements, "appenddirname");
    name = redis_field(reply->elements, "appendfilename");
    free(steal_pointer(&snapshots->temporary_aof));
    if (str_is_empty(data_dir) || !name)
        return;
    if (!directory) { /* Redis 6 has a single file. */
        snprintf(snapshots->watch->local.aof_manifest, PATH_MAX, "%s/%s", data_dir, name);
        return;
    }
    snprintf(snapshots->watch->local.aof_manifest, PATH_MAX, "%s/%s/%s" AOF_MANIFEST_SUFFIX,
             data_dir, directory, name);
    snapshots->temporary_aof = xasprintf("%s/%s/" REDIS_TEMPORARY_AOF, data_dir, directory, name);
}

/*
 * Adopts a lowered min-replicas-to-write. An operator may lower it at run time. The daemon never
 * sets it below the value in redis.conf, so a lower value must be the operator's, and becomes the
 * new minimum.
 */
static void on_min_replicas_reply(void *data, const struct redis_reply *reply)
{
    struct redis_server *server = data;
    const char *value = reply->rc ? nullptr : redis_field(reply->elements, "min-replicas-to-write");
    int64_t lowered;

    if (parse_int64(value, 0, server->min_replicas - 1, &lowered))
        return;
    server->min_replicas = (int)lowered;
    log_notice("min-replicas-to-write was lowered to %d at run time", server->min_replicas);
}

/* A handover takes a snapshot every few milliseconds, which need not search the run directory. */
static uint8_t count_other_primaries(struct snapshots *snapshots)
{
    if (clock_ms() >= snapshots->counted_ms + PROTOCOL_STATE_INTERVAL_MS) {
        snapshots->counted_ms = clock_ms();
        snapshots->other_primaries =
            (uint8_t)redis_count_other_primaries(&snapshots->watch->context);
    }
    return snapshots->other_primaries;
}

/*
 * Enables the AOF of a server that has loaded its shutdown's RDB file. Until then it counts as
 * loading, or the protocol would conclude that the operator no longer wants durable epochs.
 */
static void complete_start(struct watch *watch, struct redis_info *info)
{
    watch->local.awaits_aof = watch->local.awaits_aof && !info->aof_enabled;
    if (!watch->local.awaits_aof)
        return;
    if (!info->loading)
        commands_config_set(watch->commands, "appendonly", "yes");
    info->loading = info->aof_enabled = true;
}

static void on_info_reply(void *data, const struct redis_reply *reply)
{
    struct snapshots *snapshots = data;
    struct watch *watch = snapshots->watch;
    struct protocol_event event = {.kind = PROTOCOL_EVENT_SNAPSHOT};
    bool is_error_reply = reply->rc == -EREMOTEIO;
    struct redis_info info;

    snapshots->is_pending = false;
    if (reply->rc == 0 || is_error_reply) /* BUSY and LOADING show that the server is alive. */
        watch->local.last_response_ms = clock_ms();
    if (is_error_reply && str_starts(reply->text, "BUSY "))
        watch_signal_event(watch, PROTOCOL_EVENT_SERVER_BUSY);
    else if (is_error_reply && !watch->protocol->server.answered)
        watch_signal_event(watch, PROTOCOL_EVENT_SERVER_REFUSES);
    if (reply->rc || redis_info_parse(reply->text, &info) < 0)
        return;
    complete_start(watch, &info);
    oom_monitor_on_info(watch->oom_monitor, &info);
    saves_on_info(snapshots->saves, &info, snapshots->saves_rdb, snapshots->data_dir);
    snapshots->loading_pid = info.loading || info.sync_in_progress ? watch->local.process.pid : 0;
    redis_info_hide_rejected_sync(&snapshots->sync_request, &info);
    query_handshake(snapshots, &info);
    upstream_on_info(watch->upstream, &info);
    if (backlog_ensure(snapshots->backlog, &info)) {
        loop_timer_start(snapshots->backlog_timer, BACKLOG_POLL_MS);
        return;
    }
    watch->history.has_lost_link =
        info.link_down_s >= 0 && !backlog_has_linked(snapshots->backlog, &info);
    watch->history.display.keys = (uint64_t)info.keys;
    watch->history.display.damaged = watch->local.stored.damaged;
    watch->history.display.progress = read_progress(&info);
    watch->history.display.max_clients = info.max_clients;
    info_values_extract(reply->text, &watch->history.display.info);
    event.snapshot = make_snapshot(snapshots, &info);
    event.snapshot.other_primaries = count_other_primaries(snapshots);
    track_load_errors(snapshots, &info, &event.snapshot);
    rejected_writes_update(snapshots->rejected_writes, &info, &event.snapshot);
    aof_overrides_update(snapshots->aof_overrides, &info, &event.snapshot);
    file_monitor_on_info(snapshots->file_monitor, &info, snapshots->rdb_path, &event.snapshot);
    watch_event(watch, &event);
    file_monitor_repair(snapshots->file_monitor);
    process_monitor_set_memory(watch->process_monitor, info.memory);
    error_table_update(snapshots->error_table, &info);
}

static const char *const single_sections[] = {REDIS_INFO_SINGLE_SECTIONS};

static void on_section_reply(void *data, const struct redis_reply *reply)
{
    struct snapshots *snapshots = data;

    if (reply->rc)
        return;
    redis_info_append(&snapshots->sections, reply->text);
    snapshots->section_count++;
}

static void on_first_section_reply(void *data, const struct redis_reply *reply)
{
    struct snapshots *snapshots = data;

    free(steal_pointer(&snapshots->sections));
    snapshots->section_count = 0;
    on_section_reply(snapshots, reply);
}

/* A reply that lacks a section is dropped, because its fields would read as zero. */
static void on_last_section_reply(void *data, const struct redis_reply *reply)
{
    struct snapshots *snapshots = data;

    on_section_reply(snapshots, reply);
    if (reply->rc)
        on_info_reply(snapshots, reply);
    else if (snapshots->section_count == ARRAY_SIZE(single_sections))
        on_info_reply(snapshots, &(struct redis_reply){.text = snapshots->sections});
    else
        snapshots->is_pending = false;
}

/* Returns 0 or an error of commands_send(). */
static int send_single_sections(struct snapshots *snapshots)
{
    const size_t last = ARRAY_SIZE(single_sections) - 1;

    for (size_t i = 0; i <= last; i++) {
        redis_reply_fn on_reply = i == last ? on_last_section_reply : on_section_reply;
        int rc = commands_send(snapshots->watch->commands, i ? on_reply : on_first_section_reply,
                               snapshots, COMMAND("INFO", single_sections[i]));

        if (rc)
            return rc;
    }
    return 0;
}

static void on_all_sections_reply(void *data, const struct redis_reply *reply)
{
    struct snapshots *snapshots = data;

    if (reply->rc != -EREMOTEIO || !str_eq(reply->text, REDIS_INFO_REJECTION)) {
        on_info_reply(snapshots, reply);
        return;
    }
    snapshots->takes_single_sections = true;
    snapshots->is_pending = send_single_sections(snapshots) == 0;
}

/* Returns 0 or an error of commands_send(). */
static int send_info(struct snapshots *snapshots)
{
    if (snapshots->takes_single_sections)
        return send_single_sections(snapshots);
    return commands_send(snapshots->watch->commands, on_all_sections_reply, snapshots,
                         COMMAND(REDIS_INFO_COMMAND));
}

bool snapshots_request(struct snapshots *snapshots)
{
    struct watch *watch = snapshots->watch;
    struct commands *commands = watch->commands;

    if (snapshots->is_pending)
        return false;
    saves_query(snapshots->saves);
    (void)commands_send(commands, on_save_reply, snapshots, COMMAND("CONFIG", "GET", "save"));
    if (clock_ms() >= snapshots->data_dir_due_ms) {
        (void)commands_send(commands, on_dir_reply, snapshots, COMMAND("CONFIG", "GET", "dir"));
        (void)commands_send(commands, on_dbfilename_reply, snapshots,
                            COMMAND("CONFIG", "GET", "dbfilename"));
    }
    (void)commands_send(commands, on_aof_reply, snapshots, COMMAND("CONFIG", "GET", "*append*"));
    aof_overrides_query(snapshots->aof_overrides);
    if (watch->server.min_replicas)
        (void)commands_send(commands, on_min_replicas_reply, &watch->server,
                            COMMAND("CONFIG", "GET", "min-replicas-to-write"));
    snapshots->is_pending = send_info(snapshots) == 0;
    return snapshots->is_pending;
}

void snapshots_refresh(struct snapshots *snapshots)
{
    snapshots->is_pending = false;
    snapshots->data_dir_due_ms = 0;
    aof_overrides_reset(snapshots->aof_overrides);
    (void)snapshots_request(snapshots);
}

bool snapshots_server_was_loading(const struct snapshots *snapshots)
{
    return snapshots->loading_pid && snapshots->loading_pid == snapshots->watch->local.process.pid;
}

static void on_backlog_timer(void *snapshots)
{
    (void)snapshots_request(snapshots);
}

struct snapshots *snapshots_open(struct watch *watch)
{
    struct snapshots *snapshots = xcalloc(1, sizeof(*snapshots));

    snapshots->watch = watch;
    snapshots->aof_overrides = aof_overrides_open(watch);
    snapshots->backlog = backlog_open(watch);
    snapshots->error_table = error_table_open(watch, snapshots_refresh);
    snapshots->file_monitor = file_monitor_open(watch);
    snapshots->rejected_writes = rejected_writes_open(watch);
    snapshots->saves = saves_open(watch);
    snapshots->backlog_timer = loop_timer_new(watch->loop, on_backlog_timer, snapshots);
    return snapshots;
}
