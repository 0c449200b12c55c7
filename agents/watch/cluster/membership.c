// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Corosync: messages between the watches and who is in their group, the quorum, and the links to
 * other nodes.
 */
#include "watch/core/watch.h"

#include "lib/base/clock.h"
#include "lib/base/log.h"
#include "lib/corosync/cpg_group.h"
#include "lib/corosync/quorum.h"
#include <errno.h>
#include <inttypes.h>
#include <string.h>

#define AGAIN_MS 10 /* until a refused message is offered again */

static struct {
    struct cpg_group *group;
    struct loop_timer *told_again;
    struct worker *links; /* reading them hangs with corosync */
    uint64_t noted_ring;  /* in the note `current` */
    struct protocol_members ring;

    /* The thread's, while it runs. */
    uint64_t asked_ms; /* the reading is not older than that */
    bool reached[NODES_MAX];
} corosync;

int watch_send(struct cpg_group *group, const struct redis_message *message)
{
    uint8_t bytes[REDIS_MESSAGE_SIZE];
    int length = redis_message_encode(message, bytes, sizeof(bytes));

    return length < 0 ? length : cpg_group_send(group, bytes, (size_t)length);
}

/* ---- the watches of this resource on all nodes ---- */

/* Notes in which ring this watch knows of every promotion, so that a watch which begins in this
 * very ring knows that nothing has happened. */
void watch_corosync_update(const struct watch *watch)
{
    const struct protocol *p = &watch->protocol;
    uint64_t ring = p->ring.current && protocol_quorate(p) ? p->ring.number : 0;
    cleanup_free char *path = NULL;
    cleanup_free char *text = NULL;

    if (ring == corosync.noted_ring)
        return;
    path = xasprintf("%s/current", watch->context.run_dir);
    text = xasprintf("%" PRIu64 "\n", ring);
    if (file_write_atomic(path, text, 0600) == 0)
        corosync.noted_ring = ring;
}

uint64_t watch_corosync_current_ring(const struct watch *watch)
{
    cleanup_free char *text = state_file_read(watch->context.run_dir, "current");

    return text ? strtoull(text, NULL, 10) : 0;
}

static void add_members(struct protocol_members *members, const uint32_t *nodes, size_t count)
{
    for (size_t i = 0; i < count && members->count < REDIS_NODES_MAX; i++)
        members->id[members->count++] = nodes[i];
}

static void lost_group(void *data, int rc)
{
    log_warning("the bus is lost: %s; a primary here takes no writes until it is back",
                strerror(-rc));
    watch_event(data, &(struct protocol_event){.kind = PROTOCOL_EVENT_GROUP_LOST});
}

static void ring_changed(void *data, uint64_t ring, const uint32_t *nodes, size_t count)
{
    struct watch *watch = data;
    struct protocol_event event = {.kind = PROTOCOL_EVENT_RING};
    struct protocol_members *members = &event.members, before = corosync.ring;

    members->ring = ring;
    /* 1 with two_node: Pacemaker has the other node fenced before it promotes a server. */
    members->quorum = watch->smallest_quorum;
    add_members(members, nodes, count);
    corosync.ring = *members;
    log_info("ring %llx of %zu nodes", (unsigned long long)ring, count);
    watch_event(watch, &event);
    /* In its first ring this watch has just started, not a node. A busy machine makes corosync form
     * the same ring again and again. */
    if (before.count && memcmp(before.id, corosync.ring.id, sizeof(before.id)) != 0)
        watch_status_repeat();
}

static void group_changed(void *data, const uint32_t *nodes, size_t count)
{
    struct protocol_event event = {.kind = PROTOCOL_EVENT_GROUP};

    add_members(&event.members, nodes, count);
    watch_event(data, &event);
}

static void take_operators_word(struct watch *watch, struct protocol_event *event)
{
    const char *node = watch_node_name(watch, event->message.node);

    if (event->message.kind == REDIS_MESSAGE_FORCE)
        log_notice("an operator wants %s to lead, whatever that loses", node);
    else if (event->message.kind == REDIS_MESSAGE_MOVE)
        log_notice("an operator moves the role of primary to %s", node);
    else
        log_notice("an operator gives up the data of %s", node);
    watch_event(watch, event);
}

static void message_came(void *data, struct cpg_group_member from, const void *bytes, size_t length)
{
    struct protocol_event event = {.kind = PROTOCOL_EVENT_MESSAGE, .node = from.node};
    int rc = redis_message_decode(bytes, length, &event.message);

    if (rc) {
        log_debug("a message of node %u is not understood: %s", from.node, strerror(-rc));
        return;
    }
    switch (event.message.kind) {
    case REDIS_MESSAGE_STATE:
        watch_node_told(data, from.node, &event.message.address);
        watch_event(data, &event);
        break;
    case REDIS_MESSAGE_GIVE_UP:
    case REDIS_MESSAGE_FORCE:
    case REDIS_MESSAGE_MOVE:
        take_operators_word(data, &event);
        break;
    case REDIS_MESSAGE_TICK: /* they have a group of their own */
        break;
    }
}

void watch_corosync_tell(const struct watch *watch)
{
    struct redis_message message = {.kind = REDIS_MESSAGE_STATE,
                                    .address.port = (uint32_t)watch->server.port,
                                    .state = watch->protocol.outgoing};

    snprintf(message.address.host, sizeof(message.address.host), "%.63s", watch->server.address);
    if (watch_send(corosync.group, &message) == -EAGAIN)
        loop_timer_start(corosync.told_again, AGAIN_MS);
}

static void resend_told(void *data)
{
    watch_corosync_tell(data);
}

int watch_corosync_order(enum redis_message_kind kind, uint32_t node)
{
    const struct redis_message message = {.kind = kind, .node = node};

    return watch_send(corosync.group, &message);
}

/* ---- quorum and links ---- */

static void quorum_changed(void *data, const struct quorum_view *view)
{
    log_info("ring %llx is %squorate; %zu of %zu nodes came along", (unsigned long long)view->ring,
             view->quorate ? "" : "not ", view->along, view->count);
    watch_event(data, &(struct protocol_event){.kind = PROTOCOL_EVENT_QUORUM,
                                               .ring = view->ring,
                                               .yes = view->quorate,
                                               .along = (uint32_t)view->along,
                                               .joined = (uint32_t)(view->count - view->along)});
    watch_nodes_look(); /* one may have joined */
}

/* The ring may have lost its quorum since the last answer. */
static void quorum_unknown(void *data, int rc)
{
    struct watch *watch = data;

    log_warning("whether this node is quorate is not known: %s", strerror(-rc));
    watch_event(watch, &(struct protocol_event){.kind = PROTOCOL_EVENT_QUORUM,
                                                .ring = watch->protocol.ring.number,
                                                .yes = false});
}

static int links_run(void *data)
{
    const struct watch *watch = data;

    corosync.asked_ms = (uint64_t)clock_ms();
    return nodes_connected(&watch->nodes, corosync.reached);
}

static void links_done(void *data, int rc)
{
    struct protocol_event event = {.kind = PROTOCOL_EVENT_LINKS, .at_ms = corosync.asked_ms};
    struct watch *watch = data;

    if (rc)
        return; /* the protocol takes no answer for links that are down */
    for (size_t i = 0; i < watch->nodes.count; i++)
        if (corosync.reached[i])
            add_members(&event.members, &watch->nodes.node[i].id, 1);
    watch_event(watch, &event);
}

void watch_corosync_ask_links(void)
{
    (void)worker_start(corosync.links, links_run, links_done);
}

void watch_corosync_open(struct watch *watch)
{
    static const struct quorum_events quorum_events = {.change = quorum_changed,
                                                       .unknown = quorum_unknown};
    static const struct cpg_group_events cpg_group_events = {
        .down = lost_group,
        .ring = ring_changed,
        .members = group_changed,
        .message = message_came,
    };
    cleanup_free char *group = xasprintf("redis-ha/%s", watch->context.instance);

    corosync.told_again = loop_timer_new(watch->loop, resend_told, watch);
    corosync.noted_ring = UINT64_MAX;
    corosync.links = worker_new(watch->loop, watch);
    quorum_open(watch->loop, &quorum_events, watch);
    corosync.group = cpg_group_open(watch->loop, group, &cpg_group_events, watch);
}
