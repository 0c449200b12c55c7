// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Decides how Pacemaker learns that the promoted server has crashed or hangs.
 *
 * The protocol lowers the promotion score at once. Pacemaker would then cancel the Promoted monitor
 * and move the role without having seen a failure, so on-fail, the fail count and alerts would not
 * apply. This module delays the new score until the monitor has run, unless that delay could
 * prolong the write downtime. docs/dev/pacemaker.md has the three paths.
 *
 * With on-fail=block, the hang of a primary has ended its epoch, so it stays suspended until the
 * operator acts. With on-fail=ignore, Pacemaker still follows the scores, so a delayed score would
 * leave the cluster without a primary. With on-fail=demote, the monitor can report first, because
 * any later demotion, promotion or start settles such a failure. With on-fail=restart, it would
 * count again at a later demotion.
 */
#ifndef RHA_REDIS_WATCH_PACEMAKER_FAILURE_H
#define RHA_REDIS_WATCH_PACEMAKER_FAILURE_H

#include "agents/redis/watch/core/watch.h"
#include "lib/pacemaker/scheduler.h"

struct failure_reporter *failure_reporter_open(struct watch *watch);

/* Detects a failure. It must be called after each event, before the effects are applied. */
void failure_reporter_update(struct failure_reporter *reporter);

/* Publishes the promotion score, or keeps it until Pacemaker has seen the failure. */
void failure_reporter_set_score(struct failure_reporter *reporter, int score);

/* Receives the result of scheduler_query_failure(). */
void failure_reporter_apply_rules(struct failure_reporter *reporter,
                                  const struct failure_rules *rules);

/*
 * Returns what the monitor with this interval should do about the failure that it has found. The
 * interval of a probe is 0.
 */
enum redis_failure_advice failure_reporter_advise(struct failure_reporter *reporter,
                                                  int64_t interval_ms);

#endif
