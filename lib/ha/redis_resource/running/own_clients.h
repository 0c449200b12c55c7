// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Recognizes the cluster's own connections in CLIENT LIST.
 */
#ifndef RHA_LIB_HA_REDIS_RESOURCE_RUNNING_OWN_CLIENTS_H
#define RHA_LIB_HA_REDIS_RESOURCE_RUNNING_OWN_CLIENTS_H

#include "lib/redis/client_list.h"

bool client_is_sentinel(const struct client_entry *client);

/*
 * Returns true if the client's last command is one that a helper daemon, a health check or a
 * replica in its handshake sends. They have no name, and may share the applications' user.
 */
bool client_has_cluster_command(const struct client_entry *client);

#endif
