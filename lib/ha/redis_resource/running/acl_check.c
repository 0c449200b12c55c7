// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Commands that would modify the server are queued in a MULTI transaction that is never executed.
 * Redis rejects a forbidden or renamed command as soon as it is queued.
 */
#include "lib/ha/redis_resource/running/acl_check.h"

#include "lib/ha/findings/findings.h"
#include "lib/ha/redis_resource/settings/server.h"
#include <errno.h>
#include <string.h>

constexpr int ARGV_SIZE = 5;

struct required_command {
    const char *rules;           /* The ACL rules that permit the command. */
    const char *argv[ARGV_SIZE]; /* Terminated by NULL. */
};

static const struct required_command agent_commands[] = {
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

/*
 * Replicas need these commands. So does redis-watch, which poses as a replica if a server has no
 * replication backlog. A detached replica rejects PSYNC even from an authorized user, but with a
 * temporary error.
 */
static const struct required_command replication_commands[] = {
    {"+replconf", {"REPLCONF", "capa", "eof"}},
    {"+psync", {"PSYNC", "?", "-1"}},
};

bool redis_permission_is_known(const char *rules)
{
    for (size_t i = 0; i < ARRAY_SIZE(agent_commands); i++) {
        if (str_eq(agent_commands[i].rules, rules))
            return true;
    }
    return false;
}

static char *format_rejection(const struct redis_endpoint *endpoint,
                              const struct required_command *command, const char *error)
{
    const char *user = endpoint->username ? endpoint->username : "default";

    if (str_starts(error, "NOPERM "))
        return finding_reason(FINDING_ACL_PERMISSION_MISSING, "user", user, "rules", command->rules,
                              "error", error);
    return xasprintf("remove `rename-command %s` from redis.conf: %s", command->argv[0], error);
}

/*
 * Sends the commands in order and returns a message for the first that is rejected permanently.
 * Returns NULL if there is none or the server cannot be queried.
 */
static char *find_rejected_command(const struct redis_endpoint *endpoint, struct deadline deadline,
                                   const struct required_command *commands, size_t count)
{
    cleanup_redis_client struct redis_client *client = nullptr;
    cleanup_free char *problem = nullptr;

    if (redis_client_open(endpoint, deadline, &client, &problem))
        return nullptr;
    for (size_t i = 0; i < count; i++) {
        int rc = redis_command(client, deadline, nullptr, commands[i].argv);

        if (rc == 0)
            continue;
        if (rc != -EREMOTEIO)
            return nullptr;
        if (redis_error_is_permanent(redis_client_error_text(client)))
            return format_rejection(endpoint, &commands[i], redis_client_error_text(client));
        /* Without the transaction, the remaining commands would be executed. */
        if (str_eq(commands[i].argv[0], "MULTI"))
            return nullptr;
    }
    return nullptr;
}

char *redis_missing_permission(const struct redis_server *server, struct deadline deadline)
{
    return find_rejected_command(&server->endpoint, deadline, agent_commands,
                                 ARRAY_SIZE(agent_commands));
}

/*
 * Authenticates the way a replica does. A replica gives up on any error from AUTH, including the
 * one from a server that requires no password. Returns a message that the caller frees, or NULL.
 */
static char *check_replica_auth(const struct redis_endpoint *endpoint, struct deadline deadline)
{
    cleanup_redis_client struct redis_client *client = nullptr;
    cleanup_free char *problem = nullptr;
    int rc = redis_client_open(endpoint, deadline, &client, &problem);
    const char *error;

    if (rc == -EACCES) {
        /* The server's own error follows the first colon. */
        error = strstr(problem, ": ");
        error = error ? error + strlen(": ") : problem;
    } else if (rc == 0 && str_starts(redis_client_error_text(client), "ERR ")) {
        error = redis_client_error_text(client);
    } else {
        return nullptr;
    }
    return xasprintf("masterauth must match %s, or replicas cannot authenticate: %.*s",
                     endpoint->username ? "the password of masteruser" : "requirepass",
                     (int)strcspn(error, " "), error);
}

char *redis_missing_replication_permission(const struct redis_server *server,
                                           struct deadline deadline)
{
    const size_t count = ARRAY_SIZE(replication_commands);
    struct redis_endpoint as_replica = server->endpoint;
    char *missing;

    as_replica.username = server->credentials.replication_username;
    as_replica.password = server->credentials.replication_password;
    missing = check_replica_auth(&as_replica, deadline);
    if (missing)
        return missing;
    missing = find_rejected_command(&as_replica, deadline, replication_commands, count);
    if (missing)
        return missing;
    return find_rejected_command(&server->endpoint, deadline, replication_commands, count);
}

int redis_default_user_is_admin(struct redis_client *client, struct deadline deadline)
{
    static const char *const commands[] = {"CONFIG GET masterauth",
                                           "CONFIG SET appendfsync no",
                                           "ACL SETUSER default",
                                           "ACL DELUSER none",
                                           "ACL SETROLE none",
                                           "ACL LOAD",
                                           "REPLICAOF NO ONE",
                                           "SLAVEOF NO ONE",
                                           "FAILOVER",
                                           "SHUTDOWN",
                                           "MODULE LOAD none",
                                           "DEBUG HELP"};

    for (size_t i = 0; i < ARRAY_SIZE(commands); i++) {
        cleanup_strlist struct strlist words = {}, reply = {};
        int rc;

        strlist_append(&words, "ACL", "DRYRUN", "default", nullptr);
        strlist_split(commands[i], &words);
        rc = redis_command(client, deadline, &reply, (const char *const *)words.item);
        /* Once the server has answered such a question, an error means that the command was
         * renamed. */
        if (rc && (i == 0 || rc != -EREMOTEIO))
            return rc;
        if (strlist_contains(&reply, "OK"))
            return 1;
    }
    return 0;
}
