// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The table of verbs and their options. The argument parser, `--help`, the man page, the Markdown
 * reference and the Bash completion are all derived from it.
 *
 * In every text, a newline separates paragraphs, and `backticks` enclose what is typed literally.
 */
#ifndef RHA_CLI_VERB_TABLE_H
#define RHA_CLI_VERB_TABLE_H

#include "agents/cli/support/cli.h"

#define VERB_OPTIONS_MAX 20
#define VERB_EXIT_CODES  4

struct verb_option {
    const char *name;  /* Without the leading dashes. */
    const char *value; /* The placeholder for its value, such as "FILE"; NULL for a flag. */
    const char *help;
    bool is_repeatable; /* Every occurrence counts. Otherwise the last one wins. */
};

struct verb {
    const char *name;
    int (*run)(const struct cli_args *args);
    const char *operand;    /* The placeholder for the positional argument; NULL if it has none. */
    bool requires_operand;  /* The verb itself reports a missing operand, with advice. */
    bool takes_command;     /* The first argument that is none of its options begins a command. */
    bool needs_local_watch; /* --resource defaults to the resource of the only local redis-watch. */
    bool needs_server;      /* It is refused on a proxy node. */
    bool needs_ring;        /* It is refused while Corosync delivers no messages. */
    bool reads_secret;      /* A surplus argument may be that secret, and is not repeated. */
    bool is_plugin;         /* A usage error exits with CLI_UNKNOWN, as in a monitoring plugin. */
    const char *summary;    /* One line in the imperative, without a full stop. */
    const char *description;
    struct verb_option options[VERB_OPTIONS_MAX + 1]; /* Ends at the first one without a name. */
    const char *exit_codes[VERB_EXIT_CODES];          /* Indexed by code; NULL if not used. */
    const char *example;                              /* One command line. */
};

/* The table ends with an entry that has no name. Its first entry is the default verb. */
extern const struct verb verb_table[];

#define for_each_verb(verb) for (const struct verb *verb = verb_table; verb->name; verb++)
#define for_each_verb_option(option, verb)                                                         \
    for (const struct verb_option *option = (verb)->options; option->name; option++)

/* Returns the verb of that name, or NULL. */
const struct verb *verb_find(const char *name);

#endif
