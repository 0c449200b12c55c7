// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Closes the connections that the HAProxy of a lost node has left on the local server and its gate.
 * They would stay first in line for blocking commands until TCP keepalive ends them, and every job
 * that they receive is lost.
 */
#ifndef RHA_REDIS_WATCH_CLIENTS_LOST_NODES_H
#define RHA_REDIS_WATCH_CLIENTS_LOST_NODES_H

#include "agents/redis/watch/core/watch.h"

struct lost_nodes *lost_nodes_open(struct watch *watch);

/* Looks for nodes that are newly lost. This follows every event. */
void lost_nodes_update(struct lost_nodes *lost);

#endif
