// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Compares the expected duration of a save with the stop timeout. The facts come from
 * report_save() in redis-selfcheck.
 */
#include "agents/cli/facts/save_fit.h"

#include <sys/param.h>

#define DURATION_MAX INT32_MAX

/* The agent keeps up to this much of the timeout to kill the server and to report the result. */
constexpr int AGENT_RESERVE_MS = 3500;
/* The next save may be this much slower than the last one. */
#define SLOWDOWN 1.25
/* A measurement is representative until the dataset has grown by this factor. */
#define GROWTH_MAX 2.0
/* Without a measurement we assume 10 MB/s, about a tenth of what common hardware achieves. */
constexpr int ASSUMED_BYTES_PER_MS = 10000;

bool save_fit_applies(const struct facts_node *node)
{
    if (!node->has_redis || !node->online)
        return false;
    if (node->redis.presence != REPORT_PRESENT)
        return node->runs;
    return node->redis.status != PROTOCOL_STATUS_DOWN &&
           node->redis.status != PROTOCOL_STATUS_LOADING;
}

static bool fits_timeout(double save_ms, int64_t timeout_ms)
{
    return save_ms * SLOWDOWN <= (double)(timeout_ms - MIN(AGENT_RESERVE_MS, timeout_ms / 2));
}

static struct save_fit with_estimate(struct save_fit fit, double save_ms, enum save_verdict if_not)
{
    fit.save_ms = (int64_t)MIN(save_ms, DURATION_MAX);
    fit.verdict = fits_timeout(save_ms, fit.timeout_ms) ? SAVE_FITS : if_not;
    return fit;
}

static struct save_fit estimate(struct save_fit fit, const struct facts_node *node)
{
    double least_ms = (double)facts_selfcheck(node)->save_least_ms;
    double last_ms = (double)facts_selfcheck(node)->last_save_s * 1000;
    double last_bytes = (double)facts_selfcheck(node)->last_save_bytes;
    double assumed_ms = (double)fit.bytes / ASSUMED_BYTES_PER_MS;

    if (last_ms >= 0 && last_bytes > 0) {
        /* Redis reports whole seconds, so the true duration is within a second of the value. */
        double growth = (double)fit.bytes / last_bytes;
        double upper_ms = MAX(least_ms, (last_ms + 1000) * growth);

        if (growth <= GROWTH_MAX || fits_timeout(upper_ms, fit.timeout_ms))
            return with_estimate(fit, upper_ms, SAVE_TOO_SLOW);
        least_ms = MAX(least_ms, (last_ms - 1000) * growth);
    }
    if (!fits_timeout(least_ms, fit.timeout_ms))
        return with_estimate(fit, least_ms, SAVE_TOO_SLOW);
    return with_estimate(fit, assumed_ms, SAVE_UNMEASURED);
}

struct save_fit save_fit_evaluate(const struct facts_node *node, int64_t timeout_ms)
{
    struct save_fit fit = {.verdict = SAVE_UNKNOWN,
                           .timeout_ms = timeout_ms,
                           .bytes = facts_selfcheck(node)->save_bytes};

    if (facts_selfcheck(node)->save_needed == 0)
        fit.verdict = SAVE_NOT_NEEDED;
    else if (facts_selfcheck(node)->save_fails > 0)
        fit.verdict = SAVE_FAILS;
    else if (fit.bytes >= 0 && timeout_ms >= 0)
        return estimate(fit, node);
    return fit;
}

int64_t save_fit_suggested_timeout_s(const struct save_fit *fit)
{
    /* Twice the estimate, rounded up to whole minutes, leaves room for growth. */
    int64_t minutes = (2 * fit->save_ms + AGENT_RESERVE_MS) / 60000 + 1;

    return minutes * 60;
}
