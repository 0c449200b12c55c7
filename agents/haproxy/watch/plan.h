// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Compares HAProxy's servers with a route, and lists what has to change. This does no I/O.
 */
#ifndef RHA_HAPROXY_WATCH_PLAN_H
#define RHA_HAPROXY_WATCH_PLAN_H

#include "agents/haproxy/server/backends.h"
#include "agents/haproxy/server/stats.h"

/* The commands are for the runtime API, and each ends with a semicolon. */
struct plan {
    /* These are sent first and in this order, so that no backend ever has two primaries. */
    struct strlist disable, enable;
    struct strlist to_disconnect; /* The clients of each BACKEND/SERVER are then disconnected. */
    /* These come last. The server is enabled by a later plan, since 2.9 applies them lazily. */
    struct strlist readdress;
    bool lacks_server; /* Only a reload can add it. */
};
void plan_clear(struct plan *plan);
#define cleanup_plan __attribute__((cleanup(plan_clear)))

/* Returns the entry that is sent first, which points into the plan, or NULL. */
const char *plan_first_command(const struct plan *plan);

/* Returns true if the plan has no command, so that HAProxy matches the route. */
bool plan_is_empty(const struct plan *plan);

/* What still matters of the routes before the current one. */
struct transition {
    /*
     * The node of a previous primary that has closed its clients itself, or "". Its last replies
     * may still be on their way to them.
     */
    const char *finishing;
    /* The primary has just changed or gone. A health backend keeps its servers meanwhile. */
    bool is_recent;
};

/* Adds the changes to one generated backend. */
void plan_generated(struct plan *plan, const struct haproxy_stat *stat,
                    const struct backend *backend, const struct route *route,
                    struct transition transition);

#endif
