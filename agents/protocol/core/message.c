// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The bytes of a bus message: magic, version, kind, then every field in a fixed order, little
 * endian. Reader and writer walk the same tables.
 */
#include "protocol/core/message.h"

#include "lib/base/util.h"
#include <endian.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

static const uint8_t magic[2] = {'R', 'H'};

struct field {
    uint16_t at;           /* in struct redis_message */
    uint8_t memory, width; /* bytes there, and on the bus */
    uint8_t last;          /* the highest value that this build knows; 0: any */
};

/* The four numbers of a field. */
#define FIELD(name, width, last)                                                                   \
    offsetof(struct redis_message, name), sizeof(((struct redis_message *)0)->name), width, last
#define NUMBER(name)     FIELD(name, sizeof(((struct redis_message *)0)->name), 0)
#define WORD(name, last) FIELD(state.name, 1, last)
#define FLAG(name)       FIELD(state.name, 1, 1)
/* Bytes that mean nothing. Older builds, which may sit on other nodes, want zeros there. */
#define UNUSED(width) 0, 0, width, 0
/* Before the nodes held, and after them. A new field comes last. */
static const struct field told[] = {{NUMBER(state.ring)},
                                    {WORD(server, MEMBER_SERVER_RESPONDING)},
                                    {WORD(role, MEMBER_ROLE_PRIMARY)},
                                    {WORD(link, MEMBER_LINK_UP)},
                                    {WORD(suspect_answers, MEMBER_ANSWER_NO)},
                                    {FLAG(final)},
                                    {FLAG(writable)},
                                    {FLAG(current)},
                                    {FLAG(knows_history)},
                                    {FLAG(live)},
                                    {FLAG(exact)},
                                    {FLAG(empty)},
                                    {FLAG(eligible)},
                                    {FLAG(full)},
                                    {FLAG(yields)},
                                    {FLAG(forced)},
                                    {FLAG(early)},
                                    {FLAG(switchover_target)},
                                    {FLAG(promote_requested)},
                                    {UNUSED(1)},
                                    {FLAG(moving)},
                                    {NUMBER(state.epoch)},
                                    {NUMBER(state.replid)},
                                    {NUMBER(state.offset)},
                                    {NUMBER(state.priority)},
                                    {NUMBER(state.memory_capacity)},
                                    {NUMBER(state.claim)},
                                    {NUMBER(state.ended)},
                                    {NUMBER(state.newest.epoch)},
                                    {NUMBER(state.newest.replid)},
                                    {NUMBER(state.newest.begin)},
                                    {NUMBER(state.newest.primary)},
                                    {NUMBER(state.newest.from)},
                                    {WORD(newest.cause, REDIS_CAUSE_LAST)},
                                    {NUMBER(state.newest.unix_s)},
                                    {NUMBER(state.newest.downtime_ms)},
                                    {UNUSED(57)},
                                    {NUMBER(state.suspect)},
                                    {NUMBER(state.move_to)},
                                    {UNUSED(24)},
                                    {FLAG(files_missing)},
                                    {WORD(display.status, PROTOCOL_STATUS_SEALED)},
                                    {NUMBER(state.display.since_s)},
                                    {NUMBER(state.display.served_s)},
                                    {NUMBER(state.display.until_s)},
                                    {NUMBER(state.led_epoch)},
                                    {NUMBER(state.last_offset.offset)},
                                    {NUMBER(state.last_offset.shared_s)},
                                    {NUMBER(state.last_offset.last_s)}};
static const struct field told_later[] = {
    {NUMBER(address.host)},         {NUMBER(address.port)},
    {NUMBER(state.keys)},           {NUMBER(state.newest.keys)},
    {NUMBER(state.newest.until_s)}, {NUMBER(state.last_offset.keys)},
    {NUMBER(state.unreachable_ms)}, {FLAG(interim)},
    {FLAG(display.killed)},         {NUMBER(state.loaded_epoch)},
    {NUMBER(state.loaded_offset)}};
static const struct field tick[] = {{NUMBER(tick_ms)}};
static const struct field node[] = {{NUMBER(node)}};

struct cursor {
    uint8_t *out;      /* writing, or NULL */
    const uint8_t *in; /* reading, or NULL */
    size_t size, at;
    bool may_end; /* here: what an older build does not tell stays 0 */
    bool failed;
};

/* One field at `value`, written or read; of a number the lowest byte comes first. A cursor that
 * failed stays failed. */
static void walk_field(struct cursor *cursor, const struct field *field, void *value)
{
    bool is_turned = __BYTE_ORDER == __BIG_ENDIAN && field->memory <= sizeof(uint64_t);
    size_t length = field->memory < field->width ? field->memory : field->width;

    if (cursor->may_end && cursor->at == cursor->size)
        return;
    cursor->failed = cursor->failed || cursor->size - cursor->at < field->width;
    if (cursor->failed)
        return;
    if (cursor->out)
        memset(cursor->out + cursor->at, 0, field->width);
    else if (field->last && cursor->in[cursor->at] > field->last)
        length = 0; /* it stays 0 */
    for (size_t i = 0; i < length; i++) {
        uint8_t *byte = (uint8_t *)value + (is_turned ? field->memory - 1 - i : i);
        if (cursor->out)
            cursor->out[cursor->at + i] = *byte;
        else
            *byte = cursor->in[cursor->at + i];
    }
    cursor->at += field->width;
}

#define WALK(cursor, fields, message)                                                              \
    for (size_t i = 0; i < ARRAY_SIZE(fields); i++)                                                \
    walk_field(cursor, &fields[i], (uint8_t *)(message) + fields[i].at)

static void walk_held(struct cursor *cursor, struct redis_state_message *message)
{
    static const struct field count = {.memory = 1, .width = 1}, id = {.memory = 4, .width = 4},
                              epoch = {.memory = 8, .width = 8},
                              flag = {.memory = 1, .width = 1, .last = 1};
    struct redis_holder left_out = {0}; /* a newer build may tell of more */
    uint8_t all = message->holder_count;

    walk_field(cursor, &count, &all);
    for (size_t i = 0; i < all; i++) {
        struct redis_holder *held = i < REDIS_MEMBERS_MAX ? &message->holders[i] : &left_out;

        walk_field(cursor, &id, &held->node);
        walk_field(cursor, &epoch, &held->epoch);
        walk_field(cursor, &flag, &held->written_off);
    }
    message->holder_count = all < REDIS_MEMBERS_MAX ? all : REDIS_MEMBERS_MAX;
}

/* It is put into commands and logs as it is, so anything but a number counts as not known. */
static void judge_address(struct redis_address *address)
{
    const char *host = address->host;

    if (!memchr(host, '\0', sizeof(address->host)) || host[strspn(host, "0123456789abcdef.:")] ||
        address->port > UINT16_MAX)
        *address = (struct redis_address){.port = 0};
}

static void walk_message(struct cursor *cursor, struct redis_message *message)
{
    switch (message->kind) {
    case REDIS_MESSAGE_STATE:
        WALK(cursor, told, message);
        walk_held(cursor, &message->state);
        cursor->may_end = cursor->in;
        WALK(cursor, told_later, message);
        judge_address(&message->address);
        break;
    case REDIS_MESSAGE_TICK:
        WALK(cursor, tick, message);
        break;
    case REDIS_MESSAGE_GIVE_UP:
    case REDIS_MESSAGE_FORCE:
    case REDIS_MESSAGE_MOVE:
        WALK(cursor, node, message);
        break;
    }
}

int redis_message_encode(const struct redis_message *message, uint8_t *bytes, size_t size)
{
    struct redis_message copy = *message;
    struct cursor cursor = {.out = bytes, .size = size};

    if (size < 4)
        return -ENOSPC;
    memcpy(bytes, magic, sizeof(magic));
    bytes[2] = REDIS_MESSAGE_VERSION;
    bytes[3] = (uint8_t)message->kind;
    cursor.at = 4;
    walk_message(&cursor, &copy);
    return cursor.failed ? -ENOSPC : (int)cursor.at;
}

int redis_message_decode(const uint8_t *bytes, size_t length, struct redis_message *message)
{
    struct cursor cursor = {.in = bytes, .size = length, .at = 4};

    memset(message, 0, sizeof(*message));
    if (length < 4 || memcmp(bytes, magic, sizeof(magic)) != 0)
        return -EBADMSG;
    if (bytes[2] != REDIS_MESSAGE_VERSION || bytes[3] < REDIS_MESSAGE_STATE ||
        bytes[3] > REDIS_MESSAGE_MOVE)
        return -EPROTONOSUPPORT;
    message->kind = (enum redis_message_kind)bytes[3];
    walk_message(&cursor, message);
    return cursor.failed ? -EBADMSG : 0;
}

int redis_replid_parse(const char *text, struct redis_replid *replid)
{
    size_t digits = 2 * sizeof(replid->byte);

    if (strlen(text) != digits || strspn(text, "0123456789abcdef") != digits)
        return -EINVAL;
    for (size_t i = 0; i < sizeof(replid->byte); i++)
        (void)sscanf(text + 2 * i, "%2hhx", &replid->byte[i]);
    return 0;
}
