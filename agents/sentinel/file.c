// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Writes sentinel.conf before each start. The lines of `config` come first, and then those of the
 * agent, since the last one counts. What the Sentinel of that file remembered stays behind: its id
 * and epochs, and addresses that may be somebody else's by now. A line that is left out leaves an
 * empty one, so that Sentinel's complaints name the line of `config`.
 */
#include "sentinel/sentinel.h"

#include "common/address.h"
#include "config.h"
#include "lib/redis/tls.h"
#include <errno.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>

#define CONFIG_MAX  (1024 * 1024)
#define PASSABLE    0711 /* others may pass the folder, but not list it */
#define AGENT_STATE RHA_STATE_DIR "/sentinel"

/* ---- parameter `config` ---- */

/* Clients have to give it. */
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
    cleanup_free char *problem = NULL;
    int rc = path ? redis_conf_read(path, &server->privileges, config, &problem) : 0;

    if (rc)
        return ocf_fail(ocf_fault(rc), "config: %s; expected a sentinel.conf", problem);
    if (!path)
        return OCF_SUCCESS;
    if (has_password(*config) && !redis->credentials.sentinel_password)
        return ocf_fail(OCF_ERR_ARGS,
                        "config: %s has a password for clients; expected it as "
                        "sentinel_password in auth_file",
                        path);
    /* Clients would look for a Sentinel there, and one that runs would not be found. */
    if (redis_conf_number(*config, "port", 0, 65535, port) != port &&
        redis_conf_number(*config, "tls-port", 0, 65535, 0) != port)
        return ocf_fail(OCF_ERR_ARGS, "port: %d, but %s has port %s; expected the same", port, path,
                        redis_conf_value(*config, "port"));
    return OCF_SUCCESS;
}

static bool stays_behind(const struct strlist *line, const struct sentinel_server *server,
                         const struct sentinel_redis *redis)
{
    static const char *const memories[] = {"myid",          "current-epoch", "config-epoch",
                                           "leader-epoch",  "known-replica", "known-slave",
                                           "known-sentinel"};
    const char *verb = line->count > 1 ? line->item[1] : "";

    if (line->count && strcasecmp(line->item[0], "user") == 0)
        return str_eq(verb, "default") || str_eq(verb, SENTINEL_USER) ||
               str_eq(verb, SENTINEL_PEERS);
    if (!*verb || strcasecmp(line->item[0], "sentinel") != 0)
        return false;
    for (size_t i = 0; i < ARRAY_SIZE(memories); i++)
        if (strcasecmp(verb, memories[i]) == 0)
            return true;
    return str_eq(line->item[2], server->params->master_name) &&
           (strcasecmp(verb, "monitor") == 0 ||
            (redis->credentials.password && strncasecmp(verb, "auth-", 5) == 0));
}

/* 0 or -errno. */
static int copy_config(const struct sentinel_server *server, const struct sentinel_redis *redis,
                       FILE *out)
{
    cleanup_privileges struct privileges before = privileges_assume(&server->privileges);
    cleanup_free char *text = NULL;
    int rc = file_read(server->params->config, CONFIG_MAX, &text);
    char *rest = text, *line;

    while ((line = strsep(&rest, "\n"))) {
        cleanup_strlist struct strlist words = {0};

        strlist_split(line, &words);
        fprintf(out, "%s\n", stays_behind(&words, server, redis) ? "" : line);
    }
    return rc;
}

/* ---- the agent's lines ---- */

/* What Sentinel needs as a server and as a client, as redis.conf has it. */
static void write_tls(const struct redis_conf *conf, FILE *out)
{
    static const char *const paths[] = {
        "tls-cert-file",    "tls-key-file",    "tls-client-cert-file", "tls-client-key-file",
        "tls-ca-cert-file", "tls-ca-cert-dir", "tls-dh-params-file"};
    static const char *const words[] = {"tls-key-file-pass",
                                        "tls-client-key-file-pass",
                                        "tls-auth-clients",
                                        "tls-protocols",
                                        "tls-ciphers",
                                        "tls-ciphersuites",
                                        "tls-prefer-server-ciphers"};

    for (size_t i = 0; conf && i < ARRAY_SIZE(paths) + ARRAY_SIZE(words); i++) {
        bool is_path = i < ARRAY_SIZE(paths);
        const char *key = is_path ? paths[i] : words[i - ARRAY_SIZE(paths)];
        cleanup_free char *path = is_path ? redis_conf_path(conf, key) : NULL;
        const char *value = is_path ? path : redis_conf_value(conf, key);
        cleanup_free char *quoted = value ? redis_conf_quote(value) : NULL;

        if (quoted)
            fprintf(out, "%s %s\n", key, quoted);
    }
}

/* Sentinel has one setting for all that it connects to, so it speaks TLS where Redis does: by the
 * lines of redis.conf, unless `config` has a tls-port of its own. */
static void write_port(const struct sentinel_server *server, const struct sentinel_redis *redis,
                       const struct redis_conf *config, FILE *out)
{
    int port = (int)server->params->port;

    if (redis->speaks_tls)
        fprintf(out, "tls-replication yes\n");
    if (redis_conf_value(config, "tls-port"))
        return;
    fprintf(out, redis->speaks_tls ? "port 0\ntls-port %d\n" : "port %d\n", port);
    if (redis->speaks_tls)
        write_tls(redis->conf, out);
}

/* Clients do not get in until Sentinel is told of them. */
static void write_users(const struct sentinel_identity *self, FILE *out)
{
    fprintf(out,
            "user default off\nuser " SENTINEL_USER " on >%s ~* &* +@all\nuser " SENTINEL_PEERS
            " on &__sentinel__:hello +ping +publish +client|setname "
            "+sentinel|is-master-down-by-addr%s\n",
            self->secret, self->others);
    fprintf(out, "sentinel sentinel-user " SENTINEL_PEERS "\nsentinel sentinel-pass %s\n",
            self->key);
}

/*
 * Sentinel believes whatever is published at the servers that it watches, and hears all of it by
 * SUBSCRIBE. What comes by PSUBSCRIBE has another form, which it takes for a sign of life only. So
 * nobody can tell it of a primary but sentinel-feed and our other Sentinels. A node without
 * corosync has only what is published.
 */
static void write_deaf(const struct ocf_context *context, const char *name, FILE *out)
{
    if (context->in_cluster && !context->is_remote)
        fprintf(out, "sentinel rename-command %s SUBSCRIBE PSUBSCRIBE\n", name);
}

/* `sentinel announce-hostnames yes` */
static bool has_names(const struct redis_conf *config)
{
    const char *answer = redis_conf_argument(config, "sentinel announce-hostnames", 1);

    return answer && strcasecmp(answer, "yes") == 0;
}

static void write_own(const struct sentinel_server *server, const struct sentinel_redis *redis,
                      const struct redis_conf *config, FILE *out)
{
    const struct strlist *watched = redis_conf_monitored_names(config);
    const char *name = server->params->master_name;
    char node[256], host[256];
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
            /* Clients that ask for a primary get the name of its node then. */
            *node && has_names(config) ? node : host, port);
    write_deaf(server->context, name, out);
    for (size_t i = 0; i < watched->count; i++)
        if (!str_eq(watched->item[i], name))
            write_deaf(server->context, watched->item[i], out);
}

/* ---- the file ---- */

/* Sentinel writes its file anew, so its user must own the folder, and pass the folders above it. */
static int make_directory(const struct sentinel_server *server)
{
    if (chmod(RHA_STATE_DIR, PASSABLE) < 0 || chmod(AGENT_STATE, PASSABLE) < 0 ||
        chmod(server->context->state_dir, PASSABLE) < 0)
        return -errno;
    if (mkdir(server->directory, 0700) < 0 && errno != EEXIST)
        return -errno;
    return lchown(server->directory, server->privileges.uid, server->privileges.gid) < 0 ? -errno
                                                                                         : 0;
}

enum ocf_exit sentinel_write_file(struct sentinel_server *server,
                                  const struct sentinel_redis *redis,
                                  const struct redis_conf *config)
{
    cleanup_free char *problem = NULL, *text = NULL;
    size_t size;
    FILE *out = open_memstream(&text, &size);
    struct sentinel_identity *self = &server->self;
    int rc = out ? node_address(server->context, server->params->address, self->address,
                                sizeof(self->address), &problem)
                 : -ENOMEM;

    if (!rc)
        rc = make_directory(server);
    if (!rc && (random_hex(self->id, sizeof(self->id)) || /* once */
                random_hex(self->secret, sizeof(self->secret)) ||
                random_hex(self->key, sizeof(self->key))))
        rc = -EIO;
    if (!rc)
        rc = sentinel_identity_write(server);
    if (!rc && config)
        rc = copy_config(server, redis, out);
    if (!rc)
        write_own(server, redis, config, out);
    if (out)
        (void)fclose(out);
    if (!rc) { /* the folder is Sentinel's, and so is what is made with its rights */
        cleanup_privileges struct privileges before = privileges_assume(&server->privileges);

        rc = file_write_atomic(server->conf_path, text, 0600);
    }
    if (text)
        explicit_bzero(text, size);
    if (problem)
        return ocf_fail(OCF_ERR_GENERIC, "%s", problem);
    return rc ? ocf_fail(OCF_ERR_GENERIC, "%s could not be written: %s", server->conf_path,
                         strerror(-rc))
              : OCF_SUCCESS;
}
