// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Any bytes as what a redis-watch tells the others: what is understood is written and read again as
 * the same, and leaves numbers for the promotions to come. The cluster's primary hears it, and then
 * goes on.
 */
#include "replay.h"

#include "../unit/protocol_machine.h"

#define HIGHEST (1ULL << 60) /* far above what people and rings will ever reach */

static void must(bool holds)
{
    if (!holds)
        abort();
}

static void hear(const struct redis_message *message)
{
    lead();
    for (uint32_t node = 2; node <= 3; node++) {
        give(1010, (struct protocol_event){
                       .kind = PROTOCOL_EVENT_MESSAGE, .node = node, .message = *message});
        write_file(1011);
        echo(1012);
    }
    give_told(1020, 2, &peer[2]);
    give_told(1020, 3, &peer[3]);
    for (uint64_t now = 1030; now < 20000; now += 1000) {
        give_snapshot(now);
        echo(now + 1);
        give_tick(now + 2, now + 1);
        write_file(now + 3);
    }
    must(newest_epoch() < HIGHEST && machine.record.ended < HIGHEST && machine.claimed < HIGHEST);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct redis_message message, again;
    uint8_t bytes[2][REDIS_MESSAGE_SIZE] = {{0}};
    int length;

    if (redis_message_decode(data, size, &message))
        return 0;
    length = redis_message_encode(&message, bytes[0], sizeof(bytes[0]));
    must(length > 0 && redis_message_decode(bytes[0], (size_t)length, &again) == 0);
    must(redis_message_encode(&again, bytes[1], sizeof(bytes[1])) == length);
    must(memcmp(bytes[0], bytes[1], (size_t)length) == 0);
    hear(&message);
    return 0;
}
