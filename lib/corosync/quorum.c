// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Wraps libquorum in a reconnector. Model 1 of its API (Corosync 3.1) passes the full ring ID to
 * each callback.
 */
#include "lib/corosync/quorum.h"

#include "lib/base/memory.h"
#include "lib/corosync/private.h"
#include <corosync/quorum.h>

struct quorum {
    quorum_handle_t handle;
    struct quorum_events events;
    void *data;
    struct quorum_view view; /* From the last quorum callback. */
    uint64_t listed_ring;    /* The ring of the last node list callback. */
    size_t joined; /* Nodes that joined from other rings since the last reported change. */
    bool reported; /* A change was reported for `listed_ring`. */
};

/*
 * Reports a change once both the quorum callback and the node list callback have arrived for a
 * ring. They can come in either order.
 */
static void report_change(struct quorum *quorum)
{
    if (!quorum->view.ring || quorum->view.ring != quorum->listed_ring)
        return;
    quorum->view.from_previous_ring = quorum->view.count - quorum->joined;
    quorum->reported = true;
    quorum->events.change(quorum->data, &quorum->view);
}

static struct quorum *quorum_from_handle(quorum_handle_t handle)
{
    const void *context = nullptr;

    return quorum_context_get(handle, &context) == CS_OK ? (struct quorum *)context : nullptr;
}

static size_t count_nodes(const struct quorum *quorum, const uint32_t *nodes, uint32_t count)
{
    size_t counted = 0;

    for (uint32_t i = 0; i < count; i++)
        counted += !quorum->events.counts || quorum->events.counts(quorum->data, nodes[i]);
    return counted;
}

static void on_quorum(quorum_handle_t handle, uint32_t quorate, struct quorum_ring_id ring,
                      uint32_t count, const uint32_t *nodes)
{
    struct quorum *quorum = quorum_from_handle(handle);

    quorum->view = (struct quorum_view){.quorate = quorate != 0,
                                        .ring = ring_number(ring.nodeid, ring.seq),
                                        .count = count_nodes(quorum, nodes, count)};
    report_change(quorum);
}

static void on_node_list(quorum_handle_t handle, struct quorum_ring_id ring, uint32_t count,
                         const uint32_t *nodes, uint32_t joined_count, const uint32_t *joined,
                         uint32_t left_count, const uint32_t *left)
{
    struct quorum *quorum = quorum_from_handle(handle);
    uint64_t listed_ring = ring_number(ring.nodeid, ring.seq);
    bool is_new_ring = listed_ring != quorum->listed_ring;
    size_t joining = count_nodes(quorum, joined, joined_count);

    quorum->listed_ring = listed_ring;
    /* An interrupted sync may have listed joining nodes that the next one does not list again. */
    if (quorum->reported || joining > quorum->joined)
        quorum->joined = joining;
    quorum->reported = false;
    if (is_new_ring)
        report_change(quorum);
}

/* ---- Connection handling ---- */

static int begin_session(void *owner)
{
    quorum_model_v1_data_t model = {
        .quorum_notify_fn = on_quorum,
        .nodelist_notify_fn = on_node_list,
    };
    struct quorum *quorum = owner;
    uint32_t type = QUORUM_FREE;
    cs_error_t error = quorum_model_initialize(&quorum->handle, QUORUM_MODEL_V1,
                                               (quorum_model_data_t *)&model, &type, quorum);
    int fd = -1;

    if (error == CS_OK && type != QUORUM_SET)
        return -ENOTSUP;
    if (error == CS_OK)
        error = quorum_fd_get(quorum->handle, &fd);
    if (error == CS_OK)
        error = quorum_trackstart(quorum->handle, CS_TRACK_CURRENT | CS_TRACK_CHANGES);
    return error == CS_OK ? fd : corosync_error(error);
}

static void end_session(void *owner)
{
    const struct quorum *quorum = owner;

    (void)quorum_finalize(quorum->handle); /* An invalid handle is harmless here. */
}

static int dispatch_one(void *owner)
{
    const struct quorum *quorum = owner;
    cs_error_t error = quorum_dispatch(quorum->handle, CS_DISPATCH_ONE_NONBLOCKING);

    return error == CS_ERR_TRY_AGAIN ? 0 : corosync_error(error);
}

static void quorum_down(void *owner, int rc)
{
    const struct quorum *quorum = owner;

    quorum->events.unknown(quorum->data, rc);
}

void quorum_open(struct loop *loop, const struct quorum_events *events, void *data)
{
    static const struct reconnector_ops ops = {
        .open = begin_session, .close = end_session, .read = dispatch_one, .down = quorum_down};
    struct quorum *quorum = xcalloc(1, sizeof(*quorum));

    quorum->events = *events;
    quorum->data = data;
    (void)reconnector_new(loop, &ops, quorum);
}
