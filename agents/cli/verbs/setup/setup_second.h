// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Verifies that the paths which `redis-ha setup --second` derives from a name are unused.
 */
#ifndef RHA_CLI_VERBS_SETUP_SETUP_SECOND_H
#define RHA_CLI_VERBS_SETUP_SETUP_SECOND_H

#include "agents/cli/verbs/setup/plan.h"

/* Returns CLI_DONE, or prints that no cluster can have a second Redis of that name. */
int setup_validate_second_name(const char *name);

/*
 * Returns CLI_DONE unless the plan adds a second Redis whose files would be those of something
 * else, and otherwise prints the reason. plan->product must be set.
 */
int setup_validate_second(const struct plan *plan);

#endif
