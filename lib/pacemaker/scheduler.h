// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Predicts what Pacemaker would do if the primary failed. A replica queries whether it may be
 * promoted early, and the primary queries how its own failure would be handled.
 *
 * Running the scheduler (crm_simulate) takes about 0.1 s, so results are prepared while the CIB is
 * quiet. When a result is needed, the CIB's version shows within a millisecond whether the prepared
 * one is still valid. If it is not, the scheduler runs again.
 *
 * The simulated transition lacks the failure that is reported afterwards. If that one reaches
 * migration-threshold, the real transition first stops the failed instance and the resources that
 * are ordered after it. The successor does not wait for those stops.
 */
#ifndef RHA_LIB_PACEMAKER_SCHEDULER_H
#define RHA_LIB_PACEMAKER_SCHEDULER_H

#include "lib/corosync/nodes.h"
#include "lib/loop/loop.h"

struct scheduler;

/* The strings must remain valid as long as the program runs. */
struct scheduler_query {
    const char *node, *resource; /* The local node, and the resource ID without a clone number. */
    const char *best_score;      /* Promotion score of the primary and of its successor. */
    const char *step_down_score; /* Promotion score of a primary that is stepping down. */
    const char *directory;       /* A directory that only root can read, for copies of the CIB. */
};

/* The Corosync IDs of the nodes that are outside the local ring. Unused entries are 0. */
struct scheduler_absent_nodes {
    uint32_t id[NODES_MAX];
};

enum scheduler_topic {
    SCHEDULER_NOTHING,
    SCHEDULER_PROMOTION, /* May the local instance be promoted early? */
    SCHEDULER_FAILURE,   /* How is a failure of the local, promoted instance to be handled? */
};

/* What on-fail asks for when a monitor of the Promoted role fails. */
enum on_fail {
    ON_FAIL_UNKNOWN, /* No such monitor is known. */
    ON_FAIL_DEMOTE,
    ON_FAIL_RESTART, /* This is also Pacemaker's default. */
    ON_FAIL_IGNORE,
    ON_FAIL_OTHER, /* Any other value, such as block, stop, fence or standby. */
};

struct promoted_monitors {
    /* Interval of the most frequent monitor, which normally detects a crash. */
    int64_t interval_ms;
    enum on_fail on_fail; /* The on-fail setting of that monitor. */
    bool any_other;       /* At least one of the monitors has neither demote nor restart. */
};

/* What the configuration says about a failure of the promoted instance. */
struct failure_rules {
    struct promoted_monitors monitors;
    /* Writes or other resources may have to wait until Pacemaker has moved the Promoted role. */
    bool role_is_urgent;
};

/* These are called on the loop. Their pointer arguments are valid only during the call. */
struct scheduler_events {
    /*
     * Delivers the result of scheduler_query_promotion(). `obstacle` is NULL if early promotion is
     * allowed, and otherwise gives the reason for the log.
     */
    void (*promotion)(void *data, uint64_t number, const char *obstacle);
    /*
     * Called whenever a promotion result has been prepared. `is_barred` means that Pacemaker
     * manages the local instance and would promote none, although this one has the best score.
     * `obstacle` is as above.
     */
    void (*prepared)(void *data, bool is_barred, const char *obstacle);
    /*
     * Delivers the result of scheduler_query_failure(), or the last known rules if the CIB cannot
     * be read.
     */
    void (*failure)(void *data, const struct failure_rules *rules);
};

/*
 * Creates the scheduler client. The result lives as long as the program. No event is delivered
 * before this function returns.
 */
struct scheduler *scheduler_open(struct loop *loop, const struct scheduler_query *query,
                                 const struct scheduler_events *events, void *data);
/* Selects the result that is kept up to date in the background. Initially there is none. */
void scheduler_prepare(struct scheduler *scheduler, enum scheduler_topic topic);
/*
 * Makes later predictions of a promotion treat these nodes as lost. The CIB shows a lost node as
 * online until a DC has recorded its loss, which takes seconds if that node was the DC. If the
 * promotion result is being kept up to date, a lost node has it prepared again immediately.
 */
void scheduler_set_absent_nodes(struct scheduler *scheduler,
                                const struct scheduler_absent_nodes *absent);
/* Requests one `promotion` event with this number. A newer query replaces a pending one. */
void scheduler_query_promotion(struct scheduler *scheduler, uint64_t number);
/* Requests one `failure` event. Queries that are pending at the same time share one event. */
void scheduler_query_failure(struct scheduler *scheduler);

#endif
