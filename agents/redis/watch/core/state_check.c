// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Adds the epoch file to the checks of state_formats.h.
 */
#include "agents/redis/watch/core/state_check.h"

#include "agents/redis/watch/core/epoch_file.h"
#include "lib/ha/redis_resource/messages/watch_client.h"
#include "lib/ha/redis_resource/settings/state_formats.h"
#include <errno.h>

char *redis_find_unusable_state(const struct ocf_context *context)
{
    cleanup_free char *path = xasprintf("%s/" REDIS_WATCH_EPOCHS, context->state_dir);
    struct epoch_file file;
    int rc = epoch_file_load(path, &file);

    if (rc && rc != -ENOENT)
        return redis_state_reason(context, REDIS_WATCH_EPOCHS, rc);
    return redis_state_find_problem(context);
}
