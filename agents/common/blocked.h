// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Lists of the servers in HAProxy's write backends. haproxy-watch blocks all of them except the
 * elected primary: a blocked server is DOWN, and its health check is disabled.
 *
 * A list is a state file with one line per server: RESOURCE NODE ADDRESS BACKEND/SERVER.
 */
#ifndef RHA_COMMON_BLOCKED_H
#define RHA_COMMON_BLOCKED_H

#include "common/announcement.h"
#include "lib/base/clock.h"
#include <stdbool.h>

/* This list, in HAProxy's run directory, has the servers that are blocked now. */
#define BLOCKED_FILE "blocked"
/* This stands in place of NODE for a server that belongs to no node of the cluster. */
#define BLOCKED_NO_NODE "-"

struct blocked_server {
    char resource[ANNOUNCEMENT_NAME_SIZE];
    char node[ANNOUNCEMENT_NAME_SIZE];
    char address[ANNOUNCEMENT_NAME_SIZE]; /* HOST:PORT, as HAProxy prints it. */
    char name[ANNOUNCEMENT_NAME_SIZE];    /* BACKEND/SERVER */
};

/* Formats the line of one server, including the newline. The caller frees it. */
char *blocked_line(const char *resource, const char *node, const char *address, const char *name);

/*
 * Parses the next valid line of *list, which may be NULL, and advances *list. The text is modified.
 * Returns false at the end.
 */
bool blocked_next(char **list, struct blocked_server *server);

/*
 * Returns blocked servers to HAProxy's own health checks, for when haproxy-watch cannot. `run_dir`
 * is HAProxy's run directory. A `resource` or `node` of NULL matches all. The list is not changed.
 * Returns the number of servers, or -errno if HAProxy could not be reached by the deadline.
 */
int blocked_release(const char *run_dir, const char *resource, const char *node,
                    struct deadline deadline);

#endif
