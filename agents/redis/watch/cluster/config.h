// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Builds the protocol's configuration from the node list and the resource's parameters.
 */
#ifndef RHA_REDIS_WATCH_CLUSTER_CONFIG_H
#define RHA_REDIS_WATCH_CLUSTER_CONFIG_H

#include "agents/redis/watch/core/watch.h"

/*
 * Reads the node list and fills in `watch->config`. This blocks and must be called before any
 * module is opened. Returns 0 on success, -ENOENT if the local node is not in the list, or a
 * negative errno from Corosync or Pacemaker.
 */
[[nodiscard]] int watch_config_load(struct watch *watch);

/*
 * Reads the reloadable parameters and the server's credentials again. Returns 0 on success, or a
 * negative errno if the parameters cannot be read.
 */
[[nodiscard]] int watch_config_reload(struct watch *watch);

#endif
