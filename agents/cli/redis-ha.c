// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The main program of redis-ha. It parses the command line according to the table of verbs, and
 * runs the verb or prints its help.
 */
#include "agents/cli/help.h"
#include "agents/cli/verb_table.h"

#include "config.h"
#include "lib/base/privileges.h"
#include "lib/ocf/ocf.h"
#include "lib/pacemaker/effective.h"
#include <getopt.h>
#include <signal.h>
#include <string.h>

/* getopt_long() returns this plus the index of a verb's option, which no short option can equal. */
constexpr int OPTION_BASE = 256;

enum parse_result {
    PARSE_OK,
    PARSE_HELP,
    PARSE_ERROR, /* The error has been printed. */
};

/* Prints a usage error. `verb` is NULL if the error is not about the arguments of a verb. */
static void print_usage_error(const struct verb *verb, const char *message)
{
    const char *command = verb ? text_format("redis-ha %s", verb->name) : "redis-ha";

    fprintf(stderr, "%s: %s. See '%s --help'.\n", command, message, command);
}

/* Explains why getopt_long() has returned `code`, which is ':' or '?'. */
static const char *describe_bad_option(const struct verb *verb, int code, char **argv)
{
    const char *argument = argv[optind - 1];
    const struct verb_option *option;

    if (optopt == 0) /* The value is not repeated, since it could be a password. */
        return text_format("unknown option '%.*s'", (int)strcspn(argument, "="), argument);
    if (optopt == 'h')
        return "option '--help' does not take a value";
    if (optopt < OPTION_BASE)
        return text_format("unknown option '-%c'", optopt);
    option = &verb->options[optopt - OPTION_BASE];
    if (code == ':')
        return text_format("option '--%s' requires a value (%s)", option->name, option->value);
    return text_format("option '--%s' does not take a value", option->name);
}

/* Host names ignore case, so people type them in any. */
static const char *as_spelled(const char *placeholder, const char *value)
{
    return value && str_eq(placeholder, "NODE") ? cli_node_name(value) : value;
}

static void store_option(struct cli_args *args, const struct verb_option *option, const char *value)
{
    char *assignment =
        xasprintf("%s=%s", option->name, value ? as_spelled(option->value, value) : "");

    if (option->is_repeatable)
        strlist_add(&args->options, assignment);
    else
        strlist_assign(&args->options, assignment);
}

static bool is_help_option(const char *argument)
{
    return str_eq(argument, "--help") || str_eq(argument, "-h");
}

/* A command may have options of its own, even in front. `argument` may be NULL. */
static bool begins_command(const struct verb *verb, const char *argument)
{
    if (!verb->takes_command || is_help_option(argument))
        return false;
    for_each_verb_option (option, verb) {
        if (str_eq(argument, text_format("--%s", option->name)) ||
            str_starts(argument, text_format("--%s=", option->name)))
            return false;
    }
    return true;
}

/* Parses everything after argv[0] into `args`. */
static enum parse_result parse_arguments(const struct verb *verb, int argc, char **argv,
                                         struct cli_args *args)
{
    struct option long_options[VERB_OPTIONS_MAX + 2] = {{.name = "help", .val = 'h'}};
    int operands_max = verb->operand ? 1 : 0;
    int code;

    for_each_verb_option (option, verb) {
        int index = (int)(option - verb->options);

        long_options[index + 1] =
            (struct option){.name = option->name,
                            .has_arg = option->value ? required_argument : no_argument,
                            .val = OPTION_BASE + index};
    }
    while (!begins_command(verb, argv[optind]) &&
           (code = getopt_long(argc, argv, ":h", long_options, nullptr)) != -1) {
        if (code == 'h')
            return PARSE_HELP;
        if (code < OPTION_BASE) {
            print_usage_error(verb, describe_bad_option(verb, code, argv));
            return PARSE_ERROR;
        }
        store_option(args, &verb->options[code - OPTION_BASE], optarg);
    }
    args->resource = strlist_lookup(&args->options, "resource");
    if (verb->takes_command) {
        args->command = argv + optind + str_eq(argv[optind], "--");
        return PARSE_OK;
    }
    if (argc - optind > operands_max && verb->reads_secret) {
        print_usage_error(verb, "too many arguments; the password is read from standard input");
        return PARSE_ERROR;
    }
    if (argc - optind > operands_max) {
        print_usage_error(verb,
                          text_format("unexpected argument '%s'", argv[optind + operands_max]));
        return PARSE_ERROR;
    }
    args->operand = as_spelled(verb->operand, argv[optind]);
    return PARSE_OK;
}

/*
 * Flushes standard output and returns the exit code. The build redirects the help into files, so a
 * write error must not go unnoticed.
 */
static int finish_output(void)
{
    return fflush(stdout) || ferror(stdout) ? CLI_NOT_DONE : CLI_DONE;
}

static int run_verb(const struct verb *verb, int argc, char **argv)
{
    static struct cli_args args; /* The arguments live until the program exits. */
    enum parse_result result = parse_arguments(verb, argc, argv, &args);

    if (result == PARSE_ERROR)
        return verb->is_plugin ? CLI_UNKNOWN : CLI_NOT_DONE;
    if (result == PARSE_HELP) {
        help_print_verb(verb);
        return finish_output();
    }
    if (verb->needs_server && cli_require_server(verb->name))
        return CLI_NOT_DONE;
    if (verb->needs_local_watch && !args.resource) {
        args.resource = cli_find_resource();
        if (!args.resource)
            return CLI_NOT_DONE;
    }
    if (verb->needs_ring && cli_require_ring())
        return CLI_NOT_DONE;
    return verb->run(&args);
}

static int reject_unknown_verb(const char *name)
{
    print_usage_error(nullptr, text_format("unknown verb '%s'", name));
    return CLI_NOT_DONE;
}

/*
 * Prints the requested help. `topic` is a verb, NULL, or one of the hidden options that the build
 * and the completion use.
 */
static int run_help(const char *topic)
{
    const struct verb *verb = verb_find(topic);

    if (verb)
        help_print_verb(verb);
    else if (!topic || str_eq(topic, "help") || is_help_option(topic))
        help_print_overview();
    else if (str_eq(topic, "--man"))
        help_print_man();
    else if (str_eq(topic, "--markdown"))
        help_print_markdown();
    else if (str_eq(topic, "--completion"))
        help_print_completion();
    else
        return reject_unknown_verb(topic);
    return finish_output();
}

int main(int argc, char **argv)
{
    const char *first = argc > 1 ? argv[1] : nullptr;
    const struct verb *verb = verb_find(first);

    disable_core_dumps();
    ocf_complete_path();
    effective_set_program(cli_helper_program(EFFECTIVE_PROGRAM));
    signal(SIGPIPE, SIG_IGN); /* A redis-watch may exit in the middle of a request. */

    if (verb)
        return run_verb(verb, argc - 1, argv + 1);
    if (str_eq(first, "help") || is_help_option(first))
        return run_help(argv[2]);
    if (str_eq(first, "--version")) {
        puts("redis-ha-agents " PACKAGE_VERSION);
        return finish_output();
    }
    if (!first || str_starts(first, "--"))
        return run_verb(&verb_table[0], argc, argv);
    return reject_unknown_verb(first);
}
