// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The node attributes of this server: its promotion score, `master-<redis>`, and its status for
 * people, `<redis>-status`. Each change has Pacemaker calculate anew, which takes it 50 ms, so only
 * scores are written while the role of primary moves. All are written again after the cluster has
 * changed.
 */
#include "watch/core/watch.h"

#include "lib/base/log.h"
#include "lib/pacemaker/cib.h"

#define STATUS_MS 500 /* a status lasts that long before it is written */

/* Two scores change within 4 ms when the role moves, each on its own node. They are gathered, since
 * Pacemaker would calculate once for each. */
#define GATHER_MS 8

/* Pacemaker deletes attributes for up to 2 s after the cluster has changed. */
#define REPEAT_MS   500
#define REPEATS_MAX 20
/* A repetition writes the attributes of all nodes, so only the watch of the first node does each.
 * The other watches do every fifth. */
#define REPEATS_TO_ONE 5

static struct {
    struct attr_manager *manager;
    char *score_name, *status_name;
    struct loop_timer *status_due;
    const char *status; /* written, or due; NULL: none */
    struct loop_timer *repeat_due;
    size_t repeats;     /* still to come */
    bool repeats_alone; /* the reason is this node's alone, so no other watch repeats */
} attributes;

void watch_status_write_score(int score)
{
    char text[16];

    if (score <= RANK_SCORE_NEVER)
        snprintf(text, sizeof(text), "%s", ATTR_MINUS_INFINITY);
    else
        snprintf(text, sizeof(text), "%d", score);
    attr_manager_set(attributes.manager, attributes.score_name, text, GATHER_MS);
}

bool watch_is_first(const struct protocol *p)
{
    const struct protocol_member *primary = protocol_writable_primary(p);

    for_each_member (p, m)
        if (m->in_group && m != primary)
            return m->id == p->config.self;
    return true;
}

/*
 * The CIB can lose attributes that the attribute manager takes for written (seen with Pacemaker
 * 2.1.5). After a heal the controller of the node that was cut off deletes those of all other
 * nodes. When a controller ends, the others delete its node's. So the manager is told to write all
 * that it knows again. What the CIB has already does not change.
 */
static void repeat_attributes(void *data)
{
    struct watch *watch = data;

    attributes.repeats--;
    if (attributes.repeats_alone || watch_is_first(&watch->protocol) ||
        attributes.repeats % REPEATS_TO_ONE == 0)
        attr_manager_repeat(attributes.manager);
    if (attributes.repeats > 0)
        loop_timer_start(attributes.repeat_due, REPEAT_MS);
    else
        attributes.repeats_alone = false;
}

void watch_status_repeat(void)
{
    attributes.repeats = REPEATS_MAX;
    loop_timer_start(attributes.repeat_due, REPEAT_MS);
}

static void controller_back(void *data)
{
    log_info("Pacemaker's controller is back");
    attributes.repeats_alone = true;
    watch_status_repeat();
}

static void write_status(void *data)
{
    struct watch *watch = data;
    const struct protocol *p = &watch->protocol;

    if (protocol_role_is_moving(p) || !protocol_is_idle(p)) {
        loop_timer_start(attributes.status_due, STATUS_MS);
        return;
    }
    attr_manager_set(attributes.manager, attributes.status_name, attributes.status, 0);
}

void watch_status_update(const struct watch *watch)
{
    const struct protocol *p = &watch->protocol;
    const char *status = report_status_names[watch->history.standing.status];
    uint64_t began_ms = watch->history.began_ms;

    /* A new watch says none before it has heard of its server, or has waited for that. */
    if (status == attributes.status || !began_ms ||
        (!attributes.status && p->server.state == MEMBER_SERVER_UNKNOWN &&
         p->now_ms < began_ms + PROTOCOL_UNKNOWN_MS))
        return;
    loop_timer_start(attributes.status_due, attributes.status ? STATUS_MS : 0);
    attributes.status = status;
}

void watch_status_warn(const struct watch *watch, const char *text)
{
    cleanup_free char *name = xasprintf("%s-warning", watch->context.instance);

    attr_manager_set(attributes.manager, name, text, 0);
}

void watch_status_open(struct watch *watch)
{
    const char *instance = watch->context.instance;

    attributes.score_name = xasprintf("master-%s", instance);
    attributes.status_name = xasprintf("%s-status", instance);
    attributes.status_due = loop_timer_new(watch->loop, write_status, watch);
    attributes.repeat_due = loop_timer_new(watch->loop, repeat_attributes, watch);
    attributes.manager = helper_attributes_open(watch->loop, "score and status");
    controller_open(watch->loop, controller_back, watch);
}
