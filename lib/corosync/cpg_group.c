// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Wraps libcpg in a reconnector. Joining and closing wait for Corosync, so they run on the
 * reconnector's thread. Sending and receiving use shared memory and run on the loop.
 *
 * Sending can still block: libqb writes one byte per message to a socket, and spins in
 * qb_ipcc_sendv() while that is full. With a stopped Corosync this happens after a few hundred
 * messages. CPG_GROUP_WINDOW stays well below that.
 *
 * An overloaded Corosync drops messages that libcpg has accepted, and only counts that in its
 * statistics. If ours stay outstanding, a marker therefore follows them. Delivery is in order, so
 * whatever has not come back before the marker was dropped.
 */
#include "lib/corosync/cpg_group.h"

#include "lib/base/log.h"
#include "lib/base/memory.h"
#include "lib/corosync/private.h"
#include <corosync/cpg.h>
#include <inttypes.h>
#include <pthread.h>
#include <string.h>
#include <sys/param.h>

constexpr int MARKER_MS = 2000;

/* Receivers of any release ignore this, because no other message begins in that way. */
#define MARKER_PREFIX "\0marker"
struct marker {
    char prefix[sizeof(MARKER_PREFIX)];
    uint64_t sent;
};
#include <unistd.h>

struct cpg_group {
    struct reconnector *reconnector;
    cpg_handle_t handle;
    struct cpg_name name;
    struct cpg_group_events events;
    void *data;
    struct cpg_group_member self;
    uint64_t sent, settled; /* Our messages, and those of them that were delivered or dropped. */
    struct loop_timer *marker_timer; /* It runs while the two differ. */
    int64_t marker_ms;               /* Its interval. */
};

static struct cpg_group *group_from_handle(cpg_handle_t handle)
{
    void *group = nullptr;

    return cpg_context_get(handle, &group) == CS_OK ? group : nullptr;
}

static bool is_self(const struct cpg_group *group, struct cpg_group_member member)
{
    return member.node == group->self.node && member.pid == group->self.pid;
}

/* ---- Dropped messages ---- */

static cs_error_t multicast(const struct cpg_group *group, const void *bytes, size_t length)
{
    struct iovec part = {.iov_base = (void *)bytes, .iov_len = length};

    /* A broken connection is also detected when reading, and is reported from there. */
    return cpg_mcast_joined(group->handle, CPG_TYPE_AGREED, &part, 1);
}

static void await_delivery(struct cpg_group *group)
{
    group->marker_ms = MARKER_MS;
    loop_timer_start(group->marker_timer, MARKER_MS);
}

/* The interval doubles, so that markers cannot fill the socket of a stopped Corosync. */
static void send_marker(void *data)
{
    struct cpg_group *group = data;
    const struct marker marker = {MARKER_PREFIX, group->sent};

    if (!reconnector_is_open(group->reconnector))
        return;
    if (multicast(group, &marker, sizeof(marker)) == CS_OK)
        group->marker_ms *= 2;
    loop_timer_start(group->marker_timer, group->marker_ms);
}

static void settle(struct cpg_group *group, uint64_t count)
{
    group->settled = MIN(count, group->sent);
    if (group->settled == group->sent)
        loop_timer_stop(group->marker_timer);
}

static void on_own_marker(struct cpg_group *group, const void *bytes)
{
    struct marker marker;
    uint64_t settled = group->settled;

    memcpy(&marker, bytes, sizeof(marker));
    await_delivery(group);
    settle(group, MAX(marker.sent, settled));
    if (group->settled == settled)
        return;
    log_warning("Corosync has dropped %" PRIu64 " messages to the group %s",
                group->settled - settled, group->name.value);
    if (group->events.dropped)
        group->events.dropped(group->data);
}

/* ---- Events ---- */

static void on_message(cpg_handle_t handle, const struct cpg_name *name, uint32_t node,
                       uint32_t pid, void *bytes, size_t length)
{
    const struct cpg_group_member from = {.node = node, .pid = pid};
    struct cpg_group *group = group_from_handle(handle);

    if (length == sizeof(struct marker) && !memcmp(bytes, MARKER_PREFIX, sizeof(MARKER_PREFIX))) {
        if (is_self(group, from))
            on_own_marker(group, bytes);
        return;
    }
    if (is_self(group, from))
        settle(group, group->settled + 1);
    if (group->events.message)
        group->events.message(group->data, from, bytes, length);
}

static void on_membership_change(cpg_handle_t handle, const struct cpg_name *name,
                                 const struct cpg_address *members, size_t member_count,
                                 const struct cpg_address *left, size_t left_count,
                                 const struct cpg_address *joined, size_t joined_count)
{
    const struct cpg_group *group = group_from_handle(handle);
    uint32_t nodes[CPG_MEMBERS_MAX];

    for (size_t i = 0; i < member_count; i++)
        nodes[i] = members[i].nodeid;
    if (group->events.members)
        group->events.members(group->data, nodes, member_count);
}

static void on_ring_change(cpg_handle_t handle, struct cpg_ring_id ring, uint32_t count,
                           const uint32_t *nodes)
{
    const struct cpg_group *group = group_from_handle(handle);

    if (group->events.ring)
        group->events.ring(group->data, ring_number(ring.nodeid, ring.seq), nodes, count);
}

/* ---- Connection handling ---- */

/*
 * Initializes the CPG handle. Initialization is serialized, because libcpg can give the same handle
 * to two concurrent callers.
 */
static cs_error_t begin_session(struct cpg_group *group, cpg_model_v1_data_t *model)
{
    static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
    cs_error_t error;

    pthread_mutex_lock(&lock);
    error = cpg_model_initialize(&group->handle, CPG_MODEL_V1, (cpg_model_data_t *)model, group);
    pthread_mutex_unlock(&lock);
    return error;
}

static int join_group(void *owner)
{
    cpg_model_v1_data_t model = {
        .cpg_deliver_fn = on_message,
        .cpg_confchg_fn = on_membership_change,
        .cpg_totem_confchg_fn = on_ring_change,
        .flags = CPG_MODEL_V1_DELIVER_INITIAL_TOTEM_CONF,
    };
    struct cpg_group *group = owner;
    cs_error_t error = begin_session(group, &model);
    int fd = -1;

    if (error == CS_OK)
        error = cpg_local_get(group->handle, &group->self.node);
    if (error == CS_OK)
        error = cpg_fd_get(group->handle, &fd);
    if (error == CS_OK)
        error = cpg_join(group->handle, &group->name);
    return error == CS_OK ? fd : corosync_error(error);
}

static void leave_group(void *owner)
{
    const struct cpg_group *group = owner;

    if (group->handle) /* libcpg's handle table has no lock before its first use. */
        (void)cpg_finalize(group->handle);
}

/* Dispatches a single event, so that a burst of messages does not delay the loop's timers. */
static int dispatch_one(void *owner)
{
    const struct cpg_group *group = owner;
    cs_error_t error = cpg_dispatch(group->handle, CS_DISPATCH_ONE_NONBLOCKING);

    return error == CS_ERR_TRY_AGAIN ? 0 : corosync_error(error);
}

static void group_up(void *owner)
{
    struct cpg_group *group = owner;

    settle(group, group->sent);
    if (group->events.up)
        group->events.up(group->data, group->self);
}

static void group_down(void *owner, int rc)
{
    const struct cpg_group *group = owner;

    if (group->events.down)
        group->events.down(group->data, rc);
}

struct cpg_group *cpg_group_open(struct loop *loop, const char *name,
                                 const struct cpg_group_events *events, void *data)
{
    static const struct reconnector_ops ops = {.open = join_group,
                                               .close = leave_group,
                                               .read = dispatch_one,
                                               .up = group_up,
                                               .down = group_down};
    struct cpg_group *group = xcalloc(1, sizeof(*group));

    group->events = *events;
    group->data = data;
    group->self.pid = (uint32_t)getpid();
    group->name.length =
        (uint32_t)snprintf(group->name.value, sizeof(group->name.value), "%s", name);
    group->marker_timer = loop_timer_new(loop, send_marker, group);
    group->reconnector = reconnector_new(loop, &ops, group);
    return group;
}

int cpg_group_send(struct cpg_group *group, const void *bytes, size_t length)
{
    cs_error_t error;

    if (!reconnector_is_open(group->reconnector))
        return -ENOTCONN;
    if (length > CPG_GROUP_MESSAGE_MAX)
        return -EMSGSIZE;
    if (group->sent - group->settled >= CPG_GROUP_WINDOW)
        return -EAGAIN;
    error = multicast(group, bytes, length);
    if (error == CS_OK && group->sent++ == group->settled)
        await_delivery(group);
    return corosync_error(error);
}
