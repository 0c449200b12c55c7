// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Reads and writes the state files of state_files.h. The promotion has a file of its own, because
 * redis-watch clears it too, and must never wait for a lock.
 */
#include "lib/ha/redis_resource/settings/state_files.h"
#include "config.h"

#include "lib/base/file.h"
#include "lib/ha/redis_resource/settings/state_formats.h"
#include "lib/ha/resource/process.h"
#include <glob.h>
#include <inttypes.h>
#include <string.h>

constexpr int PRIORITY_DEFAULT = 100;
constexpr int CRASHES_WINDOW_S = 600;
constexpr int CRASH_LOOP_COUNT = 3;
constexpr int CRASH_HISTORY_MAX = 100; /* Bytes of earlier entries that are kept. */

#define SERVER_FILE       "server"
#define PROMOTED_FILE     "promoted"
#define EARLY_FILE        "promoted-early"
#define CRASHES_FILE      "crashes"
#define PRIORITY_FILE     "priority"
#define MIN_REPLICAS_FILE "min-replicas"

static const struct field endpoint_fields[] = {
    FIELD("address", struct redis_saved_endpoint, address, .is_required = true),
    FIELD("port", struct redis_saved_endpoint, port, .is_required = true),
    FIELD("local", struct redis_saved_endpoint, local),
    FIELD("tls", struct redis_saved_endpoint, uses_tls),
    FIELD("config", struct redis_saved_endpoint, config, .is_verbatim = true),
    FIELD("auth-file", struct redis_saved_endpoint, auth_file, .is_verbatim = true),
    {},
};

/* The file of a promotion exists until the demotion. The pid is 0 if no server was running. */
struct promotion {
    pid_t pid;
    uint64_t start_ticks;
    bool is_interim;
};

static const struct field promotion_fields[] = {
    FIELD("pid", struct promotion, pid),
    FIELD("start-ticks", struct promotion, start_ticks),
    FIELD("interim", struct promotion, is_interim, .omits_zero = true),
    {},
};

bool redis_read_endpoint(const char *run_dir, struct redis_saved_endpoint *saved)
{
    *saved = (struct redis_saved_endpoint){};
    return state_record_read(run_dir, SERVER_FILE, endpoint_fields, saved);
}

void redis_load_endpoint(struct redis_server *server)
{
    struct redis_saved_endpoint saved;

    if (redis_read_endpoint(server->context->run_dir, &saved)) {
        memcpy(server->address, saved.address, sizeof(saved.address));
        memcpy(server->local, saved.local, sizeof(saved.local));
        server->port = saved.port;
    }
    if (!server_has_record(server->context))
        server->local[0] = '\0';
    server->uses_tls = saved.uses_tls;
}

static void save_promotion(const struct redis_server *server, const char *name, bool is_interim)
{
    struct promotion promotion = {.is_interim = is_interim};
    struct proc_id id;

    if (server_recorded(server->context, &id) == PROC_ALIVE) {
        promotion.pid = id.pid;
        promotion.start_ticks = id.start_ticks;
    }
    (void)state_record_write(server->context->run_dir, name, promotion_fields, &promotion);
}

static bool read_promotion(const struct redis_server *server, const char *name,
                           struct promotion *promotion)
{
    *promotion = (struct promotion){};
    return state_record_read(server->context->run_dir, name, promotion_fields, promotion);
}

bool redis_is_promoted(const struct redis_server *server)
{
    struct promotion promotion;

    return read_promotion(server, PROMOTED_FILE, &promotion);
}

size_t redis_count_other_primaries(const struct ocf_context *context)
{
    cleanup_free char *own = xasprintf("%s/", context->run_dir);
    glob_t files = {};
    size_t count = 0;

    (void)glob(REDIS_RUN_DIRS "*/" PROMOTED_FILE, 0, nullptr, &files);
    for (size_t i = 0; i < files.gl_pathc; i++)
        count += !str_starts(files.gl_pathv[i], own);
    globfree(&files);
    return count;
}

void redis_set_promoted(const struct redis_server *server, bool is_promoted)
{
    if (is_promoted)
        save_promotion(server, PROMOTED_FILE, false);
    else
        (void)state_file_write(server->context->run_dir, PROMOTED_FILE, nullptr);
}

void redis_set_promoted_early(const struct redis_server *server, bool is_early, bool is_interim)
{
    if (is_early)
        save_promotion(server, EARLY_FILE, is_interim);
    else
        (void)state_file_write(server->context->run_dir, EARLY_FILE, nullptr);
}

bool redis_process_is_outdated(const struct ocf_context *context, const struct proc_id *id)
{
    cleanup_free char *path = xasprintf("%s/" REDIS_DATA_FILE, context->state_dir);
    cleanup_strlist struct strlist recorded = {};

    state_file_read_pairs(context->state_dir, REDIS_DATA_FILE, &recorded);
    if (!redis_data_had_clean_shutdown(&recorded))
        return false;
    /* The file is not written again until the next start, so its age is that of the shutdown. */
    return file_age_ms(path) < (int64_t)proc_age_ms(id);
}

bool redis_was_promoted_early(const struct redis_server *server)
{
    struct promotion early;

    if (!read_promotion(server, EARLY_FILE, &early))
        return false;
    return early.is_interim || !redis_is_promoted(server);
}

static bool is_promotion_of(const struct redis_server *server, const char *name,
                            const struct proc_id *id)
{
    struct promotion promotion;

    if (!read_promotion(server, name, &promotion))
        return false;
    return promotion.pid == id->pid && promotion.start_ticks == id->start_ticks;
}

bool redis_process_was_primary(const struct redis_server *server)
{
    struct proc_id id;

    if (server_recorded(server->context, &id) != PROC_ALIVE)
        return false;
    return is_promotion_of(server, PROMOTED_FILE, &id) || is_promotion_of(server, EARLY_FILE, &id);
}

static int conf_number(const struct redis_server *server, const char *key, int fallback)
{
    return redis_conf_number(server->conf, key, 0, INT32_MAX, fallback);
}

/*
 * Returns the value of `key` in redis.conf, unless it is `managed_value`, with which the server
 * runs, and CONFIG REWRITE may have put it there. The user's own value is then read from the state
 * file `name`. A rewritten file has the priority 0 and repl-backlog-ttl 0 of redis-watch.
 */
static int user_setting(const struct redis_server *server, const char *key, int fallback,
                        int managed_value, const char *name)
{
    int value = conf_number(server, key, fallback), saved;
    bool is_rewritten = conf_number(server, "repl-backlog-ttl", 1) == 0 &&
                        conf_number(server, "replica-priority", PRIORITY_DEFAULT) == 0 &&
                        redis_conf_may_be_rewritten(server->conf, key);
    cleanup_free char *text = nullptr;

    if (value != managed_value || !is_rewritten)
        return value;
    text = state_file_read(server->context->state_dir, name);
    if (!text || sscanf(text, "%d", &saved) != 1)
        return value;
    return saved >= 0 ? saved : value;
}

void redis_load_user_settings(struct redis_server *server)
{
    /* Redis ignores min-replicas-to-write if min-replicas-max-lag is 0. */
    bool is_disabled = conf_number(server, "min-replicas-max-lag", 1) == 0;

    server->priority = user_setting(server, "replica-priority", PRIORITY_DEFAULT, 0, PRIORITY_FILE);
    server->min_replicas =
        is_disabled ? 0 : user_setting(server, "min-replicas-to-write", 0, 1, MIN_REPLICAS_FILE);
}

static int save_user_setting(const struct redis_server *server, const char *name, int value)
{
    cleanup_free char *text = xasprintf("%d\n", value);

    if (!server->conf || redis_state_check(server->context, name))
        return 0;
    return state_file_write(server->context->state_dir, name, text);
}

int redis_save_endpoint(const struct redis_server *server)
{
    const char *local =
        server->endpoint.unix_path ? server->endpoint.unix_path : server->endpoint.host;
    const char *auth_file = server->params->auth_file;
    struct redis_saved_endpoint saved = {.port = server->port, .uses_tls = server->uses_tls};
    int rc;

    snprintf(saved.address, sizeof(saved.address), "%s", server->address);
    snprintf(saved.local, sizeof(saved.local), "%s", local ? local : "");
    snprintf(saved.config, sizeof(saved.config), "%s", server->config ? server->config : "");
    snprintf(saved.auth_file, sizeof(saved.auth_file), "%s", auth_file ? auth_file : "");
    rc = state_record_write(server->context->run_dir, SERVER_FILE, endpoint_fields, &saved);
    if (rc)
        return rc;
    rc = save_user_setting(server, PRIORITY_FILE, server->priority);
    if (rc)
        return rc;
    return save_user_setting(server, MIN_REPLICAS_FILE, server->min_replicas);
}

bool redis_has_saved_endpoint(const struct redis_server *server)
{
    struct redis_saved_endpoint saved;

    return server->mode != REDIS_MODE_PROMOTABLE ||
           redis_read_endpoint(server->context->run_dir, &saved);
}

size_t redis_crashes_count(const struct redis_server *server)
{
    cleanup_free char *text = state_file_read(server->context->run_dir, CRASHES_FILE);
    int64_t window_start_ms = clock_ms() - CRASHES_WINDOW_S * 1000, crash_ms;
    const char *line = text;
    size_t count = 0;

    while (line && sscanf(line, "%" SCNd64, &crash_ms) == 1) {
        if (crash_ms >= window_start_ms)
            count++;
        line = strchr(line + 1, '\n');
    }
    return count;
}

size_t redis_crashes_add(const struct redis_server *server)
{
    cleanup_free char *earlier = state_file_read(server->context->run_dir, CRASHES_FILE);
    /* The newest entry comes first, so that truncation drops the oldest. */
    cleanup_free char *text =
        xasprintf("%" PRId64 "\n%.*s", clock_ms(), CRASH_HISTORY_MAX, earlier ? earlier : "");

    (void)state_file_write(server->context->run_dir, CRASHES_FILE, text);
    return redis_crashes_count(server);
}

char *redis_crashes_reason(size_t crashes)
{
    if (crashes < CRASH_LOOP_COUNT)
        return nullptr;
    return xasprintf(
        "the server has crashed %zu times within %d minutes; check the Redis and kernel logs",
        crashes, CRASHES_WINDOW_S / 60);
}

void redis_crashes_clear(const struct redis_server *server)
{
    (void)state_file_write(server->context->run_dir, CRASHES_FILE, nullptr);
}
