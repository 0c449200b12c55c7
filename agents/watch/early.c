// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * What leading early (protocol/policy/early.c) needs: the word of Pacemaker's scheduler, and a note
 * in the run folder for a watch that is started again meanwhile.
 */
#include "watch/watch.h"

#include "lib/base/log.h"
#include "lib/pacemaker/scheduler.h"

static struct scheduler *scheduler;
static bool noted;

static void answer_came(void *data, uint64_t number, bool promotes, bool bars)
{
    struct protocol_event event = {.kind = PROTOCOL_EVENT_SCHEDULER};
    const struct watch *watch = data;

    if (promotes)
        log_notice("Pacemaker is about to promote this server: it leads at once");
    if (bars && watch->protocol.early.leads)
        log_notice("Pacemaker's rules keep the role from this server: it hands over");
    event.asked = number;
    event.promotes = promotes;
    event.barred = bars;
    watch_event(data, &event);
}

void watch_early_ask(uint64_t number)
{
    scheduler_ask(scheduler, number);
}

void watch_early_update(struct watch *watch)
{
    struct protocol *p = &watch->protocol;
    bool follows = protocol_quorate(p) && p->said.has_score && p->said.score > RANK_SCORE_NEVER &&
                   !protocol_leads(p);

    /* Without an action `promote`: a probe found a primary, as after `crm_resource --refresh`. */
    if (p->early.leads && redis_is_noted(&watch->server, "promoted"))
        protocol_was_promoted(&watch->protocol);
    if (p->early.leads != noted) {
        redis_note(&watch->server, "mute", p->early.leads && p->early.mute);
        redis_note(&watch->server, "early", p->early.leads);
    }
    noted = p->early.leads;
    scheduler_prepare(scheduler, follows || p->early.leads);
}

void watch_early_open(struct watch *watch)
{
    const struct scheduler_question question = {
        .node = watch->context.node,
        .resource = watch->context.instance,
        .best_score = xasprintf("%d", RANK_SCORE_CHOSEN),
        .yielding_score = xasprintf("%d", RANK_SCORE_SECOND),
        .folder = watch->context.run_dir,
    };

    noted = redis_server_led_early(&watch->server);
    scheduler = scheduler_open(watch->loop, &question, answer_came, watch);
}
