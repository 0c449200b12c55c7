// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Prints `check`: a block for each node, one for the whole cluster, and a summary.
 */
#include "agents/cli/render/render.h"

#include <string.h>

#define SEVERITY_WIDTH 9
#define CLUSTER_TITLE  "all"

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

static void print_finding(struct block *block, const struct finding *finding, enum remedy_tool tool)
{
    static const char *const severities[] = {
        [SEVERITY_NOTE] = "note", [SEVERITY_WARNING] = "WARNING", [SEVERITY_ERROR] = "ERROR"};
    const struct finding_type *type = &finding_table[finding->id];

    print_row(block, severities[finding_severity(finding)],
              text_format("%s [%s]", fill_text(finding, type->text), type->id));
    for_each_step (step, finding) {
        const char *text = fill_text(finding, step->text);

        if (step->label != LABEL_ACTION && step->label != LABEL_CAUSE)
            text = text_format("%s: %s", finding_label_names[step->label], text);
        if (*text)
            print_row(block, "", text);
        print_commands(block->out, step_commands(finding, step, tool),
                       block->title_width + SEVERITY_WIDTH);
    }
}

/*
 * Returns true if the finding is printed in this node's block. A finding about a node that is no
 * longer in the cluster goes into the cluster's block.
 */
static bool belongs_to(const struct view *view, const struct finding *finding, const char *node)
{
    const char *name = finding_arg(finding, "node");

    return str_eq(facts_find(view->facts, name) ? name : "", node);
}

/* Prints the results for one node. `node` is empty for the block of the cluster. */
static void print_block(FILE *out, const struct view *view, const char *node, bool lists_passed)
{
    const struct strlist *passed = &view->findings->passed;
    const char *prefix = text_format("%s=", node);
    struct block block = {out, *node ? node : CLUSTER_TITLE, node_column_width(view->facts) + 2};
    bool was_checked = false;

    for_each_finding (finding, view->findings) {
        if (belongs_to(view, finding, node))
            print_finding(&block, finding, view->tool);
    }
    for (size_t i = 0; i < passed->count; i++) {
        if (!str_starts(passed->item[i], prefix))
            continue;
        was_checked = true;
        if (lists_passed)
            print_row(&block, "ok", passed->item[i] + strlen(prefix));
    }
    if (*block.title)
        fprintf(out, "%-*s%s\n", block.title_width, block.title,
                was_checked ? "ok" : "not checked");
}

static const char *format_count(size_t count, const char *noun)
{
    return text_format("%zu %s%s", count, noun, count == 1 ? "" : "s");
}

void print_check(FILE *out, const struct view *view, bool lists_passed)
{
    size_t counts[SEVERITY_ERROR + 1] = {0};

    for_each_node (node, view->facts)
        print_block(out, view, node->name, lists_passed);
    print_block(out, view, "", lists_passed);
    for_each_finding (finding, view->findings)
        counts[finding_severity(finding)]++;
    fprintf(out, "%s, %s, %s passed%s\n", format_count(counts[SEVERITY_ERROR], "error"),
            format_count(counts[SEVERITY_WARNING], "warning"),
            format_count(view->findings->passed.count, "check"),
            lists_passed ? "" : " (--all lists them)");
}
