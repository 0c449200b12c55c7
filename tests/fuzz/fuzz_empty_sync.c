// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Fuzzes the port on which redis-watch plays a primary, and to which any local user can connect.
 * The input is all that the peer sends. No byte may follow the reply to PSYNC, because a replica
 * would add it to its offset.
 */
#include "fuzz.h"

#include "lib/base/fd.h"
#include "lib/base/str.h"
#include "lib/redis/empty_sync.h"
#include <hiredis/hiredis.h>
#include <sys/socket.h>
#include <sys/un.h>

#define CONTINUE "+CONTINUE\r\n"

static void add_handshake(const char *psync)
{
    const char *const commands[] = {"PING",
                                    "AUTH replica secret",
                                    "REPLCONF listening-port 6379",
                                    "REPLCONF capa eof capa psync2",
                                    psync,
                                    "REPLCONF ACK 100"};
    cleanup_free char *bytes = nullptr;
    size_t size;
    FILE *out = open_memstream(&bytes, &size);

    for (size_t i = 0; i < ARRAY_SIZE(commands); i++) {
        char *command = nullptr;

        require(redisFormatCommand(&command, commands[i]) > 0);
        fputs(command, out);
        redisFreeCommand(command);
    }
    require(fclose(out) == 0);
    add_seed(bytes, size);
}

void generate_seeds(void)
{
    add_handshake("PSYNC 8de1787ba490483314a4d30f1c628bc5025eb761 101");
    add_handshake("PSYNC ? -1");
}

/* Unix sockets with a name of the kernel's choice do not use up the machine's ports. */
static void connect_pair(int listener, int peer)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    struct sockaddr *any = (struct sockaddr *)&address;
    socklen_t size = sizeof(address);

    require(bind(listener, any, sizeof(address.sun_family)) == 0 && listen(listener, 1) == 0);
    require(getsockname(listener, any, &size) == 0 && connect(peer, any, size) == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static char replies[1 << 16];
    cleanup_close int listener = socket(AF_UNIX, SOCK_STREAM, 0);
    cleanup_close int peer = socket(AF_UNIX, SOCK_STREAM, 0);
    ssize_t length;

    connect_pair(listener, peer);
    require(send(peer, data, size, MSG_DONTWAIT) >= 0 && shutdown(peer, SHUT_WR) == 0);
    if (!accepted("sync", redis_empty_sync_serve(listener, deadline_in(60000)) == 0))
        return 0;
    length = recv(peer, replies, sizeof(replies) - 1, MSG_WAITALL);
    require(length > 0);
    replies[length] = '\0';
    require(str_eq(strstr(replies, CONTINUE), CONTINUE));
    return 0;
}
