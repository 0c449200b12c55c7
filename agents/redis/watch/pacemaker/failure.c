// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A state machine that delays the promotion score of a failed primary until a monitor has reported
 * the failure. Every waiting state has a timeout, except the one in which on-fail takes over.
 *
 * A primary that has merely lost its role has not failed. Its score has Pacemaker demote it, and
 * the monitors report nothing meanwhile.
 */
#include "agents/redis/watch/pacemaker/failure.h"

#include "agents/redis/watch/pacemaker/attributes.h"
#include "agents/redis/watch/server/process.h"
#include "lib/base/log.h"
#include "lib/ha/redis_resource/settings/action_state.h"

constexpr int RULES_TIMEOUT_MS = 5000;     /* The wait for the scheduler's result. */
constexpr int SUCCESSOR_TIMEOUT_MS = 1000; /* The wait for another server's early promotion. */
/* The wait for the monitor; less than PROTOCOL_PROMOTE_WAIT_MS. */
constexpr int MONITOR_TIMEOUT_MS = 2000;
/* A constraint may keep the score from having any effect. */
constexpr int DEMOTION_TIMEOUT_MS = 30000;
constexpr int SCORE_INFINITY = 1000000;

enum failure_state {
    FAILURE_NONE,
    FAILURE_AWAITS_RULES,     /* The scheduler has been queried for on-fail. */
    FAILURE_AWAITS_SUCCESSOR, /* The monitor will report once another server accepts writes. */
    FAILURE_AWAITS_MONITOR,   /* That server accepts writes, and the monitor has yet to run. */
    FAILURE_AWAITS_PACEMAKER, /* on-fail decides what happens, however long that takes. */
    FAILURE_RELEASED,         /* The score is no longer delayed. */
};

struct failure_reporter {
    struct watch *watch;
    enum failure_state state;
    struct loop_timer *timeout;
    int64_t interval_ms; /* The interval of the monitor whose on-fail applies. */
    bool has_score;
    int score;          /* The protocol's latest score. */
    int64_t deposed_ms; /* Since when REDIS_FLAG_DEPOSED is set, or 0. */
};

static bool delays_score(const struct failure_reporter *reporter)
{
    return reporter->state != FAILURE_NONE && reporter->state != FAILURE_RELEASED;
}

static void release_score(struct failure_reporter *reporter)
{
    loop_timer_stop(reporter->timeout);
    reporter->state = FAILURE_RELEASED;
    if (reporter->has_score)
        attributes_set_score(reporter->watch->attributes, reporter->score);
}

static void on_timeout(void *reporter)
{
    log_notice("no monitor has reported the failure in time; moving the role first");
    release_score(reporter);
}

void failure_reporter_set_score(struct failure_reporter *reporter, int score)
{
    reporter->score = score;
    reporter->has_score = true;
    if (!delays_score(reporter))
        attributes_set_score(reporter->watch->attributes, score);
}

/* Returns true if another server is likely to be promoted early. */
static bool expects_early_successor(const struct watch *watch, const struct failure_rules *rules)
{
    const struct protocol *p = watch->protocol;
    bool quorums_overlap = 2 * (size_t)watch->smallest_quorum > watch->config.node_count;

    if (!watch->params.early_promotion || rules->monitors.any_other)
        return false;
    if (!protocol_quorate(p) || !quorums_overlap)
        return false;
    return find_member(p, m, m->id != p->config.self && m->in_group && m->last.live);
}

/* Returns true if the monitor can report the failure first at no cost to clients. */
static bool can_report_first(const struct watch *watch, const struct failure_rules *rules)
{
    /* After repeated crashes the server stays down, and the Unpromoted monitor reports that. */
    cleanup_free char *stays_down = redis_crashes_reason(redis_crashes_count(&watch->server) + 1);

    /* With on-fail=restart, the recorded failure would restart this server at a later demotion. */
    if (rules->monitors.on_fail != ON_FAIL_DEMOTE)
        return false;
    if (rules->monitors.interval_ms >= MONITOR_TIMEOUT_MS)
        return false;
    if (stays_down || rules->role_is_urgent)
        return false;
    return expects_early_successor(watch, rules);
}

static void check_successor(struct failure_reporter *reporter)
{
    const struct watch *watch = reporter->watch;
    bool accepts_writes = history_writable_member(&watch->history, watch->protocol);

    if (reporter->state != FAILURE_AWAITS_SUCCESSOR || !accepts_writes)
        return;
    reporter->state = FAILURE_AWAITS_MONITOR;
    loop_timer_start(reporter->timeout, MONITOR_TIMEOUT_MS);
}

void failure_reporter_apply_rules(struct failure_reporter *reporter,
                                  const struct failure_rules *rules)
{
    if (reporter->state != FAILURE_AWAITS_RULES)
        return;
    reporter->interval_ms = rules->monitors.interval_ms;
    if (rules->monitors.on_fail == ON_FAIL_OTHER) {
        log_notice("on-fail of the Promoted monitor decides how this failure is handled");
        reporter->state = FAILURE_AWAITS_PACEMAKER;
        loop_timer_stop(reporter->timeout);
        /* The successor's score rises. With a location preference it would take the role away. */
        attributes_set_score(reporter->watch->attributes, SCORE_INFINITY);
    } else if (can_report_first(reporter->watch, rules)) {
        reporter->state = FAILURE_AWAITS_SUCCESSOR;
        loop_timer_start(reporter->timeout, SUCCESSOR_TIMEOUT_MS);
        check_successor(reporter);
    } else {
        release_score(reporter);
    }
}

/* Returns true if the server is losing its role because of its node, its network or its disk. */
static bool is_deposed(const struct failure_reporter *reporter)
{
    const struct protocol *p = reporter->watch->protocol;

    if (reporter->state != FAILURE_NONE)
        return false;
    if (p->server.state == MEMBER_SERVER_GONE)
        return reporter->deposed_ms;
    if (p->server.state == MEMBER_SERVER_HUNG)
        return reporter->deposed_ms || p->outgoing.awaits_disk || protocol_is_deposed(p);
    return p->pause.must_kill || protocol_newest_timeline(p)->primary != p->config.self;
}

static void track_deposition(struct failure_reporter *reporter)
{
    const struct watch *watch = reporter->watch;
    bool has_role = reporter->deposed_ms || protocol_is_primary(watch->protocol);
    bool is_due = has_role && protocol_newest_timeline(watch->protocol)->epoch &&
                  is_deposed(reporter) && redis_is_promoted(&watch->server);

    if (is_due == (reporter->deposed_ms != 0))
        return;
    reporter->deposed_ms = is_due ? clock_ms() : 0;
    redis_flag_set(&watch->server, REDIS_FLAG_DEPOSED, is_due);
}

/* A deposed server that wins an election needs Pacemaker to notice, and to promote it again. */
static bool awaits_demotion(const struct failure_reporter *reporter)
{
    const struct protocol *p = reporter->watch->protocol;
    bool has_won = p->election.in_progress && p->election.rank.verdict == RANK_DECIDED &&
                   p->election.rank.winner == p->self;

    if (!reporter->deposed_ms || has_won)
        return false;
    return clock_ms() < reporter->deposed_ms + DEMOTION_TIMEOUT_MS;
}

void failure_reporter_update(struct failure_reporter *reporter)
{
    struct watch *watch = reporter->watch;
    enum member_server server = watch->protocol->server.state;
    bool is_down = server == MEMBER_SERVER_GONE || server == MEMBER_SERVER_HUNG;

    track_deposition(reporter);
    if (!is_down || reporter->deposed_ms || !redis_is_promoted(&watch->server)) {
        if (delays_score(reporter))
            release_score(reporter);
        reporter->state = FAILURE_NONE;
        return;
    }
    if (reporter->state == FAILURE_NONE) {
        reporter->state = FAILURE_AWAITS_RULES;
        loop_timer_start(reporter->timeout, RULES_TIMEOUT_MS);
        scheduler_query_failure(watch->scheduler);
    }
    check_successor(reporter);
}

/*
 * Returns true if this monitor must not report the failure. Only the most frequent monitor's
 * on-fail was examined. Pacemaker keeps just the last failure, so a report by a less frequent
 * monitor would replace it.
 */
static bool must_skip_monitor(const struct failure_reporter *reporter, int64_t interval_ms)
{
    if (!delays_score(reporter) || reporter->state == FAILURE_AWAITS_RULES)
        return false;
    return interval_ms > reporter->interval_ms;
}

enum redis_failure_advice failure_reporter_advise(struct failure_reporter *reporter,
                                                  int64_t interval_ms)
{
    /* The monitor may have noticed the exit of the process before the daemon has. */
    process_monitor_check(reporter->watch->process_monitor);
    if (process_monitor_is_draining(reporter->watch->process_monitor))
        return REDIS_FAILURE_WAIT;
    /*
     * A probe runs after a cleanup, when Pacemaker has forgotten that this instance was promoted.
     */
    if (!interval_ms && delays_score(reporter))
        release_score(reporter);
    if (must_skip_monitor(reporter, interval_ms) || (interval_ms && awaits_demotion(reporter)))
        return REDIS_FAILURE_SKIP;
    switch (reporter->state) {
    case FAILURE_AWAITS_RULES:
    case FAILURE_AWAITS_SUCCESSOR:
        return REDIS_FAILURE_WAIT;
    case FAILURE_AWAITS_MONITOR:
        /* Without the new score Pacemaker would promote the failed instance again. */
        release_score(reporter);
        return REDIS_FAILURE_REPORT;
    case FAILURE_AWAITS_PACEMAKER:
        return REDIS_FAILURE_REPORT;
    case FAILURE_NONE:
    case FAILURE_RELEASED:
        break;
    }
    return REDIS_FAILURE_MOVING;
}

struct failure_reporter *failure_reporter_open(struct watch *watch)
{
    struct failure_reporter *reporter = xcalloc(1, sizeof(*reporter));

    reporter->watch = watch;
    if (redis_flag_is_set(&watch->server, REDIS_FLAG_DEPOSED))
        reporter->deposed_ms = clock_ms();
    reporter->timeout = loop_timer_new(watch->loop, on_timeout, reporter);
    return reporter;
}
