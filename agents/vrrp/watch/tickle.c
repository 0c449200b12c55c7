// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The ACKs are sent in batches, so that they do not overflow a queue, and in several rounds,
 * because a packet may be lost or a client may not have updated its ARP cache yet.
 */
#include "agents/vrrp/watch/tickle.h"

#include "lib/base/fd.h"
#include "lib/base/log.h"
#include "lib/base/memory.h"
#include "lib/process/tcp_sockets.h"
#include <arpa/inet.h>
#include <errno.h>
#include <netinet/tcp.h>
#include <string.h>

constexpr int BATCH_SIZE = 100;
constexpr int BATCH_MS = 5;
constexpr int ROUNDS = 6;
constexpr int ROUND_MS = 600; /* Linux answers one invalid segment per connection in 500 ms. */

struct tickler {
    const struct router *router;
    uint8_t vip[sizeof(struct in6_addr)];
    struct loop_timer *timer;
    int rounds_left;
    size_t next;
    struct connections set;
};

static union socket_address socket_address(int family, const uint8_t *ip)
{
    union socket_address address = {.v6.sin6_family = (sa_family_t)family};

    if (family == AF_INET)
        memcpy(&address.v4.sin_addr, ip, sizeof(address.v4.sin_addr));
    else
        memcpy(&address.v6.sin6_addr, ip, sizeof(address.v6.sin6_addr));
    return address;
}

static uint32_t sum_pairs(const void *data, size_t size)
{
    const uint8_t *bytes = data;
    uint32_t sum = 0;

    for (size_t i = 0; i < size; i += 2)
        sum += (uint32_t)bytes[i] << 8 | bytes[i + 1];
    return sum;
}

static void send_ack(const struct tickler *tickler, int fd, const struct connection *connection)
{
    union socket_address client = socket_address(tickler->router->family, connection->client);
    struct tcphdr header = {.th_off = sizeof(header) / 4, .th_flags = TH_ACK, .th_win = UINT16_MAX};
    size_t size = router_address_size(tickler->router);
    uint32_t sum = IPPROTO_TCP + sizeof(header);

    memcpy(&header.th_sport, connection->server_port, sizeof(header.th_sport));
    memcpy(&header.th_dport, connection->client_port, sizeof(header.th_dport));
    /* The pseudo-headers of IPv4 and IPv6 add the same terms to the checksum (RFC 9293, 3.1). */
    sum += sum_pairs(tickler->vip, size) + sum_pairs(connection->client, size);
    sum += sum_pairs(&header, sizeof(header));
    while (sum > UINT16_MAX)
        sum = (sum & UINT16_MAX) + (sum >> 16);
    header.th_sum = htons((uint16_t)~sum);
    (void)sendto(fd, &header, sizeof(header), 0, &client.any, sizeof(client));
}

/* The socket is not kept open, because it receives a copy of all TCP traffic to the address. */
static void send_batch(void *data)
{
    struct tickler *tickler = data;
    int family = tickler->router->family;
    union socket_address vip = socket_address(family, tickler->vip);
    cleanup_close int fd = socket(family, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, IPPROTO_TCP);

    if (fd < 0 || bind(fd, &vip.any, sizeof(vip)) < 0) {
        log_warning("cannot reset the clients of the previous holder: %s", strerror(errno));
        tickler->next = tickler->set.count;
    }
    for (int i = 0; i < BATCH_SIZE && tickler->next < tickler->set.count; i++)
        send_ack(tickler, fd, &tickler->set.item[tickler->next++]);
    if (tickler->next < tickler->set.count) {
        loop_timer_start(tickler->timer, BATCH_MS);
    } else if (--tickler->rounds_left > 0) {
        tickler->next = 0;
        loop_timer_start(tickler->timer, ROUND_MS);
    }
}

struct tickler *tickler_open(struct loop *loop, const struct router *router)
{
    struct tickler *tickler = xcalloc(1, sizeof(*tickler));

    tickler->router = router;
    inet_pton(router->family, router->ip, tickler->vip);
    tickler->timer = loop_timer_new(loop, send_batch, tickler);
    return tickler;
}

void tickler_start(struct tickler *tickler, const struct connections *set, int64_t delay_ms)
{
    if (!set->count)
        return;
    log_notice("resetting the client connections of the previous holder: %zu", set->count);
    tickler->set.count = set->count;
    memcpy(tickler->set.item, set->item, set->count * sizeof(set->item[0]));
    tickler->next = 0;
    tickler->rounds_left = ROUNDS;
    loop_timer_start(tickler->timer, delay_ms);
}

void tickler_stop(struct tickler *tickler)
{
    loop_timer_stop(tickler->timer);
}
