// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Reads and formats the lists of blocked HAProxy servers, and releases servers on behalf of a
 * haproxy-watch that is not running.
 */
#include "common/blocked.h"

#include "common/state_file.h"
#include "lib/base/util.h"
#include <string.h>

#define REPLY_MAX 4096

char *blocked_line(const char *resource, const char *node, const char *address, const char *name)
{
    return xasprintf("%s %s %s %s\n", resource, node, *address ? address : "-", name);
}

bool blocked_next(char **list, struct blocked_server *server)
{
    const char *line;

    while ((line = strsep(list, "\n")))
        if (sscanf(line, "%255s %255s %255s %255s", server->resource, server->node, server->address,
                   server->name) == 4)
            return true;
    return false;
}

static int release_server(const char *run_dir, const char *name, struct deadline deadline)
{
    cleanup_free char *socket_path = xasprintf("%s/stats.sock", run_dir);
    cleanup_free char *commands =
        xasprintf("enable health %s;set server %s health up\n", name, name);
    cleanup_free char *reply = NULL;
    cleanup_close int fd = fd_unix_connect(socket_path);

    return fd < 0 ? fd : fd_request(fd, commands, REPLY_MAX, deadline, &reply);
}

int blocked_release(const char *run_dir, const char *resource, const char *node,
                    struct deadline deadline)
{
    cleanup_free char *list = state_file_read(run_dir, BLOCKED_FILE);
    struct blocked_server server;
    char *rest = list;
    int count = 0;

    while (blocked_next(&rest, &server)) {
        if (resource && !str_eq(server.resource, resource))
            continue;
        if (node && !str_eq(server.node, node))
            continue;

        int rc = release_server(run_dir, server.name, deadline);

        if (rc)
            return rc;
        count++;
    }
    return count;
}
