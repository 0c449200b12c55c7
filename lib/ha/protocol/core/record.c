// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The text format of the epoch file, which is stored next to the server's data. The final "end"
 * line shows that the file is complete. The keywords are part of the format: "over" is the last
 * ended epoch, and "held" is a holder entry.
 */
#include "lib/ha/protocol/core/events.h"

#include "lib/base/util.h"
#include <errno.h>
#include <inttypes.h>
#include <string.h>

#define MAGIC          "redis-ha-epochs"
#define FORMAT_VERSION 2

const char *const redis_cause_names[] = {
    [REDIS_CAUSE_FIRST] = "first",
    [REDIS_CAUSE_STARTED] = "started",
    [REDIS_CAUSE_MOVED] = "moved",
    [REDIS_CAUSE_CRASHED] = "crashed",
    [REDIS_CAUSE_HUNG] = "hung",
    [REDIS_CAUSE_LOST] = "lost",
    [REDIS_CAUSE_FORCED] = "forced",
    [REDIS_CAUSE_STAYED] = "stayed",
    [REDIS_CAUSE_FULL] = "full",
    [REDIS_CAUSE_DETACHED] = "detached",
    [REDIS_CAUSE_UNREACHABLE] = "unreached",
    [REDIS_CAUSE_KILLED] = "killed",
    [REDIS_CAUSE_GATE] = "gate",
    [REDIS_CAUSE_RECONFIGURED] = "reconfigured",
};

/* Prints a replication ID as 40 hexadecimal digits. */
static void print_replid(FILE *out, const struct redis_replid *replid)
{
    char text[REDIS_REPLID_DIGITS + 1];

    fputs(redis_replid_format(replid, text), out);
}

/* Prints a "timeline" line, and a "quorum" line after that of a synchronous epoch. */
static void print_timeline(FILE *out, const struct redis_timeline *timeline)
{
    fprintf(out, "timeline %" PRIu64 " %" PRIu32 " %" PRIu64 " %" PRIu32 " %s %" PRIu64 " ",
            timeline->epoch, timeline->primary, timeline->begin, timeline->from,
            redis_cause_names[timeline->cause], timeline->unix_s);
    print_replid(out, &timeline->replid);
    fprintf(out, " %" PRIu32 " %" PRIu64 " %" PRIu64, timeline->downtime_ms, timeline->keys,
            timeline->until_s);
    fprintf(out, " %" PRIu64 " %" PRIu64 " %" PRIu64 " %" PRIu64 "\n", timeline->last_offset.offset,
            timeline->last_offset.shared_s, timeline->last_offset.last_s,
            timeline->last_offset.keys);
    if (!timeline->servers.count)
        return;
    fprintf(out, "quorum parent=%" PRIu64 " durable=%d proof=%d", timeline->parent,
            timeline->is_durable, timeline->proof);
    for (size_t i = 0; i < timeline->servers.count; i++)
        fprintf(out, " server=%" PRIu32, timeline->servers.node[i]);
    if (timeline->given_up)
        fprintf(out, " given-up=%" PRIu64, timeline->given_up);
    fputc('\n', out);
}

char *redis_record_format(const struct protocol_record *record)
{
    char *text = NULL;
    size_t size;
    FILE *out = open_memstream(&text, &size);

    if (!out)
        abort();
    fprintf(out, MAGIC " %d\n", FORMAT_VERSION);
    fprintf(out, "generation %" PRIu64 "\n", record->generation);
    fprintf(out, "over %" PRIu64 "\n", record->ended);
    fprintf(out, "served %" PRIu64 "\n", record->served_s);
    fprintf(out, "stored %" PRIu64 " %" PRIu64 " %d 0 ", record->stored.epoch,
            record->stored.offset, record->stored.exact);
    print_replid(out, &record->stored.replid);
    fputc('\n', out);
    for (size_t i = 0; i < record->timeline_count; i++)
        print_timeline(out, &record->timelines[i]);
    for (size_t i = 0; i < record->holder_count; i++)
        fprintf(out, "held %" PRIu32 " %" PRIu64 " %d\n", record->holders[i].node,
                record->holders[i].epoch, record->holders[i].written_off);
    fprintf(out, "totals %" PRIu64 " %" PRIu64 " %" PRIu64 " %" PRIu64 "\n", record->totals.epoch,
            record->totals.failovers, record->totals.switchovers, record->totals.downtime_ms);
    if (record->vote.is_valid)
        fprintf(out,
                "vote epoch=%" PRIu64 " offset=%" PRIu64 " aof-lost=%" PRIu64
                " primary-run=%" PRIx64 "\n",
                record->vote.accepted.epoch, record->vote.accepted.offset, record->vote.aof_lost,
                record->vote.primary_run);
    fputs("end\n", out);
    if (fclose(out))
        abort();
    return text;
}

/* Returns the cause with this keyword, or the first one if only a newer build knows it. */
static enum redis_cause parse_cause(const char *keyword)
{
    size_t i = ARRAY_SIZE(redis_cause_names) - 1;

    while (i && !str_eq(redis_cause_names[i], keyword))
        i--;
    return (enum redis_cause)i;
}

/* Parses a "timeline" line. The fields after the replication ID are optional. */
static bool parse_timeline(const char *line, struct protocol_record *record)
{
    struct redis_timeline timeline = {0};
    struct redis_timeline *first = record->timelines;
    char replid[REDIS_REPLID_DIGITS + 1], cause[64] = "";

    if (sscanf(line,
               "timeline %" SCNu64 " %" SCNu32 " %" SCNu64 " %" SCNu32 " %63s %" SCNu64
               " %40[0-9a-f] %" SCNu32 " %" SCNu64 " %" SCNu64 " %" SCNu64 " %" SCNu64 " %" SCNu64
               " %" SCNu64,
               &timeline.epoch, &timeline.primary, &timeline.begin, &timeline.from, cause,
               &timeline.unix_s, replid, &timeline.downtime_ms, &timeline.keys, &timeline.until_s,
               &timeline.last_offset.offset, &timeline.last_offset.shared_s,
               &timeline.last_offset.last_s, &timeline.last_offset.keys) < 7)
        return false;
    if (redis_replid_parse(replid, &timeline.replid) < 0)
        return false;
    timeline.cause = parse_cause(cause);
    if (record->timeline_count == PROTOCOL_TIMELINES) /* A newer build may keep more timelines. */
        memmove(first, first + 1, --record->timeline_count * sizeof(*first));
    record->timelines[record->timeline_count++] = timeline;
    return true;
}

/* Parses a "quorum" line, which belongs to the preceding timeline. */
static bool parse_quorum(const char *line, struct redis_timeline *timeline)
{
    struct quorum_servers *servers = &timeline->servers;
    unsigned is_durable, proof;
    uint32_t node;
    int length;

    if (sscanf(line, "quorum parent=%" SCNu64 " durable=%u proof=%u%n", &timeline->parent,
               &is_durable, &proof, &length) != 3)
        return false;
    timeline->is_durable = is_durable;
    timeline->proof = proof < REDIS_PROOF_MISSING ? proof : REDIS_PROOF_MISSING;
    for (line += length; sscanf(line, " server=%" SCNu32 "%n", &node, &length) == 1;
         line += length) {
        if (servers->count == QUORUM_SERVERS_MAX)
            return false;
        servers->node[servers->count++] = node;
    }
    (void)sscanf(line, " given-up=%" SCNu64, &timeline->given_up);
    return servers->count;
}

static bool parse_vote(const char *line, struct protocol_record *record)
{
    record->vote.is_valid = true;
    return sscanf(line,
                  "vote epoch=%" SCNu64 " offset=%" SCNu64 " aof-lost=%" SCNu64
                  " primary-run=%" SCNx64,
                  &record->vote.accepted.epoch, &record->vote.accepted.offset,
                  &record->vote.aof_lost, &record->vote.primary_run) >= 3;
}

/* Parses a "held" line. Entries beyond REDIS_MEMBERS_MAX are ignored. */
static bool parse_holder(const char *line, struct protocol_record *record)
{
    struct redis_holder holder;
    int written_off;

    if (sscanf(line, "held %" SCNu32 " %" SCNu64 " %d", &holder.node, &holder.epoch,
               &written_off) != 3)
        return false;
    holder.written_off = written_off;
    if (record->holder_count < REDIS_MEMBERS_MAX)
        record->holders[record->holder_count++] = holder;
    return true;
}

/* Parses the "stored" line. The replication ID is optional. */
static bool parse_stored(const char *line, struct protocol_record *record)
{
    char replid[REDIS_REPLID_DIGITS + 1];
    int exact, count;

    count = sscanf(line, "stored %" SCNu64 " %" SCNu64 " %d %*u %40[0-9a-f]", &record->stored.epoch,
                   &record->stored.offset, &exact, replid);
    if (count < 3)
        return false;
    record->stored.exact = exact;
    return count < 4 || redis_replid_parse(replid, &record->stored.replid) == 0;
}

/* Parses the "totals" line, which release 1.0.0 does not write. */
static bool parse_totals(const char *line, struct redis_totals *totals)
{
    return sscanf(line, "totals %" SCNu64 " %" SCNu64 " %" SCNu64 " %" SCNu64, &totals->epoch,
                  &totals->failovers, &totals->switchovers, &totals->downtime_ms) == 4;
}

/* Returns false if a line is malformed. Unknown keywords come from other builds and are skipped. */
static bool parse_line(const char *line, struct protocol_record *record)
{
    if (str_starts(line, "timeline "))
        return parse_timeline(line, record);
    if (str_starts(line, "quorum "))
        return record->timeline_count &&
               parse_quorum(line, &record->timelines[record->timeline_count - 1]);
    if (str_starts(line, "vote "))
        return parse_vote(line, record);
    if (str_starts(line, "held "))
        return parse_holder(line, record);
    if (str_starts(line, "stored "))
        return parse_stored(line, record);
    if (str_starts(line, "served "))
        return sscanf(line, "served %" SCNu64, &record->served_s) == 1;
    if (str_starts(line, "totals "))
        return parse_totals(line, &record->totals);
    if (str_starts(line, "over "))
        return sscanf(line, "over %" SCNu64, &record->ended) == 1;
    if (str_starts(line, "generation "))
        return sscanf(line, "generation %" SCNu64, &record->generation) == 1;
    return true;
}

int redis_record_parse(const char *text, struct protocol_record *record)
{
    cleanup_free char *copy = xstrdup(text);
    char *state = NULL, *line = strtok_r(copy, "\n", &state);
    int format;
    bool valid = line && sscanf(line, MAGIC " %d", &format) == 1;

    memset(record, 0, sizeof(*record));
    if (valid && format != FORMAT_VERSION)
        return -EPROTONOSUPPORT;
    while (valid && (line = strtok_r(NULL, "\n", &state))) {
        if (str_eq(line, "end"))
            return 0;
        valid = parse_line(line, record);
    }
    memset(record, 0, sizeof(*record));
    return -EBADMSG;
}
