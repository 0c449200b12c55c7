// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Owns the UDP socket of the heartbeats, and the keys of all watches.
 *
 * Heartbeats also reveal the faults under which Corosync cannot be relied on. Corosync 3.1.7, with
 * knet, three nodes and a token of 3 s, behaved as follows in one run of each, and recovered
 * 2 to 4 s after the repair. The simulation has only the first pattern.
 *
 * - With the link n1-n2 or n1-n3 broken, one end gets a ring of its own after about 7 s, and then
 *   every 3.6 s. The others get nothing, not even a membership.
 * - With the link n2-n3 broken, n1 and n3 get a ring after 9 s, which works for 3.6 s in
 *   every 9.6 s.
 * - If packets over 1,400 bytes vanish at n1, only n1 still gets messages once it has sent a large
 *   one. After 22 s, the healthy n2 is alone.
 */
#include "agents/redis/watch/cluster/heartbeats.h"

#include "agents/redis/watch/cluster/datagram.h"
#include "agents/redis/watch/core/loss.h"
#include "agents/redis/watch/core/node_map.h"
#include "lib/base/fd.h"
#include "lib/base/log.h"
#include <errno.h>
#include <netdb.h>
#include <netinet/in.h>
#include <sys/param.h>
#include <sys/random.h>

/* This limits the datagrams read at a time, so that a flood cannot delay the loop's timers. */
constexpr int READ_BATCH = 32;

struct udp_address {
    struct sockaddr_storage storage;
    socklen_t length;
};

struct heartbeats {
    struct watch *watch;
    int fd; /* -1 while the port cannot be bound. */
    struct loop_watch *reader;
    struct udp_address bound;
    int logged_rc; /* The result of the last attempt to bind. */
    struct redis_heartbeat_key key;
    struct redis_heartbeat_key peer_keys[NODES_MAX]; /* In the order of watch->nodes. */
    struct loss_meter meters[NODES_MAX];             /* Likewise. */
};

/* Returns 0, or -EINVAL if the host is not a numeric address. This never queries DNS. */
static int parse_address(const char *host, int port, struct udp_address *address)
{
    const struct addrinfo hints = {.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV,
                                   .ai_socktype = SOCK_DGRAM};
    struct addrinfo *found;
    char service[16];

    snprintf(service, sizeof(service), "%d", port);
    if (getaddrinfo(host, service, &hints, &found) != 0)
        return -EINVAL;
    memcpy(&address->storage, found->ai_addr, found->ai_addrlen);
    address->length = found->ai_addrlen;
    freeaddrinfo(found);
    return 0;
}

/* Returns NULL if the node is not in the node list. */
static struct redis_heartbeat_key *find_peer_key(struct heartbeats *heartbeats, uint32_t id)
{
    const struct watch *watch = heartbeats->watch;
    const struct node *node = node_map_find(watch->node_map, id);

    return node ? &heartbeats->peer_keys[node - watch->nodes.node] : nullptr;
}

const struct redis_heartbeat_key *heartbeats_key(const struct heartbeats *heartbeats)
{
    return &heartbeats->key;
}

void heartbeats_set_peer_key(struct heartbeats *heartbeats, uint32_t node,
                             const struct redis_heartbeat_key *key)
{
    struct redis_heartbeat_key *known = find_peer_key(heartbeats, node);

    if (known)
        *known = *key;
}

void heartbeats_gate_key(struct heartbeats *heartbeats, uint32_t node, uint8_t key[GATE_KEY_SIZE])
{
    const struct redis_heartbeat_key *known =
        node == heartbeats->watch->config.self ? &heartbeats->key : find_peer_key(heartbeats, node);

    if (known)
        datagram_derive_key(known, "redis-gate", key);
}

static void store_display(struct watch *watch, const struct datagram *datagram)
{
    if (datagram->has_display)
        history_receive(&watch->history, watch->protocol, datagram->heartbeat.from,
                        &datagram->heartbeat.state, &datagram->display);
}

/* Invalid datagrams are not logged, because anyone on the network can send them. */
static void on_readable(void *data)
{
    struct heartbeats *heartbeats = data;

    for (int i = 0; i < READ_BATCH; i++) {
        struct protocol_event event = {.kind = PROTOCOL_EVENT_HEARTBEAT};
        uint8_t bytes[DATAGRAM_LARGE_SIZE];
        ssize_t length = recv(heartbeats->fd, bytes, sizeof(bytes), 0);
        const struct redis_heartbeat_key *key;
        struct datagram datagram;

        if (length < 0)
            return;
        key = find_peer_key(heartbeats, datagram_sender(bytes, (size_t)length));
        if (!key || datagram_read(bytes, (size_t)length, key, &datagram) < 0)
            continue;
        store_display(heartbeats->watch, &datagram);
        loss_meter_add(&heartbeats->meters[key - heartbeats->peer_keys], datagram.heartbeat.session,
                       datagram.heartbeat.number, (uint64_t)clock_ms());
        event.heartbeat = datagram.heartbeat;
        watch_event(heartbeats->watch, &event);
    }
}

struct packet_loss heartbeats_loss(const struct heartbeats *heartbeats)
{
    const struct watch *watch = heartbeats->watch;
    struct packet_loss loss = {};

    for (size_t i = 0; i < watch->nodes.count; i++) {
        unsigned percent = loss_meter_percent(&heartbeats->meters[i], (uint64_t)clock_ms());

        if (!percent)
            continue;
        loss.suspect = loss.percent ? watch->config.self : watch->nodes.node[i].id;
        loss.percent = MAX(loss.percent, percent);
    }
    return loss;
}

static void close_socket(struct heartbeats *heartbeats)
{
    loop_watch_free(steal_pointer(&heartbeats->reader));
    cleanup_closep(&heartbeats->fd);
    heartbeats->fd = -1;
}

static int open_socket(struct heartbeats *heartbeats, const struct udp_address *address)
{
    heartbeats->fd =
        socket(address->storage.ss_family, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (heartbeats->fd < 0)
        return -errno;
    if (bind(heartbeats->fd, (const struct sockaddr *)&address->storage, address->length) < 0)
        return -errno;
    heartbeats->bound = *address;
    return loop_watch_new(heartbeats->watch->loop, heartbeats->fd, POLLIN, on_readable, heartbeats,
                          &heartbeats->reader);
}

/* Keeps the socket at the server's address and port, both of which can change at run time. */
static int update_socket(struct heartbeats *heartbeats)
{
    const struct redis_server *server = &heartbeats->watch->server;
    struct udp_address address;
    int rc = parse_address(server->address, server->port, &address);

    if (rc)
        return rc;
    if (heartbeats->fd >= 0 &&
        memcmp(&address.storage, &heartbeats->bound.storage, address.length) == 0)
        return 0;
    close_socket(heartbeats);
    rc = open_socket(heartbeats, &address);
    if (rc)
        close_socket(heartbeats);
    return rc;
}

/*
 * Sends a datagram. An error counts as its loss, which the protocol detects by the missing echo.
 *
 * Datagrams for a lost node wait for ARP, and can fill the send buffer, so that no other node would
 * get any. A new socket has an empty buffer, and unlike a larger one it needs no capability.
 */
static void transmit(struct heartbeats *heartbeats, const struct datagram *datagram,
                     const struct udp_address *to)
{
    const struct sockaddr *address = (const struct sockaddr *)&to->storage;
    uint8_t bytes[DATAGRAM_LARGE_SIZE];
    int length = datagram_write(datagram, &heartbeats->key, bytes);

    if (length < 0)
        return;
    if (sendto(heartbeats->fd, bytes, (size_t)length, 0, address, to->length) >= 0 ||
        errno != EAGAIN)
        return;
    log_debug("the send buffer for heartbeats is full; opening another socket");
    close_socket(heartbeats);
    if (update_socket(heartbeats) == 0)
        (void)sendto(heartbeats->fd, bytes, (size_t)length, 0, address, to->length);
}

/* Returns the most bytes that need no fragments, which a firewall may drop, or 0 if unknown. */
static size_t largest_payload(const struct udp_address *to)
{
    cleanup_close int fd = socket(to->storage.ss_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    bool is_ipv4 = to->storage.ss_family == AF_INET;
    int mtu = 0, headers = is_ipv4 ? 28 : 48;
    socklen_t size = sizeof(mtu);

    if (fd >= 0 && connect(fd, (const struct sockaddr *)&to->storage, to->length) == 0)
        (void)getsockopt(fd, is_ipv4 ? SOL_IP : SOL_IPV6, is_ipv4 ? IP_MTU : IPV6_MTU, &mtu, &size);
    return mtu > headers ? (size_t)(mtu - headers) : 0;
}

static void send_to(struct heartbeats *heartbeats, const struct protocol_member *member)
{
    struct watch *watch = heartbeats->watch;
    struct datagram datagram = {.display = watch->history.display};
    struct udp_address address;
    char host[HOST_SIZE];
    int port;

    if (!protocol_make_heartbeat(watch->protocol, member, &datagram.heartbeat))
        return;
    datagram.has_display = datagram.heartbeat.has_entered;
    store_display(watch, &datagram); /* Unlike a CPG message, it does not return to its sender. */
    if (node_map_get_address(watch->node_map, member->id, host, &port) < 0)
        return;
    if (parse_address(host, port, &address) < 0)
        return;
    if (datagram.heartbeat.is_large) {
        datagram.large_size = largest_payload(&address);
        transmit(heartbeats, &datagram, &address);
        datagram.large_size = 0;
    }
    transmit(heartbeats, &datagram, &address);
}

void heartbeats_send(struct heartbeats *heartbeats)
{
    const struct watch *watch = heartbeats->watch;
    int rc = update_socket(heartbeats);

    if (rc && rc != heartbeats->logged_rc)
        log_warning("cannot use UDP port %d of %s for heartbeats: %s", watch->server.port,
                    watch->server.address, strerror(-rc));
    heartbeats->logged_rc = rc;
    if (rc)
        return;
    for_each_with_proxies (watch->protocol, member)
        send_to(heartbeats, member);
}

struct heartbeats *heartbeats_open(struct watch *watch)
{
    struct heartbeats *heartbeats = xcalloc(1, sizeof(*heartbeats));
    uint64_t session;

    heartbeats->watch = watch;
    heartbeats->fd = -1;
    if (getentropy(&heartbeats->key, sizeof(heartbeats->key)) < 0 ||
        getentropy(&session, sizeof(session)) < 0)
        log_warning("heartbeats are disabled: could not generate a key: %s", strerror(errno));
    else
        watch->config.session = session;
    return heartbeats;
}
