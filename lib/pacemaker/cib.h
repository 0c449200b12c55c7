// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Queries the CIB and manages node attributes. Each call runs one of Pacemaker's tools, which takes
 * about 20 ms, so a monitor that runs every second should not use them.
 *
 * Unless noted otherwise, functions return 0 on success, -ENOTCONN if no cluster is running here,
 * -EREMOTEIO if the tool failed or refused the request, -ENOEXEC if it cannot be run, -ETIMEDOUT,
 * or another negative errno value.
 */
#ifndef RHA_LIB_PACEMAKER_CIB_H
#define RHA_LIB_PACEMAKER_CIB_H

#include "lib/base/clock.h"
#include "lib/base/strlist.h"
#include "lib/corosync/nodes.h"
#include "lib/process/run.h"

#define TOOL_FAILURE_SIZE 160

/*
 * Returns why the last of Pacemaker's tools that this thread ran has failed, beginning with its
 * name, or "" if it succeeded. The next tool overwrites the text.
 */
const char *tool_failure(void);
/*
 * Works like run_program_as(), and updates tool_failure(). Returns 0 if the tool exited, regardless
 * of its exit code, -ETIMEDOUT or -ENOEXEC.
 */
int run_tool_program(const struct run_options *options, const char *const *argv,
                     struct run_result *result);

/*
 * XPath predicates that match an nvpair by its boolean value, in any spelling that Pacemaker
 * accepts.
 */
#define CIB_IS_TRUE  CIB_IS_ONE_OF(" true on yes y 1 ")
#define CIB_IS_FALSE CIB_IS_ONE_OF(" false off no n 0 ")
#define CIB_IS_ONE_OF(values)                                                                      \
    "[contains('" values "', concat(' ', translate(@value, 'AEFLNORSTUY', 'aeflnorstuy'), ' '))]"

/*
 * An XPath predicate that matches a `primitive` element with requires=quorum or requires=nothing,
 * which Pacemaker recovers without first fencing a lost node. As in Pacemaker, the primitive's own
 * value comes first, then that of its template, group or clone, and then the resource defaults.
 * Rules are not evaluated, so a value under a rule counts as set.
 */
/* clang-format off */
#define CIB_REQUIRES_QUORUM \
    "[" CIB_OWN_REQUIRES(CIB_NO_FENCING) \
    " or (not" CIB_OWN_REQUIRES("") " and (" CIB_INHERITED_REQUIRES(CIB_NO_FENCING) \
    " or (not" CIB_INHERITED_REQUIRES("") \
    " and //rsc_defaults/meta_attributes/" CIB_REQUIRES CIB_NO_FENCING ")))]"
/* clang-format on */
#define CIB_REQUIRES   "nvpair[@name='requires']"
#define CIB_NO_FENCING "[@value='quorum' or @value='nothing']"
#define CIB_OWN_REQUIRES(value)                                                                    \
    "(meta_attributes/" CIB_REQUIRES value                                                         \
    " or meta_attributes/@id-ref = //meta_attributes[" CIB_REQUIRES value "]/@id)"
#define CIB_INHERITED_REQUIRES(value)                                                              \
    "(ancestor::*/meta_attributes/" CIB_REQUIRES value " or @template = //template["               \
    "meta_attributes/" CIB_REQUIRES value "]/@id)"

/* An XPath predicate that matches the `primitive` element of a Redis in synchronous mode. */
#define CIB_IS_SYNCHRONOUS "[instance_attributes/nvpair[@name='synchronous']" CIB_IS_TRUE "]"

/* Appends to *values the given attribute of every `element` in the result of an XPath query. */
int cib_values(const char *xpath, const char *element, const char *attribute,
               struct deadline deadline, struct strlist *values);
/*
 * Determines whether Pacemaker currently manages a resource. *managed is false if the cluster, the
 * node, the resource, or its group or clone is unmanaged or in maintenance mode. Pacemaker would
 * record a failure reported in that state, and recover the resource after the maintenance,
 * regardless of what the operator did meanwhile. Rules are not evaluated, so a value under a rule
 * counts as set. Returns -EINVAL if a name contains a quote.
 */
int cib_is_managed(const char *node, const char *resource, struct deadline deadline, bool *managed);
/*
 * Fills in the names of nodes that Corosync's list has only as numeric addresses. Pacemaker names
 * such a node after its host name, which other nodes can learn only from the CIB. A node that has
 * never joined keeps its address. No tool runs if all nodes have names.
 */
int cib_name_nodes(struct nodes *nodes, struct deadline deadline);
/*
 * Returns an XPath expression for the `primitive` elements of a resource's client endpoints. These
 * are resources of any type that a colocation, a colocation set or a group places with it, or with
 * its promoted instance if `to_primary` is true. The caller frees the result.
 */
char *cib_endpoints_xpath(const char *resource, bool to_primary);
/* Appends the virtual IPs among those endpoints, taken from their `ip` parameter, to *addresses. */
int cib_addresses_of(const char *resource, bool to_primary, struct deadline deadline,
                     struct strlist *addresses);
/*
 * This meta attribute of a colocated resource says whether Redis clients use it. With `false`, the
 * two functions above leave the resource out.
 */
#define CIB_ENDPOINT_META "redis-ha-endpoint"
/*
 * Adds the virtual IPs that are colocated with the primary and declared as Redis's own, either by
 * CIB_ENDPOINT_META or because `redis-ha setup` created them.
 */
int cib_declared_addresses_of(const char *resource, struct deadline deadline,
                              struct strlist *addresses);
/* Appends the IDs of all ocf:redis-ha:<agent> resources to *ids. Waits for at most two seconds. */
int cib_resources_of(const char *agent, struct deadline deadline, struct strlist *ids);

/*
 * Finds the failure that the history of a resource on a node has on record. *cause is its exit
 * reason, or else its key, such as redis_monitor_3000. It is NULL if there is no failure; the
 * caller frees it. A degraded result does not count, nor does a probe that has found the resource
 * running.
 */
int cib_last_failure(const char *node, const char *resource, struct deadline deadline,
                     char **cause);

/*
 * Deletes the last failure of a resource on a node if it is a degraded result of the monitor with
 * that interval in the current role, and that monitor has no other result. Returns -ENODATA if
 * there is no such failure.
 */
int cib_delete_canceled_monitor(const char *node, const char *resource, int64_t interval_ms,
                                struct deadline deadline);

/*
 * Returns a number that changes with every configuration change, and at least every ten minutes.
 * This runs no tool.
 */
int64_t cib_change_stamp(void);

/* Fills in missing node names from cibadmin's output. This does no I/O. */
void cib_parse_node_names(const char *xml, struct nodes *nodes);

/* ---- Fencing ---- */

/* Determines whether the local fencer knows of a request to fence `node` that has not ended. */
int fencing_is_pending(const char *node, struct deadline deadline, bool *is_pending);
/* Counts the local fencer's devices that can fence `node`. That may contact the devices. */
int fencing_count_devices(const char *node, struct deadline deadline, int *count);

/* ---- Node attributes ---- */

#define ATTR_MINUS_INFINITY "-INFINITY"

/*
 * Sets a transient attribute of the local node, or deletes it if `value` is NULL. Returns -EINVAL
 * if the value contains "++" or "+=", which attrd treats as an increment.
 */
int attr_set(const char *name, const char *value, struct deadline deadline);
/*
 * Sets a transient attribute of the local node, and the dampening of that attribute on all nodes.
 * attrd writes the values of all nodes to the CIB together, once none has changed for
 * `dampening_ms`. When the dampening changes, it first writes the values that it has been holding.
 */
int attr_set_dampened(const char *name, const char *value, unsigned dampening_ms,
                      struct deadline deadline);
/*
 * Determines whether a transient attribute has this value on any node. This asks attrd, so it
 * includes values that are not in the CIB yet.
 */
int attr_is_anywhere(const char *name, const char *value, struct deadline deadline, bool *found);
/*
 * Adds one to the fail count of a resource on this node and updates the time of its last failure,
 * as Pacemaker does when the monitor with that interval fails. Both count towards
 * migration-threshold, expire with failure-timeout, and are removed by a cleanup.
 */
int attr_add_failure(const char *resource, int64_t interval_ms, struct deadline deadline);
/*
 * Sets a permanent attribute of any node, or deletes it if `value` is NULL. This changes the
 * configuration, which triggers a scheduler run.
 */
int attr_set_permanent(const char *node, const char *name, const char *value,
                       struct deadline deadline);
/*
 * Reads a node's permanent attribute, or else its transient one. *value is NULL if neither is set.
 * The caller frees it.
 */
int attr_get(const char *node, const char *name, struct deadline deadline, char **value);
/*
 * Counts the nodes other than `node` on which a transient attribute has a value other than
 * `ignored_value`.
 */
int attr_count_others(const char *node, const char *name, const char *ignored_value,
                      struct deadline deadline, size_t *count);

#endif
