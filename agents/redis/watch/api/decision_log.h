// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Logs each change in the protocol's decisions, and tracks how long the current ones have lasted.
 */
#ifndef RHA_REDIS_WATCH_API_DECISION_LOG_H
#define RHA_REDIS_WATCH_API_DECISION_LOG_H

#include "agents/redis/watch/core/watch.h"

struct decision_log *decision_log_open(struct watch *watch);

/* Logs what has changed. It must be called after each event. */
void decision_log_update(struct decision_log *log);

/*
 * Returns the state to report to the agent's monitor. `reason` receives an explanation, or an empty
 * string if none is needed. Transient conditions are reported only after they have lasted 5 s.
 */
enum redis_watch_state decision_log_state(const struct decision_log *log, char *reason,
                                          size_t size);

#endif
