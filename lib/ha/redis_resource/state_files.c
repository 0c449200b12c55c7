// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Reads and writes the state files that are listed in state_files.h.
 */
#include "lib/ha/redis_resource/state_files.h"

#include "lib/ha/resource/process.h"
#include <inttypes.h>
#include <string.h>

#define PRIORITY_DEFAULT  100
#define CRASHES_WINDOW_S  600
#define CRASH_LOOP_COUNT  3
#define CRASH_HISTORY_MAX 100 /* Bytes of earlier entries that are kept. */

#define NO_PROCESS "\n"

bool redis_flag_is_set(const struct redis_server *server, const char *flag)
{
    cleanup_free char *text = state_file_read(server->context->run_dir, flag);

    return text != NULL;
}

void redis_load_endpoint(struct redis_server *server)
{
    cleanup_free char *text = state_file_read(server->context->run_dir, "endpoint");

    if (text)
        (void)sscanf(text, "%255s %d %255s", server->address, &server->port, server->local);
    if (!server_has_record(server->context))
        server->local[0] = '\0';
    server->uses_tls = redis_flag_is_set(server, REDIS_FLAG_TLS);
}

/*
 * Returns a line that distinguishes the running server from any later process, or NO_PROCESS. The
 * caller frees it.
 */
static char *format_process(const struct redis_server *server)
{
    struct proc_id id;

    if (server_recorded(server->context, &id) != PROC_ALIVE)
        return xstrdup(NO_PROCESS);
    return xasprintf("%d %" PRIu64 "\n", (int)id.pid, id.start_ticks);
}

void redis_flag_set(const struct redis_server *server, const char *flag, bool value)
{
    cleanup_free char *process = value ? format_process(server) : NULL;

    (void)state_file_write(server->context->run_dir, flag, process);
}

bool redis_process_is_outdated(const struct ocf_context *context, const struct proc_id *id)
{
    cleanup_free char *path = xasprintf("%s/" REDIS_DATA_FILE, context->state_dir);
    cleanup_strlist struct strlist recorded = {0};

    state_file_read_pairs(context->state_dir, REDIS_DATA_FILE, &recorded);
    if (!redis_data_had_clean_shutdown(&recorded))
        return false;
    /* The file is not written again until the next start, so its age is that of the shutdown. */
    return file_age_ms(path) < (int64_t)proc_age_ms(id);
}

bool redis_was_promoted_early(const struct redis_server *server)
{
    if (!redis_flag_is_set(server, REDIS_FLAG_EARLY))
        return false;
    return !redis_flag_is_set(server, REDIS_FLAG_PROMOTED) ||
           redis_flag_is_set(server, REDIS_FLAG_INTERIM);
}

bool redis_process_was_primary(const struct redis_server *server)
{
    cleanup_free char *current = format_process(server);
    cleanup_free char *promoted = state_file_read(server->context->run_dir, REDIS_FLAG_PROMOTED);
    cleanup_free char *early = state_file_read(server->context->run_dir, REDIS_FLAG_EARLY);

    if (str_eq(current, NO_PROCESS))
        return false;
    return str_eq(promoted, current) || str_eq(early, current);
}

static int conf_number(const struct redis_server *server, const char *key, int fallback)
{
    return redis_conf_number(server->conf, key, 0, INT32_MAX, fallback);
}

/*
 * Returns true if redis.conf appears to contain the agent's run-time settings. The server runs with
 * replica-priority 0, so that Sentinel never promotes it. If an operator runs CONFIG REWRITE, that
 * value and our min-replicas-to-write end up in redis.conf. This case is recognized by
 * repl-backlog-ttl 0, which redis-watch sets along with them.
 */
static bool has_rewritten_config(const struct redis_server *server)
{
    return conf_number(server, "replica-priority", PRIORITY_DEFAULT) == 0 &&
           conf_number(server, "repl-backlog-ttl", 1) == 0;
}

/*
 * Returns the value of `key` in redis.conf, unless it is `managed_value` and was put there by
 * CONFIG REWRITE. In that case the user's own value is read from the state file `name`.
 */
static int user_setting(const struct redis_server *server, const char *key, int fallback,
                        int managed_value, const char *name)
{
    int value = conf_number(server, key, fallback), saved;
    cleanup_free char *text = NULL;

    if (value != managed_value || !has_rewritten_config(server))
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

    server->priority = user_setting(server, "replica-priority", PRIORITY_DEFAULT, 0, "priority");
    server->min_replicas =
        is_disabled ? 0 : user_setting(server, "min-replicas-to-write", 0, 1, "min-replicas");
}

static int save_user_setting(const struct redis_server *server, const char *name, int value)
{
    cleanup_free char *text = xasprintf("%d\n", value);

    return server->conf ? state_file_write(server->context->state_dir, name, text) : 0;
}

int redis_save_endpoint(const struct redis_server *server)
{
    const struct redis_endpoint *local = &server->endpoint;
    const char *run_dir = server->context->run_dir, *auth_file = server->params->auth_file;
    cleanup_free char *endpoint = xasprintf("%s %d %s\n", server->address, server->port,
                                            local->unix_path ? local->unix_path : local->host);
    cleanup_free char *auth =
        xasprintf("%s\n%s\n", auth_file ? auth_file : "", server->config ? server->config : "");
    int rc = state_file_write(run_dir, "endpoint", endpoint);

    if (rc)
        return rc;
    rc = save_user_setting(server, "priority", server->priority);
    if (rc)
        return rc;
    rc = save_user_setting(server, "min-replicas", server->min_replicas);
    if (rc)
        return rc;
    rc = state_file_write(run_dir, "auth", auth);
    if (rc)
        return rc;
    return state_file_write(run_dir, REDIS_FLAG_TLS, server->uses_tls ? "" : NULL);
}

bool redis_has_saved_endpoint(const struct redis_server *server)
{
    return server->mode != REDIS_MODE_PROMOTABLE || redis_flag_is_set(server, "endpoint");
}

size_t redis_crashes_count(const struct redis_server *server)
{
    cleanup_free char *text = state_file_read(server->context->run_dir, "crashes");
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
    cleanup_free char *earlier = state_file_read(server->context->run_dir, "crashes");
    /* The newest entry comes first, so that truncation drops the oldest. */
    cleanup_free char *text =
        xasprintf("%" PRId64 "\n%.*s", clock_ms(), CRASH_HISTORY_MAX, earlier ? earlier : "");

    (void)state_file_write(server->context->run_dir, "crashes", text);
    return redis_crashes_count(server);
}

char *redis_crashes_reason(size_t crashes)
{
    if (crashes < CRASH_LOOP_COUNT)
        return NULL;
    return xasprintf(
        "the server has crashed %zu times within %d minutes; check the Redis and kernel logs",
        crashes, CRASHES_WINDOW_S / 60);
}

bool redis_reason_needs_reset(const struct redis_server *server, const char *reason)
{
    cleanup_free char *name = xasprintf("reason-%" PRId64, server->context->interval_ms);
    cleanup_free char *previous = state_file_read(server->context->run_dir, name);

    if (str_eq(reason, previous))
        return false;
    if (state_file_write(server->context->run_dir, name, reason))
        return false;
    return reason && previous;
}
