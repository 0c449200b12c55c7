// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * What the local server says of itself, in the protocol's words. That includes whether it is full
 * or cannot save, and how many replicas count.
 */
#include "watch/core/watch.h"

#include "lib/base/clock.h"
#include "lib/base/log.h"
#include <errno.h>
#include <inttypes.h>
#include <string.h>

#define BACKLOG_AGAIN_MS 5 /* between two INFOs while the server gets its backlog */

static struct {
    struct loop_timer *again;
    bool is_asked;     /* INFO was asked and not answered yet */
    bool shakes_hands; /* with its primary; that lasts until a full copy begins */
    bool cannot_save;  /* its disk is full or broken, so a primary takes no writes */
    bool saves;        /* it writes an RDB file when it is stopped */
    pid_t loads; /* the server that loaded its data, or was copied to, when it last answered */
} server;

/* The node whose server is followed; 0: none. */
static uint32_t followed_node(const struct watch *watch, const struct redis_info *info)
{
    if (info->role != REDIS_ROLE_REPLICA || redis_is_detached(info))
        return 0;
    return watch_node_at(watch, info->primary_host, info->primary_port);
}

static enum member_link member_link(const struct redis_info *info)
{
    if (info->role != REDIS_ROLE_REPLICA)
        return MEMBER_LINK_UNKNOWN;
    if (info->link_up)
        return MEMBER_LINK_UP;
    return info->sync_in_progress ? MEMBER_LINK_SYNCING : MEMBER_LINK_DOWN;
}

/* That have acknowledged lately, as min-replicas-to-write counts them. A replica whose node is gone
 * stays online for a minute. */
static uint32_t count_replicas(const struct redis_info *info, int64_t within_s)
{
    uint32_t online = 0;

    for (size_t i = 0; i < info->replica_count; i++)
        online += info->replicas[i].online && info->replicas[i].lag_s <= within_s;
    return online;
}

/* An append only file lacks all that a full resync brought until the server has rewritten it. */
static bool is_saving(const struct redis_info *info)
{
    if (!info->aof_enabled)
        return info->rdb_saving;
    return info->aof_rewriting || info->aof_rewrite_due ||
           str_eq(info->aof_rewrite_status, "err") || str_eq(info->aof_write_status, "err");
}

/* How much memory a primary could fill. A replica older than Redis 7.0 does not say by PING that it
 * cannot save. */
static uint64_t find_room(const struct redis_info *info)
{
    bool failed = info->role == REDIS_ROLE_REPLICA &&
                  (str_eq(info->rdb_save_status, "err") || str_eq(info->aof_write_status, "err"));

    if (server.cannot_save || failed)
        return 0;
    return info->memory_limit > 0 ? (uint64_t)info->memory_limit : UINT64_MAX;
}

static void take_position(const struct redis_info *info, struct info_snapshot *snapshot)
{
    snapshot->offset = (uint64_t)(redis_info_offset(info) > 0 ? redis_info_offset(info) : 0);
    if (redis_replid_parse(info->replid, &snapshot->replid) < 0)
        memset(&snapshot->replid, 0, sizeof(snapshot->replid));
    if (info->replid2_offset > 0 && redis_replid_parse(info->replid2, &snapshot->replid2) == 0)
        snapshot->replid2_offset = (uint64_t)info->replid2_offset - 1;
}

/* INFO in the protocol's words. */
static struct info_snapshot snapshot_of(const struct watch *watch, const struct redis_info *info)
{
    static const enum member_role roles[] = {
        [REDIS_ROLE_PRIMARY] = MEMBER_ROLE_PRIMARY, [REDIS_ROLE_REPLICA] = MEMBER_ROLE_REPLICA};
    struct info_snapshot snapshot = {
        .order = watch->order_done,
        .loading = info->loading,
        .empty = info->keys == 0,
        .keys = (uint64_t)info->keys,
        .is_persistent = info->aof_enabled || server.saves,
        .aof = info->aof_enabled,
        .saving = is_saving(info),
        .saved_s = (uint64_t)info->rdb_saved_s,
        .eligible = !watch_refusal_unfits(),
        .rejects_commands = watch_refusal_bars(),
        .role = roles[info->role],
        .link = member_link(info),
        .awaits_full_sync = server.shakes_hands,
        .upstream = followed_node(watch, info),
        .priority = (uint32_t)watch->server.priority,
        .replicas = count_replicas(info, watch_max_lag_s(watch)),
        .replicas_late =
            count_replicas(info, INT64_MAX) && !count_replicas(info, watch_max_lag_s(watch) - 1),
        .stored_s = watch->stored.until_s,
        .files = watch->stored.files,
        .from_aof = watch->stored.is_noted ? watch->stored.from_aof : info->aof_enabled,
        .unreachable_ms = watch->clients.follow_role ? watch_unreachable_ms() : 0,
    };

    snapshot.memory_capacity = snapshot.unreachable_ms ? 0 : find_room(info);
    snapshot.full = snapshot.memory_capacity == 0 || redis_info_is_out_of_memory(info);
    snapshot.lacks_replicas =
        snapshot.role == MEMBER_ROLE_PRIMARY && (int)snapshot.replicas < watch->server.min_replicas;

    if (sscanf(info->run_id, "%16" SCNx64, &snapshot.run) != 1)
        snapshot.run = 0;
    if (!redis_info_has_no_data(info))
        take_position(info, &snapshot);
    return snapshot;
}

/* ---- questions ---- */

static void role_came(void *data, const struct redis_reply *answer)
{
    server.shakes_hands = answer->words->count > 3 && str_eq(answer->words->item[3], "handshake");
}

/* INFO does not tell a replica that waits for its copy from one that reaches nobody. */
static void ask_for_handshake(const struct watch *watch, const struct redis_info *info)
{
    if (member_link(info) != MEMBER_LINK_DOWN || redis_is_detached(info))
        server.shakes_hands = false;
    else
        (void)watch_command(watch, role_came, NULL, (const char *const[]){"ROLE", NULL});
}

/* Without `save`, and without an append only file, all is in memory. An operator may change that at
 * any time. */
static void save_came(void *data, const struct redis_reply *answer)
{
    const char *value = answer->rc ? NULL : redis_field(answer->words, "save");

    if (value)
        server.saves = *value;
}

/* An operator may do with fewer replicas than redis.conf asked for at the start. The backstop never
 * sets fewer, so a lower number is his. */
static void min_replicas_came(void *data, const struct redis_reply *answer)
{
    const char *value = answer->rc ? NULL : redis_field(answer->words, "min-replicas-to-write");
    struct watch *watch = data;

    if (!value || atoi(value) >= watch->server.min_replicas)
        return;
    watch->server.min_replicas = atoi(value);
    log_notice("somebody has set min-replicas-to-write to %d", watch->server.min_replicas);
}

/* PING is refused when writes are, for want of a disk: INFO does not tell whether redis.conf wants
 * that. */
static void ping_came(void *data, const struct redis_reply *answer)
{
    bool refused = answer->rc == -EREMOTEIO && str_starts(answer->text, "MISCONF ");

    if (refused && !server.cannot_save)
        log_error("the server cannot save its data, so it takes no writes: %s", answer->text);
    if (refused || !answer->rc)
        server.cannot_save = refused;
}

static void info_came(void *data, const struct redis_reply *answer)
{
    struct watch *watch = data;
    struct protocol_event event = {.kind = PROTOCOL_EVENT_SNAPSHOT};
    struct redis_info info;

    server.is_asked = false;
    if (answer->rc == 0 || answer->rc == -EREMOTEIO) /* BUSY and LOADING are answers */
        watch->heard_ms = clock_ms();
    if (answer->rc == -EREMOTEIO && !watch->protocol.server.answered)
        watch_event(watch, &(struct protocol_event){.kind = PROTOCOL_EVENT_SERVER_REFUSES});
    if (answer->rc || redis_info_parse(answer->text, &info) < 0)
        return;
    server.loads = info.loading || info.sync_in_progress ? watch->process.pid : 0;
    ask_for_handshake(watch, &info);
    if (watch_backlog_is_due(watch, &info)) {
        loop_timer_start(server.again, BACKLOG_AGAIN_MS);
        return;
    }
    watch_unreachable_note(watch, &info);
    event.snapshot = snapshot_of(watch, &info);
    watch_event(watch, &event);
    watch_alone_note(watch, &info, event.snapshot.replicas);
    watch_process_size(watch, info.memory);
}

bool watch_snapshot_ask(struct watch *watch)
{
    if (server.is_asked)
        return false;
    (void)watch_command(watch, ping_came, NULL, (const char *const[]){"PING", NULL});
    (void)watch_command(watch, save_came, NULL,
                        (const char *const[]){"CONFIG", "GET", "save", NULL});
    if (watch->server.min_replicas)
        (void)watch_command(watch, min_replicas_came, watch,
                            (const char *const[]){"CONFIG", "GET", "min-replicas-to-write", NULL});
    server.is_asked =
        watch_command(watch, info_came, watch, (const char *const[]){"INFO", NULL}) == 0;
    return server.is_asked;
}

void watch_snapshot_ask_anew(struct watch *watch)
{
    server.is_asked = false;
    (void)watch_snapshot_ask(watch);
}

bool watch_snapshot_loads(const struct watch *watch)
{
    return server.loads && server.loads == watch->process.pid;
}

static void ask_again(void *data)
{
    (void)watch_snapshot_ask(data);
}

void watch_snapshot_open(struct watch *watch)
{
    server.again = loop_timer_new(watch->loop, ask_again, watch);
}
