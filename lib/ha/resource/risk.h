// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Detects cluster settings under which the agents cannot keep their guarantees.
 */
#ifndef RHA_LIB_HA_RESOURCE_RISK_H
#define RHA_LIB_HA_RESOURCE_RISK_H

#include "lib/base/clock.h"

struct cluster_risk {
    char *reason;   /* An exit reason for the most dangerous setting, or NULL if there is none. */
    bool is_fenced; /* Pacemaker is known to fence lost nodes before a promotion. */
    bool requires_quorum; /* The resource is known to have requires=quorum. */
};

/*
 * Returns the exit reason for the most dangerous of these settings, which the caller frees, or NULL
 * if they are safe. The first argument is the result of votes_split_brain_setting().
 */
char *risk_reason(const char *split_brain_setting, bool is_unfenced, bool requires_quorum,
                  bool ignores_quorum);

/*
 * Queries Corosync and Pacemaker about the cluster and its Redis resource `resource`, which takes
 * about 20 ms. Returns 0 or -errno. The caller frees risk->reason.
 */
[[nodiscard]] int cluster_risk(const char *resource, struct deadline deadline,
                               struct cluster_risk *risk);

#endif
