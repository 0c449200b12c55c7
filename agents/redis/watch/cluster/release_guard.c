// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Corosync sends no events for a group that was not joined, so it is polled. That is needed only
 * while a node of the ring has no watch of this release.
 */
#include "agents/redis/watch/cluster/release_guard.h"

#include "agents/redis/watch/pacemaker/attributes.h"
#include "lib/base/log.h"
#include "lib/ha/resource/old_release.h"

#define POLL_INTERVAL_MS 5000

struct release_guard {
    struct watch *watch;
    struct loop_timer *timer;
    struct worker *worker;
    bool has_warned;
    char *conflict; /* This belongs to the worker's thread while it runs. */
};

static int find_conflict(void *data)
{
    struct release_guard *guard = data;

    guard->conflict = old_release_conflict();
    return 0;
}

static void on_result(void *data, int rc)
{
    struct release_guard *guard = data;
    struct watch *watch = guard->watch;
    cleanup_free char *conflict = steal_pointer(&guard->conflict);
    bool is_in_service = watch->history.last_writable_node || protocol_is_primary(watch->protocol);

    if (conflict && !is_in_service) {
        log_error("redis-watch takes no part in the cluster: %s", conflict);
        loop_stop(watch->loop);
        return;
    }
    if (guard->has_warned == (conflict != NULL))
        return;
    guard->has_warned = conflict != NULL;
    attributes_set_warning(watch->attributes, WARNING_OLD_RELEASE, conflict);
    if (conflict)
        log_warning("%s", conflict);
}

static void on_timer(void *data)
{
    struct release_guard *guard = data;
    const struct protocol *p = guard->watch->protocol;

    loop_timer_start(guard->timer, POLL_INTERVAL_MS);
    if (guard->has_warned || find_member(p, m, m->in_ring && !m->in_group))
        (void)worker_start(guard->worker, find_conflict, on_result);
}

struct release_guard *release_guard_open(struct watch *watch)
{
    struct release_guard *guard = xcalloc(1, sizeof(*guard));

    guard->watch = watch;
    guard->worker = worker_new(watch->loop, guard);
    guard->timer = loop_timer_new(watch->loop, on_timer, guard);
    loop_timer_start(guard->timer, POLL_INTERVAL_MS);
    return guard;
}
