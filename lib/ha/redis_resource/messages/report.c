// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Formats, parses and requests the report that redis-watch provides. Each line is a keyword and the
 * NAME=VALUE fields of one table below. The line of a node is followed by the other lines about
 * that node, and "end" shows that the report is complete.
 *
 * Unknown lines and fields are skipped, so that a later release can add them. An unknown keyword is
 * read as the enumeration's first value, except that an unknown `state` invalidates the report.
 *
 * Release 3.1.0 cuts a long node name, and repeats it whole in the field that is our alias.
 */
#include "lib/ha/redis_resource/messages/report.h"

#include "config.h"
#include "lib/base/fields.h"
#include "lib/base/socket.h"
#include <errno.h>
#include <string.h>

#define HEADER REPORT_MAGIC "2"

/* Beyond this size, differences are only counted, so that the report fits in REPORT_TEXT_MAX. */
constexpr int DETAILS_MAX = 32768;

static const char *const state_names[] = {
    [REPORT_HAS_PRIMARY] = "has-primary", [REPORT_ELECTING] = "electing",
    [REPORT_BLOCKED] = "blocked",         [REPORT_STANDBY] = "standby",
    [REPORT_NO_QUORUM] = "no-quorum",
};

static const char *const reason_names[] = {
    [RANK_REASON_NONE] = "none",
    [RANK_REASON_NOT_FINAL] = "not-final",
    [RANK_REASON_HOLDER_ABSENT] = "holder-absent",
    [RANK_REASON_AHEAD] = "ahead",
    [RANK_REASON_LAG] = "lag",
    [RANK_REASON_UNRELATED_DATA] = "unrelated-data",
    [RANK_REASON_NO_POSITION] = "no-position",
    [RANK_REASON_NO_CANDIDATE] = "no-candidate",
    [RANK_REASON_FILES_MISSING] = "files-missing",
    [RANK_REASON_NO_PROOF] = "no-proof",
    [RANK_REASON_AOF_INCOMPLETE] = "aof-incomplete",
    [RANK_REASON_DIVERGED] = "diverged",
    [RANK_REASON_LOAD_ERRORS] = "load-errors",
    [RANK_REASON_BEHIND_UPSTREAM] = "behind-upstream",
};

static const char *const presence_names[] = {
    [REPORT_OFFLINE] = "offline",
    [REPORT_SILENT] = "silent",
    [REPORT_PRESENT] = "present",
};

static const char *const vote_names[] = {
    [REPORT_VOTE_COUNTS] = "counts",     [REPORT_VOTE_JOINING] = "joining",
    [REPORT_VOTE_MISSING] = "missing",   [REPORT_VOTE_WRITING_AOF] = "writing-aof",
    [REPORT_VOTE_NO_FSYNC] = "no-fsync", [REPORT_VOTE_INCOMPLETE] = "incomplete",
};

static const char *const group_names[] = {
    [REPORT_GROUP_MODULES] = "modules",   [REPORT_GROUP_USERS] = "users",
    [REPORT_GROUP_SETTINGS] = "settings", [REPORT_GROUP_HARMLESS] = "harmless",
    [REPORT_GROUP_SURPLUS] = "surplus",
};

static const char *const proof_names[] = {
    [REDIS_PROOF_NOT_NEEDED] = "not-needed",
    [REDIS_PROOF_GIVEN] = "given",
    [REDIS_PROOF_MISSING] = "missing",
};

static const struct field header_fields[] = {
    FIELD("resource", struct report, resource, .is_required = true),
    FIELD("node", struct report, node, .is_required = true, .alias = "full-node"),
    FIELD("state", struct report, state, .is_required = true, FIELD_KEYWORDS(state_names)),
    FIELD("reason", struct report, reason, FIELD_KEYWORDS(reason_names)),
    FIELD("primary", struct report, primary, .alias = "full-primary"),
    FIELD("successor", struct report, successor, .alias = "full-successor"),
    FIELD("down-since", struct report, down_since_s),
    FIELD("down-since-exact", struct report, is_down_since_exact),
    FIELD("canceled-switchovers", struct report, canceled_switchovers),
    FIELD("awaits-promote", struct report, awaits_promote),
    FIELD("quorum-servers", struct report, quorum_servers),
    FIELD("durable", struct report, is_durable),
    FIELD("failovers", struct report, totals.failovers, FIELD_IF(struct report, has_totals)),
    FIELD("switchovers", struct report, totals.switchovers, FIELD_IF(struct report, has_totals)),
    FIELD("downtime", struct report, totals.downtime_ms, FIELD_IF(struct report, has_totals)),
    FIELD("write-rate", struct report, write_rate),
    FIELD("ticks-since", struct report, ticks_since_s),
    FIELD("ticks-late", struct report, late_ms),
    FIELD("certificate", struct report, certificate),
    FIELD("certificate-until", struct report, certificate_s),
    FIELD("haproxy", struct report, haproxy),
    FIELD_LIST("foreign", struct report, foreign, foreign_count),
    FIELD("obstacle", struct report, obstacle),
    FIELD("startup-wait", struct report, startup_wait, FIELD_KEYWORDS(startup_wait_names)),
    FIELD("wait-left", struct report, wait_left_s),
    FIELD("upstream-epoch", struct report, standby.epoch, .omits_zero = true),
    FIELD("retired", struct report, standby.retired.byte),
    FIELD("replacing-epoch", struct report, standby.replacing_epoch, .omits_zero = true),
    {},
};

static const struct field heartbeats_fields[] = {
    FIELD("node-down-after", struct report_heartbeats, node_down_after_ms,
          FIELD_IF(struct report_heartbeats, is_known)),
    FIELD("early-promotion", struct report_heartbeats, early_promotion),
    FIELD("can-bind", struct report_heartbeats, can_bind),
    FIELD("needs-majority", struct report_heartbeats, needs_majority),
    FIELD("equal-votes", struct report_heartbeats, has_equal_votes),
    {},
};

static const struct field node_fields[] = {
    FIELD("name", struct report_node, name, .is_required = true, .alias = "full-name"),
    FIELD("presence", struct report_node, presence, FIELD_KEYWORDS(presence_names)),
    FIELD("status", struct report_node, status, FIELD_KEYWORDS(report_status_names)),
    FIELD("since", struct report_node, since_s),
    FIELD("until", struct report_node, until_s),
    FIELD("epoch", struct report_node, epoch),
    FIELD("offset", struct report_node, offset),
    FIELD("priority", struct report_node, priority),
    FIELD("host", struct report_node, host),
    FIELD("port", struct report_node, port),
    FIELD("keys", struct report_node, keys),
    FIELD("lag", struct report_node, lag_s),
    FIELD("vote", struct report_node, vote, FIELD_KEYWORDS(vote_names)),
    FIELD("no-fsync", struct report_node, lacks_fsync, .omits_zero = true),
    FIELD("no-aof", struct report_node, lacks_aof, .omits_zero = true),
    FIELD("hung", struct report_node, is_hung),
    FIELD("awaited", struct report_node, awaited),
    FIELD("interim", struct report_node, is_interim),
    FIELD("busy", struct report_node, is_busy),
    FIELD("disk-wait", struct report_node, awaits_disk),
    FIELD("last-copy", struct report_node, is_last_copy),
    FIELD("set-aside", struct report_node, set_aside_epoch),
    FIELD("damaged", struct report_node, damaged),
    FIELD("repairs", struct report_node, failing_repairs, .omits_zero = true),
    FIELD("load-done", struct report_node, progress.done),
    FIELD("load-total", struct report_node, progress.total),
    {},
};

static const struct field dataset_fields[] = {
    FIELD("epoch", struct report_dataset, epoch),
    FIELD("offset", struct report_dataset, offset),
    FIELD("exact", struct report_dataset, is_exact),
    FIELD("files-missing", struct report_dataset, files_missing),
    FIELD("rejects-commands", struct report_dataset, rejects_commands),
    {},
};

static const struct field peer_fields[] = {
    FIELD("sends-heartbeats", struct report_peer, sends_heartbeats),
    FIELD("stalls-ring", struct report_peer, stalls_ring),
    FIELD("longest-silence", struct report_peer, longest_silence_ms),
    FIELD("unheard", struct report_peer, unheard, .alias = "full-unheard"),
    FIELD("broken-link", struct report_peer, broken_link, .alias = "full-broken-link"),
    FIELD("resigned", struct report_peer, has_resigned),
    FIELD("loss", struct report_peer, loss_percent, .omits_zero = true),
    FIELD("loss-at", struct report_peer, loss_suspect, .alias = "full-loss-at"),
    {},
};

static const struct field path_fields[] = {
    FIELD("blocked", struct report_path, blocked),
    FIELD("unfit", struct report_path, unfit),
    FIELD("as-primary", struct report_path, is_unfit_as_primary),
    FIELD("inbound", struct report_path, is_inbound),
    FIELD("outbound", struct report_path, is_outbound),
    FIELD("host", struct report_path, host),
    FIELD("port", struct report_path, port),
    {},
};

static const struct field compared_fields[] = {
    FIELD("rejected-writes", struct report_comparison, has_rejected_writes),
    FIELD("primary", struct report_comparison, primary, .alias = "full-primary"),
    FIELD("unknown", struct report_comparison, unknown),
    {},
};

struct differs_line {
    enum report_group group;
    struct report_differences found;
};

static const struct field differs_fields[] = {
    FIELD("group", struct differs_line, group, .is_required = true, FIELD_KEYWORDS(group_names)),
    FIELD("count", struct differs_line, found.count),
    FIELD("text", struct differs_line, found.text),
    {},
};

static const struct field promotion_fields[] = {
    FIELD("time", struct report_promotion, when_s),
    FIELD("from", struct report_promotion, from, .alias = "full-from"),
    FIELD("to", struct report_promotion, to, .alias = "full-to"),
    FIELD("cause", struct report_promotion, cause, FIELD_KEYWORDS(redis_cause_names)),
    FIELD("proof", struct report_promotion, proof, FIELD_KEYWORDS(proof_names)),
    FIELD("downtime", struct report_promotion, downtime_ms),
    FIELD("unobserved", struct report_promotion, is_unobserved),
    FIELD("lost", struct report_promotion, lost),
    FIELD("keys", struct report_promotion, keys),
    FIELD("keys-before", struct report_promotion, keys_before),
    FIELD("until", struct report_promotion, until_s),
    FIELD("last", struct report_promotion, last_s),
    FIELD("oom-limit", struct report_promotion, oom_limit, .omits_zero = true),
    FIELD("restore", struct report_promotion, is_restore, .omits_zero = true),
    {},
};

static const char *const port_use_names[] = {
    [REPORT_PORT_UNKNOWN] = "unknown",
    [REPORT_PORT_WRITES] = "writes",
    [REPORT_PORT_READS] = "reads",
};

static const struct field endpoint_fields[] = {
    FIELD("node", struct report_endpoint_probe, node, .alias = "full-node"),
    FIELD("host", struct report_endpoint_probe, host),
    FIELD("port", struct report_endpoint_probe, port),
    FIELD("error", struct report_endpoint_probe, error, .is_required = true),
    FIELD("last-success", struct report_endpoint_probe, last_success_s),
    FIELD("use", struct report_endpoint_probe, use, FIELD_KEYWORDS(port_use_names),
          .omits_zero = true),
    {},
};

const struct report_node *report_find(const struct report *report, const char *name)
{
    for (size_t i = 0; i < report->node_count; i++) {
        if (str_eq(report->nodes[i].name, name))
            return &report->nodes[i];
    }
    return nullptr;
}

bool report_is_handover(enum redis_cause cause)
{
    return cause == REDIS_CAUSE_MOVED || cause == REDIS_CAUSE_FULL || cause == REDIS_CAUSE_GATE ||
           cause == REDIS_CAUSE_RECONFIGURED || cause == REDIS_CAUSE_UNREACHABLE;
}

/* ---- Writing ---- */

void report_write_comparison(FILE *out, const struct report_comparison *result)
{
    if (!result->has_rejected_writes && !*result->primary)
        return;
    fields_print(out, "compared", compared_fields, result);
    for (enum report_group group = 0; group < REPORT_GROUPS; group++) {
        struct differs_line line = {group, result->groups[group]};

        if (ftell(out) >= DETAILS_MAX)
            snprintf(line.found.text, sizeof(line.found.text), "details omitted");
        if (line.found.count)
            fields_print(out, "differs", differs_fields, &line);
    }
}

static void write_node(FILE *out, const char *keyword, const struct report_node *node)
{
    cleanup_free char *gate = gate_status_write(&node->gate);

    fields_print(out, keyword, node_fields, node);
    fields_print(out, "dataset", dataset_fields, &node->dataset);
    fields_print(out, "peer", peer_fields, &node->peer);
    fields_print(out, "info", info_values_fields, &node->info);
    if (node->oom.limit)
        fields_print(out, "oom", oom_kills_fields, &node->oom);
    if (node->file_loss.since_s)
        fields_print(out, "lost", file_loss_fields, &node->file_loss);
    if (node->path.blocked || node->path.unfit)
        fields_print(out, "path", path_fields, &node->path);
    if (*node->upstream.address)
        fields_print(out, "upstream", upstream_status_fields, &node->upstream);
    if (*node->tested.address)
        fields_print(out, "tested", upstream_status_fields, &node->tested);
    fprintf(out, "gate %s\n", gate);
    report_write_comparison(out, &node->comparison);
}

char *report_write(const struct report *report)
{
    char *text = nullptr;
    size_t size;
    FILE *out = xopen_memstream(&text, &size);

    fields_print(out, HEADER, header_fields, report);
    if (report->heartbeats.is_known)
        fields_print(out, "heartbeats", heartbeats_fields, &report->heartbeats);
    for (size_t i = 0; i < report->proxy_count; i++)
        write_node(out, "proxy", &report->proxies[i]);
    for (size_t i = 0; i < report->node_count; i++)
        write_node(out, "node", &report->nodes[i]);
    for (size_t i = 0; i < report->promotion_count; i++)
        fields_print(out, "promotion", promotion_fields, &report->promotions[i]);
    for (size_t i = 0; i < report->endpoint_count; i++)
        fields_print(out, "probe", endpoint_fields, &report->endpoints[i]);
    fputs("end", out);
    xclose_memstream(out);
    return text;
}

/* ---- Reading. The functions for single lines return 0 or -EBADMSG. ---- */

void report_read_comparison(const char *line, struct report_comparison *result)
{
    struct differs_line parsed = {};

    if (str_starts(line, "compared "))
        (void)fields_parse(line, compared_fields, result);
    else if (str_starts(line, "differs ") && fields_parse(line, differs_fields, &parsed) == 0)
        result->groups[parsed.group] = parsed.found;
}

static int read_node(const char *line, struct report_node *nodes, size_t *count, size_t max)
{
    struct report_node *node = &nodes[*count];

    if (*count == max)
        return -EBADMSG;
    ++*count;
    node->lag_s = -1;
    return fields_parse(line, node_fields, node);
}

static int read_node_details(const char *line, struct report_node *node)
{
    if (str_starts(line, "dataset "))
        return fields_parse(line, dataset_fields, &node->dataset);
    if (str_starts(line, "upstream "))
        return fields_parse(line, upstream_status_fields, &node->upstream);
    if (str_starts(line, "tested "))
        return fields_parse(line, upstream_status_fields, &node->tested);
    if (str_starts(line, "peer "))
        return fields_parse(line, peer_fields, &node->peer);
    if (str_starts(line, "info "))
        return fields_parse(line, info_values_fields, &node->info);
    if (str_starts(line, "oom "))
        return fields_parse(line, oom_kills_fields, &node->oom);
    if (str_starts(line, "lost "))
        return fields_parse(line, file_loss_fields, &node->file_loss);
    if (str_starts(line, "path "))
        return fields_parse(line, path_fields, &node->path);
    if (str_starts(line, "gate "))
        return gate_status_read(line + strlen("gate "), &node->gate) ? 0 : -EBADMSG;
    report_read_comparison(line, &node->comparison);
    return 0;
}

/* A later release may report more promotions, of which the oldest are dropped. */
static int read_promotion(const char *line, struct report *report)
{
    struct report_promotion *first = report->promotions;

    if (report->promotion_count == ARRAY_SIZE(report->promotions))
        memmove(first, first + 1, --report->promotion_count * sizeof(*first));
    first[report->promotion_count] = (struct report_promotion){.lost = -1};
    return fields_parse(line, promotion_fields, &first[report->promotion_count++]);
}

static int read_line(const char *line, struct report *report)
{
    if (str_starts(line, HEADER " "))
        return fields_parse(line, header_fields, report);
    if (str_starts(line, "heartbeats "))
        return fields_parse(line, heartbeats_fields, &report->heartbeats);
    if (str_starts(line, "node "))
        return read_node(line, report->nodes, &report->node_count, ARRAY_SIZE(report->nodes));
    if (str_starts(line, "proxy "))
        return read_node(line, report->proxies, &report->proxy_count, ARRAY_SIZE(report->proxies));
    if (str_starts(line, "promotion "))
        return read_promotion(line, report);
    if (str_starts(line, "probe ") && report->endpoint_count < ARRAY_SIZE(report->endpoints))
        return fields_parse(line, endpoint_fields, &report->endpoints[report->endpoint_count++]);
    if (report->node_count)
        return read_node_details(line, &report->nodes[report->node_count - 1]);
    /* The proxies precede the servers. */
    return report->proxy_count ? read_node_details(line, &report->proxies[report->proxy_count - 1])
                               : 0;
}

int report_read(const char *text, struct report *report)
{
    cleanup_free char *copy = xstrdup(text);
    char *rest = copy, *line;

    *report = (struct report){};
    if (!str_starts(text, REPORT_MAGIC) || !strchr(text, '\n'))
        return -EBADMSG;
    if (!str_starts(text, HEADER " "))
        return -EPROTONOSUPPORT;
    while ((line = strsep(&rest, "\n")) && read_line(line, report) == 0) {
        if (str_eq(line, "end"))
            return 0;
    }
    return -EBADMSG;
}

/* ---- Requesting ---- */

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
    cleanup_free char *text = nullptr;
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
