// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * HAProxy is polled directly, because <haproxy>-status is stale while the ring is stalled or
 * haproxy-watch is dead.
 */
#include "agents/vrrp/watch/fitness.h"

#include "agents/haproxy/server/server.h"
#include "config.h"
#include "lib/base/str.h"
#include "lib/corosync/quorum.h"
#include "lib/ha/resource/helper.h"
#include "lib/ha/routing/relay.h"
#include "lib/ha/routing/vrrp.h"
#include "lib/process/interfaces.h"
#include <errno.h>
#include <glob.h>

constexpr int POLL_MS = 400;
constexpr int RESPONSE_MS = 700;
/* Fewer failures also occur during a reload or a restart in place. */
constexpr int FAILED_POLLS = 3;

struct fitness_monitor {
    const struct router *router;
    loop_fn on_change;
    void *data;

    int address_events;
    bool holds, has_source, has_carrier;
    bool is_quorate;
    int64_t minority_until_ms;

    enum fitness haproxy;
    enum vip_verdict verdict;
    int failed_polls;
    struct loop_timer *poll_timer;
    struct worker *worker;

    /* The worker's thread owns these while it runs. */
    const char *haproxy_id;
    bool is_degraded;
    struct vip_judgment judgment;
};

/* ---- HAProxy ---- */

/* Returns the parameter `backend` of a running HAProxy resource, or NULL. The caller frees it. */
static char *read_backend(const char *run_dir)
{
    cleanup_free char *path = xasprintf("%s/watch.params", run_dir);

    return helper_params_value(path, "backend");
}

static int poll_instance(struct fitness_monitor *monitor, const char *run_dir)
{
    cleanup_free char *backend = read_backend(run_dir);
    const struct ocf_context context = {.run_dir = run_dir};
    const struct haproxy_params params = {.binary = "", .backend = backend};
    cleanup_haproxy_server struct haproxy_server server = {};
    int rc;

    haproxy_server_open(&server, &context, &params);
    rc = haproxy_poll(&server, deadline_in(RESPONSE_MS), monitor->is_degraded ? "degraded" : "up");
    if (rc)
        return rc;
    monitor->is_degraded = !str_eq(server.status, "up");
    monitor->judgment = server.judgment;
    return 0;
}

/* Polls the configured HAProxy. By default that is the first to respond, and there may be none. */
static int poll_haproxy(void *data)
{
    struct fitness_monitor *monitor = data;
    const char *id = monitor->haproxy_id;
    cleanup_free char *pattern = xasprintf(HAPROXY_RUN_DIRS "%s", id ? id : "*");
    glob_t directories = {};
    int rc = id ? -ENOENT : 0;

    (void)glob(pattern, GLOB_ONLYDIR, nullptr, &directories);
    for (size_t i = 0; i < directories.gl_pathc; i++) {
        rc = poll_instance(monitor, directories.gl_pathv[i]);
        if (!rc)
            break;
    }
    globfree(&directories);
    return rc;
}

static void on_polled(void *data, int rc)
{
    struct fitness_monitor *monitor = data;

    if (!rc) {
        monitor->failed_polls = 0;
        monitor->haproxy = monitor->is_degraded ? FITNESS_DEGRADED : FITNESS_FULL;
        monitor->verdict = monitor->judgment.verdict;
        if (monitor->verdict == VIP_OBSERVED && !str_eq(monitor->judgment.vip, monitor->router->ip))
            monitor->verdict = VIP_UNJUDGED;
    } else if (++monitor->failed_polls >= FAILED_POLLS) {
        monitor->haproxy = FITNESS_NONE;
    }
    loop_timer_start(monitor->poll_timer, POLL_MS);
}

static void start_poll(void *data)
{
    struct fitness_monitor *monitor = data;

    (void)worker_start(monitor->worker, poll_haproxy, on_polled);
}

/* ---- The majority ---- */

static void on_quorum(void *data, const struct quorum_view *view)
{
    struct fitness_monitor *monitor = data;

    monitor->is_quorate = view->quorate;
    monitor->on_change(monitor->data);
}

static void on_quorum_unknown(void *data, int rc)
{
    on_quorum(data, &(struct quorum_view){.quorate = false});
}

static void on_minority(void *data, const void *bytes, size_t length)
{
    struct fitness_monitor *monitor = data;

    monitor->minority_until_ms = clock_ms() + VRRP_MINORITY_EXPIRY_MS;
    monitor->on_change(monitor->data);
}

static int open_minority_socket(struct fitness_monitor *monitor, struct loop *loop,
                                const char *run_dir)
{
    cleanup_free char *path = xasprintf("%s/" VRRP_MINORITY_SOCKET, run_dir);

    return relay_listen_at(loop, path, on_minority, monitor);
}

/* ---- The interface ---- */

static void read_interface(struct fitness_monitor *monitor)
{
    monitor->holds = address_is_local(monitor->router->ip);
    monitor->has_source = address_is_local(monitor->router->source);
    monitor->has_carrier = router_has_carrier(monitor->router);
}

/* The contents of an event do not matter, and neither does an overflow of the socket. */
static void on_address_event(void *data)
{
    struct fitness_monitor *monitor = data;

    (void)recv(monitor->address_events, nullptr, 0, MSG_TRUNC);
    read_interface(monitor);
    monitor->on_change(monitor->data);
}

static int monitor_interface(struct fitness_monitor *monitor, struct loop *loop)
{
    struct loop_watch *reader;

    monitor->address_events = address_events_open();
    if (monitor->address_events < 0)
        return monitor->address_events;
    read_interface(monitor);
    return loop_watch_new(loop, monitor->address_events, POLLIN, on_address_event, monitor,
                          &reader);
}

/* ---- The result ---- */

int fitness_monitor_open(struct loop *loop, const struct keepalived *keepalived,
                         const char *haproxy, loop_fn on_change, void *data,
                         struct fitness_monitor **result)
{
    static const struct quorum_events events = {.change = on_quorum, .unknown = on_quorum_unknown};
    struct fitness_monitor *monitor = xcalloc(1, sizeof(*monitor));
    int rc;

    *result = monitor;
    monitor->router = &keepalived->router;
    monitor->haproxy_id = haproxy;
    monitor->on_change = on_change;
    monitor->data = data;
    /*
     * The previous daemon's verdict stands until the sources respond, so a restart moves nothing.
     */
    if (keepalived_is_eligible(keepalived->context)) {
        monitor->is_quorate = true;
        monitor->haproxy = FITNESS_FULL;
    }
    monitor->worker = worker_new(loop, monitor);
    monitor->poll_timer = loop_timer_new(loop, start_poll, monitor);
    start_poll(monitor);
    quorum_open(loop, &events, monitor);
    rc = monitor_interface(monitor, loop);
    if (rc)
        return rc;
    return open_minority_socket(monitor, loop, keepalived->context->run_dir);
}

const char *fitness_monitor_read(const struct fitness_monitor *monitor, struct vrrp_member *self)
{
    const char *reason;

    if (!monitor->is_quorate)
        reason = "it has no quorum";
    else if (clock_ms() < monitor->minority_until_ms)
        reason = "it receives no heartbeats from a majority, or one of its links is broken";
    else if (monitor->haproxy == FITNESS_NONE)
        reason = "its HAProxy does not respond";
    else if (!monitor->has_source)
        reason = "its interface has lost its own address";
    else if (!monitor->has_carrier)
        reason = "its interface has no carrier";
    else
        reason = nullptr;
    self->fitness = reason ? FITNESS_NONE : monitor->haproxy;
    self->verdict = monitor->verdict;
    self->holds = monitor->holds;
    return reason;
}
