// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Keeps HAProxy's write backends on the elected primary, and disconnects the clients of other
 * servers. primaries.c tracks the primary, and route.c decides what to change. Messages arrive on
 * the event loop, in the order of the CPG group. One thread updates HAProxy, and another polls
 * Pacemaker, so that a slow CIB never delays a failover.
 */
#include "haproxy/haproxy.h"

#include "common/blocked.h"
#include "lib/base/log.h"
#include "lib/corosync/cpg_group.h"
#include "lib/pacemaker/cib.h"
#include <errno.h>
#include <string.h>

#define TELL_MS     1000 /* The timeout of each request to HAProxy. */
#define PERIODIC_MS 2000
#define CIB_MS      5000
#define SETTLED_MS  10000 /* The interval between polls once Pacemaker's replies agree. */
/* A successor normally announces itself within this time, and one update then does everything. */
#define SUCCESSOR_MS 250
/* A health check in flight, or a concurrent reload, can undo an update. So it is verified. */
#define VERIFY_MS   200
#define VERIFY_RUNS 5

/* An update of HAProxy works on a snapshot of all resources. A promoted one comes first. */
struct update {
    struct update *next;
    enum route_trigger trigger;
    size_t count;
    struct haproxy_primary primary[];
};

struct haproxy_follow {
    const struct ocf_context *context;
    const char *backend;
    struct haproxy_primaries primaries;
    struct loop_timer *periodic, *verify;
    int verify_runs; /* This many are still to come. */

    struct worker *updater;
    struct update *queue;
    struct update *running; /* This and the next field belong to the updater's thread. */
    bool was_mixed;

    struct worker *poller;
    int64_t polled_ms;
    struct poll { /* These belong to the poller's thread while it runs. */
        char *resource, *node;
        int rc;
    } polls[ANNOUNCEMENT_RESOURCES_MAX];
};

/* ---- on the thread ---- */

/*
 * Clients of the former leader have to connect anew. `shutdown sessions` does not reach those whom
 * HAProxy holds back since that server refused them: it tries it again a second later, up to three
 * times. HAProxy 2.8 to 3.1 even forget them then, and never end the session. So the clients' own
 * connections are reset, which ends any session at once. Returns how many, or -errno.
 *
 * The worker says which connections those are, and of which process. So that must be one of
 * HAProxy's.
 */
static int disconnect_clients(const struct ocf_context *context, const char *socket,
                              const struct strlist *left, char *sessions)
{
    cleanup_free char *log = xasprintf("%s/haproxy.log", context->run_dir);
    const struct haproxy_server server = {.log_path = log};
    pid_t worker = haproxy_worker(sessions);
    struct haproxy_client client;
    int count = 0, failed = 0, rc = 0;

    while (worker && haproxy_is_ours(&server, worker) &&
           haproxy_route_client(&sessions, left, &client)) {
        rc = connection_reset(worker, client.fd, client.address);
        count += rc == 0;
        failed += rc == -ENOSYS || rc == -EPERM;
    }
    rc = 0;
    for (size_t i = 0; failed && !rc && i < left->count; i++) {
        cleanup_free char *end = xasprintf("shutdown sessions server %s", left->item[i]);
        cleanup_free char *answer = NULL;

        rc = haproxy_ask(socket, end, deadline_in(TELL_MS), &answer);
    }
    return rc ? rc : count;
}

static int send_commands(const struct ocf_context *context, const char *socket,
                         const struct haproxy_route *route)
{
    cleanup_free char *up = strlist_join((const char *const *)route->up.item, "", "");
    cleanup_free char *down = strlist_join((const char *const *)route->down.item, "", "");
    /* Clients are waiting, so the same request also lists their sessions. */
    cleanup_free char *commands =
        xasprintf("%s%sshow info%s", up, down, route->left.count ? ";show sess" : "");
    cleanup_free char *reply = NULL;
    int rc;

    if (!*up && !*down && !route->left.count)
        return 0;
    rc = haproxy_ask(socket, commands, deadline_in(TELL_MS), &reply);
    if (rc)
        return rc;
    return disconnect_clients(context, socket, &route->left, reply);
}

/* Returns the number of clients that were disconnected, or -errno. */
static int update_resource(const struct haproxy_follow *follow, size_t index,
                           enum route_trigger trigger, struct haproxy_route *route)
{
    cleanup_free char *socket = haproxy_socket(follow->context), *reply = NULL, *names = NULL;
    cleanup_haproxy_stat struct haproxy_stat stat = {0};
    cleanup_strlist struct strlist write_backends = {0};
    const struct haproxy_route_request request = {.primary = &follow->running->primary[index],
                                                  .all = follow->running->primary,
                                                  .count = follow->running->count,
                                                  .write_backends = &write_backends,
                                                  .backend = follow->backend,
                                                  .trigger = trigger};
    int rc = haproxy_ask(socket, "show stat", deadline_in(TELL_MS), &reply);

    if (rc)
        return rc;
    rc = haproxy_stat_read(reply, &stat);
    if (rc)
        return rc;
    names = state_file_read(follow->context->run_dir, WRITE_BACKENDS_FILE);
    strlist_split(names ? names : "", &write_backends);
    haproxy_route_plan(&stat, &request, route);
    return send_commands(follow->context, socket, route);
}

static void log_update(const struct haproxy_primary *primary, const struct haproxy_route *route,
                       int rc)
{
    cleanup_free char *backends = strlist_join((const char *const *)route->backends.item, " ", " ");
    const struct announcement *news = &primary->news;

    if (rc < 0)
        log_info("%s leads %s; HAProxy could not be told: %s", news->server[0].node, news->resource,
                 strerror(-rc));
    else if (primary->state == PRIMARY_ELECTED)
        log_info("%s leads %s; backends that follow: %s; clients disconnected: %d",
                 news->server[0].node, news->resource, *backends ? backends : "none", rc);
    else
        log_info("%s has no primary; backends blocked: %s; clients disconnected: %d",
                 news->resource, backends, rc);
}

/* This collects the results of one update over all resources. */
struct update_result {
    struct strlist served, servers, blocked;
    char *mixed, *fails;
    bool is_incomplete;
};

static void collect(struct update_result *result, const char *resource, struct haproxy_route *route)
{
    if (!result->mixed)
        result->mixed = steal_pointer(&route->mixed);
    if (!result->fails)
        result->fails = steal_pointer(&route->fails);
    if (route->serves)
        strlist_add(&result->served, xstrdup(resource));
    strlist_add(&result->servers, strlist_join((const char *const *)route->servers.item, "", ""));
    strlist_add(&result->blocked, strlist_join((const char *const *)route->blocked.item, "", ""));
}

static void write_list(const char *directory, const char *name, const struct strlist *lines)
{
    cleanup_free char *text = strlist_join((const char *const *)lines->item, "", "");

    (void)state_file_write(directory, name, *text ? text : NULL);
}

/* After a reload every server is up for a moment, so a backend is mixed if two runs find it so. */
static void write_periodic_notes(struct haproxy_follow *follow, const struct update_result *result)
{
    const struct ocf_context *context = follow->context;
    cleanup_free char *served = strlist_join((const char *const *)result->served.item, " ", " ");

    (void)state_file_write(context->run_dir, FAILED_CHECK_FILE, result->fails);
    (void)state_file_write(context->run_dir, "mixed", follow->was_mixed ? result->mixed : NULL);
    follow->was_mixed = result->mixed;
    if (result->is_incomplete)
        return;
    if (*served)
        (void)state_file_write(context->run_dir, SERVED_RESOURCES_FILE, served);
    /* This list does not depend on who is primary, so a failover never waits for the disk. */
    if (dir_make(context->state_dir, 0700) == 0)
        write_list(context->state_dir, SERVERS_FILE, &result->servers);
}

static int update_run(void *data)
{
    struct haproxy_follow *follow = data;
    const struct update *update = follow->running;
    struct update_result result = {0};

    for (size_t i = 0; i < update->count; i++) {
        cleanup_haproxy_route struct haproxy_route route = {0};
        enum route_trigger trigger =
            update->trigger == ROUTE_PROMOTION && i > 0 ? ROUTE_VERIFY : update->trigger;
        int rc = update_resource(follow, i, trigger, &route);

        if (trigger == ROUTE_PROMOTION || (rc >= 0 && route.down.count))
            log_update(&update->primary[i], &route, rc);
        collect(&result, update->primary[i].news.resource, &route);
        if (rc < 0)
            result.is_incomplete = true;
    }
    if (!result.is_incomplete)
        write_list(follow->context->run_dir, BLOCKED_FILE, &result.blocked);
    if (update->trigger == ROUTE_PERIODIC)
        write_periodic_notes(follow, &result);
    strlist_clear(&result.served);
    strlist_clear(&result.servers);
    strlist_clear(&result.blocked);
    free(result.mixed);
    free(result.fails);
    return result.is_incomplete ? -EAGAIN : 0;
}

static int poll_run(void *data)
{
    struct haproxy_follow *follow = data;

    for (size_t i = 0; i < ARRAY_SIZE(follow->polls); i++) {
        struct poll *poll = &follow->polls[i];

        if (poll->resource)
            poll->rc = cib_primary_of(poll->resource, deadline_in(CIB_MS), &poll->node);
    }
    return 0;
}

/* ---- on the loop ---- */

static void start_next_update(void *data, int rc)
{
    struct haproxy_follow *follow = data;

    if (worker_busy(follow->updater))
        return;
    /* HAProxy is probably restarting, with a list of blocked servers that may be out of date. */
    if (rc && !loop_timer_is_running(follow->verify))
        loop_timer_start(follow->verify, VERIFY_MS);
    free(follow->running);
    follow->running = follow->queue;
    if (!follow->running)
        return;
    follow->queue = follow->running->next;
    (void)worker_start(follow->updater, update_run, start_next_update);
}

/* `first` is the index of the resource to begin with. */
static void queue_update(struct haproxy_follow *follow, enum route_trigger trigger, size_t first)
{
    const struct haproxy_primaries *all = &follow->primaries;
    struct update *update, **last = &follow->queue;

    if (!all->count)
        return;
    update = xcalloc(1, sizeof(*update) + all->count * sizeof(all->primary[0]));
    update->trigger = trigger;
    update->count = all->count;
    for (size_t i = 0; i < all->count; i++)
        update->primary[i] = all->primary[(first + i) % all->count];
    while (*last)
        last = &(*last)->next;
    *last = update;
    start_next_update(follow, 0);
}

static void verify_after(struct haproxy_follow *follow, int64_t delay_ms)
{
    follow->verify_runs = VERIFY_RUNS;
    loop_timer_start(follow->verify, delay_ms);
}

static void on_verify_timer(void *data)
{
    struct haproxy_follow *follow = data;

    if (!follow->queue)
        queue_update(follow, ROUTE_VERIFY, 0);
    if (follow->verify_runs > 0)
        follow->verify_runs--;
    if (follow->verify_runs > 0)
        loop_timer_start(follow->verify, VERIFY_MS);
}

static void on_message(void *data, struct cpg_group_member from, const void *bytes, size_t length)
{
    struct haproxy_follow *follow = data;
    struct announcement news;

    if (announcement_read(bytes, length, &news) == 0) {
        const struct haproxy_primary *changed =
            haproxy_primaries_announce(&follow->primaries, &news);

        if (!changed)
            return;
        queue_update(follow, ROUTE_PROMOTION, (size_t)(changed - follow->primaries.primary));
        verify_after(follow, VERIFY_MS);
    } else if (resignation_read(bytes, length, news.resource, &news.epoch) &&
               haproxy_primaries_resign(&follow->primaries, news.resource, news.epoch)) {
        verify_after(follow, SUCCESSOR_MS);
    }
}

static void on_membership(void *data, const uint32_t *nodes, size_t count)
{
    struct haproxy_follow *follow = data;

    haproxy_primaries_doubt(&follow->primaries, false);
}

static void on_corosync_lost(void *data, int rc)
{
    struct haproxy_follow *follow = data;

    haproxy_primaries_doubt(&follow->primaries, true);
}

static void poll_done(void *data, int rc)
{
    struct haproxy_follow *follow = data;

    for (size_t i = 0; i < follow->primaries.count; i++) {
        struct haproxy_primary *primary = &follow->primaries.primary[i];
        struct poll *poll = &follow->polls[i];
        enum primary_state before = primary->state;
        bool has_reply = !rc && poll->resource && (poll->rc == 0 || poll->rc == -ENOENT);

        if (has_reply)
            haproxy_primary_polled(primary, poll->rc == 0, poll->node);
        if (primary->state != before)
            verify_after(follow, 0);
        free(poll->resource);
        free(poll->node);
        *poll = (struct poll){0};
    }
}

/* In a healthy cluster every primary is confirmed, and Pacemaker is not polled. */
static void poll_unconfirmed(struct haproxy_follow *follow)
{
    bool is_overdue = clock_ms() >= follow->polled_ms + SETTLED_MS;
    bool is_needed = false;

    if (worker_busy(follow->poller))
        return;
    for (size_t i = 0; i < follow->primaries.count; i++) {
        const struct haproxy_primary *primary = &follow->primaries.primary[i];

        if (primary->is_confirmed || (haproxy_primary_is_settled(primary) && !is_overdue))
            continue;
        follow->polls[i].resource = xstrdup(primary->news.resource);
        is_needed = true;
    }
    if (!is_needed)
        return;
    if (is_overdue)
        follow->polled_ms = clock_ms();
    (void)worker_start(follow->poller, poll_run, poll_done);
}

static void on_periodic_timer(void *data)
{
    struct haproxy_follow *follow = data;

    if (!worker_busy(follow->updater) && !follow->verify_runs)
        queue_update(follow, ROUTE_PERIODIC, 0);
    poll_unconfirmed(follow);
    loop_timer_start(follow->periodic, PERIODIC_MS);
}

/* An HAProxy that release 1.0.0 has started has no such file. */
static void ensure_write_backends(const struct ocf_context *context,
                                  const struct haproxy_params *params)
{
    cleanup_free char *names = state_file_read(context->run_dir, WRITE_BACKENDS_FILE);

    if (names)
        return;
    names = haproxy_write_backends_text(params);
    (void)state_file_write(context->run_dir, WRITE_BACKENDS_FILE, names);
}

void haproxy_follow_open(struct loop *loop, const struct ocf_context *context,
                         const struct haproxy_params *params)
{
    static const struct cpg_group_events events = {
        .message = on_message, .members = on_membership, .down = on_corosync_lost};
    struct haproxy_follow *follow = xcalloc(1, sizeof(*follow));
    cleanup_free char *servers = state_file_read(context->state_dir, SERVERS_FILE);

    ensure_write_backends(context, params);
    haproxy_primaries_restore(&follow->primaries, servers);
    follow->context = context;
    follow->backend = params->backend;
    follow->updater = worker_new(loop, follow);
    follow->poller = worker_new(loop, follow);
    follow->verify = loop_timer_new(loop, on_verify_timer, follow);
    follow->periodic = loop_timer_new(loop, on_periodic_timer, follow);
    loop_timer_start(follow->periodic, PERIODIC_MS);
    (void)cpg_group_open(loop, HELPER_CPG_GROUP, &events, follow);
}
