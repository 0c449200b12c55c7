// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The only code that changes the state of HAProxy's servers, once they have been checked. One pass
 * saves the routes for the next reload, brings the running HAProxy into line with them, and reads
 * the result back. It blocks, so it runs on a worker thread.
 */
#ifndef RHA_HAPROXY_WATCH_WRITER_H
#define RHA_HAPROXY_WATCH_WRITER_H

#include "agents/haproxy/server/first_checks.h"
#include "agents/haproxy/server/server.h"
#include "agents/haproxy/watch/obedience.h"
#include "agents/haproxy/watch/readiness.h"
#include "lib/ha/routing/route.h"

/* What the writer knows about one Redis resource. All zero is the initial state. */
struct writer_resource {
    /* The caller sets this before each pass: the node that is still delivering replies, or "". */
    char finishing[ROUTE_NAME_SIZE];

    /* These describe HAProxy after the last pass that has succeeded. */
    struct route applied;
    bool routes_writes;                /* It has a generated backend for the primary. */
    bool is_gated;                     /* All of its writing clients pass the gate. */
    char own_backend[ROUTE_NAME_SIZE]; /* A backend of the user's that has its servers, or "". */

    /* The rest is private. */
    char primary[ROUTE_NAME_SIZE]; /* The last primary that the user's backends were told of. */
    int64_t changed_ms;            /* When the primary last changed, came or went. */
    pid_t swept_worker;            /* The newest worker when the older ones were last examined. */
    bool has_spared_clients;       /* That examination has left those of `finishing` alone. */
    bool predates_gate;            /* `own_backend` was running before the mode was turned on. */
};

struct writer {
    /* The caller sets these before each pass. */
    const struct ocf_context *context;
    const struct haproxy_params *params;
    struct route_table routes;
    bool is_settled; /* Nothing has changed for a while, so that health checks can be judged. */

    struct writer_resource resource[ROUTE_RESOURCES_MAX]; /* Indexed like `routes`. */
    bool needs_reload;                                    /* A backend lacks a server. */
    bool was_mixed;
    struct obedience obedience;
    struct readiness readiness;
    struct first_checks first_checks;
};

/* Runs one pass. Returns 0 if HAProxy was seen to match all routes, or else -errno. */
[[nodiscard]] int writer_apply(struct writer *writer);

#endif
