// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The facts are gathered again for each call, because a verb may run for hours.
 */
#include "agents/cli/verbs/safeguards/preflight.h"

#include "agents/cli/facts/save_fit.h"
#include "agents/cli/render/render.h"
#include "agents/cli/support/cli.h"
#include <unistd.h>

/* Returns "n2: text [id]". */
static const char *describe(const struct finding *finding)
{
    const struct finding_type *type = &finding_table[finding->id];
    const char *node = finding_arg(finding, "node");

    return text_format("%s%s%s [%s]", node, *node ? ": " : "", fill_text(finding, type->text),
                       type->id);
}

static void print_with_remedy(const struct finding *finding)
{
    enum remedy_tool tool = select_remedy_tool(&(struct strlist){});

    fprintf(stderr, "%s\n", describe(finding));
    for_each_step (step, finding) {
        const char *commands = step_commands(finding, step, tool);

        if (step->text)
            fprintf(stderr, "  %s\n", fill_text(finding, step->text));
        if (*commands)
            fprintf(stderr, "  Run on %s:\n    %s\n", finding_arg(finding, "node"), commands);
    }
}

void preflight_open(struct preflight *preflight, const char *resource, const struct change *change)
{
    struct facts *facts;

    fflush(stdout);
    gather_for_rules(resource, CLI_PACEMAKER_MS, &preflight->gathered);
    facts = preflight->gathered.facts[0];
    /* A change that can worsen nothing does not wait for a node that may be hung. */
    if (geteuid() == 0 && (change->restarted || change->promoted))
        gather_selfchecks(facts);
    else
        gather_stored_selfchecks(facts);
    rules_evaluate(facts, &preflight->findings);
    /* A server that could not be asked is not assumed to be able to save. */
    for_each_node (node, facts) {
        if (save_fit_applies(node) && !facts_selfcheck(node)->is_complete)
            rules_evaluate_save(facts, node, &preflight->findings);
    }
}

void preflight_close(struct preflight *preflight)
{
    findings_clear(&preflight->findings);
    gathered_clear(&preflight->gathered);
}

static enum change_effect effect_on(const struct preflight *preflight, const struct change *change,
                                    const struct finding *finding)
{
    return change_effect_on(change, preflight->gathered.facts[0], &preflight->findings, finding);
}

bool preflight_objects(const struct preflight *preflight, const struct change *change)
{
    for_each_finding (finding, &preflight->findings) {
        if (effect_on(preflight, change, finding) == CHANGE_WORSENS)
            return true;
    }
    return false;
}

static bool is_checked(const struct facts_node *node)
{
    return node && facts_selfcheck(node)->is_complete && facts_selfcheck(node)->has_clock_bounds;
}

bool preflight_vouches_for(const struct preflight *preflight, const char *node)
{
    const struct facts *facts = preflight->gathered.facts[0];

    if (!facts->config.is_known || !is_checked(facts_primary(facts)) ||
        !is_checked(facts_find(facts, node)))
        return false;
    if (findings_find(&preflight->findings, FINDING_REPLICA_EVICTS, node))
        return false;
    return !preflight_objects(preflight, &(struct change){.promoted = node});
}

bool preflight_decide(const struct preflight *preflight, const struct change *change,
                      unsigned flags)
{
    bool is_allowed = true;

    if (!preflight->gathered.cluster && change->restarted && !(flags & PREFLIGHT_FORCED)) {
        fprintf(stderr, "The stop timeout is not known: %s.\n",
                facts_pacemaker_problem(preflight->gathered.facts[0]));
        return false;
    }
    for_each_finding (finding, &preflight->findings) {
        enum change_effect effect = effect_on(preflight, change, finding);

        if (effect == CHANGE_WORSENS && !(flags & PREFLIGHT_FORCED)) {
            print_with_remedy(finding);
            is_allowed = false;
        } else if (effect != CHANGE_IGNORES && !(flags & PREFLIGHT_REPEATED)) {
            fprintf(stderr, "Warning: %s\n", describe(finding));
            if (effect == CHANGE_REVERTS)
                fputs("  A restarted server keeps only the users and settings in its files.\n",
                      stderr);
        }
    }
    return is_allowed;
}

bool preflight_allows(const char *resource, const struct change *change, unsigned flags)
{
    cleanup_preflight struct preflight preflight = {};

    if ((flags & PREFLIGHT_FORCED) && (flags & PREFLIGHT_REPEATED))
        return true;
    preflight_open(&preflight, resource, change);
    return preflight_decide(&preflight, change, flags);
}

const char *preflight_explain_blocked_promotion(const char *resource, const char *node)
{
    cleanup_gathered struct gathered gathered = {};
    cleanup_findings struct findings findings = {};
    const struct finding *blocker;

    gather_for_rules(resource, CLI_PACEMAKER_MS, &gathered);
    rules_evaluate(gathered.facts[0], &findings);
    blocker = change_find_blocker(&findings, node);
    return blocker ? describe(blocker) : nullptr;
}
