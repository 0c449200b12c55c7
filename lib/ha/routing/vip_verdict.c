// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The expiry time of the file is on the monotonic clock.
 */
#include "lib/ha/routing/vip_verdict.h"

#include "lib/ha/resource/state_file.h"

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
    struct vip_judgment judgment;
};

static const struct field judgment_fields[] = {
    FIELD("expires-ms", struct saved_judgment, expires_ms),
    FIELD("verdict", struct saved_judgment, judgment.verdict, FIELD_KEYWORDS(vip_verdict_names)),
    FIELD("vip", struct saved_judgment, judgment.vip),
    FIELD("reason", struct saved_judgment, judgment.reason),
    {0},
};

void vip_judgment_write(const char *haproxy_run_dir, const struct vip_judgment *judgment)
{
    const struct saved_judgment saved = {.expires_ms = clock_ms() + EXPIRY_MS,
                                         .judgment = *judgment};

    (void)state_record_write(haproxy_run_dir, VERDICT_FILE, judgment_fields, &saved);
}

struct vip_judgment vip_judgment_read(const char *haproxy_run_dir)
{
    const struct vip_judgment unjudged = {.verdict = VIP_UNJUDGED};
    struct saved_judgment saved = {.judgment = unjudged};

    (void)state_record_read(haproxy_run_dir, VERDICT_FILE, judgment_fields, &saved);
    return saved.expires_ms >= clock_ms() ? saved.judgment : unjudged;
}
