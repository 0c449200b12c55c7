// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Fuzzes the heartbeat datagram. No input may pass as authentic. Each is also decoded as if it had,
 * must then survive a round trip, and is delivered to a primary and inside an interim ring.
 */
#include "fuzz.h"

#include "../unit/heartbeat_machine.h"
#include "agents/redis/watch/cluster/datagram.h"

static const struct redis_heartbeat_key key = {{1}};

/* The variables of the fixture that matter after the start. Copying them is faster than a start. */
static const struct {
    void *address;
    size_t size;
} variables[] = {
    {&machine, sizeof(machine)},
    {&history, sizeof(history)},
    {&snapshot, sizeof(snapshot)},
    {&beat, sizeof(beat)},
    {&writing, sizeof(writing)},
    {&last_command, sizeof(last_command)},
    {&pause_command, sizeof(pause_command)},
};

static struct situation {
    void *copy[ARRAY_SIZE(variables)];
} as_primary, in_interim_ring;

static void save(struct situation *situation)
{
    for (size_t i = 0; i < ARRAY_SIZE(variables); i++)
        situation->copy[i] =
            memcpy(xcalloc(1, variables[i].size), variables[i].address, variables[i].size);
}

static void restore(const struct situation *situation)
{
    for (size_t i = 0; i < ARRAY_SIZE(variables); i++)
        memcpy(variables[i].address, situation->copy[i], variables[i].size);
}

static void prepare_situations(void)
{
    if (as_primary.copy[0])
        return;
    start_bound(SELF);
    save(&as_primary);
    enter_interim_ring();
    save(&in_interim_ring);
}

static void deliver(const struct situation *situation, const struct redis_heartbeat *heartbeat)
{
    restore(situation);
    inject_heartbeat(heartbeat);
    pass(200, N3 | DISK);
    if (machine.lease.expiry_ms > machine.now_ms + PROTOCOL_LEASE_MS)
        abort();
}

/* Adds the heartbeat that node 3 would send next. */
static void add_next_heartbeat(void)
{
    struct redis_heartbeat heartbeat = beat[3];
    uint8_t bytes[DATAGRAM_SIZE];
    int length;
    size_t size;

    heartbeat.number++;
    heartbeat.sent_ms = machine.now_ms;
    heartbeat.echo_ms = machine.heartbeat.sent_ms;
    length = redis_heartbeat_encode(&heartbeat, bytes, REDIS_HEARTBEAT_SIZE);
    require(length > 0);
    size = (size_t)length;
    if (heartbeat.has_entered)
        size += display_write(&peer_display[3], bytes + size, sizeof(bytes) - size);
    add_seed(bytes, size);
}

void generate_seeds(void)
{
    prepare_situations();
    restore(&as_primary);
    add_next_heartbeat();
    restore(&in_interim_ring);
    add_next_heartbeat();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct datagram datagram;
    uint8_t bytes[DATAGRAM_LARGE_SIZE];
    int length;

    if (datagram_read(data, size, &key, &datagram) == 0)
        abort();
    length = redis_heartbeat_decode(data, size, &datagram.heartbeat);
    if (!accepted("heartbeat", length >= 0 && datagram.heartbeat.from))
        return 0;
    datagram.has_display = accepted("state", datagram.heartbeat.has_entered) &&
                           display_read(data + length, size - (size_t)length, &datagram.display);
    length = datagram_write(&datagram, &key, bytes);
    if (length < 0 || datagram_read(bytes, (size_t)length, &key, &datagram))
        abort();
    prepare_situations();
    deliver(&as_primary, &datagram.heartbeat);
    deliver(&in_interim_ring, &datagram.heartbeat);
    return 0;
}
