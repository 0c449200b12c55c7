// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A fault that all nodes share leaves them ready, since no other node could do better.
 */
#include "agents/haproxy/watch/readiness.h"

#include "agents/haproxy/server/instance.h"
#include "lib/base/log.h"
#include "lib/base/memory.h"
#include "lib/ha/routing/vip_verdict.h"

constexpr int CONFIRM_MS = 3000; /* This exceeds the spread of the nodes' HAProxy health checks. */

static bool are_all_open(const struct route_table *routes)
{
    for (size_t i = 0; i < routes->count; i++)
        if (routes->route[i].state != ROUTE_OPEN &&
            !route_table_is_abandoned(routes, i, clock_ms()))
            return false;
    return true;
}

static bool are_all_standby(const struct route_table *routes)
{
    for (size_t i = 0; i < routes->count; i++)
        if (!routes->route[i].is_standby)
            return false;
    return true;
}

static const char *find_obstacle(struct readiness *readiness, const char *run_dir,
                                 const struct route_table *routes)
{
    cleanup_haproxy_instance struct haproxy_instance instance = haproxy_instance_read(run_dir);
    struct vip_judgment judgment = vip_judgment_read(run_dir);
    bool is_outdone =
        condition_has_lasted(&readiness->outdone_ms, readiness->is_outdone && are_all_open(routes),
                             clock_ms(), CONFIRM_MS);
    bool is_unreachable = judgment.lacks_majority || judgment.verdict == VIP_UNFIT;

    if (!condition_has_lasted(&readiness->unreachable_ms, is_unreachable, clock_ms(), 0))
        readiness->has_evicted = false;
    if (clock_ms() < instance.stop_until_ms)
        return "HAProxy is about to stop";
    if (judgment.lacks_majority)
        return "it has no quorum, or receives no heartbeats from a majority";
    if (judgment.verdict == VIP_UNFIT)
        return "it is unreachable, or cannot reach a primary";
    if (is_outdone)
        return "its HAProxy is degraded, and that of another node is not";
    if (!routes->count)
        return "it has no route yet";
    return are_all_standby(routes) ? "the cluster is a standby" : nullptr;
}

void readiness_update(struct readiness *readiness, const char *run_dir, struct backends *backends)
{
    const char *obstacle;

    /* Until HAProxy has been started, the file does not show whether it has such a backend. */
    if (backends->count && !*backends->readiness)
        return;
    obstacle = find_obstacle(readiness, run_dir, &backends->routes);
    backends->is_ready = !obstacle;
    if (obstacle == readiness->obstacle || !*backends->readiness)
        return;
    readiness->obstacle = obstacle;
    if (obstacle)
        log_notice("this node is not ready for clients: %s", obstacle);
    else
        log_notice("this node is ready for clients");
}

bool readiness_plan(const struct readiness *readiness, struct plan *plan,
                    const struct haproxy_stat *stat, const struct backends *backends)
{
    bool must_evict = *backends->readiness && readiness->unreachable_ms &&
                      !readiness->has_evicted &&
                      clock_ms() >= readiness->unreachable_ms + BALANCED_NODE_DOWN_MS;

    for_each_row (row, stat) {
        const struct backend *backend = backends_find(backends, row->field[HAPROXY_PROXY]);
        cleanup_free char *name = haproxy_row_name(row);

        if (haproxy_row_is_readiness(row) && haproxy_row_is_up(row) != backends->is_ready)
            strlist_add(&plan->enable, xasprintf("set server %s state %s;", name,
                                                 backends->is_ready ? "ready" : "maint"));
        if (must_evict && backend && backend->kind == BACKEND_PRIMARY && haproxy_row_is_server(row))
            strlist_add(&plan->to_disconnect, steal_pointer(&name));
    }
    return must_evict;
}
