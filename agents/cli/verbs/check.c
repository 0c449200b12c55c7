// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * `redis-ha check` shows all findings: those of `status`, and what would go wrong at the next
 * failure. This file also has the checks that `restart` and `restore` require.
 *
 * The gathered facts are static throughout, because gather_selfchecks() leaves a thread behind that
 * may still read them.
 */
#include "cli/support/cli.h"

#include "cli/facts/save_fit.h"
#include "cli/render/render.h"
#include "cli/rules/rules.h"
#include "common/risk.h"
#include "lib/process/run.h"
#include <string.h>

/* This verb is not time-critical, so a busy Pacemaker gets more time than from `status`. */
#define PACEMAKER_MS 15000

static void add_check_facts(const struct cluster_status *cluster, struct facts *facts)
{
    struct cluster_risk risk;

    pacemaker_add_config(cluster, facts);
    if (!facts->failover.is_known)
        pacemaker_simulate_failover(cluster, deadline_in(PACEMAKER_MS), facts);
    facts_record_tool_failure(facts,
                              cluster_risk(facts->resource, deadline_in(PACEMAKER_MS), &risk));
    facts->config.risk = text_own(risk.reason);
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
    static struct gathered gathered;
    cleanup_findings struct findings findings = {0};
    struct view view = {.findings = &findings, .tool = select_remedy_tool(&args->options)};

    if (geteuid() != 0)
        return cli_refuse(
            "this command requires root, because it reads passwords and configuration files.");
    gather_for_rules(args->resource, PACEMAKER_MS, &gathered);
    if (!gathered.cluster)
        return cli_refuse("%s. Run `redis-ha status`, or use another node.",
                          facts_pacemaker_problem(gathered.facts[0]));
    if (gathered.count > 1)
        return cli_refuse("there are several resources. Select one with --resource ID; `redis-ha "
                          "status` lists them.");
    if (!*gathered.facts[0]->resource)
        return cli_refuse("this cluster has no such ocf:redis-ha:redis resource.");

    add_check_facts(gathered.cluster, gathered.facts[0]);
    view.facts = gathered.facts[0];
    rules_evaluate(view.facts, &findings);
    if (strlist_lookup(&args->options, "json")) {
        print_json(stdout, &view);
        putchar('\n');
    } else {
        print_check(stdout, &view, strlist_lookup(&args->options, "all"));
    }
    return has_problems(&findings) ? CLI_NOT_DONE : CLI_DONE;
}

/* ---- The preconditions of `restart` and `restore` ---- */

struct save_query {
    const char *resource;
    const char *node; /* NULL selects all nodes. */
};

static bool is_selected(const struct save_query *query, const struct facts_node *node)
{
    return save_fit_applies(node) && (!query->node || str_eq(node->name, query->node));
}

static void print_save_problem(const struct finding *finding)
{
    enum remedy_tool tool = select_remedy_tool(&(struct strlist){0});
    const char *node = finding_arg(finding, "node");

    fprintf(stderr, "%s: %s [%s]\n", node, finding_description(finding),
            finding_table[finding->id].id);
    for_each_step (step, finding) {
        const char *commands = step_commands(finding, step, tool);

        if (step->text)
            fprintf(stderr, "  %s\n", fill_text(finding, step->text));
        if (*commands)
            fprintf(stderr, "  Run on %s:\n    %s\n", node, commands);
    }
}

/* Returns EXIT_SUCCESS if every selected server can save in time. */
static int query_save_fits(const void *data)
{
    static struct gathered gathered;
    const struct save_query *query = data;
    cleanup_findings struct findings findings = {0};
    struct facts *facts;
    bool any_selected = false;

    gather(query->resource, GATHER_WATCH_MS, PACEMAKER_MS, &gathered);
    if (!gathered.cluster) {
        fprintf(stderr, "The stop timeout is not known: %s.\n",
                facts_pacemaker_problem(gathered.facts[0]));
        return EXIT_FAILURE;
    }
    facts = gathered.facts[0];
    for_each_node (node, facts)
        any_selected |= is_selected(query, node);
    if (!any_selected)
        return EXIT_SUCCESS;

    pacemaker_add_config(gathered.cluster, facts);
    gather_selfchecks(facts);
    for_each_node (node, facts) {
        if (is_selected(query, node))
            rules_evaluate_save(facts, node, &findings);
    }
    for_each_finding (finding, &findings)
        print_save_problem(finding);
    return findings.count ? EXIT_FAILURE : EXIT_SUCCESS;
}

/*
 * The nodes are queried in a child process, because a CPG connection lasts as long as its process.
 * The caller may run for hours, and Corosync would queue the group's messages for it all that time.
 */
bool cli_save_fits(const char *resource, const char *node)
{
    const struct save_query query = {.resource = resource, .node = node};
    int rc = run_function(query_save_fits, &query);

    if (rc < 0)
        fprintf(stderr, "Cannot query the nodes: %s\n", strerror(-rc));
    return rc == EXIT_SUCCESS;
}

int cli_require_save_fits(const char *resource)
{
    if (cli_save_fits(resource, NULL))
        return CLI_DONE;
    return cli_refuse("Redis may be unable to save its dataset within the stop timeout. No server "
                      "was stopped, and nothing was changed.");
}

/* Returns EXIT_FAILURE if a node reports refused certificates. `data` is the resource's ID. */
static int query_certificates(const void *data)
{
    static struct gathered gathered;
    int result = EXIT_SUCCESS;

    gather(data, GATHER_WATCH_MS, PACEMAKER_MS, &gathered);
    gather_selfchecks(gathered.facts[0]);
    for_each_node (node, gathered.facts[0]) {
        const char *refusal = facts_selfcheck(node, "certificate-unfit");

        if (str_is_empty(refusal))
            continue;
        fprintf(stderr, "%s: %s\n", node->name, refusal);
        result = EXIT_FAILURE;
    }
    return result;
}

int cli_require_accepted_certificates(const char *resource)
{
    int rc = run_function(query_certificates, resource);

    if (rc == EXIT_SUCCESS)
        return CLI_DONE;
    if (rc < 0)
        return cli_refuse("cannot query the nodes: %s", strerror(-rc));
    return cli_refuse("a restarted server would load certificates that were refused. No server was "
                      "stopped.\nCorrect the files, or use --force to restart anyway.");
}
