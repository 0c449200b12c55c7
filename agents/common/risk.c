// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Without fencing, one side of a network partition has to stop accepting writes, and Corosync's
 * quorum decides which. Some quorum settings let both sides continue, which results in split-brain.
 */
#include "common/risk.h"

#include "findings/findings.h"
#include "lib/base/util.h"
#include "lib/corosync/votes.h"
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

int cluster_risk(struct deadline deadline, char **risk, bool *is_fenced)
{
    cleanup_strlist struct strlist found = {0};
    const char *split;
    struct nodes nodes;
    struct votes votes;
    bool is_unfenced;
    int rc;

    *risk = NULL;
    *is_fenced = false;
    rc = cib_values(RISKY_OPTIONS " | " NEEDS_NO_FENCING, "nvpair", "name", deadline, &found);
    if (rc)
        return rc;
    is_unfenced =
        strlist_contains(&found, STONITH_ENABLED) || strlist_contains(&found, FENCING_ENABLED);
    *is_fenced = !is_unfenced && !strlist_contains(&found, "requires");

    rc = nodes_read(&nodes);
    if (rc)
        return rc;
    rc = votes_read(&nodes, &votes);
    if (rc)
        return rc;
    split = votes_split_brain_setting(&votes);
    if (split && is_unfenced)
        *risk = finding_reason(FINDING_SPLIT_BRAIN_POSSIBLE, "setting", split);
    else if (strlist_contains(&found, NO_QUORUM_POLICY))
        *risk = finding_reason(FINDING_QUORUM_IGNORED, NULL);
    return 0;
}
