// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Detects cluster settings under which the agents cannot keep their guarantees.
 */
#ifndef RHA_COMMON_RISK_H
#define RHA_COMMON_RISK_H

#include "lib/base/clock.h"
#include <stdbool.h>

/*
 * Queries Corosync and Pacemaker, which takes about 20 ms. *risk is set to an exit reason for the
 * most dangerous setting, or to NULL if there is none; the caller frees it. *is_fenced is set to
 * true only if Pacemaker is known to fence lost nodes before a promotion. Returns 0 or -errno.
 */
int cluster_risk(struct deadline deadline, char **risk, bool *is_fenced);

#endif
