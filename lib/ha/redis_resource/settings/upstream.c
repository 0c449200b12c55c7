// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * redis-inspect examines the upstream. This file has what it shares with redis-watch and redis-ha.
 */
#include "lib/ha/redis_resource/settings/upstream.h"

#include "lib/ha/redis_resource/settings/server.h"
#include "lib/redis/password_input.h"
#include <string.h>

#define SPARSE(name, member, ...)                                                                  \
    FIELD(name, struct upstream_status, member, .omits_zero = true, __VA_ARGS__)

static const char *const state_names[] = {
    [UPSTREAM_UNKNOWN] = "unknown",
    [UPSTREAM_UNUSABLE] = "unusable",
    [UPSTREAM_READY] = "ready",
    [UPSTREAM_RETIRED] = "retired",
    [UPSTREAM_OWN_STANDBY] = "own-standby",
    [UPSTREAM_LOST_DATA] = "lost-data",
};

const struct field upstream_status_fields[] = {
    SPARSE("address", address),
    SPARSE("test", test_id),
    FIELD("state", struct upstream_status, state, FIELD_KEYWORDS(state_names)),
    SPARSE("problem", problem),
    SPARSE("exceeds-memory", exceeds_memory),
    SPARSE("responded", has_responded),
    SPARSE("compatible", is_compatible),
    SPARSE("cluster", is_cluster),
    SPARSE("primary", is_primary),
    SPARSE("lacks-history", lacks_history),
    SPARSE("needs-password", needs_password),
    SPARSE("server-port", server_port, .max = UINT16_MAX),
    SPARSE("ping-period", ping_period_s, .max = UINT16_MAX),
    SPARSE("run", run),
    SPARSE("keys", keys, .max = INT64_MAX),
    SPARSE("memory", memory, .max = INT64_MAX),
    FIELD("replid", struct upstream_status, replid.byte),
    FIELD("replid2", struct upstream_status, replid2.byte),
    SPARSE("offset", offset, .max = INT64_MAX),
    SPARSE("replid2-offset", replid2_offset),
    SPARSE("has-lag", has_lag),
    SPARSE("lag-bytes", lag_bytes, .max = INT64_MAX),
    SPARSE("lag", lag_s, .max = INT64_MAX),
    {},
};

/* A valid auth file means what it always has, even where the reader for input would have doubts. */
static bool read_login(const char *path, struct upstream_login *login)
{
    cleanup_free char *problem = nullptr;

    if (credentials_read(path, &login->credentials, &problem) == 0)
        return true;
    return password_input_read_protected(path, &login->credentials, &login->problem);
}

bool upstream_login_open(struct upstream_login *login, const struct redis_server *server,
                         const char *address, const char *auth_file)
{
    struct credentials *credentials = &login->credentials;

    if (!parse_host_port(address, login->host, &login->endpoint.port)) {
        login->problem = xasprintf("upstream: \"%s\" is not valid; expected HOST:PORT", address);
        return false;
    }
    /* The administrator's password leaves the cluster only if the operator names its file. */
    if (!auth_file && str_eq(server->auth_file, ADMIN_AUTH_FILE))
        auth_file = CLIENT_AUTH_FILE;
    if (!auth_file)
        *credentials = (struct credentials){
            .username = xstrdup(server->credentials.username),
            .password = xstrdup(server->credentials.password),
            .replication_username = xstrdup(server->credentials.replication_username),
            .replication_password = xstrdup(server->credentials.replication_password)};
    else if (!read_login(auth_file, login))
        return false;
    if (!credentials->replication_password) {
        str_replace(&credentials->replication_username, credentials->username);
        credentials->replication_password = xstrdup(credentials->password);
    }
    login->endpoint.host = login->host;
    login->endpoint.username = credentials->username;
    login->endpoint.password = credentials->password;
    login->endpoint.tls = server->endpoint.tls;
    return true;
}

void upstream_login_close(struct upstream_login *login)
{
    credentials_clear(&login->credentials);
    free(login->problem);
    memset(login, 0, sizeof(*login));
}
