// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The actions of ocf:redis-ha:sentinel, which runs one Sentinel per node. They start and configure
 * Sentinel, and keep sentinel-feed (feed.c) running. The monitor also restarts Sentinel when its
 * certificates have been renewed.
 */
#include "agents/sentinel/server/sentinel.h"

#include "agents/sentinel/server/applied.h"
#include "lib/base/log.h"
#include "lib/corosync/nodes.h"
#include "lib/ha/redis_resource/settings/tls_copies.h"
#include "lib/ha/resource/helper.h"
#include "lib/ha/resource/last_failure.h"
#include "lib/ha/resource/product.h"
#include "lib/redis/tls_check.h"
#include <errno.h>
#include <string.h>
#include <time.h>

#define NAME_CHARS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789.-_"
/* Sentinels that start together need time to find each other. */
constexpr int DISCOVERY_MS = 60000;
/* The period over which the restarts of all Sentinels are spread. */
constexpr int RESTART_CYCLE_S = 9;

/* ---- sentinel-feed, which writes the attributes ---- */

static void ensure_feed(const struct sentinel_server *server)
{
    struct sentinel_params resolved = *server->params;
    char line[REQUEST_LINE_SIZE];

    resolved.redis = server->redis;
    if (!helper_ping(server->context, line))
        helper_launch(server->context, sentinel_param_table, &resolved,
                      "Sentinel will not learn about promotions");
}

static void stop_feed(const struct sentinel_server *server)
{
    static const char *const attributes[] = {"status", "master", "sentinels", "out-of-sync"};

    (void)helper_terminate(server->context);
    /* The record of published values is out of date, because sentinel-feed does not update it. */
    (void)state_file_write(server->context->run_dir, ATTRIBUTES_FILE, nullptr);
    for (size_t i = 0; i < ARRAY_SIZE(attributes); i++) {
        cleanup_free char *name = xasprintf("%s-%s", server->context->instance, attributes[i]);

        attribute_publish(server->context, name, nullptr);
    }
}

/* ---- validate-all ---- */

static enum ocf_exit validate_strings(const void *values)
{
    const struct sentinel_params *params = values;

    if (params->master_name[strspn(params->master_name, NAME_CHARS)] != '\0')
        return ocf_fail(OCF_ERR_CONFIGURED,
                        "master_name: \"%s\"; expected letters, digits and .-_ only",
                        params->master_name);
    if (params->address && !address_is_numeric(params->address))
        return ocf_fail(
            OCF_ERR_CONFIGURED,
            "address: \"%s\"; expected an IP address, since Sentinel does not accept host names",
            params->address);
    return OCF_SUCCESS;
}

/* Validates all parameters and sets *config as sentinel_read_config() does. */
static enum ocf_exit validate_all(const struct sentinel_server *server,
                                  const struct sentinel_redis *redis, struct redis_conf **config)
{
    cleanup_free char *unusable = sentinel_find_unusable_state(server);
    enum ocf_exit rc = validate_strings(server->params);

    if (rc)
        return rc;
    if (unusable)
        return ocf_fail(OCF_ERR_GENERIC, "%s", unusable);
    /* Unlike OCF_ERR_CONFIGURED, this does not stop the Sentinels on other nodes. */
    if (server->is_redis_ambiguous)
        return ocf_fail(OCF_ERR_ARGS,
                        "redis: not set; expected the ID of one of the Redis resources, such as %s",
                        server->redis);
    rc = server_check_program(server->binary, "redis-sentinel or valkey-sentinel");
    if (rc)
        return rc;
    rc = server_check_user(server_user(server->params->user, server->binary));
    if (rc)
        return rc;
    if (redis->problem)
        return ocf_fail(ocf_exit_from_errno(redis->error), "%s", redis->problem);
    return sentinel_read_config(server, redis, config);
}

static enum ocf_exit sentinel_validate(const struct ocf_context *context, const void *params)
{
    cleanup_sentinel_server struct sentinel_server server = {};
    cleanup_sentinel_redis struct sentinel_redis redis = {};
    cleanup_redis_conf struct redis_conf *config = nullptr;

    sentinel_server_open(&server, context, params);
    sentinel_redis_read(&server, &redis);
    return validate_all(&server, &redis, &config);
}

/* ---- start ---- */

/* Stops any Sentinel that is using our port, and starts ours. */
static enum ocf_exit replace_sentinel(struct sentinel_server *server,
                                      const struct sentinel_redis *redis)
{
    cleanup_redis_conf struct redis_conf *config = nullptr;
    cleanup_redis_client struct redis_client *client = nullptr;
    cleanup_free char *problem = nullptr;
    enum ocf_exit rc = validate_all(server, redis, &config);

    if (!rc)
        rc = sentinel_stop_foreign(server, redis, config);
    if (rc)
        return rc;
    /* When our own Sentinel is restarted, sentinel-feed and the attributes stay. */
    if (!*server->self.id)
        stop_feed(server);
    rc = sentinel_write_config(server, redis, config);
    sentinel_applied_set_started(server->context->run_dir, redis->uses_tls);
    if (rc)
        return rc;
    rc = sentinel_launch(server, &client);
    if (rc)
        return rc;
    if (sentinel_configure(server, redis, client, -1, &problem)) {
        (void)sentinel_terminate(server, &server->process);
        return ocf_fail(OCF_ERR_GENERIC, "Could not configure Sentinel after startup: %s", problem);
    }
    ensure_feed(server);
    return OCF_SUCCESS;
}

static enum ocf_exit sentinel_start(const struct ocf_context *context, const void *params)
{
    cleanup_sentinel_server struct sentinel_server server = {};
    cleanup_sentinel_redis struct sentinel_redis redis = {};

    sentinel_server_open(&server, context, params);
    sentinel_redis_read(&server, &redis);
    if (server_recorded(context, &server.process) != PROC_ALIVE || !*server.self.id)
        return replace_sentinel(&server, &redis);
    ensure_feed(&server);
    return OCF_SUCCESS;
}

/* ---- monitor ---- */

/* Connects and queries the entry for master_name. Returns 0, or -errno with *problem set. */
static int query_primary(const struct sentinel_server *server, struct redis_client **client,
                         struct sentinel_entry *primary, char **problem)
{
    cleanup_strlist struct strlist reply = {};
    int rc = sentinel_connect(server, client, problem);

    if (rc)
        return rc;
    rc = redis_command_args(*client, sentinel_deadline(server), &reply, "SENTINEL", "MASTER",
                            server->params->master_name);
    if (rc)
        *problem = xstrdup(redis_client_failure(*client, rc));
    (void)sentinel_entries_read(&reply, primary, 1);
    return rc;
}

static enum ocf_exit check_quorum(const struct sentinel_server *server, struct redis_client *client)
{
    int rc = redis_command_args(client, sentinel_deadline(server), nullptr, "SENTINEL", "CKQUORUM",
                                server->params->master_name);

    if (!rc)
        return OCF_SUCCESS;
    /* The other Sentinels may still be starting, and crm_mon would show the failure for minutes. */
    if (server->context->in_cluster && proc_age_ms(&server->process) < DISCOVERY_MS)
        return OCF_SUCCESS;
    return ocf_fail(OCF_DEGRADED, "Sentinel cannot reach its quorum: %s",
                    redis_client_failure(client, rc));
}

/* Sets *has_name to false if sentinel-feed keeps Sentinel from naming a primary. */
static enum ocf_exit check_health(const struct sentinel_server *server,
                                  const struct sentinel_redis *redis, bool *has_name)
{
    const struct ocf_context *context = server->context;
    cleanup_redis_client struct redis_client *client = nullptr;
    cleanup_free char *problem = nullptr;
    struct sentinel_entry primary = {.port = 0};
    int rc = query_primary(server, &client, &primary, &problem);

    *has_name = !(rc == -EREMOTEIO && strstr(problem, "No such master") &&
                  sentinel_applied_was_removed(context->run_dir));
    if (!*has_name) {
        if (!context->is_probe && context->params_valid)
            ensure_feed(server);
        return OCF_SUCCESS;
    }
    if (rc == -EUSERS)
        return ocf_fail(OCF_DEGRADED, "Sentinel has reached its connection limit: %s", problem);
    if (rc && proc_awaits_disk(&server->process))
        return ocf_fail(OCF_DEGRADED, "Sentinel is waiting for the disk of %s", context->state_dir);
    if (rc)
        return ocf_fail(OCF_ERR_GENERIC, "Sentinel (PID %d, port %d) does not respond: %s",
                        (int)server->process.pid, (int)server->params->port, problem);
    if (!context->is_probe && context->params_valid) {
        ensure_feed(server);
        if (sentinel_configure(server, redis, client, primary.other_sentinels, &problem))
            log_warning("Could not apply the parameters to Sentinel: %s", problem);
    }
    if (primary.is_sdown && !context->is_probe &&
        sentinel_is_password_rejected(server, redis, primary.host, primary.port))
        return ocf_fail(
            OCF_DEGRADED,
            "Check that %s is the same on all nodes: Redis at %s:%d rejects Sentinel's password",
            server->params->auth_file ? server->params->auth_file : "redis.conf", primary.host,
            primary.port);
    return context->check_level >= OCF_CHECK_LEVEL_DEEP ? check_quorum(server, client)
                                                        : OCF_SUCCESS;
}

/*
 * Waits until this Sentinel may restart. Clients need the other Sentinels while this one restarts.
 * So each Sentinel waits for its own slot in a cycle of wall-clock time. The slots are assigned in
 * the order of the Sentinels' keys.
 */
static void wait_for_restart_slot(const struct sentinel_server *server)
{
    const struct sentinel_identity *self = &server->self;
    int64_t count = 1, earlier = 0, wait_s;

    for (const char *key = self->peer_keys; (key = strchr(key, '>')); count++)
        earlier += strncmp(++key, self->key, strlen(self->key)) < 0;
    wait_s =
        (RESTART_CYCLE_S + earlier * RESTART_CYCLE_S / count - time(nullptr) % RESTART_CYCLE_S) %
        RESTART_CYCLE_S;
    (void)deadline_sleep(deadline_in(deadline_left_ms(server->context->deadline) / 2),
                         wait_s * 1000);
}

/*
 * Checks for changes to the TLS configuration. Sentinel loads its certificates and its TLS mode
 * only at startup. Sets *needs_restart if either has changed. Returns OCF_DEGRADED if new
 * certificates fail their test, or else OCF_SUCCESS.
 */
static enum ocf_exit check_tls(const struct sentinel_server *server,
                               const struct sentinel_redis *redis, bool *needs_restart)
{
    const char *path = server->params->config;
    const struct redis_conf *tls_conf = redis->uses_tls ? redis->conf : nullptr;
    cleanup_redis_conf struct redis_conf *own = nullptr;
    cleanup_free char *problem = nullptr, *read_error = nullptr;
    cleanup_sentinel_applied struct sentinel_applied applied =
        sentinel_applied_read(server->context->run_dir);
    cleanup_tls_renewal struct tls_renewal renewal = {};
    enum tls_renewal_state state = TLS_UNCHANGED;
    bool has_mode_changed = applied.knows_tls && applied.uses_tls != redis->uses_tls;
    int rc = path ? redis_conf_read(path, &server->privileges, &own, &read_error) : 0;

    *needs_restart = false;
    if (redis_conf_value(own, "tls-port"))
        tls_conf = own;
    tls_renewal_open(&renewal, tls_conf, &server->privileges, server->self.address,
                     (int)server->params->port);
    renewal.loaded_ca_file = redis_tls_ca_copy(server->context, &renewal.client);
    if (!rc) {
        state = tls_renewal_check(&renewal, (int64_t)proc_age_ms(&server->process), &problem);
        if (state == TLS_UNCHANGED && renewal.client.cert_file)
            redis_tls_ensure_copies(server->context, &renewal.client);
    }
    if (state != TLS_SETTLING)
        (void)state_file_write(server->context->run_dir, CERTIFICATE_REFUSAL_FILE, problem);
    if (problem)
        return ocf_fail(OCF_DEGRADED, "%s; Sentinel keeps the previous certificate", problem);
    *needs_restart = state == TLS_READY || has_mode_changed;
    return OCF_SUCCESS;
}

/* Restarts Sentinel during a monitor. A failure only degrades the resource if it still runs. */
static enum ocf_exit restart_sentinel(struct sentinel_server *server,
                                      const struct sentinel_redis *redis)
{
    enum ocf_exit rc = replace_sentinel(server, redis);

    if (rc && server_recorded(server->context, &server->process) == PROC_ALIVE)
        return OCF_DEGRADED;
    return rc;
}

/* Settings such as notification-script are lost with the name, and only a start can apply them. */
static enum ocf_exit restore_config(struct sentinel_server *server,
                                    const struct sentinel_redis *redis)
{
    log_notice("Restarting Sentinel to apply %s again", server->params->config);
    wait_for_restart_slot(server);
    return restart_sentinel(server, redis);
}

static enum ocf_exit apply_tls_changes(struct sentinel_server *server,
                                       const struct sentinel_redis *redis)
{
    bool needs_restart;
    enum ocf_exit rc = check_tls(server, redis, &needs_restart);

    if (!needs_restart)
        return rc;
    log_notice("Restarting Sentinel because its certificates or the TLS mode of Redis changed");
    wait_for_restart_slot(server);
    /* The files may have changed again during the wait. */
    rc = check_tls(server, redis, &needs_restart);
    if (!needs_restart)
        return rc;
    return restart_sentinel(server, redis);
}

static enum ocf_exit sentinel_monitor(const struct ocf_context *context, const void *params)
{
    cleanup_sentinel_server struct sentinel_server server = {};
    cleanup_sentinel_redis struct sentinel_redis redis = {};
    cleanup_free char *unusable = nullptr;
    enum proc_state state;
    enum ocf_exit rc;
    bool has_name;

    sentinel_server_open(&server, context, params);
    state = server_recorded(context, &server.process);
    if (state == PROC_GONE)
        stop_feed(&server); /* Pacemaker may not call stop after this. */
    if (state != PROC_ALIVE)
        return server_report_absence(context, state, &server.process, "Sentinel, PID",
                                     server.log_path);
    unusable = sentinel_find_unusable_state(&server);
    if (context->is_probe && (unusable || !*server.self.id))
        return OCF_SUCCESS;
    if (unusable)
        return ocf_fail(OCF_DEGRADED, "%s", unusable);
    server_log_trim(server.log_path);
    sentinel_redis_read(&server, &redis);
    /* If the identity file was lost, we cannot log in to the running Sentinel. */
    if (!*server.self.id)
        return restart_sentinel(&server, &redis);
    rc = check_health(&server, &redis, &has_name);
    if (rc)
        return rc;
    if (context->is_probe || !context->params_valid || !has_name)
        return OCF_SUCCESS;
    if (server.params->config && sentinel_applied_was_removed(context->run_dir))
        return restore_config(&server, &redis);
    return apply_tls_changes(&server, &redis);
}

/* ---- reload-agent ---- */

/*
 * Implements the reload-agent action. The monitor applies changed parameters, so a reload only has
 * to run it.
 */
static enum ocf_exit sentinel_reload(const struct ocf_context *context, const void *params)
{
    enum ocf_exit rc = sentinel_monitor(context, params);

    return rc && rc != OCF_DEGRADED ? OCF_ERR_GENERIC : OCF_SUCCESS;
}

/* ---- stop ---- */

static enum ocf_exit sentinel_stop(const struct ocf_context *context, const void *params)
{
    cleanup_sentinel_server struct sentinel_server server = {};

    sentinel_server_open(&server, context, params);
    (void)state_file_write(context->run_dir, CERTIFICATE_REFUSAL_FILE, nullptr);
    stop_feed(&server);
    if (server_recorded(context, &server.process) != PROC_UNKNOWN)
        return sentinel_terminate(&server, &server.process);
    return server_report_absence(context, PROC_UNKNOWN, &server.process, "Sentinel, PID",
                                 server.log_path);
}

/* ---- meta-data ---- */

static const struct ocf_action sentinel_actions[] = {
    {.name = "start", .run = sentinel_start, .needs_valid_params = true, .timeout_s = 30},
    {.name = "stop", .run = sentinel_stop, .timeout_s = 30},
    {.name = "monitor", .run = sentinel_monitor, .timeout_s = 20, .interval_s = 5},
    {.name = "monitor", .timeout_s = 20, .interval_s = 23, .depth = 10},
    {.name = "reload-agent", .run = sentinel_reload, .timeout_s = 20},
    {.name = "validate-all", .run = sentinel_validate, .needs_valid_params = true, .timeout_s = 10},
    {.name = nullptr},
};

static const struct ocf_agent sentinel_agent = {
    .name = "sentinel",
    .shortdesc = "Manages Redis Sentinel for service discovery",
    .longdesc =
        "Manages a Redis or Valkey Sentinel as an anonymous clone with one instance per node. "
        "Sentinel monitors the primary of an ocf:redis-ha:redis resource and lets clients discover "
        "it. It never performs a failover itself: the helper daemon sentinel-feed notifies it "
        "whenever the cluster promotes a server. A Sentinel that is already running on the same "
        "port is stopped and replaced. Clients may query and subscribe; commands that change "
        "Sentinel's state are reserved for root on the local node. The agent publishes the node "
        "attributes <resource>-status, <resource>-master and <resource>-sentinels.",
    .params = sentinel_param_table,
    .params_size = sizeof(struct sentinel_params),
    .actions = sentinel_actions,
    .check_params = validate_strings,
    .finish_monitor = last_failure_correct,
};

int main(int argc, char **argv)
{
    return ocf_main(&sentinel_agent, argc, argv);
}
