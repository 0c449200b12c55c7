// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Generates an agent's meta-data according to OCF 1.1 (ra-api.rng in ClusterLabs' OCF-spec).
 *
 * ocf-tester validates against a DTD, but ships one from 2009, so we install our own
 * resource-agent.dtd. Its declarations cannot be inlined, because Pacemaker would log errors.
 *
 * This does not use libxml2, because an agent is started for every action. On Debian 12, that
 * library brings ICU and libstdc++ with it, and raises the CPU time of meta-data from
 * 0.9 to 2.0 ms.
 */
#include "lib/base/str.h"
#include "lib/ocf/ocf.h"

#include "config.h"

const struct ocf_action *ocf_action_find(const struct ocf_agent *agent, const char *name)
{
    for (const struct ocf_action *action = agent->actions; action->name; action++)
        if (str_eq(action->name, name))
            return action;
    return nullptr;
}

static void print_escaped(FILE *out, const char *text)
{
    static const char *const entities[] = {
        ['&'] = "&amp;", ['<'] = "&lt;", ['>'] = "&gt;", ['"'] = "&quot;"};

    for (; *text; text++) {
        size_t i = (unsigned char)*text;

        if (i < ARRAY_SIZE(entities) && entities[i])
            fputs(entities[i], out);
        else
            fputc(*text, out);
    }
}

static void print_attribute(FILE *out, const char *name, const char *value)
{
    fprintf(out, " %s=\"", name);
    print_escaped(out, value);
    fputc('"', out);
}

static void print_element(FILE *out, const char *indent, const char *name, const char *text)
{
    fprintf(out, "%s<%s lang=\"en\">", indent, name);
    print_escaped(out, text);
    fprintf(out, "</%s>\n", name);
}

/*
 * Returns true if the parameter is the only member of its unique group. OCF 1.0's `unique` applies
 * to a single parameter, and crmsh warns about each duplicate value separately, so it must not be
 * set for the members of a larger group.
 */
static bool is_sole_member_of_group(const struct param *table, const struct param *param)
{
    if (!param->unique_group)
        return false;
    for (const struct param *other = table; other->name; other++)
        if (other != param && str_eq(other->unique_group, param->unique_group))
            return false;
    return true;
}

/*
 * Prints a parameter's longdesc element. A computed default is described in the text, because tools
 * treat the `default` attribute as a value that can be set.
 */
static void print_param_longdesc(FILE *out, const struct param *param)
{
    bool has_format =
        param->type != PARAM_STRING && param->type != PARAM_PATH && param->type != PARAM_BOOLEAN;
    cleanup_free char *expected = param_expected(param);
    cleanup_free char *range = has_format ? xasprintf("\nExpected: %s.", expected) : xstrdup("");
    cleanup_free char *computed_default =
        param->default_description ? xasprintf("\nDefault: %s.", param->default_description)
                                   : xstrdup("");
    cleanup_free char *text = xasprintf("%s%s%s", param->longdesc, range, computed_default);

    print_element(out, "      ", "longdesc", text);
}

static void print_param(FILE *out, const struct param *table, const struct param *param)
{
    const char *value = param->default_text ? param->default_text : param->default_typical;

    fputs("    <parameter", out);
    print_attribute(out, "name", param->name);
    if (param->unique_group)
        print_attribute(out, "unique-group", param->unique_group);
    print_attribute(out, "unique", is_sole_member_of_group(table, param) ? "1" : "0");
    print_attribute(out, "required", param->required ? "1" : "0");
    print_attribute(out, "reloadable", param->reloadable ? "1" : "0");
    fputs(">\n", out);
    print_param_longdesc(out, param);
    print_element(out, "      ", "shortdesc", param->shortdesc);
    fputs("      <content", out);
    print_attribute(out, "type", param_ocf_type(param));
    if (value)
        print_attribute(out, "default", value);
    fputs("/>\n    </parameter>\n", out);
}

static void print_action(FILE *out, const struct ocf_action *action)
{
    fputs("    <action", out);
    print_attribute(out, "name", action->name);
    fprintf(out, " timeout=\"%ds\"", action->timeout_s);
    if (action->interval_s)
        fprintf(out, " interval=\"%ds\"", action->interval_s);
    if (action->depth)
        fprintf(out, " depth=\"%d\"", action->depth);
    if (action->role)
        print_attribute(out, "role", action->role);
    fputs("/>\n", out);
}

void ocf_print_metadata(const struct ocf_agent *agent, FILE *out)
{
    fputs("<?xml version=\"1.0\"?>\n"
          "<!DOCTYPE resource-agent SYSTEM \"" RHA_DATA_DIR "/resource-agent.dtd\">\n"
          "<resource-agent",
          out);
    print_attribute(out, "name", agent->name);
    print_attribute(out, "version", PACKAGE_VERSION);
    fputs(">\n  <version>1.1</version>\n", out);
    print_element(out, "  ", "longdesc", agent->longdesc);
    print_element(out, "  ", "shortdesc", agent->shortdesc);
    fputs("  <parameters>\n", out);
    for (const struct param *param = agent->params; param->name; param++)
        print_param(out, agent->params, param);
    fputs("  </parameters>\n  <actions>\n", out);
    for (const struct ocf_action *action = agent->actions; action->name; action++)
        print_action(out, action);
    /*
     * The usage action is not advertised, because pcs adds every advertised action to the CIB as an
     * operation of the resource.
     */
    fputs("    <action name=\"meta-data\" timeout=\"5s\"/>\n"
          "  </actions>\n</resource-agent>\n",
          out);
}
