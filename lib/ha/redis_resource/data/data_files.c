// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Decides whether the server loads the RDB file or the append-only files (AOF), and rejects a start
 * that would ignore existing data. It compares three sets of settings: those of the running server,
 * those recorded when it last ran, and those configured in redis.conf.
 *
 * An AOF has no replication offset, so loading it costs a full sync. After a clean shutdown, the
 * server therefore loads the RDB file of that shutdown, once. Redis keeps the old AOF until it has
 * written a new one, so a start after any failure finds what it would have found without this.
 */
#include "lib/ha/redis_resource/data/data_files.h"

#include "lib/base/file.h"
#include "lib/base/log.h"
#include "lib/ha/findings/findings.h"
#include "lib/ha/redis_resource/data/aof_check.h"
#include "lib/ha/redis_resource/data/aof_skip.h"
#include "lib/ha/redis_resource/data/file_conflicts.h"
#include "lib/ha/redis_resource/data/set_aside.h"
#include "lib/ha/redis_resource/data/stored.h"
#include "lib/ha/redis_resource/running/probe.h"
#include "lib/ha/redis_resource/settings/action_state.h"
#include "lib/ha/redis_resource/settings/aof_settings.h"
#include "lib/ha/redis_resource/settings/port.h"
#include "lib/ha/redis_resource/settings/state_files.h"
#include "lib/ha/redis_resource/settings/state_formats.h"
#include <errno.h>
#include <inttypes.h>
#include <string.h>

#define AUTO_REWRITE "auto-aof-rewrite-percentage"

/* How recent each kind of file is, as defined in stored.h. A missing file has the time 0. */
struct file_times {
    uint64_t aof_ms, rdb_ms;
};

static struct file_times read_file_times(const struct redis_server *server,
                                         const struct strlist *settings)
{
    return (struct file_times){.aof_ms = redis_stored_in_aof(server, settings),
                               .rdb_ms = redis_stored_in_rdb(server, settings)};
}

static bool has_any_file(const struct file_times *times)
{
    return times->aof_ms || times->rdb_ms;
}

static bool is_aof_enabled(const struct strlist *settings)
{
    return str_eq(strlist_lookup(settings, "appendonly"), "yes");
}

static void set_newest(struct strlist *settings, bool is_aof)
{
    strlist_assign(settings, xasprintf("newest=%s", is_aof ? "aof" : "rdb"));
}

char *redis_data_find_conflict(const struct redis_server *server, bool may_be_shared)
{
    cleanup_strlist struct strlist configured = {};

    if (!server->conf)
        return nullptr;
    redis_data_configured(server, &configured);
    return redis_find_file_conflict(server, &configured, may_be_shared);
}

/*
 * Records the extent of the AOF, so that the next start can detect truncation. If the server was
 * started from a truncated AOF, the earlier extent is kept until it has the cluster's data again,
 * which is when it is the primary or is linked to the primary.
 */
static void record_extent(const struct redis_server *server, const struct redis_view *view,
                          struct strlist *running)
{
    struct redis_stored loaded = redis_stored_load(server->context);
    bool has_cluster_data = view->info.role == REDIS_ROLE_PRIMARY || view->info.link_up;
    struct redis_extent extent;

    if (loaded.files == PROTOCOL_FILES_TRUNCATED && !has_cluster_data)
        return;
    extent = redis_stored_extent(server, running);
    strlist_assign(running, xasprintf("extent=%" PRIu64 " %" PRIu64 " %" PRIu64, extent.base,
                                      extent.last, extent.size));
}

/*
 * Records which kind of file has all writes. After a change of `appendonly`, the newly selected
 * kind only qualifies once it is as recent as the other, which takes a while.
 */
static void record_files(const struct redis_server *server, const struct redis_view *view,
                         struct strlist *running)
{
    bool uses_aof = is_aof_enabled(running);
    struct file_times times = read_file_times(server, running);
    bool is_current = uses_aof ? times.aof_ms >= times.rdb_ms : times.rdb_ms >= times.aof_ms;

    if (is_current)
        set_newest(running, uses_aof);
    if (uses_aof)
        record_extent(server, view, running);
}

bool redis_data_awaits_aof(const struct redis_server *server)
{
    return redis_flag_is_set(server, REDIS_FLAG_OVERRIDES) &&
           redis_stored_load(server->context).from_shutdown;
}

/* Returns a text that changes with the RDB file. The caller frees it. */
static char *stamp_rdb(const struct redis_server *server, const struct strlist *settings)
{
    cleanup_privileges struct privileges before = privileges_assume(&server->privileges);
    cleanup_free char *path =
        xasprintf("%s/%s", strlist_lookup(settings, "dir"), strlist_lookup(settings, "dbfilename"));
    cleanup_free char *line = file_stamp(path);
    char *stamp = xstrdup(line + strlen(path));

    str_one_line(stamp);
    return stamp;
}

/* Likewise for both kinds of file. The text ends with that of the RDB file. */
static char *stamp_files(const struct redis_server *server, const struct strlist *settings)
{
    struct redis_extent extent = redis_stored_extent(server, settings);
    uint64_t aof_ms = redis_stored_in_aof(server, settings);
    cleanup_free char *rdb = stamp_rdb(server, settings);

    return xasprintf("%" PRIu64 " %" PRIu64 "%s", aof_ms, extent.size, rdb);
}

/* Returns true if the RDB file is still the one that the last shutdown wrote with all data. */
static bool has_final_rdb(const struct redis_server *server, const struct strlist *recorded,
                          const struct strlist *configured)
{
    const char *twins = strlist_lookup(recorded, "twins");
    cleanup_free char *rdb = stamp_rdb(server, configured);

    return redis_data_had_clean_shutdown(recorded) && twins && strstr(twins, rdb);
}

bool redis_data_has_incomplete_aof(const struct redis_server *server, const struct redis_view *view)
{
    struct redis_stored stored = redis_stored_load(server->context);
    struct watermark mark = aof_check_current_watermark(server->context->state_dir, &stored);
    cleanup_strlist struct strlist running = {};
    cleanup_free char *path = nullptr;
    struct aof_probe probe = {.server = view->process.pid};
    int rc;

    if (!view->info.aof_enabled || view->info.loading || !server->conf ||
        !redis_data_query(server, view, &running))
        return false;
    if (strlist_lookup(&running, "appenddirname"))
        path = redis_stored_manifest(&running);
    else
        path = xasprintf("%s/%s", strlist_lookup(&running, "dir"),
                         strlist_lookup(&running, "appendfilename"));

    cleanup_privileges struct privileges before = privileges_assume(&server->privileges);

    rc = aof_check_running(&probe, path, &view->info, &mark);
    return rc == -ENOENT || rc == -ENODATA;
}

/* Returns true if the server's AOF has the data that a primary has sent. */
static bool has_synced_aof(const struct redis_server *server, const struct redis_view *view)
{
    const struct redis_info *info = &view->info;
    bool is_linked = view->state == REDIS_REPLICA && info->link_up;
    /* One that was promoted by hand while it was empty has no earlier stream. */
    bool is_elected =
        view->state == REDIS_PRIMARY && info->replid2_offset > 1 && redis_is_promoted(server);

    if (!info->aof_enabled || (!is_linked && !is_elected))
        return false;
    return !info->aof_rewriting && !info->aof_rewrite_scheduled &&
           str_eq(info->aof_rewrite_status, "ok");
}

void redis_data_record(const struct redis_server *server, const struct redis_view *view)
{
    cleanup_strlist struct strlist running = {};

    if (redis_state_check(server->context, REDIS_DATA_FILE))
        return;
    state_file_read_pairs(server->context->state_dir, REDIS_DATA_FILE, &running);
    /* An adopted server has no record yet. */
    if (!running.count && server->conf)
        redis_data_configured(server, &running);
    if (!running.count || redis_data_awaits_aof(server))
        return;
    aof_skip_release(server, &running, has_synced_aof(server, view));
    /* Once the server has finished loading, its files may change. */
    if (view->state != REDIS_LOADING || !strlist_lookup(&running, "ended"))
        strlist_assign(&running, xstrdup("ended=no"));
    if (server->conf && redis_data_query(server, view, &running))
        record_files(server, view, &running);
    (void)state_file_write_pairs(server->context->state_dir, REDIS_DATA_FILE, &running);
}

void redis_data_record_shutdown(const struct redis_server *server, const struct redis_view *view,
                                time_t requested)
{
    cleanup_strlist struct strlist recorded = {};
    bool has_saved_rdb;

    /* Such a server may have replicated more than any file has. */
    if (redis_data_awaits_aof(server) || redis_state_check(server->context, REDIS_DATA_FILE))
        return;
    state_file_read_pairs(server->context->state_dir, REDIS_DATA_FILE, &recorded);
    /* An RDB file from before the request means that the server exited without saving. */
    has_saved_rdb = redis_stored_in_rdb(server, &recorded) / 1000 >= (uint64_t)requested;
    /* The next start loads the RDB file if there is no AOF. */
    if (view->has_incomplete_aof && has_saved_rdb)
        (void)set_aside_aof(server, SET_ASIDE_INCOMPLETE_NAME);
    if (is_aof_enabled(&recorded)) {
        cleanup_free char *stamp = view->saved_position ? stamp_files(server, &recorded) : nullptr;

        record_files(server, view, &recorded);
        strlist_assign(&recorded, xasprintf("twins=%s", stamp ? stamp : "no"));
    } else {
        if (!has_saved_rdb)
            return;
        set_newest(&recorded, false);
    }
    strlist_assign(&recorded, xstrdup("ended=saved"));
    (void)state_file_write_pairs(server->context->state_dir, REDIS_DATA_FILE, &recorded);
}

char *redis_data_changes(const struct redis_server *server, const struct redis_view *view)
{
    cleanup_strlist struct strlist running = {}, configured = {};
    unsigned int effects = LOCATES_RDB | LOCATES_AOF;
    const char *source = server->config;
    cleanup_free char *line = nullptr, *key = nullptr;

    if (!server->conf)
        return nullptr;
    /* While the flag is set, `appendonly` differs only because the agent has overridden it. */
    if (!redis_flag_is_set(server, REDIS_FLAG_OVERRIDES))
        effects |= SELECTS_FORMAT;
    redis_data_record(server, view);
    state_file_read_pairs(server->context->state_dir, REDIS_DATA_FILE, &running);
    redis_data_configured(server, &configured);

    if (server->port == redis_port_of_start(server)) {
        line = redis_data_find_change(&running, &configured, effects);
    } else {
        line = xasprintf("%s %d", server->uses_tls ? "tls-port" : "port", server->port);
        if (server->params->port)
            source = "the resource parameters";
    }
    if (!line)
        return nullptr;
    key = xasprintf("%.*s", (int)strcspn(line, " "), line);
    return finding_reason(FINDING_CONFIG_DRIFT, "setting", key, "value", line + strlen(key) + 1,
                          "place", source);
}

/*
 * Returns true if the server should load the AOF rather than the RDB file. With `appendonly yes`,
 * Redis loads the AOF or nothing at all, and with `appendonly no` it loads only the RDB file. Using
 * the configured value blindly would therefore lose data after that setting has been changed.
 */
static bool should_load_aof(const struct file_times *times, const struct strlist *recorded,
                            const struct strlist *configured)
{
    bool wants_aof = is_aof_enabled(configured);
    const char *newest = strlist_lookup(recorded, "newest");
    bool has_changed = newest && str_eq(newest, "aof") != wants_aof;

    if (!has_any_file(times))
        return wants_aof;
    /* An RDB file is also loaded if there is no AOF. */
    if (!has_changed)
        return wants_aof && times->aof_ms;
    /* After a clean shutdown, the file that was saved then has all writes, if it still exists. */
    if (redis_data_had_clean_shutdown(recorded))
        return wants_aof ? times->rdb_ms == 0 : times->aof_ms != 0;
    /*
     * Otherwise the more recent file wins. The time of an RDB file is the start of its save in
     * whole seconds, so a tie goes to the kind that was in use before.
     */
    return wants_aof ? times->aof_ms > times->rdb_ms : times->aof_ms >= times->rdb_ms;
}

/*
 * Checks whether the most recent data is still in a previous directory or under a previous name.
 * Returns the line for redis.conf that would load it, which the caller frees. Returns NULL if the
 * data is in the configured location, for example because it was moved or copied there.
 */
static char *find_abandoned_data(const struct redis_server *server, const struct file_times *times,
                                 const struct strlist *recorded, const struct strlist *configured)
{
    bool is_aof = str_eq(strlist_lookup(recorded, "newest"), "aof");
    uint64_t previous_ms =
        is_aof ? redis_stored_in_aof(server, recorded) : redis_stored_in_rdb(server, recorded);

    /* Copying a file may drop the fractional seconds of its modification time. */
    previous_ms -= previous_ms % 1000;
    if (previous_ms <= times->aof_ms || previous_ms <= times->rdb_ms)
        return nullptr;
    return redis_data_find_change(recorded, configured, is_aof ? LOCATES_AOF : LOCATES_RDB);
}

/*
 * Returns true if the append-only file is shorter than recorded. An AOF advances by being
 * rewritten, by starting another incremental file, or by growing.
 */
static bool is_truncated(const struct redis_extent *current, const struct redis_extent *recorded)
{
    if (current->base != recorded->base)
        return current->base < recorded->base;
    if (current->last != recorded->last)
        return current->last < recorded->last;
    return current->size < recorded->size;
}

static bool parse_extent(const struct strlist *recorded, struct redis_extent *extent)
{
    const char *text = strlist_lookup(recorded, "extent");

    return text && sscanf(text, "%" SCNu64 " %" SCNu64 " %" SCNu64, &extent->base, &extent->last,
                          &extent->size) == 3;
}

/* Determines the condition of the files that the previous server process left. */
static enum protocol_files classify_files(const struct redis_server *server,
                                          const struct strlist *recorded,
                                          const struct strlist *configured)
{
    struct redis_extent expected;

    if (is_aof_enabled(recorded) && parse_extent(recorded, &expected)) {
        struct redis_extent current = redis_stored_extent(server, configured);

        if (is_truncated(&current, &expected))
            return PROTOCOL_FILES_TRUNCATED;
    }
    return redis_data_had_clean_shutdown(recorded) ? PROTOCOL_FILES_CLEAN : PROTOCOL_FILES_UNCLEAN;
}

static void copy_pair(const struct strlist *from, const char *key, struct strlist *to)
{
    const char *value = strlist_lookup(from, key);

    if (value)
        strlist_assign(to, xasprintf("%s=%s", key, value));
}

/*
 * Prevents a start with fewer databases than the files were written for. Redis would refuse to load
 * an RDB file, and would replay the AOF entries of the missing databases into the wrong one.
 */
static void keep_database_count(const struct strlist *recorded, struct strlist *configured,
                                struct strlist *options)
{
    const char *previous = strlist_lookup(recorded, "databases");
    int64_t count = parse_leading(strlist_lookup(configured, "databases"), INT64_MAX);

    if (parse_leading(previous, INT64_MAX) <= count)
        return;
    log_warning("redis.conf has fewer databases than the data files; starting with `databases %s`",
                previous);
    strlist_append(options, "--databases", previous, nullptr);
    copy_pair(recorded, "databases", configured);
}

static enum ocf_exit check_conflicts(const struct redis_server *server,
                                     const struct strlist *configured)
{
    cleanup_free char *conflict = redis_find_file_conflict(server, configured, false);
    cleanup_free char *warning = nullptr;

    if (conflict)
        return ocf_fail(OCF_ERR_ARGS, "config: %s", conflict);
    warning = redis_find_file_conflict(server, configured, true);
    if (warning)
        log_warning("%s", warning);
    return OCF_SUCCESS;
}

static enum ocf_exit check_data_is_present(const struct redis_server *server,
                                           const struct file_times *times,
                                           const struct strlist *recorded,
                                           const struct strlist *configured)
{
    cleanup_free char *line = find_abandoned_data(server, times, recorded, configured);

    if (line)
        return ocf_fail(
            OCF_ERR_ARGS,
            "config: set `%s` in %s, or move the data files, which are still in the old location",
            line, server->config);
    /* A clone instance may start empty, because redis-watch prevents its promotion. */
    if (server->mode == REDIS_MODE_PROMOTABLE)
        return OCF_SUCCESS;
    if (has_any_file(times) || !redis_data_had_clean_shutdown(recorded))
        return OCF_SUCCESS;
    return ocf_fail(OCF_ERR_GENERIC,
                    "data files missing: mount %s, or if they are lost, delete %s/data",
                    strlist_lookup(configured, "dir"), server->context->state_dir);
}

/*
 * Returns true if nothing may replace an AOF until its load is known to be complete. That takes
 * CONFIG SET, which only a promotable clone has to allow. A clone with load errors keeps running,
 * because a primary can refill it. A plain resource serves clients until the start or the next
 * monitor has seen the errors.
 */
static bool protects_files(const struct redis_server *server)
{
    return server->mode == REDIS_MODE_PROMOTABLE;
}

/* Without that repair, the server might load a state that never existed. */
static enum ocf_exit repair_after_boot(const struct redis_server *server,
                                       const struct strlist *recorded,
                                       const struct strlist *configured)
{
    struct watermark mark = aof_check_watermark(server);
    cleanup_free char *sequence = xasprintf("%" PRIu64, mark.sequence);
    struct redis_extent synced = {};
    int rc;

    if (!mark.epoch || redis_flag_is_set(server, REDIS_FLAG_HAS_RUN) ||
        str_eq(strlist_lookup(recorded, "damaged"), sequence))
        return OCF_SUCCESS;
    (void)parse_extent(recorded, &synced);
    rc = aof_check_after_boot(server, configured, &synced);
    if (rc)
        return ocf_fail(OCF_ERR_GENERIC, "cannot repair the AOF in %s after the boot: %s",
                        strlist_lookup(configured, "dir"), strerror(-rc));
    return OCF_SUCCESS;
}

/*
 * Determines whether the server will load all that its node has confirmed. If not, that is
 * remembered until the next watermark. Files may be set aside, so *times is updated.
 */
static void check_watermark(const struct redis_server *server, const struct strlist *recorded,
                            struct strlist *configured, struct file_times *times,
                            struct redis_stored *stored)
{
    struct watermark mark = aof_check_watermark(server);
    cleanup_free char *sequence = xasprintf("%" PRIu64, mark.sequence);
    bool was_damaged = str_eq(strlist_lookup(recorded, "damaged"), sequence);
    bool is_first_start = !redis_flag_is_set(server, REDIS_FLAG_HAS_RUN);

    stored->follows_boot = is_first_start || str_eq(strlist_lookup(recorded, "booted"), sequence);
    if (stored->follows_boot && server->params->synchronous)
        strlist_assign(configured, xasprintf("booted=%s", sequence));
    if (!mark.epoch)
        return;
    stored->watermark = (struct quorum_position){mark.epoch, mark.offset};
    stored->has_retracted = mark.is_retraction;
    /* An invalid manifest stops even a server that is to load its RDB file. */
    if (should_load_aof(times, recorded, configured) ||
        redis_flag_is_set(server, REDIS_FLAG_UNLOADABLE))
        stored->has_loaded_watermark = aof_check(server, configured, &mark, was_damaged,
                                                 has_final_rdb(server, recorded, configured));
    redis_flag_set(server, REDIS_FLAG_UNLOADABLE, false);
    if (stored->has_loaded_watermark)
        return;
    strlist_assign(configured, xasprintf("damaged=%s", sequence));
    stored->damaged = aof_check_has_kept_files(server, &mark) ? mark.sequence : 0;
    if (!redis_stored_in_aof(server, configured))
        *times = read_file_times(server, configured);
}

/*
 * Returns true if the RDB file may be loaded in place of the AOF. The record of that is deleted
 * first, because it is false from the server's first write on.
 */
static bool claim_shutdown_file(const struct redis_server *server, struct strlist *recorded,
                                const struct strlist *configured, const struct redis_stored *stored)
{
    cleanup_free char *stamp = nullptr;

    if (!stored->has_loaded_watermark || stored->files != PROTOCOL_FILES_CLEAN)
        return false;
    stamp = stamp_files(server, configured);
    if (!is_aof_enabled(configured) || !str_eq(strlist_lookup(recorded, "twins"), stamp))
        return false;
    strlist_assign(recorded, xstrdup("ended=no"));
    return state_file_write_pairs(server->context->state_dir, REDIS_DATA_FILE, recorded) == 0;
}

/* Overrides the settings that endanger the AOF, and distrusts one that they may have left. */
static void protect_aof(const struct redis_server *server, struct redis_stored *stored,
                        struct strlist *options)
{
    bool may_have_gap = aof_gap_check(server, stored->watermark.epoch != 0);

    aof_settings_override(server, stored->from_aof && stored->has_loaded_watermark, options);
    if (!may_have_gap || !stored->from_aof)
        return;
    log_warning("the AOF may lack the writes that arrived during a full sync, so it does not "
                "prove that this server has the newest data");
    stored->has_loaded_watermark = false;
}

bool redis_data_is_hidden(const struct redis_server *server)
{
    cleanup_strlist struct strlist recorded = {};

    state_file_read_pairs(server->context->state_dir, REDIS_DATA_FILE, &recorded);
    return recorded.count && aof_skip_is_pending(server, &recorded);
}

int redis_data_unhide(const struct redis_server *server)
{
    cleanup_strlist struct strlist recorded = {};
    int rc;

    state_file_read_pairs(server->context->state_dir, REDIS_DATA_FILE, &recorded);
    aof_skip_release(server, &recorded, false);
    if (!aof_skip_is_pending(server, &recorded))
        return 0;
    /* The position of a clean stop would be that of other files. */
    strlist_assign(&recorded, xstrdup("ended=no"));
    rc = state_file_write_pairs(server->context->state_dir, REDIS_DATA_FILE, &recorded);
    return rc ? rc : aof_skip_restore(server, &recorded);
}

enum ocf_exit redis_data_prepare(const struct redis_server *server, bool has_source,
                                 struct strlist *options)
{
    cleanup_strlist struct strlist recorded = {}, configured = {};
    cleanup_close int lock = redis_lock_starts(server->context);
    struct redis_stored stored = {};
    struct file_times times;
    bool loads_aof, needs_override;
    enum ocf_exit rc;

    if (lock < 0)
        log_warning("cannot lock out concurrent starts of other Redis resources: %s",
                    strerror(-lock));
    state_file_read_pairs(server->context->state_dir, REDIS_DATA_FILE, &recorded);
    redis_data_configured(server, &configured);
    rc = check_conflicts(server, &configured);
    if (rc)
        return rc;
    times = read_file_times(server, &configured);
    rc = check_data_is_present(server, &times, &recorded, &configured);
    if (!rc)
        rc = repair_after_boot(server, &recorded, &configured);
    if (rc)
        return rc;

    check_watermark(server, &recorded, &configured, &times, &stored);
    stored.files = classify_files(server, &recorded, &configured);
    stored.from_shutdown = claim_shutdown_file(server, &recorded, &configured, &stored);
    loads_aof = !stored.from_shutdown && should_load_aof(&times, &recorded, &configured);
    stored.from_aof = loads_aof && times.aof_ms;
    needs_override = loads_aof != is_aof_enabled(&configured);
    if (needs_override)
        strlist_append(options, "--appendonly", loads_aof ? "yes" : "no", nullptr);
    if (stored.from_aof && protects_files(server))
        strlist_append(options, "--save", "", "--" AUTO_REWRITE, "0", nullptr);
    if (protects_files(server) && (loads_aof || is_aof_enabled(&configured)))
        protect_aof(server, &stored, options);
    if (has_source && stored.from_aof && stored.has_loaded_watermark && !needs_override)
        stored.skips_aof = aof_skip_begin(server, &configured);
    stored.has_loaded_watermark = stored.has_loaded_watermark && !stored.skips_aof;
    redis_flag_set(server, REDIS_FLAG_OVERRIDES, needs_override || stored.from_aof);
    keep_database_count(&recorded, &configured, options);
    set_newest(&configured, loads_aof || stored.from_shutdown);

    stored.until_s = (loads_aof ? times.aof_ms : times.rdb_ms) / 1000;
    redis_stored_save(server, &stored);
    copy_pair(&recorded, "extent", &configured);
    copy_pair(&recorded, "ended", &configured);
    if (state_file_write_pairs(server->context->state_dir, REDIS_DATA_FILE, &configured) == 0)
        redis_flag_set(server, REDIS_FLAG_HAS_RUN, true);
    return OCF_SUCCESS;
}

bool redis_data_uses_aof(const struct redis_server *server)
{
    cleanup_strlist struct strlist recorded = {};

    state_file_read_pairs(server->context->state_dir, REDIS_DATA_FILE, &recorded);
    return is_aof_enabled(&recorded) || redis_conf_equals(server->conf, "appendonly", "yes");
}

int redis_data_test_storage(const struct redis_server *server)
{
    cleanup_privileges struct privileges before = privileges_assume(&server->privileges);
    int rc = server->conf ? dir_test_storage(redis_conf_data_dir(server->conf)) : 0;

    return rc == -ENOSPC ? 0 : rc;
}

static bool had_load_errors(const struct redis_server *server, const struct redis_info *info)
{
    cleanup_action_state struct action_state state = action_state_read(server->context);

    return str_eq(state.incomplete_run, info->run_id);
}

bool redis_data_track_load_errors(const struct redis_server *server, const struct redis_info *info)
{
    struct action_state state;
    struct state_edit edit;

    if (!redis_info_has_load_errors(info))
        return !info->has_backlog && had_load_errors(server, info);
    edit = action_state_edit(server->context, &state);
    str_replace(&state.incomplete_run, info->run_id);
    (void)state_edit_commit(&edit);
    return true;
}

bool redis_data_has_load_errors(const struct redis_server *server, const struct redis_view *view)
{
    if (!redis_state_is_ready(view->state) || !redis_flag_is_set(server, REDIS_FLAG_OVERRIDES))
        return false;
    return redis_data_track_load_errors(server, &view->info);
}

static bool apply_setting(const struct redis_server *server, const struct redis_view *view,
                          const char *name, const char *value)
{
    int rc = redis_command_args(view->client, server->context->deadline, nullptr, "CONFIG", "SET",
                                name, value);

    if (rc)
        log_warning("cannot apply `%s %s` yet: %s", name, value,
                    redis_client_failure(view->client, rc));
    return rc == 0;
}

static bool allow_new_files(const struct redis_server *server, const struct redis_view *view)
{
    const char *percentage = redis_conf_value(server->conf, AUTO_REWRITE);
    cleanup_free char *save_points = redis_conf_save_points(server->conf);

    for_each_aof_setting (setting) {
        const char *value = aof_setting_conflict(setting, server->conf);

        if (setting->treatment != AOF_STRICT_LOAD || !value)
            continue;
        if (!apply_setting(server, view, setting->name, value))
            return false;
    }
    return apply_setting(server, view, "save", save_points) &&
           apply_setting(server, view, AUTO_REWRITE, percentage ? percentage : "100");
}

/*
 * After a forced promotion, the AOF still has the commands that the operator gave up, and a later
 * start could apply them. If BGREWRITEAOF is not allowed, turning the AOF off and on rewrites it.
 */
static bool drop_rejected_commands(const struct redis_server *server, const struct redis_view *view)
{
    bool had_errors = view->info.unexpected_errors || had_load_errors(server, &view->info);

    if (view->state != REDIS_PRIMARY || !had_errors || view->info.aof_rewriting)
        return true;
    log_notice("rewriting the AOF without the commands that the server has rejected");
    if (redis_command_args(view->client, server->context->deadline, nullptr, "BGREWRITEAOF") == 0)
        return true;
    return apply_setting(server, view, "appendonly", "no") &&
           apply_setting(server, view, "appendonly", "yes");
}

void redis_data_end_overrides(const struct redis_server *server, const struct redis_view *view)
{
    bool wants_aof = redis_conf_equals(server->conf, "appendonly", "yes");
    bool from_aof;

    if (!redis_state_is_ready(view->state) || !server->conf ||
        !redis_flag_is_set(server, REDIS_FLAG_OVERRIDES))
        return;
    if (redis_data_has_load_errors(server, view))
        return;
    from_aof = redis_stored_load(server->context).from_aof;
    if (from_aof && protects_files(server)) {
        if (!allow_new_files(server, view) || !drop_rejected_commands(server, view))
            return;
    }
    if ((from_aof && wants_aof) ||
        apply_setting(server, view, "appendonly", wants_aof ? "yes" : "no"))
        redis_flag_set(server, REDIS_FLAG_OVERRIDES, false);
}
