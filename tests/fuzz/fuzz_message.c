// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Fuzzes the CPG message decoder. Any message that decodes must survive a round trip, and
 * delivering it to a running primary must leave room for future epochs.
 */
#include "replay.h"

#include "../unit/protocol_machine.h"

#define HIGHEST (1ULL << 60) /* Far above any epoch from a ring number or a clock */

static void require(bool condition)
{
    if (!condition)
        abort();
}

static void deliver(const struct redis_message *message, const struct display_record *display)
{
    start_as_primary();
    for (uint32_t node = 2; node <= 3; node++) {
        history_receive(&history, &machine, node, &message->state, display);
        inject(1010, (struct protocol_event){
                         .kind = PROTOCOL_EVENT_MESSAGE, .node = node, .message = *message});
        write_file(1011);
        deliver_own_state(1012);
    }
    inject_state(1020, 2, &peer[2]);
    inject_state(1020, 3, &peer[3]);
    for (uint64_t now = 1030; now < 20000; now += 1000) {
        inject_snapshot(now);
        deliver_own_state(now + 1);
        inject_tick(now + 2, now + 1);
        write_file(now + 3);
    }
    require(newest_epoch() < HIGHEST && machine.record.ended < HIGHEST &&
            machine.claimed < HIGHEST);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct redis_message message, again;
    uint8_t bytes[2][REDIS_MESSAGE_SIZE] = {{0}};
    struct display_record display;
    int length = redis_message_decode(data, size, &message);

    if (length < 0)
        return 0;
    (void)display_read(data + length, size - (size_t)length, &display);
    length = redis_message_encode(&message, bytes[0], sizeof(bytes[0]));
    require(length > 0 && redis_message_decode(bytes[0], (size_t)length, &again) == length);
    require(redis_message_encode(&again, bytes[1], sizeof(bytes[1])) == length);
    require(memcmp(bytes[0], bytes[1], (size_t)length) == 0);
    deliver(&message, &display);
    return 0;
}
