// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * While the parameter gate_only is true, lets only the cluster's nodes connect to the local
 * server's TCP ports. In any case, it announces this node's addresses, and collects the others'.
 */
#ifndef RHA_REDIS_WATCH_GATE_PORT_FILTER_H
#define RHA_REDIS_WATCH_GATE_PORT_FILTER_H

#include "agents/redis/watch/core/watch.h"

struct port_filter *port_filter_open(struct watch *watch);

/*
 * Filters a server that has just been connected, and applies a change of the parameter. This
 * follows every event, so it comes before that server can be promoted.
 */
void port_filter_update(struct port_filter *filter);

/* Sets the fields of *status that are about the filter. */
void port_filter_describe(const struct port_filter *filter, struct gate_status *status);

#endif
