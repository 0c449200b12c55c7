// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The node attributes say how far the files and daemons of each node are, but nothing about a
 * password. That all nodes mean the same one is verified by logging in to their servers.
 */
#include "agents/cli/verbs/node/password.h"

#include "lib/ha/redis_resource/messages/dataset.h"
#include "lib/pacemaker/cib.h"
#include "lib/pacemaker/effective.h"
#include "lib/redis/tls.h"
#include <errno.h>

static const char *attribute_name(const struct password_run *run)
{
    return text_format("%s-password", run->node.facts->resource);
}

const char *password_stage_of(const struct password_run *run, const struct facts_node *node)
{
    return text_own(cluster_status_text(
        run->node.gathered.cluster,
        "/all/configuration/nodes/node[@uname='%s']/permanent[@name='%s']/@value", node->name,
        attribute_name(run)));
}

const char *password_publish_stage(struct password_run *run, const char *stage)
{
    const char *node = run->node.self->name, *name = attribute_name(run);
    struct deadline deadline = deadline_in(CLI_PACEMAKER_LONG_MS);
    cleanup_free char *stored = nullptr;

    if (str_eq(run->stage, stage))
        return nullptr;
    run->has_changed = true;
    if (attr_set_permanent(node, name, stage, deadline) || attr_get(node, name, deadline, &stored))
        return text_format("the node attribute %s cannot be changed: %s", name, tool_failure());
    if (!str_eq(stored, stage))
        return text_format("Pacemaker has not stored the node attribute %s", name);
    run->stage = stage;
    return nullptr;
}

/* ---- The servers ---- */

/*
 * A voter has no report, so it derives a server's address as the agent does. Returns it, or NULL.
 */
static const char *find_address(const struct password_run *run, const char *name)
{
    const char *attribute = text_format("%s-address", run->node.facts->resource);
    struct deadline deadline = deadline_in(CLI_PACEMAKER_LONG_MS);
    const struct node *member;
    char *address = nullptr;
    struct nodes nodes;

    if (cib_node_attribute(name, attribute, deadline, &address) || address)
        return text_own(address);
    if (nodes_read(&nodes) || cib_name_nodes(&nodes, deadline))
        return nullptr;
    member = nodes_find(&nodes, name);
    return member ? text_format("%s", member->address) : nullptr;
}

/* Any user could listen on the port of a server that is down, so such a port gets no password. */
static const char *log_in(const struct password_run *run, const struct facts_node *node,
                          struct redis_client **client)
{
    const struct redis_server *local = &run->node.server;
    struct redis_endpoint endpoint = {
        .host = node->redis.host, .port = node->redis.port, .tls = local->endpoint.tls};
    cleanup_tls_files struct redis_tls_files tls = {};
    cleanup_free char *problem = nullptr;
    int rc;

    /* A proxy node has no redis.conf, which would show whether the servers use TLS. */
    if (run->node.self->is_proxy)
        endpoint.tls = password_find_proxy_tls(run, &tls) ? &tls : nullptr;
    if (!node->online || !report_has_dataset(&node->redis))
        return text_format("Redis on %s is down, loading or not responding, so its passwords are "
                           "not known. See redis-ha status",
                           node->name);
    if (!node->in_report) {
        endpoint.host = find_address(run, node->name);
        endpoint.port = local->port;
    }
    if (str_is_empty(endpoint.host))
        return text_format("the address of %s is not known", node->name);
    /* The first connection shows that the port has a server, and that we agree about TLS. */
    rc = redis_client_open(&endpoint, deadline_in(PASSWORD_REPLY_MS), client, &problem);
    if (!rc && run->owner != OWNER_ADMIN)
        return text_format("Redis on %s requires no password", node->name);
    if (!rc || rc == -EACCES) {
        redis_client_close(client);
        free(steal_pointer(&problem));
        endpoint.username = run->owner == OWNER_ADMIN ? ADMIN_USER : nullptr;
        endpoint.password = run->given;
        rc = redis_client_open(&endpoint, deadline_in(PASSWORD_REPLY_MS), client, &problem);
    }
    if (rc == -EACCES)
        return text_format("Redis on %s rejects this password. Run `redis-ha password add` there, "
                           "with the same password",
                           node->name);
    return rc ? text_format("cannot query Redis on %s: %s", node->name, problem) : nullptr;
}

static const char *advise_use(const struct facts_node *node)
{
    return text_format("%s does not use this password yet, and would be locked out. Run `redis-ha "
                       "password use` there",
                       node->name);
}

static const char *require_accepted(const struct password_run *run, const struct facts_node *node)
{
    cleanup_redis_client struct redis_client *client = nullptr;

    return log_in(run, node, &client);
}

static const char *require_used(const struct password_run *run, const struct facts_node *node)
{
    cleanup_redis_client struct redis_client *client = nullptr;
    const char *problem = log_in(run, node, &client);

    if (problem)
        return problem;
    return password_is_used(run, client, run->given) ? nullptr : advise_use(node);
}

/* ---- The rules ---- */

/* A node needs no password only if it is known to run nothing that logs in. */
static bool takes_part(const struct password_run *run, const struct facts_node *node)
{
    const struct facts *facts = run->node.facts;
    const struct cluster_status *cluster = run->node.gathered.cluster;

    return node->has_redis || pacemaker_may_run_on(cluster, facts->resource, node->name) ||
           pacemaker_may_run_on(cluster, facts->sentinel.id, node->name) ||
           pacemaker_may_run_on(cluster, facts->haproxy.id, node->name);
}

static bool is_in_other_stage(const char *reached, const char *expected)
{
    return reached && !str_eq(reached, STAGE_NONE) && !str_eq(reached, expected);
}

/*
 * Once a node has switched, a latecomer can only join that change. Two changes never overlap. A
 * conversion cannot be canceled, so a mistyped password is replaced instead.
 */
const char *password_may_add(const struct password_run *run)
{
    bool must_finish = run->change.old && !str_eq(run->change.old, PASSWORD_UNCONVERTED);
    const char *busy = must_finish ? run->node.self->name : nullptr;

    for_each_node (node, run->node.facts) {
        const char *stage = password_stage_of(run, node);

        if (node == run->node.self || !is_in_other_stage(stage, STAGE_OLD))
            continue;
        if (node->has_redis && str_eq(stage, STAGE_NEW) && !require_used(run, node))
            return nullptr;
        busy = node->name;
    }
    if (!busy)
        return nullptr;
    return text_format("another change is in progress on %s. Run `redis-ha password finish` there, "
                       "with the password that it uses",
                       busy);
}

/* Returns true if all other servers have completed a change to this password without this node. */
static bool has_missed_change(const struct password_run *run)
{
    bool has_other_server = false;

    for_each_node (node, run->node.facts) {
        if (node == run->node.self || !node->has_redis)
            continue;
        if (password_stage_of(run, node) || require_used(run, node))
            return false;
        has_other_server = true;
    }
    return has_other_server;
}

const char *password_may_use(const struct password_run *run)
{
    if (run->stage && has_missed_change(run))
        return nullptr;
    for_each_node (node, run->node.facts) {
        const char *problem;

        if (takes_part(run, node) && !password_stage_of(run, node))
            return text_format(
                "%s does not have both passwords. Run `redis-ha password add` on every node",
                node->name);
        problem = node->has_redis ? require_accepted(run, node) : nullptr;
        if (problem)
            return problem;
    }
    return nullptr;
}

/* A node without the attribute has finished already, or has never left the old password. */
const char *password_may_finish(const struct password_run *run, const char *stage)
{
    for_each_node (node, run->node.facts) {
        const char *reached = password_stage_of(run, node), *problem;

        if (stage && is_in_other_stage(reached, stage))
            return advise_use(node);
        problem = node->has_redis ? require_used(run, node) : nullptr;
        if (problem)
            return problem;
    }
    return nullptr;
}
