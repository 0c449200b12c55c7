// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Parses durations as Pacemaker spells them, and sizes as Redis does. A unit follows its whole
 * number without a space, and its case is ignored.
 */
#ifndef RHA_LIB_BASE_UNITS_H
#define RHA_LIB_BASE_UNITS_H

#include <stdint.h>

enum time_unit : int64_t {
    TIME_MS = 1000, /* The values are microseconds. */
    TIME_S = 1000 * TIME_MS,
};

/*
 * Converts a duration with us, usec, ms, msec, s, sec, m, min, h or hr to `unit`, which is also
 * that of a bare number. Returns 0, -ERANGE, or -EINVAL if `text` is NULL, malformed, or not a
 * whole number of that unit.
 */
[[nodiscard]] int parse_duration(const char *text, enum time_unit unit, int64_t *value);

/*
 * Converts a size to bytes. k, m and g are powers of 1000, and kb, mb and gb powers of 1024.
 * Returns 0, -ERANGE, or -EINVAL if `text` is NULL or malformed.
 */
[[nodiscard]] int parse_size(const char *text, int64_t *bytes);

#endif
