// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Starts, reloads and stops HAProxy. If the user's own backends have Redis servers, a start or
 * reload also waits for their first health checks, for 5 s at most (first_checks.h).
 */
#ifndef RHA_HAPROXY_SERVER_LIFECYCLE_H
#define RHA_HAPROXY_SERVER_LIFECYCLE_H

#include "agents/haproxy/server/server.h"

/*
 * Kills leftovers of a previous instance, starts HAProxy and waits until it responds. On failure it
 * sets the exit reason and leaves no process behind.
 */
enum ocf_exit haproxy_launch(struct haproxy_server *server);
/*
 * Reloads the configuration, which the caller has validated, and waits until a new worker responds.
 * One that would serve less than the running one is refused (reload_guard.h).
 *
 * Returns 0, -ESRCH if HAProxy has exited, or another -errno if the previous configuration is still
 * running. On failure it sets *problem, which the caller frees.
 */
[[nodiscard]] int haproxy_reload(struct haproxy_server *server, char **problem);
/*
 * Closes the listeners, drains sessions for up to drain_timeout, and terminates all remaining
 * processes. The PID in server->process may be 0. On failure it sets the exit reason.
 */
enum ocf_exit haproxy_terminate(struct haproxy_server *server);

#endif
