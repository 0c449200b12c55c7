// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The units are those of crm_get_msec() in Pacemaker, and of memtoull() in Redis.
 */
#include "lib/base/units.h"

#include "lib/base/str.h"
#include <errno.h>
#include <stdckdint.h>
#include <string.h>
#include <strings.h>

struct unit {
    const char *name; /* NULL ends a table. */
    int64_t factor;
};

static int parse_with_unit(const char *text, const struct unit *unit, int64_t *value)
{
    if (!text)
        return -EINVAL;

    size_t digits = strspn(text, "0123456789");
    cleanup_free char *number = xstrndup(text, digits);
    int64_t count;
    int rc = parse_int64(number, 0, INT64_MAX, &count);

    if (rc)
        return rc;
    while (unit->name && strcasecmp(unit->name, text + digits) != 0)
        unit++;
    if (!unit->name)
        return -EINVAL;
    return ckd_mul(value, count, unit->factor) ? -ERANGE : 0;
}

int parse_duration(const char *text, enum time_unit unit, int64_t *value)
{
    const struct unit units[] = {
        {"", unit},
        {"us", 1},
        {"usec", 1},
        {"ms", TIME_MS},
        {"msec", TIME_MS},
        {"s", TIME_S},
        {"sec", TIME_S},
        {"m", 60 * TIME_S},
        {"min", 60 * TIME_S},
        {"h", 3600 * TIME_S},
        {"hr", 3600 * TIME_S},
        {},
    };
    int64_t us;
    int rc = parse_with_unit(text, units, &us);

    if (rc)
        return rc;
    if (us % unit)
        return -EINVAL;
    *value = us / unit;
    return 0;
}

int parse_size(const char *text, int64_t *bytes)
{
    static const struct unit units[] = {
        {"", 1},           {"b", 1},        {"k", 1000},
        {"kb", 1 << 10},   {"m", 1000000},  {"mb", 1 << 20},
        {"g", 1000000000}, {"gb", 1 << 30}, {},
    };

    return parse_with_unit(text, units, bytes);
}
