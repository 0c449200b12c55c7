// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * `redis-ha check` shows all findings: those of `status`, and what would go wrong at the next
 * failure.
 */
#include "agents/cli/support/cli.h"

#include "agents/cli/render/render.h"
#include "agents/cli/rules/rules.h"
#include <unistd.h>

/* This verb is not time-critical, so a busy Pacemaker gets more time than from `status`. */

static void add_check_facts(const struct cluster_status *cluster, struct facts *facts)
{
    if (!facts->failover.is_known)
        pacemaker_simulate_failover(cluster, deadline_in(CLI_PACEMAKER_LONG_MS), facts);
    gather_selfchecks(facts);
}

static bool has_problems(const struct findings *findings)
{
    for_each_finding (finding, findings) {
        if (finding_severity(finding) != SEVERITY_NOTE)
            return true;
    }
    return false;
}

int cli_check(const struct cli_args *args)
{
    cleanup_gathered struct gathered gathered = {};
    cleanup_findings struct findings findings = {};
    struct view view = {.findings = &findings, .tool = select_remedy_tool(&args->options)};

    if (geteuid() != 0)
        return cli_refuse(
            "this command requires root, because it reads passwords and configuration files.");
    gather_for_rules(args->resource, CLI_PACEMAKER_LONG_MS, &gathered);
    if (!gathered.cluster && gathered.facts[0]->watch != FACTS_RESPONDED)
        return cli_refuse("%s. Run `redis-ha status`, or use another node.",
                          facts_pacemaker_problem(gathered.facts[0]));
    if (gathered.count > 1)
        return cli_refuse("there are several resources. Select one with --resource ID; `redis-ha "
                          "status` lists them.");
    if (!*gathered.facts[0]->resource)
        return cli_refuse("%s.", cli_no_such_resource());

    /* Without Pacemaker or Corosync, what redis-watch knows may still name the cause. */
    if (gathered.cluster && !facts_ring_is_stalled(gathered.facts[0]))
        add_check_facts(gathered.cluster, gathered.facts[0]);
    view.facts = gathered.facts[0];
    rules_evaluate(view.facts, &findings);
    if (strlist_lookup(&args->options, "json")) {
        print_json(stdout, view_to_json(&view));
    } else {
        view.shows_all = strlist_lookup(&args->options, "all");
        print_check(stdout, &view);
    }
    return has_problems(&findings) ? CLI_NOT_DONE : CLI_DONE;
}
