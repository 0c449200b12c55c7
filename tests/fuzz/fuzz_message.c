// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Fuzzes the CPG message decoder. Any message that decodes must survive a round trip, and
 * delivering it to a running primary must leave room for future epochs.
 */
#include "fuzz.h"

#include "../unit/protocol_machine.h"

#define HIGHEST (1ULL << 60) /* Far above any epoch from a ring number or a clock */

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

static void add_message(const struct redis_message *message)
{
    uint8_t bytes[2 * REDIS_MESSAGE_SIZE];
    int length = redis_message_encode(message, bytes, REDIS_MESSAGE_SIZE);
    size_t size = (size_t)length;

    require(length > 0);
    if (message->kind == REDIS_MESSAGE_STATE)
        size += display_write(&history.display, bytes + size, sizeof(bytes) - size);
    add_seed(bytes, size);
}

static void add_state(const struct redis_state_message *state)
{
    add_message(&(struct redis_message){
        .kind = REDIS_MESSAGE_STATE, .address = {"192.0.2.12", 6379}, .state = *state});
}

/* The states are those of a primary, of a crashed one, and of the winner of the election. */
void generate_seeds(void)
{
    add_message(&(struct redis_message){.kind = REDIS_MESSAGE_TICK, .tick_ms = 1000});
    for (enum redis_message_kind kind = REDIS_MESSAGE_GIVE_UP; kind <= REDIS_MESSAGE_MOVE; kind++)
        add_message(&(struct redis_message){.kind = kind, .node = 2});
    start_as_primary();
    add_state(&machine.outgoing);
    start_as_replica();
    lose_primary();
    add_state(&peer[2]);
    seal_node_3(1023);
    write_file(1024);
    add_state(&machine.outgoing);
    start_as_replica();
    demote_primary();
    add_state(&peer[2]);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct redis_message message, again;
    uint8_t bytes[2][REDIS_MESSAGE_SIZE] = {{}};
    struct display_record display;
    int length = redis_message_decode(data, size, &message);

    if (!accepted("message", length >= 0))
        return 0;
    accepted("display", display_read(data + length, size - (size_t)length, &display));
    length = redis_message_encode(&message, bytes[0], sizeof(bytes[0]));
    require(length > 0 && redis_message_decode(bytes[0], (size_t)length, &again) == length);
    require(redis_message_encode(&again, bytes[1], sizeof(bytes[1])) == length);
    require(memcmp(bytes[0], bytes[1], (size_t)length) == 0);
    deliver(&message, &display);
    return 0;
}
