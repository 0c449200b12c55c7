// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Maps node IDs to node names and to the addresses of their Redis servers. The node list is fixed
 * at startup. When it changes, this module sets `must_restart` and stops the loop.
 */
#ifndef RHA_REDIS_WATCH_CORE_NODE_MAP_H
#define RHA_REDIS_WATCH_CORE_NODE_MAP_H

#include "agents/redis/watch/core/watch.h"

/* Stands in for a node ID when a server does not belong to this resource. */
#define NODE_ID_FOREIGN UINT32_MAX

/* Starts polling Corosync's node list for changes. */
struct node_map *node_map_open(struct watch *watch);

/* Checks the node list now, in the background, because a node may have been added or removed. */
void node_map_check(struct node_map *map);

/* Returns the node with this ID, or NULL if it is not in the node list. */
const struct node *node_map_find(const struct node_map *map, uint32_t id);
/* Returns the index of that node in watch->nodes, or -1. */
int node_map_index(const struct node_map *map, uint32_t id);

/*
 * Returns the node's name, "node ID" if it is not in the node list, or "a foreign server" for
 * NODE_ID_FOREIGN. The string is valid until the next call.
 */
const char *node_map_name(struct node_map *map, uint32_t id);

/* Records the server address that a node has advertised. An empty address is ignored. */
void node_map_set_address(struct node_map *map, uint32_t id, const struct redis_address *address);

/*
 * Gets the address of a node's server. Until the node has advertised one, this is its Corosync
 * address with the local server's port. Returns 0, or -ENOENT if the node is not in the list.
 */
[[nodiscard]] int node_map_get_address(const struct node_map *map, uint32_t id,
                                       char host[HOST_SIZE], int *port);

/*
 * Returns the ID of the node whose server has this address, or NODE_ID_FOREIGN. The host may also
 * be the node's name, which a replica that predates the cluster may have been configured with.
 */
uint32_t node_map_lookup(const struct node_map *map, const char *host, int port);

/* Returns false for a node that had no vote at startup. */
bool node_map_has_vote(const struct node_map *map, uint32_t id);

/* Returns false for a node that only votes, which has neither a watch nor data on record. */
bool node_map_runs_redis(const struct node_map *map, const struct protocol_member *m);

#endif
