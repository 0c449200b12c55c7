// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Fills the templates of the table with the arguments of a finding, for all renderers.
 */
#include "agents/cli/render/render.h"

#include "lib/base/file.h"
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
    return nullptr;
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
    cleanup_strlist struct strlist lines = {};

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
    return text_join(&lines, "\n");
}

const char *force_promote_command(const struct facts *facts, const char *node)
{
    if (!facts->is_one_of_several)
        return text_format("redis-ha force-promote %s", shell_quoted(node));
    return text_format("redis-ha force-promote %s --resource %s", shell_quoted(node),
                       shell_quoted(facts->resource));
}
