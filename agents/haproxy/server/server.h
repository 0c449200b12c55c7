// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The local HAProxy consists of a master process, which the agent or haproxy-watch starts, and the
 * workers that the master forks at startup and at each reload. It loads a generated file before the
 * user's configuration, which opens a stats socket that only root can access, and another after it
 * (backends.h).
 */
#ifndef RHA_HAPROXY_SERVER_SERVER_H
#define RHA_HAPROXY_SERVER_SERVER_H

#include "agents/haproxy/server/params.h"
#include "lib/ha/resource/process.h"
#include "lib/ha/resource/state_file.h"
#include "lib/ha/routing/vip_verdict.h"
#include "lib/ocf/ocf.h"
#include "lib/process/proc.h"

struct haproxy_server {
    const struct ocf_context *context;
    const struct haproxy_params *params;
    const char *binary;                    /* NULL if HAProxy is not installed. */
    struct strlist environment;            /* HAProxy's complete environment. */
    char *global_config, *backends_config; /* The paths of the two generated files. */
    char *socket;                          /* The path of our stats socket. */
    char *log_path;                        /* The standard error of the master and its workers. */
    struct proc_id process;                /* The master, once it has been found or started. */
    pid_t worker;                          /* The worker that responded last, or 0. */
    /* haproxy_poll() sets the following fields. */
    const char *status;    /* The value for <haproxy>-status, "up" or "degraded". */
    char *service_problem; /* Why clients cannot be served, or NULL. */
    bool is_unreachable;   /* HAProxy has a usable server, but clients cannot connect to it. */
    struct vip_judgment judgment; /* redis-watch's verdict on this node. */
    int limit;                    /* See haproxy_limit_reached(). */
};

/* Initializes *server without blocking. This cannot fail, because `stop` must always proceed. */
void haproxy_server_open(struct haproxy_server *server, const struct ocf_context *context,
                         const struct haproxy_params *params);
void haproxy_server_close(struct haproxy_server *server);
#define cleanup_haproxy_server __attribute__((cleanup(haproxy_server_close)))

/* Returns the path of our stats socket, which the caller frees. */
char *haproxy_socket(const struct ocf_context *context);

/*
 * Queries HAProxy's state. `last` is the previous status or NULL; "degraded" persists until a new
 * worker's health checks have results. Returns 0, -EAGAIN if HAProxy is stopping, or an error of
 * haproxy_request() or haproxy_stat_read().
 */
[[nodiscard]] int haproxy_poll(struct haproxy_server *server, struct deadline deadline,
                               const char *last);

#endif
