// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Closes established connections. Only the cluster does that; a failed health check does not.
 */
#ifndef RHA_HAPROXY_SERVER_SESSIONS_H
#define RHA_HAPROXY_SERVER_SESSIONS_H

#include "agents/haproxy/server/server.h"
#include "lib/ha/routing/route.h"

/* A client's connection to HAProxy. */
struct session_client {
    int fd;           /* The file descriptor in HAProxy's worker. */
    char address[64]; /* The client's ADDRESS:PORT. */
    int server_fd;    /* The descriptor of the connection to the server, or -1. */
    size_t server;    /* The index of its BACKEND/SERVER in the caller's list. */
};

/* These commands follow `show info` in a request whose reply is used to disconnect clients. */
#define SESSIONS_QUERY ";show sess;show stat"

/*
 * Finds the next client in the output of `show sess` that is assigned to a BACKEND/SERVER in
 * `servers`, whether or not it is connected yet. Skips clients that only have the rest of a reply
 * to read. Modifies the text and advances *sessions. Returns false at the end. This does no I/O.
 */
bool sessions_next_client(char **sessions, const struct strlist *servers,
                          struct session_client *client);

/*
 * Resets both connections of each such client, as far as it can, and returns their number. `reply`
 * is the output of `show info` and SESSIONS_QUERY, and is modified. `requested_ms` is the
 * clock_ms() from before that request.
 */
int sessions_reset_clients(const struct haproxy_server *server, const struct strlist *servers,
                           char *reply, int64_t requested_ms);

/*
 * Does the same, and has HAProxy close the sessions that the servers still have then. Returns the
 * number of both, or -errno.
 */
[[nodiscard]] int sessions_disconnect(const struct haproxy_server *server,
                                      const struct strlist *servers, char *reply,
                                      int64_t requested_ms);

/*
 * Resets the connections that contradict a route in all workers except `server->worker`. Those from
 * before a reload take no commands. If a route has a gate and awaits a primary, that includes all
 * readers. `finishing` is as in watch/plan.h. Returns 0 or -errno.
 */
[[nodiscard]] int sessions_reset_old_workers(const struct haproxy_server *server,
                                             const struct route *route, const char *finishing);

/*
 * Resets the connections of those workers to replicas with incomplete data. That is right for any
 * backend, and whether or not there is a primary. Returns 0 or -errno.
 */
[[nodiscard]] int sessions_reset_incomplete(const struct haproxy_server *server,
                                            const struct route *route);

#endif
