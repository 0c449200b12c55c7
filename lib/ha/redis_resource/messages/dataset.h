// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Compares the data of servers, for a promotion that the operator forces.
 */
#ifndef RHA_LIB_HA_REDIS_RESOURCE_MESSAGES_DATASET_H
#define RHA_LIB_HA_REDIS_RESOURCE_MESSAGES_DATASET_H

struct report;
struct report_node;

/* Returns true if the node's server responds and has finished loading, so its dataset is known. */
bool report_has_dataset(const struct report_node *node);

/*
 * Returns true if `a` is a better candidate for a forced promotion than `b`. Both must have a
 * dataset. A server with keys always beats an empty one. After that the replication position
 * decides where both have one, then the number of keys, then the role and `replica-priority`.
 */
bool report_has_more_data(const struct report_node *a, const struct report_node *b);

/*
 * Returns the node to suggest for a forced promotion: of those that can be promoted, the one with
 * the most data. Returns NULL if there is none, or while a server that may have more is loading.
 */
const struct report_node *report_find_most_data(const struct report *report);

/*
 * Returns true unless it is certain that `target` has all the data of `node`, including any data in
 * files that are missing there. `target` is another node and must have a dataset.
 */
bool report_may_lose_data(const struct report_node *node, const struct report_node *target);

#endif
