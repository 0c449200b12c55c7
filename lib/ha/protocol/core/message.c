// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The wire format of CPG messages and heartbeats. Each is a frame: two bytes of magic, the version,
 * the kind, the frame's length in two bytes, and then all fields in a fixed order. Numbers are
 * little-endian. A list or a string begins with its length in one byte.
 *
 * The encoder and the decoder are the same walk over the fields.
 */
#include "lib/ha/protocol/core/message.h"

#include <endian.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

constexpr int VERSION_AT = 2;
constexpr int KIND_AT = 3;
constexpr int LENGTH_AT = 4;
constexpr int HEADER_SIZE = 6;

constexpr int KIND_HEARTBEAT = 0; /* The other kinds are those of enum redis_message_kind. */

static const uint8_t magic[2] = {'R', 'H'};

struct cursor {
    uint8_t *out;      /* Buffer when encoding, otherwise NULL */
    const uint8_t *in; /* Buffer when decoding, otherwise NULL */
    size_t size, at;
    bool failed; /* Nothing more is encoded or decoded. */
};

/* ---- Values ---- */

static void walk_bytes(struct cursor *c, void *bytes, size_t length)
{
    c->failed = c->failed || c->size - c->at < length;
    if (c->failed)
        return;
    if (c->out)
        memcpy(c->out + c->at, bytes, length);
    else if (c->in)
        memcpy(bytes, c->in + c->at, length);
    c->at += length;
}

/* Returns the decoded number, or `value` when encoding. One that exceeds `max` becomes 0. */
static uint64_t walk_number(struct cursor *c, uint64_t value, size_t width, uint64_t max)
{
    uint64_t wire = htole64(value);

    walk_bytes(c, &wire, width);
    return le64toh(wire) <= max ? le64toh(wire) : 0;
}

#define WALK(c, field, width, max) ((field) = (typeof(field))walk_number(c, field, width, max))
#define NUMBER(c, field)           WALK(c, field, sizeof(field), UINT64_MAX)
#define ENUM(c, field, max)        WALK(c, field, 1, max)
#define FLAG(c, field)             WALK(c, field, 1, 1)
#define BYTES(c, field)            walk_bytes(c, &(field), sizeof(field))
#define HOST(c, field)             walk_host(c, field, sizeof(field))

/* Walks the length of a string or list that is useless unless all of it fits. */
static uint32_t walk_length(struct cursor *c, size_t length, size_t max)
{
    length = (size_t)walk_number(c, length, 1, UINT8_MAX);
    c->failed = c->failed || length > max;
    return c->failed ? 0 : (uint32_t)length;
}

/* An address that is not numeric is cleared, because it is used unquoted in commands and logs. */
static void walk_host(struct cursor *c, char *host, size_t size)
{
    size_t length = walk_length(c, strnlen(host, size - 1), size - 1);

    walk_bytes(c, host, length);
    host[length] = '\0';
    if (strspn(host, "0123456789abcdef.:") != length)
        memset(host, 0, size);
}

/* ---- Fields ---- */

static void walk_server(struct cursor *c, struct redis_state_message *state)
{
    ENUM(c, state->server, MEMBER_SERVER_RESPONDING);
    ENUM(c, state->role, MEMBER_ROLE_PRIMARY);
    ENUM(c, state->link, MEMBER_LINK_UP);
    NUMBER(c, state->epoch);
    BYTES(c, state->replid);
    NUMBER(c, state->offset);
    NUMBER(c, state->priority);
    NUMBER(c, state->memory_capacity);
    FLAG(c, state->final);
    FLAG(c, state->writable);
    FLAG(c, state->live);
    FLAG(c, state->exact);
    FLAG(c, state->empty);
    FLAG(c, state->eligible);
    FLAG(c, state->full);
    FLAG(c, state->files_missing);
    FLAG(c, state->has_failed_gate);
    FLAG(c, state->is_busy);
    FLAG(c, state->has_load_errors);
    FLAG(c, state->rejects_replicas);
}

static void walk_election(struct cursor *c, struct redis_state_message *state)
{
    NUMBER(c, state->ring);
    NUMBER(c, state->claim);
    NUMBER(c, state->ended);
    NUMBER(c, state->suspect);
    ENUM(c, state->suspect_answers, MEMBER_ANSWER_NO);
    NUMBER(c, state->move_to);
    FLAG(c, state->current);
    FLAG(c, state->knows_history);
    FLAG(c, state->yields);
    FLAG(c, state->forced);
    FLAG(c, state->early);
    FLAG(c, state->switchover_target);
    FLAG(c, state->promote_requested);
    FLAG(c, state->moving);
}

static void walk_timeline(struct cursor *c, struct redis_timeline *timeline)
{
    NUMBER(c, timeline->epoch);
    BYTES(c, timeline->replid);
    NUMBER(c, timeline->begin);
    NUMBER(c, timeline->primary);
    NUMBER(c, timeline->from);
    NUMBER(c, timeline->parent);
    NUMBER(c, timeline->given_up);
    FLAG(c, timeline->is_durable);
    ENUM(c, timeline->proof, REDIS_PROOF_MISSING);
    timeline->servers.count = walk_length(c, timeline->servers.count, QUORUM_SERVERS_MAX);
    for (size_t i = 0; i < timeline->servers.count; i++)
        NUMBER(c, timeline->servers.node[i]);
}

static void walk_vote(struct cursor *c, struct redis_vote *vote, size_t server_count)
{
    NUMBER(c, vote->ended);
    NUMBER(c, vote->accepted.epoch);
    NUMBER(c, vote->accepted.offset);
    NUMBER(c, vote->request);
    FLAG(c, vote->is_valid);
    FLAG(c, vote->is_open);
    FLAG(c, vote->is_intact);
    FLAG(c, vote->has_position);
    FLAG(c, vote->had_data);
    FLAG(c, vote->has_rejected_writes);
    FLAG(c, vote->lacks_fsync);
    FLAG(c, vote->is_on_disk);
    FLAG(c, vote->has_watermark);
    for (size_t i = 0; i < server_count; i++)
        NUMBER(c, vote->answers[i]);
}

/* A later release may send more holders than this one keeps, and more probe results too. */
static void walk_holders(struct cursor *c, struct redis_state_message *state)
{
    struct redis_holder discarded = {};

    NUMBER(c, state->holder_count);
    for (size_t i = 0; i < state->holder_count; i++) {
        struct redis_holder *holder = i < REDIS_MEMBERS_MAX ? &state->holders[i] : &discarded;

        NUMBER(c, holder->node);
        NUMBER(c, holder->epoch);
        FLAG(c, holder->written_off);
    }
    state->holder_count = MIN(state->holder_count, REDIS_MEMBERS_MAX);
}

static void walk_reachability(struct cursor *c, struct redis_reachability *state)
{
    struct redis_probe_result discarded = {};

    for (size_t i = 0; i < PATHS_PROBED; i++)
        NUMBER(c, state->targets.port[i]);
    HOST(c, state->targets.frontend);
    HOST(c, state->targets.vip);
    FLAG(c, state->targets.has_open_gate);
    NUMBER(c, state->excused);
    NUMBER(c, state->blocked);
    NUMBER(c, state->unfit);
    FLAG(c, state->is_unfit_as_primary);
    FLAG(c, state->is_isolated);
    NUMBER(c, state->result_count);
    for (size_t i = 0; i < state->result_count; i++) {
        struct redis_probe_result *result = i < PATH_PEERS_MAX ? &state->results[i] : &discarded;

        NUMBER(c, result->node);
        NUMBER(c, result->reached);
        NUMBER(c, result->failed);
    }
    state->result_count = MIN(state->result_count, PATH_PEERS_MAX);
}

/* Returns true at the end of a frame of an earlier release. */
static bool has_ended(const struct cursor *c)
{
    return c->in && c->at == c->size;
}

/* A field that is added after a release goes at the end, unless the frame ends before it. */
static void walk_state(struct cursor *c, struct redis_message *message)
{
    struct redis_state_message *state = &message->state;

    HOST(c, message->address.host);
    WALK(c, message->address.port, sizeof(uint16_t), UINT16_MAX);
    BYTES(c, message->key);
    walk_server(c, state);
    walk_election(c, state);
    walk_timeline(c, &state->newest);
    walk_vote(c, &state->vote, state->newest.servers.count);
    walk_holders(c, state);
    walk_reachability(c, &state->reachability);
    NUMBER(c, state->heartbeat.session);
    NUMBER(c, state->heartbeat.sequence);
    NUMBER(c, state->heartbeat.armed_epoch);
    FLAG(c, state->heartbeat.allows_interim_ring);
    NUMBER(c, state->route.serial);
    ENUM(c, state->route.state, ROUTE_OPEN);
    NUMBER(c, state->route.gate_port);
    ENUM(c, state->reachability.targets.clients, CLIENTS_BY_LOAD_BALANCER);
    NUMBER(c, state->other_primaries);
    NUMBER(c, state->newest.resumption.epoch);
    NUMBER(c, state->newest.resumption.from.epoch);
    NUMBER(c, state->newest.resumption.from.offset);
    NUMBER(c, state->disconnected.offset);
    NUMBER(c, state->disconnected.holders);
    FLAG(c, state->awaits_disk);
    FLAG(c, state->has_synced);
    FLAG(c, state->has_prediction);
    NUMBER(c, state->upstream);
    NUMBER(c, state->newest.upstream);
    FLAG(c, state->newest.is_final);
    if (has_ended(c))
        return;
    FLAG(c, state->is_at_work);
    FLAG(c, state->vote.may_lack_tail);
    FLAG(c, state->vote.has_retracted);
    FLAG(c, state->newest.trusts_retraction);
    NUMBER(c, state->route.announced_port);
}

static void walk_message(struct cursor *c, struct redis_message *message)
{
    if (message->kind == REDIS_MESSAGE_STATE)
        walk_state(c, message);
    else if (message->kind == REDIS_MESSAGE_TICK)
        NUMBER(c, message->tick_ms);
    else
        NUMBER(c, message->node);
}

/* The frame of a state message follows that of the heartbeat if `has_entered` is set. */
static void walk_heartbeat(struct cursor *c, struct redis_heartbeat *heartbeat)
{
    NUMBER(c, heartbeat->from);
    NUMBER(c, heartbeat->session);
    NUMBER(c, heartbeat->to_session);
    NUMBER(c, heartbeat->number);
    NUMBER(c, heartbeat->sent_ms);
    NUMBER(c, heartbeat->echo_ms);
    NUMBER(c, heartbeat->granted_epoch);
    NUMBER(c, heartbeat->acknowledged);
    NUMBER(c, heartbeat->interim_ring);
    FLAG(c, heartbeat->wants_reply);
    FLAG(c, heartbeat->has_entered);
    NUMBER(c, heartbeat->missed);
    NUMBER(c, heartbeat->missed_by);
    NUMBER(c, heartbeat->idle_offset);
    FLAG(c, heartbeat->has_resigned);
    FLAG(c, heartbeat->receives_large);
    FLAG(c, heartbeat->holds_vip);
}

/* ---- Frames ---- */

static struct cursor begin_frame(uint8_t *bytes, size_t size)
{
    return (struct cursor){
        .out = bytes, .size = size, .at = HEADER_SIZE, .failed = size < HEADER_SIZE};
}

/* Writes the header. Returns the length of the frame, or -ENOSPC. */
static int end_frame(const struct cursor *c, int kind)
{
    if (c->failed)
        return -ENOSPC;
    memcpy(c->out, magic, sizeof(magic));
    c->out[VERSION_AT] = REDIS_MESSAGE_VERSION;
    c->out[KIND_AT] = (uint8_t)kind;
    c->out[LENGTH_AT] = (uint8_t)c->at;
    c->out[LENGTH_AT + 1] = (uint8_t)(c->at >> 8);
    return (int)c->at;
}

/* Reads the header, and sets the cursor to the fields. Returns the kind, or a negative errno. */
static int open_frame(const uint8_t *bytes, size_t length, struct cursor *c)
{
    *c = (struct cursor){.in = bytes, .at = HEADER_SIZE};
    if (length < HEADER_SIZE || memcmp(bytes, magic, sizeof(magic)) != 0)
        return -EBADMSG;
    if (bytes[VERSION_AT] != REDIS_MESSAGE_VERSION)
        return -EPROTONOSUPPORT;
    c->size = bytes[LENGTH_AT] | (size_t)bytes[LENGTH_AT + 1] << 8;
    return c->size < HEADER_SIZE || c->size > length ? -EBADMSG : bytes[KIND_AT];
}

int redis_message_encode(const struct redis_message *message, uint8_t *bytes, size_t size)
{
    struct redis_message copy = *message;
    struct cursor c = begin_frame(bytes, size);

    walk_message(&c, &copy);
    return end_frame(&c, (int)message->kind);
}

int redis_message_decode(const uint8_t *bytes, size_t length, struct redis_message *message)
{
    struct cursor c;
    int kind = open_frame(bytes, length, &c);

    memset(message, 0, sizeof(*message));
    if (kind < 0)
        return kind;
    if (kind < REDIS_MESSAGE_STATE || kind > REDIS_MESSAGE_MOVE)
        return -EPROTONOSUPPORT;
    message->kind = (enum redis_message_kind)kind;
    walk_message(&c, message);
    return c.failed ? -EBADMSG : (int)c.size;
}

int redis_heartbeat_encode(const struct redis_heartbeat *heartbeat, uint8_t *bytes, size_t size)
{
    struct redis_heartbeat copy = *heartbeat;
    struct redis_message message = {.kind = REDIS_MESSAGE_STATE};
    struct cursor c = begin_frame(bytes, size);
    int length;

    walk_heartbeat(&c, &copy);
    length = end_frame(&c, KIND_HEARTBEAT);
    if (length < 0 || !heartbeat->has_entered)
        return length;
    message.state = heartbeat->state;
    length = redis_message_encode(&message, bytes + c.at, size - c.at);
    return length < 0 ? length : (int)c.at + length;
}

int redis_heartbeat_decode(const uint8_t *bytes, size_t length, struct redis_heartbeat *heartbeat)
{
    struct redis_message message;
    struct cursor c;
    int rc = open_frame(bytes, length, &c);

    memset(heartbeat, 0, sizeof(*heartbeat));
    if (rc != KIND_HEARTBEAT)
        return rc < 0 ? rc : -EPROTONOSUPPORT;
    walk_heartbeat(&c, heartbeat);
    if (c.failed)
        return -EBADMSG;
    if (!heartbeat->has_entered)
        return (int)c.size;
    rc = redis_message_decode(bytes + c.size, length - c.size, &message);
    if (rc < 0)
        return rc;
    if (message.kind != REDIS_MESSAGE_STATE)
        return -EBADMSG;
    heartbeat->state = message.state;
    return (int)c.size + rc;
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
