// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A replica outside the cluster is listed too, because it would lose its link.
 */
#include "agents/cli/verbs/setup/setup_clients.h"

#include "lib/ha/redis_resource/settings/loader.h"
#include "lib/ha/scratch/dump.h"
#include "lib/redis/client_list.h"

constexpr int REPORT_MS = 2000;

static bool is_node(const struct plan *plan, const struct report *report, const char *host)
{
    for (size_t i = 0; i < plan->nodes.count; i++) {
        if (str_eq(plan->nodes.node[i].address, host))
            return true;
    }
    for_each_node (server, report) {
        if (str_eq(server->host, host))
            return true;
    }
    return str_starts(host, "127.") || str_eq(host, "::1") || str_eq(host, plan->vip.ip);
}

static bool add_clients_of(const struct plan *plan, const struct report *report,
                           const struct redis_endpoint *server, struct strlist *hosts)
{
    cleanup_strlist struct strlist reply = {};
    struct client_entry client;
    const char *problem;

    if (dump_command(server, (const char *const[]){"CLIENT", "LIST", nullptr}, &reply, &problem))
        return false;
    for (char *rest = reply.item[0]; client_list_next(&rest, &client);) {
        char host[HOST_PORT_SIZE];
        int port;

        if (client_has_flag(&client, CLIENT_PRIMARY) ||
            client_has_flag(&client, CLIENT_UNIX_SOCKET))
            continue;
        if (!parse_host_port(client.address, host, &port))
            return false;
        if (!is_node(plan, report, host) && !strlist_contains(hosts, host))
            strlist_append(hosts, host, nullptr);
    }
    return true;
}

bool setup_list_direct_clients(const struct plan *plan, struct strlist *hosts)
{
    const char *resource = plan->redis.primitive;
    bool is_complete = true;
    struct report report;
    struct dump dump = {};

    if (report_query(resource, REPORT_NOW, deadline_in(REPORT_MS), &report) ||
        dump_open(&dump, resource))
        return false;
    for_each_node (node, &report) {
        struct redis_endpoint server = dump_endpoint(&dump, node);

        if (node->presence == REPORT_PRESENT)
            is_complete &= add_clients_of(plan, &report, &server, hosts);
    }
    redis_server_close(&dump.server);
    return is_complete;
}
