// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Entries name their fields one by one, so that no key or password can get into the blackbox. Nodes
 * appear as their Corosync IDs. lib/ha/protocol/core/events.h explains the names and fields.
 */
#include "agents/redis/watch/blackbox/trace.h"

#include "agents/redis/watch/blackbox/blackbox.h"
#include <inttypes.h>

/* The dump waits this long, to spare the disks while clients return. */
constexpr int AFTERMATH_MS = 1000;
/* A failover that takes longer gets a dump of its beginning too. */
constexpr int UNFINISHED_MS = 10000;

#define EVENT(name)  [PROTOCOL_EVENT_##name] = #name
#define EFFECT(name) [PROTOCOL_EFFECT_##name] = #name

static const char *const event_names[] = {
    EVENT(WAKE),           EVENT(RECORD),       EVENT(CONNECTED),     EVENT(SNAPSHOT),
    EVENT(SERVER_REFUSES), EVENT(SERVER_BUSY),  EVENT(SERVER_SILENT), EVENT(SERVER_GONE),
    EVENT(RING),           EVENT(GROUP),        EVENT(QUORUM),        EVENT(GROUP_LOST),
    EVENT(MESSAGE),        EVENT(LINKS),        EVENT(FILE),          EVENT(SET_ASIDE),
    EVENT(DISK_PROBED),    EVENT(CONFIRMED),    EVENT(WITNESS),       EVENT(REQUEST),
    EVENT(SCHEDULER),      EVENT(CONNECTIVITY), EVENT(HEARTBEAT),     EVENT(GATE),
    EVENT(UPSTREAM),       EVENT(CONFIG),
};

static const char *const effect_names[] = {
    EFFECT(SEAL),         EFFECT(REPLICATE),
    EFFECT(PROMOTE),      EFFECT(PAUSE),
    EFFECT(RESUME),       EFFECT(MIN_REPLICAS),
    EFFECT(DROP_CLIENTS), EFFECT(STOP),
    EFFECT(CONTINUE),     EFFECT(KILL),
    EFFECT(POLL_SERVER),  EFFECT(POLL_LINKS),
    EFFECT(PING_SUSPECT), EFFECT(QUERY_SCHEDULER),
    EFFECT(WRITE_FILE),   EFFECT(SEND_STATE),
    EFFECT(TICK),         EFFECT(SCORE),
    EFFECT(REPLY),        EFFECT(SEND_HEARTBEATS),
    EFFECT(PROBE_RING),   EFFECT(SET_ASIDE),
    EFFECT(PROBE_DISK),
};

const char *const trace_server_names[] = {
    [MEMBER_SERVER_UNKNOWN] = "unknown", [MEMBER_SERVER_GONE] = "gone",
    [MEMBER_SERVER_STOPPED] = "stopped", [MEMBER_SERVER_HUNG] = "hung",
    [MEMBER_SERVER_LOADING] = "loading", [MEMBER_SERVER_RESPONDING] = "responding",
};

static const char *const role_names[] = {"unknown", "replica", "primary"};
static const char *const link_names[] = {"unknown", "down", "syncing", "up"};

struct trace {
    struct watch *watch;
    struct blackbox *blackbox;
    struct loop_timer *finished_timer, *unfinished_timer;
    bool has_primary;
    bool has_seen_winner;
    uint64_t epoch; /* The last one that had a writable primary, or 0. */
};

static void record_state(const char *name, uint32_t node, const struct redis_state_message *state)
{
    blackbox_record("%s node=%" PRIu32 " server=%s role=%s link=%s epoch=%" PRIu64
                    " offset=%" PRIu64 " final=%d current=%d writable=%d claim=%" PRIu64
                    " ended=%" PRIu64 " suspect=%" PRIu32,
                    name, node, trace_server_names[state->server], role_names[state->role],
                    link_names[state->link], state->epoch, state->offset, state->final,
                    state->current, state->writable, state->claim, state->ended, state->suspect);
}

static void record_heartbeat(const char *name, const struct redis_heartbeat *heartbeat)
{
    if (heartbeat->has_entered)
        record_state(name, heartbeat->from, &heartbeat->state);
    else
        blackbox_record("%s node=%" PRIu32 " number=%" PRIu64 " grant=%d missed=%" PRIu32, name,
                        heartbeat->from, heartbeat->number, heartbeat->granted_epoch != 0,
                        heartbeat->missed);
}

static void record_members(const char *name, const struct protocol_members *members)
{
    char nodes[200] = "";

    for (size_t i = 0, length = 0; i < members->count && length < sizeof(nodes); i++)
        length +=
            (size_t)snprintf(nodes + length, sizeof(nodes) - length, " %" PRIu32, members->id[i]);
    blackbox_record("%s nodes%s", name, nodes);
}

static void record_snapshot(const char *name, const struct info_snapshot *info)
{
    blackbox_record("%s role=%s link=%s offset=%" PRIu64 " replicas=%" PRIu32 " loading=%d full=%d",
                    name, role_names[info->role], link_names[info->link], info->offset,
                    info->replicas, info->loading, info->full);
}

void trace_event(const struct protocol_event *event)
{
    const char *name = event_names[event->kind];

    switch (event->kind) {
    case PROTOCOL_EVENT_WAKE:
        break; /* Most wakeups change nothing, and the others show in their effects. */
    case PROTOCOL_EVENT_SNAPSHOT:
        record_snapshot(name, &event->snapshot);
        break;
    case PROTOCOL_EVENT_HEARTBEAT:
        record_heartbeat(name, &event->heartbeat);
        break;
    case PROTOCOL_EVENT_RING:
    case PROTOCOL_EVENT_GROUP:
    case PROTOCOL_EVENT_LINKS:
        record_members(name, &event->members);
        break;
    case PROTOCOL_EVENT_MESSAGE:
        if (event->message.kind == REDIS_MESSAGE_STATE)
            record_state(name, event->node, &event->message.state);
        else
            blackbox_record("%s node=%" PRIu32 " kind=%d", name, event->node, event->message.kind);
        break;
    case PROTOCOL_EVENT_QUORUM:
        blackbox_record("%s ring=%" PRIu64 " quorate=%d", name, event->ring, event->quorate);
        break;
    case PROTOCOL_EVENT_SERVER_SILENT:
        blackbox_record("%s ms=%" PRIu64 " disk=%d", name, event->silent_ms, event->awaits_disk);
        break;
    case PROTOCOL_EVENT_WITNESS:
        blackbox_record("%s node=%" PRIu32 " answer=%d", name, event->suspect, event->answer);
        break;
    case PROTOCOL_EVENT_REQUEST:
        blackbox_record("%s kind=%d", name, event->request);
        break;
    case PROTOCOL_EVENT_SCHEDULER:
        blackbox_record("%s promotes=%d barred=%d", name, event->promotes, event->barred);
        break;
    case PROTOCOL_EVENT_GATE:
        blackbox_record("%s failed=%d stalled=%d", name, event->gate.has_failed,
                        event->gate.is_stalled);
        break;
    case PROTOCOL_EVENT_FILE:
    case PROTOCOL_EVENT_DISK_PROBED:
    case PROTOCOL_EVENT_CONFIRMED:
        blackbox_record("%s number=%" PRIu64, name, event->number);
        break;
    default:
        blackbox_record("%s", name);
        break;
    }
}

/* A pause of the same primary is no failover, and neither is what a new daemon finds. */
static void detect_failover(struct trace *trace)
{
    const struct protocol *p = trace->watch->protocol;
    const struct protocol_member *primary = protocol_writable_primary(p);

    if (p->election.in_progress && p->election.rank.verdict == RANK_DECIDED)
        trace->has_seen_winner = true;
    if (trace->has_primary && !primary)
        loop_timer_start(trace->unfinished_timer, UNFINISHED_MS);
    trace->has_primary = primary;
    if (!primary)
        return;
    loop_timer_stop(trace->unfinished_timer);
    if (primary->last.epoch != trace->epoch && (trace->epoch || trace->has_seen_winner))
        loop_timer_start(trace->finished_timer, AFTERMATH_MS);
    trace->epoch = primary->last.epoch;
}

void trace_effects(struct trace *trace, const struct protocol_effects *effects)
{
    for (size_t i = 0; i < effects->count; i++) {
        const struct protocol_effect *effect = &effects->effect[i];

        if (effect->kind == PROTOCOL_EFFECT_SEND_HEARTBEATS)
            continue; /* These are frequent, and their receivers record them. */
        blackbox_record("-> %s node=%" PRIu32 " number=%" PRIu64 " score=%d result=%d",
                        effect_names[effect->kind], effect->node, effect->number, effect->score,
                        effect->result);
    }
    detect_failover(trace);
}

static void on_dump_due(void *blackbox)
{
    blackbox_dump_failover(blackbox);
}

struct trace *trace_open(struct watch *watch)
{
    struct trace *trace = xcalloc(1, sizeof(*trace));

    trace->watch = watch;
    trace->blackbox = blackbox_open(watch->loop, &watch->context);
    trace->finished_timer = loop_timer_new(watch->loop, on_dump_due, trace->blackbox);
    trace->unfinished_timer = loop_timer_new(watch->loop, on_dump_due, trace->blackbox);
    return trace;
}
