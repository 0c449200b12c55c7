// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * `redis-ha findings` lists and explains the findings. It needs no cluster.
 */
#include "agents/cli/support/cli.h"

#include "agents/cli/render/render.h"

int cli_findings(const struct cli_args *args)
{
    enum finding_id id;

    if (strlist_lookup(&args->options, "markdown")) {
        print_findings_markdown(stdout);
        return CLI_DONE;
    }
    if (!args->operand) {
        print_finding_index(stdout);
        return CLI_DONE;
    }
    id = finding_lookup(args->operand);
    if (id == FINDING_ID_COUNT)
        return cli_refuse("there is no finding %s. `redis-ha findings` lists them.",
                          shell_quoted(args->operand));
    print_finding_reference(stdout, id, select_remedy_tool(&args->options));
    return CLI_DONE;
}
