// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A message begins with a byte for its kind, and one of an unknown kind is ignored. Every member,
 * including the sender, applies changes to the replicated set of connections on delivery. The
 * holder only has to send the difference between that set and the kernel's.
 */
#include "agents/vrrp/watch/group.h"

#include "lib/base/log.h"
#include "lib/base/str.h"
#include "lib/corosync/cpg_group.h"
#include "lib/ha/routing/vip_verdict.h"
#include <arpa/inet.h>
#include <string.h>

#define STATE_SIZE (256 + NODE_NAME_SIZE)
constexpr int CONNECTIONS_MS = 200;
constexpr int QUIET_MS = 1000;   /* This interval applies while no client comes or goes. */
constexpr int ACTIVE_MS = 5000;  /* It begins this long after the last one did. */
constexpr int LISTED_PER_MS = 5; /* This limits the CPU time that listing many connections takes. */
#define CHANGES_MAX ((CPG_GROUP_MESSAGE_MAX - 1) / sizeof(struct connection))

enum message_kind {
    MESSAGE_STATE = 'S',  /* A record of vrrp_state_fields follows. */
    MESSAGE_OPENED = '+', /* An array of struct connection follows. */
    MESSAGE_CLOSED = '-', /* An array of struct connection follows. */
    MESSAGE_RESET = '0',  /* The set is emptied, so that the holder sends all of it again. */
};

static const char *const fitness_names[] = {
    [FITNESS_NONE] = "none",
    [FITNESS_DEGRADED] = "degraded",
    [FITNESS_FULL] = "full",
};

/* Release 3.1.0 cuts a long name, and repeats it whole in the field that is our alias. */
const struct field vrrp_state_fields[] = {
    FIELD("name", struct vrrp_member, name, .is_required = true, .alias = "full-name"),
    FIELD("source", struct vrrp_member, source, .is_required = true),
    FIELD("fitness", struct vrrp_member, fitness, FIELD_KEYWORDS(fitness_names)),
    FIELD("holds", struct vrrp_member, holds, .is_required = true),
    FIELD("hears", struct vrrp_member, hears, .is_required = true),
    FIELD("verdict", struct vrrp_member, verdict, FIELD_KEYWORDS(vip_verdict_names)),
    {},
};

struct vrrp_group {
    const struct keepalived *keepalived;
    struct vrrp_view *view;
    struct cpg_group *cpg;
    loop_fn on_change;
    void *data;
    size_t in_flight; /* Nothing more is queued meanwhile, so a stalled ring builds no backlog. */

    char sent_state[STATE_SIZE];
    int64_t state_sent_ms;

    bool needs_reset; /* A member has joined, and does not have the set. */
    int read_error;
    int64_t read_ms, compared_ms, changed_ms;
    struct connections replicated, local;
};

/* ---- Sending ---- */

static bool send_message(struct vrrp_group *group, enum message_kind kind, const void *body,
                         size_t size)
{
    uint8_t message[CPG_GROUP_MESSAGE_MAX];

    message[0] = (uint8_t)kind;
    memcpy(message + 1, body, size);
    if (cpg_group_send(group->cpg, message, size + 1))
        return false;
    group->in_flight++;
    return true;
}

static void send_state(struct vrrp_group *group)
{
    const struct vrrp_member *self = &group->view->self;
    bool is_repeat_due = eligibility_is_contested(group->view) &&
                         clock_ms() >= group->state_sent_ms + STATE_REPEAT_MS;
    cleanup_free char *state = fields_format(vrrp_state_fields, self);

    if (str_eq(state, group->sent_state) && !is_repeat_due)
        return;
    if (!send_message(group, MESSAGE_STATE, state, strlen(state)))
        return;
    snprintf(group->sent_state, sizeof(group->sent_state), "%s", state);
    group->state_sent_ms = clock_ms();
}

static void send_difference(struct vrrp_group *group, enum message_kind kind,
                            const struct connections *set, const struct connections *other)
{
    struct connection changes[CHANGES_MAX];
    size_t count = connections_subtract(set, other, changes, CHANGES_MAX);

    if (!count)
        return;
    group->changed_ms = clock_ms();
    (void)send_message(group, kind, changes, count * sizeof(changes[0]));
}

static void read_connections(struct vrrp_group *group)
{
    int rc = connections_read(&group->keepalived->router, &group->local);

    if (rc && rc != group->read_error)
        log_warning("cannot list the client connections: %s; idle clients will not be reset if "
                    "this node is lost",
                    strerror(-rc));
    group->read_error = rc;
    group->read_ms = clock_ms();
}

static void send_connections(struct vrrp_group *group)
{
    const struct connections *known = &group->replicated;

    if (clock_ms() >= group->read_ms + (int64_t)(group->local.count / LISTED_PER_MS))
        read_connections(group);
    group->compared_ms = clock_ms();
    if (group->read_error)
        return;
    if (group->needs_reset && send_message(group, MESSAGE_RESET, "", 0)) {
        group->needs_reset = false;
        group->replicated.count = 0;
    }
    send_difference(group, MESSAGE_CLOSED, known, &group->local);
    send_difference(group, MESSAGE_OPENED, &group->local, known);
}

void vrrp_group_publish(struct vrrp_group *group)
{
    const struct vrrp_view *view = group->view;
    bool is_only_holder = view->self.holds && !eligibility_count_other_holders(view);
    /* To list even a few connections, the kernel walks through its whole table. */
    int interval_ms = clock_ms() < group->changed_ms + ACTIVE_MS ? CONNECTIONS_MS : QUIET_MS;

    if (!view->is_joined || group->in_flight)
        return;
    send_state(group);
    if (is_only_holder && clock_ms() >= group->compared_ms + interval_ms)
        send_connections(group);
}

/* ---- Receiving ---- */

static struct vrrp_member *find_peer(struct vrrp_view *view, uint32_t node)
{
    for_each_peer (peer, view) {
        if (peer->node == node)
            return peer;
    }
    return nullptr;
}

static void on_state(struct vrrp_group *group, struct vrrp_member *peer, const char *body,
                     size_t size)
{
    cleanup_free char *text = xasprintf("%.*s", (int)size, body);
    struct vrrp_member state = *peer;
    struct in6_addr address;
    int rc;

    /* These apply to a keyword that only a later release knows. */
    state.fitness = FITNESS_NONE;
    state.verdict = VIP_UNJUDGED;
    if (fields_parse(text, vrrp_state_fields, &state))
        return;
    /* The address goes into keepalived's configuration, so it must be a valid address. */
    if (inet_pton(group->keepalived->router.family, state.source, &address) != 1)
        return;
    state.reported_ms = clock_ms();
    *peer = state;
    if (eligibility_must_answer(group->view, peer))
        *group->sent_state = '\0';
    rc = keepalived_set_peer(group->keepalived, peer->node, peer->source);
    if (rc)
        log_error("cannot add the VRRP peer %s: %s", peer->source, strerror(-rc));
}

static void on_message(void *data, struct cpg_group_member from, const void *bytes, size_t length)
{
    struct vrrp_group *group = data;
    struct vrrp_member *peer = find_peer(group->view, from.node);
    const char *message = bytes;

    if (from.node == group->view->self.node && group->in_flight)
        group->in_flight--;
    if (!length)
        return;
    if (*message == MESSAGE_STATE && peer)
        on_state(group, peer, message + 1, length - 1);
    if (*message == MESSAGE_RESET) {
        group->replicated.count = 0;
        group->needs_reset = false;
    }
    for (size_t i = 1; i + sizeof(struct connection) <= length; i += sizeof(struct connection)) {
        const struct connection *connection = (const struct connection *)(message + i);

        if (*message == MESSAGE_OPENED)
            connections_add(&group->replicated, connection);
        else if (*message == MESSAGE_CLOSED)
            connections_remove(&group->replicated, connection);
    }
    /* A state may have to be acted on or answered, and ours may have waited for this delivery. */
    if (*message == MESSAGE_STATE || !peer)
        group->on_change(group->data);
}

static void on_members(void *data, const uint32_t *nodes, size_t count)
{
    struct vrrp_group *group = data;
    struct vrrp_view *view = group->view, before = *view;

    view->is_joined = false;
    view->peer_count = 0;
    for (size_t i = 0; i < count && i < NODES_MAX; i++) {
        const struct vrrp_member *known = find_peer(&before, nodes[i]);

        if (nodes[i] == view->self.node) {
            view->is_joined = true;
        } else if (!find_peer(view, nodes[i])) {
            view->peers[view->peer_count++] =
                known ? *known : (struct vrrp_member){.node = nodes[i]};
            group->needs_reset |= !known;
        }
    }
    *group->sent_state = '\0';
}

static void on_up(void *data, struct cpg_group_member self)
{
    struct vrrp_group *group = data;

    group->view->self.node = self.node;
    group->in_flight = 0;
}

/* It is not known what was lost, so the state and all connections are sent again. */
static void on_dropped(void *data)
{
    struct vrrp_group *group = data;

    group->in_flight = 0;
    group->needs_reset = true;
    *group->sent_state = '\0';
    group->on_change(group->data);
}

static void on_down(void *data, int rc)
{
    log_warning("the connection to corosync failed: %s", strerror(-rc));
    on_members(data, nullptr, 0);
}

struct vrrp_group *vrrp_group_open(struct loop *loop, const struct keepalived *keepalived,
                                   struct vrrp_view *view, loop_fn on_change, void *data)
{
    static const struct cpg_group_events events = {.up = on_up,
                                                   .down = on_down,
                                                   .members = on_members,
                                                   .message = on_message,
                                                   .dropped = on_dropped};
    struct vrrp_group *group = xcalloc(1, sizeof(*group));
    cleanup_free char *name = xasprintf("redis-ha-3/vrrp/%s", keepalived->router.ip);

    group->keepalived = keepalived;
    group->view = view;
    group->on_change = on_change;
    group->data = data;
    group->cpg = cpg_group_open(loop, name, &events, group);
    return group;
}

const struct connections *vrrp_group_connections(const struct vrrp_group *group)
{
    return &group->replicated;
}
