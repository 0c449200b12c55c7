// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The cluster's status and configuration, for short-lived programs. The output of crm_mon and
 * redis-ha-cib is combined into one document, which is searched with XPath:
 *
 *     /all/pacemaker-result/...   crm_mon: nodes, resources, node_attributes, failures
 *     /all/configuration/...      the effective configuration, as effective.h describes it
 */
#ifndef RHA_LIB_PACEMAKER_CLUSTER_STATUS_H
#define RHA_LIB_PACEMAKER_CLUSTER_STATUS_H

#include "lib/base/clock.h"
#include "lib/base/memory.h"
#include "lib/base/strlist.h"

struct cluster_status;

/*
 * Queries Pacemaker. Returns 0, -ENOTCONN if it is not running here, -EACCES if it denies access to
 * this user, -ETIMEDOUT, or another negative errno value if a tool has failed (see tool_failure()).
 * The caller frees *cluster.
 */
[[nodiscard]] int cluster_status_query(struct deadline deadline, struct cluster_status **cluster);
/*
 * Builds the document from the output of both tools. Returns 0, or -EBADMSG if that is not valid
 * XML.
 */
[[nodiscard]] int cluster_status_parse(const char *status, const char *configuration,
                                       struct cluster_status **cluster);
void cluster_status_free(struct cluster_status **cluster); /* *cluster may be NULL. */
#define cleanup_cluster_status __attribute__((cleanup(cluster_status_free)))

/*
 * Appends the values that an XPath expression selects to `values`, which may be NULL, in document
 * order. Takes ownership of `path`. Returns the number of matches.
 */
int cluster_status_find(const struct cluster_status *cluster, struct strlist *values, char *path);
/*
 * Returns an attribute of each element that `path` selects, with "" for those that lack it. The
 * caller clears the list.
 */
struct strlist cluster_status_column(const struct cluster_status *cluster, const char *path,
                                     const char *attribute);
/* Returns true if the printf-style XPath expression matches anything. */
#define cluster_status_has(cluster, ...)                                                           \
    (cluster_status_find(cluster, nullptr, xasprintf(__VA_ARGS__)) > 0)
/* Returns all matching values as a list, which the caller clears. */
#define cluster_status_all(cluster, ...)                                                           \
    ({                                                                                             \
        struct strlist values_ = {};                                                               \
        (void)cluster_status_find(cluster, &values_, xasprintf(__VA_ARGS__));                      \
        values_;                                                                                   \
    })
/* Returns the first matching value, or NULL. The caller frees it. */
#define cluster_status_text(cluster, ...)                                                          \
    ({                                                                                             \
        cleanup_strlist struct strlist all_ = cluster_status_all(cluster, __VA_ARGS__);            \
        all_.count ? xstrdup(*all_.item) : nullptr;                                                \
    })

/* ---- Finding the constraints that keep a resource from running or being promoted ---- */

struct simulate_goal {
    const char *resource; /* Resource ID without a clone number. */
    /*
     * The node on which it should run. If NULL, it should be promoted, or at least run, on any
     * node.
     */
    const char *node;
    const char
        *failed_primary; /* If set, the primary on this node is assumed to have just failed. */
    bool promotes; /* It should be promoted on `node`, as the only candidate and after a cleanup. */
    bool keeps_dependencies; /* Constraints that link it to Redis or HAProxy are never reported. */
};

/*
 * Finds the constraints that prevent a goal. This runs the scheduler once if there are none,
 * and otherwise about ten times, at 0.1 s each.
 *
 * *will_run is set if Pacemaker will run the resource, on the requested node if any, without
 * changes. *ids receives a minimal set of constraints whose removal would achieve the goal or get
 * closer to it. It stays empty if constraints are not the cause. Returns 0, -ENOTCONN if Pacemaker
 * is not running here or denies access, -ETIMEDOUT, or another negative errno value.
 */
[[nodiscard]] int simulate_find_constraints(const struct simulate_goal *goal,
                                            struct deadline deadline, bool *will_run,
                                            struct strlist *ids);

#endif
