// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The interface between the modules of the protocol core, also used by the policies. A module may
 * call only the modules listed above it. Each function is documented at its definition.
 *
 * Functions named protocol_on_*() record an event. Functions named protocol_reconcile_*() run after
 * every event, in the order given in protocol.c.
 */
#ifndef RHA_LIB_HA_PROTOCOL_CORE_CORE_H
#define RHA_LIB_HA_PROTOCOL_CORE_CORE_H

#include "lib/ha/protocol/core/state.h"

/* The pause reasons that mean that the lease has expired or cannot be relied on yet. */
#define PROTOCOL_PAUSE_NO_LEASE (PROTOCOL_PAUSE_LEASE | PROTOCOL_PAUSE_AWAITS_REPORTS)

/* Returns the local node's entry in the member table. */
static inline const struct protocol_member *local_member(const struct protocol *p)
{
    return &p->member[p->self];
}

/* Returns true if `m` is the local node. */
static inline bool is_self(const struct protocol *p, const struct protocol_member *m)
{
    return m == local_member(p);
}

/* Returns true if at least `interval_ms` have passed since `since_ms`. */
static inline bool has_elapsed(const struct protocol *p, uint64_t since_ms, uint64_t interval_ms)
{
    return p->now_ms >= since_ms + interval_ms;
}

/* Returns the epoch of the newest known timeline, or 0 if there has been no promotion. */
static inline uint64_t newest_epoch(const struct protocol *p)
{
    size_t count = p->record.timeline_count;

    return count ? p->record.timelines[count - 1].epoch : 0;
}

/* Returns the servers of the newest epoch. There are none unless it is synchronous. */
static inline const struct quorum_servers *newest_servers(const struct protocol *p)
{
    static const struct quorum_servers none;
    size_t count = p->record.timeline_count;

    return count ? &p->record.timelines[count - 1].servers : &none;
}

typedef bool member_filter(const struct protocol *p, const struct protocol_member *m);

/* Returns true if a state message describes a responding server with the given role. */
static inline bool responds_as(const struct redis_state_message *state, enum member_role role)
{
    return state->server == MEMBER_SERVER_RESPONDING && state->role == role;
}

/* Returns true if the server process has exited, whether it crashed or was stopped. */
static inline bool has_exited(enum member_server server)
{
    return server == MEMBER_SERVER_GONE || server == MEMBER_SERVER_STOPPED;
}

/* Redis stops its AOF before it loads a full sync, and does not resume if that fails. */
static inline bool has_stopped_aof(const struct info_snapshot *snapshot)
{
    return snapshot->syncs_every_write && !snapshot->aof;
}

/* Returns true if the server was started without its files, and has received no data since. */
static inline bool awaits_skipped_data(const struct protocol *p)
{
    return p->server.snapshot.has_skipped_aof && !p->server.live;
}

/* effects.c builds the list of effects. */
struct protocol_effect *protocol_add_effect(struct protocol *p, enum protocol_effect_kind kind);
struct protocol_effect *protocol_add_command(struct protocol *p, enum protocol_effect_kind kind,
                                             uint32_t node);
void protocol_wake_at(struct protocol *p, uint64_t at_ms);
void protocol_reply(struct protocol *p, int result, bool to_promote);

/* epochs.c tracks which epoch the data of each node belongs to. */
void protocol_mark_record_dirty(struct protocol *p);
void protocol_learn_timeline(struct protocol *p, const struct redis_state_message *state);
void protocol_timeline_add(struct protocol *p, const struct redis_timeline *timeline);
uint64_t protocol_server_epoch(const struct protocol *p);
bool protocol_has_load_errors(const struct protocol *p);
bool protocol_is_watermark_valid(const struct protocol *p, struct quorum_position watermark);
void protocol_update_position(struct protocol *p);
uint64_t protocol_new_epoch_offset(const struct protocol *p);
bool protocol_is_before(const struct protocol_position *a, const struct protocol_position *b);
const struct redis_timeline *protocol_newest_in(const struct protocol_record *record);
void protocol_set_holder(struct protocol *p, uint32_t node, uint64_t epoch, bool written_off);
void protocol_end_epoch(struct protocol *p, uint64_t epoch);

/* file.c persists the epochs and the position of the local data files. */
void protocol_on_file_loaded(struct protocol *p, const struct protocol_record *record,
                             struct quorum_position watermark);
void protocol_on_file_written(struct protocol *p, bool success, struct quorum_position watermark);
void protocol_time_out_write(struct protocol *p);
void protocol_store_position(struct protocol *p);
void protocol_reconcile_file(struct protocol *p);

/* cluster.c tracks membership, quorum and the state messages of all nodes. */
void protocol_cluster_init(struct protocol *p);
void protocol_restore_cluster(struct protocol *p);
void protocol_on_ring(struct protocol *p, const struct protocol_members *members);
void protocol_on_group(struct protocol *p, const struct protocol_members *members);
void protocol_on_quorum(struct protocol *p, const struct protocol_event *event);
void protocol_on_group_lost(struct protocol *p);
void protocol_on_state_message(struct protocol *p, uint32_t node,
                               const struct redis_state_message *state);
void protocol_learn_epochs(struct protocol *p, const struct redis_state_message *state);
void protocol_invalidate_reports(struct protocol *p, bool same_ring);
void protocol_write_off(struct protocol *p, uint32_t node);
bool protocol_intersects_quorums(const struct protocol *p, size_t nodes);
bool protocol_has_valid_report(const struct protocol_member *m);
bool protocol_all_reported(const struct protocol *p);
bool protocol_is_known_to_quorums(const struct protocol *p, member_filter *knows);
size_t protocol_count_servers(const struct protocol *p, const struct quorum_servers *servers,
                              member_filter *passes);
void protocol_mark_current(struct protocol *p);
void protocol_reconcile_current(struct protocol *p);
bool protocol_is_linked(const struct protocol *p, const struct protocol_member *primary);
const struct protocol_member *protocol_last_primary(const struct protocol *p);
bool protocol_primary_unknown(const struct protocol *p);
uint64_t protocol_highest_epoch(const struct protocol *p);
void protocol_claim_above_absent(struct protocol *p);
bool protocol_peer_claims(const struct protocol *p);

/* server.c tracks the local Redis process. */
void protocol_restore_server(struct protocol *p);
void protocol_on_snapshot(struct protocol *p, const struct info_snapshot *snapshot);
bool protocol_lacks_aof(const struct protocol *p);
void protocol_on_silence(struct protocol *p, uint64_t silent_ms);
void protocol_set_hung(struct protocol *p, bool hung);
void protocol_on_refusal(struct protocol *p);
void protocol_on_busy_reply(struct protocol *p);
void protocol_on_server_exit(struct protocol *p);
bool protocol_is_locked_out(const struct protocol *p);
bool protocol_server_is_available(const struct protocol *p);
void protocol_mark_live(struct protocol *p);
void protocol_mark_stopping(struct protocol *p);
bool protocol_require_recent_snapshot(struct protocol *p);
void protocol_poll_server(struct protocol *p, uint64_t interval_ms);
void protocol_keep_polling(struct protocol *p, uint64_t interval_ms);
void protocol_reconcile_server(struct protocol *p);

/* heartbeat.c exchanges heartbeats with the other daemons, and grants the primary its lease. */
void protocol_detect_own_stall(struct protocol *p);
void protocol_on_session(struct protocol *p, uint32_t node, uint64_t session);
bool protocol_on_heartbeat(struct protocol *p, const struct redis_heartbeat *heartbeat);
void protocol_on_probe_tick(struct protocol *p, uint64_t sent_ms);
bool protocol_is_peer(const struct protocol *p, const struct protocol_member *m);
void protocol_hasten_heartbeat(struct protocol *p);
void protocol_reconcile_peers(struct protocol *p);
void protocol_reconcile_grant(struct protocol *p);
void protocol_reconcile_heartbeat(struct protocol *p);

/* lease.c decides whether the local server may accept writes. */
void protocol_on_own_tick(struct protocol *p, uint64_t sent_ms);
void protocol_on_links(struct protocol *p, const struct protocol_members *members, uint64_t at_ms);
void protocol_on_confirmed(struct protocol *p, uint64_t sequence);
void protocol_set_min_replicas(struct protocol *p, int replicas);
bool protocol_has_lease(const struct protocol *p);
bool protocol_offset_is_frozen(const struct protocol *p);
void protocol_reset_pause(struct protocol *p, bool exited);
void protocol_kill(struct protocol *p);
void protocol_reconcile_lease(struct protocol *p);
void protocol_reconcile_pause(struct protocol *p, unsigned role_reasons);
void protocol_reconcile_min_replicas(struct protocol *p);

/* interim_ring.c continues without a silent primary while corosync's ring is stalled. */
void protocol_on_interim_state(struct protocol *p, const struct redis_heartbeat *heartbeat);
void protocol_leave_interim_ring(struct protocol *p);
void protocol_reconcile_interim_ring(struct protocol *p);

/* standby.c lets the servers replicate from an upstream. */
void protocol_on_upstream(struct protocol *p, const struct upstream_probe *probe,
                          uint64_t began_ms);
bool protocol_follow_upstream(struct protocol *p);
void protocol_reconcile_standby(struct protocol *p);

/* latecomer.c keeps the files of a server that the cluster has resumed without. */
struct redis_resumption protocol_next_resumption(const struct protocol *p, bool passes_over_files);
void protocol_on_set_aside(struct protocol *p, uint64_t epoch);
bool protocol_require_set_aside(struct protocol *p);

/* broken_link.c finds two members that cannot talk to each other. */
void protocol_reconcile_broken_link(struct protocol *p);

/* postponement.c keeps a corosync that works only in part from ending an interim ring. */
bool protocol_postpone(struct protocol *p, const struct protocol_event *event);
void protocol_follow_corosync(struct protocol *p);
void protocol_reconcile_postponement(struct protocol *p);

/* role.c holds the role state machine and points a replica at its primary. */
void protocol_transition(struct protocol *p, enum protocol_role to);
void protocol_become_idle(struct protocol *p);
void protocol_send_role_command(struct protocol *p, enum protocol_effect_kind kind, uint32_t node);
bool protocol_last_command_was(const struct protocol *p, enum protocol_effect_kind kind,
                               uint32_t node);
bool protocol_role_command_done(const struct protocol *p);
void protocol_reset_role_command(struct protocol *p);
bool protocol_detach(struct protocol *p);
bool protocol_is_sealed(const struct protocol *p);
bool protocol_is_managed_replica(const struct protocol *p);
void protocol_reconcile_role(struct protocol *p, bool follows_upstream);

/* voting.c makes the local node an acceptor of the promotion quorum. */
bool protocol_is_retained(const struct protocol *p, uint32_t node);
struct quorum_servers protocol_known_servers(const struct protocol *p);
uint32_t protocol_find_straggler(const struct protocol *p, member_filter *passes);
bool protocol_has_vote(const struct protocol *p, const struct protocol_member *m);
void protocol_on_gate(struct protocol *p, const struct protocol_gate *gate);
void protocol_describe_vote(const struct protocol *p, struct redis_vote *vote);
void protocol_reconcile_vote(struct protocol *p);

/* proof.c applies that quorum to the election and to the local claim. */
bool protocol_awaits_aof(const struct protocol *p, const struct redis_vote *vote);
void protocol_withhold(const struct protocol *p, struct rank_result *rank,
                       enum rank_verdict verdict, enum rank_reason reason, uint32_t node);
bool protocol_require_proof(const struct protocol *p, const struct rank_input *input,
                            struct rank_result *rank);
void protocol_admit_runner_up(struct protocol *p, const struct rank_input *input);
bool protocol_check_claim(const struct protocol *p, enum redis_proof *proof);
bool protocol_leaves_data_behind(const struct protocol *p, enum redis_proof proof);
bool protocol_wants_quorum(const struct protocol *p);
bool protocol_must_be_durable(const struct protocol *p, const struct quorum_servers *servers);
void protocol_configure_epoch(const struct protocol *p, struct redis_timeline *timeline);

/* startup_wait.c limits the wait for absent servers after an outage of all. */
bool protocol_may_run_unwatched(const struct protocol_member *m);
void protocol_reconcile_startup(struct protocol *p);
void protocol_limit_wait(struct protocol *p, struct rank_input *input, struct rank_result *rank);

/* election.c ranks the servers while there is no primary. */
bool protocol_has_stream(const struct protocol_member *m);
bool protocol_has_start_of_epoch(const struct protocol *p, const struct protocol_member *m);
bool protocol_can_pass_over(const struct protocol *p, const struct protocol_member *primary);
void protocol_set_forced(struct protocol *p, bool forced);
void protocol_reconcile_election(struct protocol *p);
int protocol_own_rank(const struct protocol *p);

/* claim.c promotes the local server. */
void protocol_on_promote_request(struct protocol *p, uint64_t deadline_ms, bool fenced);
void protocol_abort_claim(struct protocol *p);
bool protocol_may_claim(const struct protocol *p);
uint64_t protocol_next_epoch(const struct protocol *p);
void protocol_start_claim(struct protocol *p);
void protocol_request_renewal(struct protocol *p, uint32_t change);
void protocol_on_promoted(struct protocol *p);
void protocol_await_promotion(struct protocol *p);
void protocol_reconcile_claim(struct protocol *p);

/* handover.c demotes the local server in a planned change. */
bool protocol_can_take_over(const struct protocol *p, const struct protocol_member *m);
void protocol_start_handover(struct protocol *p, enum protocol_request request, uint32_t to,
                             uint64_t deadline_ms);
void protocol_step_down(struct protocol *p, uint32_t to);
void protocol_on_switchover(struct protocol *p, uint32_t to);
bool protocol_switchover_target_ready(const struct protocol *p);
unsigned protocol_role_pause_reasons(const struct protocol *p);
void protocol_reconcile_handover(struct protocol *p);

#endif
