// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Runs redis-gate while the parameter `synchronous` or `gate_only` is true, and knows the status of
 * all nodes' gates. Otherwise this module is idle.
 */
#ifndef RHA_REDIS_WATCH_GATE_MODE_H
#define RHA_REDIS_WATCH_GATE_MODE_H

#include "agents/redis/watch/core/watch.h"

struct gate_mode *gate_mode_open(struct watch *watch);

/* Passes new orders of the protocol to the gate at once. This follows every event. */
void gate_mode_update(struct gate_mode *mode);

/* Applies a change of the parameters. */
void gate_mode_reload(struct gate_mode *mode);

/* Returns false if a gate may be running with another password than this daemon has now. */
bool gate_mode_has_password(const struct gate_mode *mode);

/* Returns the last known status of a node's gate. */
struct gate_status gate_mode_status(const struct gate_mode *mode, uint32_t node);

/*
 * Calls `done` once the gate has released the replies that it holds now, but after 0.1 s at the
 * latest. Without a gate, it is called before this returns. A new call cancels the previous one.
 */
void gate_mode_flush(struct gate_mode *mode, loop_fn done, void *data);

#endif
