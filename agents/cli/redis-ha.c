// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * redis-ha [VERB ...]: what an operator asks of the cluster. Exit codes of a verb that changes
 * something: 0 it is done, 1 it is not and nothing has changed, 2 it went wrong on the way. Those
 * of `status` are a monitoring plugin's; `check` ends with 1 where it has found something.
 */
#include "cli/support/cli.h"

#include "config.h"
#include "lib/base/privileges.h"
#include <getopt.h>
#include <signal.h>
#include <string.h>

#define OPTIONS_MAX 16

/* A verb takes the options that its usage names, `[--NAME]` or `[--NAME VALUE]`. */
static const struct verb {
    const char *name;
    int (*run)(const struct cli_args *words);
    int names;   /* how many words it takes that are no options */
    bool is_one; /* it is about one resource, whose redis-watch is asked here */
    const char *usage;
} verbs[] = {
    {"status", cli_status, 0, false,
     "[status] [--all] [--json] [--watch] [--resource ID]\n"
     "      can clients write, and is anything to be done?"},
    {"switchover", cli_switchover, 1, true,
     "switchover [NODE] [--dry-run] [--resource ID]\n"
     "      moves the role of primary to NODE, else to the best replica"},
    {"check", cli_check, 0, false,
     "check [--all] [--resource ID]\n"
     "      what would fail on the day it is needed, and what to type against it"},
    {"history", cli_history, 0, true,
     "history [--json] [--resource ID]\n"
     "      the last changes of the primary, and how long writes were off"},
    {"force-promote", cli_force_promote, 1, false,
     "force-promote NODE [--give-up NODE]... [--resource ID]\n"
     "      promotes NODE when there is no primary; asks before it discards any data"},
    {"restart", cli_restart, 1, true,
     "restart [NODE] [--run COMMAND] [--force] [--resource ID]\n"
     "      restarts one server after the other, while clients write"},
    {"backup", cli_backup, 1, false,
     "backup DIR [--keep N] [--resource ID]\n"
     "      writes a verified backup into DIR without stopping any server"},
    {"restore", cli_restore, 1, false,
     "restore FILE [--resource ID]\n"
     "      replaces the dataset on all nodes with a backup, and rolls back on failure"},
    {"metrics", cli_metrics, 0, false,
     "metrics [--output FILE]\n"
     "      the cluster's state for Prometheus"},
    {"setup", cli_setup, 0, false,
     "setup [--address IP/BITS] [--haproxy] [--no-haproxy] [--sentinel] [--voter NODE]\n"
     "      [--readers IP/BITS] [--second NAME:PORT] [--crmsh]\n"
     "      prints the commands for a new cluster, or what one lacks, and writes its nodes' files"},
    {"append-config", cli_append_config, 1, false,
     "append-config [LINE] [--file FILE]\n"
     "      appends LINE, or standard input, to redis.conf on this node"},
};

/* argv[0] is passed over. */
static int read_words(const struct verb *verb, int argc, char **argv, struct cli_args *words)
{
    struct option options[OPTIONS_MAX + 1] = {0}, *next = options;
    const char *at = verb->usage;
    int option, place;
    char *text;

    while ((at = strstr(at, "[--"))) {
        size_t length = strcspn(at += strlen("[--"), " ]");

        *next++ =
            (struct option){.name = text_own(strndup(at, length)), .has_arg = at[length] == ' '};
    }
    while ((option = getopt_long(argc, argv, "", options, &place)) != -1) {
        if (option == '?')
            return CLI_NOT_DONE;
        text = xasprintf("%s=%s", options[place].name, optarg ? optarg : "");
        if (str_starts(text, "give-up=") || str_starts(text, "voter="))
            strlist_add(&words->options, text); /* one for each node */
        else
            strlist_assign(&words->options, text);
    }
    words->name = argv[optind];
    return argc - optind > verb->names
               ? cli_refuse("%s takes no word like '%s'", verb->name, argv[argc - 1])
               : CLI_DONE;
}

static int run(const struct verb *verb, int argc, char **argv)
{
    static struct cli_args words; /* they last as long as the program */

    if (read_words(verb, argc, argv, &words))
        return verb->run == cli_status ? CLI_UNKNOWN : CLI_NOT_DONE;
    words.resource = strlist_lookup(&words.options, "resource");
    if (verb->is_one && !words.resource && !(words.resource = cli_find_resource()))
        return CLI_NOT_DONE;
    return verb->run(&words);
}

static int usage(FILE *out)
{
    fputs("usage:\n", out);
    for (size_t i = 0; i < ARRAY_SIZE(verbs); i++)
        fprintf(out, "  redis-ha %s\n", verbs[i].usage);
    fputs("  redis-ha --version\n", out);
    return out == stdout ? CLI_DONE : CLI_NOT_DONE;
}

int main(int argc, char **argv)
{
    disable_core_dumps();
    signal(SIGPIPE, SIG_IGN); /* a watch that ends while it is asked */
    if (argc > 1 && (str_eq(argv[1], "--help") || str_eq(argv[1], "help")))
        return usage(stdout);
    if (argc > 1 && str_eq(argv[1], "--version"))
        return puts("redis-ha-agents " PACKAGE_VERSION) < 0 ? CLI_NOT_DONE : CLI_DONE;
    if (argc < 2 || str_starts(argv[1], "--"))
        return run(&verbs[0], argc, argv);
    for (size_t i = 0; i < ARRAY_SIZE(verbs); i++) {
        if (str_eq(argv[1], verbs[i].name))
            return run(&verbs[i], argc - 1, argv + 1);
    }
    fprintf(stderr, "redis-ha: '%s' is no verb\n", argv[1]);
    return usage(stderr);
}
