// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A replica sends PING, AUTH and REPLCONF, and then PSYNC. It would count any byte after the reply
 * to PSYNC as part of the replication stream.
 */
#include "lib/redis/empty_sync.h"

#include "lib/base/util.h"
#include <errno.h>
#include <hiredis/hiredis.h>
#include <netinet/in.h>
#include <poll.h>
#include <string.h>

#define CHUNK_SIZE 512

int redis_empty_sync_listen(int *port)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0), rc;
    struct sockaddr *any = (struct sockaddr *)&address;
    socklen_t size = sizeof(address);

    if (fd < 0)
        return -errno;
    if (bind(fd, any, size) || listen(fd, 1) || getsockname(fd, any, &size)) {
        rc = -errno;
        close(fd);
        return rc;
    }
    *port = ntohs(address.sin_port);
    return fd;
}

/* Reads once. Returns 0, -ECONNRESET at the end of the stream, or another negative errno value. */
static int receive(int fd, redisReader *reader, struct deadline deadline)
{
    char chunk[CHUNK_SIZE];
    int rc = deadline_left_ms(deadline) > 0 ? fd_wait(fd, POLLIN, deadline) : -ETIMEDOUT;
    ssize_t count;

    if (rc)
        return rc;
    count = recv(fd, chunk, sizeof(chunk), 0);
    if (count <= 0)
        return count ? -errno : -ECONNRESET;
    return redisReaderFeed(reader, chunk, (size_t)count) == REDIS_OK ? 0 : -ENOMEM;
}

/* Returns 1 for PSYNC, 0 for any other command, or -errno. */
static int answer(int fd, const redisReply *command)
{
    const char *name = command->elements ? command->element[0]->str : NULL;
    const char *reply = str_eq(name, "PING") ? "+PONG\r\n" : "+OK\r\n";
    bool is_psync = str_eq(name, "PSYNC");

    if (is_psync && (command->elements < 2 || str_eq(command->element[1]->str, "?")))
        return -ENODATA;
    if (is_psync)
        reply = "+CONTINUE\r\n";
    return send(fd, reply, strlen(reply), MSG_NOSIGNAL) < 0 ? -errno : is_psync;
}

static int converse(int fd, redisReader *reader, struct deadline deadline)
{
    int rc = 0;

    while (!rc) {
        void *command = NULL;

        if (redisReaderGetReply(reader, &command) != REDIS_OK)
            return -EPROTO;
        rc = command ? answer(fd, command) : receive(fd, reader, deadline);
        freeReplyObject(command);
    }
    if (rc < 0)
        return rc;
    (void)shutdown(fd, SHUT_WR);
    do
        rc = receive(fd, reader, deadline);
    while (!rc);
    return rc == -ECONNRESET ? 0 : rc;
}

int redis_empty_sync_serve(int listener, struct deadline deadline)
{
    int rc = fd_wait(listener, POLLIN, deadline);
    cleanup_close int fd = rc ? -1 : accept4(listener, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
    redisReader *reader;

    if (fd < 0)
        return rc ? rc : -errno;
    reader = redisReaderCreate();
    if (!reader)
        return -ENOMEM;
    rc = converse(fd, reader, deadline);
    redisReaderFree(reader);
    return rc;
}
