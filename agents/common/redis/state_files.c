// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Writes and reads the agent's notes, one after another as common/redis/state_files.h lists them.
 * Decides how many crashes are too many, and what the user's replica-priority and
 * min-replicas-to-write are.
 */
#include "common/redis/state_files.h"

#include "common/process.h"
#include <inttypes.h>
#include <string.h>

#define PRIORITY_DEFAULT 100
#define CRASHES_WINDOW_S 600
#define CRASHES_MANY     3
#define CRASHES_TEXT     100 /* bytes of those before */

bool redis_flag_is_set(const struct redis_server *server, const char *note)
{
    cleanup_free char *text = state_file_read(server->context->run_dir, note);

    return text;
}

void redis_load_endpoint(struct redis_server *server)
{
    cleanup_free char *text = state_file_read(server->context->run_dir, "endpoint");

    if (text)
        (void)sscanf(text, "%255s %d %255s", server->address, &server->port, server->local);
    if (!server_has_record(server->context))
        server->local[0] = '\0';
    server->uses_tls = redis_flag_is_set(server, "tls");
}

/* By this it is known from one that is started later. "\n": none runs. Caller frees. */
static char *process_text(const struct redis_server *server)
{
    struct proc_id id;

    return server_recorded(server->context, &id) == PROC_ALIVE
               ? xasprintf("%d %" PRIu64 "\n", (int)id.pid, id.start_ticks)
               : xstrdup("\n");
}

void redis_flag_set(const struct redis_server *server, const char *note, bool applies)
{
    cleanup_free char *process = applies ? process_text(server) : NULL;

    (void)state_file_write(server->context->run_dir, note, process);
}

/* Nothing is noted between the end of a server and the start of the next. */
bool redis_process_is_outdated(const struct ocf_context *context, const struct proc_id *id)
{
    cleanup_free char *path = xasprintf("%s/data", context->state_dir);
    cleanup_strlist struct strlist noted = {0};

    state_file_read_pairs(context->state_dir, "data", &noted);
    return str_eq(strlist_lookup(&noted, "ended"), "saved") &&
           file_age_ms(path) < (int64_t)proc_age_ms(id);
}

bool redis_was_promoted_early(const struct redis_server *server)
{
    return redis_flag_is_set(server, "early") &&
           (!redis_flag_is_set(server, "promoted") || redis_flag_is_set(server, "mute"));
}

bool redis_process_was_primary(const struct redis_server *server)
{
    cleanup_free char *now = process_text(server);
    cleanup_free char *promoted = state_file_read(server->context->run_dir, "promoted");
    cleanup_free char *early = state_file_read(server->context->run_dir, "early");

    return *now != '\n' && (str_eq(promoted, now) || str_eq(early, now));
}

/*
 * The server runs with replica-priority 0, by which Sentinel never promotes it, and CONFIG REWRITE
 * (an operator's) writes that 0 into redis.conf, and our
 * min-replicas-to-write with it. They are not the user's if repl-backlog-ttl is 0 too, which
 * redis-watch sets along with them.
 */
static bool is_overwritten(const struct redis_server *server)
{
    return redis_conf_number(server->conf, "replica-priority", 0, INT32_MAX, PRIORITY_DEFAULT) ==
               0 &&
           redis_conf_number(server->conf, "repl-backlog-ttl", 0, INT32_MAX, 1) == 0;
}

/* The user's value: that of redis.conf, or, where `ours` stands there, what was noted before. */
static int user_setting(const struct redis_server *server, const char *key, int fallback, int ours,
                        const char *note)
{
    int value = redis_conf_number(server->conf, key, 0, INT32_MAX, fallback), noted;
    cleanup_free char *text = value == ours && is_overwritten(server)
                                  ? state_file_read(server->context->state_dir, note)
                                  : NULL;

    return text && sscanf(text, "%d", &noted) == 1 && noted >= 0 ? noted : value;
}

void redis_user_settings(struct redis_server *server)
{
    bool is_off = redis_conf_number(server->conf, "min-replicas-max-lag", 0, INT32_MAX, 1) == 0;

    server->priority = user_setting(server, "replica-priority", PRIORITY_DEFAULT, 0, "priority");
    server->min_replicas =
        is_off ? 0 : user_setting(server, "min-replicas-to-write", 0, 1, "min-replicas");
}

static int note_setting(const struct redis_server *server, const char *note, int value)
{
    cleanup_free char *text = xasprintf("%d\n", value);

    return server->conf ? state_file_write(server->context->state_dir, note, text) : 0;
}

int redis_save_endpoint(const struct redis_server *server)
{
    const struct redis_endpoint *here = &server->endpoint;
    const char *run_dir = server->context->run_dir, *auth_file = server->params->auth_file;
    cleanup_free char *endpoint = xasprintf("%s %d %s\n", server->address, server->port,
                                            here->unix_path ? here->unix_path : here->host);
    cleanup_free char *auth =
        xasprintf("%s\n%s\n", auth_file ? auth_file : "", server->config ? server->config : "");
    int rc = state_file_write(run_dir, "endpoint", endpoint);

    if (!rc)
        rc = note_setting(server, "priority", server->priority);
    if (!rc)
        rc = note_setting(server, "min-replicas", server->min_replicas);
    if (!rc)
        rc = state_file_write(run_dir, "auth", auth);
    return rc ? rc : state_file_write(run_dir, "tls", server->uses_tls ? "" : NULL);
}

bool redis_has_saved_endpoint(const struct redis_server *server)
{
    return server->mode != REDIS_MODE_PROMOTABLE || redis_flag_is_set(server, "endpoint");
}

size_t redis_crashes_count(const struct redis_server *server)
{
    cleanup_free char *noted = state_file_read(server->context->run_dir, "crashes");
    int64_t since = clock_ms() - CRASHES_WINDOW_S * 1000, at;
    size_t count = 0;

    for (const char *next = noted; next && sscanf(next, "%" SCNd64, &at) == 1;
         next = strchr(next + 1, '\n'))
        count += at >= since;
    return count;
}

/* The latest first. The oldest are cut off. */
size_t redis_crashes_add(const struct redis_server *server)
{
    cleanup_free char *before = state_file_read(server->context->run_dir, "crashes");
    cleanup_free char *all =
        xasprintf("%" PRId64 "\n%.*s", clock_ms(), CRASHES_TEXT, before ? before : "");

    (void)state_file_write(server->context->run_dir, "crashes", all);
    return redis_crashes_count(server);
}

char *redis_crashes_reason(size_t crashes)
{
    if (crashes < CRASHES_MANY)
        return NULL;
    return xasprintf(
        "the server has crashed %zu times within %d minutes; check the Redis and kernel logs",
        crashes, CRASHES_WINDOW_S / 60);
}

bool redis_reason_is_stale(const struct redis_server *server, const char *reason)
{
    cleanup_free char *note = xasprintf("reason-%" PRId64, server->context->interval_ms);
    cleanup_free char *before = state_file_read(server->context->run_dir, note);

    return !str_eq(reason, before) &&
           state_file_write(server->context->run_dir, note, reason) == 0 && reason && before;
}
