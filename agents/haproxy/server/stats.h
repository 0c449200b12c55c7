// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The client for HAProxy's runtime API on its stats socket.
 */
#ifndef RHA_HAPROXY_SERVER_STATS_H
#define RHA_HAPROXY_SERVER_STATS_H

#include "lib/base/clock.h"
#include <sys/types.h>

constexpr int HAPROXY_REQUEST_MS = 1000; /* The timeout of each request that applies a route. */

/*
 * Sends commands, separated by semicolons, to the stats socket and reads the reply. The socket must
 * belong to root or to our own user, since any other user could forge replies.
 *
 * Returns 0 and sets *reply, which the caller frees. Returns -ENOENT or -ECONNREFUSED if nothing
 * listens, -ECONNRESET if the connection is closed without a reply (as during a reload), -EPERM if
 * another user owns the socket, -EFBIG if the reply exceeds 16 MiB, -ETIMEDOUT, or another -errno.
 */
[[nodiscard]] int haproxy_request(const char *socket_path, const char *commands,
                                  struct deadline deadline, char **reply);

/* Returns the PID in a `show info` reply, or 0 if there is none or that worker is stopping. */
pid_t haproxy_worker_pid(const char *reply);

/* The columns of `show stat` that we use. */
enum haproxy_column {
    HAPROXY_PROXY,
    HAPROXY_NAME, /* The server's name, "FRONTEND" or "BACKEND". */
    HAPROXY_STATUS,
    HAPROXY_TYPE,
    HAPROXY_CHECK, /* The last health check's result; empty if checks are disabled. */
    HAPROXY_CHECK_TEXT,
    HAPROXY_ADDRESS,
    HAPROXY_SESSIONS,
    HAPROXY_LIMIT,  /* The session limit. */
    HAPROXY_WEIGHT, /* As it was set. The effective weight does not change during maintenance. */
    HAPROXY_COLUMNS,
};
struct haproxy_row {
    const char *field[HAPROXY_COLUMNS];
};
struct haproxy_stat {
    char *text; /* The buffer that the fields point into. */
    size_t count;
    struct haproxy_row *row;
};
/*
 * Parses the output of `show stat`, which may follow the output of other commands. Returns 0, or
 * -EINVAL if it is missing or truncated. Call haproxy_stat_clear() in either case.
 */
[[nodiscard]] int haproxy_stat_read(const char *reply, struct haproxy_stat *stat);
#define HAPROXY_STAT_UNKNOWN "HAProxy's reply to `show stat` is not understood"
void haproxy_stat_clear(struct haproxy_stat *stat);
#define cleanup_haproxy_stat __attribute__((cleanup(haproxy_stat_clear)))
#define for_each_row(cursor, stat)                                                                 \
    for (const struct haproxy_row *cursor = (stat)->row; cursor < (stat)->row + (stat)->count;     \
         cursor++)
/* Returns "BACKEND/SERVER", as used in runtime API commands. The caller frees it. */
char *haproxy_row_name(const struct haproxy_row *row);
bool haproxy_row_is_server(const struct haproxy_row *row);
/* The server of the readiness backend (backends.h) is only a flag, and does not count as one. */
#define HAPROXY_READINESS_SERVER "redis-ha-ready"
bool haproxy_row_is_readiness(const struct haproxy_row *row);
/* Returns false for a server that is down or in maintenance mode. */
bool haproxy_row_is_up(const struct haproxy_row *row);
/* Returns true if the server's status begins with `prefix`, such as "MAINT". */
bool haproxy_row_has_status(const struct haproxy_row *row, const char *prefix);
bool haproxy_row_is_frontend(const struct haproxy_row *row);
/* Returns true if the row has sessions, or a number of them that cannot be parsed. */
bool haproxy_row_may_have_sessions(const struct haproxy_row *row);

/*
 * Returns NULL if HAProxy can serve clients, or else an exit reason, which the caller frees. Only
 * the servers of `backend` are considered, or all if it is NULL.
 *
 * Sets *is_pending if the only candidates are servers that have no conclusive check result yet or
 * are busy with a script. A new worker considers every server up until its first check.
 */
char *haproxy_service_problem(const struct haproxy_stat *stat, const char *backend,
                              bool *is_pending);
/* Returns the global, frontend or server maxconn that has been reached, or 0 if none has. */
int haproxy_limit_reached(const char *info, const struct haproxy_stat *stat);

/* Splits "HOST:PORT" or "[HOST]:PORT". Returns the host, which the caller frees, or NULL. */
char *haproxy_split_address(const char *address, int *port);
/* Returns true if both strings are the same IP address or the same host name. */
bool haproxy_same_host(const char *a, const char *b);
/* Returns true if the server has this address. */
bool haproxy_row_has_address(const struct haproxy_row *row, const char *host, int port);

#endif
