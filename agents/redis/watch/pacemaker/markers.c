// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The run directory is in memory, so these calls do not block the event loop.
 */
#include "agents/redis/watch/pacemaker/markers.h"

#include "config.h"
#include "lib/ha/resource/state_file.h"
#include <glob.h>
#include <inttypes.h>

void marker_set(const struct ocf_context *context, const char *name)
{
    cleanup_free char *now = xasprintf("%" PRId64, clock_ms());

    (void)state_file_write(context->run_dir, name, now);
}

static bool is_recent(const char *run_dir, const char *name, int64_t within_ms)
{
    cleanup_free char *text = state_file_read(run_dir, name);
    int64_t set_ms;

    return text && parse_int64(text, clock_ms() - within_ms, clock_ms(), &set_ms) == 0;
}

bool marker_is_set_by_another(const struct ocf_context *context, const char *name,
                              int64_t within_ms)
{
    glob_t run_dirs = {0};
    bool is_set = false;

    (void)glob(RHA_RUN_DIR "/redis/*", GLOB_ONLYDIR, NULL, &run_dirs);
    for (size_t i = 0; i < run_dirs.gl_pathc && !is_set; i++) {
        const char *run_dir = run_dirs.gl_pathv[i];

        is_set = !str_eq(run_dir, context->run_dir) && is_recent(run_dir, name, within_ms);
    }
    globfree(&run_dirs);
    return is_set;
}
