// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Handles the backends that the user has written, with their own `server` lines. Their health
 * checks decide where clients go. A promotion only anticipates the next check, which corrects any
 * mistake. This does no I/O.
 */
#ifndef RHA_HAPROXY_WATCH_OWN_BACKENDS_H
#define RHA_HAPROXY_WATCH_OWN_BACKENDS_H

#include "agents/haproxy/watch/plan.h"

/*
 * Adds the changes for a promotion. The route must have a primary. `previous` is the node of the
 * one before it, or an empty string.
 *
 * A backend is switched if the new primary is down in it and no server is up except the previous
 * one, or if the new primary is up already while a third server is down. Backends for reads do not
 * match this pattern. Servers without checks, or in maintenance or drain mode, are not changed.
 */
void own_backends_plan(struct plan *plan, const struct haproxy_stat *stat,
                       const struct backends *generated, const struct route *route,
                       const char *previous);

/*
 * Adds the changes that keep clients away from a replica with incomplete data, which would pass any
 * check: its check is suspended, and it is marked down. Any other server that is down without a
 * check has that check resumed. HAProxy ignores that for a server that has none, so this plan may
 * never become empty.
 */
void own_backends_plan_incomplete(struct plan *plan, const struct haproxy_stat *stat,
                                  const struct backends *generated, const struct route *route);

/* Each of these is the name of a backend, which points into the statistics, or NULL. */
struct own_backends {
    const char *any;    /* It has a server that may lead to the resource (bypass.h). */
    const char *writes; /* It gets clients, and only the primary is up in it. */
    const char *mixed;  /* The primary and a replica are up in it, and there is no `writes`. */
};

/* Finds out how the user's backends use the servers of a route. */
struct own_backends own_backends_survey(const struct haproxy_stat *stat,
                                        const struct backends *generated,
                                        const struct route *route);

#endif
