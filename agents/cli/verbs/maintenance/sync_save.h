// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The part of `redis-ha sync --save` that has each node edit its files.
 */
#ifndef RHA_CLI_VERBS_MAINTENANCE_SYNC_SAVE_H
#define RHA_CLI_VERBS_MAINTENANCE_SYNC_SAVE_H

#include "lib/ha/redis_resource/messages/report.h"

/*
 * Has every server's node test the edits that would save the users and settings of `source`. Prints
 * the problems, and with `shows_edits` the edits. Returns true if all nodes can make them.
 */
bool sync_save_try(const struct report *report, const char *source, bool shows_edits);

struct sync_save_result {
    bool has_changed; /* A file was changed, or may have been. */
    bool has_left;    /* A difference remains that was listed as not changed. */
};

/* Has them make the edits, and prints what each has changed. Returns true if all have finished. */
bool sync_save_write(const struct report *report, const char *source,
                     struct sync_save_result *result);

#endif
