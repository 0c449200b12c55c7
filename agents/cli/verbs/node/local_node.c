// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The files of each resource are read with the code of its own agent.
 */
#include "agents/cli/verbs/node/local_node.h"

#include "lib/ha/redis_resource/settings/loader.h"
#include "lib/pacemaker/cib.h"

struct param_lookup {
    const struct cluster_status *cluster;
    const char *resource;
};

static const char *find_param(const char *name, void *data)
{
    const struct param_lookup *lookup = data;

    return pacemaker_param(lookup->cluster, lookup->resource, name);
}

static struct ocf_context make_context(const struct local_node *node, const char *agent,
                                       const char *resource)
{
    struct ocf_context context = helper_context(agent, resource, node->self->name);

    context.deadline = deadline_in(CLI_PACEMAKER_LONG_MS);
    (void)text_own((char *)context.run_dir);
    (void)text_own((char *)context.state_dir);
    return context;
}

static const char *read_params(const struct local_node *node, const char *resource,
                               const struct param *table, void *params)
{
    struct param_lookup lookup = {node->gathered.cluster, resource};
    cleanup_free char *problem = nullptr;

    if (!*resource || params_parse(table, params, find_param, &lookup, &problem) == 0)
        return nullptr;
    return text_format("%s has an invalid parameter: %s", resource, problem);
}

static const char *open_resources(struct local_node *node)
{
    const char *redis = node->facts->resource, *sentinel = node->facts->sentinel.id;
    const char *haproxy = node->facts->haproxy.id;
    const char *problem = read_params(node, redis, redis_param_table, &node->redis_params);

    if (!problem)
        problem = read_params(node, sentinel, sentinel_param_table, &node->sentinel_params);
    if (!problem)
        problem = read_params(node, haproxy, haproxy_param_table, &node->haproxy_params);
    if (problem)
        return problem;
    node->redis_context = make_context(node, "redis", redis);
    node->sentinel_context = make_context(node, "sentinel", sentinel);
    node->haproxy_context = make_context(node, "haproxy", haproxy);
    redis_server_open(&node->server, &node->redis_context, &node->redis_params);
    if (!node->self->sentinel.is_excluded || local_node_runs(node, &node->sentinel_context))
        sentinel_server_open(&node->sentinel, &node->sentinel_context, &node->sentinel_params);
    return nullptr;
}

const char *local_node_open(struct local_node *node, const char *resource)
{
    gather(resource, CLI_PACEMAKER_LONG_MS, CLI_PACEMAKER_LONG_MS, &node->gathered);
    node->facts = node->gathered.facts[0];
    if (!node->gathered.cluster)
        return facts_pacemaker_problem(node->facts);
    if (node->gathered.count > 1)
        return "there are several Redis resources. Select one with --resource ID";
    if (!*node->facts->resource)
        return cli_no_such_resource();
    node->self = gather_local_node(node->gathered.facts[0]);
    if (!node->self)
        return text_format("the name of this node is not known: %s", tool_failure());
    return open_resources(node);
}

void local_node_close(struct local_node *node)
{
    sentinel_server_close(&node->sentinel);
    redis_server_close(&node->server);
    gathered_clear(&node->gathered);
}

bool local_node_runs(const struct local_node *node, const struct ocf_context *context)
{
    if (!*context->instance)
        return false;
    return server_has_record(context) ||
           pacemaker_is_active_on(node->gathered.cluster, context->instance, node->self->name);
}
