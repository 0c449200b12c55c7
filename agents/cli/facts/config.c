// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Reads the parts of Pacemaker's configuration that matter only at the next failure.
 */
#include "agents/cli/facts/private.h"

#include "lib/pacemaker/effective.h"
#include <string.h>
#include <sys/param.h>

/* ---- The stop timeout ---- */

#define STOP_ACTION CIB_PRIMITIVE "/action[@name='stop' and @interval-ms=0]"

/* If the timeout differs between nodes, the shortest counts. */
int64_t pacemaker_stop_timeout_ms(const struct cluster_status *cluster, const char *resource)
{
    const char *timeout =
        xpath_text(cluster, STOP_ACTION "/@timeout-ms[not(. > " STOP_ACTION "/@timeout-ms)]",
                   resource, resource);

    return parse_leading(timeout, INT64_MAX);
}

/* ---- The fence race of two nodes ---- */

#define PRIORITY      "meta[@name='priority'][@number > 0]"
#define FENCING_DELAY PROPERTY "[@name='priority-fencing-delay']/@number"
#define DEVICE_PARAM  CONFIGURATION "//primitive[@class='stonith']/param[%s]/@number"

/* A clone that is not promotable adds the same priority to both nodes. */
#define RUNS_ON_ONE_NODE                                                                           \
    "[not(ancestor::clone) or ancestor::clone/meta[@name='promotable']" CIB_IS_TRUE "]"
/* Takes the ID of a clone, and selects the resources that must run with its promoted instance. */
#define WITH_PRIMARY                                                                               \
    "//rsc_colocation[@with-rsc='%s'][@with-rsc-role='Promoted' or @with-rsc-role='Master']"       \
    "[@score='INFINITY' or @score='+INFINITY']/@rsc"

/* A resource that does not exist yet will get its priority from the defaults. */
static bool has_priority(const struct cluster_status *cluster, const char *id)
{
    if (cluster_status_has(cluster, CIB_PRIMITIVE, id))
        return cluster_status_has(cluster, CIB_PRIMITIVE "/" PRIORITY, id);
    return cluster_status_has(cluster, CONFIGURATION "/defaults[@type='redis']/" PRIORITY);
}

/* The promoted role is worth one point at any priority, so any other priority can outweigh it. */
static const char *find_rival(const struct cluster_status *cluster, const char *resource)
{
    cleanup_strlist struct strlist ids = cluster_status_all(
        cluster, CONFIGURATION "//primitive[@id!='%s'][" PRIORITY "]" RUNS_ON_ONE_NODE "/@id",
        resource);
    cleanup_strlist struct strlist with_primary = cluster_status_all(
        cluster, CIB_PRIMITIVES_IN(WITH_PRIMARY) "/@id", pacemaker_clone(cluster, resource));

    for (size_t i = 0; i < ids.count; i++) {
        if (!strlist_contains(&with_primary, ids.item[i]))
            return text_format("%s", ids.item[i]);
    }
    return nullptr;
}

/* Returns the longest of the selected parameters. */
static int64_t longest_device_delay_s(const struct cluster_status *cluster, const char *predicate)
{
    cleanup_strlist struct strlist values = cluster_status_all(cluster, DEVICE_PARAM, predicate);
    int64_t longest_ms = 0;

    for (size_t i = 0; i < values.count; i++)
        longest_ms = MAX(longest_ms, parse_leading(values.item[i], INT64_MAX));
    return howmany(longest_ms, 1000);
}

struct fence_race pacemaker_fence_race(const struct cluster_status *cluster, const char *resource)
{
    int64_t delay_ms = parse_leading(xpath_text(cluster, FENCING_DELAY), INT64_MAX);

    return (struct fence_race){
        .has_priority = has_priority(cluster, resource),
        .rival = find_rival(cluster, resource),
        .has_delay = delay_ms >= 0,
        .delay_s = delay_ms >= 0 ? delay_ms / 1000 : 0,
        /* pcmk_delay_max includes pcmk_delay_base. The agent's own delay comes on top. */
        .device_delay_s =
            longest_device_delay_s(cluster, "@name='pcmk_delay_max' or @name='pcmk_delay_base'") +
            longest_device_delay_s(cluster, "@name='delay'"),
    };
}

/* ---- Resources ---- */

#define PROMOTE_ACTION CIB_PRIMITIVE "/action[@name='promote']"

static void read_pinned_resources(const struct cluster_status *cluster, struct facts_config *config)
{
    cleanup_strlist struct strlist ids = cluster_status_all(
        cluster, CONFIGURATION "/constraints/rsc_location[starts-with(@id, 'cli-')]/@rsc");

    for (size_t i = 0; i < ids.count; i++) {
        if (!strlist_contains(&config->pinned_resources, ids.item[i]))
            strlist_add(&config->pinned_resources, xstrdup(ids.item[i]));
    }
}

void pacemaker_add_config(const struct cluster_status *cluster, struct facts *facts)
{
    struct facts_config *config = &facts->config;
    const char *id = facts->resource;

    config->is_known = true;
    config->config_file = pacemaker_param(cluster, id, "config");
    config->binary = pacemaker_param(cluster, id, "binary");
    config->user = pacemaker_param(cluster, id, "user");
    config->auth_file = pacemaker_param(cluster, id, "auth_file");

    config->has_stop_op = cluster_status_has(cluster, STOP_ACTION "[@own='true']", id);
    config->stop_timeout_ms = pacemaker_stop_timeout_ms(cluster, id);
    config->has_promote_op = cluster_status_has(cluster, PROMOTE_ACTION "[@own='true']", id);
    config->promote_demotes_on_failure =
        cluster_status_has(cluster, PROMOTE_ACTION "[@on-fail='demote']", id);

    config->has_sentinel = cluster_status_has(cluster, OUR_PRIMITIVES, "sentinel");
    config->has_haproxy = cluster_status_has(cluster, OUR_PRIMITIVES, "haproxy");
    /* `setup` uses this file on nodes where another service may own haproxy.cfg and the unit. */
    config->haproxy_has_own_file = cluster_status_has(
        cluster, OUR_PRIMITIVES "/param[@name='config' and @value='/etc/haproxy/redis.cfg']",
        "haproxy");

    config->ignores_quorum =
        cluster_status_has(cluster, PROPERTY "[@name='no-quorum-policy' and @keyword='ignore']");

    config->fence_race = pacemaker_fence_race(cluster, id);
    fencing_read_devices(cluster, facts);
    read_pinned_resources(cluster, config);
}
