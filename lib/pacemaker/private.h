// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Pacemaker's tools by argv are for programs that live for a moment: linking its libraries costs
 * every start of an agent 5 ms. Companions link them.
 */
#ifndef RHA_LIB_PACEMAKER_PRIVATE_H
#define RHA_LIB_PACEMAKER_PRIVATE_H

#include "lib/pacemaker/cluster_status.h"
#include <libxml/tree.h>

/*
 * *output, what the tool printed, is the caller's; NULL on failure. -ENODATA: there is no such
 * node, attribute or element; -ENOTCONN: no cluster here, or none of its tools; -EREMOTEIO: it
 * refused; -ETIMEDOUT; -errno.
 */
int run_tool(const char *const *argv, struct deadline deadline, char **output);

/* Calls `visit`, which may be NULL, with each node that an XPath expression finds, and returns how
 * many there are. */
int xml_find(xmlDoc *document, const char *path, void (*visit)(xmlNode *node, void *data),
             void *data);
void xml_set_value(xmlNode *nvpair, void *value); /* for xml_find() */

/*
 * What the scheduler makes of a CIB, as crm_simulate prints it in XML, after all that it wants is
 * done. `folder` is the caller's alone, and gets files of a moment. The caller frees the plan.
 * Unless `graph` is NULL, it receives the transition graph, which the caller frees after success.
 * 0; as run_tool(); -EBADMSG.
 */
int simulate(const char *directory, const char *cib, struct deadline deadline,
             struct cluster_status **plan, xmlDoc **graph);
/* A resource there; `%s` is its id without a clone number, twice. And that it is promoted. */
#define SIMULATED          "//revised_cluster_status//resource[@id='%s' or starts-with(@id, '%s:')]"
#define SIMULATED_PROMOTED SIMULATED "[@role='Promoted' or @role='Master']"
char *simulate_text(xmlDoc *cib); /* caller frees */

#define PACEMAKER_CLIENT "redis-ha" /* as Pacemaker's logs name us */
/* In the main thread, before any call of its libraries. May be repeated. */
void pacemaker_prepare(void);

#endif
