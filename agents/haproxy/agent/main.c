// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The actions of ocf:redis-ha:haproxy. The agent validates the configuration before a start or
 * reload, monitors HAProxy through its stats socket, and drains sessions before a stop. The monitor
 * also reloads HAProxy when reload_token or a certificate has changed.
 */
#include "agents/haproxy/server/backends.h"
#include "agents/haproxy/server/certificates.h"
#include "agents/haproxy/server/configuration.h"
#include "agents/haproxy/server/instance.h"
#include "agents/haproxy/server/lifecycle.h"
#include "agents/haproxy/server/ports.h"
#include "agents/haproxy/server/proxy.h"
#include "agents/haproxy/server/stats.h"
#include "agents/haproxy/server/status.h"
#include "lib/base/log.h"
#include "lib/ha/findings/findings.h"
#include "lib/ha/resource/helper.h"
#include "lib/ha/resource/last_failure.h"
#include "lib/ha/routing/haproxy_diagnostics.h"
#include "lib/ha/routing/relay.h"
#include "lib/pacemaker/cib.h"
#include "lib/pacemaker/effective.h"
#include <errno.h>
#include <string.h>
#include <sys/param.h>

constexpr int POLL_MS = 20;
/* The time for haproxy-watch to restart an HAProxy that has exited. */
constexpr int RESTART_MS = 5000;
constexpr int RESPONSE_MS = 8000; /* The same for an HAProxy that hangs. */
constexpr int CLUSTER_MS = 2000;
constexpr int ROUTES_MS = 500;    /* A running redis-watch sends its route within milliseconds. */
constexpr int FAILOVER_MS = 5000; /* An outage shorter than this is not reported to Pacemaker. */

/* ---- validate-all ---- */

static enum ocf_exit validate_all(const struct haproxy_server *server)
{
    cleanup_free char *problem = nullptr;
    enum ocf_exit outcome = server_check_root_program(server->binary, "haproxy");
    int rc;

    if (!outcome && server->params->user)
        outcome = server_check_user(server->params->user);
    if (outcome)
        return outcome;
    rc = haproxy_config_check(server, &problem);
    if (rc)
        return ocf_fail(ocf_exit_from_errno(rc), "%s", problem);
    return OCF_SUCCESS;
}

static enum ocf_exit haproxy_validate(const struct ocf_context *context, const void *params)
{
    cleanup_haproxy_server struct haproxy_server server = {};

    haproxy_server_open(&server, context, params);
    return validate_all(&server);
}

/* ---- the status attribute and the helper daemon ---- */

/*
 * Updates the status attribute. The update has a short deadline, so that an unresponsive cluster
 * cannot time the action out.
 */
static void publish_status(const struct haproxy_server *server, const char *status)
{
    cleanup_free char *name = xasprintf("%s-status", server->context->instance);
    struct ocf_context limited = *server->context;
    bool may_be_common = str_eq(status, server->status) && !server->is_unreachable;

    limited.deadline =
        deadline_min(deadline_in(deadline_left_ms(limited.deadline) / 4), deadline_in(CLUSTER_MS));
    attribute_publish_with(&limited, name, status,
                           may_be_common ? haproxy_status_set_together : haproxy_status_set_now);
}

static void ensure_helper(const struct haproxy_server *server)
{
    char line[REQUEST_LINE_SIZE];

    if (helper_ping(server->context, line))
        return;
    helper_launch(server->context, haproxy_param_table, server->params,
                  "HAProxy is not told of a new primary");
}

/* Deletes the attributes of haproxy-watch, which describe a running HAProxy. */
static void delete_routing_attributes(const struct ocf_context *context)
{
    static const char *const suffixes[] = {GATED_ATTRIBUTE, GATED_READS_ATTRIBUTE,
                                           OWN_BACKENDS_ATTRIBUTE};

    for (size_t i = 0; context->in_cluster && i < ARRAY_SIZE(suffixes); i++) {
        cleanup_free char *name = xasprintf("%s%s", context->instance, suffixes[i]);

        (void)attr_set(name, nullptr, deadline_in(deadline_left_ms(context->deadline) / 8));
    }
}

/* Tells haproxy-watch that the node must not be ready until this time, or 0. */
static void announce_stop(const struct ocf_context *context, int64_t until_ms)
{
    struct haproxy_instance instance;
    struct state_edit edit = haproxy_instance_edit(context->run_dir, &instance);

    instance.stop_until_ms = until_ms;
    (void)state_edit_commit(&edit);
    relay_send(RELAY_READINESS_NEWS, strlen(RELAY_READINESS_NEWS));
}

/* ---- reload ---- */

static const char *current_token(const struct haproxy_server *server)
{
    return server->params->reload_token ? server->params->reload_token : "";
}

/* Records the outcome of a start or reload. `problem` is NULL if it succeeded. */
static void record_reload(const struct haproxy_server *server, const char *problem)
{
    struct haproxy_instance instance;
    struct state_edit edit = haproxy_instance_edit(server->context->run_dir, &instance);

    str_replace(&instance.reload_error, problem);
    str_replace(&instance.token, current_token(server));
    (void)state_edit_commit(&edit);
}

/*
 * Reports a rejected reload without failing the action. Pacemaker would react to a failed reload by
 * stopping a working HAProxy. So the action succeeds, and the monitor reports the problem.
 * lib/ocf/ocf.c treats an invalid value the same way.
 */
static enum ocf_exit report_rejected_reload(const char *problem)
{
    return ocf_fail(OCF_SUCCESS, "HAProxy was not reloaded and keeps its configuration: %s",
                    problem);
}

/*
 * Returns the exit reason, which the caller frees, if the configuration on disk declares a backend
 * for a Redis resource that does not exist, or else NULL. That backend would never get a server.
 */
static char *find_unknown_resource(const struct haproxy_server *server)
{
    cleanup_free struct backends *backends = backends_load(server->context->run_dir);
    cleanup_haproxy_sections struct haproxy_sections sections = {};

    haproxy_config_sections(server->params, &sections);
    backends_declare(backends, &sections);
    for_each_backend (backend, backends) {
        cleanup_strlist struct strlist ids = {};

        if (!server->context->in_cluster || route_table_find(&backends->routes, backend->resource))
            continue;
        if (cib_resources_of("redis", server->context->deadline, &ids) < 0)
            return nullptr;
        if (!strlist_contains(&ids, backend->resource))
            return xasprintf("config: the backend %s names %s, which is not a Redis resource",
                             backend->name, backend->resource);
    }
    return nullptr;
}

static enum ocf_exit reload(struct haproxy_server *server)
{
    cleanup_free char *problem = nullptr;
    int rc = haproxy_config_check(server, &problem);

    if (!rc && (problem = find_unknown_resource(server)))
        rc = -ENOENT;
    if (!rc)
        rc = haproxy_reload(server, &problem);
    record_reload(server, problem);
    if (rc == -ESRCH)
        return ocf_fail(OCF_ERR_GENERIC, "%s", problem);
    if (rc)
        return report_rejected_reload(problem);
    return OCF_SUCCESS;
}

/*
 * Checks the certificates and reloads HAProxy. A rejected request is not retried, unless the
 * monitor finds that the certificates were fixed.
 */
static enum ocf_exit reload_on_request(struct haproxy_server *server)
{
    cleanup_free char *problem = nullptr;

    if (haproxy_certificates_check(server, true, &problem) != TLS_REFUSED)
        return reload(server);
    record_reload(server, problem);
    return report_rejected_reload(problem);
}

static void reload_for_certificates(struct haproxy_server *server)
{
    const char *run_dir = server->context->run_dir;
    cleanup_free char *problem = nullptr;
    enum tls_renewal_state state = haproxy_certificates_check(server, false, &problem);

    if (state == TLS_SETTLING)
        return;
    (void)state_file_write(run_dir, CERTIFICATE_REFUSAL_FILE, problem);
    /* A reload would also apply configuration changes that the operator has not requested. */
    if (state == TLS_READY && !haproxy_config_has_changed(server))
        (void)reload(server);
}

static enum ocf_exit haproxy_reload_agent(const struct ocf_context *context, const void *params)
{
    cleanup_haproxy_server struct haproxy_server server = {};
    cleanup_haproxy_instance struct haproxy_instance instance =
        haproxy_instance_read(context->run_dir);

    haproxy_server_open(&server, context, params);
    if (helper_find_server(context, RESTART_MS, &server.process) != PROC_ALIVE)
        return ocf_fail(OCF_ERR_GENERIC, "Cannot reload HAProxy: it is not running");
    return str_eq(instance.token, current_token(&server)) ? OCF_SUCCESS
                                                          : reload_on_request(&server);
}

/* ---- monitor ---- */

/*
 * Polls HAProxy and publishes its status. Errors other than a timeout are retried, because they
 * also occur during a reload or a restart by haproxy-watch.
 */
static enum ocf_exit poll_and_publish(struct haproxy_server *server)
{
    struct deadline deadline = deadline_min(server->context->deadline, deadline_in(RESPONSE_MS));
    cleanup_free char *name = xasprintf("%s-status", server->context->instance);
    cleanup_strlist struct strlist written = {};
    int rc = 0, previous;

    state_file_read_pairs(server->context->run_dir, ATTRIBUTES_FILE, &written);
    do {
        previous = rc;
        rc = haproxy_poll(server, deadline, strlist_lookup(&written, name));
    } while (rc && rc != -ETIMEDOUT && deadline_sleep(deadline, POLL_MS));
    publish_status(server, rc ? "down" : server->status);
    /* The last attempt may have had no time left. */
    if (rc == -EINVAL || (rc && previous == -EINVAL))
        return ocf_fail(OCF_ERR_GENERIC, HAPROXY_STAT_UNKNOWN);
    if (rc)
        return ocf_fail(OCF_ERR_GENERIC, "HAProxy (PID %d) does not respond on %s: %s",
                        (int)server->process.pid, server->socket,
                        rc == -ETIMEDOUT ? "timed out" : strerror(-rc));
    return OCF_SUCCESS;
}

/*
 * Records a virtual IP on which HAProxy does not listen. Returns the exit reason for a stale `bind`
 * address, which the caller frees, or NULL.
 */
static char *check_vips(const struct haproxy_server *server)
{
    cleanup_free char *unreachable = nullptr;
    char *stale_bind = nullptr;
    int rc = 0;

    if (server->context->in_cluster)
        rc = haproxy_check_vips(server, &unreachable, &stale_bind);
    if (rc)
        log_info("Could not determine HAProxy's virtual IPs: %s", strerror(-rc));
    else
        haproxy_instance_set_unbound_vip(server->context->run_dir, unreachable);
    return stale_bind;
}

/* Returns for how many milliseconds HAProxy has been unable to serve clients, or 0. */
static int64_t time_outage(const struct haproxy_server *server)
{
    struct haproxy_instance instance;
    struct state_edit edit = haproxy_instance_edit(server->context->run_dir, &instance);

    if (!server->service_problem)
        instance.outage_since_ms = 0;
    else if (!instance.outage_since_ms)
        instance.outage_since_ms = clock_ms();
    (void)state_edit_commit(&edit);
    return server->service_problem ? clock_ms() - instance.outage_since_ms : 0;
}

/*
 * Returns OCF_DEGRADED if the running HAProxy needs an operator's attention. Such a result stays in
 * crm_mon until a cleanup, so the brief outage of a failover is not reported.
 */
static enum ocf_exit report_degradation(const struct haproxy_server *server)
{
    const struct ocf_context *context = server->context;
    cleanup_haproxy_instance struct haproxy_instance instance =
        haproxy_instance_read(context->run_dir);
    cleanup_haproxy_diagnostics struct haproxy_diagnostics diagnostics =
        haproxy_diagnostics_read(context->run_dir);
    cleanup_free char *certificate = state_file_read(context->run_dir, CERTIFICATE_REFUSAL_FILE);
    cleanup_free char *problem = nullptr, *stale_bind = nullptr;

    if (context->in_cluster && !context->is_probe && !helper_is_running(context))
        return ocf_fail(OCF_DEGRADED, "haproxy-watch does not start; see %s/watch.log",
                        context->run_dir);
    if (diagnostics.disobeyed)
        return ocf_fail(OCF_DEGRADED, "%s", diagnostics.disobeyed);
    /* The status stays "up", because moving the virtual IP would disconnect all clients. */
    if (server->limit) {
        cleanup_free char *limit = xasprintf("%d", server->limit);

        problem = finding_reason(FINDING_HAPROXY_MAXCONN_REACHED, "limit", limit);
        return ocf_fail(OCF_DEGRADED, "%s", problem);
    }
    if (certificate)
        return ocf_fail(OCF_DEGRADED, "%s; not reloaded", certificate);
    if (instance.reload_error)
        return ocf_fail(OCF_DEGRADED, "%s; not reloaded, old configuration in use",
                        instance.reload_error);
    if (diagnostics.mixed) {
        problem = finding_reason(FINDING_HAPROXY_ROUTES_TO_REPLICAS, "backend", diagnostics.mixed);
        return ocf_fail(OCF_DEGRADED, "%s", problem);
    }
    if (context->check_level < OCF_CHECK_LEVEL_DEEP)
        return OCF_SUCCESS;
    problem = context->params_valid ? find_unknown_resource(server) : nullptr;
    if (problem)
        return ocf_fail(OCF_DEGRADED, "%s", problem);
    stale_bind = check_vips(server);
    if (time_outage(server) >= FAILOVER_MS)
        return ocf_fail(OCF_DEGRADED, "%s", server->service_problem);
    if (stale_bind)
        return ocf_fail(OCF_DEGRADED, "%s", stale_bind);
    if (!context->params_valid || !haproxy_config_has_changed(server))
        return OCF_SUCCESS;
    return ocf_fail(OCF_DEGRADED,
                    "config: \"%s\" has changed on disk; change reload_token to load it",
                    server->params->config);
}

static enum ocf_exit haproxy_monitor(const struct ocf_context *context, const void *params)
{
    cleanup_haproxy_server struct haproxy_server server = {};
    cleanup_haproxy_instance struct haproxy_instance instance =
        haproxy_instance_read(context->run_dir);
    enum ocf_exit outcome;
    enum proc_state state;
    bool may_reconfigure = !context->is_probe && context->params_valid;

    haproxy_server_open(&server, context, params);
    state = helper_find_server(context, RESTART_MS, &server.process);
    if (state == PROC_GONE) {
        (void)helper_terminate(context); /* Pacemaker may not call stop after this. */
        proxy_watches_stop(context);
        publish_status(&server, "down");
    }
    if (state != PROC_ALIVE)
        return server_report_absence(context, state, &server.process, "HAProxy master, PID",
                                     server.log_path);
    server_log_trim(server.log_path);
    if (may_reconfigure) {
        ensure_helper(&server);
        /*
         * Pacemaker compares the parameters with those of the start or of a later probe. A degraded
         * monitor result can replace that probe, and then Pacemaker never requests the reload.
         */
        if (instance.token && !str_eq(instance.token, current_token(&server)))
            (void)reload_on_request(&server);
    }
    outcome = poll_and_publish(&server);
    if (outcome)
        return outcome;
    if (may_reconfigure)
        reload_for_certificates(&server);
    return report_degradation(&server);
}

/* ---- start ---- */

static bool has_routes(const struct ocf_context *context, const struct haproxy_sections *sections)
{
    cleanup_free struct backends *backends = backends_load(context->run_dir);

    backends_declare(backends, sections);
    for_each_backend (backend, backends)
        if (!route_table_find(&backends->routes, backend->resource))
            return false;
    return backends->routes.count;
}

/*
 * Starts haproxy-watch before HAProxy, which then loads the current routes. Nothing that an earlier
 * run has left is trusted. If no route arrives, the generated backends have no server until one
 * does.
 */
static void fetch_routes(const struct haproxy_server *server)
{
    const struct ocf_context *context = server->context;
    cleanup_haproxy_sections struct haproxy_sections sections = {};
    struct deadline deadline;

    (void)helper_terminate(context);
    server_remove_record(context);
    (void)state_file_write(context->run_dir, BACKENDS_FILE, nullptr);
    if (!context->in_cluster)
        return;
    ensure_helper(server);
    haproxy_config_sections(server->params, &sections);
    deadline = deadline_min(context->deadline, deadline_in(ROUTES_MS));
    while (!has_routes(context, &sections) && deadline_sleep(deadline, POLL_MS))
        continue;
}

/*
 * Resources that are ordered after this one may depend on <haproxy>-status, so the attribute is
 * published before the action returns. It reaches the CIB later if other nodes disagree with it.
 */
static enum ocf_exit haproxy_start(const struct ocf_context *context, const void *params)
{
    cleanup_haproxy_server struct haproxy_server server = {};
    enum ocf_exit outcome;

    haproxy_server_open(&server, context, params);
    announce_stop(context, 0);
    if (helper_find_server(context, RESTART_MS, &server.process) != PROC_ALIVE) {
        outcome = validate_all(&server);
        if (outcome)
            return outcome;
        fetch_routes(&server);
        outcome = haproxy_launch(&server);
        if (outcome) {
            (void)helper_terminate(context);
            return outcome;
        }
        record_reload(&server, nullptr);
        free(check_vips(&server));
    }
    outcome = poll_and_publish(&server);
    ensure_helper(&server);
    return outcome;
}

/* ---- stop ---- */

/*
 * Fails the checks of a load balancer for drain_timeout, while HAProxy still accepts the clients
 * that it sends. At least half of the action's time remains for the stop itself.
 */
static void leave_load_balancer(struct haproxy_server *server)
{
    const struct ocf_context *context = server->context;
    cleanup_free struct backends *backends = backends_load(context->run_dir);
    int64_t left_ms = deadline_left_ms(context->deadline);
    int64_t wait_ms = MIN(server->params->drain_timeout_s * 1000, left_ms / 2);

    if (!*backends->readiness || !helper_is_running(context) ||
        server_recorded(context, &server->process) != PROC_ALIVE)
        return;
    announce_stop(context, clock_ms() + left_ms);
    (void)proc_wait_gone(&server->process, deadline_in(wait_ms));
}

static enum ocf_exit haproxy_stop(const struct ocf_context *context, const void *params)
{
    cleanup_haproxy_server struct haproxy_server server = {};
    enum ocf_exit outcome;

    haproxy_server_open(&server, context, params);
    leave_load_balancer(&server);
    (void)helper_terminate(context); /* It would restart HAProxy. */
    if (server_recorded(context, &server.process) == PROC_GONE)
        server.process.pid = 0;
    /*
     * This takes long enough for an HAProxy that haproxy-watch had just forked to become visible to
     * haproxy_terminate().
     */
    publish_status(&server, server.process.pid ? "draining" : "down");
    outcome = haproxy_terminate(&server);
    proxy_watches_stop(context);
    if (outcome)
        return outcome;
    publish_status(&server, "down");
    delete_routing_attributes(context);
    return OCF_SUCCESS;
}

/* ---- meta-data ---- */

static const struct ocf_action haproxy_actions[] = {
    {.name = "start", .run = haproxy_start, .needs_valid_params = true, .timeout_s = 30},
    {.name = "stop", .run = haproxy_stop, .timeout_s = 60},
    {.name = "monitor", .run = haproxy_monitor, .timeout_s = 20, .interval_s = 5},
    {.name = "monitor", .timeout_s = 20, .interval_s = 19, .depth = 10},
    {.name = "reload-agent", .run = haproxy_reload_agent, .timeout_s = 20},
    {.name = "validate-all", .run = haproxy_validate, .needs_valid_params = true, .timeout_s = 10},
    {.name = nullptr},
};

static const struct ocf_agent haproxy_agent = {
    .name = "haproxy",
    .shortdesc = "Manages HAProxy with validated reloads and graceful stops",
    .longdesc =
        "Manages an HAProxy instance, either as a clone with one instance per node or as a "
        "primitive. The configuration is validated before every start and reload, and an invalid "
        "one does not affect the running instance. The agent monitors HAProxy through a private "
        "stats socket and publishes the result in the node attribute <resource>-status (up, "
        "degraded, draining or down). The helper daemon haproxy-watch restarts a failed HAProxy "
        "and applies the cluster's route to the generated backends. A stop drains established "
        "sessions first. The agent never stops an HAProxy that it did not start: the start fails, "
        "and the exit reason shows how to stop the other instance.",
    .params = haproxy_param_table,
    .params_size = sizeof(struct haproxy_params),
    .actions = haproxy_actions,
    .finish_monitor = last_failure_correct,
};

int main(int argc, char **argv)
{
    return ocf_main(&haproxy_agent, argc, argv);
}
