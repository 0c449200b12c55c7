// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The line is a NAME=VALUE record. The problem comes last, so a line that is truncated within a
 * number is rejected.
 */
#include "lib/ha/redis_resource/messages/gate_status.h"

#include "lib/base/fields.h"

const char *const gate_state_names[] = {
    [GATE_OFF] = "off",         [GATE_REFUSED] = "refused", [GATE_STARTING] = "starting",
    [GATE_FAILED] = "failed",   [GATE_STANDBY] = "standby", [GATE_OPEN] = "open",
    [GATE_STALLED] = "stalled",
};

#define STATUS(name, member, ...)                                                                  \
    FIELD(name, struct gate_status, member, .is_required = true, __VA_ARGS__)

static const struct field status_fields[] = {
    STATUS("state", state, FIELD_KEYWORDS(gate_state_names)),
    STATUS("port", port),
    STATUS("required", required),
    STATUS("linked", linked),
    STATUS("clients", clients),
    STATUS("oldest-held-us", oldest_held_us),
    STATUS("holds", holds),
    STATUS("held-us", held_us),
    STATUS("unanswered", unanswered),
    STATUS("age-ms", age_ms),
    STATUS("misses-primary", misses_primary),
    STATUS("ended", ended),
    STATUS("released-epoch", released_epoch),
    STATUS("released-offset", released_offset),
    FIELD("watermark-epoch", struct gate_status, watermark_epoch),
    FIELD("syncs-aof", struct gate_status, syncs_aof),
    FIELD("syncing-ms", struct gate_status, syncing_ms, .omits_zero = true),
    FIELD("syncing-bytes", struct gate_status, syncing_bytes, .omits_zero = true),
    FIELD("syncs", struct gate_status, syncs, .omits_zero = true),
    FIELD("synced-us", struct gate_status, synced_us, .omits_zero = true),
    FIELD("recent-sync-us", struct gate_status, recent_sync_us, .omits_zero = true),
    FIELD("passes-through", struct gate_status, passes_through, .omits_zero = true),
    FIELD("filtered", struct gate_status, is_filtered, .omits_zero = true),
    FIELD("filter-error", struct gate_status, filter_error, .omits_zero = true),
    STATUS("problem", problem),
    {},
};

char *gate_status_write(const struct gate_status *status)
{
    return fields_format(status_fields, status);
}

bool gate_status_read(const char *line, struct gate_status *status)
{
    struct gate_status parsed = {};
    char *end = status->problem;

    if (fields_parse(line, status_fields, &parsed))
        return false;
    *status = parsed;
    /* The text reaches root's terminal, so it ends at the first character that is not ASCII. */
    while (*end >= ' ' && *end <= '~')
        end++;
    *end = '\0';
    return true;
}
