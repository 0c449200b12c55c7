// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The sender finds the receivers by their sockets, so neither side has a connection to maintain.
 */
#include "lib/ha/routing/relay.h"

#include "config.h"
#include "lib/base/log.h"
#include "lib/base/util.h"
#include "lib/ha/routing/route.h"
#include <errno.h>
#include <glob.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>

#define SOCKET_NAME "relay.sock"

struct relay_receiver {
    int fd;
    struct loop_watch *input;
    relay_fn fn;
    void *data;
};

/* Creates a datagram socket, and fills in the address of `path`. Returns the socket or -errno. */
static int open_socket(const char *path, struct sockaddr_un *address)
{
    int fd;

    *address = (struct sockaddr_un){.sun_family = AF_UNIX};
    if (strlen(path) >= sizeof(address->sun_path))
        return -ENAMETOOLONG;
    strcpy(address->sun_path, path);
    fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    return fd < 0 ? -errno : fd;
}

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

    receiver->fd = open_socket(path, &address);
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
    if (receiver->fd >= 0)
        close(receiver->fd);
    free(receiver);
    return rc;
}

void relay_listen(struct loop *loop, const char *run_dir, relay_fn fn, void *data)
{
    cleanup_free char *path = xasprintf("%s/" SOCKET_NAME, run_dir);
    int rc = relay_listen_at(loop, path, fn, data);

    if (rc)
        log_warning("cannot listen at %s: %s; routes arrive only through Corosync", path,
                    strerror(-rc));
}

void relay_send_to(const char *pattern, const void *bytes, size_t length)
{
    glob_t paths = {0};

    (void)glob(pattern, GLOB_BRACE, NULL, &paths);
    for (size_t i = 0; i < paths.gl_pathc; i++) {
        struct sockaddr_un address;
        cleanup_close int fd = open_socket(paths.gl_pathv[i], &address);

        if (fd >= 0)
            (void)sendto(fd, bytes, length, 0, (struct sockaddr *)&address, sizeof(address));
    }
    globfree(&paths);
}

void relay_send(const void *bytes, size_t length)
{
    relay_send_to(RHA_RUN_DIR "/{haproxy,sentinel}/*/" SOCKET_NAME, bytes, length);
}
