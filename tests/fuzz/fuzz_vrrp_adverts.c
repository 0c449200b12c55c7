// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Fuzzes the reader of VRRP advertisements, which any host on the link can send. The input is what
 * a raw socket delivers, for IPv4 and for IPv6. It arrives by UDP instead, which needs no root. A
 * packet may count only for its sender, and only if it is an advertisement for our router.
 */
#include "fuzz.h"

#include "agents/vrrp/watch/adverts.c"
#include "lib/base/fd.h"
#include <netinet/ip.h>
#include <poll.h>
#include <sys/param.h>

#define ROUTER_ID  51
#define PACKET_MAX 1500

static void add_advert(uint8_t priority)
{
    const struct {
        struct iphdr ip;
        uint8_t vrrp[12];
    } packet = {
        {.version = 4, .ihl = 5, .ttl = VRRP_TTL, .protocol = VRRP_PROTOCOL},
        {VRRP_3_ADVERTISEMENT, ROUTER_ID, priority, 1, 0, 4, 0, 0, 192, 0, 2, 10},
    };

    add_seed(&packet, sizeof(packet));
    add_seed(packet.vrrp, sizeof(packet.vrrp));
}

void generate_seeds(void)
{
    add_advert(100);
    add_advert(0);
}

/* Returns a socket that receives what is sent on it. */
static int open_loopback(void)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    struct sockaddr *any = (struct sockaddr *)&address;
    int fd = socket(AF_INET, SOCK_DGRAM | SOCK_NONBLOCK, 0);
    socklen_t size = sizeof(address);

    require(bind(fd, any, size) == 0 && getsockname(fd, any, &size) == 0);
    require(connect(fd, any, size) == 0);
    return fd;
}

static void check_packet(const char *name, int family, const uint8_t *data, size_t size)
{
    const struct router router = {.family = family, .id = ROUTER_ID};
    cleanup_close int fd = open_loopback();
    struct adverts adverts = {.router = &router, .fd = fd};
    struct vrrp_view view = {
        .peer_count = 2,
        .peers = {{.node = 1, .source = "192.0.2.11"}, {.node = 2, .source = "127.0.0.1"}}};
    size_t offset;

    require(send(fd, data, size, 0) >= 0 && fd_wait(fd, POLLIN, deadline_in(60000)) == 0);
    adverts_read(&adverts, &view);
    require(!view.peers[0].advert_ms);
    if (!accepted(name, view.peers[1].advert_ms || adverts.resigned_ms))
        return;
    offset = family == AF_INET ? 4 * (size_t)(data[0] & 0x0f) : 0;
    require(data[offset] == VRRP_3_ADVERTISEMENT && data[offset + 1] == ROUTER_ID);
    require((data[offset + 2] == 0) == (view.peers[1].advert_ms == 0));
    require(family == AF_INET6 || data[offsetof(struct iphdr, ttl)] == VRRP_TTL);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    /* The kernel drops a packet whose IP header is too short. */
    if (size >= sizeof(struct iphdr) && (data[0] & 0x0f) >= 5)
        check_packet("ipv4", AF_INET, data, MIN(size, PACKET_MAX));
    check_packet("ipv6", AF_INET6, data, MIN(size, PACKET_MAX));
    return 0;
}
