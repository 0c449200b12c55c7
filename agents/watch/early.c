// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * What leading early (protocol/policy/early.c) needs: the word of Pacemaker's scheduler, and a note
 * in the run folder for a watch that is started again meanwhile.
 */
#include "watch/watch.h"

#include "lib/base/log.h"

static bool noted;

static void promotion_answered(void *data, uint64_t number, const char *obstacle)
{
    struct protocol_event event = {.kind = PROTOCOL_EVENT_SCHEDULER};
    struct watch *watch = data;

    if (!watch->params.early_promotion)
        obstacle = "early_promotion is false";
    if (obstacle)
        log_notice("no early promotion: %s", obstacle);
    else
        log_notice("Pacemaker is about to promote this server: it leads at once");
    event.asked = number;
    event.promotes = !obstacle;
    watch_event(watch, &event);
}

static void promotion_prepared(void *data, bool is_barred)
{
    struct protocol_event event = {.kind = PROTOCOL_EVENT_SCHEDULER};
    struct watch *watch = data;

    if (is_barred && watch->protocol.early.leads)
        log_notice("Pacemaker's rules keep the role from this server: it hands over");
    event.barred = is_barred;
    watch_event(watch, &event);
}

/* Returns which answer of the scheduler the local server may need next. */
static enum scheduler_topic next_topic(const struct protocol *p)
{
    bool is_promotable =
        protocol_quorate(p) && p->said.has_score && p->said.score > RANK_SCORE_NEVER;

    if (p->early.leads)
        return SCHEDULER_PROMOTION;
    if (protocol_leads(p))
        return SCHEDULER_FAILURE;
    return is_promotable ? SCHEDULER_PROMOTION : SCHEDULER_NOTHING;
}

void watch_early_ask(const struct watch *watch, uint64_t number)
{
    scheduler_ask_promotion(watch->scheduler, number);
}

void watch_early_update(struct watch *watch)
{
    struct protocol *p = &watch->protocol;

    /* Without an action `promote`: a probe found a primary, as after `crm_resource --refresh`. */
    if (p->early.leads && redis_is_noted(&watch->server, "promoted"))
        protocol_was_promoted(&watch->protocol);
    if (p->early.leads != noted) {
        redis_note(&watch->server, "mute", p->early.leads && p->early.mute);
        redis_note(&watch->server, "early", p->early.leads);
    }
    noted = p->early.leads;
    scheduler_prepare(watch->scheduler, next_topic(p));
}

void watch_early_open(struct watch *watch)
{
    static const struct scheduler_events events = {.promotion = promotion_answered,
                                                   .prepared = promotion_prepared,
                                                   .failure = watch_failure_apply_rules};
    const struct scheduler_question question = {
        .node = watch->context.node,
        .resource = watch->context.instance,
        .best_score = xasprintf("%d", RANK_SCORE_CHOSEN),
        .yielding_score = xasprintf("%d", RANK_SCORE_SECOND),
        .folder = watch->context.run_dir,
    };

    noted = redis_server_led_early(&watch->server);
    watch->scheduler = scheduler_open(watch->loop, &question, &events, watch);
}
