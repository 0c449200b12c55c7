// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * What leading early (protocol/policy/early_promotion.c) needs: the word of Pacemaker's scheduler,
 * and a note in the run folder for a watch that is started again meanwhile.
 */
#include "watch/core/watch.h"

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

    if (is_barred && watch->protocol.early.promoted)
        log_notice("Pacemaker's rules keep the role from this server: it hands over");
    event.barred = is_barred;
    watch_event(watch, &event);
}

/* Returns which answer of the scheduler the local server may need next. */
static enum scheduler_topic next_topic(const struct protocol *p)
{
    bool is_promotable =
        protocol_quorate(p) && p->published.has_score && p->published.score > RANK_SCORE_NEVER;

    if (p->early.promoted)
        return SCHEDULER_PROMOTION;
    if (protocol_is_primary(p))
        return SCHEDULER_FAILURE;
    return is_promotable ? SCHEDULER_PROMOTION : SCHEDULER_NOTHING;
}

void watch_early_ask(const struct watch *watch, uint64_t number)
{
    scheduler_query_promotion(watch->scheduler, number);
}

void watch_early_update(struct watch *watch)
{
    struct protocol *p = &watch->protocol;

    /* Without an action `promote`: a probe found a primary, as after `crm_resource --refresh`. */
    if (p->early.promoted && redis_flag_is_set(&watch->server, "promoted"))
        protocol_on_promoted(&watch->protocol);
    if (p->early.promoted != noted) {
        redis_flag_set(&watch->server, "mute", p->early.promoted && p->early.interim);
        redis_flag_set(&watch->server, "early", p->early.promoted);
    }
    noted = p->early.promoted;
    scheduler_prepare(watch->scheduler, next_topic(p));
}

void watch_early_open(struct watch *watch)
{
    static const struct scheduler_events events = {.promotion = promotion_answered,
                                                   .prepared = promotion_prepared,
                                                   .failure = watch_failure_apply_rules};
    const struct scheduler_query question = {
        .node = watch->context.node,
        .resource = watch->context.instance,
        .best_score = xasprintf("%d", RANK_SCORE_CHOSEN),
        .yielding_score = xasprintf("%d", RANK_SCORE_SECOND),
        .directory = watch->context.run_dir,
    };

    noted = redis_was_promoted_early(&watch->server);
    watch->scheduler = scheduler_open(watch->loop, &question, &events, watch);
}
