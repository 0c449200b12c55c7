// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Implements the string pool, and the formatting of times, amounts and promotions.
 */
#include "lib/ha/text/format.h"

#include <inttypes.h>
#include <time.h>

/* A planned switchover never causes this much write downtime. */
constexpr int SLOW_SWITCHOVER_MS = 10000;

/* A date from last year is unambiguous without its year for this long. */
#define RECENT_S (300 * DAY_S)

static struct strlist pool;

const char *text_own(char *text)
{
    if (text)
        strlist_add(&pool, text);
    return text;
}

void text_free_all(void)
{
    strlist_clear(&pool);
}

const char *shell_quoted(const char *argument)
{
    return text_own(shell_quote(argument));
}

const char *text_join(const struct strlist *list, const char *separator)
{
    return text_own(strlist_join((const char *const *)list->item, separator, separator));
}

const char *format_list(const struct strlist *list)
{
    return text_own(strlist_join((const char *const *)list->item, ", ", " and "));
}

const char *format_time(uint64_t time_s, uint64_t now_s)
{
    time_t time = (time_t)time_s, now = (time_t)now_s;
    struct tm then = {}, today = {};
    const char *format = "%b %e %Y";
    char text[32];

    localtime_r(&time, &then);
    localtime_r(&now, &today);
    if (then.tm_year == today.tm_year && then.tm_yday == today.tm_yday)
        format = "%H:%M:%S";
    else if (then.tm_year == today.tm_year || now_s < time_s + RECENT_S)
        format = "%b %d %H:%M";
    if (!time_s || !strftime(text, sizeof(text), format, &then))
        return "-";
    return text_format("%s", text);
}

const char *format_utc(uint64_t time_s)
{
    time_t time = (time_t)time_s;
    struct tm utc = {};
    char text[32] = "";

    if (time && gmtime_r(&time, &utc))
        (void)strftime(text, sizeof(text), "%Y-%m-%dT%H:%M:%SZ", &utc);
    return text_format("%s", text);
}

const char *format_age(uint64_t age_s)
{
    if (age_s < 2 * MINUTE_S)
        return text_format("%" PRIu64 " s", age_s);
    if (age_s < 2 * HOUR_S)
        return text_format("%" PRIu64 " min", age_s / MINUTE_S);
    if (age_s < 2 * DAY_S)
        return text_format("%" PRIu64 " h", age_s / HOUR_S);
    return text_format("%" PRIu64 " days", age_s / DAY_S);
}

const char *format_duration(uint64_t duration_ms)
{
    int decimals = duration_ms < 100 ? 2 : 1;

    if (duration_ms >= 10 * 1000)
        return format_age(duration_ms / 1000);
    return text_format("%.*f s", decimals, (double)duration_ms / 1000);
}

const char *format_bytes(int64_t bytes)
{
    static const char *const units[] = {"B", "kB", "MB", "GB", "TB", "PB"};
    size_t unit = 0;

    while (bytes >= 10000 && unit + 1 < ARRAY_SIZE(units)) {
        bytes /= 1000;
        unit++;
    }
    return bytes < 0 ? "-" : text_format("%" PRId64 " %s", bytes, units[unit]);
}

const char *format_number(uint64_t number)
{
    const char *rest = "";

    for (; number >= 1000; number /= 1000)
        rest = text_format(",%03" PRIu64 "%s", number % 1000, rest);
    return text_format("%" PRIu64 "%s", number, rest);
}

const char *format_unknown_parts(unsigned unknown)
{
    const char *parts[4] = {};
    size_t count = 0;

    if (unknown & REPORT_UNKNOWN_MODULES)
        parts[count++] = "modules";
    if (unknown & REPORT_UNKNOWN_USERS)
        parts[count++] = "ACL users";
    if (unknown & REPORT_UNKNOWN_SETTINGS)
        parts[count] = "settings";
    return text_own(strlist_join(parts, ", ", " and "));
}

const char *format_keys(uint64_t keys)
{
    return text_format("%s key%s", format_number(keys), keys == 1 ? "" : "s");
}

bool promotion_emptied_database(const struct report_promotion *promotion)
{
    return !promotion->keys && promotion->keys_before && promotion->proof != REDIS_PROOF_GIVEN;
}

bool promotion_is_proven_for_gate_only(const struct report_promotion *promotion)
{
    return promotion->proof == REDIS_PROOF_GIVEN && promotion->lost < 0;
}

const char *format_loss(const struct report_promotion *promotion)
{
    if (promotion_is_proven_for_gate_only(promotion))
        return "none via gate";
    if (promotion_emptied_database(promotion))
        return format_keys(promotion->keys_before);
    if (promotion->lost < 0)
        return *promotion->from ? "unknown" : "-";
    return promotion->lost ? text_format("at least %s", format_bytes(promotion->lost)) : "nothing";
}

const char *format_downtime(const struct report_promotion *promotion)
{
    if (!promotion->downtime_ms)
        return "-";
    if (promotion->is_restore && !promotion->is_unobserved)
        return format_duration(promotion->downtime_ms);
    /* An old entry of the history may have this cause without the flag. */
    if (promotion->is_unobserved || promotion->cause == REDIS_CAUSE_STARTED)
        return text_format("up to %s", format_duration(promotion->downtime_ms));
    /* The server may have been unusable for some time before its failure could be dated. */
    if (promotion->cause != REDIS_CAUSE_MOVED)
        return text_format("at least %s", format_duration(promotion->downtime_ms));
    return format_duration(promotion->downtime_ms);
}

const char *format_role_change(const struct report_promotion *promotion)
{
    if (!*promotion->from || str_eq(promotion->from, promotion->to))
        return promotion->to;
    return text_format("%s -> %s", promotion->from, promotion->to);
}

bool promotion_was_slow(const struct report_promotion *promotion)
{
    return promotion->cause == REDIS_CAUSE_MOVED && promotion->downtime_ms >= SLOW_SWITCHOVER_MS;
}

const char *format_cause(const struct report_promotion *promotion)
{
    static const char *const causes[] = {
        [REDIS_CAUSE_FIRST] = "first start",
        [REDIS_CAUSE_STARTED] = "start after a full outage",
        [REDIS_CAUSE_MOVED] = "planned switchover",
        [REDIS_CAUSE_CRASHED] = "Redis on %s crashed",
        [REDIS_CAUSE_HUNG] = "Redis on %s stopped responding",
        [REDIS_CAUSE_LOST] = "the cluster lost contact with %s",
        [REDIS_CAUSE_FORCED] = "forced by an operator",
        [REDIS_CAUSE_STAYED] = "the primary resumed after the other nodes had declared it failed",
        [REDIS_CAUSE_FULL] = "%s could not save its data, lacked its AOF, or had reached maxmemory",
        [REDIS_CAUSE_GATE] = "redis-gate on %s failed",
        [REDIS_CAUSE_RECONFIGURED] = "synchronous mode was switched, or its servers changed",
        [REDIS_CAUSE_TAKEOVER] = "takeover from the upstream",
        [REDIS_CAUSE_DETACHED] = "%s was partitioned or demoted",
        [REDIS_CAUSE_UNREACHABLE] = "%s was unreachable for clients",
        [REDIS_CAUSE_KILLED] = "Redis on %s was killed because its writes could not be paused",
    };
    const char *previous = *promotion->from ? promotion->from : "the previous primary";

    if (promotion->is_restore)
        return "restore from a backup";
    if (promotion_was_slow(promotion))
        return text_format("Pacemaker demoted %s", previous);
    if (promotion->oom_limit && promotion->cause == REDIS_CAUSE_CRASHED)
        return text_format("the kernel killed Redis on %s for lack of memory (limit: %s)", previous,
                           format_bytes((int64_t)promotion->oom_limit));
    /* A cause that is missing, or that only a newer release knows, is read as REDIS_CAUSE_FIRST. */
    if (promotion->cause == REDIS_CAUSE_FIRST && *promotion->from)
        return "unknown cause";
    return text_format(causes[promotion->cause], previous);
}
