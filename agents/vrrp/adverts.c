// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A raw socket receives a copy of each packet that keepalived receives. Only the first three bytes
 * are read (RFC 5798, section 5.1).
 */
#include "vrrp/adverts.h"

#include <errno.h>
#include <netdb.h>
#include <string.h>

#define VRRP_PROTOCOL        112
#define VRRP_3_ADVERTISEMENT 0x31
#define BATCH_MAX            256 /* A flood must not occupy the event loop. */

enum {
    FIELD_TYPE,
    FIELD_ROUTER_ID,
    FIELD_PRIORITY,
    FIELD_COUNT
};

int adverts_open(struct adverts *adverts, const struct router *router)
{
    int level = router->family == AF_INET ? IPPROTO_IP : IPPROTO_IPV6;
    int option = router->family == AF_INET ? IP_RECVTTL : IPV6_RECVHOPLIMIT;

    *adverts = (struct adverts){.router = router};
    adverts->fd = socket(router->family, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, VRRP_PROTOCOL);
    if (adverts->fd < 0)
        return -errno;
    return setsockopt(adverts->fd, level, option, &(int){1}, sizeof(int)) < 0 ? -errno : 0;
}

static void record(struct adverts *adverts, struct vrrp_view *view, const char *source,
                   const uint8_t *fields)
{
    bool has_resigned = fields[FIELD_PRIORITY] == 0;

    if (fields[FIELD_TYPE] != VRRP_3_ADVERTISEMENT)
        return;
    if (fields[FIELD_ROUTER_ID] != adverts->router->id)
        return;
    /* A node that is stopping has already left the group. */
    if (has_resigned)
        adverts->resigned_ms = clock_ms();
    for_each_peer (peer, view) {
        if (str_eq(peer->source, source))
            peer->advert_ms = has_resigned ? 0 : clock_ms();
    }
}

/* Returns the TTL or hop limit, which is the only ancillary datum that was requested, or 0. */
static int received_ttl(const struct msghdr *message)
{
    const struct cmsghdr *header = CMSG_FIRSTHDR(message);
    int ttl = 0;

    if (header)
        memcpy(&ttl, CMSG_DATA(header), sizeof(ttl));
    return ttl;
}

/* Returns false if no packet was waiting. */
static bool read_packet(struct adverts *adverts, struct vrrp_view *view)
{
    struct sockaddr_storage from;
    uint8_t packet[128];
    char source[NI_MAXHOST];
    _Alignas(struct cmsghdr) char control[CMSG_SPACE(sizeof(int))];
    struct msghdr message = {.msg_name = &from,
                             .msg_namelen = sizeof(from),
                             .msg_iov = &(struct iovec){packet, sizeof(packet)},
                             .msg_iovlen = 1,
                             .msg_control = control,
                             .msg_controllen = sizeof(control)};
    ssize_t length = recvmsg(adverts->fd, &message, 0);
    int offset;

    if (length <= 0)
        return length == 0;
    /* Only an IPv4 socket delivers the IP header. */
    offset = adverts->router->family == AF_INET ? 4 * (packet[0] & 0x0f) : 0;
    if (length < offset + FIELD_COUNT || received_ttl(&message) != VRRP_TTL)
        return true;
    if (getnameinfo((struct sockaddr *)&from, message.msg_namelen, source, sizeof(source), NULL, 0,
                    NI_NUMERICHOST))
        return true;
    source[strcspn(source, "%")] = '\0';
    record(adverts, view, source, packet + offset);
    return true;
}

void adverts_read(struct adverts *adverts, struct vrrp_view *view)
{
    for (int i = 0; i < BATCH_MAX; i++) {
        if (!read_packet(adverts, view))
            break;
    }
    eligibility_track_adverts(view, clock_ms());
}
