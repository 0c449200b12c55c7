// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Markers let the daemons of several Redis resources on one node coordinate their writes to the
 * CIB. A marker is a file in a resource's run directory that holds the time at which it was set, so
 * a dead daemon's marker expires by itself.
 */
#ifndef RHA_WATCH_PACEMAKER_MARKERS_H
#define RHA_WATCH_PACEMAKER_MARKERS_H

#include "lib/ocf/ocf.h"

#define MARKER_FAILOVER "failing-over" /* Pacemaker has yet to promote a server. */
#define MARKER_REFRESH  "refreshed"    /* The attribute manager was made to write all attributes. */

void marker_set(const struct ocf_context *context, const char *name);

/* Returns true if another Redis resource has set the marker within that many milliseconds. */
bool marker_is_set_by_another(const struct ocf_context *context, const char *name,
                              int64_t within_ms);

#endif
