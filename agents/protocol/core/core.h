// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * What the files of the core show each other and the policies. A file calls only files that stand
 * above it here. Each has a `protocol_settle_...`, called in a fixed order after every event.
 */
#ifndef RHA_PROTOCOL_CORE_H
#define RHA_PROTOCOL_CORE_H

#include "protocol/core/state.h"

static inline const struct protocol_member *self_of(const struct protocol *p)
{
    return &p->member[p->self];
}

static inline bool is_self(const struct protocol *p, const struct protocol_member *m)
{
    return m == self_of(p);
}

/* protocol/core/effects.c: what the watch is asked for */
struct protocol_effect *protocol_add(struct protocol *p, enum protocol_effect_kind kind);
struct protocol_effect *protocol_order(struct protocol *p, enum protocol_effect_kind kind,
                                       uint32_t node);
void protocol_wake(struct protocol *p, uint64_t at_ms);
void protocol_reply(struct protocol *p, int result, bool to_promote); /* to an agent's request */

/* protocol/core/epochs.c: which promotion's data everybody holds */
void protocol_timeline_add(struct protocol *p, const struct redis_timeline *timeline);
uint64_t protocol_server_epoch(const struct protocol *p); /* by its id; 0: that is of none */
void protocol_find_own(struct protocol *p);
uint64_t protocol_begin_of_data(const struct protocol *p);
bool protocol_is_before(const struct protocol_position *a, const struct protocol_position *b);
const struct redis_timeline *protocol_newest_in(const struct protocol_record *record);
void protocol_set_holder(struct protocol *p, uint32_t node, uint64_t epoch, bool written_off);
void protocol_end_epoch(struct protocol *p, uint64_t epoch); /* it is over, and all before it */

/* protocol/core/file.c: the file that keeps them, and the position of our data on disk */
void protocol_file_loaded(struct protocol *p, const struct protocol_record *record);
void protocol_file_written(struct protocol *p, bool well);
void protocol_store_position(struct protocol *p);
void protocol_settle_file(struct protocol *p);

/* protocol/core/cluster.c: who is here, what they told, who leads */
void protocol_cluster_init(struct protocol *p);
void protocol_cluster_loaded(struct protocol *p);
void protocol_ring(struct protocol *p, const struct protocol_members *members);
void protocol_group(struct protocol *p, const struct protocol_members *members);
void protocol_quorum(struct protocol *p, const struct protocol_event *event);
void protocol_group_lost(struct protocol *p);
void protocol_on_state_message(struct protocol *p, uint32_t node,
                               const struct redis_state_message *told);
void protocol_doubt_told(struct protocol *p, bool same_ring);
void protocol_give_up(struct protocol *p, uint32_t node);
/* So many nodes that every ring which is quorate has one of them. */
bool protocol_meets_quorums(const struct protocol *p, size_t nodes);
bool protocol_is_heard(const struct protocol_member *m);
bool protocol_everybody_heard(const struct protocol *p);
void protocol_settle_current(struct protocol *p);
bool protocol_is_linked(const struct protocol *p, const struct protocol_member *primary);
bool protocol_primary_unknown(const struct protocol *p);
uint64_t protocol_highest(const struct protocol *p); /* epoch that anybody has told of */
/* An operator passes over whoever is away: the next epoch is above all that they can have. */
void protocol_claim_above_absent(struct protocol *p);
bool protocol_somebody_claims(const struct protocol *p); /* in this ring: it goes first */

/* protocol/core/server.c: our own server */
void protocol_server_loaded(struct protocol *p);
void protocol_on_snapshot(struct protocol *p, const struct info_snapshot *snapshot);
void protocol_silent(struct protocol *p, uint64_t silent_ms);
void protocol_hangs(struct protocol *p, bool hangs);
void protocol_refused(struct protocol *p);
void protocol_gone(struct protocol *p);
bool protocol_is_shut(const struct protocol *p);     /* a replica that has not let us in for long */
void protocol_server_lives(struct protocol *p);      /* its data are those of the cluster */
void protocol_server_stops(struct protocol *p);      /* an agent will end it */
bool protocol_has_just_answered(struct protocol *p); /* else it is asked */
void protocol_ask_server(struct protocol *p, uint64_t every_ms); /* once it is due */
void protocol_keep_asking(struct protocol *p, uint64_t every_ms);
void protocol_settle_server(struct protocol *p);

/* protocol/core/lease.c: may it take writes? */
void protocol_tick_back(struct protocol *p, uint64_t sent_ms);
void protocol_links(struct protocol *p, const struct protocol_members *members, uint64_t at_ms);
void protocol_confirmed(struct protocol *p, uint64_t order);
void protocol_order_min_replicas(struct protocol *p, int replicas);
bool protocol_lease_holds(const struct protocol *p);
bool protocol_pause_stands(const struct protocol *p); /* confirmed, and the position read after */
void protocol_pause_forget(struct protocol *p, bool ended); /* its process; else another runs */
void protocol_kill(struct protocol *p);
void protocol_settle_lease(struct protocol *p);
/* `role`: reasons that follow from what our server is doing. */
void protocol_settle_pause(struct protocol *p, unsigned role);
void protocol_settle_min_replicas(struct protocol *p);

/* protocol/core/election.c: there is no primary, so all are ranked */
void protocol_force(struct protocol *p, bool ours); /* the operator wants our server to lead */
void protocol_settle_election(struct protocol *p);
int protocol_own_rank(const struct protocol *p); /* RANK_SCORE_... */

/* protocol/core/role.c: what our server is doing */
void protocol_change(struct protocol *p, enum protocol_role to);
void protocol_rest(struct protocol *p); /* nothing is under way any more */
void protocol_order_role(struct protocol *p, enum protocol_effect_kind kind, uint32_t node);
bool protocol_has_order(const struct protocol *p); /* our server got the last of these */
void protocol_orders_forget(struct protocol *p);
bool protocol_detach(struct protocol *p); /* from whomever it follows, or leads. True: it is */
bool protocol_sealed(const struct protocol *p);
void protocol_settle_role(struct protocol *p);

/* protocol/core/claim.c: taking the role */
void protocol_claim_ask(struct protocol *p, uint64_t deadline_ms, bool fenced);
void protocol_claim_drop(struct protocol *p);
bool protocol_may_claim(const struct protocol *p); /* whoever is chosen */
void protocol_promote_early(struct protocol *p);   /* unasked */
void protocol_settle_claim(struct protocol *p);

/* protocol/core/handover.c: planned changes */
/* A linked replica of our server, which may lead. */
bool protocol_can_take_over(const struct protocol *p, const struct protocol_member *m);
void protocol_handover_ask(struct protocol *p, enum protocol_request request, uint32_t to,
                           uint64_t deadline_ms);
void protocol_step_down(struct protocol *p, uint32_t to); /* 0: to whom the ranks choose */
void protocol_move(struct protocol *p, uint32_t to);      /* the operator's switchover */
bool protocol_is_moving_away(const struct protocol *p);
unsigned protocol_role_pauses(const struct protocol *p);
void protocol_settle_handover(struct protocol *p);

#endif
