// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Decides how Pacemaker learns that the promoted server has crashed or hangs.
 *
 * The protocol lowers the promotion score at once. Pacemaker would then cancel the Promoted monitor
 * and move the role without having seen a failure, so on-fail, the fail count and alerts would not
 * apply. This module delays the new score until the monitor has had its turn, unless that delay
 * could prolong the write downtime. docs/dev/architecture.md has the reasons.
 */
#include "watch/core/watch.h"

#include "lib/base/log.h"

#define RULES_MS       5000 /* for the scheduler's answer */
#define SUCCESSOR_MS   1000 /* for another server to be promoted early */
#define MONITOR_MS     2000 /* for the monitor to run; this is less than PROTOCOL_BARRED_MS */
#define SCORE_INFINITY 1000000

enum failure_state {
    FAILURE_NONE,
    FAILURE_AWAITS_RULES,     /* The scheduler has been asked for on-fail. */
    FAILURE_AWAITS_SUCCESSOR, /* The monitor is to report once another server accepts writes. */
    FAILURE_AWAITS_MONITOR,   /* That server accepts writes, and the monitor has yet to run. */
    FAILURE_AWAITS_PACEMAKER, /* on-fail decides what happens, however long that takes. */
    FAILURE_RELEASED,         /* The score is no longer delayed. */
};

struct watch_failure {
    enum failure_state state;
    struct loop_timer *timeout;
    int64_t interval_ms; /* of the monitor whose on-fail applies */
    bool has_score;
    int score; /* the protocol's latest */
};

static bool delays_score(const struct watch_failure *failure)
{
    return failure->state != FAILURE_NONE && failure->state != FAILURE_RELEASED;
}

static void release_score(struct watch_failure *failure)
{
    loop_timer_stop(failure->timeout);
    failure->state = FAILURE_RELEASED;
    if (failure->has_score)
        watch_status_write_score(failure->score);
}

static void timed_out(void *failure)
{
    log_notice("no monitor has reported the failure in time; the role moves first");
    release_score(failure);
}

void watch_failure_set_score(struct watch *watch, int score)
{
    struct watch_failure *failure = watch->failure;

    failure->score = score;
    failure->has_score = true;
    if (!delays_score(failure))
        watch_status_write_score(score);
}

/* Returns true if another server is likely to be promoted early. */
static bool expects_early_successor(const struct watch *watch, const struct failure_rules *rules)
{
    const struct protocol *p = &watch->protocol;
    bool quorums_overlap = 2 * (size_t)watch->smallest_quorum > watch->nodes.count;
    bool has_replica = find_member(p, m, m->id != p->config.self && m->in_group && m->last.live);

    return watch->params.early_promotion && !rules->monitors.any_other && protocol_quorate(p) &&
           quorums_overlap && has_replica;
}

/* Returns true if the monitor can report the failure first at no cost to clients. */
static bool can_report_first(const struct watch *watch, const struct failure_rules *rules)
{
    /* After repeated crashes the server stays down, and the Unpromoted monitor reports that. */
    cleanup_free char *stays_down = redis_crashes_reason(redis_crashes_count(&watch->server) + 1);

    /* With on-fail=restart, the recorded failure would restart this server at a later demotion. */
    if (rules->monitors.on_fail != ON_FAIL_DEMOTE || rules->monitors.interval_ms >= MONITOR_MS)
        return false;
    return !stays_down && !rules->role_is_urgent && expects_early_successor(watch, rules);
}

static void check_successor(struct watch *watch)
{
    const struct protocol_member *primary = protocol_writable_primary(&watch->protocol);
    struct watch_failure *failure = watch->failure;
    bool accepts_writes = primary && primary->last.display.status == PROTOCOL_STATUS_PRIMARY;

    if (failure->state != FAILURE_AWAITS_SUCCESSOR || !accepts_writes)
        return;
    failure->state = FAILURE_AWAITS_MONITOR;
    loop_timer_start(failure->timeout, MONITOR_MS);
}

void watch_failure_apply_rules(void *data, const struct failure_rules *rules)
{
    struct watch *watch = data;
    struct watch_failure *failure = watch->failure;

    if (failure->state != FAILURE_AWAITS_RULES)
        return;
    failure->interval_ms = rules->monitors.interval_ms;
    if (rules->monitors.on_fail == ON_FAIL_OTHER) {
        log_notice("on-fail of the Promoted monitor decides how this failure is handled");
        failure->state = FAILURE_AWAITS_PACEMAKER;
        loop_timer_stop(failure->timeout);
        /* The successor's score rises. With a location preference it would take the role away. */
        watch_status_write_score(SCORE_INFINITY);
    } else if (can_report_first(watch, rules)) {
        failure->state = FAILURE_AWAITS_SUCCESSOR;
        loop_timer_start(failure->timeout, SUCCESSOR_MS);
        check_successor(watch);
    } else {
        release_score(failure);
    }
}

void watch_failure_update(struct watch *watch)
{
    struct watch_failure *failure = watch->failure;
    enum member_server server = watch->protocol.server.state;
    bool is_down = server == MEMBER_SERVER_GONE || server == MEMBER_SERVER_HUNG;

    if (!is_down || !redis_flag_is_set(&watch->server, "promoted")) {
        if (delays_score(failure))
            release_score(failure);
        failure->state = FAILURE_NONE;
        return;
    }
    if (failure->state == FAILURE_NONE) {
        failure->state = FAILURE_AWAITS_RULES;
        loop_timer_start(failure->timeout, RULES_MS);
        scheduler_query_failure(watch->scheduler);
    }
    check_successor(watch);
}

enum redis_failure_advice watch_failure_advise(struct watch *watch, int64_t interval_ms)
{
    struct watch_failure *failure = watch->failure;

    /* The monitor may have noticed the end of the process before the watch has. */
    watch_process_check(watch);
    if (watch_process_is_draining())
        return REDIS_FAILURE_WAIT;
    /* A probe follows a cleanup. Pacemaker has then forgotten that this instance was promoted. */
    if (!interval_ms && delays_score(failure))
        release_score(failure);
    /* Only the most frequent monitor's on-fail was examined. Pacemaker keeps just the last failure,
     * so a report by another monitor would replace it. */
    if (delays_score(failure) && failure->state != FAILURE_AWAITS_RULES &&
        interval_ms > failure->interval_ms)
        return REDIS_FAILURE_SKIP;
    switch (failure->state) {
    case FAILURE_AWAITS_RULES:
    case FAILURE_AWAITS_SUCCESSOR:
        return REDIS_FAILURE_WAIT;
    case FAILURE_AWAITS_MONITOR:
        /* Without the new score Pacemaker would promote the failed instance again. */
        release_score(failure);
        return REDIS_FAILURE_REPORT;
    case FAILURE_AWAITS_PACEMAKER:
        return REDIS_FAILURE_REPORT;
    case FAILURE_NONE:
    case FAILURE_RELEASED:
        break;
    }
    return REDIS_FAILURE_MOVING;
}

void watch_failure_open(struct watch *watch)
{
    watch->failure = xcalloc(1, sizeof(*watch->failure));
    watch->failure->timeout = loop_timer_new(watch->loop, timed_out, watch->failure);
}
