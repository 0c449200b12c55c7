// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The expiry time of the file is on the monotonic clock.
 */
#include "lib/ha/routing/vip_verdict.h"

#include "config.h"
#include "lib/base/str.h"
#include "lib/ha/resource/state_file.h"
#include <glob.h>
#include <string.h>

#define VERDICT_FILE "reachability"
#define EXPIRY_MS    (3 * VIP_VERDICT_REFRESH_MS) /* This outlasts a restart of redis-watch. */

const char *const vip_verdict_names[VIP_VERDICTS] = {
    [VIP_UNJUDGED] = "unjudged",
    [VIP_OBSERVED] = "observed",
    [VIP_BLOCKED] = "blocked",
    [VIP_UNFIT] = "unfit",
};

struct saved_judgment {
    int64_t expires_ms;
    char haproxy[64];
    struct vip_judgment judgment;
};

static const struct field judgment_fields[] = {
    FIELD("expires-ms", struct saved_judgment, expires_ms),
    FIELD("haproxy", struct saved_judgment, haproxy),
    FIELD("verdict", struct saved_judgment, judgment.verdict, FIELD_KEYWORDS(vip_verdict_names)),
    FIELD("vip", struct saved_judgment, judgment.vip),
    FIELD("reason", struct saved_judgment, judgment.reason),
    FIELD("no-majority", struct saved_judgment, judgment.lacks_majority, .omits_zero = true),
    {},
};

void vip_judgment_write(const char *redis_run_dir, const char *haproxy,
                        const struct vip_judgment *judgment)
{
    struct saved_judgment saved = {.expires_ms = clock_ms() + EXPIRY_MS, .judgment = *judgment};

    snprintf(saved.haproxy, sizeof(saved.haproxy), "%s", haproxy);
    (void)state_record_write(redis_run_dir, VERDICT_FILE, judgment_fields, &saved);
}

struct vip_judgment vip_judgment_read(const char *haproxy_run_dir)
{
    const char *slash = strrchr(haproxy_run_dir, '/');
    const char *haproxy = slash ? slash + 1 : haproxy_run_dir;
    struct vip_judgment worst = {.verdict = VIP_UNJUDGED};
    bool lacks_majority = false;
    glob_t directories = {};

    (void)glob(REDIS_RUN_DIRS "*", GLOB_ONLYDIR, nullptr, &directories);
    for (size_t i = 0; i < directories.gl_pathc; i++) {
        struct saved_judgment saved = {};

        (void)state_record_read(directories.gl_pathv[i], VERDICT_FILE, judgment_fields, &saved);
        if (saved.expires_ms < clock_ms() || !str_eq(saved.haproxy, haproxy))
            continue;
        if (saved.judgment.verdict >= worst.verdict)
            worst = saved.judgment;
        lacks_majority |= saved.judgment.lacks_majority;
    }
    globfree(&directories);
    worst.lacks_majority = lacks_majority;
    return worst;
}
