// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A finding is no reason to refuse a change unless the change makes it worse. An operator who is
 * repairing one problem must not be stopped by another.
 */
#include "agents/cli/rules/change.h"

#include "agents/cli/rules/private.h"
#include <string.h>

constexpr int LOCK_SKEW_MAX_S = 30; /* The maintenance lock is renewed 40 s before it expires. */

static bool includes(const char *selection, const char *node)
{
    return selection && (str_eq(selection, CHANGE_ANY_NODE) || str_eq(selection, node));
}

/* A finding names only one of the peers that a node cannot reach. `peer` may be NULL. */
static bool cannot_reach(const struct facts_node *node, const char *peer)
{
    const char *result = peer ? selfcheck_about(node->selfcheck, peer)->peer_result : nullptr;

    return str_eq(result, "silent") || str_eq(result, "closed");
}

/* Returns true if the node has no link to the primary and cannot open one, so it has none to lose.
 */
static bool is_isolated(const struct facts *facts, const struct facts_node *node)
{
    const struct facts_node *primary = facts_primary(facts);

    return primary && !facts_is_replicating(node) && cannot_reach(node, primary->name);
}

/* Returns true if a server that the change leaves running has this unsaved user too. */
static bool survives(const struct change *change, const struct facts *facts, const char *user)
{
    for_each_node (node, facts) {
        const char *users = facts_selfcheck(node)->unsaved_users;

        if (users && !includes(change->restarted, node->name) &&
            strstr(text_format(" %s ", users), text_format(" %s ", user)))
            return true;
    }
    return false;
}

static bool deletes_a_user(const struct change *change, const struct facts *facts,
                           const struct facts_node *node)
{
    cleanup_free char *users = xstrdup(facts_selfcheck(node)->unsaved_users);

    for (char *rest = users, *user; (user = strsep(&rest, " "));) {
        if (!survives(change, facts, user))
            return true;
    }
    return false;
}

/*
 * Keys expire by the primary's clock, so the role must neither move to a skewed clock nor away from
 * one. A restart also needs the maintenance lock, whose expiry is set by the local clock and tested
 * by that of the DC.
 */
static bool depends_on_clock(const struct change *change, const struct facts *facts,
                             const struct facts_node *node, int64_t skew_s)
{
    bool keeps_lock = str_eq(node->name, facts->here) || str_eq(node->name, facts->dc);
    const struct facts_node *primary = facts_primary(facts);

    if (change->restarted && keeps_lock && skew_s > LOCK_SKEW_MAX_S)
        return true;
    if (!change->promoted || !node->has_redis)
        return false;
    if (node == primary || str_eq(change->promoted, node->name))
        return true;
    if (!str_eq(change->promoted, CHANGE_ANY_NODE))
        return false;
    /* A switchover can choose another replica, if there is one. An election cannot. */
    return !primary || (facts_is_replicating(node) && facts_count_linked(facts) == 1);
}

/* Returns true if the change moves the role from a node without this finding to one with it. */
static bool reaches_primary(const struct change *change, const struct facts *facts,
                            const struct findings *findings, const struct finding *finding)
{
    const struct facts_node *primary = facts_primary(facts);

    return primary && str_eq(change->promoted, finding_arg(finding, "node")) &&
           !findings_find(findings, finding->id, primary->name);
}

/* Returns true if a primary with this finding would fail its clients, or break a guarantee. */
static bool impairs_primary(const struct facts *facts, const struct facts_node *node,
                            const struct finding *finding)
{
    switch (finding->id) {
    case FINDING_SAVE_DISK_FULL:
    case FINDING_SAVE_DENIED:
    case FINDING_SAVE_FAILED:
    case FINDING_MEMORY_LOW:
    case FINDING_MAXCLIENTS_REACHED:
    case FINDING_SERVER_NOT_DURABLE:
    case FINDING_ACL_PERMISSION_MISSING:
        return true;
    case FINDING_CERTIFICATE_EXPIRING:
        return (uint64_t)facts_selfcheck(node)->certificate_end_s <= facts->now_s;
    default:
        return false;
    }
}

static bool would_worsen(const struct change *change, const struct facts *facts,
                         const struct findings *findings, const struct finding *finding)
{
    const struct facts_node *node = facts_find(facts, finding_arg(finding, "node"));
    const struct facts_node *peer = facts_find(facts, finding_arg(finding, "peer"));
    bool is_restarted = node && node->runs && includes(change->restarted, node->name);

    if (finding->id == FINDING_SERVER_NOT_DURABLE && is_restarted)
        return restarts_without_fsync(facts, node);
    switch (finding->id) {
    case FINDING_SAVE_TOO_SLOW:
    case FINDING_SAVE_UNMEASURED:
        return node && includes(change->restarted, node->name);
    case FINDING_SAVE_WOULD_FAIL:
        /* A primary that cannot save may reject writes. */
        return node &&
               (includes(change->restarted, node->name) || includes(change->promoted, node->name));
    case FINDING_START_WOULD_FAIL:
    case FINDING_AOF_REPLAY_DENIED:
    case FINDING_RUN_DIRECTORY_FULL:
        /* The command may be what makes the start work. */
        return is_restarted && !change->runs_command;
    case FINDING_CERTIFICATE_REJECTED:
    case FINDING_CONFIG_NOT_SAVED:
    case FINDING_CONFIG_NOT_DURABLE:
    case FINDING_DISK_STALLED: /* The stop would time out, and the node be fenced. */
        return is_restarted;
    case FINDING_SETTINGS_NOT_SAVED:
    case FINDING_FILES_NOT_COMPARED:
        return is_restarted && change->is_rolling_restart;
    case FINDING_USERS_NOT_SAVED:
        return is_restarted && deletes_a_user(change, facts, node);
    case FINDING_PEER_AUTH_FAILED:
        /* The link outlives the password that it was opened with, but not a restart. */
        return is_restarted && facts_is_replicating(node) && peer == facts_primary(facts);
    case FINDING_PEER_UNREACHABLE:
        return node && cannot_reach(node, change->promoted) && !is_isolated(facts, node);
    case FINDING_GATE_UNREACHABLE:
        return peer && str_eq(change->promoted, peer->name);
    case FINDING_COMMAND_REJECTED:
        return node && str_eq(change->promoted, node->name);
    case FINDING_CLOCK_SKEW:
        return node && depends_on_clock(change, facts, node,
                                        strtoll(finding_arg(finding, "seconds"), nullptr, 10));
    default:
        /* A restore restarts the server and replaces its dataset, which may end the problem. */
        return node && !is_restarted && reaches_primary(change, facts, findings, finding) &&
               impairs_primary(facts, node, finding);
    }
}

static bool is_difference(const struct finding *finding)
{
    return finding->id != FINDING_REPLICA_MODULE_MISSING && *finding_arg(finding, "differences");
}

/* Returns true if the operator should know about a finding that does not degrade the cluster. */
static bool deserves_warning(const struct change *change, const struct facts *facts,
                             const struct findings *findings, const struct finding *finding)
{
    switch (finding->id) {
    case FINDING_SETTING_REWRITTEN:
    case FINDING_NODE_CHECK_FAILED:
    case FINDING_SYNC_BUFFER_TOO_SMALL:
        return change->restarted;
    case FINDING_SETTINGS_NOT_SAVED:
    case FINDING_FILES_NOT_COMPARED:
    case FINDING_FILES_DIFFER:
    case FINDING_EDITS_NOT_APPLIED:
        return includes(change->restarted, finding_arg(finding, "node"));
    case FINDING_CLOCK_SKEW:
        return change->restarted || change->promoted;
    case FINDING_SAVE_TOO_SLOW:
    case FINDING_UPDATE_NEEDS_RESTART:
    case FINDING_VERSION_MISMATCH:
        /* These do not depend on the role. */
        return false;
    default:
        /* A switchover lists the differences itself. */
        return finding_severity(finding) != SEVERITY_NOTE && !is_difference(finding) &&
               reaches_primary(change, facts, findings, finding);
    }
}

enum change_effect change_effect_on(const struct change *change, const struct facts *facts,
                                    const struct findings *findings, const struct finding *finding)
{
    /* The promotion is the remedy for this one. */
    if (finding->id == FINDING_TAKEOVER_PENDING && change->promoted)
        return CHANGE_IGNORES;
    if (would_worsen(change, facts, findings, finding))
        return CHANGE_WORSENS;
    if (is_difference(finding) && change->copies_settings)
        return CHANGE_IGNORES;
    /* A new redis.conf causes differences too, so each server is judged by its own files. */
    if (is_difference(finding) && change->restarted)
        return CHANGE_REVERTS;
    if (deserves_warning(change, facts, findings, finding))
        return CHANGE_WARNS;
    /* The lock belongs to the verb itself, or is reported when the verb tries to take it. */
    if (finding->id == FINDING_MAINTENANCE_LOCK_HELD)
        return CHANGE_IGNORES;
    /* An outage is what a recovery is for. Any other verb refuses with a message of its own. */
    return finding->state == SERVICE_DEGRADED ? CHANGE_WARNS : CHANGE_IGNORES;
}

const struct finding *change_find_blocker(const struct findings *findings, const char *node)
{
    for_each_finding (finding, findings) {
        switch (finding->id) {
        case FINDING_CLUSTER_MAINTENANCE:
        case FINDING_RESOURCE_MAINTENANCE:
        case FINDING_RESOURCE_UNMANAGED:
        case FINDING_RECOVERY_BLOCKED:
        case FINDING_FAILOVER_CONSTRAINED:
        case FINDING_PACEMAKER_UNRESPONSIVE:
            return finding;
        case FINDING_NODE_MAINTENANCE:
            if (finding->state != SERVICE_OK || str_eq(finding_arg(finding, "node"), node))
                return finding;
            break;
        case FINDING_FENCING_FAILED:
        case FINDING_FENCING_PENDING:
            if (*finding_arg(finding, "waits_for_fencing"))
                return finding;
            break;
        default:
            break;
        }
    }
    return nullptr;
}
