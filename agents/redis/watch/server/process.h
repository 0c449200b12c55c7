// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Finds the process of the local Redis server, detects its exit, and sends it signals. The process
 * is kept in `watch->local.process`.
 */
#ifndef RHA_REDIS_WATCH_SERVER_PROCESS_H
#define RHA_REDIS_WATCH_SERVER_PROCESS_H

#include "agents/redis/watch/core/watch.h"

struct process_monitor *process_monitor_open(struct watch *watch);

/*
 * Starts monitoring the server's process, unless that has been done. This is the process that the
 * agent recorded, or else one that was started outside the cluster with this resource's
 * configuration, since it could accept writes alongside the next primary. Returns false if there is
 * no such process.
 */
bool process_monitor_attach(struct process_monitor *monitor);

/* Checks whether the process has exited or is exiting, and notifies the protocol if so. */
void process_monitor_check(struct process_monitor *monitor);

/*
 * Returns true if the process has exited, but the protocol has not been notified yet because the
 * kernel is still sending its last data to the replicas. That takes 50 ms at most.
 */
bool process_monitor_is_draining(const struct process_monitor *monitor);

/* Adapts exit detection to the server's memory usage, since a large process is slow to exit. */
void process_monitor_set_memory(struct process_monitor *monitor, int64_t bytes);

/* Notifies the protocol that no server is running. */
void process_monitor_report_gone(struct process_monitor *monitor);

/* Applies PROTOCOL_EFFECT_STOP, _CONTINUE or _KILL. A failure is only logged. */
void process_monitor_signal(struct process_monitor *monitor, enum protocol_effect_kind kind);

#endif
