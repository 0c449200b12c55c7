// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Policies decide when the local server should be promoted or step down, and what is reported to
 * Pacemaker and to the other nodes. They act on the core through six functions only:
 * protocol_start_claim(), protocol_request_renewal(), protocol_step_down(), protocol_set_hung(),
 * protocol_time_out_write() and protocol_kill(). The core also reads their verdicts on reachability
 * and resignation. Each function below is documented at its definition.
 */
#ifndef RHA_LIB_HA_PROTOCOL_POLICY_POLICY_H
#define RHA_LIB_HA_PROTOCOL_POLICY_POLICY_H

#include "lib/ha/protocol/core/core.h"

/* disk.c finds out whether only the local disk has stalled. */
void protocol_on_disk_wait(struct protocol *p);
void protocol_on_disk_probed(struct protocol *p, bool success);
bool protocol_server_awaits_disk(const struct protocol *p);
void protocol_track_gate_disk(struct protocol *p);
bool protocol_gate_awaits_disk(const struct protocol *p);
bool protocol_gate_disk_hangs(const struct protocol *p);
bool protocol_others_have_synced(const struct protocol *p);
void protocol_describe_disk(const struct protocol *p, struct redis_state_message *state);
void protocol_reconcile_disk(struct protocol *p);

/* hang.c decides whether an unresponsive server is hung. */
void protocol_detect_hang(struct protocol *p, uint64_t silent_ms);
void protocol_detect_hung_disk(struct protocol *p);
void protocol_end_stalled_replica(struct protocol *p);
void protocol_track_copies(struct protocol *p);
void protocol_on_witness(struct protocol *p, uint32_t suspect, enum member_answer answer);
void protocol_on_port(struct protocol *p, uint32_t node, enum protocol_port port);
void protocol_reconcile_witness(struct protocol *p);

/* slow_work.c tells a server that is at work on a large write from one that makes no progress. */
void protocol_track_work(struct protocol *p);
bool protocol_is_at_work(const struct protocol *p, bool is_busy);

/* reachability.c judges whether the local node can be reached. */
void protocol_on_connectivity(struct protocol *p, const struct connectivity *connectivity);
void protocol_judge_reachability(struct protocol *p);
/* Returns true if any probe of another node has failed in these results. */
bool protocol_reports_failure(const struct redis_reachability *state);

/* isolation.c lets an unreachable primary give up the writes that it cannot hand over. */
void protocol_judge_isolation(struct protocol *p);
bool protocol_receives_writes(const struct protocol *p, const struct protocol_member *m);

/* early_promotion.c promotes the election winner before Pacemaker does. */
void protocol_prepare_early_promotion(struct protocol *p);
void protocol_on_scheduler(struct protocol *p, uint64_t query_id, bool promotes, bool barred);
void protocol_consider_early_promotion(struct protocol *p);
void protocol_reconcile_early_primary(struct protocol *p);

/* resignation.c has a primary replaced without corosync. */
void protocol_reconcile_resignation(struct protocol *p);

/* deposed.c demotes a primary that has learned of a later epoch. */
void protocol_reconcile_deposed(struct protocol *p);

/* auto_switchover.c selects the successor of a primary that cannot accept writes. */
uint32_t protocol_auto_switchover_target(const struct protocol *p);

/* reconfiguration.c begins a new epoch when the mode or the servers have changed. */
void protocol_reconcile_configuration(struct protocol *p);

/* rejected_writes.c keeps a replica with an incomplete dataset out of the election. */
void protocol_yield_to_better_dataset(const struct protocol *p, struct redis_state_message *state);

/* reload.c restarts a server whose files have what a failed full sync has dropped. */
void protocol_reconcile_reload(struct protocol *p);

/* route.c computes where clients are sent. */
void protocol_on_route(struct protocol *p, uint32_t node, const struct redis_state_message *state);
void protocol_reconcile_route(struct protocol *p);
void protocol_describe_route(const struct protocol *p, struct redis_state_message *state);

/* score.c publishes the promotion score. */
void protocol_reconcile_score(struct protocol *p);

/* state_message.c sends the local state to the other nodes. */
void protocol_on_send_request(struct protocol *p, enum protocol_urgency urgency);
void protocol_reconcile_state_message(struct protocol *p);

#endif
