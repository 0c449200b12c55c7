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

#define CIB_QUERY_MS        2000  /* This time limit leaves enough for the rest of an action. */
#define CIB_WORKER_QUERY_MS 5000  /* A daemon's worker holds nothing up, and can wait longer. */
#define CIB_PERMANENT_MS    20000 /* It waits this long to read or write a permanent attribute. */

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
[[nodiscard]] int run_tool_program(const struct run_options *options, const char *const *argv,
                                   struct run_result *result);

/*
 * Fetches the elements that `xpath` selects in the CIB, and appends the values of the `attributes`
 * among them, such as "//nvpair/@value". This is for the status and the constraints. Configured
 * values come from effective.h.
 */
[[nodiscard]] int cib_values(const char *xpath, const char *attributes, struct deadline deadline,
                             struct strlist *values);
/*
 * Fills in the names of nodes that Corosync's list has only as numeric addresses. Pacemaker names
 * such a node after its host name, which other nodes can learn only from the CIB. A node that has
 * never joined keeps its address. No tool runs if all nodes have names.
 */
[[nodiscard]] int cib_name_nodes(struct nodes *nodes, struct deadline deadline);

/*
 * Finds the failure that the history of a resource on a node has on record. *cause is its exit
 * reason, or else its key, such as redis_monitor_3000. It is NULL if there is no failure; the
 * caller frees it. A degraded result does not count, nor does a probe that has found the resource
 * running.
 */
[[nodiscard]] int cib_last_failure(const char *node, const char *resource, struct deadline deadline,
                                   char **cause);

/*
 * Determines whether the last failure of a resource on a node is a degraded result of the monitor
 * with that interval in the current role, while that monitor has no other result. *is_lost is left
 * alone after an error.
 */
[[nodiscard]] int cib_is_monitor_lost(const char *node, const char *resource, int64_t interval_ms,
                                      struct deadline deadline, bool *is_lost);

/*
 * Finds the probes that have found a resource running, and are on record as its last failure with
 * no action since. Appends the node and the call ID of each to the two lists. A lost node is
 * omitted.
 */
[[nodiscard]] int cib_find_probes(const char *resource, struct deadline deadline,
                                  struct strlist *nodes, struct strlist *calls);
/*
 * Determines whether a node has such a probe, and its call ID in the permanent attribute `mark`.
 * *is_marked is left alone after an error.
 */
[[nodiscard]] int cib_is_probe_marked(const char *node, const char *resource, const char *mark,
                                      struct deadline deadline, bool *is_marked);

/* Deletes a meta attribute from the clone of a primitive, and from everything in that clone. */
[[nodiscard]] int cib_delete_meta(const char *resource, const char *name, struct deadline deadline);

/*
 * Returns true if the local CIB has no resource history of some node that has joined, and false if
 * that is unknown. This runs no tool, but blocks.
 */
bool cib_lacks_history(void);
/* Changes the configuration without any effect, by setting last-lrm-refresh to the present time. */
[[nodiscard]] int cib_touch(struct deadline deadline);

/*
 * Returns a number that changes with every configuration change, and at least every ten minutes.
 * This runs no tool.
 */
int64_t cib_change_stamp(void);

/* ---- Fencing ---- */

/* Determines whether the local fencer knows of a request to fence `node` that has not ended. */
[[nodiscard]] int fencing_is_pending(const char *node, struct deadline deadline, bool *is_pending);
/* Counts the local fencer's devices that can fence `node`. That may contact the devices. */
[[nodiscard]] int fencing_count_devices(const char *node, struct deadline deadline, int *count);

/* ---- Node attributes ---- */

#define ATTR_MINUS_INFINITY "-INFINITY"

/*
 * Sets a transient attribute of the local node, or deletes it if `value` is NULL. Returns -EINVAL
 * if the value contains "++" or "+=", which attrd treats as an increment. Since Pacemaker 3.0.1, a
 * write without attrd takes 15 s, and returns -EREMOTEIO instead of -ENOTCONN.
 */
[[nodiscard]] int attr_set(const char *name, const char *value, struct deadline deadline);
/*
 * Sets a transient attribute of the local node, and the dampening of that attribute on all nodes.
 * attrd writes the values of all nodes to the CIB together, once none has changed for
 * `dampening_ms`. When the dampening changes, it first writes the values that it has been holding.
 */
[[nodiscard]] int attr_set_dampened(const char *name, const char *value, unsigned dampening_ms,
                                    struct deadline deadline);
/*
 * Determines whether a transient attribute has this value on any node. This asks attrd, so it
 * includes values that are not in the CIB yet.
 */
[[nodiscard]] int attr_is_anywhere(const char *name, const char *value, struct deadline deadline,
                                   bool *found);
/*
 * Adds one to the fail count of a resource on this node and updates the time of its last failure,
 * as Pacemaker does when the monitor with that interval fails. Both count towards
 * migration-threshold, expire with failure-timeout, and are removed by a cleanup.
 */
[[nodiscard]] int attr_add_failure(const char *resource, int64_t interval_ms,
                                   struct deadline deadline);
/*
 * Sets a permanent attribute of any node, or deletes it if `value` is NULL. This changes the
 * configuration, which triggers a scheduler run.
 */
[[nodiscard]] int attr_set_permanent(const char *node, const char *name, const char *value,
                                     struct deadline deadline);
/*
 * Reads back an attribute that we have written: the permanent one, or else the transient one.
 * *value is NULL if neither is set. The caller frees it.
 */
[[nodiscard]] int attr_get(const char *node, const char *name, struct deadline deadline,
                           char **value);
/* Appends the values that such an attribute has on all nodes to *values. */
[[nodiscard]] int attr_get_all(const char *name, struct deadline deadline, struct strlist *values);
/*
 * Counts the nodes other than `node` on which a transient attribute has a value other than
 * `ignored_value`.
 */
[[nodiscard]] int attr_count_others(const char *node, const char *name, const char *ignored_value,
                                    struct deadline deadline, size_t *count);

#endif
