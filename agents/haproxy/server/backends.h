// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The generated backends. The user declares one with a `defaults` section named
 * BACKEND:KIND:RESOURCE, which has its health checks. Its servers and their states follow from the
 * route of that Redis resource.
 *
 * The section BACKEND:readiness declares a backend for the checks of a load balancer. Its only
 * server gets no traffic, and is enabled while this node can serve clients.
 *
 * They are written to a file that HAProxy loads after the user's. The routes are in its comments,
 * so it is all the routing state that a node has, and a reload cannot undo a change.
 *
 * The route names the usable servers, so the health checks of `setup` only test the port, and can
 * only veto new connections. The price is that nothing stands in for a dead haproxy-watch, and that
 * a busy or full server keeps getting new clients. Any server would pass such a check, so
 * `health-of` has only the primary, and for 10 s the previous one. Readers are routed too, because
 * a check cannot tell a stalled link from a busy primary, and would close them all during a slow
 * command.
 */
#ifndef RHA_HAPROXY_SERVER_BACKENDS_H
#define RHA_HAPROXY_SERVER_BACKENDS_H

#include "lib/base/clock.h"
#include "lib/ha/routing/haproxy_sections.h"
#include "lib/ha/routing/route.h"

#define BACKENDS_FILE "backends.cfg" /* In the run directory. */
#define BACKENDS_MAX  128

enum backend_kind {
    BACKEND_PRIMARY,  /* `primary-of`: only the primary, through its gate in synchronous mode. */
    BACKEND_REPLICAS, /* `replicas-of`: the replicas that are not stale, or their gates. */
    BACKEND_HEALTH,   /* `health-of`: checks the primary, and rejects clients. */
};

struct backend {
    char name[ROUTE_NAME_SIZE];
    char resource[ROUTE_NAME_SIZE];
    enum backend_kind kind;
};

/* The contents of the file. This is too large for the stack. */
struct backends {
    size_t count;
    struct backend backend[BACKENDS_MAX];
    struct route_table routes;       /* This includes resources without a generated backend. */
    char readiness[ROUTE_NAME_SIZE]; /* The name of the readiness backend, or empty. */
    bool is_ready;
    bool loads_hold;      /* This file loads hold.lua, if a backend needs it. */
    bool sets_conversion; /* See hold_may_set_conversion(). */
};
#define for_each_backend(cursor, backends)                                                         \
    for (const struct backend *cursor = (backends)->backend;                                       \
         cursor < (backends)->backend + (backends)->count; cursor++)

/* What a server of a generated backend must look like in HAProxy. */
struct backend_target {
    int port;        /* The port for clients. */
    int check_port;  /* The port for health checks. */
    int max_clients; /* Its maxconn, or 0 to leave that as it is. */
    bool is_enabled;
};

/* Returns the target for `server`, which must point into the route. */
struct backend_target backend_target(const struct backend *backend, const struct route *route,
                                     const struct route_server *server);

/*
 * Returns the name of a node's server in HAProxy, which the caller frees. Returns NULL if the
 * server has no numeric address yet, and is therefore left out.
 */
char *backend_server_name(const struct route_server *server);

/* Returns the generated backend of that name, which points into `backends`, or NULL. */
const struct backend *backends_find(const struct backends *backends, const char *name);

/* Returns true if a backend of the kind BACKEND_PRIMARY is generated for the resource. */
bool backends_route_writes(const struct backends *backends, const char *resource);

/* Appends the names of the backends that hold new connections. */
void backends_list_holding(const struct backends *backends, struct strlist *names);

/* Replaces the list of backends by those that a configuration declares. The routes remain. */
void backends_declare(struct backends *backends, const struct haproxy_sections *sections);

enum backend_ports {
    PORTS_FOR_CLIENTS, /* The section passes clients to any generated backend. */
    PORTS_FOR_WRITES,  /* The section has a `primary-of` backend as its default. */
    PORTS_FOR_READS,   /* The section has a `replicas-of` backend as its default. */
};

/* Appends PORT=RESOURCE to *pairs for each `bind` of the wanted sections. */
void backends_list_ports(const struct backends *backends, const struct haproxy_sections *sections,
                         enum backend_ports wanted, struct strlist *pairs);

/* Returns the port of the first section that tests nbsrv() of the readiness backend, or 0. */
int backends_find_readiness_port(const struct backends *backends,
                                 const struct haproxy_sections *sections);

/* These convert between the text of the file and a struct. The caller frees the result. */
char *backends_format(const struct backends *backends);
struct backends *backends_parse(const char *text);

/* Reads the file. The result is empty if there is none, and the caller frees it. */
struct backends *backends_load(const char *run_dir);

/* Replaces the file atomically. The caller must hold the lock. Returns 0 or -errno. */
[[nodiscard]] int backends_save(const char *run_dir, const struct backends *backends);

/*
 * Takes the lock that keeps a change of the route and a start or reload of HAProxy apart. Returns a
 * descriptor that the caller closes to release it, -ETIMEDOUT, or another -errno.
 */
[[nodiscard]] int backends_lock(const char *run_dir, struct deadline deadline);

#endif
