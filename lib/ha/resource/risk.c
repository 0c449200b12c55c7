// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Without fencing, one side of a network partition has to stop accepting writes, and Corosync's
 * quorum decides which. Some quorum settings let both sides continue, which results in split-brain.
 * The same is true with fencing if requires=quorum keeps Pacemaker from waiting for it.
 */
#include "lib/ha/resource/risk.h"

#include "lib/base/util.h"
#include "lib/corosync/votes.h"
#include "lib/ha/findings/findings.h"
#include "lib/pacemaker/cib.h"

#define STONITH_ENABLED  "stonith-enabled"
#define FENCING_ENABLED  "fencing-enabled" /* The same option under its name in Pacemaker 3. */
#define NO_QUORUM_POLICY "no-quorum-policy"

/* This XPath matches the cluster options above if they have a risky value. */
#define RISKY_OPTIONS                                                                              \
    "//crm_config//nvpair[@name='" STONITH_ENABLED "' or @name='" FENCING_ENABLED                  \
    "']" CIB_IS_FALSE " | //crm_config//nvpair[@name='" NO_QUORUM_POLICY "'][@value='ignore']"

/* This XPath matches resources that Pacemaker promotes without first fencing lost nodes. */
#define NEEDS_NO_FENCING "//nvpair[@name='requires'][@value='quorum' or @value='nothing']"

/* Determines whether the resource has requires=quorum, either itself or by inheritance. */
static int read_requires(const char *resource, struct deadline deadline, bool *requires_quorum)
{
    cleanup_free char *path = xasprintf("//primitive[@id='%s']" CIB_REQUIRES_QUORUM, resource);
    cleanup_strlist struct strlist found = {0};
    int rc = cib_values(path, "primitive", "id", deadline, &found);

    *requires_quorum = found.count > 0;
    return rc;
}

char *risk_reason(const char *split_brain_setting, bool is_unfenced, bool requires_quorum,
                  bool ignores_quorum)
{
    if (split_brain_setting && is_unfenced)
        return finding_reason(FINDING_SPLIT_BRAIN_POSSIBLE, "setting", split_brain_setting);
    if (split_brain_setting && requires_quorum)
        return finding_reason(FINDING_FAST_FAILOVER_UNSAFE, "setting", split_brain_setting, "risk",
                              "a network partition can cause split-brain");
    if (ignores_quorum && requires_quorum)
        return finding_reason(FINDING_FAST_FAILOVER_UNSAFE, "setting", (NO_QUORUM_POLICY "=ignore"),
                              "risk", "both sides of a partition may hold a virtual IP");
    return ignores_quorum ? finding_reason(FINDING_QUORUM_IGNORED, NULL) : NULL;
}

int cluster_risk(const char *resource, struct deadline deadline, struct cluster_risk *risk)
{
    cleanup_strlist struct strlist found = {0};
    struct nodes nodes;
    struct votes votes;
    bool is_unfenced, has_requires, ignores_quorum;
    int rc;

    *risk = (struct cluster_risk){0};
    rc = cib_values(RISKY_OPTIONS " | " NEEDS_NO_FENCING, "nvpair", "name", deadline, &found);
    if (rc)
        return rc;
    is_unfenced =
        strlist_contains(&found, STONITH_ENABLED) || strlist_contains(&found, FENCING_ENABLED);
    has_requires = strlist_contains(&found, "requires");
    ignores_quorum = strlist_contains(&found, NO_QUORUM_POLICY);
    risk->is_fenced = !is_unfenced && !has_requires;
    if (has_requires)
        rc = read_requires(resource, deadline, &risk->requires_quorum);
    if (rc)
        return rc;

    rc = nodes_read(&nodes);
    if (rc)
        return rc;
    rc = votes_read(&nodes, &votes);
    if (rc)
        return rc;
    risk->reason = risk_reason(votes_split_brain_setting(&votes), is_unfenced,
                               risk->requires_quorum, ignores_quorum);
    return 0;
}
