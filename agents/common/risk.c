// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Finds the cluster's risky settings, and words the warning. Without fencing one side of a cut has
 * to stand still, and corosync's quorum says which. Some of its settings let both go on.
 */
#include "common/risk.h"

#include "findings/findings.h"
#include "lib/base/util.h"
#include "lib/corosync/votes.h"
#include "lib/pacemaker/cib.h"

/* Pacemaker 3 has a second name for the first. */
#define UNFENCED       "stonith-enabled"
#define UNFENCED_NEWER "fencing-enabled"
#define NO_QUORUM      "no-quorum-policy"
#define SETTINGS                                                                                   \
    "//crm_config//nvpair[@name='" UNFENCED "' or @name='" UNFENCED_NEWER "']" CIB_IS_FALSE        \
    " | //crm_config//nvpair[@name='" NO_QUORUM "'][@value='ignore']"

/* Of a resource: Pacemaker promotes it without fencing lost nodes first. */
#define NEEDS_NO_FENCING "//nvpair[@name='requires'][@value='quorum' or @value='nothing']"

int cluster_risk(struct deadline deadline, char **risk, bool *is_fenced)
{
    cleanup_strlist struct strlist found = {0};
    const char *split;
    struct nodes nodes;
    struct votes votes;
    int rc = cib_values(SETTINGS " | " NEEDS_NO_FENCING, "nvpair", "name", deadline, &found);
    bool is_unfenced =
        strlist_contains(&found, UNFENCED) || strlist_contains(&found, UNFENCED_NEWER);

    *risk = NULL;
    *is_fenced = !rc && !is_unfenced && !strlist_contains(&found, "requires");
    if (!rc)
        rc = nodes_read(&nodes);
    if (!rc)
        rc = votes_read(&nodes, &votes);
    if (rc)
        return rc;
    split = votes_split_by(&votes);
    if (split && is_unfenced)
        *risk = finding_reason(FINDING_SPLIT_BRAIN_POSSIBLE, "setting", split);
    else if (strlist_contains(&found, NO_QUORUM))
        *risk = finding_reason(FINDING_QUORUM_IGNORED, NULL);
    return 0;
}
