// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Has the scheduler's library unpack the CIB.
 *
 * Workaround for 3.0.0 and later (scheduler_internal.h): Pacemaker hands out only those resources
 * that are active on a node. The library therefore gets a copy of the CIB whose only history is
 * that of an imaginary node, on which every primitive has started.
 */
#include "lib/base/str.h"
#include "lib/pacemaker/evaluator_private.h"

/* This is the name of that node, and of the agent in its history. */
#define IMAGINARY      "redis-ha-imaginary"
#define TRANSITION_KEY "1:1:0:00000000-0000-0000-0000-000000000000"

static void unlink_element(xmlNode *element, void *unused)
{
    xmlUnlinkNode(element);
}

/* A primitive inherits from a bundle as from a group, but could be active only in a container. */
static void turn_into_group(xmlNode *bundle, void *unused)
{
    xmlNodeSetName(bundle, (const xmlChar *)"group");
}

static bool is_cloned(const xmlNode *primitive)
{
    for (const xmlNode *parent = primitive->parent; parent; parent = parent->parent) {
        if (element_is(parent, "clone") || element_is(parent, "master"))
            return true;
    }
    return false;
}

static void add_start(xmlNode *primitive, void *history)
{
    cleanup_free char *id =
        xasprintf("%s%s", element_get(primitive, "id"), is_cloned(primitive) ? ":0" : "");
    cleanup_free char *key = xasprintf("%s_start_0", id);
    xmlNode *resource =
        element_add(history, "lrm_resource", "id", id, "class", "lsb", "type", IMAGINARY, nullptr);

    element_add(resource, "lrm_rsc_op", "id", key, "operation", "start", "interval", "0", "call-id",
                "1", "rc-code", "0", "op-status", "0", "transition-key", TRANSITION_KEY, nullptr);
}

static xmlNode *ensure_child(xmlNode *parent, const char *name)
{
    xmlNode *child = element_child(parent, name);

    return child ? child : element_add(parent, name, nullptr);
}

/* Replaces the history of the real nodes with that of the imaginary one. */
static xmlNode *build_input(xmlNode *cib)
{
    xmlNode *copy, *state;

    xml_find(cib->doc, "/cib/status/node_state/lrm", unlink_element, nullptr);
    copy = copy_xml(cib);
    xml_find(copy->doc, "/cib/configuration/resources/bundle", turn_into_group, nullptr);
    element_add(ensure_child(element_child(copy, "configuration"), "nodes"), "node", "id",
                IMAGINARY, "uname", IMAGINARY, nullptr);
    state = element_add(ensure_child(copy, "status"), "node_state", "id", IMAGINARY, "uname",
                        IMAGINARY, "in_ccm", "true", "crmd", "online", "join", "member", "expected",
                        "member", nullptr);
    xml_find(copy->doc, "/cib/configuration/resources//primitive[@id]", add_start,
             ensure_child(ensure_child(state, "lrm"), "lrm_resources"));
    /*
     * Workaround for 2.1.9 and later (pcmk__xml_new_private_data()): every element needs private
     * data, which only Pacemaker can attach.
     */
    return copy_xml(copy);
}

static void index_primitive(void *resource, void *data)
{
    struct evaluator *evaluator = data;
    g_autoptr(GHashTable) meta = values_of_meta(evaluator, resource);

    /* If Pacemaker ignores a primitive as invalid, it takes the agent from the history. */
    if (!str_eq(g_hash_table_lookup(meta, "type"), IMAGINARY))
        g_hash_table_insert(evaluator->primitives, xstrdup(g_hash_table_lookup(meta, "id")),
                            resource);
}

static void index_node(xmlNode *element, void *data)
{
    struct evaluator *evaluator = data;
    pcmk_node_t *node = pe_find_node_id(evaluator->scheduler->nodes, element_get(element, "id"));

    if (node)
        g_hash_table_insert(evaluator->nodes, xstrdup(element_get(element, "uname")), node);
}

bool evaluator_unpack(struct evaluator *evaluator)
{
    const pcmk_node_t *imaginary;

    evaluator->scheduler = pe_new_working_set();
    if (!evaluator->scheduler)
        return false;
    evaluator->scheduler->input = build_input(evaluator->cib);
    if (!cluster_status(evaluator->scheduler))
        return false;
    imaginary = pe_find_node_id(evaluator->scheduler->nodes, IMAGINARY);
    if (!imaginary || !imaginary->details->online)
        return false;
    evaluator->primitives = g_hash_table_new(g_str_hash, g_str_equal);
    g_list_foreach(imaginary->details->running_rsc, index_primitive, evaluator);
    evaluator->nodes = g_hash_table_new(g_str_hash, g_str_equal);
    xml_find(evaluator->cib->doc, "/cib/configuration/nodes/node[@uname][not(@type='remote')]",
             index_node, evaluator);
    return true;
}
