// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The entry point of the state machine. An event first updates what is known. Then each module, in
 * a fixed order, reconciles its actual state with the desired state.
 */
#include "lib/ha/protocol/protocol.h"
#include "lib/ha/protocol/policy/policy.h"

#include <string.h>

void protocol_init(struct protocol *p, const struct protocol_config *config)
{
    memset(p, 0, sizeof(*p));
    p->config = *config;
    p->server.snapshot.priority = config->priority;
    /* Nothing is known about the cluster yet, so a running primary must be paused (rule 5). */
    p->lease.awaits_reports = true;
    p->early.promoted = config->was_promoted_early;
    p->early.interim = config->was_promoted_early;
    p->reachability.verified = PATHS_BACKEND; /* The cluster requires these to work. */
    protocol_cluster_init(p);
    if (protocol_runs_on_proxy(p)) /* It has no epoch file to wait for. */
        protocol_on_file_loaded(p, &(struct protocol_record){}, (struct quorum_position){});
}

void protocol_confirm_promotion(struct protocol *p)
{
    protocol_on_promoted(p);
}

void protocol_request_send(struct protocol *p, enum protocol_urgency urgency)
{
    protocol_on_send_request(p, urgency);
}

void protocol_request_write(struct protocol *p)
{
    protocol_mark_record_dirty(p);
}

/* Adopts the parts of the configuration that may change while the daemon runs. */
static void reconfigure(struct protocol *p, const struct protocol_config *config)
{
    p->config.down_after_ms = config->down_after_ms;
    p->config.node_down_after_ms = config->node_down_after_ms;
    p->config.startup_wait_ms = config->startup_wait_ms;
    p->config.upstream = config->upstream;
    p->config.max_lag = config->max_lag;
    p->config.synchronous = config->synchronous;
    p->config.announced_port = config->announced_port;
    p->config.requires_quorum = config->requires_quorum;
    p->config.has_equal_votes = config->has_equal_votes;
}

/* The reports that have arrived so far are merged into what the epoch file contains. */
static void dispatch_record(struct protocol *p, const struct protocol_event *event)
{
    protocol_on_file_loaded(p, &event->record, event->watermark);
    protocol_restore_server(p);
    protocol_restore_cluster(p);
}

/* Passes a CPG message to the module that handles its kind. */
static void dispatch_message(struct protocol *p, const struct protocol_event *event)
{
    const struct redis_message *message = &event->message;

    switch (message->kind) {
    case REDIS_MESSAGE_TICK:
        if (event->node == p->config.self) {
            protocol_on_probe_tick(p, message->tick_ms);
            protocol_on_own_tick(p, message->tick_ms);
        }
        break;
    case REDIS_MESSAGE_STATE:
        protocol_on_session(p, event->node, message->state.heartbeat.session);
        protocol_on_state_message(p, event->node, &message->state);
        protocol_on_route(p, event->node, &message->state);
        break;
    case REDIS_MESSAGE_GIVE_UP:
        protocol_write_off(p, message->node);
        break;
    case REDIS_MESSAGE_FORCE:
        protocol_set_forced(p, message->node == p->config.self);
        protocol_claim_above_absent(p);
        break;
    case REDIS_MESSAGE_MOVE:
        protocol_on_switchover(p, message->node);
        if (message->node == p->config.self)
            protocol_prepare_early_promotion(p);
        break;
    }
}

/*
 * Handles a server that does not respond. If we stopped it with SIGSTOP until the lease is renewed,
 * its silence is our own doing and is not counted. A server that remains stopped after that has
 * refused our connection and would never pause, so its silence does count.
 */
static void dispatch_silence(struct protocol *p, uint64_t silent_ms, bool awaits_disk)
{
    if (awaits_disk)
        protocol_on_disk_wait(p);
    if (p->pause.stopped && (p->pause.reasons & PROTOCOL_PAUSE_NO_LEASE))
        silent_ms = 0;
    protocol_on_silence(p, silent_ms);
    protocol_detect_hang(p, silent_ms);
}

/* A pause applies to one process, so it ends with it. */
static void dispatch_server_exit(struct protocol *p)
{
    protocol_on_server_exit(p);
    protocol_track_copies(p);
    protocol_reset_pause(p, true);
}

/* Handles the ways in which the local server can fail to reply with its state. */
static void dispatch_server_problem(struct protocol *p, const struct protocol_event *event)
{
    if (event->kind == PROTOCOL_EVENT_SERVER_REFUSES)
        protocol_on_refusal(p);
    else if (event->kind == PROTOCOL_EVENT_SERVER_BUSY)
        protocol_on_busy_reply(p);
    else if (event->kind == PROTOCOL_EVENT_SERVER_SILENT)
        dispatch_silence(p, event->silent_ms, event->awaits_disk);
    else
        dispatch_server_exit(p);
}

/* Passes a resource agent's request to the claim or the handover module. */
static void dispatch_request(struct protocol *p, const struct protocol_event *event)
{
    if (event->request == PROTOCOL_REQUEST_PROMOTE)
        protocol_on_promote_request(p, event->deadline_ms, event->fenced);
    else
        protocol_start_handover(p, event->request, p->move.to, event->deadline_ms);
}

/* A heartbeat from inside an interim ring also carries a state message. */
static void dispatch_heartbeat(struct protocol *p, const struct redis_heartbeat *heartbeat)
{
    if (!p->file.loaded || !protocol_on_heartbeat(p, heartbeat) || !heartbeat->has_entered)
        return;
    protocol_on_interim_state(p, heartbeat);
    protocol_on_route(p, heartbeat->from, &heartbeat->state);
}

/* Passes on what corosync has delivered. Unless it is postponed, it ends an interim ring. */
static void dispatch_corosync(struct protocol *p, const struct protocol_event *event)
{
    if (protocol_postpone(p, event))
        return;
    protocol_follow_corosync(p);
    if (event->kind == PROTOCOL_EVENT_RING)
        protocol_on_ring(p, &event->members);
    else if (event->kind == PROTOCOL_EVENT_GROUP)
        protocol_on_group(p, &event->members);
    else if (event->kind == PROTOCOL_EVENT_GROUP_LOST)
        protocol_on_group_lost(p);
    else if (event->kind == PROTOCOL_EVENT_QUORUM)
        protocol_on_quorum(p, event);
    else
        dispatch_message(p, event);
}

static void dispatch_snapshot(struct protocol *p, const struct info_snapshot *snapshot)
{
    protocol_on_snapshot(p, snapshot);
    protocol_track_copies(p);
    protocol_track_work(p);
}

/* Passes on the result of an effect. */
static void dispatch_completion(struct protocol *p, const struct protocol_event *event)
{
    if (event->kind == PROTOCOL_EVENT_FILE)
        protocol_on_file_written(p, event->number, event->watermark);
    else if (event->kind == PROTOCOL_EVENT_SET_ASIDE)
        protocol_on_set_aside(p, event->number);
    else if (event->kind == PROTOCOL_EVENT_DISK_PROBED)
        protocol_on_disk_probed(p, event->number);
    else if (event->kind == PROTOCOL_EVENT_UPSTREAM)
        protocol_on_upstream(p, &event->upstream, event->at_ms);
    else
        protocol_on_confirmed(p, event->number);
}

/* Passes an event to the module that handles its kind. */
static void dispatch(struct protocol *p, const struct protocol_event *event)
{
    switch (event->kind) {
    case PROTOCOL_EVENT_WAKE:
        break;
    case PROTOCOL_EVENT_RECORD:
        dispatch_record(p, event);
        break;
    case PROTOCOL_EVENT_CONFIG:
        reconfigure(p, event->config);
        break;
    case PROTOCOL_EVENT_CONNECTED:
        p->commands.last_before_reconnect = p->commands.last;
        break;
    case PROTOCOL_EVENT_SNAPSHOT:
        dispatch_snapshot(p, &event->snapshot);
        break;
    case PROTOCOL_EVENT_CONNECTIVITY:
        protocol_on_connectivity(p, &event->connectivity);
        break;
    case PROTOCOL_EVENT_GATE:
        protocol_on_gate(p, &event->gate);
        protocol_track_gate_disk(p);
        break;
    case PROTOCOL_EVENT_SERVER_REFUSES:
    case PROTOCOL_EVENT_SERVER_BUSY:
    case PROTOCOL_EVENT_SERVER_SILENT:
    case PROTOCOL_EVENT_SERVER_GONE:
        dispatch_server_problem(p, event);
        break;
    case PROTOCOL_EVENT_RING:
    case PROTOCOL_EVENT_GROUP:
    case PROTOCOL_EVENT_GROUP_LOST:
    case PROTOCOL_EVENT_QUORUM:
    case PROTOCOL_EVENT_MESSAGE:
        dispatch_corosync(p, event);
        break;
    case PROTOCOL_EVENT_HEARTBEAT:
        dispatch_heartbeat(p, &event->heartbeat);
        break;
    case PROTOCOL_EVENT_LINKS:
        protocol_on_links(p, &event->members, event->at_ms);
        break;
    case PROTOCOL_EVENT_FILE:
    case PROTOCOL_EVENT_SET_ASIDE:
    case PROTOCOL_EVENT_DISK_PROBED:
    case PROTOCOL_EVENT_UPSTREAM:
    case PROTOCOL_EVENT_CONFIRMED:
        dispatch_completion(p, event);
        break;
    case PROTOCOL_EVENT_WITNESS:
        protocol_on_witness(p, event->suspect, event->answer);
        protocol_on_port(p, event->suspect, event->port);
        break;
    case PROTOCOL_EVENT_REQUEST:
        dispatch_request(p, event);
        break;
    case PROTOCOL_EVENT_SCHEDULER:
        protocol_on_scheduler(p, event->query_id, event->promotes, event->barred);
        break;
    }
}

/*
 * Lets every module request what is missing. The ring and the lease come first, so that a daemon
 * whose event loop was stalled does not act on an expired lease.
 */
static void reconcile(struct protocol *p)
{
    protocol_detect_hung_disk(p);
    protocol_end_stalled_replica(p);
    protocol_reconcile_postponement(p);
    protocol_reconcile_peers(p);
    protocol_reconcile_broken_link(p);
    protocol_reconcile_interim_ring(p);
    protocol_reconcile_lease(p);
    protocol_reconcile_current(p);
    protocol_reconcile_configuration(p);
    protocol_reconcile_vote(p);
    protocol_reconcile_startup(p);
    protocol_reconcile_election(p);
    protocol_reconcile_standby(p);
    /* This precedes the claim module so that no claim starts in the event that ends another. */
    protocol_consider_early_promotion(p);
    protocol_reconcile_claim(p);
    /* The vote thus shares a write of the epoch file with the claim. */
    if (protocol_is_claiming(p))
        protocol_reconcile_vote(p);
    protocol_reconcile_early_primary(p);
    protocol_reconcile_deposed(p);
    protocol_reconcile_server(p);
    protocol_reconcile_reload(p);
    protocol_reconcile_handover(p);
    protocol_reconcile_pause(p, protocol_role_pause_reasons(p));
    protocol_reconcile_role(p, protocol_follow_upstream(p));
    protocol_reconcile_min_replicas(p);
    protocol_reconcile_witness(p);
    protocol_reconcile_file(p);
    protocol_reconcile_disk(p);
    protocol_reconcile_score(p);
    protocol_reconcile_resignation(p);
    protocol_reconcile_grant(p);
    protocol_reconcile_route(p);
    protocol_reconcile_state_message(p);
    protocol_reconcile_heartbeat(p);
}

/* A proxy node has no server. It ranks the others only to explain an election to the operator. */
static void reconcile_proxy(struct protocol *p)
{
    p->config.synchronous = newest_servers(p)->count;
    protocol_reconcile_peers(p);
    protocol_reconcile_election(p);
    protocol_reconcile_route(p);
    protocol_reconcile_state_message(p);
    protocol_reconcile_heartbeat(p);
}

/* Most events are ticks and heartbeats, which change nothing in that judgment. */
static bool concerns_reachability(const struct protocol_event *event)
{
    if (event->kind == PROTOCOL_EVENT_MESSAGE)
        return event->message.kind == REDIS_MESSAGE_STATE;
    return event->kind == PROTOCOL_EVENT_SNAPSHOT || event->kind == PROTOCOL_EVENT_CONNECTIVITY;
}

void protocol_event(struct protocol *p, const struct protocol_event *event,
                    struct protocol_effects *effects)
{
    effects->count = 0;
    effects->wake_ms = UINT64_MAX;
    p->effects = effects;
    if (event->now_ms > p->now_ms)
        p->now_ms = event->now_ms;
    p->unix_s = event->unix_s;
    memset(&p->event, 0, sizeof(p->event));

    protocol_detect_own_stall(p);
    dispatch(p, event);
    if (p->event.new_process) {
        protocol_reset_role_command(p);
        protocol_reset_pause(p, false);
    }
    protocol_update_position(p);
    if (concerns_reachability(event)) {
        protocol_judge_reachability(p);
        protocol_judge_isolation(p);
    }
    if (protocol_runs_on_proxy(p))
        reconcile_proxy(p);
    else if (p->file.loaded)
        reconcile(p);
    p->effects = nullptr;
}
