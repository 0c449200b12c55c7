// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Collects what Sentinel needs from the Redis resource: its credentials, TLS settings and primary,
 * and the default for down_after. redis.conf belongs to the Redis user, so it is read with that
 * user's privileges.
 */
#include "agents/sentinel/server/sentinel.h"

#include "config.h"
#include "lib/base/file.h"
#include "lib/base/log.h"
#include "lib/ha/redis_resource/messages/report.h"
#include "lib/ha/redis_resource/settings/state_files.h"
#include "lib/ha/resource/helper.h"
#include "lib/pacemaker/effective.h"
#include "lib/process/interfaces.h"
#include "lib/redis/tls.h"
#include <errno.h>

constexpr int DOWN_AFTER_MS = 1000;
constexpr int WATCH_MS = 200; /* This is enough because redis-watch never blocks. */
constexpr int CONNECT_MS = 500;

static bool read_endpoint(const struct sentinel_server *server, struct redis_saved_endpoint *saved)
{
    cleanup_free char *directory = xasprintf(RHA_RUN_DIR "/redis/%s", server->redis);

    return redis_read_endpoint(directory, saved);
}

/*
 * Records a file's inode, modification time and size. Call this before reading the file, so that a
 * concurrent change is detected the next time.
 */
static void add_file_stamp(struct sentinel_redis *redis, const char *path)
{
    cleanup_free char *before = redis->file_stamps, *stamp = file_stamp(path);

    redis->file_stamps = xasprintf("%s%s", before ? before : "", stamp);
}

/* Returns the Redis user's privileges, which its agent saves. */
static struct privileges redis_privileges(const struct sentinel_server *server)
{
    cleanup_free char *path = xasprintf(RHA_RUN_DIR "/redis/%s/" PRIVILEGES_FILE, server->redis);
    struct privileges privileges;

    return privileges_load(path, &privileges) == 0 ? privileges : server->privileges;
}

static void read_conf(const struct sentinel_server *server, const char *path,
                      struct sentinel_redis *redis)
{
    const struct privileges privileges = redis_privileges(server);
    cleanup_free char *problem = nullptr;

    add_file_stamp(redis, path);
    if (redis_conf_read(path, &privileges, &redis->conf, &problem) < 0)
        log_debug("Could not read the Redis resource's configuration: %s", problem);
}

/* Reads the configuration and credentials of the Redis resource. */
static void read_resource(const struct sentinel_server *server, struct sentinel_redis *redis)
{
    struct redis_saved_endpoint saved;
    cleanup_free char *problem = nullptr;
    struct credentials *own = &redis->credentials, inherited = {};
    const char *auth_file = saved.auth_file, *config = saved.config;

    (void)read_endpoint(server, &saved);
    redis->uses_tls = saved.uses_tls;
    if (!str_is_empty(config))
        read_conf(server, config, redis);
    if (own->username || own->password || own->monitor_password)
        return;
    if (redis_conf_has_user(redis->conf, MONITOR_USER))
        auth_file = CLIENT_AUTH_FILE;
    if (!str_is_empty(auth_file)) {
        add_file_stamp(redis, auth_file);
        if (credentials_read(auth_file, &inherited, &problem) < 0)
            log_debug("Could not read the Redis resource's credentials: %s", problem);
    }
    if (!inherited.password)
        credentials_complete(&inherited, redis->conf);
    own->username = steal_pointer(&inherited.username);
    own->password = steal_pointer(&inherited.password);
    own->monitor_password = steal_pointer(&inherited.monitor_password);
    credentials_clear(&inherited);
}

static void prefer_monitor_user(struct credentials *credentials)
{
    if (!credentials->monitor_password)
        return;
    str_replace(&credentials->username, MONITOR_USER);
    secret_free(credentials->password);
    credentials->password = steal_pointer(&credentials->monitor_password);
}

void sentinel_redis_read(const struct sentinel_server *server, struct sentinel_redis *redis)
{
    const char *auth_file = server->params->auth_file;

    *redis = (struct sentinel_redis){};
    if (auth_file) {
        add_file_stamp(redis, auth_file);
        redis->error = credentials_read(auth_file, &redis->credentials, &redis->problem);
    }
    read_resource(server, redis);
    prefer_monitor_user(&redis->credentials);
}

void sentinel_redis_clear(struct sentinel_redis *redis)
{
    credentials_clear(&redis->credentials);
    redis_conf_free(&redis->conf);
    free(redis->problem);
    free(redis->file_stamps);
}

/* Returns a parameter of the Redis resource, which the caller frees, or NULL. */
static char *read_param(const struct sentinel_server *server, const char *name)
{
    cleanup_free char *path = xasprintf(RHA_RUN_DIR "/redis/%s/watch.params", server->redis);

    return helper_params_value(path, name);
}

int64_t sentinel_derived_down_after_ms(const struct sentinel_server *server)
{
    cleanup_free char *value = read_param(server, "down_after");
    int64_t ms;

    return parse_int64(value, 2, INT32_MAX, &ms) == 0 ? ms / 2 : DOWN_AFTER_MS;
}

/* Does the same for a Redis that has not started yet. `part` selects an attribute of its VALUE. */
static char *find_param(const struct sentinel_server *server, const char *name, const char *part)
{
    cleanup_free char *xpath =
        xasprintf("//primitive[@id='%s']/param[@name='%s']/@%s", server->redis, name, part);
    cleanup_strlist struct strlist values = {};
    char *value = read_param(server, name);

    if (value || !server->context->in_cluster)
        return value;
    (void)effective_values(xpath, server->context->deadline, &values);
    return values.count ? xstrdup(values.item[0]) : nullptr;
}

static int announced_port(const struct sentinel_server *server, int server_port)
{
    cleanup_free char *gate_only = find_param(server, "gate_only", "boolean");
    cleanup_free char *gate_port = nullptr;
    int64_t port;

    if (!str_eq(gate_only, "true"))
        return server_port;
    gate_port = find_param(server, "gate_port", "value");
    return parse_int64(gate_port, 1, UINT16_MAX, &port) == 0 ? (int)port
                                                             : server_port + GATE_PORT_OFFSET;
}

void sentinel_find_primary(const struct sentinel_server *server, const char *address,
                           char node[NODE_NAME_SIZE], char host[HOST_SIZE], int *port)
{
    struct redis_saved_endpoint saved;
    const struct report_node *primary = nullptr;
    struct report report;

    if (report_query(server->redis, REPORT_NOW, deadline_in(WATCH_MS), &report) == 0)
        primary = report_find(&report, report.primary);
    if (primary && *primary->host) {
        snprintf(node, 256, "%s", primary->name);
        snprintf(host, 256, "%s", primary->host);
        *port = announced_port(server, primary->port);
        return;
    }
    snprintf(node, 256, "%s", server->context->node ? server->context->node : "");
    if (read_endpoint(server, &saved)) {
        snprintf(host, 256, "%s", saved.address);
        *port = announced_port(server, saved.port);
        return;
    }
    snprintf(host, 256, "%s", address);
    *port = announced_port(server, REDIS_PORT);
}

bool sentinel_is_password_rejected(const struct sentinel_server *server,
                                   const struct sentinel_redis *redis, const char *host, int port)
{
    cleanup_tls_files struct redis_tls_files files = {};
    const struct privileges privileges = redis_privileges(server);
    const struct redis_endpoint endpoint = {
        .host = host,
        .port = port,
        .username = redis->credentials.username,
        .password = redis->credentials.password,
        .tls = redis->uses_tls ? &files : nullptr,
        .user = address_is_local(host) ? &privileges : nullptr,
    };
    struct deadline deadline = deadline_min(server->context->deadline, deadline_in(CONNECT_MS));
    cleanup_redis_client struct redis_client *client = nullptr;
    cleanup_free char *problem = nullptr;

    redis_tls_files_find(redis->conf, &privileges, nullptr, nullptr, nullptr, false, &files);
    return redis_client_open(&endpoint, deadline, &client, &problem) == -EACCES;
}
