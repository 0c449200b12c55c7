// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * `start` validates redis.conf, but that says nothing about a server that is already running. Such
 * a server is therefore contacted at the address that the other nodes would use.
 */
#include "lib/ha/redis_resource/running/unmanaged.h"

#include "lib/ha/findings/findings.h"
#include "lib/ha/resource/address.h"
#include "lib/ha/resource/process.h"
#include "lib/pacemaker/cib.h"
#include "lib/process/interfaces.h"
#include "lib/process/listeners.h"
#include <errno.h>
#include <inttypes.h>
#include <string.h>

static struct deadline query_deadline(const struct redis_server *server)
{
    return deadline_min(server->context->deadline, deadline_in(CIB_QUERY_MS));
}

/* A replica that has a password refuses a primary that has none, although the agent does not. */
static bool lacks_password(const struct redis_server *server, struct redis_client *client)
{
    const struct redis_endpoint *login = &server->endpoint;

    if (!login->password || login->username || redis_conf_is_passwordless(server->conf))
        return false;
    if (!redis_command_args(client, query_deadline(server), nullptr, "AUTH", login->password))
        return false;
    return strstr(redis_client_error_text(client), "without any password configured") != nullptr;
}

/* Repeats the agent's successful login at `address`, where protected mode applies. */
static char *find_login_defect(const struct redis_server *server, const char *address)
{
    struct redis_endpoint endpoint = server->endpoint;
    cleanup_redis_client struct redis_client *client = nullptr;
    cleanup_free char *problem = nullptr;
    int rc;

    endpoint.host = address;
    rc = redis_client_open(&endpoint, query_deadline(server), &client, &problem);
    if (rc == -ECONNREFUSED)
        return xasprintf("does not listen on %s", address);
    if (rc == -EACCES)
        return xasprintf("denies access at %s", address);
    return !rc && lacks_password(server, client) ? xstrdup("lacks the cluster's password")
                                                 : nullptr;
}

char *unmanaged_why_unreachable(const struct redis_server *server, const struct redis_info *info,
                                const struct proc_id *id)
{
    cleanup_free char *problem = nullptr;
    char address[HOST_SIZE];

    /* If a server with replicas were left out, one of them would become a second primary. */
    if (server->mode != REDIS_MODE_PROMOTABLE || !server->port || info->replica_count)
        return nullptr;
    if (node_address(server->context, server->params->address, address, sizeof(address), &problem))
        return nullptr;
    if (listener_check(nullptr, address, server->port, id->pid) == -ENOENT)
        return xasprintf("does not listen on %s", address);
    if (!info->process_id || !address_is_local(address))
        return nullptr;
    return find_login_defect(server, address);
}

static bool uses_data_dir(const struct redis_server *server, const struct proc_id *id)
{
    const char *dir = redis_conf_value(server->conf, "dir");

    return str_starts(dir, "/") && !str_eq(dir, "/") && proc_has_cwd(id, dir);
}

/* The gate's port is where a server listens that predates the redis.conf of a default cluster. */
int unmanaged_find_on_port(const struct redis_server *server, struct proc_id *id)
{
    cleanup_listeners struct listeners all = {};

    (void)listeners_read(&all);
    for (size_t i = 0; i < all.count; i++) {
        struct listeners one = {.count = 1, .listener = &all.listener[i]};
        int port = one.listener->port;
        bool is_own_port = port == server->port;

        if (!is_own_port && port != server->params->gate_port)
            continue;
        if (listeners_owner(&one, server->binary, id))
            continue;
        if (is_own_port &&
            redis_conf_bind(server->conf, one.listener->address) == REDIS_BIND_COVERED)
            return port;
        if (uses_data_dir(server, id) && !server_is_claimed(server->context, id))
            return port;
    }
    return 0;
}

/* Another program on the port, such as a container engine, may serve much more than this port. */
static bool runs_a_server(const struct redis_server *server, const struct proc_id *id)
{
    const char *slash = strrchr(id->exe, '/');

    if (!slash)
        return false;
    return str_starts(slash, "/redis") || str_starts(slash, "/valkey") ||
           proc_runs_binary(id, server->binary);
}

/* Returns the systemd unit of the process without its suffix, or else the pid. */
static char *find_owner(const struct redis_server *server, const struct proc_id *id)
{
    cleanup_free char *unit = server_unit(id->pid, query_deadline(server));
    const char *suffix = unit ? strrchr(unit, '.') : nullptr;

    if (!suffix)
        return xasprintf("%d", (int)id->pid);
    return xasprintf("%.*s", (int)(suffix - unit), unit);
}

/* Returns the reason of the finding, from which `redis-ha` derives the commands. */
static char *format_finding(const struct redis_server *server, const struct redis_info *info,
                            const struct proc_id *id, const char *text)
{
    bool is_counted = info->process_id == id->pid && !info->loading;
    cleanup_free char *keys = is_counted ? xasprintf("%" PRId64, info->keys) : nullptr;
    cleanup_free char *owner = runs_a_server(server, id) ? find_owner(server, id) : nullptr;
    const char *dir = nullptr;

    if (uses_data_dir(server, id))
        dir = redis_conf_value(server->conf, "dir");
    return finding_reason(FINDING_PORT_IN_USE, "owner", owner, "keys", keys, "dir", dir, "detail",
                          text);
}

char *unmanaged_reason(const struct redis_server *server, const struct redis_info *info,
                       const struct proc_id *id, int port, const char *defect)
{
    /* Without a start time, the pid is only what the server says, possibly in a container. */
    cleanup_free char *text =
        id->start_ticks
            ? xasprintf("process %d on port %d %s", (int)id->pid, port, defect)
            : xasprintf("a server responds on port %d, but its process was not found", port);
    cleanup_free char *command = nullptr;

    if (server->mode == REDIS_MODE_PROMOTABLE && server->conf)
        return format_finding(server, info, id, text);
    if (!runs_a_server(server, id))
        return steal_pointer(&text);
    command = server_stop_command(id);
    return xasprintf("run `%s`: %s", command, text);
}
