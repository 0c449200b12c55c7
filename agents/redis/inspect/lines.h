// SPDX-License-Identifier: GPL-2.0-or-later
/* Writes a setting, a user or a role of a running server as lines of redis.conf. */
#ifndef RHA_REDIS_INSPECT_LINES_H
#define RHA_REDIS_INSPECT_LINES_H

#include "lib/ha/redis_resource/messages/differences.h"

/* Appends an INSPECT_FILES_LINE for each line that `server` needs for the subject of `difference`.
 */
void lines_add_edit(const struct running_config *server, const struct difference *difference,
                    struct strlist *reply);

#endif
