// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Prints `check`: the findings, worst first, then the nodes that have none, and a summary.
 */
#include "agents/cli/render/render.h"

#include <string.h>

constexpr int SEVERITY_WIDTH = 9;
#define CLUSTER_TITLE "all"

struct block {
    FILE *out;
    const char *title; /* The first column. It is empty after the first row. */
    int title_width;
};

static void print_row(struct block *block, const char *severity, const char *text)
{
    fprintf(block->out, "%-*s%-*s", block->title_width, block->title, SEVERITY_WIDTH, severity);
    print_wrapped(block->out, text, block->title_width + SEVERITY_WIDTH);
    block->title = "";
}

/* Starts a block. A title that is too long for its column gets a line of its own. */
static struct block open_block(FILE *out, const struct view *view, const char *nodes)
{
    struct block block = {out, *nodes ? nodes : CLUSTER_TITLE, node_column_width(view->facts) + 2};

    if ((int)strlen(block.title) >= block.title_width) {
        print_wrapped(out, block.title, 0);
        block.title = "";
    }
    return block;
}

static void print_group(FILE *out, const struct view *view, const struct group *group)
{
    static const char *const severities[] = {
        [SEVERITY_NOTE] = "note", [SEVERITY_WARNING] = "WARNING", [SEVERITY_ERROR] = "ERROR"};
    const struct finding *finding = group->members[0];
    const struct finding_type *type = &finding_table[finding->id];
    struct block block = open_block(out, view, group->nodes);

    print_row(&block, severities[finding_severity(finding)],
              text_format("%s [%s]", group_text(group, type->text), type->id));
    for_each_step (step, finding) {
        const char *text = group_step_text(group, step);

        if (step->label != LABEL_ACTION && step->label != LABEL_CAUSE)
            text = text_format("%s: %s", finding_label_names[step->label], text);
        if (*text)
            print_row(&block, "", text);
        print_commands(out, group_commands(group, step, view->tool),
                       block.title_width + SEVERITY_WIDTH);
    }
    if (*group->symptoms)
        print_row(&block, "", text_format("Related: %s", group->symptoms));
}

/* Prints what has passed on one node. `node` is empty for the whole cluster. */
static void print_passed(FILE *out, const struct view *view, const char *node)
{
    const struct strlist *passed = &view->findings->passed;
    const char *prefix = text_format("%s=", node);
    struct block block = open_block(out, view, node);
    bool was_checked = false, has_findings = false;

    for_each_finding (finding, view->findings)
        has_findings = has_findings || str_eq(finding_arg(finding, "node"), node);
    for (size_t i = 0; i < passed->count; i++) {
        if (!str_starts(passed->item[i], prefix))
            continue;
        was_checked = true;
        if (view->shows_all)
            print_row(&block, "ok", passed->item[i] + strlen(prefix));
    }
    if (*block.title && !has_findings)
        fprintf(out, "%-*s%s\n", block.title_width, block.title,
                was_checked ? "ok" : "not checked");
}

static const char *format_count(size_t count, const char *noun)
{
    return text_format("%zu %s%s", count, noun, count == 1 ? "" : "s");
}

void print_check(FILE *out, const struct view *view)
{
    size_t counts[SEVERITY_ERROR + 1] = {};
    struct group group;

    for_each_finding (finding, view->findings) {
        if (!group_of(view, finding, &group))
            continue;
        print_group(out, view, &group);
        counts[finding_severity(finding)]++;
    }
    for_each_node (node, view->facts)
        print_passed(out, view, node->name);
    print_passed(out, view, "");
    fprintf(out, "%s, %s, %s passed%s\n", format_count(counts[SEVERITY_ERROR], "error"),
            format_count(counts[SEVERITY_WARNING], "warning"),
            format_count(view->findings->passed.count, "check"),
            view->shows_all ? "" : " (--all lists them)");
}
