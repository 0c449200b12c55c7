// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Connects the protocol to the local run of Pacemaker's scheduler (lib/pacemaker/scheduler.c).
 */
#include "agents/redis/watch/pacemaker/early_promotion.h"

#include "agents/redis/watch/pacemaker/failure.h"
#include "lib/base/log.h"
#include "lib/pacemaker/scheduler.h"

struct early_promotion {
    struct watch *watch;
    bool is_persisted;      /* The early promotion is recorded in its state file. */
    char *obstacle;         /* The reply to the last query, which the protocol may repeat. */
    uint64_t replied_epoch; /* The newest epoch at that time. */
};

/* Logs why the local server is not promoted early, unless this repeats the last reply. */
static void log_obstacle(struct early_promotion *early, const char *obstacle)
{
    uint64_t epoch = protocol_newest_timeline(early->watch->protocol)->epoch;
    bool is_repeated = epoch == early->replied_epoch && str_eq(obstacle, early->obstacle);

    if (obstacle && !is_repeated)
        log_notice("no early promotion: %s", obstacle);
    str_replace(&early->obstacle, obstacle);
    early->replied_epoch = epoch;
}

/*
 * Passes the scheduler's prediction to the protocol. `obstacle` explains why Pacemaker will not
 * promote the local server. It is NULL if it will.
 */
static void on_promotion_result(void *data, uint64_t query_number, const char *obstacle)
{
    struct protocol_event event = {.kind = PROTOCOL_EVENT_SCHEDULER};
    struct early_promotion *early = data;

    if (!early->watch->params.early_promotion)
        obstacle = "early_promotion is false";
    log_obstacle(early, obstacle);
    if (!obstacle)
        log_notice("Pacemaker would promote this server; promoting it early if it is elected");
    event.query_id = query_number;
    event.promotes = !obstacle;
    watch_event(early->watch, &event);
}

static void on_promotion_prepared(void *data, bool is_barred, const char *obstacle)
{
    struct protocol_event event = {.kind = PROTOCOL_EVENT_SCHEDULER};
    struct early_promotion *early = data;
    struct report *diagnostics = &early->watch->diagnostics;

    snprintf(diagnostics->obstacle, sizeof(diagnostics->obstacle), "%s", obstacle ? obstacle : "");
    if (is_barred && early->watch->protocol->early.promoted)
        log_notice("Pacemaker's constraints do not allow promotion here; handing over the role");
    event.barred = is_barred;
    watch_event(early->watch, &event);
}

static void on_failure_rules(void *data, const struct failure_rules *rules)
{
    struct early_promotion *early = data;

    failure_reporter_apply_rules(early->watch->failure_reporter, rules);
}

/* Returns which result of the scheduler the local server may need next. */
static enum scheduler_topic next_topic(const struct protocol *p)
{
    bool is_promotable = p->published.has_score && p->published.score > RANK_SCORE_NEVER;

    if (p->early.promoted)
        return SCHEDULER_PROMOTION;
    if (protocol_is_primary(p))
        return SCHEDULER_FAILURE;
    if (is_promotable && protocol_quorate(p))
        return SCHEDULER_PROMOTION;
    return SCHEDULER_NOTHING;
}

/*
 * Returns true if the scheduler should treat a node as lost. A silent primary counts before it has
 * left the ring, so that the result is ready when node_down_after expires.
 */
static bool is_absent(const struct protocol *p, const struct protocol_member *m)
{
    if (!m->in_ring)
        return true;
    return m == protocol_writable_primary(p) && protocol_is_silent(p, m);
}

/*
 * Gives the scheduler Corosync's membership, which the CIB can lag behind. Without requires=quorum
 * no promotion depends on that, because the loss of a node is left to Pacemaker.
 */
static void update_absent_nodes(const struct watch *watch)
{
    const struct protocol *p = watch->protocol;
    bool applies = p->config.requires_quorum && protocol_quorate(p);
    struct scheduler_absent_nodes absent = {};
    size_t count = 0;

    for_each_member (p, m) {
        if (applies && is_absent(p, m) && count < ARRAY_SIZE(absent.id))
            absent.id[count++] = m->id;
    }
    scheduler_set_absent_nodes(watch->scheduler, &absent);
}

void early_promotion_query(struct early_promotion *early, uint64_t query_number)
{
    update_absent_nodes(early->watch);
    scheduler_query_promotion(early->watch->scheduler, query_number);
}

/* No promote action runs if a probe has found a primary, as after `crm_resource --refresh`. */
bool early_promotion_is_confirmed(const struct early_promotion *early)
{
    const struct protocol *p = early->watch->protocol;

    if (!p->early.promoted || p->role.state == PROTOCOL_CANCELING)
        return false;
    return redis_is_promoted(&early->watch->server);
}

void early_promotion_update(struct early_promotion *early)
{
    struct watch *watch = early->watch;
    const struct protocol *p = watch->protocol;

    /* The demote action is about to succeed, and the flag must not pass for a new promotion. */
    if (p->role.state == PROTOCOL_CANCELING)
        redis_set_promoted(&watch->server, false);
    if (p->early.promoted != early->is_persisted) {
        redis_set_promoted_early(&watch->server, p->early.promoted, p->early.interim);
        early->is_persisted = p->early.promoted;
    }
    update_absent_nodes(watch);
    scheduler_prepare(watch->scheduler, next_topic(p));
}

struct early_promotion *early_promotion_open(struct watch *watch)
{
    static const struct scheduler_events events = {.promotion = on_promotion_result,
                                                   .prepared = on_promotion_prepared,
                                                   .failure = on_failure_rules};
    struct early_promotion *early = xcalloc(1, sizeof(*early));
    const struct scheduler_query query = {
        .node = watch->context.node,
        .resource = watch->context.instance,
        .best_score = xasprintf("%d", RANK_SCORE_CHOSEN),
        .step_down_score = xasprintf("%d", RANK_SCORE_SECOND),
        .directory = watch->context.run_dir,
    };

    early->watch = watch;
    early->is_persisted = redis_was_promoted_early(&watch->server);
    watch->scheduler = scheduler_open(watch->loop, &query, &events, early);
    return early;
}
