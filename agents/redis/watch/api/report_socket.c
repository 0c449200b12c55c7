// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Builds the status report from the protocol's state, and replies with it. A request can ask for a
 * probe round to run first.
 */
#include "agents/redis/watch/api/report_socket.h"

#include "agents/redis/watch/api/decision_log.h"
#include "agents/redis/watch/api/explain.h"
#include "agents/redis/watch/clients/endpoint_probes.h"
#include "agents/redis/watch/clients/reachability.h"
#include "agents/redis/watch/cluster/heartbeats.h"
#include "agents/redis/watch/core/node_map.h"
#include "agents/redis/watch/core/stall.h"
#include "agents/redis/watch/gate/mode.h"
#include "agents/redis/watch/monitor/comparison.h"
#include "agents/redis/watch/monitor/selfchecks.h"
#include "config.h"
#include "lib/base/file.h"
#include "lib/base/log.h"
#include <errno.h>
#include <grp.h>
#include <string.h>
#include <sys/stat.h>

constexpr int LOSS_EXPIRY_MS = 20000;
#define READER_GROUP "haclient"
constexpr int TAG_AWAITS_PROBE = 1;

struct report_socket {
    struct request_server *server;
};

/* ---- The report ---- */

/* Writes `known`, or the node's ID if that is empty. ID 0 writes nothing. */
static void copy_name(const char *known, uint32_t id, char name[NODE_NAME_SIZE])
{
    if (*known)
        snprintf(name, NODE_NAME_SIZE, "%s", known);
    else if (id)
        snprintf(name, NODE_NAME_SIZE, "%u", id);
}

/* Writes the node's current name, or its ID if it was removed from the cluster. */
static void copy_node_name(const struct watch *watch, uint32_t id, char name[NODE_NAME_SIZE])
{
    const struct node *node = node_map_find(watch->node_map, id);

    copy_name(node ? node->name : "", id, name);
}

/*
 * Returns the state of the cluster. Also sets the reason for a blocked state, and the node that is
 * being waited for, or 0.
 */
static enum report_state cluster_state(const struct watch *watch, enum rank_reason *reason,
                                       uint32_t *awaited)
{
    const struct protocol *p = watch->protocol;
    const struct protocol_member *primary = protocol_writable_primary(p);
    char unused[REQUEST_LINE_SIZE / 2];

    *reason = RANK_REASON_HOLDER_ABSENT;
    *awaited = 0;
    if (!protocol_quorate(p) || stall_excludes_local_node(p))
        return REPORT_NO_QUORUM;
    if (stall_is_in_progress(p) && protocol_is_in_minority(p))
        return REPORT_NO_QUORUM;
    *awaited = protocol_missing_node(p);
    if (primary)
        return !primary->last.writable && *awaited ? REPORT_BLOCKED : REPORT_HAS_PRIMARY;
    if (p->election.is_suspended && p->election.in_progress)
        return REPORT_STANDBY;
    if (decision_log_state(watch->decision_log, unused, sizeof(unused)) != REDIS_WATCH_NO_PRIMARY)
        return REPORT_ELECTING;

    *awaited = protocol_newest_timeline(p)->primary;
    if (!p->election.in_progress) /* That node is online, but its watch does not report. */
        return REPORT_BLOCKED;
    *reason = p->election.rank.reason;
    if (*reason == RANK_REASON_UNRELATED_DATA)
        *awaited = 0;
    else if (*reason != RANK_REASON_LAG)
        *awaited = p->election.rank.node;
    return p->election.rank.verdict == RANK_BLOCKED ? REPORT_BLOCKED : REPORT_ELECTING;
}

/* Returns true if promoting another server would lose this member's data. */
static bool has_data_at_risk(const struct report *report, const struct protocol_member *m,
                             uint32_t awaited)
{
    if (report->state != REPORT_BLOCKED)
        return false;
    if (awaited)
        return m->id == awaited;
    return m->in_group && m->fresh && !m->last.empty;
}

/* Returns what still applies of a node's last comparison. The report must name its primary. */
static struct report_comparison current_comparison(const struct watch *watch,
                                                   const struct protocol_member *m,
                                                   const struct report *report)
{
    struct report_comparison result = comparison_of(watch->comparison, m->id);

    if (!m->in_group)
        return (struct report_comparison){};
    /* Of the primary's result, only the users that it lacked at its promotion still matter. */
    if (str_eq(node_map_name(watch->node_map, m->id), report->primary) &&
        result.groups[REPORT_GROUP_USERS].count) {
        struct report_comparison lost = {.has_rejected_writes = result.has_rejected_writes};

        memcpy(lost.primary, result.primary, sizeof(lost.primary));
        lost.groups[REPORT_GROUP_USERS] = result.groups[REPORT_GROUP_USERS];
        return lost;
    }
    if (!str_eq(result.primary, report->primary))
        return (struct report_comparison){.has_rejected_writes = result.has_rejected_writes};
    return result;
}

/* Another node's figure arrives every few seconds, but later while the loss stalls Corosync. */
static struct packet_loss current_loss(const struct watch *watch, const struct protocol_member *m)
{
    const struct protocol *p = watch->protocol;

    if (m->id == p->config.self)
        return heartbeats_loss(watch->heartbeats);
    if (!m->in_ring || p->now_ms > m->last_ms + LOSS_EXPIRY_MS)
        return (struct packet_loss){};
    return history_of(&watch->history, p, m)->display.loss;
}

/* Adds what heartbeats show. A silent node is offline, although Corosync does not know that yet. */
static void add_peer(const struct watch *watch, const struct protocol_member *m,
                     const struct protocol_diagnostics *found, struct report_node *node)
{
    const struct protocol *p = watch->protocol;
    const struct protocol_member *across = stall_across_link(p, m);
    struct packet_loss loss = current_loss(watch, m);
    uint64_t heard_ms =
        m->id == p->interim_ring.lost ? p->interim_ring.silent_since_ms : m->peer.heard_ms;

    node->peer.loss_percent = loss.percent;
    copy_node_name(watch, loss.suspect, node->peer.loss_suspect);
    node->peer.longest_silence_ms = found->longest_silence_ms;
    copy_node_name(watch, found->unheard_node, node->peer.unheard);
    copy_node_name(watch, across ? across->id : 0, node->peer.broken_link);
    node->peer.has_resigned = m->id == p->config.self
                                  ? p->resignation.reason != PROTOCOL_NOT_RESIGNED
                                  : protocol_has_resigned(p, m);
    if (!stall_is_caused_by(p, m))
        return;
    node->peer.stalls_ring = true;
    node->presence = REPORT_OFFLINE;
    node->since_s = p->unix_s - (p->now_ms - heard_ms) / 1000;
}

/*
 * Returns true if the local primary's ticks do not return, so that the replicas' offsets do not
 * arrive either. The ring can stay stalled for a token timeout after a silent node has returned.
 */
static bool has_stale_offsets(const struct protocol *p)
{
    return protocol_is_primary(p) && p->now_ms > p->lease.tick_ms + PROTOCOL_WAIT_MS;
}

static enum report_vote describe_vote(const struct protocol *p, const struct protocol_member *m)
{
    const struct redis_timeline *newest = protocol_newest_timeline(p);
    const struct redis_vote *vote = &m->last.vote;

    if (newest->upstream && p->config.synchronous && !vote->lacks_fsync && !vote->is_on_disk)
        return REPORT_VOTE_WRITING_AOF;
    if (!newest->servers.count || m->id == newest->primary)
        return REPORT_VOTE_COUNTS;
    if (newest->servers.count == QUORUM_SERVERS_MAX && !quorum_includes(&newest->servers, m->id))
        return REPORT_VOTE_COUNTS; /* It is not needed. */
    if (!vote->is_valid)
        return REPORT_VOTE_MISSING;
    if (vote->has_rejected_writes)
        return REPORT_VOTE_INCOMPLETE;
    if (newest->is_durable && !vote->is_on_disk)
        return vote->lacks_fsync ? REPORT_VOTE_NO_FSYNC : REPORT_VOTE_WRITING_AOF;
    if (newest->is_durable && !vote->has_watermark)
        return REPORT_VOTE_JOINING;
    return protocol_may_confirm(p, m) && vote->is_intact ? REPORT_VOTE_COUNTS : REPORT_VOTE_JOINING;
}

static void add_node(const struct watch *watch, const struct protocol_member *m,
                     struct report *report, uint32_t awaited)
{
    struct report_node *node = &report->nodes[report->node_count++];
    bool is_local = m->id == watch->protocol->config.self;
    /* While a ring is forming, the local node's latest message may not have been delivered. */
    const struct redis_state_message *state = is_local ? &watch->protocol->outgoing : &m->last;
    const struct history_member *known = history_of(&watch->history, watch->protocol, m);
    const struct display_record *display = is_local ? &watch->history.display : &known->display;

    copy_node_name(watch, m->id, node->name);
    explain_member(m, state, display, node);
    node->since_s = m->in_ring ? display->since_s : known->left_s;
    /* A watch that started after the promotion does not know how long its server was primary. */
    if (!node->since_s && str_eq(node->name, report->primary))
        node->since_s = history_newest(&watch->history, watch->protocol)->unix_s;
    node->peer.sends_heartbeats = state->heartbeat.session != 0;
    add_peer(watch, m, &display->diagnostics, node);
    node->until_s = display->until_s;
    node->lag_s = lag_log_seconds(&watch->lag_log, watch->protocol, m);
    if (has_stale_offsets(watch->protocol))
        node->lag_s = -1;
    node->comparison = current_comparison(watch, m, report);
    if (node->presence == REPORT_PRESENT) {
        node->gate = gate_mode_status(watch->gate_mode, m->id);
        node->vote = describe_vote(watch->protocol, m);
        node->lacks_fsync = state->vote.lacks_fsync;
        node->set_aside_epoch = display->set_aside_epoch;
        node->progress = display->progress;
        node->upstream = display->upstream;
        node->tested = display->tested;
        node->damaged = display->damaged;
        node->oom = display->oom;
        node->failing_repairs = display->failing_repairs;
        node->file_loss = display->file_loss;
        node->lacks_aof = state->newest.is_durable && state->full && !state->vote.is_on_disk;
        node->is_busy = state->is_busy;
        /* The kernel shows a wait for memory as one for a disk. */
        node->awaits_disk = m->last.awaits_disk && !display->oom.is_stalled;
        node->is_last_copy = display->diagnostics.is_last_copy;
        node->path = reachability_describe(watch, m);
        if (is_local || watch->protocol->now_ms < m->last_ms + INFO_VALUES_EXPIRY_MS)
            node->info = display->info;
    }
    node->awaited = has_data_at_risk(report, m, awaited);
    (void)node_map_get_address(watch->node_map, m->id, node->host, &node->port);
}

static void add_proxy(const struct watch *watch, const struct protocol_member *m,
                      struct report *report)
{
    struct report_node *node = &report->proxies[report->proxy_count++];
    const struct history_member *known = history_of(&watch->history, watch->protocol, m);
    int unused;

    copy_node_name(watch, m->id, node->name);
    node->presence = m->in_group && m->has_reported ? REPORT_PRESENT : REPORT_SILENT;
    if (!m->in_ring) {
        node->presence = REPORT_OFFLINE;
        node->since_s = known->left_s;
    }
    node->peer.sends_heartbeats = m->last.heartbeat.session != 0;
    add_peer(watch, m, &known->display.diagnostics, node);
    if (node->presence == REPORT_PRESENT)
        node->path = reachability_describe(watch, m);
    (void)node_map_get_address(watch->node_map, m->id, node->host, &unused);
    if (!*report->haproxy)
        snprintf(report->haproxy, sizeof(report->haproxy), "%s", known->display.haproxy);
}

/*
 * Returns the bytes of writes that a promotion lost at least, or -1 if that is unknown. Only a
 * handover proves that nothing was lost: a primary that fails cannot report its last writes.
 *
 * The promotion quorum covers only what the gate has acknowledged. What is missing after a proven
 * promotion was either never acknowledged, or sent to Redis's own port, and nobody knows which.
 */
static int64_t lost_bytes(const struct history *history, const struct protocol_record *record,
                          size_t index)
{
    uint64_t lost = history_lost_bytes(history, record, index);
    enum redis_cause cause = history->record.epochs[index].promotion.cause;

    if (history->record.epochs[index].promotion.is_restore)
        return -1;
    if (lost && record->timelines[index].proof == REDIS_PROOF_GIVEN)
        return cause == REDIS_CAUSE_RECONFIGURED ? 0 : -1; /* That primary has kept its role. */
    if (index && cause == REDIS_CAUSE_TAKEOVER)
        return record->timelines[index - 1].is_final ? 0 : -1;
    if (lost)
        return (int64_t)lost;
    if (record->timelines[index].proof == REDIS_PROOF_MISSING)
        return -1;
    return report_is_handover(cause) ? 0 : -1;
}

static void add_promotion(const struct watch *watch, size_t index, struct report *report)
{
    const struct redis_timeline *timeline = &watch->protocol->record.timelines[index];
    const struct history_epoch *entry = &watch->history.record.epochs[index];
    const struct promotion_names *names = &watch->past_names.promotions[index];
    struct report_promotion *promotion = &report->promotions[report->promotion_count++];

    copy_name(past_name_in_full(names->primary, timeline->primary, &watch->nodes),
              timeline->primary, promotion->to);
    copy_name(past_name_in_full(names->from, timeline->from, &watch->nodes), timeline->from,
              promotion->from);
    promotion->when_s = entry->promotion.unix_s;
    promotion->cause = entry->promotion.cause;
    /* A restore discards acknowledged writes on purpose, so there is nothing to prove. */
    promotion->proof = entry->promotion.is_restore ? REDIS_PROOF_NOT_NEEDED : timeline->proof;
    if (timeline->trusts_retraction) /* Neither a loss nor its absence can be claimed. */
        promotion->proof = REDIS_PROOF_NOT_NEEDED;
    promotion->downtime_ms = entry->promotion.downtime_ms;
    promotion->is_unobserved = entry->promotion.is_unobserved;
    promotion->is_restore = entry->promotion.is_restore;
    promotion->lost = lost_bytes(&watch->history, &watch->protocol->record, index);
    promotion->keys = entry->promotion.keys;
    promotion->until_s = entry->promotion.until_s;
    promotion->oom_limit = entry->promotion.oom_limit;
    if (!index)
        return;
    promotion->keys_before = entry[-1].last_offset.keys;
    promotion->last_s = entry[-1].last_offset.last_s;
}

static struct report_heartbeats describe_heartbeats(const struct watch *watch)
{
    return (struct report_heartbeats){
        .is_known = !watch->proxy_owner, /* A proxy node does not know the parameters. */
        .node_down_after_ms = (uint32_t)watch->params.node_down_after_ms,
        .early_promotion = watch->params.early_promotion,
        .can_bind = protocol_can_bind(watch->protocol),
        .needs_majority = 2 * (size_t)watch->smallest_quorum > watch->config.node_count,
        .has_equal_votes = watch->protocol->config.has_equal_votes,
    };
}

/*
 * Removes a primary that is silent but has not been replaced. If heartbeats bound its lease, it has
 * stopped accepting writes. Otherwise it stays in the report, since this node may be the lost one.
 */
static void withdraw_silent_primary(const struct protocol *p, struct report *report)
{
    const struct report_node *primary = report_find(report, report->primary);

    if (!primary || !primary->peer.stalls_ring)
        return;
    if (report->state != REPORT_HAS_PRIMARY || !protocol_is_bound(p))
        return;
    report->state = REPORT_ELECTING;
    report->primary[0] = '\0';
    report->down_since_s = primary->since_s;
    report->is_down_since_exact = true;
}

/* A proxy node does not know the parameter, so it repeats what a server says. */
static void add_startup_wait(const struct watch *watch, struct report *report)
{
    const struct protocol *p = watch->protocol;
    const struct protocol_member *server = find_member(p, m, m->fresh);
    const struct protocol_diagnostics *found = &p->diagnostics;

    if (watch->proxy_owner && server)
        found = &history_of(&watch->history, p, server)->display.diagnostics;
    report->startup_wait = found->startup_wait;
    report->wait_left_s = found->wait_left_s;
}

static struct report_standby describe_standby(const struct protocol *p)
{
    const struct redis_timeline *newest = protocol_newest_timeline(p);

    return (struct report_standby){
        .epoch = newest->upstream ? newest->epoch : 0,
        .retired = newest->is_final ? newest->replid : (struct redis_replid){{}},
        .replacing_epoch = protocol_is_replaced(p, 0) ? newest->resumption.epoch : 0,
    };
}

static void build_report(const struct watch *watch, struct report *report)
{
    const struct protocol *p = watch->protocol;
    const struct history *history = &watch->history;
    const struct protocol_member *primary = protocol_writable_primary(p);
    bool is_writable = history->last_writable_node && !history->writes_unavailable;
    uint32_t awaited;

    *report = watch->diagnostics;
    snprintf(report->resource, sizeof(report->resource), "%.63s", watch->context.instance);
    snprintf(report->node, sizeof(report->node), "%s", watch->context.node);
    report->state = cluster_state(watch, &report->reason, &awaited);
    report->down_since_s =
        is_writable || report->state == REPORT_STANDBY ? 0 : history_last_writable_s(history, p);
    report->is_down_since_exact = history->outage_start_ms != 0;
    report->quorum_servers = protocol_newest_timeline(p)->servers.count;
    report->is_durable = protocol_newest_timeline(p)->is_durable;
    report->write_rate = lag_log_write_rate(&watch->lag_log, p);
    report->has_totals = p->file.loaded;
    report->totals = history->record.totals;
    copy_node_name(watch, primary ? primary->id : 0, report->primary);
    report->canceled_switchovers = p->move.cancel_count;
    report->awaits_promote = p->early.promoted || (primary && primary->last.early);
    snprintf(report->successor, sizeof(report->successor), "%s", explain_successor(watch));
    for_each_member (p, m) {
        if (node_map_runs_redis(watch->node_map, m) || m->id == awaited)
            add_node(watch, m, report, awaited);
    }
    for_each_proxy (p, m) {
        if (report->proxy_count < REDIS_PROXIES_MAX)
            add_proxy(watch, m, report);
    }
    for (size_t i = 0; p->file.loaded && i < p->record.timeline_count; i++)
        if (!p->record.timelines[i].upstream)
            add_promotion(watch, i, report);
    report->heartbeats = describe_heartbeats(watch);
    report->standby = describe_standby(p);
    add_startup_wait(watch, report);
    withdraw_silent_primary(p, report);
}

/* ---- The socket ---- */

static void send_report(const struct watch *watch, struct request *request)
{
    cleanup_free char *text = nullptr;
    struct report report;

    build_report(watch, &report);
    text = report_write(&report);
    request_reply(request, text);
}

static void on_probe_round_done(struct watch *watch)
{
    struct request *request;

    while ((request = request_find(watch->report_socket->server, TAG_AWAITS_PROBE)))
        send_report(watch, request);
}

static void on_request(void *data, struct request *request, const char *line)
{
    struct watch *watch = data;

    if (str_eq(line, SELFCHECK_STORED)) {
        cleanup_free char *results = selfchecks_format(watch->selfchecks);

        request_reply(request, results);
        return;
    }
    if (!str_starts(line, REPORT_PROBE)) {
        send_report(watch, request);
        return;
    }
    request_set_tag(request, TAG_AWAITS_PROBE);
    endpoint_probes_request(watch->endpoint_probes, on_probe_round_done);
}

static int set_group_and_mode(const char *path, gid_t group, mode_t mode)
{
    if (chown(path, 0, group) < 0 || chmod(path, mode) < 0)
        return -errno;
    return 0;
}

/*
 * Gives the reader group access to the socket. If this fails, for example because the group does
 * not exist, only root can use the socket.
 */
static int grant_reader_access(const char *directory, const char *path)
{
    const struct group *group = getgrnam(READER_GROUP);
    int rc;

    if (!group)
        return -ENOENT;
    rc = set_group_and_mode(RHA_RUN_DIR, group->gr_gid, 0710);
    if (rc)
        return rc;
    rc = set_group_and_mode(directory, group->gr_gid, 0750);
    if (rc)
        return rc;
    return set_group_and_mode(path, group->gr_gid, 0660);
}

struct report_socket *report_socket_open(struct watch *watch)
{
    struct report_socket *reports = xcalloc(1, sizeof(*reports));
    cleanup_free char *directory = xasprintf("%s/%s", RHA_RUN_DIR, REPORT_DIRECTORY);
    cleanup_free char *path = xasprintf("%s/%s.sock", directory, watch->context.instance);
    int rc = dir_make(directory, 0700);

    if (!rc)
        rc = request_server_open(watch->loop, path, on_request, watch, &reports->server);
    if (rc) {
        log_warning("cannot listen on %s: %s; redis-ha cannot query this node", path,
                    strerror(-rc));
        return reports;
    }
    rc = grant_reader_access(directory, path);
    if (rc)
        log_warning("the group " READER_GROUP " cannot use redis-ha: %s", strerror(-rc));
    return reports;
}
