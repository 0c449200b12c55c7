// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * haproxy-watch is the helper daemon that runs next to each HAProxy in a cluster. It restarts a
 * failed HAProxy in about 100 ms. Pacemaker would need a second or more, because it also moves the
 * virtual IP. The daemon also maintains <haproxy>-status and applies the route (receiver.h). On a
 * proxy node, it also keeps redis-watch running.
 *
 * The agent starts the daemon before HAProxy, and terminates it before it stops HAProxy. The daemon
 * exits by itself when it hands the recovery over to Pacemaker.
 */
#include "agents/haproxy/server/certificates.h"
#include "agents/haproxy/server/configuration.h"
#include "agents/haproxy/server/lifecycle.h"
#include "agents/haproxy/server/proxy.h"
#include "agents/haproxy/server/status.h"
#include "agents/haproxy/watch/receiver.h"
#include "lib/base/log.h"
#include "lib/ha/resource/helper.h"
#include "lib/ha/resource/repair.h"
#include "lib/ha/routing/haproxy_diagnostics.h"
#include "lib/ha/routing/vip_clients.h"
#include "lib/pacemaker/cib.h"
#include "lib/pacemaker/effective.h"
#include "lib/process/run.h"
#include <errno.h>
#include <string.h>

constexpr int POLL_MS = 1000;
constexpr int RESPONSE_MS = 700;
constexpr int RETRY_MS = 100;   /* The interval after a failed poll. */
constexpr int HUNG_POLLS = 3;   /* The number of consecutive failed polls that indicates a hang. */
constexpr int START_MS = 10000; /* The timeout of a restart. */
constexpr int RELOAD_RETRY_MS = 10000;
constexpr int ATTRD_MS = 1000;    /* The timeout for proposing a new status. */
constexpr int RELEASE_MS = 10000; /* A new status is held back for at most this long. */
constexpr int RESTARTS_MAX = 3;   /* The number of restarts allowed within RESTART_WINDOW_MS. */
constexpr int RESTART_WINDOW_MS = 60000;

struct haproxy_watch {
    struct ocf_context context;
    struct loop *loop;
    struct attr_manager *manager;
    struct worker *worker;
    struct receiver *receiver;
    char *status_name;
    struct worker *proxy_worker; /* Reading the votes blocks if Corosync hangs. */
    struct loop_timer *proxy_timer;

    /* The worker thread owns the following fields. */
    struct haproxy_params params;
    const char *status;         /* NULL until the first successful poll. */
    unsigned dampening_ms;      /* The dampening with which `status` is written. */
    int64_t release_ms;         /* When to make sure that the CIB has `status`, or 0. */
    struct proc_id last_worker; /* The HAProxy worker that responded last. */
    uint64_t cpu_time_ns;       /* Its CPU time at the last failed poll. */
    int failed_polls;           /* Consecutive failures. */
    struct rate_limit restarts;
    bool is_outdone;
    bool needs_reload;
    int64_t next_reload_ms;
    struct repair reloads;
};

/* ---- worker thread ---- */

static int report_failure(struct haproxy_watch *watch)
{
    const struct ocf_context *context = &watch->context;
    const char *const argv[] = {"crm_resource", "--fail",      "--resource", context->instance,
                                "--node",       context->node, nullptr};
    cleanup_run struct run_result result = {};
    int rc = run_program(argv, context->deadline, &result);

    if (rc || result.exit_code)
        log_warning("Could not report the failure to Pacemaker; the next monitor will (%s)",
                    rc ? strerror(-rc) : result.output);
    else
        log_notice("Reported the failure to Pacemaker, which will recover HAProxy");
    return -ECHILD;
}

/* Returns 0 if HAProxy was restarted, or -errno if Pacemaker or the operator must recover it. */
static int restart_haproxy(struct haproxy_watch *watch, struct haproxy_server *server)
{
    bool managed = false;
    int rc;

    watch->context.deadline = deadline_in(START_MS);
    rc = cib_is_managed(watch->context.node, watch->context.instance, watch->context.deadline,
                        &managed);
    if (rc || !managed) {
        log_notice("Not restarting HAProxy or reporting the failure to Pacemaker (%s)",
                   rc ? strerror(-rc) : "maintenance mode");
        return -EPERM;
    }
    if (rate_limit_reached(&watch->restarts, RESTARTS_MAX, RESTART_WINDOW_MS)) {
        log_error("HAProxy was already restarted %d times within a minute", RESTARTS_MAX);
        return report_failure(watch);
    }
    (void)proc_terminate(&server->process, 0, 0, watch->context.deadline); /* It may be hung. */
    rate_limit_record(&watch->restarts);
    watch->failed_polls = 0;
    if (haproxy_launch(server))
        return report_failure(watch);
    log_notice("Restarted HAProxy (PID %d)", (int)server->process.pid);
    return 0;
}

/*
 * Counts a failed poll and returns true if HAProxy is hung: it has repeatedly failed to respond
 * and has used no CPU time since the last poll. It does use CPU time if the whole machine was
 * paused or if other clients occupy all connections to the stats socket.
 */
static bool record_failed_poll(struct haproxy_watch *watch)
{
    uint64_t before = watch->cpu_time_ns;

    watch->cpu_time_ns = proc_sched_time_ns(&watch->last_worker);
    watch->failed_polls++;
    return watch->failed_polls >= HUNG_POLLS && watch->cpu_time_ns == before;
}

/* Waits for one poll interval. Returns true as soon as the master has exited. */
static bool has_exited(const struct haproxy_watch *watch, struct haproxy_server *server)
{
    int64_t interval_ms = watch->failed_polls ? RETRY_MS : POLL_MS;

    if (server_recorded(server->context, &server->process) == PROC_GONE)
        return true;
    return proc_wait_gone(&server->process, deadline_in(interval_ms)) == 0;
}

/* Records the result of a poll. The event loop then writes it, even if proposing it has failed. */
static void update_status(struct haproxy_watch *watch, const struct haproxy_server *server)
{
    if (str_eq(watch->status, server->status))
        return;
    watch->status = server->status;
    watch->dampening_ms = 0;
    if (!server->is_unreachable)
        (void)haproxy_status_propose(watch->status_name, watch->status, deadline_in(ATTRD_MS),
                                     &watch->dampening_ms);
    watch->release_ms = watch->dampening_ms ? clock_ms() + RELEASE_MS : 0;
}

/* Returns true if a load balancer would do better with another node. An unknown state does not. */
static bool is_outdone(const struct haproxy_watch *watch, const struct haproxy_server *server)
{
    cleanup_haproxy_diagnostics struct haproxy_diagnostics diagnostics = {};
    bool is_up_elsewhere = false;

    if (!server->service_problem || server->is_unreachable)
        return false;
    diagnostics = haproxy_diagnostics_read(watch->context.run_dir);
    if (diagnostics.has_readiness)
        (void)attr_is_anywhere(watch->status_name, "up", deadline_in(ATTRD_MS), &is_up_elsewhere);
    return is_up_elsewhere;
}

/* Keeps attrd from holding the status back indefinitely. A failure is retried later. */
static void release_overdue_status(struct haproxy_watch *watch)
{
    int rc;

    if (!watch->release_ms || clock_ms() < watch->release_ms)
        return;
    rc = haproxy_status_release(watch->context.node, watch->status_name, watch->status,
                                deadline_in(ATTRD_MS));
    watch->release_ms = rc ? clock_ms() + RELEASE_MS : 0;
}

/*
 * Reloads HAProxy so that its backends have all servers. That would also load a changed
 * configuration or untested certificates, so it waits until the agent has loaded those.
 */
static void add_servers(struct haproxy_watch *watch, struct haproxy_server *server)
{
    cleanup_free char *problem = nullptr;

    if (!watch->needs_reload)
        repair_not_needed(&watch->reloads, &watch->context, REPAIR_HAPROXY_SERVERS);
    if (!watch->needs_reload || clock_ms() < watch->next_reload_ms)
        return;
    if (haproxy_config_has_changed(server) || !haproxy_certificates_are_current(server)) {
        watch->next_reload_ms = clock_ms() + RELOAD_RETRY_MS;
        return;
    }
    if (!repair_try(&watch->reloads, &watch->context, REPAIR_HAPROXY_SERVERS))
        return;
    if (haproxy_config_check(server, &problem) == 0 && haproxy_reload(server, &problem) == 0) {
        log_notice("Reloaded HAProxy to add a server");
        watch->next_reload_ms = clock_ms() + RECEIVER_INTERVAL_MS + POLL_MS;
        return;
    }
    log_warning("Could not reload HAProxy to add a server: %s", problem);
    watch->next_reload_ms = clock_ms() + RELOAD_RETRY_MS;
}

static int watch_once(struct haproxy_watch *watch, struct haproxy_server *server)
{
    int rc;

    if (!server_has_record(server->context)) { /* The agent is still starting HAProxy. */
        (void)deadline_sleep(watch->context.deadline, RETRY_MS);
        return 0;
    }
    if (has_exited(watch, server)) {
        log_error("HAProxy (PID %d) exited unexpectedly", (int)server->process.pid);
        return restart_haproxy(watch, server);
    }
    rc = haproxy_poll(server, deadline_in(RESPONSE_MS), watch->status);
    if (rc && record_failed_poll(watch)) {
        log_error("HAProxy (PID %d) is hung: %s", (int)server->process.pid, strerror(-rc));
        return restart_haproxy(watch, server);
    }
    if (rc)
        return 0;
    watch->failed_polls = 0;
    update_status(watch, server);
    release_overdue_status(watch);
    watch->is_outdone = is_outdone(watch, server);
    watch->last_worker = (struct proc_id){.pid = server->worker};
    add_servers(watch, server);
    return 0;
}

static int watch_run(void *data)
{
    struct haproxy_watch *watch = data;
    cleanup_haproxy_server struct haproxy_server server = {};
    int rc;

    watch->context.deadline = deadline_in(START_MS);
    haproxy_server_open(&server, &watch->context, &watch->params);
    rc = watch_once(watch, &server);
    if (rc)
        attribute_publish_with(&watch->context, watch->status_name, "down", haproxy_status_set_now);
    return rc;
}

/* ---- event loop ---- */

/* Publishes the result of the previous poll, whose return code is `rc`, and starts the next. */
static void schedule_poll(void *data, int rc)
{
    struct haproxy_watch *watch = data;

    if (watch->status && !rc)
        attr_manager_set(watch->manager, watch->status_name, watch->status, watch->dampening_ms);
    receiver_set_outdone(watch->receiver, watch->is_outdone);
    watch->needs_reload = receiver_needs_reload(watch->receiver);
    if (rc)
        loop_stop(watch->loop);
    else
        (void)worker_start(watch->worker, watch_run, schedule_poll);
}

static int update_proxy_watches(void *data)
{
    const struct haproxy_watch *watch = data;

    proxy_watches_update(&watch->context);
    return 0;
}

static void schedule_proxy_update(void *data, int rc)
{
    const struct haproxy_watch *watch = data;

    loop_timer_start(watch->proxy_timer, POLL_MS);
}

static void on_proxy_timer(void *data)
{
    const struct haproxy_watch *watch = data;

    (void)worker_start(watch->proxy_worker, update_proxy_watches, schedule_proxy_update);
}

/* ---- startup and exit ---- */

static int watch_open(void *data)
{
    struct haproxy_watch *watch = data;
    int rc = helper_serve_pings(watch->loop, &watch->context);

    if (rc)
        return rc;
    watch->status_name = xasprintf("%s-status", watch->context.instance);
    watch->manager = helper_attributes_open(watch->loop, watch->status_name);
    watch->receiver = receiver_open(watch->loop, &watch->context, &watch->params, watch->manager);
    vip_clients_monitor(watch->loop);
    watch->worker = worker_new(watch->loop, watch);
    schedule_poll(watch, 0);
    watch->proxy_worker = worker_new(watch->loop, watch);
    watch->proxy_timer = loop_timer_new(watch->loop, on_proxy_timer, watch);
    schedule_proxy_update(watch, 0);
    return 0;
}

int main(int argc, char **argv)
{
    static struct haproxy_watch watch;

    if (!helper_init(argc, argv, "haproxy", &watch.context))
        return 2;
    if (helper_params_read(&watch.context, haproxy_param_table, &watch.params) < 0)
        return 1;
    return helper_run(&watch.loop, watch_open, &watch) ? 1 : 0;
}
