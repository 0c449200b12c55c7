// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The part of `redis-ha restart` that finds the resources whose programs an update has replaced,
 * and restarts those other than Redis. A function that returns a string returns NULL on success,
 * and otherwise a sentence that need not be freed.
 */
#ifndef RHA_CLI_VERBS_MAINTENANCE_UPDATES_H
#define RHA_CLI_VERBS_MAINTENANCE_UPDATES_H

#include "agents/cli/verbs/safeguards/maintenance_lock.h"

struct updates {
    struct gathered gathered;
    struct strlist nodes, resources; /* resources.item[i] needs a restart on nodes.item[i]. */
    struct strlist notes;            /* What the operator has to restart in another way. */
    bool is_voter;                   /* This node has no Redis, so only this node was examined. */
};

/*
 * Examines the node `only`, or all if that is NULL, and replaces *updates, which must have been
 * zeroed at first. The resources are listed in a safe order for restarting them. If something is
 * not known, the lists have the rest.
 */
const char *updates_find(const char *resource, const char *only, struct updates *updates);
void updates_clear(struct updates *updates);
#define cleanup_updates __attribute__((cleanup(updates_clear)))

bool updates_include(const struct updates *updates, const char *node, const char *resource);
void updates_print_notes(const struct updates *updates);

/*
 * Restarts the updated Sentinel, HAProxy and VRRP instances one at a time, under the lock. Sets
 * *changed before the first is stopped. With `is_forced`, a node that cannot be examined is only
 * reported. *updates is as for updates_find(), and has what remains.
 */
const char *updates_restart_services(struct maintenance_lock *lock, const char *only,
                                     bool is_forced, struct updates *updates, bool *changed);

#endif
