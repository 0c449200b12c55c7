// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Policies decide when the local server should be promoted or step down, and what is reported to
 * Pacemaker and to the other nodes. They act on the core through four functions only:
 * protocol_start_claim(), protocol_step_down(), protocol_set_hung() and protocol_kill(). Each
 * function below is documented at its definition.
 */
#ifndef RHA_PROTOCOL_POLICY_H
#define RHA_PROTOCOL_POLICY_H

#include "protocol/core/core.h"

#define PROTOCOL_COOLDOWN_S 600

/*
 * Returns true if the last promotion had this cause and was less than PROTOCOL_COOLDOWN_S ago. A
 * second failover for the same symptom is unlikely to help, and the role must not keep moving.
 */
static inline bool protocol_in_cooldown(const struct protocol *p, enum redis_cause cause)
{
    const struct redis_timeline *newest = protocol_newest_timeline(p);

    return newest->cause == cause && p->unix_s < newest->unix_s + PROTOCOL_COOLDOWN_S;
}

/* hang.c decides whether an unresponsive server is hung. */
void protocol_detect_hang(struct protocol *p, uint64_t silent_ms);
void protocol_on_witness(struct protocol *p, uint32_t suspect, enum member_answer answer);
void protocol_reconcile_witness(struct protocol *p);

/* isolation.c treats a primary that no other machine can reach as unresponsive. */
void protocol_check_isolation(struct protocol *p, const struct connectivity *connectivity);
void protocol_isolation_on_probe(struct protocol *p, const struct connectivity *connectivity);
void protocol_end_isolation(struct protocol *p);

/* reachability.c detects a node that clients cannot reach. */
void protocol_check_reachability(struct protocol *p, const struct connectivity *c,
                                 struct info_snapshot *snapshot);
void protocol_reachability_on_probe(struct protocol *p, const struct connectivity *c);

/* early_promotion.c promotes the election winner before Pacemaker does. */
void protocol_prepare_early_promotion(struct protocol *p);
void protocol_on_scheduler(struct protocol *p, uint64_t query_id, bool promotes, bool barred);
void protocol_consider_early_promotion(struct protocol *p);
void protocol_reconcile_early_primary(struct protocol *p);

/* deposed.c demotes a primary that has learned of a later epoch. */
void protocol_reconcile_deposed(struct protocol *p);

/* auto_switchover.c selects the successor of a primary that cannot accept writes. */
uint32_t protocol_auto_switchover_target(const struct protocol *p);

/* score.c publishes the promotion score. */
void protocol_reconcile_score(struct protocol *p);

/* state_message.c sends the local state to the other nodes. */
void protocol_reconcile_state_message(struct protocol *p);

#endif
