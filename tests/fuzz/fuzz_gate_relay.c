// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Fuzzes the relay of redis-gate over socket pairs. The relay parses nothing, so the input is a
 * schedule: each pair of bytes makes a client, the server or the barrier take one step.
 *
 * All bytes must arrive in order, and no client may receive a byte that the server wrote after the
 * last confirmed query had begun.
 */
#include "fuzz.h"

#include "agents/redis/gate/relay.h"
#include "lib/base/fd.h"
#include <signal.h>
#include <sys/socket.h>

#define CLIENTS   3
#define STEPS_MAX 200
#define CHUNK_MAX (255 * 255 + 1)

/* The test's end of a socket pair. */
struct end {
    int fd;
    size_t written, read;
};

struct pair {
    struct end client, server;
    size_t written_at_query, releasable; /* These count the server's bytes. */
};

struct world {
    struct event_base *base;
    struct barrier barrier;
    struct gate_relay *relay;
    struct pair pair[CLIENTS], *connecting;
};

enum step {
    CONNECT,
    REQUEST,
    REPLY,
    CLIENT_READS,
    SERVER_READS,
    QUERY,
    CONFIRM,
    CLOSE,
    STEPS
};

/* Opens a socket pair, and returns the relay's end. */
static int open_end(struct end *end)
{
    int fds[2];

    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fds))
        abort();
    *end = (struct end){.fd = fds[0]};
    return fds[1];
}

static void close_end(struct end *end)
{
    cleanup_closep(&end->fd);
    end->fd = -1;
}

static int connect_to_server(void *data, int client_fd)
{
    struct world *world = data;

    return open_end(&world->connecting->server);
}

/* Returns the contents of any stream from this offset. The period is a prime. */
static const uint8_t *pattern_at(size_t offset)
{
    static uint8_t pattern[CHUNK_MAX + 251];

    if (!pattern[1]) {
        for (size_t i = 0; i < sizeof(pattern); i++)
            pattern[i] = (uint8_t)(i % 251);
    }
    return pattern + offset % 251;
}

static void write_to(struct end *end, size_t length)
{
    ssize_t count = send(end->fd, pattern_at(end->written), length, 0);

    if (count > 0)
        end->written += (size_t)count;
}

static void read_from(struct end *end, size_t length, size_t limit)
{
    static uint8_t bytes[CHUNK_MAX];
    ssize_t count = recv(end->fd, bytes, length, 0);

    if (count <= 0)
        return;
    if (memcmp(bytes, pattern_at(end->read), (size_t)count) != 0)
        abort();
    end->read += (size_t)count;
    if (end->read > limit)
        abort();
}

static void replace_client(struct world *world, struct pair *pair)
{
    close_end(&pair->client);
    close_end(&pair->server);
    *pair = (struct pair){.server.fd = -1};
    world->connecting = pair;
    gate_relay_add(world->relay, open_end(&pair->client));
}

static void close_something(struct world *world, struct pair *pair, uint8_t choice)
{
    if (choice % 4 == 0) {
        close_end(&pair->client);
    } else if (choice % 4 == 1) {
        close_end(&pair->server);
    } else if (choice % 4 == 2) {
        (void)shutdown(pair->client.fd, SHUT_WR);
    } else {
        gate_relay_disconnect_all(world->relay);
        for (size_t i = 0; i < CLIENTS; i++) {
            pair = &world->pair[i];
            pair->server.written = pair->written_at_query = pair->releasable;
            close_end(&pair->server);
        }
    }
}

static void take_step(struct world *world, uint8_t code, uint8_t argument)
{
    struct pair *pair = &world->pair[code / STEPS % CLIENTS];
    size_t length = (size_t)argument * argument + 1;

    switch (code % STEPS) {
    case CONNECT:
        replace_client(world, pair);
        break;
    case REQUEST:
        write_to(&pair->client, length);
        break;
    case REPLY:
        write_to(&pair->server, length);
        break;
    case CLIENT_READS:
        read_from(&pair->client, length, pair->releasable);
        break;
    case SERVER_READS:
        read_from(&pair->server, length, pair->client.written);
        break;
    case QUERY:
        barrier_ask_primary(&world->barrier);
        for (size_t i = 0; i < CLIENTS; i++)
            world->pair[i].written_at_query = world->pair[i].server.written;
        break;
    case CONFIRM:
        world->barrier.released = world->barrier.queries;
        for (size_t i = 0; i < CLIENTS; i++)
            world->pair[i].releasable = world->pair[i].written_at_query;
        break;
    default:
        close_something(world, pair, argument);
    }
}

static bool never_divert(void *data, int fd)
{
    return false;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct world world = {.base = event_base_new(), .barrier.has_session = true};
    bool has_replied = false;

    signal(SIGPIPE, SIG_IGN);
    world.relay = gate_relay_open(world.base, &world.barrier, CLIENTS + 2, connect_to_server,
                                  never_divert, &world);
    for (size_t i = 0; i < CLIENTS; i++)
        world.pair[i] = (struct pair){.client.fd = -1, .server.fd = -1};
    for (size_t i = 0; i < size / 2 && i < STEPS_MAX; i++) {
        take_step(&world, data[2 * i], data[2 * i + 1]);
        (void)event_base_loop(world.base, EVLOOP_ONCE | EVLOOP_NONBLOCK);
        gate_relay_update(world.relay);
    }
    for (size_t i = 0; i < CLIENTS; i++) {
        has_replied |= world.pair[i].client.read > 0;
        close_end(&world.pair[i].client);
        close_end(&world.pair[i].server);
    }
    accepted("reply", has_replied);
    gate_relay_close(world.relay);
    event_base_free(world.base);
    return 0;
}
