// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The file has NAME=VALUE lines. Its expiry time is on the monotonic clock.
 */
#include "lib/ha/routing/vip_verdict.h"

#include "lib/ha/resource/state_file.h"
#include <inttypes.h>

#define VERDICT_FILE "reachability"
#define EXPIRY_MS    (3 * VIP_VERDICT_REFRESH_MS) /* This outlasts a restart of redis-watch. */

static const char *const verdict_names[VIP_VERDICTS] = {
    [VIP_UNJUDGED] = "unjudged",
    [VIP_OBSERVED] = "observed",
    [VIP_BLOCKED] = "blocked",
    [VIP_UNFIT] = "unfit",
};

void vip_judgment_write(const char *haproxy_run_dir, const struct vip_judgment *judgment)
{
    cleanup_free char *text =
        xasprintf("expires_ms=%" PRId64 "\nverdict=%s\nvip=%s\nreason=%s\n", clock_ms() + EXPIRY_MS,
                  verdict_names[judgment->verdict], judgment->vip, judgment->reason);

    (void)state_file_write(haproxy_run_dir, VERDICT_FILE, text);
}

static const char *value_of(const struct strlist *pairs, const char *name)
{
    const char *value = strlist_lookup(pairs, name);

    return value ? value : "";
}

struct vip_judgment vip_judgment_read(const char *haproxy_run_dir)
{
    cleanup_strlist struct strlist pairs = {0};
    struct vip_judgment judgment = {.verdict = VIP_UNJUDGED};
    int64_t expires_ms;

    state_file_read_pairs(haproxy_run_dir, VERDICT_FILE, &pairs);
    if (parse_int64(value_of(&pairs, "expires_ms"), clock_ms(), INT64_MAX, &expires_ms))
        return judgment;
    for (enum vip_verdict verdict = 0; verdict < VIP_VERDICTS; verdict++) {
        if (str_eq(value_of(&pairs, "verdict"), verdict_names[verdict]))
            judgment.verdict = verdict;
    }
    snprintf(judgment.vip, sizeof(judgment.vip), "%s", value_of(&pairs, "vip"));
    snprintf(judgment.reason, sizeof(judgment.reason), "%s", value_of(&pairs, "reason"));
    return judgment;
}
