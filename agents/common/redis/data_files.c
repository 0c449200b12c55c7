// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Decides before a start whether the RDB or the append only file is loaded, and refuses a start
 * that would leave the data behind. Compares the settings that say where the data are: those in
 * force, those noted when the server last ran, and those of redis.conf.
 */
#include "common/redis/state_files.h"

#include "findings/findings.h"
#include "lib/base/log.h"
#include <errno.h>
#include <inttypes.h>
#include <string.h>

#define ANSWER_MS 500

enum subject {
    OF_RDB = 1, /* leads to that file */
    OF_AOF = 2,
    OF_KIND = 4, /* chooses between them */
};

/* With the values that the server has without a line in redis.conf. */
static const struct setting {
    const char *key, *fallback;
    unsigned int subjects;
} settings[] = {
    {"dir", NULL, OF_RDB | OF_AOF},
    {"dbfilename", "dump.rdb", OF_RDB},
    {"appendonly", "no", OF_KIND},
    {"appendfilename", "appendonly.aof", OF_AOF},
    {"appenddirname", "appendonlydir", OF_AOF},
    {"databases", "16", 0},
};

static char *value_of_start(const struct redis_server *server, const struct setting *setting)
{
    const char *value = redis_conf_value(server->conf, setting->key);
    char *directory;

    if (str_eq(setting->key, "appendonly"))
        return xstrdup(redis_conf_equals(server->conf, "appendonly", "yes") ? "yes" : "no");
    if (!str_eq(setting->key, "dir"))
        return xstrdup(value ? value : setting->fallback);
    directory = realpath(redis_conf_data_dir(server->conf), NULL);
    return directory ? directory : xstrdup(redis_conf_data_dir(server->conf));
}

void redis_data_configured(const struct redis_server *server, struct strlist *next)
{
    cleanup_privileges struct privileges before = privileges_assume(&server->privileges);

    for (size_t i = 0; i < ARRAY_SIZE(settings); i++) {
        cleanup_free char *value = value_of_start(server, &settings[i]);

        strlist_assign(next, xasprintf("%s=%s", settings[i].key, value));
    }
    redis_owned_configured(server, next);
}

char *redis_data_owner(const struct redis_server *server, bool may_be_shared)
{
    cleanup_strlist struct strlist next = {0};

    if (!server->conf)
        return NULL;
    redis_data_configured(server, &next);
    return redis_owned_by_other(server, &next, may_be_shared);
}

/* What CONFIG GET says of them. Whoever is not let in learns nothing: false. */
static bool ask_settings(const struct redis_server *server, const struct redis_view *view,
                         struct strlist *running)
{
    struct deadline deadline = deadline_min(server->context->deadline, deadline_in(ANSWER_MS));

    for (size_t i = 0; i < ARRAY_SIZE(settings); i++) {
        const char *key = settings[i].key, *value;
        cleanup_strlist struct strlist reply = {0};
        int rc = redis_command_args(view->client, deadline, &reply, "CONFIG", "GET", key);

        value = rc ? NULL : redis_field(&reply, key);
        if (value) /* Redis 6 has no appenddirname */
            strlist_assign(running, xasprintf("%s=%s", key, value));
        if (rc)
            return false;
    }
    return true;
}

/* How far the append only files go, for the next start. While the server lacks what they once had,
 * that stays noted. */
static void note_extent(const struct redis_server *server, const struct redis_view *view,
                        struct strlist *running)
{
    struct redis_stored loaded = redis_stored_load(server->context);
    /* Its data are those of the cluster: it leads, or is linked to who does. */
    bool is_linked = view->info.role == REDIS_ROLE_PRIMARY || view->info.link_up;
    struct redis_extent extent;

    if (loaded.files == PROTOCOL_FILES_TRUNCATED && !is_linked)
        return;
    extent = redis_stored_extent(server, running);
    strlist_assign(running, xasprintf("extent=%" PRIu64 " %" PRIu64 " %" PRIu64, extent.base,
                                      extent.last, extent.size));
}

/* Which file has all is that of the setting in force, once it is as new as the other. It takes a
 * while after `appendonly` was changed. */
static void note_files(const struct redis_server *server, const struct redis_view *view,
                       struct strlist *running)
{
    bool in_aof = str_eq(strlist_lookup(running, "appendonly"), "yes");
    uint64_t aof = redis_stored_in_aof(server, running);
    uint64_t rdb = redis_stored_in_rdb(server, running);

    if (in_aof ? aof >= rdb : rdb >= aof)
        strlist_assign(running, xasprintf("newest=%s", in_aof ? "aof" : "rdb"));
    if (in_aof)
        note_extent(server, view, running);
}

void redis_data_record(const struct redis_server *server, const struct redis_view *view)
{
    cleanup_strlist struct strlist running = {0};

    state_file_read_pairs(server->context->state_dir, "data", &running);
    if (!running.count && server->conf) /* it was adopted */
        redis_data_configured(server, &running);
    if (!running.count)
        return;
    if (view->state != REDIS_LOADING) /* its files may change from now on */
        strlist_assign(&running, xstrdup("ended=no"));
    if (server->conf && ask_settings(server, view, &running))
        note_files(server, view, &running);
    state_file_write_pairs(server->context->state_dir, "data", &running);
}

void redis_data_record_shutdown(const struct redis_server *server, const struct redis_view *view,
                                time_t began)
{
    cleanup_strlist struct strlist ended = {0};

    state_file_read_pairs(server->context->state_dir, "data", &ended);
    if (str_eq(strlist_lookup(&ended, "appendonly"), "yes"))
        note_files(server, view, &ended);
    else if (redis_stored_in_rdb(server, &ended) / 1000 < (uint64_t)began)
        return; /* it died before it had saved */
    else
        strlist_assign(&ended, xstrdup("newest=rdb"));
    strlist_assign(&ended, xstrdup("ended=saved"));
    state_file_write_pairs(server->context->state_dir, "data", &ended);
}

/* The first of these settings that is another, "KEY VALUE" as it was before; NULL: none. Caller
 * frees. */
static char *find_change(const struct strlist *before, const struct strlist *next,
                         unsigned int subjects)
{
    for (size_t i = 0; i < ARRAY_SIZE(settings); i++) {
        const char *key = settings[i].key, *value = strlist_lookup(before, key);

        if (settings[i].subjects & subjects && value && !str_eq(value, strlist_lookup(next, key)))
            return xasprintf("%s %s", key, value);
    }
    return NULL;
}

char *redis_data_changes(const struct redis_server *server, const struct redis_view *view)
{
    unsigned int kind = redis_flag_is_set(server, "appendonly") ? 0 : OF_KIND;
    cleanup_strlist struct strlist running = {0}, next = {0};
    cleanup_free char *line = NULL;
    const char *place = server->config;

    if (!server->conf)
        return NULL;
    redis_data_record(server, view);
    state_file_read_pairs(server->context->state_dir, "data", &running);
    redis_data_configured(server, &next);
    if (server->port == redis_port_of_start(server)) {
        line = find_change(&running, &next, OF_RDB | OF_AOF | kind);
    } else {
        line = xasprintf("%s %d", server->uses_tls ? "tls-port" : "port", server->port);
        place = server->params->port ? "the resource parameters" : place;
    }
    if (!line)
        return NULL;

    cleanup_free char *setting = xasprintf("%.*s", (int)strcspn(line, " "), line);

    return finding_reason(FINDING_CONFIG_DRIFT, "setting", setting, "value",
                          line + strlen(setting) + 1, "place", place);
}

/* ---- before a start ---- */

/* Until when the files that the next start could load have every write (stored.c). */
struct loadable {
    uint64_t aof, rdb;
};

/*
 * Whether the server is to load its append only file. Redis loads that, or nothing, if `appendonly`
 * is on, else the RDB file. So if the setting was changed since the server ran, the file counts
 * that it saved at its end, or, if nobody saw that, the newer one: an RDB file's time is that of
 * its beginning, in whole seconds. And an RDB file counts where there is no other.
 */
static bool loads_aof(const struct loadable *files, const struct strlist *noted,
                      const struct strlist *next)
{
    bool wanted = str_eq(strlist_lookup(next, "appendonly"), "yes");
    const char *newest = strlist_lookup(noted, "newest");

    if (!files->aof && !files->rdb)
        return wanted;
    if (newest && str_eq(newest, "aof") != wanted &&
        str_eq(strlist_lookup(noted, "ended"), "saved"))
        return wanted ? !files->rdb : files->aof;
    if (newest && str_eq(newest, "aof") != wanted)
        return wanted ? files->aof > files->rdb : files->aof >= files->rdb;
    return wanted && files->aof;
}

/* The line of redis.conf without which the newest data would stay behind, in another folder or by
 * another name. NULL: they are there, or were moved or copied. Caller frees. */
static char *left_behind(const struct redis_server *server, const struct loadable *files,
                         const struct strlist *noted, const struct strlist *next)
{
    bool in_aof = str_eq(strlist_lookup(noted, "newest"), "aof");
    uint64_t there =
        in_aof ? redis_stored_in_aof(server, noted) : redis_stored_in_rdb(server, noted);

    there -= there % 1000; /* a copy may have lost what is below a second */
    if (there <= files->aof || there <= files->rdb)
        return NULL;
    return find_change(noted, next, in_aof ? OF_AOF : OF_RDB);
}

/* Rewritten or longer files are later ones. */
static bool is_short(const struct redis_extent *now, const struct redis_extent *noted)
{
    if (now->base != noted->base)
        return now->base < noted->base;
    return now->last != noted->last ? now->last < noted->last : now->size < noted->size;
}

/* What the server that ran last has left behind. */
static enum protocol_files find_files(const struct redis_server *server,
                                      const struct strlist *noted, const struct strlist *next)
{
    const char *text = strlist_lookup(noted, "extent");
    bool had_aof = str_eq(strlist_lookup(noted, "appendonly"), "yes");
    struct redis_extent now, then = {0};

    if (had_aof && text &&
        sscanf(text, "%" SCNu64 " %" SCNu64 " %" SCNu64, &then.base, &then.last, &then.size) == 3) {
        now = redis_stored_extent(server, next);
        if (is_short(&now, &then))
            return PROTOCOL_FILES_TRUNCATED;
    }
    return str_eq(strlist_lookup(noted, "ended"), "saved") ? PROTOCOL_FILES_CLEAN
                                                           : PROTOCOL_FILES_UNCLEAN;
}

static void keep(const struct strlist *noted, const char *key, struct strlist *next)
{
    if (strlist_lookup(noted, key))
        strlist_assign(next, xasprintf("%s=%s", key, strlist_lookup(noted, key)));
}

/* With fewer databases than its files were written for Redis does not load an RDB file, and puts
 * what append only files have of the others into the wrong one. */
static void keep_databases(const struct strlist *noted, struct strlist *next,
                           struct strlist *options)
{
    const char *before = strlist_lookup(noted, "databases");

    if (!before || atoi(before) <= atoi(strlist_lookup(next, "databases")))
        return;
    log_warning("redis.conf has fewer databases than the data files; starting with `databases %s`",
                before);
    strlist_append(options, "--databases", before, NULL);
    keep(noted, "databases", next);
}

enum ocf_exit redis_data_prepare(const struct redis_server *server, struct strlist *options)
{
    cleanup_strlist struct strlist noted = {0}, next = {0};
    cleanup_close int lock = redis_owned_lock(server->context);
    cleanup_free char *owner = NULL, *warning = NULL, *line = NULL;
    struct redis_stored stored;
    struct loadable files;
    uint64_t until_ms;
    bool aof, is_other;

    if (lock < 0)
        log_warning("cannot lock out concurrent starts of other Redis resources: %s",
                    strerror(-lock));
    state_file_read_pairs(server->context->state_dir, "data", &noted);
    redis_data_configured(server, &next);
    owner = redis_owned_by_other(server, &next, false);
    if (owner)
        return ocf_fail(OCF_ERR_ARGS, "config: %s", owner);
    warning = redis_owned_by_other(server, &next, true);
    if (warning)
        log_warning("%s", warning);
    files = (struct loadable){.aof = redis_stored_in_aof(server, &next),
                              .rdb = redis_stored_in_rdb(server, &next)};
    line = left_behind(server, &files, &noted, &next);
    if (line)
        return ocf_fail(
            OCF_ERR_ARGS,
            "config: set `%s` in %s, or move the data files, which are still in the old location",
            line, server->config);
    /* Where there is a redis-watch it lets others lead. */
    if (server->mode != REDIS_MODE_PROMOTABLE && !files.aof && !files.rdb &&
        str_eq(strlist_lookup(&noted, "ended"), "saved"))
        return ocf_fail(OCF_ERR_GENERIC,
                        "mount the volume of %s: the saved data files are missing; if they are "
                        "lost, delete %s/data",
                        strlist_lookup(&next, "dir"), server->context->state_dir);
    aof = loads_aof(&files, &noted, &next);
    is_other = aof != str_eq(strlist_lookup(&next, "appendonly"), "yes");
    if (is_other)
        strlist_append(options, "--appendonly", aof ? "yes" : "no", NULL);
    redis_flag_set(server, "appendonly", is_other);
    keep_databases(&noted, &next, options);
    strlist_assign(&next, xasprintf("newest=%s", aof ? "aof" : "rdb"));
    until_ms = aof ? files.aof : files.rdb;
    stored = (struct redis_stored){.until_s = until_ms / 1000,
                                   .files = find_files(server, &noted, &next),
                                   .from_aof = aof && until_ms};
    redis_stored_save(server->context, &stored);
    keep(&noted, "extent", &next);
    keep(&noted, "ended", &next);
    state_file_write_pairs(server->context->state_dir, "data", &next);
    return OCF_SUCCESS;
}

void redis_data_complete(const struct redis_server *server, const struct redis_view *view)
{
    bool loaded = view->state == REDIS_REPLICA || view->state == REDIS_PRIMARY;
    const char *value;
    int rc;

    if (!loaded || !server->conf || !redis_flag_is_set(server, "appendonly"))
        return;
    value = redis_conf_equals(server->conf, "appendonly", "yes") ? "yes" : "no";
    rc = redis_command_args(view->client, server->context->deadline, NULL, "CONFIG", "SET",
                            "appendonly", value);
    if (rc)
        log_warning("cannot apply `appendonly %s` yet: %s", value,
                    rc == -EREMOTEIO ? redis_client_error_text(view->client) : strerror(-rc));
    else
        redis_flag_set(server, "appendonly", false);
}
