// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Exchanges messages with the other watches of this resource, and tracks the ring and the quorum.
 *
 * Quorum notifications use a connection of their own. If only the one to CPG breaks, the lease is
 * lost, and all other nodes must report again.
 */
#include "agents/redis/watch/cluster/membership.h"

#include "agents/redis/watch/cluster/heartbeats.h"
#include "agents/redis/watch/core/node_map.h"
#include "agents/redis/watch/pacemaker/attributes.h"
#include "lib/base/clock.h"
#include "lib/base/file.h"
#include "lib/base/log.h"
#include "lib/corosync/quorum.h"
#include <errno.h>
#include <inttypes.h>
#include <string.h>

constexpr int SEND_RETRY_MS = 10;
#define CURRENT_RING_FILE "ring" /* In the run directory. */

struct membership {
    struct watch *watch;
    struct cpg_group *group;
    struct loop_timer *resend_timer;
    uint64_t persisted_ring; /* The contents of CURRENT_RING_FILE, or UINT64_MAX at startup. */
    struct protocol_members ring;
    struct worker *links_worker; /* Reading the links blocks if Corosync hangs. */

    /* These belong to the worker's thread while it runs. */
    uint64_t links_read_ms; /* The reading is no older than this. */
    bool is_linked[NODES_MAX];
};

int send_protocol_message(struct cpg_group *group, const struct redis_message *message,
                          const struct display_record *display)
{
    uint8_t bytes[CPG_GROUP_MESSAGE_MAX];
    int rc = redis_message_encode(message, bytes, REDIS_MESSAGE_SIZE);
    size_t length = (size_t)rc;

    if (rc < 0)
        return rc;
    if (display)
        length += display_write(display, bytes + length, sizeof(bytes) - length);
    return cpg_group_send(group, bytes, length);
}

/* ---- The ring and the group ---- */

/* A watch that restarts within the persisted ring knows that it has not missed a promotion. */
void membership_update(struct membership *membership)
{
    const struct protocol *p = membership->watch->protocol;
    uint64_t ring = p->ring.current && protocol_quorate(p) ? p->ring.number : 0;
    cleanup_free char *path = nullptr;
    cleanup_free char *text = nullptr;

    if (ring == membership->persisted_ring)
        return;
    path = xasprintf("%s/" CURRENT_RING_FILE, membership->watch->context.run_dir);
    text = xasprintf("%" PRIu64 "\n", ring);
    if (file_write_atomic(path, text, 0600) == 0)
        membership->persisted_ring = ring;
}

uint64_t membership_read_persisted_ring(const struct watch *watch)
{
    cleanup_free char *text = state_file_read(watch->context.run_dir, CURRENT_RING_FILE);

    return text ? strtoull(text, nullptr, 10) : 0;
}

static void add_members(struct protocol_members *members, const uint32_t *nodes, size_t count)
{
    for (size_t i = 0; i < count && members->count < NODES_MAX; i++)
        members->id[members->count++] = nodes[i];
}

static void on_group_lost(void *data, int rc)
{
    struct membership *membership = data;

    log_warning("lost the connection to the CPG group: %s; a primary on this node will not accept "
                "writes until it is restored",
                strerror(-rc));
    watch_signal_event(membership->watch, PROTOCOL_EVENT_GROUP_LOST);
}

static void on_ring_changed(void *data, uint64_t ring, const uint32_t *nodes, size_t count)
{
    struct membership *membership = data;
    struct watch *watch = membership->watch;
    struct protocol_event event = {.kind = PROTOCOL_EVENT_RING};
    struct protocol_members previous = membership->ring;

    event.members.ring = ring;
    /* This is 1 with two_node, where Pacemaker fences the other node before it promotes. */
    event.members.quorum = watch->smallest_quorum;
    add_members(&event.members, nodes, count);
    membership->ring = event.members;
    log_info("ring %" PRIx64 " of %zu nodes", ring, count);
    watch_event(watch, &event);

    /*
     * Attributes are at risk only if a node has joined or left. That is not the case in the first
     * ring that this watch sees, or when Corosync forms the same ring repeatedly under load.
     */
    if (!watch->attributes || !previous.count)
        return;
    if (memcmp(previous.id, membership->ring.id, sizeof(previous.id)) != 0)
        attributes_on_membership_change(watch->attributes);
}

static void on_group_changed(void *data, const uint32_t *nodes, size_t count)
{
    struct membership *membership = data;
    struct protocol_event event = {.kind = PROTOCOL_EVENT_GROUP};

    add_members(&event.members, nodes, count);
    watch_event(membership->watch, &event);
}

/* ---- Messages ---- */

/* A proxy node has no redis.conf, so it takes the port for its heartbeats from a server. */
static void learn_from_server(struct watch *watch, const struct redis_message *message,
                              const struct display_record *display)
{
    watch->server.uses_tls = display->uses_tls;
    if (watch->server.port || !message->address.port)
        return;
    watch->server.port = (int)message->address.port;
    watch->history.needs_send = PROTOCOL_SEND_NOW;
}

static void on_message(void *data, struct cpg_group_member from, const void *bytes, size_t length)
{
    struct membership *membership = data;
    struct watch *watch = membership->watch;
    struct node_map *map = watch->node_map;
    struct display_record display;
    struct protocol_event event = {.kind = PROTOCOL_EVENT_MESSAGE, .node = from.node};
    const struct redis_message *message = &event.message;
    int rc = redis_message_decode(bytes, length, &event.message);

    if (rc < 0) {
        log_debug("could not decode a message from node %u: %s", from.node, strerror(-rc));
        return;
    }
    switch (message->kind) {
    case REDIS_MESSAGE_STATE:
        node_map_set_address(map, from.node, &message->address);
        heartbeats_set_peer_key(watch->heartbeats, from.node, &message->key);
        if (!display_read((const uint8_t *)bytes + rc, length - (size_t)rc, &display))
            break;
        history_receive(&watch->history, watch->protocol, from.node, &message->state, &display);
        if (watch->proxy_owner && node_map_has_vote(map, from.node))
            learn_from_server(watch, message, &display);
        break;
    case REDIS_MESSAGE_GIVE_UP:
        log_notice("operator request: discard the data of %s", node_map_name(map, message->node));
        break;
    case REDIS_MESSAGE_FORCE:
        log_notice("operator request: promote %s even if data is lost",
                   node_map_name(map, message->node));
        break;
    case REDIS_MESSAGE_MOVE:
        log_notice("operator request: switch over to %s", node_map_name(map, message->node));
        break;
    case REDIS_MESSAGE_TICK: /* Ticks have their own group. */
    default:
        return;
    }
    watch_event(membership->watch, &event);
}

void membership_send_state(struct membership *membership)
{
    struct watch *watch = membership->watch;
    struct redis_message message = {.kind = REDIS_MESSAGE_STATE,
                                    .address.port = (uint32_t)watch->server.port,
                                    .key = *heartbeats_key(watch->heartbeats),
                                    .state = watch->protocol->outgoing};

    snprintf(message.address.host, sizeof(message.address.host), "%.63s", watch->server.address);
    watch->history.display.uses_tls = watch->server.uses_tls;
    watch->history.display.loss = heartbeats_loss(watch->heartbeats);
    if (watch->proxy_owner)
        snprintf(watch->history.display.haproxy, sizeof(watch->history.display.haproxy), "%s",
                 watch->proxy_owner);
    watch->history.needs_send = PROTOCOL_SEND_PERIODIC;
    if (send_protocol_message(membership->group, &message, &watch->history.display) == -EAGAIN)
        loop_timer_start(membership->resend_timer, SEND_RETRY_MS);
}

static void on_resend_timer(void *membership)
{
    membership_send_state(membership);
}

int membership_send_request(struct membership *membership, enum redis_message_kind kind,
                            uint32_t node)
{
    const struct redis_message message = {.kind = kind, .node = node};

    return send_protocol_message(membership->group, &message, nullptr);
}

/* ---- The quorum and the links ---- */

static void on_quorum_changed(void *data, const struct quorum_view *view)
{
    struct membership *membership = data;
    bool may_be_quorate = !membership->watch->lacks_vote || membership->watch->proxy_owner;
    struct protocol_event event = {.kind = PROTOCOL_EVENT_QUORUM,
                                   .ring = view->ring,
                                   .quorate = view->quorate && may_be_quorate,
                                   .stayed = (uint32_t)view->from_previous_ring,
                                   .joined = (uint32_t)(view->count - view->from_previous_ring)};

    log_info("ring %llx is %squorate; %zu of %zu nodes were in the previous ring",
             (unsigned long long)view->ring, view->quorate ? "" : "not ", view->from_previous_ring,
             view->count);
    watch_event(membership->watch, &event);
    node_map_check(membership->watch->node_map); /* A new node may have joined. */
}

/*
 * Handles a failed quorum query. The ring may have lost its quorum since the last notification, so
 * it counts as inquorate.
 */
static void on_quorum_unknown(void *data, int rc)
{
    struct membership *membership = data;
    struct watch *watch = membership->watch;

    log_warning("cannot determine whether this node has quorum: %s", strerror(-rc));
    watch_event(watch, &(struct protocol_event){.kind = PROTOCOL_EVENT_QUORUM,
                                                .ring = protocol_corosync_ring(watch->protocol),
                                                .quorate = false});
}

static bool has_vote(void *data, uint32_t node)
{
    const struct membership *membership = data;

    return node_map_has_vote(membership->watch->node_map, node);
}

/* Reads which nodes are connected. This runs on the worker's thread. */
static int read_links(void *data)
{
    struct membership *membership = data;

    membership->links_read_ms = (uint64_t)clock_ms();
    return nodes_connected(&membership->watch->nodes, membership->is_linked);
}

static void on_links_read(void *data, int rc)
{
    struct membership *membership = data;
    const struct nodes *nodes = &membership->watch->nodes;
    struct protocol_event event = {.kind = PROTOCOL_EVENT_LINKS,
                                   .at_ms = membership->links_read_ms};

    if (rc)
        return; /* Without a reading, the protocol assumes that the links are down. */
    for (size_t i = 0; i < nodes->count; i++) {
        if (membership->is_linked[i])
            add_members(&event.members, &nodes->node[i].id, 1);
    }
    watch_event(membership->watch, &event);
}

void membership_poll_links(struct membership *membership)
{
    (void)worker_start(membership->links_worker, read_links, on_links_read);
}

struct membership *membership_open(struct watch *watch)
{
    static const struct quorum_events quorum_events = {
        .change = on_quorum_changed, .unknown = on_quorum_unknown, .counts = has_vote};
    static const struct cpg_group_events group_events = {
        .down = on_group_lost,
        .ring = on_ring_changed,
        .members = on_group_changed,
        .message = on_message,
    };
    struct membership *membership = xcalloc(1, sizeof(*membership));
    cleanup_free char *group_name = xasprintf("redis-ha-3/election/%s", watch->context.instance);

    membership->watch = watch;
    membership->resend_timer = loop_timer_new(watch->loop, on_resend_timer, membership);
    membership->persisted_ring = UINT64_MAX;
    membership->links_worker = worker_new(watch->loop, membership);
    quorum_open(watch->loop, &quorum_events, membership);
    membership->group = cpg_group_open(watch->loop, group_name, &group_events, membership);
    return membership;
}
