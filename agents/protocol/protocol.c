// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The front of the protocol's state machine: an event changes what is known, then every part
 * settles, in a fixed order, the difference between what is and what should be.
 */
#include "protocol/protocol.h"
#include "protocol/policy/policy.h"

#include <string.h>

void protocol_init(struct protocol *p, const struct protocol_config *config)
{
    memset(p, 0, sizeof(*p));
    p->config = *config;
    p->server.snapshot.priority = config->priority;
    p->lease.unheard = true; /* nothing is known yet: a primary found running must not write on */
    p->early.promoted = p->early.interim = config->was_promoted_early;
    protocol_cluster_init(p);
}

static void take_group(struct protocol *p, const struct protocol_event *event)
{
    if (event->kind == PROTOCOL_EVENT_RING)
        protocol_ring(p, &event->members);
    else if (event->kind == PROTOCOL_EVENT_GROUP)
        protocol_group(p, &event->members);
    else if (event->kind == PROTOCOL_EVENT_QUORUM)
        protocol_quorum(p, event);
    else
        protocol_group_lost(p);
}

static void take_message(struct protocol *p, const struct protocol_event *event)
{
    const struct redis_message *message = &event->message;

    switch (message->kind) {
    case REDIS_MESSAGE_TICK:
        if (event->node == p->config.self)
            protocol_tick_back(p, message->tick_ms);
        break;
    case REDIS_MESSAGE_STATE:
        protocol_on_state_message(p, event->node, &message->state);
        break;
    case REDIS_MESSAGE_GIVE_UP:
        protocol_give_up(p, message->node);
        break;
    case REDIS_MESSAGE_FORCE:
        protocol_force(p, message->node == p->config.self);
        protocol_claim_above_absent(p);
        break;
    case REDIS_MESSAGE_MOVE:
        protocol_move(p, message->node);
        if (message->node == p->config.self)
            protocol_early_prepare(p);
        break;
    }
}

/*
 * Until the lease is back our own signal holds a server that did not pause: its silence says
 * nothing. A server that is held for longer has refused this watch, and would never pause.
 */
static void take_silence(struct protocol *p, uint64_t silent_ms)
{
    if (p->pause.stopped && (p->pause.reasons & (PROTOCOL_PAUSE_LEASE | PROTOCOL_PAUSE_UNHEARD)))
        silent_ms = 0;
    protocol_silent(p, silent_ms);
    protocol_judge_silence(p, silent_ms);
}

static void take(struct protocol *p, const struct protocol_event *event)
{
    switch (event->kind) {
    case PROTOCOL_EVENT_WAKE:
        break;
    case PROTOCOL_EVENT_RECORD:
        protocol_file_loaded(p, &event->record);
        protocol_server_loaded(p);
        protocol_cluster_loaded(p);
        break;
    case PROTOCOL_EVENT_CONNECTED:
        p->orders.before = p->orders.last;
        break;
    case PROTOCOL_EVENT_SNAPSHOT:
        protocol_on_snapshot(p, &event->snapshot);
        break;
    case PROTOCOL_EVENT_SERVER_REFUSES:
        protocol_refused(p);
        break;
    case PROTOCOL_EVENT_SERVER_SILENT:
        take_silence(p, event->silent_ms);
        break;
    case PROTOCOL_EVENT_SERVER_GONE:
        protocol_gone(p);
        protocol_pause_forget(p, true);
        break;
    case PROTOCOL_EVENT_RING:
    case PROTOCOL_EVENT_GROUP:
    case PROTOCOL_EVENT_GROUP_LOST:
    case PROTOCOL_EVENT_QUORUM:
        take_group(p, event);
        break;
    case PROTOCOL_EVENT_MESSAGE:
        take_message(p, event);
        break;
    case PROTOCOL_EVENT_LINKS:
        protocol_links(p, &event->members, event->at_ms);
        break;
    case PROTOCOL_EVENT_FILE:
        protocol_file_written(p, event->number);
        break;
    case PROTOCOL_EVENT_CONFIRMED:
        protocol_confirmed(p, event->number);
        break;
    case PROTOCOL_EVENT_WITNESS:
        protocol_witness(p, event->of, event->answer);
        break;
    case PROTOCOL_EVENT_REQUEST:
        if (event->request == PROTOCOL_REQUEST_PROMOTE)
            protocol_claim_ask(p, event->deadline_ms, event->fenced);
        else
            protocol_handover_ask(p, event->request, p->move.to, event->deadline_ms);
        break;
    case PROTOCOL_EVENT_SCHEDULER:
        protocol_scheduler(p, event->asked, event->promotes, event->barred);
        break;
    }
}

/* The lease first: a loop that was held up must not act on a right that has run out. */
static void settle(struct protocol *p)
{
    protocol_settle_lease(p);
    protocol_settle_current(p);
    protocol_settle_election(p);
    protocol_consider_leading(p); /* not in the event that ends another claim */
    protocol_settle_claim(p);
    protocol_settle_early(p);
    protocol_settle_server(p);
    protocol_settle_handover(p);
    protocol_settle_pause(p, protocol_role_pauses(p));
    protocol_settle_role(p);
    protocol_settle_min_replicas(p);
    protocol_settle_witness(p);
    protocol_settle_file(p);
    protocol_settle_score(p);
    protocol_settle_state_message(p);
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
    take(p, event);
    if (p->event.process) {
        protocol_orders_forget(p);
        protocol_pause_forget(p, false);
    }
    protocol_find_own(p);
    if (p->file.loaded)
        settle(p);
    p->effects = NULL;
}
