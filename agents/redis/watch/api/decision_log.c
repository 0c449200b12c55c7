// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Compares the protocol's decisions after each event with those before it.
 */
#include "agents/redis/watch/api/decision_log.h"

#include "agents/redis/watch/api/explain.h"
#include "agents/redis/watch/blackbox/trace.h"
#include "agents/redis/watch/core/node_map.h"
#include "agents/redis/watch/core/stall.h"
#include "agents/redis/watch/server/file_keeper.h"
#include "lib/base/log.h"
#include <inttypes.h>
#include <time.h>

constexpr int TEXT_SIZE = 256;
/* The intermediate states of a normal failover are shorter than this. */
constexpr int TRANSIENT_MS = 5000;

struct decisions {
    bool is_electing;
    uint32_t primary; /* The node of the healthy primary, or 0. */
    struct rank_result rank;
    enum protocol_role role;
    unsigned pause_reasons;
    bool is_local_primary;
    enum member_server server;
    uint32_t lost_node;    /* The node that an interim ring excludes, or 0. */
    uint32_t unheard_node; /* A node with which heartbeats fail although Corosync works, or 0. */
    const struct protocol_member *link_end; /* One end of a broken link, or NULL. */
    enum protocol_resignation resignation;

    /* Each of these is the time at which a condition became true, or 0 if it is false. */
    uint64_t no_primary_ms;
    uint64_t early_primary_ms; /* Pacemaker has yet to promote the primary. */
    uint64_t paused_ms;
};

struct decision_log {
    struct watch *watch;
    struct decisions last;
    struct rank_result ranking; /* The last decided one, until there is a primary. */
    bool is_silent[NODES_MAX];  /* Indexed like the members of the protocol. */
};

static const char *const role_texts[] = {
    [PROTOCOL_REPLICA] = "is a replica",
    [PROTOCOL_SEALED] = "is sealed and does not replicate",
    [PROTOCOL_PRIMARY] = "is primary",
    [PROTOCOL_CLAIMING] = "is claiming the next epoch",
    [PROTOCOL_PREPARING] = "has won the claim and is waiting for the old lease to expire",
    [PROTOCOL_PROMOTING] = "is being promoted",
    [PROTOCOL_PERSISTING] = "is primary and is waiting for the other nodes to persist the epoch",
    [PROTOCOL_CANCELING] = "remains primary, because the switchover target did not catch up",
    [PROTOCOL_CATCHING_UP] = "accepts writes while a replica catches up",
    [PROTOCOL_PAUSING] = "is pausing writes for a switchover",
    [PROTOCOL_HANDING_OVER] = "is waiting for a replica to receive the last write",
    [PROTOCOL_DETACHING] = "is being demoted",
};

/* ---- The log ---- */

static void format_local_time(uint64_t unix_s, char *text, size_t size)
{
    time_t when = (time_t)unix_s;
    struct tm parts;

    if (!localtime_r(&when, &parts) || !strftime(text, size, "%b %d %H:%M:%S", &parts))
        text[0] = '\0';
}

/* Logs the writes of the previous primary that are missing from the timeline at `index`. */
static void log_data_loss(const struct watch *watch, size_t index)
{
    const struct redis_timeline *previous = &watch->protocol->record.timelines[index - 1];
    const char *node = node_map_name(watch->node_map, previous->primary);
    const struct redis_last_offset *last = &watch->history.record.epochs[index - 1].last_offset;
    uint64_t bytes = history_lost_bytes(&watch->history, &watch->protocol->record, index);
    char since[32], until[32];

    if (!last->shared_s) {
        log_warning("writes were lost: %" PRIu64 " bytes of the replication stream or more, which "
                    "%s accepted last; the next primary does not have them",
                    bytes, node);
        return;
    }
    format_local_time(last->shared_s, since, sizeof(since));
    format_local_time(last->last_s, until, sizeof(until));
    log_warning("writes were lost: %" PRIu64 " bytes of the replication stream, which %s accepted "
                "from %s to %s; the next primary does not have them",
                bytes, node, since, until);
}

/* Logs the state of every member, which is the input to an election. */
static void log_members(const struct protocol *p)
{
    for_each_member (p, m) {
        log_info("  %s: %s%s%sserver %s, %s%s%s%s, epoch %" PRIu64 " offset %" PRIu64
                 ", ended %" PRIu64 ", claim %" PRIu64,
                 m->name, m->in_ring ? "" : "not in the ring, ", m->in_group ? "" : "no watch, ",
                 m->fresh ? "" : "no message in this ring, ", trace_server_names[m->last.server],
                 m->last.role == MEMBER_ROLE_PRIMARY ? "primary" : "replica",
                 m->last.current ? ", current" : "", m->last.final ? ", final" : "",
                 m->last.writable ? ", writable" : "", m->last.epoch, m->last.offset, m->last.ended,
                 m->last.claim);
    }
}

static void log_election(const struct watch *watch, const struct decisions *now)
{
    const struct protocol *p = watch->protocol;
    uint64_t epoch = protocol_newest_timeline(p)->epoch;

    if (now->is_electing)
        log_notice("no healthy primary in epoch %" PRIu64 "; %s", epoch,
                   watch->proxy_owner ? "waiting for the servers" : "starting an election");
    else if (now->primary)
        log_notice("%s is primary in epoch %" PRIu64, node_map_name(watch->node_map, now->primary),
                   epoch);
    else if (p->election.is_suspended)
        log_notice("no election: the cluster is a standby");
    else if (p->ring.quorate)
        log_notice("no election: the primary's watch does not report, but its server may be up");
    else
        log_notice("no election: no quorum");
    log_members(p);
}

static void log_losers(const struct protocol *p, const struct rank_result *rank)
{
    const struct protocol_member *winner = &p->member[rank->winner];

    for_each_member (p, m)
        if (m != winner)
            log_info("  %s was not chosen: %s (offset %" PRIu64 ", and %" PRIu64
                     " on %s; score %d)",
                     m->name, protocol_why_not_winner(p, m), m->last.offset, winner->last.offset,
                     winner->name, rank->score[m - p->member]);
}

static void log_ranking(const struct watch *watch, const struct rank_result *rank)
{
    char text[TEXT_SIZE];

    if (rank->verdict == RANK_DECIDED) {
        log_notice("%s has won the election", watch->protocol->member[rank->winner].name);
        log_losers(watch->protocol, rank);
        if (watch->protocol->startup.has_expired)
            log_warning("startup_wait has expired; writes that only the absent servers have will "
                        "be lost");
        return;
    }
    explain_election(watch, text, sizeof(text));
    log_info("%s", text);
    if (rank->verdict == RANK_BLOCKED)
        log_members(watch->protocol);
}

/* A constraint can make Pacemaker promote any server whose score is above -INFINITY. */
static void log_other_successor(const struct protocol *p, const struct rank_result *rank)
{
    const struct protocol_member *primary = protocol_writable_primary(p);
    const struct protocol_member *winner = &p->member[rank->winner];

    if (rank->verdict != RANK_DECIDED || primary == winner)
        return;
    if (rank->score[primary - p->member] > RANK_SCORE_NEVER)
        log_notice("Pacemaker has promoted %s instead of %s, which the election allowed; see the "
                   "constraints",
                   primary->name, winner->name);
    else
        log_notice("%s is primary although %s had won here; see the log of its node", primary->name,
                   winner->name);
}

static void log_local_server(const struct decision_log *log, const struct decisions *now)
{
    const struct decisions *last = &log->last;
    bool has_state_changed = now->server != last->server;
    bool has_crashed = now->server == MEMBER_SERVER_GONE && !log->watch->history.was_killed;
    char text[TEXT_SIZE];

    if (now->role != last->role && now->role == PROTOCOL_CANCELING)
        log_warning("the local server %s", role_texts[now->role]);
    else if (now->role != last->role)
        log_info("the local server %s", role_texts[now->role]);
    if (now->pause_reasons != last->pause_reasons) {
        explain_pause(now->pause_reasons, text, sizeof(text));
        log_info("reasons to pause writes: %s", text);
    }
    if (has_state_changed)
        log_info("the server is %s", trace_server_names[now->server]);
    if (last->is_local_primary && has_crashed)
        log_error("the local primary exited unexpectedly; check the Redis log and the kernel log");
    if (now->is_local_primary && has_state_changed && now->server == MEMBER_SERVER_HUNG)
        log_error("%s", log->watch->protocol->server.silent
                            ? "the local primary does not respond, as confirmed by a second witness"
                            : "the local primary's gate cannot sync, while the other disks work");
}

static void log_silent_nodes(struct decision_log *log)
{
    const struct protocol *p = log->watch->protocol;

    for_each_with_proxies (p, m) {
        bool *is_silent = &log->is_silent[m - p->member];

        if (!*is_silent && stall_is_caused_by(p, m)) {
            log_warning("heartbeats with %s have stopped, and corosync's ring is stalled", m->name);
            *is_silent = true;
        } else if (*is_silent && !stall_is_caused_by(p, m) && m->peer.heard_ms == p->now_ms) {
            log_notice("heartbeats with %s have resumed", m->name);
            *is_silent = false;
        }
    }
}

static void log_unheard_node(const struct watch *watch, uint32_t node)
{
    if (node)
        log_warning("no heartbeats with %s although corosync works; check that UDP port %d is open",
                    node_map_name(watch->node_map, node), watch->server.port);
    else
        log_notice("heartbeats work again with every running redis-watch");
}

static void log_broken_link(const struct protocol *p, const struct protocol_member *end)
{
    log_warning("the link between %s and %s is broken; another node reaches both", end->name,
                stall_across_link(p, end)->name);
}

static void log_resignation(enum protocol_resignation reason)
{
    if (reason == PROTOCOL_RESIGNED_FAILED)
        log_warning("the local primary resigns: it has failed while a broken link stalls corosync");
    else if (reason == PROTOCOL_RESIGNED_NO_PROGRESS)
        log_error(
            "the local primary resigns: its replicas are healthy, but writes make no progress; "
            "check this node's disks and the MTU of its network");
}

static void log_interim_ring(const struct watch *watch, uint32_t lost_node)
{
    const struct protocol *p = watch->protocol;

    if (lost_node)
        log_warning("the primary's node %s has been silent for %" PRIu64
                    " ms; entering an interim ring without it",
                    node_map_name(watch->node_map, lost_node),
                    p->now_ms - p->interim_ring.silent_since_ms);
    else
        log_notice("leaving the interim ring; corosync's membership applies again");
}

static bool is_same_ranking(const struct rank_result *a, const struct rank_result *b)
{
    return a->verdict == b->verdict && a->reason == b->reason && a->node == b->node &&
           a->winner == b->winner;
}

/* Returns when a condition became true, given the previous result, or 0 if it is false. */
static uint64_t true_since(bool condition, uint64_t previous_ms, uint64_t now_ms)
{
    if (!condition)
        return 0;
    return previous_ms ? previous_ms : now_ms;
}

static struct decisions current_decisions(const struct protocol *p, const struct decisions *last)
{
    const struct protocol_member *primary = protocol_writable_primary(p);
    bool is_early = primary && primary->last.early;
    const struct protocol_member *link_end = protocol_find_member(p, p->broken_link.end[1]);

    return (struct decisions){
        .is_electing = p->election.in_progress && !p->election.is_suspended,
        .primary = primary ? primary->id : 0,
        .rank = p->election.rank,
        .role = p->role.state,
        .pause_reasons = p->pause.reasons,
        .is_local_primary = protocol_is_primary(p),
        .server = p->server.state,
        .lost_node = p->interim_ring.lost,
        .unheard_node = p->heartbeat.unheard_node,
        .link_end = link_end ? stall_across_link(p, link_end) : nullptr,
        .resignation = p->resignation.reason,
        .no_primary_ms =
            true_since(!primary && !p->election.is_suspended, last->no_primary_ms, p->now_ms),
        .early_primary_ms = true_since(is_early, last->early_primary_ms, p->now_ms),
        .paused_ms = true_since(p->pause.reasons != 0, last->paused_ms, p->now_ms),
    };
}

void decision_log_update(struct decision_log *log)
{
    const struct watch *watch = log->watch;
    struct decisions now = current_decisions(watch->protocol, &log->last);

    log_silent_nodes(log);
    if (now.unheard_node != log->last.unheard_node)
        log_unheard_node(watch, now.unheard_node);
    if (now.link_end && now.link_end != log->last.link_end)
        log_broken_link(watch->protocol, now.link_end);
    if (now.resignation != log->last.resignation)
        log_resignation(now.resignation);
    if (now.lost_node != log->last.lost_node)
        log_interim_ring(watch, now.lost_node);
    if (now.is_electing != log->last.is_electing || now.primary != log->last.primary)
        log_election(watch, &now);
    if (now.is_electing && !watch->proxy_owner && !is_same_ranking(&now.rank, &log->last.rank))
        log_ranking(watch, &now.rank);
    if (now.is_electing && now.rank.verdict == RANK_DECIDED && !watch->proxy_owner) {
        log->ranking = now.rank;
    } else if (now.primary) {
        log_other_successor(watch->protocol, &log->ranking);
        log->ranking.verdict = RANK_WAIT;
    }
    log_local_server(log, &now);
    if (watch->history.data_loss_index)
        log_data_loss(watch, watch->history.data_loss_index);
    log->last = now;
}

/* ---- The state for the agent's monitor ---- */

static bool has_lasted(const struct protocol *p, uint64_t since_ms)
{
    return since_ms && p->now_ms >= since_ms + TRANSIENT_MS;
}

/* Explains why the local server does not replicate although there is a primary, if that is so. */
static void explain_replication_failure(const struct decision_log *log, char *reason, size_t size)
{
    const struct watch *watch = log->watch;
    const struct protocol *p = watch->protocol;

    if (p->file.failed_ms)
        snprintf(reason, size, "cannot write %s/%s; check the disk and the file permissions",
                 watch->context.state_dir, REDIS_WATCH_EPOCHS);
    else if (file_keeper_error(watch->file_keeper))
        snprintf(reason, size, "cannot set the data files aside before a full sync: %s",
                 strerror(-file_keeper_error(watch->file_keeper)));
    else if (p->config.upstream && !protocol_knows_of_takeovers(p))
        snprintf(reason, size,
                 "an absent server may have taken over; start it, or remove its node");
    else if (p->config.upstream && p->full_sync.failed >= PROTOCOL_SYNC_ATTEMPTS)
        snprintf(reason, size, "full sync from the upstream keeps failing");
    else if (p->full_sync.failed >= PROTOCOL_SYNC_ATTEMPTS &&
             p->full_sync.node == log->last.primary)
        snprintf(reason, size, "full sync from %s keeps failing",
                 node_map_name(watch->node_map, p->full_sync.node));
}

static void explain_missing_primary(const struct watch *watch, char *reason, size_t size)
{
    const struct protocol *p = watch->protocol;

    if (!protocol_quorate(p)) {
        snprintf(reason, size, "this partition has no quorum");
    } else if (p->election.in_progress) {
        explain_election(watch, reason, size);
    } else {
        /* The last primary's node is online, but its watch does not report. */
        explain_absent_node(watch, protocol_newest_timeline(p)->primary, reason, size);
    }
}

static enum redis_watch_state state_without_primary(const struct decision_log *log, char *reason,
                                                    size_t size)
{
    const struct protocol *p = log->watch->protocol;
    bool is_decided = p->election.in_progress && p->election.rank.verdict == RANK_DECIDED;
    bool is_blocked = p->election.in_progress && p->election.rank.verdict == RANK_BLOCKED;

    if (!is_decided)
        explain_missing_primary(log->watch, reason, size);
    if (has_lasted(p, log->last.no_primary_ms))
        return is_decided ? REDIS_WATCH_ELECTED : REDIS_WATCH_NO_PRIMARY;
    /* In a blocked election, no server is about to be promoted. */
    return is_blocked ? REDIS_WATCH_OK : REDIS_WATCH_MOVING;
}

enum redis_watch_state decision_log_state(const struct decision_log *log, char *reason, size_t size)
{
    const struct protocol *p = log->watch->protocol;
    const struct decisions *last = &log->last;

    reason[0] = '\0';
    if (protocol_may_kill(p))
        return REDIS_WATCH_HUNG;
    if (p->early.promoted) /* If such a primary is deposed, it steps down without Pacemaker. */
        return REDIS_WATCH_EARLY;
    if (protocol_is_deposed(p)) {
        snprintf(reason, size, "%s has taken over",
                 node_map_name(log->watch->node_map, protocol_newest_timeline(p)->primary));
        return REDIS_WATCH_DEPOSED;
    }
    if (protocol_is_primary(p) && has_lasted(p, last->paused_ms)) {
        explain_pause(p->pause.reasons, reason, size);
        return REDIS_WATCH_PAUSED;
    }
    if (last->early_primary_ms && !has_lasted(p, last->early_primary_ms))
        return REDIS_WATCH_MOVING;
    if (last->no_primary_ms)
        return state_without_primary(log, reason, size);
    explain_replication_failure(log, reason, size);
    return REDIS_WATCH_OK;
}

struct decision_log *decision_log_open(struct watch *watch)
{
    struct decision_log *log = xcalloc(1, sizeof(*log));

    log->watch = watch;
    return log;
}
