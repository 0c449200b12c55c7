// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The upstream may have renamed CONFIG, or forbid it. Each probe has a connection of its own,
 * because a proxy may lead to another server each time.
 */
#include "agents/redis/inspect/upstream.h"

#include "lib/ha/redis_resource/messages/differences.h"
#include "lib/ha/redis_resource/running/probe.h"
#include "lib/ha/resource/versions.h"
#include "lib/process/memory.h"
#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

/* The same dataset can be larger by this fraction on a replica. */
constexpr int MEMORY_TOLERANCE = 20;

#define set_problem(status, ...) snprintf((status)->problem, sizeof((status)->problem), __VA_ARGS__)

struct server {
    struct redis_info info;
    struct running_config config; /* It has the version and the modules. */
    struct strlist settings;      /* The reply to CONFIG GET, if that is allowed. */
    bool has_no_password, denies_config;
    bool is_unelectable; /* INFO shows a replica with priority 0. */
    bool needs_replicas; /* INFO shows min-replicas-to-write, and no supervision by systemd. */
    char *problem;
};

static void server_clear(struct server *server)
{
    running_config_clear(&server->config);
    strlist_clear(&server->settings);
    free(server->problem);
}

/* Returns a numeric setting, or -1 if it is unknown. */
static int setting_of(const struct server *server, const char *name)
{
    return (int)parse_leading(redis_field(&server->settings, name), INT32_MAX);
}

static const char *describe_error(const struct redis_client *client, int rc)
{
    return rc == -EREMOTEIO ? redis_client_error_text(client) : strerror(-rc);
}

/* Returns 0, or -errno with `problem` set. */
static int read_server(const struct redis_endpoint *endpoint, const char *settings,
                       struct deadline deadline, struct server *server)
{
    cleanup_redis_client struct redis_client *client = nullptr;
    cleanup_strlist struct strlist reply = {};
    int rc = redis_client_open(endpoint, deadline, &client, &server->problem);

    if (rc)
        return rc;
    server->has_no_password =
        !endpoint->password || redis_client_error(client) == REDIS_ERROR_OTHER;
    rc = redis_command_args(client, deadline, &server->settings, "CONFIG", "GET", settings);
    server->denies_config = rc == -EREMOTEIO && redis_client_error(client) == REDIS_ERROR_NOAUTH;
    if (!rc || rc == -EREMOTEIO)
        rc = redis_command_info(client, deadline, &reply);
    if (!rc)
        rc = redis_info_parse(reply.item[0], &server->info);
    if (rc) {
        server->problem = xasprintf("INFO has failed: %s", describe_error(client, rc));
        return rc;
    }
    server->is_unelectable = strstr(reply.item[0], "\nslave_priority:0\r");
    server->needs_replicas = strstr(reply.item[0], "\nmin_slaves_good_slaves:") &&
                             strstr(reply.item[0], "\nprocess_supervised:no\r");
    running_config_parse_info(&reply, &server->config);
    return 0;
}

/* redis-watch sets these two on all of its servers. INFO shows only the first, and only in a
 * replica. */
static bool is_of_cluster(const struct server *server)
{
    if (server->denies_config)
        return server->is_unelectable;
    return !setting_of(server, "replica-priority") && !setting_of(server, "repl-backlog-ttl");
}

static bool may_be_primary_of_cluster(const struct server *server)
{
    return server->denies_config && server->info.role == REDIS_ROLE_PRIMARY &&
           server->needs_replicas;
}

static int64_t dataset_size(const struct redis_info *info)
{
    return MAX(info->memory_used - info->memory_not_counted, 0);
}

/* A replica ignores maxmemory, and would evict keys or reject writes only when it is promoted. */
static bool exceeds_memory(const struct redis_info *own, const struct redis_info *source)
{
    int64_t limit =
        own->memory_limit ? own->memory_limit : MIN(own->system_memory, memory_limit(getpid()));

    /* A cache is always at its limit. */
    if (source->memory_limit && source->memory_limit <= limit)
        limit += limit / MEMORY_TOLERANCE;
    return limit && dataset_size(source) > limit;
}

static void describe(const struct server *upstream, struct upstream_status *status)
{
    const struct redis_info *info = &upstream->info;

    status->has_responded = true;
    status->is_cluster = is_of_cluster(upstream);
    status->is_primary = info->role == REDIS_ROLE_PRIMARY;
    status->lacks_history = status->is_primary && !info->aof_enabled && info->replid2_offset <= 0;
    status->needs_password = !upstream->has_no_password;
    status->server_port = info->port > 0 && info->port <= UINT16_MAX ? info->port : 0;
    status->ping_period_s =
        MIN(MAX(setting_of(upstream, "repl-ping-replica-period"), 0), UINT16_MAX);
    (void)sscanf(info->run_id, "%16" SCNx64, &status->run);
    status->keys = (uint64_t)info->keys;
    status->memory = (uint64_t)dataset_size(info);
    status->offset = (uint64_t)MAX(redis_info_offset(info), 0);
    status->replid2_offset = (uint64_t)MAX(info->replid2_offset - 1, 0);
    (void)redis_replid_parse(info->replid, &status->replid);
    (void)redis_replid_parse(info->replid2, &status->replid2);
}

static void check_compatibility(const struct server *own, const struct server *upstream,
                                struct upstream_status *status)
{
    cleanup_differences struct differences modules = {};
    int databases = setting_of(own, "databases");

    differences_find(&own->config, &upstream->config, nullptr, &modules);
    for_each_difference(difference, &modules) if (difference->is_harmful)
        set_problem(status, "%s on this node", difference->text);
    if (upstream->info.is_sentinel || upstream->info.is_cluster_enabled)
        set_problem(status, "it is a Sentinel, or a node of a Redis Cluster");
    else if (may_be_primary_of_cluster(upstream))
        set_problem(status,
                    "it may be the primary of a cluster, so use its port 6383. If it is not, "
                    "set min-replicas-to-write 0 there, or let the user run CONFIG GET");
    else if (!version_can_replicate(own->config.version, upstream->config.version))
        set_problem(status, "its version is %s, whose data %s on this node cannot load",
                    upstream->config.version, own->config.version);
    else if (databases > 0 && upstream->info.highest_database >= databases)
        set_problem(status, "it uses database %d, but this node has `databases %d`",
                    upstream->info.highest_database, databases);
}

/* A server that permits PSYNC rejects these arguments, and starts no transfer. */
static void check_permission(struct redis_endpoint endpoint, struct deadline deadline,
                             struct upstream_status *status)
{
    cleanup_redis_client struct redis_client *client = nullptr;
    cleanup_free char *problem = nullptr;

    if (redis_client_open(&endpoint, deadline, &client, &problem)) {
        set_problem(status, "the login for replication has failed: %s", problem);
        return;
    }
    if (redis_command_args(client, deadline, nullptr, "REPLCONF") == 0)
        (void)redis_command_args(client, deadline, nullptr, "PSYNC", "redis-ha-test", "0",
                                 "FAILOVER");
    if (str_starts(redis_client_error_text(client), "NOPERM "))
        set_problem(status, "its user needs +replconf +psync: %s", redis_client_error_text(client));
    else if (redis_error_is_permanent(redis_client_error_text(client)))
        set_problem(status, "it blocks replication, so use redis-ha restore: %s",
                    redis_client_error_text(client));
}

static enum upstream_state find_state(const struct redis_info *info, struct upstream_status *status)
{
    if (info->loading)
        set_problem(status, "it is loading its data");
    else if (redis_has_retired(info))
        return UPSTREAM_RETIRED;
    else if (!status->is_primary && !info->link_up)
        set_problem(status, "it is a replica without a link to a primary");
    else if (status->is_primary && status->is_cluster)
        set_problem(status, "it is the primary of a cluster, whose WAIT would count this one");
    return *status->problem ? UPSTREAM_UNUSABLE : UPSTREAM_READY;
}

void upstream_examine(const struct redis_endpoint *upstream,
                      const struct redis_endpoint *as_replica, const struct redis_endpoint *local,
                      struct deadline deadline, struct upstream_status *status)
{
    __attribute__((cleanup(server_clear))) struct server remote = {}, own = {};
    int rc =
        read_server(upstream, "repl*", deadline_in(deadline_left_ms(deadline) * 2 / 3), &remote);

    status->state = UPSTREAM_UNUSABLE;
    if (read_server(local, "databases", deadline, &own)) {
        set_problem(status, "the local server cannot be queried: %s", own.problem);
        return;
    }
    status->exceeds_memory = exceeds_memory(&own.info, rc ? &own.info : &remote.info);
    if (rc) {
        set_problem(status, "%s", remote.problem);
        return;
    }
    describe(&remote, status);
    status->has_lag = !own.info.loading && str_eq(own.info.replid, remote.info.replid);
    if (status->has_lag)
        status->lag_bytes =
            (uint64_t)MAX((int64_t)status->offset - redis_info_offset(&own.info), 0);
    if (as_replica)
        check_permission(*as_replica, deadline, status);
    check_compatibility(&own, &remote, status);
    status->is_compatible = !*status->problem;
    status->state = find_state(&remote.info, status);
}
