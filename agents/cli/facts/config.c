// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Reads the parts of Pacemaker's configuration that matter only at the next failure.
 */
#include "cli/facts/private.h"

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

    fencing_read_devices(cluster, facts);
    read_pinned_resources(cluster, config);
}
