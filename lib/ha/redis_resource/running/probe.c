// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The process table shows whether a server exists, and its response to INFO shows its role. A
 * server that the agent did not start is either adopted or classified as foreign.
 *
 * The PID in INFO counts only if that process listens locally, because the reply may come from
 * another machine that now has the address.
 */
#include "lib/ha/redis_resource/running/probe.h"

#include "lib/base/file.h"
#include "lib/base/log.h"
#include "lib/ha/findings/findings.h"
#include "lib/ha/redis_resource/running/unmanaged.h"
#include "lib/ha/redis_resource/settings/state_files.h"
#include "lib/ha/resource/process.h"
#include "lib/ha/resource/state_file.h"
#include "lib/process/listeners.h"
#include <errno.h>
#include <string.h>

/* A server opens its port about 10 ms after it starts, before it loads its data. */
constexpr int STARTING_MS = 1000;
constexpr int STARTING_POLL_MS = 3;

const char *const redis_state_names[] = {
    [REDIS_STOPPED] = "stopped",
    [REDIS_FOREIGN] = "not managed by this resource",
    [REDIS_UNRESPONSIVE] = "unresponsive",
    [REDIS_ACCESS_DENIED] = "denying access",
    [REDIS_FULL] = "at maxclients",
    [REDIS_UNTRUSTED] = "failing TLS verification",
    [REDIS_LOADING] = "loading",
    [REDIS_BUSY] = "busy",
    [REDIS_REPLICA] = "replica",
    [REDIS_PRIMARY] = "primary",
    [REDIS_UNKNOWN] = "in an unknown state",
};

bool redis_state_is_ready(enum redis_state state)
{
    return state == REDIS_REPLICA || state == REDIS_PRIMARY;
}

bool redis_state_is_alive(enum redis_state state)
{
    switch (state) {
    case REDIS_FULL:
    case REDIS_LOADING:
    case REDIS_BUSY:
        return true;
    default:
        return redis_state_is_ready(state);
    }
}

bool redis_state_hides_role(enum redis_state state)
{
    switch (state) {
    case REDIS_FULL:
    case REDIS_UNTRUSTED:
    case REDIS_ACCESS_DENIED:
    case REDIS_BUSY:
        return true;
    default:
        return false;
    }
}

bool redis_view_is_loading_primary(const struct redis_view *view)
{
    return view->state == REDIS_LOADING && view->info.role == REDIS_ROLE_PRIMARY;
}

bool redis_view_has_timed_out(const struct redis_view *view)
{
    return view->state == REDIS_UNRESPONSIVE && view->timed_out;
}

/* Returns true if a connection failed because the port is closed or the Unix socket is missing. */
static bool is_not_listening(int error)
{
    return error == -ECONNREFUSED || error == -ENOENT;
}

enum redis_state redis_state_unconnected(enum proc_state process, int error)
{
    switch (error) {
    case -EUSERS:
        return REDIS_FULL;
    case -EACCES:
        return REDIS_ACCESS_DENIED;
    case -EKEYREJECTED:
        return REDIS_UNTRUSTED;
    case -ENOKEY:
        return process == PROC_ALIVE ? REDIS_UNTRUSTED : REDIS_UNKNOWN;
    case -ENOTSUP:
    case -EPROTO:
    case -EPERM:
        return REDIS_UNKNOWN;
    default:
        break;
    }
    if (process == PROC_UNKNOWN)
        return REDIS_UNKNOWN;
    if (process == PROC_ALIVE)
        return REDIS_UNRESPONSIVE;
    return is_not_listening(error) ? REDIS_STOPPED : REDIS_UNKNOWN;
}

enum ocf_exit redis_view_fail(const struct redis_server *server, const struct redis_view *view,
                              const char *action)
{
    /* The tag of a finding is only recognized at the start of the reason. */
    if (view->state == REDIS_FOREIGN && finding_reason_is(view->problem, FINDING_PORT_IN_USE))
        return ocf_fail(OCF_ERR_GENERIC, "%s", view->problem);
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
    cleanup_strlist struct strlist reply = {};
    int rc = redis_command_info(view->client, deadline, &reply);

    if (rc)
        return rc;
    return redis_info_parse(reply.item[0], &view->info);
}

pid_t redis_read_pidfile(const struct redis_server *server)
{
    cleanup_free char *path = redis_conf_path(server->conf, "pidfile");
    cleanup_privileges struct privileges before = privileges_assume(&server->privileges);
    cleanup_free char *text = nullptr;
    int64_t number;

    if (!path || file_read(path, 64, &text) < 0)
        return 0;
    text[strcspn(text, " \r\n")] = '\0';
    return parse_int64(text, 2, INT32_MAX, &number) == 0 ? (pid_t)number : 0;
}

/*
 * Returns true if the process runs this resource's executable, as root or as the server's user, and
 * no other resource has recorded it.
 */
static bool matches_resource(const struct redis_server *server, const struct proc_id *id)
{
    if (!server->binary || !proc_runs_binary(id, server->binary))
        return false;
    return proc_is_owned_by(id, server->privileges.uid) && !server_is_claimed(server->context, id);
}

static bool may_adopt(const struct redis_server *server, const struct proc_id *id)
{
    /* An invalid parameter falls back to its default, which may refer to an unrelated server. */
    if (!server->context->identity_params_valid || !server->conf)
        return false;
    return matches_resource(server, id) && !redis_process_is_outdated(server->context, id);
}

/* Finds the process that is listening on the server's endpoint. Returns 0, -ENOENT or -errno. */
static int find_port_owner(const struct redis_server *server, const char *binary,
                           struct proc_id *id)
{
    const struct redis_endpoint *endpoint = &server->endpoint;

    return listener_owner(endpoint->unix_path, endpoint->host, endpoint->port, binary, id);
}

bool redis_find_running(const struct redis_server *server, struct proc_id *id)
{
    return find_port_owner(server, server->binary, id) == 0 && may_adopt(server, id);
}

static void check_recorded_process(const struct redis_server *server, struct redis_view *view)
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

/* Returns true if the process would overwrite this resource's data files with older data. */
static bool is_outdated_server(const struct redis_server *server, const struct proc_id *id)
{
    if (!server->conf || !matches_resource(server, id))
        return false;
    return redis_process_is_outdated(server->context, id) &&
           proc_has_cwd(id, redis_conf_data_dir(server->conf));
}

/* Returns the end of a sentence about a process that is not adopted. The caller frees it. */
static char *describe_foreign(const struct redis_server *server, const struct proc_id *id,
                              const struct redis_view *view)
{
    if (!proc_runs_binary(id, server->binary))
        return xasprintf("runs %s", str_is_empty(id->exe) ? "an unknown program" : id->exe);
    if (!proc_is_owned_by(id, server->privileges.uid))
        return xstrdup("is not running as the configured user");
    if (view->state == REDIS_ACCESS_DENIED)
        return xstrdup("denies access to the agent");
    return xstrdup("was not started by the cluster");
}

static enum redis_state set_foreign(const struct redis_server *server, const struct proc_id *id,
                                    int port, struct redis_view *view)
{
    view->process = *id;
    view->is_outdated = is_outdated_server(server, id);
    if (server_is_claimed(server->context, id)) {
        set_problem(
            view, xasprintf("set a different port: process %d of another resource is using port %d",
                            (int)id->pid, port));
    } else if (view->is_outdated) {
        set_problem(view, xasprintf("run `kill -9 %d`: this unmanaged server on port %d has stale "
                                    "data and would overwrite the newer data files",
                                    (int)id->pid, port));
    } else {
        cleanup_free char *defect = describe_foreign(server, id, view);

        set_problem(view, unmanaged_reason(server, &view->info, &view->process, port, defect));
    }
    return REDIS_FOREIGN;
}

/* Returns true, and classifies the process as foreign, if the other nodes cannot reach it. */
static bool reject_unreachable(const struct redis_server *server, const struct proc_id *id,
                               struct redis_view *view)
{
    cleanup_free char *defect = unmanaged_why_unreachable(server, &view->info, id);

    if (!defect)
        return false;
    view->process = *id;
    set_problem(view, unmanaged_reason(server, &view->info, &view->process, server->port, defect));
    return true;
}

void redis_probe_other_addresses(const struct redis_server *server, struct redis_view *view)
{
    struct proc_id id;
    int port;

    if (view->state != REDIS_STOPPED || view->dying)
        return;
    port = unmanaged_find_on_port(server, &id);
    if (port)
        view->state = set_foreign(server, &id, port, view);
}

static void set_process(struct redis_view *view, const struct proc_id *id)
{
    view->process = *id;
    view->has_process = true;
    view->crashed = false;
}

/*
 * Identifies the server by its listening socket, for when no running process is recorded and the
 * server does not report its pid. A server that denies access or does not respond is attributed to
 * this resource only if the pid file names it too.
 */
static enum redis_state identify_by_listener(const struct redis_server *server,
                                             struct redis_view *view, enum redis_state state)
{
    bool has_responded = redis_client_error(view->client) != REDIS_ERROR_NONE;
    bool needs_pidfile = state == REDIS_ACCESS_DENIED || state == REDIS_UNKNOWN;
    struct proc_id id;
    int rc = find_port_owner(server, server->binary, &id);

    if (rc == -ENOENT)
        return REDIS_STOPPED;
    if (rc)
        return REDIS_UNKNOWN;
    if (!may_adopt(server, &id))
        return set_foreign(server, &id, server->port, view);
    if (needs_pidfile && redis_read_pidfile(server) != id.pid)
        return state == REDIS_ACCESS_DENIED ? set_foreign(server, &id, server->port, view)
                                            : REDIS_UNKNOWN;
    if (reject_unreachable(server, &id, view))
        return REDIS_FOREIGN;

    set_process(view, &id);
    if (state == REDIS_UNKNOWN && !has_responded)
        return REDIS_UNRESPONSIVE;
    return state;
}

/* Handles a response from a process other than the recorded one. */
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
    if (rc == -ENOENT || rc == -ESRCH) {
        /* The pid in INFO is not that of the process that owns the port. */
        if (find_port_owner(server, nullptr, &id) < 0)
            id = (struct proc_id){.pid = pid};
        return set_foreign(server, &id, server->port, view);
    }
    if (rc)
        return REDIS_UNKNOWN;
    if (view->info.is_sentinel || !may_adopt(server, &id))
        return set_foreign(server, &id, server->port, view);
    if (reject_unreachable(server, &id, view))
        return REDIS_FOREIGN;

    /* The record describes the data that the previous process loaded. */
    (void)state_file_write(server->context->run_dir, REDIS_STARTUP_FILE, nullptr);
    if (server_record(server->context, &id) == 0)
        log_notice("adopted the running server, pid %d, as %s", (int)id.pid,
                   view->info.role == REDIS_ROLE_PRIMARY ? "primary" : "replica");
    set_process(view, &id);
    return state;
}

static enum redis_state state_from_error(struct redis_view *view)
{
    const char *text = redis_client_error_text(view->client);

    switch (redis_client_error(view->client)) {
    case REDIS_ERROR_LOADING:
        return REDIS_LOADING;
    case REDIS_ERROR_BUSY:
        return REDIS_BUSY;
    case REDIS_ERROR_NOAUTH:
        view->problem = xasprintf("the server denies access to the agent: %s", text);
        return REDIS_ACCESS_DENIED;
    case REDIS_ERROR_NONE:
    case REDIS_ERROR_OTHER:
        break;
    }
    view->problem = xasprintf("INFO failed: %s", text);
    return REDIS_UNKNOWN;
}

static enum redis_state state_from_role(struct redis_view *view)
{
    if (view->info.loading)
        return REDIS_LOADING;
    if (view->info.role != REDIS_ROLE_UNKNOWN)
        return view->info.role == REDIS_ROLE_PRIMARY ? REDIS_PRIMARY : REDIS_REPLICA;
    view->problem = xstrdup("INFO reports no role");
    return REDIS_UNKNOWN;
}

static enum redis_state state_from_info(const struct redis_server *server, struct redis_view *view,
                                        const char *text)
{
    enum redis_state state;

    if (redis_info_parse(text, &view->info) < 0) {
        view->problem = xasprintf("the program on port %d is not a Redis server", server->port);
        return REDIS_UNKNOWN;
    }
    state = state_from_role(view);
    if (view->has_process && view->process.pid == view->info.process_id)
        return state;
    return adopt_or_reject(server, view, state);
}

static enum redis_state query_state(const struct redis_server *server, struct deadline deadline,
                                    struct redis_view *view)
{
    cleanup_strlist struct strlist reply = {};
    int rc = redis_command_info(view->client, deadline, &reply);

    if (rc == 0)
        return state_from_info(server, view, reply.item[0]);
    if (rc == -EREMOTEIO)
        return state_from_error(view);
    view->problem = xasprintf("no response to INFO: %s", strerror(-rc));
    view->timed_out = rc == -ETIMEDOUT;
    return view->has_process ? REDIS_UNRESPONSIVE : REDIS_UNKNOWN;
}

static bool has_just_started(const struct redis_view *view)
{
    return view->has_process && proc_age_ms(&view->process) < STARTING_MS;
}

/* Checks the recorded process and connects. Returns 0 or the -errno of redis_client_open(). */
static int connect_to_server(const struct redis_server *server, struct deadline deadline,
                             struct redis_view *view)
{
    int rc;

    do {
        free(steal_pointer(&view->problem));
        check_recorded_process(server, view);
        /* The port of a dying server still accepts connections, but nothing would respond. */
        if (view->dying)
            return -ECONNREFUSED;
        rc = redis_client_open(&server->endpoint, deadline, &view->client, &view->problem);
        if (!is_not_listening(rc))
            return rc;
    } while (has_just_started(view) && deadline_sleep(deadline, STARTING_POLL_MS));
    return rc;
}

/* Replaces the server's error if the real problem is that the agent does not know the password. */
static void explain_access_denied(const struct redis_server *server, struct redis_view *view)
{
    if (server->conf_problem) {
        set_problem(view, xasprintf("cannot determine the password: %s", server->conf_problem));
        return;
    }
    if (server->auth_problem) {
        set_problem(view, xstrdup(server->auth_problem));
        return;
    }
    if (!server->conf || server->credentials.password)
        return;
    if (!redis_conf_is_passwordless(server->conf))
        set_problem(view, xstrdup("set the parameter auth_file: the Redis configuration contains "
                                  "only a hash of the password"));
}

static void probe_once(const struct redis_server *server, struct deadline deadline,
                       struct redis_view *view)
{
    int rc;

    memset(view, 0, sizeof(*view));
    rc = connect_to_server(server, deadline, view);
    if (rc) {
        view->state = redis_state_unconnected(view->recorded, rc);
        view->timed_out = rc == -ETIMEDOUT;
    } else {
        view->state = query_state(server, deadline, view);
    }
    if (view->state == REDIS_FULL)
        set_problem(view, xstrdup("maxclients is reached; raise it or disconnect clients"));
    if (view->state == REDIS_ACCESS_DENIED)
        explain_access_denied(server, view);
    if (view->has_process)
        return;

    if (redis_state_hides_role(view->state) || view->state == REDIS_UNKNOWN)
        view->state = identify_by_listener(server, view, view->state);
    if (view->recorded == PROC_UNKNOWN && !view->has_process) {
        set_problem(view,
                    xasprintf("cannot read %s/process, or cannot inspect the process that it names",
                              server->context->run_dir));
        view->state = REDIS_UNKNOWN;
    }
}

/*
 * Returns true if the server exited while it was being probed. A server that exits during the probe
 * refuses or resets the connection, or stops responding. It must be reported as stopped rather than
 * as unresponsive or untrusted.
 */
static bool has_exited_during_probe(const struct redis_view *view)
{
    if (view->state != REDIS_UNRESPONSIVE && view->state != REDIS_UNTRUSTED)
        return false;
    if (proc_is_dying(&view->process))
        return true;
    return !view->timed_out && proc_check(&view->process) == PROC_GONE;
}

void redis_probe(const struct redis_server *server, struct deadline deadline,
                 struct redis_view *view)
{
    probe_once(server, deadline, view);

    /* redis-watch closes the clients of a server whose role changes, including this one. */
    bool may_have_been_closed = view->state == REDIS_UNRESPONSIVE && !view->timed_out;

    if (may_have_been_closed || has_exited_during_probe(view)) {
        redis_view_close(view);
        probe_once(server, deadline, view);
    }
    log_debug("the server is %s%s%s", redis_state_names[view->state], view->problem ? ": " : "",
              view->problem ? view->problem : "");
}
