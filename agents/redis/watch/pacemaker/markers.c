// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The run directory is in memory, so these calls do not block the event loop.
 */
#include "agents/redis/watch/pacemaker/markers.h"

#include "config.h"
#include "lib/base/str.h"
#include "lib/ha/resource/state_file.h"
#include <glob.h>

#define MARKERS_FILE "markers"

struct markers {
    int64_t set_ms[MARKERS]; /* On the monotonic clock, or 0. */
};

static const struct field marker_fields[] = {
    FIELD("failover-ms", struct markers, set_ms[MARKER_FAILOVER]),
    FIELD("refresh-ms", struct markers, set_ms[MARKER_REFRESH]),
    {},
};

void marker_set(const struct ocf_context *context, enum marker marker)
{
    struct markers markers = {};

    (void)state_record_read(context->run_dir, MARKERS_FILE, marker_fields, &markers);
    markers.set_ms[marker] = clock_ms();
    (void)state_record_write(context->run_dir, MARKERS_FILE, marker_fields, &markers);
}

static bool is_recent(const char *run_dir, enum marker marker, int64_t within_ms)
{
    struct markers markers = {};

    (void)state_record_read(run_dir, MARKERS_FILE, marker_fields, &markers);
    return markers.set_ms[marker] && markers.set_ms[marker] >= clock_ms() - within_ms;
}

bool marker_is_set_by_another(const struct ocf_context *context, enum marker marker,
                              int64_t within_ms)
{
    glob_t run_dirs = {};
    bool is_set = false;

    (void)glob(RHA_RUN_DIR "/redis/*", GLOB_ONLYDIR, nullptr, &run_dirs);
    for (size_t i = 0; i < run_dirs.gl_pathc && !is_set; i++) {
        const char *run_dir = run_dirs.gl_pathv[i];

        is_set = !str_eq(run_dir, context->run_dir) && is_recent(run_dir, marker, within_ms);
    }
    globfree(&run_dirs);
    return is_set;
}
