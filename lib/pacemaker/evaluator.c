// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Builds the effective configuration. The CIB supplies its structure, and Pacemaker every value.
 */
#include "lib/pacemaker/evaluator_private.h"

#include "lib/base/str.h"

/* A reference may lead to a rule of a constraint, so it counts as a dependence on the time. */
#define TIME_RULES "/cib/configuration/*[not(self::constraints)]//rule[date_expression or @id-ref]"

static void add_sets(const struct evaluator *evaluator, xmlNode *parent, const char *kind,
                     xmlNode *out)
{
    g_autoptr(GHashTable) values =
        values_of_sets(evaluator, parent, "instance_attributes", nullptr);

    values_add(out, kind, values);
}

static void add_nodes(const struct evaluator *evaluator, xmlNode *out)
{
    for_each_element (element, element_child(evaluator->configuration, "nodes")) {
        const char *id = element_get(element, "id");
        const pcmk_node_t *node = pe_find_node_id(evaluator->scheduler->nodes, id);
        xmlNode *state = element_by_id(evaluator, "node_state", id);
        xmlNode *copy = element_add(out, "node", "id", id, "uname", element_get(element, "uname"),
                                    "type", element_get(element, "type"), nullptr);

        element_set_flag(copy, "maintenance", node && node->details->maintenance);
        add_sets(evaluator, element, "permanent", copy);
        add_sets(evaluator, element_child(state, "transient_attributes"), "transient", copy);
    }
}

static void add_properties(const struct evaluator *evaluator, xmlNode *out)
{
    xmlNode *section = element_child(evaluator->configuration, "crm_config");
    g_autoptr(GHashTable) values =
        values_of_sets(evaluator, section, "cluster_property_set", nullptr);

#ifdef PCMK_OPT_FENCING_ENABLED
    /* Since Pacemaker 3.0.2, these names take precedence. Earlier versions ignore them. */
    static const char *const renamed[][2] = {
        {PCMK_OPT_FENCING_ENABLED, "stonith-enabled"},
        {PCMK_OPT_FENCING_WATCHDOG_TIMEOUT, "stonith-watchdog-timeout"}};

    for (size_t i = 0; i < ARRAY_SIZE(renamed); i++) {
        const char *value = g_hash_table_lookup(values, renamed[i][0]);

        if (value)
            g_hash_table_insert(values, xstrdup(renamed[i][1]), xstrdup(value));
    }
#endif
    values_add(out, "property", values);
}

/* Adds the defaults for each kind of resource that `redis-ha setup` creates. */
static void add_defaults(const struct evaluator *evaluator, xmlNode *out)
{
    pe_rsc_eval_data_t agents[] = {{"ocf", "redis-ha", "redis"},    {"ocf", "redis-ha", "sentinel"},
                                   {"ocf", "redis-ha", "haproxy"},  {"ocf", "redis-ha", "vrrp"},
                                   {"ocf", "heartbeat", "IPaddr2"}, {"", "", ""}};
    xmlNode *section = element_child(evaluator->configuration, "rsc_defaults");

    for (size_t i = 0; i < ARRAY_SIZE(agents); i++) {
        g_autoptr(GHashTable) meta =
            values_of_sets(evaluator, section, "meta_attributes", &agents[i]);

        values_add(element_add(out, "defaults", "type", agents[i].agent, nullptr), "meta", meta);
    }
}

/* ---- Resources ---- */

static bool is_same_everywhere(const struct evaluator *evaluator, pcmk_resource_t *resource,
                               const char *name, const char *value)
{
    g_autoptr(GList) nodes = g_hash_table_get_values(evaluator->nodes);

    for (const GList *node = nodes; node; node = node->next) {
        GHashTable *params = pe_rsc_params(resource, node->data, evaluator->scheduler);

        if (!str_eq(g_hash_table_lookup(params, name), value))
            return false;
    }
    return true;
}

static void add_params(const struct evaluator *evaluator, pcmk_resource_t *resource, xmlNode *out)
{
    g_autoptr(GList) names = g_hash_table_get_keys(evaluator->nodes);

    if (!names)
        values_add(out, "param", pe_rsc_params(resource, nullptr, evaluator->scheduler));
    for (const GList *node_name = names; node_name; node_name = node_name->next) {
        const pcmk_node_t *node = g_hash_table_lookup(evaluator->nodes, node_name->data);
        GHashTableIter each;
        void *name, *value;

        g_hash_table_iter_init(&each, pe_rsc_params(resource, node, evaluator->scheduler));
        while (g_hash_table_iter_next(&each, &name, &value)) {
            if (!is_same_everywhere(evaluator, resource, name, value))
                element_set(value_add(out, "param", name, value), "node", node_name->data);
            else if (node_name == names)
                value_add(out, "param", name, value);
        }
    }
}

static void add_meta(const struct evaluator *evaluator, pcmk_resource_t *resource, xmlNode *out)
{
    static const char *const identity[] = {"id", "class", "provider", "type"};
    g_autoptr(GHashTable) meta = values_of_meta(evaluator, resource);

    for (size_t i = 0; i < ARRAY_SIZE(identity); i++) {
        element_set(out, identity[i], g_hash_table_lookup(meta, identity[i]));
        g_hash_table_remove(meta, identity[i]);
    }
    values_add(out, "meta", meta);
}

/*
 * Adds an element of the CIB if it is or contains a valid primitive. Returns such a primitive, or
 * NULL.
 */
static pcmk_resource_t *add_resource(const struct evaluator *evaluator, xmlNode *element,
                                     xmlNode *parent)
{
    const char *id = element_get(element, "id");
    pcmk_resource_t *primitive = id ? g_hash_table_lookup(evaluator->primitives, id) : nullptr;
    g_autoptr(GHashTable) own = values_of_sets(evaluator, element, "meta_attributes", nullptr);
    xmlNode *out = element_add(parent, (const char *)element->name, "id", id, nullptr);

    element_set_flag(out, "sets-maintenance", crm_is_true(g_hash_table_lookup(own, "maintenance")));
    if (primitive) {
        element_set_flag(out, "managed", primitive->flags & pe_rsc_managed);
        add_meta(evaluator, primitive, out);
        add_params(evaluator, primitive, out);
        evaluator_add_actions(evaluator, element, out);
        return primitive;
    }
    for_each_element (child, element) {
        bool is_member = element_is(child, "primitive") || element_is(child, "group");
        pcmk_resource_t *member = is_member ? add_resource(evaluator, child, out) : nullptr;

        if (member)
            primitive = member;
    }
    if (!primitive)
        xmlUnlinkNode(out);
    else if (element_is(parent, "resources"))
        add_meta(evaluator, uber_parent(primitive), out);
    return primitive;
}

/* ---- The document ---- */

static void copy_section(xmlNode *section, void *data)
{
    xmlNode *out = data;

    xmlAddChild(out, xmlDocCopyNode(section, out->doc, 1));
}

static void reserve_id(xmlNode *element, void *out)
{
    element_add(out, "reserved", "id", element_get(element, "id"), nullptr);
}

xmlDoc *evaluate_cib(xmlNode *cib)
{
    struct evaluator evaluator = {.cib = cib, .now = crm_time_new(nullptr)};
    xmlDoc *document = xmlNewDoc((const xmlChar *)"1.0");
    xmlNode *out = xmlNewDocNode(document, nullptr, (const xmlChar *)"configuration", nullptr);
    xmlNode *resources;

    /* Like the scheduler, this first converts a CIB with the schema of an earlier major version. */
    if (!cli_config_update(&evaluator.cib, nullptr, TRUE))
        return nullptr;
    cib = evaluator.cib;
    evaluator.configuration = element_child(cib, "configuration");
    if (!evaluator.configuration || !evaluator_unpack(&evaluator))
        return nullptr;
    elements_index(&evaluator);
    xmlDocSetRootElement(document, out);
    element_set_flag(out, "time-dependent", xml_find(cib->doc, TIME_RULES, nullptr, nullptr));
    add_properties(&evaluator, out);
    add_defaults(&evaluator, out);
    add_nodes(&evaluator, element_add(out, "nodes", nullptr));
    resources = element_add(out, "resources", nullptr);
    for_each_element (element, element_child(evaluator.configuration, "resources"))
        add_resource(&evaluator, element, resources);
    xml_find(cib->doc, "/cib/configuration/*[self::constraints or self::fencing-topology]",
             copy_section, out);
    xml_find(cib->doc, "/cib/configuration//*[@id]", reserve_id, out);
    return document;
}
