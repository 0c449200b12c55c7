// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * ocf:redis-ha:haproxy, one HAProxy: checked before it starts or reloads, asked over its stats
 * socket how it is, drained before it ends. Has the actions and their advised timeouts, when a
 * monitor reloads (reload_token, certificates), and when it answers "degraded".
 */
#include "haproxy/haproxy.h"

#include "findings/findings.h"
#include "lib/base/log.h"
#include <errno.h>
#include <string.h>

#define POLL_MS     20
#define RESTART_MS  5000 /* for haproxy-watch to start HAProxy again */
#define ANSWER_MS   8000 /* for that, too, where HAProxy hangs */
#define CLUSTER_MS  2000
#define FAILOVER_MS 5000 /* how long clients may be without a server before Pacemaker is told */

/* ---- validate-all ---- */

static enum ocf_exit validate_all(const struct haproxy_server *server)
{
    cleanup_free char *problem = NULL;
    enum ocf_exit outcome = server_check_program(server->binary, "haproxy");
    int rc;

    if (!outcome && server->params->user)
        outcome = server_check_user(server->params->user);
    rc = outcome ? 0 : haproxy_config_check(server, &problem);
    return rc ? ocf_fail(ocf_fault(rc), "%s", problem) : outcome;
}

static enum ocf_exit haproxy_validate(const struct ocf_context *context, const void *params)
{
    cleanup_haproxy_server struct haproxy_server server = {0};

    haproxy_server_open(&server, context, params);
    return validate_all(&server);
}

/* ---- what the cluster knows ---- */

/* A cluster that hangs must not cost an action its time. */
static void publish(const struct haproxy_server *server, const char *status)
{
    cleanup_free char *name = xasprintf("%s-status", server->context->instance);
    struct ocf_context brief = *server->context;

    brief.deadline =
        deadline_min(deadline_in(deadline_left_ms(brief.deadline) / 4), deadline_in(CLUSTER_MS));
    attribute_publish(&brief, name, status);
}

static void keep_watch(const struct haproxy_server *server)
{
    char line[REQUEST_LINE_SIZE];

    if (helper_ping(server->context, line))
        return;
    helper_launch(server->context, haproxy_param_table, server->params,
                  "the end of HAProxy is noticed at monitors only");
    if (!helper_is_running(server->context))
        haproxy_release_servers(server->context);
}

/* ---- reload ---- */

/* Where haproxy-watch starts HAProxy again at this moment, that one counts. */
static enum proc_state find(struct haproxy_server *server)
{
    struct deadline deadline = deadline_min(server->context->deadline, deadline_in(RESTART_MS));
    enum proc_state state;

    do
        state = server_recorded(server->context, &server->process);
    while (state == PROC_GONE && helper_is_running(server->context) &&
           deadline_sleep(deadline, POLL_MS));
    return state;
}

/* A new file that nobody has asked to load: HAProxy would take it at its next start. */
static bool is_file_new(const struct haproxy_server *server)
{
    cleanup_free char *loaded = state_file_read(server->context->run_dir, "configuration");
    cleanup_free char *on_disk = haproxy_config_print(server->params);

    return loaded && on_disk && !str_eq(loaded, on_disk);
}

static const char *token_of(const struct haproxy_server *server)
{
    return server->params->reload_token ? server->params->reload_token : "";
}

/* A failed reload would make Pacemaker stop what serves. So it is a success, and the monitor tells
 * the operator, as lib/ocf/ocf.c does it with a bad value. */
static enum ocf_exit reload(struct haproxy_server *server)
{
    const struct ocf_context *context = server->context;
    cleanup_free char *problem = NULL;
    int rc = haproxy_config_check(server, &problem);

    if (!rc)
        rc = haproxy_reload(server, &problem);
    (void)state_file_write(context->run_dir, "refusal", problem);
    (void)state_file_write(context->run_dir, "token", token_of(server));
    if (rc == -ESRCH)
        return ocf_fail(OCF_ERR_GENERIC, "%s", problem);
    return rc ? ocf_fail(OCF_SUCCESS, "not reloaded, the running configuration stays: %s", problem)
              : OCF_SUCCESS;
}

/* A refused request is not repeated, unless the monitor finds the certificates corrected. */
static enum ocf_exit reload_on_request(struct haproxy_server *server)
{
    const struct ocf_context *context = server->context;
    cleanup_free char *problem = NULL;

    if (haproxy_certificates_check(server, true, &problem) != TLS_REFUSED)
        return reload(server);
    (void)state_file_write(context->run_dir, "refusal", problem);
    (void)state_file_write(context->run_dir, "token", token_of(server));
    return ocf_fail(OCF_SUCCESS, "not reloaded, the running configuration stays: %s", problem);
}

static void reload_for_certificates(struct haproxy_server *server)
{
    const char *run_dir = server->context->run_dir;
    cleanup_free char *problem = NULL;
    enum tls_renewal_state state = haproxy_certificates_check(server, false, &problem);

    if (state == TLS_SETTLING)
        return;
    (void)state_file_write(run_dir, CERTIFICATE_REFUSAL_FILE, problem);
    /* A reload would also load a configuration that nobody has asked to load. */
    if (state == TLS_READY && !is_file_new(server))
        (void)reload(server);
}

static enum ocf_exit haproxy_reload_agent(const struct ocf_context *context, const void *params)
{
    cleanup_haproxy_server struct haproxy_server server = {0};
    cleanup_free char *token = state_file_read(context->run_dir, "token");

    haproxy_server_open(&server, context, params);
    if (find(&server) != PROC_ALIVE)
        return ocf_fail(OCF_ERR_GENERIC, "HAProxy cannot be reloaded: it does not run");
    return str_eq(token, token_of(&server)) ? OCF_SUCCESS : reload_on_request(&server);
}

/* ---- monitor ---- */

/* Publishes what it sees. A worker that hands over to the next one gives no answer, and neither
 * does an HAProxy that is started again: both are asked once more. */
static enum ocf_exit look(struct haproxy_server *server)
{
    struct deadline deadline = deadline_min(server->context->deadline, deadline_in(ANSWER_MS));
    cleanup_free char *name = xasprintf("%s-status", server->context->instance);
    cleanup_strlist struct strlist written = {0};
    int rc;

    state_file_read_pairs(server->context->run_dir, ATTRIBUTES_FILE, &written);
    do
        rc = haproxy_look(server, deadline, strlist_lookup(&written, name));
    while (rc && rc != -ETIMEDOUT && deadline_sleep(deadline, POLL_MS));
    publish(server, rc ? "down" : server->status);
    return rc ? ocf_fail(OCF_ERR_GENERIC, "HAProxy, master %d, at %s: %s", (int)server->process.pid,
                         server->socket, rc == -ETIMEDOUT ? "no answer in time" : strerror(-rc))
              : OCF_SUCCESS;
}

/* Returns *left_over of haproxy_find_clients(). */
static char *look_for_clients(const struct haproxy_server *server)
{
    cleanup_free char *unreachable = NULL;
    char *left_over = NULL;
    int rc =
        server->context->in_cluster ? haproxy_find_clients(server, &unreachable, &left_over) : 0;

    if (rc)
        log_info("HAProxy's floating addresses could not be found out: %s", strerror(-rc));
    else
        (void)state_file_write(server->context->run_dir, "unreached", unreachable);
    return left_over;
}

/* HAProxy serves; OCF_DEGRADED where an operator should have a look. What Pacemaker is told stays
 * in crm_mon until a cleanup, so a failover is not told. */
static enum ocf_exit judge(const struct haproxy_server *server)
{
    const struct ocf_context *context = server->context;
    cleanup_free char *refusal = state_file_read(context->run_dir, "refusal");
    cleanup_free char *mixed = state_file_read(context->run_dir, "mixed"), *left_over = NULL;
    cleanup_free char *certificate = state_file_read(context->run_dir, CERTIFICATE_REFUSAL_FILE);

    /* Its status stays `up`: a move of the address would cut off all whom it serves. */
    if (server->limit) {
        cleanup_free char *limit = xasprintf("%d", server->limit);

        problem = finding_reason(FINDING_HAPROXY_MAXCONN_REACHED, "limit", limit);
        return ocf_fail(OCF_DEGRADED, "%s", problem);
    }
    if (certificate)
        return ocf_fail(OCF_DEGRADED, "%s; not reloaded", certificate);
    if (refusal)
        return ocf_fail(OCF_DEGRADED, "%s; not reloaded, what ran before goes on", refusal);
    if (mixed) {
        problem = finding_reason(FINDING_HAPROXY_ROUTES_TO_REPLICAS, "backend", mixed);
        return ocf_fail(OCF_DEGRADED, "%s", problem);
    }
    if (context->check_level < OCF_CHECK_LEVEL_DEEP)
        return OCF_SUCCESS;
    left_over = look_for_clients(server);
    if (!server->trouble)
        (void)state_file_write(context->run_dir, "unserved", NULL);
    else if (condition_duration_ms(context, "unserved", "") >= FAILOVER_MS)
        return ocf_fail(OCF_DEGRADED, "%s", server->trouble);
    if (left_over)
        return ocf_fail(OCF_DEGRADED, "%s", left_over);
    if (!context->params_valid || !is_file_new(server))
        return OCF_SUCCESS;
    return ocf_fail(OCF_DEGRADED,
                    "config: \"%s\" on disk is not what runs; a new reload_token loads it",
                    server->params->config);
}

static enum ocf_exit haproxy_monitor(const struct ocf_context *context, const void *params)
{
    cleanup_haproxy_server struct haproxy_server server = {0};
    cleanup_free char *token = state_file_read(context->run_dir, "token");
    enum ocf_exit outcome;
    enum proc_state state;

    haproxy_server_open(&server, context, params);
    state = find(&server);
    if (state == PROC_GONE) {
        (void)helper_terminate(context); /* there may come no stop after this */
        publish(&server, "down");
    }
    if (state != PROC_ALIVE)
        return server_report_absence(context, state, &server.process, "HAProxy, master",
                                     server.log_path);
    server_log_trim(server.log_path);
    if (!context->is_probe && context->params_valid) {
        keep_watch(&server);
        /* Pacemaker compares parameters with those of the start or of a probe after it. A monitor
         * that was degraded can take the place of that probe; then no reload is asked for. */
        if (token && !str_eq(token, token_of(&server)))
            (void)reload_on_request(&server);
    }
    outcome = look(&server);
    if (!outcome && !context->is_probe && context->params_valid)
        reload_for_certificates(&server);
    return outcome ? outcome : judge(&server);
}

/* ---- start ---- */

/* Resources that are ordered after this start may go by `<haproxy>-status`, so the start ends when
 * the cluster has it. */
static enum ocf_exit haproxy_start(const struct ocf_context *context, const void *params)
{
    cleanup_haproxy_server struct haproxy_server server = {0};
    enum ocf_exit outcome;

    haproxy_server_open(&server, context, params);
    if (find(&server) != PROC_ALIVE) {
        outcome = validate_all(&server);
        if (outcome)
            return outcome;
        haproxy_startup_restore(context);
        outcome = haproxy_launch(&server);
        if (outcome)
            return outcome;
        (void)state_file_write(context->run_dir, "token", token_of(&server));
        free(look_for_clients(&server));
    }
    outcome = look(&server);
    keep_watch(&server);
    return outcome;
}

/* ---- stop ---- */

static enum ocf_exit haproxy_stop(const struct ocf_context *context, const void *params)
{
    cleanup_haproxy_server struct haproxy_server server = {0};
    enum ocf_exit outcome;

    (void)helper_terminate(context); /* which would start it again */
    haproxy_server_open(&server, context, params);
    if (server_recorded(context, &server.process) == PROC_GONE)
        server.process.pid = 0;
    /* This takes some time. So an HAProxy that the watch has begun to start can be seen below. */
    publish(&server, server.process.pid ? "draining" : "down");
    outcome = haproxy_end(&server);
    if (!outcome)
        publish(&server, "down");
    return outcome;
}

/* ---- the tables ---- */

static const struct ocf_action haproxy_actions[] = {
    {.name = "start", .run = haproxy_start, .needs_valid_params = true, .timeout_s = 30},
    {.name = "stop", .run = haproxy_stop, .timeout_s = 60},
    {.name = "monitor", .run = haproxy_monitor, .timeout_s = 20, .interval_s = 5},
    {.name = "monitor", .timeout_s = 20, .interval_s = 19, .depth = 10},
    {.name = "reload-agent", .run = haproxy_reload_agent, .timeout_s = 20},
    {.name = "validate-all", .run = haproxy_validate, .needs_valid_params = true, .timeout_s = 10},
    {.name = NULL},
};

static const struct ocf_agent haproxy_agent = {
    .name = "haproxy",
    .shortdesc = "HAProxy with checked reloads and drained stops",
    .longdesc = "Runs an HAProxy, as a clone with one on every node or plain. The configuration "
                "is checked by HAProxy before each start and reload; a bad one leaves what runs as "
                "it is. Health is asked over a stats socket and published as the node attribute "
                "<resource>-status. A stop lets open sessions end first. An HAProxy that somebody "
                "else has started is left alone: a start fails and says how to end it.",
    .params = haproxy_param_table,
    .params_size = sizeof(struct haproxy_params),
    .actions = haproxy_actions,
};

int main(int argc, char **argv)
{
    return ocf_main(&haproxy_agent, argc, argv);
}
