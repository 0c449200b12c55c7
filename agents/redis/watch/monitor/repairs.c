// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The reports are files, because the agents and the other helper daemons write some of them.
 */
#include "agents/redis/watch/monitor/repairs.h"

#include "lib/base/memory.h"
#include "lib/ha/resource/repair.h"

constexpr int POLL_MS = 3000;

struct repair_monitor {
    struct watch *watch;
    struct loop_timer *timer;
};

static void on_timer(void *data)
{
    struct repair_monitor *monitor = data;
    struct watch *watch = monitor->watch;

    watch->history.display.failing_repairs = repairs_failing(&watch->context);
    loop_timer_start(monitor->timer, POLL_MS);
}

struct repair_monitor *repair_monitor_open(struct watch *watch)
{
    struct repair_monitor *monitor = xcalloc(1, sizeof(*monitor));

    monitor->watch = watch;
    monitor->timer = loop_timer_new(watch->loop, on_timer, monitor);
    loop_timer_start(monitor->timer, POLL_MS);
    return monitor;
}
