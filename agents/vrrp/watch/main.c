// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * vrrp-watch is the helper daemon that runs next to each keepalived in a cluster. It decides
 * whether the node may hold the virtual IP, and resets the previous holder's clients when it
 * arrives.
 *
 * If the daemon fails, keepalived continues with the last verdict, and the next monitor starts a
 * new daemon. The daemon exits by itself when it leaves the recovery of keepalived to Pacemaker.
 */
#include "agents/vrrp/watch/adverts.h"
#include "agents/vrrp/watch/fitness.h"
#include "agents/vrrp/watch/group.h"
#include "agents/vrrp/watch/supervisor.h"
#include "agents/vrrp/watch/tickle.h"
#include "lib/base/log.h"
#include "lib/base/str.h"
#include "lib/ha/resource/helper.h"
#include "lib/ha/routing/vip_clients.h"
#include "lib/ha/routing/vrrp.h"
#include <string.h>

/* After a planned move, the previous holder still delivers pending replies for this long. */
constexpr int LAST_REPLIES_MS = 1000;

/* The status of the old and the new holder then reaches the scheduler as one change. */
constexpr int DAMPENING_MS = 200;

struct vrrp_watch {
    struct ocf_context context;
    struct vrrp_params params;
    struct keepalived keepalived;
    struct vrrp_view view;
    struct eligibility eligibility;
    bool is_eligible; /* As written for keepalived. */
    const char *logged_obstacle;
    char *status_name;

    struct loop *loop;
    struct loop_timer *timer, *reset_timer;
    struct adverts adverts;
    struct supervisor supervisor;
    struct fitness_monitor *fitness;
    struct vrrp_group *group;
    struct tickler *tickler;
    struct attr_manager *attributes;
};

static void on_address_moved(struct vrrp_watch *watch)
{
    const char *ip = watch->keepalived.router.ip;
    bool holds = watch->view.self.holds;

    log_notice("%s %s this node", ip, holds ? "is on" : "has left");
    if (holds) {
        loop_timer_stop(watch->reset_timer);
        tickler_start(watch->tickler, vrrp_group_connections(watch->group),
                      watch->adverts.resigned_ms + LAST_REPLIES_MS - clock_ms());
    } else {
        tickler_stop(watch->tickler);
        loop_timer_start(watch->reset_timer, LAST_REPLIES_MS);
    }
}

/* The next holder does not know the newest clients, and they may never get their reply here. */
static void on_reset_timer(void *data)
{
    const struct vrrp_watch *watch = data;

    vip_clients_reset(watch->keepalived.router.ip);
}

static void log_verdict(struct vrrp_watch *watch, const char *obstacle)
{
    if (str_eq(obstacle, watch->logged_obstacle))
        return;
    watch->logged_obstacle = obstacle;
    if (obstacle)
        log_notice("this node may not hold the virtual IP, because %s", obstacle);
    else
        log_notice("this node may hold the virtual IP");
}

/* A write that fails is repeated with the next update. */
static void set_eligible(struct vrrp_watch *watch, bool is_eligible)
{
    if (is_eligible != watch->is_eligible && !keepalived_set_eligible(&watch->context, is_eligible))
        watch->is_eligible = is_eligible;
}

static void update(void *data)
{
    struct vrrp_watch *watch = data;
    bool held = watch->view.self.holds;
    const char *unfit_reason = fitness_monitor_read(watch->fitness, &watch->view.self);

    adverts_read(&watch->adverts, &watch->view);
    if (watch->view.self.holds != held)
        on_address_moved(watch);
    eligibility_update(&watch->eligibility, &watch->view, clock_ms());
    set_eligible(watch, !watch->eligibility.obstacle);
    log_verdict(watch, unfit_reason ? unfit_reason : watch->eligibility.obstacle);
    attr_manager_set(watch->attributes, watch->status_name, watch->eligibility.status,
                     DAMPENING_MS);
    vrrp_group_publish(watch->group);
}

static void on_timer(void *data)
{
    struct vrrp_watch *watch = data;

    update(watch);
    if (supervisor_check(&watch->supervisor, !watch->eligibility.obstacle, watch->view.self.holds))
        loop_stop(watch->loop);
    loop_timer_start(watch->timer, SUPERVISOR_INTERVAL_MS);
}

/* Returns the name of the node that holds the address as far as this node can observe, or NULL. */
static const char *observed_holder(const struct vrrp_view *view)
{
    const struct vrrp_member *latest = nullptr;

    if (view->self.holds)
        return view->self.name;
    for_each_peer (peer, view) {
        if (!latest || peer->advert_ms > latest->advert_ms)
            latest = peer;
    }
    return latest && latest->advert_ms > clock_ms() - VRRP_HOLDER_DOWN_MS ? latest->name : nullptr;
}

static void on_request(void *data, struct request *request, const char *line)
{
    struct vrrp_watch *watch = data;
    cleanup_free char *reply = nullptr;
    const char *holder;

    if (!str_starts(line, VRRP_HOLDER_REQUEST)) {
        request_reply(request, str_starts(line, "ping") ? "done" : "refused unknown request");
        return;
    }
    update(watch);
    holder = observed_holder(&watch->view);
    reply = holder ? xasprintf("done %s", holder) : xstrdup("done");
    request_reply(request, reply);
}

static int open_modules(void *data)
{
    struct vrrp_watch *watch = data;
    struct router *router = &watch->keepalived.router;
    struct vrrp_member *self = &watch->view.self;
    cleanup_free char *socket_path = helper_path(&watch->context, "sock");
    struct request_server *server;
    int rc = router_load(&watch->context, router);

    if (rc)
        return rc;
    snprintf(self->name, sizeof(self->name), "%s", watch->context.node);
    memcpy(self->source, router->source, sizeof(self->source));
    watch->is_eligible = keepalived_is_eligible(&watch->context);
    watch->eligibility.is_deferring = !watch->is_eligible;
    rc = adverts_open(&watch->adverts, router);
    if (rc)
        return rc;
    rc = fitness_monitor_open(watch->loop, &watch->keepalived, watch->params.haproxy, update, watch,
                              &watch->fitness);
    if (rc)
        return rc;
    supervisor_open(&watch->supervisor, &watch->keepalived);
    watch->group = vrrp_group_open(watch->loop, &watch->keepalived, &watch->view, update, watch);
    watch->tickler = tickler_open(watch->loop, router);
    watch->reset_timer = loop_timer_new(watch->loop, on_reset_timer, watch);
    watch->status_name = xasprintf("%s-status", watch->context.instance);
    watch->attributes = helper_attributes_open(watch->loop, watch->status_name);
    watch->timer = loop_timer_new(watch->loop, on_timer, watch);
    loop_timer_start(watch->timer, SUPERVISOR_INTERVAL_MS);
    return request_server_open(watch->loop, socket_path, on_request, watch, &server);
}

int main(int argc, char **argv)
{
    static struct vrrp_watch watch;
    int rc;

    if (!helper_init(argc, argv, "vrrp", &watch.context))
        return 2;
    if (helper_params_read(&watch.context, vrrp_param_table, &watch.params) < 0)
        return 1;
    watch.keepalived.context = &watch.context;
    watch.keepalived.binary = xstrdup(keepalived_binary(&watch.params));
    rc = helper_run(&watch.loop, open_modules, &watch);
    if (rc)
        log_error("vrrp-watch cannot start: %s", strerror(-rc));
    return rc ? 1 : 0;
}
