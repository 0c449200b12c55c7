// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Publishes the transient node attributes of the local server: the promotion score
 * (`master-<redis>`), the status (`<redis>-status`) and warnings (`<redis>-warning`).
 */
#ifndef RHA_REDIS_WATCH_PACEMAKER_ATTRIBUTES_H
#define RHA_REDIS_WATCH_PACEMAKER_ATTRIBUTES_H

#include "agents/redis/watch/core/watch.h"

/* The warning attribute joins the texts of these sources, in this order. */
enum warning_source {
    WARNING_CLUSTER_SETTINGS,
    WARNING_CERTIFICATES,
    WARNING_SOURCE_COUNT,
};

struct attributes *attributes_open(struct watch *watch);

/* Publishes the promotion score. RANK_SCORE_NEVER and below are written as -INFINITY. */
void attributes_set_score(struct attributes *attributes, int score);

/* Schedules a write of the status if it has changed. It must be called after each event. */
void attributes_update_status(struct attributes *attributes);

/*
 * Returns true if a write that is not urgent must wait, because it would abort the transition in
 * which another Redis resource fails over. `scheduled_ms` is the clock_ms() at which the value
 * changed. No write waits for more than 15 s from then.
 */
bool attributes_must_wait(const struct attributes *attributes, int64_t scheduled_ms);

/* Replaces the warning of one source, or removes it if `text` is NULL. The text is copied. */
void attributes_set_warning(struct attributes *attributes, enum warning_source source,
                            const char *text);

/* Starts to look for attributes that Pacemaker deletes after a node has joined or left. */
void attributes_on_membership_change(struct attributes *attributes);

#endif
