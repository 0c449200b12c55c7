// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Generates the files that `redis-ha setup` leaves for the nodes.
 */
#ifndef RHA_CLI_VERBS_SETUP_SETUP_FILES_H
#define RHA_CLI_VERBS_SETUP_SETUP_FILES_H

#include "agents/cli/verbs/setup/plan.h"
#include "agents/cli/verbs/setup/setup_tls.h"

#define OUTPUT_DIR "files" /* This is relative to the working directory. */

/*
 * Fills in the template `name`. `passwords` may be NULL if it has none. Returns an exit code and
 * prints the reason if it is not CLI_DONE. The caller frees *text in any case.
 */
int setup_render(const struct plan *plan, const char *name, const struct plan_passwords *passwords,
                 char **text);

/* Returns true if the plan has files that must be installed on every node. */
bool setup_needs_files(const struct plan *plan);

/*
 * Writes the files to OUTPUT_DIR. If one replaces haproxy.cfg, *lost_lines is set to what it lacks
 * of the old one, which the caller does not free. Returns an exit code and prints the reason if it
 * is not CLI_DONE.
 */
int setup_write_files(const struct plan *plan, const struct setup_tls *tls,
                      const struct plan_passwords *passwords, const char **lost_lines);

/* Returns the shell-quoted name of the file that standard output goes to, or a suggested name. */
const char *setup_output_file_name(const struct plan *plan);

#endif
