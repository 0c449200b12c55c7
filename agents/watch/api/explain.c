// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * What the protocol decided, in words: each change of a decision for the watch's log, and the state
 * of this moment for the exit reason of a monitor.
 */
#include "watch/core/watch.h"

#include "findings/findings.h"
#include "lib/base/log.h"
#include <inttypes.h>
#include <time.h>

#define TEXT_SIZE  256
#define LASTING_MS 5000 /* any change of the primary has states that pass sooner */

/* What is logged when it changes. */
struct decision {
    bool election;
    uint32_t leader;        /* node id; 0: there is no sound primary */
    uint64_t leaderless_ms; /* since when; 0: there is a sound primary */
    uint64_t early_ms;      /* since when another leads before Pacemaker has promoted it; 0 */
    struct rank_result rank;
    enum protocol_role role;
    unsigned pause;
    uint64_t paused_ms; /* since when; 0: there is no reason to pause */
    bool leads;         /* our server */
    enum member_server server;
};

static struct decision last; /* after the last event */

/* ---- the log ---- */

static void time_text(uint64_t unix_s, char *text, size_t size)
{
    time_t when = (time_t)unix_s;
    struct tm parts;

    if (!localtime_r(&when, &parts) || !strftime(text, size, "%b %d %H:%M:%S", &parts))
        text[0] = '\0';
}

/* Writes of a former primary that this promotion of the record lacks. */
static void log_lost(const struct watch *watch, size_t at)
{
    const struct redis_timeline *former = &watch->protocol.record.timelines[at - 1];
    uint64_t bytes = history_lost(&watch->protocol.record, at);
    char since[32], until[32];

    time_text(former->last_offset.shared_s, since, sizeof(since));
    time_text(former->last_offset.last_s, until, sizeof(until));
    if (former->last_offset.shared_s)
        log_warning("writes were dropped: %" PRIu64 " bytes of the replication stream, which %s "
                    "took from %s to %s; the next primary does not have them",
                    bytes, watch_node_name(watch, former->primary), since, until);
    else
        log_warning("writes were dropped: %" PRIu64 " bytes of the replication stream or more, "
                    "which %s took last; the next primary does not have them",
                    bytes, watch_node_name(watch, former->primary));
}

static const char *const role_texts[] = {
    [PROTOCOL_REPLICA] = "follows",
    [PROTOCOL_SEALED] = "is sealed: it follows nobody",
    [PROTOCOL_PRIMARY] = "leads",
    [PROTOCOL_CLAIMING] = "claims the next epoch",
    [PROTOCOL_PREPARING] = "has the claim, and waits for the end of the old lease",
    [PROTOCOL_PROMOTING] = "takes the role",
    [PROTOCOL_PERSISTING] = "leads, and waits until the others have noted it",
    [PROTOCOL_PAUSING] = "pauses writes for a planned change",
    [PROTOCOL_HANDING_OVER] = "waits until a replica has everything",
    [PROTOCOL_DETACHING] = "gives the role up",
};

static const char *const server_texts[] = {
    [MEMBER_SERVER_UNKNOWN] = "not known yet", [MEMBER_SERVER_GONE] = "gone",
    [MEMBER_SERVER_STOPPED] = "stopped",       [MEMBER_SERVER_HUNG] = "hung",
    [MEMBER_SERVER_LOADING] = "loading",       [MEMBER_SERVER_RESPONDING] = "answering",
};

/* All that is known of the nodes, from which the decision follows. */
static void log_members(const struct watch *watch)
{
    const struct protocol *p = &watch->protocol;

    for_each_member (p, m) {
        log_info("  %s: %s%s%s server %s, %s%s%s%s, epoch %" PRIu64 " offset %" PRIu64
                 ", ended %" PRIu64 ", claim %" PRIu64,
                 m->name, m->in_ring ? "" : "not in the ring, ", m->in_group ? "" : "no watch, ",
                 m->fresh ? "" : "not heard in this ring,", server_texts[m->last.server],
                 m->last.role == MEMBER_ROLE_PRIMARY ? "primary" : "replica",
                 m->last.current ? ", current" : "", m->last.final ? ", final" : "",
                 m->last.writable ? ", open" : "", m->last.epoch, m->last.offset, m->last.ended,
                 m->last.claim);
    }
}

void watch_describe_server(const struct protocol_member *m, const struct redis_state_message *state,
                           struct report_node *node)
{
    /* An agent stops the watch together with its server, so no later status arrives. */
    bool was_stopped = !m->in_group && state->server == MEMBER_SERVER_STOPPED;

    if (!m->in_ring)
        node->presence = REPORT_OFFLINE;
    else
        node->presence = m->in_group && m->fresh ? REPORT_PRESENT : REPORT_SILENT;
    node->status = was_stopped ? PROTOCOL_STATUS_DOWN : state->display.status;
    node->epoch = state->epoch;
    node->offset = state->offset;
    node->priority = state->priority;
    node->keys = state->keys;
    node->is_interim = state->interim;
    node->hangs = state->suspect == m->id || state->server == MEMBER_SERVER_HUNG;
    node->dataset = (struct report_dataset){
        .epoch = state->files_missing ? state->loaded_epoch : state->epoch,
        .offset = state->files_missing ? state->loaded_offset : state->offset,
        .is_exact = state->exact,
        /* A server that lacks its files is unfit too, but it can be forced. */
        .is_barred = !state->eligible && !state->files_missing,
        .files_missing = state->files_missing,
    };
}

const char *watch_successor(const struct watch *watch)
{
    const struct protocol *p = &watch->protocol;
    struct report report = {0};
    const struct report_node *best;

    for_each_member (p, m)
        watch_describe_server(m, &m->last, &report.nodes[report.node_count++]);
    best = report_find_most_data(&report);
    return best ? p->member[best - report.nodes].name : "";
}

/* For who reads crm_mon: a name to type. */
static const char *successor_to_type(const struct watch *watch)
{
    const char *successor = watch_successor(watch);

    return *successor ? successor : "NODE";
}

/* Which folder had newer data. Only the watch on that node knows its redis.conf. */
static const char *find_directory(const struct watch *watch, uint32_t id)
{
    const struct redis_conf *conf = watch->server.conf;

    return id == watch->protocol.config.self && conf ? redis_conf_data_dir(conf) : "`dir`";
}

static void absence_text(const struct watch *watch, uint32_t id, char *text, size_t size)
{
    const struct protocol_member *m = protocol_find_member(&watch->protocol, id);
    const char *node = watch_node_name(watch, id);

    snprintf(
        text, size,
        "start %s%s; lost for good? redis-ha force-promote %s. Nobody leads: %s may have newer "
        "data",
        m && m->in_ring ? "Redis on " : "", node, successor_to_type(watch), node);
}

/* Begins with the way out, since Pacemaker shows only 128 bytes of an exit reason. */
static const char *verdict_text(const struct watch *watch, char *text, size_t size)
{
    const struct rank_result *rank = &watch->protocol.election.rank;
    const char *node = rank->about ? watch_node_name(watch, rank->about) : "another node";
    const char *successor = successor_to_type(watch);

    switch (rank->reason) {
    case RANK_REASON_NONE:
        snprintf(text, size, "nobody was ranked yet");
        break;
    case RANK_REASON_NOT_FINAL:
        snprintf(text, size, "waiting until the position of %s is final", node);
        break;
    case RANK_REASON_HOLDER_ABSENT:
        absence_text(watch, rank->about, text, size);
        break;
    case RANK_REASON_AHEAD:
        snprintf(
            text, size,
            "see why Redis on %s gives no answer or refuses orders, or: redis-ha force-promote %s. "
            "Nobody leads: %s has newer data",
            node, successor, node);
        break;
    case RANK_REASON_LAG:
        snprintf(text, size,
                 "accept the loss: redis-ha force-promote %s. Nobody leads: all are further behind "
                 "than max_lag",
                 successor);
        break;
    case RANK_REASON_UNRELATED_DATA:
        snprintf(text, size,
                 "choose whose data stay: redis-ha force-promote NODE. Nobody leads: data are of "
                 "different origins");
        break;
    case RANK_REASON_NO_POSITION:
        snprintf(text, size,
                 "choose whose data stay: redis-ha force-promote NODE. Nobody leads: AOF does not "
                 "tell whose are newest");
        break;
    case RANK_REASON_FILES_MISSING: {
        cleanup_free char *reason =
            finding_reason(FINDING_DATA_FILES_MISSING, "dir", find_directory(watch, rank->about),
                           "node", node, "successor", successor);

        snprintf(text, size, "%s", reason);
        break;
    }
    case RANK_REASON_NO_CANDIDATE:
        snprintf(text, size,
                 "see replica-priority, or: redis-ha force-promote %s. Nobody leads: no server may",
                 successor);
        break;
    }
    return text;
}

static const char *pause_text(unsigned pause, char *text, size_t size)
{
    /* In the order of the bits of enum protocol_pause. */
    static const char *const reasons[] = {"no lease", "not everybody was heard", "a higher epoch",
                                          "promotion", "planned change"};
    size_t length = (size_t)snprintf(text, size, "%s", pause ? "" : "none");

    for (size_t i = 0; i < ARRAY_SIZE(reasons) && length < size; i++) {
        if (pause >> i & 1)
            length += (size_t)snprintf(text + length, size - length, "%s%s", length ? ", " : "",
                                       reasons[i]);
    }
    return text;
}

static void log_election(const struct watch *watch, const struct decision *now)
{
    const struct protocol *p = &watch->protocol;
    uint64_t newest = protocol_newest_timeline(p)->epoch;

    if (now->election)
        log_notice("no sound primary of epoch %" PRIu64 ": servers are sealed and ranked", newest);
    else if (now->leader)
        log_notice("%s leads epoch %" PRIu64, watch_node_name(watch, now->leader), newest);
    else
        log_notice("nobody is ranked: %s", p->ring.quorate
                                               ? "the primary may be sound, its watch is "
                                                 "silent"
                                               : "no quorum");
    log_members(watch);
}

static void log_verdict(const struct watch *watch, const struct decision *now)
{
    const struct protocol *p = &watch->protocol;
    char text[TEXT_SIZE];

    if (!now->election)
        return;
    if (now->rank.verdict == RANK_DECIDED)
        log_notice("%s shall lead", p->member[now->rank.winner].name);
    else
        log_info("%s", verdict_text(watch, text, sizeof(text)));
    if (now->rank.verdict == RANK_BLOCKED)
        log_members(watch);
}

static struct decision decision_now(const struct protocol *p)
{
    const struct protocol_member *leader = protocol_writable_primary(p);
    struct decision now = {.election = p->election.in_progress,
                           .leader = leader ? leader->id : 0,
                           .rank = p->election.rank,
                           .role = p->role.is,
                           .pause = p->pause.reasons,
                           .leads = protocol_is_primary(p),
                           .server = p->server.state};

    if (!leader)
        now.leaderless_ms = last.leaderless_ms ? last.leaderless_ms : p->now_ms;
    if (leader && leader->last.early)
        now.early_ms = last.early_ms ? last.early_ms : p->now_ms;
    if (p->pause.reasons)
        now.paused_ms = last.paused_ms ? last.paused_ms : p->now_ms;
    return now;
}

void watch_log_changes(const struct watch *watch)
{
    const struct protocol *p = &watch->protocol;
    struct decision now = decision_now(p);
    char text[TEXT_SIZE];

    if (now.election != last.election || now.leader != last.leader)
        log_election(watch, &now);
    if (now.rank.verdict != last.rank.verdict || now.rank.reason != last.rank.reason ||
        now.rank.about != last.rank.about || now.rank.winner != last.rank.winner)
        log_verdict(watch, &now);
    if (now.role != last.role)
        log_info("our server %s", role_texts[now.role]);
    if (now.pause != last.pause)
        log_info("reasons to pause writes: %s", pause_text(now.pause, text, sizeof(text)));
    if (now.server != last.server)
        log_info("the server is %s", server_texts[now.server]);
    if (last.leads && now.server == MEMBER_SERVER_GONE && !watch->history.killed)
        log_error("the primary here ended by itself; see its log and the kernel's");
    if (now.leads && now.server == MEMBER_SERVER_HUNG && now.server != last.server)
        log_error("the primary here gives no answer, say two witnesses");
    if (watch->history.lacks)
        log_lost(watch, watch->history.lacks);
    last = now;
}

/* ---- the answer to a monitor ---- */

static void explain_leaderless(const struct watch *watch, char *why, size_t size)
{
    const struct protocol *p = &watch->protocol;

    if (!protocol_quorate(p))
        snprintf(why, size, "this partition has no quorum");
    else if (!p->election
                  .in_progress) /* the last primary's node is on, and its watch tells nothing */
        absence_text(watch, protocol_newest_timeline(p)->primary, why, size);
    else
        (void)verdict_text(watch, why, size);
}

static bool is_lasting(const struct protocol *p, uint64_t since_ms)
{
    return since_ms && p->now_ms >= since_ms + LASTING_MS;
}

/* Why the server here follows nobody though there is a primary; "" if it may. */
static void explain_waiting(const struct watch *watch, char *why, size_t size)
{
    const struct protocol *p = &watch->protocol;

    if (p->file.failed_ms)
        snprintf(why, size, "%s/%s cannot be written; see disk and rights",
                 watch->context.state_dir, REDIS_WATCH_EPOCHS);
    else if (p->full_sync.failed >= PROTOCOL_SYNC_ATTEMPTS && p->full_sync.node == last.leader)
        snprintf(why, size, "no copy from %s", watch_node_name(watch, p->full_sync.node));
}

enum redis_watch_state watch_state(const struct watch *watch, char *why, size_t size)
{
    const struct protocol *p = &watch->protocol;
    bool decided = p->election.in_progress && p->election.rank.verdict == RANK_DECIDED;

    why[0] = '\0';
    if (p->server.state == MEMBER_SERVER_HUNG)
        return REDIS_WATCH_HUNG;
    if (p->early.promoted) /* deposed, too: it steps down by itself */
        return REDIS_WATCH_EARLY;
    if (protocol_is_deposed(p)) {
        snprintf(why, size, "%s has taken over",
                 watch_node_name(watch, protocol_newest_timeline(p)->primary));
        return REDIS_WATCH_DEPOSED;
    }
    if (protocol_is_primary(p) && is_lasting(p, last.paused_ms)) {
        (void)pause_text(p->pause.reasons, why, size);
        return REDIS_WATCH_PAUSED;
    }
    if (last.early_ms && !is_lasting(p, last.early_ms)) /* Pacemaker still has to promote it */
        return REDIS_WATCH_MOVING;
    if (!last.leaderless_ms) {
        explain_waiting(watch, why, size);
        return REDIS_WATCH_OK;
    }
    if (!decided)
        explain_leaderless(watch, why, size);
    /* With RANK_BLOCKED no server is about to be promoted. */
    if (!is_lasting(p, last.leaderless_ms))
        return p->election.in_progress && p->election.rank.verdict == RANK_BLOCKED
                   ? REDIS_WATCH_OK
                   : REDIS_WATCH_MOVING;
    return decided ? REDIS_WATCH_CHOSEN : REDIS_WATCH_NO_PRIMARY;
}
