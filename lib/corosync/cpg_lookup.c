// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * libcpg is loaded on demand, since the agents use this. Its calls have no timeout, so they run on
 * a thread, which sends its result through a socket.
 */
#include "lib/corosync/cpg_lookup.h"

#include "lib/base/library.h"
#include "lib/base/util.h"
#include "lib/corosync/nodes.h"
#include "lib/corosync/private.h"
#include <corosync/cpg.h>
#include <poll.h>
#include <sys/socket.h>

#define FUNCTIONS(USE) USE(cpg_initialize) USE(cpg_membership_get) USE(cpg_finalize)

static struct {
    FUNCTIONS(LIBRARY_MEMBER)
} corosync;
static struct library library = {
    .file = "libcpg.so.4",
    .names = LIBRARY_NAMES(FUNCTIONS),
    .functions = &corosync,
};

pthread_mutex_t cpg_handle_lock = PTHREAD_MUTEX_INITIALIZER;

/* While Corosync hangs, a caller that polls would otherwise leave more and more threads behind. */
static _Atomic bool is_busy;

/* The thread owns this. */
struct lookup {
    struct cpg_name group;
    int fd;
};

struct result {
    int rc;
    char node[256];
};

static int find_member(struct cpg_name *group, uint32_t *id)
{
    struct cpg_address members[CPG_MEMBERS_MAX];
    cpg_callbacks_t callbacks = {0};
    int count = CPG_MEMBERS_MAX, rc;
    cpg_handle_t handle;

    pthread_mutex_lock(&cpg_handle_lock);
    rc = corosync_error(corosync.cpg_initialize(&handle, &callbacks));
    pthread_mutex_unlock(&cpg_handle_lock);
    if (rc)
        return rc;
    rc = corosync_error(corosync.cpg_membership_get(handle, group, members, &count));
    (void)corosync.cpg_finalize(handle);
    if (rc || !count)
        return rc ? rc : -ENOENT;
    *id = members[0].nodeid;
    return 0;
}

static void name_node(uint32_t id, struct result *result)
{
    cleanup_free struct nodes *nodes = xcalloc(1, sizeof(*nodes));

    snprintf(result->node, sizeof(result->node), "node %u", id);
    if (nodes_read(nodes))
        return;
    for (size_t i = 0; i < nodes->count; i++) {
        if (nodes->node[i].id == id)
            snprintf(result->node, sizeof(result->node), "%s", nodes->node[i].name);
    }
}

static void *run_lookup(void *data)
{
    cleanup_free struct lookup *lookup = data;
    uint32_t id = 0;
    struct result result = {0};

    is_busy = true;
    result.rc = find_member(&lookup->group, &id);
    if (!result.rc)
        name_node(id, &result);
    is_busy = false;
    (void)send(lookup->fd, &result, sizeof(result), MSG_NOSIGNAL);
    close(lookup->fd);
    return NULL;
}

/* Returns the socket on which the result will arrive, or a negative errno value. */
static int start_lookup(const char *group, pthread_t *thread)
{
    struct lookup *lookup;
    int ends[2], error;

    if (is_busy)
        return -ETIMEDOUT;
    if (!library_load(&library))
        return -ENOTCONN;
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) < 0)
        return -EMFILE;
    lookup = xcalloc(1, sizeof(*lookup));
    lookup->fd = ends[1];
    lookup->group.length =
        (uint32_t)snprintf(lookup->group.value, sizeof(lookup->group.value), "%s", group);
    error = pthread_create(thread, NULL, run_lookup, lookup);
    if (!error)
        return ends[0];
    close(ends[0]);
    close(ends[1]);
    free(lookup);
    return -EAGAIN;
}

int cpg_lookup_member(const char *group, struct deadline deadline, char **node)
{
    struct result result;
    pthread_t thread;
    cleanup_close int fd = start_lookup(group, &thread);

    if (fd < 0)
        return fd;
    if (fd_wait(fd, POLLIN, deadline) < 0 ||
        recv(fd, &result, sizeof(result), 0) != sizeof(result)) {
        (void)pthread_detach(thread);
        return -ETIMEDOUT;
    }
    (void)pthread_join(thread, NULL);
    if (!result.rc)
        *node = xstrdup(result.node);
    return result.rc;
}
