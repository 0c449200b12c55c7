// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Prints the table of findings as a reference, for a terminal and for the documentation.
 */
#include "agents/cli/render/render.h"

#include <string.h>

static const char introduction[] =
    "`redis-ha status` shows the findings that apply now, and `redis-ha check` also shows those\n"
    "that would matter at the next failure. The same IDs appear in `--json`, in the metric\n"
    "`redis_ha_finding`, and in brackets at the start of exit reasons in `crm_mon`.\n"
    "`redis-ha findings ID` prints an entry of this page.\n\n"
    "How to read the entries:\n\n"
    "- Names such as `NODE` stand for values. `HERE` is the node where you ran the command,\n"
    "  `AWAITED` is a node that the election is waiting for, `SELECTOR` is the ID of the Redis\n"
    "  resource, and `CLI` is `redis-cli` with the options for that server.\n"
    "- Text in *italics* and parts of commands in [brackets] appear only when they apply. \"Or\"\n"
    "  introduces another form of the same text.\n"
    "- A step with a condition in parentheses is shown only under that condition.\n"
    "- A finding that causes an outage is always reported as an error, whatever its severity "
    "here.\n";

static const struct template_markup plain_markup = {"", "[", "]"};
static const struct template_markup markdown_markup = {"`", "<em>", "</em>"};

#define for_each_listed_step(step, type)                                                           \
    for (const struct finding_step *step = (type)->steps;                                          \
         step < (type)->steps + FINDING_STEPS_MAX && step->label != LABEL_NONE; step++)

/* Returns all forms of a template, which may be NULL, with `separator` between them. */
static const char *describe(const char *template, const struct template_markup *markup,
                            const char *separator)
{
    const char *text = "";

    for (size_t form = 0; template && form < template_count_forms(template); form++) {
        text = text_format("%s%s%s", text, form > 0 ? separator : "",
                           text_own(template_describe(template, form, markup)));
    }
    return text;
}

static const char *describe_text(const char *template)
{
    return describe(template, &plain_markup, " Or: ");
}

static const char *describe_commands(const char *template)
{
    return describe(template, &plain_markup, "\n# or\n");
}

/* Returns the condition of a step in parentheses, after `prefix`, or "" if it has none. */
static const char *describe_condition(const struct finding_step *step, const char *prefix)
{
    const char *condition = finding_step_condition(step);

    return condition ? text_format("%s(%s)", prefix, condition) : "";
}

static const char *describe_time(const struct finding_type *type)
{
    return type->time == APPLIES_NOW ? "now" : "at the next failure";
}

static int compare_ids(const void *a, const void *b)
{
    return strcmp(finding_table[*(const enum finding_id *)a].id,
                  finding_table[*(const enum finding_id *)b].id);
}

static void sort_alphabetically(enum finding_id ids[FINDING_ID_COUNT])
{
    for (enum finding_id id = 0; id < FINDING_ID_COUNT; id++)
        ids[id] = id;
    qsort(ids, FINDING_ID_COUNT, sizeof(ids[0]), compare_ids);
}

void print_finding_index(FILE *out)
{
    enum finding_id ids[FINDING_ID_COUNT];

    sort_alphabetically(ids);
    fprintf(out, "%-30s%-10s%s\n", "ID", "SEVERITY", "APPLIES");
    for (size_t i = 0; i < FINDING_ID_COUNT; i++) {
        const struct finding_type *type = &finding_table[ids[i]];

        fprintf(out, "%-30s%-10s%s\n", type->id, finding_severity_names[type->severity],
                describe_time(type));
    }
}

void print_finding_reference(FILE *out, enum finding_id id, enum remedy_tool tool)
{
    const struct finding_type *type = &finding_table[id];

    fprintf(out, "%s (%s, applies %s)\n\n", type->id, finding_severity_names[type->severity],
            describe_time(type));
    print_wrapped(out, type->explanation, 0);
    fputc('\n', out);
    print_labelled(out, finding_label_names[LABEL_CAUSE], describe_text(type->text), "");
    for_each_listed_step (step, type) {
        const char *commands = tool == TOOL_PCS ? step->pcs : step->crmsh;
        const char *condition = describe_condition(step, "");
        const char *text = step->text ? describe_text(step->text) : "Run:";

        print_labelled(out, finding_label_names[step->label],
                       text_format("%s%s%s", condition, *condition ? " " : "", text),
                       describe_commands(step->run ? step->run : commands));
    }
}

/* ---- The page of the documentation ---- */

/* Prints every form of a template as a paragraph. The first follows `first`, the others `next`. */
static void print_markdown_forms(FILE *out, const char *template, const char *first,
                                 const char *next)
{
    for (size_t form = 0; form < template_count_forms(template); form++) {
        const char *text = text_own(template_describe(template, form, &markdown_markup));

        print_wrapped(out, text_format("%s%s", form == 0 ? first : next, text), 0);
        fputc('\n', out);
    }
}

static void print_markdown_step(FILE *out, const struct finding_step *step)
{
    const char *label =
        text_format("**%s**%s: ", finding_label_names[step->label], describe_condition(step, " "));

    print_markdown_forms(out, step->text ? step->text : "Run:", label, "Or: ");
    if (step->run)
        fprintf(out, "```text\n%s\n```\n\n", describe_commands(step->run));
    else if (step->pcs)
        fprintf(out, "```text\n# pcs\n%s\n# crmsh\n%s\n```\n\n", describe_commands(step->pcs),
                describe_commands(step->crmsh));
}

static void print_markdown_entry(FILE *out, const struct finding_type *type)
{
    fprintf(out, "### %s\n\n", type->id);
    print_markdown_forms(out, type->text, "> ", "> Or: ");
    print_wrapped(out, type->explanation, 0);
    fputc('\n', out);
    for_each_listed_step (step, type)
        print_markdown_step(out, step);
    fprintf(out, "Severity: %s.%s\n", finding_severity_names[type->severity],
            finding_is_in_status(type) ? "" : " Only `check` shows it.");
}

void print_findings_markdown(FILE *out)
{
    const struct finding_type *end = finding_table + FINDING_ID_COUNT;

    fprintf(out, "# Findings\n\n%s", introduction);
    for (const struct finding_type *type = finding_table; type < end; type++) {
        if (type->section)
            fprintf(out, "\n## %s\n", type->section);
        fputc('\n', out);
        print_markdown_entry(out, type);
    }
}
