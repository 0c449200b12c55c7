// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Generates sentinel.conf before each start. The lines of the `config` file come first and the
 * agent's lines last, so that the agent's take precedence. The files that it includes are copied
 * too, and so is its `aclfile`, which Sentinel would not accept beside the agent's users. State
 * that another Sentinel has saved is omitted: its ID, its epochs, and addresses that may have been
 * reassigned since. An omitted line is replaced by an empty one, so that the line numbers in
 * Sentinel's error messages can be traced back.
 */
#include "agents/sentinel/server/sentinel.h"

#include "config.h"
#include "lib/base/file.h"
#include "lib/ha/resource/address.h"
#include "lib/redis/tls.h"
#include <errno.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>

#define TRAVERSE_MODE 0711 /* Other users may traverse the directory, but not list it. */
#define AGENT_STATE   RHA_STATE_DIR "/sentinel"

/* ---- parameter `config` ---- */

/* Returns true if the configuration requires a password from clients. */
static bool has_password(const struct redis_conf *config)
{
    const char *rule;

    for (size_t i = 0; (rule = redis_conf_argument(config, "user", i)); i++)
        if (*rule == '>' || *rule == '#')
            return true;
    return redis_conf_value(config, "requirepass");
}

enum ocf_exit sentinel_read_config(const struct sentinel_server *server,
                                   const struct sentinel_redis *redis, struct redis_conf **config)
{
    const char *path = server->params->config;
    int port = (int)server->params->port;
    cleanup_free char *problem = nullptr;
    int rc = path ? redis_conf_read(path, &server->privileges, config, &problem) : 0;

    if (rc)
        return ocf_fail(ocf_exit_from_errno(rc), "config: %s; expected a sentinel.conf", problem);
    if (!path)
        return OCF_SUCCESS;
    if (has_password(*config) && !redis->credentials.sentinel_password)
        return ocf_fail(
            OCF_ERR_ARGS,
            "config: %s sets a password for clients; expected it as sentinel_password in auth_file",
            path);
    /* Clients expect Sentinel on the file's port, and a takeover would miss one that runs there. */
    if (redis_conf_number(*config, "port", 0, 65535, port) != port &&
        redis_conf_number(*config, "tls-port", 0, 65535, 0) != port)
        return ocf_fail(OCF_ERR_ARGS,
                        "port: %d, but %s has port %s; expected the same port in both", port, path,
                        redis_conf_value(*config, "port"));
    return OCF_SUCCESS;
}

/* Returns true if the agent defines the ACL user itself. */
static bool is_managed_user(const char *name)
{
    return str_eq(name, "default") || str_eq(name, SENTINEL_USER) || str_eq(name, SENTINEL_PEERS);
}

/*
 * Returns true if a line of the `config` file holds saved state or a setting that the agent owns.
 */
static bool is_omitted(const struct strlist *line, const struct sentinel_server *server,
                       const struct sentinel_redis *redis)
{
    static const char *const state_directives[] = {"myid",          "current-epoch", "config-epoch",
                                                   "leader-epoch",  "known-replica", "known-slave",
                                                   "known-sentinel"};
    const char *directive;

    if (line->count < 2)
        return false;
    directive = line->item[1];
    if (strcasecmp(line->item[0], "aclfile") == 0)
        return true;
    if (strcasecmp(line->item[0], "user") == 0)
        return is_managed_user(directive);
    if (strcasecmp(line->item[0], "sentinel") != 0)
        return false;
    for (size_t i = 0; i < ARRAY_SIZE(state_directives); i++)
        if (strcasecmp(directive, state_directives[i]) == 0)
            return true;
    if (!str_eq(line->item[2], server->params->master_name))
        return false;
    if (strcasecmp(directive, "monitor") == 0)
        return true;
    return redis->credentials.password && strncasecmp(directive, "auth-", strlen("auth-")) == 0;
}

struct copy {
    const struct sentinel_server *server;
    const struct sentinel_redis *redis;
    FILE *out;
};

/* The words are quoted again, because those of an ACL file follow other rules. */
static void copy_line(const struct redis_conf_directive *line, void *data)
{
    const struct copy *copy = data;
    size_t count = is_omitted(line->words, copy->server, copy->redis) ? 0 : line->words->count;

    for (size_t i = 0; i < count; i++) {
        cleanup_secret char *quoted = redis_conf_quote(line->words->item[i]);

        fprintf(copy->out, "%s%s", i ? " " : "", quoted);
    }
    fputc('\n', copy->out);
}

/* ---- the agent's lines ---- */

/* Writes nothing if `value` is NULL. */
static void write_directive(const char *key, const char *value, FILE *out)
{
    cleanup_free char *quoted = value ? redis_conf_quote(value) : nullptr;

    if (quoted)
        fprintf(out, "%s %s\n", key, quoted);
}

/* Copies the TLS settings that Sentinel needs as a server and as a client from redis.conf. */
static void write_tls(const struct redis_conf *conf, FILE *out)
{
    static const char *const paths[] = {REDIS_TLS_PATH_SETTINGS};
    static const char *const options[] = {"tls-key-file-pass",
                                          "tls-client-key-file-pass",
                                          "tls-alt-key-file-pass",
                                          "tls-auth-clients",
                                          "tls-expected-peer-name",
                                          "tls-groups",
                                          "tls-groups-mode",
                                          "tls-protocols",
                                          "tls-ciphers",
                                          "tls-ciphersuites",
                                          "tls-prefer-server-ciphers"};

    if (!conf)
        return;
    for (size_t i = 0; i < ARRAY_SIZE(paths); i++) {
        cleanup_free char *path = redis_conf_path(conf, paths[i]);

        write_directive(paths[i], path, out);
    }
    for (size_t i = 0; i < ARRAY_SIZE(options); i++)
        write_directive(options[i], redis_conf_value(conf, options[i]), out);
}

/*
 * Writes the port and TLS directives. Sentinel has a single TLS switch for all outgoing
 * connections, so it must use TLS if Redis does. The settings come from redis.conf, unless the
 * `config` file has its own tls-port.
 */
static void write_port(const struct sentinel_server *server, const struct sentinel_redis *redis,
                       const struct redis_conf *config, FILE *out)
{
    int port = (int)server->params->port;

    if (redis->uses_tls)
        fprintf(out, "tls-replication yes\n");
    if (redis_conf_value(config, "tls-port"))
        return;
    fprintf(out, redis->uses_tls ? "port 0\ntls-port %d\n" : "port %d\n", port);
    if (redis->uses_tls)
        write_tls(redis->conf, out);
}

/*
 * Writes the ACL users. The default user stays disabled until sentinel_configure() has set its
 * permissions.
 */
static void write_users(const struct sentinel_identity *self, FILE *out)
{
    fprintf(out,
            "user default off\nuser " SENTINEL_USER " on >%s ~* &* +@all\nuser " SENTINEL_PEERS
            " on resetchannels &__sentinel__:hello +ping +publish +client|setname "
            "+sentinel|is-master-down-by-addr%s\n",
            self->secret, self->peer_keys);
    fprintf(out, "sentinel sentinel-user " SENTINEL_PEERS "\nsentinel sentinel-pass %s\n",
            self->key);
}

/*
 * Makes Sentinel ignore hello messages on the monitored servers. Sentinel trusts any hello message
 * that is published on a monitored server. It receives them with SUBSCRIBE. Messages from
 * PSUBSCRIBE have a different format, which Sentinel only treats as a sign of life. Renaming the
 * command thus leaves sentinel-feed and our other Sentinels as the only sources of a new primary. A
 * node without Corosync depends on the published messages, so it is exempt.
 *
 * Anyone who can publish there could otherwise redirect Sentinel's clients and obtain its password.
 */
static void write_hello_filter(const struct ocf_context *context, const char *name, FILE *out)
{
    if (context->in_cluster && !context->is_remote)
        fprintf(out, "sentinel rename-command %s " SENTINEL_HELLO_FILTER "\n", name);
}

/* Returns true if the configuration has `sentinel announce-hostnames yes`. */
static bool announces_hostnames(const struct redis_conf *config)
{
    const char *value = redis_conf_argument(config, "sentinel announce-hostnames", 1);

    return value && strcasecmp(value, "yes") == 0;
}

static void write_managed_settings(const struct sentinel_server *server,
                                   const struct sentinel_redis *redis,
                                   const struct redis_conf *config, FILE *out)
{
    const struct strlist *monitored = redis_conf_monitored_names(config);
    const char *name = server->params->master_name;
    char node[NODE_NAME_SIZE], host[HOST_SIZE];
    int port;

    sentinel_find_primary(server, server->self.address, node, host, &port);
    fprintf(out,
            "# Written by ocf:redis-ha:sentinel at each start. Change its parameter `config`.\n");
    write_port(server, redis, config, out);
    fprintf(out,
            "dir %s\nunixsocket %s\nunixsocketperm 700\ndaemonize no\nsupervised no\n"
            "protected-mode no\n",
            server->directory, server->socket_path);
    write_users(&server->self, out);
    fprintf(out,
            "sentinel myid %s\nsentinel announce-ip %s\nsentinel announce-port %d\n"
            "sentinel monitor %s %s %d 2\n",
            server->self.id, server->self.address, (int)server->params->port, name,
            /* Clients then receive the name of the primary's node. */
            *node && announces_hostnames(config) ? node : host, port);
    write_hello_filter(server->context, name, out);
    for (size_t i = 0; i < monitored->count; i++)
        if (!str_eq(monitored->item[i], name))
            write_hello_filter(server->context, monitored->item[i], out);
}

/* ---- the file ---- */

/*
 * Creates Sentinel's directory. Sentinel rewrites its configuration, so its user must own the
 * directory and be able to reach it.
 */
static int make_directory(const struct sentinel_server *server)
{
    const char *const parents[] = {RHA_STATE_DIR, AGENT_STATE, server->context->state_dir};

    for (size_t i = 0; i < ARRAY_SIZE(parents); i++)
        if (chmod(parents[i], TRAVERSE_MODE) < 0)
            return -errno;
    if (mkdir(server->directory, 0700) < 0 && errno != EEXIST)
        return -errno;
    if (lchown(server->directory, server->privileges.uid, server->privileges.gid) < 0)
        return -errno;
    return 0;
}

/* Generates the missing parts of the identity and saves it. Returns 0 or -errno. */
static int complete_identity(struct sentinel_server *server)
{
    struct sentinel_identity *self = &server->self;

    /* random_hex() leaves a complete value unchanged. */
    if (random_hex(self->id, sizeof(self->id)) || random_hex(self->secret, sizeof(self->secret)) ||
        random_hex(self->key, sizeof(self->key)))
        return -EIO;
    return sentinel_identity_write(server);
}

/* Generates the configuration in memory and writes it to disk. Returns 0 or -errno. */
static int generate_config(const struct sentinel_server *server, const struct sentinel_redis *redis,
                           const struct redis_conf *config)
{
    cleanup_free char *text = nullptr;
    size_t size;
    FILE *out = xopen_memstream(&text, &size);
    int rc = 0;

    if (config)
        rc = redis_conf_walk(server->params->config, &server->privileges, copy_line,
                             &(struct copy){server, redis, out});
    if (!rc)
        write_managed_settings(server, redis, config, out);
    xclose_memstream(out);
    if (!rc) {
        /* Sentinel's user owns the directory, so root must not write there. */
        cleanup_privileges struct privileges before = privileges_assume(&server->privileges);

        rc = file_write_atomic(server->conf_path, text, 0600);
    }
    explicit_bzero(text, size);
    return rc;
}

enum ocf_exit sentinel_write_config(struct sentinel_server *server,
                                    const struct sentinel_redis *redis,
                                    const struct redis_conf *config)
{
    cleanup_free char *problem = nullptr;
    int rc = node_address(server->context, server->params->address, server->self.address,
                          sizeof(server->self.address), &problem);

    if (problem)
        return ocf_fail(OCF_ERR_GENERIC, "%s", problem);
    if (!rc)
        rc = make_directory(server);
    if (!rc)
        rc = complete_identity(server);
    if (!rc)
        rc = generate_config(server, redis, config);
    if (rc)
        return ocf_fail(OCF_ERR_GENERIC, "Could not write %s: %s", server->conf_path,
                        strerror(-rc));
    return OCF_SUCCESS;
}
