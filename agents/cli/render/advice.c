// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Fills the templates of the table with the arguments of a finding, for all renderers.
 */
#include "agents/cli/render/render.h"

#include <string.h>

static bool is_installed(const char *program)
{
    static const char *const directories[] = {"/usr/sbin", "/usr/bin", "/usr/local/sbin",
                                              "/usr/local/bin"};

    for (size_t i = 0; i < ARRAY_SIZE(directories); i++) {
        if (file_is_program(text_format("%s/%s", directories[i], program)))
            return true;
    }
    return false;
}

enum remedy_tool select_remedy_tool(const struct strlist *options)
{
    if (strlist_lookup(options, "crmsh"))
        return TOOL_CRMSH;
    return strlist_lookup(options, "pcs") || is_installed("pcs") ? TOOL_PCS : TOOL_CRMSH;
}

const char *for_default_tool(const char *pcs, const char *crmsh)
{
    return is_installed("pcs") ? pcs : crmsh;
}

static bool step_applies(const struct finding *finding, const struct finding_step *step)
{
    if (step->only && !*finding_arg(finding, step->only))
        return false;
    return !step->unless || !*finding_arg(finding, step->unless);
}

const struct finding_step *next_step(const struct finding *finding, const struct finding_step *step)
{
    const struct finding_step *steps = finding_table[finding->id].steps;

    for (step = step ? step + 1 : steps; step < steps + FINDING_STEPS_MAX; step++) {
        if (step->label != LABEL_NONE && step_applies(finding, step))
            return step;
    }
    return NULL;
}

const char *fill_text(const struct finding *finding, const char *template)
{
    return template ? text_own(template_expand(template, &finding->args, TEMPLATE_TEXT)) : "";
}

const char *step_commands(const struct finding *finding, const struct finding_step *step,
                          enum remedy_tool tool)
{
    const char *template = step->run;

    if (!template)
        template = tool == TOOL_PCS ? step->pcs : step->crmsh;
    return template ? text_own(template_expand(template, &finding->args, TEMPLATE_COMMAND)) : "";
}

const char *finding_description(const struct finding *finding)
{
    const char *text = fill_text(finding, finding_table[finding->id].text);

    for_each_step (step, finding) {
        if (step->label == LABEL_LOST)
            text = text_format("%s Lost: %s", text, fill_text(finding, step->text));
        else if (step->label == LABEL_CAUSE && !step->pcs)
            text = text_format("%s %s", text, fill_text(finding, step->text));
    }
    return text;
}

static void add_lines(struct strlist *lines, const char *prefix, const char *text)
{
    while (*text) {
        int length = (int)strcspn(text, "\n");

        strlist_add(lines, xasprintf("%s%.*s", prefix, length, text));
        text += length + (text[length] == '\n');
    }
}

const char *finding_remedy(const struct finding *finding, enum remedy_tool tool)
{
    cleanup_strlist struct strlist lines = {0};

    for_each_step (step, finding) {
        const char *commands = step_commands(finding, step, tool);
        bool is_description = step->label == LABEL_CAUSE || step->label == LABEL_LOST;

        if (step->label == LABEL_ACTION) {
            add_lines(&lines, "# ", fill_text(finding, step->text));
            add_lines(&lines, "", commands);
        } else if (!is_description || *commands) {
            add_lines(&lines, text_format("# %s: ", finding_label_names[step->label]),
                      fill_text(finding, step->text));
            add_lines(&lines, "#   ", commands);
        }
    }
    return text_own(strlist_join((const char *const *)lines.item, "\n", "\n"));
}

/* Returns "No primary since 02:47:31 (25 min)", or as much of that as is known. */
static const char *describe_outage(const struct facts *facts)
{
    uint64_t since_s = facts->report.down_since_s;
    const char *since = format_time(since_s, facts->now_s);

    if (!since_s || since_s > facts->now_s)
        return "No primary";
    /* After a full outage, only a time at which writes were still accepted is known. */
    if (!facts->report.is_down_since_exact)
        return text_format("No primary since %s or later", since);
    return text_format("No primary since %s (%s)", since, format_age(facts->now_s - since_s));
}

/* Returns the finding's own first line, or "" if its `brief` is to be used. */
static const char *own_headline(const struct finding *finding)
{
    const struct finding_type *type = &finding_table[finding->id];
    bool is_escalated = finding->state != type->state;

    if (!type->headline || (type->brief && is_escalated))
        return "";
    return fill_text(finding, type->headline);
}

/* The first line must not say "Clients can write" if a later finding says that some cannot. */
static const char *find_own_headline(const struct findings *findings)
{
    const char *headline = own_headline(findings->first);

    if (*headline || findings->first->state != SERVICE_DEGRADED)
        return headline;
    for_each_finding (finding, findings) {
        bool affects_writes = finding->id >= FINDING_ENDPOINT_PORT_CLOSED &&
                              finding->id <= FINDING_MAXCLIENTS_REACHED;

        if (affects_writes && *own_headline(finding))
            return own_headline(finding);
    }
    return "";
}

static const char *standby_headline(const struct facts *facts)
{
    int64_t lag_s = facts_upstream_lag_s(facts);
    const char *line = text_format("Standby of %s, lag %s", facts_upstream(facts),
                                   lag_s < 0 ? "unknown" : format_age((uint64_t)lag_s));

    return text_format("%s. %zu of %zu connected.", line, facts_count_linked(facts),
                       facts_count_replicas(facts));
}

const char *status_headline(const struct view *view)
{
    const struct finding *worst = view->findings->first;
    const char *headline, *brief, *primary;

    if (facts_upstream(view->facts))
        return standby_headline(view->facts);
    if (!worst || worst->state == SERVICE_OK)
        return text_own(
            template_expand(FINDING_HEADLINE_WRITABLE, &view->findings->context, TEMPLATE_TEXT));
    headline = find_own_headline(view->findings);
    if (*headline)
        return headline;
    brief = fill_text(worst, finding_table[worst->id].brief);
    primary = finding_arg(worst, "primary");
    if (worst->state == SERVICE_UNKNOWN)
        return text_format("%s.", brief);
    if (worst->state == SERVICE_DEGRADED)
        return text_format("Clients can write to %s, but %s.", primary, brief);
    if (*primary)
        return text_format("Clients cannot write to %s: %s.", primary, brief);
    return text_format("%s: %s.", describe_outage(view->facts), brief);
}

const char *force_promote_command(const struct facts *facts, const char *node)
{
    if (!facts->is_one_of_several)
        return text_format("redis-ha force-promote %s", shell_quoted(node));
    return text_format("redis-ha force-promote %s --resource %s", shell_quoted(node),
                       shell_quoted(facts->resource));
}
