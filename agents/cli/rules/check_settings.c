// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Finds settings of one node that are valid on their own, but clash with each other, with HAProxy's
 * or with a failover. It judges the values of the running server.
 */
#include "agents/cli/rules/private.h"

#include <inttypes.h>
#include <string.h>
#include <sys/param.h>

constexpr int BACKLOG_MIN = 16 * 1024;   /* Redis's own minimum. */
#define BACKLOG_MAX (256 * MB)           /* The default output buffer limit of a replica. */
constexpr int BACKLOG_DIVISOR = 16;      /* We recommend this fraction of maxmemory. */
constexpr int BACKLOG_CLASH_DIVISOR = 4; /* A backlog above this fraction is reported. */
constexpr int SOFT_LIMIT_S = 60;         /* Redis's default. */
constexpr int REPL_TIMEOUT_S = 10;       /* As in templates/redis.conf.tmpl. */
constexpr int PING_PERIOD_S = 2;         /* As in templates/redis.conf.tmpl. */
constexpr int RESERVED_CLIENTS = 32;     /* Replicas, health checks, Sentinels and our daemons. */
constexpr int SPARE_CLIENTS = 1000;

const char *rules_backlog_size(int64_t maxmemory)
{
    int64_t size = MIN(MAX(maxmemory / BACKLOG_DIVISOR, BACKLOG_MIN), BACKLOG_MAX);

    if (size < MB)
        return text_format("%" PRId64 "kb", size / 1024);
    return text_format("%" PRId64 "mb", size / MB);
}

void check_backlog(const struct facts *facts, const struct facts_node *node,
                   struct findings *findings)
{
    int64_t backlog = facts_selfcheck(node)->backlog_bytes;
    int64_t limit = facts_selfcheck(node)->limit_bytes;

    if (limit <= 0 || backlog <= MAX(limit / BACKLOG_CLASH_DIVISOR, BACKLOG_MIN))
        return;
    finding_set(add_with_setting(facts, node, findings, FINDING_BACKLOG_TOO_LARGE,
                                 "repl-backlog-size", rules_backlog_size(limit)),
                "size", format_bytes(backlog), "limit", format_bytes(limit));
}

/* Parses the limits of replicas in client-output-buffer-limit. Returns false if there are none. */
static bool read_replica_limits(const char *value, int64_t *hard, int64_t *soft, int64_t *soft_s)
{
    const char *class = strstr(value, "slave ");

    if (!class)
        class = strstr(value, "replica ");
    return class && sscanf(class, "%*s %" SCNd64 " %" SCNd64 " %" SCNd64, hard, soft, soft_s) == 3;
}

void check_replica_buffer(const struct facts *facts, const struct facts_node *node,
                          struct findings *findings)
{
    const char *limits = facts_selfcheck(node)->buffer_limits;
    int64_t backlog = facts_selfcheck(node)->backlog_bytes, backlog_mb = backlog / MB + 1;
    int64_t hard, soft, soft_s, limit;

    if (!read_replica_limits(limits, &hard, &soft, &soft_s))
        return;
    /* A replica can read the whole backlog before a soft limit of the default duration expires. */
    limit = soft > 0 && soft_s < SOFT_LIMIT_S && (!hard || soft < hard) ? soft : hard;
    if (limit <= 0 || limit >= backlog)
        return;
    finding_set(add_with_setting(facts, node, findings, FINDING_REPLICA_BUFFER_TOO_SMALL,
                                 "client-output-buffer-limit",
                                 text_format("replica %" PRId64 "mb %" PRId64 "mb %d",
                                             MAX(2 * backlog_mb, BACKLOG_MAX / MB), backlog_mb,
                                             SOFT_LIMIT_S)),
                "size", format_bytes(backlog), "limit", format_bytes(limit));
}

/* A full sync is a save and a load. The slowest measured save stands for each of them. */
static int64_t full_sync_s(const struct facts *facts)
{
    int64_t save_s = 0;

    for_each_node (node, facts) {
        save_s = MAX(save_s, facts_selfcheck(node)->save_child_s);
        save_s = MAX(save_s, facts_selfcheck(node)->last_save_s);
        save_s = MAX(save_s, facts_selfcheck(node)->save_least_ms / 1000);
    }
    return 2 * MIN(save_s, INT16_MAX);
}

void check_sync_buffer(const struct facts *facts, const struct facts_node *node,
                       struct findings *findings)
{
    const char *limits = facts_selfcheck(node)->buffer_limits;
    int64_t rate = (int64_t)MIN(facts->report.write_rate, UINT32_MAX), sync_s = full_sync_s(facts);
    int64_t hard, soft, soft_s, limit;

    if (!read_replica_limits(limits, &hard, &soft, &soft_s))
        return;
    if (hard > 0 && rate * sync_s > MAX(hard, facts_selfcheck(node)->backlog_bytes))
        limit = hard;
    else if (soft > 0 && soft_s >= 0 && soft_s < sync_s && rate * (sync_s - soft_s) > soft)
        limit = soft;
    else
        return;
    finding_set(add_with_setting(facts, node, findings, FINDING_SYNC_BUFFER_TOO_SMALL,
                                 "client-output-buffer-limit",
                                 text_format("replica %" PRId64 "mb 0 0",
                                             MAX(2 * rate * sync_s, BACKLOG_MAX) / MB)),
                "rate", format_bytes(rate), "seconds", format_integer(sync_s), "limit",
                format_bytes(limit));
}

/* Redis counts both intervals in whole seconds, so they need a margin of more than one. */
void check_repl_timeout(const struct facts *facts, const struct facts_node *node,
                        struct findings *findings)
{
    int64_t timeout_s = facts_selfcheck(node)->repl_timeout_s;
    int64_t period_s = facts_selfcheck(node)->ping_period_s;
    bool fits_our_period = timeout_s > PING_PERIOD_S + 1;
    const char *name = fits_our_period ? "repl-ping-replica-period" : "repl-timeout";

    if (timeout_s <= 0 || period_s <= 0 || timeout_s - 1 > period_s)
        return;
    finding_set(add_with_setting(facts, node, findings, FINDING_REPL_TIMEOUT_TOO_SHORT, name,
                                 format_integer(fits_our_period ? PING_PERIOD_S : REPL_TIMEOUT_S)),
                "timeout", format_integer(timeout_s), "period", format_integer(period_s));
}

void check_replica_copy(const struct facts *facts, const struct facts_node *node,
                        struct findings *findings)
{
    if (str_eq(facts_selfcheck(node)->replica_read_only, "no"))
        add_with_setting(facts, node, findings, FINDING_REPLICA_WRITABLE, "replica-read-only",
                         "yes");
    if (str_eq(facts_selfcheck(node)->replica_ignore_maxmemory, "no"))
        add_with_setting(facts, node, findings, FINDING_REPLICA_EVICTS, "replica-ignore-maxmemory",
                         "yes");
}

/* ---- HAProxy ---- */

void check_maxclients(const struct facts *facts, const struct facts_node *node,
                      struct findings *findings)
{
    int64_t maxclients = facts_selfcheck(node)->maxclients;
    int64_t maxconn = haproxy_selfcheck(facts, node)->haproxy_maxconn;

    if (maxclients <= 0 || maxconn > INT32_MAX || maxclients >= maxconn + RESERVED_CLIENTS)
        return;
    finding_set(add_with_setting(facts, node, findings, FINDING_MAXCLIENTS_TOO_LOW, "maxclients",
                                 format_integer(maxconn + SPARE_CLIENTS)),
                "current", format_integer(maxclients), "maxconn", format_integer(maxconn));
}

void check_port_reuse(const struct facts *facts, const struct facts_node *node,
                      struct findings *findings)
{
    int64_t ports = facts_selfcheck(node)->port_count;
    int64_t waiting = facts_selfcheck(node)->ports_waiting;

    if (facts_selfcheck(node)->port_reuse == 1)
        return;
    /* Connections slow down once half of the range is in use. */
    if (ports > 0 && waiting > ports / 4)
        findings_add(findings, FINDING_PORTS_RUNNING_OUT, node->name, "count",
                     format_integer(waiting), "ports", format_integer(ports));
    else
        findings_add(findings, FINDING_PORT_REUSE_DISABLED, node->name);
}
