// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Declarations shared within lib/pacemaker. Short-lived programs run Pacemaker's tools, because
 * linking its libraries adds 5 ms to every start of an agent. Helper daemons link the libraries.
 */
#ifndef RHA_LIB_PACEMAKER_PRIVATE_H
#define RHA_LIB_PACEMAKER_PRIVATE_H

#include "lib/pacemaker/cib.h"
#include "lib/pacemaker/cluster_status.h"
#include "lib/pacemaker/xml.h"

/*
 * Runs a Pacemaker tool. *output, which the caller frees, is NULL on failure. Returns 0, -ENODATA
 * if the node, attribute or element does not exist, -ENOTCONN if the cluster is not running,
 * -EREMOTEIO if the tool failed or refused, -ENOEXEC if it cannot be run, or -ETIMEDOUT.
 */
[[nodiscard]] int run_tool(const char *const *argv, struct deadline deadline, char **output);
[[nodiscard]] int run_tool_as(const struct run_options *options, const char *const *argv,
                              char **output);
/* Sets tool_failure() of the calling thread. */
void tool_set_failure(const char *text);
/* Sets tool_failure() for a tool whose output cannot be parsed. Returns -EBADMSG. */
[[nodiscard]] int tool_reject_output(const char *tool);

/*
 * Appends the values that attrd has for an attribute, escaped as attrd_updater prints them. `scope`
 * is "--all" or "--node=NAME", where attrd takes "localhost" for its own node. Returns 0, an error
 * of run_tool(), or -EBADMSG.
 */
[[nodiscard]] int attrd_query(const char *scope, const char *name, struct deadline deadline,
                              struct strlist *values);

/* Returns the path or name by which redis-ha-cib is run. */
const char *effective_program(void);
/* This line precedes its answer to an XPath expression. */
#define EFFECTIVE_MATCHES "matches:\n"

/* This selects the elements of its document that id() must find. */
#define EFFECTIVE_INDEXED "//configuration/resources//*[@id]"

/* Sets the value of an nvpair. This is a visitor for xml_find(). */
void xml_set_value(xmlNode *nvpair, void *value);

/*
 * Runs crm_simulate on a CIB. *plan receives the cluster status after all scheduled actions, and
 * the caller frees it. Unless `graph` is NULL, it receives the transition graph, which the caller
 * frees after success. `directory` must be private to the caller and is used for temporary files.
 * Returns 0, an error of run_tool(), or -EBADMSG if the output is malformed.
 */
[[nodiscard]] int simulate(const char *directory, const char *cib, struct deadline deadline,
                           struct cluster_status **plan, xmlDoc **graph);
/* These select a resource, or its promoted instance, in a plan. They take the resource ID twice. */
#define SIMULATED          "//revised_cluster_status//resource[@id='%s' or starts-with(@id, '%s:')]"
#define SIMULATED_PROMOTED SIMULATED "[@role='Promoted' or @role='Master']"

/*
 * Reads the element that `xpath` selects, or the whole CIB if that is NULL. This blocks, and any
 * thread may call it. Returns NULL on failure. The caller frees the element's document.
 */
xmlNode *cib_connection_read(const char *xpath, bool with_children);

#define PACEMAKER_CLIENT "redis-ha" /* Our client name in Pacemaker's logs. */
/*
 * Prepares Pacemaker's libraries for use. The main thread must call this first. Repeated calls are
 * harmless.
 */
void pacemaker_prepare(void);

#endif
