// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Finds what a restart would change. Only Redis knows all its defaults, units and aliases, so a
 * scratch server says what the files mean. This file corrects that where the scratch server's own
 * options hide the files, and where the cluster decides. redis-inspect then compares the servers.
 */
#include "agents/redis/selfcheck/private.h"

#include "lib/base/file.h"
#include "lib/ha/findings/findings.h"
#include "lib/ha/redis_resource/data/data_files.h"
#include "lib/ha/redis_resource/data/data_settings.h"
#include "lib/ha/redis_resource/messages/differences.h"
#include "lib/ha/redis_resource/messages/inspect.h"
#include "lib/ha/redis_resource/running/config_history.h"
#include "lib/ha/redis_resource/settings/action_state.h"
#include "lib/ha/redis_resource/settings/aof_settings.h"
#include "lib/ha/redis_resource/settings/port.h"
#include "lib/ha/resource/process.h"
#include <errno.h>
#include <string.h>
#include <sys/param.h>

constexpr int COMPARISON_MS = 1000;
constexpr int LIMITS_MAX = 4096;
constexpr int RESERVED_FILES = 32; /* This is CONFIG_MIN_RESERVED_FDS in Redis. */

#define is_one_of(name, ...) str_is_one_of(name, (const char *const[]){__VA_ARGS__, nullptr})

/* ---- The settings of the next start ---- */

/* Returns true if the agent or redis-watch chooses the value, whatever the files say. */
static bool is_set_by_cluster(const struct redis_server *server, const char *name)
{
    const struct redis_params *params = server->params;

    /* These have a default of ours. */
    if (setting_has_cluster_default(name) || str_eq(name, "replica-announce-ip"))
        return !redis_conf_value(server->conf, name);
    if (str_starts(name, "oom-score-adj"))
        return !redis_conf_value(server->conf, name);
    if (aof_setting_is_overridden(name))
        return redis_data_uses_aof(server);
    if (is_one_of(name, "masteruser", "masterauth"))
        return params->auth_file || params->upstream;
    if (str_eq(name, "replica-announce-port"))
        return params->gate_only;
    if (str_eq(name, "repl-timeout"))
        return params->upstream;
    if (is_one_of(name, "tls-replication", "port"))
        return server->uses_tls;
    return setting_is_set_by_watch(name) || is_one_of(name, "replicaof", "daemonize", "supervised");
}

/* Returns true if the agent overrides the setting until the server has loaded its data. */
static bool is_set_for_loading(const char *name)
{
    for_each_aof_setting (setting) {
        if (setting->treatment == AOF_STRICT_LOAD && str_eq(setting->name, name))
            return true;
    }
    return is_one_of(name, "appendonly", "save", "auto-aof-rewrite-percentage");
}

/* Returns the value in the files for a setting that the scratch server does not show. */
static const char *configured_value(const struct redis_server *server, const char *name,
                                    const struct strlist *data_settings)
{
    static const char *const defaults[][2] = {{"maxclients", "10000"},   {"syslog-enabled", "no"},
                                              {"tls-replication", "no"}, {"tls-port", "0"},
                                              {"rdma-port", "0"},        {"unixsocketperm", "0"}};
    const char *value = redis_conf_value(server->conf, name);

    if (str_eq(name, server->uses_tls ? "tls-port" : "port"))
        return text_format("%d", redis_port_of_start(server));
    if (is_one_of(name, "dir", "dbfilename", "appendonly", "appendfilename"))
        return strlist_lookup(data_settings, name);
    if (value && str_eq(name, "unixsocketperm") && str_matches(value, "^[0-7]+$"))
        return text_format("%lo", strtoul(value, nullptr, 8));
    if (value && str_eq(name, "oom-score-adj-values"))
        return text_format("%s %s %s", value, redis_conf_argument(server->conf, name, 1),
                           redis_conf_argument(server->conf, name, 2));
    for (size_t i = 0; !value && i < ARRAY_SIZE(defaults); i++) {
        if (str_eq(name, defaults[i][0]))
            return defaults[i][1];
    }
    return value ? value : "";
}

/* Redis lowers maxclients to what its limit of open files allows, which differs between the two. */
static bool is_hidden(const struct scratch_config *scratch, const char *name)
{
    return strlist_contains(&scratch->command, text_format("--%s", name)) ||
           str_eq(name, "maxclients");
}

static void add_pair(struct strlist *request, const char *kind, const char *name, const char *value)
{
    if (value)
        strlist_add(request, xasprintf("%s=%s=%s", kind, name, value));
}

/* Returns how many clients the running server's limit of open files allows, or NULL. */
static const char *most_clients(const struct redis_server *server, const char *configured)
{
    cleanup_free char *limits = nullptr;
    struct proc_id process;
    const char *line;
    long long files;
    int64_t wanted;

    if (parse_int64(configured, 0, INT64_MAX, &wanted))
        return nullptr;
    if (server_recorded(server->context, &process) != PROC_ALIVE ||
        file_read(text_format("/proc/%d/limits", (int)process.pid), LIMITS_MAX, &limits))
        return nullptr;
    line = strstr(limits, "Max open files");
    if (!line || sscanf(line, "Max open files %lld", &files) != 1)
        return nullptr;
    return text_format("%lld", MIN(files - RESERVED_FILES, wanted));
}

/* Adds the other ways in which the running server may show a value of its files. */
static void add_alternatives(const struct redis_server *server, const char *name, const char *value,
                             struct strlist *request)
{
    /* redis-watch reloads certificates by their absolute paths. */
    if (str_starts(name, "tls-") && strstr(name, "-file"))
        add_pair(request, INSPECT_FILES_ALTERNATIVE, name,
                 text_own(redis_conf_path(server->conf, name)));
    /* Redis prints a keyword in its own spelling. */
    if (strcasecmp(value, "yes") == 0 || strcasecmp(value, "relative") == 0)
        add_pair(request, INSPECT_FILES_ALTERNATIVE, name, "yes");
    if (strcasecmp(value, "no") == 0)
        add_pair(request, INSPECT_FILES_ALTERNATIVE, name, "no");
    if (str_eq(name, "maxclients"))
        add_pair(request, INSPECT_FILES_ALTERNATIVE, name, most_clients(server, value));
}

static void add_settings(const struct redis_server *server, const struct scratch_config *scratch,
                         bool is_loading, struct strlist *request)
{
    cleanup_strlist struct strlist data_settings = {};

    redis_data_configured(server, &data_settings);
    for (size_t i = 0; i + 1 < scratch->settings.count; i += 2) {
        const char *name = scratch->settings.item[i], *value = scratch->settings.item[i + 1];

        if (!name || is_set_by_cluster(server, name) || (is_loading && is_set_for_loading(name)))
            continue;
        if (is_hidden(scratch, name)) {
            value = configured_value(server, name, &data_settings);
            add_alternatives(server, name, value, request);
        }
        add_pair(request, INSPECT_FILES_SETTING, name, value ? value : "");
    }
}

static void add_all(struct strlist *request, const char *name, const struct strlist *values)
{
    for (size_t i = 0; i < values->count; i++)
        strlist_add_value(request, name, values->item[i]);
}

void describe_next_start(const struct redis_server *server, const struct scratch_config *scratch,
                         struct strlist *request)
{
    add_all(request, INSPECT_FILES_INFO, &scratch->info);
    add_all(request, INSPECT_FILES_USER, &scratch->users);
    add_settings(server, scratch, redis_flag_is_set(server, REDIS_FLAG_OVERRIDES), request);
}

void describe_history(const struct redis_conf *conf, const struct strlist *history,
                      struct strlist *request)
{
    cleanup_strlist struct strlist checksums = {};

    redis_conf_checksums(conf, &checksums);
    add_all(request, INSPECT_FILES_CHECKSUM, &checksums);
    add_all(request, INSPECT_FILES_HISTORY, history);
}

/* ---- The comparison ---- */

static void print_result(const struct inspect_files_result *result)
{
    SELFCHECK_PRINT(unsaved_harmful, result->harmful);
    SELFCHECK_PRINT(unsaved_harmless, result->harmless);
    SELFCHECK_PRINT(pending_edits, result->pending);
    SELFCHECK_PRINT(config_modified, !result->is_tracked_unsaved);
    if (result->unknown & REPORT_UNKNOWN_USERS)
        return;
    SELFCHECK_PRINT(unsaved_users, result->unsaved_users);
    SELFCHECK_PRINT(changed_users, result->changed_users);
}

/* Completes the request. Returns false after reporting a failure. */
static bool compare(const struct redis_server *server, const struct server_state *state,
                    struct strlist *request, struct inspect_files_result *result,
                    struct strlist *history)
{
    cleanup_unprivileged struct unprivileged inspector = {.program = INSPECT_PROGRAM,
                                                          .reply_max = FILES_REPLY_MAX};
    int rc;

    describe_history(server->conf, &state->history, request);
    rc = inspect_compare_files(&inspector, request, result, history);
    if (rc)
        SELFCHECK_PRINT(comparison_failure, text_format("the query has failed: %s", strerror(-rc)));
    return rc == 0;
}

void report_file_differences(const struct redis_server *server,
                             const struct scratch_config *scratch, const struct server_state *state)
{
    cleanup_strlist struct strlist history = {}, drift = {};
    cleanup_secrets struct strlist request = {};
    struct inspect_files_result result = {};
    const char *text;

    if (state->drift_reason)
        (void)finding_parse_reason(state->drift_reason, &drift, &text);
    inspect_request_files(&server->endpoint, COMPARISON_MS, &request);
    describe_next_start(server, scratch, &request);
    strlist_add_value(&request, INSPECT_FILES_TRACKED, strlist_lookup(&drift, "setting"));
    if (compare(server, state, &request, &result, &history)) {
        config_history_replace(server->context, &state->history, &history);
        print_result(&result);
    }
    fields_free(inspect_files_fields, &result);
}

static void print_changes(const struct inspect_files_result *result)
{
    if (result->unknown & REPORT_UNKNOWN_SETTINGS)
        SELFCHECK_PRINT(comparison_failure,
                        "the files cannot be used, and Redis has never been compared with them");
    else if (!str_is_empty(result->harmful))
        SELFCHECK_PRINT(comparison_failure,
                        text_format("the files cannot be used, and these were changed at run "
                                    "time: %s",
                                    result->harmful));
}

void report_run_time_changes(const struct redis_server *server, const struct server_state *state)
{
    cleanup_strlist struct strlist history = {};
    cleanup_secrets struct strlist request = {};
    struct inspect_files_result result = {};

    inspect_request_files(&server->endpoint, COMPARISON_MS, &request);
    strlist_add_value(&request, INSPECT_FILES_UNUSABLE, "1");
    if (compare(server, state, &request, &result, &history))
        print_changes(&result);
    fields_free(inspect_files_fields, &result);
}
