// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Deadlines on the monotonic clock. Every wait in this project takes a deadline, so that an action
 * finishes within the timeout that Pacemaker set for it.
 */
#ifndef RHA_LIB_BASE_CLOCK_H
#define RHA_LIB_BASE_CLOCK_H

#include <stddef.h>
#include <stdint.h>

#define MINUTE_S 60
#define HOUR_S   (60 * MINUTE_S)
#define DAY_S    (24 * HOUR_S)

/*
 * Returns the monotonic time in milliseconds. Values can be compared between processes, but not
 * across a reboot.
 */
int64_t clock_ms(void);
/* Returns the same time in microseconds. */
int64_t clock_us(void);

struct deadline {
    int64_t at_ms;
};

/* Returns the deadline that is `ms` milliseconds from now. */
struct deadline deadline_in(int64_t ms);
/* Returns the earlier of two deadlines. */
struct deadline deadline_min(struct deadline a, struct deadline b);
/* Returns the remaining time in milliseconds, or 0 if the deadline has passed. */
int64_t deadline_left_ms(struct deadline deadline);
bool deadline_passed(struct deadline deadline);
/*
 * Sleeps for `ms` milliseconds, but not past the deadline. Returns false if the deadline has
 * passed.
 */
bool deadline_sleep(struct deadline deadline, int64_t ms);

/*
 * Returns true if the condition has been true in every call for at least `duration_ms`. *since_ms
 * keeps the time at which it became true, and is 0 at first and while it is false.
 */
static inline bool condition_has_lasted(int64_t *since_ms, bool condition, int64_t now_ms,
                                        int64_t duration_ms)
{
    if (!condition)
        *since_ms = 0;
    else if (!*since_ms)
        *since_ms = now_ms;
    return condition && now_ms - *since_ms >= duration_ms;
}

#define RATE_LIMIT_MAX 8

/* The times of the most recent events, such as restarts. A zeroed structure has no events. */
struct rate_limit {
    int64_t event_ms[RATE_LIMIT_MAX]; /* A ring buffer. */
    size_t events;
};

/* Records an event at the current time. */
void rate_limit_record(struct rate_limit *limit);
/*
 * Returns true if at least `count` events were recorded in the last `window_ms` milliseconds.
 * `count` must be between 1 and RATE_LIMIT_MAX.
 */
bool rate_limit_reached(const struct rate_limit *limit, size_t count, int64_t window_ms);

#endif
