// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Turns the options of `redis-ha setup` into a plan, and refuses what the cluster cannot have.
 */
#ifndef RHA_CLI_VERBS_SETUP_SETUP_REQUEST_H
#define RHA_CLI_VERBS_SETUP_SETUP_REQUEST_H

#include "agents/cli/support/cli.h"
#include "agents/cli/verbs/setup/plan.h"

/*
 * Fills in a zeroed plan from the options and the state of the cluster. Returns an exit code and
 * prints the reason if it is not CLI_DONE.
 */
int setup_make_plan(struct plan *plan, const struct cli_args *args);

#endif
