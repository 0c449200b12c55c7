// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Times, amounts and causes in words for people. The day's clock is this node's, in its time zone.
 */
#include "cli/text/format.h"

#include <inttypes.h>
#include <time.h>

#define LONG_MS 10000 /* without a write: nobody has planned that */

#define MINUTE_S 60
#define HOUR_S   (60 * MINUTE_S)
#define DAY_S    (24 * HOUR_S)

static struct strlist texts;

const char *text_own(char *text)
{
    if (text)
        strlist_add(&texts, text);
    return text;
}

void text_free_all(void)
{
    strlist_clear(&texts);
}

const char *shell_quoted(const char *word)
{
    return text_own(shell_quote(word));
}

const char *format_time(uint64_t time_s, uint64_t now_s)
{
    time_t time = (time_t)time_s, now = (time_t)now_s;
    struct tm then = {0}, today = {0};
    const char *format = "%b %e %Y";
    char text[32];

    localtime_r(&time, &then);
    localtime_r(&now, &today);
    if (then.tm_year == today.tm_year && then.tm_yday == today.tm_yday)
        format = "%H:%M:%S";
    else if (then.tm_year == today.tm_year || now_s < time_s + 300 * DAY_S)
        format = "%b %d %H:%M";
    return time_s && strftime(text, sizeof(text), format, &then) ? text_format("%s", text) : "-";
}

const char *format_utc(uint64_t time_s)
{
    time_t time = (time_t)time_s;
    struct tm utc = {0};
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

const char *format_duration(uint64_t length_ms)
{
    return length_ms >= 10 * 1000
               ? format_age(length_ms / 1000)
               : text_format("%.*f s", length_ms < 100 ? 2 : 1, (double)length_ms / 1000);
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

const char *format_keys(uint64_t keys)
{
    return text_format("%s key%s", format_number(keys), keys == 1 ? "" : "s");
}

bool promotion_emptied_database(const struct report_promotion *promotion)
{
    return !promotion->keys && promotion->keys_before;
}

const char *format_loss(const struct report_promotion *promotion)
{
    if (promotion_emptied_database(promotion))
        return format_keys(promotion->keys_before);
    if (promotion->lost < 0 && *promotion->from)
        return "unknown";
    return format_bytes(promotion->lost);
}

const char *format_downtime(const struct report_promotion *promotion)
{
    const char *most = promotion->cause == REDIS_CAUSE_STARTED ? "up to " : "";

    return promotion->downtime_ms
               ? text_format("%s%s", most, format_duration(promotion->downtime_ms))
               : "-";
}

const char *format_role_change(const struct report_promotion *promotion)
{
    return !*promotion->from || str_eq(promotion->from, promotion->to)
               ? promotion->to
               : text_format("%s -> %s", promotion->from, promotion->to);
}

bool promotion_was_slow(const struct report_promotion *promotion)
{
    return promotion->cause == REDIS_CAUSE_MOVED && promotion->downtime_ms >= LONG_MS;
}

const char *format_cause(const struct report_promotion *promotion)
{
    static const char *const causes[] = {
        [REDIS_CAUSE_FIRST] = "first start",
        [REDIS_CAUSE_STARTED] = "start after all had been off",
        [REDIS_CAUSE_MOVED] = "planned",
        [REDIS_CAUSE_CRASHED] = "Redis on %s ended by itself",
        [REDIS_CAUSE_HUNG] = "Redis on %s gave no answer",
        [REDIS_CAUSE_LOST] = "%s lost its power or network",
        [REDIS_CAUSE_FORCED] = "an operator chose the data",
        [REDIS_CAUSE_STAYED] = "it went on after others had given it up",
        [REDIS_CAUSE_FULL] =
            "Redis on %s took no writes: its disk was full, or it was at maxmemory",
        [REDIS_CAUSE_DETACHED] = "%s was cut off, or demoted",
        [REDIS_CAUSE_UNREACHABLE] = "%s was cut off from its clients",
        [REDIS_CAUSE_KILLED] = "Redis on %s was killed, as its writes could not be paused",
    };

    if (promotion_was_slow(promotion))
        return text_format("Pacemaker demoted %s",
                           *promotion->from ? promotion->from : "the last primary");
    if (promotion->cause == REDIS_CAUSE_FIRST && *promotion->from)
        return "for a reason that only a newer build knows";
    return text_format(causes[promotion->cause],
                       *promotion->from ? promotion->from : "the last primary");
}
