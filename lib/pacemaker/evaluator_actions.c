// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Evaluates the operations of a primitive. Pacemaker has no public function for that. Its library
 * evaluates each level, and this file supplies the order of the levels from Pacemaker Explained:
 * the operation's XML attributes, its meta attributes, and the operation defaults.
 * tests/unit/test_effective.c compares the results with the actions that the scheduler plans.
 */
#include "lib/pacemaker/evaluator_private.h"

#include "lib/base/str.h"
#include <limits.h>

struct action {
    const char *name;
    xmlNode *op; /* NULL if the action is not configured. */
    bool is_own;
};

static GHashTable *evaluate_action(const struct evaluator *evaluator, const struct action *action,
                                   GHashTable *node_attributes, const xmlNode *out)
{
    pe_rsc_eval_data_t agent = {element_get(out, "class"), element_get(out, "provider"),
                                element_get(out, "type")};
    pe_op_eval_data_t op = {action->name,
                            (guint)value_interval_ms(element_get(action->op, "interval"))};
    pe_rule_eval_data_t input = {
        .now = evaluator->now, .node_hash = node_attributes, .rsc_data = &agent, .op_data = &op};
    GHashTable *meta = values_new();

    /* Before version 3, each set of an operation overwrites those that were evaluated before it. */
    pe_eval_nvpairs(evaluator->cib, action->op, "meta_attributes", &input, meta, nullptr,
                    PACEMAKER_SERIES < 300, nullptr);
    pe_eval_nvpairs(evaluator->cib, element_child(evaluator->configuration, "op_defaults"),
                    "meta_attributes", &input, meta, nullptr, FALSE, nullptr);
    return meta;
}

static const char *setting(const struct action *action, GHashTable *meta, const char *name)
{
    const char *value = element_get(action->op, name);

    return value ? value : g_hash_table_lookup(meta, name);
}

static bool is_repetition(const xmlNode *element)
{
    for (const xmlAttr *each = element->properties; each; each = each->next) {
        const char *name = (const char *)each->name;

        if (!str_eq(element_get(element, name), element_get(element->prev, name)))
            return false;
    }
    return true;
}

static void add_action_on(const struct evaluator *evaluator, const struct action *action,
                          GHashTable *node_attributes, xmlNode *out)
{
    g_autoptr(GHashTable) meta = evaluate_action(evaluator, action, node_attributes, out);
    const char *on_fail = setting(action, meta, "on-fail");
    cleanup_free char *keyword = g_ascii_strdown(on_fail ? on_fail : "", -1);
    long long timeout_ms = crm_get_msec(setting(action, meta, "timeout"));
    xmlNode *element = element_add(out, "action", "name", action->name, "role",
                                   element_get(action->op, "role"), "on-fail", keyword, nullptr);

    /* Pacemaker replaces an invalid timeout with its built-in one, not with op_defaults. */
    element_set_number(element, "timeout-ms",
                       timeout_ms > 0 ? MIN(timeout_ms, INT_MAX) : PCMK_DEFAULT_ACTION_TIMEOUT_MS);
    element_set_number(element, "interval-ms",
                       value_interval_ms(element_get(action->op, "interval")));
    element_set_flag(element, "own", action->is_own);
    if (is_repetition(element))
        xmlUnlinkNode(element);
}

static void add_action(const struct evaluator *evaluator, const struct action *action, xmlNode *out)
{
#if PACEMAKER_SERIES == 217
    /* Only this series lets the rules of an operation see node attributes. */
    g_autoptr(GList) nodes = g_hash_table_get_values(evaluator->nodes);

    for (const GList *each = nodes; each; each = each->next)
        add_action_on(evaluator, action, ((pcmk_node_t *)each->data)->details->attrs, out);
    if (nodes)
        return;
#endif
    add_action_on(evaluator, action, nullptr, out);
}

/* Only a recurring operation can be disabled. */
static bool is_enabled(const xmlNode *op)
{
    int enabled = true;

    (void)crm_str_to_boolean(element_get(op, "enabled"), &enabled);
    return enabled || !value_interval_ms(element_get(op, "interval"));
}

/* Of several operations with the same name and interval, Pacemaker uses the first. */
static bool has_action(xmlNode *out, const char *name, const char *interval)
{
    cleanup_free char *interval_ms = xasprintf("%lld", value_interval_ms(interval));

    for_each_element (each, out) {
        if (str_eq(element_get(each, "name"), name) &&
            str_eq(element_get(each, "interval-ms"), interval_ms))
            return true;
    }
    return false;
}

static void add_operation(const struct evaluator *evaluator, const xmlNode *primitive, xmlNode *op,
                          xmlNode *out)
{
    const struct action action = {element_get(op, "name"), op, op->parent->parent == primitive};

    if (is_enabled(op) && !has_action(out, action.name, element_get(op, "interval")))
        add_action(evaluator, &action, out);
}

static const char *distinct_role(const xmlNode *op)
{
    const char *role = element_get(op, "role");
    bool is_ordinary =
        str_eq(role, "Started") || str_eq(role, "Unpromoted") || str_eq(role, "Slave");

    return role && !is_ordinary ? role : "";
}

/* An operation of the primitive replaces those of its template with the same name and role. */
static bool is_replaced(const xmlNode *inherited, xmlNode *operations)
{
    for_each_element (op, operations) {
        if (str_eq(element_get(op, "name"), element_get(inherited, "name")) &&
            str_eq(distinct_role(op), distinct_role(inherited)))
            return true;
    }
    return false;
}

void evaluator_add_actions(const struct evaluator *evaluator, xmlNode *primitive, xmlNode *out)
{
    xmlNode *template = element_by_id(evaluator, "template", element_get(primitive, "template"));
    xmlNode *operations = element_child(primitive, "operations");
    xmlNode *inherited = element_child(template, "operations");
    const char *reference = element_get(operations ? operations : inherited, "id-ref");

    /* Pacemaker follows the reference after it has merged both lists, and so drops the merger. */
    if (reference) {
        operations = element_by_id(evaluator, "operations", reference);
        inherited = nullptr;
    }
    for_each_element (op, operations)
        add_operation(evaluator, primitive, op, out);
    for_each_element (op, inherited) {
        if (!is_replaced(op, operations))
            add_operation(evaluator, primitive, op, out);
    }
    if (!has_action(out, "stop", nullptr))
        add_action(evaluator, &(struct action){.name = "stop"}, out);
}
