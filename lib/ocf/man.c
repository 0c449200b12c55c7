// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Generates an agent's man page, using the man(7) macros, from its parameter and action tables.
 */
#include "lib/ocf/ocf.h"

#include "config.h"

#include "lib/base/memory.h"
#include <ctype.h>
#include <string.h>

static const struct {
    enum ocf_exit code;
    const char *meaning;
} exit_codes[] = {
    {OCF_SUCCESS, "Success. For monitor, the resource is running and healthy."},
    {OCF_ERR_GENERIC, "The action failed or timed out. A retry may succeed."},
    {OCF_ERR_ARGS, "The configuration on this node is invalid, for example a line in a file."},
    {OCF_ERR_UNIMPLEMENTED, "The action is not implemented."},
    {OCF_ERR_PERM, "Permission was denied."},
    {OCF_ERR_INSTALLED, "A required program or file is missing on this node."},
    {OCF_ERR_CONFIGURED, "A parameter is invalid. This affects every node."},
    {OCF_NOT_RUNNING, "The resource is cleanly stopped."},
    {OCF_RUNNING_PROMOTED, "The resource is running in the promoted role."},
    {OCF_FAILED_PROMOTED, "The resource has failed in the promoted role."},
    {OCF_DEGRADED, "The resource is running but degraded. Pacemaker does not recover it."},
    {OCF_DEGRADED_PROMOTED, "The resource is running in the promoted role but degraded."},
};

/*
 * Prints a line with roff requests and escapes neutralized. Hyphens become minus signs, so that
 * they can be searched for and copied.
 */
static void print_escaped(FILE *out, const char *line)
{
    static const char *const escapes[] = {['\\'] = "\\e",  ['-'] = "\\-",   ['\''] = "\\(aq",
                                          ['`'] = "\\(ga", ['^'] = "\\(ha", ['~'] = "\\(ti"};

    if (*line == '.' || *line == '\'')
        fputs("\\&", out);
    for (; *line; line++) {
        size_t i = (unsigned char)*line;

        if (i < ARRAY_SIZE(escapes) && escapes[i])
            fputs(escapes[i], out);
        else
            fputc(*line, out);
    }
}

/*
 * Prints text as filled paragraphs. An empty line starts a new paragraph with `macro`. Lines that
 * start with a space are examples, and are printed without filling.
 */
static void print_paragraphs(FILE *out, const char *text, const char *macro)
{
    cleanup_free char *copy = xstrdup(text);
    char *rest = copy, *line;

    while ((line = strsep(&rest, "\n"))) {
        bool is_verbatim = *line == ' ';

        if (!*line && rest)
            fprintf(out, "%s\n", macro);
        if (!*line)
            continue;
        fputs(is_verbatim ? ".nf\n" : "", out);
        print_escaped(out, line + strspn(line, " "));
        fputs(is_verbatim ? "\n.fi\n" : "\n", out);
    }
}

static void print_heading(FILE *out, const struct ocf_agent *agent)
{
    fputs(".TH OCF_REDIS\\-HA_", out);
    for (const char *c = agent->name; *c; c++)
        fputc(toupper((unsigned char)*c), out);
    fprintf(out, " 7 \"\" \"redis\\-ha\\-agents %s\" \"OCF resource agents\"\n", PACKAGE_VERSION);
    fprintf(out, ".SH NAME\nocf_redis\\-ha_%s \\- ", agent->name);
    print_escaped(out, agent->shortdesc);
    fputs("\n", out);
}

static void print_param_properties(FILE *out, const struct param *param)
{
    const char *value =
        param->default_description ? param->default_description : param->default_text;
    cleanup_free char *expected = param_expected(param);
    cleanup_free char *group =
        param->unique_group ? xasprintf("; unique in group %s", param->unique_group) : xstrdup("");
    cleanup_free char *properties =
        xasprintf("(%s: %s; default: %s%s%s)", param_ocf_type(param), expected,
                  value ? value : "none", group, param->reloadable ? "; reloadable" : "");

    print_paragraphs(out, properties, ".IP");
}

static void print_params(FILE *out, const struct ocf_agent *agent)
{
    fputs(".SH PARAMETERS\n", out);
    for (const struct param *param = agent->params; param->name; param++) {
        fprintf(out, ".TP\n.B %s\n", param->name);
        print_paragraphs(out, param->longdesc, ".IP");
        fputs(".IP\n", out);
        print_param_properties(out, param);
    }
}

static void print_actions(FILE *out, const struct ocf_agent *agent)
{
    fputs(".SH ACTIONS\n", out);
    for (const struct ocf_action *action = agent->actions; action->name; action++) {
        fputs(".TP\n.B ", out);
        print_escaped(out, action->name);
        fprintf(out, "\nTimeout: at least %d s", action->timeout_s);
        if (action->interval_s)
            fprintf(out, "; interval: %d s", action->interval_s);
        if (action->role)
            fprintf(out, "; role: %s", action->role);
        if (action->depth)
            fprintf(out, "; OCF_CHECK_LEVEL: %d", action->depth);
        fputs(".\n", out);
    }
    fputs(".TP\n.B meta\\-data\n.TQ\n.B usage\nTimeout: at least 5 s.\n", out);
}

static void print_exit_status(FILE *out)
{
    fputs(".SH EXIT STATUS\n", out);
    for (size_t i = 0; i < ARRAY_SIZE(exit_codes); i++) {
        fprintf(out, ".TP\n.B %d\n", (int)exit_codes[i].code);
        print_paragraphs(out, exit_codes[i].meaning, ".IP");
    }
}

void ocf_print_man(const struct ocf_agent *agent, FILE *out)
{
    print_heading(out, agent);
    fprintf(out, ".SH SYNOPSIS\n.B %s\nACTION\n.SH DESCRIPTION\n", agent->name);
    print_paragraphs(out, agent->longdesc, ".PP");
    print_params(out, agent);
    print_actions(out, agent);
    print_exit_status(out);
    fputs(".SH SEE ALSO\n"
          ".BR redis\\-ha (8),\n"
          ".BR pcs (8),\n"
          ".BR crm (8),\n"
          ".BR crm_resource (8)\n",
          out);
}
