// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Markers let the daemons of several Redis resources on one node coordinate their writes to the
 * CIB. A marker is saved in a resource's run directory as the time at which it was set, so
 * a dead daemon's marker expires by itself.
 */
#ifndef RHA_REDIS_WATCH_PACEMAKER_MARKERS_H
#define RHA_REDIS_WATCH_PACEMAKER_MARKERS_H

#include "lib/ocf/ocf.h"

enum marker {
    MARKER_FAILOVER, /* Pacemaker has yet to promote a server. */
    MARKER_REFRESH,  /* The attribute manager was made to write all attributes. */
    MARKERS
};

void marker_set(const struct ocf_context *context, enum marker marker);

/* Returns true if another Redis resource has set the marker within that many milliseconds. */
bool marker_is_set_by_another(const struct ocf_context *context, enum marker marker,
                              int64_t within_ms);

#endif
