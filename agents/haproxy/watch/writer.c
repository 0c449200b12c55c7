// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A pass holds the lock of backends.h. A reload thus either loads the new route from the file, or
 * has finished before the first command is sent.
 */
#include "agents/haproxy/watch/writer.h"

#include "agents/haproxy/server/sessions.h"
#include "agents/haproxy/watch/diagnostics.h"
#include "agents/haproxy/watch/own_backends.h"
#include "lib/base/fd.h"
#include "lib/base/log.h"
#include "lib/base/str.h"
#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <string.h>

constexpr int LOCK_MS = 1000; /* A reload that takes longer does not hold up a failover. */
constexpr int ROUNDS = 4; /* These set an address, the state and the check, and read it all back. */
#define FAILOVER_MS                                                                                \
    10000 /* A shorter time without a primary does not show in a health backend.                   \
           */

struct pass {
    struct writer *writer;
    struct haproxy_server server;
    struct backends *backends;
    struct haproxy_stat stat;
    int disconnected;
    int haproxy_rc; /* The result of the pass, without the errors of the saved file. */
    char *ignored;  /* The first command of the last plan, if HAProxy has not followed. */
};

static void pass_close(struct pass *pass)
{
    haproxy_server_close(&pass->server);
    free(pass->backends);
    free(pass->ignored);
    haproxy_stat_clear(&pass->stat);
}

/* ---- Changing HAProxy ---- */

static int read_state(struct pass *pass)
{
    cleanup_free char *reply = nullptr;
    int rc = haproxy_request(pass->server.socket, "show info;show stat",
                             deadline_in(HAPROXY_REQUEST_MS), &reply);

    if (rc)
        return rc;
    pass->server.worker = haproxy_worker_pid(reply);
    if (!pass->server.worker)
        return -EAGAIN;
    haproxy_stat_clear(&pass->stat);
    rc = haproxy_stat_read(reply, &pass->stat);
    if (!rc)
        obedience_observe(&pass->writer->obedience, &pass->stat);
    return rc;
}

/* Sends two lists of commands, and disconnects the clients of some servers. Returns 0 or -errno. */
static int send_commands(struct pass *pass, const struct strlist *first,
                         const struct strlist *second, const struct strlist *to_disconnect)
{
    cleanup_free char *head = strlist_join((const char *const *)first->item, "", "");
    cleanup_free char *tail = strlist_join((const char *const *)second->item, "", "");
    /* Clients are waiting, so the same request also lists their sessions. */
    cleanup_free char *commands =
        xasprintf("%s%sshow info%s", head, tail, to_disconnect->count ? SESSIONS_QUERY : "");
    cleanup_free char *reply = nullptr;
    int64_t requested_ms = clock_ms();
    int rc;

    if (!*head && !*tail && !to_disconnect->count)
        return 0;
    rc = haproxy_request(pass->server.socket, commands, deadline_in(HAPROXY_REQUEST_MS), &reply);
    if (!rc)
        rc = sessions_disconnect(&pass->server, to_disconnect, reply, requested_ms);
    if (rc < 0)
        return rc;
    pass->disconnected += rc;
    obedience_expect_empty(&pass->writer->obedience, to_disconnect);
    return 0;
}

static int execute(struct pass *pass, const struct plan *plan)
{
    static const struct strlist none;
    int rc = send_commands(pass, &plan->disable, &plan->enable, &plan->to_disconnect);

    return rc ? rc : send_commands(pass, &plan->readdress, &none, &none);
}

static bool has_same_primary(const struct route *a, const struct route *b)
{
    if (route_primary(a) && route_primary(b))
        return str_eq(route_primary(a)->node, route_primary(b)->node);
    return !route_primary(a) && !route_primary(b) && a->is_standby == b->is_standby;
}

static void plan_resource(const struct pass *pass, size_t index, struct plan *plan)
{
    const struct route *route = &pass->writer->routes.route[index];
    struct writer_resource *resource = &pass->writer->resource[index];
    const struct route_server *primary = route_primary(route);
    struct transition transition = {.finishing = resource->finishing};

    if (!resource->changed_ms || !has_same_primary(route, &resource->applied))
        resource->changed_ms = clock_ms();
    transition.is_recent = clock_ms() < resource->changed_ms + FAILOVER_MS;
    for_each_backend (backend, pass->backends)
        if (str_eq(backend->resource, route->resource))
            plan_generated(plan, &pass->stat, backend, route, transition);
    if (primary && !str_eq(primary->node, resource->primary))
        own_backends_plan(plan, &pass->stat, pass->backends, route, resource->primary);
}

/* The user's own backends are told of a promotion only once, so that must have succeeded. */
static void record_primaries(struct writer *writer)
{
    for (size_t i = 0; i < writer->routes.count; i++) {
        const struct route_server *primary = route_primary(&writer->routes.route[i]);

        if (primary)
            memcpy(writer->resource[i].primary, primary->node, sizeof(primary->node));
    }
}

/* Makes the changes to the user's own backends that are not read back. Returns 0 or -errno. */
static int update_own_backends(struct pass *pass)
{
    const struct route_table *routes = &pass->writer->routes;
    cleanup_plan struct plan plan = {};

    for (size_t i = 0; i < routes->count; i++)
        own_backends_plan_incomplete(&plan, &pass->stat, pass->backends, &routes->route[i]);
    return execute(pass, &plan);
}

/* Returns 0 once HAProxy matches the routes, -EAGAIN if it has not followed yet, or -errno. */
static int converge(struct pass *pass)
{
    for (int round = 0; round < ROUNDS; round++) {
        cleanup_plan struct plan plan = {};
        int rc = read_state(pass);
        bool evicts;

        if (rc)
            return rc;
        for (size_t i = 0; i < pass->writer->routes.count; i++)
            plan_resource(pass, i, &plan);
        evicts = readiness_plan(&pass->writer->readiness, &plan, &pass->stat, pass->backends);
        /* This comes first, so that a replica that is promoted has its check again. */
        rc = round ? 0 : update_own_backends(pass);
        if (!rc)
            rc = execute(pass, &plan);
        if (rc)
            return rc;
        record_primaries(pass->writer);
        pass->writer->readiness.has_evicted |= evicts;
        pass->writer->needs_reload = plan.lacks_server;
        if (plan_is_empty(&plan))
            return 0;
        if (round == ROUNDS - 1)
            pass->ignored = xstrdup(plan_first_command(&plan));
    }
    return -EAGAIN;
}

/* ---- The result ---- */

/*
 * HAProxy may have started before any route was known, or have been reloaded without the agent.
 * Its restart then loads the files on disk, or fails with the reason.
 */
static void end_bypass(struct pass *pass, const struct route *route, const char *backend)
{
    log_error("the backend %s bypasses the gate of %s; terminating HAProxy", backend,
              route->resource);
    if (server_recorded(pass->server.context, &pass->server.process) == PROC_ALIVE)
        (void)proc_signal(&pass->server.process, SIGTERM);
}

static void log_route(const struct route *route, int disconnected)
{
    if (route_primary(route))
        log_info("%s is the primary of %s; route applied: %s, epoch %" PRIu64
                 "; clients disconnected: %d",
                 route_primary(route)->node, route->resource, route_state_names[route->state],
                 route->epoch, disconnected);
    else
        log_info("%s has no server for writes; route applied: none", route->resource);
}

/* Completes the route of one resource, once the newest worker matches it. Returns 0 or -errno. */
static int complete(struct pass *pass, size_t index)
{
    const struct route *route = &pass->writer->routes.route[index];
    struct writer_resource *resource = &pass->writer->resource[index];
    const char *own = own_backends_survey(&pass->stat, pass->backends, route).any;
    bool routes_writes = backends_route_writes(pass->backends, route->resource);
    bool has_changed =
        memcmp((const void *)route, (const void *)&resource->applied, sizeof(*route));
    bool has_finished = resource->has_spared_clients && !*resource->finishing;
    bool may_have_old_clients =
        has_changed || has_finished || resource->swept_worker != pass->server.worker;
    bool has_new_gate = route->gate_port && !resource->applied.gate_port;
    bool knows_roles = route_primary(route) || route->is_standby;
    int rc = 0;

    resource->predates_gate = own && (resource->predates_gate || !route->gate_port);
    if (own && !resource->predates_gate) {
        end_bypass(pass, route, own);
        return -EPERM;
    }
    if (routes_writes && (knows_roles ? may_have_old_clients : has_new_gate))
        rc = sessions_reset_old_workers(&pass->server, route, resource->finishing);
    if (!rc && may_have_old_clients)
        rc = sessions_reset_incomplete(&pass->server, route);
    if (rc)
        return rc;
    if (route->state != resource->applied.state ||
        (route_primary(route) && route->epoch != resource->applied.epoch))
        log_route(route, pass->disconnected);
    memcpy(&resource->applied, route, sizeof(*route));
    resource->swept_worker = pass->server.worker;
    resource->has_spared_clients = *resource->finishing;
    resource->routes_writes = routes_writes;
    resource->is_gated = route->gate_port && routes_writes && !own;
    snprintf(resource->own_backend, sizeof(resource->own_backend), "%s", own ? own : "");
    return 0;
}

static int apply_routes(struct pass *pass)
{
    struct writer *writer = pass->writer;
    const char *run_dir = writer->context->run_dir;
    cleanup_close int lock = backends_lock(run_dir, deadline_in(LOCK_MS));
    int saved, rc;

    pass->backends = backends_load(run_dir);
    route_table_copy(&pass->backends->routes, &writer->routes);
    readiness_update(&writer->readiness, run_dir, pass->backends);
    saved = lock < 0 ? lock : backends_save(run_dir, pass->backends);
    rc = converge(pass);
    pass->haproxy_rc = rc;
    if (rc || saved)
        return rc ? rc : saved;
    for (size_t i = 0; !rc && i < writer->routes.count; i++)
        rc = complete(pass, i);
    pass->haproxy_rc = rc;
    /* This covers a slow check, and a reload without the agent. The next pass repeats a failure. */
    if (!rc)
        (void)first_checks_step(&writer->first_checks, &pass->server, &pass->stat, pass->backends);
    if (!rc && writer->is_settled)
        diagnostics_write(&pass->server, &pass->stat, pass->backends, &writer->was_mixed);
    return rc;
}

int writer_apply(struct writer *writer)
{
    __attribute__((cleanup(pass_close))) struct pass pass = {.writer = writer};
    int rc;

    haproxy_server_open(&pass.server, writer->context, writer->params);
    rc = apply_routes(&pass);
    obedience_report(&writer->obedience, writer->context->run_dir, pass.haproxy_rc, pass.ignored);
    return rc;
}
