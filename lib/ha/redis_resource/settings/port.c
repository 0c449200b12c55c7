// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The server uses one port for clients, replicas and the agents. If redis.conf disables non-TLS
 * connections, the agent never enables them.
 */
#include "lib/ha/redis_resource/settings/port.h"

#include "lib/ha/redis_resource/settings/server.h"
#include "lib/ha/redis_resource/settings/tls_copies.h"
#include "lib/ha/resource/process.h"
#include "lib/ha/resource/product.h"
#include "lib/redis/tls.h"
#include <unistd.h>

static int plain_port(const struct redis_server *server)
{
    return redis_conf_number(server->conf, "port", 0, 65535, REDIS_PORT);
}

/* Returns 0 if redis.conf has no TLS port. */
static int tls_port(const struct redis_server *server)
{
    return redis_conf_number(server->conf, "tls-port", 0, 65535, 0);
}

int redis_port_of_start(const struct redis_server *server)
{
    int plain = plain_port(server), tls = tls_port(server);

    if (server->params->port)
        return (int)server->params->port;
    if (plain && !server->params->tls)
        return plain;
    if (tls)
        return tls;
    if (plain)
        return plain;
    return server->params->tls ? REDIS_PORT : 0;
}

static bool will_use_tls(const struct redis_server *server)
{
    if (server->params->tls)
        return true;
    if (!tls_port(server))
        return false;
    return server->port == tls_port(server) || !plain_port(server);
}

void redis_port_find(struct redis_server *server)
{
    const struct redis_params *params = server->params;

    /* A running server keeps the port that was saved when it started. */
    if (!*server->local) {
        server->port = redis_port_of_start(server);
        server->uses_tls = will_use_tls(server);
    }
    if (!server->uses_tls)
        return;
    redis_tls_files_find(server->conf, &server->privileges, params->tls_ca_file,
                         params->tls_cert_file, params->tls_key_file, false, &server->tls_files);
    redis_tls_use_copies(server);
}

/*
 * Checks that Redis's user can read the certificate files. Redis would only report that it failed
 * to configure TLS, without naming the file.
 */
static enum ocf_exit validate_server_certificates(const struct redis_server *server)
{
    static const char *const keys[] = {"tls-cert-file", "tls-key-file", "tls-ca-cert-file"};
    const char *user = server_user(server->params->user, server->binary);

    for (size_t i = 0; i < ARRAY_SIZE(keys); i++) {
        cleanup_free char *path = redis_conf_path(server->conf, keys[i]);
        int rc = path ? server_user_access(user, path, R_OK) : 0;

        if (rc)
            return ocf_fail(ocf_exit_from_errno(rc),
                            "config: %s: user %s cannot read \"%s\"; expected a readable file",
                            keys[i], user, path);
    }
    return OCF_SUCCESS;
}

static enum ocf_exit validate_tls(const struct redis_server *server)
{
    const struct redis_params *params = server->params;
    struct redis_tls_files files;
    struct redis_tls *tls = nullptr;
    enum ocf_exit code = validate_server_certificates(server);
    int rc;

    if (code)
        return code;
    /* The next start uses the files on disk, whereas server->tls_files may name copies. */
    redis_tls_files_find(server->conf, &server->privileges, params->tls_ca_file,
                         params->tls_cert_file, params->tls_key_file, false, &files);
    rc = redis_tls_new(&files, &tls);
    if (rc)
        code = ocf_fail(ocf_exit_from_errno(rc), "%s", redis_tls_problem(tls));
    redis_tls_free(tls);
    redis_tls_files_clear(&files);
    return code;
}

/*
 * Checks the replication settings for a port without TLS. With `tls-replication yes`, replicas
 * would attempt a TLS handshake on the non-TLS port.
 */
static enum ocf_exit validate_plain_replication(const struct redis_server *server)
{
    int tls = tls_port(server);

    if (server->mode != REDIS_MODE_PROMOTABLE ||
        !redis_conf_equals(server->conf, "tls-replication", "yes"))
        return OCF_SUCCESS;
    return ocf_fail(
        OCF_ERR_ARGS,
        "port: %d is not a TLS port, but %s has `tls-replication yes`; expected port=%d%s",
        server->port, server->config, tls ? tls : server->port,
        tls ? ", its tls-port" : " and tls=true");
}

enum ocf_exit redis_port_validate(const struct redis_server *server)
{
    if (server->uses_tls)
        return validate_tls(server);
    if (server->port && !plain_port(server))
        return ocf_fail(OCF_ERR_ARGS,
                        "port: %d, but %s has `port 0`, which disables non-TLS connections; "
                        "expected `port %d` there",
                        server->port, server->config, server->port);
    return validate_plain_replication(server);
}

void redis_port_options(const struct redis_server *server, struct strlist *command)
{
    cleanup_free char *port = xasprintf("%d", server->port);

    strlist_append(command, server->uses_tls ? "--tls-port" : "--port", port, nullptr);
    if (!server->port)
        strlist_append(command, "--unixsocket", server->endpoint.unix_path, nullptr);
    if (!server->uses_tls)
        return;
    if (plain_port(server) == server->port)
        strlist_append(command, "--port", "0", nullptr);
    /* The server of a plain resource replicates as its own configuration specifies. */
    if (server->mode != REDIS_MODE_PLAIN)
        strlist_append(command, "--tls-replication", "yes", nullptr);
}
