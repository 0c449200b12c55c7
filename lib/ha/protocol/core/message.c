// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The wire format of a CPG message: magic, version and kind, followed by all fields in a fixed
 * order, in little-endian byte order. The encoder and the decoder use the same field tables.
 */
#include "lib/ha/protocol/core/message.h"

#include "lib/base/util.h"
#include <endian.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

static const uint8_t magic[2] = {'R', 'H'};

struct field {
    uint16_t at;         /* Offset in the struct */
    uint8_t size, width; /* Size in memory and on the wire */
    uint8_t max;         /* Highest value known to this build; 0 for no limit */
};

/* These macros expand to the members of a struct field. */
#define FIELD(name, width, max)                                                                    \
    offsetof(struct redis_message, name), sizeof(((struct redis_message *)0)->name), width, max
#define NUMBER(name)    FIELD(name, sizeof(((struct redis_message *)0)->name), 0)
#define ENUM(name, max) FIELD(state.name, 1, max)
#define FLAG(name)      FIELD(state.name, 1, 1)
/* Reserved bytes must be zero, because older builds on other nodes still read them. */
#define UNUSED(width) 0, 0, width, 0
/* These fields precede the list of holders. */
static const struct field state_fields[] = {{NUMBER(state.ring)},
                                            {ENUM(server, MEMBER_SERVER_RESPONDING)},
                                            {ENUM(role, MEMBER_ROLE_PRIMARY)},
                                            {ENUM(link, MEMBER_LINK_UP)},
                                            {ENUM(suspect_answers, MEMBER_ANSWER_NO)},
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
                                            {ENUM(newest.cause, REDIS_CAUSE_LAST)},
                                            {NUMBER(state.newest.unix_s)},
                                            {NUMBER(state.newest.downtime_ms)},
                                            {UNUSED(57)},
                                            {NUMBER(state.suspect)},
                                            {NUMBER(state.move_to)},
                                            {UNUSED(24)},
                                            {FLAG(files_missing)},
                                            {ENUM(display.status, PROTOCOL_STATUS_SEALED)},
                                            {NUMBER(state.display.since_s)},
                                            {NUMBER(state.display.served_s)},
                                            {NUMBER(state.display.until_s)},
                                            {NUMBER(state.primary_epoch)},
                                            {NUMBER(state.last_offset.offset)},
                                            {NUMBER(state.last_offset.shared_s)},
                                            {NUMBER(state.last_offset.last_s)}};
/* These fields follow the list of holders. */
static const struct field state_extension_fields[] = {{NUMBER(address.host)},
                                                      {NUMBER(address.port)},
                                                      {NUMBER(state.keys)},
                                                      {NUMBER(state.newest.keys)},
                                                      {NUMBER(state.newest.until_s)},
                                                      {NUMBER(state.last_offset.keys)},
                                                      {NUMBER(state.unreachable_ms)},
                                                      {FLAG(interim)},
                                                      {FLAG(display.killed)},
                                                      {NUMBER(state.loaded_epoch)},
                                                      {NUMBER(state.loaded_offset)},
                                                      {NUMBER(state.display.totals.epoch)},
                                                      {NUMBER(state.display.totals.failovers)},
                                                      {NUMBER(state.display.totals.switchovers)},
                                                      {NUMBER(state.display.totals.downtime_ms)},
                                                      {NUMBER(key)},
                                                      {NUMBER(state.heartbeat.session)},
                                                      {NUMBER(state.heartbeat.sequence)},
                                                      {NUMBER(state.heartbeat.armed_epoch)},
                                                      {NUMBER(state.heartbeat.unheard_node)},
                                                      {NUMBER(state.heartbeat.longest_silence_ms)},
                                                      {FLAG(heartbeat.allows_interim_ring)}};
/* These fields follow the list of probe results. */
static const struct field reachability_fields[] = {
    {NUMBER(state.reachability.targets.port[PATH_SERVER])},
    {NUMBER(state.reachability.targets.port[PATH_GATE])},
    {NUMBER(state.reachability.targets.port[PATH_FRONTEND])},
    {NUMBER(state.reachability.targets.port[PATH_FRONTEND + 1])},
    {NUMBER(state.reachability.targets.port[PATH_VIP])},
    {NUMBER(state.reachability.targets.port[PATH_VIP + 1])},
    {NUMBER(state.reachability.targets.frontend)},
    {NUMBER(state.reachability.targets.vip)},
    {FLAG(reachability.targets.has_open_gate)},
    {NUMBER(state.reachability.excused)},
    {NUMBER(state.reachability.blocked)},
    {NUMBER(state.reachability.unfit)},
    {FLAG(reachability.is_unfit_as_primary)},
    {FLAG(reachability.is_isolated)}};
/* These fields follow the list of servers. New fields must be appended here. */
static const struct field quorum_fields[] = {{NUMBER(state.newest.parent)},
                                             {FLAG(newest.is_durable)},
                                             {ENUM(newest.proof, REDIS_PROOF_MISSING)},
                                             {FLAG(vote.is_valid)},
                                             {NUMBER(state.vote.ended)},
                                             {NUMBER(state.vote.accepted.epoch)},
                                             {NUMBER(state.vote.accepted.offset)},
                                             {FLAG(vote.is_open)},
                                             {FLAG(vote.is_intact)},
                                             {NUMBER(state.vote.request)},
                                             {FLAG(vote.has_position)},
                                             {FLAG(vote.had_data)},
                                             {FLAG(vote.has_rejected_writes)},
                                             {FLAG(vote.lacks_fsync)},
                                             {FLAG(vote.is_on_disk)},
                                             {NUMBER(state.vote.epoch_in_aof)},
                                             {FLAG(has_failed_gate)},
                                             {FLAG(is_last_copy)},
                                             {NUMBER(state.newest.given_up)},
                                             {FLAG(is_busy)},
                                             {NUMBER(state.route.serial)},
                                             {ENUM(route.state, ROUTE_OPEN)},
                                             {NUMBER(state.route.gate_port)},
                                             {FLAG(rejects_replicas)},
                                             {FLAG(has_load_errors)}};

static const struct field tick_fields[] = {{NUMBER(tick_ms)}};
static const struct field node_fields[] = {{NUMBER(node)}};

/*
 * A heartbeat begins with its magic and the length of its header, so that a later release can add
 * fields. A complete state message follows the header if `has_entered` is set.
 */
static const uint8_t heartbeat_magic[2] = {'R', 'B'};
#define HEARTBEAT_LENGTH_AT        2
#define HEARTBEAT_FIELDS_AT        3
#define HEARTBEAT(name, size, max) offsetof(struct redis_heartbeat, name), size, size, max
static const struct field heartbeat_fields[] = {
    {HEARTBEAT(from, 4, 0)},          {HEARTBEAT(session, 8, 0)},
    {HEARTBEAT(to_session, 8, 0)},    {HEARTBEAT(number, 8, 0)},
    {HEARTBEAT(sent_ms, 8, 0)},       {HEARTBEAT(echo_ms, 8, 0)},
    {HEARTBEAT(granted_epoch, 8, 0)}, {HEARTBEAT(acknowledged, 8, 0)},
    {HEARTBEAT(interim_ring, 8, 0)},  {HEARTBEAT(wants_reply, 1, 1)},
    {HEARTBEAT(has_entered, 1, 1)}};

struct cursor {
    uint8_t *out;      /* Buffer when encoding, otherwise NULL */
    const uint8_t *in; /* Buffer when decoding, otherwise NULL */
    size_t size, at;
    bool optional; /* The message may end here; missing fields remain 0 */
    bool failed;
};

/* Encodes or decodes the field at `value`. Once the cursor has failed, this does nothing. */
static void walk_field(struct cursor *cursor, const struct field *field, void *value)
{
    bool swap_bytes = __BYTE_ORDER == __BIG_ENDIAN && field->size <= sizeof(uint64_t);
    size_t length = field->size < field->width ? field->size : field->width;

    if (cursor->optional && cursor->at == cursor->size)
        return;
    cursor->failed = cursor->failed || cursor->size - cursor->at < field->width;
    if (cursor->failed)
        return;
    if (cursor->out)
        memset(cursor->out + cursor->at, 0, field->width);
    else if (field->max && cursor->in[cursor->at] > field->max)
        length = 0; /* An unknown value is decoded as 0. */
    for (size_t i = 0; i < length; i++) {
        uint8_t *byte = (uint8_t *)value + (swap_bytes ? field->size - 1 - i : i);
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

/* Encodes or decodes the list of holders. */
static void walk_holders(struct cursor *cursor, struct redis_state_message *message)
{
    static const struct field count = {.size = 1, .width = 1}, id = {.size = 4, .width = 4},
                              epoch = {.size = 8, .width = 8},
                              flag = {.size = 1, .width = 1, .max = 1};
    struct redis_holder discarded = {0}; /* A newer build may send more entries. */
    uint8_t total = message->holder_count;

    walk_field(cursor, &count, &total);
    for (size_t i = 0; i < total; i++) {
        struct redis_holder *holder = i < REDIS_MEMBERS_MAX ? &message->holders[i] : &discarded;

        walk_field(cursor, &id, &holder->node);
        walk_field(cursor, &epoch, &holder->epoch);
        walk_field(cursor, &flag, &holder->written_off);
    }
    message->holder_count = total < REDIS_MEMBERS_MAX ? total : REDIS_MEMBERS_MAX;
}

/* Encodes or decodes the list of probe results. */
static void walk_probe_results(struct cursor *cursor, struct redis_reachability *state)
{
    static const struct field count = {.size = 1, .width = 1}, id = {.size = 4, .width = 4},
                              mask = {.size = 2, .width = 2};
    struct redis_probe_result discarded = {0};
    uint8_t total = state->result_count;

    walk_field(cursor, &count, &total);
    for (size_t i = 0; i < total; i++) {
        struct redis_probe_result *result = i < PATH_PEERS_MAX ? &state->results[i] : &discarded;

        walk_field(cursor, &id, &result->node);
        walk_field(cursor, &mask, &result->reached);
        walk_field(cursor, &mask, &result->failed);
    }
    state->result_count = total < PATH_PEERS_MAX ? total : PATH_PEERS_MAX;
}

/* Encodes or decodes the servers of the newest epoch. A part of them would be a wrong quorum. */
static void walk_servers(struct cursor *cursor, struct redis_state_message *state)
{
    static const struct field count = {.size = 4, .width = 1}, number = {.size = 4, .width = 4};
    struct quorum_servers *servers = &state->newest.servers;

    walk_field(cursor, &count, &servers->count);
    if (servers->count > QUORUM_SERVERS_MAX) {
        cursor->failed = true;
        return;
    }
    for (size_t i = 0; i < servers->count; i++) {
        walk_field(cursor, &number, &servers->node[i]);
        walk_field(cursor, &number, &state->vote.answers[i]);
    }
}

static bool is_numeric(const char *host, size_t size)
{
    return memchr(host, '\0', size) && !host[strspn(host, "0123456789abcdef.:")];
}

/* Clears addresses that are not numeric, because they are used unquoted in commands and logs. */
static void sanitize_addresses(struct redis_message *message)
{
    struct redis_address *address = &message->address;
    struct redis_probe_targets *targets = &message->state.reachability.targets;

    if (!is_numeric(address->host, sizeof(address->host)) || address->port > UINT16_MAX)
        *address = (struct redis_address){.port = 0};
    if (!is_numeric(targets->frontend, sizeof(targets->frontend)))
        memset(targets->frontend, 0, sizeof(targets->frontend));
    if (!is_numeric(targets->vip, sizeof(targets->vip)))
        memset(targets->vip, 0, sizeof(targets->vip));
}

/* Encodes or decodes everything after the header. */
static void walk_message(struct cursor *cursor, struct redis_message *message)
{
    switch (message->kind) {
    case REDIS_MESSAGE_STATE:
        WALK(cursor, state_fields, message);
        walk_holders(cursor, &message->state);
        cursor->optional = cursor->in;
        WALK(cursor, state_extension_fields, message);
        walk_probe_results(cursor, &message->state.reachability);
        WALK(cursor, reachability_fields, message);
        walk_servers(cursor, &message->state);
        WALK(cursor, quorum_fields, message);
        sanitize_addresses(message);
        break;
    case REDIS_MESSAGE_TICK:
        WALK(cursor, tick_fields, message);
        break;
    case REDIS_MESSAGE_GIVE_UP:
    case REDIS_MESSAGE_FORCE:
    case REDIS_MESSAGE_MOVE:
        WALK(cursor, node_fields, message);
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

int redis_heartbeat_encode(const struct redis_heartbeat *heartbeat, uint8_t *bytes, size_t size)
{
    struct cursor cursor = {.out = bytes, .size = size, .at = HEARTBEAT_FIELDS_AT};
    struct redis_message message = {.kind = REDIS_MESSAGE_STATE};
    int length;

    if (size < HEARTBEAT_FIELDS_AT)
        return -ENOSPC;
    WALK(&cursor, heartbeat_fields, heartbeat);
    if (cursor.failed)
        return -ENOSPC;
    memcpy(bytes, heartbeat_magic, sizeof(heartbeat_magic));
    bytes[HEARTBEAT_LENGTH_AT] = (uint8_t)cursor.at;
    if (!heartbeat->has_entered)
        return (int)cursor.at;
    message.state = heartbeat->state;
    length = redis_message_encode(&message, bytes + cursor.at, size - cursor.at);
    return length < 0 ? length : (int)cursor.at + length;
}

int redis_heartbeat_decode(const uint8_t *bytes, size_t length, struct redis_heartbeat *heartbeat)
{
    struct cursor cursor = {.in = bytes, .at = HEARTBEAT_FIELDS_AT};
    struct redis_message message;
    int rc;

    memset(heartbeat, 0, sizeof(*heartbeat));
    if (length < cursor.at || memcmp(bytes, heartbeat_magic, sizeof(heartbeat_magic)) != 0)
        return -EBADMSG;
    cursor.size = bytes[HEARTBEAT_LENGTH_AT];
    if (cursor.size < cursor.at || cursor.size > length)
        return -EBADMSG;
    WALK(&cursor, heartbeat_fields, heartbeat);
    if (cursor.failed)
        return -EBADMSG;
    if (!heartbeat->has_entered)
        return 0;
    rc = redis_message_decode(bytes + cursor.size, length - cursor.size, &message);
    if (rc)
        return rc;
    if (message.kind != REDIS_MESSAGE_STATE)
        return -EBADMSG;
    heartbeat->state = message.state;
    return 0;
}

char *redis_replid_format(const struct redis_replid *replid, char text[REDIS_REPLID_DIGITS + 1])
{
    for (size_t i = 0; i < sizeof(replid->byte); i++)
        snprintf(text + 2 * i, 3, "%02x", replid->byte[i]);
    return text;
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
