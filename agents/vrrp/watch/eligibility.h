// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Decides whether this node may hold the virtual IP. VRRP then chooses among the nodes that may.
 * This module performs no I/O.
 *
 * - Heartbeats can only veto. Requiring them would drop the address on all nodes when their port is
 *   closed.
 * - A node without redis-watch counts as reachable. With two servers and a voter there is thus no
 *   veto, since a server cannot tell its own partition from the loss of the other. `setup` keeps
 *   the clone off voters, which would take the address when they are partitioned.
 * - An unresponsive HAProxy disqualifies its node, but a degraded one only if another is healthy.
 *   Without a primary, all are degraded, and hold new connections.
 * - A node without its own address is ineligible. The virtual IP would become the interface's
 *   primary address, and take the other one along when it leaves.
 * - A starting node waits for an advertisement, or until CPG shows that there is no holder. It
 *   would otherwise take the address before the holder has it as a peer, or behind a firewall.
 * - A backup that hears nothing asks the holder through CPG first, because a verdict takes seconds.
 *   If the answer is late, the wrong node may hold the address until its verdict. A holder that
 *   cannot send looks like a firewall on all nodes, so it too is replaced only after its verdict. A
 *   backup that has stayed out waits for Corosync's timeout if the holder is lost.
 * - Of several holders, the one that most nodes hear stays, and then the lowest node ID.
 */
#ifndef RHA_VRRP_WATCH_ELIGIBILITY_H
#define RHA_VRRP_WATCH_ELIGIBILITY_H

#include "lib/corosync/nodes.h"
#include "lib/ha/protocol/core/paths.h"
#include <netinet/in.h>

/* While eligibility_is_contested(), every member repeats its state at this interval. */
#define STATE_REPEAT_MS 500

/* A holder is no longer heard after this time, in which two advertisements were due. */
#define ADVERT_SILENCE_MS 90

/* These values are part of the state message. */
enum fitness {
    FITNESS_NONE = 0,     /* The node cannot serve clients. */
    FITNESS_DEGRADED = 1, /* Its HAProxy responds, but has a problem such as no primary. */
    FITNESS_FULL = 2,
};

/* The vrrp-watch of one node. */
struct vrrp_member {
    uint32_t node;
    char name[NODE_NAME_SIZE];
    char source[INET6_ADDRSTRLEN];
    enum fitness fitness;
    enum vip_verdict verdict; /* Whether the other nodes can reach it, according to redis-watch. */
    bool holds;
    uint32_t hears;      /* The lowest node whose advertisements it receives, or 0. */
    int64_t reported_ms; /* When its last state message arrived here, or 0. */
    int64_t advert_ms;   /* When its last advertisement arrived here, or 0. */
};

struct vrrp_view {
    bool is_joined; /* The list of peers is known. */
    struct vrrp_member self;
    size_t peer_count;
    struct vrrp_member peers[NODES_MAX];
};

#define for_each_peer(peer, view)                                                                  \
    for (auto peer = &(view)->peers[0]; peer < (view)->peers + (view)->peer_count; peer++)

struct eligibility {
    /* The node stays out of VRRP until it receives advertisements, or is the first in line. */
    bool is_deferring;
    int64_t takeover_until_ms; /* Until then, the address may be moving between two peers. */
    /* Each of these is the time at which a condition became true, or 0 while it is false. */
    int64_t less_fit_ms, duplicate_ms, outranked_ms, blocked_ms, silence_ms;

    /* These are the results. */
    const char *obstacle; /* Why the node is not eligible, or NULL if it is. */
    const char *status;   /* The value of the status attribute. */
};

void eligibility_update(struct eligibility *state, const struct vrrp_view *view, int64_t now_ms);

/* Sets this node's `hears` from the peers' `advert_ms`. */
void eligibility_track_adverts(struct vrrp_view *view, int64_t now_ms);

/* Returns true if the state message that `peer` has just sent must be answered with ours. */
bool eligibility_must_answer(const struct vrrp_view *view, const struct vrrp_member *peer);

/* Returns true if some member's decision depends on recent state messages of the others. */
bool eligibility_is_contested(const struct vrrp_view *view);

/* Returns the number of peers whose last state message says that they hold the address. */
size_t eligibility_count_other_holders(const struct vrrp_view *view);

#endif
