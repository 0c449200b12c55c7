// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Checks are counted instead of time, so that a pause of the whole machine is not taken for a hang.
 * A restart blocks the event loop briefly, during which the node does not hold the address anyway.
 */
#include "agents/vrrp/watch/supervisor.h"

#include "lib/base/log.h"
#include "lib/ha/resource/process.h"
#include <errno.h>
#include <string.h>

constexpr int FAILED_CHECKS = 10;
constexpr int RESIGN_MS = 20;
constexpr int RESTART_MS = 2000;
constexpr int RESTART_WINDOW_MS = 60000;

static void adopt(struct supervisor *supervisor)
{
    const struct ocf_context *context = supervisor->keepalived->context;

    (void)server_recorded(context, &supervisor->parent);
    if (!keepalived_find_child(context, &supervisor->child))
        supervisor->child.pid = 0;
    supervisor->idle_checks = 0;
    supervisor->stray_checks = 0;
}

void supervisor_open(struct supervisor *supervisor, const struct keepalived *keepalived)
{
    *supervisor = (struct supervisor){.keepalived = keepalived};
    adopt(supervisor);
}

static bool has_exited(const struct proc_id *process)
{
    return !process->pid || proc_check(process) == PROC_GONE;
}

/* Returns a description of keepalived's failure, or NULL. */
static const char *diagnose(struct supervisor *supervisor, bool is_eligible, bool holds)
{
    uint64_t before_ns = supervisor->cpu_time_ns;
    bool is_idle;

    if (has_exited(&supervisor->parent) || has_exited(&supervisor->child))
        return "exited unexpectedly";

    /* On an eligible node, keepalived either sends or receives 20 advertisements a second. */
    supervisor->cpu_time_ns = proc_sched_time_ns(&supervisor->child);
    is_idle = before_ns && supervisor->cpu_time_ns == before_ns;
    supervisor->idle_checks = is_eligible && is_idle ? supervisor->idle_checks + 1 : 0;
    if (supervisor->idle_checks >= FAILED_CHECKS)
        return "is hung";

    supervisor->stray_checks = holds && !is_eligible ? supervisor->stray_checks + 1 : 0;
    return supervisor->stray_checks >= FAILED_CHECKS ? "has not released the virtual IP" : nullptr;
}

int supervisor_check(struct supervisor *supervisor, bool is_eligible, bool holds)
{
    const char *failure = diagnose(supervisor, is_eligible, holds);
    struct deadline deadline = deadline_in(RESTART_MS);
    int rc;

    if (!failure)
        return 0;
    log_error("keepalived (PID %d) %s", (int)supervisor->parent.pid, failure);
    rc = keepalived_stop(supervisor->keepalived, RESIGN_MS, deadline);
    if (rc) {
        log_error("cannot stop keepalived: %s", proc_terminate_error(rc));
        (void)router_remove_address(&supervisor->keepalived->router);
        return rc;
    }
    if (rate_limit_reached(&supervisor->restarts, SUPERVISOR_RESTARTS_MAX, RESTART_WINDOW_MS)) {
        log_error("keepalived was already restarted %d times within a minute",
                  SUPERVISOR_RESTARTS_MAX);
        return -ECHILD;
    }
    rate_limit_record(&supervisor->restarts);
    rc = keepalived_start(supervisor->keepalived, deadline);
    if (rc) {
        log_error("cannot restart keepalived: %s", strerror(-rc));
        return rc;
    }
    adopt(supervisor);
    log_notice("restarted keepalived (PID %d)", (int)supervisor->parent.pid);
    return 0;
}
