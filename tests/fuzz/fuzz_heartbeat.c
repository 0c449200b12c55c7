// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Fuzzes the heartbeat datagram. No input may pass as authentic. Each is also decoded as if it had,
 * must then survive a round trip, and is delivered to a primary and inside an interim ring.
 */
#include "replay.h"

#include "../unit/heartbeat_machine.h"
#include "agents/redis/watch/cluster/datagram.h"

static void deliver(const struct redis_heartbeat *heartbeat)
{
    inject_heartbeat(heartbeat);
    pass(200, N3 | DISK);
    if (machine.lease.expiry_ms > machine.now_ms + PROTOCOL_LEASE_MS)
        abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const struct redis_heartbeat_key key = {{1}};
    static struct datagram datagram;
    uint8_t bytes[DATAGRAM_LARGE_SIZE];
    int length;

    if (datagram_read(data, size, &key, &datagram) == 0)
        abort();
    if (redis_heartbeat_decode(data, size, &datagram.heartbeat) < 0 || !datagram.heartbeat.from)
        return 0;
    length = datagram_write(&datagram, &key, bytes);
    if (length < 0 || datagram_read(bytes, (size_t)length, &key, &datagram))
        abort();
    start_bound(SELF);
    deliver(&datagram.heartbeat);
    enter_interim_ring();
    deliver(&datagram.heartbeat);
    return 0;
}
