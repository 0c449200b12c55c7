// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Writes the node attribute <haproxy>-status. The functions return 0 or -errno.
 */
#ifndef RHA_HAPROXY_SERVER_STATUS_H
#define RHA_HAPROXY_SERVER_STATUS_H

#include "lib/base/clock.h"

/* Writes a value that concerns only this node. Pacemaker sees it at once. */
[[nodiscard]] int haproxy_status_set_now(const char *name, const char *value,
                                         struct deadline deadline);
/*
 * Writes "up" or "degraded". Pacemaker sees it once no node has the other of these values, or else
 * after a few seconds.
 */
[[nodiscard]] int haproxy_status_set_together(const char *name, const char *value,
                                              struct deadline deadline);
/*
 * Works like haproxy_status_set_together(). Even after an error, *dampening_ms is the dampening
 * with which the value may be written again.
 */
[[nodiscard]] int haproxy_status_propose(const char *name, const char *value,
                                         struct deadline deadline, unsigned *dampening_ms);
/*
 * Ends the dampening if the CIB still lacks the value that `node`, the local one, has proposed. A
 * change on any node restarts attrd's timer, so one that flaps could hold the value back forever.
 */
[[nodiscard]] int haproxy_status_release(const char *node, const char *name, const char *value,
                                         struct deadline deadline);

#endif
