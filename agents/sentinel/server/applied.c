// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The record has no password, only the stamps of the files that contain them.
 */
#include "agents/sentinel/server/applied.h"

#include "lib/base/str.h"

#define APPLIED_FILE "applied"

static const struct field applied_fields[] = {
    FIELD("settings", struct sentinel_applied, settings, .is_verbatim = true),
    FIELD("tls", struct sentinel_applied, uses_tls, FIELD_IF(struct sentinel_applied, knows_tls)),
    FIELD("removed", struct sentinel_applied, was_removed, .omits_zero = true),
    {},
};

struct sentinel_applied sentinel_applied_read(const char *run_dir)
{
    struct sentinel_applied record = {};

    (void)state_record_read(run_dir, APPLIED_FILE, applied_fields, &record);
    return record;
}

void sentinel_applied_clear(struct sentinel_applied *record)
{
    fields_free(applied_fields, record);
}

bool sentinel_applied_was_removed(const char *run_dir)
{
    cleanup_sentinel_applied struct sentinel_applied record = sentinel_applied_read(run_dir);

    return record.was_removed;
}

void sentinel_applied_set_settings(const char *run_dir, const char *settings)
{
    struct sentinel_applied record = {};
    struct state_edit edit = state_record_edit(run_dir, APPLIED_FILE, applied_fields, &record);

    str_replace(&record.settings, settings);
    (void)state_edit_commit(&edit);
}

void sentinel_applied_set_started(const char *run_dir, bool uses_tls)
{
    struct sentinel_applied record = {};
    struct state_edit edit = state_record_edit(run_dir, APPLIED_FILE, applied_fields, &record);

    record.knows_tls = true;
    record.uses_tls = uses_tls;
    record.was_removed = false;
    (void)state_edit_commit(&edit);
}

void sentinel_applied_set_removed(const char *run_dir)
{
    struct sentinel_applied record = {};
    struct state_edit edit = state_record_edit(run_dir, APPLIED_FILE, applied_fields, &record);

    record.was_removed = true;
    (void)state_edit_commit(&edit);
}
