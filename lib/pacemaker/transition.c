// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A transition graph consists of synapses. Each has one action and refers to its inputs by id:
 *
 *     <synapse>
 *       <action_set><rsc_op id="7" operation="promote" on_node="n2"> ... </rsc_op></action_set>
 *       <inputs><trigger><pseudo_event id="21"/></trigger></inputs>
 *     </synapse>
 */
#include "lib/pacemaker/transition.h"

#include "lib/base/str.h"
#include "lib/base/strlist.h"
#include "lib/pacemaker/private.h"
#include <strings.h>

#define ACTIONS "/transition_graph/synapse/action_set/*"
/* This predicate takes the resource id twice. */
#define OF_RESOURCE "[primitive[@id='%s' or starts-with(@id, '%s:')]]"
/* This predicate selects fencing and the actions of other resources. It takes the id twice too. */
#define FOREIGN "[@operation='stonith' or (primitive and not(self::*" OF_RESOURCE "))]"

/* ---- on-fail ---- */

static enum on_fail parse_on_fail(const char *value)
{
    if (str_is_empty(value) || strcasecmp(value, "restart") == 0)
        return ON_FAIL_RESTART;
    if (strcasecmp(value, "ignore") == 0 || strcasecmp(value, "nothing") == 0)
        return ON_FAIL_IGNORE;
    return strcasecmp(value, "demote") == 0 ? ON_FAIL_DEMOTE : ON_FAIL_OTHER;
}

static void add_monitor(xmlNode *attributes, void *data)
{
    struct promoted_monitors *monitors = data;
    const char *role = element_get(attributes, "CRM_meta_role");
    const char *interval = element_get(attributes, "CRM_meta_interval");
    const char *value = element_get(attributes, "CRM_meta_on_fail");
    bool is_promoted = strcasecmp(role, "Promoted") == 0 || strcasecmp(role, "Master") == 0;
    enum on_fail on_fail = parse_on_fail(value);
    int64_t interval_ms;

    if (!is_promoted || parse_int64(interval, 1, INT64_MAX, &interval_ms))
        return;
    if (on_fail != ON_FAIL_DEMOTE && on_fail != ON_FAIL_RESTART)
        monitors->any_other = true;
    if (monitors->on_fail == ON_FAIL_UNKNOWN || interval_ms < monitors->interval_ms) {
        monitors->interval_ms = interval_ms;
        monitors->on_fail = on_fail;
    }
}

struct promoted_monitors transition_promoted_monitors(xmlDoc *graph, const char *resource)
{
    cleanup_free char *path =
        xasprintf(ACTIONS "[@operation='monitor']" OF_RESOURCE "/attributes[@CRM_meta_role]",
                  resource, resource);
    struct promoted_monitors monitors = {.on_fail = ON_FAIL_UNKNOWN};

    xml_find(graph, path, add_monitor, &monitors);
    return monitors;
}

/* ---- Ordering ---- */

struct walk {
    /* IDs of the promotion and the actions that precede it, without duplicates. */
    struct strlist ids;
    char *obstacle;
};

static void add_action(xmlNode *action, void *data)
{
    struct walk *walk = data;
    const char *id = element_get(action, "id");

    if (!strlist_contains(&walk->ids, id))
        strlist_add(&walk->ids, xstrdup(id));
}

static void set_obstacle(xmlNode *action, void *data)
{
    struct walk *walk = data;
    const char *key = element_get(action, "operation_key");
    const char *node = element_get(action, "on_node");

    free(walk->obstacle);
    walk->obstacle = xasprintf("%s on %s is ordered before the promotion", key, node);
}

char *transition_promotion_obstacle(xmlDoc *graph, const char *resource, const char *node)
{
    cleanup_free char *promotion = xasprintf(
        ACTIONS "[@operation='promote' and @on_node='%s']" OF_RESOURCE, node, resource, resource);
    struct walk walk = {};

    if (!xml_find(graph, promotion, add_action, &walk))
        return xstrdup("Pacemaker would not promote this server");
    /*
     * The list grows while it is read, which makes this a breadth-first search. Pseudo actions only
     * pass an ordering on, so they are followed but are no obstacle themselves.
     */
    for (size_t i = 0; i < walk.ids.count && !walk.obstacle; i++) {
        const char *id = walk.ids.item[i];
        cleanup_free char *foreign =
            xasprintf(ACTIONS "[@id='%s']" FOREIGN, id, resource, resource);
        cleanup_free char *inputs = xasprintf(ACTIONS "[@id='%s']/../../inputs/trigger/*", id);

        xml_find(graph, foreign, set_obstacle, &walk);
        xml_find(graph, inputs, add_action, &walk);
    }
    strlist_clear(&walk.ids);
    return walk.obstacle;
}

bool transition_only_moves_role(xmlDoc *graph, const char *resource)
{
    cleanup_free char *promotion =
        xasprintf(ACTIONS "[@operation='promote']" OF_RESOURCE, resource, resource);
    cleanup_free char *foreign =
        xasprintf(ACTIONS "[@operation!='monitor']" FOREIGN, resource, resource);

    return xml_find(graph, promotion, nullptr, nullptr) &&
           !xml_find(graph, foreign, nullptr, nullptr);
}
