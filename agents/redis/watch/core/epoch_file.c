// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Each line is a keyword and its values. The line "end" shows that nothing but names is missing.
 * Unknown lines, and further values at the end of a line, are skipped.
 *
 * The file outlives an upgrade, so its lines keep their form. Some have only the values of their
 * table, in its order. A new line must have NAME=VALUE fields.
 */
#include "agents/redis/watch/core/epoch_file.h"

#include "lib/base/dual_file.h"
#include "lib/base/fields.h"
#include <errno.h>
#include <string.h>

#define MAGIC "redis-ha-epochs"
constexpr int FORMAT_VERSION = 2;
#define UNKNOWN_NAME "-" /* No node can have this name. */

struct stored_line {
    struct protocol_position position;
    uint64_t unused;
};

struct timeline_line {
    struct redis_timeline timeline;
    struct history_epoch history;
};

static const struct field generation_fields[] = {
    FIELD("generation", struct protocol_record, generation),
    {},
};

static const struct field over_fields[] = {
    FIELD("ended", struct protocol_record, ended),
    {},
};

static const struct field served_fields[] = {
    FIELD("served", struct history_record, served_s),
    {},
};

static const struct field stored_fields[] = {
    FIELD("epoch", struct stored_line, position.epoch),
    FIELD("offset", struct stored_line, position.offset),
    FIELD("exact", struct stored_line, position.exact),
    FIELD("unused", struct stored_line, unused),
    FIELD("replid", struct stored_line, position.replid.byte),
    {},
};

static const struct field timeline_fields[] = {
    FIELD("epoch", struct timeline_line, timeline.epoch),
    FIELD("primary", struct timeline_line, timeline.primary),
    FIELD("begin", struct timeline_line, timeline.begin),
    FIELD("from", struct timeline_line, timeline.from),
    FIELD("cause", struct timeline_line, history.promotion.cause,
          FIELD_KEYWORDS(redis_cause_names)),
    FIELD("time", struct timeline_line, history.promotion.unix_s),
    FIELD("replid", struct timeline_line, timeline.replid.byte),
    FIELD("downtime", struct timeline_line, history.promotion.downtime_ms),
    FIELD("keys", struct timeline_line, history.promotion.keys),
    FIELD("until", struct timeline_line, history.promotion.until_s),
    FIELD("last-offset", struct timeline_line, history.last_offset.offset),
    FIELD("shared", struct timeline_line, history.last_offset.shared_s),
    FIELD("last", struct timeline_line, history.last_offset.last_s),
    FIELD("last-keys", struct timeline_line, history.last_offset.keys),
    {},
};

static const struct field held_fields[] = {
    FIELD("node", struct redis_holder, node),
    FIELD("epoch", struct redis_holder, epoch),
    FIELD("written-off", struct redis_holder, written_off),
    {},
};

static const struct field totals_fields[] = {
    FIELD("epoch", struct redis_totals, epoch),
    FIELD("failovers", struct redis_totals, failovers),
    FIELD("switchovers", struct redis_totals, switchovers),
    FIELD("downtime", struct redis_totals, downtime_ms),
    {},
};

/* This line follows the timeline of a synchronous epoch. */
static const struct field quorum_fields[] = {
    FIELD("parent", struct redis_timeline, parent, .is_required = true),
    FIELD("durable", struct redis_timeline, is_durable, .is_required = true),
    FIELD("proof", struct redis_timeline, proof, .is_required = true),
    FIELD_LIST("server", struct redis_timeline, servers.node, servers.count, .is_required = true),
    FIELD("retraction", struct redis_timeline, trusts_retraction, .omits_zero = true),
    FIELD("given-up", struct redis_timeline, given_up, .omits_zero = true),
    {},
};

/* This line follows the other lines of a timeline. */
static const struct field resumption_fields[] = {
    FIELD("epoch", struct redis_resumption, epoch, .is_required = true),
    FIELD("from", struct redis_resumption, from.epoch, .is_required = true),
    FIELD("offset", struct redis_resumption, from.offset, .is_required = true),
    {},
};

/* This line follows the timeline of an upstream. */
static const struct field upstream_fields[] = {
    FIELD("id", struct redis_timeline, upstream, .is_required = true),
    FIELD("final", struct redis_timeline, is_final),
    {},
};

/* This line follows a timeline whose downtime is an upper bound, or is due to an OOM kill or a
 * restore. */
static const struct field outage_fields[] = {
    FIELD("unobserved", struct history_epoch, promotion.is_unobserved),
    FIELD("oom-limit", struct history_epoch, promotion.oom_limit, .omits_zero = true),
    FIELD("restore", struct history_epoch, promotion.is_restore, .omits_zero = true),
    {},
};

static const struct field disconnected_fields[] = {
    FIELD("epoch", struct protocol_record, disconnected_epoch, .is_required = true),
    FIELD("offset", struct protocol_record, disconnected.offset, .is_required = true),
    FIELD("holders", struct protocol_record, disconnected.holders, .is_required = true),
    {},
};

static const struct field vote_fields[] = {
    FIELD("epoch", struct protocol_record, vote.accepted.epoch, .is_required = true),
    FIELD("offset", struct protocol_record, vote.accepted.offset, .is_required = true),
    FIELD("unmarked", struct protocol_record, vote.unmarked),
    {},
};

static const struct field names_fields[] = {
    FIELD("epoch", struct promotion_names, epoch, .is_required = true),
    FIELD("primary", struct promotion_names, primary, .is_required = true),
    FIELD("from", struct promotion_names, from, .is_required = true),
    {},
};

static void replace_name(struct promotion_names *names, const char *name, const char *replacement)
{
    if (str_eq(names->primary, name))
        snprintf(names->primary, sizeof(names->primary), "%s", replacement);
    if (str_eq(names->from, name))
        snprintf(names->from, sizeof(names->from), "%s", replacement);
}

/* ---- Writing ---- */

/* Works like fields_print(), but leaves out the names. No value may contain a space. */
static void print_values(FILE *out, const char *keyword, const struct field *table,
                         const void *record)
{
    cleanup_free char *fields = fields_format(table, record);

    fputs(keyword, out);
    for (const char *sign = strchr(fields, '='); sign; sign = strchr(sign + 1, '='))
        fprintf(out, " %.*s", (int)strcspn(sign + 1, " "), sign + 1);
    fputc('\n', out);
}

char *epoch_file_write(const struct epoch_file *file)
{
    const struct protocol_record *record = &file->protocol;
    char *text = nullptr;
    size_t size;
    FILE *out = xopen_memstream(&text, &size);

    fprintf(out, MAGIC " %d\n", FORMAT_VERSION);
    print_values(out, "generation", generation_fields, record);
    print_values(out, "over", over_fields, record);
    print_values(out, "served", served_fields, &file->history);
    print_values(out, "stored", stored_fields, &(struct stored_line){.position = record->stored});
    for (size_t i = 0; i < record->timeline_count; i++) {
        const struct timeline_line line = {record->timelines[i], file->history.epochs[i]};
        const struct promotion_details *promotion = &line.history.promotion;

        print_values(out, "timeline", timeline_fields, &line);
        if (line.timeline.servers.count)
            fields_print(out, "quorum", quorum_fields, &line.timeline);
        if (line.timeline.upstream)
            fields_print(out, "upstream", upstream_fields, &line.timeline);
        if (line.timeline.resumption.epoch)
            fields_print(out, "resumption", resumption_fields, &line.timeline.resumption);
        if (promotion->is_unobserved || promotion->oom_limit || promotion->is_restore)
            fields_print(out, "outage", outage_fields, &line.history);
    }
    for (size_t i = 0; i < record->holder_count; i++)
        print_values(out, "held", held_fields, &record->holders[i]);
    if (record->disconnected_epoch)
        fields_print(out, "disconnected", disconnected_fields, record);
    print_values(out, "totals", totals_fields, &file->history.totals);
    if (record->vote.is_valid)
        fields_print(out, "vote", vote_fields, record);
    fputs("end\n", out);
    for (size_t i = 0; i < file->names.count; i++) {
        struct promotion_names names = file->names.promotions[i];

        replace_name(&names, "", UNKNOWN_NAME);
        fields_print(out, "names", names_fields, &names);
    }
    xclose_memstream(out);
    return text;
}

/* ---- Reading. These functions return 0 or -EBADMSG. ---- */

/* Parses a line of print_values(), which must have a value for each row of the table. */
static int parse_values(const char *line, const struct field *table, void *record)
{
    cleanup_free char *fields = xstrdup("");

    for (const struct field *field = table; field->name; field++) {
        cleanup_free char *before = steal_pointer(&fields);

        line = strchr(line, ' ');
        if (!line)
            return -EBADMSG;
        line++;
        fields = xasprintf("%s %s=%.*s", before, field->name, (int)strcspn(line, " "), line);
    }
    return fields_parse(fields, table, record);
}

static int parse_timeline(const char *line, struct epoch_file *file)
{
    struct redis_timeline *timelines = file->protocol.timelines;
    struct history_epoch *epochs = file->history.epochs;
    size_t count = file->protocol.timeline_count;
    struct timeline_line parsed = {};

    if (parse_values(line, timeline_fields, &parsed))
        return -EBADMSG;
    if (count == PROTOCOL_TIMELINES) { /* A later release may keep more timelines. */
        count--;
        memmove(timelines, timelines + 1, count * sizeof(*timelines));
        memmove(epochs, epochs + 1, count * sizeof(*epochs));
    }
    timelines[count] = parsed.timeline;
    epochs[count] = parsed.history;
    epochs[count].promotion.epoch = parsed.timeline.epoch;
    file->protocol.timeline_count = count + 1;
    return 0;
}

static int parse_quorum(const char *line, struct protocol_record *record)
{
    struct redis_timeline *timeline;

    if (!record->timeline_count)
        return -EBADMSG;
    timeline = &record->timelines[record->timeline_count - 1];
    if (fields_parse(line, quorum_fields, timeline))
        return -EBADMSG;
    if (timeline->proof > REDIS_PROOF_MISSING)
        timeline->proof = REDIS_PROOF_MISSING;
    return 0;
}

static int parse_resumption(const char *line, struct protocol_record *record)
{
    struct redis_timeline *timeline;

    if (!record->timeline_count)
        return -EBADMSG;
    timeline = &record->timelines[record->timeline_count - 1];
    if (fields_parse(line, resumption_fields, &timeline->resumption))
        return -EBADMSG;
    /* An asynchronous epoch has no line "quorum" that would say so. */
    if (!timeline->servers.count && !timeline->upstream &&
        timeline->resumption.epoch == timeline->epoch)
        timeline->proof = REDIS_PROOF_MISSING;
    return 0;
}

/* Entries beyond REDIS_MEMBERS_MAX are ignored. */
static int parse_holder(const char *line, struct protocol_record *record)
{
    if (record->holder_count == REDIS_MEMBERS_MAX)
        return 0;
    return parse_values(line, held_fields, &record->holders[record->holder_count++]);
}

static int parse_stored(const char *line, struct protocol_record *record)
{
    struct stored_line parsed = {};
    int rc = parse_values(line, stored_fields, &parsed);

    record->stored = parsed.position;
    return rc;
}

/*
 * The vote in a stored file may lack the field `unmarked`. Its node has then written no watermark
 * in any of the epochs, which precede this line.
 */
static int parse_vote(const char *line, struct protocol_record *record)
{
    record->vote.is_valid = true;
    if (record->timeline_count)
        record->vote.unmarked = record->timelines[record->timeline_count - 1].epoch;
    return fields_parse(line, vote_fields, record);
}

static int parse_line(const char *line, struct epoch_file *file)
{
    struct protocol_record *record = &file->protocol;

    if (str_starts(line, "generation "))
        return parse_values(line, generation_fields, record);
    if (str_starts(line, "over "))
        return parse_values(line, over_fields, record);
    if (str_starts(line, "served "))
        return parse_values(line, served_fields, &file->history);
    if (str_starts(line, "stored "))
        return parse_stored(line, record);
    if (str_starts(line, "timeline "))
        return parse_timeline(line, file);
    if (str_starts(line, "quorum "))
        return parse_quorum(line, record);
    if (str_starts(line, "upstream ") && record->timeline_count)
        return fields_parse(line, upstream_fields, &record->timelines[record->timeline_count - 1]);
    if (str_starts(line, "resumption "))
        return parse_resumption(line, record);
    if (str_starts(line, "outage ") && record->timeline_count)
        return fields_parse(line, outage_fields, &file->history.epochs[record->timeline_count - 1]);
    if (str_starts(line, "disconnected "))
        return fields_parse(line, disconnected_fields, record);
    if (str_starts(line, "held "))
        return parse_holder(line, record);
    if (str_starts(line, "totals "))
        return parse_values(line, totals_fields, &file->history.totals);
    return str_starts(line, "vote ") ? parse_vote(line, record) : 0;
}

/* Names are only displayed, so a malformed line is skipped. */
static void parse_names(char *lines, struct past_names *names)
{
    while (lines && names->count < PROTOCOL_TIMELINES) {
        struct promotion_names *entry = &names->promotions[names->count];
        const char *line = strsep(&lines, "\n");

        if (!str_starts(line, "names ") || fields_parse(line, names_fields, entry))
            continue;
        replace_name(entry, UNKNOWN_NAME, "");
        names->count++;
    }
}

int epoch_file_read(const char *text, struct epoch_file *file)
{
    cleanup_free char *copy = xstrdup(text);
    char *rest = copy, *line;
    int version;

    memset(file, 0, sizeof(*file));
    if (sscanf(text, MAGIC " %d", &version) != 1)
        return -EBADMSG;
    if (version != FORMAT_VERSION)
        return -EPROTONOSUPPORT;
    while ((line = strsep(&rest, "\n")) && parse_line(line, file) == 0) {
        if (str_eq(line, "end")) {
            parse_names(rest, &file->names);
            return 0;
        }
    }
    memset(file, 0, sizeof(*file));
    return -EBADMSG;
}

int epoch_file_load(const char *path, struct epoch_file *file)
{
    cleanup_free char *text = nullptr;
    int rc = dual_file_read(path, &text);

    return rc ? rc : epoch_file_read(text, file);
}
