// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Reads and writes XML elements, and has Pacemaker evaluate sets of values and parse each value.
 */
#include "lib/pacemaker/evaluator_private.h"

#include "lib/base/str.h"
#include "lib/corosync/nodes.h"
#include <string.h>

/* ---- Elements ---- */

bool element_is(const xmlNode *element, const char *name)
{
    return str_eq((const char *)element->name, name);
}

xmlNode *element_child(xmlNode *parent, const char *name)
{
    for_each_element (child, parent) {
        if (element_is(child, name))
            return child;
    }
    return nullptr;
}

static char *element_key(const char *name, const char *id)
{
    return xasprintf("%s %s", name, id);
}

static void index_element(xmlNode *element, void *elements)
{
    g_hash_table_insert(
        elements, element_key((const char *)element->name, element_get(element, "id")), element);
}

void elements_index(struct evaluator *evaluator)
{
    evaluator->elements = g_hash_table_new(g_str_hash, g_str_equal);
    xml_find(evaluator->cib->doc,
             "//*[self::template or self::operations or self::node_state][@id]", index_element,
             evaluator->elements);
}

xmlNode *element_by_id(const struct evaluator *evaluator, const char *name, const char *id)
{
    cleanup_free char *key = id ? element_key(name, id) : nullptr;

    return key ? g_hash_table_lookup(evaluator->elements, key) : nullptr;
}

void element_set_flag(xmlNode *element, const char *name, bool value)
{
    element_set(element, name, value ? "true" : "false");
}

void element_set_number(xmlNode *element, const char *name, long long value)
{
    cleanup_free char *text = xasprintf("%lld", value);

    element_set(element, name, text);
}

/* ---- Numbers ---- */

long long value_interval_ms(const char *text)
{
#if PACEMAKER_SERIES >= 300
    guint ms = 0;

    (void)pcmk_parse_interval_spec(text, &ms);
    return ms;
#else
    return crm_parse_interval_spec(text);
#endif
}

/* The delay of a fence device may be a map, such as "n1:0s;n2:10s". The longest entry counts. */
static long long longest_delay_ms(const char *text)
{
    cleanup_free char *copy = xstrdup(text);
    long long longest_ms = 0;

    for (char *rest = copy, *entry; (entry = strsep(&rest, "; \t"));) {
        const char *colon = strrchr(entry, ':');

        longest_ms = MAX(longest_ms, value_interval_ms(colon ? colon + 1 : entry));
    }
    return longest_ms;
}

static long long parse_score(const char *text)
{
    return char2score(text);
}

/* Pacemaker has several syntaxes for numbers. This is the one that it uses for each name. */
static const struct {
    const char *name;
    long long (*parse)(const char *text);
} numbers[] = {
    {"clone-max", parse_score},
    {"delay", crm_get_msec},
    {"pcmk_delay_base", longest_delay_ms},
    {"pcmk_delay_max", value_interval_ms},
    {"priority", parse_score},
    {"priority-fencing-delay", value_interval_ms},
    {"stonith-watchdog-timeout", crm_get_msec},
};

/* ---- Tables of values ---- */

GHashTable *values_new(void)
{
    return g_hash_table_new_full(g_str_hash, g_str_equal, free, free);
}

GHashTable *values_of_sets(const struct evaluator *evaluator, xmlNode *parent, const char *sets,
                           pe_rsc_eval_data_t *agent)
{
    pe_rule_eval_data_t input = {.now = evaluator->now, .rsc_data = agent};
    const char *first = str_eq(sets, "cluster_property_set") ? "cib-bootstrap-options" : nullptr;
    GHashTable *values = values_new();

    pe_eval_nvpairs(evaluator->cib, parent, sets, &input, values, first, FALSE, nullptr);
    return values;
}

GHashTable *values_of_meta(const struct evaluator *evaluator, pcmk_resource_t *resource)
{
    GHashTable *values = values_new();

    /* The scheduler also evaluates meta attributes without a node. */
    get_meta_attributes(values, resource, nullptr, evaluator->scheduler);
    return values;
}

xmlNode *value_add(xmlNode *parent, const char *kind, const char *name, const char *value)
{
    cleanup_free char *text = str_eq(name, "ip") ? address_canonical(value) : xstrdup(value);
    cleanup_free char *keyword = g_ascii_strdown(text, -1);
    xmlNode *element =
        element_add(parent, kind, "name", name, "value", text, "keyword", keyword, nullptr);
    int boolean;

    if (crm_str_to_boolean(value, &boolean) > 0)
        element_set_flag(element, "boolean", boolean);
    for (size_t i = 0; i < ARRAY_SIZE(numbers); i++) {
        if (str_eq(name, numbers[i].name))
            element_set_number(element, "number", numbers[i].parse(value));
    }
    return element;
}

void values_add(xmlNode *parent, const char *kind, GHashTable *values)
{
    GHashTableIter each;
    void *name, *value;

    g_hash_table_iter_init(&each, values);
    while (g_hash_table_iter_next(&each, &name, &value))
        value_add(parent, kind, name, value);
}
