// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Keeps `replica-announce-port` in step with the parameter gate_only, because Sentinel learns the
 * replicas from their primary. The agent sets it at each start, so this only follows a change.
 */
#ifndef RHA_REDIS_WATCH_GATE_REPLICA_PORT_H
#define RHA_REDIS_WATCH_GATE_REPLICA_PORT_H

#include "agents/redis/watch/core/watch.h"

struct replica_port *replica_port_open(struct watch *watch);

/* This follows every event. */
void replica_port_update(struct replica_port *module);

#endif
