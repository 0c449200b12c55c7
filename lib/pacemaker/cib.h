// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * What the CIB has, and node attributes. Each call runs one of Pacemaker's tools, which takes some
 * 20 ms: not for a monitor that runs each second.
 */
#ifndef RHA_LIB_PACEMAKER_CIB_H
#define RHA_LIB_PACEMAKER_CIB_H

#include "lib/base/clock.h"
#include "lib/base/strlist.h"
#include "lib/corosync/nodes.h"

/* Of an nvpair: its value is a boolean as Pacemaker reads them, in any case. */
#define CIB_IS_TRUE  CIB_IS_ONE_OF(" true on yes y 1 ")
#define CIB_IS_FALSE CIB_IS_ONE_OF(" false off no n 0 ")
#define CIB_IS_ONE_OF(words)                                                                       \
    "[contains('" words "', concat(' ', translate(@value, 'AEFLNORSTUY', 'aeflnorstuy'), ' '))]"

/* All of them: 0; -ENOTCONN: no cluster here; -ETIMEDOUT; -EREMOTEIO: refused; -errno. */

/* Adds to *values an attribute of each element of that name that the path finds. */
int cib_values(const char *xpath, const char *element, const char *attribute,
               struct deadline deadline, struct strlist *values);
/*
 * Whether Pacemaker looks after a resource now. false: the cluster, the node or the resource, or
 * what it is part of, is in maintenance mode or not managed. It would remember a failure that it is
 * told of then, and recover the resource when the operator is done, whatever he did meanwhile.
 * Rules are not looked at: what is set by one counts as set. -EINVAL: a name with a quote.
 */
int cib_is_managed(const char *node, const char *resource, struct deadline deadline, bool *managed);
/*
 * Gives names to the nodes that corosync's list has by their numbers alone. Pacemaker calls such a
 * node by its host name, which only the CIB tells the others. A node that was never in the cluster
 * keeps its number. Asks nothing where no name is missing.
 */
int cib_name_nodes(struct nodes *nodes, struct deadline deadline);
/*
 * The resources that lead clients to this one, whatever their type: what a colocation, a set of one
 * or a group places with it. `to_primary`: with its promoted instance. Caller frees the XPath,
 * which finds their `primitive` elements.
 */
char *cib_endpoints_xpath(const char *resource, bool to_primary);
/* The floating addresses among them: their parameter `ip`. Adds to *addresses. */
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
/* Adds to *ids those of all resources of ocf:redis-ha:AGENT. Waits for two seconds at most. */
int cib_resources_of(const char *agent, struct deadline deadline, struct strlist *ids);

/*
 * Finds the online node whose attribute <resource>-status says that it has the primary. The
 * attribute can lag a few seconds behind a failover. *node is NULL unless there is exactly one such
 * node; the caller frees it. Returns -ENOENT if there is no such ocf:redis-ha:redis resource.
 */
int cib_primary_of(const char *resource, struct deadline deadline, char **node);

/* Another number after each change of the configuration, and every ten minutes. Runs no tool. */
int64_t cib_change_stamp(void);

/* Pure: names from what cibadmin says. */
void cib_names_read(const char *xml, struct nodes *nodes);

/* ---- node attributes ---- */

#define ATTR_MINUS_INFINITY "-INFINITY"

/* Sets a transient attribute of this node; NULL removes it. -EINVAL: a value that attrd would take
 * for a sum, since it has "++" or "+=". */
int attr_set(const char *name, const char *value, struct deadline deadline);
/*
 * Adds one to the fail count of a resource on this node and updates the time of its last failure,
 * as Pacemaker does when the monitor with that interval fails. Both count towards
 * migration-threshold, expire with failure-timeout, and are removed by a cleanup.
 */
int attr_add_failure(const char *resource, int64_t interval_ms, struct deadline deadline);
/* Sets a permanent one of any node, in the configuration, so Pacemaker calculates anew. */
int attr_set_permanent(const char *node, const char *name, const char *value,
                       struct deadline deadline);
/* A node's permanent attribute, else its transient one. *value NULL: not set. Caller frees. */
int attr_get(const char *node, const char *name, struct deadline deadline, char **value);
/* On how many nodes but `node` a transient attribute has a value, `idle` left out. */
int attr_count_others(const char *node, const char *name, const char *idle,
                      struct deadline deadline, size_t *count);

#endif
