// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Determines from the configuration which devices can fence which nodes, by the rules in the
 * chapter "Fencing" of Pacemaker Explained. A device that decides that for itself counts as able to
 * fence any node. The self-check asks the fencer about those.
 */
#include "agents/cli/facts/private.h"

#include "lib/pacemaker/effective.h"
#include <regex.h>
#include <string.h>

#define IS_DEVICE "[@class='stonith']"
#define DEVICES   CONFIGURATION "/resources//primitive" IS_DEVICE
#define LEVELS    CONFIGURATION "/fencing-topology/fencing-level"

/* The values are ordered from the worst to the best. */
enum coverage {
    NOT_COVERED,
    DISABLED, /* The node could be fenced if a device were enabled. */
    COVERED,
};

struct verdict {
    enum coverage coverage;
    const char *device; /* The device in question, with DISABLED. */
};

/* ---- One device ---- */

/* Returns true if an entry of the list is NODE, NODE:PLUG or NODE=PLUG. The list may be NULL. */
static bool lists_node(const char *list, const char *separators, const char *node)
{
    while (list && *(list += strspn(list, separators))) {
        size_t length = strcspn(list, text_format("%s:=", separators));

        if (length == strlen(node) && strncasecmp(list, node, length) == 0)
            return true;
        list += strcspn(list, separators);
    }
    return false;
}

static bool can_fence_from(const struct cluster_status *cluster, const char *id,
                           const char *executor, const char *node)
{
    const char *check = pacemaker_param_on(cluster, executor, id, "pcmk_host_check");
    const char *list = pacemaker_param_on(cluster, executor, id, "pcmk_host_list");
    const char *map = pacemaker_param_on(cluster, executor, id, "pcmk_host_map");
    bool is_static = check ? strcasecmp(check, "static-list") == 0 : list || map;

    /* In a map, commas separate the plugs of one node. */
    return !is_static || lists_node(list, " \t\n,;", node) || lists_node(map, " \t\n;", node);
}

/* Rules can give a device other parameters on each node, and any node may execute the fencing. */
static bool is_meant_for(const struct cluster_status *cluster, const char *id, const char *node)
{
    cleanup_strlist struct strlist executors = {};

    if (!cluster_status_has(cluster, CIB_PRIMITIVE "/param/@node", id))
        return can_fence_from(cluster, id, node, node);
    executors =
        cluster_status_all(cluster, CONFIGURATION "/nodes/node[not(@type='remote')]/@uname");
    for (size_t i = 0; i < executors.count; i++) {
        if (can_fence_from(cluster, id, executors.item[i], node))
            return true;
    }
    return false;
}

static struct verdict judge_device(const struct cluster_status *cluster, const char *id,
                                   const char *node)
{
    if (!cluster_status_has(cluster, CIB_PRIMITIVE IS_DEVICE, id) ||
        !is_meant_for(cluster, id, node))
        return (struct verdict){NOT_COVERED, nullptr};
    if (cluster_status_has(cluster, INSTANCES_OF "[@target_role='Stopped']", id))
        return (struct verdict){DISABLED, text_format("%s", id)};
    return (struct verdict){COVERED, nullptr};
}

/* ---- One node ---- */

/* sbd fences through the watchdog only if Pacemaker is told how long that takes. */
static bool has_watchdog(const struct cluster_status *cluster)
{
    if (!cluster_status_has(cluster, PROPERTY "[@name='stonith-watchdog-timeout'][@number!=0]"))
        return false;
    return cluster_status_has(cluster, PROPERTY "[@name='have-watchdog']" CIB_IS_TRUE);
}

static bool matches_pattern(const char *pattern, const char *node)
{
    regex_t compiled;
    bool matches;

    if (!pattern || regcomp(&compiled, pattern, REG_EXTENDED | REG_NOSUB))
        return false;
    matches = regexec(&compiled, node, 0, nullptr, 0) == 0;
    regfree(&compiled);
    return matches;
}

/* `level` is the XPath of one level of the fencing topology. */
static bool level_applies(const struct cluster_status *cluster, const char *level, const char *node)
{
    if (matches_pattern(xpath_text(cluster, "%s/@target-pattern", level), node))
        return true;
    return cluster_status_has(cluster,
                              "%s[@target='%s'] | " CONFIGURATION
                              "/nodes/node[@uname='%s']/permanent"
                              "[@name=%s/@target-attribute and @value=%s/@target-value]",
                              level, node, node, level, level);
}

/* A level succeeds only if all of its devices do. */
static struct verdict judge_level(const struct cluster_status *cluster, const char *level,
                                  const char *node)
{
    cleanup_free char *devices = cluster_status_text(cluster, "%s/@devices", level);
    struct verdict worst = {COVERED, nullptr};

    for (char *rest = devices, *id; (id = strsep(&rest, ", "));) {
        struct verdict verdict;

        if (!*id || (str_eq(id, "watchdog") && has_watchdog(cluster)))
            continue;
        verdict = judge_device(cluster, id, node);
        if (verdict.coverage < worst.coverage)
            worst = verdict;
    }
    return worst;
}

static struct verdict better_of(struct verdict a, struct verdict b)
{
    return b.coverage > a.coverage ? b : a;
}

static struct verdict judge_node(const struct cluster_status *cluster,
                                 const struct strlist *devices, const char *node)
{
    cleanup_strlist struct strlist levels = cluster_status_all(cluster, LEVELS "/@id");
    struct verdict best = {NOT_COVERED, nullptr};
    bool has_topology = false;

    /* A device of the type fence_watchdog limits the watchdog to the nodes that it lists. */
    if (has_watchdog(cluster) && !cluster_status_has(cluster, DEVICES "[@type='fence_watchdog']"))
        return (struct verdict){COVERED, nullptr};
    for (size_t i = 0; i < levels.count; i++) {
        const char *level = text_format(LEVELS "[@id='%s']", levels.item[i]);

        if (!level_applies(cluster, level, node))
            continue;
        has_topology = true;
        best = better_of(best, judge_level(cluster, level, node));
    }
    for (size_t i = 0; !has_topology && best.coverage != COVERED && i < devices->count; i++)
        best = better_of(best, judge_device(cluster, devices->item[i], node));
    return best;
}

void fencing_read_coverage(const struct cluster_status *cluster, struct facts *facts)
{
    cleanup_strlist struct strlist devices = cluster_status_all(cluster, DEVICES "/@id");

    if (facts->fencing_disabled)
        return;
    for_each_node (node, facts) {
        struct verdict verdict = judge_node(cluster, &devices, node->name);

        COPY_TEXT(node->disabled_device, verdict.device);
        node->lacks_fence_device = node->in_cib && verdict.coverage == NOT_COVERED;
    }
}

/* ---- All devices ---- */

/* These management controllers get their power from the node that they fence. */
static bool is_onboard_device(const char *type)
{
    static const char *const prefixes[] = {"fence_ipmi",   "fence_ilo", "fence_idrac",
                                           "fence_drac",   "fence_imm", "fence_redfish",
                                           "external/ipmi"};

    for (size_t i = 0; i < ARRAY_SIZE(prefixes); i++) {
        if (str_starts(type, prefixes[i]))
            return true;
    }
    return false;
}

/*
 * When a node joins, Pacemaker briefly forgets what runs on the others. Only the nodes of Redis can
 * show that, because crm_mon also has no history for a node on which nothing has ever run.
 */
static bool is_history_missing(const struct cluster_status *cluster, const struct facts *facts)
{
    for_each_node (node, facts) {
        if (node->has_redis && node->online && !node->standby &&
            !cluster_status_has(cluster, STATUS "/node_history/node[@name='%s']", node->name))
            return true;
    }
    return false;
}

static bool is_stopped(const struct cluster_status *cluster, const char *id)
{
    return !cluster_status_has(cluster,
                               INSTANCES_OF "[@pending or @active='true' and @failed='false']", id);
}

/*
 * Returns true if something may keep Pacemaker from starting a stopped device. Otherwise it is only
 * being moved, as after its node was lost or when a node joins, and can fence in the meantime.
 */
static bool may_stay_stopped(const struct cluster_status *cluster, const char *id)
{
    bool is_constrained = cluster_status_has(
        cluster,
        CONFIGURATION "/constraints//*[@rsc-pattern or @rsc='%s' or @id='%s'] | " PROPERTY
                      "[@name='stop-all-resources']" CIB_IS_TRUE " | " PROPERTY
                      "[@name='symmetric-cluster']" CIB_IS_FALSE,
        id, id);

    if (is_constrained)
        return true;
    return cluster_status_has(
        cluster,
        INSTANCES_OF "[@target_role='Stopped' or @managed='false' or @failed='true'] | " STATUS
                     "/node_history/node/resource_history[@id='%s'][@fail-count]",
        id, id);
}

void fencing_read_devices(const struct cluster_status *cluster, struct facts *facts)
{
    cleanup_strlist struct strlist ids = cluster_status_all(cluster, DEVICES "/@id");
    struct facts_config *config = &facts->config;

    config->has_watchdog = has_watchdog(cluster);
    config->device_count = ids.count;
    config->has_placed_devices = cluster_status_has(
        cluster, CONFIGURATION "/constraints/rsc_location[id(@rsc)" IS_DEVICE "] | " PROPERTY
                               "[@name='symmetric-cluster']" CIB_IS_FALSE);
    for (size_t i = 0; i < ids.count; i++) {
        const char *type = xpath_text(cluster, CIB_PRIMITIVE "/@type", ids.item[i]);

        config->onboard_device_count += type && is_onboard_device(type);
        if (!is_stopped(cluster, ids.item[i]) || is_history_missing(cluster, facts))
            continue;
        if (may_stay_stopped(cluster, ids.item[i]))
            strlist_add(&config->stopped_devices, xstrdup(ids.item[i]));
    }
}
