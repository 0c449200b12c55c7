// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Reports how the running replicas differ from the primary, as their redis-watch has found.
 */
#include "agents/cli/rules/private.h"
#include "lib/ha/redis_resource/messages/dataset.h"

static void report_group(const struct facts_node *node, enum report_group group, enum finding_id id,
                         struct findings *findings)
{
    const struct report_differences *found = &node->redis.comparison.groups[group];

    if (found->count)
        findings_add(findings, id, node->name, "differences", found->text);
}

/*
 * Reports the users and settings of a replica. If it both lacks some and has others that the
 * primary lacks, one finding has all of them, because two would advise copying in both directions.
 */
static void report_configuration(const struct facts_node *node, struct findings *findings)
{
    const struct report_differences *groups = node->redis.comparison.groups;
    bool lacks_settings = groups[REPORT_GROUP_SETTINGS].count > 0;
    enum report_group last = lacks_settings ? REPORT_GROUP_SETTINGS : REPORT_GROUP_USERS;
    enum finding_id id =
        lacks_settings ? FINDING_REPLICA_SETTINGS_DIFFER : FINDING_REPLICA_USERS_DIFFER;

    if (lacks_settings)
        report_group(node, REPORT_GROUP_USERS, FINDING_REPLICA_USERS_DIFFER, findings);
    if (!groups[last].count)
        report_group(node, REPORT_GROUP_SURPLUS, FINDING_PRIMARY_LACKS_CONFIG, findings);
    else if (!groups[REPORT_GROUP_SURPLUS].count)
        report_group(node, last, id, findings);
    else
        findings_add(findings, id, node->name, "has_surplus", "yes", "differences",
                     text_format("%s; %s", groups[last].text, groups[REPORT_GROUP_SURPLUS].text));
}

void rule_differences(const struct facts *facts, const struct facts_node *node,
                      struct findings *findings)
{
    if (!facts_are_current(facts))
        return;
    /* A primary has a result only from before its promotion. A switchover discards it shortly. */
    if (node == facts_primary(facts)) {
        if (facts_last_promotion(&facts->report)->cause != REDIS_CAUSE_MOVED)
            report_group(node, REPORT_GROUP_USERS, FINDING_USERS_LOST, findings);
        return;
    }
    if (node->redis.comparison.has_rejected_writes && report_has_dataset(&node->redis))
        findings_add(findings, FINDING_REPLICA_REJECTED_WRITES, node->name);
    report_group(node, REPORT_GROUP_MODULES, FINDING_REPLICA_MODULE_MISSING, findings);
    report_configuration(node, findings);
}

/* Returns the parts that were not compared. A replica that has just connected gets some time. */
static unsigned unknown_parts(const struct facts *facts, const struct facts_node *node)
{
    if (*node->redis.comparison.primary)
        return node->redis.comparison.unknown;
    if (!node->in_report || !facts_is_replicating(node))
        return 0;
    return is_settled(facts, node) ? REPORT_UNKNOWN_ALL : 0;
}

void check_running_servers(const struct facts *facts, struct findings *findings)
{
    if (!facts_active_primary(facts))
        return;
    for_each_node (node, facts) {
        unsigned unknown = unknown_parts(facts, node);

        report_group(node, REPORT_GROUP_HARMLESS, FINDING_RUNNING_CONFIG_DIFFERS, findings);
        if (unknown)
            findings_add(findings, FINDING_COMPARISON_INCOMPLETE, node->name, "parts",
                         format_unknown_parts(unknown));
    }
}
