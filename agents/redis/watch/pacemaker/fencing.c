// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Polls the fencing history for a while after each change of the ring. The CIB does not show a
 * pending request, and the local fencer learns of it from its peers some seconds after the return.
 */
#include "agents/redis/watch/pacemaker/fencing.h"

#include "lib/base/clock.h"
#include "lib/base/log.h"
#include "lib/pacemaker/cib.h"
#include <stdio.h>

constexpr int POLL_MS = 1000;
constexpr int HISTORY_MS = 15000; /* The fencers have exchanged their histories within this time. */
/* A request that is still listed after this time has been abandoned, and no longer counts. */
constexpr int PENDING_MS = 300000;

struct fencing_monitor {
    struct watch *watch;
    struct worker *worker;
    struct loop_timer *timer;
    uint64_t ring; /* The last ring that has started the polling. */

    /* These belong to the worker's thread while it runs. */
    bool is_pending;
    char failure[TOOL_FAILURE_SIZE];
};

/* This runs on the worker's thread. */
static int read_history(void *data)
{
    struct fencing_monitor *monitor = data;
    int rc = fencing_is_pending(monitor->watch->context.node, deadline_in(CIB_WORKER_QUERY_MS),
                                &monitor->is_pending);

    snprintf(monitor->failure, sizeof(monitor->failure), "%s", tool_failure());
    return rc;
}

static void on_history_read(void *data, int rc)
{
    struct fencing_monitor *monitor = data;
    struct watch *watch = monitor->watch;
    int64_t ring_age_ms = clock_ms() - (int64_t)watch->protocol->ring.since_ms;
    bool is_listed = rc ? watch->awaits_fencing : monitor->is_pending;
    bool awaits_fencing = is_listed && ring_age_ms < PENDING_MS;

    if (awaits_fencing && !watch->awaits_fencing)
        log_notice("this node is about to be fenced; its server will not be promoted");
    else if (!awaits_fencing && watch->awaits_fencing)
        log_notice("this node is no longer being fenced; its server may be promoted again");
    watch->awaits_fencing = awaits_fencing;
    if (awaits_fencing || ring_age_ms < HISTORY_MS)
        loop_timer_start(monitor->timer, POLL_MS);
    else if (rc)
        log_warning("cannot read the fencing history: %s; this server may be promoted even if its "
                    "node is about to be fenced",
                    monitor->failure);
}

static void on_timer(void *data)
{
    struct fencing_monitor *monitor = data;

    (void)worker_start(monitor->worker, read_history, on_history_read);
}

void fencing_monitor_update(struct fencing_monitor *monitor)
{
    const struct protocol *p = monitor->watch->protocol;

    if (!p->config.requires_quorum || p->ring.number == monitor->ring)
        return;
    monitor->ring = p->ring.number;
    loop_timer_start(monitor->timer, POLL_MS);
}

struct fencing_monitor *fencing_monitor_open(struct watch *watch)
{
    struct fencing_monitor *monitor = xcalloc(1, sizeof(*monitor));

    monitor->watch = watch;
    monitor->worker = worker_new(watch->loop, monitor);
    monitor->timer = loop_timer_new(watch->loop, on_timer, monitor);
    return monitor;
}
