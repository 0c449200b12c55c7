// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Builds the server's command line, starts it, and waits until it responds. Settings that the
 * cluster needs are passed on the command line, so that redis.conf is never modified. If the server
 * exits, the exit reason is taken from its log.
 */
#include "agents/redis/agent/redis.h"

#include "lib/base/file.h"
#include "lib/base/log.h"
#include "lib/ha/findings/findings.h"
#include "lib/ha/redis_resource/data/aof_check.h"
#include "lib/ha/redis_resource/data/data_files.h"
#include "lib/ha/redis_resource/data/stored.h"
#include "lib/ha/redis_resource/messages/gate_control.h"
#include "lib/ha/redis_resource/running/acl_check.h"
#include "lib/ha/redis_resource/running/oom_kills.h"
#include "lib/ha/redis_resource/settings/action_state.h"
#include "lib/ha/redis_resource/settings/confinement.h"
#include "lib/ha/redis_resource/settings/port.h"
#include "lib/ha/resource/process.h"
#include "lib/ha/resource/product.h"
#include "lib/process/memory.h"
#include <errno.h>
#include <signal.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>

constexpr int START_POLL_MS = 3;
constexpr int SOURCE_VALID_MS = 5000; /* The start of a recovery follows its stop at once. */
constexpr int REASON_SIZE = 128;      /* Pacemaker keeps this many bytes of an exit reason. */
constexpr int OPEN_FILES = 10032;     /* The default maxclients, plus 32 for Redis itself. */

/*
 * Returns the server's oom_score_adj, or 0 if redis.conf decides otherwise. Redis would set its own
 * only after it has loaded its data.
 *
 * The score adds thousandths of the memory to the size of a process. With the share of the
 * cluster's daemons, the kernel kills the server before them, but not for the leak of a much larger
 * program. If Pacemaker is exempt from the OOM killer, Redis must not inherit that.
 *
 * Redis's own values, 0 for a primary and 200 for a replica, do not serve. With 200 on a node of
 * 270 MB, the kernel killed Corosync, which locks up to 200 MB and whose death gets the node
 * fenced.
 */
static int choose_oom_score(const struct redis_server *server)
{
    int64_t memory = memory_limit(getpid());
    int share = 1000 - (int)(redis_usable_memory(memory) * 1000 / memory);
    cleanup_free char *inherited = nullptr;
    int raised_by;

    if (redis_conf_equals(server->conf, "oom-score-adj", "no") ||
        redis_conf_equals(server->conf, "oom-score-adj", "absolute"))
        return 0;
    if (file_read("/proc/self/oom_score_adj", 16, &inherited) < 0)
        return share;
    raised_by = (int)parse_leading(inherited, 1000); /* A negative score yields -1. */
    return raised_by < 0 ? share : MIN(raised_by + share, 1000);
}

/*
 * Has the kernel kill a fork first. The values are added to the score of choose_oom_score(). A fork
 * is about as large as its server, and only a save is lost with it.
 */
static void add_oom_options(const struct redis_server *server, struct strlist *command)
{
    if (redis_conf_value(server->conf, "oom-score-adj"))
        return;
    strlist_append(command, "--oom-score-adj", "relative", nullptr);
    if (!redis_conf_value(server->conf, "oom-score-adj-values"))
        strlist_append(command, "--oom-score-adj-values", "0", "0", "1000", nullptr);
}

/* Adds the part of the command line that precedes the options of redis_data_prepare(). */
static void add_base_options(const struct redis_server *server, struct strlist *command)
{
    strlist_append(command, server->binary, server->config, nullptr);
    redis_port_options(server, command);
    strlist_append(command, "--daemonize", "no", "--supervised", "no", nullptr);
    add_oom_options(server, command);
    /* By default, the primary would report the replica's source address to Sentinel. */
    if (server->mode == REDIS_MODE_PROMOTABLE &&
        str_is_empty(redis_conf_value(server->conf, "replica-announce-ip")))
        strlist_append(command, "--replica-announce-ip", server->address, nullptr);
    if (server->mode == REDIS_MODE_PROMOTABLE && server->params->gate_only) {
        strlist_append(command, "--replica-announce-port", nullptr);
        strlist_add(command, xasprintf("%d", gate_port_of(server)));
    }
}

static void add_role_options(const struct redis_server *server, struct strlist *command)
{
    if (server->mode != REDIS_MODE_PLAIN)
        strlist_append(command, "--replicaof", REDIS_DETACHED_HOST, REDIS_DETACHED_PORT, nullptr);
    /* These are the values that redis-watch maintains at run time. */
    if (server->mode == REDIS_MODE_PROMOTABLE)
        strlist_append(command, "--replica-priority", "0", "--repl-backlog-ttl", "0", nullptr);
}

/* Returns the current size of the server's log file, or 0 if it logs to its standard output. */
static off_t find_log_end(const struct redis_server *server)
{
    cleanup_privileges struct privileges before = privileges_assume(&server->privileges);
    cleanup_free char *log = redis_conf_path(server->conf, "logfile");

    return log ? server_log_end(log) : 0;
}

/*
 * Returns why the server exited, according to its log from offset `from`. A server that rejects its
 * configuration has not opened the log yet, so its output is searched next. The caller frees the
 * text.
 */
static char *find_exit_cause(const struct redis_server *server, off_t from, bool *in_config)
{
    cleanup_free char *output_path = redis_output_path(server->context);
    cleanup_free char *log_path = redis_conf_path(server->conf, "logfile");
    cleanup_free char *output = nullptr, *log = nullptr;
    char *cause = nullptr;

    (void)file_read(output_path, 1 << 20, &output);
    if (log_path) {
        cleanup_privileges struct privileges before = privileges_assume(&server->privileges);

        log = server_log_since(log_path, from);
    }
    if (log)
        cause = redis_log_exit_reason(log, server->config, &server->privileges, in_config);
    if (cause || !output)
        return cause;
    return redis_log_exit_reason(output, server->config, &server->privileges, in_config);
}

/* Returns the file or directory that the server has failed to load. The caller frees the path. */
static char *find_damaged_path(const struct redis_server *server, const char *cause)
{
    cleanup_strlist struct strlist settings = {};
    bool is_aof = redis_stored_load(server->context).from_aof || strstr(cause, "AOF");
    struct stat status;
    const char *dir;
    char *path;

    redis_data_configured(server, &settings);
    dir = strlist_lookup(&settings, "dir");
    if (!is_aof)
        return xasprintf("%s/%s", dir, strlist_lookup(&settings, "dbfilename"));
    path = xasprintf("%s/%s", dir, strlist_lookup(&settings, "appenddirname"));

    cleanup_privileges struct privileges before = privileges_assume(&server->privileges);

    if (stat(path, &status) == 0)
        return path;
    free(path); /* Redis 6 has a single file. */
    return xasprintf("%s/%s", dir, strlist_lookup(&settings, "appendfilename"));
}

/* Returns true if `cause` may only mean that the files need another program or configuration. */
static bool needs_other_program(const struct redis_server *server, const char *cause)
{
    cleanup_strlist struct strlist settings = {};

    if (!strcasestr(cause, "unknown command") && !strstr(cause, REDIS_LOG_AOF_COMMAND_ERROR))
        return strcasestr(cause, "module") || strstr(cause, "version");
    redis_data_configured(server, &settings);
    return !aof_check_is_malformed(server, &settings);
}

/*
 * Has the next start move an AOF aside that the server could not load, since the other servers can
 * do without it. A cause that all of them may have in common is left to the operator.
 */
static void record_unloadable(const struct redis_server *server, const char *cause)
{
    struct redis_stored stored = redis_stored_load(server->context);

    if (!stored.watermark.epoch || !redis_flag_is_set(server, REDIS_FLAG_OVERRIDES))
        return;
    if ((stored.from_aof || strstr(cause, "AOF manifest")) && !needs_other_program(server, cause))
        redis_flag_set(server, REDIS_FLAG_UNLOADABLE, true);
}

/*
 * Returns the exit reason if `cause` shows that the data files are damaged, or NULL. It applies
 * only to a clone, where another node may still have the data. The caller frees the text.
 */
static char *format_corruption_advice(const struct redis_server *server, const char *cause)
{
    cleanup_free char *error = cause ? redis_log_describe_damage(cause) : nullptr;
    cleanup_free char *path = nullptr;
    const char *user;
    char *reason;

    if (server->mode != REDIS_MODE_PROMOTABLE || !error)
        return nullptr;
    record_unloadable(server, cause);
    user = server_user(server->params->user, server->binary);
    path = find_damaged_path(server, cause);
    reason = finding_reason(FINDING_DATA_FILES_DAMAGED, "user", user, "path", path, "error", error);
    if (strcspn(reason, "]") < REASON_SIZE - 1)
        return reason;
    free(reason);
    return finding_reason(FINDING_DATA_FILES_DAMAGED, "user", user, "error", error);
}

char *redis_log_tail(const struct redis_server *server)
{
    cleanup_free char *logfile = redis_conf_path(server->conf, "logfile");

    return redis_log_read_tail(server->context, &server->privileges, logfile);
}

/* The server's own message depends on the step that wrote first. */
char *redis_storage_reason(const struct redis_server *server)
{
    int rc = redis_data_test_storage(server);

    if (!rc)
        return nullptr;
    return xasprintf(OCF_STORAGE_REASON, redis_conf_data_dir(server->conf), strerror(-rc));
}

char *redis_corruption_advice(const struct redis_server *server)
{
    cleanup_free char *log = redis_log_tail(server), *cause = nullptr;
    bool in_config;

    cause = redis_log_exit_reason(log, server->config, &server->privileges, &in_config);
    return format_corruption_advice(server, cause);
}

/*
 * Redis names neither its log nor its RDB file if it is denied access. Returns an exit reason that
 * does, if the user indeed lacks the permission, or NULL. The caller frees it.
 */
static char *describe_denied_file(const struct redis_server *server, const char *cause)
{
    const char *user = server_user(server->params->user, server->binary);
    cleanup_free char *path = nullptr;

    if (!cause || !strstr(cause, strerror(EACCES)))
        return nullptr;

    bool is_log = strstr(cause, "open the log file");

    if (is_log)
        path = redis_conf_path(server->conf, "logfile");
    else if (strstr(cause, "loading the DB"))
        path = find_damaged_path(server, cause);
    if (!path || server_user_access(user, path, is_log ? W_OK : R_OK) != -EACCES)
        return nullptr;
    return xasprintf("user %s cannot %s \"%s\"; expected it to own that file", user,
                     is_log ? "write to its log" : "read", path);
}

/* Sets the exit reason for a server that exited at startup. Pacemaker shows its first 128 bytes. */
static enum ocf_exit report_startup_exit(const struct redis_server *server, off_t log_end)
{
    bool in_config = false;
    cleanup_free char *cause = find_exit_cause(server, log_end, &in_config);
    cleanup_free char *advice = format_corruption_advice(server, cause);
    cleanup_free char *log = redis_conf_path(server->conf, "logfile");
    cleanup_free char *denial = describe_denied_file(server, cause);

    server_remove_record(server->context);
    if (denial)
        return ocf_fail(in_config ? OCF_ERR_ARGS : OCF_ERR_GENERIC, "%s", denial);
    if (in_config)
        return ocf_fail(OCF_ERR_ARGS, "config: %s", cause);
    if (advice)
        return ocf_fail(OCF_ERR_GENERIC, "%s", advice);
    return ocf_fail(OCF_ERR_GENERIC, "the server exited: %s%s%s%s%s",
                    redis_sandbox_hint(server, cause), cause ? cause : "it has logged no error",
                    cause ? "" : server_audit_hint(), log ? "; see " : "", log ? log : "");
}

/*
 * Stops a new server that is unusable, or that lacks permissions needed for a promotion or for
 * replication. If it cannot be stopped, its process stays recorded.
 */
static enum ocf_exit check_started(const struct redis_server *server, const struct proc_id *id,
                                   const struct redis_view *view, struct deadline deadline)
{
    bool is_alive = redis_state_is_alive(view->state);
    bool is_candidate = is_alive && redis_server_is_watched(server);
    cleanup_free char *missing = nullptr;
    int rc;

    if (is_candidate || view->state == REDIS_ACCESS_DENIED)
        missing = redis_missing_permission(server, deadline);
    if (is_candidate && !missing)
        missing = redis_missing_replication_permission(server, deadline);
    if (is_alive && !missing)
        return OCF_SUCCESS;
    rc = proc_terminate(id, SIGTERM, 500, deadline_in(1000));
    if (!rc)
        server_remove_record(server->context);
    if (missing) {
        /* The tag of a finding is only recognized at the start of the reason. */
        bool is_tagged = finding_reason_is(missing, FINDING_ACL_PERMISSION_MISSING);

        return ocf_fail(OCF_ERR_ARGS, "%s%s", is_tagged ? "" : "config: ", missing);
    }
    if (!rc && server->auth_file && view->problem && strstr(view->problem, "WRONGPASS"))
        return ocf_fail(OCF_ERR_GENERIC, "auth_file: WRONGPASS: the login in %s does not match %s",
                        server->auth_file, server->config);
    return ocf_fail(OCF_ERR_GENERIC, "the server started but is unusable%s: %s",
                    rc ? " and cannot be stopped" : "",
                    view->problem ? view->problem : "timed out waiting for a response");
}

/* Returns true if the server has responded in any way, even if only to reject the agent. */
static bool has_responded(const struct redis_view *view)
{
    if (redis_state_is_alive(view->state) || redis_state_hides_role(view->state))
        return true;
    /* This happens if INFO has been renamed. */
    return redis_client_error(view->client) == REDIS_ERROR_OTHER;
}

/* A loading server responds only between chunks of data, so each timeout doubles the next one. */
static enum ocf_exit wait_for_response(const struct redis_server *server, const struct proc_id *id,
                                       off_t log_end, struct deadline deadline,
                                       struct redis_view *view)
{
    int64_t timeout_ms = server->params->down_after_ms;

    do {
        redis_view_close(view);
        redis_probe(server, deadline_min(deadline, deadline_in(timeout_ms)), view);
        if (has_responded(view))
            break;
        if (proc_check(id) == PROC_GONE)
            return report_startup_exit(server, log_end);
        if (redis_view_has_timed_out(view))
            timeout_ms *= 2;
    } while (deadline_sleep(deadline, START_POLL_MS));
    return check_started(server, id, view, deadline);
}

enum ocf_exit redis_unhide_aof(const struct redis_server *server)
{
    int rc;

    if (!redis_data_is_hidden(server))
        return OCF_SUCCESS;
    /* It may be about to write a watermark for the new files. */
    rc = gate_terminate(server->context, server->context->deadline);
    if (!rc)
        rc = redis_data_unhide(server);
    if (rc)
        return ocf_fail(OCF_ERR_GENERIC, "cannot restore the AOF's manifest: %s", strerror(-rc));
    return OCF_SUCCESS;
}

void redis_remember_source(const struct redis_server *server)
{
    bool has_source = redis_watch_has_source(server);
    struct action_state state;
    struct state_edit edit = action_state_edit(server->context, &state);

    state.source_ms = has_source ? clock_ms() : 0;
    (void)state_edit_commit(&edit);
}

/* If the source is lost after this, redis-watch has the server restarted with its files. */
static bool has_source(const struct redis_server *server)
{
    struct action_state state;
    struct state_edit edit;
    bool is_recent;

    if (!server->params->synchronous)
        return false;
    edit = action_state_edit(server->context, &state);
    is_recent = state.source_ms && clock_ms() - state.source_ms < SOURCE_VALID_MS;
    state.source_ms = 0;
    (void)state_edit_commit(&edit);
    return is_recent || redis_watch_has_source(server);
}

enum ocf_exit redis_launch(const struct redis_server *server, struct proc_id *id)
{
    const char *user = server_user(server->params->user, server->binary);
    cleanup_free char *output = redis_output_path(server->context);
    cleanup_strlist struct strlist command = {};
    cleanup_sandbox struct sandbox sandbox = SANDBOX_CLOSED;
    off_t log_end = find_log_end(server);
    enum ocf_exit outcome;
    int rc;

    add_base_options(server, &command);
    outcome = redis_unhide_aof(server);
    if (!outcome)
        outcome = redis_data_prepare(server, has_source(server), &command);
    if (outcome)
        return outcome;
    add_role_options(server, &command);
    /*
     * Only the distribution's directory is created, since users other than root can edit
     * redis.conf.
     */
    server_make_run_dir(product_run_dir(user, server->binary), user);
    rc = redis_sandbox_open(server, &sandbox);
    if (rc)
        return ocf_fail(OCF_ERR_GENERIC, "cannot prepare the sandbox (try sandbox=false): %s",
                        strerror(-rc));
    (void)file_remove(output);
    rc = proc_start(&(struct proc_spec){.argv = (const char *const *)command.item,
                                        .user = user,
                                        .log_path = output,
                                        .nofile = OPEN_FILES,
                                        .oom_score_adj = choose_oom_score(server),
                                        .sandbox = &sandbox},
                    id);
    /* The server has exited already. */
    if (rc == -ESRCH)
        return report_startup_exit(server, log_end);
    if (rc)
        return ocf_fail(OCF_ERR_GENERIC, "cannot start %s as user %s: %s", server->binary, user,
                        strerror(-rc));
    redis_flag_set(server, REDIS_FLAG_RESTART, false);
    rc = server_record(server->context, id);
    if (rc)
        log_warning("cannot record the server's process in %s: %s", server->context->run_dir,
                    strerror(-rc));
    return OCF_SUCCESS;
}

/* Waits until the previous process, if it is still dying, has released the port. */
static enum ocf_exit wait_for_port(const struct redis_server *server, struct deadline deadline)
{
    struct proc_id previous;
    int rc = server_is_dying(server->context, &previous) ? proc_wait_gone(&previous, deadline) : 0;

    if (!rc)
        return OCF_SUCCESS;
    return ocf_fail(OCF_ERR_GENERIC,
                    "port %d is still in use by the previous server (pid %d), which has not "
                    "finished exiting: %s",
                    server->port, (int)previous.pid,
                    rc == -EBUSY ? proc_terminate_error(rc)
                                 : "the kernel is writing its core dump or freeing its memory");
}

static enum ocf_exit launch_once(const struct redis_server *server, struct deadline deadline,
                                 struct redis_view *view)
{
    off_t log_end = find_log_end(server);
    struct proc_id id;
    enum ocf_exit rc;

    rc = wait_for_port(server, deadline);
    if (rc)
        return rc;
    rc = redis_launch(server, &id);
    if (rc)
        return rc;
    return wait_for_response(server, &id, log_end, deadline, view);
}

enum ocf_exit redis_launch_and_wait(const struct redis_server *server, struct deadline deadline,
                                    struct redis_view *view)
{
    enum ocf_exit rc = launch_once(server, deadline, view);

    if (rc && (redis_flag_is_set(server, REDIS_FLAG_UNLOADABLE) || redis_data_awaits_aof(server)))
        rc = launch_once(server, deadline, view);
    if (rc) {
        cleanup_free char *reason = redis_storage_reason(server);

        return reason ? ocf_fail(rc, "%s", reason) : rc;
    }
    redis_set_replication_credentials(server, view, deadline);
    redis_data_end_overrides(server, view);
    return OCF_SUCCESS;
}

void redis_set_replication_credentials(const struct redis_server *server, struct redis_view *view,
                                       struct deadline deadline)
{
    const struct credentials *credentials = &server->credentials;
    int rc = 0;

    /* In a standby, redis-watch sets them for each link. */
    if (!server->params->auth_file || server->params->upstream)
        return;
    if (credentials->replication_username)
        rc = redis_command_args(view->client, deadline, nullptr, "CONFIG", "SET", "masteruser",
                                credentials->replication_username);
    if (!rc && credentials->replication_password)
        rc = redis_command_args(view->client, deadline, nullptr, "CONFIG", "SET", "masterauth",
                                credentials->replication_password);
    if (rc)
        log_warning("auth_file: cannot set the replication credentials: %s",
                    redis_client_failure(view->client, rc));
}
