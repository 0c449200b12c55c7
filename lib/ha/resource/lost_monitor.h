// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Makes Pacemaker start a recurring monitor again that it has canceled, but regards as running.
 *
 * A degraded result stays in the history as the last failure, and the scheduler takes that entry
 * for an active monitor until the next start, promotion or demotion. A cancellation does not remove
 * it. After maintenance mode, or after a change of role that was abandoned, such a monitor would
 * never run again, and its old result would seem to be current. (Seen with Pacemaker 2.1.5.)
 *
 * The history has only one last failure, so the resource's other monitor does run, and can notice.
 */
#ifndef RHA_LIB_HA_RESOURCE_LOST_MONITOR_H
#define RHA_LIB_HA_RESOURCE_LOST_MONITOR_H

#include "lib/ocf/ocf.h"

/*
 * Records that the calling monitor has run. If another one is overdue, removes the entry that keeps
 * Pacemaker from starting it, which takes up to two seconds. The next monitor retries after a
 * failure. This does nothing unless the action is a recurring monitor that Pacemaker runs.
 */
void lost_monitor_recover(const struct ocf_context *context);

#endif
