// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Puts together what the process table and the server itself say: the process tells whether there
 * is a server, the answer tells its role. Adopts a server that runs already, or finds it to be
 * somebody else's.
 */
#include "common/redis/probe.h"

#include "common/process.h"
#include "common/redis/state_files.h"
#include "common/state_file.h"
#include "lib/base/log.h"
#include "lib/process/sockets.h"
#include <errno.h>
#include <string.h>

#define STARTING_MS       1000 /* a server listens some 10 ms after its start, before it loads */
#define STARTING_PAUSE_MS 3

const char *const redis_state_names[] = {
    [REDIS_STOPPED] = "stopped",
    [REDIS_FOREIGN] = "not managed by this resource",
    [REDIS_SILENT] = "unresponsive",
    [REDIS_REFUSING] = "denying access",
    [REDIS_FULL] = "at maxclients",
    [REDIS_LOADING] = "loading",
    [REDIS_UNTRUSTED] = "failing TLS verification",
    [REDIS_BUSY] = "busy",
    [REDIS_REPLICA] = "replica",
    [REDIS_PRIMARY] = "primary",
    [REDIS_UNKNOWN] = "in an unknown state",
};

bool redis_state_is_alive(enum redis_state state)
{
    return state == REDIS_FULL || state == REDIS_LOADING || state == REDIS_BUSY ||
           state == REDIS_REPLICA || state == REDIS_PRIMARY;
}

bool redis_state_hides_role(enum redis_state state)
{
    return state == REDIS_FULL || state == REDIS_UNTRUSTED || state == REDIS_REFUSING ||
           state == REDIS_BUSY;
}

bool redis_view_is_loading_primary(const struct redis_view *view)
{
    return view->state == REDIS_LOADING && view->info.role == REDIS_ROLE_PRIMARY;
}

bool redis_view_is_stuck(const struct redis_server *server, const struct redis_view *view)
{
    cleanup_free char *pid = xasprintf("%d", (int)view->process.pid);

    return view->dying && proc_is_stuck(&view->process) &&
           condition_duration_ms(server->context, "stuck", pid) >= PROC_STUCK_MS;
}

enum redis_state redis_state_unconnected(enum proc_state process, int error)
{
    if (error == -EUSERS)
        return REDIS_FULL;
    if (error == -EACCES)
        return REDIS_REFUSING;
    if (error == -EKEYREJECTED)
        return REDIS_UNTRUSTED;
    if (process == PROC_UNKNOWN)
        return REDIS_UNKNOWN;
    if (process == PROC_ALIVE && error == -ENOKEY)
        return REDIS_UNTRUSTED;
    if (process == PROC_ALIVE)
        return error == -ENOTSUP || error == -EPROTO || error == -EPERM ? REDIS_UNKNOWN
                                                                        : REDIS_SILENT;
    if (error == -ECONNREFUSED || error == -ENOENT)
        return REDIS_STOPPED;
    return REDIS_UNKNOWN;
}

enum ocf_exit redis_view_unusable(const struct redis_server *server, const struct redis_view *view,
                                  const char *action)
{
    if (view->state == REDIS_FOREIGN)
        return ocf_fail(OCF_ERR_GENERIC, "cannot %s: %s", action, view->problem);
    return ocf_fail(OCF_ERR_GENERIC, "cannot %s: the server on port %d is %s%s%s", action,
                    server->port, redis_state_names[view->state], view->problem ? ": " : "",
                    view->problem ? view->problem : "");
}

void redis_view_close(struct redis_view *view)
{
    redis_client_close(&view->client);
    free(steal_pointer(&view->problem));
}

int redis_view_refresh(struct redis_view *view, struct deadline deadline)
{
    cleanup_strlist struct strlist reply = {0};
    int rc = redis_command_args(view->client, deadline, &reply, "INFO");

    return rc ? rc : redis_info_parse(reply.item[0], &view->info);
}

pid_t redis_pidfile_names(const struct redis_server *server)
{
    cleanup_free char *path = redis_conf_path(server->conf, "pidfile");
    cleanup_privileges struct privileges before = privileges_assume(&server->privileges);
    cleanup_free char *text = NULL;
    int64_t number;

    if (!path || file_read(path, 64, &text) < 0)
        return 0;
    text[strcspn(text, " \r\n")] = '\0';
    return parse_int64(text, 2, INT32_MAX, &number) == 0 ? (pid_t)number : 0;
}

/* The process runs this resource's program, as root or as the server's user, and is no other
 * resource's. False with a wrong parameter too: the defaults may point at somebody else's server.
 */
static bool may_be_ours(const struct redis_server *server, const struct proc_id *id)
{
    return server->context->params_name_server && server->conf && server->binary &&
           proc_runs_binary(id, server->binary) && proc_is_owned_by(id, server->privileges.uid) &&
           !server_is_claimed(server->context, id) &&
           !redis_process_is_outdated(server->context, id);
}

bool redis_find_running(const struct redis_server *server, struct proc_id *id)
{
    return listener_owner(server->endpoint.unix_path, server->endpoint.host, server->endpoint.port,
                          server->binary, id) == 0 &&
           may_be_ours(server, id);
}

static void find_recorded(const struct redis_server *server, struct redis_view *view)
{
    view->dying = server_is_dying(server->context, &view->process);
    view->recorded = view->dying ? PROC_GONE : server_recorded(server->context, &view->process);
    view->has_process = view->recorded == PROC_ALIVE;
    view->crashed = view->recorded == PROC_GONE && view->process.pid;
}

static void set_problem(struct redis_view *view, char *problem)
{
    free(view->problem);
    view->problem = problem;
}

static enum redis_state set_foreign(const struct redis_server *server, const struct proc_id *id,
                                    struct redis_view *view)
{
    bool is_redis = proc_runs_binary(id, server->binary),
         is_users = proc_is_owned_by(id, server->privileges.uid);
    bool is_claimed = server_is_claimed(server->context, id);

    view->process = *id;
    view->is_outdated = is_redis && is_users && !is_claimed &&
                        redis_process_is_outdated(server->context, id) && server->conf &&
                        proc_has_cwd(id, redis_conf_data_dir(server->conf));
    if (is_claimed)
        set_problem(
            view, xasprintf("set a different port: process %d of another resource is using port %d",
                            (int)id->pid, server->port));
    else if (view->is_outdated)
        set_problem(view, xasprintf("run `kill -9 %d`: this unmanaged server on port %d has stale "
                                    "data and would overwrite the newer data files",
                                    (int)id->pid, server->port));
    else {
        cleanup_free char *way = server_stop_command(id);

        set_problem(
            view,
            xasprintf("run `%s`: process %d (%s) is using port %d%s", way, (int)id->pid,
                      str_is_empty(id->exe) ? "?" : id->exe, server->port,
                      is_redis && !is_users ? ", and is not running as the configured user" : ""));
    }
    return REDIS_FOREIGN;
}

static void set_process(struct redis_view *view, const struct proc_id *id)
{
    view->process = *id;
    view->has_process = true;
    view->crashed = false;
}

/*
 * No running process is recorded, and the server does not tell its pid, so the kernel is asked who
 * listens. A server that refuses the agent or is silent counts as this resource's only if the pid
 * file names it too.
 */
static enum redis_state find_listener(const struct redis_server *server, struct redis_view *view,
                                      enum redis_state state)
{
    bool answered = redis_client_error(view->client) != REDIS_ERROR_NONE;
    struct proc_id id;
    int rc = listener_owner(server->endpoint.unix_path, server->endpoint.host,
                            server->endpoint.port, server->binary, &id);

    if (rc == -ENOENT)
        return REDIS_STOPPED;
    if (rc)
        return REDIS_UNKNOWN;
    if (!may_be_ours(server, &id))
        return set_foreign(server, &id, view);
    if (state == REDIS_BUSY || state == REDIS_FULL || state == REDIS_UNTRUSTED ||
        redis_pidfile_names(server) == id.pid) {
        set_process(view, &id);
        return state == REDIS_UNKNOWN && !answered ? REDIS_SILENT : state;
    }
    return state == REDIS_REFUSING ? set_foreign(server, &id, view) : REDIS_UNKNOWN;
}

/* The process that answers is not the recorded one: it is adopted, or it is somebody else's. */
static enum redis_state adopt_or_reject(const struct redis_server *server, struct redis_view *view,
                                        enum redis_state state)
{
    pid_t pid = view->info.process_id;
    struct proc_id id;
    int rc;

    if (view->has_process) {
        set_problem(
            view,
            xasprintf("port %d is served by process %d, but this resource's server is process %d",
                      server->port, (int)pid, (int)view->process.pid));
        return REDIS_UNKNOWN;
    }
    rc = proc_identify(pid, &id);
    if (!rc)
        rc = listener_check(server->endpoint.unix_path, server->endpoint.host,
                            server->endpoint.port, pid);
    if (rc && rc != -ENOENT && rc != -ESRCH)
        return REDIS_UNKNOWN;
    if (rc || view->info.is_sentinel || !may_be_ours(server, &id)) {
        if (rc && listener_owner(server->endpoint.unix_path, server->endpoint.host,
                                 server->endpoint.port, NULL, &id) < 0)
            id = (struct proc_id){.pid = pid};
        return set_foreign(server, &id, view);
    }
    (void)state_file_write(server->context->run_dir, "stored", NULL); /* of the one before */
    if (server_record(server->context, &id) == 0)
        log_notice("adopted the running server, pid %d, as %s", (int)id.pid,
                   view->info.role == REDIS_ROLE_PRIMARY ? "primary" : "replica");
    set_process(view, &id);
    return state;
}

static enum redis_state state_of_error(struct redis_view *view)
{
    const char *text = redis_client_error_text(view->client);

    switch (redis_client_error(view->client)) {
    case REDIS_ERROR_LOADING:
        return REDIS_LOADING;
    case REDIS_ERROR_BUSY:
        return REDIS_BUSY;
    case REDIS_ERROR_NOAUTH:
        view->problem = xasprintf("the server denies access to the agent: %s", text);
        return REDIS_REFUSING;
    case REDIS_ERROR_NONE:
    case REDIS_ERROR_OTHER:
        break;
    }
    view->problem = xasprintf("INFO failed: %s", text);
    return REDIS_UNKNOWN;
}

static enum redis_state state_by_role(struct redis_view *view)
{
    if (view->info.loading)
        return REDIS_LOADING;
    if (view->info.role != REDIS_ROLE_UNKNOWN)
        return view->info.role == REDIS_ROLE_PRIMARY ? REDIS_PRIMARY : REDIS_REPLICA;
    view->problem = xstrdup("INFO reports no role");
    return REDIS_UNKNOWN;
}

static enum redis_state state_of_info(const struct redis_server *server, struct redis_view *view,
                                      const char *text)
{
    enum redis_state state;

    if (redis_info_parse(text, &view->info) < 0) {
        view->problem = xasprintf("the program on port %d is not a Redis server", server->port);
        return REDIS_UNKNOWN;
    }
    state = state_by_role(view);
    if (view->has_process && view->process.pid == view->info.process_id)
        return state;
    return adopt_or_reject(server, view, state);
}

static enum redis_state ask_info(const struct redis_server *server, struct deadline deadline,
                                 struct redis_view *view)
{
    cleanup_strlist struct strlist reply = {0};
    int rc = redis_command_args(view->client, deadline, &reply, "INFO");

    if (rc == 0)
        return state_of_info(server, view, reply.item[0]);
    if (rc == -EREMOTEIO)
        return state_of_error(view);
    view->problem = xasprintf("no response to INFO: %s", strerror(-rc));
    view->timed_out = rc == -ETIMEDOUT;
    return view->has_process ? REDIS_SILENT : REDIS_UNKNOWN;
}

/* Nobody listens yet, but the server was started a moment ago. */
static bool is_starting(const struct redis_view *view, int error)
{
    return (error == -ECONNREFUSED || error == -ENOENT) && view->has_process &&
           proc_age_ms(&view->process) < STARTING_MS;
}

/* 0 or -errno, as redis_client_open. The port of a dying server takes connections, and nobody
 * answers. */
static int connect_to(const struct redis_server *server, struct deadline deadline,
                      struct redis_view *view)
{
    int rc;

    do {
        free(steal_pointer(&view->problem));
        find_recorded(server, view);
        rc = view->dying
                 ? -ECONNREFUSED
                 : redis_client_open(&server->endpoint, deadline, &view->client, &view->problem);
    } while (is_starting(view, rc) && deadline_sleep(deadline, STARTING_PAUSE_MS));
    return rc;
}

static void look_once(const struct redis_server *server, struct deadline deadline,
                      struct redis_view *view)
{
    int rc;

    memset(view, 0, sizeof(*view));
    rc = connect_to(server, deadline, view);
    view->state =
        rc ? redis_state_unconnected(view->recorded, rc) : ask_info(server, deadline, view);
    view->timed_out |= rc == -ETIMEDOUT;
    if (view->state == REDIS_FULL)
        set_problem(view, xstrdup("maxclients is reached; raise it or disconnect clients"));
    if (view->state == REDIS_REFUSING && server->conf_problem)
        set_problem(view, xasprintf("cannot determine the password: %s", server->conf_problem));
    else if (view->state == REDIS_REFUSING && server->conf && !server->credentials.password &&
             !redis_conf_is_passwordless(server->conf))
        set_problem(view, xstrdup("set the parameter auth_file: the Redis configuration contains "
                                  "only a hash of the password"));
    if (!view->has_process && (redis_state_hides_role(view->state) || view->state == REDIS_UNKNOWN))
        view->state = find_listener(server, view, view->state);
    if (view->recorded == PROC_UNKNOWN && !view->has_process) {
        set_problem(view,
                    xasprintf("cannot read %s/process, or cannot inspect the process that it names",
                              server->context->run_dir));
        view->state = REDIS_UNKNOWN;
    }
}

/* The server ended while it was asked, so the connection was refused or reset, or nobody answered
 * any more. */
static bool has_ended_meanwhile(const struct redis_view *view)
{
    return (view->state == REDIS_SILENT || view->state == REDIS_UNTRUSTED) &&
           (proc_is_dying(&view->process) ||
            (!view->timed_out && proc_check(&view->process) == PROC_GONE));
}

void redis_probe(const struct redis_server *server, struct deadline deadline,
                 struct redis_view *view)
{
    look_once(server, deadline, view);
    if (has_ended_meanwhile(view)) {
        redis_view_close(view);
        look_once(server, deadline, view);
    }
    log_debug("the server is %s%s%s", redis_state_names[view->state], view->problem ? ": " : "",
              view->problem ? view->problem : "");
}
