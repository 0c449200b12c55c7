// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Finds out for `redis-ha setup` what the cluster already contains.
 */
#ifndef RHA_CLI_VERBS_SETUP_SETUP_SURVEY_H
#define RHA_CLI_VERBS_SETUP_SETUP_SURVEY_H

#include "agents/cli/verbs/setup/plan.h"

/*
 * Reads the CIB and fills in plan->has and the IDs of all resources. An existing resource keeps
 * its ID, and a new one gets an unused ID. plan->second, plan->readers and
 * plan->has.no_vote must be set already.
 * Returns an exit code and prints the reason if it is not CLI_DONE.
 */
int setup_survey_cluster(struct plan *plan);

/* Sets the fields about memory and persistence from this node and its redis.conf, if readable. */
void setup_survey_node(struct plan *plan);

/* Returns true if systemd says that a unit of this node is running. */
bool setup_is_unit_active(const char *unit);

#endif
