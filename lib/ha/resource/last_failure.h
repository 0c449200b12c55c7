// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Replaces the last failure in Pacemaker's history of a resource where it misleads the scheduler.
 * There are two such entries:
 *
 *   - The degraded result of a monitor that has been canceled, as in maintenance mode. The
 *     scheduler takes it for an active monitor, which would therefore never run again.
 *   - The result of a probe that has found the resource running, as after a cleanup. It lacks the
 *     restart digest, so the change of a reloadable parameter would begin a restart.
 *
 * The history has only one last failure, so a monitor that does run replaces it by returning a
 * degraded result once, which causes no recovery. Deleting the entry from the CIB would not last:
 * since Pacemaker 2.1.7 that causes a DC election, in which the controllers restore it.
 */
#ifndef RHA_LIB_HA_RESOURCE_LAST_FAILURE_H
#define RHA_LIB_HA_RESOURCE_LAST_FAILURE_H

#include "lib/ocf/ocf.h"

/* The exit reason of such a result begins with this, and `redis-ha` disregards it. */
#define LAST_FAILURE_TAG "[no-fault]"

/*
 * crm_mon lists a degraded result, which would undo each cleanup. A probe's entry is therefore
 * replaced only on request: this permanent node attribute, named after the resource, has its call
 * ID.
 */
#define LAST_FAILURE_REQUEST "%s-prepare-reload"

/*
 * Records that the calling monitor has run, and returns the exit code that it must report in place
 * of `result`. This takes up to two seconds after a change of the configuration, or while another
 * monitor is overdue. It is an agent's `finish_monitor`.
 */
enum ocf_exit last_failure_correct(const struct ocf_context *context, enum ocf_exit result);

/* Does the same, but leaves a replacement to a later monitor if `must_wait` returns true. */
enum ocf_exit last_failure_correct_unless(const struct ocf_context *context, enum ocf_exit result,
                                          bool (*must_wait)(const struct ocf_context *context));

#endif
