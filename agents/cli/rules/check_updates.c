// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Finds the resources that need a restart because an update has replaced their programs.
 */
#include "agents/cli/rules/private.h"

static bool is_reported(const struct findings *findings, const char *node, const char *clone)
{
    for_each_finding (finding, findings) {
        if (finding->id == FINDING_UPDATE_NEEDS_RESTART &&
            str_eq(finding_arg(finding, "node"), node) &&
            str_eq(finding_arg(finding, "target"), clone))
            return true;
    }
    return false;
}

/* One restart replaces all programs of a resource, so only the first of them is reported. */
void check_updates(const struct facts *facts, const struct facts_node *node,
                   struct findings *findings)
{
    for (struct facts_program program = {}; facts_next_program(facts, node, &program);) {
        if (!program.is_known)
            findings_add(findings, FINDING_NODE_CHECK_FAILED, node->name, "subject",
                         text_format("whether %s needs a restart", program.name), "report",
                         shell_quoted(program.detail));
        else if (program.is_outdated && !is_reported(findings, node->name, program.clone))
            findings_add(findings, FINDING_UPDATE_NEEDS_RESTART, node->name, "program",
                         program.name, "file", shell_quoted(program.detail), "target",
                         program.clone, "is_cloned",
                         finding_flag(!str_eq(program.resource, program.clone)));
    }
}
