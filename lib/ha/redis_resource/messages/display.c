// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Each line of a display record is a keyword and the fields of one table. Unknown lines and fields
 * are skipped. The version is that of the state message before it.
 */
#include "lib/ha/redis_resource/messages/display.h"

#include <string.h>

/* Most values are zero most of the time, and are then left out to save room in a heartbeat. */
#define SPARSE(name, member) FIELD(name, struct display_record, member, .omits_zero = true)

const char *const report_status_names[] = {
    [PROTOCOL_STATUS_DOWN] = "down",       [PROTOCOL_STATUS_LOADING] = "loading",
    [PROTOCOL_STATUS_PRIMARY] = "primary", [PROTOCOL_STATUS_PAUSED] = "paused",
    [PROTOCOL_STATUS_REPLICA] = "replica", [PROTOCOL_STATUS_SYNCING] = "syncing",
    [PROTOCOL_STATUS_SEALED] = "waiting",  [PROTOCOL_STATUS_DISCONNECTED] = "disconnected",
};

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
    [REDIS_CAUSE_TAKEOVER] = "takeover",
};

const char *const startup_wait_names[] = {
    [STARTUP_WAIT_OFF] = "off",
    [STARTUP_WAIT_APPLIES] = "applies",
    [STARTUP_WAIT_MINORITY] = "minority",
    [STARTUP_WAIT_LOADING] = "loading",
    [STARTUP_WAIT_EMPTY] = "empty",
    [STARTUP_WAIT_SUPERSEDED] = "superseded",
    [STARTUP_WAIT_DISCONNECTED] = "disconnected",
};

const char *const lost_file_descriptions[] = {
    [LOST_FILE_NONE] = "a file is missing", /* A later release has named it. */
    [LOST_FILE_AOF] = "the AOF is missing, unreadable or incomplete",
    [LOST_FILE_RDB] = "the RDB file is missing",
    [LOST_FILE_DIRECTORY] = "the data directory has been deleted or replaced",
    [LOST_FILE_WATERMARK] = "the watermark file has been deleted",
    [LOST_FILE_WATERMARK_CONTENTS] = "the watermark file is damaged or from a later release",
};

static const char *const lost_file_names[] = {
    [LOST_FILE_NONE] = "none",
    [LOST_FILE_AOF] = "aof",
    [LOST_FILE_RDB] = "rdb",
    [LOST_FILE_DIRECTORY] = "directory",
    [LOST_FILE_WATERMARK] = "watermark",
    [LOST_FILE_WATERMARK_CONTENTS] = "watermark-contents",
};

const struct field file_loss_fields[] = {
    FIELD("since", struct file_loss, since_s),
    FIELD("file", struct file_loss, file, FIELD_KEYWORDS(lost_file_names)),
    FIELD("repaired", struct file_loss, is_repaired),
    {},
};

static const struct field server_fields[] = {
    FIELD("status", struct display_record, status, FIELD_KEYWORDS(report_status_names)),
    SPARSE("since", since_s),
    SPARSE("served", served_s),
    SPARSE("until", until_s),
    SPARSE("keys", keys),
    SPARSE("killed", killed),
    SPARSE("loaded-epoch", diagnostics.loaded_epoch),
    SPARSE("loaded-offset", diagnostics.loaded_offset),
    SPARSE("unreachable", diagnostics.unreachable_ms),
    SPARSE("unheard", diagnostics.unheard_node),
    SPARSE("longest-silence", diagnostics.longest_silence_ms),
    SPARSE("interim", diagnostics.is_interim),
    SPARSE("last-copy", diagnostics.is_last_copy),
    SPARSE("tls", uses_tls),
    SPARSE("haproxy", haproxy),
    FIELD("startup-wait", struct display_record, diagnostics.startup_wait,
          FIELD_KEYWORDS(startup_wait_names)),
    SPARSE("wait-left", diagnostics.wait_left_s),
    SPARSE("set-aside", set_aside_epoch),
    SPARSE("damaged", damaged),
    SPARSE("load-done", progress.done),
    SPARSE("load-total", progress.total),
    SPARSE("maxclients", max_clients),
    SPARSE("gate-wait", gate_wait_ms),
    SPARSE("loss", loss.percent),
    SPARSE("loss-at", loss.suspect),
    SPARSE("repairs", failing_repairs),
    {},
};

static const struct field promotion_fields[] = {
    SPARSE("epoch", promotion.epoch),
    SPARSE("time", promotion.unix_s),
    FIELD("cause", struct display_record, promotion.cause, FIELD_KEYWORDS(redis_cause_names)),
    SPARSE("downtime", promotion.downtime_ms),
    SPARSE("unobserved", promotion.is_unobserved),
    SPARSE("keys", promotion.keys),
    SPARSE("until", promotion.until_s),
    SPARSE("oom-limit", promotion.oom_limit),
    SPARSE("restore", promotion.is_restore),
    {},
};

static const struct field ended_fields[] = {
    SPARSE("epoch", primary_epoch),     SPARSE("offset", last_offset.offset),
    SPARSE("keys", last_offset.keys),   SPARSE("shared", last_offset.shared_s),
    SPARSE("last", last_offset.last_s), {},
};

static const struct field totals_fields[] = {
    SPARSE("epoch", totals.epoch),
    SPARSE("failovers", totals.failovers),
    SPARSE("switchovers", totals.switchovers),
    SPARSE("downtime", totals.downtime_ms),
    {},
};

static const struct {
    const char *keyword;
    const struct field *fields;
    size_t offset; /* Of the struct that the table describes. */
    /* The line is left out if that struct begins with so many zeros. With 0, it never is. */
    size_t key_size;
} lines[] = {
    {"server", server_fields, 0, 0},
    {"promotion", promotion_fields, 0, 0},
    {"ended", ended_fields, 0, 0},
    {"oom", oom_kills_fields, offsetof(struct display_record, oom), sizeof(uint64_t)},
    {"lost", file_loss_fields, offsetof(struct display_record, file_loss), sizeof(uint64_t)},
    {"totals", totals_fields, 0, 0},
    {"upstream", upstream_status_fields, offsetof(struct display_record, upstream), 1},
    {"tested", upstream_status_fields, offsetof(struct display_record, tested), 1},
    {"info", info_values_fields, offsetof(struct display_record, info), 0},
};

size_t display_write(const struct display_record *record, void *bytes, size_t size)
{
    cleanup_free char *text = nullptr;
    size_t length;
    FILE *out = xopen_memstream(&text, &length);

    for (size_t i = 0; i < ARRAY_SIZE(lines); i++) {
        const char *values = (const char *)record + lines[i].offset;

        if (!lines[i].key_size || memcmp(values, &(uint64_t){}, lines[i].key_size) != 0)
            fields_print(out, lines[i].keyword, lines[i].fields, values);
    }
    xclose_memstream(out);
    while (length && (length > size || text[length - 1] != '\n'))
        length--;
    memcpy(bytes, text, length);
    return length;
}

bool display_read(const void *bytes, size_t length, struct display_record *record)
{
    cleanup_free char *text = xstrndup(bytes, length);
    char *rest = text, *line;
    bool has_server = false;

    memset(record, 0, sizeof(*record));
    while ((line = strsep(&rest, "\n"))) {
        const char *keyword = strsep(&line, " ");

        for (size_t i = 0; i < ARRAY_SIZE(lines); i++) {
            if (!str_eq(keyword, lines[i].keyword))
                continue;
            if (fields_parse(line, lines[i].fields, (char *)record + lines[i].offset))
                return false;
            has_server = has_server || lines[i].fields == server_fields;
        }
    }
    return has_server;
}
