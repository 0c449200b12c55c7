// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A replica sends PING, AUTH and REPLCONF, and then PSYNC. It would count any byte after the reply
 * to PSYNC as part of the replication stream.
 */
#include "lib/redis/empty_sync.h"

#include "lib/base/fd.h"
#include "lib/redis/wire.h"
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <poll.h>
#include <string.h>

constexpr int CHUNK_SIZE = 512;

int redis_empty_sync_listen(int *port)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    struct sockaddr *any = (struct sockaddr *)&address;
    socklen_t size = sizeof(address);

    if (fd < 0)
        return -errno;
    if (bind(fd, any, size) || listen(fd, 1) || getsockname(fd, any, &size))
        return close_with_errno(fd);
    *port = ntohs(address.sin_port);
    return fd;
}

/* Unlike fd_wait(), this times out even if the peer keeps sending. */
static int wait_for_input(const struct redis_wire *wire, struct deadline deadline)
{
    return deadline_left_ms(deadline) > 0 ? fd_wait(wire->fd, POLLIN, deadline) : -ETIMEDOUT;
}

/* A command has the format of a reply, and gets the same limits, since any local user can connect.
 */
static int receive_command(struct redis_wire *wire, struct deadline deadline,
                           struct strlist *command)
{
    for (;;) {
        int rc = redis_wire_reply(wire, command);

        if (rc || command->count)
            return rc;
        rc = wait_for_input(wire, deadline);
        if (!rc)
            rc = redis_wire_pump(wire);
        if (rc)
            return rc;
    }
}

/* Returns 1 for PSYNC, 0 for any other command, or -errno. */
static int answer(int fd, const struct strlist *command)
{
    const char *name = command->item[0];
    const char *reply = str_eq(name, "PING") ? "+PONG\r\n" : "+OK\r\n";
    bool is_psync = str_eq(name, "PSYNC");

    if (is_psync && (command->count < 2 || str_eq(command->item[1], "?")))
        return -ENODATA;
    if (is_psync)
        reply = "+CONTINUE\r\n";
    return send(fd, reply, strlen(reply), MSG_NOSIGNAL) < 0 ? -errno : is_psync;
}

/* Discards all input until the replica closes the link. */
static int wait_for_close(struct redis_wire *wire, struct deadline deadline)
{
    char chunk[CHUNK_SIZE];
    ssize_t count = 0;

    (void)shutdown(wire->fd, SHUT_WR);
    while (count >= 0) {
        int rc = wait_for_input(wire, deadline);

        count = rc ? rc : redis_wire_transfer(wire, chunk, sizeof(chunk));
    }
    return count == -ECONNRESET ? 0 : (int)count;
}

int redis_empty_sync_accept(int listener, struct deadline deadline)
{
    int rc = fd_wait(listener, POLLIN, deadline);
    int fd = rc ? -1 : accept4(listener, nullptr, nullptr, SOCK_CLOEXEC | SOCK_NONBLOCK);
    struct redis_wire wire;

    if (fd < 0)
        return rc ? rc : -errno;
    redis_wire_adopt(&wire, fd);
    while (!rc) {
        cleanup_strlist struct strlist command = {};

        rc = receive_command(&wire, deadline, &command);
        if (!rc)
            rc = answer(fd, &command);
    }
    if (rc > 0 && (rc = fcntl(fd, F_DUPFD_CLOEXEC, 0)) < 0)
        rc = -errno;
    redis_wire_close(&wire);
    return rc;
}

int redis_empty_sync_serve(int listener, struct deadline deadline)
{
    int rc = redis_empty_sync_accept(listener, deadline);
    struct redis_wire wire;

    if (rc < 0)
        return rc;
    redis_wire_adopt(&wire, rc);
    rc = wait_for_close(&wire, deadline);
    redis_wire_close(&wire);
    return rc;
}
