// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Takes from Pacemaker what `backup` and `restore` cannot get from a local redis-watch.
 */
#include "agents/cli/verbs/backup/dump_cluster.h"

#include "agents/cli/support/cli.h"
#include "lib/base/file.h"
#include "lib/corosync/nodes.h"
#include "lib/ha/redis_resource/settings/loader.h"
#include "lib/pacemaker/effective.h"
#include <errno.h>
#include <string.h>

static const char *param_from_cib(const char *name, void *data)
{
    const struct gathered *gathered = data;

    return pacemaker_param(gathered->cluster, gathered->facts[0]->resource, name);
}

static int open_from_cib(struct dump *dump, const char *resource, const struct gathered *gathered)
{
    cleanup_free char *problem = nullptr;

    if (!gathered->cluster)
        return cli_refuse("redis-watch does not respond on this node, and %s.",
                          facts_pacemaker_problem(gathered->facts[0]));
    dump->context = helper_context("redis", resource, "");
    dump->context.deadline = deadline_in(DUMP_OPEN_MS);
    if (params_parse(redis_param_table, &dump->params, param_from_cib, (void *)gathered,
                     &problem) == -EINVAL)
        return cli_refuse("%s", problem);
    redis_server_open(&dump->server, &dump->context, &dump->params);
    return CLI_DONE;
}

int dump_open_gathered(struct dump *dump, const struct gathered *gathered)
{
    const struct facts *facts = gathered->facts[0];
    const char *resource = text_format("%s", facts->resource);
    const struct redis_server *server = &dump->server;
    int rc;

    if (gathered->count > 1)
        return cli_refuse("there are several Redis resources. Add --resource ID.");
    if (!*facts->resource && !gathered->cluster)
        return cli_refuse("%s.", facts_pacemaker_problem(facts));
    if (!*facts->resource)
        return cli_refuse("%s.", cli_no_such_resource());
    if (facts->watch == FACTS_RESPONDED)
        rc = cli_open_dump(dump, resource);
    else
        rc = open_from_cib(dump, resource, gathered);
    if (rc)
        return rc;
    if (!server->binary || !server->config)
        return cli_refuse("Redis is not installed on this node.");
    rc = dir_make(dump->context.state_dir, 0700);
    return rc ? cli_refuse("%s: %s", dump->context.state_dir, strerror(-rc)) : CLI_DONE;
}

void dump_locate_servers(const struct dump *dump, struct facts *facts)
{
    cleanup_free struct nodes *nodes = xcalloc(1, sizeof(*nodes));

    if (facts->watch == FACTS_RESPONDED)
        return;
    (void)nodes_read(nodes);
    for_each_node (node, facts) {
        const struct node *member = nodes_find(nodes, node->name);
        cleanup_free char *address = nullptr;

        (void)cib_node_attribute(node->name, text_format("%s-address", facts->resource),
                                 deadline_in(DUMP_OPEN_MS), &address);
        if (address || member)
            snprintf(node->redis.host, sizeof(node->redis.host), "%s",
                     address ? address : member->address);
        node->redis.port = dump->server.port;
    }
}
