// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Tells the operator what to do with the output of `redis-ha setup`.
 */
#ifndef RHA_CLI_VERBS_SETUP_SETUP_INSTRUCTIONS_H
#define RHA_CLI_VERBS_SETUP_SETUP_INSTRUCTIONS_H

#include "agents/cli/verbs/setup/plan.h"

/*
 * Prints the numbered steps, the notes and the warnings to standard error. `lost_lines` comes from
 * setup_write_files(), or is empty.
 */
void setup_print_instructions(const struct plan *plan, const struct plan_passwords *passwords,
                              const char *lost_lines);

#endif
