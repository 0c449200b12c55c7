// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Builds the server's command line, starts it, waits until it answers. The settings that the
 * cluster needs are given on the command line, so redis.conf stays the user's. Also sets the limit
 * of open files and auth_file's masterauth, and advises on damaged data files.
 */
#include "redis/redis.h"

#include "common/process.h"
#include "common/redis/state_files.h"
#include "lib/base/log.h"
#include <errno.h>
#include <signal.h>
#include <string.h>

#define ANSWER_PAUSE_MS 3
#define LOG_TAIL        16384 /* bytes of the log that have its last words */
#define NOFILE          10032 /* maxclients' default and Redis's own 32 */

/* What stands before the options of redis_data_prepare(). */
static void begin_command(const struct redis_server *server, struct strlist *command)
{
    strlist_append(command, server->binary, server->config, NULL);
    redis_port_options(server, command);
    strlist_append(command, "--daemonize", "no", "--supervised", "no", NULL);
    /* Else the primary tells Sentinel the address from which the replica connected. */
    if (server->mode == REDIS_MODE_PROMOTABLE &&
        str_is_empty(redis_conf_value(server->conf, "replica-announce-ip")))
        strlist_append(command, "--replica-announce-ip", server->address, NULL);
}

static void add_role(const struct redis_server *server, struct strlist *command)
{
    if (server->mode != REDIS_MODE_PLAIN)
        strlist_append(command, "--replicaof", REDIS_NOWHERE_HOST, REDIS_NOWHERE_PORT, NULL);
    if (server->mode == REDIS_MODE_PROMOTABLE) /* as redis-watch sets them (watch/server.c) */
        strlist_append(command, "--replica-priority", "0", "--repl-backlog-ttl", "0", NULL);
}

/* Where the server's own log ends now; 0: there is none, and it logs to its output. */
static off_t find_log_end(const struct redis_server *server)
{
    cleanup_privileges struct privileges before = privileges_assume(&server->privileges);
    cleanup_free char *log = redis_conf_path(server->conf, "logfile");

    return log ? server_log_end(log) : 0;
}

/* In the log from there on, or in the output of a server that refuses its configuration and does
 * not know its log yet. Caller frees. */
static char *find_last_words(const struct redis_server *server, off_t from, bool *in_config)
{
    cleanup_free char *output_path = redis_output_path(server);
    cleanup_free char *log_path = redis_conf_path(server->conf, "logfile");
    cleanup_free char *output = NULL, *log = NULL;
    char *words;

    (void)file_read(output_path, 1 << 20, &output);
    if (log_path) {
        cleanup_privileges struct privileges before = privileges_assume(&server->privileges);

        log = server_log_since(log_path, from);
    }
    words = log ? redis_log_exit_reason(log, server->config, &server->privileges, in_config) : NULL;
    if (words || !output)
        return words;
    return redis_log_exit_reason(output, server->config, &server->privileges, in_config);
}

/* What to do where the words say that the data are damaged; else NULL. Redis's own advice,
 * redis-check-aof --fix, deletes what follows the damage, while others may have it. Caller frees.
 */
static char *advise_on_damage(const struct redis_server *server, const char *words)
{
    bool damaged = words && (strstr(words, "redis-check-aof") || strstr(words, "error in RDB") ||
                             strstr(words, "Wrong signature"));

    if (!damaged || server->mode != REDIS_MODE_PROMOTABLE)
        return NULL;
    return xasprintf(
        "move the files in %s elsewhere and keep them: they are corrupt. Redis log: %s",
        redis_conf_data_dir(server->conf), words);
}

char *redis_log_tail(const struct redis_server *server)
{
    cleanup_free char *log = redis_conf_path(server->conf, "logfile");
    cleanup_free char *output = redis_output_path(server);
    cleanup_privileges struct privileges before =
        privileges_assume(log ? &server->privileges : NULL);
    const char *path = log ? log : output;
    off_t end = server_log_end(path), from = end > LOG_TAIL ? end - LOG_TAIL : 0;

    return server_log_since(path, from);
}

char *redis_damage(const struct redis_server *server)
{
    cleanup_free char *log = redis_log_tail(server), *words = NULL;
    bool in_config;

    words = redis_log_exit_reason(log, server->config, &server->privileges, &in_config);
    return advise_on_damage(server, words);
}

/* The reason begins with what matters: Pacemaker shows 128 bytes of it. */
static enum ocf_exit report_death(const struct redis_server *server, off_t log_end)
{
    bool in_config = false;
    cleanup_free char *words = find_last_words(server, log_end, &in_config);
    cleanup_free char *advice = advise_on_damage(server, words);
    cleanup_free char *log = redis_conf_path(server->conf, "logfile");

    server_forget(server->context);
    if (in_config)
        return ocf_fail(OCF_ERR_ARGS, "config: %s", words);
    if (advice)
        return ocf_fail(OCF_ERR_GENERIC, "%s", advice);
    return ocf_fail(OCF_ERR_GENERIC, "the server exited: %s%s%s", words ? words : "no output",
                    log ? "; see " : "", log ? log : "");
}

/* Ends a server that cannot be used, or lacks what a promotion or its replicas will need. Its
 * process stays recorded if it cannot be ended. */
static enum ocf_exit check_started(const struct redis_server *server, const struct proc_id *id,
                                   const struct redis_view *view, struct deadline deadline)
{
    bool answers = redis_state_is_alive(view->state);
    bool may_lead = answers && redis_server_is_watched(server);
    cleanup_free char *missing = NULL;
    int rc;

    if (may_lead || view->state == REDIS_REFUSING)
        missing = redis_missing_permission(server, deadline);
    if (may_lead && !missing)
        missing = redis_missing_replication_permission(server, deadline);
    if (answers && !missing)
        return OCF_SUCCESS;
    rc = proc_terminate(id, SIGTERM, 500, deadline_in(1000));
    if (!rc)
        server_forget(server->context);
    if (missing)
        return ocf_fail(OCF_ERR_ARGS, "config: %s", missing);
    return ocf_fail(OCF_ERR_GENERIC, "the server started but is unusable%s: %s",
                    rc ? " and cannot be stopped" : "",
                    view->problem ? view->problem : "timed out waiting for a response");
}

static enum ocf_exit wait_for_answer(const struct redis_server *server, const struct proc_id *id,
                                     off_t log_end, struct deadline deadline,
                                     struct redis_view *view)
{
    do {
        redis_view_close(view);
        redis_probe(server, deadline_min(deadline, deadline_in(server->params->down_after_ms)),
                    view);
        if (redis_state_is_alive(view->state) || view->state == REDIS_REFUSING ||
            view->state == REDIS_UNTRUSTED ||
            redis_client_error(view->client) == REDIS_ERROR_OTHER) /* INFO was renamed */
            break;
        if (proc_check(id) == PROC_GONE)
            return report_death(server, log_end);
    } while (deadline_sleep(deadline, ANSWER_PAUSE_MS));
    return check_started(server, id, view, deadline);
}

char *redis_output_path(const struct redis_server *server)
{
    return xasprintf("%s/start.log", server->context->run_dir);
}

enum ocf_exit redis_launch(const struct redis_server *server, struct proc_id *id)
{
    const char *user = server_user(server->params->user, server->binary);
    cleanup_free char *output = redis_output_path(server);
    cleanup_strlist struct strlist command = {0};
    off_t log_end = find_log_end(server);
    enum ocf_exit outcome;
    int rc;

    begin_command(server, &command);
    outcome = redis_data_prepare(server, &command);
    if (outcome)
        return outcome;
    add_role(server, &command);
    /* The distribution's. Redis.conf may name another one, and others can write that file. */
    server_make_run_dir(server_is_valkey(server->binary) ? "/run/valkey" : "/run/redis", user);
    (void)file_remove(output);
    rc = proc_start(&(struct proc_spec){.argv = (const char *const *)command.item,
                                        .user = user,
                                        .log_path = output,
                                        .nofile = NOFILE},
                    id);
    if (rc == -ESRCH) /* it has ended already */
        return report_death(server, log_end);
    if (rc)
        return ocf_fail(OCF_ERR_GENERIC, "cannot start %s as user %s: %s", server->binary, user,
                        strerror(-rc));
    redis_flag_set(server, "restart", false);
    rc = server_record(server->context, id);
    if (rc)
        log_warning("cannot record the server's process in %s: %s", server->context->run_dir,
                    strerror(-rc));
    return OCF_SUCCESS;
}

/* The server before this one may still have the port. */
static enum ocf_exit wait_for_port(const struct redis_server *server, struct deadline deadline)
{
    struct proc_id former;
    int rc = server_is_dying(server->context, &former) ? proc_wait_gone(&former, deadline) : 0;

    if (!rc)
        return OCF_SUCCESS;
    return ocf_fail(OCF_ERR_GENERIC,
                    "port %d is still in use by the previous server (pid %d), which has not "
                    "finished exiting: %s",
                    server->port, (int)former.pid,
                    rc == -EBUSY ? proc_terminate_error(rc)
                                 : "the kernel is writing its core dump or freeing its memory");
}

enum ocf_exit redis_launch_and_wait(const struct redis_server *server, struct deadline deadline,
                                    struct redis_view *view)
{
    off_t log_end = find_log_end(server);
    struct proc_id id;
    enum ocf_exit rc;

    rc = wait_for_port(server, deadline);
    if (!rc)
        rc = redis_launch(server, &id);
    if (!rc)
        rc = wait_for_answer(server, &id, log_end, deadline, view);
    if (!rc) {
        redis_set_replication_credentials(server, view, deadline);
        redis_data_complete(server, view);
    }
    return rc;
}

void redis_set_replication_credentials(const struct redis_server *server, struct redis_view *view,
                                       struct deadline deadline)
{
    const struct credentials *own = &server->credentials;
    int rc = 0;

    if (!server->params->auth_file)
        return;
    if (own->replication_username)
        rc = redis_command_args(view->client, deadline, NULL, "CONFIG", "SET", "masteruser",
                                own->replication_username);
    if (!rc && own->replication_password)
        rc = redis_command_args(view->client, deadline, NULL, "CONFIG", "SET", "masterauth",
                                own->replication_password);
    if (rc)
        log_warning("auth_file: cannot set the replication credentials: %s",
                    rc == -EREMOTEIO ? redis_client_error_text(view->client) : strerror(-rc));
}
