// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Observes the VRRP advertisements that reach this node. They show who holds the address even while
 * the ring is stalled, and their absence reveals a firewall.
 */
#ifndef RHA_VRRP_WATCH_ADVERTS_H
#define RHA_VRRP_WATCH_ADVERTS_H

#include "agents/vrrp/server/router.h"
#include "agents/vrrp/watch/eligibility.h"

struct adverts {
    const struct router *router;
    int fd;
    int64_t resigned_ms; /* When a holder last gave up the address in an orderly way, or 0. */
};

/* Opens a socket, which stays open until the process exits. Returns 0 or -errno. */
[[nodiscard]] int adverts_open(struct adverts *adverts, const struct router *router);

/* Reads what has arrived, and updates the peers' `advert_ms` and this node's `hears`. */
void adverts_read(struct adverts *adverts, struct vrrp_view *view);

#endif
