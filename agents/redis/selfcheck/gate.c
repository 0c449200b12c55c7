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

/* Returns true if both ends of the connection have the same IP address, as the gate's do. */
static bool is_from_own_address(const struct client_entry *client)
{
    const char *address = client->address, *colon = strrchr(address, ':');

    return colon && strncmp(address, client->local_address, (size_t)(colon - address) + 1) == 0;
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
static bool may_be_ours(const struct client_entry *client, bool is_from_node)
{
    if (client_is_sentinel(client))
        return true;
    if (!is_from_node && client->age_s > BRIEF_S)
        return false;
    return client_has_cluster_command(client);
}

/* Returns the address of the client if it bypasses the gate, and otherwise NULL. */
static const char *direct_address(const struct client_entry *client,
                                  const struct local_clients *local, const struct report *report)
{
    char host[HOST_PORT_SIZE];
    int port;

    if (client_has_flag(client, CLIENT_UNIX_SOCKET))
        return may_be_ours(client, true) ? nullptr : "the Unix socket";
    if (!parse_host_port(client->address, host, &port))
        return "an unknown address";
    if (is_from_own_address(client) && !local->has_port[port])
        return nullptr;
    if (may_be_ours(client, is_from_own_address(client) || is_server_address(report, host)))
        return nullptr;
    return text_format("%s", host);
}

/* Returns true if a command is known to write nothing. *verdicts has those asked about before. */
static bool only_reads(const struct client_entry *entry, struct redis_client *client,
                       struct deadline deadline, struct strlist *verdicts)
{
    static const char *const monitoring[] = {"cluster", "command", "latency", "memory",
                                             "monitor", "select",  "slowlog", nullptr};
    cleanup_strlist struct strlist reply = {};

    if (str_is_one_of(entry->command, monitoring) || client_has_cluster_command(entry))
        return !str_eq(entry->command, "setrange") && !str_eq(entry->command, "multi");
    if (!strlist_lookup(verdicts, entry->command)) {
        (void)redis_command_args(client, deadline, &reply, "COMMAND", "INFO", entry->command);
        strlist_add_value(verdicts, entry->command,
                          strlist_contains(&reply, "readonly") ? "reads" : "writes");
    }
    return str_eq(strlist_lookup(verdicts, entry->command), "reads");
}

void report_direct_clients(const struct redis_server *server, struct redis_client *client,
                           struct deadline deadline)
{
    cleanup_free struct local_clients *local = xcalloc(1, sizeof(*local));
    cleanup_strlist struct strlist reply = {}, addresses = {}, verdicts = {};
    struct client_entry entry;
    struct report report;
    int64_t count = 0, writers = 0;

    if (report_query(server->context->instance, REPORT_NOW, deadline, &report) < 0)
        return;
    if (redis_command_args(client, deadline, &reply, "CLIENT", "LIST", "TYPE", "normal") < 0)
        return;
    if (find_local_clients(server, local) < 0)
        return;
    for (char *rest = reply.item[0]; client_list_next(&rest, &entry);) {
        const char *address = direct_address(&entry, local, &report);

        if (!address)
            continue;
        count++;
        writers += !only_reads(&entry, client, deadline, &verdicts);
        if (addresses.count <= ADDRESSES_MAX && !strlist_contains(&addresses, address))
            strlist_add(&addresses, xstrdup(addresses.count < ADDRESSES_MAX ? address : "others"));
    }
    SELFCHECK_PRINT(direct_addresses, format_list(&addresses));
    SELFCHECK_PRINT(direct_writers, writers);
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
