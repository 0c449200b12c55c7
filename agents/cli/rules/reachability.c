// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Reports the nodes that are alive, but that the others cannot connect to, or the reverse.
 */
#include "agents/cli/rules/private.h"
#include <sys/param.h>

struct finding *report_path(const struct facts_node *node, struct findings *findings)
{
    const struct report_path *path = &node->redis.path;
    enum finding_id id = path->blocked ? FINDING_NODE_UNREACHABLE : FINDING_NODE_UNVERIFIED;
    struct finding *finding = findings_find(findings, id, node->name);

    if (finding)
        return finding;
    finding = findings_add(findings, id, node->name, "blocked_port", format_integer(path->port));
    finding_set(finding, "is_unfit", finding_flag(path->unfit), "is_inbound",
                finding_flag(path->is_inbound));
    /* If all nodes have the fault, further details would only make their findings differ. */
    if (path->unfit || !path->is_inbound)
        finding_set(finding, "is_outbound", finding_flag(path->is_outbound));
    if (path->unfit)
        finding_set(finding, "host", path->host);
    return finding;
}

static size_t count_suspicions(const struct facts *facts, const struct facts_node *suspect)
{
    size_t count = 0;

    for_each_node (node, facts)
        count += str_eq(node->redis.peer.loss_suspect, suspect->name);
    return count;
}

static bool serves_all(const struct facts *facts, const struct facts_node *node)
{
    return facts_has_endpoint(facts, node) || node == facts_primary(facts);
}

/* Each node that misses heartbeats suspects one node. Those with the most suspicions are named. */
void rule_packet_loss(const struct facts *facts, struct findings *findings)
{
    uint32_t percent = 0;
    size_t most = 0;

    for_each_node (node, facts) {
        percent = MAX(percent, node->redis.peer.loss_percent);
        most = MAX(most, count_suspicions(facts, node));
    }
    for_each_node (node, facts) {
        if (most && count_suspicions(facts, node) == most)
            findings_add(findings, FINDING_PACKET_LOSS, node->name, "percent",
                         format_integer(percent), "serves_all",
                         finding_flag(serves_all(facts, node)));
    }
}

void rule_reachability(const struct facts *facts, struct findings *findings)
{
    if (!facts_are_current(facts))
        return;
    for_each_node (node, facts) {
        if (node->redis.path.blocked || node->redis.path.unfit)
            report_path(node, findings);
    }
}

const struct facts_node *find_blocked_backend(const struct facts *facts,
                                              const struct facts_endpoint *endpoint)
{
    const struct facts_node *holder = facts_find(facts, endpoint->node);
    const struct facts_node *primary = facts_primary(facts);

    if (!holder || !primary)
        return nullptr;
    if (holder->redis.path.blocked & PATH_BIT(PATH_TO_PRIMARY))
        return holder;
    return holder != primary && (primary->redis.path.blocked & PATHS_BACKEND) ? primary : nullptr;
}

const struct facts_node *find_blocked_hop(const struct facts *facts,
                                          const struct facts_endpoint *endpoint)
{
    const struct facts_node *holder = facts_find(facts, endpoint->node);

    if (holder && (holder->redis.path.blocked & PATHS_CLIENT))
        return holder;
    return find_blocked_backend(facts, endpoint);
}
