// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A raw socket receives a copy of each packet that keepalived receives. Only the first three bytes
 * are read (RFC 5798, section 5.1).
 */
#include "agents/vrrp/watch/adverts.h"

#include "lib/base/str.h"
#include <errno.h>
#include <netdb.h>
#include <string.h>

constexpr int VRRP_PROTOCOL = 112;
#define VRRP_3_ADVERTISEMENT 0x31
constexpr int IPV4_TTL_OFFSET = 8;
constexpr int BATCH_MAX = 256; /* A flood must not occupy the event loop. */

enum {
    FIELD_TYPE,
    FIELD_ROUTER_ID,
    FIELD_PRIORITY,
    FIELD_COUNT
};

int adverts_open(struct adverts *adverts, const struct router *router)
{
    *adverts = (struct adverts){.router = router};
    adverts->fd = socket(router->family, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, VRRP_PROTOCOL);
    return adverts->fd < 0 ? -errno : 0;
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

/* Returns false if no packet was waiting. */
static bool read_packet(struct adverts *adverts, struct vrrp_view *view)
{
    struct sockaddr_storage from;
    socklen_t size = sizeof(from);
    uint8_t packet[128];
    char source[NI_MAXHOST];
    ssize_t length =
        recvfrom(adverts->fd, packet, sizeof(packet), 0, (struct sockaddr *)&from, &size);
    int offset;

    if (length <= 0)
        return length == 0;
    /* Only an IPv4 socket delivers the IP header. */
    offset = adverts->router->family == AF_INET ? 4 * (packet[0] & 0x0f) : 0;
    if (length < offset + FIELD_COUNT)
        return true;
    if (offset && packet[IPV4_TTL_OFFSET] != VRRP_TTL)
        return true;
    if (getnameinfo((struct sockaddr *)&from, size, source, sizeof(source), nullptr, 0,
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
