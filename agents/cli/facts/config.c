// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Reads the parts of Pacemaker's configuration that matter only at the next failure.
 */
#include "agents/cli/facts/private.h"

#include "lib/corosync/votes.h"
#include "lib/pacemaker/cib.h"
#include <string.h>
#include <sys/param.h>

#define DEFAULT_TIMEOUT_MS 20000 /* Pacemaker's default for every operation. */

/* ---- The stop timeout ---- */

static bool is_valid_amount(int64_t number)
{
    return number >= 0 && number <= INT32_MAX;
}

/* Returns 0 if the letter is not a unit of time. */
static int64_t iso_unit_ms(char letter)
{
    switch (letter) {
    case 'H':
        return 3600000;
    case 'M':
        return 60000;
    case 'S':
        return 1000;
    default:
        return 0;
    }
}

/* Parses an ISO 8601 duration such as PT2M30S, from after the "PT". Returns -1 on error. */
static int64_t parse_iso_duration_ms(const char *text)
{
    int64_t total_ms = 0;

    while (*text) {
        char *unit;
        int64_t number = strtoll(text, &unit, 10);

        if (unit == text || !is_valid_amount(number) || !iso_unit_ms(*unit))
            return -1;
        total_ms += number * iso_unit_ms(*unit);
        text = unit + 1;
    }
    return total_ms;
}

/* Parses a duration as Pacemaker does, where the default unit is seconds. Returns -1 on error. */
static int64_t parse_duration_ms(const char *text)
{
    static const struct {
        const char *name;
        int64_t ms;
    } units[] = {{"", 1000},   {"s", 1000},    {"sec", 1000},  {"ms", 1},      {"msec", 1},
                 {"m", 60000}, {"min", 60000}, {"h", 3600000}, {"hr", 3600000}};
    char *unit;
    int64_t number = strtoll(text, &unit, 10);

    if (str_starts(text, "PT"))
        return parse_iso_duration_ms(text + strlen("PT"));
    if (unit == text || !is_valid_amount(number))
        return -1;
    unit += strspn(unit, " ");
    for (size_t i = 0; i < ARRAY_SIZE(units); i++) {
        if (strcasecmp(unit, units[i].name) == 0)
            return number * units[i].ms;
    }
    return -1;
}

/* Rules can select one of several values. They are not evaluated here, so the shortest counts. */
static int64_t shortest_ms(const struct strlist *durations)
{
    int64_t shortest = INT64_MAX;

    for (size_t i = 0; i < durations->count; i++)
        shortest = MIN(shortest, parse_duration_ms(durations->item[i]));
    return shortest;
}

#define STOP_OP CONFIGURATION "//primitive[@id='%s']/operations/op[@name='stop']"
#define TIMEOUT "/nvpair[@name='timeout']/@value"
#define OP_DEFAULTS                                                                                \
    CONFIGURATION "/op_defaults/meta_attributes"                                                   \
                  "[not(.//op_expression) or .//op_expression/@name='stop']"

int64_t pacemaker_stop_timeout_ms(const struct cluster_status *cluster, const char *resource)
{
    cleanup_strlist struct strlist own = cluster_status_all(
        cluster, STOP_OP "/@timeout | " STOP_OP "/meta_attributes" TIMEOUT, resource, resource);
    cleanup_strlist struct strlist defaults = cluster_status_all(cluster, OP_DEFAULTS TIMEOUT);

    if (own.count)
        return shortest_ms(&own);
    return defaults.count ? shortest_ms(&defaults) : DEFAULT_TIMEOUT_MS;
}

/* ---- The fence race of two nodes ---- */

#define PRIMITIVE     CONFIGURATION "//primitive[@id='%s']"
#define PRIORITY      "/meta_attributes/nvpair[@name='priority']/@value"
#define FENCING_DELAY CONFIGURATION "/crm_config//nvpair[@name='priority-fencing-delay']/@value"
#define DEVICE_PARAM                                                                               \
    CONFIGURATION "//primitive[@class='stonith']/instance_attributes/nvpair[%s]/@value"

/* A clone that is not promotable adds the same priority to both nodes. */
#define RUNS_ON_ONE_NODE                                                                           \
    "[not(ancestor::clone) or "                                                                    \
    "ancestor::clone/meta_attributes/nvpair[@name='promotable']" CIB_IS_TRUE "]"
/* Takes the ID of a clone, and selects the resources that must run with its promoted instance. */
#define WITH_PRIMARY                                                                               \
    "//rsc_colocation[@with-rsc='%s'][@with-rsc-role='Promoted' or @with-rsc-role='Master']"       \
    "[@score='INFINITY' or @score='+INFINITY']/@rsc"

bool fence_race_exists(const char *split_brain_setting)
{
    return str_eq(split_brain_setting, VOTES_TWO_NODES);
}

/* A primitive inherits its priority from its group or clone, and then from the defaults. */
static bool has_priority(const struct cluster_status *cluster, const char *id)
{
    const char *value = xpath_text(
        cluster, "(" PRIMITIVE "/ancestor-or-self::*[." PRIORITY "])[last()]" PRIORITY, id);

    if (!value)
        value = xpath_text(cluster, CONFIGURATION "/rsc_defaults" PRIORITY);
    return value && (strtoll(value, NULL, 10) > 0 || str_eq(value, "INFINITY"));
}

/* The promoted role is worth one point at any priority, so any other priority can outweigh it. */
static const char *find_rival(const struct cluster_status *cluster, const char *resource)
{
    cleanup_strlist struct strlist ids =
        cluster_status_all(cluster,
                           CONFIGURATION "//primitive[@id!='%s']" RUNS_ON_ONE_NODE
                                         "[not(ancestor-or-self::*/@id = " WITH_PRIMARY ")]/@id",
                           resource, pacemaker_clone(cluster, resource));

    for (size_t i = 0; i < ids.count; i++) {
        if (has_priority(cluster, ids.item[i]))
            return text_format("%s", ids.item[i]);
    }
    return NULL;
}

/* Returns the longest of the selected parameters. A value may be a map, such as "n1:0s;n2:10s". */
static int64_t longest_device_delay_s(const struct cluster_status *cluster, const char *predicate)
{
    cleanup_strlist struct strlist values = cluster_status_all(cluster, DEVICE_PARAM, predicate);
    int64_t longest_ms = 0;

    for (size_t i = 0; i < values.count; i++) {
        char *rest = values.item[i];

        for (const char *entry; (entry = strsep(&rest, "; \t"));) {
            const char *colon = strrchr(entry, ':');

            longest_ms = MAX(longest_ms, parse_duration_ms(colon ? colon + 1 : entry));
        }
    }
    return howmany(longest_ms, 1000);
}

struct fence_race pacemaker_fence_race(const struct cluster_status *cluster, const char *resource)
{
    const char *delay = xpath_text(cluster, FENCING_DELAY);
    bool uses_priorities = cluster_status_has(cluster, CONFIGURATION "/" PRIORITY);

    return (struct fence_race){
        .has_priority = uses_priorities && has_priority(cluster, resource),
        .rival = uses_priorities ? find_rival(cluster, resource) : NULL,
        .has_delay = delay != NULL,
        .delay_s = delay ? MAX(parse_duration_ms(delay), 0) / 1000 : 0,
        /* pcmk_delay_max includes pcmk_delay_base. The agent's own delay comes on top. */
        .device_delay_s =
            longest_device_delay_s(cluster, "@name='pcmk_delay_max' or @name='pcmk_delay_base'") +
            longest_device_delay_s(cluster, "@name='delay'"),
    };
}

/* ---- Resources ---- */

#define PROMOTE_OP CONFIGURATION "//primitive[@id='%s']/operations/op[@name='promote']"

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

    config->has_stop_op = cluster_status_has(cluster, STOP_OP, id);
    config->stop_timeout_ms = pacemaker_stop_timeout_ms(cluster, id);
    config->has_promote_op = cluster_status_has(cluster, PROMOTE_OP, id);
    config->promote_demotes_on_failure = cluster_status_has(
        cluster, PROMOTE_OP "[@on-fail='demote' or .//nvpair[@name='on-fail' and @value='demote']]",
        id);

    config->has_sentinel = cluster_status_has(cluster, OUR_PRIMITIVES, "sentinel");
    config->has_haproxy = cluster_status_has(cluster, OUR_PRIMITIVES, "haproxy");
    /* `setup` uses this file on nodes where another service may own haproxy.cfg and the unit. */
    config->haproxy_has_own_file = cluster_status_has(
        cluster, OUR_PRIMITIVES "//nvpair[@name='config' and @value='/etc/haproxy/redis.cfg']",
        "haproxy");

    config->ignores_quorum = cluster_status_has(
        cluster, CONFIGURATION "/crm_config//nvpair[@name='no-quorum-policy' and @value='ignore']");

    config->fence_race = pacemaker_fence_race(cluster, id);
    fencing_read_devices(cluster, facts);
    read_pinned_resources(cluster, config);
}
