// SPDX-License-Identifier: GPL-2.0-or-later
/* This is separate from relay.c, so that an agent does not load the event loop. */
#include "lib/base/file.h"
#include "lib/base/log.h"
#include "lib/base/memory.h"
#include "lib/base/socket.h"
#include "lib/ha/routing/relay.h"
#include "lib/ha/routing/route.h"
#include <errno.h>
#include <string.h>
#include <sys/socket.h>

struct relay_receiver {
    int fd;
    struct loop_watch *input;
    relay_fn fn;
    void *data;
};

static void on_readable(void *data)
{
    const struct relay_receiver *receiver = data;
    char bytes[ROUTE_MESSAGE_MAX];
    ssize_t length = recv(receiver->fd, bytes, sizeof(bytes), MSG_TRUNC);

    if (length > 0 && (size_t)length <= sizeof(bytes))
        receiver->fn(receiver->data, bytes, (size_t)length);
}

static int start_receiving(struct relay_receiver *receiver, struct loop *loop, const char *path)
{
    struct sockaddr_un address;

    receiver->fd = fd_unix(path, SOCK_DGRAM, &address);
    if (receiver->fd < 0)
        return receiver->fd;
    (void)file_remove(path);
    if (bind(receiver->fd, (struct sockaddr *)&address, sizeof(address)) < 0)
        return -errno;
    return loop_watch_new(loop, receiver->fd, POLLIN, on_readable, receiver, &receiver->input);
}

int relay_listen_at(struct loop *loop, const char *path, relay_fn fn, void *data)
{
    struct relay_receiver *receiver = xcalloc(1, sizeof(*receiver));
    int rc;

    *receiver = (struct relay_receiver){.fn = fn, .data = data};
    rc = start_receiving(receiver, loop, path);
    if (!rc)
        return 0;
    cleanup_closep(&receiver->fd);
    free(receiver);
    return rc;
}

void relay_listen(struct loop *loop, const char *run_dir, relay_fn fn, void *data)
{
    cleanup_free char *path = xasprintf("%s/" RELAY_SOCKET_NAME, run_dir);
    int rc = relay_listen_at(loop, path, fn, data);

    if (rc)
        log_warning("cannot listen at %s: %s; routes arrive only through Corosync", path,
                    strerror(-rc));
}
