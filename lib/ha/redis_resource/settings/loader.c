// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Combines the parameters, redis.conf and the state files, and validates the result for `start` and
 * `validate-all`. The port and the TLS settings are validated in port.c.
 */
#include "lib/ha/redis_resource/settings/loader.h"
#include "lib/corosync/votes.h"
#include "lib/ha/findings/findings.h"

#include "lib/base/file.h"
#include "lib/ha/protocol/protocol.h"
#include "lib/ha/redis_resource/settings/aof_settings.h"
#include "lib/ha/redis_resource/settings/port.h"
#include "lib/ha/redis_resource/settings/state_files.h"
#include "lib/ha/resource/address.h"
#include "lib/ha/resource/process.h"
#include "lib/ha/resource/product.h"
#include "lib/ha/resource/versions.h"
#include "lib/pacemaker/cib.h"
#include "lib/process/listeners.h"
#include "lib/redis/tls.h"
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#define LOOPBACK  "127.0.0.1"
#define LOOPBACK6 "::1"
constexpr int CONNECT_MS = 500; /* The timeout for each listening socket that is tried. */
constexpr int FILES_MAX = 10000;

const char *redis_config_default(void)
{
    return product_default_config(product_default_program(PROGRAM_SERVER));
}

static enum redis_mode find_mode(const struct ocf_context *context)
{
    if (!context->in_cluster && !context->is_promotable)
        return REDIS_MODE_STANDALONE;
    return context->is_promotable || context->is_clone ? REDIS_MODE_PROMOTABLE : REDIS_MODE_PLAIN;
}

/*
 * Returns the address for local connections. Loopback is preferred if the server listens there,
 * because protected mode rejects all other clients.
 */
static const char *local_host(const struct redis_server *server)
{
    const char *first = nullptr;

    if (*server->local)
        return server->local;
    if (!server->conf || redis_conf_bind(server->conf, LOOPBACK) == REDIS_BIND_COVERED)
        return LOOPBACK;
    if (redis_conf_bind(server->conf, server->address) == REDIS_BIND_COVERED)
        return server->address;
    if (redis_conf_bind(server->conf, LOOPBACK6) == REDIS_BIND_COVERED)
        return LOOPBACK6;
    first = redis_conf_argument(server->conf, "bind", 0);
    if (!first)
        return LOOPBACK;
    /* In a `bind` directive, a leading dash marks an address as optional. */
    return first[0] == '-' ? first + 1 : first;
}

static void find_socket(struct redis_server *server)
{
    cleanup_free char *path = nullptr;

    if (server->port || *server->local || !server->conf)
        return;
    path = redis_conf_path(server->conf, "unixsocket");
    snprintf(server->local, sizeof(server->local), "%s", path ? path : "");
}

static void fill_endpoint(struct redis_server *server)
{
    server->endpoint = (struct redis_endpoint){
        .host = local_host(server),
        .port = server->port,
        .unix_path = server->port == 0 && *server->local ? server->local : nullptr,
        .username = server->credentials.username,
        .password = server->credentials.password,
        .tls = server->uses_tls ? &server->tls_files : nullptr,
        .user = &server->privileges,
    };
}

/*
 * A cluster gets its administrator without a new parameter, for which Pacemaker would restart all
 * servers. While it is being converted, redis.conf has the user before the file exists.
 */
static const char *default_auth_file(const struct redis_conf *conf)
{
    bool is_converted = redis_conf_has_user(conf, MONITOR_USER) &&
                        str_eq(redis_conf_value(conf, "masteruser"), ADMIN_USER);

    if (conf && !redis_conf_has_user(conf, ADMIN_USER))
        return nullptr;
    return is_converted || access(ADMIN_AUTH_FILE, F_OK) == 0 ? ADMIN_AUTH_FILE : nullptr;
}

/*
 * As the default user, the agent would report missing permissions that applications must not get.
 * A start still fails for the file.
 */
static void fall_back_on_replication_login(struct redis_server *server)
{
    if (!str_eq(redis_conf_value(server->conf, "masteruser"), ADMIN_USER))
        return;
    server->credentials.username = xstrdup(ADMIN_USER);
    server->credentials.password = xstrdup(redis_conf_value(server->conf, "masterauth"));
}

void redis_server_open(struct redis_server *server, const struct ocf_context *context,
                       const struct redis_params *params)
{
    memset(server, 0, sizeof(*server));
    server->context = context;
    server->params = params;
    server->mode = find_mode(context);
    server->binary = params->binary ? params->binary : product_default_program(PROGRAM_SERVER);
    server->config = params->config ? params->config : product_default_config(server->binary);
    server->privileges = server_privileges(context, params->user, server->binary);
    server->response_timeout_ms = deadline_left_ms(context->deadline) / 3;
    if (server->response_timeout_ms > params->down_after_ms)
        server->response_timeout_ms = params->down_after_ms;
    if (server->config)
        server->conf_error = redis_conf_read(server->config, &server->privileges, &server->conf,
                                             &server->conf_problem);
    server->auth_file = params->auth_file ? params->auth_file : default_auth_file(server->conf);
    if (server->auth_file)
        server->auth_error =
            credentials_read(server->auth_file, &server->credentials, &server->auth_problem);
    if (server->auth_error && !params->auth_file)
        fall_back_on_replication_login(server);
    credentials_complete(&server->credentials, server->conf);
    snprintf(server->address, sizeof(server->address), "%s", LOOPBACK);
    redis_load_endpoint(server);
    redis_port_find(server);
    find_socket(server);
    redis_load_user_settings(server);
    fill_endpoint(server);
}

void redis_server_close(struct redis_server *server)
{
    redis_conf_free(&server->conf);
    credentials_clear(&server->credentials);
    redis_tls_files_clear(&server->tls_files);
    free(server->conf_problem);
    free(server->auth_problem);
}

static bool has_same_credentials(const struct redis_server *a, const struct redis_server *b)
{
    const char *const pairs[][2] = {
        {a->credentials.username, b->credentials.username},
        {a->credentials.password, b->credentials.password},
        {a->tls_files.ca_file, b->tls_files.ca_file},
        {a->tls_files.ca_dir, b->tls_files.ca_dir},
        {a->tls_files.cert_file, b->tls_files.cert_file},
        {a->tls_files.key_file, b->tls_files.key_file},
        {a->tls_files.key_password, b->tls_files.key_password},
    };

    for (size_t i = 0; i < ARRAY_SIZE(pairs); i++) {
        if (!str_eq(pairs[i][0], pairs[i][1]))
            return false;
    }
    return true;
}

bool redis_server_reload(struct redis_server *server)
{
    struct redis_server previous = *server;
    bool has_changed;

    /* The struct is reopened in place because it contains pointers into itself. */
    redis_server_open(server, previous.context, previous.params);

    /* The running server keeps the values that it was started with. */
    server->priority = previous.priority;
    server->min_replicas = previous.min_replicas;
    if (server->conf_error || server->auth_error || !str_eq(server->config, previous.config)) {
        redis_server_close(server);
        *server = previous;
        return false;
    }
    has_changed = !has_same_credentials(server, &previous);
    redis_server_close(&previous);
    return has_changed;
}

int redis_server_locate(struct redis_server *server, char **problem)
{
    const struct ocf_context *context = server->context;
    int rc = node_address(context, server->params->address, server->address,
                          sizeof(server->address), problem);

    /* A remote node has no Corosync, but loopback is enough for a server without replicas. */
    if (rc == -ENOTCONN && server->mode != REDIS_MODE_PROMOTABLE) {
        free(steal_pointer(problem));
        rc = 0;
    }
    fill_endpoint(server);
    return rc;
}

bool redis_server_find_listener(struct redis_server *server, const struct proc_id *id)
{
    cleanup_listeners struct listeners all = {};
    int rc = listeners_read(&all);

    for (size_t i = 0; i < all.count && !server->has_moved; i++) {
        struct listener *listener = &all.listener[i];
        cleanup_redis_client struct redis_client *client = nullptr;
        cleanup_free char *problem = nullptr;

        if (listeners_check(&(struct listeners){.count = 1, .listener = listener}, id->pid))
            continue;
        server->port = listener->port;
        snprintf(server->local, sizeof(server->local), "%s", listener->address);
        fill_endpoint(server);
        rc = redis_client_open(&server->endpoint, deadline_in(CONNECT_MS), &client, &problem);
        server->has_moved = rc == 0 || redis_client_was_refused(rc);
    }
    return server->has_moved;
}

bool redis_binary_is_script(const char *path)
{
    cleanup_close int fd = open(path, O_RDONLY | O_CLOEXEC);
    char start[2];

    if (fd < 0 || read(fd, start, sizeof(start)) != sizeof(start))
        return false;
    return memcmp(start, "#!", sizeof(start)) == 0;
}

static enum ocf_exit validate_binary(const struct redis_server *server)
{
    enum ocf_exit rc = server_check_program(server->binary, "redis-server or valkey-server");

    if (rc)
        return rc;
    if (redis_binary_is_script(server->binary))
        return ocf_fail(OCF_ERR_ARGS,
                        "binary: \"%s\" is a script; expected redis-server or valkey-server itself",
                        server->binary);
    return OCF_SUCCESS;
}

/*
 * Returns true if `path` is a FIFO or a character device other than the null device. Redis could
 * block on such a file forever. Paths in /dev are not checked, because names such as /dev/stdout
 * refer to different files in the agent and in the server.
 */
static bool may_block(const char *path)
{
    struct stat st;

    if (!path || str_starts(path, "/dev/"))
        return false;
    if (stat(path, &st) < 0)
        return false;
    if (S_ISCHR(st.st_mode))
        return st.st_rdev != makedev(1, 3);
    return S_ISFIFO(st.st_mode);
}

/*
 * Returns a file that the server would open and may block on, or NULL. The caller frees the path.
 */
static char *find_fifo(const struct redis_server *server)
{
    static const char *const keys[] = {"logfile", "pidfile", "dbfilename", "appendfilename"};
    cleanup_privileges struct privileges before = privileges_assume(&server->privileges);
    const char *name = redis_conf_value(server->conf, "appenddirname");
    cleanup_free char *directory =
        xasprintf("%s/%s", redis_conf_data_dir(server->conf), name ? name : "appendonlydir");
    cleanup_closedir DIR *files = opendir(directory);
    const struct dirent *entry;

    for (size_t i = 0; i < ARRAY_SIZE(keys); i++) {
        cleanup_free char *path = redis_conf_path(server->conf, keys[i]);

        if (may_block(path))
            return steal_pointer(&path);
    }
    if (!files)
        return nullptr;
    for (int i = 0; i < FILES_MAX && (entry = readdir(files)); i++) {
        cleanup_free char *path = xasprintf("%s/%s", directory, entry->d_name);

        if (may_block(path))
            return steal_pointer(&path);
    }
    return nullptr;
}

static bool needs_data_dir(const struct redis_server *server)
{
    /* A replica stores the RDB file of a full sync there, even without persistence. */
    if (server->mode == REDIS_MODE_PROMOTABLE)
        return true;
    return redis_conf_value(server->conf, "dir") || redis_conf_is_persistent(server->conf);
}

static enum ocf_exit validate_paths(const struct redis_server *server, const char *user)
{
    cleanup_free char *fifo = find_fifo(server);
    const char *dir = redis_conf_data_dir(server->conf);
    const char *written = redis_conf_value(server->conf, "dir");

    if (fifo)
        return ocf_fail(OCF_ERR_ARGS, "config: \"%s\" is a FIFO or a terminal; expected a file",
                        fifo);
    if (!needs_data_dir(server) || server_user_access(user, dir, W_OK | X_OK) != -EACCES)
        return OCF_SUCCESS;
    if (!str_starts(written, "/"))
        return ocf_fail(OCF_ERR_ARGS,
                        "config: dir: user %s cannot write to \"%s\" (the server starts in /); "
                        "expected an absolute path",
                        user, written ? written : "./");
    return ocf_fail(OCF_ERR_ARGS,
                    "config: dir: user %s cannot write to \"%s\"; expected it to own that", user,
                    dir);
}

/* If the version is unknown, the server will judge its files itself. */
static bool may_be_valkey_9(const struct redis_server *server)
{
    cleanup_free char *version = nullptr;

    if (product_of(server->binary) != &products[PRODUCT_VALKEY])
        return false;
    version = software_query_version(SOFTWARE_REDIS, server->binary, &server->privileges);
    return !version || strverscmp(version, "9") >= 0;
}

static enum ocf_exit validate_config(const struct redis_server *server)
{
    const char *user = server_user(server->params->user, server->binary);
    const char *problem;
    int rc;

    if (!server->config)
        return ocf_fail(OCF_ERR_INSTALLED, "config: not set, and no redis.conf or valkey.conf is "
                                           "in the default locations; set config");
    rc = server_user_access(user, server->config, R_OK);
    if (rc)
        return ocf_fail(ocf_exit_from_errno(rc),
                        "config: user %s cannot read \"%s\": %s; expected a redis.conf", user,
                        server->config, strerror(-rc));
    if (!server->conf)
        return ocf_fail(ocf_exit_from_errno(server->conf_error), "config: %s",
                        server->conf_problem);
    problem = redis_conf_problem_without_valkey_9(server->conf);
    if (problem && !may_be_valkey_9(server))
        return ocf_fail(OCF_ERR_ARGS, "config: %s", problem);
    return validate_paths(server, user);
}

static enum ocf_exit validate_files(const struct redis_server *server)
{
    enum ocf_exit rc = validate_binary(server);

    if (rc)
        return rc;
    rc = server_check_user(server_user(server->params->user, server->binary));
    if (rc)
        return rc;
    rc = validate_config(server);
    if (rc)
        return rc;
    if (server->auth_problem)
        return ocf_fail(ocf_exit_from_errno(server->auth_error), "%s", server->auth_problem);
    return OCF_SUCCESS;
}

/*
 * In protected mode, Redis rejects remote connections as long as the default user has no password,
 * even if other users have one.
 */
static bool is_protected(const struct redis_conf *conf)
{
    return !redis_conf_equals(conf, "protected-mode", "no") && redis_conf_is_passwordless(conf);
}

/* A distribution's redis.conf has both obstacles, and the operator should learn of them at once. */
static enum ocf_exit validate_not_local_only(const struct redis_server *server)
{
    cleanup_free char *detail = nullptr, *reason = nullptr;

    if (redis_conf_bind(server->conf, server->address) != REDIS_BIND_MISSING ||
        !is_protected(server->conf))
        return OCF_SUCCESS;
    detail = xasprintf("config: `bind` lacks this node's address, and protected mode needs a "
                       "password (%s)",
                       server->config);
    reason = finding_reason(FINDING_NODE_NOT_SET_UP, "detail", detail);
    return ocf_fail(OCF_ERR_ARGS, "%s", reason);
}

static enum ocf_exit validate_protected_mode(const struct redis_server *server)
{
    const char *aclfile = redis_conf_value(server->conf, "aclfile");

    if (!is_protected(server->conf))
        return OCF_SUCCESS;
    if (aclfile)
        return ocf_fail(OCF_ERR_ARGS,
                        "config: replicas would be rejected; give `user default` a password "
                        "in the aclfile %s",
                        aclfile);
    return ocf_fail(OCF_ERR_ARGS,
                    "config: no password, so replicas are rejected; set requirepass and "
                    "masterauth, or protected-mode no, in %s",
                    server->config);
}

static enum ocf_exit validate_bind(const struct redis_server *server)
{
    cleanup_free char *bind = redis_conf_bind_text(server->conf);

    switch (redis_conf_bind(server->conf, server->address)) {
    case REDIS_BIND_COVERED:
        break;
    case REDIS_BIND_MISSING:
        return ocf_fail(OCF_ERR_ARGS, "config: %s has `bind %s`; expected it to include %s or *",
                        server->config, bind, server->address);
    case REDIS_BIND_UNKNOWN:
        return ocf_fail(OCF_ERR_GENERIC,
                        "config: cannot resolve a name in `bind %s` in %s; use %s instead", bind,
                        server->config, server->address);
    }
    return OCF_SUCCESS;
}

/*
 * Rejects a server beyond the number that the protocol supports, which leaves the running ones
 * undisturbed. Nodes that only provide a quorum vote do not count. A proxy node has no server.
 */
static enum ocf_exit validate_server_count(const struct redis_server *server)
{
    const struct ocf_context *context = server->context;
    cleanup_free char *status = xasprintf("%s-status", context->instance);
    struct nodes nodes;
    size_t others = 0;

    if (redis_server_is_watched(server) && votes_local_is_proxy())
        return ocf_fail(OCF_ERR_INSTALLED,
                        "%s has no vote, so it is a proxy node; ban %s from it, or give it a vote",
                        context->node, context->instance);
    if (context->in_cluster && nodes_read(&nodes) == 0 && nodes.count > REDIS_MEMBERS_MAX)
        (void)attr_count_others(context->node, status, "down", context->deadline, &others);
    if (others < REDIS_MEMBERS_MAX)
        return OCF_SUCCESS;
    return ocf_fail(
        OCF_ERR_GENERIC,
        "set clone-max=%d: the maximum number of %s servers is already running on other nodes",
        REDIS_MEMBERS_MAX, context->instance);
}

static enum ocf_exit validate_for_replicas(const struct redis_server *server)
{
    enum ocf_exit rc;

    if (!server->context->is_promotable)
        return ocf_fail(OCF_ERR_CONFIGURED, "the clone is not promotable, so no server can become "
                                            "primary; expected meta promotable=true");
    if (server->port == 0)
        return ocf_fail(OCF_ERR_ARGS,
                        "port: 0 in %s; expected a TCP port, which replication requires",
                        server->config);
    rc = validate_not_local_only(server);
    if (rc)
        return rc;
    rc = validate_bind(server);
    if (rc)
        return rc;
    rc = validate_protected_mode(server);
    if (rc)
        return rc;
    return validate_server_count(server);
}

enum ocf_exit redis_server_validate(const struct redis_server *server)
{
    enum ocf_exit rc = validate_files(server);

    if (rc)
        return rc;
    rc = redis_port_validate(server);
    if (rc)
        return rc;
    rc = aof_settings_validate(server);
    if (rc)
        return rc;
    if (server->mode != REDIS_MODE_PLAIN &&
        redis_conf_equals(server->conf, "cluster-enabled", "yes"))
        return ocf_fail(OCF_ERR_ARGS,
                        "config: cluster-enabled yes in %s; expected no, because Redis Cluster "
                        "manages its own failover",
                        server->config);
    if (server->port == 0 && !server->endpoint.unix_path)
        return ocf_fail(OCF_ERR_ARGS,
                        "port: 0 and no `unixsocket` in %s; expected a port or a socket",
                        server->config);
    if (server->params->upstream && server->mode == REDIS_MODE_PLAIN)
        return ocf_fail(OCF_ERR_ARGS,
                        "upstream: \"%s\" is set on a plain resource; expected a promotable clone",
                        server->params->upstream);
    return server->mode == REDIS_MODE_PROMOTABLE ? validate_for_replicas(server) : OCF_SUCCESS;
}
