// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Finds which commands for a change of its role the server refuses. What would change something is
 * queued in a transaction that is never carried out. The server refuses a command without a right
 * or a name when it is queued.
 */
#include "common/redis/server.h"

#include "findings/findings.h"
#include <errno.h>
#include <string.h>

#define WORDS_MAX 5 /* with a NULL */

struct right {
    const char *rules;            /* that an ACL user needs for it */
    const char *words[WORDS_MAX]; /* with a NULL behind them */
};

static const struct right of_agent[] = {
    {"+info", {"INFO", "server"}},
    {"+multi", {"MULTI"}},
    {"+role", {"ROLE"}},
    {"+ping", {"PING"}},
    {"+replicaof", {"REPLICAOF", "NO", "ONE"}},
    {"+client|pause", {"CLIENT", "PAUSE", "1", "WRITE"}},
    {"+client|unpause", {"CLIENT", "UNPAUSE"}},
    {"+client|kill", {"CLIENT", "KILL", "TYPE", "normal"}},
    {"+config|get", {"CONFIG", "GET", "lua-time-limit"}},
    {"+config|set", {"CONFIG", "SET", "lua-time-limit", "5000"}},
    {"~redis-ha:* +setrange", {"SETRANGE", "redis-ha:write-check", "0", ""}},
};

/* Of replicas, and of redis-watch, which asks as one where a server has no backlog. A server that
 * follows nobody refuses PSYNC for that reason, if its user has the right. */
static const struct right to_copy[] = {
    {"+replconf", {"REPLCONF", "capa", "eof"}},
    {"+psync", {"PSYNC", "?", "-1"}},
};

bool redis_permission_is_known(const char *rules)
{
    for (size_t i = 0; i < ARRAY_SIZE(of_agent); i++) {
        if (str_eq(of_agent[i].rules, rules))
            return true;
    }
    return false;
}

static char *lacks(const struct redis_endpoint *endpoint, const struct right *right,
                   const char *error)
{
    if (str_starts(error, "NOPERM "))
        return finding_reason(FINDING_ACL_PERMISSION_MISSING, "user",
                              endpoint->username ? endpoint->username : "default", "rules",
                              right->rules, "error", error);
    return xasprintf("remove `rename-command %s` from redis.conf: %s", right->words[0], error);
}

/* Asks one command after another. NULL: none is refused for good, or the server cannot be asked. */
static char *find_missing(const struct redis_endpoint *endpoint, struct deadline deadline,
                          const struct right *privileges, size_t count)
{
    cleanup_redis_client struct redis_client *client = NULL;
    cleanup_free char *problem = NULL;
    int rc = redis_client_open(endpoint, deadline, &client, &problem);

    for (size_t i = 0; !rc && i < count; i++) {
        rc = redis_command(client, deadline, NULL, privileges[i].words);
        if (rc == -EREMOTEIO && redis_error_is_permanent(redis_client_error_text(client)))
            return lacks(endpoint, &privileges[i], redis_client_error_text(client));
        /* Outside of a transaction the commands would be carried out. */
        if (rc == -EREMOTEIO && !str_eq(privileges[i].words[0], "MULTI"))
            rc = 0;
    }
    return NULL;
}

char *redis_missing_permission(const struct redis_server *server, struct deadline deadline)
{
    return find_missing(&server->endpoint, deadline, of_agent, ARRAY_SIZE(of_agent));
}

/* What a replica says first. It gives up at any error, also if the server wants no password. */
static char *find_refused_login(const struct redis_endpoint *endpoint, struct deadline deadline)
{
    cleanup_redis_client struct redis_client *client = NULL;
    cleanup_free char *problem = NULL;
    int rc = redis_client_open(endpoint, deadline, &client, &problem);
    const char *error = rc ? strstr(problem, ": ") : redis_client_error_text(client);

    if (rc != -EACCES && !(rc == 0 && str_starts(error, "ERR ")))
        return NULL;
    error = rc && error ? error + strlen(": ") : error;
    return xasprintf("masterauth must match %s, or replicas cannot authenticate: %s",
                     endpoint->username ? "the password of masteruser" : "requirepass", error);
}

char *redis_missing_replication_permission(const struct redis_server *server,
                                           struct deadline deadline)
{
    struct redis_endpoint endpoint = server->endpoint;
    char *missing;

    endpoint.username = server->credentials.replication_username;
    endpoint.password = server->credentials.replication_password;
    missing = find_refused_login(&endpoint, deadline);
    if (!missing)
        missing = find_missing(&endpoint, deadline, to_copy, ARRAY_SIZE(to_copy));
    return missing ? missing
                   : find_missing(&server->endpoint, deadline, to_copy, ARRAY_SIZE(to_copy));
}
