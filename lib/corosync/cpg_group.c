// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Wraps libcpg in a reconnector. Joining and closing wait for Corosync, so they run on the
 * reconnector's thread. Sending and receiving use shared memory and run on the loop.
 *
 * Sending can still block: libqb writes one byte per message to a socket, and spins in
 * qb_ipcc_sendv() while that is full. With a stopped Corosync this happens after a few hundred
 * messages. CPG_GROUP_WINDOW stays well below that.
 */
#include "lib/corosync/cpg_group.h"

#include "lib/base/memory.h"
#include "lib/corosync/private.h"
#include <corosync/cpg.h>
#include <pthread.h>
#include <unistd.h>

struct cpg_group {
    struct reconnector *reconnector;
    cpg_handle_t handle;
    struct cpg_name name;
    struct cpg_group_events events;
    void *data;
    struct cpg_group_member self;
    size_t in_flight;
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

static void on_message(cpg_handle_t handle, const struct cpg_name *name, uint32_t node,
                       uint32_t pid, void *bytes, size_t length)
{
    const struct cpg_group_member from = {.node = node, .pid = pid};
    struct cpg_group *group = group_from_handle(handle);

    if (is_self(group, from) && group->in_flight > 0)
        group->in_flight--;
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

    group->in_flight = 0;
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
    group->reconnector = reconnector_new(loop, &ops, group);
    return group;
}

int cpg_group_send(struct cpg_group *group, const void *bytes, size_t length)
{
    struct iovec part = {.iov_base = (void *)bytes, .iov_len = length};
    cs_error_t error;

    if (!reconnector_is_open(group->reconnector))
        return -ENOTCONN;
    if (length > CPG_GROUP_MESSAGE_MAX)
        return -EMSGSIZE;
    if (group->in_flight >= CPG_GROUP_WINDOW)
        return -EAGAIN;
    /* A broken connection is also detected when reading, and is reported from there. */
    error = cpg_mcast_joined(group->handle, CPG_TYPE_AGREED, &part, 1);
    if (error == CS_OK)
        group->in_flight++;
    return corosync_error(error);
}
