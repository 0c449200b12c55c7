// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * ocf:redis-ha:sentinel, one Redis Sentinel a node. Its actions start Sentinel, give it its
 * settings, and keep sentinel-feed running, which tells it who leads (sentinel/feed.c). A monitor
 * restarts Sentinel for new certificates. The advised timeouts are in the last table.
 */
#include "sentinel/sentinel.h"

#include "common/helper.h"
#include "common/redis/server.h"
#include "lib/base/log.h"
#include "lib/corosync/nodes.h"
#include "lib/redis/tls_check.h"
#include <errno.h>
#include <string.h>
#include <time.h>

#define NAME_CHARS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789.-_"
#define MEET_MS    60000 /* Sentinels that start together need some seconds to find each other */
#define TURNS_S    9     /* for all Sentinels to restart, one by one */

/* ---- sentinel-feed, which writes the attributes ---- */

static void keep_feed(const struct sentinel_server *server)
{
    struct sentinel_params known = *server->params;
    char line[REQUEST_LINE_SIZE];

    known.redis = server->redis;
    if (!helper_ping(server->context, line))
        helper_launch(server->context, sentinel_param_table, &known,
                      "Sentinel is not told who leads");
}

static void end_feed(const struct sentinel_server *server)
{
    static const char *const attributes[] = {"status", "master", "sentinels"};

    (void)helper_terminate(server->context);
    (void)state_file_write(server->context->run_dir, ATTRIBUTES_FILE, NULL); /* it wrote others */
    for (size_t i = 0; i < ARRAY_SIZE(attributes); i++) {
        cleanup_free char *name = xasprintf("%s-%s", server->context->instance, attributes[i]);

        attribute_publish(server->context, name, NULL);
    }
}

/* ---- validate-all ---- */

static enum ocf_exit check_words(const struct sentinel_params *params)
{
    if (params->master_name[strspn(params->master_name, NAME_CHARS)] != '\0')
        return ocf_fail(OCF_ERR_CONFIGURED,
                        "master_name: \"%s\"; expected letters, digits and .-_ only",
                        params->master_name);
    if (params->address && !address_is_number(params->address))
        return ocf_fail(OCF_ERR_CONFIGURED,
                        "address: \"%s\"; expected an IP address, since Sentinel takes no names",
                        params->address);
    return OCF_SUCCESS;
}

/* *config: see sentinel_read_config(). */
static enum ocf_exit check_server(const struct sentinel_server *server,
                                  const struct sentinel_redis *redis, struct redis_conf **config)
{
    enum ocf_exit rc = check_words(server->params);

    if (!rc && server->has_several)
        rc = ocf_fail(OCF_ERR_ARGS, /* which leaves the Sentinels of other nodes alone */
                      "redis: not given; expected the id of one of the redis resources, such as %s",
                      server->redis);
    if (!rc)
        rc = server_check_program(server->binary, "redis-sentinel or valkey-sentinel");
    if (!rc)
        rc = server_check_user(server_user(server->params->user, server->binary));
    if (!rc && redis->problem)
        rc = ocf_fail(ocf_fault(redis->error), "auth_file: %s", redis->problem);
    return rc ? rc : sentinel_read_config(server, redis, config);
}

static enum ocf_exit sentinel_validate(const struct ocf_context *context, const void *params)
{
    cleanup_sentinel_server struct sentinel_server server = {0};
    cleanup_sentinel_redis struct sentinel_redis redis = {0};
    cleanup_redis_conf struct redis_conf *config = NULL;

    sentinel_server_open(&server, context, params);
    sentinel_redis_read(&server, &redis);
    return check_server(&server, &redis, &config);
}

/* ---- start ---- */

/* Ends what runs at our port, and starts Sentinel. */
static enum ocf_exit replace_sentinel(struct sentinel_server *server,
                                      const struct sentinel_redis *redis)
{
    cleanup_redis_conf struct redis_conf *config = NULL;
    cleanup_redis_client struct redis_client *client = NULL;
    cleanup_free char *problem = NULL;
    enum ocf_exit rc = check_server(server, redis, &config);

    if (!rc)
        rc = sentinel_stop_foreign(server, redis, config);
    if (rc)
        return rc;
    if (!*server->self.id) /* else it is ours, and has the attributes stay */
        end_feed(server);
    rc = sentinel_write_file(server, redis, config);
    (void)state_file_write(server->context->run_dir, "tls", redis->speaks_tls ? "yes\n" : "no\n");
    if (!rc)
        rc = sentinel_launch(server, &client);
    if (!rc && sentinel_settle(server, redis, client, -1, &problem)) {
        (void)sentinel_end(server, &server->process);
        rc =
            ocf_fail(OCF_ERR_GENERIC, "Sentinel was started, but could not be set up: %s", problem);
    }
    if (!rc)
        keep_feed(server);
    return rc;
}

static enum ocf_exit sentinel_start(const struct ocf_context *context, const void *params)
{
    cleanup_sentinel_server struct sentinel_server server = {0};
    cleanup_sentinel_redis struct sentinel_redis redis = {0};

    sentinel_server_open(&server, context, params);
    sentinel_redis_read(&server, &redis);
    if (server_recorded(context, &server.process) != PROC_ALIVE || !*server.self.id)
        return replace_sentinel(&server, &redis);
    keep_feed(&server);
    return OCF_SUCCESS;
}

/* ---- monitor ---- */

/* Asks for master_name. 0, or -errno with *problem. */
static int ask_primary(const struct sentinel_server *server, struct redis_client **client,
                       struct sentinel_entry *primary, char **problem)
{
    cleanup_strlist struct strlist reply = {0};
    int rc = sentinel_connect(server, client, problem);

    if (rc)
        return rc;
    rc = redis_command_args(*client, sentinel_deadline(server), &reply, "SENTINEL", "MASTER",
                            server->params->master_name);
    if (rc)
        *problem = xstrdup(rc == -EREMOTEIO ? redis_client_error_text(*client) : strerror(-rc));
    (void)sentinel_entries_read(&reply, primary, 1);
    return rc;
}

static enum ocf_exit check_quorum(const struct sentinel_server *server, struct redis_client *client)
{
    int rc = redis_command_args(client, sentinel_deadline(server), NULL, "SENTINEL", "CKQUORUM",
                                server->params->master_name);

    /* The other Sentinels may be starting too, and crm_mon would show the failure for minutes. */
    if (!rc || (server->context->in_cluster && proc_age_ms(&server->process) < MEET_MS))
        return OCF_SUCCESS;
    return ocf_fail(OCF_DEGRADED, "Sentinel cannot reach its quorum: %s",
                    rc == -EREMOTEIO ? redis_client_error_text(client) : strerror(-rc));
}

static enum ocf_exit look_at_sentinel(const struct sentinel_server *server,
                                      const struct sentinel_redis *redis)
{
    const struct ocf_context *context = server->context;
    cleanup_redis_client struct redis_client *client = NULL;
    cleanup_free char *problem = NULL;
    struct sentinel_entry primary = {.port = 0};
    int rc = ask_primary(server, &client, &primary, &problem);

    if (rc == -EUSERS)
        return ocf_fail(OCF_DEGRADED, "Sentinel runs, but has no connection left: %s", problem);
    if (rc)
        return ocf_fail(OCF_ERR_GENERIC, "Sentinel, pid %d, port %d, gives no answer: %s",
                        (int)server->process.pid, (int)server->params->port, problem);
    if (!context->is_probe && context->params_valid) {
        keep_feed(server);
        if (sentinel_settle(server, redis, client, primary.others, &problem))
            log_warning("Sentinel could not be set to the parameters: %s", problem);
    }
    if (primary.is_sdown && !context->is_probe &&
        sentinel_is_refused(server, redis, primary.host, primary.port))
        return ocf_fail(OCF_DEGRADED,
                        "compare %s with the other nodes': Redis at %s:%d refuses Sentinel's "
                        "password",
                        server->params->auth_file ? server->params->auth_file : "redis.conf",
                        primary.host, primary.port);
    return context->check_level >= OCF_CHECK_LEVEL_DEEP ? check_quorum(server, client)
                                                        : OCF_SUCCESS;
}

/* Clients ask the other Sentinels meanwhile. So each has its part of some seconds, in the order of
 * their keys. */
static void await_turn(const struct sentinel_server *server)
{
    const struct sentinel_identity *self = &server->self;
    int64_t count = 1, earlier = 0, wait_s;

    for (const char *key = self->others; (key = strchr(key, '>')); count++)
        earlier += strncmp(++key, self->key, strlen(self->key)) < 0;
    wait_s = (TURNS_S + earlier * TURNS_S / count - time(NULL) % TURNS_S) % TURNS_S;
    (void)deadline_sleep(deadline_in(deadline_left_ms(server->context->deadline) / 2),
                         wait_s * 1000);
}

/* Sentinel reads its certificates at its start only, and then learns whether Redis speaks TLS.
 * OCF_SUCCESS: what it has counts, but for what *is_new. */
static enum ocf_exit check_tls(const struct sentinel_server *server,
                               const struct sentinel_redis *redis, bool *is_new)
{
    const char *path = server->params->config;
    cleanup_redis_conf struct redis_conf *own = NULL;
    cleanup_free char *problem = NULL, *unread = NULL;
    cleanup_free char *spoke = state_file_read(server->context->run_dir, "tls");
    cleanup_tls_renewal struct tls_renewal renewal = {0};
    enum tls_renewal_state state = TLS_UNCHANGED;
    int rc = path ? redis_conf_read(path, &server->privileges, &own, &unread) : 0;

    tls_renewal_open(&renewal,
                     redis_conf_value(own, "tls-port") ? own
                     : redis->speaks_tls               ? redis->conf
                                                       : NULL,
                     &server->privileges, server->self.address, (int)server->params->port);
    renewal.loaded_ca_file = redis_tls_ca_copy(server->context, &renewal.client);
    if (!rc)
        state = tls_renewal_check(&renewal, (int64_t)proc_age_ms(&server->process), &problem);
    if (!rc && state == TLS_UNCHANGED && renewal.client.cert_file)
        redis_tls_ensure_copies(server->context, &renewal.client);
    if (state != TLS_SETTLING)
        (void)state_file_write(server->context->run_dir, CERTIFICATE_REFUSAL_FILE, problem);
    if (problem)
        return ocf_fail(OCF_DEGRADED, "%s; Sentinel goes on with the former certificate", problem);
    /* The former release left no note. */
    *is_new = state == TLS_READY || (spoke && str_starts(spoke, "yes") != redis->speaks_tls);
    return OCF_SUCCESS;
}

static enum ocf_exit sentinel_monitor(const struct ocf_context *context, const void *params)
{
    cleanup_sentinel_server struct sentinel_server server = {0};
    cleanup_sentinel_redis struct sentinel_redis redis = {0};
    enum proc_state state;
    bool is_new = false;
    enum ocf_exit rc;

    sentinel_server_open(&server, context, params);
    state = server_recorded(context, &server.process);
    if (state == PROC_GONE)
        end_feed(&server); /* Pacemaker may order no stop */
    if (state != PROC_ALIVE)
        return server_report_absence(context, state, &server.process, "Sentinel, pid",
                                     server.log_path);
    if (context->is_probe && !*server.self.id)
        return OCF_SUCCESS;
    server_log_trim(server.log_path);
    sentinel_redis_read(&server, &redis);
    if (*server.self.id) {
        rc = look_at_sentinel(&server, &redis);
        if (!rc && !context->is_probe && context->params_valid)
            rc = check_tls(&server, &redis, &is_new);
        if (!is_new)
            return rc;
        log_notice(
            "Sentinel is started again, since its certificates or Redis's use of TLS changed");
        await_turn(&server);
        /* The files may have changed again during the wait. */
        is_new = false;
        rc = check_tls(&server, &redis, &is_new);
        if (!is_new)
            return rc;
    }
    /* Or a build before this one has started it, and reached it in another way. */
    rc = replace_sentinel(&server, &redis);
    return rc && server_recorded(context, &server.process) == PROC_ALIVE ? OCF_DEGRADED : rc;
}

/* ---- reload-agent ---- */

/* A monitor tells Sentinel what is new. */
static enum ocf_exit sentinel_reload(const struct ocf_context *context, const void *params)
{
    enum ocf_exit rc = sentinel_monitor(context, params);

    return rc && rc != OCF_DEGRADED ? OCF_ERR_GENERIC : OCF_SUCCESS;
}

/* ---- stop ---- */

static enum ocf_exit sentinel_stop(const struct ocf_context *context, const void *params)
{
    cleanup_sentinel_server struct sentinel_server server = {0};

    sentinel_server_open(&server, context, params);
    (void)state_file_write(context->run_dir, CERTIFICATE_REFUSAL_FILE, NULL);
    end_feed(&server);
    if (server_recorded(context, &server.process) != PROC_UNKNOWN)
        return sentinel_end(&server, &server.process);
    return server_report_absence(context, PROC_UNKNOWN, &server.process, "Sentinel, pid",
                                 server.log_path);
}

/* ---- the tables ---- */

static const struct ocf_action sentinel_actions[] = {
    {.name = "start", .run = sentinel_start, .needs_valid_params = true, .timeout_s = 30},
    {.name = "stop", .run = sentinel_stop, .timeout_s = 30},
    {.name = "monitor", .run = sentinel_monitor, .timeout_s = 20, .interval_s = 5},
    {.name = "monitor", .timeout_s = 20, .interval_s = 23, .depth = 10},
    {.name = "reload-agent", .run = sentinel_reload, .timeout_s = 20},
    {.name = "validate-all", .run = sentinel_validate, .needs_valid_params = true, .timeout_s = 10},
    {.name = NULL},
};

static const struct ocf_agent sentinel_agent = {
    .name = "sentinel",
    .shortdesc = "Redis Sentinel beside Pacemaker",
    .longdesc =
        "Manages a Redis (or Valkey) Sentinel, as an anonymous clone with one on every "
        "node. It watches the primary of an ocf:redis-ha:redis resource, and is told "
        "when Pacemaker has promoted another server. A Sentinel that runs already is ended, "
        "and this one started in its place. Clients may ask and subscribe. Commands that "
        "change something are for root of this node. Its state is published as the node attributes "
        "<resource>-status, "
        "<resource>-master and <resource>-sentinels.",
    .params = sentinel_param_table,
    .params_size = sizeof(struct sentinel_params),
    .actions = sentinel_actions,
};

int main(int argc, char **argv)
{
    return ocf_main(&sentinel_agent, argc, argv);
}
