// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Renders the table of verbs as documentation. Every function prints on standard output.
 */
#ifndef RHA_CLI_HELP_H
#define RHA_CLI_HELP_H

#include "agents/cli/verb_table.h"

/* Prints the list of verbs, for `redis-ha --help`. */
void help_print_overview(void);

/* Prints the usage, description, options, exit codes and example of one verb. */
void help_print_verb(const struct verb *verb);

/* Prints the man page redis-ha(8). */
void help_print_man(void);

/* Prints the command reference of the documentation site. */
void help_print_markdown(void);

/*
 * Prints one line per verb for the Bash completion: the verb, the placeholder of its operand or
 * "-", and each option as "--name" or "--name=PLACEHOLDER".
 */
void help_print_completion(void);

#endif
