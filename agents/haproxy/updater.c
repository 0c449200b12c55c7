// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Keeps HAProxy's write backends on the elected primary, and disconnects the clients of other
 * servers. primaries.c tracks the primary, and route.c decides what to change. Messages arrive on
 * the event loop, in the order of the CPG group. One thread updates HAProxy, and another polls
 * Pacemaker, so that a slow CIB never delays a failover.
 */
#include "haproxy/haproxy.h"

#include "common/blocked.h"
#include "common/drain_messages.h"
#include "common/relay.h"
#include "lib/base/log.h"
#include "lib/corosync/cpg_group.h"
#include "lib/pacemaker/cib.h"
#include <errno.h>
#include <string.h>

#define REQUEST_MS  1000 /* The timeout of each request to HAProxy. */
#define PERIODIC_MS 2000
#define CIB_MS      5000
#define SETTLED_MS  10000 /* The interval between polls once Pacemaker's replies agree. */
/* A successor normally announces itself within this time, and one update then does everything. */
#define SUCCESSOR_MS 250
/* A health check in flight, or a concurrent reload, can undo an update. So it is verified. */
#define VERIFY_MS   200
#define VERIFY_RUNS 5
/* A primary repeats its request to be drained much more often than this. */
#define DRAIN_MS 500
/* Draining waits this long for a health check in progress, which normally takes a millisecond. */
#define CHECK_WAIT_MS 100
/* After a handover, slow clients have this long to read what the previous primary sent them. */
#define FINISH_MS 10000

/* An update of HAProxy works on a snapshot of all resources. A promoted one comes first. */
struct update {
    struct update *next;
    enum route_trigger trigger;
    int64_t queued_ms;
    char *reply;      /* The message to send to the group after the update, or NULL. */
    bool has_drained; /* The update has found the primary in a write backend, and drained it. */
    size_t count;
    struct haproxy_primary primary[];
};

struct haproxy_updater {
    const struct ocf_context *context;
    const char *backend;
    struct haproxy_primaries primaries;
    struct attr_manager *attributes;
    struct cpg_group *group;
    bool needs_hello; /* DRAIN_HELLO has not been sent since the membership changed. */
    struct loop_timer *periodic, *verify;
    int verify_runs; /* The number of verifications that remain. */

    struct worker *update_worker;
    struct update *queue;
    struct update *running; /* The update thread owns this and the next three fields. */
    bool was_mixed;
    bool had_redirects;
    struct strlist gated; /* RESOURCE=yes if no connection bypasses its gate, or else RESOURCE=. */

    struct worker *poll_worker;
    int64_t polled_ms;
    struct poll { /* The polling thread owns these while it runs. */
        char *resource, *node;
        int rc;
    } polls[ANNOUNCEMENT_RESOURCES_MAX];
};

/* ---- worker threads ---- */

/* Asks HAProxy to close all sessions of the servers. Returns 0 or -errno. */
static int shutdown_sessions(const char *socket, const struct strlist *servers)
{
    for (size_t i = 0; i < servers->count; i++) {
        cleanup_free char *command = xasprintf("shutdown sessions server %s", servers->item[i]);
        cleanup_free char *reply = NULL;
        int rc = haproxy_request(socket, command, deadline_in(REQUEST_MS), &reply);

        if (rc)
            return rc;
    }
    return 0;
}

/*
 * Forces the clients of the previous primary to reconnect. Returns their number, or -errno.
 *
 * `shutdown sessions` misses clients whose connection the server has refused: HAProxy retries those
 * a second later, up to three times, and HAProxy 2.8 to 3.1 then never close the session. So the
 * client connections are reset directly, and `shutdown sessions` is only the fallback.
 */
static int disconnect_clients(const struct ocf_context *context, const char *socket,
                              const struct strlist *servers, char *sessions)
{
    cleanup_free char *log = haproxy_log_path(context);
    const struct haproxy_server server = {.log_path = log};
    pid_t worker = haproxy_worker_pid(sessions);
    struct haproxy_client client;
    bool needs_fallback = false;
    int count = 0, rc;

    if (!worker)
        return 0;
    /* The PID comes from the unprivileged worker, so it is verified before each reset. */
    while (haproxy_is_ours(&server, worker) &&
           haproxy_route_next_client(&sessions, servers, &client)) {
        rc = connection_reset(worker, client.fd, client.address);
        if (rc == 0)
            count++;
        else if (rc == -ENOSYS || rc == -EPERM)
            needs_fallback = true;
    }
    rc = needs_fallback ? shutdown_sessions(socket, servers) : 0;
    return rc ? rc : count;
}

static int send_commands(const struct ocf_context *context, const char *socket,
                         const struct haproxy_route *route)
{
    cleanup_free char *up = strlist_join((const char *const *)route->up.item, "", "");
    cleanup_free char *down = strlist_join((const char *const *)route->down.item, "", "");
    /* Clients are waiting, so the same request also lists their sessions. */
    cleanup_free char *commands =
        xasprintf("%s%sshow info%s", up, down, route->to_disconnect.count ? ";show sess" : "");
    cleanup_free char *reply = NULL;
    int rc;

    if (!*up && !*down && !route->to_disconnect.count)
        return 0;
    rc = haproxy_request(socket, commands, deadline_in(REQUEST_MS), &reply);
    if (rc)
        return rc;
    return disconnect_clients(context, socket, &route->to_disconnect, reply);
}

static bool is_gated(const struct haproxy_updater *updater, const char *resource)
{
    return !str_is_empty(strlist_lookup(&updater->gated, resource));
}

/*
 * Since version 2.9, HAProxy changes a port in the background. Clients are therefore disconnected
 * by a later request. Returns their number, or -errno.
 */
static int change_ports(const struct ocf_context *context, const struct haproxy_route *changes)
{
    cleanup_free char *socket = haproxy_socket(context);
    int rc = send_commands(context, socket, &(struct haproxy_route){.up = changes->up});

    if (rc < 0)
        return rc;
    return send_commands(context, socket,
                         &(struct haproxy_route){.to_disconnect = changes->to_disconnect});
}

/* Completes a redirection that HAProxy has been seen to have. Returns 0 or -errno. */
static int complete_redirection(const struct haproxy_updater *updater, const char *resource,
                                const struct haproxy_redirects *redirects,
                                const struct haproxy_stat *stat)
{
    const struct ocf_context *context = updater->context;
    cleanup_free char *socket = haproxy_socket(context), *reply = NULL;
    cleanup_free char *log = haproxy_log_path(context);
    cleanup_haproxy_route struct haproxy_route changes = {0};
    int rc =
        haproxy_request(socket, "show info;show servers state", deadline_in(REQUEST_MS), &reply);
    pid_t worker = rc ? 0 : haproxy_worker_pid(reply);

    if (!worker)
        return -EAGAIN;
    haproxy_redirects_plan_checks(stat, reply, &changes);
    rc = send_commands(context, socket, &changes);
    if (rc < 0 || is_gated(updater, resource))
        return rc;
    return haproxy_redirects_reset_old_workers(redirects, resource,
                                               &(struct haproxy_server){.log_path = log}, worker);
}

/*
 * Points the resource's write backends at the gates or back at the servers. A later update verifies
 * the result, and only that one marks the resource as gated. Returns 0 or -errno.
 */
static int update_redirects(struct haproxy_updater *updater, const struct haproxy_primary *primary,
                            struct haproxy_redirects *redirects, const struct haproxy_stat *stat,
                            const struct haproxy_route *route)
{
    const char *resource = primary->announcement.resource;
    cleanup_haproxy_route struct haproxy_route changes = {0};
    bool is_redirected =
        haproxy_redirects_plan(redirects, stat, primary, &route->writers, &changes);
    int rc;

    if (!is_redirected || route->has_unknown_writer)
        strlist_assign(&updater->gated, xasprintf("%s=", resource));
    updater->had_redirects |= redirects->first != NULL;
    if (!updater->had_redirects)
        return 0;
    /* A port that is not on record could not be changed back. */
    rc = haproxy_redirects_save(updater->context->run_dir, redirects);
    if (rc && redirects->has_grown)
        return rc;
    rc = change_ports(updater->context, &changes);
    if (rc < 0)
        return rc;

    /* After a promotion, clients are waiting. */
    if (!is_redirected || route->has_unknown_writer || updater->running->trigger == ROUTE_PROMOTION)
        return 0;
    if (complete_redirection(updater, resource, redirects, stat) == 0)
        strlist_assign(&updater->gated, xasprintf("%s=yes", resource));
    return 0;
}

/* Returns the number of clients that were disconnected, or -errno. */
static int update_resource(struct haproxy_updater *updater, size_t index,
                           enum route_trigger trigger, struct haproxy_route *route)
{
    cleanup_free char *socket = haproxy_socket(updater->context), *reply = NULL, *names = NULL;
    cleanup_haproxy_stat struct haproxy_stat stat = {0};
    cleanup_haproxy_redirects struct haproxy_redirects redirects = {0};
    cleanup_strlist struct strlist write_backends = {0};
    const struct haproxy_primary *primary = &updater->running->primary[index];
    const struct haproxy_route_request request = {
        .primary = primary,
        .all = updater->running->primary,
        .count = updater->running->count,
        .write_backends = &write_backends,
        .backend = updater->backend,
        .trigger = trigger,
        .is_draining = clock_ms() < primary->drain_until_ms,
        .lets_sessions_finish = clock_ms() < primary->finish_by_ms};
    int rc = haproxy_request(socket, "show stat", deadline_in(REQUEST_MS), &reply);

    if (rc)
        return rc;
    rc = haproxy_stat_read(reply, &stat);
    if (rc)
        return rc;
    names = state_file_read(updater->context->run_dir, WRITE_BACKENDS_FILE);
    strlist_split(names ? names : "", &write_backends);
    haproxy_redirects_load(updater->context->run_dir, &redirects);
    haproxy_redirects_resolve(&redirects, &stat);
    haproxy_route_plan(&stat, &request, route);
    rc = trigger == ROUTE_DRAIN ? 0 : update_redirects(updater, primary, &redirects, &stat, route);
    if (rc)
        return rc;

    bool may_wait = request.is_draining && clock_ms() < updater->running->queued_ms + CHECK_WAIT_MS;

    if (route->has_running_check && may_wait)
        return -EINPROGRESS;
    return send_commands(updater->context, socket, route);
}

static void log_update(const struct haproxy_primary *primary, const struct haproxy_route *route,
                       int rc)
{
    cleanup_free char *backends = strlist_join((const char *const *)route->backends.item, " ", " ");
    const struct announcement *announcement = &primary->announcement;

    if (rc < 0)
        log_info("%s is the primary of %s; could not update HAProxy: %s",
                 announcement->server[0].node, announcement->resource, strerror(-rc));
    else if (primary->state == PRIMARY_ELECTED)
        log_info("%s is the primary of %s; backends switched: %s; clients disconnected: %d",
                 announcement->server[0].node, announcement->resource,
                 *backends ? backends : "none", rc);
    else
        log_info("%s has no primary; backends blocked: %s; clients disconnected: %d",
                 announcement->resource, backends, rc);
}

/* This collects the results of one update over all resources. */
struct update_result {
    struct strlist served, servers, blocked;
    char *mixed, *failed_check;
    bool is_incomplete;
};

static void collect(struct update_result *result, const char *resource, struct haproxy_route *route)
{
    if (!result->mixed)
        result->mixed = steal_pointer(&route->mixed);
    if (!result->failed_check)
        result->failed_check = steal_pointer(&route->failed_check);
    if (route->has_servers)
        strlist_add(&result->served, xstrdup(resource));
    strlist_add(&result->servers, strlist_join((const char *const *)route->servers.item, "", ""));
    strlist_add(&result->blocked, strlist_join((const char *const *)route->blocked.item, "", ""));
}

/*
 * Saves the results of a periodic run. After a reload every server is up for a moment, so a backend
 * is mixed if two runs find it so.
 */
static void write_periodic_state(struct haproxy_updater *updater,
                                 const struct update_result *result)
{
    const struct ocf_context *context = updater->context;
    cleanup_free char *served = strlist_join((const char *const *)result->served.item, " ", " ");

    (void)state_file_write(context->run_dir, FAILED_CHECK_FILE, result->failed_check);
    (void)state_file_write(context->run_dir, MIXED_BACKEND_FILE,
                           updater->was_mixed ? result->mixed : NULL);
    updater->was_mixed = result->mixed;
    if (result->is_incomplete)
        return;
    if (*served)
        (void)state_file_write(context->run_dir, SERVED_RESOURCES_FILE, served);
    /* These lists do not change with the primary, so a failover never waits for the disk. */
    if (dir_make(context->state_dir, 0700))
        return;
    (void)state_file_write_lines(context->state_dir, SERVERS_FILE, &result->servers);
    haproxy_redirects_copy(context->run_dir, context->state_dir);
}

static int update_run(void *data)
{
    struct haproxy_updater *updater = data;
    const struct update *update = updater->running;
    struct update_result result = {0};

    for (size_t i = 0; i < update->count; i++) {
        cleanup_haproxy_route struct haproxy_route route = {0};
        enum route_trigger trigger =
            update->trigger == ROUTE_PROMOTION && i > 0 ? ROUTE_VERIFY : update->trigger;
        int rc = update_resource(updater, i, trigger, &route);
        bool has_blocked_servers = rc >= 0 && route.down.count;

        if (trigger == ROUTE_PROMOTION || has_blocked_servers)
            log_update(&update->primary[i], &route, rc);
        collect(&result, update->primary[i].announcement.resource, &route);
        if (rc < 0)
            result.is_incomplete = true;
    }
    if (!result.is_incomplete)
        (void)state_file_write_lines(updater->context->run_dir, BLOCKED_FILE, &result.blocked);
    if (update->trigger == ROUTE_PERIODIC)
        write_periodic_state(updater, &result);
    strlist_clear(&result.served);
    strlist_clear(&result.servers);
    strlist_clear(&result.blocked);
    free(result.mixed);
    free(result.failed_check);
    return result.is_incomplete ? -EAGAIN : 0;
}

/* Adds drained servers to the blocked ones, so that they are released if this daemon dies. */
static void record_drained(const struct ocf_context *context, const struct haproxy_route *route)
{
    cleanup_strlist struct strlist lines = {0};
    char *known = state_file_read(context->run_dir, BLOCKED_FILE);

    strlist_add(&lines, known ? known : xstrdup(""));
    for (size_t i = 0; i < route->blocked.count; i++) {
        if (!strstr(lines.item[0], route->blocked.item[i]))
            strlist_add(&lines, xstrdup(route->blocked.item[i]));
    }
    if (lines.count > 1)
        (void)state_file_write_lines(context->run_dir, BLOCKED_FILE, &lines);
}

static int drain_run(void *data)
{
    struct haproxy_updater *updater = data;
    int rc;

    do {
        cleanup_haproxy_route struct haproxy_route route = {0};

        rc = update_resource(updater, 0, ROUTE_DRAIN, &route);
        if (rc != -EINPROGRESS)
            record_drained(updater->context, &route);
        updater->running->has_drained = rc >= 0 && route.blocked.count;
    } while (rc == -EINPROGRESS && deadline_sleep(deadline_in(CHECK_WAIT_MS), 1));
    return rc < 0 ? rc : 0;
}

static int poll_run(void *data)
{
    struct haproxy_updater *updater = data;

    for (size_t i = 0; i < ARRAY_SIZE(updater->polls); i++) {
        struct poll *poll = &updater->polls[i];

        if (poll->resource)
            poll->rc = cib_primary_of(poll->resource, deadline_in(CIB_MS), &poll->node);
    }
    return 0;
}

/* ---- event loop ---- */

/* Sends a message to the group. Returns false if that is not possible now. */
static bool send_message(struct haproxy_updater *updater, const char *text)
{
    return cpg_group_send(updater->group, text, strlen(text)) == 0;
}

/* Lists the gated resources in <haproxy>-synchronous. The update thread must be idle. */
static void publish_gated(const struct haproxy_updater *updater)
{
    cleanup_free char *name = xasprintf("%s-synchronous", updater->context->instance),
                      *value = NULL;
    cleanup_strlist struct strlist resources = {0};

    for (size_t i = 0; i < updater->primaries.count; i++) {
        const char *resource = updater->primaries.primary[i].announcement.resource;

        if (is_gated(updater, resource))
            strlist_add(&resources, xstrdup(resource));
    }
    value = strlist_join((const char *const *)resources.item, " ", " ");
    attr_manager_set(updater->attributes, name, *value ? value : NULL, 0);
}

static void start_next_update(void *data, int rc)
{
    struct haproxy_updater *updater = data;

    if (worker_busy(updater->update_worker))
        return;
    if (updater->gated.count)
        publish_gated(updater);
    /* HAProxy is probably restarting, with a list of blocked servers that may be out of date. */
    if (rc && !loop_timer_is_running(updater->verify))
        loop_timer_start(updater->verify, VERIFY_MS);
    if (updater->running && updater->running->reply) {
        cleanup_free char *reply =
            xasprintf("%s%s", updater->running->reply,
                      updater->running->has_drained ? DRAIN_REPLY_DRAINED : "");

        (void)send_message(updater, reply);
        free(updater->running->reply);
    }
    free(updater->running);
    updater->running = updater->queue;
    if (!updater->running)
        return;
    updater->queue = updater->running->next;
    (void)worker_start(updater->update_worker,
                       updater->running->trigger == ROUTE_DRAIN ? drain_run : update_run,
                       start_next_update);
}

/*
 * Queues an update of all resources, beginning with `first`, which is one of them. `reply` is NULL
 * or a message that is sent to the group afterwards.
 */
static void queue_update(struct haproxy_updater *updater, enum route_trigger trigger,
                         const struct haproxy_primary *first, const char *reply)
{
    const struct haproxy_primaries *all = &updater->primaries;
    struct update *update, **last = &updater->queue;

    if (!all->count)
        return;
    update = xcalloc(1, sizeof(*update) + all->count * sizeof(all->primary[0]));
    update->trigger = trigger;
    update->reply = reply ? xstrdup(reply) : NULL;
    update->queued_ms = clock_ms();
    update->count = all->count;
    for (size_t i = 0; i < all->count; i++)
        update->primary[i] = all->primary[((size_t)(first - all->primary) + i) % all->count];
    while (*last)
        last = &(*last)->next;
    *last = update;
    start_next_update(updater, 0);
}

static void verify_after(struct haproxy_updater *updater, int64_t delay_ms)
{
    updater->verify_runs = VERIFY_RUNS;
    loop_timer_start(updater->verify, delay_ms);
}

static void on_verify_timer(void *data)
{
    struct haproxy_updater *updater = data;

    if (!updater->queue)
        queue_update(updater, ROUTE_VERIFY, updater->primaries.primary, NULL);
    if (updater->verify_runs > 0)
        updater->verify_runs--;
    if (updater->verify_runs > 0)
        loop_timer_start(updater->verify, VERIFY_MS);
}

/* Stops new connections to a primary that is about to close its clients, and confirms that. */
static void handle_drain_request(struct haproxy_updater *updater, const char *resource,
                                 uint64_t epoch, uint64_t number)
{
    const struct haproxy_primary *primary =
        haproxy_primaries_drain(&updater->primaries, resource, epoch, clock_ms() + DRAIN_MS);
    cleanup_free char *reply = xasprintf(DRAIN_REPLY, resource, number);

    if (!primary) {
        (void)send_message(updater, reply);
        return;
    }
    queue_update(updater, ROUTE_DRAIN, primary, reply);
    verify_after(updater, DRAIN_MS);
}

/* Stops new connections to a server that has exited or become a replica. */
static void handle_resignation(struct haproxy_updater *updater, const char *resource,
                               uint64_t epoch)
{
    struct haproxy_primary *primary =
        haproxy_primaries_resign(&updater->primaries, resource, epoch);

    if (!primary)
        return;
    primary->finish_by_ms = clock_ms() < primary->drain_until_ms ? clock_ms() + FINISH_MS : 0;
    primary->drain_until_ms = 0;
    queue_update(updater, ROUTE_DRAIN, primary, NULL);
    verify_after(updater, SUCCESSOR_MS);
}

/* Switches to an announced primary. Any other message, or an outdated one, is ignored. */
static void handle_announcement(void *data, const void *bytes, size_t length)
{
    struct haproxy_updater *updater = data;
    const struct haproxy_primary *changed;
    struct announcement announcement;

    if (announcement_read(bytes, length, &announcement))
        return;
    changed = haproxy_primaries_announce(&updater->primaries, &announcement);
    if (!changed)
        return;
    queue_update(updater, ROUTE_PROMOTION, changed, NULL);
    verify_after(updater, VERIFY_MS);
}

static void on_message(void *data, struct cpg_group_member from, const void *bytes, size_t length)
{
    struct haproxy_updater *updater = data;
    cleanup_free char *text = strndup(bytes, length);
    char resource[ANNOUNCEMENT_NAME_SIZE];
    uint64_t epoch, number;

    if (resignation_read(bytes, length, resource, &epoch))
        handle_resignation(updater, resource, epoch);
    else if (sscanf(text, DRAIN_REQUEST_SCAN, resource, &epoch, &number) == 3)
        handle_drain_request(updater, resource, epoch, number);
    else
        handle_announcement(updater, bytes, length);
}

static void send_hello(struct haproxy_updater *updater)
{
    if (updater->needs_hello && send_message(updater, DRAIN_HELLO))
        updater->needs_hello = false;
}

static void on_membership(void *data, const uint32_t *nodes, size_t count)
{
    struct haproxy_updater *updater = data;

    haproxy_primaries_unconfirm(&updater->primaries, false);
    updater->needs_hello = true;
    send_hello(updater);
}

static void on_corosync_lost(void *data, int rc)
{
    struct haproxy_updater *updater = data;

    haproxy_primaries_unconfirm(&updater->primaries, true);
}

static void poll_done(void *data, int rc)
{
    struct haproxy_updater *updater = data;

    for (size_t i = 0; i < updater->primaries.count; i++) {
        struct haproxy_primary *primary = &updater->primaries.primary[i];
        struct poll *poll = &updater->polls[i];
        bool has_reply = !rc && poll->resource && (poll->rc == 0 || poll->rc == -ENOENT);

        if (has_reply && haproxy_primary_polled(primary, poll->rc == 0, poll->node))
            verify_after(updater, 0);
        free(poll->resource);
        free(poll->node);
        *poll = (struct poll){0};
    }
}

/*
 * Polls Pacemaker for the unconfirmed primaries. In a healthy cluster every primary is confirmed,
 * and Pacemaker is not polled.
 */
static void poll_unconfirmed(struct haproxy_updater *updater)
{
    bool is_overdue = clock_ms() >= updater->polled_ms + SETTLED_MS;
    bool is_needed = false;

    if (worker_busy(updater->poll_worker))
        return;
    for (size_t i = 0; i < updater->primaries.count; i++) {
        const struct haproxy_primary *primary = &updater->primaries.primary[i];

        if (primary->is_confirmed)
            continue;
        if (haproxy_primary_is_settled(primary) && !is_overdue)
            continue;
        updater->polls[i].resource = xstrdup(primary->announcement.resource);
        is_needed = true;
    }
    if (!is_needed)
        return;
    if (is_overdue)
        updater->polled_ms = clock_ms();
    (void)worker_start(updater->poll_worker, poll_run, poll_done);
}

static void on_periodic_timer(void *data)
{
    struct haproxy_updater *updater = data;

    if (!worker_busy(updater->update_worker) && !updater->verify_runs)
        queue_update(updater, ROUTE_PERIODIC, updater->primaries.primary, NULL);
    send_hello(updater);
    poll_unconfirmed(updater);
    loop_timer_start(updater->periodic, PERIODIC_MS);
}

/* Creates the list of write backends if it is missing, as it is for an HAProxy started by 1.0.0. */
static void ensure_write_backends(const struct ocf_context *context,
                                  const struct haproxy_params *params)
{
    cleanup_free char *names = state_file_read(context->run_dir, WRITE_BACKENDS_FILE);

    if (names)
        return;
    names = haproxy_write_backends_text(params);
    (void)state_file_write(context->run_dir, WRITE_BACKENDS_FILE, names);
}

void haproxy_updater_open(struct loop *loop, const struct ocf_context *context,
                          const struct haproxy_params *params, struct attr_manager *attributes)
{
    static const struct cpg_group_events events = {
        .message = on_message, .members = on_membership, .down = on_corosync_lost};
    struct haproxy_updater *updater = xcalloc(1, sizeof(*updater));
    cleanup_free char *servers = state_file_read(context->state_dir, SERVERS_FILE);

    ensure_write_backends(context, params);
    haproxy_primaries_restore(&updater->primaries, servers);
    updater->context = context;
    updater->attributes = attributes;
    updater->backend = params->backend;
    updater->update_worker = worker_new(loop, updater);
    updater->poll_worker = worker_new(loop, updater);
    updater->verify = loop_timer_new(loop, on_verify_timer, updater);
    updater->periodic = loop_timer_new(loop, on_periodic_timer, updater);
    loop_timer_start(updater->periodic, PERIODIC_MS);
    updater->group = cpg_group_open(loop, HELPER_CPG_GROUP, &events, updater);
    relay_listen(loop, context->run_dir, handle_announcement, updater);
}
