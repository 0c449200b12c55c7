// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Closes the connections that the HAProxy of a lost node has left on the local server and its gate.
 * They would stay first in line for blocking commands until TCP keepalive ends them, and every job
 * that they receive is lost.
 *
 * With VRRP, that happens after 0.4 s of silence. With IPaddr2, or without heartbeats from the
 * holder, it follows Corosync's timeout. A holder that withdraws reports that at once, which races
 * with the first client of the next. Any of its blocked paths counts, because one firewall blocks
 * several and their verdicts come in any order, but a release before the first verdict closes
 * nothing.
 */
#ifndef RHA_REDIS_WATCH_CLIENTS_LOST_NODES_H
#define RHA_REDIS_WATCH_CLIENTS_LOST_NODES_H

#include "agents/redis/watch/core/watch.h"

struct lost_nodes *lost_nodes_open(struct watch *watch);

/* Looks for nodes that are newly lost. This follows every event. */
void lost_nodes_update(struct lost_nodes *lost);

#endif
