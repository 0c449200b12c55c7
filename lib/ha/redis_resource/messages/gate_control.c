// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Finds, queries and stops redis-gate. All of these calls may block until their deadline.
 */
#include "lib/ha/redis_resource/messages/gate_control.h"

#include "lib/base/file.h"
#include "lib/base/socket.h"
#include "lib/corosync/nodes.h"
#include "lib/pacemaker/effective.h"
#include <errno.h>
#include <signal.h>
#include <string.h>
#include <sys/param.h>

constexpr int REPLY_MAX = 2048;

/* The argument of each %s is the resource's ID. `pcs resource ban` creates IDs with "cli-". */
#define CLONE CIB_PRIMITIVE "/ancestor::*[parent::resources]"
#define BANS                                                                                       \
    "//rsc_location[@rsc='%s' or @rsc=" CLONE "/@id][@score='-INFINITY']"                          \
    "[not(@role) or @role='Started'][not(starts-with(@id, 'cli-'))]"
#define CLONE_MAX CLONE "/meta[@name='clone-max']/@number"

char *gate_path(const struct ocf_context *context, const char *suffix)
{
    return xasprintf("%s/gate.%s", context->run_dir, suffix);
}

uid_t gate_user_of(const struct privileges *server_user)
{
    return server_user->uid ? server_user->uid : NOBODY_ID;
}

int gate_port_of(const struct redis_server *server)
{
    int configured = (int)server->params->gate_port;

    return configured ? configured : server->port + GATE_PORT_OFFSET;
}

int gate_announced_port(const struct redis_server *server)
{
    return server->params->gate_only ? gate_port_of(server) : 0;
}

bool gate_find(const struct ocf_context *context, struct proc_id *process)
{
    cleanup_free char *path = gate_path(context, "process");

    return proc_load(path, process) == 0 && proc_check(process) != PROC_GONE;
}

int gate_terminate(const struct ocf_context *context, struct deadline deadline)
{
    cleanup_free char *path = gate_path(context, "process");
    struct proc_id process;
    int rc = gate_find(context, &process) ? proc_terminate(&process, SIGKILL, 0, deadline) : 0;

    return rc ? rc : file_remove(path);
}

static char *format_request(const struct strlist *settings)
{
    cleanup_strlist struct strlist quoted = {};
    cleanup_secret char *body = nullptr;

    for (size_t i = 0; i < settings->count; i++)
        strlist_add(&quoted, shell_quote(settings->item[i]));
    body = strlist_join((const char *const *)quoted.item, "\n", "\n");
    return xasprintf("%zu\n%s", strlen(body), body);
}

int gate_request(const struct ocf_context *context, const struct strlist *settings,
                 struct deadline deadline, struct gate_status *status)
{
    cleanup_free char *path = gate_path(context, "sock"), *reply = nullptr;
    cleanup_secret char *request = format_request(settings);
    cleanup_close int fd = fd_unix_connect(path);
    int rc = fd < 0 ? fd : fd_request(fd, request, REPLY_MAX, deadline, &reply);

    if (rc)
        return rc;
    return gate_status_read(reply, status) ? 0 : -EBADMSG;
}

size_t gate_count_possible_servers(const char *resource, size_t nodes, struct deadline deadline)
{
    cleanup_free char *banned_path = xasprintf(
        "//nodes/node[not(@type='remote')][@uname=" BANS "/@node]/@uname", resource, resource);
    cleanup_free char *limit_path = xasprintf(CLONE_MAX, resource);
    cleanup_strlist struct strlist banned = {}, limits = {};
    int64_t limit = INT_MAX;

    (void)effective_values(banned_path, deadline, &banned);
    (void)effective_values(limit_path, deadline, &limits);
    if (limits.count)
        (void)parse_int64(limits.item[0], 0, INT_MAX, &limit);
    return MIN(nodes - MIN(banned.count, nodes), (size_t)limit);
}

static enum ocf_exit refuse_layout(size_t servers)
{
    return ocf_fail(OCF_ERR_CONFIGURED,
                    "synchronous: true with %zu server%s; expected at least %d, or any one failure "
                    "would stop all writes",
                    servers, servers == 1 ? "" : "s", SYNCHRONOUS_SERVERS_MIN);
}

enum ocf_exit gate_validate(const struct redis_server *server)
{
    int port = gate_port_of(server);

    if (!server->params->synchronous && !server->params->gate_only)
        return OCF_SUCCESS;
    if (server->mode == REDIS_MODE_PLAIN && server->params->synchronous)
        return refuse_layout(1);
    if (server->mode == REDIS_MODE_PLAIN)
        return ocf_fail(
            OCF_ERR_CONFIGURED,
            "gate_only: true for a resource that is not cloned; expected false, because "
            "only a promotable clone has a gate");
    if (port == server->port || port > UINT16_MAX)
        return ocf_fail(OCF_ERR_ARGS,
                        "gate_port: %d; expected a port up to %d that differs from the server's",
                        port, UINT16_MAX);
    return OCF_SUCCESS;
}

enum ocf_exit gate_validate_layout(const struct redis_server *server)
{
    const struct ocf_context *context = server->context;
    struct nodes nodes;
    size_t servers;

    if (!server->params->synchronous || nodes_read(&nodes))
        return OCF_SUCCESS;
    servers = gate_count_possible_servers(context->instance, nodes.count, context->deadline);
    return servers < SYNCHRONOUS_SERVERS_MIN ? refuse_layout(servers) : OCF_SUCCESS;
}
