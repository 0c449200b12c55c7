// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Reduces the findings to one for each cause. Symptoms are folded into the finding that explains
 * them, and findings that differ only in their node are merged. JSON and metrics do neither.
 *
 * A symptom may have a second cause. It then reappears when the first is gone.
 */
#include "agents/cli/render/render.h"

#include <string.h>

#define NODES_MARK "<nodes>" /* It stands for the nodes of a group while a text is filled in. */

/* Returns a copy of the finding that names another node. The caller clears its arguments. */
static struct finding with_node(const struct finding *finding, const char *node)
{
    struct finding copy = {.id = finding->id, .state = finding->state};

    for (size_t i = 0; i < finding->args.count; i++)
        strlist_add(&copy.args, xstrdup(finding->args.item[i]));
    finding_set(&copy, "node", node);
    return copy;
}

/* Further causes are left out, because they have details such as times, which always differ. */
static const char *texts_without_node(const struct finding *finding, enum remedy_tool tool)
{
    struct finding copy = with_node(finding, "NODE");
    const char *texts = text_format("%s\n%s", fill_text(&copy, finding_table[copy.id].text),
                                    finding_remedy(&copy, tool));

    strlist_clear(&copy.args);
    return texts;
}

/* A symptom stays visible if it has the command for a repair, or another way out of an outage. */
static bool is_folded(const struct finding *finding)
{
    if (!finding->cause || *finding_arg(finding, "has_command"))
        return false;
    if (finding_table[finding->id].state != SERVICE_DOWN)
        return true;
    for_each_step (step, finding) {
        if (step->label == LABEL_ALTERNATIVE)
            return false;
    }
    return true;
}

static bool has_member(const struct group *group, const struct finding *finding)
{
    for (size_t i = 0; i < group->count; i++) {
        if (group->members[i] == finding)
            return true;
    }
    return false;
}

static void add_once(struct strlist *list, const char *text)
{
    if (*text && !strlist_contains(list, text))
        strlist_add(list, xstrdup(text));
}

static int compare_names(const void *a, const void *b)
{
    return strverscmp(*(char *const *)a, *(char *const *)b);
}

bool group_of(const struct view *view, const struct finding *finding, struct group *group)
{
    cleanup_strlist struct strlist nodes = {}, symptoms = {};
    const char *texts;

    *group = (struct group){
        .members = {finding}, .count = 1, .nodes = finding_arg(finding, "node"), .symptoms = ""};
    if (view->shows_all)
        return true;
    if (is_folded(finding))
        return false;
    group->count = 0;
    texts = texts_without_node(finding, view->tool);
    for_each_finding (other, view->findings) {
        if (other->id != finding->id || is_folded(other))
            continue;
        if (other != finding && !str_eq(texts, texts_without_node(other, view->tool)))
            continue;
        if (!group->count && other != finding)
            return false;
        if (group->count < ARRAY_SIZE(group->members))
            group->members[group->count++] = other;
        add_once(&nodes, finding_arg(other, "node"));
    }
    for_each_finding (other, view->findings) {
        if (is_folded(other) && has_member(group, other->cause))
            add_once(&symptoms, finding_table[other->id].id);
    }
    if (nodes.count)
        qsort(nodes.item, nodes.count, sizeof(*nodes.item), compare_names);
    group->nodes = format_list(&nodes);
    group->any_node = text_own(strlist_join((const char *const *)nodes.item, ", ", " or "));
    group->symptoms = format_list(&symptoms);
    return true;
}

/* Names several nodes so that a sentence about one node stays grammatical after `before`. */
static const char *name_nodes(const struct group *group, const char *before)
{
    if (str_matches(before, "(^|[.] )$"))
        return text_format("Each of %s", group->nodes);
    if (str_matches(before, "(^| )[Oo]n $"))
        return group->nodes;
    if (str_matches(before, "((^| )([Ii]f|[Bb]efore)|[Oo]ver to) $"))
        return group->any_node;
    return text_format("each of %s", group->nodes);
}

const char *group_text(const struct group *group, const char *template)
{
    const char *text = "", *rest;
    struct finding copy;

    if (str_eq(group->nodes, finding_arg(group->members[0], "node")))
        return fill_text(group->members[0], template);
    copy = with_node(group->members[0], NODES_MARK);
    rest = fill_text(&copy, template);
    strlist_clear(&copy.args);
    for (const char *mark; (mark = strstr(rest, NODES_MARK)); rest = mark + strlen(NODES_MARK)) {
        text = text_format("%s%.*s", text, (int)(mark - rest), rest);
        text = text_format("%s%s", text, name_nodes(group, text));
    }
    return text_format("%s%s", text, rest);
}

const char *group_step_text(const struct group *group, const struct finding_step *step)
{
    if (step->label == LABEL_CAUSE)
        return fill_text(group->members[0], step->text);
    return group_text(group, step->text);
}

const char *group_commands(const struct group *group, const struct finding_step *step,
                           enum remedy_tool tool)
{
    cleanup_strlist struct strlist commands = {};

    for (size_t i = 0; i < group->count; i++)
        add_once(&commands, step_commands(group->members[i], step, tool));
    return text_join(&commands, "\n");
}
