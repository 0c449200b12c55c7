// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * When our server is to lead, or to give the role up, and what Pacemaker hears of it. A policy asks
 * four things of the core: protocol_promote_early(), protocol_step_down(), protocol_hangs(),
 * protocol_kill().
 */
#ifndef RHA_PROTOCOL_POLICY_H
#define RHA_PROTOCOL_POLICY_H

#include "protocol/core/core.h"

/* protocol/policy/hang.c: a server that does not answer */
void protocol_judge_silence(struct protocol *p, uint64_t silent_ms);
void protocol_witness(struct protocol *p, uint32_t of, enum member_answer answer);
void protocol_settle_witness(struct protocol *p);

/* protocol/policy/early_promotion.c: leading before Pacemaker has carried the move out */
void protocol_early_prepare(struct protocol *p); /* an operator moves the role to our server */
void protocol_scheduler(struct protocol *p, uint64_t question, bool promotes, bool barred);
void protocol_consider_leading(struct protocol *p);
void protocol_settle_early(struct protocol *p);

/* protocol/policy/auto_switchover.c: a primary that can take no writes */
/* Who could take them in its place. 0: nobody, or our server is well. */
uint32_t protocol_auto_switchover_target(const struct protocol *p);

/* protocol/policy/score.c: what Pacemaker hears */
void protocol_settle_score(struct protocol *p);

/* protocol/policy/state_message.c: what the others hear */
void protocol_settle_state_message(struct protocol *p);

#endif
