// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The settings with which Sentinel runs, so that a monitor can detect a change.
 */
#ifndef RHA_SENTINEL_SERVER_APPLIED_H
#define RHA_SENTINEL_SERVER_APPLIED_H

#include "lib/ha/resource/state_file.h"

struct sentinel_applied {
    char *settings; /* The values of the last SENTINEL SET, and the stamps of the credentials. */
    bool knows_tls;
    bool uses_tls;    /* Redis used TLS when Sentinel was started. */
    bool was_removed; /* sentinel-feed has had it forget master_name since. */
};

/* Returns the record, in which anything that is missing is 0 or NULL. The caller clears it. */
struct sentinel_applied sentinel_applied_read(const char *run_dir);
void sentinel_applied_clear(struct sentinel_applied *record);
#define cleanup_sentinel_applied __attribute__((cleanup(sentinel_applied_clear)))

bool sentinel_applied_was_removed(const char *run_dir);

/* These change one part of the record. A failure is logged. */
void sentinel_applied_set_settings(const char *run_dir, const char *settings);
void sentinel_applied_set_started(const char *run_dir, bool uses_tls);
void sentinel_applied_set_removed(const char *run_dir);

#endif
