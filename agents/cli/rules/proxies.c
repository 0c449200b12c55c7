// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Finds what is wrong with the proxy nodes, and whether the votes fit each node's job. Their
 * HAProxy and their reachability are judged by the same rules as on a server.
 */
#include "agents/cli/rules/private.h"

/* With fewer servers, a write that one replica has confirmed is on all of them. */
constexpr int MINORITY_SERVERS_MIN = 3;

void rule_proxy_absent(const struct facts *facts, const struct facts_node *node,
                       struct findings *findings)
{
    bool is_offline = node->in_cib ? !node->online : node->redis.presence == REPORT_OFFLINE;

    if (!facts_are_current(facts) || node->haproxy.is_excluded || awaits_fencing(facts, node))
        return;
    if (node->standby)
        add_standby(findings, FINDING_PROXY_STANDBY, node);
    else if (is_offline || node->is_leaving)
        findings_add(findings, FINDING_PROXY_OFFLINE, node->name);
}

/* Either side may be the one that notices. */
void rule_proxy_heartbeats(const struct facts *facts, const struct facts_node *proxy,
                           struct findings *findings)
{
    const struct facts_node *primary = facts_active_primary(facts);

    if (!primary || proxy->redis.presence != REPORT_PRESENT)
        return;
    for_each_node (node, facts) {
        bool is_blocked = str_eq(proxy->redis.peer.unheard, node->name) ||
                          str_eq(node->redis.peer.unheard, proxy->name);

        if (!is_blocked || node->redis.presence != REPORT_PRESENT)
            continue;
        findings_add(findings, FINDING_PROXY_HEARTBEATS_BLOCKED, proxy->name, "peer", node->name,
                     "port", format_integer(primary->redis.port));
        return;
    }
}

/* ---- Votes ---- */

/* Returns 0 if no self-check has the node's votes. */
static int64_t votes_of(const struct facts *facts, const struct facts_node *node)
{
    for_each_node (other, facts) {
        int64_t votes = selfcheck_about(other->selfcheck, node->name)->votes;

        if (votes >= 0)
            return votes;
    }
    return 0;
}

static bool is_voting_proxy(const struct facts *facts, const struct facts_node *node)
{
    bool has_haproxy = *facts->haproxy.id && node->in_cib && !node->haproxy.is_excluded;

    return has_haproxy && node->excludes_redis && votes_of(facts, node) > 0;
}

static void report_voting_proxies(const struct facts *facts, struct findings *findings)
{
    int64_t quorum = FROM_ANY_NODE(facts, quorum), proxy_votes = 0, server_votes = 0;
    size_t servers = 0;

    for_each_node (node, facts) {
        if (is_voting_proxy(facts, node)) {
            proxy_votes += votes_of(facts, node);
        } else if (node->has_redis) {
            servers++;
            if (votes_of(facts, node) > server_votes)
                server_votes = votes_of(facts, node);
        }
    }
    if (servers < MINORITY_SERVERS_MIN || !proxy_votes || quorum <= 0)
        return;
    if (server_votes + proxy_votes >= quorum)
        findings_add(findings, FINDING_PROXY_HAS_VOTE, nullptr, "nodes",
                     list_nodes(facts, is_voting_proxy));
}

bool has_proxy_layout(const struct facts *facts)
{
    for_each_node (node, facts) {
        if (node->is_proxy || is_voting_proxy(facts, node))
            return true;
    }
    return false;
}

void check_votes(const struct facts *facts, struct findings *findings)
{
    report_voting_proxies(facts, findings);
    for_each_node (node, facts) {
        if (node->is_proxy && node->in_cib && !node->excludes_redis)
            findings_add(findings, FINDING_SERVER_LACKS_VOTE, node->name);
    }
}
