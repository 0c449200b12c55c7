// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * In CLIENT LIST, the gate's connections look like those of any local client. They are recognized
 * by the user that owns the socket. The cluster's other connections are recognized by their last
 * command, because they have no name and may come from any address of any node.
 */
#include "agents/redis/selfcheck/private.h"

#include "lib/base/fd.h"
#include "lib/ha/redis_resource/messages/dataset.h"
#include "lib/ha/redis_resource/messages/gate_control.h"
#include "lib/ha/redis_resource/running/own_clients.h"
#include "lib/ha/text/format.h"
#include "lib/process/ports.h"
#include "lib/process/tcp_sockets.h"
#include <arpa/inet.h>
#include <errno.h>
#include <linux/inet_diag.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <string.h>

constexpr int ADDRESSES_MAX = 10;
constexpr int BRIEF_S = 2; /* A health check from any other address lasts no longer than this. */

/* ---- Clients that bypass the gate ---- */

/* The local connections to the server that are not the gate's. */
struct local_clients {
    int server_port;
    uid_t gate_user;
    bool has_port[UINT16_MAX + 1];
};

static void add_local_client(void *data, const struct inet_diag_msg *entry)
{
    struct local_clients *local = data;

    if (ntohs(entry->id.idiag_dport) == local->server_port && entry->idiag_uid != local->gate_user)
        local->has_port[ntohs(entry->id.idiag_sport)] = true;
}

static int find_local_clients(const struct redis_server *server, struct local_clients *local)
{
    local->server_port = server->port;
    local->gate_user = gate_user_of(&server->privileges);
    /* This fails on a kernel without IPv6. */
    (void)tcp_sockets_visit(AF_INET6, 1 << TCP_ESTABLISHED, 0, add_local_client, local);
    return tcp_sockets_visit(AF_INET, 1 << TCP_ESTABLISHED, 0, add_local_client, local);
}

/* Returns a field of a line of CLIENT LIST, without a subcommand, or "" if it is missing. */
static const char *client_field(const char *line, const char *name)
{
    const char *value = strstr(line, text_format(" %s=", name));

    if (!value)
        return "";
    value = strchr(value, '=') + 1;
    return text_format("%.*s", (int)strcspn(value, " |"), value);
}

/* Returns true if both ends of the connection have the same IP address, as the gate's do. */
static bool is_from_own_address(const char *line)
{
    const char *address = client_field(line, "addr"), *colon = strrchr(address, ':');

    return colon &&
           strncmp(address, client_field(line, "laddr"), (size_t)(colon - address) + 1) == 0;
}

static bool is_server_address(const struct report *report, const char *host)
{
    for_each_node (node, report) {
        if (str_eq(node->host, host))
            return true;
    }
    return false;
}

/* Returns true if the connection may be that of a helper daemon, Sentinel or health check. */
static bool may_be_ours(const char *line, bool is_from_node)
{
    if (client_is_sentinel(line))
        return true;
    if (!is_from_node && parse_leading(client_field(line, "age"), INT64_MAX) > BRIEF_S)
        return false;
    return client_has_cluster_command(line);
}

/* Returns the address of the client in this line if it bypasses the gate, and otherwise NULL. */
static const char *direct_address(const char *line, const struct local_clients *local,
                                  const struct report *report)
{
    const char *address = client_field(line, "addr");
    char host[INET6_ADDRSTRLEN];
    uint16_t port;

    if (!*address)
        return nullptr;
    if (strchr(client_field(line, "flags"), 'U'))
        return may_be_ours(line, true) ? nullptr : "the Unix socket";
    if (sscanf(address, *address == '[' ? "[%45[0-9a-f:.]]:%hu" : "%45[0-9.]:%hu", host, &port) !=
        2)
        return "an unknown address";
    if (is_from_own_address(line) && !local->has_port[port])
        return nullptr;
    if (may_be_ours(line, is_from_own_address(line) || is_server_address(report, host)))
        return nullptr;
    return text_format("%s", host);
}

void report_direct_clients(const struct redis_server *server, struct redis_client *client,
                           struct deadline deadline)
{
    cleanup_free struct local_clients *local = xcalloc(1, sizeof(*local));
    cleanup_strlist struct strlist reply = {}, addresses = {};
    struct report report;
    int64_t count = 0;

    if (report_query(server->context->instance, REPORT_NOW, deadline, &report) < 0)
        return;
    if (redis_command_args(client, deadline, &reply, "CLIENT", "LIST", "TYPE", "normal") < 0)
        return;
    if (find_local_clients(server, local) < 0)
        return;
    for (char *rest = reply.item[0], *line; (line = strsep(&rest, "\n"));) {
        const char *address = direct_address(line, local, &report);

        if (!address)
            continue;
        count++;
        if (addresses.count <= ADDRESSES_MAX && !strlist_contains(&addresses, address))
            strlist_add(&addresses, xstrdup(addresses.count < ADDRESSES_MAX ? address : "others"));
    }
    SELFCHECK_PRINT(direct_addresses, format_list(&addresses));
    SELFCHECK_PRINT(direct_count, count);
}

/* ---- The gates of the other nodes ---- */

/* The gate must not see a connection. It would open one to the server, which logs it with TLS. */
static bool accepts_connection(const char *host, int port, int timeout_ms)
{
    int fd = port_probe_start(host, port), rc;

    if (fd < 0)
        return false;
    (void)fd_wait(fd, POLLOUT, deadline_in(timeout_ms));
    rc = port_probe_finish(fd);
    /* If we were slow, the handshake has completed, and a gate may have reset the connection. */
    return !rc || rc == -ECONNRESET || rc == -EPIPE;
}

void report_gate_ports(const struct report *report, int timeout_ms)
{
    bool has_tested = false;

    for_each_node (peer, report) {
        bool is_running = peer->gate.state == GATE_STANDBY || peer->gate.state == GATE_OPEN;

        if (peer->presence != REPORT_PRESENT || !is_running || str_eq(peer->name, report->node))
            continue;
        if (!report_has_dataset(peer)) /* Its gate may refuse connections. */
            continue;
        if (!accepts_connection(peer->host, peer->gate.port, timeout_ms)) {
            SELFCHECK_PRINT(unreachable_gate, peer->name, .unreachable_gate_port = peer->gate.port);
            return;
        }
        has_tested = true;
    }
    if (has_tested)
        SELFCHECK_PRINT(unreachable_gate, nullptr);
}
