// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Prints the table of findings as a reference, for a terminal and for the documentation.
 */
#include "cli/render/render.h"

#include <string.h>

static const char introduction[] =
    "`redis-ha status` shows the findings that apply now, and `redis-ha check` also shows those\n"
    "that would matter at the next failure. The same IDs appear in `--json`, in the metric\n"
    "`redis_ha_finding`, and in brackets at the start of exit reasons in `crm_mon`.\n"
    "`redis-ha findings ID` prints an entry of this page.\n\n"
    "Words in capitals stand for values. Parts in brackets, and some steps, appear only when they\n"
    "apply. A finding that causes an outage is always reported as an error.\n";

#define for_each_listed_step(step, type)                                                           \
    for (const struct finding_step *step = (type)->steps;                                          \
         step < (type)->steps + FINDING_STEPS_MAX && step->label != LABEL_NONE; step++)

static const char *describe(const char *template)
{
    return template ? text_own(template_describe(template)) : "";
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
    print_labelled(out, finding_label_names[LABEL_CAUSE], describe(type->text), "");
    for_each_listed_step (step, type) {
        const char *commands = tool == TOOL_PCS ? step->pcs : step->crmsh;

        print_labelled(out, finding_label_names[step->label], describe(step->text),
                       describe(step->run ? step->run : commands));
    }
}

/* Brackets would otherwise be taken for links. */
static const char *describe_in_markdown(const char *template)
{
    const char *text = describe(template);
    char *escaped = xcalloc(2 * strlen(text) + 1, 1), *end = escaped;

    for (; *text; text++) {
        if (*text == '[' || *text == ']')
            *end++ = '\\';
        *end++ = *text;
    }
    return text_own(escaped);
}

static void print_markdown_step(FILE *out, const struct finding_step *step)
{
    fputc('\n', out);
    print_wrapped(out,
                  text_format("**%s:** %s", finding_label_names[step->label],
                              step->text ? describe_in_markdown(step->text) : "Run:"),
                  0);
    if (step->run)
        fprintf(out, "\n```text\n%s\n```\n", describe(step->run));
    else if (step->pcs)
        fprintf(out, "\n```text\n# pcs\n%s\n# crmsh\n%s\n```\n", describe(step->pcs),
                describe(step->crmsh));
}

void print_findings_markdown(FILE *out)
{
    enum finding_id ids[FINDING_ID_COUNT];

    sort_alphabetically(ids);
    fprintf(out, "# Findings\n\n%s", introduction);
    for (size_t i = 0; i < FINDING_ID_COUNT; i++) {
        const struct finding_type *type = &finding_table[ids[i]];

        fprintf(out, "\n## %s\n\nSeverity: %s. Applies %s.\n\n> ", type->id,
                finding_severity_names[type->severity], describe_time(type));
        print_wrapped(out, describe_in_markdown(type->text), 2);
        fputc('\n', out);
        print_wrapped(out, type->explanation, 0);
        for_each_listed_step (step, type)
            print_markdown_step(out, step);
    }
}
