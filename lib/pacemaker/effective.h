// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The effective configuration: the values that Pacemaker uses now, after it has applied templates,
 * inheritance, defaults, references, scores and rules. The program redis-ha-cib computes it with
 * Pacemaker's libraries (evaluator.c), in about the time of one call of cibadmin:
 *
 *     <configuration local-node="n1" time-dependent="false">
 *       <property VALUE/>                    A cluster property that is set
 *       <defaults type="redis"><meta VALUE/> What a new resource would get; type="" for a clone
 *       <nodes><node id uname type maintenance>
 *         <permanent VALUE/> <transient VALUE/>
 *       <resources><clone|group id sets-maintenance>
 *         <meta VALUE/>                      Only for the outermost clone or group
 *         <primitive id class provider type managed sets-maintenance>
 *           <meta VALUE/>
 *           <param VALUE node/>              `node` only if the value differs between nodes
 *           <action name role interval-ms timeout-ms on-fail own/>
 *       <constraints/> <fencing-topology/>   As in the CIB
 *       <reserved id/>                       Every ID of the CIB's configuration
 *
 * VALUE stands for `name` and `value`, and for what Pacemaker makes of the value: `keyword` in
 * lower case, `boolean` ("true" or "false") if it is one, and `number` for the durations (in
 * milliseconds) and scores that evaluator_values.c lists. The fencing properties have their
 * stonith-* names in every version. The value of `ip` is spelled as by address_canonical().
 *
 * `managed` disregards the maintenance of single nodes. The actions are the enabled operations, and
 * always include `stop`. `own` is true if the primitive itself contains the operation. An action is
 * repeated if it differs between nodes. `local-node` is present if any parameter has a `node`, and
 * `redis-ha` uses the values of that node. Time-based rules are evaluated at each query.
 *
 * In an XPath expression, id() finds a primitive, group or clone in constant time. A predicate
 * should use it, because any other search would be repeated for each candidate.
 *
 * The functions below run the program once. They return the errors of cib.h, after which the answer
 * is unknown. Names must not contain quotes.
 */
#ifndef RHA_LIB_PACEMAKER_EFFECTIVE_H
#define RHA_LIB_PACEMAKER_EFFECTIVE_H

#include "lib/base/clock.h"
#include "lib/base/strlist.h"

#define EFFECTIVE_PROGRAM "redis-ha-cib"

/* These take the ID of a primitive. A constraint may name it, its group or its clone. */
#define CIB_PRIMITIVE      "id('%s')/self::primitive"
#define CIB_OWN_IDS        CIB_PRIMITIVE "/ancestor-or-self::*/@id"
#define CIB_ITS_PRIMITIVES "/descendant-or-self::primitive"
/* Selects the primitives in the resources whose IDs the expression `ids` selects. */
#define CIB_PRIMITIVES_IN(ids) "id(" ids ")" CIB_ITS_PRIMITIVES

/* XPath predicates for a VALUE. An invalid boolean is neither true nor false. */
#define CIB_IS_TRUE  "[@boolean='true']"
#define CIB_IS_FALSE "[@boolean='false']"
/* This predicate selects the `param` of the local node. It works only in a cluster_status. */
#define CIB_ON_LOCAL_NODE "[not(@node) or @node = ancestor::configuration/@local-node]"
/* This predicate matches a resource that Pacemaker recovers without first fencing a lost node. */
#define CIB_REQUIRES_QUORUM "[meta[@name='requires'][@keyword='quorum' or @keyword='nothing']]"

/*
 * Selects another copy of the program. By default it is the installed one, or else the one in PATH.
 * `path` is copied. Call this before starting threads.
 */
void effective_set_program(const char *path);

/* Appends the values of the XML attributes that `xpath` selects to *values, in document order. */
[[nodiscard]] int effective_values(const char *xpath, struct deadline deadline,
                                   struct strlist *values);

/*
 * Determines whether Pacemaker currently manages a resource on a node. Pacemaker would record a
 * failure reported for an unmanaged one, and recover the resource after the maintenance, regardless
 * of what the operator did meanwhile. A resource that does not exist is not managed.
 */
[[nodiscard]] int cib_is_managed(const char *node, const char *resource, struct deadline deadline,
                                 bool *managed);
/* Determines whether a primitive, or its clone, has target-role=Stopped. */
[[nodiscard]] int cib_is_disabled(const char *resource, struct deadline deadline,
                                  bool *is_disabled);
/*
 * Reads a node attribute that the operator sets: the permanent one, or else the transient one.
 * *value is NULL if neither is set. The caller frees it.
 */
[[nodiscard]] int cib_node_attribute(const char *node, const char *name, struct deadline deadline,
                                     char **value);
/*
 * Returns an XPath expression for the `primitive` elements of a resource's client endpoints. These
 * are resources of any type that a colocation, a colocation set or a group places with it, or with
 * its promoted instance if `to_primary` is true. The caller frees the result.
 */
char *cib_endpoints_xpath(const char *resource, bool to_primary);
/* Appends the virtual IPs among those endpoints: each value of their `ip` parameter on any node. */
[[nodiscard]] int cib_addresses_of(const char *resource, bool to_primary, struct deadline deadline,
                                   struct strlist *addresses);
/* Does the same without `to_primary`, and only for the values on one node. */
[[nodiscard]] int cib_addresses_on(const char *node, const char *resource, struct deadline deadline,
                                   struct strlist *addresses);
/*
 * This meta attribute of a colocated resource says whether Redis clients use it. With `false`, the
 * functions above leave the resource out.
 */
#define CIB_ENDPOINT_META "redis-ha-endpoint"
/*
 * Adds the virtual IPs that are colocated with the primary and declared as Redis's own, either by
 * CIB_ENDPOINT_META or because `redis-ha setup` created them.
 */
[[nodiscard]] int cib_declared_addresses_of(const char *resource, struct deadline deadline,
                                            struct strlist *addresses);
/* Appends the IDs of all ocf:redis-ha:<agent> resources to *ids. Waits for at most two seconds. */
[[nodiscard]] int cib_resources_of(const char *agent, struct deadline deadline,
                                   struct strlist *ids);

#endif
