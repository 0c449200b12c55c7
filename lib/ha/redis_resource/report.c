// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Formats, parses and requests the report that redis-watch provides. It is text with one line per
 * item, in which enumerations are numbers:
 *
 *     redis-ha-report 1 RESOURCE NODE
 *     state STATE REASON 0 DOWN_SINCE PRIMARY SUCCESSOR SAW_END
 *     node NAME PRESENCE STATUS SINCE UNTIL EPOCH OFFSET PRIORITY HANGS AWAITED - HOST PORT KEYS
 *          IS_INTERIM DATASET_EPOCH DATASET_OFFSET IS_EXACT FILES_MISSING IS_BARRED
 *     lag SECONDS (of the preceding node, if known)
 *     peer STALLS_RING LONGEST_SILENCE UNHEARD (of the preceding node, if it sends heartbeats)
 *     path NAME=VALUE... (of the preceding node, if it is unreachable; see PATH_FORMAT)
 *     gate STATUS (of the preceding node, unless synchronous mode is off; see gate_status.c)
 *     switchover CANCELED AWAITS_PROMOTE
 *     promotion WHEN CAUSE DOWNTIME LOST FROM TO KEYS KEYS_BEFORE UNTIL LAST
 *     way NODE HOST PORT ERROR LAST_SUCCESS
 *     haproxy NAME
 *     ticks SINCE LATE
 *     certificate UNTIL FILE
 *     foreign ADDRESS
 *     totals FAILOVERS SWITCHOVERS DOWNTIME
 *     compared NODE HAS_REJECTED_WRITES PRIMARY UNKNOWN
 *     differs NODE GROUP COUNT TEXT
 *     heartbeats NODE_DOWN_AFTER EARLY_PROMOTION CAN_BIND NEEDS_MAJORITY HAS_EQUAL_VOTES
 *     obstacle TEXT
 *     end
 *
 * An unknown name is written as `-`. The literal `0` and `-` above are unused fields that release
 * 1.0.0 expects. Unknown lines and extra fields are ignored, so that a later release can add them.
 * An unknown enumeration value is read as 0, except that an unknown STATE invalidates the report.
 */
#include "lib/ha/redis_resource/report.h"

#include "config.h"
#include "lib/base/util.h"
#include <errno.h>
#include <inttypes.h>
#include <string.h>

#define TEXT_VERSION 1

/* Beyond this size, differences are only counted, so that the report fits in REPORT_TEXT_MAX. */
#define DETAILS_MAX (REPORT_TEXT_MAX / 2)

/* This keyword introduces an endpoint probe. It is part of the wire format of release 1.0.0. */
#define KEYWORD_ENDPOINT "way"

#define VOTE_FORMAT   "vote state=%d last-copy=%d busy=%d"
#define QUORUM_FORMAT "quorum servers=%" PRIu32 " durable=%d"
#define PATH_FORMAT   "path blocked=%u unfit=%u as_primary=%d inbound=%d outbound=%d port=%d host="

const char *const report_status_names[] = {
    [PROTOCOL_STATUS_DOWN] = "down",       [PROTOCOL_STATUS_LOADING] = "loading",
    [PROTOCOL_STATUS_PRIMARY] = "primary", [PROTOCOL_STATUS_PAUSED] = "paused",
    [PROTOCOL_STATUS_REPLICA] = "replica", [PROTOCOL_STATUS_SYNCING] = "syncing",
    [PROTOCOL_STATUS_SEALED] = "waiting",  [PROTOCOL_STATUS_DISCONNECTED] = "disconnected",
};

const struct report_node *report_find(const struct report *report, const char *name)
{
    for (size_t i = 0; i < report->node_count; i++) {
        if (str_eq(report->nodes[i].name, name))
            return &report->nodes[i];
    }
    return NULL;
}

bool report_is_handover(enum redis_cause cause)
{
    return cause == REDIS_CAUSE_MOVED || cause == REDIS_CAUSE_FULL || cause == REDIS_CAUSE_GATE ||
           cause == REDIS_CAUSE_RECONFIGURED || cause == REDIS_CAUSE_UNREACHABLE;
}

static const char *name_or_dash(const char *name)
{
    return *name ? name : "-";
}

static void write_node(FILE *out, const struct report_node *node)
{
    fprintf(out, "node %s %d %d %" PRIu64 " %" PRIu64 " %" PRIu64 " %" PRIu64 " %" PRIu32,
            node->name, node->presence, node->status, node->since_s, node->until_s, node->epoch,
            node->offset, node->priority);
    fprintf(out, " %d %d - %s %d %" PRIu64 " %d", node->is_hung, node->awaited,
            name_or_dash(node->host), node->port, node->keys, node->is_interim);
    fprintf(out, " %" PRIu64 " %" PRIu64 " %d %d %d\n", node->dataset.epoch, node->dataset.offset,
            node->dataset.is_exact, node->dataset.files_missing, node->dataset.rejects_commands);
    if (node->lag_s >= 0)
        fprintf(out, "lag %" PRId64 "\n", node->lag_s);
    if (node->peer.sends_heartbeats)
        fprintf(out, "peer %d %" PRIu32 " %s\n", node->peer.stalls_ring,
                node->peer.longest_silence_ms, name_or_dash(node->peer.unheard));
    if (node->path.blocked || node->path.unfit)
        fprintf(out, PATH_FORMAT "%s\n", node->path.blocked, node->path.unfit,
                node->path.is_unfit_as_primary, node->path.is_inbound, node->path.is_outbound,
                node->path.port, name_or_dash(node->path.host));
    if (node->vote || node->is_last_copy || node->is_busy)
        fprintf(out, VOTE_FORMAT "\n", node->vote, node->is_last_copy, node->is_busy);
    if (node->gate.state != GATE_OFF) {
        cleanup_free char *gate = gate_status_write(&node->gate);

        fprintf(out, "gate %s\n", gate);
    }
}

static void write_heartbeats(FILE *out, const struct report_heartbeats *heartbeats)
{
    if (heartbeats->is_known)
        fprintf(out, "heartbeats %" PRIu32 " %d %d %d %d\n", heartbeats->node_down_after_ms,
                heartbeats->early_promotion, heartbeats->can_bind, heartbeats->needs_majority,
                heartbeats->has_equal_votes);
}

void report_write_comparison(FILE *out, const char *node, const struct report_comparison *result)
{
    if (!result->has_rejected_writes && !*result->primary)
        return;
    fprintf(out, "compared %s %d %s %u\n", node, result->has_rejected_writes,
            name_or_dash(result->primary), result->unknown);
    for (int group = 0; group < REPORT_GROUPS; group++) {
        const struct report_differences *found = &result->groups[group];

        if (found->count)
            fprintf(out, "differs %s %d %" PRIu32 " %s\n", node, group, found->count,
                    ftell(out) < DETAILS_MAX ? found->text : "details omitted");
    }
}

char *report_write(const struct report *report)
{
    char *text = NULL;
    size_t size;
    FILE *out = open_memstream(&text, &size);

    if (!out)
        abort();
    fprintf(out, "redis-ha-report %d %s %s\n", TEXT_VERSION, report->resource, report->node);
    fprintf(out, "state %d %d 0 %" PRIu64 " %s %s %d\n", report->state, report->reason,
            report->down_since_s, name_or_dash(report->primary), name_or_dash(report->successor),
            report->is_down_since_exact);
    for (size_t i = 0; i < report->node_count; i++)
        write_node(out, &report->nodes[i]);
    fprintf(out, "switchover %" PRIu32 " %d\n", report->canceled_switchovers,
            report->awaits_promote);
    for (size_t i = 0; i < report->promotion_count; i++) {
        const struct report_promotion *promotion = &report->promotions[i];

        fprintf(out, "promotion %" PRIu64 " %d %" PRIu32 " %" PRId64 " %s %s", promotion->when_s,
                promotion->cause, promotion->downtime_ms, promotion->lost,
                name_or_dash(promotion->from), promotion->to);
        fprintf(out, " %" PRIu64 " %" PRIu64 " %" PRIu64 " %" PRIu64 " proof=%d\n", promotion->keys,
                promotion->keys_before, promotion->until_s, promotion->last_s, promotion->proof);
    }
    for (size_t i = 0; i < report->endpoint_count; i++)
        fprintf(out, KEYWORD_ENDPOINT " %s %s %d %d %" PRIu64 "\n", report->endpoints[i].node,
                report->endpoints[i].host, report->endpoints[i].port, report->endpoints[i].error,
                report->endpoints[i].last_success_s);
    fprintf(out, "ticks %" PRIu64 " %" PRId64 "\n", report->ticks_since_s, report->late_ms);
    fprintf(out, "certificate %" PRIu64 " %s\nhaproxy %s\n", report->certificate_s,
            name_or_dash(report->certificate), name_or_dash(report->haproxy));
    for (size_t i = 0; i < report->foreign_count; i++)
        fprintf(out, "foreign %s\n", report->foreign[i]);
    if (report->has_totals)
        fprintf(out, "totals %" PRIu64 " %" PRIu64 " %" PRIu64 "\n", report->totals.failovers,
                report->totals.switchovers, report->totals.downtime_ms);
    for (size_t i = 0; i < report->node_count; i++)
        report_write_comparison(out, report->nodes[i].name, &report->nodes[i].comparison);
    if (report->quorum_servers)
        fprintf(out, QUORUM_FORMAT "\n", report->quorum_servers, report->is_durable);
    write_heartbeats(out, &report->heartbeats);
    if (*report->obstacle)
        fprintf(out, "obstacle %s\n", report->obstacle);
    fputs("end", out);
    if (fclose(out))
        abort();
    return text;
}

static void clear_unknown(char *name)
{
    if (str_eq(name, "-"))
        *name = '\0';
}

static int enum_or_zero(int value, size_t count)
{
    return value >= 0 && value < (int)count ? value : 0;
}

/*
 * Parses the `state` line. This function and the following ones return false if their line is
 * malformed.
 */
static bool read_state(const char *line, struct report *report)
{
    int state, reason, saw_end = 0;

    if (sscanf(line, "state %d %d %*d %" SCNu64 " %63s %63s %d", &state, &reason,
               &report->down_since_s, report->primary, report->successor, &saw_end) < 4)
        return false;
    clear_unknown(report->primary);
    clear_unknown(report->successor);
    report->is_down_since_exact = saw_end;
    report->state = (enum report_state)state;
    report->reason = (enum rank_reason)enum_or_zero(reason, RANK_REASON_LOAD_ERRORS + 1);
    return state >= 0 && state < REPORT_STATES;
}

static bool read_node(const char *line, struct report *report)
{
    struct report_node *node = &report->nodes[report->node_count];
    int presence, status, hangs, awaited;
    int is_interim = 0, is_exact = 0, files_missing = 0, is_barred = 0;

    if (report->node_count == ARRAY_SIZE(report->nodes))
        return true;
    if (sscanf(line,
               "node %63s %d %d %" SCNu64 " %" SCNu64 " %" SCNu64 " %" SCNu64 " %" SCNu32
               " %d %d %*s %255s %d %" SCNu64 " %d %" SCNu64 " %" SCNu64 " %d %d %d",
               node->name, &presence, &status, &node->since_s, &node->until_s, &node->epoch,
               &node->offset, &node->priority, &hangs, &awaited, node->host, &node->port,
               &node->keys, &is_interim, &node->dataset.epoch, &node->dataset.offset, &is_exact,
               &files_missing, &is_barred) < 12)
        return false;
    clear_unknown(node->host);
    node->presence = (enum report_presence)enum_or_zero(presence, REPORT_PRESENCES);
    node->status = (enum protocol_status)enum_or_zero(status, ARRAY_SIZE(report_status_names));
    node->lag_s = -1;
    node->is_hung = hangs;
    node->awaited = awaited;
    node->is_interim = is_interim;
    node->dataset.is_exact = is_exact;
    node->dataset.files_missing = files_missing;
    node->dataset.rejects_commands = is_barred;
    report->node_count++;
    return true;
}

static bool read_lag(const char *line, struct report *report)
{
    return report->node_count &&
           sscanf(line, "lag %" SCNd64, &report->nodes[report->node_count - 1].lag_s) == 1;
}

static bool read_peer(const char *line, struct report *report)
{
    struct report_peer peer = {.sends_heartbeats = true};
    int stalls_ring;

    if (!report->node_count)
        return false;
    if (sscanf(line, "peer %d %" SCNu32 " %63s", &stalls_ring, &peer.longest_silence_ms,
               peer.unheard) != 3)
        return false;
    peer.stalls_ring = stalls_ring;
    clear_unknown(peer.unheard);
    report->nodes[report->node_count - 1].peer = peer;
    return true;
}

static bool read_path(const char *line, struct report *report)
{
    struct report_path path = {0};
    int as_primary, inbound, outbound;

    if (!report->node_count)
        return false;
    if (sscanf(line, PATH_FORMAT "%255s", &path.blocked, &path.unfit, &as_primary, &inbound,
               &outbound, &path.port, path.host) != 7)
        return false;
    path.is_unfit_as_primary = as_primary;
    path.is_inbound = inbound;
    path.is_outbound = outbound;
    clear_unknown(path.host);
    report->nodes[report->node_count - 1].path = path;
    return true;
}

static bool read_vote(const char *line, struct report *report)
{
    int vote, is_last_copy, is_busy = 0;

    if (!report->node_count || sscanf(line, VOTE_FORMAT, &vote, &is_last_copy, &is_busy) < 2)
        return false;
    report->nodes[report->node_count - 1].vote = (enum report_vote)enum_or_zero(vote, REPORT_VOTES);
    report->nodes[report->node_count - 1].is_last_copy = is_last_copy;
    report->nodes[report->node_count - 1].is_busy = is_busy;
    return true;
}

static bool read_quorum(const char *line, struct report *report)
{
    int is_durable;

    if (sscanf(line, QUORUM_FORMAT, &report->quorum_servers, &is_durable) != 2)
        return false;
    report->is_durable = is_durable;
    return true;
}

static bool read_gate(const char *line, struct report *report)
{
    return report->node_count &&
           gate_status_read(line + strlen("gate "), &report->nodes[report->node_count - 1].gate);
}

static bool read_heartbeats(const char *line, struct report_heartbeats *heartbeats)
{
    int early_promotion, can_bind, needs_majority, has_equal_votes;

    if (sscanf(line, "heartbeats %" SCNu32 " %d %d %d %d", &heartbeats->node_down_after_ms,
               &early_promotion, &can_bind, &needs_majority, &has_equal_votes) != 5)
        return false;
    heartbeats->is_known = true;
    heartbeats->early_promotion = early_promotion;
    heartbeats->can_bind = can_bind;
    heartbeats->needs_majority = needs_majority;
    heartbeats->has_equal_votes = has_equal_votes;
    return true;
}

static bool read_switchover(const char *line, struct report *report)
{
    int awaits_promote;

    if (sscanf(line, "switchover %" SCNu32 " %d", &report->canceled_switchovers, &awaits_promote) <
        2)
        return false;
    report->awaits_promote = awaits_promote;
    return true;
}

static bool read_promotion(const char *line, struct report *report)
{
    struct report_promotion *first = report->promotions, *promotion;
    int cause, proof = 0;

    if (report->promotion_count == ARRAY_SIZE(report->promotions))
        memmove(first, first + 1, --report->promotion_count * sizeof(*first));
    promotion = &first[report->promotion_count];
    if (sscanf(line,
               "promotion %" SCNu64 " %d %" SCNu32 " %" SCNd64 " %63s %63s %" SCNu64 " %" SCNu64
               " %" SCNu64 " %" SCNu64 " proof=%d",
               &promotion->when_s, &cause, &promotion->downtime_ms, &promotion->lost,
               promotion->from, promotion->to, &promotion->keys, &promotion->keys_before,
               &promotion->until_s, &promotion->last_s, &proof) < 6)
        return false;
    clear_unknown(promotion->from);
    promotion->cause = (enum redis_cause)enum_or_zero(cause, REDIS_CAUSE_LAST + 1);
    promotion->proof = (enum redis_proof)enum_or_zero(proof, REDIS_PROOF_MISSING + 1);
    /* A redis-watch of 1.0.0 reports 0 whenever it knows of no loss. */
    if (promotion->lost == 0 && !promotion->proof && !report_is_handover(promotion->cause))
        promotion->lost = -1;
    report->promotion_count++;
    return true;
}

static bool read_endpoint(const char *line, struct report *report)
{
    struct report_endpoint_probe *probe = &report->endpoints[report->endpoint_count];

    if (report->endpoint_count == ARRAY_SIZE(report->endpoints))
        return true;
    report->endpoint_count++;
    return sscanf(line, KEYWORD_ENDPOINT " %63s %63s %d %d %" SCNu64, probe->node, probe->host,
                  &probe->port, &probe->error, &probe->last_success_s) == 5;
}

static void read_foreign(const char *line, struct report *report)
{
    if (report->foreign_count < ARRAY_SIZE(report->foreign) &&
        sscanf(line, "foreign %63s", report->foreign[report->foreign_count]) == 1)
        report->foreign_count++;
}

static bool read_totals(const char *line, struct report *report)
{
    struct redis_totals *totals = &report->totals;

    report->has_totals = sscanf(line, "totals %" SCNu64 " %" SCNu64 " %" SCNu64, &totals->failovers,
                                &totals->switchovers, &totals->downtime_ms) == 3;
    return report->has_totals;
}

void report_read_comparison(const char *line, struct report_comparison *result)
{
    struct report_differences found = {0};
    int has_rejected_writes, group;

    if (sscanf(line, "compared %*s %d %63s %u", &has_rejected_writes, result->primary,
               &result->unknown) == 3) {
        result->has_rejected_writes = has_rejected_writes;
        clear_unknown(result->primary);
    }
    if (sscanf(line, "differs %*s %d %" SCNu32 " %199[ -~]", &group, &found.count, found.text) != 3)
        return;
    if (group >= 0 && group < REPORT_GROUPS)
        result->groups[group] = found;
}

static void read_comparison(const char *line, struct report *report)
{
    char name[REPORT_NAME_SIZE] = "";

    (void)sscanf(line, "%*s %63s", name);
    for (size_t i = 0; i < report->node_count; i++) {
        if (str_eq(report->nodes[i].name, name))
            report_read_comparison(line, &report->nodes[i].comparison);
    }
}

static int read_header(const char *line, struct report *report)
{
    int version;

    if (!line || sscanf(line, "redis-ha-report %d", &version) != 1)
        return -EBADMSG;
    if (version != TEXT_VERSION)
        return -EPROTONOSUPPORT;
    return sscanf(line, "%*s %*s %63s %63s", report->resource, report->node) == 2 ? 0 : -EBADMSG;
}

static bool read_line(const char *line, struct report *report)
{
    if (str_starts(line, "state "))
        return read_state(line, report);
    if (str_starts(line, "node "))
        return read_node(line, report);
    if (str_starts(line, "lag "))
        return read_lag(line, report);
    if (str_starts(line, "peer "))
        return read_peer(line, report);
    if (str_starts(line, "path "))
        return read_path(line, report);
    if (str_starts(line, "vote "))
        return read_vote(line, report);
    if (str_starts(line, "quorum "))
        return read_quorum(line, report);
    if (str_starts(line, "gate "))
        return read_gate(line, report);
    if (str_starts(line, "heartbeats "))
        return read_heartbeats(line, &report->heartbeats);
    if (str_starts(line, "switchover "))
        return read_switchover(line, report);
    if (str_starts(line, "promotion "))
        return read_promotion(line, report);
    if (str_starts(line, KEYWORD_ENDPOINT " "))
        return read_endpoint(line, report);
    if (str_starts(line, "certificate "))
        return sscanf(line, "certificate %" SCNu64 " %255s", &report->certificate_s,
                      report->certificate) >= 1;
    if (str_starts(line, "totals "))
        return read_totals(line, report);
    if (str_starts(line, "ticks "))
        return sscanf(line, "ticks %" SCNu64 " %" SCNd64, &report->ticks_since_s,
                      &report->late_ms) == 2;
    if (str_starts(line, "foreign "))
        read_foreign(line, report);
    else if (str_starts(line, "obstacle "))
        (void)sscanf(line, "obstacle %159[ -~]", report->obstacle);
    else if (str_starts(line, "compared ") || str_starts(line, "differs "))
        read_comparison(line, report);
    else
        (void)sscanf(line, "haproxy %63s", report->haproxy);
    return true;
}

int report_read(const char *text, struct report *report)
{
    cleanup_free char *copy = xstrdup(text);
    char *rest = copy, *line;
    int rc;

    *report = (struct report){0};
    rc = read_header(strsep(&rest, "\n"), report);
    if (rc)
        return rc;
    while ((line = strsep(&rest, "\n"))) {
        if (str_eq(line, "end")) {
            clear_unknown(report->certificate);
            clear_unknown(report->haproxy);
            return 0;
        }
        if (!read_line(line, report))
            return -EBADMSG;
    }
    return -EBADMSG;
}

int report_request(const char *resource, const char *request, size_t limit,
                   struct deadline deadline, char **reply)
{
    cleanup_free char *path = xasprintf(RHA_RUN_DIR "/" REPORT_DIRECTORY "/%s.sock", resource);
    cleanup_free char *line = xasprintf("%s\n", request);
    cleanup_close int fd = fd_unix_connect(path);

    if (fd < 0)
        return fd;
    /* redis-watch closes the connection after the reply. */
    return fd_request(fd, line, limit, deadline, reply);
}

int report_query(const char *resource, const char *request, struct deadline deadline,
                 struct report *report)
{
    cleanup_free char *text = NULL;
    struct report received;
    int rc = report_request(resource, request, REPORT_TEXT_MAX, deadline, &text);

    if (rc)
        return rc;
    rc = report_read(text, &received);
    if (rc)
        return rc;
    *report = received;
    return 0;
}
