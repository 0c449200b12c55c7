// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A promotion is announced as soon as the server has the role, because a paused primary queues
 * writes until it may accept them. With min-replicas-to-write it would reject them instead, so the
 * announcement then waits briefly for a replica. It is repeated whenever the group's membership
 * changes, for daemons that have missed it, and when synchronous mode changes the clients' port.
 *
 * In an interim ring the group delivers nothing, so every watch relays the announcement to the
 * helper daemons of its own node. They ignore the messages of earlier epochs that Corosync may
 * still deliver afterwards.
 */
#include "watch/routing/announcements.h"

#include "common/announcement.h"
#include "common/relay.h"
#include "lib/base/clock.h"
#include "lib/base/log.h"
#include "lib/corosync/cpg_group.h"
#include "watch/clients/endpoint_probes.h"
#include "watch/core/node_map.h"
#include "watch/core/stall.h"
#include "watch/gate/mode.h"
#include "watch/monitor/comparison.h"
#include "watch/monitor/snapshot.h"
#include "watch/routing/drain.h"
#include "watch/routing/haproxy_fallback.h"
#include "watch/server/witness.h"
#include <errno.h>
#include <string.h>

#define RETRY_MS         5
#define STALLED_RETRY_MS 100 /* The interval after REPLICA_WAIT_MS. */
#define RELAY_REPEAT_MS  500 /* The repetition serves a restarted helper daemon. */
/* After this, clients are sent here even without a replica, since no other server is writable. */
#define REPLICA_WAIT_MS 500

struct announcer {
    struct watch *watch;
    struct cpg_group *group;
    struct loop_timer *retry_timer;
    struct haproxy_fallback *haproxy_fallback;
    struct worker *selfcheck_worker;

    uint64_t promoted_epoch;   /* The epoch of the local server's last promotion. */
    uint32_t previous_primary; /* The primary before that promotion, or 0. */
    int64_t pending_since_ms;  /* The time of that promotion, or 0 once it has been announced. */
    uint64_t announced_epoch;  /* The epoch that was last announced, or 0 after a resignation. */
    int announced_gate_port;
    bool needs_repeat;

    struct {
        uint64_t epoch;  /* The latest epoch whose primary was seen in an interim ring. */
        int64_t seen_ms; /* When it was first seen. */
        int64_t due_ms;  /* When its announcement is relayed next. */
    } relay;
};

/* ---- Sending ---- */

static void add_server(struct node_map *map, uint32_t node, struct announcement *announcement)
{
    struct announced_server *server = &announcement->server[announcement->count];

    snprintf(server->node, sizeof(server->node), "%s", node_map_name(map, node));
    if (node_map_get_address(map, node, server->host, &server->port) == 0)
        announcement->count++;
}

/*
 * Formats the announcement of node `primary` for `epoch`. The clients of node `previous` have to
 * move, unless it is 0. Returns the length of the text, or a negative errno.
 */
static int format_announcement(const struct watch *watch, uint32_t primary, uint64_t epoch,
                               uint32_t previous, char text[ANNOUNCEMENT_MAX])
{
    struct announcement announcement = {.epoch = epoch, .previous = ANNOUNCEMENT_SERVERS_MAX};

    announcement.gate_port = gate_mode_client_port(watch->gate_mode, primary);
    if (announcement.gate_port < 0)
        return announcement.gate_port;
    snprintf(announcement.resource, sizeof(announcement.resource), "%s", watch->context.instance);
    add_server(watch->node_map, primary, &announcement);
    if (!announcement.count)
        return -ENOENT;
    for (size_t i = 0; i < watch->nodes.count; i++) {
        uint32_t node = watch->nodes.node[i].id;

        if (announcement.count >= ANNOUNCEMENT_SERVERS_MAX)
            break;
        if (node == primary)
            continue;
        if (node == previous)
            announcement.previous = announcement.count;
        add_server(watch->node_map, node, &announcement);
    }
    return announcement_write(&announcement, text, ANNOUNCEMENT_MAX);
}

static int local_gate_port(const struct watch *watch)
{
    return gate_mode_client_port(watch->gate_mode, watch->protocol.config.self);
}

/* Announces the local server to the group. Returns 0 on success, or a negative errno. */
static int announce(struct announcer *announcer, uint64_t epoch, uint32_t previous)
{
    const struct watch *watch = announcer->watch;
    char bytes[ANNOUNCEMENT_MAX];
    int length = format_announcement(watch, watch->protocol.config.self, epoch, previous, bytes);
    int rc;

    if (length < 0)
        return length;
    rc = cpg_group_send(announcer->group, bytes, (size_t)length);
    if (rc)
        return rc;
    announcer->announced_epoch = epoch;
    announcer->announced_gate_port = local_gate_port(watch);
    return 0;
}

/* Returns true if min-replicas-to-write, whether the user's or the protocol's, rejects writes. */
static bool lacks_replicas(const struct protocol *p)
{
    if (p->server.snapshot.lacks_replicas)
        return true;
    return p->replicas.value > 0 && !p->server.snapshot.replicas;
}

static void announce_pending_promotion(struct announcer *announcer)
{
    bool is_overdue = clock_ms() >= announcer->pending_since_ms + REPLICA_WAIT_MS;
    int rc = -EAGAIN;

    if (!announcer->pending_since_ms)
        return;
    if (!lacks_replicas(&announcer->watch->protocol) || is_overdue)
        rc = announce(announcer, announcer->promoted_epoch, announcer->previous_primary);
    if (rc == -EAGAIN) {
        loop_timer_start(announcer->retry_timer, is_overdue ? STALLED_RETRY_MS : RETRY_MS);
        return;
    }
    announcer->pending_since_ms = 0;
    if (rc)
        log_warning("could not announce the new primary to HAProxy: %s", strerror(-rc));
}

static void repeat_announcement(struct announcer *announcer)
{
    const struct protocol *p = &announcer->watch->protocol;
    const struct protocol_member *primary = protocol_writable_primary(p);
    const struct redis_timeline *newest = protocol_newest_timeline(p);

    if (!announcer->needs_repeat || announcer->pending_since_ms)
        return;
    if (!primary || newest->primary != primary->id)
        return;
    if (primary->id == p->config.self && announce(announcer, newest->epoch, 0) == -EAGAIN)
        return;
    announcer->needs_repeat = false;
}

/*
 * Returns true if the local server is known not to be the primary. A lost connection or a slow
 * reply does not mean that the server has lost its role.
 */
static bool has_lost_role(const struct watch *watch)
{
    if (protocol_is_primary(&watch->protocol))
        return false;
    return watch->protocol.server.answered || !watch->local.process.pid;
}

static void resign_if_deposed(struct announcer *announcer)
{
    cleanup_free char *text = NULL;

    if (!announcer->announced_epoch || !has_lost_role(announcer->watch))
        return;
    text = resignation_write(announcer->watch->context.instance, announcer->announced_epoch);
    if (cpg_group_send(announcer->group, text, strlen(text)) == 0)
        announcer->announced_epoch = 0;
}

static void on_retry_timer(void *data)
{
    struct announcer *announcer = data;

    if (lacks_replicas(&announcer->watch->protocol))
        (void)snapshots_request(announcer->watch->snapshots);
    announce_pending_promotion(announcer);
}

static bool was_just_promoted(const struct announcer *announcer)
{
    const struct protocol *p = &announcer->watch->protocol;
    uint64_t epoch = protocol_newest_timeline(p)->epoch;

    if (p->role.state != PROTOCOL_PERSISTING || protocol_is_interim_primary(p))
        return false;
    return epoch == p->claim.epoch && epoch != announcer->promoted_epoch;
}

/* Returns true if the new primary may still reject writes for a lack of replicas. */
static bool may_lack_replicas(const struct watch *watch, const struct protocol_member *primary)
{
    if (primary->id == watch->protocol.config.self)
        return lacks_replicas(&watch->protocol);
    return watch->server.min_replicas > 0 &&
           primary->last.display.status != PROTOCOL_STATUS_PRIMARY;
}

/* Relays the primary of an interim ring. Heartbeats cause enough events to need no timer here. */
static void relay_announcement(struct announcer *announcer, const struct protocol_member *primary)
{
    const struct watch *watch = announcer->watch;
    const struct redis_timeline *newest = protocol_newest_timeline(&watch->protocol);
    int64_t now_ms = clock_ms();
    char text[ANNOUNCEMENT_MAX];
    int length;

    if (!primary || primary->last.interim || newest->primary != primary->id)
        return;
    if (announcer->relay.epoch != newest->epoch) {
        announcer->relay.epoch = newest->epoch;
        announcer->relay.seen_ms = now_ms;
        announcer->relay.due_ms = now_ms;
    }
    if (now_ms < announcer->relay.due_ms)
        return;
    if (may_lack_replicas(watch, primary) && now_ms < announcer->relay.seen_ms + REPLICA_WAIT_MS)
        return;
    announcer->relay.due_ms = now_ms + RELAY_REPEAT_MS;
    length = format_announcement(watch, primary->id, newest->epoch, newest->from, text);
    if (length < 0)
        return;
    relay_send(text, (size_t)length);
    haproxy_fallback_on_message(announcer->haproxy_fallback, text);
}

void announcer_update(struct announcer *announcer)
{
    const struct protocol *p = &announcer->watch->protocol;
    const struct redis_timeline *newest = protocol_newest_timeline(p);

    if (was_just_promoted(announcer)) {
        announcer->promoted_epoch = newest->epoch;
        announcer->previous_primary = newest->from;
        announcer->pending_since_ms = clock_ms();
    }
    if (!protocol_is_primary(p))
        announcer->pending_since_ms = 0;
    resign_if_deposed(announcer);
    announce_pending_promotion(announcer);
    if (p->interim_ring.lost)
        relay_announcement(announcer, protocol_writable_primary(p));
    else if (stall_excludes_local_node(p))
        relay_announcement(announcer, protocol_find_member(p, newest->primary));

    /* HAProxy blocks a primary that was not announced, so retry as long as it accepts writes. */
    bool was_missed = !announcer->pending_since_ms && announcer->announced_epoch != newest->epoch;

    if (was_missed && protocol_accepts_writes(p))
        announcer->needs_repeat = true;
    if (announcer->announced_epoch &&
        announcer->announced_gate_port != local_gate_port(announcer->watch))
        announcer->needs_repeat = true;
    repeat_announcement(announcer);
}

/* ---- Receiving ---- */

static void on_group_changed(void *data, const uint32_t *nodes, size_t count)
{
    struct announcer *announcer = data;

    drain_on_group_changed(announcer->watch->drain);
    announcer->needs_repeat = true;
    repeat_announcement(announcer);
    gate_mode_on_group_changed(announcer->watch->gate_mode);
    comparison_on_group_changed(announcer->watch->comparison);
}

/* Handles a sentinel-feed's report that its Sentinel gets no response from a server. */
static void handle_witness_report(struct watch *watch, const char *text)
{
    char host[REDIS_HOST_SIZE];
    int port;

    if (sscanf(text, WITNESS_MESSAGE_SCAN, host, &port) != 2)
        return;
    if (port == watch->server.port && str_eq(host, watch->server.address))
        witness_report_unresponsive(watch->witness);
}

/* Sends the result to `redis-ha check`, which may run on any node (common/redis/selfcheck.c). */
static void on_selfcheck_done(void *data, const char *result)
{
    struct announcer *announcer = data;
    int rc = cpg_group_send(announcer->group, result, strlen(result));

    if (rc)
        log_info("could not reply to redis-ha check: %s", strerror(-rc));
}

static void on_message(void *data, struct cpg_group_member from, const void *bytes, size_t length)
{
    struct announcer *announcer = data;
    struct watch *watch = announcer->watch;
    cleanup_free char *text = strndup(bytes, length);

    if (from.node != watch->protocol.config.self)
        handle_witness_report(watch, text);
    endpoint_probes_on_message(watch->endpoint_probes, text);
    drain_on_message(watch->drain, from, text);
    gate_mode_on_message(watch->gate_mode, from.node, text);
    comparison_on_message(watch->comparison, from.node, text);
    haproxy_fallback_on_message(announcer->haproxy_fallback, text);
    /* If a self-check is already running, its result also serves this request. */
    if (request_matches(text, SELFCHECK_COMMAND, watch->context.instance))
        (void)selfcheck_start(announcer->selfcheck_worker, watch->context.instance,
                              watch->context.node, on_selfcheck_done);
}

struct announcer *announcer_open(struct watch *watch)
{
    static const struct cpg_group_events events = {.message = on_message,
                                                   .members = on_group_changed};
    struct announcer *announcer = xcalloc(1, sizeof(*announcer));

    announcer->watch = watch;
    announcer->retry_timer = loop_timer_new(watch->loop, on_retry_timer, announcer);
    announcer->selfcheck_worker = worker_new(watch->loop, announcer);
    announcer->haproxy_fallback = haproxy_fallback_open(watch->loop, watch->context.instance);
    announcer->group = cpg_group_open(watch->loop, HELPER_CPG_GROUP, &events, announcer);
    watch->endpoint_probes = endpoint_probes_open(watch, announcer->group);
    watch->gate_mode = gate_mode_open(watch, announcer->group);
    watch->drain = drain_open(watch, announcer->group);
    watch->comparison = comparison_open(watch, announcer->group);
    return announcer;
}
