// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * libquorum on a seat. Its model 1 (corosync 3.1) names the whole ring in each callback.
 */
#include "lib/corosync/quorum.h"

#include "lib/base/util.h"
#include "lib/corosync/private.h"
#include <corosync/quorum.h>

struct quorum {
    quorum_handle_t handle;
    struct quorum_events events;
    void *data;
    struct quorum_view view; /* as told last */
    uint64_t listed;         /* the ring whose nodes were told last */
    size_t joined;           /* how many of them came from other rings, since a change was told */
    bool told;               /* of that ring */
};

/* Of one ring the quorum and the nodes are told by a callback each, in either order. */
static void tell_change(struct quorum *quorum)
{
    if (!quorum->view.ring || quorum->view.ring != quorum->listed)
        return;
    quorum->view.along = quorum->view.count - quorum->joined;
    quorum->told = true;
    quorum->events.change(quorum->data, &quorum->view);
}

static struct quorum *owner_of(quorum_handle_t handle)
{
    const void *context = NULL;

    return quorum_context_get(handle, &context) == CS_OK ? (struct quorum *)context : NULL;
}

static void told_quorum(quorum_handle_t handle, uint32_t quorate, struct quorum_ring_id ring,
                        uint32_t count, const uint32_t *nodes)
{
    struct quorum *quorum = owner_of(handle);

    quorum->view = (struct quorum_view){
        .quorate = quorate != 0, .ring = ring_number(ring.nodeid, ring.seq), .count = count};
    tell_change(quorum);
}

static void told_nodes(quorum_handle_t handle, struct quorum_ring_id ring, uint32_t count,
                       const uint32_t *nodes, uint32_t joined_count, const uint32_t *joined,
                       uint32_t left_count, const uint32_t *left)
{
    struct quorum *quorum = owner_of(handle);
    uint64_t listed = ring_number(ring.nodeid, ring.seq);
    bool is_news = listed != quorum->listed;

    quorum->listed = listed;
    /* A sync that was broken off told of newcomers whom the next one takes for granted. */
    if (quorum->told || joined_count > quorum->joined)
        quorum->joined = joined_count;
    quorum->told = false;
    if (is_news)
        tell_change(quorum);
}

/* ---- the seat ---- */

static int begin_session(void *owner)
{
    quorum_model_v1_data_t model = {
        .quorum_notify_fn = told_quorum,
        .nodelist_notify_fn = told_nodes,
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

    (void)quorum_finalize(quorum->handle); /* which knows whether it is one */
}

static int read_one(void *owner)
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
    static const struct reconnector_ops kind = {
        .open = begin_session, .close = end_session, .read = read_one, .down = quorum_down};
    struct quorum *quorum = xcalloc(1, sizeof(*quorum));

    quorum->events = *events;
    quorum->data = data;
    (void)reconnector_new(loop, &kind, quorum);
}
