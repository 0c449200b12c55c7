// SPDX-License-Identifier: GPL-2.0-or-later
/* Compares the local server with its files, for redis-selfcheck. */
#ifndef RHA_REDIS_INSPECT_FILES_H
#define RHA_REDIS_INSPECT_FILES_H

#include "lib/ha/redis_resource/messages/differences.h"

/* Serves a request of inspect_compare_files(), given what was read from the running server. */
void files_compare(const struct strlist *request, const struct running_config *running,
                   struct strlist *reply);
/* Serves one that has INSPECT_FILES_UNUSABLE. */
void files_find_changes(const struct strlist *request, const struct running_config *running,
                        struct strlist *reply);
/* Serves one of inspect_plan_edits(). */
void files_plan_edits(const struct strlist *request, const struct running_config *running,
                      const struct running_config *source, struct strlist *reply);

#endif
