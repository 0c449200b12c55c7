// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Compares the expected duration of a save with the stop timeout. The facts come from
 * report_save() in redis-selfcheck.c.
 */
#include "cli/save_fit.h"

#include <inttypes.h>
#include <string.h>
#include <sys/param.h>

#define DEFAULT_TIMEOUT_MS 20000 /* Pacemaker's default for every operation. */
#define DURATION_MAX       INT32_MAX

/* The agent keeps up to this much of the timeout to kill the server and to report the result. */
#define AGENT_RESERVE_MS 3500
/* The next save may be this much slower than the last one. */
#define SLOWDOWN 1.25
/* A measurement is representative until the dataset has grown by this factor. */
#define GROWTH_MAX 2.0
/* Without a measurement we assume 10 MB/s, about a tenth of what common hardware achieves. */
#define ASSUMED_BYTES_PER_MS 10000

/* ---- The stop timeout ---- */

/* Parses an ISO 8601 duration such as PT2M30S, from after the "PT". Returns -1 on error. */
static int64_t parse_iso_duration_ms(const char *text)
{
    int64_t total_ms = 0;

    while (*text) {
        char *unit;
        int64_t number = strtoll(text, &unit, 10);

        if (unit == text || number < 0 || number > DURATION_MAX || !*unit || !strchr("HMS", *unit))
            return -1;
        total_ms += number * (*unit == 'H' ? 3600000 : *unit == 'M' ? 60000 : 1000);
        text = unit + 1;
    }
    return total_ms;
}

/* Parses a duration as Pacemaker does: a number without a unit means seconds. Returns -1 on error.
 */
static int64_t parse_duration_ms(const char *text)
{
    static const struct {
        const char *name;
        int64_t ms;
    } units[] = {{"", 1000},   {"s", 1000},    {"sec", 1000},  {"ms", 1},      {"msec", 1},
                 {"m", 60000}, {"min", 60000}, {"h", 3600000}, {"hr", 3600000}};
    char *unit;
    int64_t number = strtoll(text, &unit, 10);

    if (str_starts(text, "PT"))
        return parse_iso_duration_ms(text + strlen("PT"));
    if (unit == text || number < 0 || number > DURATION_MAX)
        return -1;
    unit += strspn(unit, " ");
    for (size_t i = 0; i < ARRAY_SIZE(units); i++) {
        if (strcasecmp(unit, units[i].name) == 0)
            return number * units[i].ms;
    }
    return -1;
}

/* Rules can select one of several values. They are not evaluated here, so the shortest counts. */
static int64_t shortest_ms(const struct strlist *durations)
{
    int64_t shortest = INT64_MAX;

    for (size_t i = 0; i < durations->count; i++)
        shortest = MIN(shortest, parse_duration_ms(durations->item[i]));
    return shortest;
}

#define STOP_OP "/all/configuration//primitive[@id='%s']/operations/op[@name='stop']"
#define TIMEOUT "/nvpair[@name='timeout']/@value"
#define OP_DEFAULTS                                                                                \
    "/all/configuration/op_defaults/meta_attributes"                                               \
    "[not(.//op_expression) or .//op_expression/@name='stop']"

int64_t save_fit_stop_timeout_ms(const struct cluster_status *monitor, const char *resource)
{
    cleanup_strlist struct strlist own = cluster_status_all(
        monitor, STOP_OP "/@timeout | " STOP_OP "/meta_attributes" TIMEOUT, resource, resource);
    cleanup_strlist struct strlist defaults = cluster_status_all(monitor, OP_DEFAULTS TIMEOUT);

    if (own.count)
        return shortest_ms(&own);
    return defaults.count ? shortest_ms(&defaults) : DEFAULT_TIMEOUT_MS;
}

/* ---- The prediction ---- */

bool save_fit_applies(const struct facts_node *node)
{
    if (!node->has_redis || !node->online)
        return false;
    if (node->redis.presence != REPORT_PRESENT)
        return node->runs;
    return node->redis.status != PROTOCOL_STATUS_DOWN &&
           node->redis.status != PROTOCOL_STATUS_LOADING;
}

/* Returns -1 if the node did not report that number. */
static int64_t reported_number(const struct strlist *reported, const char *name)
{
    const char *text = strlist_lookup(reported, name);
    int64_t number;

    return text && parse_int64(text, 0, INT64_MAX, &number) == 0 ? number : -1;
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

static struct save_fit estimate(struct save_fit fit, const struct strlist *reported)
{
    double least_ms = (double)reported_number(reported, "save.least-ms");
    double last_ms = (double)reported_number(reported, "save.last-s") * 1000;
    double last_bytes = (double)reported_number(reported, "save.last-bytes");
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

struct save_fit save_fit_evaluate(const struct strlist *reported, int64_t timeout_ms)
{
    struct save_fit fit = {.verdict = SAVE_UNKNOWN,
                           .timeout_ms = timeout_ms,
                           .bytes = reported_number(reported, "save.bytes")};
    int64_t is_needed = reported_number(reported, "save.needed");

    /* A node with release 1.0.0 reports only whether persistence is on, and the size. */
    if (is_needed < 0) {
        is_needed = reported_number(reported, "saves");
        fit.bytes = reported_number(reported, "data");
    }
    if (is_needed == 0)
        fit.verdict = SAVE_NOT_NEEDED;
    else if (reported_number(reported, "save.fails") > 0)
        fit.verdict = SAVE_FAILS;
    else if (fit.bytes >= 0 && timeout_ms >= 0)
        return estimate(fit, reported);
    return fit;
}

/* ---- Messages ---- */

const char *save_fit_problem(const struct save_fit *fit)
{
    const char *timeout = text_format("%g s", (double)fit->timeout_ms / 1000);

    switch (fit->verdict) {
    case SAVE_NOT_NEEDED:
    case SAVE_FITS:
        break;
    case SAVE_TOO_SLOW:
        return text_format(
            "Saving the dataset (%s) takes about %s, which does not fit safely in the "
            "stop timeout of %s. A stop would kill Redis before it has saved.",
            format_bytes(fit->bytes), format_duration((uint64_t)fit->save_ms), timeout);
    case SAVE_UNMEASURED:
        return text_format(
            "It is not known whether saving the dataset (%s) fits in the stop timeout of "
            "%s, because no save of that size has been measured.",
            format_bytes(fit->bytes), timeout);
    case SAVE_FAILS:
        return "Redis could not save its dataset at a stop: its last save failed, or its disk has "
               "no space for another RDB file. Fix that first, and then save again.";
    case SAVE_UNKNOWN:
        return text_format("It is not known whether a save fits in the stop timeout, because %s.",
                           fit->timeout_ms < 0 ? "the value of that timeout cannot be parsed"
                                               : "the size of the dataset was not reported");
    }
    return NULL;
}

const char *save_fit_remedy(const struct save_fit *fit, const char *resource, const char *cli)
{
    /* Twice the estimate, rounded up to whole minutes, leaves room for growth. */
    int64_t minutes = (2 * fit->save_ms + AGENT_RESERVE_MS) / 60000 + 1;

    if (fit->verdict == SAVE_TOO_SLOW)
        return text_format("pcs resource update %s op stop timeout=%" PRId64 "s",
                           shell_quoted(resource), minutes * 60);
    if (fit->verdict == SAVE_UNMEASURED || fit->verdict == SAVE_FAILS)
        return text_format("%s BGSAVE", cli);
    return NULL;
}
