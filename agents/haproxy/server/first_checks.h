// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A new worker considers every server up until its first health check has ended, and keeps the
 * connections that it has made meanwhile. This module covers that time for the Redis servers in the
 * user's own backends.
 *
 * The usual check fails on a replica only at its timeout, because `tcp-check expect` waits for more
 * data. Until then, a server is marked down if it was down in the previous worker, or if it has no
 * verdict and another has passed. It is marked up as soon as it passes. The clients of one that
 * fails are closed. Servers of other programs are left alone.
 */
#ifndef RHA_HAPROXY_SERVER_FIRST_CHECKS_H
#define RHA_HAPROXY_SERVER_FIRST_CHECKS_H

#include "agents/haproxy/server/backends.h"
#include "agents/haproxy/server/server.h"
#include "agents/haproxy/server/stats.h"

/* The progress of one worker. In the initial state of all zero, steps only close connections. */
struct first_checks {
    bool marks_servers;           /* Steps also anticipate the results. They must be frequent. */
    struct haproxy_stat previous; /* The last statistics of the previous worker, or empty. */
    struct strlist role_backends; /* The backends whose checks expect a role of Redis. */

    /* The rest is private, and has lists of BACKEND/SERVER. */
    pid_t worker;
    struct strlist marked;  /* These were marked down before their first result. */
    struct strlist decided; /* Their first result has been acted on. */
};
void first_checks_clear(struct first_checks *checks);
#define cleanup_first_checks __attribute__((cleanup(first_checks_clear)))

/*
 * Prepares for a worker that the caller is about to start. `statistics` is the previous worker's
 * reply to `show stat`, or NULL if there is none.
 */
void first_checks_expect(struct first_checks *checks, const struct haproxy_server *server,
                         const char *statistics);

/*
 * Acts on the statistics of `server->worker`. Returns the number of servers that have no result
 * yet, -EAGAIN if another worker has responded, or another -errno. It can be repeated after either.
 */
[[nodiscard]] int first_checks_step(struct first_checks *checks,
                                    const struct haproxy_server *server,
                                    const struct haproxy_stat *stat,
                                    const struct backends *backends);

/*
 * Takes steps until every server has a result, or for `wait_ms`, but at least one. It leaves the
 * action half of its time. What remains is left to haproxy-watch.
 */
void first_checks_follow(struct first_checks *checks, const struct haproxy_server *server,
                         int64_t wait_ms);

#endif
