// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A start overrides redis.conf, but CONFIG SET can change a setting again, and an adopted server
 * never had the overrides. Neither INFO nor the files show a gap, so one counts as possible unless
 * the replication stream has continued while the setting was in force. Memory has no gap, so a
 * rewrite repairs it. A state file carries the doubt over restarts and power failures.
 */
#include "agents/redis/watch/monitor/aof_overrides.h"

#include "agents/redis/watch/server/commands.h"
#include "lib/base/clock.h"
#include "lib/base/log.h"
#include "lib/ha/redis_resource/running/probe.h"
#include "lib/ha/redis_resource/settings/aof_settings.h"
#include "lib/ha/resource/repair.h"
#include <errno.h>

/* The interval between attempts to rewrite the AOF or to save the state. */
constexpr int RETRY_MS = 5000;

struct watched_setting {
    const struct aof_setting *setting;
    bool is_known;       /* The server has replied on this connection, */
    bool exists;         /* and has the setting. */
    bool has_conflict;   /* The last reply had another value than the cluster needs. */
    bool was_overridden; /* CONFIG SET has been sent since the last reply without a conflict. */
};

struct aof_overrides {
    struct watch *watch;
    struct watched_setting *watched; /* The last entry has no setting. */

    bool is_tracking; /* A server with an AOF_PREVENTS_GAP setting was seen, so `gap` is valid. */
    enum aof_gap gap;
    bool was_exposed; /* Such a setting had a conflict at the previous poll. */
    struct info_snapshot previous;
    bool is_rewriting; /* The server has accepted the request for a rewrite. */
    int64_t rewrite_due_ms;
    struct repair repair;

    struct worker *worker;
    enum aof_gap saved; /* The worker reads this while it is busy. */
    int64_t save_due_ms;
};

/* ---- The settings ---- */

static void on_setting_reply(void *data, const struct redis_reply *reply)
{
    struct watched_setting *watched = data;
    const char *value = redis_field(reply->elements, watched->setting->name);

    if (reply->rc)
        return;
    watched->is_known = true;
    watched->exists = value != nullptr;
    watched->has_conflict = value && !str_eq(value, watched->setting->value);
    if (!watched->has_conflict)
        watched->was_overridden = false;
}

void aof_overrides_query(struct aof_overrides *overrides)
{
    for (struct watched_setting *watched = overrides->watched; watched->setting; watched++)
        if (watched->exists || !watched->is_known)
            (void)commands_send(overrides->watch->commands, on_setting_reply, watched,
                                COMMAND("CONFIG", "GET", watched->setting->name));
}

void aof_overrides_reset(struct aof_overrides *overrides)
{
    for (struct watched_setting *watched = overrides->watched; watched->setting; watched++)
        watched->is_known = false;
}

/* Overrides each conflict. Returns false if one has outlasted an earlier attempt. */
static bool enforce(struct aof_overrides *overrides)
{
    const struct watch *watch = overrides->watch;
    bool is_obeyed = true;

    for (struct watched_setting *watched = overrides->watched; watched->setting; watched++) {
        const struct aof_setting *setting = watched->setting;

        if (!watched->has_conflict ||
            !aof_setting_is_enforced(setting, watch->protocol->config.synchronous))
            continue;
        if (watched->was_overridden)
            is_obeyed = false;
        else
            log_warning("setting `%s %s`, to protect the AOF", setting->name, setting->value);
        commands_config_set(watch->commands, setting->name, setting->value);
        watched->was_overridden = true;
    }
    return is_obeyed;
}

/* ---- The state file ---- */

static int write_state(void *data)
{
    const struct aof_overrides *overrides = data;

    return aof_gap_save(&overrides->watch->context, overrides->saved);
}

static void on_state_written(void *data, int rc)
{
    struct aof_overrides *overrides = data;

    if (!rc)
        return;
    overrides->saved = AOF_GAP_UNKNOWN;
    overrides->save_due_ms = clock_ms() + RETRY_MS;
}

static void save_if_changed(struct aof_overrides *overrides)
{
    if (overrides->gap == overrides->saved || worker_busy(overrides->worker))
        return;
    if (clock_ms() < overrides->save_due_ms)
        return;
    overrides->saved = overrides->gap;
    (void)worker_start(overrides->worker, write_state, on_state_written);
}

/* ---- Gaps ---- */

static bool is_in_service(const struct info_snapshot *snapshot)
{
    return snapshot->role == MEMBER_ROLE_PRIMARY || snapshot->link == MEMBER_LINK_UP;
}

/* Returns true if no write has come by a full sync since the previous poll, and none is begun. */
static bool has_continued(const struct info_snapshot *previous,
                          const struct info_snapshot *snapshot)
{
    if (previous->run != snapshot->run || !is_in_service(previous) || !is_in_service(snapshot))
        return false;
    if (previous->role == MEMBER_ROLE_PRIMARY && snapshot->role == MEMBER_ROLE_PRIMARY)
        return true;
    return snapshot->backlog_start <= previous->offset + 1;
}

static void track_gap(struct aof_overrides *overrides, const struct info_snapshot *snapshot)
{
    bool is_exposed = false;

    for (const struct watched_setting *watched = overrides->watched; watched->setting; watched++) {
        if (watched->setting->treatment != AOF_PREVENTS_GAP || !watched->exists)
            continue;
        if (!overrides->is_tracking)
            overrides->gap = aof_gap_load(&overrides->watch->server);
        overrides->is_tracking = true;
        is_exposed = is_exposed || watched->has_conflict;
    }
    if (overrides->previous.run != snapshot->run)
        overrides->is_rewriting = false;

    /* The override follows a poll, so the setting is in force for a part of the next interval. */
    if ((is_exposed || overrides->was_exposed) && !has_continued(&overrides->previous, snapshot)) {
        overrides->gap = AOF_GAP_POSSIBLE;
        overrides->is_rewriting = false;
    }
    overrides->was_exposed = is_exposed;
    overrides->previous = *snapshot;
}

static void on_rewrite_reply(void *data, const struct redis_reply *reply)
{
    struct aof_overrides *overrides = data;

    overrides->is_rewriting = reply->rc == 0;
}

/* A server without a backlog has not replicated, so its memory has only what its AOF has. */
static bool is_as_loaded(const struct redis_info *info, const struct info_snapshot *snapshot)
{
    return snapshot->from_aof && !info->has_backlog;
}

static void repair_gap(struct aof_overrides *overrides, const struct redis_info *info,
                       const struct info_snapshot *snapshot)
{
    bool may_be_syncing = !is_in_service(snapshot) && !redis_is_detached(info);

    /* A server whose AOF is off may have been emptied by a failed full sync. */
    if (!info->aof_enabled || info->loading || may_be_syncing || is_as_loaded(info, snapshot))
        return;
    if (info->aof_rewriting || info->aof_rewrite_scheduled)
        return;
    if (overrides->is_rewriting && str_eq(info->aof_rewrite_status, "ok")) {
        log_notice("the AOF has been rewritten, and has all of the server's data");
        overrides->gap = AOF_GAP_NONE;
        overrides->rewrite_due_ms = 0;
    } else if (clock_ms() >= overrides->rewrite_due_ms &&
               repair_try(&overrides->repair, &overrides->watch->context, REPAIR_AOF_GAP)) {
        log_notice("rewriting the AOF, which may lack the writes that arrived during a full sync");
        overrides->rewrite_due_ms = clock_ms() + RETRY_MS;
        commands_rewrite_aof(overrides->watch->commands, on_rewrite_reply, overrides);
    }
    overrides->is_rewriting = false;
}

void aof_overrides_update(struct aof_overrides *overrides, const struct redis_info *info,
                          struct info_snapshot *snapshot)
{
    /* INFO shows no AOF while a full sync is being loaded. */
    bool has_aof = info->aof_enabled || snapshot->syncs_every_write;
    /* This gives the state file the time of one poll. */
    bool had_gap = overrides->gap == AOF_GAP_POSSIBLE;

    if (has_aof && !enforce(overrides))
        snapshot->syncs_every_write = false;
    track_gap(overrides, snapshot);
    if (!overrides->is_tracking)
        return;
    /* With no sign of a gap, the rewrite is only a precaution, and the server keeps counting. */
    if (overrides->gap == AOF_GAP_NONE)
        repair_not_needed(&overrides->repair, &overrides->watch->context, REPAIR_AOF_GAP);
    else if (!overrides->was_exposed)
        repair_gap(overrides, info, snapshot);
    save_if_changed(overrides);
    /* The start has already decided whether such a server has the data of its watermark. */
    if (is_as_loaded(info, snapshot) && redis_is_detached(info))
        return;
    if (!has_aof || (!had_gap && overrides->gap != AOF_GAP_POSSIBLE))
        return;
    snapshot->rewrite = PROTOCOL_REWRITE_FIRST;
    snapshot->saving = true;
}

struct aof_overrides *aof_overrides_open(struct watch *watch)
{
    struct aof_overrides *overrides = xcalloc(1, sizeof(*overrides));
    size_t count = 0;

    for_each_aof_setting (setting)
        count += aof_setting_is_enforced(setting, true);
    overrides->watch = watch;
    overrides->worker = worker_new(watch->loop, overrides);
    overrides->watched = xcalloc(count + 1, sizeof(*overrides->watched));
    count = 0;
    for_each_aof_setting (setting)
        if (aof_setting_is_enforced(setting, true))
            overrides->watched[count++].setting = setting;
    return overrides;
}
