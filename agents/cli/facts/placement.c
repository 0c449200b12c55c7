// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Reads from the location constraints whether a resource is deliberately kept off a node. Only what
 * the operator has fixed counts: the names of nodes and their permanent attributes. A rule about
 * the time or a transient attribute describes a passing state.
 *
 * `redis-ha` ignores the status attribute and failed probes of a resource on such a node.
 */
#include "agents/cli/facts/private.h"

#include "lib/pacemaker/effective.h"
#include <strings.h>

/* Takes the ID of a primitive, and selects the constraints on it, its group and its clone. */
#define LOCATIONS                                                                                  \
    CONFIGURATION                                                                                  \
    "/constraints/rsc_location[(@rsc | resource_set/resource_ref/@id) = " CIB_OWN_IDS "]"
/* The constraints that `move` and `ban` create are meant to be removed again. */
#define IS_PERMANENT "[not(starts-with(@id, 'cli-'))]"
#define IS_BAN       "[@score='-INFINITY']"
#define FOR_ANY_ROLE "[not(ancestor-or-self::*[@role='Promoted' or @role='Master'])]"
#define RULE         CONFIGURATION "/constraints//rule[@id='%s']"
#define EXPRESSION   CONFIGURATION "/constraints//expression[@id='%s']"
#define PERMANENT    CONFIGURATION "/nodes/node%s/permanent[@name='%s']"

enum match {
    MATCH_NO,
    MATCH_YES,
    MATCH_UNKNOWN
};

static enum match match_if(bool condition)
{
    return condition ? MATCH_YES : MATCH_NO;
}

static enum match match_expression(const struct cluster_status *cluster, const char *id,
                                   const char *node)
{
    const char *attribute = xpath_text(cluster, EXPRESSION "/@attribute", id);
    const char *operation = xpath_text(cluster, EXPRESSION "/@operation", id);
    const char *expected = xpath_text(cluster, EXPRESSION "/@value", id);
    const char *value = node;

    if (!attribute || cluster_status_has(cluster, EXPRESSION "[@value-source!='literal']", id))
        return MATCH_UNKNOWN;
    if (!str_eq(attribute, "#uname")) {
        if (!cluster_status_has(cluster, PERMANENT, "", attribute))
            return MATCH_UNKNOWN;
        value =
            xpath_text(cluster, PERMANENT "/@value", text_format("[@uname='%s']", node), attribute);
    }
    if (str_eq(operation, "defined") || str_eq(operation, "not_defined"))
        return match_if(str_eq(operation, value ? "defined" : "not_defined"));
    if (!expected || (!str_eq(operation, "eq") && !str_eq(operation, "ne")))
        return MATCH_UNKNOWN;
    return match_if(str_eq(operation, value && strcasecmp(value, expected) == 0 ? "eq" : "ne"));
}

static enum match match_rule(const struct cluster_status *cluster, const char *id, const char *node)
{
    cleanup_strlist struct strlist expressions =
        cluster_status_all(cluster, RULE "/expression/@id", id);
    bool needs_all = !cluster_status_has(cluster, RULE "[@boolean-op='or']", id);
    enum match decisive = match_if(!needs_all), result = match_if(needs_all);

    if (!expressions.count || cluster_status_has(cluster, RULE "/*[not(self::expression)]", id))
        result = MATCH_UNKNOWN;
    for (size_t i = 0; i < expressions.count; i++) {
        enum match match = match_expression(cluster, expressions.item[i], node);

        if (match == decisive)
            return match;
        if (match == MATCH_UNKNOWN)
            result = match;
    }
    return result;
}

/* Determines whether a constraint or a rule that satisfies `predicate` applies to the node. */
static enum match match_locations(const struct cluster_status *cluster, const char *id,
                                  const char *node, const char *predicate)
{
    cleanup_strlist struct strlist rules =
        cluster_status_all(cluster, LOCATIONS IS_PERMANENT "/rule%s/@id", id, predicate);
    enum match result = MATCH_NO;

    if (cluster_status_has(cluster, LOCATIONS IS_PERMANENT "[@node='%s']%s", id, node, predicate))
        return MATCH_YES;
    for (size_t i = 0; result != MATCH_YES && i < rules.count; i++) {
        enum match match = match_rule(cluster, rules.item[i], node);

        if (match != MATCH_NO)
            result = match;
    }
    return result;
}

/* In an opt-in cluster, a resource runs only where some constraint allows it. */
static enum match match_permission(const struct cluster_status *cluster, const char *id,
                                   const char *node)
{
    enum match match;

    if (!cluster_status_has(cluster, PROPERTY "[@name='symmetric-cluster']" CIB_IS_FALSE))
        return MATCH_YES;
    match = match_locations(cluster, id, node, "[not(starts-with(@score, '-'))]");
    if (match != MATCH_NO)
        return match;
    /* A pattern, or a rule that is defined elsewhere, may allow it nevertheless. */
    if (cluster_status_has(cluster, LOCATIONS "/rule[not(*)]", id) ||
        cluster_status_has(cluster, CONFIGURATION "/constraints/rsc_location[@rsc-pattern]"))
        return MATCH_UNKNOWN;
    return match;
}

enum placement placement_on(const struct cluster_status *cluster, const char *id, const char *node)
{
    enum match ban = match_locations(cluster, id, node, IS_BAN FOR_ANY_ROLE);
    enum match permission = match_permission(cluster, id, node);

    if (ban == MATCH_YES || permission == MATCH_NO)
        return PLACEMENT_EXCLUDED;
    return ban == MATCH_NO && permission == MATCH_YES ? PLACEMENT_ALLOWED : PLACEMENT_UNKNOWN;
}

bool placement_excludes_primary(const struct cluster_status *cluster, const char *id,
                                const char *node)
{
    return match_locations(cluster, id, node, IS_BAN) == MATCH_YES;
}

bool placement_has_manual_ban(const struct cluster_status *cluster, const char *id,
                              const char *node)
{
    return cluster_status_has(cluster, LOCATIONS IS_BAN "[starts-with(@id, 'cli-')][@node='%s']",
                              id, node);
}
