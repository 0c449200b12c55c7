// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Without fencing, one side of a network partition has to stop accepting writes, and Corosync's
 * quorum decides which. Some quorum settings let both sides continue, which results in split-brain.
 * The same is true with fencing if requires=quorum keeps Pacemaker from waiting for it.
 */
#include "lib/ha/resource/risk.h"

#include "lib/base/memory.h"
#include "lib/corosync/votes.h"
#include "lib/ha/findings/findings.h"
#include "lib/pacemaker/effective.h"

#define STONITH_ENABLED  "stonith-enabled"
#define NO_QUORUM_POLICY "no-quorum-policy"

/* This XPath selects the names of the cluster options above if they have a risky value. */
#define RISKY_OPTIONS                                                                              \
    "//property[@name='" STONITH_ENABLED "']" CIB_IS_FALSE                                         \
    "/@name | //property[@name='" NO_QUORUM_POLICY "'][@keyword='ignore']/@name"
/* Takes a resource, and selects the name "requires" if Pacemaker promotes it without fencing. */
#define OWN_REQUIRES "//primitive[@id='%s']" CIB_REQUIRES_QUORUM "/meta/@name[.='requires']"
/*
 * These select values other than those names if fencing may not precede a promotion. A time-based
 * rule can bring that about without a change of the CIB.
 */
#define ANY_REQUIRES "//resources//*" CIB_REQUIRES_QUORUM "/meta[@name='requires']/@keyword"
#define TIME_RULES   "/configuration/@time-dependent[.='true']"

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
    return ignores_quorum ? finding_reason(FINDING_QUORUM_IGNORED, nullptr) : nullptr;
}

int cluster_risk(const char *resource, struct deadline deadline, struct cluster_risk *risk)
{
    cleanup_free char *path =
        xasprintf(RISKY_OPTIONS " | " OWN_REQUIRES " | " ANY_REQUIRES " | " TIME_RULES, resource);
    cleanup_strlist struct strlist found = {};
    struct nodes nodes;
    struct votes votes;
    bool is_unfenced, ignores_quorum;
    int rc;

    *risk = (struct cluster_risk){};
    rc = effective_values(path, deadline, &found);
    if (rc)
        return rc;
    is_unfenced = strlist_contains(&found, STONITH_ENABLED);
    ignores_quorum = strlist_contains(&found, NO_QUORUM_POLICY);
    risk->requires_quorum = strlist_contains(&found, "requires");
    /* Of all matches, only the quorum policy has no bearing on fencing. */
    risk->is_fenced = found.count == (ignores_quorum ? 1 : 0);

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
